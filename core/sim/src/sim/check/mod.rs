//! Checks the invariants (`Rule`) after every event. The checks look at the servers from outside: at what they send,
//! store and commit, and at the state of their disks and clients.
//!
//! The code in `sim/servers` and `sim/clients` calls a method `on_…` of `Checks` for each thing that happens. A
//! parameter `index` is the position of a server among the world's processes, and `media` is what is durable on its
//! disk. The *base* of a disk or of a history is the zxid after which its log begins.

mod clients;
mod history;
pub(crate) mod ledger;
mod persistent_watches;
mod real_time;

use crate::sim::check::ledger::Ledger;
use crate::sim::disk::Media;
use crate::sim::process::{Process, ServerSetup};
pub use crate::sim::rule::Rule;
use crate::sim::spec::WorldSpec;
use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use clients::ClientRecords;
use history::{History, HistoryMismatch};
use real_time::RealTime;
use serde::Serialize;
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::config::Ensemble;
use zebu_protocol::effect::{HaltReason, Record, Serving};
use zebu_protocol::id::{Epoch, ServerId, SessionId, Zxid};
use zebu_protocol::server::Recovered;
use zebu_protocol::state_hash::StateHash;
use zebu_protocol::tree::Tree;
use zebu_protocol::wire::notification::{Notification, ServerState};
use zebu_protocol::wire::peer::PeerMsg;
use zebu_protocol::zab::history::History as ServerHistory;

/// The invariant that a server violates if it applies `next` directly after `last`. `None` if that order is right.
fn violated_order(last: Zxid, next: Zxid) -> Option<Rule> {
    if next.epoch() < last.epoch() {
        Some(Rule::GlobalPrimaryOrder)
    } else if !next.follows(last) {
        Some(Rule::LocalPrimaryOrder)
    } else {
        None
    }
}

/// What the checks remember about one server since its last start.
#[derive(Clone, Debug, Default, Serialize)]
struct ServerRecord {
    /// The last zxid that it committed.
    committed: Zxid,
    /// The last transaction that it wrote to its log.
    logged: Zxid,
    /// The last epoch that it promised on its disk.
    promised: Epoch,
    /// The end of its log when it received NEWLEADER, which its acknowledgement covers.
    initial: Zxid,
    /// Whether a fault made its disk fail.
    disk_failed: bool,
}

/// The state of all checks, with the violations that they found.
#[derive(Clone, Debug)]
pub struct Checks {
    /// Each violated invariant, with the description of its first violation.
    broken: BTreeMap<Rule, String>,
    /// The first violated invariant.
    first: Option<Rule>,
    /// The violations that the world has not taken yet.
    new_violations: Vec<(Rule, String)>,
    servers: Vec<ServerRecord>,
    /// The id of each entry of `servers`.
    ids: Vec<ServerId>,
    /// The established leader of each epoch.
    leaders: BTreeMap<Epoch, ServerId>,
    /// For each epoch, the index of the first server that sent NEWLEADER in it.
    candidates: BTreeMap<Epoch, usize>,
    history: History,
    clients: ClientRecords,
    /// Whether the reference model (`sim/model`) checks watches. If so, the simpler checks here are off.
    pub(crate) model_checks_watches: bool,
    /// The check of the order in real time. It exists after `enable_limits`.
    real_time: Option<Box<RealTime>>,
    /// What clients know of the queue, the set and the counter, if that is checked.
    pub(crate) ledger: Option<Box<Ledger>>,
    /// Committed transactions that were just removed from a disk, each with the index of that server. `after_writing`
    /// checks that a quorum still has them.
    cuts: Vec<(usize, Zxid)>,
}

impl Checks {
    pub(crate) fn new(spec: &WorldSpec, ids: &[ServerId]) -> Checks {
        Checks {
            broken: BTreeMap::new(),
            first: None,
            new_violations: Vec::new(),
            servers: alloc::vec![ServerRecord::default(); ids.len()],
            ids: ids.into(),
            leaders: BTreeMap::new(),
            candidates: BTreeMap::new(),
            history: History::new(spec.ensemble()),
            clients: ClientRecords::default(),
            model_checks_watches: false,
            real_time: None,
            ledger: None,
            cuts: Vec::new(),
        }
    }

