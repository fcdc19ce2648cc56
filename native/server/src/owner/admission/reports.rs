//! Servers tell each other about shortages. A follower reports its own, and the leader tells all learners the worst one.
//!
//! A follower that is behind would notice its shortage only after the others have committed too much. So it also reports
//! how much data it can take, and the leader compares that with its own tree. It reports how much log it can take, and
//! the leader compares that with what it has not acknowledged. And it reports how fast it can take writes; the leader tells
//! all learners the lowest rate, and each server holds its clients to it.
//!
//! The packets have types that Apache's server doesn't use, and only Zebu servers get them. Each has a number in place of
//! its zxid. It is sent when that changes, so never while all servers have plenty of room.

use super::Batch;
use super::unacknowledged::Unacknowledged;
use crate::context::OwnerRequest;
use crate::peers::quorum::Quorum;
use crate::space::{Capacity, Restriction, Shortage};
use crate::support::mailbox::OwnerMessage;
use std::collections::BTreeMap;
use std::num::NonZeroU64;
use zebu_live::checkup::Resource;
use zebu_protocol::id::{ConnId, ServerId, Zxid};
use zebu_protocol::input::Input;
use zebu_protocol::protocol_event::PhaseName;
use zebu_protocol::wire::peer::PeerMsg;
use zebu_protocol::zab::{Peer, Role};

/// The packet types: "ZBS" and a number.
const SHORTAGE: i32 = 0x5a42_5301;
const CAPACITY: i32 = 0x5a42_5302;
const WRITE_RATE: i32 = 0x5a42_5303;
const LOG_LIMIT: i32 = 0x5a42_5304;

/// The write rate during a long sync. Faster clients would outrun the learner, or write more log than the leader can
/// keep for it.
const SYNC_RATE: NonZeroU64 = NonZeroU64::new(16 << 20).unwrap();

/// What a server says about its space.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Report {
    pub shortage: Option<Shortage>,
    pub capacity: Option<Capacity>,
    /// How many more bytes of log it can take.
    pub log_limit: Option<NonZeroU64>,
    /// The bytes of writes per second that it can take.
    pub write_rate: Option<NonZeroU64>,
}

/// The last report that was received and sent on each quorum connection. Empty ones are left out.
#[derive(Debug, Default)]
pub(super) struct Reports {
    received: BTreeMap<ConnId, Report>,
    sent: BTreeMap<ConnId, Report>,
    pub unacknowledged: Unacknowledged,
}

impl Reports {
    /// Takes the reports out of a batch.
    pub fn receive(&mut self, batch: &mut Batch) {
        batch.retain(|message| {
            let OwnerMessage::Input(Input::Packet { conn, msg: PeerMsg::Unknown { kind, zxid } }) = message else {
                return true;
            };

            let mut report = self.received.get(conn).copied().unwrap_or_default();
            match *kind {
                SHORTAGE => report.shortage = Shortage::decode(zxid.0),
                CAPACITY => report.capacity = Capacity::decode(zxid.0),
                WRITE_RATE => report.write_rate = decode(*zxid),
                LOG_LIMIT => report.log_limit = decode(*zxid),
                _ => return true,
            }
            replace(&mut self.received, *conn, report);
            false
        });
    }

    /// Whether a follower has said how much data it can take.
    pub fn has_capacity(&self) -> bool {
        self.received.values().any(|report| report.capacity.is_some())
    }

