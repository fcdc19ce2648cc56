//! Old names, so that programs that use them still compile.

#[deprecated(note = "renamed to `ServerDetails`")]
pub type Inside = crate::sim::view::ServerDetails;
#[deprecated(note = "renamed to `ProtocolView`")]
pub type ModelView = crate::sim::view::ProtocolView;
#[deprecated(note = "renamed to `DisplayState`")]
pub type Shown = crate::sim::view::DisplayState;
#[deprecated(note = "renamed to `TranscriptEntry`")]
pub type Talk = crate::sim::view::TranscriptEntry;
