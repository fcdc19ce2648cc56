//! Tests of one server with a scripted environment: unusual orders of events, and messages that no correct server
//! sends.

mod data_loss;
mod election;
mod freshness;
mod from_disk;
mod lineage;

use super::*;
use crate::config::{Ensemble, Member, MemberKind};
use crate::effect::{Effect, Record};
use crate::id::Zxid;
use crate::time::Instant;
use crate::wire::notification::{Notification, ServerState};
use crate::wire::peer::LearnerInfo;
use crate::zab::history::Entry;
use crate::zab::state::contact::Contact;
use alloc::string::String;
use bytes::Bytes;
use core::time::Duration;

/// A state machine that only lists the applied transactions.
#[derive(Default)]
struct Applied(Vec<Zxid>);

impl StateMachine for Applied {
    fn apply(&mut self, zxid: Zxid, _txn: &Bytes, _fx: &mut Effects) {
        self.0.push(zxid);
    }
    fn snapshot(&mut self, _ahead: &[Entry]) -> Bytes {
        Bytes::from_static(b"state")
    }
    fn install(&mut self, _zxid: Zxid, _body: &Bytes) -> Result<(), String> {
        Ok(())
    }
    fn empty(&self) -> Bytes {
        Bytes::new()
    }
    fn membership_in(&self, txn: &Bytes) -> Option<String> {
        core::str::from_utf8(txn).ok().filter(|text| text.starts_with("server.")).map(Into::into)
    }
}

struct TestPeer {
    peer: Peer,
    state_machine: Applied,
    now: Instant,
    /// Whether storage effects become durable at once.
    syncs: bool,
}

const ME: i64 = 2;

fn z(epoch: i64, counter: u32) -> Zxid {
    Zxid::new(Epoch(epoch), counter)
}

/// Voters 1, 2 and 3, observer 4.
fn ensemble() -> Ensemble {
    let member = |id| {
        let kind = if id < 4 { MemberKind::Participant } else { MemberKind::Observer };
        (ServerId(id), Member::new(kind, format!("s{id}:2888:3888")))
    };
    Ensemble::new((1..=4).map(member).collect())
}

fn info(server: i64) -> LearnerInfo {
    LearnerInfo { server: ServerId(server), protocol: crate::wire::peer::PROTOCOL_VERSION, config_version: 0 }
}

fn note(state: ServerState, leader: i64, (epoch, zxid): (i64, Zxid), round: i64) -> Notification {
    let vote = Vote { epoch: Epoch(epoch), zxid, leader: ServerId(leader) };
    Notification { state, vote, round, version: 2, config: String::new() }
}

impl TestPeer {
    /// Starts server `me` with a log of `zxids` after a snapshot at `base`. Its epochs are those of the end of the log.
    fn start(me: i64, base: Zxid, zxids: &[Zxid]) -> TestPeer {
        let history = History::new(base, zxids.iter().map(|zxid| (*zxid, Bytes::new())));
        let epoch = history.last().epoch();
        let config = Config::new(ServerId(me), ensemble());
        let (now, mut state_machine) = (Instant::ZERO, Applied::default());
        let now_both = Now { mono: now, wall_ms: 0 };
        let peer = Peer::start(
            config,
            (epoch, epoch),
            history,
            DiskIntegrity::Intact,
            now_both,
            &mut Effects::new(),
            &mut state_machine,
        );
        TestPeer { peer, state_machine, now, syncs: true }
    }

    /// The effects of `input`, without protocol events. Storage effects become durable if `syncs` is set.
    fn step(&mut self, input: Input) -> Vec<Effect> {
        let mut said = Vec::new();
        let mut inputs = alloc::collections::VecDeque::from([input]);
        while let Some(input) = inputs.pop_front() {
            let mut fx = Effects::quiet();
            self.peer.step(Now { mono: self.now, wall_ms: 0 }, input, &mut fx, &mut self.state_machine);
            for effect in fx.drain() {
                match effect {
                    Effect::Store { lsn, .. } if self.syncs => inputs.push_back(Input::Synced { upto: lsn }),
                    _ => {}
                }
                said.push(effect);
            }
        }
        said
    }

    fn packet(&mut self, conn: u64, msg: PeerMsg) -> Vec<Effect> {
        self.step(Input::Packet { conn: ConnId(conn), msg })
    }

    fn hear(&mut self, from: i64, note: Notification) -> Vec<Effect> {
        self.step(Input::Notification { from: ServerId(from), notification: note })
    }

    fn wait(&mut self, time: Duration) -> Vec<Effect> {
        self.now = self.now + time;
        self.step(Input::Tick)
    }

