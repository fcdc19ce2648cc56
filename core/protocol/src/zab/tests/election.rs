//! Tests of how an election ends, and of what an elected leader needs to be established.

use super::*;

impl TestPeer {
    /// Starts server 2 with a log. Its elections can end early.
    fn ending_early(zxids: &[Zxid]) -> TestPeer {
        let mut one = TestPeer::start(ME, Zxid::ZERO, zxids);
        one.peer.state.config.skip_finalize_wait = true;
        one
    }

    fn agrees(&mut self, from: i64) {
        let Vote { epoch, zxid, leader } = self.peer.vote();
        self.hear(from, note(ServerState::Looking, leader.0, (epoch.0, zxid), self.peer.round()));
    }

    /// Whether the election ends without further waiting.
    fn is_over(&mut self) -> bool {
        self.step(Input::Tick);
        self.peer.server_state() != ServerState::Looking
    }
}

#[test]
fn an_election_ends_when_no_better_vote_can_come() {
    // All agree.
    let mut one = TestPeer::ending_early(&[]);
    one.agrees(1);
    assert!(!one.is_over(), "3 may have a better vote");
    one.agrees(3);
    assert!(one.is_over());
    // One server is down. It doesn't matter whether that is known before or after the others agree.
    for known_first in [true, false] {
        let mut one = TestPeer::ending_early(&[]);
        let order = if known_first { [true, false] } else { [false, true] };
        for refused in order {
            assert!(!one.is_over());
            if refused {
                one.step(Input::Refused { by: ServerId(3) });
            } else {
                one.agrees(1);
            }
        }
        assert!(one.is_over());
        assert_eq!(one.peer.server_state(), ServerState::Leading);
    }
}

#[test]
fn an_election_waits_while_a_better_vote_can_come() {
    // Without a quorum, the election never ends.
    let mut one = TestPeer::ending_early(&[]);
    one.step(Input::Refused { by: ServerId(1) });
    one.step(Input::Refused { by: ServerId(3) });
    one.wait(Duration::from_secs(1));
    assert_eq!(one.peer.server_state(), ServerState::Looking);
    // A server that was down is back, and has more transactions.
    let mut one = TestPeer::ending_early(&[]);
    one.step(Input::Refused { by: ServerId(3) });
    one.hear(3, note(ServerState::Looking, 3, (1, z(1, 7)), 1));
    one.agrees(1);
    assert_eq!(one.peer.vote().leader, ServerId(3));
    assert!(!one.is_over(), "it sends no contact, so it waits like Apache's server");
    one.wait(Duration::from_millis(200));
    assert_eq!(one.peer.leader(), Some(ServerId(3)));
    // It is back, but has not sent a vote in this round yet.
    let mut one = TestPeer::ending_early(&[]);
    one.step(Input::Refused { by: ServerId(3) });
    one.hear(3, note(ServerState::Looking, 3, (1, z(1, 7)), 0));
    one.agrees(1);
    assert!(!one.is_over());
    // Observers don't matter.
    let mut one = TestPeer::ending_early(&[]);
    one.step(Input::Refused { by: ServerId(4) });
    one.agrees(1);
    assert!(!one.is_over());
    // If elections can't end early, none of this matters.
    let mut one = TestPeer::start(ME, Zxid::ZERO, &[]);
    one.agrees(1);
    one.agrees(3);
    one.step(Input::Refused { by: ServerId(3) });
    assert!(!one.is_over());
    one.wait(Duration::from_millis(200));
    assert_eq!(one.peer.server_state(), ServerState::Leading);
}

#[test]
fn a_learner_that_ended_its_election_early_dials_for_longer() {
    for (skip_finalize_wait, tries) in [(false, 5), (true, 7)] {
        let mut one = TestPeer::ending_early(&[]);
        one.peer.state.config.skip_finalize_wait = skip_finalize_wait;
        let mut said = one.hear(3, note(ServerState::Looking, 3, (1, z(1, 7)), 1));
        said.extend(one.hear(1, note(ServerState::Looking, 3, (1, z(1, 7)), 1)));
        said.extend(one.wait(Duration::from_millis(200)));
        let mut dialled = 0;
        while dials(&said) {
            dialled += 1;
            one.step(Input::DialFailed { to: ServerId(3) });
            said = one.wait(Duration::from_millis(100));
        }
        assert_eq!((dialled, one.peer.server_state()), (tries, ServerState::Looking));
    }
}

