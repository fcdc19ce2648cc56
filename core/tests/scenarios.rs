//! Runs every scenario of `static/scenarios` twice. All expectations must hold, both runs must be equal, and the digest
//! of the trace must be that of the golden file, which the browser's build is compared with too. `UPDATE_GOLDEN=1`
//! writes that file again.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use zebu_core::compare::AnyWorld;
use zebu_core::id::ServerId;
use zebu_core::scenario::{Player, Progress, Run, RunAction, RunStep, Setup, Text};
use zebu_core::sim::command::Command;
use zebu_core::sim::{World, WorldSpec};

fn folder(below: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(below)
}

fn lesson_names() -> Vec<String> {
    let mut files: Vec<String> = fs::read_dir(folder("../static/scenarios"))
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect();
    files.retain(|file| !file.starts_with('.'));
    files.sort();

    files.iter().filter_map(|file| file.strip_suffix(".json")).map(String::from).collect()
}

fn lesson_text(name: &str) -> String {
    fs::read_to_string(folder(&format!("../static/scenarios/{name}.json"))).unwrap()
}

/// A lesson, as the lab and `zebu scenario` read it.
pub fn lesson(name: &str) -> Run {
    let file = zebu_scenario_file::read_bundled(&lesson_text(name));
    let run = file.unwrap_or_else(|problem| panic!("{name} is not a scenario: {problem:?}")).run;
    assert_eq!(run.name(), name, "a file has its scenario's name");
    run
}

pub fn lessons() -> Vec<Run> {
    lesson_names().iter().map(|name| lesson(name)).collect()
}

/// Runs to the end and returns the digest of the trace.
fn play(scenario: &Run) -> Result<u64, String> {
    let mut player = Player::of(scenario.clone());
    player.run_to_end().map_err(|e| {
        let tail: Vec<String> = player.trace().iter().rev().take(40).map(ToString::to_string).collect();
        let tail = tail.into_iter().rev().collect::<Vec<_>>().join("\n");
        let broken = player.world().violated().map(|(rule, why)| format!("\n{rule}: {why}"));
        format!("{e}\n{tail}\n{}{}", player.world().summary(), broken.unwrap_or_default())
    })?;
    match player.world().violated() {
        Some((rule, why)) if !scenario.breaks_a_rule() => Err(format!("{}: {rule}: {why}", scenario.name())),
        _ => Ok(player.trace_digest()),
    }
}

#[test]
fn every_scenario_meets_its_expectations() {
    let scenarios = lessons();
    assert!(scenarios.len() >= 8, "only {} scenarios", scenarios.len());
    let mut lines = String::new();
    let mut failed = Vec::new();
    for scenario in &scenarios {
        match (play(scenario), play(scenario)) {
            (Ok(once), Ok(again)) => {
                assert_eq!(once, again, "{} does not repeat itself", scenario.name());
                lines.push_str(&format!("{} {once:016x}\n", scenario.name()));
            }
            (Err(why), _) | (_, Err(why)) => failed.push(why),
        }
    }
    assert!(failed.is_empty(), "{}", failed.join("\n\n"));
    let golden = folder("tests/golden/scenarios.txt");
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        fs::write(&golden, &lines).unwrap();
    }
    assert_eq!(fs::read_to_string(&golden).unwrap_or_default(), lines, "UPDATE_GOLDEN=1 updates the golden file");
}

/// With another seed, another server may win, so that a story goes wrong. But no seed may leave a quorum without a
/// leader, or break a rule by surprise.
#[test]
fn no_lesson_stalls_with_other_seeds() {
    for scenario in lessons().into_iter().filter(|run| run.setup().spec().protocol.is_zookeeper()) {
        for seed in 101..=150 {
            let world = WorldSpec { seed, init_limit: 300, ..scenario.setup().spec().clone() };
            let mut player = Player::of(scenario.clone().with_setup(|setup| setup.with_spec(world)));
            let Err(error) = player.run_to_end() else { continue };

            let AnyWorld::ZooKeeper(world) = player.world() else { continue };
            assert!(world.committing_leader().is_some() || world.possible_leader().is_none(), "seed {seed}: {error}");
            assert!(scenario.breaks_a_rule() || world.checks().first().is_none(), "seed {seed}: {error}");
        }
    }
}

#[test]
fn no_client_crosses_a_partition() {
    let mut crossings = Vec::new();

    for lesson in lessons() {
        let (mut player, mut homes) = (Player::of(lesson), BTreeMap::new());
        while player.advance().unwrap() != Progress::Finished {
            let view = player.world().view();
            let is_cut = |from, to| view.links.iter().any(|link| link.cut && (link.from, link.to) == (from, to));

            for (client, server) in view.clients.iter().filter(|c| c.connected).filter_map(|c| Some((c.id, c.server?)))
            {
                let left = homes.insert(client, server).filter(|left| is_cut(*left, server) && is_cut(server, *left));
                crossings.extend(left.map(|left| format!("{}: {client} from {left} to {server}", player.run().name())));
            }
        }
    }
    assert_eq!(crossings, [""; 0]);
}

