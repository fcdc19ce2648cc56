use super::*;
use zebu_core::id::ServerId;
use zebu_core::sim::WorldSpec;
use zebu_core::sim::command::Command;
use zebu_core::sim::fault::Fault;
use zebu_core::time::Instant;

fn run() -> SavedRun {
    let kill = (5, Command::Kill { server: ServerId(1) }.into());
    let commands = vec![kill.clone(), (40, Command::Fault(Fault::StopRandom).into()), (41, RunAction::EndFault(0))];
    let anchors = [(5, Anchor::new(Instant(70), std::iter::empty()))].into_iter().collect();
    SavedRun {
        setup: Setup::new(WorldSpec { seed: 77, servers: 3, ..WorldSpec::default() }),
        script: Script::Free,
        branches: vec![
            BranchLog { from: None, commands: vec![kill], anchors, end: 90 },
            BranchLog { from: Some((0, 40)), commands, end: 60, ..BranchLog::default() },
        ],
        current: 1,
        moment: 50,
        digest: Some(0xfeed_0123_4567_89ab),
        has_earlier_rules: false,
        bookmarks: vec![Bookmark { name: "数据 here".into(), line: 1, moment: 44 }],
        places: Places { geometry: Geometry::Row, moved: vec![(ServerId(2), 0, 1000), (ServerId(3), 125, 480)] },
    }
}

#[test]
fn a_run_that_is_too_long_with_its_anchors_keeps_its_link() {
    let mut run = run();
    let anchor = |moment| (moment, Anchor::new(Instant(moment * 1_000_000), std::iter::empty()));
    let commands = (0..1900).map(|moment| (moment, Command::HealAll.into())).collect();
    run.branches[0] = BranchLog { from: None, commands, anchors: (0..1900).map(anchor).collect(), end: 1900 };

    assert_eq!(SavedRun::from_file(&run.to_file().to_string()).as_ref(), Ok(&run));
    assert_eq!(SavedRun::from_link(&run.to_link()).unwrap().branches[0].commands, run.branches[0].commands);
    for wrong in ["", "{}", "[1]", r#"{"format":"zebu-run"}"#, r#"{"format":"other","run":{}}"#, "{"] {
        assert!(SavedRun::from_file(wrong).is_err(), "{wrong}");
    }
}

#[test]
fn a_run_survives_its_link_and_its_file() {
    let link = run().to_link();
    assert!(link.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-' || b == b'_'), "{link}");
    assert!(link.len() < 600, "{} characters", link.len());
    assert_eq!(SavedRun::from_link(&link), Ok(run()));
    assert_eq!(SavedRun::from_json(&run().to_json()), Ok(run()));
}

#[test]
fn errors_in_a_link_name_the_wrong_part() {
    let changed = |key: &str, value: serde_json::Value| {
        let mut json = run().to_json();
        json[key] = value;
        SavedRun::from_json(&json)
    };
    let json = |text: &str| serde_json::from_str::<serde_json::Value>(text).unwrap();
    let version = RunError::Version { theirs: "7".into(), scenario: None, seed: Some(77) };
    assert_eq!(changed("v", 7.into()), Err(version));
    for (key, value) in [
        ("b", json("2")),
        ("m", json("61")),
        ("d", json("\"xyz\"")),
        ("l", json("[]")),
        ("l", json(r#"[{"e":9,"c":[[10,"heal-all"]]}]"#)),
        ("l", json(r#"[{"e":9,"c":[[1,"explode"]]}]"#)),
        ("l", json(r#"[{"e":99999999}]"#)),
        ("l", json(r#"[{"e":9,"f":[5,1]}]"#)),
        ("w", json(r#"{"servers":1000000}"#)),
        ("w", json(r#"{"servers":0}"#)),
        ("w", json(r#"{"tick_ms":0}"#)),
        ("w", json(r#"{"latency":{"min_us":5,"max_us":4}}"#)),
        ("k", json(r#"[["x",9,1]]"#)),
        ("g", json(r#""spiral""#)),
        ("p", json("[[2,1001,5]]")),
        ("p", json("[[2,-70000,5]]")),
        ("p", json("[[2,1e300,5]]")),
        ("p", json("[[9,1,1]]")),
        ("p", json("[[2,1,1],[2,5,5]]")),
        ("z", json("1")),
    ] {
        assert!(changed(key, value.clone()).is_err(), "{key} {value}");
    }
    for text in ["", "!", "A", "AAAA", "e30", &"A".repeat(100_000), &run().to_link()[..40]] {
        assert!(SavedRun::from_link(text).is_err(), "{}", text.chars().take(20).collect::<String>());
    }
    // Every single character of a link can be damaged without harm.
    let link = run().to_link();
    for at in 0..link.len() {
        let mut bytes = link.clone().into_bytes();
        bytes[at] = if bytes[at] == b'A' { b'B' } else { b'A' };
        let _ = SavedRun::from_link(&String::from_utf8(bytes).unwrap());
    }
}
