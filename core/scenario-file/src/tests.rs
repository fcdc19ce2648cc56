use super::*;
use zebu_core::scenario::Player;
use zebu_core::sim::trace::TraceEvent;

const FILE: &str = r#"{"name": "mine", "title": {"zh": "选举"},
  "world": {"servers": 3, "reconfig": false, "service": {"read_only": false}},
  "steps": [
    {"do": {"run": {"ms": 900}}},
    {"note": "A \"leader\", {at last}", "show": {"view": "logs"},
     "predict": {"question": {"en": "Who?"}, "choices": ["nobody", 3], "answer": 1, "because": "Its id."},
     "do": {"press": {"kill": "leader"}}},
    {"do": {"press": {"trouble": {"next-message": {"which": {"kind": "COMMIT"}, "act": "drop"}}}}},
    {"do": {"expect": {"all": [{"handled": {"at": 1, "kind": "PROPOSAL", "count": 0}},
                               {"not": {"broken": "agreement"}}]}}}]}"#;

fn english(problem: &Problem) -> String {
    let texts: Value = serde_json::from_str(include_str!("../../../static/texts/en/scenario-file.json")).unwrap();
    problem.describe(&|phrase| texts[phrase.key()].as_str().unwrap().into())
}

#[test]
fn one_language_stands_for_both() {
    let ScenarioFile { run, warnings, .. } = read(FILE).unwrap();
    let question = run.steps()[1].predict.as_ref().unwrap();
    assert_eq!([&run.title().en, &question.question.zh, &question.choices[1].zh], ["选举", "Who?", "3"]);
    assert_eq!(warnings, []);
}

#[test]
fn files_from_windows_are_read() {
    for text in [format!("\u{feff}{}", FILE.replace('\n', "\r\n")), FILE.into()] {
        let utf16 = |bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect();
        for bytes in [text.as_bytes().to_vec(), utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)] {
            assert_eq!(read(&decode(&bytes)).unwrap().run, read(FILE).unwrap().run);
        }
    }
}

#[test]
fn a_refusal_has_the_place_and_the_remedy() {
    for (right, wrong, place, remedy) in [
        ("\"note\"", "\"ntoe\"", "Line 5, step 2, ntoe:", "Did you mean “note”?"),
        ("kill", "explode", "Line 7, step 2, do.press.explode:", "Use one of these: kill, restart"),
        ("\"leader\"}", "\"laeder\"}", "Line 7, step 2, do.press.kill:", "followers"),
        ("\"answer\": 1, ", "", "Line 6, step 2, predict:", "Add the field “answer”"),
        ("\"answer\": 1", "\"answer\": \"B\"", "Line 6, step 2, predict.answer:", "0 for the first"),
        ("900", "\"900\"", "Line 4, step 1, do.run.ms:", "whole number"),
        ("\"zh\"", "\"de\"", "Line 1, title.de:", "en, zh"),
        ("900", "900，", "Line 4:", "comma"),
        ("{\"name", "Here it is:\n```json\n{\"name", "Line 2:", "Markdown"),
        ("}}}]}", "", "Line 10:", "ends too early"),
        (FILE, " ", "The file is empty", "Choose"),
    ] {
        let message = english(&read(&FILE.replace(right, wrong)).unwrap_err());
        assert!(message.starts_with(place) && message.contains(remedy), "{wrong}: {message}");
    }
}

