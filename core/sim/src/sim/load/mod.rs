//! The steady load of a deployment, what its clients experience, and why their writes fail.

mod clients;
mod experience;
mod measurements;
mod obstacle;
mod routes;

pub(super) use clients::LoadClients;
pub use clients::{LOAD_ZNODE, SiteClients};
pub use experience::SiteOutcome;
pub use measurements::{Measurements, Sample};
pub use obstacle::Obstacle;
pub use routes::Route;
