//! Tests of learners that need more than their leader has in memory.

use super::*;
use crate::zab::sync::{HistoryFault, HistoryRequest};

/// A leader with server 1 in sync. It has three transactions in memory, a snapshot at 1:5, and a log from there to
/// 2:10.
fn leader() -> TestPeer {
    let log: Vec<Zxid> = (6..=9).map(|n| z(1, n)).collect();
    let mut one = TestPeer::start(ME, z(1, 5), &log);
    one.peer.state.config.commit_log_count = 3;
    one.peer.offer_disk(z(1, 5));
    one.lead();
    (0..10).for_each(|_| write(&mut one));
    assert_eq!(one.peer.state.history.base(), z(2, 7));
    one
}

/// Commits a transaction together with server 1.
fn write(one: &mut TestPeer) {
    let zxid = one.propose();
    one.packet(1, PeerMsg::Ack { zxid });
    assert_eq!(one.peer.state.history.committed(), zxid);
}

fn requested(effects: &[Effect]) -> Option<HistoryRequest> {
    effects.iter().find_map(|e| if let Effect::SendHistory { request, .. } = e { Some(*request) } else { None })
}

fn names(effects: &[Effect]) -> Vec<&'static str> {
    sent(effects).iter().map(PeerMsg::name).collect()
}

#[test]
fn old_history_comes_from_disk_and_the_rest_from_memory() {
    let mut one = leader();
    let said = one.join(3, 3, z(1, 7));
    let request = HistoryRequest::Begin { last: Some(z(1, 7)), snapshot: None, upto: z(2, 7) };
    assert_eq!((requested(&said), names(&said)), (Some(request), Vec::new()));
    write(&mut one);
    let said = one.step(Input::HistorySent { conn: ConnId(3), upto: z(2, 7) });
    let proposals = ["PROPOSAL", "COMMIT"].repeat(4);
    assert_eq!(names(&said), [&proposals[..], &["NEWLEADER"]].concat());
    let first = sent(&said).first().and_then(PeerMsg::zxid);
    assert_eq!(first, Some(z(2, 8)), "directly after what the disk has sent");
}

#[test]
fn proposals_start_after_the_history_from_disk() {
    let mut one = leader();
    one.join(3, 3, z(1, 7));
    let to = |effects: &[Effect], conn| {
        effects.iter().filter(|e| matches!(e, Effect::Send { conn: c, .. } if *c == ConnId(conn))).count()
    };
    let now = Now { mono: one.now, wall_ms: 0 };
    let proposes = |one: &mut TestPeer| {
        let mut fx = Effects::quiet();
        let zxid = one.peer.next_zxid(now, &mut fx, &mut one.state_machine).unwrap();
        one.peer.propose(now, &mut fx, &mut one.state_machine, zxid, Bytes::new());
        to(&fx.drain().collect::<Vec<_>>(), 3)
    };
    assert_eq!(proposes(&mut one), 0);
    one.step(Input::HistorySent { conn: ConnId(3), upto: z(2, 7) });
    assert_eq!(proposes(&mut one), 1);
}

#[test]
fn new_transactions_are_held_or_come_from_disk() {
    let mut one = leader();
    one.join(3, 3, z(1, 7));
    (0..20).for_each(|_| write(&mut one));
    assert_eq!(one.peer.state.history.base(), z(2, 7), "held for the learner");
    // As if the memory limit had been reached.
    one.peer.state.history.hold(None);
    write(&mut one);
    let base = one.peer.state.history.base();
    assert_eq!(base, z(2, 28));
    let said = one.step(Input::HistorySent { conn: ConnId(3), upto: z(2, 7) });
    assert_eq!(requested(&said), Some(HistoryRequest::Continue { after: z(2, 7), upto: base }));
    assert_eq!(names(&said), [""; 0]);
    let said = one.step(Input::HistorySent { conn: ConnId(3), upto: base });
    assert_eq!(names(&said).last(), Some(&"NEWLEADER"));
    write(&mut one);
    assert_eq!(one.peer.state.history.base(), z(2, 29), "nobody needs it any more");
}

