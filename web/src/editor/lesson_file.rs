//! Turns lessons into drafts, and drafts into scenario files and links.

use super::draft::{Draft, Passage};
use super::recording::{LONGEST, Recording};
use crate::action::View;
use crate::sharing::run_text::Run;
use crate::state::State;
use crate::storyboard::Lesson;
use crate::texts::Lang;
use serde_json::{Value, json};
use zebu_core::scenario::{Player, Progress, Scenario, Step, StepAction};
use zebu_core::state_hash::StateHash;

/// Why a lesson can't become a draft.
#[derive(Debug, PartialEq, Eq)]
pub enum ImportError {
    Puzzle,
    TooLong,
    /// The step with this number fails.
    Fails(usize),
}

/// A draft with the run, words and pictures of a lesson.
pub fn import(Lesson { scenario, storyboard }: &Lesson) -> Result<Draft, ImportError> {
    if scenario.challenge.is_some() {
        return Err(ImportError::Puzzle);
    }
    let ends = ends_of_steps(scenario)?;
    let actions = scenario.steps.iter().map(|step| step.what.clone()).collect();
    let mut draft = Draft {
        title: scenario.title.clone(),
        about: scenario.about.clone(),
        recording: Recording { world: scenario.world.clone(), actions, end: ends.last().copied().unwrap_or(0) },
        ..Draft::new(scenario.world.clone())
    };

    for (index, (step, end)) in scenario.steps.iter().zip(ends).enumerate() {
        let show = storyboard.written_at(index).cloned().unwrap_or_default();
        if let Some(caption) = step.note.clone() {
            let view = storyboard.passage(draft.passages.len() + 1).map_or(View::Servers, |show| show.view);
            let (view, highlight) = (view.name().into(), show["highlight"].clone());
            let (question, textbook) = (step.predict.clone(), step.textbook.clone());
            draft.passages.push(Passage { end, caption, view, highlight, question, textbook });
        } else if index == 0 {
            draft.opening = show;
        }
        *draft.passages.last_mut().map_or(&mut draft.start, |passage| &mut passage.end) = end;
    }

    if draft.passages.is_empty() {
        draft.start = 0;
    }
    Ok(draft)
}

/// Gives a scenario the questions back that the reader left out, so that their answers can be marked.
pub fn restore_questions(scenario: &mut Scenario, json: &Value) {
    for (index, step) in scenario.steps.iter_mut().enumerate() {
        step.predict = serde_json::from_str(&json["steps"][index]["predict"].to_string()).ok();
    }
}

fn ends_of_steps(scenario: &Scenario) -> Result<Vec<u64>, ImportError> {
    let (mut player, mut ends) = (Player::new(scenario.clone()), Vec::new());
    for moment in 1..=LONGEST {
        match player.advance().map_err(|error| ImportError::Fails(error.step))? {
            Progress::Event(_) => {}
            Progress::StepDone(_) => ends.push(moment),
            Progress::Finished => return Ok(ends),
        }
    }
    Err(ImportError::TooLong)
}

/// The scenario file of a draft. It ends with the last passage.
pub fn export(draft: &Draft) -> serde_json::Result<String> {
    let (steps, pictures): (Vec<Step>, Vec<Value>) = steps(draft).into_iter().unzip();
    let scenario =
        Scenario { title: draft.title.clone(), about: draft.about.clone(), steps, ..draft.recording.script() };
    let text = serde_json::to_string(&scenario)?;
    let mut json: Value = serde_json::from_str(&text)?;

    // A student's answers and progress are kept by name, so each version needs its own.
    let mut hash = StateHash::new();
    hash.value(&text);
    json["name"] = format!("lesson-{:08x}", hash.finish() >> 32).into();

    for (index, show) in pictures.into_iter().enumerate().filter(|(_, show)| !show.is_null()) {
        json["steps"][index]["show"] = show;
    }
    serde_json::to_string_pretty(&json)
}

/// Each step with its `"show"`.
fn steps(draft: &Draft) -> Vec<(Step, Value)> {
    let plain = |what| (Step { note: None, predict: None, textbook: None, what }, Value::Null);
    let mut ends = vec![if draft.passages.is_empty() { draft.recording.end } else { draft.start }];
    ends.extend(draft.passages.iter().map(|passage| passage.end));
    let mut parts = draft.recording.divide(&ends).into_iter();

    let mut steps: Vec<_> = parts.next().into_iter().flatten().map(plain).collect();
    if let Some((_, show)) = steps.first_mut() {
        show.clone_from(&draft.opening);
    }

    for (passage, part) in draft.passages.iter().cloned().zip(parts) {
        let mut show = json!({ "view": passage.view });
        if !passage.highlight.is_null() {
            show["highlight"] = passage.highlight;
        }

        let mut actions = part.into_iter();
        let what = actions.next().unwrap_or(StepAction::Events(0));
        steps.push((
            Step { note: Some(passage.caption), predict: passage.question, textbook: passage.textbook, what },
            show,
        ));
        steps.extend(actions.map(plain));
    }
    steps
}

/// The part of an address that opens a scenario file at its start; `None` if a link can't hold it.
pub fn link(file: &str) -> Option<String> {
    let mut state = State::new(Lang::En);
    state.open_file_at_once(file);

    let link = state.run().to_link();
    Run::from_link(&link).is_ok_and(|run| run.file.is_some()).then(|| format!("#/r/{link}"))
}
