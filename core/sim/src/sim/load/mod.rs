//! The steady load of a deployment, what its clients experience, and why their writes fail.

mod clients;
mod measurements;
mod obstacle;

pub(super) use clients::LoadClients;
pub use clients::SiteClients;
pub use measurements::{Measurements, Sample};
pub use obstacle::Obstacle;