    /// Wins an election with the vote of server 1.
    fn win(&mut self) {
        let Vote { epoch, zxid, leader } = self.peer.vote();
        self.hear(1, note(ServerState::Looking, leader.0, (epoch.0, zxid), self.peer.round()));
        self.wait(Duration::from_millis(200));
        assert_eq!(self.peer.server_state(), ServerState::Leading);
    }

    /// Lets a learner whose log ends at `last` join, up to NEWLEADER.
    fn join(&mut self, conn: u64, server: i64, last: Zxid) -> Vec<Effect> {
        self.step(Input::Accepted { conn: ConnId(conn) });
        let accepted = last.epoch();
        self.packet(conn, PeerMsg::FollowerInfo { accepted, info: info(server) });
        self.packet(conn, PeerMsg::AckEpoch { last, current: Some(last.epoch()) })
    }

    /// Leads, with server 1 in sync on connection 1. Returns the epoch.
    fn lead(&mut self) -> Epoch {
        self.win();
        let last = self.peer.state.history.last();
        self.join(1, 1, last);
        let epoch = self.peer.epoch();
        self.packet(1, PeerMsg::Ack { zxid: epoch.start() });
        assert_eq!(self.peer.phase(), PhaseName::Broadcast);
        epoch
    }

    fn propose(&mut self) -> Zxid {
        self.propose_txn(Bytes::new())
    }

    fn propose_txn(&mut self, txn: Bytes) -> Zxid {
        let now = Now { mono: self.now, wall_ms: 0 };
        let mut fx = Effects::quiet();
        let zxid = self.peer.next_zxid(now, &mut fx, &mut self.state_machine).unwrap();
        self.peer.propose(now, &mut fx, &mut self.state_machine, zxid, txn);
        for effect in fx.drain().collect::<Vec<_>>() {
            if let Effect::Store { lsn, .. } = effect {
                self.step(Input::Synced { upto: lsn });
            }
        }
        zxid
    }

    /// Elects server 3, connects to it, and receives its LEADERINFO with `epoch` on connection `conn`.
    fn follow(&mut self, conn: u64, epoch: i64) -> Vec<Effect> {
        let Vote { epoch: current, .. } = self.peer.vote();
        self.hear(3, note(ServerState::Looking, 3, (current.0 + 1, z(current.0 + 1, 1)), self.peer.round()));
        self.wait(Duration::from_millis(200));
        assert_eq!(self.peer.leader(), Some(ServerId(3)));
        self.meet(conn, epoch)
    }

    fn meet(&mut self, conn: u64, epoch: i64) -> Vec<Effect> {
        self.step(Input::Connected { to: ServerId(3), conn: ConnId(conn) });
        self.packet(conn, PeerMsg::LeaderInfo { epoch: Epoch(epoch), protocol: 0x10000 })
    }
}

fn sent(effects: &[Effect]) -> Vec<PeerMsg> {
    let msg = |e: &Effect| if let Effect::Send { msg, .. } = e { Some(msg.clone()) } else { None };
    effects.iter().filter_map(msg).collect()
}

fn dropped(effects: &[Effect]) -> Vec<u64> {
    let conn = |e: &Effect| if let Effect::Drop { conn, .. } = e { Some(conn.0) } else { None };
    effects.iter().filter_map(conn).collect()
}

fn notified(effects: &[Effect]) -> Vec<i64> {
    let to = |e: &Effect| if let Effect::Notify { to, .. } = e { Some(to.0) } else { None };
    effects.iter().filter_map(to).collect()
}

/// Its only follower answers all the time, so the quorum only lacks the leader's own disk.
#[test]
fn an_elected_server_whose_disk_hangs_at_the_new_epoch_does_not_wait_for_the_init_limit() {
    let mut one = TestPeer::start(ME, Zxid::ZERO, &[]);
    one.peer.state.config.init_limit = 100;
    one.win();
    one.step(Input::Accepted { conn: ConnId(1) });
    one.packet(1, PeerMsg::FollowerInfo { accepted: Epoch(0), info: info(1) });
    one.syncs = false;
    one.packet(1, PeerMsg::AckEpoch { last: Zxid::ZERO, current: Some(Epoch(0)) });
    assert_eq!(one.peer.phase(), PhaseName::Synchronization);

    let (tick, sync_time) = (one.peer.state.config.tick, one.peer.state.config.sync_time());
    let hung_since = one.now;
    while one.peer.server_state() == ServerState::Leading {
        one.hear(1, note(ServerState::Following, ME, (0, Zxid::ZERO), one.peer.round()));
        one.wait(tick / 2);
    }
    let waited = one.now.since(hung_since);
    assert!(waited > sync_time && waited <= sync_time + tick, "{waited:?}");
}

