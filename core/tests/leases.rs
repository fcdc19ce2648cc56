//! A lease ends before its session can expire, whenever and however its holder is cut off.

use crate::script::Script;
use serde_json::{Value, json};
use std::time::Duration;
use zebu_client::recipe::lease::Lease;
use zebu_core::time::Instant;

fn ask(line: &str) -> Value {
    json!({ "ask": { "client": "A", "line": line } })
}

/// The holder is at a follower, which is cut off too. So the leader never learns of its last heartbeats.
#[test]
fn a_session_outlasts_its_lease() {
    for (tick_ms, session_ms) in [(2000, 30_000), (2000, 4000), (500, 10_000), (8000, 30_000)] {
        let lease = Lease::new(Instant(0), Duration::from_millis(session_ms));
        let [interval_ms, length_ms] = [lease.renew_at(), lease.kill_at()].map(|at| at.millis() as u32);

        for offset_ms in (0..tick_ms).step_by(tick_ms as usize / 8) {
            let mut script = Script::running(json!({ "tick_ms": tick_ms, "session_ms": session_ms }), &[1, 2, 3]);
            script.step(json!({ "remember": { "name": "near", "server": "follower:1" } }));
            script.step(json!({ "remember": { "name": "far", "server": "leader" } }));
            script.press(json!({ "connect": { "client": "A", "server": "$near" } })).until(json!({ "connected": "A" }));
            script.press(ask("create -e /lock")).run(100 + offset_ms);
            for _ in 0..5 {
                script.run(interval_ms).press(ask("sync /"));
            }

            // That is enough for the answer.
            let answered_ms = 100;
            script.run(answered_ms).press(json!({ "client": { "cut": "A" } }));
            script.press(json!({ "cut": { "from": "$near", "to": "all", "both": true } }));
            script.run(length_ms - answered_ms).expect(json!({ "exists": { "at": "$far", "path": "/lock" } }));
            script.run(60_000).expect(json!({ "absent": { "at": "$far", "path": "/lock" } })).play();
        }
    }
}
