//! The view options: which view, what is selected, which answers were given. None of them changes the run.

use super::tree_options::{TreeAction, TreeOptions};
use super::view::{Highlight, Parts, View};
use zebu_core::collections::BTreeMap;
use zebu_core::id::ServerId;
use zebu_core::sim::view::Place;
use zebu_scenario_file::saved_run::{Geometry, Places};

/// An event that was picked: where, and at which moment of the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pick {
    pub place: Place,
    /// After so many moves.
    pub moment: u64,
}

#[derive(Clone, Debug, PartialEq)]
pub enum ViewAction {
    /// What the middle shows.
    Show(View),
    /// Whether the stage shows one message at a time. Turning it on opens the stage.
    Following(bool),
    Parts(Parts),
    Tree(TreeAction),
    Pick(Option<Pick>),
    /// An answer to a question: the scenario's name, the step, the choice.
    Answer(String, usize, usize),
    /// Make the decisions of this server, or only watch.
    TakePlace(Option<ServerId>),
    Legend,
    Black,
    /// The pointer as a large dot.
    Laser,
    /// A server was dragged: its place, as shares of width and height.
    Move(ServerId, (f64, f64)),
    /// Back to the places that the layout gives.
    Tidy,
    /// Zxids and phases on the servers, or their values.
    Details,
    /// The challenge is given up: show why.
    GiveUp,
}

/// How the run is shown.
#[derive(Clone, Debug, PartialEq)]
pub struct ViewOptions {
    pub view: View,
    /// The stage shows one message at a time, with the rule that decides.
    pub follows: bool,
    pub parts: Parts,
    /// What the lesson points at.
    pub highlight: Highlight,
    pub tree: TreeOptions,
    pub pick: Option<Pick>,
    /// Answers by scenario and step.
    pub answers: BTreeMap<(String, usize), usize>,
    /// The server whose place the student has taken.
    pub you: Option<ServerId>,
    pub legend: bool,
    pub black: bool,
    pub laser: bool,
    /// The servers show zxids and phases.
    pub details: bool,
    /// How the servers stand. Only a released link can name another geometry than the ring.
    pub geometry: Geometry,
    /// The servers that were dragged.
    pub moved: BTreeMap<ServerId, (f64, f64)>,
    pub given_up: bool,
    /// How often the challenge was begun.
    pub attempts: u32,
}

impl Default for ViewOptions {
    fn default() -> ViewOptions {
        ViewOptions {
            view: View::Stage,
            follows: false,
            parts: Parts::ALL,
            highlight: Highlight::default(),
            tree: TreeOptions::default(),
            pick: None,
            answers: BTreeMap::new(),
            you: None,
            legend: false,
            black: false,
            laser: false,
            details: false,
            geometry: Geometry::Ring,
            moved: BTreeMap::new(),
            given_up: false,
            attempts: 0,
        }
    }
}

impl ViewOptions {
    pub fn choose(&mut self, choice: ViewAction) {
        match choice {
            ViewAction::Show(view) => (self.view, self.tree.opened) = (view, None),
            ViewAction::Following(true) => {
                self.view = View::Stage;
                self.follows = true;
            }
            ViewAction::Following(false) => self.follows = false,
            ViewAction::Parts(parts) => self.parts = parts,
            ViewAction::Tree(action) => self.tree.choose(action, &self.highlight),
            ViewAction::Pick(pick) => self.pick = pick,
            ViewAction::Answer(scenario, step, choice) => {
                self.answers.insert((scenario, step), choice);
            }
            ViewAction::TakePlace(server) => self.you = server,
            ViewAction::Legend => self.legend = !self.legend,
            ViewAction::Black => self.black = !self.black,
            ViewAction::Laser => self.laser = !self.laser,
            ViewAction::Move(server, (x, y)) => {
                self.moved.insert(server, (x.clamp(0.0, 1.0), y.clamp(0.0, 1.0)));
            }
            ViewAction::Details => self.details = !self.details,
            ViewAction::Tidy => self.moved.clear(),
            ViewAction::GiveUp => self.given_up = true,
        }
    }

    /// Following rests while another view is open.
    pub fn is_following(&self) -> bool {
        self.follows && self.view == View::Stage
    }

    /// The layout of the servers, for a link.
    pub fn places(&self) -> Places {
        let share = |share: f64| (share * 1000.0).round() as u16;
        let moved = self.moved.iter().map(|(id, (x, y))| (*id, share(*x), share(*y))).collect();
        Places { geometry: self.geometry, moved }
    }

    pub fn take_places(&mut self, places: &Places) {
        self.geometry = places.geometry;
        self.moved.clear();
        for (id, x, y) in &places.moved {
            self.choose(ViewAction::Move(*id, (f64::from(*x) / 1000.0, f64::from(*y) / 1000.0)));
        }
    }

    /// All answers as one line, to be kept for the next visit.
    pub fn answers_as_text(&self) -> String {
        self.answers
            .iter()
            .map(|((name, step), choice)| format!("{name}/{step}={choice}"))
            .collect::<Vec<_>>()
            .join(";")
    }

    /// Takes up answers that were kept; what can't be read is left out.
    pub fn take_answers(&mut self, text: &str) {
        for part in text.split(';') {
            let parsed = part.split_once('=').and_then(|(place, choice)| {
                let (name, step) = place.rsplit_once('/')?;
                Some(((name.to_string(), step.parse().ok()?), choice.parse().ok()?))
            });
            self.answers.extend(parsed);
        }
    }

    /// Another run begins; `again`: the same as before.
    pub fn begin(&mut self, again: bool) {
        self.pick = None;
        self.tree = TreeOptions::default();
        self.highlight = Highlight::default();
        self.attempts = if again { self.attempts.saturating_add(1) } else { 1 };
        if !again {
            self.you = None;
            self.given_up = false;
            self.geometry = Geometry::Ring;
            self.moved.clear();
            self.view = View::Stage;
            self.follows = false;
            self.parts = Parts::ALL;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_answer_counts() {
        let mut view_options = ViewOptions::default();
        view_options.choose(ViewAction::Answer("a".into(), 3, 1));
        view_options.choose(ViewAction::Answer("a".into(), 3, 0));
        view_options.choose(ViewAction::Answer("a".into(), 4, 2));
        assert_eq!(view_options.answers.get(&("a".into(), 3)), Some(&0), "whoever repeats a passage answers again");
        assert_eq!(view_options.answers.len(), 2);
        let mut again = ViewOptions::default();
        again.take_answers(&view_options.answers_as_text());
        again.take_answers("nonsense;a/b=c;=;/1=");
        assert_eq!(again.answers, view_options.answers);
    }

    #[test]
    fn attempts_are_counted_and_another_run_begins_anew() {
        let mut view_options = ViewOptions::default();
        view_options.begin(false);
        view_options.begin(true);
        view_options.choose(ViewAction::GiveUp);
        view_options.choose(ViewAction::Legend);
        assert_eq!((view_options.attempts, view_options.given_up), (2, true));
        view_options.begin(false);
        assert_eq!((view_options.attempts, view_options.given_up, view_options.legend), (1, false, true));
    }
}
