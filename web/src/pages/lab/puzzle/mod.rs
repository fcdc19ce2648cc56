//! The page during the student's turn in a puzzle.

pub mod band;
pub mod controls;
