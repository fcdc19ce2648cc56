//! An exam's situation: a teacher enters what is on the disks, and the lab finds out what can follow by running it.
//!
//! A [`form::Form`] is read into a [`situation::ExamSituation`], whose runs give an [`answer::ExamAnswer`].

pub mod answer;
mod examples;
pub mod fate;
pub mod form;
mod last_entries;
mod lesson;
mod logs;
pub mod mistake;
mod notation;
mod paste;
mod remark;
mod runs;
pub mod situation;
#[cfg(test)]
mod tests;
