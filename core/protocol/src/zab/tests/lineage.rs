//! Peers with other data or other member lists, in orders of events that are rare among real servers.

use super::*;
use crate::lineage::{Conflict, RESTORED_COUNTER, Relation};
use ServerState::{Following, Leading, Looking};

const OWN: &str = "log=100000002,100000002 current=1 epoch=1,a,0,0";

fn voters(count: i64) -> Ensemble {
    Ensemble::parse(&(1..=count).map(|id| format!("server.{id}=s{id}:1:2\n")).collect::<String>()).unwrap()
}

/// Starts one of `count` voters with this log and the stored lineage [`OWN`].
fn start(me: i64, count: i64, log: &[Zxid]) -> TestPeer {
    let mut one = TestPeer::start(me, Zxid::ZERO, log);
    let PeerState { history, current, .. } = one.peer.state.clone();
    let integrity = DiskIntegrity::of_disk(current, history.last());
    one.peer = Peer::new(Config::new(ServerId(me), voters(count)), (current, current), history, integrity);
    let now = Now { mono: one.now, wall_ms: 0 };
    one.peer.begin(OWN.parse().ok(), 1, now, &mut Effects::new(), &mut one.state_machine);
    one
}

fn with_data(me: i64, count: i64) -> TestPeer {
    start(me, count, &[z(1, 1), z(1, 2)])
}

/// A notification of a server with this lineage and `count` voters.
fn told(state: ServerState, leader: i64, lineage: &str, count: i64) -> Notification {
    let lineage: Lineage = lineage.parse().unwrap();
    let vote = note(state, leader, (lineage.current.unwrap_or_default().0, lineage.last), 1);
    Notification { config: lineage.attach(&voters(count).text()), ..vote }
}

#[test]
fn a_leader_without_a_lineage_cannot_remove_commits() {
    for head in [PeerMsg::Trunc { to: z(1, 1) }, PeerMsg::Snap { zxid: z(1, 1), body: Bytes::new() }] {
        let mut one = with_data(1, 3);
        one.follow(1, 2);
        let said = one.packet(1, head);
        assert!(!said.iter().any(|effect| matches!(effect, Effect::Store { .. })));
        assert_eq!((one.peer.state.history.last(), one.peer.has_foreign_data()), (z(1, 2), true));
    }
}

#[test]
fn a_leader_that_lacked_a_commit_is_still_refused_when_it_has_reached_that_zxid() {
    for head in [PeerMsg::Diff { target: z(1, 5) }, PeerMsg::Snap { zxid: z(1, 5), body: Bytes::new() }] {
        let mut one = with_data(1, 3);
        one.follow(1, 1);
        one.peer.state.refused_server = one.peer.leader().map(|leader| (leader, z(1, 2)));

        assert!(dropped(&one.packet(1, head)).contains(&1));
        assert!(one.peer.has_foreign_data());
    }
}

#[test]
fn a_leader_is_not_followed_before_it_has_shown_its_lineage() {
    let mut one = with_data(1, 3);
    one.hear(2, note(Looking, 3, (7, z(7, 1)), 1));
    one.wait(Duration::from_millis(200));
    assert_eq!(one.peer.leader(), None);

    one.hear(3, note(Looking, 3, (7, z(7, 1)), one.peer.round()));
    one.hear(2, note(Looking, 3, (7, z(7, 1)), one.peer.round()));
    one.wait(Duration::from_millis(200));
    assert_eq!(one.peer.leader(), Some(ServerId(3)));
}

#[test]
fn a_later_epoch_is_foreign_only_if_the_quorum_still_answers() {
    let mut one = with_data(ME, 3);
    let epoch = one.lead();
    one.packet(1, PeerMsg::Ack { zxid: epoch.start() });
    one.hear(3, note(Looking, 3, (7, z(7, 1)), 1));
    one.step(Input::Accepted { conn: ConnId(3) });
    assert_eq!(dropped(&one.packet(3, PeerMsg::FollowerInfo { accepted: Epoch(7), info: info(3) })), [3]);
    assert_eq!(one.peer.foreign_servers().count(), 0, "this leader may be the one that is out of date");

    let said = one.packet(1, PeerMsg::Pong { zxid: epoch.start(), touched: Vec::new() });
    assert_eq!((one.peer.foreign_servers().count(), one.peer.phase()), (1, PhaseName::Broadcast));
    assert_eq!(notified(&said), [1, 3]);
}

