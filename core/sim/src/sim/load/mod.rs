//! The steady load of a deployment, what its clients experience, and why their writes fail.

mod experience;
mod measurements;
mod obstacle;
mod routes;

pub use super::clients::load::{LOAD_ZNODE, SiteClients};
pub(super) use experience::Experience;
pub use experience::SiteOutcome;
pub use measurements::{Measurements, Sample};
pub use obstacle::Obstacle;
pub use routes::Route;
