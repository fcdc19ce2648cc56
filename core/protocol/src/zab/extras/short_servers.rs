//! A server that is short of disk or memory is one failed server.
//!
//! * A learner reports its shortage. The leader refuses only those writes for which no quorum has room, and tells its
//!   learners, so that they refuse the same without a transaction.
//! * While nothing is refused, commits wait for a quorum that has room. A short leader hands over, and a short learner
//!   follows until it is full. Then it steps aside.
//! * A server stays out while a leader's data doesn't fit. One that is only full joins when it is needed.
//!
//! Safety depends on none of this. To the other servers it looks like a server that is slow or has lost its link.

use crate::collections::{BTreeMap, BTreeSet, order};
use crate::id::{ConnId, ServerId, Zxid};
use crate::input::Input;
use crate::protocol_event::{PhaseName, StandDown};
use crate::space::{DataSize, Resource, Room, Shortage};
use crate::time::Instant;
use crate::wire::peer::PeerMsg;
use crate::zab::extras::kept_clients::LAST_REQUESTS_TIME;
use crate::zab::state::contact::Contact;
use crate::zab::{Peer, PeerState, Role, StepContext};
use alloc::vec::Vec;
use core::time::Duration;

/// How long a short server waits before it concludes that the others have room. Drivers measure at least twice in this
/// time.
const REPORT_WAIT: Duration = Duration::from_secs(1);

/// How long a short server leaves an election to the others.
const HEAD_START: Duration = Duration::from_secs(1);

/// A server that steps aside with full memory counts as full for at least so long.
///
/// It has room again as soon as its queues are gone. But the size that a leader announces is that of its last measurement,
/// and a fast writer can double the data before the snapshot is sent. After this time the size shows such a writer.
const FULL_MEMORY_PAUSE: Duration = Duration::from_secs(4);

/// A leader that is elected again after it has handed over stays for so long. The others may not reach each other.
const HANDOVER_INTERVAL: Duration = Duration::from_secs(30);

/// What a server knows about its own room and that of the others.
#[derive(Clone, Debug, Default)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(in crate::zab) struct Shortages {
    /// `None` if the driver doesn't measure.
    room: Option<Room>,
    /// The last shortage that was received and sent on each quorum connection, unless it has ended.
    received: BTreeMap<ConnId, Shortage>,
    sent: BTreeMap<ConnId, Shortage>,
    /// The shortage because of which the ensemble refuses writes.
    refusal: Option<Shortage>,
    outvoted: Option<Outvoted>,
    /// Whether it was already full when its present role began.
    began_full: bool,
    handed_over_at: Option<Instant>,
    /// This leader lacks the resource, and will step aside when its proposals are committed, or at this time.
    #[cfg_attr(feature = "checkpoint", serde(default, skip_serializing_if = "Option::is_none"))]
    pub(in crate::zab) handover: Option<(Resource, Instant)>,
    left_with_full_memory_at: Option<Instant>,
    /// What it has stepped aside for, until it serves again.
    pub(in crate::zab) aside: Option<Resource>,
}

/// This server is short in its present role, and the ensemble refuses nothing.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
struct Outvoted {
    since: Instant,
    /// Otherwise it has filled up since, with writes that a quorum with room has committed.
    was_full: bool,
}

impl Outvoted {
    /// Whether it is certain that the others have room, and this server must leave now that `full` is used up.
    fn must_leave(self, full: Resource, now: Instant) -> bool {
        match full {
            // The system would end the process.
            Resource::Memory => true,
            // Suppose that another program fills several disks at once. The other servers will report that in a moment,
            // and then this one is needed. Writes to a full disk only wait.
            Resource::Disk => !self.was_full || now.since(self.since) >= REPORT_WAIT,
        }
    }
}

impl PeerState {
    /// Whether the voters with room among `acks` can commit `zxid` by themselves.
    pub(in crate::zab) fn commits_without_short_voters(&self, zxid: Zxid, acks: &BTreeSet<ServerId>) -> bool {
        // The usual case. It saves building a set for each commit.
        if self.short_voters.is_empty() {
            return true;
        }
        let with_room = acks.iter().copied().filter(|voter| !self.short_voters.contains(voter)).collect();
        self.members.commits(zxid, &with_room)
    }
}

impl Peer {
    /// What the driver has last said about this server's disk and memory.
    pub fn room(&self) -> Option<&Room> {
        self.shortages.room.as_ref()
    }

    /// The shortage because of which the ensemble refuses writes. It may be another server's.
    pub fn refusal(&self) -> Option<Shortage> {
        self.shortages.refusal
    }

    /// What this server lacks, if it has stepped aside and leaves the service to the others.
    pub fn stepped_aside(&self) -> Option<Resource> {
        self.shortages.aside
    }