/// Apache's server ends its election only after 200 ms without a notification.
#[test]
fn a_leader_that_is_still_electing_gets_time_to_finish() {
    let mut one = TestPeer::ending_early(&[]);
    let vote = note(ServerState::Looking, 3, (1, z(1, 7)), 1);
    let mut said = one.hear(3, vote.clone());
    said.extend(one.hear(1, vote.clone()));
    said.extend(one.wait(Duration::from_millis(200)));
    let (mut elapsed_ms, mut asked_at) = (0, Vec::new());
    while dials(&said) {
        let effects = one.step(Input::DialFailed { to: ServerId(3) });
        if effects.iter().any(|e| matches!(e, Effect::Notify { notification, .. } if notification.is_inquiry())) {
            asked_at.push(elapsed_ms);
            one.hear(3, vote.clone());
        }
        said = one.wait(Duration::from_millis(100));
        elapsed_ms += 100;
    }
    assert_eq!(asked_at, [0, 500, 1500]);
    assert_eq!(one.peer.server_state(), ServerState::Looking);
}

/// A leader was elected too early, or by servers that could not hear from a better one. The quorum that it needs for
/// its epoch must not contain a server with a longer history. (As with Apache's server, whose leader waits for others
/// until `initLimit`.)
#[test]
fn followers_with_longer_histories_do_not_establish_a_leader() {
    let ahead = |last: Zxid, current: i64| PeerMsg::AckEpoch { last, current: Some(Epoch(current)) };
    for (last, current) in [(z(3, 8), 3), (z(3, 2), 4)] {
        let mut one = TestPeer::start(ME, Zxid::ZERO, &[z(3, 7)]);
        one.win();
        one.step(Input::Accepted { conn: ConnId(3) });
        one.packet(3, PeerMsg::FollowerInfo { accepted: Epoch(4), info: info(3) });
        assert_eq!(dropped(&one.packet(3, ahead(last, current))), [3]);
        assert_eq!(one.peer.phase(), PhaseName::Discovery);
        // Without any other server, this leader soon gives up.
        let mut alone =
            TestPeer { peer: one.peer.clone(), state_machine: Applied::default(), now: one.now, syncs: true };
        alone.wait(Duration::from_millis(1999));
        assert_eq!(alone.peer.server_state(), ServerState::Leading);
        alone.wait(Duration::from_millis(1));
        assert_eq!(alone.peer.server_state(), ServerState::Looking);
        // With a follower that has no longer history, the leader is established. Transactions that the other one has in
        // addition were never committed, and are removed.
        one.join(1, 1, z(3, 7));
        one.packet(1, PeerMsg::Ack { zxid: z(5, 0) });
        assert_eq!(one.peer.phase(), PhaseName::Broadcast);
        one.step(Input::Accepted { conn: ConnId(4) });
        one.packet(4, PeerMsg::FollowerInfo { accepted: Epoch(4), info: info(3) });
        let said = sent(&one.packet(4, ahead(z(3, 8), current)));
        assert_eq!(said[0], PeerMsg::Trunc { to: z(3, 7) });
    }
}

/// A server that has promised this epoch before, perhaps to another leader, is not compared, and doesn't count.
#[test]
fn earlier_promises_do_not_establish_a_leader() {
    let mut one = TestPeer::start(ME, Zxid::ZERO, &[z(3, 7)]);
    one.win();
    one.step(Input::Accepted { conn: ConnId(1) });
    one.packet(1, PeerMsg::FollowerInfo { accepted: Epoch(3), info: info(1) });
    let said = one.packet(1, PeerMsg::AckEpoch { last: z(3, 9), current: None });
    assert_eq!((dropped(&said), one.peer.phase()), (Vec::new(), PhaseName::Discovery));
    one.join(3, 3, z(3, 7));
    assert_eq!(one.peer.phase(), PhaseName::Synchronization);
}

/// The disk has everything, even if the connection ended before the server could report it.
#[test]
fn recovery_completes_even_if_the_leader_is_gone() {
    let mut one = TestPeer::with_integrity(0, DiskIntegrity::Empty);
    for from in [2, 3] {
        one.hear(from, note(ServerState::Looking, 3, (0, Zxid::ZERO), 1));
    }
    one.wait(Duration::from_millis(200));
    one.meet(1, 1);
    one.packet(1, PeerMsg::Snap { zxid: z(1, 3), body: Bytes::new() });
    one.syncs = false;
    one.packet(1, PeerMsg::NewLeader { epoch: Epoch(1), config: String::new() });
    one.step(Input::Closed { conn: ConnId(1) });
    assert_eq!((one.peer.state.integrity, one.peer.server_state()), (DiskIntegrity::Empty, ServerState::Looking));
    let upto = one.peer.state.last_lsn;
    one.step(Input::Synced { upto });
    one.hear(2, note(ServerState::Looking, 2, (1, z(1, 3)), 2));
    assert_eq!((one.peer.state.integrity, one.peer.vote().leader), (DiskIntegrity::Intact, ServerId(2)));
}

