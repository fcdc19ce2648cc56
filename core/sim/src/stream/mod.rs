//! The event stream: what real servers report about their work, and the state of the ensemble that follows from it.
//!
//! ```text
//! server 1 ─ steps ─┐
//! server 2 ─ steps ─┼─► `zebu lab` puts them in one order ─► capture ─► Mirror ─► the lab's views
//! server 3 ─ steps ─┘
//! ```
//!
//! A server's stream and a capture have the same format, which `docs/event-stream.md` describes.

mod annex;
mod codec;
mod fields;
mod flights;
mod format;
mod links;
mod mirror;
mod moment;
mod presence;
mod record;
mod view;

pub use annex::{Annex, Observation, Presence, Sample, Unread};
pub use flights::{Flights, InFlight};
pub use format::{Decoder, FormatError, VERSION, begin};
pub use mirror::{LOG_ENTRIES, Mirror, MirroredServer};
pub use record::{ExtendedStep, Header, Item, Message, Record, ServerState, Source, Step, Summary, Traffic};