    /// Sets the initial configuration.
    pub(crate) fn begins_with(&mut self, members: Ensemble) {
        self.history = History::new(members);
    }

    /// Forgets the committed history and its leaders, while all servers are stopped. The new history begins with the
    /// snapshot at `base`, or is empty if `base` is zero.
    pub(crate) fn begin_again(&mut self, members: Ensemble, base: Zxid) {
        self.begins_with(members);
        self.leaders.clear();
        self.candidates.clear();
        if base > Zxid::ZERO {
            self.inherit(base, &[], &[]);
        }
    }

    /// The last committed transaction.
    pub(crate) fn last_committed(&self) -> Zxid {
        self.history.last()
    }

    /// Begins with disks that already have data, from a real ensemble or an initial state. The snapshot at `base` and
    /// the transactions in `committed` count as committed. Later transactions on `disks` count as proposed.
    pub(crate) fn inherit(&mut self, base: Zxid, committed: &[(Zxid, Bytes)], disks: &[Media]) {
        self.history.inherit(base, committed, disks, &self.ids);
    }

    /// The sessions of the real ensemble, once there has been a leader.
    pub(crate) fn inherited_sessions(&self) -> &[SessionId] {
        self.history.inherited_sessions()
    }

    /// Ends the checks that only hold with the faults and clients of a sweep.
    pub(crate) fn end_sweep(&mut self) {
        self.real_time = None;
        self.ledger = None;
    }

    /// Adds a server.
    pub(crate) fn new_server(&mut self, id: ServerId) {
        self.ids.push(id);
        self.servers.push(ServerRecord::default());
    }

    /// The invariants, with the reason if they are violated. Those that only a sweep checks are listed only then.
    pub fn all(&self) -> impl Iterator<Item = (Rule, Option<&str>)> {
        // The invariants from `AnswersAreRight` on are listed only if they are violated.
        let looked_at = |rule: &&Rule| **rule < Rule::AnswersAreRight || self.broken.contains_key(*rule);
        Rule::ALL.iter().filter(looked_at).map(|rule| (*rule, self.broken.get(rule).map(String::as_str)))
    }

    /// The violated invariants.
    pub fn broken(&self) -> impl Iterator<Item = (Rule, &str)> {
        self.broken.iter().map(|(rule, why)| (*rule, why.as_str()))
    }

    /// From now on, also checks the order in real time, and the limits in `sim/servers/limits.rs`.
    pub(super) fn enable_limits(&mut self) {
        self.real_time = Some(Default::default());
    }

    pub(super) fn has_limits(&self) -> bool {
        self.real_time.is_some()
    }

    /// The first violated invariant, and how it was violated.
    pub fn first(&self) -> Option<(Rule, &str)> {
        let rule = self.first?;
        Some((rule, self.broken.get(&rule).map_or_default(String::as_str)))
    }

    /// The committed transactions in order, without the first `from` of them.
    pub(crate) fn committed_from(&self, from: usize) -> impl Iterator<Item = &Bytes> {
        self.history.txns_from(from)
    }

    /// How many transactions are committed.
    pub fn committed(&self) -> usize {
        self.history.len()
    }

    /// Records a violation. Only the first violation of each invariant is kept.
    pub(crate) fn violate(&mut self, rule: Rule, why: String) {
        if self.broken.contains_key(&rule) {
            return;
        }
        self.first.get_or_insert(rule);
        self.new_violations.push((rule, why.clone()));
        self.broken.insert(rule, why);
    }

    pub(crate) fn has_new_violations(&self) -> bool {
        !self.new_violations.is_empty()
    }

    pub(crate) fn take_new_violations(&mut self) -> Vec<(Rule, String)> {
        core::mem::take(&mut self.new_violations)
    }

    pub(crate) fn digest_into(&self, digest: &mut StateHash) {
        digest.value(&(&self.broken, &self.servers, &self.leaders, &self.candidates, &self.history, &self.clients));
    }