#[test]
fn a_server_without_a_candidate_joins_the_lower_round() {
    for (integrity, joins) in [(DiskIntegrity::Damaged { last: z(4, 5) }, true), (DiskIntegrity::lost(z(4, 5)), false)]
    {
        let mut one = TestPeer::with_integrity(4, integrity);
        // Several rounds passed without a candidate.
        one.hear(3, note(ServerState::Looking, 2, (3, z(3, 1)), 9));
        assert_eq!(one.peer.round() == 9, joins, "{integrity:?}");
        one.hear(2, note(ServerState::Looking, 2, (4, z(4, 5)), 1));
        assert_eq!((one.peer.vote().leader == ServerId(2), one.peer.round()), (joins, 1), "{integrity:?}");
    }
}

/// Server 1 passes on a vote for server 3. There is no message from 3 itself.
fn hears_of_3(one: &mut TestPeer) -> ServerId {
    let epoch = one.peer.vote().epoch.0;
    one.hear(1, note(ServerState::Looking, 3, (epoch, Zxid::ZERO), one.peer.round()));
    one.peer.vote().leader
}

/// A server that has elected server 3 and can't connect to it.
fn cannot_connect_to_3() -> TestPeer {
    let mut one = follows_3();
    while one.peer.server_state() == ServerState::Following {
        one.step(Input::DialFailed { to: ServerId(3) });
        one.wait(Duration::from_millis(500));
    }
    one
}

#[test]
fn a_relayed_vote_elects_nobody_until_its_candidate_is_heard() {
    let mut one = TestPeer::start(ME, Zxid::ZERO, &[]);
    assert_eq!(hears_of_3(&mut one), ServerId(3));
    one.wait(Duration::from_millis(200));
    assert_eq!(one.peer.leader(), None);
}

/// `from` looks for a leader, votes for itself and backs this server.
fn hears_candidate(one: &mut TestPeer, from: i64, has_quorum: bool) {
    let contact = Contact { hears: true, backs: true, has_quorum: Some(has_quorum), ..Contact::default() };
    let vote = note(ServerState::Looking, from, (0, Zxid::ZERO), one.peer.round());
    one.hear(from, Notification { config: contact.attach(""), ..vote });
}

#[test]
fn a_leader_that_cannot_be_reached_gets_no_vote_for_a_while() {
    let mut one = cannot_connect_to_3();
    assert_ne!(hears_of_3(&mut one), ServerId(3));
    assert_eq!(one.peer.why_no_leader(one.now), Some(NoLeader::QuorumPort(ServerId(3))));

    one.wait(one.peer.state.config.sync_time());
    assert_eq!(hears_of_3(&mut one), ServerId(3), "it may be reachable again");
}

#[test]
fn a_leader_that_cannot_be_reached_gets_a_vote_if_there_is_no_other() {
    for (hears_1, leader) in [(true, ME), (false, 3)] {
        let mut one = cannot_connect_to_3();
        one.step(Input::Refused { by: ServerId(1) });
        if hears_1 {
            hears_candidate(&mut one, 1, true);
        }

        let contact = Contact { hears: true, backs: false, has_quorum: Some(true), ..Contact::default() };
        let vote = note(ServerState::Looking, 3, (0, Zxid::ZERO), one.peer.round());
        one.hear(3, Notification { config: contact.attach(""), ..vote });
        one.wait(Duration::from_millis(400));
        assert_eq!(one.peer.vote().leader, ServerId(leader));
    }
}

#[test]
fn a_leader_that_cannot_be_reached_waits_for_other_candidates_in_each_round() {
    let stands = |round| {
        let contact = Contact { hears: true, has_quorum: Some(true), ..Contact::default() };
        Notification { config: contact.attach(""), ..note(ServerState::Looking, 3, (0, Zxid::ZERO), round) }
    };
    let mut one = cannot_connect_to_3();
    one.hear(3, stands(one.peer.round()));
    one.wait(Duration::from_millis(200));
    one.wait(Duration::from_millis(200));
    assert_eq!(one.peer.leader(), Some(ServerId(3)));

    // Server 1 may give it up a moment later than this one.
    one.step(Input::DialFailed { to: ServerId(3) });
    one.hear(3, stands(one.peer.round() + 1));
    assert_eq!(one.peer.server_state(), ServerState::Looking);
    assert_ne!(one.peer.vote().leader, ServerId(3));
}

