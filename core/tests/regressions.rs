//! Situations in which seeds have found errors. They are scenarios, because a seed runs differently after every change
//! of the protocol.

use crate::script::Script;
use serde_json::{Value, json};

const THREE: &[u8] = &[1, 2, 3];
const FOUR: &[u8] = &[1, 2, 3, 4];
const FIVE: &[u8] = &[1, 2, 3, 4, 5];

fn ask(line: &str) -> Value {
    json!({ "ask": { "client": "A", "line": line } })
}

fn connect(script: &mut Script, server: u8) -> &mut Script {
    script.press(json!({ "connect": { "client": "A", "server": server } })).until(json!({ "connected": "A" }))
}

fn hold_next(kind: &str, from: u8) -> Value {
    json!({ "trouble": { "next-message": { "which": { "kind": kind, "from": from }, "act": "hold" } } })
}

/// Voters 1 to 3 and observer 4. Server 3 leads.
fn with_observer(world: Value) -> Script {
    let mut script = Script::new(world);
    script.operate(FOUR, json!({ "configure": { "voters": THREE, "observers": [4] } })).start(FOUR).write(FOUR);
    script
}

/// Server 4 as an observer, or as a new server that follows without being a member.
fn with_future_voter() -> [Script; 2] {
    let world = json!({ "reconfig": true, "settles_early": true });
    let mut with_new = Script::running(world.clone(), THREE);
    with_new.start_with(&[4], FOUR).write(FOUR);
    [with_observer(world), with_new]
}

#[test]
fn a_paused_observer_finds_the_next_leader() {
    let mut script = with_observer(json!({}));
    script.press(json!({ "pause": 4 })).stop(&[3]).write(&[1, 2]).run(5000);
    script.press(json!({ "resume": 4 })).write(&[1, 2, 4]).play();
}

#[test]
fn a_future_voter_acknowledges_the_change_that_needs_it() {
    for mut script in with_future_voter() {
        script.press(json!({ "pause": 1 })).operate(&[3], json!({ "reconfig": { "voters": FOUR } }));
        script.until(json!({ "members": { "at": "2,3,4", "voters": FOUR } })).write(&[2, 3, 4]).play();
    }
}

#[test]
fn a_future_voter_that_missed_the_open_change_helps_to_establish_a_leader() {
    for mut script in with_future_voter() {
        script.press(json!({ "pause": "1,4" })).operate(&[3], json!({ "reconfig": { "voters": FOUR } }));
        script.until(json!({ "members": { "at": "2,3", "voters": THREE, "proposed": FOUR } })).run(100);
        script.stop(FOUR).start(&[2, 3, 4]);
        script.until(json!({ "members": { "at": "2,3,4", "voters": FOUR } })).write(&[2, 3, 4]).play();
    }
}

#[test]
fn a_member_that_was_down_learns_the_configuration_from_removed_servers() {
    let mut script = Script::running(json!({ "reconfig": true }), THREE);
    script.stop(&[1]).start_with(&[4], FOUR).start_with(&[5], &[1, 2, 3, 5]).write(&[2, 3, 4, 5]);
    script.operate(&[3], json!({ "reconfig": { "voters": [1, 4, 5] } }));
    script.until(json!({ "members": { "at": "up", "voters": [1, 4, 5] } })).run(3000);
    script.start(&[1]).write(&[1, 4, 5]).play();
}

#[test]
fn a_write_stays_if_a_disk_is_wiped_while_its_acknowledgement_is_in_flight() {
    let mut script = Script::running(json!({}), THREE);
    connect(script.stop(&[2]), 3).press(json!({ "delay": { "from": 1, "to": 3, "ms": 500 } }));
    script
        .press(ask("create /x"))
        .run(100)
        .stop(&[1])
        .press(json!({ "damage": { "server": 1, "what": "everything" } }));
    script.until(json!({ "answered": { "client": "A" } })).press(json!("heal-all")).run(3000);
    script.start(&[1, 2]).write(THREE).until(json!({ "exists": { "at": "up", "path": "/x" } })).play();
}

#[test]
fn a_new_server_joins_if_its_connection_ends_before_its_snapshot_is_durable() {
    let mut script = Script::new(json!({ "commit_log_count": 1 }));
    script.start_with(&[2, 3], THREE).write(&[2, 3]).write(&[2, 3]);
    script.press(json!({ "disk-delay": { "server": 1, "ms": 1500 } })).start_with(&[1], THREE);
    script
        .until(json!({ "synced-by": { "at": 1, "kind": "SNAP" } }))
        .step(json!({ "give": { "reset": { "a": 1, "b": 3 } } }));
    script.press(json!({ "disk-delay": { "server": 1, "ms": 0 } })).write(THREE).stop(&[3]).write(&[1, 2]).play();
}

