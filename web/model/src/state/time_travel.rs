//! Time travel: running to a goal, branches, bookmarks.

use crate::action::Dialog;
use crate::history::branch_diff::BranchComparison;
use crate::history::run_until::{Goal, RunResult, RunUntil};
use crate::history::timeline::Timeline;
use crate::live::knowledge;
use crate::state::effect::Effect;
use crate::state::notice::Notice;
use crate::state::playback::Playback;
use crate::texts::{Key, Texts, captions};
use std::rc::Rc;
use std::time::Duration;
use zebu_core::sim::fault::ActiveFaults;
use zebu_core::sim::view::{Upcoming, WorldView};
use zebu_core::time::Instant;
use zebu_scenario_file::saved_run::{Bookmark, SavedRun};

/// Events that the future strip shows.
pub(super) const FUTURE: usize = 8;

const MAX_BOOKMARKS: usize = 50;

/// The most characters in the name of a bookmark: as it is suggested, and as it is typed.
const SUGGESTED_NAME: usize = 60;
const TYPED_NAME: usize = 80;

/// A run towards a goal.
#[derive(Clone, Debug)]
pub(super) struct PendingRun {
    pub(super) run_until: RunUntil,
    /// The saved run that is being opened. Its digest is expected at the goal.
    pub(super) saved: Option<Box<SavedRun>>,
    /// Where it goes back to from the goal, so that the charts show what lies ahead.
    pub(super) returns_to: Option<Return>,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Return {
    Moment(u64),
    Instant(Instant),
}

impl Return {
    /// `None` until the run has come so far.
    fn moment(self, timeline: &Timeline) -> Option<u64> {
        match self {
            Return::Moment(moment) => (moment <= timeline.frontier()).then_some(moment),
            Return::Instant(at) => (at <= timeline.world().now()).then(|| timeline.history().moment_at(at)),
        }
    }
}

/// How a run to a goal has ended.
pub(super) struct GoalOutcome {
    /// Why the goal was missed.
    pub(super) notice: Option<Notice>,
    /// The moment to return to, if it has yet to be played.
    pub(super) goes_on_to: Option<u64>,
    /// The saved run whose digest is expected here.
    pub(super) saved: Option<Box<SavedRun>>,
}

#[derive(Default)]
pub struct TimeTravel {
    pending: Option<PendingRun>,
    /// The run that goes on to the goal out of sight, while the page stands at the moment that it returns to.
    ahead: Option<Box<Timeline>>,
    pub bookmarks: Vec<Bookmark>,
    /// The moment the pointer is over, and the world then.
    pub preview: Option<(u64, Rc<WorldView>)>,
    /// The last comparison of two branches.
    pub comparison: Option<Rc<BranchComparison>>,
    pub active_faults: Rc<ActiveFaults>,
    /// The next events, while paused.
    pub upcoming: Rc<Vec<Upcoming>>,
}

impl TimeTravel {
    /// The goal of the current run to a goal, if there is one.
    pub fn goal(&self) -> Option<&Goal> {
        self.pending.as_ref().map(|pending| &pending.run_until.goal)
    }

    pub(super) fn start(&mut self, pending: PendingRun) {
        self.stop();
        self.pending = Some(pending);
    }

    pub(super) fn stop(&mut self) {
        self.pending = None;
        self.ahead = None;
    }

    /// The run that is computed out of sight, if there is one.
    pub fn ahead(&self) -> Option<&Timeline> {
        self.ahead.as_deref()
    }

    /// Makes at most so many moves towards the goal. `None` unless that ends the run.
    pub(super) fn advance(&mut self, playback: &mut Playback, texts: &Texts, moves: u64) -> Option<GoalOutcome> {
        let mut pending = self.pending.take()?;
        let result = pending.run_until.advance(self.ahead.as_deref_mut().unwrap_or(&mut playback.timeline), moves);
        if matches!(result, RunResult::Unfinished) {
            self.show_progress(playback, pending.returns_to);
            self.pending = Some(pending);
            return None;
        }

        if let Some(ahead) = self.ahead.take() {
            playback.timeline = *ahead;
        }
        let timeline = &mut playback.timeline;
        let notice = match result {
            RunResult::Unfinished | RunResult::Reached => None,
            RunResult::NotFound if pending.returns_to.is_some() => {
                Some(Notice::new(Key::TimedPartlyComputed).with("time", texts.duration(timeline.world().now().0)))
            }
            RunResult::NotFound => Some(Notice::new(Key::TimeTravelToofar)),
            RunResult::Idle => Some(Notice::new(Key::TimeTravelRests)),
        };

        let mut arrival = GoalOutcome { notice, goes_on_to: None, saved: pending.saved };
        match pending.returns_to {
            Some(Return::Moment(moment)) if moment > timeline.frontier() => arrival.goes_on_to = Some(moment),
            Some(Return::Moment(moment)) => timeline.seek(moment),
            Some(Return::Instant(at)) => timeline.seek(timeline.history().moment_at(at)),
            None => {}
        }
        Some(arrival)
    }

