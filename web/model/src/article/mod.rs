//! The figures of the article "How ZooKeeper works". Its text is in `static/article/`, and becomes a part of the page.
//!
//! A figure is played in turns. After each move the servers run until nothing more changes, and then time stands
//! still. So what happens depends only on the order of the moves, and tests can try them all.

mod attempt;
mod experience;
mod facts;
mod figure;
mod figures;
mod film;
mod happening;
mod moves;
mod picture;
mod run;
mod simulation;
#[cfg(test)]
mod tests;
mod turn;
mod verdict;

pub use figure::Figure;
pub use figures::FIGURES;
pub use moves::Move;
pub use picture::{Control, FigurePicture};
pub use run::FigureRun;
pub use verdict::Progress;