#[test]
fn acknowledgements_of_impossible_zxids_are_ignored() {
    let mut one = TestPeer::start(ME, Zxid::ZERO, &[]);
    one.lead();
    one.propose();
    let said = one.packet(1, PeerMsg::Ack { zxid: Zxid(i64::MAX) });
    assert!(said.is_empty(), "{said:?}");
    assert_eq!(one.peer.phase(), PhaseName::Broadcast);
    assert_eq!(one.state_machine.0, [], "it acknowledges nothing");
}

#[test]
fn a_follower_of_apache_joins_while_a_proposal_is_open() {
    let mut one = TestPeer::start(ME, Zxid::ZERO, &[z(1, 1), z(1, 2)]);
    let epoch = one.lead();
    let open = one.propose();
    let packets: Vec<_> = sent(&one.join(3, 3, z(1, 1))).iter().map(PeerMsg::name).collect();
    assert_eq!(packets, ["DIFF", "PROPOSAL", "COMMIT", "NEWLEADER", "PROPOSAL"]);

    for zxid in [z(1, 2), z(9, 1), z(9, 0)] {
        assert!(one.packet(3, PeerMsg::Ack { zxid }).is_empty(), "{zxid}");
    }
    assert_eq!(sent(&one.packet(3, PeerMsg::Ack { zxid: epoch.start() })), [PeerMsg::UpToDate]);

    one.packet(3, PeerMsg::Ack { zxid: open });
    assert_eq!(one.state_machine.0, [z(1, 1), z(1, 2), open]);
}

#[test]
fn a_leader_that_has_used_up_its_zxids_goes_on_in_the_next_epoch() {
    let mut one = TestPeer::start(ME, z(1, u32::MAX - 2), &[]);
    one.peer.role = Role::Leading(Leader::resumed(&one.peer.state, &[], one.now));
    let last = one.propose();
    assert_eq!(last, z(1, u32::MAX - 1));

    let now = Now { mono: one.now, wall_ms: 0 };
    assert_eq!(one.peer.next_zxid(now, &mut Effects::quiet(), &mut one.state_machine), None);
    one.lead();
    assert_eq!((one.propose(), one.state_machine.0), (z(2, 1), Vec::from([last])));
}

#[test]
fn the_last_round_number_can_be_reused() {
    let mut one = TestPeer::start(ME, Zxid::ZERO, &[]);
    one.hear(1, note(ServerState::Looking, 1, (0, Zxid::ZERO), i64::MAX));
    assert_eq!(one.peer.round(), i64::MAX);
    one.hear(1, note(ServerState::Looking, ME, (0, Zxid::ZERO), i64::MAX));
    one.wait(Duration::from_millis(200));
    assert_eq!(one.peer.server_state(), ServerState::Leading);
    one.wait(Duration::from_secs(3600));
    assert_eq!((one.peer.server_state(), one.peer.round()), (ServerState::Looking, i64::MAX));
    // A server that has found no quorum stands again only when it hears one.
    one.hear(1, note(ServerState::Looking, 1, (0, Zxid::ZERO), i64::MAX));
    one.win();
}

#[test]
fn epochs_must_fit_into_zxids() {
    // A learner claims the last possible epoch. It is rejected, and the others carry on.
    let mut one = TestPeer::start(ME, Zxid::ZERO, &[]);
    one.win();
    one.step(Input::Accepted { conn: ConnId(9) });
    let said = one.packet(9, PeerMsg::FollowerInfo { accepted: Epoch::LAST, info: info(3) });
    assert_eq!(dropped(&said), [9]);
    one.join(1, 1, Zxid::ZERO);
    assert_eq!(one.peer.epoch(), Epoch(1));

    // The server itself has promised the last epoch, so there is no next one in which to lead.
    let mut one = TestPeer::start(ME, z(i64::from(i32::MAX), 5), &[]);
    one.win();
    one.step(Input::Accepted { conn: ConnId(1) });
    one.packet(1, PeerMsg::FollowerInfo { accepted: Epoch(3), info: info(1) });
    assert_eq!((one.peer.server_state(), one.peer.state.accepted), (ServerState::Looking, Epoch::LAST));
}

#[test]
fn implausible_epochs_are_rejected() {
    let far = |epoch: i64| Epoch(epoch + super::state::EPOCHS_AHEAD);
    for (accepted, believed) in [(far(2), true), (far(3), false), (Epoch::LAST, false)] {
        let mut one = TestPeer::start(ME, z(3, 5), &[]);
        one.win();
        one.step(Input::Accepted { conn: ConnId(9) });
        let said = one.packet(9, PeerMsg::FollowerInfo { accepted, info: info(1) });
        assert_eq!(dropped(&said).is_empty(), believed, "a learner that has promised {accepted}");
    }
    for (epoch, believed) in [(far(3), true), (far(4), false), (Epoch::LAST, false)] {
        let mut one = TestPeer::start(1, z(3, 5), &[]);
        one.follow(1, epoch.0);
        assert_eq!(one.peer.state.accepted, if believed { epoch } else { Epoch(3) }, "a leader of {epoch}");
    }
    // A new server can't know how many epochs there were.
    let mut one = TestPeer::start(1, Zxid::ZERO, &[]);
    one.follow(1, 2_000_000_000);
    assert_eq!(one.peer.state.accepted, Epoch(2_000_000_000));
}

