//! Zab, ZooKeeper's atomic broadcast protocol: all servers agree on one order of transactions. Zab knows nothing about
//! what is in a transaction.
//!
//! ```text
//!            ┌──────────────────────── stands down ───────────────────────┐
//!            ▼                                                            │
//!        Looking ──elected──► Leading:   discovery ► synchronisation ► broadcast
//!        (election)──others──► Following: discovery ► synchronisation ► broadcast   (Observing: the same, no vote)
//! ```
//!
//! # The four phases
//!
//! | Phase | Its result | Files |
//! |---|---|---|
//! | Election | A quorum has chosen a server with the newest history among them. | `election/` |
//! | Discovery | A quorum has promised that server a new epoch, and refuses all earlier leaders. | `leader/discovery.rs`, `learner/discovery.rs` |
//! | Synchronisation | A quorum has the leader's history on disk, so that history is committed. | `leader/synchronization.rs`, `learner/synchronization.rs`, `sync.rs` |
//! | Broadcast | Each new transaction is committed when a quorum has it on disk. | `leader/broadcast.rs`, `learner/broadcast.rs` |
//!
//! A *learner* is a follower or an observer. This file passes each input to the present role, and `role_change.rs` goes
//! from one role to the next. `state/` and `history.rs` have what outlasts a role. `service.rs` and `status.rs` have what
//! the rest of the server calls.
//!
//! Steps such as "l.1.1" (leader) and "f.1.2" (follower) are those of the paper: Junqueira, Reed and Serafini, *Zab:
//! High-performance broadcast for primary-backup systems*, DSN 2011.
//!
//! # What a first reading can skip
//!
//! * `extras/`: broken links, lost or foreign data, changes of the members, and full disks. The phases call them as
//!   methods of `Peer` and `PeerState`. `extras/mod.rs` lists what those calls return while nothing is wrong.
//! * Each `breaks(BrokenRule::…)`. It is false, unless the simulator switches a rule off to show the harm.
//! * Each `fx.report(…)`. It only tells the log and the lab what has happened.
//!
//! # Waiting for the disk
//!
//! A server promises and acknowledges only what is on its disk. It asks the driver to store a
//! [`Record`](crate::effect::Record), which gets the next number ([`Lsn`]). The driver stores records in that order,
//! and reports `Input::Synced` with the last durable number. So `state.synced >= lsn` means that this record and all
//! earlier ones survive a crash.

pub mod election;
mod extras;
#[doc(hidden)]
pub mod history;
pub mod leader;
pub mod learner;
mod role_change;
mod service;
mod state;
mod status;
pub mod sync;
#[cfg(test)]
mod tests;

use crate::collections::BTreeMap;
use crate::config::Config;
pub use crate::disk_integrity;
use crate::effect::{DropReason, Effects, HaltReason};
use crate::error::Violation;
use crate::id::{ConnId, Epoch, Lsn, ServerId};
use crate::input::Input;
use crate::lineage::Lineage;
use crate::protocol_event::{PhaseName, ProtocolEvent};
use crate::time::{Instant, Now};
use crate::wire::notification::Vote;
use crate::wire::peer::PeerMsg;
use alloc::format;
use alloc::vec::Vec;
use disk_integrity::DiskIntegrity;
use election::Election;
use extras::broken_links::first_hand::Doubts;
use extras::broken_links::patience::Patience;
use extras::broken_links::unreachable::Unreachable;
use extras::kept_clients::LAST_REQUESTS_TIME;
pub use extras::leaderless::NoLeader;
use extras::lost_data::freshness::Freshness;
use extras::lost_data::position_reports::PositionReports;
#[doc(hidden)]
pub use extras::lost_data::position_reports::is_position_report;
#[doc(hidden)]
pub use extras::resume;
use extras::short_servers::Shortages;
use history::History;
use leader::Leader;
use learner::Learner;
pub use state::{PeerEvent, PeerState, RoleOutcome, StateMachine, StepContext};

/// The most connections to the quorum port that may wait until this server leads.
const MAX_WAITING_CONNECTIONS: usize = 64;

/// The role a server plays.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub enum Role {
    /// In an election.
    Looking(Election),
    /// Following or observing.
    Learning(Learner),
    /// Leading, or trying to.
    Leading(Leader),
}

