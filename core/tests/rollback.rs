//! A server that comes back with older data hides no write that its manifest or another server can know of.

use crate::script::{Script, at};
use serde_json::{Value, json};

const THREE: &[u8] = &[1, 2, 3];
const FIVE: &[u8] = &[1, 2, 3, 4, 5];

/// Long enough for the servers to report their positions, and to store their floors and the positions of the others.
const REPORT_MS: u32 = 7000;

/// Long enough for the last session to expire, and for that transaction to join the floor.
const AT_REST_MS: u32 = 2 * REPORT_MS;

/// An ensemble of real servers after one write.
fn running(voters: &[u8]) -> Script {
    let mut script = Script::new(json!({}));
    script.start_with(voters, voters).write(voters);
    script
}

/// Copies the directory of `server`, and lets all voters hear of a later write.
fn copy_and_go_on(script: &mut Script, server: u8, voters: &[u8]) {
    script.stop(&[server]).operate(&[server], json!("copy-directory")).start(&[server]).write(voters).run(REPORT_MS);
}

fn none_serves(servers: &[u8]) -> Value {
    json!({ "all": servers.iter().map(|server| json!({ "not": { "serving": server } })).collect::<Vec<_>>() })
}

#[test]
fn a_rolled_back_member_and_a_stale_one_wait_for_the_third() {
    // Server 3 leads at first, so each of the three has led in some of these.
    for [old, stale, newest] in [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]] {
        let mut script = running(THREE);
        copy_and_go_on(&mut script, old, THREE);
        script.stop(&[stale]).write(&[old, newest]).stop(&[old, newest]).operate(&[old], json!("put-copy-back"));

        script.start(&[old, stale]).run(30_000).expect(none_serves(&[old, stale]));
        script.start(&[newest]).write(THREE);
        // It counts again.
        script.stop(&[newest]).write(&[old, stale]).play();
    }
}

#[test]
fn of_five_voters_a_quorum_without_the_rolled_back_one_is_enough() {
    let mut script = running(FIVE);
    copy_and_go_on(&mut script, 1, FIVE);
    script.stop(&[2, 3]).write(&[1, 4, 5]).stop(&[1, 4, 5]).operate(&[1], json!("put-copy-back"));

    script.start(THREE).run(30_000).expect(none_serves(THREE));
    script.start(&[4]).write(&[1, 2, 3, 4]).play();
}

#[test]
fn a_rolled_back_member_catches_up_beside_a_leader() {
    let mut script = running(THREE);
    copy_and_go_on(&mut script, 1, THREE);
    script.stop(&[1]).operate(&[1], json!("put-copy-back")).start(&[1]).until(json!({ "serving": at(THREE) }));
    script.stop(&[3]).write(&[1, 2]).play();
}

#[test]
fn an_accepted_rollback_needs_no_third_member() {
    let mut script = running(THREE);
    copy_and_go_on(&mut script, 1, THREE);
    script.stop(THREE).operate(&[1], json!("put-copy-back"));

    script.start(&[1, 3]).run(30_000).expect(none_serves(&[1, 3]));
    script.stop(&[1]).operate(&[1], json!("accept")).start(&[1]).write(&[1, 3]).play();
}

#[test]
fn copies_that_were_made_one_after_the_other_serve_the_newest_once_all_run() {
    for [first, second, last] in [[1, 2, 3], [3, 2, 1], [2, 3, 1]] {
        let mut script = running(THREE);
        copy_and_go_on(&mut script, first, THREE);
        copy_and_go_on(&mut script, second, THREE);
        script.stop(THREE).operate(&[first, second], json!("put-copy-back"));

        script.start(&[first, second]).run(10_000).expect(none_serves(&[first, second]));
        script.start(&[last]).write(THREE).play();
    }
}

#[test]
fn a_member_that_has_run_alone_is_not_taken_for_a_rolled_back_one() {
    let mut script = running(THREE);
    script.run(REPORT_MS).stop(THREE);
    script.operate(&[1], json!("standalone")).operate(&[1], json!("accept")).start(&[1]).run(REPORT_MS).stop(&[1]);
    script.start_with(&[1, 2], THREE).write(&[1, 2]).play();
}

