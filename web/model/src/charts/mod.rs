//! Charts over time. [`Chart`] and its view know nothing about what is measured, or about the clock behind the axis.

mod chart;
pub mod run;

pub use chart::{Chart, ChartTone, Series, TimeAxis, round_step};
