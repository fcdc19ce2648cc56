//! The page that tells what happens to a deployment if something fails.

pub mod designer;
pub mod questions;
pub mod report;
