//! The steady load of a deployment, what its clients experience, and why their writes fail.

mod obstacle;
mod routes;

pub use super::clients::experience::SiteOutcome;
pub(crate) use super::clients::load::seed_towards;
pub use super::clients::load::{LOAD_ZNODE, SiteClients};
pub use super::clients::measurements::{Measurements, Sample};
pub use obstacle::Obstacle;
pub use routes::Route;