    /// A server starts from its disk.
    pub(crate) fn on_start(&mut self, index: usize, recovered: &Recovered, media: &Media) {
        let logged = recovered.entries.last().map_or(recovered.snapshot, |(zxid, _)| *zxid);
        // A learner may have a snapshot of a history that was never committed.
        let known = !media.foreign && self.history.knows(recovered.snapshot);
        let committed = if known { recovered.snapshot } else { Zxid::ZERO };
        self.servers[index] =
            ServerRecord { committed, logged, promised: recovered.accepted, ..ServerRecord::default() };
        if !known {
            return;
        }

        if let Err(why) = self.history.holds_at(recovered.snapshot, recovered.tree.digest()) {
            self.violate(
                Rule::CommittedStays,
                format!("server {} starts from an incorrect snapshot: {why}", self.ids[index]),
            );
        }
    }

    /// A server gives up the epochs after `accepted`, which it has led alone and without a transaction.
    pub(crate) fn forget_leader_after(&mut self, server: ServerId, accepted: Epoch) {
        self.leaders.retain(|epoch, leader| *leader != server || *epoch <= accepted);
    }

    /// A server's process ended.
    pub(crate) fn on_stop(&mut self, index: usize) {
        self.servers[index] = ServerRecord::default();
    }

    /// A server's disk fails because of a fault, so the server may stop itself.
    pub(crate) fn disk_failed(&mut self, index: usize) {
        self.servers[index].disk_failed = true;
    }

    /// A server exits.
    pub(crate) fn on_halt(&mut self, index: usize, why: &HaltReason) {
        let is_expected = self.servers[index].disk_failed && matches!(why, HaltReason::Storage(_));
        if !is_expected {
            self.violate(Rule::NoHalt, format!("server {} exits: {why}", self.ids[index]));
        }
    }

    /// A server must not change the history of another ensemble.
    #[warn(clippy::wildcard_enum_match_arm)]
    pub(crate) fn check_foreign_write(&mut self, process: &Process, record: &Record) {
        if !process.disk.media.foreign {
            return;
        }
        let change = match record {
            Record::Txn { .. } => "appends to",
            Record::Truncate { .. } => "truncates",
            Record::Install { .. } => "replaces",
            Record::CurrentEpoch(_) => "enters an epoch with",
            Record::AcceptedEpoch(_) | Record::DiskIntact | Record::Membership(_) => return,
            _ => unreachable!("clippy refuses a variant without an arm"),
        };
        self.violate(Rule::ForeignStaysOut, format!("server {} {change} the data of another ensemble", process.id));
    }

    /// A server writes a record to its disk.
    #[warn(clippy::wildcard_enum_match_arm)]
    pub(crate) fn on_stored(&mut self, index: usize, leading: bool, record: &Record) {
        let server = self.ids[index];
        let before = self.servers[index].logged;
        match record {
            Record::Txn { zxid, txn } => {
                if !zxid.follows(before) {
                    self.violate(
                        Rule::PrimaryOrder,
                        format!("server {server} logs {zxid} out of order, after {before}"),
                    );
                }
                self.servers[index].logged = *zxid;
                if leading {
                    self.on_proposal(server, *zxid, txn);
                }
            }
            Record::Truncate { to } => self.servers[index].logged = *to,
            Record::Install { zxid, .. } => self.servers[index].logged = *zxid,
            Record::AcceptedEpoch(epoch) => self.servers[index].promised = *epoch,
            Record::CurrentEpoch(_) | Record::DiskIntact | Record::Membership(_) => {}
            _ => unreachable!("clippy refuses a variant without an arm"),
        }
    }

    fn on_proposal(&mut self, leader: ServerId, zxid: Zxid, txn: &Bytes) {
        if let Err(other) = self.history.proposed(zxid, txn) {
            let why = format!("server {leader} proposes {zxid}, but a different transaction with this zxid {other}");
            self.violate(Rule::Integrity, why);
        }
    }

