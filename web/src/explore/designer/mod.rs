//! The page on which deployments are described.
//!
//! It holds only valid deployments. A change that would make one invalid is refused with the reason.

mod card;
mod controls;
mod drag;
mod edit;
mod field;
mod import;
mod message;
mod page;
mod refusal;
mod sites;
#[cfg(test)]
mod tests;

pub use page::ExplorePage;
