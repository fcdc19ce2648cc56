//! The rules for servers that tell no view. `test_status.py` has those with real servers.

use super::visit::Visit;
use super::*;
use crate::client::server_status::Role;
use Presence::{Down, InSync, NotWithLeader, Serves, Unknown};

const WITH_PORTS: &str = "server.1=zk1:1:2;2181\nserver.2=zk2:1:2;2181\nserver.3=zk3:1:2;2181";
const WITHOUT_PORTS: &str = "server.1=zk1:1:2\nserver.2=zk2:1:2\nserver.3=zk3:1:2";

fn silent(id: i64, error: StatusError) -> Visit {
    Visit::new(HostPort { host: format!("zk{id}"), port: 2181 }, Err(error))
}

fn refusing(id: i64) -> Visit {
    silent(id, StatusError::Connect(ConnectError::Refused))
}

/// A server that has answered `srvr` and `conf`.
fn serving(id: i64, role: Role, lines: &str) -> Visit {
    let status = Ok(ServerStatus::example(role, 0x1_0000_0001));
    Visit { status, id: Some(ServerId(id)), members: Ensemble::parse(lines).ok(), ..refusing(id) }
}

fn roster(given: Visit, others: Vec<Visit>) -> Roster {
    let mut findings = Findings { given: vec![given], ..Findings::default() };
    for visit in others {
        findings.add(visit);
    }
    Roster::of(&findings)
}

fn presences(roster: &Roster) -> Vec<Presence> {
    roster.members.values().map(|member| member.presence).collect()
}

#[test]
fn the_numbers_of_a_leader_decide_about_silent_members_if_they_can() {
    for (synced, third_serves, expected, margin) in [
        (2, false, [Serves, InSync, InSync], Margin::Spare),
        (1, false, [Serves, Unknown, Unknown], Margin::NoSpare),
        (1, true, [Serves, NotWithLeader, Serves], Margin::NoSpare),
    ] {
        let mut leader = serving(1, Role::Leader, WITH_PORTS);
        leader.counters.voters = Some(3);
        leader.counters.synced_followers = Some(synced);
        let third = if third_serves { serving(3, Role::Follower, WITH_PORTS) } else { refusing(3) };

        let roster = roster(leader, vec![refusing(2), third]);
        assert_eq!((presences(&roster), roster.margin()), (expected.to_vec(), margin), "{synced}");
    }
}

#[test]
fn a_server_that_only_says_that_it_is_standalone_is_no_member() {
    let alone = Visit::new(refusing(2).address, Ok(ServerStatus::example(Role::Standalone, 1)));
    let roster = roster(serving(1, Role::Leader, WITH_PORTS), vec![alone, serving(3, Role::Follower, WITH_PORTS)]);
    assert_eq!(presences(&roster), [Serves, Unknown, Serves]);
}

#[test]
fn a_frozen_member_does_not_serve_although_its_leader_still_counts_it() {
    let mut leader = serving(1, Role::Leader, WITH_PORTS);
    leader.counters.voters = Some(3);
    leader.counters.synced_followers = Some(2);

    let roster = roster(leader, vec![silent(2, StatusError::Stalled), silent(3, StatusError::Timeout)]);
    assert_eq!((presences(&roster), roster.margin()), (vec![Serves, Down, InSync], Margin::NoSpare));
}

#[test]
fn a_member_that_is_frozen_at_a_guessed_port_is_not_taken_for_one_in_sync() {
    let mut leader = serving(1, Role::Leader, WITHOUT_PORTS);
    leader.counters.voters = Some(3);
    leader.counters.synced_followers = Some(2);

    let roster = roster(leader, vec![silent(2, StatusError::Stalled), serving(3, Role::Follower, WITHOUT_PORTS)]);
    assert_eq!((presences(&roster), roster.margin()), (vec![Serves, Unknown, Serves], Margin::Unknown));
}

#[test]
fn a_refusal_only_counts_at_a_known_port() {
    for (lines, expected) in [(WITH_PORTS, Down), (WITHOUT_PORTS, Unknown)] {
        let roster = roster(serving(1, Role::Follower, lines), vec![serving(2, Role::Leader, lines), refusing(3)]);
        assert_eq!(presences(&roster), [Serves, Serves, expected], "{lines}");
    }
}

#[test]
fn a_follower_shows_that_not_all_others_are_down() {
    let roster = roster(serving(1, Role::Follower, WITH_PORTS), vec![refusing(2), refusing(3)]);
    assert_eq!(presences(&roster), [Serves, Unknown, Unknown]);
}

