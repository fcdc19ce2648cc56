//! One server: [`Peer`] orders transactions, [`Service`] makes them from client requests and applies them.
//!
//! How a driver runs it:
//!
//! ```text
//! let mut server = Server::start(config, seed, recovered, store, now, &mut fx);
//! loop {
//!     for effect in fx.drain() { carry it out, in order }
//!     wait for an input, or until server.next_deadline(), then Input::Tick
//!     server.step(now, input, &mut fx);
//! }
//! ```

#[cfg(feature = "checkpoint")]
mod checkpoint;
mod client_write;
mod connect;
mod context;
mod create2;
mod digests;
mod events;
mod hold;
mod hold_state;
mod in_flight;
mod liveness;
mod local;
mod local_state;
#[doc(hidden)]
pub mod moves;
mod proposal_buffer;
mod proposals;
pub mod read_store;
mod refusals;
mod replies;
mod requests;
#[doc(hidden)]
pub mod service;
#[doc(hidden)]
pub mod state_machine;
#[cfg(test)]
mod tests;
mod trigger;

use crate::config::{BrokenRule, Config};
use crate::disk_integrity::DiskIntegrity;
use crate::effect::{Effect, Effects};
use crate::id::{Epoch, Zxid};
use crate::input::Input;
use crate::lineage::Lineage;
use crate::space::Room;
use crate::status::{Deadline, Status};
use crate::time::{Instant, Now};
use crate::tree::replay::Volume;
use crate::tree::{Counter, Tree};
use crate::wire::notification::Vote;
use crate::wire::txn::Txn;
use crate::zab::history::{Entry, History};
use crate::zab::resume::Resumption;
use crate::zab::{Peer, Role};
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use context::Context;
pub use read_store::{ReadStore, Unshared};
pub use refusals::RefusedWrites;
use service::Service;
use state_machine::ServiceStateMachine;

/// What was recovered from disk when the server started: a state (from the newest valid snapshot, perhaps with a part
/// of the log replayed) and the rest of the log.
#[derive(Clone, Debug)]
pub struct Recovered {
    /// The `acceptedEpoch` file.
    pub accepted: Epoch,
    /// The `currentEpoch` file.
    pub current: Epoch,
    /// The state. An empty tree if the disk had none.
    pub tree: Tree,
    /// The zxid of the state. If nothing was replayed, this is the zxid in the name of the snapshot file.
    pub snapshot: Zxid,
    /// The part of the log that is in the state but not in the snapshot. It counts towards the next snapshot.
    pub replayed: Volume,
    /// The transactions after the state, in ascending order. The last ones may never have been committed.
    pub entries: Vec<(Zxid, Bytes)>,
    /// Whether the disk has lost anything.
    pub integrity: DiskIntegrity,
}

impl Recovered {
    /// An empty disk.
    pub fn empty() -> Recovered {
        Recovered {
            accepted: Epoch(0),
            current: Epoch(0),
            tree: Tree::new(),
            snapshot: Zxid::ZERO,
            replayed: Volume::default(),
            entries: Vec::new(),
            integrity: DiskIntegrity::Empty,
        }
    }
}

/// A ZooKeeper server without I/O.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct Server<R> {
    peer: Peer,
    service: Service,
    store: R,
    /// When the last input was processed.
    last_step: Instant,
    halted: bool,
}

impl<R: ReadStore> Server<R> {
    /// Starts with what was recovered from disk, in an election. The contents of `store` are replaced. `seed`
    /// determines random choices, such as when to take a snapshot.
    ///
    /// # Panics
    /// If the recovered log does not ascend from the snapshot. Recovery has to check that.
    pub fn start(config: Config, seed: u64, recovered: Recovered, store: R, now: Now, fx: &mut Effects) -> Server<R> {
        Server::start_with_lineage(config, seed, recovered, None, store, now, fx)
    }

    /// Like [`Server::start`], with the last [`Peer::lineage`] that was stored. Without one, the server knows only what
    /// its data shows, and recognises the data of other ensembles less often.
    ///
    /// # Panics
    /// If the recovered log does not ascend from the snapshot.
    pub fn start_with_lineage(
        config: Config,
        seed: u64,
        recovered: Recovered,
        lineage: Option<Lineage>,
        store: R,
        now: Now,
        fx: &mut Effects,
    ) -> Server<R> {
        let mut server = Server::load(config, seed, recovered, store, now);
        let Server { peer, service, store, .. } = &mut server;
        peer.begin(lineage, seed, now, fx, &mut ServiceStateMachine { service, store, now });
        server.finish_step(now, fx);
        server
    }

    /// Leads or follows as `vote` says, whatever the other servers have voted. It is for the simulator.
    #[doc(hidden)]
    pub fn end_election(&mut self, vote: Vote, now: Now, fx: &mut Effects) {
        let Server { peer, service, store, .. } = self;
        peer.end_election(vote, now, fx, &mut ServiceStateMachine { service, store, now });
        self.finish_step(now, fx);
    }

