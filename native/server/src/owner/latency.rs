//! Measures latencies for the metrics. The owner thread shows the tracker each input and each effect of the core. The
//! tracker remembers when a transaction, an election or a sync began, until it sees the end.

use crate::metrics::groups::OwnerMetrics;
use crate::metrics::namespace::namespace;
use bytes::{Buf as _, Bytes};
use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::Arc;
use zebu_protocol::effect::{Effect, HaltReason, Record, Serving};
use zebu_protocol::id::{ConnId, ServerId, Zxid};
use zebu_protocol::input::{Input, Submission};
use zebu_protocol::protocol_event::{PhaseName, ProtocolEvent, SyncKind};
use zebu_protocol::time::{Instant, Now};
use zebu_protocol::wire::notification::ServerState;
use zebu_protocol::wire::op::OpCode;
use zebu_protocol::wire::peer::PeerMsg;
use zebu_protocol::wire::txn::TxnHeader;

/// A transaction that is not committed yet.
#[derive(Debug)]
struct UnderWay {
    zxid: Zxid,
    /// When the leader created it, by its wall clock.
    made_ms: i64,
    /// How many entries of [`LatencyTracker::operations`] belong to it.
    operations: usize,
}

/// The latency measurements of the owner thread.
#[derive(Debug)]
pub struct LatencyTracker {
    serving: Option<Serving>,
    under_way: VecDeque<UnderWay>,
    /// The namespace and the written bytes of each operation in `under_way`. The namespace is the first name of the
    /// path: `app` for `/app/locks/a`. Both are read when the transaction is stored, while it is still in the CPU's
    /// cache.
    operations: VecDeque<(Arc<str>, u64)>,
    /// Follower: transactions that it has not acknowledged yet, and when they were created. The commit may come first.
    to_acknowledge: VecDeque<(Zxid, i64)>,
    /// Since when no clients are served; at first the start of the server.
    unavailable_since: Option<Instant>,
    election_began: Option<Instant>,
    election_ended: Option<Instant>,
    /// Leader: learners that are syncing.
    syncing: HashMap<ConnId, SyncKind>,
    /// Server ids as text, as the metrics need them.
    names: BTreeMap<ServerId, Box<str>>,
}

impl LatencyTracker {
    /// Starts measuring at the start of the server.
    pub fn new(now: Now) -> LatencyTracker {
        LatencyTracker {
            serving: None,
            under_way: VecDeque::new(),
            operations: VecDeque::new(),
            to_acknowledge: VecDeque::new(),
            unavailable_since: Some(now.mono),
            election_began: None,
            election_ended: None,
            syncing: HashMap::new(),
            names: BTreeMap::new(),
        }
    }

    fn leads(&self) -> bool {
        self.serving.is_some_and(|serving| serving.role == ServerState::Leading)
    }

    /// Whether the leader creates a transaction for this input, so that the time is measured.
    pub fn is_write(&self, input: &Input) -> bool {
        self.leads()
            && matches!(
                input,
                Input::Submit { request: Submission::Write { .. } | Submission::Connect(_), .. }
                    | Input::Packet { msg: PeerMsg::Request(_), .. }
            )
    }

    /// Called before an input is processed.
    #[inline]
    pub fn input(&mut self, input: &Input, group: &mut OwnerMetrics) {
        group.observers.input(input);
        if self.is_write(input) {
            group.prep_processor_request_queued += 1;
        }

        match input {
            Input::Packet { msg: PeerMsg::Proposal { .. }, .. } => group.learner_proposal_received_count += 1,
            Input::Packet {
                msg:
                    PeerMsg::Commit { .. }
                    | PeerMsg::Inform { .. }
                    | PeerMsg::CommitAndActivate { .. }
                    | PeerMsg::InformAndActivate { .. },
                ..
            } => {
                group.learner_commit_received_count += 1;
            }
            Input::HistoryBegun { conn, kind } => self.sync_began(*conn, *kind, group),
            Input::Closed { conn } => drop(self.syncing.remove(conn)),
            _ => {}
        }
    }

