//! Old names, so that programs that use them still compile.

/// The old name of [`crate::client::command_line`].
#[deprecated(note = "renamed to `command_line`")]
pub mod line {
    pub use crate::client::command_line::*;

    #[deprecated(note = "renamed to `CommandLineError`")]
    pub type LineError = crate::client::command_line::CommandLineError;
}

#[deprecated(note = "renamed to `ClientState`")]
pub type Standing = crate::client::ClientState;
#[deprecated(note = "renamed to `ConnectError`")]
pub type Trouble = crate::client::ConnectError;
#[deprecated(note = "renamed to `RequestId`")]
pub type Ticket = crate::client::RequestId;
pub use constructors::*;
/// A type alias has no constructor, so that comes from here.
mod constructors {
    pub use crate::client::RequestId as Ticket;
}
