//! Plays a run at the pace of a viewer, and words what the headline tells.
//!
//! There are two kinds of time here. Simulated time is a [`SimTime`](sim_time::SimTime). Time on the screen is a number
//! of seconds at normal speed.
//!
//! The [`Player`](player::Player) moves the *playhead*, the simulated moment that the stage shows. Its way from one move
//! of the run to the next is a *transition*. A `Preview` runs a copy of the run ahead and chooses the headlines, and the
//! `Scheduler` gives each transition its seconds. The result is a `Schedule`. A press of Step has a
//! [`StepPlan`](step_plan::StepPlan) instead.

pub mod countdown;
pub mod headline;
pub mod outcome_captions;
pub mod pace;
pub mod player;
mod playhead;
mod preview;
mod puzzle;
mod schedule;
mod scheduler;
pub mod sim_time;
pub mod situation_captions;
pub mod step_plan;
pub mod topic_counts;
