//! What a sample says about a server.

use crate::client::is_refusal;
use crate::client::server_status::{Role, ServerStatus, StatusError};
use std::time::Duration;

/// The time between two rounds.
pub(super) const PERIOD: Duration = Duration::from_secs(1);

/// `None` if no port of the server is known.
pub(super) type Asked = Option<Result<ServerStatus, StatusError>>;

/// What the last sample found.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Seen {
    #[default]
    Nothing,
    Serving,
    /// It runs, but doesn't tell its role.
    Running,
    NoQuorum,
    Down,
    Silent,
}

pub(super) fn seen(asked: &Asked) -> Seen {
    match asked {
        None => Seen::Nothing,
        Some(
            Ok(ServerStatus { role: Role::ReadOnly, .. }) | Err(StatusError::NotServing | StatusError::SteppedAside(_)),
        ) => Seen::NoQuorum,
        Some(Ok(_)) => Seen::Serving,
        Some(Err(StatusError::NotAllowed)) => Seen::Running,
        Some(Err(StatusError::Connect(error))) if is_refusal(error) => Seen::Down,
        Some(Err(_)) => Seen::Silent,
    }
}
