use super::*;
use crate::standing::{Lack, Standing};
use zebu_protocol::config::Ensemble;

fn members(count: i64, more: &str) -> Ensemble {
    let lines: String = (1..=count).map(|id| format!("server.{id}=zk{id}:2888:3888\n")).collect();
    Ensemble::parse(&format!("{lines}{more}")).unwrap()
}

/// Healthy Zebu servers, of which the last voter leads.
fn zebu(members: Ensemble) -> Evidence {
    let examined = |id| Examined {
        leads: members.voters().last() == Some(id),
        members: vec![members.clone()],
        reaches: members.voters().filter(|other| *other != id).map(|other| (other, true)).collect(),
        refused: Some(Vec::new()),
        standing: Some(Standing::default()),
        ..Examined::default()
    };
    let servers = members.members().map(|(id, _)| (id, examined(id))).collect();
    let presences = members.members().map(|(id, _)| (id, Presence::Serves)).collect();
    Evidence { members: Some(members), servers, has_committed: false, presences }
}

fn three() -> Evidence {
    zebu(members(3, ""))
}

fn changed(mut evidence: Evidence, ids: &[i64], change: impl Fn(&mut Examined)) -> Evidence {
    ids.iter().for_each(|id| change(evidence.servers.get_mut(&ServerId(*id)).unwrap()));
    evidence
}

fn with(evidence: Evidence, id: i64, concern: Concern) -> Evidence {
    changed(evidence, &[id], |server| server.concerns.push(concern.clone()))
}

fn cut(evidence: Evidence, from: i64, to: i64) -> Evidence {
    changed(evidence, &[from], |server| _ = server.reaches.insert(ServerId(to), false))
}

fn short(evidence: Evidence, ids: &[i64]) -> Evidence {
    changed(evidence, ids, |server| server.short_of = Some(Resource::Disk))
}

/// Three servers that refuse growth, since only the leader has room.
fn refusing() -> Evidence {
    let refusal = Some(Lack { server: ServerId(1), resource: Resource::Disk });
    changed(short(three(), &[1, 2]), &[3], |leader| leader.standing = Some(Standing { refusal, ..Standing::default() }))
}

/// For each server `y`, `n` or `u`.
fn answers(evidence: &Evidence) -> String {
    evidence.health().servers.iter().map(|server| &server.verdict.answer().name()[..1]).collect()
}

#[test]
fn a_healthy_ensemble_can_spare_a_minority() {
    for (count, expected, spare) in [(1, "n", 0), (2, "nn", 0), (3, "yyy", 1), (4, "yyyy", 1), (7, "yyyyyyy", 3)] {
        let evidence = zebu(members(count, ""));
        let Health { writes, spare: sure, spare_at_most, .. } = evidence.health();
        assert_eq!((answers(&evidence).as_str(), writes), (expected, WriteState::Ready));
        assert_eq!([sure, spare_at_most], [Some(spare); 2]);
    }
    assert_eq!(three().can_stop(ServerId(3)), StopVerdict::Election(vec![ServerId(1), ServerId(2)]));
    assert_eq!(answers(&zebu(members(3, "group.1=1:2:3\nweight.1=3"))), "nyy");
}

#[test]
fn a_server_with_a_fault_is_the_only_one_that_may_stop() {
    for fault in [Concern::DiskWaits(4000), Concern::DiskFull, Concern::LacksFiles, Concern::LeaderSilent] {
        let evidence = with(three(), 1, fault.clone());
        assert_eq!((answers(&evidence).as_str(), evidence.health().spare), ("ynn", Some(0)), "{fault:?}");
    }
    assert_eq!(answers(&with(three(), 3, Concern::DiskWaits(4000))), "nny");
    assert_eq!(answers(&with(zebu(members(5, "")), 5, Concern::DiskFull)), "yyyyy");
}

#[test]
fn followers_that_cannot_reach_each_other_need_their_leader() {
    let evidence = cut(three(), 1, 2);
    assert_eq!((answers(&evidence).as_str(), evidence.health().spare), ("yyn", Some(0)));
    assert_eq!(
        evidence.can_stop(ServerId(3)).to_string(),
        "the others are no working quorum: server 1 can't reach server 2"
    );

    assert_eq!(answers(&cut(zebu(members(5, "")), 1, 2)), "yyyyy");
    assert_eq!(answers(&cut(cut(zebu(members(5, "")), 1, 2), 3, 4)), "yyyyn");
    assert_eq!([answers(&cut(three(), 1, 3)), answers(&cut(three(), 3, 1))], ["ynn", "yny"]);
}