    /// A record becomes durable on a disk; `media` is the state before it.
    #[warn(clippy::wildcard_enum_match_arm)]
    pub(crate) fn on_durable(&mut self, index: usize, media: &Media, record: &Record) {
        let server = self.ids[index];
        match record {
            Record::Txn { .. } | Record::Membership(_) => {}
            Record::AcceptedEpoch(epoch) if *epoch < media.accepted => {
                let why = format!("server {server} promises epoch {epoch} after epoch {}", media.accepted);
                self.violate(Rule::EpochsOnlyGrow, why);
            }
            Record::CurrentEpoch(epoch) if *epoch < media.current => {
                let why = format!("server {server} enters epoch {epoch} after epoch {}", media.current);
                self.violate(Rule::EpochsOnlyGrow, why);
            }
            Record::AcceptedEpoch(_) | Record::CurrentEpoch(_) | Record::DiskIntact => {}
            Record::Truncate { to } => {
                if *to < media.base() {
                    let why = format!(
                        "server {server} truncates its log to {to}, but its snapshot goes up to {}",
                        media.base()
                    );
                    self.violate(Rule::CommittedStays, why);
                }
                self.record_cut(index, media, *to);
            }
            Record::Install { zxid, .. } => self.record_cut(index, media, *zxid),
            _ => unreachable!("clippy refuses a variant without an arm"),
        }
    }

    /// A server removes everything after `to` from its disk. Notes in `cuts` which committed transactions that affects.
    fn record_cut(&mut self, index: usize, media: &Media, to: Zxid) {
        for (zxid, txn) in &media.entries {
            if *zxid > to && self.history.is_committed(*zxid, txn) {
                self.cuts.push((index, *zxid));
            }
        }

        let snapshot = media.base();
        if snapshot > to && self.history.knows(snapshot) {
            self.cuts.push((index, snapshot));
        }
    }

    /// Checks, after disks have changed, that each committed transaction in `cuts` is still on a quorum of disks.
    ///
    /// Removing one is not wrong in itself. A leader may tell a learner to truncate its log, and commit the removed
    /// transactions in the meantime. The learner then gets them again at once.
    pub(crate) fn after_writing(&mut self, processes: &[Process]) {
        for (index, zxid) in core::mem::take(&mut self.cuts) {
            if let Err(few) = self.history.still_durable(zxid, processes) {
                let why = format!(
                    "server {} removes committed transaction {zxid}, leaving it on only {few}",
                    self.ids[index]
                );
                self.violate(Rule::CommittedStays, why);
            }
        }
    }

    /// A server has made a new snapshot.
    pub(crate) fn on_snapshot(&mut self, index: usize, upto: Zxid, digest: i64) {
        if let Err(why) = self.history.holds_at(upto, digest) {
            self.violate(
                Rule::CommittedStays,
                format!("server {} writes an incorrect snapshot: {why}", self.ids[index]),
            );
        }
    }

    /// A server sends a packet; `media` is its disk.
    pub(crate) fn on_sent(&mut self, index: usize, media: &Media, msg: &PeerMsg) {
        match msg {
            // The acknowledgement of NEWLEADER has the counter 0.
            PeerMsg::Ack { zxid } if zxid.counter() == 0 => self.on_new_leader_ack(index, media, zxid.epoch()),
            PeerMsg::Ack { zxid } => self.on_proposal_ack(index, media, *zxid),
            PeerMsg::AckEpoch { last, .. } => self.on_epoch_promise(index, media, *last),
            PeerMsg::NewLeader { epoch, .. } => self.on_candidate(index, *epoch),
            _ => {}
        }
    }

    /// A server acknowledges NEWLEADER. The epoch and the leader's history must be on its disk.
    fn on_new_leader_ack(&mut self, index: usize, media: &Media, epoch: Epoch) {
        let server = self.ids[index];
        if media.accepted > epoch {
            let why = format!("server {server} joins epoch {epoch}, but has promised epoch {}", media.accepted);
            self.violate(Rule::EpochsOnlyGrow, why);
        }

        let initial = self.servers[index].initial;
        if media.current != epoch || media.last() < initial {
            let why = format!(
                "server {server} acknowledges epoch {epoch} up to {}, but its disk has epoch {} and a log up to {}",
                initial,
                media.current,
                media.last()
            );
            self.violate(Rule::DurableBeforeAck, why);
        }
    }

    /// A server acknowledges a proposal. It must be in the snapshot or in the log on its disk.
    fn on_proposal_ack(&mut self, index: usize, media: &Media, zxid: Zxid) {
        let is_durable = zxid <= media.last() && (zxid <= media.base() || media.entry(zxid).is_some());
        if !is_durable {
            let server = self.ids[index];
            let why = format!(
                "server {server} acknowledges {zxid}, but its log on disk only covers {} to {}",
                media.base(),
                media.last()
            );
            self.violate(Rule::DurableBeforeAck, why);
        }
    }

