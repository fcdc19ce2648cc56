//! Request processing, independent of consensus: turns requests into transactions and transactions into replies and
//! watch events, answers reads, and keeps sessions.
//!
//! How a server uses the parts:
//!
//! * Every server has a [`ReadState`]: the data tree and its watches. Committed transactions go through
//!   [`ReadState::apply`]. Reads go through [`ReadState::answer_shared`] (if they set no watch, a shared lock is
//!   enough) or [`ReadState::answer`].
//! * A leader also has a [`Prep`] and a [`SessionTracker`]. A write is first checked against the session's owner
//!   ([`SessionTracker::check_owner`]). Then [`Prep::prepare`] makes exactly one transaction from it, which is
//!   proposed. [`Prep::committed`] is called once it is applied.
//! * A leader also has a [`ContainerScan`], which finds the containers and TTL nodes to remove.
//! * Every server that accepts clients makes session ids with [`SessionIds`] and passwords with [`password`].

#[doc(hidden)]
pub mod containers;
pub mod count;
#[doc(hidden)]
pub mod eager_acl;
mod overlay;
#[doc(hidden)]
pub mod prep;
pub mod read;
mod removal;
#[doc(hidden)]
pub mod session;
pub mod watch;

#[doc(hidden)]
pub use containers::ContainerScan;
#[doc(hidden)]
pub use prep::{OverQuota, Prep, PrepRequest};
pub use read::{Answer, Found, ReadState, Requester};
#[doc(hidden)]
pub use session::{Owner, SessionIds, SessionTracker, negotiate, password};
pub use watch::{Watch, WatchRegistry};

#[cfg(test)]
mod model_tests;
#[cfg(test)]
mod prep_tests;