    /// Sends what has changed. Returns the limits that hold for this server's clients. `data` returns the size that its
    /// tree will have after the writes in flight. `pace` is what its own early snapshots allow.
    pub fn exchange(
        &mut self,
        own: Report,
        pace: Option<NonZeroU64>,
        data: impl Fn() -> u64,
        peer: &Peer,
        quorum: Option<&Quorum<OwnerRequest>>,
    ) -> Report {
        let alone = Report { shortage: own.shortage, write_rate: pace, ..Report::default() };
        let Some(quorum) = quorum else { return alone };

        let sync_rate = quorum.log_needed_after().and(Some(SYNC_RATE));
        if own == Report::default() && sync_rate.is_none() && self.received.is_empty() && self.sent.is_empty() {
            self.unacknowledged = Unacknowledged::default();
            return alone;
        }

        let open = connections(peer);
        self.received.retain(|conn, _| open.contains_key(conn));
        self.sent.retain(|conn, _| open.contains_key(conn));

        // An observer never keeps the ensemble from writing, and acknowledges nothing.
        let voters = open.iter().filter(|(_, server)| peer.members().is_voter(**server));
        let has_limit = |conn: &ConnId| self.received.get(conn).is_some_and(|report| report.log_limit.is_some());
        let limited = voters.clone().map(|(conn, _)| *conn).filter(has_limit).collect();
        self.unacknowledged.follow(&limited, peer.state().history.last());

        let me = peer.state().config.id;
        let counts = |shortage: &Shortage| shortage.server != me && peer.members().is_voter(shortage.server);
        let others = open.iter().filter_map(|(conn, server)| {
            self.received.get(conn)?.shortage_with(&data, self.unacknowledged.bytes(*conn), *server)
        });
        let shortage = others.filter(counts).max().max(own.shortage);

        let rates = voters.filter_map(|(conn, _)| self.received.get(conn)?.write_rate);
        let write_rate = rates.chain(sync_rate).chain(pace).min();
        let in_force = Report { shortage, write_rate, ..Report::default() };

        let news = if matches!(peer.role(), Role::Leading(_)) { in_force } else { own };
        for (conn, _) in open.into_iter().filter(|(_, server)| is_ready(peer, *server)) {
            self.send(conn, news, quorum);
        }
        in_force
    }

    /// Sends the parts of a report that the other server doesn't know yet.
    fn send(&mut self, conn: ConnId, news: Report, quorum: &Quorum<OwnerRequest>) {
        let known = replace(&mut self.sent, conn, news).packets();
        for (kind, number) in news.packets().into_iter().filter(|packet| !known.contains(packet)) {
            quorum.send(conn, PeerMsg::Unknown { kind, zxid: Zxid(number) }, || usize::MAX);
            quorum.flush();
        }
    }
}

impl Report {
    /// What `server` is short of, or will be when it has all the data and has logged the `unacknowledged` bytes.
    fn shortage_with(&self, data: impl Fn() -> u64, unacknowledged: u64, server: ServerId) -> Option<Shortage> {
        let outgrown = self.capacity.filter(|capacity| data() > capacity.bytes);
        let coming = |Capacity { resource, .. }| Shortage { restriction: Restriction::Growth, resource, server };

        let is_log_full = self.log_limit.is_some_and(|limit| unacknowledged > limit.get());
        let of_log = Shortage { restriction: Restriction::Updates, resource: Resource::Disk, server };
        self.shortage.or(outgrown.map(coming)).max(is_log_full.then_some(of_log))
    }

    /// The type and the number of each packet.
    fn packets(&self) -> [(i32, i64); 4] {
        [
            (CAPACITY, Capacity::encode(self.capacity)),
            (LOG_LIMIT, encode(self.log_limit)),
            (WRITE_RATE, encode(self.write_rate)),
            (SHORTAGE, Shortage::encode(self.shortage)),
        ]
    }
}

fn encode(bytes: Option<NonZeroU64>) -> i64 {
    bytes.and_then(|bytes| i64::try_from(bytes.get()).ok()).unwrap_or(0)
}

fn decode(number: Zxid) -> Option<NonZeroU64> {
    u64::try_from(number.0).ok().and_then(NonZeroU64::new)
}

/// Returns the report before.
fn replace(reports: &mut BTreeMap<ConnId, Report>, conn: ConnId, report: Report) -> Report {
    let before = if report == Report::default() { reports.remove(&conn) } else { reports.insert(conn, report) };
    before.unwrap_or_default()
}

fn connections(peer: &Peer) -> BTreeMap<ConnId, ServerId> {
    match peer.role() {
        Role::Leading(leader) => leader.learner_connections().collect(),
        Role::Learning(learner) => learner.connection().map(|conn| (conn, learner.leader())).into_iter().collect(),
        Role::Looking(_) => BTreeMap::new(),
    }
}

/// Whether `server` understands the packet, and has finished its handshake with this one.
fn is_ready(peer: &Peer, server: ServerId) -> bool {
    let has_finished = match peer.role() {
        Role::Leading(leader) => leader.synced_learners().any(|learner| learner == server),
        // A learner makes no snapshot during its sync, so the leader has to know early how much it can take.
        Role::Learning(_) => matches!(peer.phase(), PhaseName::Synchronization | PhaseName::Broadcast),
        Role::Looking(_) => false,
    };
    has_finished && peer.is_known_as_zebu(server)
}
