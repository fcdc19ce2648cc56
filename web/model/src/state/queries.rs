//! Answers the questions of the page, by handing each to the parts that it is about.

use crate::action::view_options::ViewAction;
use crate::action::{Dialog, Panel, View};
use crate::history::playback::player::Player;
use crate::history::run_until::Goal;
use crate::history::timeline::Timeline;
use crate::live::lookups;
use crate::pictures::Scene;
use crate::pictures::stage::gestures::moves::MovableClient;
use crate::pictures::timeline::Overview;
use crate::state::following::viewpoint::Viewpoint;
use crate::state::following::your_turn::Turn;
use crate::state::lesson_text::{self, ScenarioText};
use crate::state::live::Live;
use crate::state::location::Location;
use crate::state::narration::Narrator;
use crate::state::reading::{Passage, Pause, Reading};
use crate::state::suggestion::Suggestion;
use crate::state::{Mode, State, layout, question, saving, scene, tools};
use crate::texts::Key;
use std::rc::Rc;
use zebu_core::scenario::{Question, Run};
use zebu_core::shrink::Search;
use zebu_core::sim::WorldSpec;
use zebu_core::sim::trace::TraceRecord;
use zebu_core::sim::view::WorldView;
use zebu_live::health::Health;
use zebu_live::znodes::Details;
use zebu_scenario_file::saved_run::SavedRun;

impl State {
    /// The run.
    pub fn timeline(&self) -> &Timeline {
        &self.playback.timeline
    }

    pub fn player(&self) -> &Player {
        &self.playback.player
    }

    pub fn spec(&self) -> &WorldSpec {
        self.playback.setup.spec()
    }

    /// The world at the moment that is shown.
    pub fn view(&self) -> &Rc<WorldView> {
        &self.playback.view
    }

    pub fn scenario(&self) -> Option<&Run> {
        self.mode.scenario()
    }

    pub fn is_exercise(&self) -> bool {
        self.mode.exercise().is_some()
    }

    pub fn live(&self) -> Option<&Live> {
        self.mode.live()
    }

    /// The goal that the run is on its way to.
    pub fn goal(&self) -> Option<&Goal> {
        self.time.goal()
    }

    /// How many runs a search has tried, while it goes on.
    pub fn searching(&self) -> Option<u32> {
        self.search.as_ref().map(Search::tried)
    }

    /// This moment, for a picture.
    pub fn scene(&self) -> Scene<'_> {
        let timeline = self.timeline();
        let events = scene::events_up_to(timeline, timeline.moment());
        let outcomes = timeline.history().outcomes().upto(timeline.moment());
        // Between two passages, the headline is the lesson's.
        let has_note = self.passage().is_some_and(|passage| passage.is_start() || passage.note().is_some());
        let narrator = (!has_note).then(|| self.narrator());

