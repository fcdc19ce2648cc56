//! What a leader knows about each of its learners, and how far that one has come.

use super::{Leader, LeaderStep};
use crate::effect::DropReason;
use crate::error::Violation;
use crate::id::{ServerId, Zxid};
use crate::time::Instant;
use core::time::Duration;

/// A learner loads its history in less than this multiple of the time that the transfer took.
pub(super) const LOAD_TIME_FACTOR: u32 = 20;

/// A learner, as its leader sees it.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct LearnerConn {
    pub(super) server: ServerId,
    /// Whether it joined as a follower, which gets proposals and acknowledges them. The configuration decides whether
    /// its acknowledgements count.
    #[cfg_attr(feature = "checkpoint", serde(rename = "votes"))]
    pub(super) is_follower: bool,
    pub(super) step: LearnerProgress,
    /// Its last sign of life.
    pub(super) heard: Instant,
    /// The oldest proposal that it has not acknowledged, and since when.
    pub(super) oldest_unacked: Option<(Zxid, Instant)>,
    /// It was sent history from the disk. It applies that after UPTODATE, and may be silent for long meanwhile.
    pub(super) is_applying_history: bool,
    /// When the disk began to send it history.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    pub(super) transfer_began: Option<Instant>,
    /// What it was sent takes a while to load.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    pub(super) has_much_data: bool,
    /// How long the disk took to send it history.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "Option::is_none"))]
    pub(super) transfer_time: Option<Duration>,
}

/// How a voter stands to a leader that is not established yet.
#[derive(Clone, Copy, Debug)]
pub(in crate::zab) enum Presence {
    Absent,
    /// Its last packet came at this time.
    Connected {
        heard: Instant,
    },
    /// It has promised the epoch before, so it doesn't count for it.
    PromisedElsewhere,
    /// It has to load a snapshot or a long history.
    Loading,
}

impl LearnerConn {
    pub(super) fn new(server: ServerId, is_follower: bool, step: LearnerProgress, heard: Instant) -> LearnerConn {
        LearnerConn {
            server,
            is_follower,
            step,
            heard,
            oldest_unacked: None,
            is_applying_history: false,
            transfer_began: None,
            has_much_data: false,
            transfer_time: None,
        }
    }

    /// Whether it has to load a snapshot or a long history, so that it may be too busy to answer.
    pub(super) fn is_loading(&self) -> bool {
        self.has_much_data && (self.is_applying_history || self.step == LearnerProgress::Syncing)
    }
}

/// The steps by which a learner joins, in their order. Most skip `AwaitsSnapshot` and `FromDisk`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(super) enum LearnerProgress {
    /// FOLLOWERINFO or OBSERVERINFO was received.
    InfoReceived,
    /// LEADERINFO is sent.
    EpochSent,
    /// ACKEPOCH was received. The learner's log ends at `last`. `promised_before`: it had already promised this epoch.
    EpochAcked { last: Zxid, promised_before: bool },
    /// It needs a snapshot that covers everything up to `needed`. The server has been making one since `since`.
    AwaitsSnapshot { last: Zxid, needed: Zxid, since: Instant },
    /// It is being sent history up to `upto` from the disk. The rest follows from memory. Until then it gets no
    /// proposals, so none pile up in memory.
    FromDisk { last: Zxid, upto: Zxid },
    /// History and NEWLEADER are sent. From now on it gets every proposal.
    Syncing,
    /// It has acknowledged NEWLEADER.
    NewLeaderAcked,
    /// UPTODATE is sent.
    Serving,
}

impl Leader {
    pub(in crate::zab) fn presence(&self, server: ServerId) -> Presence {
        let Some(learner) = self.learners.values().find(|learner| learner.server == server) else {
            return Presence::Absent;
        };
        match (learner.step, &self.step) {
            (LearnerProgress::EpochAcked { .. }, LeaderStep::Agreeing { promised, .. })
                if !promised.contains(&server) =>
            {
                Presence::PromisedElsewhere
            }
            (LearnerProgress::Syncing, _) if learner.is_loading() => Presence::Loading,
            _ => Presence::Connected { heard: learner.heard },
        }
    }

    /// Whether `server` is connected, and has to wait for the other voters or for data.
    pub(in crate::zab) fn keeps_waiting(&self, server: ServerId) -> bool {
        let Some(learner) = self.learners.values().find(|learner| learner.server == server) else { return false };
        match learner.step {
            LearnerProgress::AwaitsSnapshot { .. } | LearnerProgress::FromDisk { .. } => true,
            // It owes an answer. Suppose that the connection has lost that answer: each side would wait for the other.
            LearnerProgress::EpochSent | LearnerProgress::Syncing => learner.is_loading(),
            LearnerProgress::InfoReceived
            | LearnerProgress::EpochAcked { .. }
            | LearnerProgress::NewLeaderAcked
            | LearnerProgress::Serving => self.established().is_none() || learner.is_loading(),
        }
    }
}

impl LearnerProgress {
    pub(super) fn gets_proposals(self) -> bool {
        matches!(self, LearnerProgress::Syncing | LearnerProgress::NewLeaderAcked | LearnerProgress::Serving)
    }

    /// Whether it has the initial history on its disk.
    pub(super) fn has_history(self) -> bool {
        matches!(self, LearnerProgress::NewLeaderAcked | LearnerProgress::Serving)
    }

    /// Where its own log ends, while it waits for the leader's history.
    pub(super) fn end_of_log(self) -> Option<Zxid> {
        match self {
            LearnerProgress::EpochAcked { last, .. }
            | LearnerProgress::AwaitsSnapshot { last, .. }
            | LearnerProgress::FromDisk { last, .. } => Some(last),
            LearnerProgress::InfoReceived
            | LearnerProgress::EpochSent
            | LearnerProgress::Syncing
            | LearnerProgress::NewLeaderAcked
            | LearnerProgress::Serving => None,
        }
    }

    /// Like Apache's leader, this one insists on the order of packets only while a learner joins.
    pub(super) fn on_stray_packet(self, got: &str) -> Result<(), DropReason> {
        if self == LearnerProgress::Serving {
            return Ok(());
        }
        Err(DropReason::Violation(Violation::Unexpected { got: got.into(), expected: self.expects().into() }))
    }

    fn expects(self) -> &'static str {
        match self {
            LearnerProgress::InfoReceived => "no packet before LEADERINFO",
            LearnerProgress::EpochSent => "ACKEPOCH",
            LearnerProgress::EpochAcked { .. }
            | LearnerProgress::AwaitsSnapshot { .. }
            | LearnerProgress::FromDisk { .. } => "no packet before it is synchronised",
            LearnerProgress::Syncing => "ACK of NEWLEADER or PING",
            LearnerProgress::NewLeaderAcked => "ACK or PING",
            LearnerProgress::Serving => "ACK, PING, REQUEST or REVALIDATE",
        }
    }
}
