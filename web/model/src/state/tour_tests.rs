//! The tour in `ARCHITECTURE.md` must fit the code and the lab.

use crate::state::State;
use std::fs;
use std::path::{Path, PathBuf};

const LAB: &str = "http://127.0.0.1:8080/";

fn in_repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path)
}

fn tour() -> String {
    let page = fs::read_to_string(in_repository("ARCHITECTURE.md")).unwrap();
    let (tour, _) = page.split_once("### What a first reading can skip").unwrap();
    tour.into()
}

/// The lines of the trace for each event of a lesson, beginning with event 1.
fn events_of(lesson: &str) -> Vec<String> {
    let state = State::at(&format!("{lesson}?step=0"));
    let mut ahead = state.timeline().ahead();

    let mut events = Vec::new();
    while let Some((_, records)) = ahead.step() {
        events.push(records.into_iter().map(|record| format!("{record}\n")).collect());
        if events.len() == 1000 {
            break;
        }
    }
    events
}

#[test]
fn each_link_to_the_lab_opens_the_event_that_is_quoted() {
    let tour = tour();
    let links: Vec<&str> = tour.split(&format!("[In the lab]({LAB}")).skip(1).collect();
    assert!(links.len() >= 10, "the tour has only {} links to the lab", links.len());

    let mut wrong = Vec::new();
    let mut step = 0;
    for link in links {
        let (address, rest) = link.split_once("): `").unwrap();
        let (quoted, _) = rest.split_once('`').unwrap();
        let (lesson, _) = address.split_once("?step=").unwrap();

        // The tour goes forward. The lesson's first election has some of the same lines.
        let later = events_of(lesson).split_off(step);
        step += later.iter().position(|lines| lines.contains(quoted)).expect(quoted) + 1;
        if State::at(address).timeline().moment() != step as u64 {
            wrong.push(format!("`{quoted}` needs step={step}"));
        }
    }
    assert!(wrong.is_empty(), "correct these links in ARCHITECTURE.md:\n{}", wrong.join("\n"));
}

#[test]
fn each_function_is_in_the_file_that_is_linked() {
    let tour = tour();
    let mut functions = 0;
    for link in tour.split("[`").skip(1) {
        let (name, rest) = link.split_once("`](").unwrap();
        let (path, _) = rest.split_once(')').unwrap();
        if !name.chars().all(|letter| letter.is_ascii_lowercase() || letter == '_') {
            continue;
        }

        let code = fs::read_to_string(in_repository(path)).unwrap();
        let is_defined = code.contains(&format!("fn {name}(")) || code.contains(&format!("fn {name}<"));
        assert!(is_defined, "ARCHITECTURE.md links to `{name}`, which is not in {path}");
        functions += 1;
    }
    assert!(functions >= 20, "the tour has only {functions} functions");
}