#[test]
fn while_a_server_is_added_the_rest_must_be_a_quorum_of_both_lists() {
    let halfway = changed(zebu(members(4, "")), &[3, 4], |server| server.leads ^= true);
    let halfway = changed(halfway, &[3], |server| server.members = vec![members(3, "")]);
    assert_eq!(answers(&halfway), "yyyy");

    let without_new = changed(halfway, &[1, 2], |server| _ = server.reaches.insert(ServerId(4), false));
    assert_eq!(answers(&changed(without_new, &[4], |server| *server = Concern::NotFound.into())), "uuny");
}

#[test]
fn what_was_not_checked_is_unknown_and_named() {
    let apache = changed(three(), &[1, 2, 3], |server| server.reaches.clear());
    assert_eq!(answers(&apache), "yyu");

    let idle = changed(apache, &[1, 2, 3], |server| server.concerns.push(Concern::NoRecentWrite));
    assert_eq!((answers(&idle).as_str(), idle.health().writes), ("uuu", WriteState::Ready));
    assert_eq!((idle.health().spare, idle.health().causes), (Some(1), Vec::new()), "as in the status");
    assert!(idle.health().needs_probe() && idle.can_stop(ServerId(1)).to_string().contains("Add --probe"));

    assert_eq!(answers(&changed(three(), &[1], |server| *server = Concern::NoAnswer.into())), "yuu");
    assert_eq!(answers(&changed(three(), &[1], |server| *server = Concern::Down.into())), "yuu", "others reach it");
    assert_eq!(Evidence::default().can_stop(ServerId(1)), StopVerdict::NoMembers);
}

#[test]
fn an_observer_may_stop_unless_writes_are_known_to_fail() {
    let evidence = zebu(members(3, "server.9=zk9:2888:3888:observer"));
    assert_eq!(answers(&with(evidence.clone(), 1, Concern::NoAnswer)), "yuuy");

    let failing = with(with(evidence, 1, Concern::DiskWaits(3000)), 2, Concern::NoLeader);
    assert_eq!((answers(&failing).as_str(), failing.health().writes), ("nynn", WriteState::Fail));
}

#[test]
fn waiting_writes_count_more_than_a_recent_commit() {
    let busy = Evidence { has_committed: true, ..three() };
    assert_eq!(busy.health().writes, WriteState::Succeed);
    assert_eq!(with(busy, 3, Concern::WritesWait(1500)).health().writes, WriteState::Wait(1500));
}

#[test]
fn a_silent_server_that_the_leader_has_dropped_is_no_spare() {
    let silent = changed(three(), &[1], |server| *server = Concern::NoAnswer.into());
    let with = |ids: &[i64]| {
        let learners = Vec::from_iter(ids.iter().copied().map(ServerId));
        changed(silent.clone(), &[3], |server| server.learners = Some(learners.clone()))
    };
    assert_eq!([answers(&with(&[1, 2])), answers(&with(&[2]))], ["yuu", "ynn"]);
    assert_eq!(with(&[2]).health().spare_at_most, Some(0));
}

#[test]
fn a_short_voter_does_not_keep_a_rolling_restart_waiting() {
    let evidence = short(three(), &[2]);
    let health = evidence.health();
    assert_eq!((answers(&evidence).as_str(), health.writes, health.spare), ("yyy", WriteState::Ready, Some(1)));
    assert!(health.servers[0].caveats.contains(&Caveat::NoRoom(ServerId(2))));
    assert_eq!(answers(&short(zebu(members(5, "")), &[2])), "yyyyy");

    let aside = changed(three(), &[2], |server| *server = Concern::SteppedAside(Resource::Memory).into());
    assert_eq!((answers(&aside).as_str(), aside.health().servers[1].short_of), ("nyn", Some(Resource::Memory)));
}

#[test]
fn during_a_refusal_each_server_can_be_restarted_with_more_room() {
    let older_leader = changed(short(three(), &[1]), &[3], |leader| leader.standing = None);
    for evidence in [refusing(), older_leader] {
        let health = evidence.health();
        assert_eq!((answers(&evidence).as_str(), health.writes), ("yyy", WriteState::NoRoom(ServerId(1))));
        assert!(health.servers[1].caveats.contains(&Caveat::NoRoom(ServerId(1))));
    }
}

