//! What a server knows about another one from its notifications.

use crate::config::Ensemble;
use crate::id::Zxid;
use crate::lineage::{Conflict, Lineage, Relation};
use crate::time::Instant;
use crate::wire::notification::{ServerState, Vote};
use crate::zab::comment_lines::Contact;
use alloc::boxed::Box;

/// What is known about another server.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct PeerInfo {
    pub(super) state: ServerState,
    pub(super) lineage: Lineage,
    /// How its lineage compares with this server's.
    pub(super) relation: Relation,
    /// The transaction of this server that it has left behind by starting with an old configuration file.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "Option::is_none"))]
    pub(super) skipped: Option<Zxid>,
    /// Its members, if it has other voters than this server and there is no reconfiguration.
    pub(super) list: Option<Ensemble>,
    /// Whether it said this after this server started.
    pub(super) is_fresh: bool,
    /// Until when it counts as taking part in the election.
    pub(super) looking_until: Option<Instant>,
    /// While this server leads: the round of pings that will disprove the epoch of this peer.
    pub(super) disproved_by: Option<u64>,
    /// When its last notification came. `None` if its election port has refused a connection since.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    pub(super) heard_at: Option<Instant>,
    /// When it last sent a notification that explains why its quorum connection is silent.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    pub(super) excused_at: Option<Instant>,
    /// How it stands to this server, if it says so.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    pub(super) contact: Option<Contact>,
    /// Its last vote.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    pub(super) vote: Option<Vote>,
    /// Its round, if it is Apache's server and looks for a leader.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "Option::is_none"))]
    pub(super) apache_round: Option<SeenRound>,
    /// The open change with which it could be elected, if it is a future member.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    pub(super) next: Option<Box<Ensemble>>,
}

/// The election round of a peer, and when it was first seen.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct SeenRound {
    pub(super) number: i64,
    pub(super) since: Instant,
}

impl PeerInfo {
    pub(super) fn conflict(&self) -> Option<Conflict> {
        match self.relation {
            Relation::Foreign(conflict) => Some(conflict),
            Relation::Shared | Relation::Unknown => None,
        }
    }
}
