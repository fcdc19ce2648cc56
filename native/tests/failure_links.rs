//! `zebu sim` and `zebu scenario` tell how to open a failure in the lab.

use base64ct::{Base64UrlUnpadded, Encoding};
use serde_json::{Value, json};
use std::process::Command;

fn run_in_link(text: &str) -> Value {
    let (_, rest) = text.split_once("start `zebu lab` and open:\n  http://127.0.0.1:8080/#/r/").expect(text);
    let json = Base64UrlUnpadded::decode_vec(rest.lines().next().expect("a link")).expect("base64");
    serde_json::from_slice(&json).expect("JSON")
}

#[test]
fn the_link_of_a_seed_holds_only_the_given_options() {
    let args = "sim --seed 7 --servers 3 --break ack-before-sync --failures power-cut".split(' ');
    let output = Command::new(env!("CARGO_BIN_EXE_zebu")).args(args).output().unwrap();
    let run = run_in_link(&String::from_utf8_lossy(&output.stdout));
    let sweep = json!({ "fixed_size": true, "varied": true, "may_keep_clients": true, "failures": 1 });
    assert_eq!(run["w"], json!({ "seed": 7, "servers": 3, "broken": "ack-before-sync", "sweep": sweep }));
}

#[test]
fn a_short_scenario_gets_a_link_and_a_long_one_a_file() {
    let dir = tempfile::tempdir().unwrap();
    let fail = |title: &str, temporary: &str| {
        let steps = json!([{ "do": { "expect": { "leader": { "epoch": 7 } } } }]);
        let scenario = json!({ "name": "hope", "title": { "en": title, "zh": "" }, "world": {}, "steps": steps });
        let file = dir.path().join("hope.json");
        std::fs::write(&file, scenario.to_string()).unwrap();
        let mut zebu = Command::new(env!("CARGO_BIN_EXE_zebu"));
        let output =
            zebu.args(["scenario", "run"]).arg(file).env("TMPDIR", dir.path().join(temporary)).output().unwrap();
        assert_eq!(output.status.code(), Some(1));
        String::from_utf8(output.stderr).unwrap()
    };
    assert_eq!(run_in_link(&fail("short", ""))["f"]["name"], "hope");
    let long = "long ".repeat(400);
    let text = fail(&long, "");
    let (_, file) = text.trim_end().split_once("\n  zebu lab ").unwrap();
    let saved: Value = serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap();
    assert_eq!((&saved["format"], &saved["run"]["f"]["title"]["en"]), (&json!("zebu-run"), &json!(long)));
    let text = fail(&long, "missing");
    assert!(text.contains("does not hold") && text.contains("set TMPDIR"), "{text}");
}