#[test]
fn transactions_of_later_epochs_are_not_logged() {
    // With 9:1 in its log, the server could not propose anything in epochs 6, 7 and 8.
    let snap = |zxid| PeerMsg::Snap { zxid, body: Bytes::new() };
    let proposal = |zxid| PeerMsg::Proposal { zxid, txn: Bytes::new() };
    let inform = |zxid| PeerMsg::Inform { zxid, txn: Bytes::new() };
    let diff = || PeerMsg::Diff { target: z(1, 1) };
    for script in [
        &[snap(z(9, 1))][..],
        &[snap(z(-1, 1))],
        &[diff(), proposal(z(9, 1))],
        &[diff(), inform(z(9, 1))],
        &[diff(), PeerMsg::NewLeader { epoch: Epoch(5), config: String::new() }, PeerMsg::UpToDate, inform(z(9, 1))],
    ] {
        let mut one = TestPeer::start(1, Zxid::ZERO, &[z(1, 1)]);
        one.follow(1, 5);
        for msg in script {
            one.packet(1, msg.clone());
        }
        assert_eq!(
            (one.peer.server_state(), one.peer.state.history.last()),
            (ServerState::Looking, z(1, 1)),
            "{script:?}"
        );
    }
}

#[test]
fn trunc_below_the_snapshot_is_retried_as_snap() {
    // The snapshot is at 1:5. The leader wants the log to end at 1:3.
    let mut one = TestPeer::start(1, z(1, 5), &[z(1, 6)]);
    let said = one.follow(1, 2);
    assert_eq!(sent(&said), [PeerMsg::AckEpoch { last: z(1, 6), current: Some(Epoch(1)) }]);
    let said = one.packet(1, PeerMsg::Trunc { to: z(1, 3) });
    assert_eq!(dropped(&said), [1]);
    assert_eq!(one.peer.leader(), Some(ServerId(3)), "no election for that");
    let said = one.wait(Duration::from_millis(100));
    assert!(said.contains(&Effect::Dial { to: ServerId(3) }));

    // The same leader in the same epoch. This answer doesn't count for a quorum, and the leader sends SNAP.
    let mut same = TestPeer { peer: one.peer.clone(), state_machine: Applied::default(), now: one.now, syncs: true };
    assert_eq!(sent(&same.meet(2, 2)), [PeerMsg::AckEpoch { last: Zxid::ZERO, current: None }]);
    same.packet(2, PeerMsg::Snap { zxid: z(1, 3), body: Bytes::new() });
    assert_eq!(same.peer.state.history.last(), z(1, 3));

    // It leads again, in a later epoch, and now counts this answer. If the answer claimed an empty log, a leader
    // without 1:6 could be established, although 1:6 may be committed and only this server is left to report it.
    assert_eq!(sent(&one.meet(2, 3)), [PeerMsg::AckEpoch { last: z(1, 6), current: Some(Epoch(1)) }]);
}

#[test]
fn proposals_committed_during_the_sync_are_acknowledged() {
    // 2:1 is proposed to this server, and committed by the others before it has acknowledged NEWLEADER.
    let mut one = TestPeer::start(1, Zxid::ZERO, &[]);
    one.follow(1, 2);
    one.packet(1, PeerMsg::Diff { target: Zxid::ZERO });
    one.syncs = false;
    one.packet(1, PeerMsg::NewLeader { epoch: Epoch(2), config: String::new() });
    let early = one.packet(1, PeerMsg::Proposal { zxid: z(2, 1), txn: Bytes::new() });
    one.packet(1, PeerMsg::Commit { zxid: z(2, 1) });
    assert_eq!(sent(&early), []);
    let upto = one.peer.state.last_lsn;
    let said = one.step(Input::Synced { upto });
    assert_eq!(sent(&said), [PeerMsg::Ack { zxid: z(2, 0) }, PeerMsg::Ack { zxid: z(2, 1) }]);
    one.packet(1, PeerMsg::UpToDate);
    assert_eq!(one.state_machine.0, [z(2, 1)]);
}

