//! What the pictures get to see of the state: which picture a lesson asks for, and what has just happened.

#[cfg(test)]
mod tests;

use crate::action::{Highlight, View};
use crate::history::event_index::Entry;
use crate::lessons::storyboard::Show;
use crate::pictures::{CLASS_TYPE, SMALL_TYPE, Scene};
use crate::state::State;
use std::rc::Rc;
use zebu_core::typed::view::WorldView;

/// Microseconds of the run for which an event outside of a passage counts as recent.
const RECENT: u64 = 3_000_000;

/// Microseconds of the run between two views that are kept. An event can stay recent for this much longer.
const KEEP_EVERY: u64 = 1_000_000;

/// The most recent events that a picture looks at.
const MAX_RECENT: usize = 2_000;

/// The smallest picture that is laid out. A smaller one is scaled down.
const SMALLEST: (f64, f64) = (320.0, 240.0);

/// What is kept from one moment to the next.
#[derive(Default)]
pub(super) struct SceneMemory {
    /// How many passages had begun when the lesson last chose the view.
    passages_begun: Option<usize>,
    /// Oldest first. The recent events are those after the first one.
    earlier: Vec<EarlierView>,
    /// Branch and moment of the only earlier view, if it is the start of a passage.
    passage_start: Option<(u32, u64)>,
}

struct EarlierView {
    /// How many listed events had happened.
    events: usize,
    /// Microseconds of the run.
    at: u64,
    /// Missing if it would take too long to compute.
    view: Option<Rc<WorldView>>,
}

impl State {
    /// This moment, for a picture.
    pub fn scene(&self) -> Scene<'_> {
        let events = self.events_up_to(self.timeline.moment());
        let earlier = self.time.scene.earlier.first();
        let older = earlier.map_or(events.len(), |earlier| earlier.events);