/// The consensus part of a server.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct Peer {
    state: PeerState,
    role: Role,
    /// The number of the election. Only votes of the same round add up.
    round: i64,
    /// Which notifications were written after this server started.
    freshness: Freshness,
    /// The leaders that this server could not connect to lately.
    unreachable: Unreachable,
    /// What has gone wrong in the elections since it last served.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    doubts: Doubts,
    /// Set from the end of an election until the role is established.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    patience: Option<Patience>,
    /// The vote that this server shows while it is not looking.
    final_vote: Vote,
    /// Connections to the quorum port that came before this server led, each with its first packet if that has come.
    waiting: BTreeMap<ConnId, Option<PeerMsg>>,
    #[cfg_attr(feature = "checkpoint", serde(default))]
    shortages: Shortages,
    /// Set if this server tells the other voters how far it has come.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "Option::is_none"))]
    reports: Option<PositionReports>,
    /// The latest time to stop, once the driver has asked for that.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "Option::is_none"))]
    stop_by: Option<Instant>,
    /// What the service has not taken yet.
    events: Vec<PeerEvent>,
    /// It has met an error that it can't survive, and ignores all inputs.
    halted: bool,
}

impl Peer {
    /// Starts with what was recovered from disk, in an election. `epochs` are the accepted and the current one.
    pub fn start(
        config: Config,
        epochs: (Epoch, Epoch),
        history: History,
        integrity: DiskIntegrity,
        now: Now,
        fx: &mut Effects,
        state_machine: &mut dyn StateMachine,
    ) -> Peer {
        let mut peer = Peer::new(config, epochs, history, integrity);
        peer.begin(None, 0, now, fx, state_machine);
        peer
    }

    pub(crate) fn new(config: Config, epochs: (Epoch, Epoch), history: History, integrity: DiskIntegrity) -> Peer {
        let state = PeerState::new(config, epochs, history, integrity);
        let final_vote = state.own_vote();
        Peer {
            role: Role::Looking(Election::waiting(None)),
            state,
            round: 0,
            freshness: Freshness::default(),
            unreachable: Unreachable::default(),
            doubts: Doubts::default(),
            patience: None,
            final_vote,
            waiting: BTreeMap::new(),
            shortages: Shortages::default(),
            reports: None,
            stop_by: None,
            events: Vec::new(),
            halted: false,
        }
    }

    /// Begins the first election. `lineage` is the stored one, if the driver supports that.
    pub(crate) fn begin(
        &mut self,
        lineage: Option<Lineage>,
        seed: u64,
        now: Now,
        fx: &mut Effects,
        state_machine: &mut dyn StateMachine,
    ) {
        // A driver that stores no lineage may not store the members either.
        let has_member_files = lineage.is_some();
        // A driver may pass the same seed at every start.
        self.state.recover_lineage(lineage.unwrap_or_default(), seed ^ now.wall_ms.cast_unsigned(), state_machine);

        let PeerState { accepted, current, integrity, .. } = self.state;
        fx.report(|| ProtocolEvent::Recovered {
            last: self.state.history.last(),
            snapshot: self.state.history.base(),
            current,
            accepted,
        });
        if self.state.recovering {
            fx.report(|| ProtocolEvent::IntegrityLost { integrity });
        }
        self.report_phase(fx);

        self.with_context(now, fx, state_machine, |peer, cx| {
            peer.state.recover_config(has_member_files, cx);
            peer.state.recover_voters();
            peer.begin_election(cx);
        });
    }

    /// Processes one input. Inputs that don't concern Zab are ignored.
    pub fn step(&mut self, now: Now, input: Input, fx: &mut Effects, state_machine: &mut dyn StateMachine) {
        if self.halted {
            return;
        }
        self.with_context(now, fx, state_machine, |peer, cx| {
            let before = peer.phase();
            let is_about_election = matches!(input, Input::Tick | Input::Notification { .. } | Input::Refused { .. });

            let is_handled = peer.intercept_for_room(&input, cx);
            if !is_handled {
                peer.dispatch(input, cx);
            }
            peer.review_shortages(cx);

            // Most inputs are packets and syncs. Servers that wait for this one only care if those change its phase.
            let was_established = before == PhaseName::Broadcast;
            if (is_about_election && !was_established) || peer.phase() != before {
                peer.send_news(cx);
            }
            if !was_established && peer.is_established() {
                peer.on_broadcast_begun(cx);
            }
            peer.report_position(cx);
        });
    }