    pub(crate) fn set_room(&mut self, room: Room) {
        self.shortages.room = Some(room);
    }

    /// Whether the driver has asked for a transaction since the last call.
    pub(crate) fn take_wish_for_transaction(&mut self) -> bool {
        let Some(room) = &mut self.shortages.room else { return false };
        core::mem::take(&mut room.wants_transaction)
    }

    fn own_shortage(&self) -> Option<Shortage> {
        let (restriction, resource) = self.room()?.shortage()?;
        Some(Shortage { restriction, resource, server: self.state.config.id })
    }

    /// Handles an input that is about room. Returns whether nothing more is to be done with it.
    pub(in crate::zab) fn intercept_for_room(&mut self, input: &Input, cx: &mut StepContext<'_>) -> bool {
        match input {
            Input::Packet { conn, msg: PeerMsg::Shortage(shortage) } => {
                self.on_shortage(*conn, *shortage);
                true
            }
            Input::Packet { msg: PeerMsg::Proposal { .. } | PeerMsg::Inform { .. }, .. } => {
                let Some(resource) = self.is_overrun(cx.now.mono) else { return false };
                self.step_aside(resource, cx);
                true
            }
            _ => false,
        }
    }

    fn on_shortage(&mut self, conn: ConnId, shortage: Option<Shortage>) {
        match shortage {
            Some(shortage) => self.shortages.received.insert(conn, shortage),
            None => self.shortages.received.remove(&conn),
        };
    }

    /// What this learner lacks for the next transaction, if the ensemble goes on without it.
    fn is_overrun(&self, now: Instant) -> Option<Resource> {
        let resource = self.room()?.full?;
        let Role::Learning(learner) = &self.role else { return None };

        // Apache's leader can't say that it needs this server, so that uses its disk to the end.
        if resource == Resource::Disk && !self.is_known_as_zebu(learner.leader()) {
            return None;
        }
        // What it has missed can be far more than the data that is left of it. The rest of its room is for the snapshot
        // with which it returns.
        if self.phase() == PhaseName::Synchronization && !self.shortages.began_full {
            return Some(resource);
        }

        let outvoted = self.shortages.outvoted?;
        if outvoted.must_leave(resource, now) { Some(resource) } else { None }
    }

    /// Brings the refusal up to date, tells the others, and hands over if that is due. To be called after each input.
    pub(in crate::zab) fn review_shortages(&mut self, cx: &mut StepContext<'_>) {
        self.continue_handover(cx);
        let own = self.own_shortage();
        let Shortages { received, sent, refusal, outvoted, .. } = &self.shortages;
        let is_known = !received.is_empty() || !sent.is_empty() || refusal.is_some() || outvoted.is_some();
        // This runs after every input, and usually nobody is short.
        if own.is_none() && !is_known && self.state.short_voters.is_empty() {
            return;
        }

        let open = self.quorum_connections();
        self.shortages.received.retain(|conn, _| open.contains_key(conn));
        self.shortages.sent.retain(|conn, _| open.contains_key(conn));

        let refusal = match &self.role {
            Role::Leading(_) => self.shortage_of_best_quorum(own, &open),
            // It has only one connection, on which its leader says what is refused.
            Role::Learning(_) => self.shortages.received.values().next().copied(),
            Role::Looking(_) => None,
        };
        self.shortages.refusal = refusal;

        let news = if matches!(self.role, Role::Leading(_)) { refusal } else { own };
        self.send_shortage(news, &open, cx);

        if own.is_some() && refusal.is_none() && self.is_established() {
            let was_full = self.room().is_some_and(|room| room.full.is_some());
            self.shortages.outvoted.get_or_insert(Outvoted { since: cx.now.mono, was_full });
        } else {
            self.shortages.outvoted = None;
        }
        self.review_short_voters(&open, cx);
        if let Some(own) = own
            && self.shortages.handover.is_none()
            && self.is_handover_due(cx.now.mono)
        {
            self.shortages.handed_over_at = Some(cx.now.mono);
            let wait = if self.state.config.service.keep_clients { LAST_REQUESTS_TIME } else { Duration::ZERO };
            self.shortages.handover = Some((own.resource, cx.now.mono + wait));
            self.continue_handover(cx);
        }
    }

    /// Steps aside when no proposal is left undecided. It does so even if there is room again, since it has dropped
    /// requests meanwhile.
    fn continue_handover(&mut self, cx: &mut StepContext<'_>) {
        let Some((resource, latest)) = self.shortages.handover else { return };
        if self.sync_point().is_some() && cx.now.mono < latest {
            return;
        }

        self.shortages.handover = None;
        if matches!(self.role, Role::Leading(_)) {
            self.step_aside(resource, cx);
        }
    }

