//! One follower, and a leader whose packets the test writes.

use super::*;
use crate::processor::{Prep, PrepRequest};
use crate::protocol_event::ProtocolEvent;
use crate::wire::notification::{Notification, Vote};
use crate::wire::txn::{TxnDigest, TxnHeader};

const LEADER: ServerId = ServerId(3);
const OTHER: ServerId = ServerId(2);

/// What the notifications of each program begin with.
const APACHE: &str = "";
const ZEBU: &str = "#zebu.lineage disk=3,7\n";

struct Follower {
    server: Server<Unshared>,
    now: Now,
    effects: Vec<Effect>,
    conn: ConnId,
    /// The leader's tree.
    tree: Tree,
}

impl Follower {
    fn new(id: i64, ignore_digests: bool) -> Follower {
        let now = Now { mono: Instant::ZERO, wall_ms: 0 };
        let config = Config { ignore_digests, ..Config::new(ServerId(id), Net::new(3, 0).ensemble) };
        let disk = Recovered { integrity: DiskIntegrity::Intact, ..Recovered::empty() };
        let server = Server::start(config, 1, disk, Unshared::default(), now, &mut Effects::new());
        Follower { server, now, effects: Vec::new(), conn: ConnId(0), tree: Tree::new() }
    }

    /// Server 1 of three, in sync with the leader of epoch 1.
    fn of(program: &str) -> Follower {
        let mut follower = Follower::new(1, false);
        follower.join(program, 1, Vec::new());
        follower
    }

    fn step(&mut self, input: Input) {
        let mut fx = Effects::new();
        self.server.step(self.now, input, &mut fx);
        for effect in fx.drain() {
            self.effects.push(effect.clone());
            if let Effect::Store { lsn, .. } = effect {
                self.step(Input::Synced { upto: lsn });
            }
        }
    }

    fn receive(&mut self, packets: impl IntoIterator<Item = PeerMsg>) {
        for msg in packets {
            self.step(Input::Packet { conn: self.conn, msg });
        }
    }

    fn hear(&mut self, from: ServerId, state: ServerState, program: &str) {
        let own = self.server.status();
        let vote = Vote { epoch: own.current, zxid: own.logged, leader: LEADER };
        let notification = Notification { state, vote, round: own.round, version: 2, config: program.into() };
        self.step(Input::Notification { from, notification });
    }

    fn connect(&mut self, epoch: i64) {
        self.now.mono = self.now.mono + Duration::from_millis(200);
        self.step(Input::Tick);
        self.conn = ConnId(self.conn.0 + 1);
        self.step(Input::Connected { to: LEADER, conn: self.conn });
        self.receive([PeerMsg::LeaderInfo { epoch: Epoch(epoch), protocol: 0x10000 }]);
    }

    fn finish_sync(&mut self, epoch: i64) {
        self.receive([PeerMsg::NewLeader { epoch: Epoch(epoch), config: Default::default() }, PeerMsg::UpToDate]);
    }

    fn join(&mut self, program: &str, epoch: i64, missing: Vec<PeerMsg>) {
        self.step(Input::Closed { conn: self.conn });
        self.hear(LEADER, ServerState::Looking, program);
        self.connect(epoch);
        self.receive([PeerMsg::Diff { target: self.tree.applied() }]);
        self.receive(missing);
        self.finish_sync(epoch);
        assert!(self.serves());
    }

    /// The leader's next write in `epoch`, as PROPOSAL and COMMIT.
    fn packets(&mut self, epoch: i64, has_right_digest: bool) -> Vec<PeerMsg> {
        let zxid = self.tree.applied().max(Epoch(epoch).start()).next().unwrap();
        let header = TxnHeader { session: SessionId(5), cxid: 1, zxid, time_ms: 1 };
        let request = PrepRequest::LocalClient(create(&format!("/n{}", zxid.0), 0));
        let mut txn = Prep::new(false).prepare(&self.tree, header, &[], request);
        self.tree.apply(&txn);
        if !has_right_digest {
            txn.digest = Some(TxnDigest { version: 2, tree: 1 });
        }
        vec![PeerMsg::Proposal { zxid, txn: txn.encode() }, PeerMsg::Commit { zxid }]
    }

    fn write(&mut self, epoch: i64, has_right_digest: bool) {
        let packets = self.packets(epoch, has_right_digest);
        self.receive(packets);
    }

    /// Lets time pass, until the follower stops serving. Meanwhile these servers answer that they follow.
    fn run(&mut self, seconds: u64, following: &[ServerId]) {
        for _ in 0..seconds {
            self.now.mono = self.now.mono + Duration::from_secs(1);
            let known = self.effects.len();
            self.receive([PeerMsg::Ping { zxid: self.tree.applied() }]);
            if self.effects[known..].iter().any(|effect| matches!(effect, Effect::Notify { .. })) {
                following.iter().for_each(|id| self.hear(*id, ServerState::Following, APACHE));
            }
            if !self.serves() {
                return;
            }
        }
    }

    fn snapshot(&self) -> PeerMsg {
        PeerMsg::Snap { zxid: self.tree.applied(), body: self.tree.write_body() }
    }