#[test]
fn the_vote_for_the_only_copy_ends_when_more_data_appears() {
    let mut one = start(ME, 3, &[]);
    one.hear(1, told(Looking, 1, "log=100000002,100000002 current=1 alone=1 epoch=1,a,0,1", 3));
    assert!(one.peer.state.has_vote());
    one.hear(3, told(Looking, 3, "log=100000001,100000001 current=1 epoch=1,f,0,0", 3));
    assert!(!one.peer.state.has_vote());
}

#[test]
fn an_interrupted_growth_needs_all_voters() {
    let mut one = start(ME, 3, &[]);
    one.hear(1, told(Looking, 1, "log=100000002,100000002 current=2 epoch=1,a,0,1", 3));
    assert!(!one.peer.state.has_vote(), "servers 2 and 3 may have committed in epoch 2");
    one.hear(3, told(Looking, 3, "log=0,0 current=0", 3));
    assert!(one.peer.state.has_vote());
}

#[test]
fn three_of_five_do_not_elect_beside_two_of_three() {
    let mut one = with_data(5, 5);
    one.hear(1, told(Following, 2, OWN, 3));
    one.hear(3, told(Looking, 5, OWN, 5));
    one.hear(4, told(Looking, 5, OWN, 5));
    one.wait(Duration::from_secs(1));
    assert_eq!(one.peer.leader(), None);

    one.hear(2, told(Leading, 2, OWN, 3));
    one.hear(1, told(Following, 2, OWN, 3));
    assert_eq!(one.peer.leader(), Some(ServerId(2)));
}

#[test]
fn a_restarted_voter_joins_the_leader_that_waits_for_it() {
    let mut one = with_data(1, 3);
    one.hear(3, Notification { round: 9, ..told(Leading, 3, OWN, 3) });
    one.wait(Duration::from_millis(200));
    one.hear(3, Notification { round: 9, ..told(Leading, 3, OWN, 3) });
    one.wait(Duration::from_millis(200));
    assert_eq!(one.peer.leader(), Some(ServerId(3)));

    let mut emptied = start(1, 3, &[]);
    emptied.hear(3, Notification { round: 9, ..told(Leading, 3, OWN, 3) });
    emptied.wait(Duration::from_millis(200));
    emptied.hear(3, Notification { round: 9, ..told(Leading, 3, OWN, 3) });
    emptied.wait(Duration::from_millis(200));
    assert_eq!(emptied.peer.leader(), None);
}

#[test]
fn a_repeated_vote_does_not_prolong_the_final_wait() {
    let mut one = with_data(1, 3);
    for _ in 0..2 {
        one.hear(3, told(Looking, 3, OWN, 3));
        one.wait(Duration::from_millis(100));
    }
    assert_eq!(one.peer.leader(), Some(ServerId(3)));
}

#[test]
fn a_voter_that_still_observes_does_not_keep_the_leader() {
    let mut one = with_data(ME, 3);
    let epoch = one.lead();
    one.hear(3, told(ServerState::Observing, ME, OWN, 2));
    one.step(Input::Accepted { conn: ConnId(3) });
    one.packet(3, PeerMsg::ObserverInfo { accepted: Epoch(1), info: info(3) });
    one.packet(3, PeerMsg::AckEpoch { last: z(1, 2), current: Some(Epoch(1)) });
    assert_eq!(sent(&one.packet(3, PeerMsg::Ack { zxid: epoch.start() })), [PeerMsg::UpToDate]);

    one.step(Input::Closed { conn: ConnId(1) });
    one.wait(Duration::from_secs(1));
    one.wait(Duration::from_secs(1));
    assert_eq!(one.peer.server_state(), Looking);
}

#[test]
fn a_quorum_of_old_copies_does_not_elect_while_a_voter_has_later_commits() {
    for (third, leader) in [(OWN, Some(ServerId(ME))), ("log=100000009,100000009 current=1 epoch=1,a,0,0", None)] {
        let mut one = with_data(ME, 3);
        one.hear(3, told(Following, 1, third, 3));
        one.hear(1, told(Looking, ME, OWN, 3));
        one.wait(Duration::from_millis(200));
        assert_eq!(one.peer.leader(), leader);
    }
}