    /// Says whose acknowledgements don't count, and commits what that allows.
    ///
    /// Suppose that a short follower acknowledges quickly, and the one that seems to have room is far behind. That one
    /// would notice its own shortage only when too much is committed, and both would be overrun.
    fn review_short_voters(&mut self, open: &BTreeMap<ConnId, ServerId>, cx: &mut StepContext<'_>) {
        let mut short = BTreeSet::new();
        if matches!(self.role, Role::Leading(_)) && self.refusal().is_none() {
            short.extend(self.shortages.received.keys().filter_map(|conn| open.get(conn)));
            if self.own_shortage().is_some() {
                short.insert(self.state.config.id);
            }
        }
        if short == self.state.short_voters {
            return;
        }

        self.state.short_voters = short;
        if let Role::Leading(leader) = &mut self.role {
            leader.commit_acknowledged(&mut self.state, cx);
        }
    }

    fn quorum_connections(&self) -> BTreeMap<ConnId, ServerId> {
        match &self.role {
            Role::Leading(leader) => leader.learner_connections().collect(),
            Role::Learning(learner) => match learner.connection() {
                Some(conn) => BTreeMap::from([(conn, learner.leader())]),
                None => BTreeMap::new(),
            },
            Role::Looking(_) => BTreeMap::new(),
        }
    }

    /// The worst shortage in the quorum that has the most room. A server that reports nothing counts as having room.
    fn shortage_of_best_quorum(&self, own: Option<Shortage>, open: &BTreeMap<ConnId, ServerId>) -> Option<Shortage> {
        let Role::Leading(leader) = &self.role else { return None };
        let in_sync = leader.followers_in_sync();

        let mut voters = Vec::from([(own, self.state.config.id)]);
        for (conn, server) in open.iter().filter(|(_, server)| in_sync.contains(server)) {
            voters.push((self.shortages.received.get(conn).copied(), *server));
        }
        // Those without a shortage come first.
        order::sort_by(&mut voters, Ord::cmp);

        let mut quorum = BTreeSet::new();
        for (shortage, server) in &voters {
            quorum.insert(*server);
            if self.state.members.has_quorum(&quorum) {
                return *shortage;
            }
        }
        // There is no quorum at all. Any of these servers may be needed for the next one.
        voters.last()?.0
    }

    fn send_shortage(&mut self, news: Option<Shortage>, open: &BTreeMap<ConnId, ServerId>, cx: &mut StepContext<'_>) {
        for (conn, server) in open {
            if self.shortages.sent.get(conn).copied() == news || !self.takes_shortages(*server) {
                continue;
            }
            match news {
                Some(shortage) => self.shortages.sent.insert(*conn, shortage),
                None => self.shortages.sent.remove(conn),
            };
            cx.send(*conn, PeerMsg::Shortage(news));
        }
    }

    /// Whether `server` knows the packet, and its handshake with this server is far enough.
    fn takes_shortages(&self, server: ServerId) -> bool {
        let is_ready = match &self.role {
            Role::Leading(leader) => leader.synced_learners().any(|learner| learner == server),
            // The leader must have the report before it counts this server for a quorum.
            Role::Learning(_) => matches!(self.phase(), PhaseName::Synchronization | PhaseName::Broadcast),
            Role::Looking(_) => false,
        };
        is_ready && self.is_known_as_zebu(server)
    }

    fn is_handover_due(&self, now: Instant) -> bool {
        let Some(outvoted) = self.shortages.outvoted else { return false };
        if !matches!(self.role, Role::Leading(_)) || !self.state.can_be_replaced() {
            return false;
        }
        let full = self.room().and_then(|room| room.full);
        if full == Some(Resource::Memory) {
            return true;
        }
        if self.shortages.handed_over_at.is_some_and(|at| now.since(at) < HANDOVER_INTERVAL) {
            return false;
        }

        match full {
            Some(resource) => outvoted.must_leave(resource, now),
            // Servers of the same size get short together. An election would then only disturb the clients.
            None => now.since(outvoted.since) >= REPORT_WAIT,
        }
    }

    /// A role begins.
    pub(in crate::zab) fn note_room_at_start(&mut self) {
        self.shortages.began_full = self.room().is_some_and(|room| room.full.is_some());
    }

    fn step_aside(&mut self, resource: Resource, cx: &mut StepContext<'_>) {
        self.shortages.aside = Some(resource);
        self.shortages.outvoted = None;
        let is_memory_full = self.room().is_some_and(|room| room.full == Some(Resource::Memory));
        self.shortages.left_with_full_memory_at = is_memory_full.then_some(cx.now.mono);
        self.stand_down(StandDown::NoRoom, cx);
    }

