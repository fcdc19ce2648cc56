//! What the pictures get to see of the state: which picture a lesson asks for, and what has just happened.

#[cfg(test)]
mod tests;

use crate::action::view_options::ViewOptions;
use crate::action::{Highlight, View};
use crate::history::event_index::Entry;
use crate::history::load::has_load;
use crate::history::outcomes::Outcome;
use crate::history::timeline::Timeline;
use crate::history::waves::WaveKind;
use crate::lessons::storyboard::NamedView;
use crate::pictures::{CLASS_TYPE, SMALL_TYPE};
use crate::state::lesson::OpenLesson;
use crate::state::playback::Playback;
use std::rc::Rc;
use zebu_core::scenario::Run;
use zebu_core::sim::view::WorldView;

/// Microseconds for which the mark of an event stays in a run that goes on in real time, where nobody has to act.
const RECENT: u64 = 3_000_000;

/// Microseconds of the run between two views that are kept. An event can stay recent for this much longer.
const KEEP_EVERY: u64 = 1_000_000;

/// The most recent events that a picture looks at.
const MAX_RECENT: usize = 2_000;

/// The smallest picture that is laid out. A smaller one is scaled down.
const SMALLEST: (f64, f64) = (320.0, 240.0);

/// The narrowest picture that has room for the large type of the classroom.
const CLASSROOM_WIDTH: f64 = 680.0;

/// What is kept from one moment to the next.
#[derive(Default)]
pub(super) struct SceneMemory {
    /// How many passages had begun when the lesson last chose the view.
    passages_begun: Option<usize>,
    /// Oldest first. The recent events are those after the first one.
    earlier: Vec<EarlierView>,
    /// Branch and moment of the only earlier view, unless the run goes on in real time.
    start: Option<(u32, u64)>,
}

struct EarlierView {
    moment: u64,
    /// How many listed events had happened.
    events: usize,
    /// Microseconds of the run.
    at: u64,
    /// Missing if it would take too long to compute.
    view: Option<Rc<WorldView>>,
}

impl SceneMemory {
    /// Those of the events up to now that have just happened.
    pub(super) fn recent<'a>(&self, events: &'a [Entry]) -> &'a [Entry] {
        let older = self.earlier.first().map_or(events.len(), |earlier| earlier.events);
        events.get(older.max(events.len().saturating_sub(MAX_RECENT))..).unwrap_or_default()
    }

    /// Those of the outcomes up to now that have just happened.
    pub(super) fn recent_outcomes<'a>(&self, outcomes: &'a [Outcome]) -> &'a [Outcome] {
        let Some(earlier) = self.earlier.first() else { return &[] };
        &outcomes[outcomes.partition_point(|outcome| outcome.moment <= earlier.moment)..]
    }

    /// The view that the lesson asks for now.
    pub(super) fn view_of(&self, lesson: &OpenLesson) -> Option<View> {
        Some(lesson.show_of(self.passages_begun?)?.view.view())
    }

    /// The world before the recent events.
    pub(super) fn before(&self) -> Option<&WorldView> {
        self.earlier.first()?.view.as_deref()
    }

    /// Chooses the view and the highlight that the lesson asks for. Returns whether the view has changed.
    pub(super) fn follow_storyboard(
        &mut self,
        lesson: &OpenLesson,
        playback: &Playback,
        options: &mut ViewOptions,
    ) -> bool {
        let passages_begun = starts_of_passages(Some(lesson.run()), &playback.timeline).len();
        let Some(show) = lesson.show_of(passages_begun) else { return false };

        // Within a passage, the user's own choice of a view holds.
        let is_new = self.passages_begun.replace(passages_begun) != Some(passages_begun);
        // Whoever has begun to follow messages goes on with that.
        let may_choose = lesson.follows() || !options.is_following();
        let is_other = show.view != NamedView::of(options) && show.view.suits(playback.setup.spec().protocol);
        let changes_view = is_new && may_choose && is_other;
        if changes_view {
            show.view.open(options);
        }
        if is_new {
            options.parts = show.parts;
        }

        // After a command, the story is the user's.
        let highlights = playback.timeline.commands().is_empty() && !lesson.is_interrupted(playback);
        options.highlight = if highlights { show.highlight.clone() } else { Highlight::default() };
        changes_view
    }

    /// Brings the start of the recent events up to this moment. `has_goal` tells that the run only passes through it.
    pub(super) fn look_back(&mut self, scenario: Option<&Run>, playback: &Playback, has_goal: bool) {
        let timeline = &playback.timeline;
        let driver = timeline.driver();
        match starts_of_passages(scenario, timeline).last() {
            Some(start) if !driver.is_past_end() => self.look_back_to(timeline, *start),
            // What has prepared a lesson is not a part of its story.
            None if driver.begins_passage() => self.look_back_to(timeline, timeline.moment()),
            _ if driver.mirror().is_some() || has_load(timeline.world()) => {
                self.look_back_some_seconds(playback, has_goal);
            }
            Some(_) | None => self.look_back_to_last_action(playback, has_goal),
        }
    }

    fn look_back_to(&mut self, timeline: &Timeline, moment: u64) {
        let start = Some((timeline.branch(), moment));
        if self.start != start || self.before().is_none() {
            self.keep_only(timeline, moment, view_at(timeline, moment));
        }
    }

    fn look_back_to_last_action(&mut self, playback: &Playback, has_goal: bool) {
        let timeline = &playback.timeline;
        let moment = last_action(timeline).saturating_sub(1);

        // A replay takes as long as the jump itself.
        let is_moving = playback.is_dragging() || has_goal;
        if !is_moving {
            self.look_back_to(timeline, moment);
        } else if self.start != Some((timeline.branch(), moment)) {
            self.keep_only(timeline, moment, None);
        }
    }

    fn keep_only(&mut self, timeline: &Timeline, moment: u64, view: Option<Rc<WorldView>>) {
        let at = view.as_ref().map_or(0, |view| view.at.0);
        self.earlier = vec![EarlierView { moment, events: events_up_to(timeline, moment).len(), at, view }];
        self.start = Some((timeline.branch(), moment));
    }

    /// Playback keeps a few of the views that it has made anyway, so it never has to replay anything.
    fn look_back_some_seconds(&mut self, playback: &Playback, has_goal: bool) {
        let was_fixed = self.start.take().is_some();
        if playback.jumped || was_fixed || self.earlier.is_empty() {
            self.earlier = vec![some_seconds_ago(playback, has_goal)];
        }

        let now = playback.view.at.0;
        let events = events_up_to(&playback.timeline, playback.timeline.moment()).len();
        if self.earlier.last().is_none_or(|last| now.saturating_sub(last.at) >= KEEP_EVERY) {
            let moment = playback.timeline.moment();
            self.earlier.push(EarlierView { moment, events, at: now, view: Some(playback.view.clone()) });
        }
        while self.earlier.get(1).is_some_and(|next| now.saturating_sub(next.at) >= RECENT) {
            self.earlier.remove(0);
        }
    }
}