    /// Called before an effect is executed.
    #[inline]
    pub fn effect(&mut self, effect: &Effect, now: Now, group: &mut OwnerMetrics) {
        group.observers.effect(effect);
        match effect {
            Effect::Store { record: Record::Txn { zxid, txn }, .. } => self.stored(*zxid, txn, now, group),
            Effect::Store { record: Record::Truncate { to }, .. } => {
                while let Some(txn) = self.under_way.pop_back_if(|txn| txn.zxid > *to) {
                    self.operations.truncate(self.operations.len() - txn.operations);
                }
            }
            Effect::Store { record: Record::Install { .. }, .. } => {
                self.under_way.clear();
                self.operations.clear();
            }
            Effect::Send { conn, msg } => self.sent(*conn, msg, now, group),
            Effect::Drop { conn, .. } => drop(self.syncing.remove(conn)),
            Effect::Serving(serving) => self.serves(*serving, now, group),
            Effect::Hold => self.serves(None, now, group),
            Effect::Report(ProtocolEvent::ClientsKept { count }) => group.zebu_clients_kept += *count as u64,
            Effect::Report(ProtocolEvent::ClientsNotKept { count, why }) => {
                group.zebu_clients_not_kept.add(*why, *count)
            }
            Effect::Halt(HaltReason::Diverged(_)) => group.digest_mismatches_count += 1,
            Effect::Halt(_) => group.unrecoverable_error_count += 1,
            Effect::Report(note) => self.noted(note, now, group),
            _ => {}
        }
    }

    fn stored(&mut self, zxid: Zxid, txn: &Bytes, now: Now, group: &mut OwnerMetrics) {
        // An invalid transaction would only be missing in the metrics.
        let Ok((header, _)) = TxnHeader::peek(txn) else { return };
        if self.leads() {
            group.proposal_count += 1;
            group.proposal_sizes.add(txn.len());
        } else if self.serving.is_some() {
            // A learner that doesn't serve yet gets old transactions, whose age is no latency.
            group.proposal_latency.add(age_micros(header.time_ms, now));
            if self.serving.is_some_and(|serving| serving.role == ServerState::Following) {
                self.to_acknowledge.push_back((zxid, header.time_ms));
            }
        }

        let before = self.operations.len();
        written(txn, |path, bytes| {
            let name = reuse_namespace(self.operations.back().map(|(last, _)| last), path);
            if let Some(name) = name {
                self.operations.push_back((name, bytes));
            }
        });
        self.under_way.push_back(UnderWay {
            zxid,
            made_ms: header.time_ms,
            operations: self.operations.len() - before,
        });
    }

    /// A learner starts syncing.
    fn sync_began(&mut self, conn: ConnId, kind: SyncKind, group: &mut OwnerMetrics) {
        let is_snap = kind == SyncKind::Snap;
        self.syncing.insert(conn, if is_snap { SyncKind::Snap } else { SyncKind::Diff });
        let in_flight = self.syncing.values().filter(|kind| (**kind == SyncKind::Snap) == is_snap).count() as u64;
        if is_snap {
            group.snap_count += 1;
            group.inflight_snap_count.add(in_flight);
        } else {
            group.diff_count += 1;
            group.inflight_diff_count.add(in_flight);
        }
    }

    fn sent(&mut self, conn: ConnId, msg: &PeerMsg, now: Now, group: &mut OwnerMetrics) {
        match msg {
            PeerMsg::Diff { .. } | PeerMsg::Trunc { .. } => self.sync_began(conn, SyncKind::Diff, group),
            PeerMsg::Snap { .. } => self.sync_began(conn, SyncKind::Snap, group),
            PeerMsg::UpToDate => drop(self.syncing.remove(&conn)),
            PeerMsg::Revalidate { .. } => group.revalidate_count += 1,
            PeerMsg::Ack { zxid } => {
                while let Some((_, made_ms)) = self.to_acknowledge.pop_front_if(|(waiting, _)| *waiting <= *zxid) {
                    group.proposal_ack_creation_latency.add(age_micros(made_ms, now));
                }
            }
            _ => {}
        }
    }