#[test]
fn a_scenario_can_be_written_and_read_again() {
    for lesson in lessons() {
        let text = zebu_scenario_file::write(&lesson).to_string();
        assert_eq!(zebu_scenario_file::read_bundled(&text).unwrap().run, lesson);
    }
}

#[test]
fn every_text_exists_in_both_languages() {
    for name in lesson_names() {
        // The reader would fill in a missing language.
        let file: serde_json::Value = serde_json::from_str(&lesson_text(&name)).unwrap();
        let notes = file["steps"].as_array().unwrap().iter().filter_map(|step| step.get("note"));
        for text in [&file["title"], &file["about"]].into_iter().chain(notes) {
            let Text { en, zh } = serde_json::from_value(text.clone()).unwrap();
            assert!(!en.is_empty() && !zh.is_empty(), "{name}: {text}");
        }
    }
}

/// An error in a scenario names the step.
#[test]
fn an_error_in_a_scenario_names_the_step() {
    let with = |steps: &str| {
        let steps: Vec<serde_json::Value> = serde_json::from_str(&format!("[{steps}]")).unwrap();
        let read =
            |step: &serde_json::Value| serde_json::from_value::<RunAction>(step["do"].clone()).map(RunStep::from);
        let run = Run::new(Setup::new(WorldSpec { servers: 3, ..WorldSpec::default() }));
        match steps.iter().map(read).collect() {
            Ok(steps) => Player::of(run.with_steps(steps)).run_to_end().unwrap_err().to_string(),
            Err(e) => e.to_string(),
        }
    };
    for (steps, wanted) in [
        (r#"{"do":{"run":{"ms":10}}},{"do":{"press":{"kill":9}}}"#, "step 2 (kill 9): \"9\" matches no server"),
        (r#"{"do":{"press":{"kill":"leader"}}}"#, "step 1 (kill leader): \"leader\" matches no server at the moment"),
        (r#"{"do":{"press":{"kill":"$x"}}}"#, "no server is remembered as $x"),
        (r#"{"do":{"press":{"kill":"boss"}}}"#, "invalid server selector \"boss\""),
        (r#"{"do":{"press":{"ask":{"client":"A","line":"get /a"}}}}"#, "there is no client A"),
        (r#"{"do":{"press":{"ask":{"client":"a","line":"get /a"}}}}"#, "\"a\" is not a client"),
        (
            r#"{"do":{"press":{"connect":{"client":"A","server":1}}}},{"do":{"press":{"ask":{"client":"A","line":"gets /a"}}}}"#,
            "step 2 (client A asks: gets /a): there is no operation \"gets\"",
        ),
        (
            r#"{"do":{"until":{"condition":{"leader":{"epoch":9}},"within_ms":500}}}"#,
            "step 1 (until somebody leads in epoch 9, within 500 ms): not reached within 500 ms",
        ),
        (r#"{"do":{"expect":{"committed":{"at":"all","zxid":"12"}}}}"#, "\"12\" is not a zxid"),
        (r#"{"do":{"expect":"agreed"}}"#, "step 1 (expect all running servers serve"),
        (
            r#"{"do":{"expect":{"handled":{"at":1,"kind":"get","count":1}}}}"#,
            "step 1 (expect 1 has handled 1 messages get): does not hold",
        ),
        (
            r#"{"do":{"expect":{"log-file":{"at":1,"size":16}}}}"#,
            "step 1 (expect the log file of 1 has 16 bytes): does not hold",
        ),
        (r#"{"do":{"jump":{}}}"#, "unknown variant `jump`"),
    ] {
        let said = with(steps);
        assert!(said.contains(wanted), "{steps}\nsaid: {said}\nwanted: {wanted}");
    }
}

/// After going back to a checkpoint, the same events lead to the same state.
#[test]
fn going_back_and_forward_gives_the_same_state() {
    let mut player = Player::of(lesson("leader-crash"));
    let mut checkpoints = 0;
    loop {
        let checkpoint = player.clone();
        let digest = checkpoint.world().digest();
        let done = (0..60).any(|_| player.advance().unwrap() == Progress::Finished);
        let after = player.world().digest();
        assert_eq!(checkpoint.world().digest(), digest, "the checkpoint has moved");
        let mut again = checkpoint.clone();
        while again.world().events() < player.world().events() || again.position() < player.position() {
            again.advance().unwrap();
        }
        assert_eq!(again.world().digest(), after);
        checkpoints += 1;
        if done {
            break;
        }
    }
    assert!(checkpoints > 3);
}

#[test]
fn a_recorded_run_replays_to_the_same_digest() {
    let mut world = World::new(WorldSpec::default());
    let mut steps = Vec::new();
    for (events, command) in [(100, Command::Kill { server: ServerId(2) }), (250, Command::HealAll)] {
        for _ in 0..events {
            world.step().unwrap();
        }
        world.command(&command).unwrap();

        steps.push(RunAction::Events(events).into());
        steps.push(RunAction::Give(command).into());
    }

    let text = zebu_scenario_file::write(&Run::default().with_steps(steps)).to_string();
    let mut player = Player::of(zebu_scenario_file::read(&text).unwrap().run);
    player.run_to_end().unwrap();
    assert_eq!(player.world().digest(), world.digest());
}
