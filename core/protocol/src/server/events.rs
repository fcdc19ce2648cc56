//! The service's reaction to ticks, and to the `PeerEvent`s with which Zab reports, for example, that a leader is
//! established or that a learner has forwarded a request. `Server::step` calls it. Here a server starts and stops
//! serving.

use super::context::Context;
use super::proposal_buffer::ProposalBuffer;
use super::read_store::ReadStore;
use super::service::{LeaderService, Service, SyncFor};
use crate::collections::BTreeMap;
use crate::effect::{Effect, Effects, Serving};
use crate::id::{ConnId, ServerId};
use crate::processor::{ContainerScan, Owner, Prep, PrepRequest, SessionTracker};
use crate::wire::notification::ServerState;
use crate::wire::op::OpCode;
use crate::wire::peer::Forwarded;
use crate::zab::PeerEvent;
use alloc::collections::VecDeque;
use alloc::vec::Vec;

impl Service {
    pub(super) fn on_tick<R: ReadStore>(&mut self, cx: &mut Context<'_, R>) {
        self.expire_local(cx.now, cx.fx);

        let wants_transaction = cx.peer.take_wish_for_transaction();
        if wants_transaction && self.serving.is_some() {
            self.request_filler(cx);
        }

        self.remove_due_container(cx);
    }

    pub(super) fn on_event<R: ReadStore>(&mut self, cx: &mut Context<'_, R>, event: PeerEvent) {
        match event {
            PeerEvent::Established => {
                self.confirm_state(cx);
                self.start_leading(cx);
            }
            PeerEvent::Joined => {
                self.confirm_state(cx);
                let leader = cx.peer.leader().unwrap_or(ServerId::NONE);
                self.on_leader_found(cx, Serving { role: cx.peer.server_state(), epoch: cx.peer.epoch(), leader });
            }
            // An attempt to find a leader has failed, and the clients go on waiting.
            PeerEvent::Stopped if self.is_holding() => {}
            PeerEvent::Stopped => self.stop_serving(cx.store, cx.fx),
            PeerEvent::LeaderLost(heard_at) => self.on_leader_lost(cx, heard_at),
            PeerEvent::Claim { conn, sessions } => self.on_claim(cx, conn, sessions),
            PeerEvent::Claimed { refused } => self.on_claimed(cx, &refused),
            PeerEvent::Request { conn, request } => self.on_forwarded(cx, conn, request),
            PeerEvent::Revalidate { conn, session, timeout_ms } => self.on_revalidate(cx, conn, session, timeout_ms),
            PeerEvent::Revalidated { session, valid } => self.on_revalidated(session, valid, cx.fx),
            PeerEvent::Synced => {
                // The leader answers syncs in order, so its SYNC packet is for the oldest one.
                if let Some(asked) = self.forwarded_syncs.pop_front() {
                    self.on_sync_done(cx.store, asked, cx.fx);
                }
            }
            PeerEvent::Touched { conn, sessions } => {
                let Some(lead) = &mut self.lead else { return };
                for (session, timeout_ms) in sessions {
                    lead.tracker.touch(session, timeout_ms, Owner::Conn(conn), cx.now.mono);
                }
            }
            PeerEvent::LearnerGone { conn } => {
                let Some(lead) = &mut self.lead else { return };
                lead.syncs.retain(|sync| sync.by != SyncFor::Learner(conn));
                // The learner's clients need time to find another server.
                lead.tracker.on_owner_lost(Owner::Conn(conn), cx.now.mono);
            }
        }
    }

    /// Leader: a learner has forwarded a write or a sync.
    fn on_forwarded<R: ReadStore>(&mut self, cx: &mut Context<'_, R>, learner: ConnId, request: Forwarded) {
        if self.lead.is_none() || cx.peer.drops_requests() {
            return;
        }
        if request.op == OpCode::Sync.code() {
            self.on_sync(cx.peer, cx.now, SyncFor::Learner(learner), cx.fx);
        } else {
            self.propose(cx, Owner::Conn(learner), request);
        }
    }

    /// This server leads or has joined a leader, so its state is complete.
    fn confirm_state<R: ReadStore>(&mut self, cx: &mut Context<'_, R>) {
        self.fuzzy_upto.get_or_insert(cx.peer.state().history.last());
        self.local.is_state_unconfirmed = false;

        let (has_create2_in_multi, _) = cx.store.apply(|state, _| state.tree.take_create2_in_multi());
        if has_create2_in_multi {
            // The log has a multi with a create2, as Zebu 0.3.0 and Apache 3.9 write it. An older Apache server would
            // lose half of that multi when it replays this log: see `create2.rs`. After a new snapshot, it
            // doesn't replay that part of the log.
            self.trigger.make_due();
        }
    }

    fn start_leading<R: ReadStore>(&mut self, cx: &mut Context<'_, R>) {
        // All sessions get their full timeout, because nobody knows how long they have been silent.
        let (tracker, orphans): (_, Vec<_>) = cx.store.read(|state| {
            let sessions = state.tree.sessions().iter().map(|(session, timeout_ms)| (*session, *timeout_ms));
            let tracker = SessionTracker::start(self.config.tick, cx.now.mono, sessions);
            (tracker, state.tree.orphaned_sessions().collect())
        });
        let rules = &self.config.service;
        self.lead = Some(LeaderService {
            prep: Prep::new(rules.owner_kinds.has_ttl()).enforce_quota(rules.enforce_quota).max_txn(rules.max_txn),
            tracker,
            containers: ContainerScan::new(rules.containers, cx.now.mono),
            quota_reported: BTreeMap::new(),
            quota_refusals: BTreeMap::new(),
            syncs: VecDeque::new(),
            proposals: ProposalBuffer::default(),
        });

        let epoch = cx.peer.epoch();
        self.on_leader_found(cx, Serving { role: ServerState::Leading, epoch, leader: self.config.id });
        // An orphan is a session that no longer exists, but still has ephemeral znodes. Closing it deletes them.
        for session in orphans {
            self.propose_own(cx, session, PrepRequest::CloseSession);
        }
    }

    pub(super) fn start_serving(&mut self, serving: Serving, fx: &mut Effects) {
        self.serving = Some(serving);
        fx.push(Effect::Serving(Some(serving)));
    }

    pub(super) fn stop_serving<R: ReadStore>(&mut self, store: &mut R, fx: &mut Effects) {
        self.lead = None;
        self.sessions.clear();
        self.connections.clear();
        self.granted_timeouts.clear();
        self.opening.clear();
        self.revalidating.clear();
        self.waiting.clear();
        self.forwarded_syncs.clear();
        self.local.clear(self.config.tick);
        self.abandoned.clear();
        let has_held = self.hold.take().is_some();
        if self.serving.take().is_some() || has_held {
            store.clear_watches();
            fx.push(Effect::Serving(None));
        }
    }
}
