//! Old names, so that programs that use them still compile.

/// The old name of [`crate::sim::view::protocol`].
#[deprecated(note = "renamed to `sim::view::protocol`")]
pub mod note {
    #[deprecated(note = "renamed to `sim::view::protocol::ProtocolStep`")]
    pub type ModelNote = crate::sim::view::protocol::ProtocolStep;
    #[deprecated(note = "renamed to `sim::view::protocol::StepKind`")]
    pub type Turn = crate::sim::view::protocol::StepKind;
    pub type Fact = crate::sim::view::protocol::Fact;
    pub type Role = crate::sim::view::protocol::Role;
    pub type Stage = crate::sim::view::protocol::Stage;
}