#[test]
fn a_candidate_without_a_quorum_loses_its_relayed_vote() {
    let mut one = TestPeer::start(ME, Zxid::ZERO, &[]);
    hears_candidate(&mut one, 3, false);
    assert_eq!(one.peer.vote().leader, ServerId(3));

    one.wait(Duration::from_millis(200));
    assert_eq!((one.peer.leader(), one.peer.vote().leader), (None, ServerId(ME)));
}

/// A server that has elected server 3. It is not connected yet.
fn follows_3() -> TestPeer {
    let mut one = TestPeer::start(ME, Zxid::ZERO, &[]);
    hears_of_3(&mut one);
    one.agrees(3);
    one.wait(Duration::from_millis(200));
    assert_eq!(one.peer.leader(), Some(ServerId(3)));
    one
}

fn asks(effects: &[Effect], whom: i64) -> bool {
    effects.iter().any(|effect| {
        matches!(effect, Effect::Notify { to, notification } if *to == ServerId(whom) && notification.is_inquiry())
    })
}

#[test]
fn a_learner_leaves_an_elected_server_that_does_not_lead() {
    let own = (0, Zxid::ZERO);
    for (state, leader, rounds_later, leaves) in [
        (ServerState::Following, 1, 0, true),
        (ServerState::Looking, 3, 1, true),
        (ServerState::Looking, 1, 0, true),
        (ServerState::Looking, 3, 0, false),
        (ServerState::Leading, 3, 0, false),
    ] {
        let mut one = follows_3();
        let effects = one.step(Input::DialFailed { to: ServerId(3) });
        assert!(asks(&effects, 3), "{effects:?}");
        one.hear(3, note(state, leader, own, one.peer.round() + rounds_later));
        assert_eq!(one.peer.server_state() == ServerState::Looking, leaves, "{state:?} {rounds_later}");
    }

    let mut one = follows_3();
    one.hear(3, note(ServerState::Following, 1, own, one.peer.round()));
    assert_eq!(one.peer.leader(), Some(ServerId(3)), "this may be older than the election");
}

#[test]
fn a_learner_ends_its_sync_when_its_leader_follows_in_a_later_epoch() {
    // A notification of an earlier epoch may have been on its way since before the election.
    for (epoch, leaves) in [(1, false), (3, true)] {
        let mut one = follows_3();
        one.meet(1, 2);
        one.hear(3, note(ServerState::Following, 1, (epoch, Zxid::ZERO), one.peer.round()));
        assert_eq!(one.peer.server_state() == ServerState::Looking, leaves, "{epoch}");
    }
}

#[test]
fn a_leader_that_nobody_reaches_is_not_elected_again_at_once() {
    let mut one = follows_3();
    one.step(Input::DialFailed { to: ServerId(3) });
    one.hear(3, note(ServerState::Looking, 3, (0, Zxid::ZERO), one.peer.round() + 1));
    assert_eq!(hears_of_3(&mut one), ServerId(ME));
}

#[test]
fn an_elected_server_gives_up_when_the_voters_follow_another_leader() {
    let mut one = TestPeer::start(ME, Zxid::ZERO, &[]);
    one.win();
    let effects = one.wait(Duration::from_millis(200));
    assert!(asks(&effects, 1) && asks(&effects, 3), "{effects:?}");
    one.hear(1, note(ServerState::Following, 3, (0, Zxid::ZERO), one.peer.round()));
    assert_eq!(one.peer.server_state(), ServerState::Leading, "server 3 may still follow");
    one.hear(3, note(ServerState::Leading, 3, (0, Zxid::ZERO), one.peer.round()));
    assert_ne!(one.peer.server_state(), ServerState::Leading);
}