#[test]
fn a_member_that_has_promised_a_later_epoch_than_the_leaders_joins() {
    let mut script = Script::running(json!({}), THREE);
    script.stop(THREE);
    // Server 3 promises itself one epoch after another, and nobody hears of them.
    for epoch in [2, 3] {
        script.press(hold_next("LEADERINFO", 3)).start(&[2, 3]);
        script.until(json!({ "accepted": { "at": 3, "epoch": epoch } })).stop(&[2, 3]);
    }
    script.start(&[1, 2]).until(json!({ "leader": { "epoch": 2 } })).start(&[3]).run(3000).write(THREE).play();
}

#[test]
fn a_paused_leader_may_be_established_in_an_epoch_that_is_over() {
    let mut script = Script::running(json!({}), THREE);
    script.stop(THREE).press(hold_next("ACK", 2)).start(&[2, 3]).press(json!({ "pause": 3 }));
    script.press(json!({ "trouble": { "message": { "which": { "kind": "ACK", "from": 2 }, "act": "release" } } }));
    script.stop(&[2]).start(&[1, 2]).write(&[1, 2]);
    script.press(json!({ "resume": 3 })).write(THREE).play();
}

#[test]
fn a_quorum_elects_another_server_than_one_that_it_hears_but_can_not_reach() {
    let mut script = Script::running(json!({}), THREE);
    script.press(json!({ "cut": { "from": "1,2", "to": 3 } }));
    script.until(json!({ "leader": { "server": "1,2" } })).write(&[1, 2]).play();
}

#[test]
fn a_quorum_gets_a_leader_although_the_best_candidates_can_not_reach_each_other() {
    let mut script = Script::running(json!({}), FIVE);
    script.stop(FIVE).press(json!({ "cut": { "from": 5, "to": "2,3,4", "both": true } }));
    script.start(FIVE).write(&[2, 3, 4]).play();
}

#[test]
fn a_new_voter_leaves_an_elected_server_whose_disk_hangs_and_that_does_not_list_it() {
    let four = &FIVE[..4];
    let mut script = Script::running(json!({ "init_limit": 300 }), THREE);
    script.start_with(&[4], four).write(four).stop(&[1, 2]).until(json!({ "not": { "leader": {} } }));
    script.press(json!({ "disk-delay": { "server": 3, "ms": 600_000 } })).start_with(&[1, 2], four);

    script.until(json!({ "state": { "at": 3, "is": "leading" } }));
    script.until(json!({ "state": { "at": 3, "is": "looking" } })).run(1200);
    script.step(json!({ "expect": { "serving": "1,2,4" } })).play();
}

#[test]
fn a_quorum_connection_that_silently_loses_an_answer_does_not_cost_init_limit() {
    for kind in ["ACKEPOCH", "ACK"] {
        let mut script = Script::running(json!({ "init_limit": 300 }), THREE);
        script.stop(THREE).press(hold_next(kind, 1)).start(&[1, 2]).run(4000);
        script.step(json!({ "expect": { "serving": "1,2" } })).play();
    }
}

#[test]
fn a_notification_that_passes_a_one_way_link_does_not_delay_the_election() {
    let mut script = Script::running(json!({ "tick_ms": 400, "sync_limit": 5 }), FIVE);
    script.stop(&[4]).write(&[1, 2, 3, 5]).press(json!({ "disk-delay": { "server": 4, "ms": 300 } }));
    script.press(json!({ "restart": 4 })).run(150);
    for (from, to, both) in [("1,2", 3, true), ("2", 5, true), ("1", 5, false), ("4", 3, false), ("5", 4, false)] {
        script.press(json!({ "cut": { "from": from, "to": to, "both": both } }));
    }

    script.until(json!({ "state": { "at": 5, "is": "looking" } })).run(1800);
    script.step(json!({ "expect": { "serving": "1,2,4" } })).play();
}

#[test]
fn an_observer_and_a_looking_voter_do_not_keep_answering_each_other() {
    let mut script = with_observer(json!({}));
    script.press(json!({ "cut": { "from": 1, "to": "2,3", "both": true } }));
    script.until(json!({ "state": { "at": 1, "is": "looking" } })).stop(&[4]);
    // The observer has found the leader when the answer of server 1 arrives.
    script.press(json!({ "pause": 1 })).start(&[4]).press(json!({ "resume": 1 }));

    let before = script.count_events();
    let events = script.run(3000).count_events() - before;
    assert!(events < 300, "{events}");
}

#[test]
fn an_emptied_server_with_the_old_member_list_does_not_keep_a_new_member_from_leading() {
    let mut script = Script::running(json!({}), FOUR);
    // Only server 4 gets the last write, so nobody else can lead these three.
    connect(script.stop(&[2]), 4).press(json!({ "cut": { "from": 4, "to": "1,3" } }));
    script.press(ask("create /x")).run(100).stop(&[1, 3, 4]).press(json!("heal-all"));

    script.press(json!({ "damage": { "server": 2, "what": "everything" } })).start_with(&[2], THREE);
    script.start(&[4]).start(&[1, 3]).write(&[1, 3, 4]).play();
}
