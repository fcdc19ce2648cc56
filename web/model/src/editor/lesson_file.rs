//! Turns lessons into drafts, and drafts into scenario files and links.

use super::draft::{Draft, Passage};
use super::recording::{LONGEST, Recording};
use crate::action::View;
use crate::history::intervention::Intervention;
use crate::lessons::scenario_file;
use crate::lessons::storyboard::Lesson;
use crate::sharing::run_text::Run;
use crate::state::State;
use crate::texts::Lang;
use serde_json::{Value, json};
use zebu_core::edition::Edition;
use zebu_core::scenario::{Extras, Player, Progress, Scenario, Step, StepAction};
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
pub fn import(lesson: &Lesson) -> Result<Draft, ImportError> {
    let Lesson { scenario, extras, storyboard } = lesson;
    if scenario.challenge.is_some() {
        return Err(ImportError::Puzzle);
    }
    let ends = ends_of_steps(lesson.player())?;
    let actions = (0..).zip(&scenario.steps).map(|(index, step)| Intervention::of_step(index, step, extras)).collect();
    let mut extras = extras.clone();
    extras.fault_steps.clear();

    let mut draft = Draft {
        title: scenario.title.clone(),
        about: scenario.about.clone(),
        recording: Recording { world: scenario.world.clone(), extras, actions, end: ends.last().copied().unwrap_or(0) },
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

fn ends_of_steps(mut player: Player) -> Result<Vec<u64>, ImportError> {
    let mut ends = Vec::new();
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
    let mut extras = draft.recording.extras.clone();
    let (steps, pictures) = steps(draft, &mut extras);
    let (title, about, world) = (draft.title.clone(), draft.about.clone(), draft.recording.world.clone());
    let scenario = Scenario { name: String::new(), title, about, world, challenge: None, steps };
    let mut json = scenario_file::to_json(&scenario, &extras)?;

    // A student's answers and progress are kept by name, so each version needs its own.
    let written_extras =
        if extras == Extras::default().in_edition(Edition::unnamed()) { String::new() } else { json.to_string() };
    let mut hash = StateHash::new();
    hash.value(&(serde_json::to_string(&scenario)? + &written_extras));
    json["name"] = format!("lesson-{:08x}", hash.finish() >> 32).into();
    json["edition"] = extras.edition.number().into();

    for (index, show) in pictures.into_iter().filter(|(_, show)| !show.is_null()) {
        json["steps"][index]["show"] = show;
    }
    serde_json::to_string_pretty(&json)
}

/// The steps, and each `"show"` with the index of its step. Timed faults go into `extras`.
fn steps(draft: &Draft, extras: &mut Extras) -> (Vec<Step>, Vec<(usize, Value)>) {
    let mut ends = vec![if draft.passages.is_empty() { draft.recording.end } else { draft.start }];
    ends.extend(draft.passages.iter().map(|passage| passage.end));
    let mut parts = draft.recording.divide(&ends).into_iter();

    let (mut steps, mut pictures) = (Vec::new(), Vec::new());
    parts.next().into_iter().flatten().for_each(|action| action.append_to(&mut steps, extras));
    if !steps.is_empty() {
        pictures.push((0, draft.opening.clone()));
    }

    for (passage, part) in draft.passages.iter().cloned().zip(parts) {
        let mut show = json!({ "view": passage.view });
        if !passage.highlight.is_null() {
            show["highlight"] = passage.highlight;
        }

        pictures.push((steps.len(), show));

        let mut actions = part.into_iter();
        actions.next().unwrap_or(Intervention::Plain(StepAction::Events(0))).append_to(&mut steps, extras);
        if let Some(first) = steps.last_mut() {
            (first.note, first.predict, first.textbook) = (Some(passage.caption), passage.question, passage.textbook);
        }
        actions.for_each(|action| action.append_to(&mut steps, extras));
    }
    (steps, pictures)
}

/// The part of an address that opens a scenario file at its start; `None` if a link can't hold it.
pub fn link(file: &str) -> Option<String> {
    let mut state = State::new(Lang::En);
    state.open_file_at_once(file);

    let link = state.run().to_link();
    Run::from_link(&link).is_ok_and(|run| run.file.is_some()).then(|| format!("#/r/{link}"))
}
