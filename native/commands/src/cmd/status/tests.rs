use super::{health, json, summary, table};
use crate::client::roster::{GivenServer, MemberStatus, Presence, Roster};
use crate::client::server_status::{Role, ServerStatus, StatusError};
use serde_json::json;
use zebu_client::client::HostPort;
use zebu_live::health::Answer;
use zebu_protocol::config::{Ensemble, MemberKind};
use zebu_protocol::id::{Epoch, ServerId};

fn server(role: Role, zxid: i64) -> Result<ServerStatus, StatusError> {
    Ok(ServerStatus::example(role, zxid))
}

fn member(presence: Presence) -> MemberStatus {
    MemberStatus {
        kind: MemberKind::Participant,
        host: None,
        address: None,
        status: None,
        sought_at: None,
        is_displaced: false,
        epoch: None,
        presence,
    }
}

/// Servers that don't tell their members.
fn roster(servers: Vec<Result<ServerStatus, StatusError>>) -> Roster {
    let given = (1..).zip(servers).map(|(port, status)| {
        let address = HostPort { host: "zk".into(), port };
        GivenServer { address, status, id: None, epoch: None, has_view: false }
    });
    Roster { given: given.collect(), ..Roster::default() }
}

#[test]
fn the_table_shows_lag_and_reasons() {
    let roster = roster(vec![
        server(Role::Follower, 0x2_0000_0003),
        server(Role::Leader, 0x2_0000_0005),
        Err(StatusError::NotServing(None)),
        server(Role::Observer, 0x1_0000_0009),
    ]);
    let expected = "\
SERVER  ROLE      EPOCH  ZXID         LAG  SESSIONS  CONNECTIONS  AVG/MAX MS  ZNODES  VERSION  ID
zk:1    follower  2      0x200000003  2    2         1            0.4/12      5       3.8.0    -
zk:2    leader    2      0x200000005  0    2         1            0.4/12      5       3.8.0    -
zk:3    running, but without a quorum
zk:4    observer  1      0x100000009  -    2         1            0.4/12      5       3.8.0    -
";
    assert_eq!(table::of(&roster), expected);
    assert_eq!(summary::of(&roster, false), "servers serving clients: 3 of 4; the leader is zk:2\n");

    let json = json::of(&roster);
    assert_eq!((&json["leader"], &json["healthy"]), (&json!("zk:2"), &json!(false)));
    assert_eq!(json["servers"][0]["lag"], 2);
    assert_eq!(json["servers"][2], json!({ "server": "zk:3", "error": "running, but without a quorum" }));
}

#[test]
fn only_the_table_shows_a_follower_in_its_new_epoch_before_the_first_write() {
    let mut roster = roster(vec![server(Role::Follower, 0x1_0000_0009), server(Role::Leader, 0x2_0000_0000)]);
    roster.given[0].epoch = Some(Epoch(2));

    assert!(table::of(&roster).contains("follower  2      0x200000000  0 "));
    assert_eq!(json::of(&roster)["servers"][0]["zxid"], "0x100000009");
}

#[test]
fn the_summary_names_a_standalone_or_read_only_server_among_others() {
    assert_eq!(summary::of(&roster(vec![server(Role::Standalone, 1)]), true), "servers serving clients: 1 of 1\n");

    for (role, expected) in [(Role::Standalone, "zk:1 is standalone"), (Role::ReadOnly, "zk:1 has no leader")] {
        let summary = summary::of(&roster(vec![server(role, 1), server(Role::Leader, 1)]), true);
        assert!(summary.contains(&format!("the leader is zk:2. {expected}")), "{summary}");
    }
}

#[test]
fn an_ensemble_with_two_leaders_is_not_said_to_survive_a_failure() {
    let mut roster = roster(vec![server(Role::Leader, 1), server(Role::Leader, 2)]);
    roster.ensemble = Ensemble::parse("server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2").ok();
    for id in 1..=3 {
        roster.members.insert(ServerId(id), member(Presence::InSync));
    }
    assert!(!summary::of(&roster, true).contains("survives"));
    assert_eq!(json::of(&roster)["survivesOneFailure"], json!(null));
}

#[test]
fn the_summary_points_to_the_log_of_a_member_that_stays_out() {
    let mut roster = roster(vec![Err(StatusError::NotServing(None)), server(Role::Leader, 1)]);
    roster.given[0].id = Some(ServerId(1));
    roster.members.insert(ServerId(1), member(Presence::Idle));
    roster.leader = Some(ServerId(2));
    assert!(summary::of(&roster, false).contains("zk:1 has not joined the leader"));
}

#[test]
fn a_server_that_is_no_member_is_not_counted_and_gets_no_yes() {
    let mut roster = roster(vec![server(Role::Follower, 1)]);
    roster.given[0].id = Some(ServerId(2));
    roster.ensemble = Ensemble::parse("server.1=a:1:2").ok();
    roster.members.insert(ServerId(1), member(Presence::InSync));

    assert!(summary::of(&roster, true).contains("1 of 1. zk:1 is no member"));
    assert_eq!(health::do_all_serve(&roster), Answer::No);
}

#[test]
fn the_summary_admits_that_the_members_are_unknown() {
    let mut roster = roster(vec![server(Role::Leader, 1)]);
    assert!(summary::of(&roster, true).contains("the other members are not known"));

    roster.voters_out_of_sync = Some(1);
    assert!(summary::of(&roster, true).contains("missing: 1 of the voters"));
}

#[test]
fn an_ensemble_is_healthy_if_all_serve_and_one_leads() {
    for (servers, healthy) in [
        (vec![server(Role::Standalone, 1)], true),
        (vec![server(Role::Standalone, 1), server(Role::Standalone, 1)], false),
        (vec![server(Role::Follower, 1)], true),
        (vec![server(Role::Follower, 1), server(Role::Leader, 1)], true),
        (vec![server(Role::Leader, 1), server(Role::Leader, 0x1_0000_0000)], false),
        (vec![server(Role::ReadOnly, 1)], false),
        (vec![server(Role::Leader, 1), Err(StatusError::Timeout)], false),
    ] {
        assert_eq!(health::is_healthy(&roster(servers.clone()).given), healthy, "{servers:?}");
    }
}