#[test]
fn a_long_history_is_applied_during_the_sync_only_if_the_leader_is_established() {
    let mut one = TestPeer::start(1, Zxid::ZERO, &[]);
    one.peer.state.history.streams_snapshots = true;
    one.follow(1, 2);
    one.packet(1, PeerMsg::Diff { target: Zxid::ZERO });

    let txn = Bytes::from(alloc::vec![0; 1 << 20]);
    let mut receive = |epoch| {
        for zxid in (1..=40).map(|counter| z(epoch, counter)) {
            one.packet(1, PeerMsg::Proposal { zxid, txn: txn.clone() });
            one.packet(1, PeerMsg::Commit { zxid });
        }
        (one.state_machine.0.len(), one.peer.state.history.entries().len())
    };
    assert_eq!(receive(1), (0, 40), "the next leader may remove these");
    assert_eq!(receive(2), (80, 15));

    let said = one.packet(1, PeerMsg::NewLeader { epoch: Epoch(2), config: String::new() });
    assert_eq!(sent(&said), [PeerMsg::Ack { zxid: z(2, 0) }]);
}

#[test]
fn the_disk_is_not_blamed_while_the_history_arrives() {
    let mut one = TestPeer::start(1, Zxid::ZERO, &[]);
    one.follow(1, 2);
    one.packet(1, PeerMsg::Diff { target: Zxid::ZERO });
    one.syncs = false;
    one.packet(1, PeerMsg::Proposal { zxid: z(2, 1), txn: Bytes::new() });
    assert_eq!(one.peer.why_no_leader(one.now), None);

    one.packet(1, PeerMsg::NewLeader { epoch: Epoch(2), config: String::new() });
    assert_eq!(one.peer.why_no_leader(one.now), Some(NoLeader::OwnDisk));

    one.step(Input::Synced { upto: one.peer.state.last_lsn });
    one.packet(1, PeerMsg::Proposal { zxid: z(2, 2), txn: Bytes::new() });
    assert_eq!(one.peer.why_no_leader(one.now), None);
}

#[test]
fn pings_are_answered_only_after_newleader() {
    let mut one = TestPeer::start(1, Zxid::ZERO, &[]);
    one.follow(1, 2);
    let ping = || PeerMsg::Ping { zxid: z(2, 7) };
    let pong = PeerMsg::Pong { zxid: z(2, 7), touched: Vec::new() };
    one.packet(1, PeerMsg::Diff { target: Zxid::ZERO });
    assert_eq!(sent(&one.packet(1, ping())), []);
    one.syncs = false;
    one.packet(1, PeerMsg::NewLeader { epoch: Epoch(2), config: String::new() });
    assert_eq!(sent(&one.packet(1, ping())), []);
    let upto = one.peer.state.last_lsn;
    assert_eq!(sent(&one.step(Input::Synced { upto })), [PeerMsg::Ack { zxid: z(2, 0) }]);
    assert_eq!(sent(&one.packet(1, ping())), [pong]);
}

#[test]
fn observers_and_voters_do_not_answer_each_other_forever() {
    // The observer is rounds ahead. A voter answers all of its notifications.
    let mut observer = TestPeer::start(4, Zxid::ZERO, &[]);
    observer.hear(1, note(ServerState::Looking, 1, (0, Zxid::ZERO), 9));
    assert_eq!(observer.peer.round(), 9);
    let said = observer.hear(2, note(ServerState::Looking, 2, (0, Zxid::ZERO), 1));
    assert_eq!(notified(&said), [0; 0]);
    // A voter does answer, so that the other joins its round.
    let mut voter = TestPeer::start(ME, Zxid::ZERO, &[]);
    voter.hear(1, note(ServerState::Looking, 1, (0, Zxid::ZERO), 9));
    assert_eq!(notified(&voter.hear(3, note(ServerState::Looking, 3, (0, Zxid::ZERO), 1))), [3]);
}

#[test]
fn old_votes_of_a_former_leader_do_not_count() {
    // Server 3 led in epoch 4, elected in the same round or another one. It answers, restarts and looks for a leader.
    // Server 2 has not noticed yet.
    for (led, looks) in [(7, 1), (1, 0)] {
        let mut one = TestPeer::start(1, Zxid::ZERO, &[z(4, 1)]);
        one.hear(3, note(ServerState::Leading, 3, (4, z(3, 1)), led));
        one.hear(3, note(ServerState::Looking, 3, (4, z(4, 1)), looks));
        let said = one.hear(2, note(ServerState::Following, 3, (4, z(3, 1)), led));
        assert!(!said.contains(&Effect::Dial { to: ServerId(3) }), "round {led}");
        assert_eq!(one.peer.server_state(), ServerState::Looking);
        // While it still leads, it is joined.
        let said = one.hear(3, note(ServerState::Leading, 3, (4, z(3, 1)), led));
        assert!(said.contains(&Effect::Dial { to: ServerId(3) }));
    }
}