    /// When the leader created an uncommitted transaction, in milliseconds of its wall clock. `None` if the transaction
    /// is not in `under_way`.
    fn made(&self, zxid: Zxid) -> Option<i64> {
        // The proposals of a leader have consecutive zxids.
        let newest = self.under_way.back()?.zxid;
        let later_count = usize::try_from(newest.0.checked_sub(zxid.0)?).ok()?;
        let index = (self.under_way.len() - 1).checked_sub(later_count)?;
        self.under_way.get(index).filter(|txn| txn.zxid == zxid).map(|txn| txn.made_ms)
    }

    fn serves(&mut self, serving: Option<Serving>, now: Now, group: &mut OwnerMetrics) {
        match serving {
            Some(serving) => self.began_to_serve(serving.role, now, group),
            None => {
                self.unavailable_since.get_or_insert(now.mono);
                self.syncing.clear();
                self.to_acknowledge.clear();
            }
        }
        self.serving = serving;
    }

    fn began_to_serve(&mut self, role: ServerState, now: Now, group: &mut OwnerMetrics) {
        if let Some(from) = self.unavailable_since.take() {
            group.unavailable_time.add(micros_since(from, now));
        }

        match role {
            ServerState::Leading => {
                if let Some(from) = self.election_began {
                    group.leader_unavailable_time.add(micros_since(from, now));
                }
            }
            ServerState::Following => {
                if let Some(from) = self.election_ended {
                    group.follower_sync_time.add(micros_since(from, now));
                }
            }
            ServerState::Observing => {
                if let Some(from) = self.election_ended {
                    group.observer_sync_time.add(micros_since(from, now));
                }
            }
            ServerState::Looking => {}
        }
    }

    fn noted(&mut self, note: &ProtocolEvent, now: Now, group: &mut OwnerMetrics) {
        match note {
            ProtocolEvent::ElectionStarted { .. } => {
                group.looking_count += 1;
                let is_further_round = self.election_began.is_some() && self.election_ended.is_none();
                if !is_further_round {
                    self.election_began = Some(now.mono);
                    self.election_ended = None;
                }
            }
            ProtocolEvent::Phase { state, phase, .. }
                if *state != ServerState::Looking && *phase != PhaseName::Election =>
            {
                if self.election_ended.is_none()
                    && let Some(from) = self.election_began
                {
                    group.election_time.add(micros_since(from, now));
                    self.election_ended = Some(now.mono);
                }
            }
            ProtocolEvent::Acked { zxid, by, have, need } => {
                let is_quorum = have == need;
                self.acked(*zxid, *by, is_quorum, now, group);
            }
            ProtocolEvent::Committed { zxid } => self.committed(*zxid, now, group),
            ProtocolEvent::DigestMismatchExplained { .. } => group.digest_mismatches_count += 1,
            ProtocolEvent::SessionExpired { .. } => group.stale_sessions_expired += 1,
            _ => {}
        }
    }

    fn acked(&mut self, zxid: Zxid, by: ServerId, is_quorum: bool, now: Now, group: &mut OwnerMetrics) {
        let Some(made_ms) = self.made(zxid) else { return };
        let took = age_micros(made_ms, now);
        let name = self.names.entry(by).or_insert_with(|| by.to_string().into());
        group.ack_latency.add(name, took);
        if is_quorum {
            group.quorum_ack_latency.add(took);
        }
    }

    fn committed(&mut self, zxid: Zxid, now: Now, group: &mut OwnerMetrics) {
        while let Some(txn) = self.under_way.pop_front_if(|txn| txn.zxid < zxid) {
            self.operations.drain(..txn.operations);
        }

        let Some(serving) = self.serving else { return };
        group.request_commit_queued += 1;
        if serving.role == ServerState::Leading {
            group.commit_count += 1;
        }

        let Some(txn) = self.under_way.pop_front_if(|txn| txn.zxid == zxid) else { return };
        let took = age_micros(txn.made_ms, now);
        if serving.role != ServerState::Leading {
            group.commit_propagation_latency.add(took);
        }
        group.propagation_latency.add(took);
        for (name, bytes) in self.operations.drain(..txn.operations) {
            group.write_per_namespace.add(&name, bytes);
        }
    }
}

fn micros_since(from: Instant, now: Now) -> u64 {
    from.0.abs_diff(now.mono.0)
}