    /// A server sends NEWLEADER for `epoch`. No other server may do so for the same epoch.
    fn on_candidate(&mut self, index: usize, epoch: Epoch) {
        let first = *self.candidates.entry(epoch).or_insert(index);
        if first != index {
            let why = format!("servers {} and {} both lead epoch {epoch}", self.ids[first], self.ids[index]);
            self.violate(Rule::OneCandidatePerEpoch, why);
        }
    }

    /// A server promises an epoch to its leader and reports the end of its history.
    fn on_epoch_promise(&mut self, index: usize, media: &Media, last: Zxid) {
        let server = self.ids[index];
        let promised = self.servers[index].promised;
        if media.accepted != promised {
            let why = format!(
                "server {server} promises epoch {promised}, but the accepted epoch on its disk is {}",
                media.accepted
            );
            self.violate(Rule::DurableBeforeAck, why);
        }
        self.check_durable_end(server, media, last, "its leader");
    }

    /// A server sends a vote. If it votes for itself, the zxid in the vote must be durable on its disk.
    ///
    /// A vote for itself with a zxid beyond its log is not checked. The server has adopted that vote from others, which
    /// remember it from a time when its log was longer. As a leader it would refuse every follower with a longer
    /// history.
    pub(crate) fn on_vote(&mut self, index: usize, id: ServerId, media: &Media, note: &Notification) {
        let own = note.vote.leader == id && note.vote.zxid <= self.servers[index].logged;
        if note.state == ServerState::Looking && own {
            self.check_durable_end(self.ids[index], media, note.vote.zxid, "the others");
        }
    }

    /// A server tells `whom` that its history ends at `last`. That transaction must survive a crash. Zero is always
    /// allowed: with it, the server requests the whole history.
    fn check_durable_end(&mut self, server: ServerId, media: &Media, last: Zxid, whom: &str) {
        if last != Zxid::ZERO && last != media.base() && media.entry(last).is_none() {
            let why = format!(
                "server {server} tells {whom} that its history ends at {last}, but its log on disk covers {} to {}",
                media.base(),
                media.last()
            );
            self.violate(Rule::DurableBeforeAck, why);
        }
    }

    /// A server receives NEWLEADER. Called before and after it has handled it.
    pub(crate) fn on_new_leader(&mut self, index: usize) {
        self.servers[index].initial = self.servers[index].logged;
    }

    /// A server starts or stops serving clients.
    pub(crate) fn on_serving(&mut self, index: usize, serving: Option<Serving>, processes: &[Process]) {
        let Some(serving) = serving else { return };
        let process = &processes[index];
        let id = process.id;
        if process.disk.media.foreign {
            self.violate(Rule::ForeignStaysOut, format!("server {id} serves the data of another ensemble"));
        }
        if serving.role != ServerState::Leading {
            return;
        }

        let earlier_leader = self.leaders.insert(serving.epoch, id);
        if let Some(other) = earlier_leader
            && other != id
        {
            let why = format!("servers {other} and {id} are both established leaders of epoch {}", serving.epoch);
            self.violate(Rule::OneLeaderPerEpoch, why);
        }

        let Some(server) = &process.server else { return };
        let own = &server.peer().state().history;
        if let Some(missing) = self.history.missing_in(own, &process.disk.media, serving.epoch) {
            let why = format!("server {id} leads epoch {}, but lacks committed transaction {missing}", serving.epoch);
            self.violate(Rule::LeaderIsComplete, why);
        }
    }