#[test]
fn a_learner_catches_up_although_large_writes_keep_the_memory_full() {
    let mut one = leader();
    one.peer.state.config.commit_log_count = 500;
    one.peer.state.history.streams_snapshots = true;
    let write_mib = |one: &mut TestPeer, count| {
        for _ in 0..count {
            let zxid = one.propose_txn(Bytes::from(alloc::vec![0; 1 << 20]));
            one.packet(1, PeerMsg::Ack { zxid });
        }
    };
    write_mib(&mut one, 40);

    let mut said = one.join(3, 3, z(1, 7));
    for _ in 0..2 {
        let Some(HistoryRequest::Begin { upto, .. } | HistoryRequest::Continue { upto, .. }) = requested(&said) else {
            panic!("memory has moved on, so the disk must send more");
        };
        write_mib(&mut one, 10);
        said = one.step(Input::HistorySent { conn: ConnId(3), upto });
    }
    assert_eq!(names(&said).last(), Some(&"NEWLEADER"));
}

#[test]
fn snapshots_are_sent_only_to_learners_with_older_logs() {
    let mut one = leader();
    let snapshot = |said: Vec<Effect>| match requested(&said) {
        Some(HistoryRequest::Begin { snapshot, .. }) => Some(snapshot),
        _ => None,
    };
    assert_eq!(snapshot(one.join(3, 3, z(1, 2))), Some(Some(z(1, 5))));
    one.step(Input::Compacted { upto: z(2, 9) });
    assert_eq!(snapshot(one.join(4, 3, z(1, 7))), Some(Some(z(2, 9))));
    // The snapshot is later than the start of the transactions in memory.
    let said = one.step(Input::HistorySent { conn: ConnId(4), upto: z(2, 9) });
    assert_eq!(sent(&said).first().and_then(PeerMsg::zxid), Some(z(2, 10)));
}

#[test]
fn without_the_disk_the_state_comes_from_memory() {
    for (why, begun) in [(HistoryFault::Unreadable, false), (HistoryFault::Interrupted, true)] {
        let mut one = leader();
        one.join(3, 3, z(1, 7));
        let said = one.step(Input::HistoryFailed { conn: ConnId(3), why });
        assert_eq!(dropped(&said), if begun { Vec::from([3]) } else { Vec::new() });
        assert_eq!(names(&said), if begun { Vec::new() } else { Vec::from(["SNAP", "NEWLEADER"]) });
        let said = one.join(4, 3, z(1, 7));
        assert_eq!(requested(&said), None, "{why:?}");
        assert!(names(&said).contains(&"SNAP"), "{why:?}");
        one.step(Input::Compacted { upto: z(2, 9) });
        assert!(requested(&one.join(5, 3, z(1, 7))).is_some(), "the files can be read again");
    }
}

/// The log of the learner ends with a transaction that is not in the files, and the last snapshot is older.
#[test]
fn a_learner_waits_for_a_new_snapshot_if_the_files_do_not_fit() {
    let mut one = leader();
    one.join(3, 3, z(1, 7));
    let said = one.step(Input::HistoryFailed { conn: ConnId(3), why: HistoryFault::NotThere });
    assert_eq!((requested(&said), names(&said), dropped(&said)), (None, Vec::new(), Vec::new()));
    assert_eq!(one.peer.wanted_snapshot(), Some(z(2, 10)));
    let said = one.step(Input::Compacted { upto: z(2, 10) });
    let begin = HistoryRequest::Begin { last: None, snapshot: Some(z(2, 10)), upto: one.peer.state.history.base() };
    assert_eq!(requested(&said), Some(begin));
}

#[test]
fn a_learner_has_no_time_limit_while_it_makes_progress() {
    let mut one = leader();
    one.join(3, 3, z(1, 7));
    let patience = one.peer.state.config.init_time();
    for _ in 0..5 {
        one.packet(1, PeerMsg::Pong { zxid: Zxid::ZERO, touched: Vec::new() });
        assert_eq!(dropped(&one.wait(patience / 2)), [0; 0]);
        one.step(Input::Progress { conn: ConnId(3) });
    }
    let mut gone = Vec::new();
    for _ in 0..5 {
        one.packet(1, PeerMsg::Pong { zxid: Zxid::ZERO, touched: Vec::new() });
        gone.extend(dropped(&one.wait(patience / 2)));
    }
    assert_eq!(gone, [3]);
}

