//! An exam's situation: a teacher enters what is on the disks, and the lab finds out what can follow by running it.

pub mod answer;
mod examples;
pub mod form;
mod lesson;
mod notation;
pub mod situation;
#[cfg(test)]
mod tests;