    fn serves(&self) -> bool {
        self.server.status().serving
    }

    fn has_diverged(&self) -> bool {
        self.effects.iter().any(|effect| matches!(effect, Effect::Halt(HaltReason::Diverged(_))))
    }

    fn mismatches(&self) -> usize {
        let is_one = |effect: &&Effect| matches!(effect, Effect::Report(ProtocolEvent::DigestMismatchExplained { .. }));
        self.effects.iter().filter(is_one).count()
    }
}

#[test]
fn a_wrong_digest_of_a_zebu_leader_stops_the_follower_unless_digests_are_ignored() {
    for ignore_digests in [false, true] {
        let mut follower = Follower::new(1, ignore_digests);
        follower.join(ZEBU, 1, Vec::new());
        follower.write(1, false);
        assert_eq!((follower.has_diverged(), follower.mismatches()), (!ignore_digests, 0));
    }
}

#[test]
fn digests_of_earlier_epochs_from_the_log_of_a_zebu_leader_prove_nothing() {
    let mut follower = Follower::of(APACHE);
    let missing = follower.packets(1, false);
    follower.join(ZEBU, 2, missing);
    follower.run(100, &[OTHER]);
    assert!(follower.serves() && follower.mismatches() == 1);

    follower.write(2, false);
    assert!(follower.has_diverged());
}

/// The SNAP of an Apache leader may contain transactions that were applied while it was written.
#[test]
fn digests_of_a_fuzzy_snapshot_are_not_compared() {
    let mut follower = Follower::new(1, false);
    follower.packets(1, true);
    let later = [follower.packets(1, true), follower.packets(1, true)].concat();

    follower.hear(LEADER, ServerState::Looking, APACHE);
    follower.connect(1);
    follower.receive([PeerMsg::Snap { zxid: Zxid::new(Epoch(1), 1), body: follower.tree.write_body() }]);
    follower.receive(later);
    follower.finish_sync(1);
    follower.write(1, true);
    assert!(follower.serves() && follower.mismatches() == 0);
}

#[test]
fn the_data_of_an_apache_leader_is_copied_once_and_later_mismatches_are_counted() {
    let mut follower = Follower::of(APACHE);
    let header = TxnHeader { session: SessionId(5), cxid: 1, zxid: Zxid::ZERO, time_ms: 1 };
    let request = PrepRequest::LocalClient(create("/only-there", 0));
    let txn = Prep::new(false).prepare(&follower.tree, header, &[], request);
    follower.tree.apply(&txn);
    follower.write(1, true);
    follower.run(5, &[OTHER]);
    assert!(!follower.serves());

    follower.connect(1);
    let claim = PeerMsg::AckEpoch { last: Zxid::ZERO, current: None };
    assert!(matches!(follower.effects.last(), Some(Effect::Send { msg, .. }) if *msg == claim));
    follower.receive([follower.snapshot()]);
    assert!(follower.server.peer().replaces_differing_data(follower.tree.applied()));
    follower.finish_sync(1);
    assert_eq!(follower.server.store().0.tree.digest(), follower.tree.digest());

    follower.write(1, false);
    follower.run(100, &[OTHER]);
    assert!(follower.serves());

    follower.join(APACHE, 2, Vec::new());
    follower.write(2, false);
    follower.run(100, &[OTHER]);
    assert!(follower.serves() && follower.mismatches() == 3);
}

#[test]
fn nothing_is_copied_if_a_later_digest_matches() {
    let mut follower = Follower::of(APACHE);
    follower.write(1, false);
    follower.write(1, true);
    follower.run(100, &[OTHER]);
    assert!(follower.serves() && follower.mismatches() == 1);
}

#[test]
fn a_follower_that_the_quorum_needs_copies_later() {
    let mut follower = Follower::of(APACHE);
    follower.hear(OTHER, ServerState::Following, APACHE);
    follower.write(1, false);
    follower.run(100, &[]);
    assert!(follower.serves());

    follower.run(100, &[OTHER]);
    assert!(!follower.serves());
}

#[test]
fn zebu_followers_take_turns() {
    let mut follower = Follower::new(2, false);
    follower.join(APACHE, 1, Vec::new());
    follower.hear(ServerId(1), ServerState::Following, "#zebu.lineage disk=1,8\n");
    follower.write(1, false);

    follower.run(follower.server.peer().state().config.init_time().as_secs(), &[ServerId(1)]);
    assert!(follower.serves());
    follower.run(5, &[ServerId(1)]);
    assert!(!follower.serves());
}

#[test]
fn a_copy_never_replaces_transactions_that_it_lacks() {
    let mut follower = Follower::of(APACHE);
    follower.write(1, false);
    let early = follower.snapshot();
    follower.write(1, false);
    follower.run(5, &[OTHER]);

    follower.connect(1);
    follower.receive([early]);
    assert_eq!(follower.server.status().logged, follower.tree.applied());
    assert!(!follower.server.peer().has_foreign_data());

    follower.connect(1);
    follower.receive([follower.snapshot()]);
    follower.finish_sync(1);
    assert!(follower.serves());
}