#[test]
fn the_one_voter_that_does_not_follow_leads_without_clients() {
    let others = vec![serving(2, Role::Follower, WITH_PORTS), silent(3, StatusError::NotServing(None))];
    let roster = roster(serving(1, Role::Follower, WITH_PORTS), others);
    assert_eq!((roster.leader, presences(&roster)), (Some(ServerId(3)), vec![Serves, Serves, InSync]));
}

#[test]
fn a_server_with_another_id_is_not_taken_for_the_member() {
    let same_again = Visit { address: refusing(2).address, ..serving(1, Role::Leader, WITH_PORTS) };
    let roster = roster(serving(1, Role::Leader, WITH_PORTS), vec![same_again]);
    assert_eq!(presences(&roster), [Serves, Unknown, Unknown]);
}

#[test]
fn a_zoo_cfg_names_the_members_of_servers_that_only_allow_srvr() {
    let nameless = |id, role| Visit { id: None, members: None, ..serving(id, role, "") };
    let roster = Roster::of(&Findings {
        given: vec![nameless(1, Role::Follower)],
        others: vec![nameless(2, Role::Leader), nameless(3, Role::Follower)],
        listed: Ensemble::parse(WITHOUT_PORTS).ok(),
        own: [(refusing(1).address, ServerId(1))].into(),
        ..Findings::default()
    });
    assert_eq!((roster.leader, presences(&roster)), (Some(ServerId(2)), vec![Serves; 3]));
}

#[test]
fn the_margin_follows_the_weights() {
    let lines = format!("{WITH_PORTS}\nweight.1=3");
    let others = vec![serving(2, Role::Follower, &lines), serving(3, Role::Follower, &lines)];
    assert_eq!(roster(serving(1, Role::Leader, &lines), others).margin(), Margin::NoSpare);
}

#[test]
fn a_loopback_address_is_on_the_host_that_tells_it() {
    let lines = "server.1=127.0.0.1:1:2;2181\nserver.2=127.0.0.1:3:4;2182";
    let findings = Findings { given: vec![serving(1, Role::Leader, lines)], ..Findings::default() };
    let addresses: Vec<_> = findings.candidates(ServerId(2)).iter().map(|one| one.address.to_string()).collect();
    assert_eq!(addresses, ["zk1:2182"]);
}

#[test]
fn a_server_that_is_cut_off_cannot_tell_that_there_is_no_quorum() {
    for (error, expected) in [(StatusError::Timeout, true), (StatusError::Connect(ConnectError::Refused), false)] {
        let alone = Visit { status: Err(StatusError::NotServing(None)), ..serving(1, Role::Follower, WITH_PORTS) };
        let roster = roster(alone, vec![silent(2, error.clone()), silent(3, error)]);
        assert_eq!(roster.may_have_unseen_quorum(), expected);
    }
}

#[test]
fn only_a_server_of_the_same_ensemble_counts_and_may_tell_a_newer_list() {
    for (id, lines, is_member) in [
        // Another ensemble, in which the machine has a new id, that of another member, or its old one.
        (4, "server.1=zk4:1:2 server.2=zk5:1:2 server.4=zk3:1:2", false),
        (2, "server.1=zk4:1:2 server.2=zk3:1:2 server.3=zk6:1:2", false),
        (3, "server.1=zk4:1:2 server.2=zk5:1:2 server.3=zk3:1:2", false),
        // Hidden hosts.
        (4, "server.1=0.0.0.0:1:2 server.4=0.0.0.0:3:4", false),
        (3, "server.1=0.0.0.0:1:2 server.3=0.0.0.0:3:4", true),
        // A member has moved, the others were replaced, or the machine was added again.
        (3, "server.1=zk1:1:2 server.2=zk5:1:2 server.3=0.0.0.0:1:2", true),
        (3, "server.3=zk3:1:2 server.4=zk4:1:2 server.5=zk5:1:2", true),
        (4, "server.1=zk1:1:2 server.2=zk2:1:2 server.4=zk3:1:2", true),
    ] {
        let newer = format!("{}\nversion=200000001", lines.replace(' ', "\n"));
        let found = Visit { id: Some(ServerId(id)), ..serving(3, Role::Follower, &newer) };
        let roster = roster(serving(1, Role::Leader, WITH_PORTS), vec![found, serving(2, Role::Follower, WITH_PORTS)]);

        let expected = Ensemble::parse(if is_member { &newer } else { WITH_PORTS }).unwrap();
        assert_eq!(roster.ensemble, Some(expected), "{lines}");
        if !is_member {
            assert_eq!(presences(&roster), [Serves, Serves, Down], "{lines}");
        }
    }
}
