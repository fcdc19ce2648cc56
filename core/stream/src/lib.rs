//! The format of the event stream: what real servers report about their work. `core/stream/src/README.md` describes it.
//!
//! It is below the simulator, so that a server is built without that. Use it through `zebu_core::stream`.
#![no_std]

extern crate alloc;
#[cfg(test)]
extern crate std;

mod annex;
mod client;
mod codec;
mod fields;
mod flights;
mod format;
pub mod message;
pub mod origin;
mod record;
mod settings;

pub use annex::{Annex, Observation, Presence, Sample, Unread};
pub use client::{ClientId, ReportedClient, TranscriptLine};
pub use flights::{Flights, InFlight};
pub use format::{Decoder, FormatError, VERSION, begin};
pub use record::{
    ExtendedStep, Header, Item, LOG_ENTRIES, Record, ServerMessage, ServerState, ServerStep, Source, Summary, Traffic,
};
pub use settings::{Settings, Timeouts};