#[test]
fn silent_connections_do_not_keep_followers_out() {
    let mut one = TestPeer::start(ME, Zxid::ZERO, &[]);
    one.win();
    for conn in 100..100 + MAX_WAITING_CONNECTIONS as u64 {
        assert_eq!(dropped(&one.step(Input::Accepted { conn: ConnId(conn) })), [0; 0]);
    }
    assert_eq!(dropped(&one.step(Input::Accepted { conn: ConnId(500) })), [100]);
    let said = one.packet(500, PeerMsg::FollowerInfo { accepted: Epoch(0), info: info(1) });
    assert!(sent(&said).contains(&PeerMsg::LeaderInfo { epoch: Epoch(1), protocol: 0x10000 }));
    // Packets of the dropped connection arrive too late.
    let said = one.packet(100, PeerMsg::FollowerInfo { accepted: Epoch(0), info: info(1) });
    assert_eq!((sent(&said), dropped(&said)), (Vec::new(), Vec::new()));
}

#[test]
fn a_returning_learner_acknowledges_truncated_proposals_again() {
    // This server's own disk has not synced the proposal, so the learner's acknowledgement is needed to commit it.
    let mut one = TestPeer::start(ME, Zxid::ZERO, &[]);
    let epoch = one.lead();
    one.syncs = false;
    let now = Now { mono: one.now, wall_ms: 0 };
    let mut fx = Effects::quiet();
    let zxid = one.peer.next_zxid(now, &mut fx, &mut one.state_machine).unwrap();
    one.peer.propose(now, &mut fx, &mut one.state_machine, zxid, Bytes::new());
    one.packet(1, PeerMsg::Ack { zxid });
    // The learner reconnects before its old connection ends, and its log is truncated to what is committed: nothing.
    let said = one.join(2, 1, zxid);
    assert_eq!(dropped(&one.packet(1, PeerMsg::Ack { zxid })), [0; 0]);
    let sync = sent(&said);
    assert_eq!(sync[0], PeerMsg::Trunc { to: Zxid::ZERO });
    let Role::Leading(leader) = &one.peer.role else { panic!("leads") };
    assert_eq!(leader.outstanding().map(|(_, acks)| acks.len()).collect::<Vec<_>>(), [0]);
    one.packet(2, PeerMsg::Ack { zxid: epoch.start() });
    one.packet(2, PeerMsg::Ack { zxid });
    assert_eq!(one.state_machine.0, []);
    let upto = one.peer.state.last_lsn;
    one.step(Input::Synced { upto });
    assert_eq!(one.state_machine.0, [zxid]);
}

#[test]
fn a_decided_vote_is_not_sent_again() {
    let mut one = TestPeer::start(3, Zxid::ZERO, &[]);
    one.wait(Duration::from_millis(10));
    for from in [1, 2] {
        one.hear(from, note(ServerState::Looking, 3, (0, Zxid::ZERO), 1));
    }
    let said = one.wait(Duration::from_millis(195));
    assert_eq!(notified(&said), Vec::<i64>::new());
    one.wait(Duration::from_millis(10));
    assert_eq!(one.peer.server_state(), ServerState::Leading);
}

/// Whether the effects of an input include a connection to the leader.
fn dials(effects: &[Effect]) -> bool {
    effects.iter().any(|e| matches!(e, Effect::Dial { .. }))
}

/// The candidates of the votes that were sent. A withdrawal that is meant for Apache's server has none.
fn votes_for(effects: &[Effect]) -> Vec<ServerId> {
    let candidate = |effect: &Effect| match effect {
        Effect::Notify { notification, .. } if notification.vote.epoch == Epoch(-1) => Some(ServerId::NONE),
        Effect::Notify { notification, .. } => Some(notification.vote.leader),
        _ => None,
    };
    effects.iter().filter_map(candidate).collect()
}

impl TestPeer {
    /// Starts server 1 with only the epochs on its disk, and with this integrity.
    fn with_integrity(epoch: i64, integrity: DiskIntegrity) -> TestPeer {
        let mut one = TestPeer::start(1, Zxid::ZERO, &[]);
        one.peer = Peer::start(
            Config::new(ServerId(1), ensemble()),
            (Epoch(epoch), Epoch(epoch)),
            History::new(Zxid::ZERO, []),
            integrity,
            Now { mono: one.now, wall_ms: 0 },
            &mut Effects::new(),
            &mut one.state_machine,
        );
        one
    }
}