    /// Starts in the middle of the current epoch, without an election. This is only safe in a simulation.
    #[doc(hidden)]
    pub fn resume(
        config: Config,
        seed: u64,
        recovered: Recovered,
        from: &Resumption,
        store: R,
        now: Now,
        fx: &mut Effects,
    ) -> Server<R> {
        let mut server = Server::load(config, seed, recovered, store, now);
        let Server { peer, service, store, .. } = &mut server;
        peer.resume(from, now, fx, &mut ServiceStateMachine { service, store, now });
        server.finish_step(now, fx);

        let history = &server.peer.state().history;
        if let Some(lead) = &mut server.service.lead
            && history.next_uncommitted().is_some()
        {
            // A transaction that can't be decoded halts the server when it is committed.
            let txns = history.after(history.committed()).map_while(|entry| Txn::decode(entry.txn.clone()).ok());
            server.store.read(|state| lead.prep.adopt(&state.tree, txns));
        }
        server
    }

    /// The first half of a start: builds the server from the recovered data, without any effects.
    fn load(config: Config, seed: u64, recovered: Recovered, mut store: R, now: Now) -> Server<R> {
        let Recovered { accepted, current, tree, snapshot, replayed, entries, integrity } = recovered;
        let mut service = Service::new(&config, seed, now);
        service.local.is_state_unconfirmed = integrity != DiskIntegrity::Intact;
        service.count_replayed(replayed);
        let history = History::new(snapshot, entries);
        ServiceStateMachine { service: &mut service, store: &mut store, now }.replace(tree);
        let peer = Peer::new(config, (accepted, current), history, integrity);
        Server { peer, service, store, last_step: now.mono, halted: false }
    }

    /// Tells the server that the driver supports [`Effect::SendHistory`], and which snapshot is the newest on disk. To
    /// be called right after the start. Otherwise a learner that needs more than what is in memory gets the whole
    /// state, and everything else waits while that is encoded.
    pub fn offer_disk(&mut self, snapshot: Zxid) {
        self.peer.offer_disk(snapshot);
    }

    /// Tells the server that the driver answers [`Effect::SendHistory`] with a [`crate::tree::SnapshotStream`] of the
    /// present tree instead of a snapshot file. To be called right after [`Server::offer_disk`]. Then no learner waits
    /// for a new file, and no client waits for a learner.
    pub fn offer_snapshot_streams(&mut self) {
        self.peer.offer_snapshot_streams();
    }

    /// Makes the server tell the other voters how far its log is committed and synced, so that they notice if it comes
    /// back with an older directory. To be called right after the start, and only if [`Input::Synced`] means that the
    /// data survives a power cut.
    pub fn enable_position_reports(&mut self) {
        self.peer.enable_position_reports();
    }

    /// Tells a member that has started without its data that its disk is there, so that the files won't come back. It
    /// may then break a tie, like one that has only learnt of its loss from the others.
    pub fn rule_out_missing_disk(&mut self) {
        self.peer.rule_out_missing_disk();
    }

    /// Tells the server what its disk and memory allow. It acts on that at the next [`Input::Tick`]. A server that is
    /// never told assumes that it has room.
    pub fn set_room(&mut self, room: Room) {
        self.peer.set_room(room);
    }

    /// Processes one input. What is to be done is added to `fx`.
    pub fn step(&mut self, now: Now, input: Input, fx: &mut Effects) {
        if self.halted {
            return;
        }
        self.check_standstill(now);
        match input {
            Input::Submit { conn, request } => {
                let cx = &mut Context { peer: &mut self.peer, store: &mut self.store, now, fx };
                self.service.on_submission(cx, conn, request);
            }
            Input::Touched { sessions } => self.service.on_touched(&mut self.peer, &self.store, now, &sessions),
            Input::Compacted { upto } => {
                self.service.on_compacted();
                self.step_peer(now, Input::Compacted { upto }, fx);
            }
            Input::Tick => {
                self.step_peer(now, Input::Tick, fx);
                self.service.on_tick(&mut Context { peer: &mut self.peer, store: &mut self.store, now, fx });
                if self.is_counting_quota() {
                    self.store.apply(|state, _| state.tree.continue_quota_count());
                }
            }
            input => self.step_peer(now, input, fx),
        }
        self.finish_step(now, fx);
    }

    fn step_peer(&mut self, now: Now, input: Input, fx: &mut Effects) {
        let mut state_machine = ServiceStateMachine { service: &mut self.service, store: &mut self.store, now };
        self.peer.step(now, input, fx, &mut state_machine);
    }