    /// The page follows the run up to the moment that it returns to. What comes after that would give the end away.
    fn show_progress(&mut self, playback: &mut Playback, returns_to: Option<Return>) {
        if self.ahead.is_some() {
            return;
        }
        if let Some(moment) = returns_to.and_then(|back| back.moment(&playback.timeline)) {
            self.ahead = Some(Box::new(playback.timeline.clone()));
            playback.timeline.seek(moment);
        }
        playback.note_jump();
    }

    /// Sets a bookmark that is named after the caption of this moment.
    pub(super) fn mark(&mut self, playback: &mut Playback, texts: &Texts) -> Notice {
        if self.bookmarks.len() >= MAX_BOOKMARKS {
            return Notice::new(Key::TimeTravelMarksFull);
        }

        let moment = playback.timeline.moment();
        let entry = playback.timeline.history().caption_at(moment);
        let caption = entry.and_then(|entry| captions::caption(texts, &entry.what, playback.quorum()));
        let name = caption.map_or_else(|| texts.t(Key::TimeTravelMarkStart), |caption| caption.text);
        let name = name.chars().take(SUGGESTED_NAME).collect();

        playback.timeline.keep_anchor();
        self.bookmarks.push(Bookmark { name, line: playback.timeline.branch(), moment });
        Notice::new(Key::TimeTravelMarked).with("n", moment)
    }

    pub(super) fn rename_mark(&mut self, index: usize, name: &str) {
        if let Some(mark) = self.bookmarks.get_mut(index) {
            mark.name = name.chars().take(TYPED_NAME).collect();
        }
    }

    pub(super) fn remove_mark(&mut self, index: usize) {
        if index < self.bookmarks.len() {
            self.bookmarks.remove(index);
        }
    }

    pub(super) fn go_to_mark(&self, index: usize, timeline: &mut Timeline) -> Vec<Effect> {
        match self.bookmarks.get(index) {
            Some(mark) => go_to(timeline, mark.line, mark.moment),
            None => Vec::new(),
        }
    }

    pub(super) fn compare(&mut self, timeline: &Timeline, branch: u32) -> Vec<Effect> {
        self.comparison = timeline.compare(branch).map(Rc::new);
        vec![Effect::Pause, Effect::Open(self.comparison.is_some().then_some(Dialog::Branches))]
    }

    /// Previews the moment at this share of the slider.
    pub(super) fn hover(&mut self, playback: &Playback, share: Option<f32>) {
        let moment = share.map(|share| playback.moment_at_share(share));
        if moment == self.preview.as_ref().map(|(m, _)| *m) {
            return;
        }

        self.preview = moment.and_then(|moment| {
            let driver = playback.timeline.peek(moment)?;
            let mut view = driver.world().view();
            view.servers.retain(|server| !knowledge::is_unknown(driver.mirror(), server.id));
            Some((moment, Rc::new(view)))
        });
    }

    /// Updates the faults and the next events.
    pub(super) fn refresh(&mut self, playback: &Playback) {
        let world = playback.timeline.world();
        let active_faults = world.active_faults();
        if *self.active_faults != active_faults {
            self.active_faults = Rc::new(active_faults);
        }
        let upcoming = if playback.player.is_playing() { Vec::new() } else { world.upcoming(FUTURE) };
        if *self.upcoming != upcoming {
            self.upcoming = Rc::new(upcoming);
        }
    }
}

/// The goal so many seconds ahead. Only events move the clock, so it goes at least to the next one.
pub(super) fn goal_after(playback: &Playback, seconds: u32) -> Goal {
    let wanted = playback.view.at + Duration::from_secs(seconds.into());
    Goal::Passed(playback.timeline.world().next_event_time().map_or(wanted, |next| next.max(wanted)))
}

pub(super) fn go_to(timeline: &mut Timeline, branch: u32, moment: u64) -> Vec<Effect> {
    if branch != timeline.branch() && !timeline.switch(branch) {
        return vec![Effect::Pause];
    }

    let way = if moment > timeline.frontier() { Effect::Until(Goal::Moment(moment)) } else { Effect::Seek(moment) };
    vec![Effect::Pause, way]
}

pub(super) fn switch_branch(timeline: &mut Timeline, id: u32) -> Vec<Effect> {
    let end = timeline.branches().iter().find(|branch| branch.id == id).map(|branch| branch.end);
    if !timeline.switch(id) {
        return vec![Effect::Pause];
    }

    let mut effects = vec![Effect::Pause, Effect::ShowJump];
    // A branch from a link has not been played here yet.
    if let Some(end) = end
        && end > timeline.frontier()
    {
        effects.push(Effect::Until(Goal::Moment(end)));
    }
    effects
}

/// The preparation of a run can't be undone.
pub(super) fn undo(playback: &mut Playback) -> Vec<Effect> {
    if playback.own_commands().is_empty() {
        return vec![Effect::Pause, Effect::Notify(Notice::new(Key::TimeTravelUndoNothing))];
    }

    playback.timeline.undo();
    vec![Effect::Pause, Effect::ShowJump, Effect::Notify(Notice::new(Key::TimeTravelUndone))]
}