#[test]
fn a_server_with_lost_data_follows_only_established_leaders() {
    let mut one = TestPeer::with_integrity(4, DiskIntegrity::lost(z(4, 2)));
    // Two of three agree. This server's vote would complete the quorum, but it doesn't vote.
    let said = one.hear(3, note(ServerState::Looking, 3, (4, z(4, 7)), 1));
    assert_eq!(votes_for(&said), []);
    one.hear(2, note(ServerState::Looking, 3, (4, z(4, 7)), 1));
    let said = one.wait(Duration::from_secs(1));
    assert!(votes_for(&said).iter().all(|leader| *leader == ServerId::NONE), "{said:?}");
    assert_eq!(one.peer.server_state(), ServerState::Looking);

    // They have elected 3, and show it with the epoch of its vote: it is not established yet.
    one.hear(2, note(ServerState::Following, 3, (4, z(4, 7)), 2));
    let said = one.hear(3, note(ServerState::Leading, 3, (4, z(4, 7)), 2));
    assert!(dials(&said));
    let said = one.meet(1, 5);
    assert_eq!((sent(&said), dropped(&said)), (Vec::new(), Vec::from([1])), "no promise");
    one.wait(Duration::from_millis(100));
    assert_eq!(one.peer.server_state(), ServerState::Looking);

    // Now it is: two servers say so without this one.
    one.hear(2, note(ServerState::Following, 3, (5, z(4, 7)), 2));
    assert!(dials(&one.hear(3, note(ServerState::Leading, 3, (5, z(4, 7)), 2))));
    let said = one.meet(2, 5);
    assert_eq!(sent(&said), [PeerMsg::AckEpoch { last: Zxid::ZERO, current: Some(Epoch(4)) }]);
    one.packet(2, PeerMsg::Snap { zxid: z(4, 7), body: Bytes::new() });
    one.packet(2, PeerMsg::Proposal { zxid: z(5, 1), txn: Bytes::new() });
    assert!(one.peer.state.integrity.is_lost());
    let said = one.packet(2, PeerMsg::NewLeader { epoch: Epoch(5), config: String::new() });
    let stored: Vec<_> = said
        .iter()
        .filter_map(|e| if let Effect::Store { record, .. } = e { Some(record.clone()) } else { None })
        .collect();
    assert_eq!(stored, [Record::CurrentEpoch(Epoch(5)), Record::DiskIntact]);
    assert_eq!(one.peer.state.integrity, DiskIntegrity::Intact);
    assert_eq!(sent(&said), [PeerMsg::Ack { zxid: z(5, 0) }, PeerMsg::Ack { zxid: z(5, 1) }]);
}

#[test]
fn a_damaged_server_votes_for_others_and_copies_the_state() {
    let mut one = TestPeer::with_integrity(4, DiskIntegrity::Damaged { last: z(4, 5) });
    // Server 2 has less, so it must not lead with this server's vote.
    let said = one.hear(2, note(ServerState::Looking, 2, (4, z(4, 4)), 1));
    assert_eq!(votes_for(&said), []);
    let said = one.hear(3, note(ServerState::Looking, 3, (4, z(4, 5)), 1));
    assert!(votes_for(&said).iter().all(|leader| *leader == ServerId(3)) && !said.is_empty(), "{said:?}");
    one.wait(Duration::from_millis(200));
    assert_eq!(one.peer.leader(), Some(ServerId(3)));
    // This answer counts, so it contains the true end of the history.
    assert_eq!(sent(&one.meet(1, 5)), [PeerMsg::AckEpoch { last: z(4, 5), current: Some(Epoch(4)) }]);
    // The leader believes that this server is up to date. The server asks for the whole state.
    assert_eq!(dropped(&one.packet(1, PeerMsg::Diff { target: z(4, 5) })), [1]);
    one.wait(Duration::from_millis(100));
    assert_eq!(sent(&one.meet(2, 5)), [PeerMsg::AckEpoch { last: Zxid::ZERO, current: None }]);
    one.packet(2, PeerMsg::Snap { zxid: z(4, 5), body: Bytes::new() });
    let said = one.packet(2, PeerMsg::NewLeader { epoch: Epoch(5), config: String::new() });
    assert_eq!(
        (sent(&said), one.peer.state.integrity),
        (Vec::from([PeerMsg::Ack { zxid: z(5, 0) }]), DiskIntegrity::Intact)
    );
}

#[test]
fn an_empty_server_votes_until_it_learns_of_a_history() {
    let mut one = TestPeer::with_integrity(0, DiskIntegrity::of_disk(Epoch(0), Zxid::ZERO));
    assert_eq!(one.peer.state.integrity, DiskIntegrity::Empty);
    one.hear(2, note(ServerState::Looking, 2, (0, Zxid::ZERO), 1));
    assert_eq!(one.peer.vote().leader, ServerId(2), "a first start");
    for (epoch, zxid) in [(1, z(1, 9)), (1, Zxid::ZERO), (3, z(2, 1))] {
        let mut one = TestPeer::with_integrity(0, DiskIntegrity::Empty);
        let said = one.hear(3, note(ServerState::Looking, 3, (epoch, zxid), 1));
        assert_eq!(votes_for(&said), []);
        one.wait(Duration::from_secs(1));
        assert_eq!(one.peer.vote().leader, ServerId::NONE);
        // All servers are present and none has a transaction. An epoch without transactions doesn't matter.
        one.hear(2, note(ServerState::Looking, ServerId::NONE.0, (0, Zxid::ZERO), 1));
        assert_eq!(one.peer.state.integrity.is_lost(), zxid > Zxid::ZERO);
    }
}

