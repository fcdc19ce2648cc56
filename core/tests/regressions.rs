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

fn hold_to(kind: &str, to: u8) -> Value {
    json!({ "trouble": { "next-message": { "which": { "kind": kind, "to": to }, "act": "hold" } } })
}

fn wipe(server: u8) -> Value {
    json!({ "damage": { "server": server, "what": "everything" } })
}

fn release(which: Value) -> Value {
    json!({ "trouble": { "message": { "which": which, "act": "release" } } })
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
fn a_voter_that_lacks_the_open_change_and_fails_again_and_again_is_shown_it() {
    // Server 1 takes the first vote of server 2 for the result, in each round. That depends on the latencies.
    for seed in 1..=20 {
        let mut script = Script::new(json!({ "reconfig": true, "settles_early": true, "seed": seed }));
        script.start_with(&[1, 2], &[1, 2]).operate(&[3], json!({ "configure": { "voters": THREE } }));
        script.operate(&[4], json!({ "configure": { "voters": [1, 2, 4] } })).start(&[3, 4]);

        let change = json!({ "kind": "PROPOSAL", "to": 1, "with": "config" });
        script.press(json!({ "trouble": { "next-message": { "which": change, "act": "hold" } } }));
        script.operate(&[2], json!({ "reconfig": { "voters": FOUR } }));
        script.until(json!({ "members": { "at": "2,3", "voters": [1, 2], "proposed": FOUR } })).run(100);

        script.stop(FOUR).start(&[1]).start(&[2, 3, 4]).write(FOUR).play();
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
    script.press(ask("create /x")).run(100).stop(&[1]).press(wipe(1));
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
    script.expect(json!({ "serving": "1,2,4" })).play();
}

#[test]
fn a_quorum_connection_that_silently_loses_an_answer_does_not_cost_init_limit() {
    for kind in ["ACKEPOCH", "ACK"] {
        let mut script = Script::running(json!({ "init_limit": 300 }), THREE);
        script.stop(THREE).press(hold_next(kind, 1)).start(&[1, 2]).run(4000);
        script.expect(json!({ "serving": "1,2" })).play();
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
    script.expect(json!({ "serving": "1,2,4" })).play();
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

#[test]
fn a_server_that_has_looked_for_long_asks_for_the_leader_again_soon() {
    let mut script = Script::running(json!({ "max_notification_ms": 60_000, "session_ms": 10_000 }), THREE);
    // The leader's only answer is lost with its connection, and a follower's word is not enough.
    script.stop(&[1]).press(json!({ "cut": { "from": 3, "to": 1 } })).start(&[1]).run(30_000);
    script.press(json!("heal-all")).run(2500).expect(json!({ "serving": 1 })).play();
}

#[test]
fn a_voter_without_a_candidate_joins_the_lower_round_of_the_others() {
    let mut script = Script::running(json!({}), THREE);
    script.write(THREE).stop(&[1]).press(json!({ "damage": { "server": 1, "what": "middle-of-log" } }));
    // It loses its leader before it is repaired, and begins a second round.
    script.press(hold_next("LEADERINFO", 3)).press(json!({ "restart": 1 })).run(500).stop(&[2, 3]).run(1000);
    script.start(&[2]).write(&[1, 2]).play();
    // Between two of Zebu's servers, rules 9 and 10 would end the stall too.
    script.play_with_apache(&[2]);
}

#[test]
fn a_future_voter_that_missed_the_open_change_joins_the_lower_round_of_the_others() {
    for mut script in with_future_voter() {
        script
            .press(json!({ "pause": 1 }))
            .press(hold_to("PROPOSAL", 4))
            .operate(&[3], json!({ "reconfig": { "voters": FOUR } }));
        script.until(json!({ "members": { "at": "2,3", "voters": THREE, "proposed": FOUR } })).run(100);
        script.stop(THREE).step(json!({ "give": { "reset": { "a": 3, "b": 4 } } })).run(1000).start(&[2, 3]);
        script.until(json!({ "members": { "at": "2,3,4", "voters": FOUR } })).write(&[2, 3, 4]).play();
    }
}

#[test]
fn a_change_that_needs_a_server_without_the_history_is_refused() {
    let mut script = Script::running(json!({ "reconfig": true }), THREE);
    script.stop(&[1]).operate(&[4], json!({ "configure": { "voters": FOUR } }));
    script.press(hold_to("NEWLEADER", 4)).press(json!({ "restart": 4 })).run(600);
    script.operate(&[3], json!({ "reconfig": { "voters": FOUR } })).run(100);
    script.stop(&[4]).write(&[2, 3]).play();
}

/// Server 4 has logged the change that adds it, and its ACK is needed but has not arrived.
fn with_open_change() -> Script {
    let mut script = Script::running(json!({ "reconfig": true }), THREE);
    script.start_with(&[4], FOUR).write(FOUR).stop(&[1]).press(hold_next("ACK", 4));
    script.operate(&[3], json!({ "reconfig": { "voters": FOUR } }));
    script.until(json!({ "members": { "at": "2,3,4", "voters": THREE, "proposed": FOUR } })).run(100);
    script
}

#[test]
fn a_proposed_member_counts_its_own_vote() {
    let mut script = with_open_change();
    // It can't learn the result from the others.
    script.stop(&[2, 3, 4]).press(json!({ "restart": "2,3,4" })).run(120).press(json!({ "pause": "2,3" })).run(300);
    script.expect(json!({ "not": { "state": { "at": 4, "is": "looking" } } }));
    script.press(json!({ "resume": "2,3" })).write(&[2, 3, 4]).play();
}

#[test]
fn a_proposed_member_joins_the_leader_of_the_current_members_at_once() {
    let mut script = with_open_change();
    script
        .stop(&[4])
        .press(json!({ "restart": 4 }))
        .run(150)
        .expect(json!({ "state": { "at": 4, "is": "following" } }));
    script.write(&[2, 3, 4]).expect(json!({ "leader": { "epoch": 1 } })).play();
}

#[test]
fn a_read_between_two_writes_of_its_client_does_not_see_the_second() {
    let mut script = Script::running(json!({}), &[1]);
    // While the disk is busy, both writes would wait for the same sync.
    connect(&mut script, 1).press(json!({ "disk-delay": { "server": 1, "ms": 200 } }));
    script.press(ask("create /x 0")).run(50).press(ask("set /x 1")).press(ask("get /x")).press(ask("set /x 2"));
    script.until(json!({ "answered": { "client": "A" } })).play();
}

#[test]
fn a_read_that_follows_a_commit_comes_after_the_events_of_the_same_step() {
    let mut script = Script::running(json!({}), &[1]);
    connect(&mut script, 1).press(json!({ "connect": { "client": "B", "server": 1 } }));
    script.press(ask("create /x 0")).press(ask("get -w /x")).run(300);

    // One sync commits the write of A, for which its read waits, and that of B.
    script.press(json!({ "disk-delay": { "server": 1, "ms": 200 } })).press(ask("create /a")).run(50);
    script
        .press(ask("create /b"))
        .press(ask("get /x"))
        .run(50)
        .press(json!({ "ask": { "client": "B", "line": "set /x 1" } }));
    script.until(json!({ "events": { "client": "A", "count": 1 } })).run(100).play();
}

#[test]
fn a_write_on_a_former_connection_does_not_follow_later_ones() {
    let mut script = Script::running(json!({}), THREE);
    let (old, late) = (json!({ "client": "A", "with": "/old" }), json!({ "delay": { "millis": 600 } }));
    connect(&mut script, 1).press(json!({ "trouble": { "next-message": { "which": old, "act": late } } }));
    script.press(ask("create /old")).run(50);

    // The client leaves and comes back. The old write arrives while the leader is asked about the session.
    let via = |server, line| json!({ "ask": { "client": "A", "line": line, "via": server } });
    script.press(via(2, "create /new")).until(json!({ "exists": { "at": "up", "path": "/new" } })).run(100);
    script.press(json!({ "delay": { "from": 3, "to": 1, "ms": 500 } })).press(via(1, "get /new"));
    script.run(2000).expect(json!({ "absent": { "at": "up", "path": "/old" } })).play();
}

#[test]
fn a_server_may_lead_with_a_snapshot_of_uncommitted_history() {
    let mut script = Script::running(json!({ "commit_log_count": 1, "snap_count": 2 }), THREE);
    connect(script.stop(&[1]).write(&[2, 3]).write(&[2, 3]), 3).press(json!({ "cut": { "from": 3, "to": 2 } }));
    script.press(ask("create /x")).run(100).stop(&[2, 3]).press(json!("heal-all"));

    // Server 3 sends its tree with `/x`, and stops before it is established.
    script.press(hold_next("ACK", 1)).press(json!({ "restart": "1,3" }));
    script.until(json!({ "synced-by": { "at": 1, "kind": "SNAP" } })).run(100).stop(&[1, 3]);
    script.start(&[1, 2]).write(&[1, 2]).expect(json!({ "exists": { "at": "1,2", "path": "/x" } })).play();
}

#[test]
fn a_learner_may_truncate_what_its_leader_commits_in_the_meantime() {
    let mut script = Script::running(json!({}), FIVE);
    connect(script.stop(&[2]), 5)
        .press(hold_next("ACK", 3))
        .press(hold_next("ACK", 4))
        .press(ask("create /x"))
        .run(100);

    // Server 1 comes back with the open proposal, which is committed while TRUNC is on its way.
    script.press(hold_next("TRUNC", 5)).stop(&[1]).press(json!({ "restart": 1 })).run(500);
    script.press(release(json!({ "kind": "ACK" }))).run(50).press(release(json!({ "kind": "TRUNC" })));
    script.until(json!({ "synced-by": { "at": 1, "kind": "TRUNC" } })).write(&[1, 3, 4, 5]).play();
}

#[test]
fn a_vote_from_before_a_truncation_does_no_harm() {
    let mut script = Script::running(json!({}), FIVE);
    connect(&mut script, 5).press(json!({ "cut": { "from": 5, "to": "1,2,3,4" } }));
    script.press(ask("create /x")).run(100).stop(FIVE).press(json!("heal-all"));

    // Server 1 remembers the vote for the longer log. Server 5 truncates it, but doesn't enter the new epoch.
    script
        .start(&[1, 5])
        .press(json!({ "pause": 1 }))
        .stop(&[5])
        .start(&[2, 3, 4])
        .until(json!({ "serving": "2,3,4" }));
    script.press(hold_to("NEWLEADER", 5)).press(json!({ "restart": 5 }));
    script.until(json!({ "synced-by": { "at": 5, "kind": "TRUNC" } })).run(100).stop(&[2, 3, 4, 5]);

    script.step(json!({ "give": { "reset": { "a": 1, "b": 2 } } })).press(json!({ "resume": 1 })).run(100).start(&[5]);
    script.start(&[2, 3, 4]).write(FIVE).expect(json!({ "absent": { "at": "all", "path": "/x" } })).play();
}

#[test]
fn a_server_repeats_its_vote_however_often_it_hears_another() {
    let mut script = Script::running(json!({}), FIVE);
    // With its fast clock, server 1 repeats its vote more often than server 5.
    script.stop(FIVE).press(json!({ "trouble": { "clock-rate": { "server": 1, "percent": 800 } } }));
    script.start(&[1, 5]).run(5000).press(json!({ "delay": { "from": 5, "to": 1, "ms": 20_000 } }));

    // Only a vote that was sent is in flight. With contacts, an inquiry would ask for it and hide the error.
    let sent =
        json!({ "trouble": { "message": { "which": { "kind": "VOTE", "from": 5, "to": 1 }, "act": "duplicate" } } });
    script.run(2200).press(sent).play_with_apache(&[1]);
}

#[test]
fn servers_that_all_need_longer_than_sync_limit_for_an_epoch_elect_a_leader() {
    for init_limit in [4, 10, 300] {
        let mut script = Script::running(json!({ "tick_ms": 1000, "sync_limit": 2, "init_limit": init_limit }), THREE);
        script.stop(THREE).press(json!({ "disk-delay": { "server": "1,2,3", "ms": 3500 } })).start(THREE);
        script.until(json!({ "serving": "1,2,3" })).play();
    }
}

#[test]
fn one_of_two_voters_gets_its_data_back_from_the_other() {
    for (emptied, reconfig) in [(1, false), (2, false), (1, true), (2, true)] {
        let mut script = Script::running(json!({ "reconfig": reconfig }), &[1, 2]);
        script.stop(&[emptied]).press(wipe(emptied)).start(&[emptied]).write(&[1, 2]);
        script.stop(&[1, 2]).press(wipe(emptied)).start(&[1, 2]).write(&[1, 2]).play();
    }
}

#[test]
fn an_emptied_voter_does_not_elect_the_other_of_two_during_a_growth() {
    let mut script = Script::running(json!({}), &[1, 2]);
    script.start_with(&[3], THREE).stop(&[2]).start_with(&[2], THREE).write(THREE);
    script.stop(&[1]).write(&[2, 3]).stop(&[2, 3]).press(wipe(2));
    script.start_with(&[1, 2], &[1, 2]).run(20_000).expect(json!({ "not": { "serving": 1 } })).play();
}

#[test]
fn an_emptied_voter_does_not_elect_the_other_of_two_if_the_data_is_from_three() {
    for has_lineage in [true, false] {
        let mut script = Script::running(json!({}), THREE);
        script.stop(&[1]).write(&[2, 3]).stop(&[2, 3]).press(wipe(2));
        if !has_lineage {
            script.operate(&[1], json!("delete-lineage"));
        }

        script.start_with(&[1, 2], &[1, 2]).run(20_000).expect(json!({ "not": { "serving": 1 } }));
        script.stop(&[1, 2]).start_with(THREE, THREE).write(THREE).play();
    }
}

#[test]
fn an_emptied_voter_does_not_elect_the_other_of_two_after_a_third_has_joined() {
    for misses_commit in [false, true] {
        let mut script = Script::running(json!({ "reconfig": true }), &[1, 2]);
        script.start_with(&[3], THREE).write(THREE);
        if misses_commit {
            script.press(hold_to("COMMITANDACTIVATE", 1));
        }
        script.operate(&[2], json!({ "reconfig": { "voters": THREE } })).run(300);
        let known = if misses_commit {
            json!({ "at": 1, "voters": [1, 2], "proposed": THREE })
        } else {
            json!({ "at": 1, "voters": THREE })
        };
        script.expect(json!({ "members": known })).stop(&[1]).write(&[2, 3]).stop(&[2, 3]);

        script.press(wipe(2)).start_with(&[2], &[1, 2]).start(&[1]).run(20_000);
        script.expect(json!({ "not": { "serving": 1 } })).start(&[3]).write(THREE).play();
    }
}

#[test]
fn a_leader_with_a_hung_disk_stands_down_for_a_quorum_that_it_does_not_reach() {
    let mut script = Script::running(json!({ "init_limit": 300 }), THREE);
    script.press(json!({ "cut": { "from": 1, "to": 3, "both": true } }));
    script.until(json!({ "state": { "at": 1, "is": "looking" } }));
    connect(&mut script, 3).press(json!({ "disk-delay": { "server": 3, "ms": 600_000 } })).press(ask("create /x"));

    script.run(100).expect(json!({ "all": [{ "waiting": "A" }, { "leader": { "server": 3 } }] }));
    script.write(&[1, 2]).play();
}

#[test]
fn no_change_of_the_members_makes_a_leader_with_a_hung_disk_necessary() {
    let changes = [
        json!({ "voters": [2, 3] }),
        json!({ "voters": [3] }),
        json!({ "voters": [2, 3], "observers": [1] }),
        json!({ "voters": [1, 2] }),
    ];

    for change in changes {
        for follower_returns in [false, true] {
            let mut script = Script::running(json!({ "reconfig": true }), THREE);
            connect(&mut script, 3).press(json!({ "disk-delay": { "server": 3, "ms": 600_000 } }));
            script.operate(&[3], json!({ "reconfig": change })).run(50).press(ask("create /x"));

            if follower_returns {
                script.press(json!({ "kill": 2 })).press(json!({ "restart": 2 }));
            }
            script.until(json!({ "leader": { "server": "1,2" } })).write(&[1, 2]).play();
        }
    }
}

#[test]
fn a_server_stops_voting_for_one_that_only_it_reaches() {
    // Server 4 has the next best vote itself, and has to show it.
    for (neighbour, others, disk_ms) in [(2, "3,4", 0), (4, "2,3", 600_000)] {
        let mut script = Script::running(json!({ "init_limit": 300 }), FIVE);
        script.stop(FIVE).press(json!({ "cut": { "from": 5, "to": others, "both": true } }));
        script.press(json!({ "disk-delay": { "server": 5, "ms": disk_ms } })).start(&[neighbour, 5]);

        script.expect(json!({ "state": { "at": neighbour, "is": "looking" } })).press(json!({ "restart": others }));
        script.write(&[2, 3, 4]).expect(json!({ "leader": { "server": "2,3,4" } })).play();
    }
}

#[test]
fn two_candidates_that_can_not_reach_each_other_do_not_split_their_voters_for_ever() {
    // The better one appears at each stage of the other's election.
    for delay in (0..500).step_by(25) {
        let mut script = Script::running(json!({ "init_limit": 300 }), FOUR);
        script.stop(FOUR).press(json!({ "cut": { "from": 3, "to": 4, "both": true } }));
        script.press(json!({ "restart": "1,2,3" })).run(delay).start(&[4]).run(4000);
        script.expect(json!({ "serving": "1,2" })).write(&[1, 2]).play();
    }
}

#[test]
fn a_disk_that_was_slow_and_then_hangs_does_not_cost_init_limit() {
    let state = |is: &str| json!({ "state": { "at": 3, "is": is } });
    let delay = |ms: u32| json!({ "disk-delay": { "server": 3, "ms": ms } });
    let mut script = Script::running(json!({ "tick_ms": 1000, "sync_limit": 2, "init_limit": 300 }), THREE);
    script.stop(THREE).press(delay(3000)).start(&[2, 3]).until(state("leading")).until(state("looking"));

    script.stop(&[2]).run(3000).press(delay(600_000)).start(&[2]).until(state("leading"));
    script.start(&[1]).write(&[1, 2]).play();
}

#[test]
fn a_silent_leader_and_a_successor_with_a_hung_disk_each_cost_sync_limit() {
    let mut script = Script::running(json!({ "tick_ms": 2000, "sync_limit": 5, "init_limit": 300 }), FIVE);
    script.stop(FIVE).press(json!({ "restart": "1,2,3,4,5" })).until(json!({ "serving": "1,2,3,4,5" }));
    script.press(json!({ "disk-delay": { "server": 4, "ms": 600_000 } }));
    script.press(json!({ "cut": { "from": 5, "to": "1,2,3,4", "both": true } }));

    script.run(14_000).expect(json!({ "state": { "at": 4, "is": "leading" } }));
    script.run(10_000).expect(json!({ "serving": "1,2,3" })).play();
}

#[test]
fn one_server_with_reconfiguration_grows_to_three_by_its_files() {
    let mut script = Script::running(json!({ "reconfig": true }), &[1]);
    script.stop(&[1]).start_with(&[1], THREE).start_with(&[2, 3], THREE).write(THREE).play();
}

#[test]
fn a_former_member_with_reconfiguration_grows_again_by_its_files() {
    for (is_by_files, restarts) in [(true, false), (true, true), (false, false), (false, true)] {
        let mut script = Script::running(json!({ "reconfig": true }), THREE);
        if is_by_files {
            script.stop(THREE).start_with(&[3], &[3]);
        } else {
            script.operate(&[3], json!({ "reconfig": { "voters": [3] } }));
            script.until(json!({ "members": { "at": 3, "voters": [3] } })).stop(&[1, 2]);
        }
        if restarts {
            script.stop(&[3]).start(&[3]);
        }

        script.write(&[3]).stop(&[3]).press(wipe(1)).press(wipe(2));
        script.start_with(&[3], THREE).start_with(&[1, 2], THREE).write(THREE).play();
    }
}

#[test]
fn a_server_that_was_joined_within_its_epoch_is_not_the_only_copy() {
    let mut script = Script::running(json!({ "reconfig": true }), &[1]);
    script.start_with(&[2], &[1, 2]).start_with(&[3], &[1, 3]).write(THREE);
    script.operate(&[1], json!({ "reconfig": { "voters": THREE } }));
    script.until(json!({ "members": { "at": "up", "voters": THREE } })).stop(&[1]).write(&[2, 3]).stop(&[2, 3]);

    script.press(wipe(2)).start(&[1, 2]).run(20_000).expect(json!({ "not": { "serving": 1 } }));
    script.start(&[3]).write(THREE).play();
}

#[test]
fn an_open_proposal_does_not_keep_one_of_two_voters_from_following_the_others_old_file() {
    let mut script = Script::running(json!({ "reconfig": true }), &[1, 2]);
    connect(&mut script, 2).stop(&[1]).press(ask("create /x")).run(100);
    script.start_with(&[1], &[1]).write(&[1, 2]).play();
}

#[test]
fn files_that_are_generated_after_two_removals_do_not_bring_back_a_removed_server() {
    let mut script = Script::running(json!({ "reconfig": true }), FIVE);
    for (voters, removed) in [(FOUR, 5), (THREE, 4)] {
        script.operate(&[1], json!({ "reconfig": { "voters": voters } }));
        script.until(json!({ "members": { "at": "1,2,3", "voters": voters } })).stop(&[removed]).write(voters);
    }
    script.stop(THREE).start_with(&[1, 2], THREE).write(&[1, 2]).start_with(&[3], THREE).write(THREE).play();
}

#[test]
fn two_of_four_voters_get_the_newest_data_of_the_other_two() {
    for (behind, others) in [(1, [2, 3, 4]), (2, [1, 3, 4])] {
        let mut script = Script::running(json!({}), FOUR);
        script.stop(&[behind]).write(&others).stop(&others).press(wipe(3)).press(wipe(4));
        script.start(&[behind, 3, 4]).run(10_000).expect(json!({ "not": { "serving": behind } }));
        script.start(&others[..1]).write(FOUR).play();
    }
}

#[test]
fn two_voters_become_four_in_one_step() {
    let mut script = Script::running(json!({}), &[1, 2]);
    script.stop(&[1, 2]).start_with(FOUR, FOUR).write(FOUR).play();
}

#[test]
fn a_new_server_drops_a_proposal_that_the_only_voter_has_lost_in_a_crash() {
    for reconfig in [false, true] {
        let mut script = Script::running(json!({ "reconfig": reconfig, "power_loss_ppm": 1_000_000 }), &[1]);
        connect(script.start_with(&[2], &[1, 2]).write(&[1, 2]), 1);
        script.press(json!({ "disk-delay": { "server": 1, "ms": 5000 } })).press(ask("create /a")).run(100);
        script.press(ask("create /x")).run(100).stop(&[1]).press(json!({ "disk-delay": { "server": 1, "ms": 0 } }));

        script.start(&[1]).run(3000).write(&[1, 2]).expect(json!({ "absent": { "at": "1,2", "path": "/x" } })).play();
    }
}

#[test]
fn an_emptied_voter_does_not_elect_the_other_of_two_if_an_observer_has_more() {
    let two_and_observer = json!({ "configure": { "voters": [1, 2], "observers": [3] } });
    let mut script = Script::new(json!({}));
    script.operate(THREE, two_and_observer.clone()).start(THREE).write(THREE);
    script.stop(&[2, 3]).press(wipe(2)).start(&[2]).write(&[1, 2]).start(&[3]).write(THREE);

    script.stop(THREE).start_with(&[2, 3], THREE).write(&[2, 3]).run(6000).stop(&[2, 3]).press(wipe(2));
    script.operate(THREE, two_and_observer).start(&[1, 2]).start(&[3]).run(20_000);
    script.expect(json!({ "not": { "serving": 1 } })).play();
}

#[test]
fn two_of_four_voters_get_their_data_back_after_a_growth_by_restarts() {
    for order in [[4, 3, 2, 1], [4, 1, 2, 3]] {
        let mut script = Script::running(json!({}), THREE);
        script.start_with(&order[..1], FOUR).write(FOUR);
        for server in &order[1..] {
            script.stop(&[*server]).start_with(&[*server], FOUR).write(FOUR);
        }
        script.stop(&[1, 2]).press(wipe(1)).press(wipe(2)).start(&[1, 2]).write(FOUR).play();
    }
}

#[test]
fn a_server_that_has_always_had_too_short_a_list_is_not_elected_by_an_emptied_voter() {
    let mut script = Script::new(json!({}));
    script.start_with(&[2, 3], THREE).start_with(&[1], &[1, 2]).write(THREE).run(6000);
    script.stop(&[1]).write(&[2, 3]).stop(&[2, 3]).press(wipe(2));
    script.start_with(&[1, 2], &[1, 2]).run(20_000).expect(json!({ "not": { "serving": 1 } })).play();
}

#[test]
fn an_empty_fourth_voter_takes_the_place_of_a_dead_one() {
    for first_voters in [THREE, FOUR] {
        let mut script = Script::running(json!({}), first_voters);
        script.stop(first_voters).press(wipe(4)).start_with(&[1, 2, 4], FOUR).write(&[1, 2, 4]);
        script.start_with(&[3], FOUR).write(FOUR).play();
    }
}

#[test]
fn one_of_two_voters_returns_with_an_open_proposal_after_the_other_has_run_alone() {
    let mut script = Script::running(json!({}), &[1, 2]);
    connect(&mut script, 2).stop(&[1]).press(ask("create /x")).run(100).stop(&[2]);
    script.start_with(&[1], &[1]).write(&[1]).stop(&[1]).start_with(&[1, 2], &[1, 2]);
    script.write(&[1, 2]).expect(json!({ "absent": { "at": "1,2", "path": "/x" } })).play();
}

#[test]
fn an_emptied_voter_does_not_elect_the_other_of_two_if_that_has_heard_of_a_third() {
    let mut script = Script::running(json!({}), &[1, 2]);
    script.stop(&[1, 2]).start_with(&[1, 2, 3], THREE).write(THREE).stop(THREE);
    script.start_with(&[1, 2], &[1, 2]).write(&[1, 2]).stop(&[1, 2]);
    script.start_with(&[2, 3], THREE).write(&[2, 3]).stop(&[2]).press(wipe(2));

    script.start(&[1]).run(6000).stop(&[3]).start_with(&[2], &[1, 2]).run(20_000);
    script.expect(json!({ "not": { "serving": 1 } })).play();
}

#[test]
fn a_new_voter_replaces_one_of_two_but_not_two_of_three() {
    let mut script = Script::running(json!({}), &[1, 2]);
    script.stop(&[1, 2]).start_with(&[2, 4], &[2, 4]).write(&[2, 4]).play();

    let mut script = Script::running(json!({}), THREE);
    script.stop(&[2]).write(&[1, 3]).stop(&[1, 3]).start_with(&[2, 4], &[2, 4]).run(20_000);
    script.expect(json!({ "not": { "serving": 2 } })).play();
}

/// The step in which a sync fails may also be the one in which a report of the position is due. That only holds for a
/// few milliseconds, so this tries many moments.
#[test]
fn a_server_that_has_exited_after_a_failed_sync_joins_again() {
    for pause_ms in (0..350).step_by(5) {
        let mut script = Script::new(json!({}));
        script.start_with(THREE, THREE).write(THREE);
        connect(&mut script, 3).run(pause_ms).press(ask("create /before")).run(100);

        script.press(json!({ "trouble": { "disk-full": { "server": 1, "full": true } } }));
        script.press(ask("create /x")).run(1000).expect(json!({ "not": { "serving": 1 } }));
        script.press(json!({ "trouble": { "disk-full": { "server": 1, "full": false } } }));
        script.start(&[1]).write(THREE).play();
    }
}
