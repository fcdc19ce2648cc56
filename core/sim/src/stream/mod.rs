//! The event stream: what real servers report about their work, and the state of the ensemble that follows from it.
//!
//! ```text
//! server 1 ─ steps ─┐
//! server 2 ─ steps ─┼─► `zebu lab` puts them in one order ─► capture ─► Mirror ─► the lab's views
//! server 3 ─ steps ─┘
//! ```
//!
//! A server's stream and a capture have the same format, which `core/stream/src/README.md` describes.

mod links;
mod mirror;
#[cfg(feature = "simulator")]
mod moment;
mod presence;
#[cfg(feature = "simulator")]
mod view;

pub use mirror::{Mirror, MirroredServer};
#[doc(inline)]
pub use zebu_stream::{
    Annex, Decoder, ExtendedStep, Flights, FormatError, Header, InFlight, Item, LOG_ENTRIES, Observation, Presence,
    Record, Sample, ServerMessage, ServerState, ServerStep, Source, Summary, Traffic, Unread, VERSION, begin, message,
};