#[test]
fn a_learner_may_take_long_to_apply_its_history() {
    let mut one = leader();
    one.join(3, 3, z(1, 7));
    one.step(Input::HistorySent { conn: ConnId(3), upto: z(2, 7) });
    let start = one.peer.epoch().start();
    assert_eq!(names(&one.packet(3, PeerMsg::Ack { zxid: start })), ["UPTODATE"]);
    let (init, sync) = (one.peer.state.config.init_time(), one.peer.state.config.sync_time());
    assert!(sync + sync / 2 < init);
    let silence = |one: &mut TestPeer| {
        let mut gone = Vec::new();
        for _ in 0..6 {
            one.packet(1, PeerMsg::Pong { zxid: Zxid::ZERO, touched: Vec::new() });
            gone.extend(dropped(&one.wait(sync / 4)));
        }
        gone
    };
    assert_eq!(silence(&mut one), [0; 0]);
    one.packet(3, PeerMsg::Ack { zxid: start });
    assert_eq!(silence(&mut one), [3]);
}

/// The only follower falls silent while it loads its history. The other servers may be waiting for a new leader.
#[test]
fn a_silent_learner_counts_for_the_quorum_only_as_long_as_its_data_explains() {
    let mut one = leader();
    let (tick, sync_time) = (one.peer.state.config.tick, one.peer.state.config.sync_time());
    one.peer.state.config.init_limit = 100;
    one.join(3, 3, z(1, 7));
    one.wait(sync_time / 10);
    one.step(Input::HistorySent { conn: ConnId(3), upto: z(2, 7) });
    one.step(Input::Closed { conn: ConnId(1) });

    let silent_since = one.now;
    while one.peer.server_state() == ServerState::Leading {
        one.wait(tick / 2);
    }
    let waited = one.now.since(silent_since);
    assert!(waited > sync_time * 2 && waited <= sync_time * 2 + tick, "{waited:?}");
}

#[test]
fn a_learner_that_needs_the_whole_state_waits_for_a_new_snapshot() {
    let again = |one: &mut TestPeer, conn| {
        one.step(Input::Accepted { conn: ConnId(conn) });
        one.packet(conn, PeerMsg::FollowerInfo { accepted: Epoch(2), info: info(3) });
        one.packet(conn, PeerMsg::AckEpoch { last: Zxid::ZERO, current: None })
    };
    let mut one = leader();
    let said = again(&mut one, 3);
    assert_eq!((requested(&said), names(&said)), (None, Vec::new()), "its log may have more than the last snapshot");
    assert_eq!(one.peer.wanted_snapshot(), Some(z(2, 10)));
    write(&mut one);
    assert_eq!(requested(&one.step(Input::Compacted { upto: z(2, 9) })), None);
    let said = one.step(Input::Compacted { upto: z(2, 10) });
    let base = one.peer.state.history.base();
    assert_eq!(requested(&said), Some(HistoryRequest::Begin { last: None, snapshot: Some(z(2, 10)), upto: base }));
    assert_eq!(one.peer.wanted_snapshot(), None);
    let said = one.step(Input::HistorySent { conn: ConnId(3), upto: z(2, 10) });
    assert_eq!(names(&said), ["PROPOSAL", "COMMIT", "NEWLEADER"]);

    // The learner would give up before a slow snapshot is complete.
    write(&mut one);
    again(&mut one, 4);
    let patience = one.peer.state.config.init_time();
    let mut said = Vec::new();
    while one.peer.wanted_snapshot().is_some() {
        one.packet(1, PeerMsg::Pong { zxid: Zxid::ZERO, touched: Vec::new() });
        said = one.wait(patience / 8);
    }
    assert!(names(&said).contains(&"SNAP") && dropped(&said).is_empty());
}