/// The size in which a picture is laid out.
pub(super) fn layout_size((width, height): (f64, f64)) -> (f64, f64) {
    (width.max(SMALLEST.0), height.max(SMALLEST.1))
}

pub(super) fn smallest_type(is_classroom: bool, width: f64) -> f64 {
    if is_classroom && width >= CLASSROOM_WIDTH { CLASS_TYPE } else { SMALL_TYPE }
}

/// A lesson leaves them out, unless it is about certain servers or one has failed.
pub(super) fn shows_replicas(lesson: Option<&OpenLesson>, view: &WorldView) -> bool {
    let Some(lesson) = lesson else { return true };
    let has_fault = view.servers.iter().any(|server| !server.serving || server.paused) || !view.links.is_empty();
    lesson.show_of(0).is_none() || has_fault || lesson.pictures().any(|show| !show.highlight.servers.is_empty())
}

/// The moments at which passages have begun. The moment between two passages belongs to the earlier one, whose note
/// is shown then.
fn starts_of_passages(scenario: Option<&Run>, timeline: &Timeline) -> Vec<u64> {
    let driver = timeline.driver();
    let first_step = scenario.and_then(|scenario| scenario.steps().first());
    let waits_at_first_step = driver.begins_passage() && matches!(driver.current_step(), Some((0, _)));
    let has_begun_at_once = first_step.is_some_and(|step| step.note.is_some()) && !waits_at_first_step;

    let starts = timeline.scenario_steps().iter().copied();
    starts.filter(|start| *start < timeline.moment() && (*start > 0 || has_begun_at_once)).collect()
}

fn some_seconds_ago(playback: &Playback, has_goal: bool) -> EarlierView {
    let at = playback.view.at.0.saturating_sub(RECENT);
    let all = events_up_to(&playback.timeline, playback.timeline.moment());
    let events = all.partition_point(|entry| entry.at.0 < at);

    // A replay takes as long as the jump itself.
    let is_moving = playback.is_dragging() || has_goal;
    let is_costly = playback.timeline.is_large() || playback.timeline.driver().mirror().is_some();
    let view = match all.get(events) {
        None => Some(playback.view.clone()),
        Some(_) if is_moving || is_costly => None,
        Some(first) => view_at(&playback.timeline, first.event.saturating_sub(1)),
    };
    let moment = all.get(events).map_or(playback.timeline.moment(), |first| first.event.saturating_sub(1));
    EarlierView { moment, events, at, view }
}

/// The moment of the last request of a person, or of the last fault or repair.
fn last_action(timeline: &Timeline) -> u64 {
    let command = timeline.commands().last().map_or(0, |(moment, _)| *moment);
    let waves = timeline.history().waves().upto(timeline.moment()).iter().rev();
    let mut later = waves.take_while(|wave| wave.moment > command);
    later.find(|wave| wave.kind == WaveKind::Intervention).map_or(command, |wave| wave.moment)
}

fn view_at(timeline: &Timeline, moment: u64) -> Option<Rc<WorldView>> {
    timeline.peek(moment).map(|driver| Rc::new(driver.world().view()))
}

pub(super) fn events_up_to(timeline: &Timeline, moment: u64) -> &[Entry] {
    let events = timeline.history().entries();
    &events[..events.partition_point(|entry| entry.event <= moment)]
}
