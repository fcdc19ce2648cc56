//! Turns lessons into drafts, and drafts into scenario files and links.

use super::draft::{Draft, DraftPassage};
use super::recording::Recording;
use crate::action::Parts;
use crate::lessons::storyboard::{Lesson, Show, written};
use crate::route::Route;
use crate::state::MAX_EDITED_MOMENT;
use crate::state::State;
use crate::texts::Lang;
use serde_json::{Value, json};
use zebu_core::scenario::{Player, Progress, Relocated, Run, RunAction, RunStep};
use zebu_core::state_hash::StateHash;
use zebu_scenario_file::saved_run::{SavedRun, Script};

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
    let Lesson { run, storyboard } = lesson;
    if run.challenge().is_some() {
        return Err(ImportError::Puzzle);
    }

    let ends = ends_of_steps(lesson.player())?;
    let actions = run.steps().iter().map(|step| step.what.clone()).collect();
    let mut draft = Draft {
        title: run.title().clone(),
        about: run.about().clone(),
        recording: Recording::new(run.setup().clone(), actions, ends.last().copied().unwrap_or(0)),
        ..Draft::new(run.setup().clone())
    };

    for (index, (step, end)) in run.steps().iter().zip(ends).enumerate() {
        let show = written(step);
        if let Some(caption) = step.note.clone() {
            let Show { view, parts, .. } = storyboard.passage(draft.passages.len() + 1).cloned().unwrap_or_default();
            let (view, highlight) = (view.name().into(), show["highlight"].clone());
            let (question, textbook) = (step.predict.clone(), step.textbook.clone());
            draft.passages.push(DraftPassage { end, caption, view, parts, highlight, question, textbook });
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

/// Lets each action of a draft from 0.1.0 wait until it is possible. Returns those that never are.
pub fn refit(draft: &mut Draft) -> Vec<RunAction> {
    let steps = draft.recording.actions.iter().cloned().map(RunStep::from).collect();
    let Relocated { run, waits, impossible } = Run::new(draft.recording.setup.clone()).with_steps(steps).refitted();

    let mut player = Player::of(run.clone());
    let mut moment = 0;
    for index in waits {
        while player.position() < index && player.advance().is_ok() {
            moment += 1;
        }
        // The end of a step is a move too.
        let RunAction::Events(events) = run.steps()[index].what else { continue };
        draft.postpone_after(moment, u64::from(events) + 1);
    }

    draft.recording.actions = run.steps().iter().map(|step| step.what.clone()).collect();
    draft.recording.has_earlier_rules = false;
    impossible
}

/// Gives a scenario the questions back that the reader left out, so that their answers can be marked.
pub fn restore_questions(run: &mut Run, json: &Value) {
    for (index, step) in run.steps_mut().iter_mut().enumerate() {
        step.predict = serde_json::from_str(&json["steps"][index]["predict"].to_string()).ok();
    }
}

fn ends_of_steps(mut player: Player) -> Result<Vec<u64>, ImportError> {
    let mut ends = Vec::new();
    for moment in 1..=MAX_EDITED_MOMENT {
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
    let run = Run::new(draft.recording.setup.clone()).with_steps(steps(draft)).anchored();
    let mut json = zebu_scenario_file::write(&run.named(String::new(), draft.title.clone(), draft.about.clone()));

    // A student's answers and progress are kept by name, so each version needs its own.
    let mut hash = StateHash::new();
    hash.bytes(json.to_string().as_bytes());
    json["name"] = format!("lesson-{:08x}", hash.finish() >> 32).into();
    serde_json::to_string_pretty(&json)
}

fn steps(draft: &Draft) -> Vec<RunStep> {
    let mut ends = vec![if draft.passages.is_empty() { draft.recording.end } else { draft.start }];
    ends.extend(draft.passages.iter().map(|passage| passage.end));
    let mut parts = draft.recording.divide(&ends).into_iter();

    let mut steps: Vec<RunStep> = parts.next().into_iter().flatten().map(RunStep::from).collect();
    if let Some(first) = steps.first_mut().filter(|_| !draft.opening.is_null()) {
        first.show = Some(draft.opening.to_string());
    }

    // A passage without a list would keep the parts of the one before.
    let lists_parts =
        !draft.opening["parts"].is_null() || draft.passages.iter().any(|passage| passage.parts != Parts::ALL);
    for (passage, part) in draft.passages.iter().cloned().zip(parts) {
        let mut show = json!({ "view": passage.view });
        if lists_parts {
            show["parts"] = passage.parts.names().into();
        }
        if !passage.highlight.is_null() {
            show["highlight"] = passage.highlight;
        }

        let mut actions = part.into_iter().map(RunStep::from);
        let mut first = actions.next().unwrap_or(RunAction::Events(0).into());
        (first.note, first.predict, first.textbook) = (Some(passage.caption), passage.question, passage.textbook);
        first.show = Some(show.to_string());
        steps.extend([first].into_iter().chain(actions));
    }
    steps
}

/// The address that opens a scenario file at its start; `None` if a link can't hold it.
pub fn link(file: &str) -> Option<String> {
    let mut state = State::new(Lang::En);
    state.open_file_at_once(file);

    let link = state.run().to_link();
    SavedRun::from_link(&link)
        .is_ok_and(|run| matches!(run.script, Script::File(_)))
        .then(|| Route::saved(link).to_string())
}
