//! A handout for each lesson, to be printed: its questions, and its key moments as pictures with their explanations.

pub mod page;

use crate::history::driver::{Driver, Outcome};
use std::rc::Rc;
use zebu_core::scenario::{Scenario, Text};
use zebu_core::sim::view::WorldView;

/// The most events of a lesson: a file may have steps that never end.
const MOST_EVENTS: u32 = 200_000;

/// A key moment: the end of a passage, when everything that its explanation says has happened.
#[derive(Clone, Debug)]
pub struct Moment {
    /// The explanation.
    pub note: Text,
    /// The world.
    pub view: Rc<WorldView>,
}

/// Plays a lesson to its end and returns its key moments, and how it ended.
pub fn moments(scenario: &Scenario) -> (Vec<Moment>, Option<Outcome>) {
    let mut driver = Driver::for_scenario(scenario.clone());
    let note = |driver: &Driver| driver.current_step().and_then(|(_, step)| step.note.clone());
    let mut current = note(&driver);
    let mut moments = Vec::new();
    for _ in 0..MOST_EVENTS {
        let moved = driver.advance();
        // Nobody reads it.
        driver.trace();
        let is_over = moved.is_none() || driver.outcome().is_some();
        if is_over || moved.is_some_and(|moved| moved.starts_step) {
            let view = || Rc::new(driver.world().view());
            moments.extend(current.take().map(|note| Moment { note, view: view() }));
            current = note(&driver);
        }
        if is_over {
            break;
        }
    }
    (moments, driver.outcome().cloned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenarios;
    use zebu_core::id::ServerId;
    use zebu_core::sim::view::DisplayState;

    #[test]
    fn every_explanation_has_a_picture_of_what_it_says() {
        let lesson = scenarios::find("leader-crash").unwrap();
        let notes: Vec<&Text> = lesson.steps.iter().filter_map(|step| step.note.as_ref()).collect();
        let (moments, outcome) = moments(&lesson);
        assert_eq!(moments.iter().map(|m| &m.note).collect::<Vec<_>>(), notes);
        assert!(matches!(outcome, Some(Outcome::Met { .. })));
        let leader = |moment: &Moment| {
            let leads = |s: &&zebu_core::sim::view::ServerView| s.state == DisplayState::Leading;
            moment.view.servers.iter().find(leads).map(|s| s.id)
        };
        assert_eq!(moments[0].view.servers[4].state, DisplayState::Down);
        assert_eq!(moments.last().and_then(leader), Some(ServerId(4)));
    }
}