#[test]
fn an_expired_certificate_forbids_each_stop_but_fails_no_write() {
    let expired = changed(three(), &[1, 2, 3], |server| {
        server.reaches.values_mut().for_each(|is_reached| *is_reached = false);
        server.refused = Some(server.reaches.keys().copied().collect());
    });
    assert_eq!((answers(&expired).as_str(), expired.health().writes), ("nnn", WriteState::Ready));
    assert!(expired.can_stop(ServerId(3)).to_string().contains("server 1 can't make a new connection to server 3"));
}

#[test]
fn a_server_that_is_out_may_be_restarted_unless_it_may_be_the_leader() {
    let leaderless = changed(three(), &[1, 2, 3], |server| *server = Concern::NoLeader.into());
    let leaderless = changed(leaderless, &[1], |server| *server = Concern::Down.into());
    assert!(leaderless.health().servers.iter().all(|server| server.verdict == StopVerdict::AlreadyOut));

    let followed = changed(leaderless, &[2], |server| *server = Concern::NoFigures.into());
    assert_eq!(answers(&followed), "nnn");

    let hidden = changed(three(), &[1, 2], |server| *server = Concern::Down.into());
    let hidden = changed(hidden, &[3], |server| server.reaches.clear());
    assert_eq!(answers(&hidden), "nnn", "the leader still has a quorum");
}

#[test]
fn a_yes_names_what_it_does_not_cover() {
    let evidence = changed(three(), &[2], |server| (server.sync_us, server.refused) = (Some(1_800_000), None));
    let caveats = |id| evidence.caveats(&evidence.can_stop(ServerId(id)));

    assert_eq!(caveats(2), [Caveat::RoomForClients]);
    assert_eq!(
        caveats(3),
        [
            Caveat::SlowDisk { server: ServerId(2), ms: 1800 },
            Caveat::RoomForClients,
            Caveat::LargeMessages,
            Caveat::Handshakes(vec![ServerId(2)]),
        ]
    );
}

#[test]
fn only_what_a_program_or_a_setting_hides_is_lasting() {
    let apache = changed(three(), &[1, 2, 3], |server| server.reaches.clear());
    let is_lasting = |evidence: Evidence| evidence.can_stop(ServerId(3)).is_lasting();
    assert!(is_lasting(apache.clone()) && zebu(members(2, "")).can_stop(ServerId(1)).is_lasting());

    for lasting in [Concern::NoFigures, Concern::Disabled("mntr".into())] {
        assert!(is_lasting(with(apache.clone(), 1, lasting)));
    }
    for passing in [Concern::NoAnswer, Concern::NoRecentWrite, Concern::Behind, Concern::Disabled("srvr".into())] {
        assert!(!is_lasting(with(apache.clone(), 1, passing)));
    }
}

#[test]
fn a_leader_that_takes_no_clients_needs_another_server() {
    let observers = "server.8=zk8:2888:3888:observer\nserver.9=zk9:2888:3888:observer";
    for (members, leader, other) in [(members(1, observers), 1, 8), (members(3, "group.1=1:2:3\nweight.3=3"), 3, 1)] {
        let healthy = changed(zebu(members), &[leader], |server| server.refuses_clients_as_leader = true);
        assert_eq!(answers(&healthy).matches('y').count(), 2);
        assert_eq!(answers(&with(healthy, other, Concern::NoLeader)).matches('y').count(), 1);
    }
}

#[test]
fn beside_apache_a_voter_without_room_does_not_count() {
    let mixed = changed(refusing(), &[2], |server| (server.refused, server.short_of) = (None, None));
    assert_eq!(answers(&mixed), "ynn");
}

#[test]
fn without_a_serving_server_nobody_is_known_to_have_no_vote() {
    let with_observer = zebu(members(3, "server.4=zk4:2888:3888:observer"));
    assert_eq!(with_observer.can_stop(ServerId(4)), StopVerdict::Observer);

    let silent = changed(with_observer, &[1, 2, 3, 4], |server| *server = Concern::NoAnswer.into());
    assert_eq!(silent.can_stop(ServerId(4)).answer(), Answer::Unknown);
}

