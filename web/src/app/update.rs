//! What the page does for a frame of the browser, and for an action of the user.

use super::App;
use crate::browser::presenter::PresenterWindow;
use crate::browser::tab::Switch;
use crate::browser::{self, appearance, film};
use yew::Context;
use zebu_lab_model::action::view_options::ViewAction;
use zebu_lab_model::action::{Action, TimeAction};
use zebu_lab_model::frames::budget::FrameRate;
use zebu_lab_model::frames::schedule::PagePart;
use zebu_lab_model::lessons::progress::ANSWERS;
use zebu_lab_model::state::State;
use zebu_lab_model::texts::Key;

/// Moves between two pictures of a film: all that are due, at any speed.
const FILM_MOVES: usize = 2000;

impl App {
    /// Runs one frame. Returns whether the page has to be drawn.
    pub(super) fn frame(&mut self, at: f64) -> bool {
        // A hidden page has no frames, and so asks for nothing.
        self.requests.exchange(&mut self.state);

        let Some(dt) = self.time_step(at) else { return false };
        // The first screen rests while the article is read.
        if browser::article::scrolled_share() >= 1.0 {
            return false;
        }

        let filming = self.film.is_some();
        let far = self.state.goal().is_some();
        let changed = self.advance(dt, far);

        let playing = self.state.player().is_playing();
        let rate = match far {
            true => FrameRate::Far,
            false if playing && self.state.player().speed() > 0 => FrameRate::Fast,
            false => FrameRate::Normal,
        };
        if far && self.state.goal().is_none() {
            self.pace.hurry();
        }
        self.shoot = filming;

        // While the slider is dragged, each move draws one more part; when it rests, all are drawn.
        let is_stale = self.parts.is_stale() && !self.state.playback.is_dragging();
        let draw = self.pace.draw(at, changed || is_stale, rate) || filming;
        if draw {
            self.drawing = Some(browser::clock());
            if playing {
                self.parts.one()
            } else {
                self.parts.all()
            }
            self.picture();
        } else if !far {
            self.move_playhead();
        }
        draw
    }

    /// The milliseconds to play in this frame, or `None` while a film is busy with its last picture.
    fn time_step(&mut self, at: f64) -> Option<f64> {
        let passed = self.frames.next(at);
        let Some(film) = &self.film else { return Some(passed) };
        if film.is_busy() {
            return None;
        }

        // A film continues after each pause, but shows a summary long enough to read it.
        if !self.state.player().is_playing() && !self.film_stays() {
            self.state.reduce(Action::Play);
        }
        Some(film::STEP)
    }

    /// Plays `dt` milliseconds, and measures how long that takes. Returns whether the state has changed.
    fn advance(&mut self, dt: f64, far: bool) -> bool {
        let limit = if self.film.is_some() { FILM_MOVES } else { self.pace.limit() };
        let begun = browser::clock();

        let real_leader = |state: &State| Some(state.playback.mirror()?.leader()?.0.id);
        let leader = real_leader(&self.state);
        let mut changed = self.state.reduce(Action::Frame(dt, limit));
        if self.reduced.holds() {
            changed |= self.state.skip_travel();
        }

        if real_leader(&self.state) != leader {
            self.pace.hurry();
        }
        if changed {
            self.pace.took(browser::clock() - begun, far);
            self.parts.changed();
        }
        changed
    }

    /// Applies an action. Returns whether the page has to be drawn.
    pub(super) fn act(&mut self, ctx: &Context<App>, action: Action) -> bool {
        if let Action::Film(what) = &action {
            self.film(ctx, what);
        }
        if action == Action::Record {
            self.state.recorded().into_iter().for_each(browser::handover::open_editor_with);
        }
        if let Action::Show(panel) = action {
            self.opened = Some(panel);
        }

        let changes_panels = matches!(action, Action::Show(_) | Action::Hide(_));
        let changes_language = matches!(action, Action::Language(_));
        let (notes, answered) = (action == Action::Notes, matches!(action, Action::View(ViewAction::Answer(..))));
        let soon = matches!(action, Action::Ask { .. }) && self.state.player().is_playing();
        let needs = Needs::of(&action);

        let was_classroom = self.state.layout.is_classroom;
        let changed = self.reduce(action);
        if self.state.layout.is_classroom != was_classroom && !self.state.layout.is_embedded {
            Switch::Classroom.set(!was_classroom);
        }
        if self.reduced.holds() {
            self.state.skip_travel();
        }
        if soon {
            // Playback draws it with its next frame.
            self.pace.hurry();
            self.parts.changed();
            return false;
        }
        self.schedule(needs);

        if notes {
            self.notes = PresenterWindow::open(&self.state.texts.t(Key::ClassroomNotes), self.send.clone());
            Switch::Notes.set(self.notes.is_some());
        }
        if answered {
            browser::store(ANSWERS, &self.state.view_options.answers_as_text());
        }
        if changed {
            self.picture();
        }
        if changes_panels {
            browser::store("zebu-panels", &self.state.layout.panels.as_text());
        }
        if changes_language {
            appearance::choose_language(self.state.texts.lang);
        }
        changed
    }

    fn schedule(&mut self, needs: Needs) {
        match needs {
            Needs::Stage => {}
            Needs::Timeline => self.parts.this(PagePart::Foot),
            Needs::Turn => {
                self.parts.changed();
                self.parts.this(PagePart::Foot);
                self.parts.one();
            }
            Needs::All => self.parts.all(),
        }
    }
}

/// The parts of the page that a change redraws at once, besides the stage.
enum Needs {
    /// Nothing else.
    Stage,
    Timeline,
    /// The timeline and one part more: the next change comes soon.
    Turn,
    All,
}

impl Needs {
    fn of(action: &Action) -> Needs {
        match action {
            Action::Resize(..) => Needs::Stage,
            Action::Time(TimeAction::Hover(_)) => Needs::Timeline,
            Action::SeekPlace(_) => Needs::Turn,
            _ => Needs::All,
        }
    }
}