        Scene {
            world: self.timeline.world(),
            view: &self.view,
            mirror: self.mirror(),
            branches: self.branches(),
            events,
            recent: events.get(older.max(events.len().saturating_sub(MAX_RECENT))..).unwrap_or_default(),
            before: earlier.and_then(|earlier| earlier.view.as_deref()),
            highlight: &self.view_options.highlight,
            options: &self.view_options,
            is_asking: self.question().is_some() || self.is_at_first_question(),
            shows_replicas: self.shows_replicas(),
            focus: self.focus(),
            selected: self.selected,
            texts: &self.texts,
            size: (self.size.0.max(SMALLEST.0), self.size.1.max(SMALLEST.1)),
            smallest_type: if self.stage_mode && self.size.0 >= 680.0 { CLASS_TYPE } else { SMALL_TYPE },
        }
    }

    /// A lesson leaves them out, unless it is about certain servers or one has failed.
    fn shows_replicas(&self) -> bool {
        let has_fault =
            self.view.servers.iter().any(|server| !server.serving || server.paused) || !self.view.links.is_empty();
        let names_servers =
            || (0..).map_while(|number| self.show_of(number)).any(|show| !show.highlight.servers.is_empty());
        self.show_of(0).is_none() || self.tools || has_fault || names_servers()
    }

    /// It already holds while the last caption before the question is still being read.
    fn is_at_first_question(&self) -> bool {
        let driver = self.timeline.driver();
        let first = self.scenario().and_then(|lesson| lesson.steps().iter().position(|step| step.predict.is_some()));
        self.script_holds()
            && driver.begins_passage()
            && driver.current_step().is_some_and(|(step, _)| Some(step) == first)
    }

    /// The picture of a passage, counted from 1, or the opening for 0.
    fn show_of(&self, passage: usize) -> Option<&Show> {
        self.open_lesson()?.lesson.storyboard.passage(passage)
    }

    /// Whether the lesson shows the sale of a seat.
    pub fn has_seat(&self) -> bool {
        self.lesson_shows(View::Seat)
    }

    pub(super) fn lesson_follows(&self) -> bool {
        self.lesson_shows(View::OneMessage)
    }

    fn lesson_shows(&self, view: View) -> bool {
        (0..).map_while(|number| self.show_of(number)).any(|show| show.view == view)
    }

    /// Brings the wording, the choice of the picture, and the start of the recent events, up to this moment.
    pub(super) fn refresh_scene(&mut self) {
        if !self.texts.is_weighted && self.timeline.world().weighted_members().is_some() {
            self.texts = self.texts.weighted();
        }

        let starts = self.starts_of_passages();
        self.follow_storyboard(starts.len());

        let driver = self.timeline.driver();
        match starts.last() {
            Some(start) if !driver.is_past_end() => self.look_back_to_passage(*start),
            // What has prepared a lesson is not a part of its story.
            None if driver.begins_passage() => self.look_back_to_passage(self.timeline.moment()),
            Some(_) | None => self.look_back_some_seconds(),
        }
    }

    /// The moments at which passages have begun. The moment between two passages belongs to the earlier one, whose note
    /// is shown then.
    fn starts_of_passages(&self) -> Vec<u64> {
        let driver = self.timeline.driver();
        let first_step = self.scenario().and_then(|scenario| scenario.steps().first());
        let waits_at_first_step = driver.begins_passage() && matches!(driver.current_step(), Some((0, _)));
        let has_begun_at_once = first_step.is_some_and(|step| step.note.is_some()) && !waits_at_first_step;

        let starts = self.timeline.scenario_steps().iter().copied();
        starts.filter(|start| *start < self.timeline.moment() && (*start > 0 || has_begun_at_once)).collect()
    }

    fn follow_storyboard(&mut self, passages_begun: usize) {
        let Some(show) = self.show_of(passages_begun).cloned() else { return };

        // Within a passage, the user's own choice of a view holds.
        let is_new = self.time.scene.passages_begun.replace(passages_begun) != Some(passages_begun);
        // Whoever has begun to follow messages goes on with that.
        if is_new
            && (self.lesson_follows() || !self.is_following())
            && show.view != self.view_options.view
            && show.view.suits(self.spec().protocol)
        {
            self.view_options.view = show.view;
            self.menu = None;
        }

        // After a command, the story is the user's.
        let highlights = self.timeline.commands().is_empty() && !self.is_interrupted();
        self.view_options.highlight = if highlights { show.highlight.clone() } else { Highlight::default() };
    }

    fn look_back_to_passage(&mut self, start: u64) {
        let key = Some((self.timeline.branch(), start));
        if self.time.scene.passage_start == key {
            return;
        }

        let view = self.view_at(start);
        let at = view.as_ref().map_or(0, |view| view.at.0);
        self.time.scene.earlier = vec![EarlierView { events: self.events_up_to(start).len(), at, view }];
        self.time.scene.passage_start = key;
    }

    /// Playback keeps a few of the views that it has made anyway, so it never has to replay anything.
    fn look_back_some_seconds(&mut self) {
        let (now, events) = (self.view.at.0, self.events_up_to(self.timeline.moment()).len());
        if self.jumped || self.time.scene.earlier.is_empty() {
            self.time.scene.earlier = vec![self.some_seconds_ago()];
        }

        let SceneMemory { earlier, passage_start, .. } = &mut self.time.scene;
        *passage_start = None;
        if earlier.last().is_none_or(|last| now.saturating_sub(last.at) >= KEEP_EVERY) {
            earlier.push(EarlierView { events, at: now, view: Some(self.view.clone()) });
        }
        while earlier.get(1).is_some_and(|next| now.saturating_sub(next.at) >= RECENT) {
            earlier.remove(0);
        }
    }

    fn some_seconds_ago(&self) -> EarlierView {
        let at = self.view.at.0.saturating_sub(RECENT);
        let all = self.events_up_to(self.timeline.moment());
        let events = all.partition_point(|entry| entry.at.0 < at);

        // A replay takes as long as the jump itself.
        let is_moving = self.is_dragging() || self.goal().is_some();
        let is_costly = self.timeline.is_large() || self.timeline.driver().mirror().is_some();
        let view = match all.get(events) {
            None => Some(self.view.clone()),
            Some(_) if is_moving || is_costly => None,
            Some(first) => self.view_at(first.event.saturating_sub(1)),
        };
        EarlierView { events, at, view }
    }

    fn view_at(&self, moment: u64) -> Option<Rc<WorldView>> {
        self.timeline.peek(moment).map(|driver| Rc::new(driver.world().view()))
    }

    fn events_up_to(&self, moment: u64) -> &[Entry] {
        let events = self.timeline.history().entries();
        &events[..events.partition_point(|entry| entry.event <= moment)]
    }
}