#[test]
fn a_server_that_did_not_lead_is_not_taken_for_unreachable() {
    let mut one = cannot_connect_to_3();
    one.hear(3, note(ServerState::Following, 1, (0, Zxid::ZERO), one.peer.round()));
    assert_eq!(hears_of_3(&mut one), ServerId(3), "its quorum port was closed because it followed server 1");

    let mut one = cannot_connect_to_3();
    one.step(Input::ElectionConnected { with: ServerId(3) });
    assert_eq!(hears_of_3(&mut one), ServerId(3), "it may have restarted");

    let mut one = cannot_connect_to_3();
    hears_candidate(&mut one, 1, true);
    one.lead();
    one.step(Input::Closed { conn: ConnId(1) });
    while one.peer.server_state() == ServerState::Leading {
        one.wait(Duration::from_millis(500));
    }
    assert_eq!(hears_of_3(&mut one), ServerId(3), "a quorum has worked since");
}

#[test]
fn a_vote_that_others_do_not_share_goes_to_the_candidate_that_needs_it() {
    let mut one = TestPeer::start(ME, Zxid::ZERO, &[]);
    let own = (0, Zxid::ZERO);
    // Server 1 proposes server 3 until it gives up connecting to it. Server 3 itself is not heard.
    one.hear(1, note(ServerState::Looking, 3, own, one.peer.round()));
    assert_eq!(one.peer.vote().leader, ServerId(3));
    for _ in 0..4 {
        one.hear(1, note(ServerState::Looking, ME, own, one.peer.round()));
        one.wait(Duration::from_millis(200));
    }
    assert_eq!(one.peer.vote().leader, ServerId(ME));
    one.wait(Duration::from_millis(200));
    assert_eq!(one.peer.server_state(), ServerState::Leading);
}

#[test]
fn an_operators_list_counts_only_from_a_server_that_has_the_history() {
    for (theirs, voters) in [(z(1, 1), 3), (z(2, 1), 1)] {
        let mut one = TestPeer::start(ME, Zxid::ZERO, &[z(1, 1), z(2, 1)]);
        one.peer.state.config.reconfig = crate::config::Reconfig::Enabled { least: 1 };
        one.peer.state.members.committed = ensemble().with_version(z(1, 1).0);

        let config = "server.1=s1:2888:3888:participant\nversion=300000000".into();
        one.hear(1, Notification { config, ..note(ServerState::Leading, 1, (3, theirs), 1) });
        assert_eq!(one.peer.members().voters().len(), voters, "{theirs}");

        // Its later epoch must not make it the leader either.
        one.wait(Duration::from_millis(500));
        assert_eq!(one.peer.leader().is_none(), voters == 3, "{theirs}");
    }
}

#[test]
fn after_a_reset_of_the_data_zxids_are_above_the_version_in_the_files() {
    let mut one = TestPeer::start(ME, Zxid::ZERO, &[]);
    one.peer.state.config.reconfig = crate::config::Reconfig::Enabled { least: 1 };
    one.peer.state.members.committed = ensemble().with_version(z(7, 5).0);
    assert_eq!(one.lead(), Epoch(8));
}

#[test]
fn a_leader_that_is_silent_while_it_encodes_its_state_gets_longer_the_second_time() {
    let mut one = TestPeer::start(ME, Zxid::ZERO, &[z(1, 1)]);
    for (attempt, leader) in [(1, None), (2, Some(ServerId(3)))] {
        one.follow(attempt, 2 + attempt.cast_signed());
        let end = one.now + one.peer.state.config.sync_time();
        while one.now < end {
            one.wait(Duration::from_millis(100));
        }
        assert_eq!(one.peer.leader(), leader, "attempt {attempt}");
    }
}

#[test]
fn the_requests_of_a_deaf_follower_do_not_keep_its_leader() {
    let mut one = TestPeer::start(ME, Zxid::ZERO, &[]);
    one.lead();

    let Config { tick, sync_limit, .. } = one.peer.state.config;
    for _ in 0..2 * (sync_limit + 1) {
        one.packet(1, PeerMsg::Revalidate { session: crate::id::SessionId(1), timeout_ms: 1000 });
        one.wait(tick / 2);
    }
    assert_eq!(one.peer.server_state(), ServerState::Looking);
}

#[test]
fn only_a_new_server_takes_the_list_of_a_single_voter_at_a_wildcard() {
    for (log, is_taken) in [(&[][..], true), (&[z(1, 1)], false)] {
        let mut state = TestPeer::start(ME, Zxid::ZERO, log).peer.state;
        state.config.reconfig = crate::config::Reconfig::Enabled { least: 1 };

        let list = "server.1=0.0.0.0:2888:3888\nversion=100000000";
        assert_eq!(state.newer_config(ServerId(1), list, &mut Effects::quiet()).is_some(), is_taken);
    }
}