/// A server with its own member list, of version 0, joins an ensemble that lists 1, 2 and 3.
#[test]
fn a_joining_server_adopts_the_newer_configuration() {
    let line = |id: i64| format!("server.{id}=s{id}:1:2:participant\n");
    let members = |ids: &[i64], version: &str| {
        Ensemble::parse(&format!("{}version={version}", ids.iter().map(|id| line(*id)).collect::<String>())).unwrap()
    };
    let mut config = Config::new(ServerId(4), members(&[1, 2, 3, 4], "0"));
    config.reconfig = crate::config::Reconfig::Enabled { least: 2 };
    let (now, mut state_machine) = (Instant::ZERO, Applied::default());
    let both = Now { mono: now, wall_ms: 0 };
    let history = History::new(Zxid::ZERO, []);
    let integrity = DiskIntegrity::Empty;
    let peer =
        Peer::start(config, (Epoch(0), Epoch(0)), history, integrity, both, &mut Effects::new(), &mut state_machine);
    let mut one = TestPeer { peer, state_machine, now, syncs: true };
    assert_eq!(one.peer.vote().leader, ServerId(4), "by its own list it is a member");
    let told =
        |config: &str| Notification { config: config.into(), ..note(ServerState::Following, 3, (1, Zxid::ZERO), 1) };
    for nothing in ["", "version=200000000", "server.1=s1:1:2\nversion=zz"] {
        one.hear(1, told(nothing));
        assert_eq!(one.peer.members().committed.version(), 0, "{nothing:?}");
    }
    let newer = members(&[1, 2, 3], "100000000");
    let said = one.hear(1, told(&newer.text()));
    assert_eq!(one.peer.members().committed, newer);
    assert_eq!(one.peer.vote(), Vote { leader: ServerId::NONE, zxid: Zxid::ZERO, epoch: Epoch(0) });
    assert_eq!(notified(&said), [1, 2, 3]);
    assert!(said.iter().any(|e| matches!(e, Effect::Store { record: Record::Membership(_), .. })));
    // It joins as a follower, and reports which configuration it knows.
    one.hear(2, told(&newer.text()));
    one.hear(3, Notification { state: ServerState::Leading, ..told(&newer.text()) });
    assert_eq!(one.peer.leader(), Some(ServerId(3)));
    let said = one.step(Input::Connected { to: ServerId(3), conn: ConnId(1) });
    let info = LearnerInfo { config_version: 0x1_0000_0000, ..info(4) };
    assert_eq!(sent(&said), [PeerMsg::FollowerInfo { accepted: Epoch(0), info }]);
}

#[test]
fn without_reconfig_only_members_can_join() {
    let mut one = TestPeer::start(ME, Zxid::ZERO, &[]);
    one.lead();
    for (conn, server, follower) in [(7, 9, true), (8, 4, true), (9, 3, false)] {
        one.step(Input::Accepted { conn: ConnId(conn) });
        let (accepted, info) = (Epoch(0), info(server));
        let greeting =
            if follower { PeerMsg::FollowerInfo { accepted, info } } else { PeerMsg::ObserverInfo { accepted, info } };
        assert_eq!(dropped(&one.packet(conn, greeting)), [conn], "server {server}");
    }
}

#[test]
fn only_observers_wait_before_looking_for_a_leader() {
    let notifies = |said: &[Effect]| said.iter().any(|effect| matches!(effect, Effect::Notify { .. }));
    for (me, most, waits) in [(4, 60, true), (4, 0, false), (1, 60, false)] {
        let mut one = TestPeer::start(me, Zxid::ZERO, &[]);
        one.peer.state.config.observer_wait = Duration::from_secs(most);
        for (from, state) in [(2, ServerState::Following), (3, ServerState::Leading)] {
            one.hear(from, note(state, 3, (1, Zxid::ZERO), 7));
        }
        assert_eq!(one.peer.leader(), Some(ServerId(3)));
        one.step(Input::Connected { to: ServerId(3), conn: ConnId(1) });
        let said = one.packet(1, PeerMsg::UpToDate);
        assert_eq!((one.peer.server_state(), notifies(&said)), (ServerState::Looking, !waits), "{me}");
        if waits {
            let (until, _) = one.peer.next_deadline().expect("it goes on some time");
            let pause = until.since(one.now);
            assert!(pause > Duration::ZERO && pause < Duration::from_secs(most), "{pause:?}");
            one.hear(2, note(ServerState::Following, 3, (1, Zxid::ZERO), 7));
            assert!(!notifies(&one.wait(pause - Duration::from_millis(1))));
            assert!(notifies(&one.wait(Duration::from_millis(1))));
        }
    }
}
