//! The course on the page.

mod cards;
pub mod dialog;
pub mod next_lesson;
mod pages;
mod thumbnail;
