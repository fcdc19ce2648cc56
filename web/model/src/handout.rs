//! A handout for each lesson, to be printed: its questions, and its key moments as pictures with their explanations.

use crate::drawing::Drawing;
use crate::history::driver::ScenarioOutcome;
use crate::pictures::Scene;
use crate::state::State;
use crate::texts::Lang;
use zebu_core::scenario::Text;
use zebu_core::time::Instant;

/// The size of a picture in its own units. On paper it is 13 cm wide.
pub(crate) const SIZE: (f64, f64) = (760.0, 430.0);

/// About 7 points on paper.
pub(crate) const SMALLEST_TYPE: f64 = 14.0;

/// A key moment: the end of a passage, when everything that its explanation says has happened.
pub struct Moment {
    pub note: Text,
    pub at: Instant,
    pub drawing: Drawing,
}

/// What a student may know before the questions.
pub struct HandoutSituation {
    pub notes: Vec<Text>,
    pub drawing: Drawing,
}

/// Plays a lesson to its end and returns its key moments, and how it ended.
pub fn moments(name: &str, lang: Lang) -> (Vec<Moment>, Option<ScenarioOutcome>) {
    let mut state = State::at_start_of(name, lang);
    let mut moments = Vec::new();
    while state.finish_passage() {
        let Some(note) = state.passage().and_then(|passage| passage.note()) else { break };
        moments.push(Moment { note: note.clone(), at: state.view().at, drawing: picture(&state, false) });
    }
    (moments, state.timeline().driver().outcome().cloned())
}

/// The picture at the first question. Later ones would show answers.
pub fn situation(name: &str, lang: Lang) -> HandoutSituation {
    let mut state = State::at_start_of(name, lang);
    let mut notes = Vec::new();
    while state.question().is_none() && state.finish_passage() {
        notes.extend(state.passage().and_then(|passage| passage.note()).cloned());
    }
    HandoutSituation { notes, drawing: picture(&state, true) }
}

fn picture(state: &State, is_asking: bool) -> Drawing {
    Scene { size: SIZE, smallest_type: SMALLEST_TYPE, is_asking, ..state.scene() }.draw(state.view_options.view)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lessons::scenarios;

    #[test]
    fn every_explanation_has_the_picture_of_its_passage() {
        let lesson = scenarios::find("old-leader-truncated").unwrap();
        let notes: Vec<&Text> = lesson.steps().iter().filter_map(|step| step.note.as_ref()).collect();
        let (moments, outcome) = moments(lesson.name(), Lang::En);
        assert_eq!(moments.iter().map(|moment| &moment.note).collect::<Vec<_>>(), notes);
        assert!(matches!(outcome, Some(ScenarioOutcome::Met { .. })));

        let views: Vec<&str> = moments.iter().map(|moment| moment.drawing.root.key.as_str()).collect();
        assert_eq!(views, ["servers", "logs", "logs"]);
    }

    #[test]
    fn the_sheet_for_students_ends_before_the_first_answer() {
        let HandoutSituation { notes, drawing } = situation("2pc-blocks", Lang::En);
        let words = crate::drawing::check::words(&drawing);
        assert_eq!(notes.len(), 1);
        assert!(words.contains("voted YES") && !words.contains("BLOCKED"), "{words}");
    }

    #[test]
    fn an_unknown_lesson_has_no_moments() {
        assert!(moments("no-such-lesson", Lang::En).0.is_empty());
    }
}
