//! The course on the page.

mod cards;
pub mod dialog;
mod pages;
mod thumbnail;
