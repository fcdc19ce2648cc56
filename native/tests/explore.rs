//! `zebu explore` as a person starts it, and its reading of `zoo.cfg` against the server's.

use serde_json::{Value, json};
use std::fs;
use std::path::Path;
use std::process::Command;
use zebu_core::explore::{Exploration, Measure, ReportOptions};
use zebu_core::id::ServerId;
use zebu_core::sim::deployment::Preset;
use zebu_server::config_file::ZooCfg;

const SETTINGS: &str = "tickTime=500\ninitLimit=7\nsyncLimit=3\nclientPort=2181\n";
const MEMBERS: &str = "server.0=a:2888:3888\nserver.11=b:2888:3888\nserver.22=[::1]:2888:3888\n";
const QUICK: &str = "--seeds 1 --leader 1 --writes 2";

/// The exit code and the output.
fn explore_in(folder: &Path, args: &str) -> (i32, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_zebu"));
    let output = command.current_dir(folder).arg("explore").args(args.split_whitespace()).output().unwrap();
    (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

fn explore(args: &str) -> (i32, String) {
    explore_in(Path::new("."), args)
}

fn parsed((code, output): (i32, String)) -> Value {
    assert_eq!(code, 0, "{output}");
    serde_json::from_str(&output).expect(&output)
}

#[test]
fn the_rows_and_links_are_those_of_the_labs_report() {
    let (mut deployment, mut options) = (Preset::OneSite.deployment(), ReportOptions::default());
    (options.seeds, deployment.leader, deployment.load.writes_per_second) = (1, Some(ServerId(1)), 2);
    let report = Exploration::new(&deployment, options).unwrap().finish().unwrap();

    let printed = parsed(explore(&format!("one-site {QUICK} --json --survive server,link")));
    let rows = printed["reports"][0]["rows"].as_array().unwrap();
    assert_eq!(rows.len(), report.lines().len());
    for (printed, line) in rows.iter().zip(report.lines()) {
        assert_eq!(printed["failure"], line.to_string());
        assert_eq!(printed["outage_us"]["worst"], line.outcomes().figure(Measure::Outage).worst);
        let hash = printed["link"].as_str().unwrap().trim_start_matches("http://127.0.0.1:8080/");
        assert_eq!(
            zebu_scenario_file::experiment::parse(hash),
            Ok(line.experiment(&deployment, line.outcomes().worst_run()))
        );
    }
}

#[test]
fn the_report_says_for_whom_it_holds_and_how_apache_differs() {
    let marks = |args: &str| {
        let (_, output) = explore(&format!("one-site --seeds 1 --leader 3 {args}"));
        assert!(output.contains("These results are for Zebu's servers."), "{output}");
        let mark = |failure: &str| output.lines().find(|line| line.ends_with(failure)).expect(failure).to_string();
        ["the leader pauses for 8000 ms", "rolling restart, leader last"].map(mark).join("\n") + "\n" + &output
    };
    let lines =
        |text: &str| [0, 1].map(|index| text.lines().nth(index).unwrap().split("| ").nth(1).unwrap()[..4].to_string());

    assert_eq!(lines(&marks("")), ["same", "not "]);
    assert_eq!(lines(&marks("--session-timeout 7s")), ["not ", "not "]);

    let short = marks("--session-timeout 6s");
    assert!(lines(&short)[0] == "diff" && short.contains("One run of 3.9: sessions lost 6"), "{short}");
}

#[test]
fn requirements_decide_the_exit_code() {
    let site = r#"--fault {"power-off":{"site":"A"}}"#;
    let pause = r#"--fault [{"what":{"pause":{"server":1}},"for_ms":4000}]"#;
    for (args, expected, text) in [
        (format!("two-sites {site}"), 0, "site A loses power (no quorum)"),
        (format!("two-sites tie-breaker {site} --survive given"), 1, "PASSED: (2) tie-breaker"),
        (format!("tie-breaker {site} --max-sessions-lost 0"), 1, "sessions lost: "),
        (format!("one-site {pause} --max-outage 6s"), 0, "PASSED"),
        (format!("one-site {pause} --max-outage 3s"), 1, "the limit is 3.0 s\n    http://"),
        ("one-site --survive maintenance".into(), 1, "server 1 is in maintenance, and server 2 crashes: writes stop"),
        ("one-site --survive site".into(), 1, "the only site fails"),
    ] {
        let (code, output) = explore(&format!("{args} {QUICK}"));
        assert!(code == expected && output.contains(text), "{args}: {code}\n{output}");
    }
}

#[test]
fn wrong_input_has_its_own_exit_code() {
    for (args, text) in [
        ("missing.cfg", "the presets are one-site, "),
        ("--max-outage 10", "a time with its unit"),
        ("--sync-time NaNs", "a time with its unit"),
        ("--site east=1,2", "server 3 is in no site"),
        ("--site east=1,2 --site west=2,3", "server 2 is listed twice"),
        ("--site east=1,2,3,4", "there is no server 4"),
        ("--round-trip 80ms", "only one site"),
        ("--round-trip A,Z=80ms", "there is no site Z"),
        ("--seeds 0", "from 1 to"),
        ("--survive given", "aren't tried"),
        (r#"--survive server --fault {"crash":{"server":1}}"#, "aren't tried"),
        (r#"--fault {"crash":{"server":9}}"#, "there is no server 9"),
        ("--print-deployment --survive site", "cannot be used with"),
    ] {
        let (code, output) = explore(&format!("one-site {args}"));
        assert!(code == 2 && output.contains(text), "{args}: {code}\n{output}");
    }
}

#[test]
fn copied_files_and_options_make_a_deployment_that_can_be_read_again() {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| fs::write(folder.path().join(name), text).unwrap();
    let print = |args: &str| explore_in(folder.path(), &format!("{args} --print-deployment"));

    write("zoo.cfg", &format!("{SETTINGS}dynamicConfigFile=/another/machine/zoo.cfg.dynamic.1"));
    assert!(print("zoo.cfg").1.contains("copy it into the folder"));

    write("zoo.cfg.dynamic.1", MEMBERS);
    let deployment = parsed(print(". --site a=0,11 --site b=22 --clients b=7 --round-trip a,b=80ms --sync-time 0.5ms"));
    assert_eq!(deployment["sites"], json!([{ "name": "a", "clients": 4 }, { "name": "b", "clients": 7 }]));
    assert_eq!(deployment["round_trips"][0]["us"], 80_000);
    assert_eq!(deployment["sync_us"], 500);

    for file in [&deployment, &json!({ "deployment": deployment, "steps": [] })] {
        write("saved.json", &format!("\u{feff}{file}"));
        assert_eq!(parsed(print("saved.json")), deployment);
    }
    assert_eq!(parsed(print("saved.json --round-trip 5ms")).get("round_trips"), None);
}

#[test]
fn mistakes_in_a_deployment_file_have_their_place_and_a_remedy() {
    let folder = tempfile::tempdir().unwrap();
    for (text, said) in [
        ("{\n\"sevrers\": []}", "“servers”"),
        ("{\n\"name\": 3}", "Write a text in quotes"),
        ("{\n\"servers\": [{\"host\": \"a\"}]}", "Add the field “id”"),
        ("{\n\"deployment\": {\"sync_us\": \"2ms\"}}", "deployment.sync_us"),
        ("{\n\"servers\": [{\"id\": \"1\"}]}", "Write a whole number"),
        ("{\n\"servers\": [", "ends too early"),
    ] {
        fs::write(folder.path().join("a.json"), text).unwrap();
        let (code, output) = explore_in(folder.path(), "a.json");
        assert!(code == 2 && output.contains("Line 2") && output.contains(said), "{output}");
    }
}

/// A file as editors save it.
fn saved_forms(text: &str) -> [Vec<u8>; 6] {
    [
        text.into(),
        format!("\u{feff}{}\x1a", text.replace('\n', "\r\n")).into(),
        text.replace('\n', " \r\t").replace('=', " = ").into(),
        [b"# Gr\xf6\xdfe\n", text.as_bytes()].concat(),
        format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect(),
        text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
    ]
}

fn assert_both_read_alike(lines: &str, is_valid: bool) {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("zoo.cfg");
    let data_dir = folder.path().display().to_string().replace('\\', "/");
    fs::write(folder.path().join("myid"), "11").unwrap();

    for bytes in saved_forms(&format!("dataDir={data_dir}\n{SETTINGS}{MEMBERS}{lines}\n")) {
        fs::write(&file, &bytes).unwrap();
        match (ZooCfg::load(&file), zebu_scenario_file::import::deployment(&[(file.to_str().unwrap(), &bytes)])) {
            (Ok(server), Ok(lab)) if is_valid => {
                assert_eq!(lab.deployment.validate().unwrap(), server.ensemble, "{lines}");

                let (real, lab) = (server.timeouts, lab.deployment.timeouts);
                assert_eq!(
                    (real.tick_ms, real.init_limit, real.sync_limit),
                    (lab.tick_ms.into(), lab.init_limit, lab.sync_limit)
                );
                assert_eq!((real.min_session_ms as u32, real.max_session_ms as u32), lab.session_limits_ms());
                assert_eq!(real.connect_timeout.as_millis(), u128::from(lab.connect_ms));
            }
            (Err(server), Err(lab)) if !is_valid => {
                let (server, lab) = (server.to_string(), lab.to_string());
                let (place, reason) = lab.split_once(": ").unwrap();
                assert!(server.starts_with(place) && server.ends_with(reason), "{server}\n{lab}");
            }
            (server, lab) => panic!("{lines}: the server has {:?}, the lab {:?}", server.err(), lab.err()),
        }
    }
}

#[test]
fn server_and_lab_read_the_same_members_and_timeouts() {
    for lines in [
        "",
        "server.33=d:2888:\\u0033888:OBSERVER",
        "server.33=wrong\nserver.33=d:2888:3888",
        "weight.0=3\nweight.22=0",
        "group.1=0\ngroup.1=0:11\ngroup.2=22",
        "zookeeper.tickTime=0x100\ncnxTimeout: 700",
        "MaxSessionTimeout=9000",
        "TickTime=7",
        "sever.33=d:2888:3888",
        ";tickTime=1",
    ] {
        assert_both_read_alike(lines, true);
    }
}

#[test]
fn server_and_lab_refuse_with_the_same_reason() {
    for lines in [
        "tickTime=2000 # two seconds",
        "syncLimit=\"5\"",
        "export tickTime=1000",
        "Server.33=d:2888:3888",
        "server.33=${HOST}:2888:3888",
        "server.33=a:2888:3888",
        "group.1=0:11",
        "weight.0=0\nweight.11=0\nweight.22=0",
        "minSessionTimeout=99999",
        "dynamicConfigFile=members",
    ] {
        assert_both_read_alike(lines, false);
    }
}