#[test]
fn three_of_five_do_not_commit_beside_two_of_three() {
    let mut one = with_data(5, 5);
    one.hear(3, told(Looking, 5, OWN, 5));
    one.hear(4, told(Looking, 5, OWN, 5));
    one.wait(Duration::from_millis(200));
    for server in [3, 4] {
        one.step(Input::Accepted { conn: ConnId(server) });
        one.packet(server, PeerMsg::FollowerInfo { accepted: Epoch(1), info: info(server.cast_signed()) });
    }
    let both_send = |one: &mut TestPeer, msg: PeerMsg| [3, 4].map(|conn| one.packet(conn, msg.clone()));
    both_send(&mut one, PeerMsg::AckEpoch { last: z(1, 2), current: Some(Epoch(1)) });
    both_send(&mut one, PeerMsg::Ack { zxid: z(2, 0) });

    let (first, second) = (one.propose(), one.propose());
    both_send(&mut one, PeerMsg::Ack { zxid: first });
    one.hear(1, told(Following, 2, OWN, 3));
    one.hear(2, told(Leading, 2, OWN, 3));
    both_send(&mut one, PeerMsg::Ack { zxid: second });
    assert_eq!(one.peer.state.history.committed(), first);
}

#[test]
fn a_candidate_that_a_voter_does_not_list_withdraws_in_a_new_round() {
    let mut one = with_data(4, 4);
    one.hear(1, told(Looking, 1, OWN, 3));
    one.hear(1, Notification { round: 2, ..told(Looking, 1, OWN, 3) });
    assert_eq!(one.peer.vote().leader, ServerId(1));
}

#[test]
fn apaches_server_gets_a_withdrawal_that_it_reads_in_either_order() {
    let adopted = (1, Notification { config: voters(4).text(), ..note(Looking, 4, (1, z(1, 2)), 7) });
    let old_list = (3, Notification { config: voters(3).text(), ..note(Looking, 3, (1, z(1, 1)), 1) });

    for order in [[&adopted, &old_list], [&old_list, &adopted]] {
        let mut one = with_data(4, 4);
        let said: Vec<_> = order.into_iter().flat_map(|(from, heard)| one.hear(*from, heard.clone())).collect();

        let last = said.iter().rev().find_map(|effect| match effect {
            Effect::Notify { to: ServerId(1), notification } => Some(notification),
            _ => None,
        });
        let Notification { vote, round, .. } = last.unwrap();
        assert_eq!((*round, vote.leader), (8, ServerId(4)));
        assert!(vote.epoch < Epoch(0), "nobody may adopt {vote:?}");
    }
}

#[test]
fn apaches_server_is_made_to_begin_a_new_round_when_its_election_stalls() {
    let mut one = with_data(1, 5);
    let repeated = Notification { config: voters(5).text(), ..note(Looking, 2, (1, z(1, 2)), 7) };
    let begins_round = |effect: &Effect| {
        matches!(effect, Effect::Notify { to: ServerId(2), notification }
            if notification.round == 8 && notification.vote.leader != ServerId::NONE)
    };

    let seconds = (1..60).find(|_| {
        one.hear(2, repeated.clone());
        one.wait(Duration::from_secs(1)).iter().any(begins_round)
    });
    assert!(seconds >= Some(one.peer.state.config.init_time().as_secs()), "{seconds:?}");
}

#[test]
fn a_leader_with_a_hung_disk_stays_only_while_apaches_server_has_another_list() {
    for (listed, expected) in [(3, Looking), (4, Leading)] {
        let mut one = with_data(ME, 3);
        let epoch = one.lead();
        one.packet(1, PeerMsg::Ack { zxid: epoch.start() });
        one.hear(3, Notification { config: voters(listed).text(), ..note(Looking, 3, (1, z(1, 2)), 1) });

        one.syncs = false;
        let now = Now { mono: one.now, wall_ms: 0 };
        one.peer.propose(now, &mut Effects::quiet(), &mut one.state_machine, z(epoch.0, 1), Bytes::new());
        one.packet(1, PeerMsg::Ack { zxid: z(epoch.0, 1) });
        for _ in 0..2 * one.peer.state.config.sync_limit {
            one.wait(one.peer.state.config.tick);
            one.packet(1, PeerMsg::Pong { zxid: epoch.start(), touched: Vec::new() });
        }
        assert_eq!(one.peer.server_state(), expected, "{listed} voters");
    }
}

#[test]
fn apaches_leader_is_not_left_for_a_voter_that_does_not_list_it() {
    let mut one = with_data(2, 4);
    for (from, state) in [(4, Leading), (1, Following), (3, Following)] {
        one.hear(from, Notification { config: voters(4).text(), ..note(state, 4, (1, z(1, 2)), 1) });
    }
    assert_eq!(one.peer.leader(), Some(ServerId(4)));

    one.hear(3, told(Looking, 3, OWN, 3));
    assert_eq!(one.peer.leader(), Some(ServerId(4)));
}