    /// Checks what a server has committed and applied in the step that it has just made. `has_served` says whether it
    /// served clients before that step.
    pub(crate) fn check_server(&mut self, index: usize, processes: &[Process], has_served: bool) {
        let process = &processes[index];
        let Some(server) = &process.server else { return };
        // A leader that is short of disk or memory may step aside in the very step in which it commits. It no longer
        // serves then, but that commit must be checked.
        let has_just_left = has_served && server.peer().stepped_aside().is_some();
        // A server that doesn't serve may have applied transactions that its next leader will remove. So may one that
        // serves read-only after a restart. Neither is compared with the committed history.
        if !(process.serves() || has_just_left) || server.peer().is_tree_tentative() {
            return;
        }

        let own = &server.peer().state().history;
        let tree = &server.store().0.tree;
        let before = self.servers[index].committed;
        let now = own.committed();
        self.history.adopt(tree);
        if now == before {
            return;
        }
        self.servers[index].committed = now;

        let id = process.id;
        if now < before {
            let why = format!("server {id}'s last committed zxid goes back from {before} to {now}");
            self.violate(Rule::CommittedStays, why);
            return;
        }
        self.check_delivery_order(id, own, before, now);

        // An operator has written this server's member list, so its quorums may differ from those known so far.
        if process.setup != ServerSetup::World {
            self.history.use_list(now, &server.peer().members().committed);
        }
        if let Err(HistoryMismatch { rule, why }) = self.history.follow(id, before, now, own, processes) {
            self.violate(rule, why);
        }
        self.check_tree(id, tree, now);
    }

    /// A server has delivered the transactions after `before` up to `now`.
    fn check_delivery_order(&mut self, id: ServerId, own: &ServerHistory, before: Zxid, now: Zxid) {
        let mut last = before.max(own.base());
        for entry in own.after(last).take_while(|entry| entry.zxid <= now) {
            if let Some(rule) = violated_order(last, entry.zxid) {
                self.violate(rule, format!("server {id} delivers {} directly after {last}", entry.zxid));
            }
            last = entry.zxid;
        }
    }

    /// Checks the tree of a server that has committed up to `now`.
    fn check_tree(&mut self, id: ServerId, tree: &Tree, now: Zxid) {
        if tree.applied() != now {
            let why = format!("server {id} has committed up to {now}, but applied up to {}", tree.applied());
            self.violate(Rule::PrefixConsistency, why);
        }
        if let Err(why) = self.history.holds_at(now, tree.digest()) {
            self.violate(Rule::SameStateAtSameZxid, format!("server {id}: {why}"));
        }
        if let Err(why) = self.history.ephemerals_match(now, tree) {
            self.violate(Rule::EphemeralsFollowSessions, format!("server {id} at {now}: {why}"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_nine_invariants_of_the_specification_are_checked() {
        let mut named: Vec<&str> = Rule::ALL.iter().filter_map(|rule| rule.tla()).collect();
        named.sort_unstable();
        assert_eq!(
            named,
            [
                "Agreement",
                "GlobalPrimaryOrder",
                "Integrity",
                "Leadership1",
                "Leadership2",
                "LocalPrimaryOrder",
                "PrefixConsistency",
                "PrimaryIntegrity",
                "TotalOrder"
            ]
        );
        assert!(Rule::ALL.iter().all(|rule| Rule::named(rule.name()) == Some(*rule)));
        assert_eq!(Rule::named("no-such-rule"), None);
    }

    #[test]
    fn a_wrong_order_violates_the_right_invariant() {
        let z = |epoch, counter| Zxid::new(Epoch(epoch), counter);
        for (last, next, broken) in [
            (Zxid::ZERO, z(1, 1), None),
            (z(1, 1), z(1, 2), None),
            (z(1, 2), z(3, 1), None),
            (z(1, 2), z(1, 4), Some(Rule::LocalPrimaryOrder)),
            (z(1, 2), z(1, 2), Some(Rule::LocalPrimaryOrder)),
            (z(1, 2), z(2, 2), Some(Rule::LocalPrimaryOrder)),
            (z(2, 1), z(1, 9), Some(Rule::GlobalPrimaryOrder)),
        ] {
            assert_eq!(violated_order(last, next), broken, "{next} after {last}");
        }
    }

    #[test]
    fn two_candidates_of_one_epoch_are_detected() {
        let mut checks = Checks::new(&WorldSpec::default(), &[1, 2, 3, 4, 5].map(ServerId));
        checks.on_candidate(2, Epoch(1));
        checks.on_candidate(2, Epoch(1));
        checks.on_candidate(4, Epoch(2));
        assert_eq!(checks.first(), None);
        checks.on_candidate(0, Epoch(2));
        assert_eq!(checks.first().map(|(rule, _)| rule), Some(Rule::OneCandidatePerEpoch));
    }
}