    /// Runs `work` with a [`StepContext`]. The events leave `self` meanwhile, so that `work` can borrow both.
    fn with_context(
        &mut self,
        now: Now,
        fx: &mut Effects,
        state_machine: &mut dyn StateMachine,
        work: impl FnOnce(&mut Peer, &mut StepContext<'_>),
    ) {
        let mut events = core::mem::take(&mut self.events);
        work(self, &mut StepContext { now, fx, state_machine, events: &mut events });
        self.events = events;
    }

    fn dispatch(&mut self, input: Input, cx: &mut StepContext<'_>) {
        match input {
            Input::Tick => self.on_tick(cx),

            // The election port.
            Input::Notification { from, notification } => self.on_notification(from, notification, cx),
            Input::Refused { by } => self.on_refused(by, cx),
            Input::ElectionConnected { with } => self.on_election_connected(with, cx),

            // The quorum port, which connects a leader with its learners.
            Input::Accepted { conn } => self.on_accepted(conn, cx),
            Input::Connected { to, conn } => self.on_connected(to, conn, cx),
            Input::DialFailed { to } => self.on_dial_failed(to, cx),
            Input::Packet { conn, msg } => self.on_packet(conn, msg, cx),
            Input::Progress { conn } => self.on_progress(conn, cx),
            Input::Closed { conn } => self.on_closed(conn, cx),

            // The disk.
            Input::Synced { upto } => self.on_synced(upto, cx),
            Input::StorageFailed { what } => self.halt(HaltReason::Storage(what), cx),
            Input::Compacted { upto } => {
                self.state.history.snapshot_made(upto);
                if let Role::Leading(leader) = &mut self.role {
                    leader.send_awaited_snapshots(&mut self.state, cx);
                }
            }

            // History that the driver sends to a learner.
            Input::HistoryBegun { conn, kind } => {
                if let Role::Leading(leader) = &self.role {
                    leader.on_history_begun(&self.state, conn, kind, cx);
                }
            }
            Input::HistorySent { conn, upto } => {
                if let Role::Leading(leader) = &mut self.role {
                    leader.on_history_sent(&mut self.state, conn, upto, cx);
                }
            }
            Input::HistoryFailed { conn, why } => {
                if let Role::Leading(leader) = &mut self.role {
                    leader.on_history_failed(&mut self.state, conn, why, cx);
                }
            }

            Input::Stop => {
                self.stop_by.get_or_insert(cx.now.mono + LAST_REQUESTS_TIME);
            }

            // These are for the service.
            Input::Submit { .. } | Input::Touched { .. } => {}
        }
    }

    /// Another server has connected to the quorum port. Its first packet will say who it is.
    fn on_accepted(&mut self, conn: ConnId, cx: &mut StepContext<'_>) {
        // Drop the oldest connection, so that silent ones can't keep learners out.
        if self.waiting.len() >= MAX_WAITING_CONNECTIONS
            && let Some((oldest, _)) = self.waiting.pop_first()
        {
            cx.drop_conn(oldest, DropReason::TooMany);
        }
        self.waiting.insert(conn, None);
    }

    /// This server has reached the quorum port of `to`.
    fn on_connected(&mut self, to: ServerId, conn: ConnId, cx: &mut StepContext<'_>) {
        let Role::Learning(learner) = &mut self.role else {
            cx.drop_conn(conn, DropReason::RoleChanged);
            return;
        };

        // Suppose that this server only knows its leader from the votes of others. That leader may have the data of
        // another ensemble. After a failed attempt the learner asks for the leader's notification, which shows that.
        if learner.awaits_answer() && !self.state.may_follow(to) {
            cx.drop_conn(conn, DropReason::RoleChanged);
            self.on_dial_failed(to, cx);
            return;
        }
        learner.on_connected(&self.state, to, conn, cx);
    }

    fn on_dial_failed(&mut self, to: ServerId, cx: &mut StepContext<'_>) {
        let Role::Learning(learner) = &mut self.role else { return };
        let outcome = learner.on_dial_failed(to, cx);
        self.apply_outcome(outcome, cx);
        self.ask_whether_it_leads(cx);
    }

    fn on_packet(&mut self, conn: ConnId, msg: PeerMsg, cx: &mut StepContext<'_>) {
        if self.waiting.contains_key(&conn) {
            self.on_first_packet(conn, msg, cx);
            return;
        }

        let is_pong = matches!(msg, PeerMsg::Pong { .. });
        let outcome = match &mut self.role {
            Role::Leading(leader) if leader.has_learner_on(conn) => leader.on_packet(&mut self.state, conn, msg, cx),
            Role::Learning(learner) => {
                if let Some(patience) = &mut self.patience {
                    patience.on_sign_of_life(cx.now.mono);
                }
                learner.on_packet(&mut self.state, conn, msg, cx)
            }
            // The packet was still on its way when this server dropped the connection.
            Role::Leading(_) | Role::Looking(_) => Ok(()),
        };
        self.apply_outcome(outcome, cx);

        if is_pong {
            self.disprove_epochs(cx);
        }
    }

    /// A packet on a connection that belongs to no learner yet. It must be the one with which a learner greets its leader.
    fn on_first_packet(&mut self, conn: ConnId, msg: PeerMsg, cx: &mut StepContext<'_>) {
        let has_greeted = matches!(self.waiting.remove(&conn), Some(Some(_)));
        let is_greeting = matches!(msg, PeerMsg::FollowerInfo { .. } | PeerMsg::ObserverInfo { .. });
        if has_greeted || !is_greeting {
            let expected = "one FOLLOWERINFO or OBSERVERINFO".into();
            cx.drop_conn(conn, DropReason::Violation(Violation::Unexpected { got: msg.name().into(), expected }));
            return;
        }

        match &mut self.role {
            Role::Leading(leader) => {
                let outcome = leader.on_packet(&mut self.state, conn, msg, cx);
                self.apply_outcome(outcome, cx);
            }
            // Suppose that the sender has ended the election a moment before this server, and has elected it. Its
            // greeting waits until this server knows that it leads.
            Role::Looking(_) => {
                self.waiting.insert(conn, Some(msg));
            }
            Role::Learning(_) => cx.drop_conn(conn, DropReason::RoleChanged),
        }
    }

    /// A part of a long transfer has passed, so the other side is alive.
    fn on_progress(&mut self, conn: ConnId, cx: &mut StepContext<'_>) {
        match &mut self.role {
            Role::Leading(leader) => leader.on_progress(&self.state, conn, cx),
            Role::Learning(learner) => {
                learner.on_progress(&self.state, conn, cx);
                if let Some(patience) = &mut self.patience {
                    patience.on_sign_of_life(cx.now.mono);
                }
            }
            Role::Looking(_) => {}
        }
    }

    fn on_closed(&mut self, conn: ConnId, cx: &mut StepContext<'_>) {
        let was_waiting = self.waiting.remove(&conn).is_some();
        if was_waiting {
            return;
        }

        let outcome = match &mut self.role {
            Role::Leading(leader) => leader.on_closed(conn, cx),
            Role::Learning(learner) => learner.on_closed(conn, cx),
            Role::Looking(_) => Ok(()),
        };
        self.apply_outcome(outcome, cx);
        self.ask_whether_it_leads(cx);
    }

    /// The records up to `upto` are durable. Each role now does what has waited for that.
    fn on_synced(&mut self, upto: Lsn, cx: &mut StepContext<'_>) {
        if upto > self.state.last_lsn {
            let what = format!("storage reported {upto} as durable, but only {} was requested", self.state.last_lsn);
            self.halt(HaltReason::Invariant(what), cx);
            return;
        }

        self.state.synced = self.state.synced.max(upto);
        self.state.update_disk_lag(cx.now.mono);
        self.state.check_recovery(cx.fx);

        let outcome = match &mut self.role {
            Role::Leading(leader) => leader.on_synced(&mut self.state, cx),
            Role::Learning(learner) => {
                learner.on_synced(&self.state, cx);
                Ok(())
            }
            Role::Looking(election) if election.is_waiting() => {
                self.begin_election(cx);
                return;
            }
            Role::Looking(_) => Ok(()),
        };
        self.apply_outcome(outcome, cx);
    }

    fn on_tick(&mut self, cx: &mut StepContext<'_>) {
        self.check_patience(cx);

        let outcome = match &mut self.role {
            Role::Leading(leader) => leader.on_tick(&mut self.state, cx),
            Role::Learning(learner) => learner.on_tick(cx),
            Role::Looking(_) => {
                self.on_election_tick(cx);
                return;
            }
        };
        self.apply_outcome(outcome, cx);
    }
}