#[test]
fn apaches_server_gets_the_history_when_the_leaders_epoch_is_durable() {
    let mut one = with_data(ME, 3);
    one.win();
    one.step(Input::Accepted { conn: ConnId(1) });
    one.packet(1, PeerMsg::FollowerInfo { accepted: Epoch(1), info: info(1) });

    one.syncs = false;
    assert_eq!(sent(&one.packet(1, PeerMsg::AckEpoch { last: z(1, 2), current: Some(Epoch(1)) })), []);

    let said = one.step(Input::Synced { upto: one.peer.state.last_lsn });
    assert!(matches!(sent(&said).last(), Some(PeerMsg::NewLeader { .. })));
}

#[test]
fn a_voter_with_another_history_is_not_called_unreachable() {
    let mut one = with_data(1, 5);
    one.hear(2, told(Looking, 2, "log=200000001,200000001 current=2 epoch=1,a,0,0 epoch=2,b,100000001,1", 5));
    one.hear(3, told(Looking, 3, "log=100000001,100000001 current=1 epoch=1,a,0,0", 5));

    let why = one.peer.why_no_leader(one.now);
    assert!(matches!(why, Some(NoLeader::Histories { servers: (ServerId(1), ServerId(2)), .. })), "{why:?}");
}

#[test]
fn a_damaged_server_notices_a_member_that_went_on_alone_without_its_last_transactions() {
    let damaged: Lineage = "log=0,100000009 epoch=1,a,0,0 disk=2,1".parse().unwrap();
    let alone: Lineage = "log=200000001,200000001 current=2 epoch=1,a,0,0 epoch=2,b,100000002,1".parse().unwrap();
    assert_eq!(damaged.relation_to(&alone), Relation::Foreign(Conflict::Skipped(z(1, 9))));
}

#[test]
fn the_longest_log_that_is_left_may_be_on_an_observer() {
    let mut one = TestPeer::start(ME, Zxid::ZERO, &[z(1, 1)]);
    one.hear(4, told(Looking, 4, OWN, 3));

    let why = one.peer.why_no_leader(one.now);
    assert!(matches!(why, Some(NoLeader::TooFewVoters { longest_log: ServerId(4), .. })), "{why:?}");
}

#[test]
fn later_commits_on_a_voter_without_weight_are_named_as_the_reason() {
    let mut one = with_data(1, 3);
    one.peer.state.members.committed = Ensemble::parse(&(voters(3).lines() + "weight.2=0\nweight.3=0")).unwrap();
    one.hear(3, told(Looking, 1, "log=100000009,100000009 current=1 epoch=1,a,0,0", 3));
    assert_eq!(one.peer.why_no_leader(one.now), Some(NoLeader::WithoutWeight(ServerId(3))));
}

#[test]
fn one_of_two_voters_stays_without_a_vote_if_its_disk_may_come_back() {
    for (integrity, has_vote) in [
        (DiskIntegrity::Empty, true),
        (DiskIntegrity::Lost { known: Zxid::ZERO }, false),
        (DiskIntegrity::lost(z(1, 1)), false),
    ] {
        let mut one = start(ME, 2, &[]);
        let PeerState { config, history, current, .. } = one.peer.state.clone();
        one.peer = Peer::new(config, (current, current), history, integrity);
        one.peer.begin(None, 1, Now { mono: one.now, wall_ms: 0 }, &mut Effects::new(), &mut one.state_machine);

        one.hear(1, told(Looking, 1, OWN, 2));
        assert_eq!(one.peer.state.has_vote(), has_vote, "{integrity:?}");
    }
}

#[test]
fn an_observer_of_another_ensemble_is_not_named_for_its_longer_log() {
    let mut one = TestPeer::start(ME, Zxid::ZERO, &[]);
    one.peer.state.integrity = DiskIntegrity::Empty;
    one.hear(1, told(Looking, 1, OWN, 3));
    one.hear(4, told(Looking, 4, "log=100000009,100000009 current=1 epoch=1,f,0,0", 3));

    let why = one.peer.why_no_leader(one.now);
    assert!(matches!(why, Some(NoLeader::TooFewVoters { longest_log: ServerId(1), .. })), "{why:?}");
}

#[test]
fn a_damaged_voter_with_another_history_is_not_called_unreachable() {
    let mut one = with_data(1, 2);
    one.hear(2, told(Looking, 2, "log=0,100000009 epoch=1,f,0,0 disk=2,1", 2));

    let why = one.peer.why_no_leader(one.now);
    assert!(matches!(why, Some(NoLeader::Histories { servers: (ServerId(1), ServerId(2)), .. })), "{why:?}");
}

