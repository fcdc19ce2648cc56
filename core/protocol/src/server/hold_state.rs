//! What a server remembers in order to keep its clients through an election. `hold.rs` and `in_flight.rs` use it.

use crate::collections::BTreeMap;
use crate::effect::Serving;
use crate::id::{ClientConnId, Epoch};
use crate::input::Submission;
use crate::time::Instant;
use crate::wire::peer::Forwarded;
use crate::wire::record::Id;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::Bytes;

/// The state of a server that keeps its clients while it has no leader.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Hold {
    /// The epoch in which the server has served.
    pub(super) epoch: Epoch,
    /// When it last knew of a working leader.
    pub(super) heard_at: Instant,
    /// When new connections stop waiting.
    pub(super) handshakes_end: Instant,
    /// When the time of the next connection is over.
    pub(super) review_at: Instant,
    /// The handshakes and requests that have come meanwhile, in their order.
    pub(super) deferred: BTreeMap<ClientConnId, Vec<Submission>>,
    pub(super) is_tree_replaced: bool,
    pub(super) claim: Option<OpenClaim>,
}

/// A claim that the new leader has not answered completely.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct OpenClaim {
    /// How the server will serve afterwards.
    pub(super) serving: Serving,
    pub(super) unanswered_packets: usize,
}

impl Hold {
    /// A connection has ended.
    pub(super) fn forget(&mut self, conn: ClientConnId) {
        self.deferred.remove(&conn);
    }

    pub(super) fn on_tree_replaced(&mut self) {
        self.is_tree_replaced = true;
    }
}

/// What is needed to forward a request again.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(super) enum RequestCopy {
    Write { op: i32, body: Bytes, auth: Arc<[Id]> },
    Sync { path: String },
}

impl RequestCopy {
    /// The copy of a write. It shares the identities with the request `before` it, since a busy client has many in flight.
    pub(super) fn of_write(request: &Forwarded, before: Option<&RequestCopy>) -> RequestCopy {
        let auth = match before {
            Some(RequestCopy::Write { auth, .. }) if **auth == *request.auth => auth.clone(),
            Some(_) | None => request.auth.as_slice().into(),
        };
        RequestCopy::Write { op: request.op, body: request.body.clone(), auth }
    }
}
