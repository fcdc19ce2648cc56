//! Charts over time. [`Chart`] and its view know nothing about what is measured, or about the clock behind the axis.

mod chart;
pub mod incidents;
pub mod run;
mod view;

pub use chart::{Chart, Series, TimeAxis, Tone};
pub use view::view;