#[test]
fn a_newer_list_that_spells_all_hosts_differently_counts_if_the_history_is_the_same() {
    let newer = "server.1=10.0.0.1:1:2\nserver.2=10.0.0.2:1:2\nserver.4=10.0.0.4:1:2\nversion=100000002";
    for (lineage, counts) in [(OWN, true), ("log=100000002,100000002 current=1", false)] {
        let mut one = with_data(1, 3);
        one.peer.state.config.reconfig = crate::config::Reconfig::Enabled { least: 1 };
        let config = lineage.parse::<Lineage>().unwrap().attach(newer);

        one.hear(2, Notification { config, ..told(Following, 4, lineage, 3) });
        assert_eq!(one.peer.members().is_voter(ServerId(4)), counts);
    }
}

#[test]
fn an_empty_server_in_the_place_of_apaches_is_not_new() {
    let mut one = with_data(1, 3);
    one.hear(2, note(Looking, 2, (1, z(1, 2)), 1));

    let empty: Lineage = "log=0,0 disk=2,1".parse().unwrap();
    assert!(one.peer.lineage().identity.knew_earlier_disk_of(&empty.identity));
}

#[test]
fn a_server_begins_no_round_when_apaches_servers_leave_it_for_its_own_candidate() {
    let mut one = with_data(3, 5);
    for voter in [1, 2] {
        one.hear(voter, note(Looking, voter, (1, z(1, 2)), 1));
    }
    one.peer.doubts.has_waited = true;

    for voter in [5, 1] {
        one.hear(voter, note(Looking, 5, (1, z(1, 2)), 1));
    }
    assert_eq!((one.peer.round, one.peer.vote().leader), (1, ServerId(5)));
}

impl TestPeer {
    /// Gets the state at `zxid` from server 3, which leads in `epoch`, and then loses the connection. Returns whether the
    /// data before it is known to be contained in that state.
    fn begin_sync(&mut self, conn: u64, lineage: &str, epoch: i64, zxid: Zxid) -> bool {
        self.hear(2, told(Following, 3, lineage, 3));
        self.hear(3, told(Leading, 3, lineage, 3));
        self.meet(conn, epoch);
        self.packet(conn, PeerMsg::Snap { zxid, body: Bytes::new() });
        assert_eq!(self.peer.state.history.last(), zxid);

        self.step(Input::Closed { conn: ConnId(conn) });
        self.peer.is_contained_in_state(zxid)
    }
}

const SECOND_LEADER: &str = "log=200000009,200000009 current=2 epoch=1,a,0,0 epoch=2,b,100000002,0";

#[test]
fn a_repeated_sync_contains_the_interrupted_one() {
    let without_epochs = "log=200000009,200000009 current=2";
    for (log, leader) in [(&[z(1, 1), z(1, 2)][..], without_epochs), (&[], SECOND_LEADER)] {
        let mut one = start(1, 3, log);
        one.begin_sync(1, leader, 2, z(2, 5));

        assert!(one.begin_sync(2, leader, 2, z(2, 9)), "after {log:?}");
        assert!(!one.begin_sync(3, leader, 2, z(2, RESTORED_COUNTER)), "a restore replaces the data");
    }
}

#[test]
fn the_state_of_the_next_leader_contains_an_interrupted_sync() {
    let mut one = with_data(1, 3);
    assert!(one.begin_sync(1, SECOND_LEADER, 2, z(2, 5)));

    let third = "log=300000001,300000001 current=3 epoch=1,a,0,0 epoch=2,b,100000002,0 epoch=3,c,200000009,0";
    assert!(one.begin_sync(2, third, 3, z(3, 1)));
}

#[test]
fn a_disk_keeps_its_id_if_it_has_its_promise_and_only_lacks_its_first_epoch() {
    for (log, accepted, is_kept) in [("0,0", 1, true), ("0,0", 0, false), ("100000002,100000002", 1, false)] {
        let stored: Lineage = format!("log={log} current=1 disk=1,7").parse().unwrap();
        let mut one = TestPeer::start(1, Zxid::ZERO, &[]);
        one.peer = Peer::new(
            Config::new(ServerId(1), voters(3)),
            (Epoch(accepted), Epoch(0)),
            one.peer.state.history.clone(),
            DiskIntegrity::Empty,
        );
        let now = Now { mono: one.now, wall_ms: 0 };
        one.peer.begin(Some(stored.clone()), 1, now, &mut Effects::new(), &mut one.state_machine);
        assert_eq!(one.peer.lineage().is_of_same_disk(&stored), is_kept, "{log} {accepted}");
    }
}