/// Microseconds since `made_ms` by the wall clock; 0 if that is in the future because the clocks differ.
fn age_micros(made_ms: i64, now: Now) -> u64 {
    u64::try_from(now.wall_ms.saturating_sub(made_ms)).unwrap_or(0).saturating_mul(1000)
}

/// The length of a transaction header: session, cxid, zxid, time, type.
const TXN_HEADER_BYTES: usize = 32;

/// The namespace of `path`. `last` is the namespace of the previous write. The two are often equal, and then `last` is
/// shared, which saves a check of the UTF-8 and an allocation.
fn reuse_namespace(last: Option<&Arc<str>>, path: &[u8]) -> Option<Arc<str>> {
    if let Some(last) = last
        && is_in_namespace(path, last)
    {
        return Some(last.clone());
    }
    namespace(std::str::from_utf8(path).ok()?).map(Arc::from)
}

fn is_in_namespace(path: &[u8], name: &str) -> bool {
    let Some(below_root) = path.strip_prefix(b"/") else { return false };
    matches!(below_root.strip_prefix(name.as_bytes()), Some([] | [b'/', ..]))
}

/// Calls `tell` with the path and the number of written bytes (path and data) of a transaction; for a multi, of each
/// operation.
fn written(txn: &Bytes, mut tell: impl FnMut(&[u8], u64)) {
    let Ok((_, kind)) = TxnHeader::peek(txn) else { return };
    let Some(mut rest) = txn.get(TXN_HEADER_BYTES..) else { return };
    if kind != OpCode::Multi.code() {
        if let Some((path, bytes)) = written_by(kind, rest) {
            tell(path, bytes);
        }
        return;
    }

    let members = rest.try_get_i32().unwrap_or(0);
    for _ in 0..members {
        let Ok(kind) = rest.try_get_i32() else { return };
        let Some((member, after)) = field(rest) else { return };
        if let Some((path, bytes)) = written_by(kind, member) {
            tell(path, bytes);
        }
        rest = after;
    }
}

/// The path and the number of written bytes of one operation that is not a multi. `None` if it is no create, delete,
/// setData or setACL.
fn written_by(kind: i32, body: &[u8]) -> Option<(&[u8], u64)> {
    let op = OpCode::from_code(kind)?;
    let (path, rest) = field(body)?;
    let data = match op {
        OpCode::Create | OpCode::Create2 | OpCode::CreateContainer | OpCode::CreateTtl | OpCode::SetData => {
            field(rest).map_or(0, |(data, _)| data.len())
        }
        OpCode::Delete | OpCode::DeleteContainer | OpCode::SetAcl => 0,
        _ => return None,
    };
    Some((path, (path.len() + data) as u64))
}