        Scene {
            world: timeline.world(),
            view: self.view(),
            mirror: self.playback.mirror(),
            branches: self.live().and_then(Live::branches),
            events,
            recent: self.scene.recent(events),
            before: self.scene.before(),
            outcomes,
            recent_outcomes: self.scene.recent_outcomes(outcomes),
            wave: narrator.and_then(Narrator::wave),
            side: narrator.and_then(Narrator::side),
            highlight: &self.view_options.highlight,
            options: &self.view_options,
            is_passage: self.scenario().is_some() && !timeline.driver().is_past_end(),
            is_asking: self.reading().is_some_and(Reading::is_asking),
            shows_replicas: self.layout.uses_tools(&self.mode, &self.playback)
                || scene::shows_replicas(self.mode.lesson(), self.view()),
            is_first_screen: self.mode.welcome().is_some(),
            focus: self.following.focus(self.viewpoint()),
            selected: self.selected,
            texts: &self.texts,
            size: scene::layout_size(self.size),
            smallest_type: scene::smallest_type(self.layout.is_classroom, self.size.0),
        }
    }

    /// The clients that can be moved by hand. A built-in puzzle has no such move.
    pub fn movable_clients(&self) -> Vec<MovableClient> {
        if self.playback.referee().is_some_and(|referee| referee.puzzle.is_some()) {
            return Vec::new();
        }
        MovableClient::all(&self.scene())
    }

    pub fn narrator(&self) -> Narrator<'_> {
        let timeline = self.timeline();
        Narrator {
            playback: &self.playback,
            mode: &self.mode,
            following: &self.following,
            texts: &self.texts,
            recent: self.scene.recent_outcomes(timeline.history().outcomes().upto(timeline.moment())),
            details: self.view_options.details,
        }
    }

    pub fn location(&self) -> Location<'_> {
        Location {
            playback: &self.playback,
            time: &self.time,
            mode: &self.mode,
            reading: self.reading(),
            navigation: &self.navigation,
            view_options: &self.view_options,
            dialog: self.dialog,
        }
    }

    /// What the page is about, for the browser's tab and history.
    pub fn subject(&self) -> String {
        let texts = &self.texts;
        match (self.dialog, &self.mode) {
            (Some(Dialog::Course(page)), _) => texts.t(page.title()),
            (Some(Dialog::Exam), _) => texts.t(Key::ExamTitle),
            (_, Mode::Welcome(_)) => texts.t(Key::AppTitle),
            (_, Mode::Free) => texts.t(Key::AppFree),
            (_, Mode::Lesson(lesson)) => texts.own(lesson.run().title()),
            (_, Mode::Live(_)) => texts.t(Key::WelcomeReal),
            (_, Mode::WhatIf(_)) => texts.t(Key::LiveWhatif),
        }
    }

    /// Everything that makes this run, and where it stands.
    pub fn run(&self) -> SavedRun {
        saving::saved_run(&self.playback, &self.mode, &self.time, &self.view_options)
    }

    /// All records of this branch up to now.
    pub fn records(&self) -> Vec<TraceRecord> {
        saving::records(&self.playback, &self.mode)
    }

    pub fn viewpoint(&self) -> Viewpoint<'_> {
        Viewpoint::new(&self.mode, &self.view_options, &self.texts)
    }

    pub fn is_following(&self) -> bool {
        self.viewpoint().is_following()
    }

    /// Whether a student is in a server's place.
    pub fn is_deciding(&self) -> bool {
        self.viewpoint().you().is_some()
    }

    /// The student's decision in a server's place.
    pub fn turn(&self) -> Option<Turn> {
        self.following.turn(&self.playback, self.viewpoint())
    }

    pub(super) fn reading(&self) -> Option<Reading<'_>> {
        self.following.reading(&self.mode, &self.playback)
    }

    /// The passage at which the lesson stands.
    pub fn passage(&self) -> Option<Passage<'_>> {
        self.reading().map(Reading::passage)
    }

    /// Whether the words above the picture have a zxid such as `1:6`. Any teacher's lesson can, so only the text tells.
    pub fn names_zxid(&self) -> bool {
        let has_zxid =
            |text: &str| text.as_bytes().windows(3).any(|three| matches!(three, [b'0'..=b'9', b':', b'0'..=b'9']));
        if let Some(note) = self.passage().and_then(|passage| passage.note()) {
            return has_zxid(&self.texts.own(note));
        }

        let caption = self.narrator().caption();
        has_zxid(&caption.text) || has_zxid(&caption.why)
    }

    /// The question of the next passage, once the answer to the last one has been read.
    pub fn question(&self) -> Option<(usize, &Question)> {
        self.reading()?.question()
    }

    /// The answer that the last passage has shown.
    pub fn answer(&self) -> Option<question::Answer> {
        question::current_answer(self.reading()?, &self.view_options, &self.texts)
    }

    /// The pause that ends by itself now, if there is one.
    pub fn pause_to_read(&self) -> Option<Pause> {
        if self.goal().is_some() || self.dialog.is_some() {
            return None;
        }
        self.reading()?.pause(&self.texts, self.layout.is_classroom)
    }

    /// What the passage that plays or comes next will have shown at its end.
    pub fn next_note(&self) -> Option<String> {
        self.reading()?.next_note().map(|note| self.texts.own(note))
    }

    /// What the lesson says at this moment.
    pub fn lesson_text(&self) -> Option<ScenarioText> {
        let reading = self.reading()?;
        let onward = self.navigation.onward(&self.mode);
        let goes_on = self.pause_to_read().is_some();
        Some(lesson_text::of_lesson(reading, &self.following, &self.view_options, &self.texts, onward, goes_on))
    }

    /// The name of the course's lesson, once it has been played to its end.
    pub fn finished_lesson(&self) -> Option<&str> {
        self.reading()?.finished_lesson()
    }

    /// The name of the puzzle, if it was solved here. Watching a solution doesn't count.
    pub fn solved_puzzle(&self) -> Option<&str> {
        if self.mode.attempt().has_solved(self.playback.referee()?) { self.mode.course_lesson() } else { None }
    }

    pub fn panels_in_tools(&self) -> Vec<Panel> {
        tools::panels(self.view_options.view, &self.mode, &self.playback)
    }

    pub fn views_in_tools(&self) -> Vec<View> {
        tools::views(self.view_options.view, self.way_back().as_ref(), &self.mode, &self.playback)
    }

    /// The views of real servers that the footer has.
    pub fn live_pages(&self) -> Vec<View> {
        tools::live_pages(self.view_options.view, &self.playback)
    }

    pub fn shown_panels(&self) -> Vec<Panel> {
        self.layout.shown_panels(&self.mode, &self.playback)
    }

    /// Whether the article continues below what is shown.
    pub fn has_article(&self) -> bool {
        self.mode.welcome().is_some() && !self.layout.is_classroom
    }

    pub fn has_player(&self) -> bool {
        self.layout.has_player(self.view_options.view, &self.mode, &self.playback)
    }

    pub fn suggestion(&self) -> Option<Suggestion> {
        Suggestion::of(&self.mode, &self.playback)
    }

    /// What leads back to the stage, or to the view that the lesson has chosen.
    pub fn way_back(&self) -> Option<ViewAction> {
        let chosen = self.mode.lesson().and_then(|lesson| self.scene.view_of(lesson));
        let home = chosen.filter(|view| view.suits(self.spec().protocol)).unwrap_or_default();
        layout::way_back(home, &self.view_options, &self.mode, &self.playback)
    }

    /// The whole run, for the timeline.
    pub fn overview(&self) -> Overview {
        let run = self.timeline();
        let bookmarks: Vec<_> = self.time.bookmarks.iter().filter(|mark| mark.line == run.branch()).collect();
        Overview::new(&self.texts, run.history(), run.moment(), &bookmarks)
    }

    /// The state of the real ensemble, while the page shows the present.
    pub fn health(&self) -> Option<&Health> {
        self.live()?.health(&self.playback)
    }

    /// What the servers have said about the open znode. `None` unless they can be asked.
    pub fn znode_details(&self) -> Option<lookups::LookupAnswer<Details>> {
        self.live()?.znode_details(&self.view_options.tree)
    }
}
