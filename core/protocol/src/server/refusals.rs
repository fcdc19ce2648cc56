//! Refuses the writes for which the ensemble has no room.
//!
//! A *refusal* is the time during which the voters that have enough disk and memory are no quorum. `space/admission.rs`
//! has the rules for each write. This file applies them, and counts the refused writes.
//!
//! Each server refuses the writes of its own clients, so a client that tries again and again doesn't fill the log. The
//! leader also checks the writes that are forwarded to it, because Apache's servers don't check those of their clients.

use super::read_store::ReadStore;
use crate::protocol_event::PhaseName;
use crate::space::Room;
use crate::space::admission::{self, Reserve, Rule, Write, WriteVerdict};
use crate::zab::Peer;

/// The refusals of one server.
#[derive(Clone, Debug, Default)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Refusals {
    /// What small writes may still use. It is created at the first write of a refusal, and is `None` after the refusal.
    reserve: Option<Reserve>,
    #[cfg_attr(feature = "checkpoint", serde(skip))]
    counts: RefusedWrites,
}

/// The writes that a server has refused for a lack of disk or memory.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct RefusedWrites {
    /// The number of refused writes.
    pub count: u64,
    /// How many of them got the verdict to try later, because the reserve for locks is used up. Such a write ends its
    /// client's connection.
    pub disconnected: u64,
    /// The size of the last write that was refused because its copies would exceed the free memory. `None` if there was
    /// no such write.
    pub too_large_bytes: Option<usize>,
}

impl Refusals {
    /// Decides whether there is room for a write, and counts the write if there is none.
    pub(super) fn admit(&mut self, peer: &Peer, store: &impl ReadStore, write: &Write<'_>) -> WriteVerdict {
        let Refusals { reserve, counts } = self;
        if peer.room().is_some_and(|room| admission::is_too_large(write.body.len(), room)) {
            counts.count += 1;
            counts.too_large_bytes = Some(write.body.len());
            return WriteVerdict::DoesNotFit;
        }
        let Some(refusal) = peer.refusal() else { return WriteVerdict::Admit };

        let room: Room = peer.room().copied().unwrap_or_default();
        let verdict = store.read(|state| {
            let rule = Rule { restriction: refusal.restriction, tree: &state.tree, room: &room };
            reserve.get_or_insert_with(|| Reserve::new(&state.tree)).admit(&rule, write)
        });

        if verdict != WriteVerdict::Admit {
            counts.count += 1;
        }
        if verdict == WriteVerdict::TryLater {
            counts.disconnected += 1;
        }
        verdict
    }

    /// Lets the next refusal have a full reserve, if the last one has ended.
    pub(super) fn renew_reserve(&mut self, peer: &Peer) {
        // A server may know of no refusal only because it has no leader. An election frees no space, so the reserve is
        // only renewed in the broadcast phase.
        if self.reserve.is_some() && peer.phase() == PhaseName::Broadcast && peer.refusal().is_none() {
            self.reserve = None;
        }
    }

    pub(super) fn take_counts(&mut self) -> RefusedWrites {
        core::mem::take(&mut self.counts)
    }
}