    /// Until when this server, whose role ends, leaves the election to the others.
    ///
    /// With the longest history or the highest id it would win, and have to hand over again.
    pub(in crate::zab) fn head_start_for_others(&self, now: Instant) -> Option<Instant> {
        if self.own_shortage().is_none() || self.refusal().is_some() {
            return None;
        }

        let mut others = self.state.members.voters();
        others.remove(&self.state.config.id);
        // Unless this server has left by itself, its leader has probably failed.
        if self.shortages.aside.is_none()
            && let Some(leader) = self.leader()
        {
            others.remove(&leader);
        }

        if !self.state.members.has_quorum(&others) {
            return None;
        }
        Some(now + HEAD_START)
    }

    /// What this server lacks to follow `leader`, who has these `supporters`.
    pub(in crate::zab) fn lacks_room_to_follow(
        &self,
        leader: ServerId,
        supporters: &BTreeSet<ServerId>,
        now: Instant,
    ) -> Option<Resource> {
        let mut room = self.room_with_log()?;
        if leader == self.state.config.id {
            return None;
        }
        if self.still_counts_as_full(&room, now) {
            room.full.get_or_insert(Resource::Memory);
        }
        let mut others = supporters.clone();
        others.remove(&self.state.config.id);

        let Some(data) = self.contact_of(leader).and_then(|contact| contact.data) else {
            // Apache's server doesn't say how much data it has. Only too little memory would end this server.
            let is_spared = self.state.members.has_quorum(&others);
            return if is_spared && room.full == Some(Resource::Memory) { room.full } else { None };
        };
        // Even a leader that needs this server would gain nothing. Its data would end this process, and each later one
        // that reads the log.
        if let Some(resource) = self.lacks_room_for_data_of(leader) {
            return Some(resource);
        }
        self.would_leave_again(&room, data, &others)
    }

    /// Whether this server has stepped aside with full memory, and has gained too little since.
    fn still_counts_as_full(&self, room: &Room, now: Instant) -> bool {
        if self.shortages.aside.is_none() {
            return false;
        }
        let Some(left_at) = self.shortages.left_with_full_memory_at else { return false };

        // It keeps its recent transactions while it loads a snapshot. So data of the size that it has left with needs
        // more memory than it did then.
        now.since(left_at) < FULL_MEMORY_PAUSE || room.free_memory < room.data.in_memory() / 2
    }

    /// What this server lacks to hold the data of another one.
    pub(in crate::zab) fn lacks_room_for_data_of(&self, server: ServerId) -> Option<Resource> {
        let data = self.contact_of(server)?.data?;
        self.room_with_log()?.lacks_for(data)
    }

    /// What this server would step aside for, right after it has joined a leader with this much data.
    fn would_leave_again(&self, room: &Room, data: DataSize, others: &BTreeSet<ServerId>) -> Option<Resource> {
        // Suppose that this server is full of data which clients have deleted since it left. It only gets room by
        // following again.
        if room.gains_by_copy_of(data) {
            return None;
        }

        // Suppose that all disks are full, and the servers are restarted one by one. The leader refuses growth, so each
        // can follow as before.
        let is_short = |server: ServerId| self.contact_of(server).is_some_and(|contact| contact.is_short);
        let with_room = others.iter().copied().filter(|server| !is_short(*server)).collect();
        if self.state.members.has_quorum(&with_room) { room.full } else { None }
    }

    /// Whether this server should take a snapshot from `leader`, which replaces its files and its tree.
    ///
    /// Suppose that clients have deleted or overwritten the data that filled it. The log of that would take the rest.
    pub(in crate::zab) fn needs_room_of_old_data(&self, leader: ServerId) -> bool {
        let Some(room) = self.room_with_log() else { return false };
        let Some(data) = self.contact_of(leader).and_then(|contact| contact.data) else { return false };

        if data.bytes > room.growth_on_disk {
            return false;
        }

        let is_short = room.shortage().is_some();
        match self.stepped_aside() {
            Some(Resource::Memory) => true,
            // If other files had filled its disk and are gone, it can keep its history.
            Some(Resource::Disk) => is_short,
            // It may have stepped aside before its last start.
            None => (is_short || room.data.in_memory() > room.free_memory) && room.gains_by_copy_of(data),
        }
    }

    /// Its room, with the data that the transactions outside its tree may add. After a start, these are the end of the log.
    fn room_with_log(&self) -> Option<Room> {
        let mut room = *self.room()?;
        let history = &self.state.history;
        for entry in history.after(history.committed()) {
            room.data.bytes += entry.txn.len() as u64;
            room.data.znodes += 1;
        }
        Some(room)
    }

    fn contact_of(&self, server: ServerId) -> Option<Contact> {
        self.state.peers.get(&server)?.contact
    }
}