/// Splits off a length-prefixed field.
fn field(mut bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let length = bytes.try_get_i32().ok()?;
    bytes.split_at_checked(usize::try_from(length).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_protocol::id::{Epoch, Lsn, SessionId};
    use zebu_protocol::wire::record::Acl;
    use zebu_protocol::wire::txn::{Txn, TxnBody};

    fn at(ms: i64) -> Now {
        Now { mono: Instant(ms as u64 * 1000), wall_ms: ms }
    }

    fn txn(zxid: Zxid, time_ms: i64, body: TxnBody) -> Bytes {
        let header = zebu_protocol::wire::txn::TxnHeader { session: SessionId(1), cxid: 0, zxid, time_ms };
        Txn { header, body, digest: None }.encode()
    }

    fn create(path: &str) -> TxnBody {
        let (data, acl) = (Some(Bytes::from_static(b"four")), Acl::open());
        TxnBody::Create { v2: false, path: path.into(), data, acl, ephemeral: false, parent_cversion: 1 }
    }

    fn serving(role: ServerState) -> Effect {
        Effect::Serving(Some(Serving { role, epoch: Epoch(1), leader: ServerId(1) }))
    }

    fn store(zxid: Zxid, txn: Bytes) -> Effect {
        Effect::Store { lsn: Lsn(1), record: Record::Txn { zxid, txn } }
    }

    #[test]
    fn a_write_is_measured_on_the_leader() {
        let (mut line, mut group) = (LatencyTracker::new(at(0)), OwnerMetrics::default());
        let z = |n| Zxid::new(Epoch(1), n);
        let vote = zebu_protocol::wire::notification::Vote { leader: ServerId(1), zxid: Zxid::ZERO, epoch: Epoch(0) };
        line.effect(&Effect::Report(ProtocolEvent::ElectionStarted { round: 1, vote }), at(10), &mut group);
        let phase = |phase| ProtocolEvent::Phase { state: ServerState::Leading, phase, epoch: Epoch(1) };
        line.effect(&Effect::Report(phase(PhaseName::Discovery)), at(210), &mut group);
        line.effect(&Effect::Report(phase(PhaseName::Synchronization)), at(220), &mut group);
        line.effect(&serving(ServerState::Leading), at(260), &mut group);
        assert_eq!((group.election_time.sum(), group.leader_unavailable_time.sum()), (200.0, 250.0));
        assert_eq!((group.unavailable_time.sum(), group.looking_count), (260.0, 1));

        let bytes = txn(z(1), 300, create("/app/x"));
        let size = bytes.len() as i64;
        line.effect(&store(z(1), bytes), at(300), &mut group);
        let acked = |by, have| Effect::Report(ProtocolEvent::Acked { zxid: z(1), by: ServerId(by), have, need: 2 });
        line.effect(&acked(1, 1), at(303), &mut group);
        line.effect(&acked(2, 2), at(305), &mut group);
        line.effect(&Effect::Report(ProtocolEvent::Committed { zxid: z(1) }), at(306), &mut group);
        assert_eq!((group.proposal_count, group.commit_count, group.proposal_sizes.values()), (1, 1, [size; 3]));
        assert_eq!((group.quorum_ack_latency.sum(), group.propagation_latency.sum()), (5.0, 6.0));
        let acks: Vec<_> = group.ack_latency.iter().map(|(key, s)| (key.to_string(), s.sum())).collect();
        assert_eq!(acks, [("1".to_string(), 3.0), ("2".to_string(), 5.0)]);
        let spaces: Vec<_> = group.write_per_namespace.iter().map(|(key, s)| (key.to_string(), s.sum())).collect();
        assert_eq!(spaces, [("app".to_string(), 10.0)]);
        assert_eq!(group.commit_propagation_latency.count() + group.proposal_latency.count(), 0, "a learner's");
        assert!(line.under_way.is_empty());
    }

    #[test]
    fn a_follower_measures_only_new_transactions() {
        let (mut line, mut group) = (LatencyTracker::new(at(0)), OwnerMetrics::default());
        let z = |n| Zxid::new(Epoch(1), n);
        line.effect(&store(z(1), txn(z(1), 0, create("/old"))), at(9000), &mut group);
        line.effect(&Effect::Report(ProtocolEvent::Committed { zxid: z(1) }), at(9000), &mut group);
        line.effect(&serving(ServerState::Following), at(9000), &mut group);
        assert_eq!(group.propagation_latency.count(), 0, "history");
        let proposal = PeerMsg::Proposal { zxid: z(2), txn: Bytes::new() };
        line.input(&Input::Packet { conn: ConnId(1), msg: proposal }, &mut group);
        line.effect(&store(z(2), txn(z(2), 9100, create("/new"))), at(9101), &mut group);
        line.input(&Input::Packet { conn: ConnId(1), msg: PeerMsg::Commit { zxid: z(2) } }, &mut group);
        line.effect(&Effect::Report(ProtocolEvent::Committed { zxid: z(2) }), at(9107), &mut group);
        // The others were quicker than the own disk.
        line.effect(&Effect::Send { conn: ConnId(1), msg: PeerMsg::Ack { zxid: z(2) } }, at(9109), &mut group);
        let sums = [
            group.proposal_latency.sum(),
            group.proposal_ack_creation_latency.sum(),
            group.commit_propagation_latency.sum(),
            group.propagation_latency.sum(),
        ];
        assert_eq!(sums, [1.0, 9.0, 7.0, 7.0]);
        assert_eq!((group.learner_proposal_received_count, group.learner_commit_received_count), (1, 1));
        assert_eq!((group.proposal_count, group.commit_count), (0, 0), "a leader's");
    }

    #[test]
    fn syncing_learners_are_counted() {
        let (mut line, mut group) = (LatencyTracker::new(at(0)), OwnerMetrics::default());
        let send = |conn, msg| Effect::Send { conn: ConnId(conn), msg };
        let zxid = Zxid::ZERO;
        for effect in [
            send(1, PeerMsg::Snap { zxid, body: Bytes::new() }),
            send(2, PeerMsg::Snap { zxid, body: Bytes::new() }),
            send(1, PeerMsg::UpToDate),
            send(3, PeerMsg::Diff { target: zxid }),
            send(4, PeerMsg::Snap { zxid, body: Bytes::new() }),
        ] {
            line.effect(&effect, at(1), &mut group);
        }
        assert_eq!((group.snap_count, group.diff_count), (3, 1));
        assert_eq!((group.inflight_snap_count.max(), group.inflight_snap_count.sum()), (2.0, 1.0 + 2.0 + 2.0));
        line.input(&Input::Closed { conn: ConnId(2) }, &mut group);
        assert_eq!(line.syncing.len(), 2);
    }

    #[test]
    fn the_last_namespace_is_reused_only_if_it_is_the_whole_name() {
        let last = Arc::from("app");
        for (path, name) in [("/app", Some("app")), ("/app/x", Some("app")), ("/apps", Some("apps")), ("/", None)] {
            assert_eq!(reuse_namespace(Some(&last), path.as_bytes()).as_deref(), name, "{path}");
        }
    }

    #[test]
    fn truncated_writes_are_not_counted() {
        let (mut line, mut group) = (LatencyTracker::new(at(0)), OwnerMetrics::default());
        let z = |n| Zxid::new(Epoch(1), n);
        let multi = TxnBody::Multi { txns: vec![create("/lost/a"), create("/lost/b")] };
        for effect in [
            store(z(1), txn(z(1), 0, create("/kept"))),
            store(z(2), txn(z(2), 0, multi)),
            Effect::Store { lsn: Lsn(1), record: Record::Truncate { to: z(1) } },
            serving(ServerState::Following),
            store(z(2), txn(z(2), 0, create("/new"))),
            Effect::Report(ProtocolEvent::Committed { zxid: z(1) }),
            Effect::Report(ProtocolEvent::Committed { zxid: z(2) }),
        ] {
            line.effect(&effect, at(0), &mut group);
        }
        let counted: Vec<_> = group.write_per_namespace.iter().map(|(name, bytes)| (name, bytes.sum())).collect();
        assert_eq!((counted, line.operations.len()), (vec![("kept", 9.0), ("new", 8.0)], 0));
    }

    #[test]
    fn written_bytes_are_counted_by_namespace() {
        let z = Zxid(1);
        let check = TxnBody::Check { path: "/app".into(), version: 0 };
        let set = TxnBody::SetData { reconfig: false, path: "/a/b".into(), data: None, version: 1 };
        for (body, expected) in [
            (create("/app/x"), vec![("app", 10)]),
            (TxnBody::Delete { container: false, path: "/app/x".into() }, vec![("app", 6)]),
            (set.clone(), vec![("a", 4)]),
            (TxnBody::Multi { txns: vec![create("/app/x"), check, set] }, vec![("app", 10), ("a", 4)]),
            (TxnBody::Multi { txns: vec![TxnBody::Error { code: 0 }, TxnBody::Error { code: -101 }] }, vec![]),
            (TxnBody::CreateSession { timeout_ms: 1 }, vec![]),
            (TxnBody::Error { code: -101 }, vec![]),
        ] {
            let seen = |bytes: &Bytes| {
                let mut seen = Vec::new();
                written(bytes, |path, bytes| {
                    seen.extend(reuse_namespace(None, path).map(|name| (name.to_string(), bytes)))
                });
                seen
            };
            let bytes = txn(z, 1, body);
            let expected: Vec<_> = expected.into_iter().map(|(name, bytes)| (name.to_string(), bytes)).collect();
            assert_eq!(seen(&bytes), expected);
            for end in 0..bytes.len() {
                assert!(seen(&bytes.slice(..end)).len() <= expected.len(), "cut off at {end}");
            }
        }
    }
}