#[test]
fn a_mistake_that_was_accepted_before_is_a_warning() {
    for (right, wrong, place, remedy) in [
        ("servers", "severs", "Line 2, world.severs:", "“servers”?"),
        ("reconfig", "reconfg", "Line 2, world.reconfg:", "“reconfig”?"),
        ("read_only", "readOnly", "Line 2, world.service.readOnly:", "“read_only”?"),
        ("logs", "log", "Line 5, step 2, show.view:", "“logs”?"),
        ("\"answer\": 1", "\"answer\": 2", "Line 6, step 2, predict.answer:", "1 for the last"),
        ("COMMIT", "commit", "Line 8, step 3, do:", "“COMMIT”?"),
        ("PROPOSAL", "PROPOSL", "Line 9, step 4,", "“PROPOSAL”?"),
        ("agreement", "agrement", "Line 10, step 4,", "“agreement”?"),
        ("选举", "\u{fffd}", "Line 1:", "UTF-8"),
        ("900", "900, \"ms\": 1", "Line 4, step 1,", "twice"),
    ] {
        let messages: Vec<String> = read(&FILE.replace(right, wrong)).unwrap().warnings.iter().map(english).collect();
        assert!(matches!(&messages[..], [one] if one.starts_with(place) && one.contains(remedy)), "{messages:?}");
    }
}

fn with_steps(more: &str, steps: &str) -> Result<ScenarioFile, Problem> {
    read(&format!(r#"{{ "name": "n", "title": "t", "world": {{ "servers": 3 }}, {more} "steps": [{steps}] }}"#))
}

#[test]
fn an_edition_changes_no_run_and_is_not_written() {
    let steps = r#"{ "do": { "run": { "ms": 9 } } }"#;
    let plain = with_steps("", steps).unwrap().run;
    for edition in 1..=5 {
        let file = with_steps(&format!(r#""edition": {edition},"#), steps).unwrap();
        assert_eq!((&file.run, &file.warnings[..]), (&plain, &[][..]));
        assert_eq!(write(&file.run).get("edition"), None);
    }
    assert!(matches!(with_steps(r#""edition": 99,"#, ""), Err(Problem { mistake: Mistake::Range(1, 5), .. })));
}

/// After one event, server 3 has not started, so it can't be paused yet. Server 9 never exists.
const TOO_EARLY: &str = r#"{ "do": { "events": 1 } },
    { "note": "Paused", "do": { "give": { "pause": { "server": 3 } } } },
    { "note": "Killed", "do": { "give": { "kill": { "server": 9 } } } },
    { "do": { "events": 5 } }"#;

#[test]
fn an_action_of_an_earlier_recording_waits_until_it_is_possible_or_is_listed() {
    let file = with_steps(r#""edition": 2,"#, TOO_EARLY).unwrap();
    let mistakes: Vec<_> = file.warnings.iter().map(|warning| warning.mistake.clone()).collect();
    assert_eq!(mistakes, [Mistake::EarlierRules, Mistake::Impossible("kill server 9".into())]);

    let notes: Vec<_> = file.run.steps().iter().filter_map(|step| Some(step.note.as_ref()?.en.as_str())).collect();
    assert_eq!(notes, ["Paused", "Killed"]);
    assert_eq!(file.json["steps"].as_array().unwrap().len(), file.run.steps().len());

    let mut player = Player::of(file.run);
    player.run_to_end().unwrap();
    assert!(player.world().view().servers[2].paused);
}

#[test]
fn an_action_that_is_refused_in_a_file_of_today_fails() {
    for more in ["", r#""edition": 5,"#] {
        let file = with_steps(more, TOO_EARLY).unwrap();
        assert_eq!(file.warnings, []);
        assert_eq!(Player::of(file.run).run_to_end().unwrap_err().step, 2);
    }
}

#[test]
fn bundled_scenarios_have_no_warnings_and_send_only_known_messages() {
    let entries = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../static/scenarios")).unwrap();
    for entry in entries.map(Result::unwrap).filter(|entry| !entry.file_name().to_string_lossy().starts_with('.')) {
        let file = read(&std::fs::read_to_string(entry.path()).unwrap()).unwrap();
        assert_eq!(file.warnings, [], "{}", file.run.name());

        let known = names::message_kinds(file.run.setup().spec().protocol);
        let mut player = Player::of(file.run);
        player.run_to_end().unwrap();
        for record in player.trace() {
            if let TraceEvent::Sent { message, .. } = record.event {
                let kind = message.kind.name().to_string();
                assert!(known.contains(&kind.as_str()), "{kind}");
            }
        }
    }
}
