//! The course: the order of the lessons, how long they take, how far a student is, and how to find one.

pub mod outline;
pub mod page;
pub mod progress;
