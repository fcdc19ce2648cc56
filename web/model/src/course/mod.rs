//! The course: the order of the lessons, and its pages.

pub mod exercise;
pub mod outline;
pub mod page;