    /// Ends a step. The service processes Zab's events until there are no more. Then it does what the step has made
    /// due: it expires sessions, answers syncs, asks for a snapshot, or halts.
    fn finish_step(&mut self, now: Now, fx: &mut Effects) {
        if let Some(since) = self.service.digests.differ_since {
            let mut state_machine = ServiceStateMachine { service: &mut self.service, store: &mut self.store, now };
            self.peer.copy_leader_once(since, now, fx, &mut state_machine);
        }

        let cx = &mut Context { peer: &mut self.peer, store: &mut self.store, now, fx };
        self.service.review_hold(cx);
        loop {
            while let Some(event) = cx.peer.next_event() {
                self.service.on_event(cx, event);
            }
            // A proposal may cause further events.
            let has_proposed = self.service.expire_sessions(cx);
            if !has_proposed {
                break;
            }
        }

        self.service.refusals.renew_reserve(cx.peer);
        self.service.update_read_only(cx);
        self.service.answer_syncs(cx.store, cx.peer, cx.fx);
        self.service.maybe_compact(cx.peer, cx.fx);

        if let Some(why) = self.service.take_fault() {
            self.halted = true;
            fx.push(Effect::Serving(None));
            fx.push(Effect::Halt(why));
        }
    }

    /// Whether the driver may end this server after [`Input::Stop`]: no request is in progress, or the time for them is
    /// over. A request that has no answer by then was not carried out, unless the time was too short.
    pub fn may_stop(&self) -> bool {
        let Some(stop_by) = self.peer.stop_by() else { return false };
        // A leader also decides the requests of other servers. If it left a proposal open, the next leader might lack it.
        let is_busy = match self.service.lead {
            Some(_) => self.peer.sync_point().is_some(),
            None => self.service.has_requests_in_flight(),
        };
        !is_busy || stop_by <= self.last_step
    }

    /// When `Tick` is due next, and what for.
    pub fn next_deadline(&self) -> Option<(Instant, Deadline)> {
        if self.halted {
            return None;
        }
        // The subtree of a new quota is counted in parts, one at each tick, so the next tick is due at once.
        if self.is_counting_quota() {
            return Some((self.last_step, Deadline::QuotaCount));
        }

        match (self.peer.next_deadline(), self.service.next_deadline(&self.peer)) {
            (Some((peer_at, _)), Some((service_at, what))) if service_at < peer_at => Some((service_at, what)),
            (of_peer, of_service) => of_peer.or(of_service),
        }
    }

    fn is_counting_quota(&self) -> bool {
        self.store.read(|state| state.tree.is_counting_quota())
    }

    /// The tree and the watches.
    pub fn store(&self) -> &R {
        &self.store
    }

    /// The tree and the watches, for answering reads.
    pub fn store_mut(&mut self) -> &mut R {
        &mut self.store
    }

    /// The consensus part.
    pub fn peer(&self) -> &Peer {
        &self.peer
    }

    /// The part that serves clients.
    pub fn service(&self) -> &Service {
        &self.service
    }

    /// While leading: calls `each` with the path of every quota that refused writes since the last call, and their
    /// number. This is for metrics, and has no effect on the protocol.
    pub fn take_quota_refusals(&mut self, mut each: impl FnMut(&str, u64)) {
        let Some(lead) = &mut self.service.lead else { return };
        let refusals = core::mem::take(&mut lead.quota_refusals);
        for (path, count) in &refusals {
            each(path, *count);
        }
    }

    /// Takes the count of writes that were refused for a lack of room since the last call. This is for metrics and logs.
    pub fn take_refused_writes(&mut self) -> RefusedWrites {
        self.service.refusals.take_counts()
    }

    /// While leading: takes the path and the counter of the znode below which a sequential create was last refused,
    /// because no sequence number is left. `None` if none was refused since the last call.
    pub fn take_used_up_counter(&mut self) -> Option<(String, Counter)> {
        self.service.lead.as_mut()?.prep.take_used_up_counter()
    }

    /// The history in memory, in ascending order. The flag tells whether an entry is durable here.
    pub fn history(&self) -> impl DoubleEndedIterator<Item = (&Entry, bool)> {
        let synced = self.peer.state().synced;
        self.peer.state().history.entries().map(move |entry| (entry, entry.lsn <= synced))
    }

    /// Disables or restores a protocol rule. Only for the lab and the simulator.
    pub fn break_rule(&mut self, rule: Option<BrokenRule>) {
        self.peer.break_rule(rule);
        self.service.config.broken = rule;
    }

    /// A summary of the server's state.
    pub fn status(&self) -> Status {
        let mut outstanding = Vec::new();
        let mut learners = Vec::new();
        let mut ballots = Vec::new();
        match self.peer.role() {
            Role::Leading(leader) => {
                outstanding = leader.outstanding().map(|(zxid, acks)| (zxid, acks.iter().copied().collect())).collect();
                learners = leader.synced_learners().collect();
            }
            Role::Learning(_) => {}
            Role::Looking(election) => ballots = election.ballots(),
        }

        let state = self.peer.state();
        Status {
            state: self.peer.server_state(),
            phase: self.peer.phase(),
            epoch: self.peer.epoch(),
            accepted: state.accepted,
            current: state.current,
            leader: self.peer.leader(),
            serving: self.service.serving().is_some(),
            round: self.peer.round(),
            vote: self.peer.vote(),
            ballots,
            logged: state.history.last(),
            synced: state.durable(),
            committed: state.history.committed(),
            outstanding,
            learners,
            sessions: self.store.read(|state| state.tree.sessions().len()),
        }
    }
}