#[test]
fn two_restored_members_need_no_third() {
    let mut script = running(THREE);
    script.operate(&[1], json!("backup")).run(REPORT_MS).stop(THREE);
    script.operate(THREE, json!("restore")).start(THREE).write(THREE).run(REPORT_MS).stop(THREE);
    script.operate(THREE, json!("restore")).start(THREE).until(json!({ "serving": at(THREE) })).stop(THREE);
    script.start(&[1, 2]).until(json!({ "serving": "1,2" })).play();
}

#[test]
fn a_member_that_is_behind_its_floor_and_a_stale_one_wait_for_the_third() {
    for change in [json!({ "cut-log": 3 }), json!("put-old-files-back")] {
        let mut script = running(THREE);
        // Server 2 has seen no more of server 1 than the copy has.
        script.stop(&[1, 2]).operate(&[1], json!("copy-directory"));
        script.start(&[1]).write(&[1, 3]).write(&[1, 3]).run(AT_REST_MS).stop(&[1, 3]).operate(&[1], change);

        script.start(&[1, 2]).run(30_000).expect(none_serves(&[1, 2]));
        script.start(&[3]).write(THREE).stop(&[3]).write(&[1, 2]).play();
    }
}

#[test]
fn a_member_that_is_behind_its_floor_votes_once_its_data_is_accepted() {
    let mut script = running(THREE);
    script.write(THREE).run(AT_REST_MS).stop(THREE).operate(&[1], json!({ "cut-log": 1 }));

    script.start(&[1, 2]).run(30_000).expect(none_serves(&[1, 2]));
    script.stop(&[1]).operate(&[1], json!("accept")).start(&[1]).write(&[1, 2]).play();
}

#[test]
fn a_standalone_server_that_is_behind_its_floor_does_not_start() {
    let mut script = Script::new(json!({}));
    script.operate(&[1], json!("standalone")).start(&[1]).write(&[1]);
    script.run(AT_REST_MS).stop(&[1]).operate(&[1], json!({ "cut-log": 1 }));
    script.start(&[1]).run(10_000).expect(none_serves(&[1])).play();
}

#[test]
fn a_member_of_three_goes_on_alone_only_when_the_operator_accepts_that() {
    for alone in [json!("standalone"), json!({ "configure": { "voters": [1] } })] {
        let mut script = running(THREE);
        script.run(REPORT_MS).stop(THREE).operate(&[1], alone).operate(&[1], json!("misconfigured"));
        script.start(&[1]).run(5000).expect(none_serves(&[1]));
        script.operate(&[1], json!("accept")).start(&[1]).write(&[1]).play();
    }
}

#[test]
fn an_only_voter_from_before_the_growth_stops_when_the_others_reach_it() {
    for reconfig in [false, true] {
        let mut script = Script::new(json!({ "reconfig": reconfig }));
        script.start_with(&[1], &[1]).write(&[1]).run(REPORT_MS);
        script.stop(&[1]).operate(&[1], json!("copy-directory"));
        if reconfig {
            script.start(&[1]).operate(&[2, 3], json!({ "configure": { "voters": [1], "observers": [2, 3] } }));
            script.start(&[2, 3]).operate(&[1], json!({ "reconfig": { "voters": THREE } })).run(2000);
        } else {
            script.start_with(THREE, THREE);
        }
        script.write(THREE).run(REPORT_MS).write(THREE).run(REPORT_MS);

        script.stop(&[1]).write(&[2, 3]).operate(&[1], json!("put-copy-back")).start_with(&[1], &[1]);
        script.until(json!({ "serving": 1 }));
        // A real leader calls its absent voters by itself. Here an election does that.
        script.stop(&[2]).start(&[2]).write(&[2, 3]).run(5000);
        script.expect(json!({ "not": { "state": { "at": 1, "is": "leading" } } })).play();
    }
}