/// A server that can't be asked for this reason, and of which the others say this.
fn absent(evidence: Evidence, id: i64, concern: Concern, presence: Presence) -> Evidence {
    let mut evidence = changed(evidence, &[id], |server| *server = concern.clone().into());
    for server in evidence.servers.values_mut().filter(|server| !server.reaches.is_empty()) {
        server.reaches.insert(ServerId(id), presence.has_contact() || concern == Concern::NoLeader);
    }
    evidence.presences.insert(ServerId(id), presence);
    evidence
}

fn isolated(evidence: Evidence, id: i64) -> Evidence {
    (1..=3).filter(|other| *other != id).fold(evidence, |evidence, other| cut(cut(evidence, id, other), other, id))
}

#[test]
fn only_the_server_with_the_fault_is_blamed() {
    let down = |evidence, id| absent(evidence, id, Concern::Down, Presence::Down);
    let without_leader = |evidence, id| absent(evidence, id, Concern::NoLeader, Presence::Idle);
    let deserted = |evidence| with(with(evidence, 1, Concern::LeaderSilent), 2, Concern::LeaderSilent);
    let frozen_leader = deserted(absent(three(), 3, Concern::NoAnswer, Presence::Down));
    let waiting = with(three(), 3, Concern::WritesWait(3000));

    for (evidence, writes, causes) in [
        (three(), WriteState::Ready, ""),
        (down(three(), 1), WriteState::Ready, "server 1 is down"),
        (without_leader(down(down(three(), 1), 2), 3), WriteState::Fail, "server 1 is down; server 2 is down"),
        (without_leader(three(), 2), WriteState::Ready, "server 2 has no leader"),
        (frozen_leader, WriteState::Fail, "server 3 doesn't answer, and takes no part"),
        (deserted(isolated(three(), 3)), WriteState::Fail, "server 3 is cut off from the others"),
        (cut(without_leader(three(), 2), 3, 2), WriteState::Ready, "server 2 can't reach server 3"),
        (isolated(without_leader(three(), 2), 2), WriteState::Ready, "server 2 is cut off from the others"),
        (
            isolated(with(three(), 1, Concern::LeaderSilent), 1),
            WriteState::Ready,
            "server 1 is cut off from the others",
        ),
        (isolated(three(), 1), WriteState::Ready, "new connections between server 1 and the others fail"),
        (isolated(three(), 3), WriteState::Ready, "new connections between server 3 and the others fail"),
        (
            with(waiting, 3, Concern::DiskFails),
            WriteState::Wait(3000),
            "server 3 can't write to its disk (see its log)",
        ),
    ] {
        let health = evidence.health();
        let told: Vec<String> = health.causes.iter().map(ToString::to_string).collect();
        assert_eq!((health.writes, told.join("; ").as_str()), (writes, causes));

        let blamed = health.servers.iter().filter(|server| server.is_at_fault).map(|server| server.server);
        assert!(blamed.eq(health.causes.iter().map(|cause| cause.server)), "{causes}");
    }
}

#[test]
fn a_link_between_followers_is_named_but_no_server_is_blamed() {
    let health = cut(three(), 1, 2).health();
    assert_eq!(health.causes[0].to_string(), "server 1 can't reach server 2");
    assert!(health.servers.iter().all(|server| !server.is_at_fault));
}

#[test]
fn the_word_of_the_others_decides_about_a_server_that_cannot_be_asked() {
    for (presence, state, spare, spare_at_most) in [
        (Presence::InSync, State::Follower, 1, 1),
        (Presence::NotWithLeader, State::Missing, 0, 0),
        (Presence::ConnectedTo(ServerId(2)), State::Unknown, 0, 1),
    ] {
        let health = absent(three(), 1, Concern::NotFound, presence).health();
        let found = (health.servers[0].state, health.spare, health.spare_at_most);
        assert_eq!(found, (state, Some(spare), Some(spare_at_most)), "{presence:?}");
    }
}

#[test]
fn without_members_writes_only_fail_if_several_servers_are_known_not_to_serve() {
    for (states, writes) in [
        (&[State::Down, State::Down, State::NoLeader][..], WriteState::Fail),
        (&[State::Down, State::Follower], WriteState::Ready),
        (&[State::Unknown, State::NoLeader], WriteState::NoQuorumSeen),
        (&[State::Down], WriteState::Unknown),
    ] {
        let unplaced = states.iter().map(|state| Unplaced { address: "zk:2181".into(), state: *state });
        assert_eq!(Health::without_members(unplaced.collect()).writes, writes, "{states:?}");
    }
}
