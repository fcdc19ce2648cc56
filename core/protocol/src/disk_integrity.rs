//! Whether a server's disk still has all that the server has acknowledged. The driver finds that out during recovery,
//! and passes it in `Recovered`. The election uses it to decide whether the server may vote and be elected.

use crate::id::{Epoch, Zxid};
use core::fmt;
use serde::{Deserialize, Serialize};

/// Whether a server's disk still has everything that the server promised and acknowledged. What a server may do without
/// that is described in `zab/extras/lost_data/mod.rs`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum DiskIntegrity {
    /// The disk has everything that was acknowledged.
    #[serde(rename = "whole")]
    Intact,
    /// The disk is empty. Either this is the first start, or all data was lost. The server may vote as long as all others
    /// are empty too.
    #[serde(rename = "blank")]
    Empty,
    /// The history ended at `last`, but part of it can't be read. The server votes only for servers that have at least as
    /// much, and is not elected.
    Damaged {
        /// The last transaction of the history.
        last: Zxid,
    },
    /// It is unknown how far the history went. The server has no vote, and follows only a leader that is established
    /// without it.
    Lost {
        /// The last transaction that can still be read.
        known: Zxid,
    },
}

impl DiskIntegrity {
    /// The integrity of a disk without damage, by its epoch and the end of its log. A server that has a history but no
    /// epoch was interrupted while it copied its first history from a leader. (A standalone server has a history of
    /// epoch 0.)
    pub fn of_disk(current: Epoch, last: Zxid) -> DiskIntegrity {
        match current {
            Epoch(0) if last == Zxid::ZERO => DiskIntegrity::Empty,
            Epoch(0) if last.epoch() > Epoch(0) => DiskIntegrity::Lost { known: Zxid::ZERO },
            _ => DiskIntegrity::Intact,
        }
    }

    /// The integrity of a disk that has lost an unknown part of its history; `known` is the end of what can be read.
    pub fn lost(known: Zxid) -> DiskIntegrity {
        // `Lost { known: Zxid::ZERO }` means an interrupted first copy from a leader, in which nothing was lost: see
        // `of_disk`. So a real loss has at least `Zxid(1)`, even if nothing can be read.
        DiskIntegrity::Lost { known: known.max(Zxid(1)) }
    }

    /// Whether the disk is known to have lost something.
    pub fn is_incomplete(self) -> bool {
        match self {
            DiskIntegrity::Intact | DiskIntegrity::Empty | DiskIntegrity::Lost { known: Zxid::ZERO } => false,
            DiskIntegrity::Damaged { .. } | DiskIntegrity::Lost { .. } => true,
        }
    }

    /// Whether the server has no vote because of lost data.
    pub fn is_lost(self) -> bool {
        matches!(self, DiskIntegrity::Lost { .. })
    }
}

impl fmt::Display for DiskIntegrity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DiskIntegrity::Intact => write!(f, "disk has all its data"),
            DiskIntegrity::Empty => write!(f, "disk is empty"),
            DiskIntegrity::Damaged { last } => write!(
                f,
                "disk can't be read completely (history up to {last}): can't become leader until all data is copied \
                 from a leader"
            ),
            DiskIntegrity::Lost { known } => write!(
                f,
                "transactions after {known} may be lost on this disk: not voting until in sync with an established leader"
            ),
        }
    }
}
