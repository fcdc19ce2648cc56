//! Describes a real installation: its servers, sites, timeouts and load.
//!
//! [`World::deployed`](crate::sim::World::deployed) simulates it. A deployment has no field for passwords, paths or
//! other text of a configuration file, so it can be shared.

mod assumed;
mod description;
mod marks;
mod presets;
#[cfg(test)]
mod tests;
mod validation;
mod world;

pub use assumed::Assumed;
pub use description::{DeployedServer, Deployment, Load, Location, RoundTrip, Site};
pub use presets::Preset;
pub use validation::{DeploymentError, MAX_CLIENTS, MAX_SERVERS, MAX_SITES, SESSION_TIMEOUTS_MS};
pub(super) use world::Deployed;
#[doc(inline)]
pub use zebu_stream::Timeouts;
