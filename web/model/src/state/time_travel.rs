//! Time travel: running to a goal, branches, bookmarks.

use crate::action::{Dialog, TimeAction};
use crate::history::branch_diff::Comparison;
use crate::history::milestones::Milestone;
use crate::history::run_until::{Goal, RunResult, RunUntil};
use crate::state::State;
use crate::state::scene::SceneMemory;
use crate::texts::{Key, captions};
use std::rc::Rc;
use std::time::Duration;
use zebu_core::sim::fault::ActiveFaults;
use zebu_core::typed::view::Upcoming;
use zebu_core::typed::view::WorldView;
use zebu_scenario_file::saved_run::{Bookmark, SavedRun};

/// Moves that are made at once; longer runs continue frame by frame.
const AT_ONCE: u64 = 600;

/// Moves per frame of a run to a goal, for each move that playback may make.
const PER_FRAME: u64 = 8;

/// Events that the future strip shows.
const FUTURE: usize = 8;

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
    Instant(zebu_core::time::Instant),
}

#[derive(Default)]
pub struct TimeState {
    pending: Option<PendingRun>,
    pub(super) scene: SceneMemory,
    pub(super) following: super::following::Following,
    /// The milestones at which the last run stopped, and the moment.
    stopped: Option<(u64, Vec<Milestone>)>,
    pub bookmarks: Vec<Bookmark>,
    /// The moment the pointer is over, and the world then.
    pub preview: Option<(u64, Rc<WorldView>)>,
    /// The last comparison of two branches.
    pub comparison: Option<Rc<Comparison>>,
    pub active_faults: Rc<ActiveFaults>,
    /// The next events, while paused.
    pub upcoming: Rc<Vec<Upcoming>>,
}

impl State {
    /// The goal of the current run to a goal, if there is one.
    pub fn goal(&self) -> Option<&Goal> {
        self.time.pending.as_ref().map(|u| &u.run_until.goal)
    }

    /// The milestones at which the last run stopped, while it is still there.
    pub fn stopped_at(&self) -> &[Milestone] {
        match &self.time.stopped {
            Some((moment, milestones)) if *moment == self.timeline.moment() => milestones,
            _ => &[],
        }
    }

    pub(super) fn time(&mut self, action: TimeAction) {
        match action {
            TimeAction::Until(goal) => self.until(goal),
            TimeAction::Skip(seconds) => self.skip(seconds),
            TimeAction::Stop => self.stop_run(),
            TimeAction::Branch(id) => {
                self.pause();
                let played = self.timeline.branches().iter().find(|l| l.id == id).map(|l| l.end);
                if self.timeline.switch(id) {
                    self.arrived();
                    // A branch from a link has not been played here yet.
                    if let Some(end) = played.filter(|end| *end > self.timeline.frontier()) {
                        self.until(Goal::Moment(end));
                    }
                }
            }
            TimeAction::Undo => {
                self.pause();
                if self.timeline.undo().is_some() {
                    self.arrived();
                    self.notify(Key::TimeTravelUndone, Vec::new());
                } else {
                    self.notify(Key::TimeTravelUndoNothing, Vec::new());
                }
            }
            TimeAction::Mark => self.mark(),
            TimeAction::Rename(index, name) => {
                if let Some(mark) = self.time.bookmarks.get_mut(index) {
                    mark.name = name.chars().take(80).collect();
                }
            }
            TimeAction::Unmark(index) => {
                if index < self.time.bookmarks.len() {
                    self.time.bookmarks.remove(index);
                }
            }
            TimeAction::GoMark(index) => {
                let Some(mark) = self.time.bookmarks.get(index) else { return };
                self.go_to(mark.line, mark.moment);
            }
            TimeAction::Go(line, moment) => {
                self.dialog = None;
                self.go_to(line, moment);
            }
            TimeAction::Compare(line) => {
                self.pause();
                self.time.comparison = self.timeline.compare(line).map(Rc::new);
                self.dialog = self.time.comparison.as_ref().map(|_| Dialog::Branches);
            }
            TimeAction::Hover(place) => self.hover(place),
            TimeAction::Import(text) => match SavedRun::from_file(&text) {
                Ok(run) => {
                    self.dialog = None;
                    self.open_run(run);
                }
                Err(error) => self.refuse_run(error),
            },
            TimeAction::NoZxid(what) => {
                let what = what.chars().take(24).collect();
                self.notify(Key::TimeTravelUntilBadzxid, vec![("what", what)]);
            }
            TimeAction::PictureFailed(what) => self.notify(Key::SharePictureFailed, vec![("what", what)]),
        }
    }

    /// Only events move the clock, so it goes at least to the next one.
    fn skip(&mut self, seconds: u32) {
        let wanted = self.view.at + Duration::from_secs(seconds.into());
        self.until(Goal::Passed(self.timeline.world().next_event_time().map_or(wanted, |next| next.max(wanted))));
    }

    fn go_to(&mut self, line: u32, moment: u64) {
        self.pause();
        if line != self.timeline.branch() && !self.timeline.switch(line) {
            return;
        }
        if moment > self.timeline.frontier() {
            self.until(Goal::Moment(moment));
        } else {
            self.seek(moment);
        }
    }

    /// Starts to run to a goal; if it is near, it is reached at once.
    pub(super) fn until(&mut self, goal: Goal) {
        self.start(PendingRun { run_until: RunUntil::new(goal, &self.timeline), saved: None, returns_to: None });
    }

    pub(super) fn start(&mut self, pending: PendingRun) {
        self.pause();
        self.time.pending = Some(pending);
        self.travel(AT_ONCE);
    }

    /// Continues the run to a goal, if there is one. `limit` is the number of moves that playback may make in a frame.
    pub(super) fn continue_run(&mut self, limit: usize) -> bool {
        if self.time.pending.is_none() {
            return false;
        }
        self.travel(limit as u64 * PER_FRAME);
        true
    }

    /// Completes the run to a goal without waiting for frames.
    pub(crate) fn arrive(&mut self) {
        while self.goal().is_some() {
            self.travel(AT_ONCE);
        }
    }

    fn travel(&mut self, moves: u64) {
        if self.stops_at_memory_limit() {
            return;
        }
        let Some(mut pending) = self.time.pending.take() else { return };
        match pending.run_until.advance(&mut self.timeline, moves) {
            RunResult::Unfinished => {
                self.time.pending = Some(pending);
                self.player.jumped(&self.timeline);
                self.jumped = true;
                self.stale = true;
                return;
            }
            RunResult::Reached(milestones) => self.time.stopped = Some((self.timeline.moment(), milestones)),
            RunResult::NotFound if pending.returns_to.is_some() => self
                .notify(Key::TimedPartlyComputed, vec![("time", self.texts.duration(self.timeline.world().now().0))]),
            RunResult::NotFound => self.notify(Key::TimeTravelToofar, Vec::new()),
            RunResult::Idle => self.notify(Key::TimeTravelRests, Vec::new()),
        }
        match pending.returns_to {
            Some(Return::Moment(moment)) if moment > self.timeline.frontier() => {
                return self.until(Goal::Moment(moment));
            }
            Some(Return::Moment(moment)) => self.timeline.seek(moment),
            Some(Return::Instant(at)) => self.timeline.seek(self.timeline.history().moment_at(at)),
            None => {}
        }
        self.arrived();
        if let Some(saved) = pending.saved {
            self.check_saved(&saved);
        }
    }

    /// Stops the run to a goal, and playback.
    pub(super) fn stop_run(&mut self) {
        self.time.pending = None;
        self.player.set_playing(false);
        self.arrived();
    }

    fn arrived(&mut self) {
        self.player.jumped(&self.timeline);
        self.jumped = true;
        self.refresh();
    }

    fn mark(&mut self) {
        if self.time.bookmarks.len() >= 50 {
            self.notify(Key::TimeTravelMarksFull, Vec::new());
            return;
        }
        let (moment, line) = (self.timeline.moment(), self.timeline.branch());
        let need = self.view.servers.first().map_or(1, |s| s.quorum);
        let entry = self.timeline.history().caption_at(moment);
        let words = entry.and_then(|e| captions::caption(&self.texts, &e.what, need)).map(|c| c.text);
        let name = words.unwrap_or_else(|| self.texts.t(Key::TimeTravelMarkStart));
        let name = name.chars().take(60).collect();
        self.timeline.keep_anchor();
        self.time.bookmarks.push(Bookmark { name, line, moment });
        self.notify(Key::TimeTravelMarked, vec![("n", moment.to_string())]);
    }

    fn hover(&mut self, place: Option<f32>) {
        let moment = place.map(|share| {
            let history = self.timeline.history();
            history.event_at(share.clamp(0.0, 1.0) * history.length())
        });
        if moment == self.time.preview.as_ref().map(|(m, _)| *m) {
            return;
        }
        self.time.preview = moment.and_then(|moment| {
            let driver = self.timeline.peek(moment)?;
            let mut view = driver.world().view();
            view.servers.retain(|server| !crate::live::knowledge::is_unknown(driver.mirror(), server.id));
            Some((moment, Rc::new(view)))
        });
    }

    /// Updates the faults and the next events.
    pub(super) fn refresh_time(&mut self) {
        let world = self.timeline.world();
        let active_faults = world.active_faults();
        if *self.time.active_faults != active_faults {
            self.time.active_faults = Rc::new(active_faults);
        }
        let upcoming = if self.player.is_playing() { Vec::new() } else { world.upcoming(FUTURE) };
        if *self.time.upcoming != upcoming {
            self.time.upcoming = Rc::new(upcoming);
        }
    }

    /// Resets time travel for a new run.
    pub(super) fn forget_time(&mut self) {
        self.time = TimeState::default();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::action::Action;
    use crate::action::view_options::ViewAction;
    use crate::texts::Lang;
    use zebu_core::id::ServerId;
    use zebu_core::sim::command::Command;
    use zebu_scenario_file::saved_run::Geometry;

    fn go(s: &mut State, goal: Goal) {
        s.act(Action::Time(TimeAction::Until(goal)));
    }

    #[test]
    fn a_link_opens_at_the_same_digest_with_its_branches_and_bookmarks() {
        let mut s = State::after(Action::Pause);
        go(&mut s, Goal::Moves(900));
        s.reduce(Action::Time(TimeAction::Mark));
        s.reduce(Action::Command(Command::Kill { server: ServerId(5) }));
        go(&mut s, Goal::Moves(300));
        let old = s.digest.unwrap();
        s.reduce(Action::Seek(700));
        s.reduce(Action::Command(Command::Kill { server: ServerId(1) }));
        go(&mut s, Goal::Moves(1500));
        let (digest, moment) = (s.digest.unwrap(), s.timeline().moment());
        let link = s.run().to_link();

        let mut other = State::new(Lang::Zh);
        other.reduce(Action::Route(format!("#/r/{link}")));
        assert!(other.goal().is_some(), "a long way is cut into pieces");
        other.arrive();
        assert_eq!(
            (other.digest.unwrap(), other.timeline().moment(), other.notice_text()),
            (digest, moment, String::new())
        );
        assert_eq!(other.time.bookmarks, s.time.bookmarks);
        other.reduce(Action::Time(TimeAction::Branch(1)));
        other.arrive();
        assert_eq!(other.digest.unwrap(), old);
        assert_eq!(other.timeline().diverged(), None);
        assert_eq!(other.records().len(), {
            s.reduce(Action::Time(TimeAction::Branch(1)));
            s.records().len()
        });
    }

    #[test]
    fn a_link_holds_the_layout_of_the_servers_and_rejects_invalid_ones() {
        let mut s = State::after(Action::Pause);
        s.reduce(Action::View(ViewAction::Geometry(Geometry::Row)));
        s.reduce(Action::View(ViewAction::Move(ServerId(4), (0.25, 0.75))));
        let run = s.run();
        let mut other = State::new(Lang::En);
        other.reduce(Action::View(ViewAction::Move(ServerId(1), (0.5, 0.5))));
        other.reduce(Action::Route(format!("#/r/{}", run.to_link())));
        assert_eq!(
            (other.view_options.geometry, &other.view_options.moved, other.notice_text()),
            (Geometry::Row, &s.view_options.moved, String::new())
        );
        for (key, value) in [("p", "[[4,4000000000,1]]"), ("p", "[[77,1,1]]"), ("g", "\"spiral\"")] {
            let mut json = run.to_json();
            json[key] = serde_json::from_str(value).unwrap();
            let mut s = State::new(Lang::En);
            s.reduce(Action::Time(TimeAction::Import(format!("{{\"format\":\"zebu-run\",\"run\":{json}}}"))));
            assert!(s.notice_text().contains(key) && s.view_options.moved.is_empty(), "{}", s.notice_text());
        }
    }

    #[test]
    fn another_branch_is_compared_and_gone_to() {
        let mut s = State::after(Action::Pause);
        go(&mut s, Goal::Moves(300));
        s.reduce(Action::Seek(200));
        s.reduce(Action::Command(Command::Kill { server: ServerId(1) }));
        go(&mut s, Goal::Moves(50));
        s.reduce(Action::Time(TimeAction::Compare(1)));
        assert_eq!((s.dialog, s.timeline().moment()), (Some(Dialog::Branches), 250), "nothing moves");
        let there = s.time.comparison.as_ref().unwrap().sides[1].moment;
        s.reduce(Action::Time(TimeAction::Go(1, there)));
        assert_eq!((s.dialog, s.timeline().branch(), s.timeline().moment()), (None, 1, 201));
        s.reduce(Action::Time(TimeAction::Compare(1)));
        assert_eq!(s.dialog, None, "a line is not compared with itself");
    }

    #[test]
    fn an_invalid_link_shows_a_notice_and_a_working_page() {
        let good = State::after(Action::Pause).run();
        let wrong_digest = SavedRun::new(good.setup.clone(), good.script.clone(), 0, Some(5)).to_link();
        let mut foreign = good.to_json();
        foreign["v"] = 99.into();
        foreign["s"] = "leader-crash".into();
        let foreign = format!("{{\"format\":\"zebu-run\",\"run\":{foreign}}}");
        for (hash, words) in [
            ("#/r/".into(), "link"),
            ("#/r/AAAA".into(), "link"),
            (format!("#/r/{}", "x".repeat(70_000)), "too long"),
            (format!("#/r/{wrong_digest}"), "another"),
        ] {
            let mut s = State::new(Lang::En);
            s.reduce(Action::Route(hash));
            assert!(s.notice_text().contains(words), "{}", s.notice_text());
            assert_eq!(s.view.servers.len(), 5, "there is something to go on with");
        }
        let mut s = State::after(Action::Pause);
        s.reduce(Action::Time(TimeAction::Import(foreign)));
        assert!(s.notice_text().contains("99"), "{}", s.notice_text());
        assert_eq!(s.scenario().map(|l| l.name()), Some("leader-crash"), "the nearest scenario");
    }

    #[test]
    fn a_broken_run_is_explained_over_the_lesson_it_belongs_to() {
        let mut s = State::new(Lang::En);
        s.reduce(Action::Route("#/r/AAAA?scenario=leader-crash".into()));
        assert!(
            s.notice_text().contains("damaged") && s.notice.as_ref().unwrap().offers_lessons(),
            "{}",
            s.notice_text()
        );
        assert_eq!(s.scenario().map(|l| l.name()), Some("leader-crash"));
        assert!(!s.player().is_playing());
        // The same run, sound, at another moment.
        let link = s.run().to_link();
        s.reduce(Action::Route(format!("#/r/{link}?scenario=leader-crash&step=200")));
        s.arrive();
        assert_eq!((s.timeline().moment(), s.notice_text()), (200, String::new()));
    }

    #[test]
    fn the_link_of_a_scenario_file_holds_its_explanations() {
        let mut own = zebu_scenario_file::write(&crate::lessons::scenarios::find("leader-crash").unwrap());
        own["name"] = "my-lesson".into();
        let mut s = State::new(Lang::En);
        s.reduce(Action::OpenFile(serde_json::to_string(&own).unwrap()));
        go(&mut s, Goal::Moment(250));
        let mut other = State::new(Lang::Zh);
        other.reduce(Action::Route(format!("#/r/{}", s.run().to_link())));
        other.arrive();
        assert_eq!((other.digest, other.notice_text()), (s.digest, String::new()));
        assert_eq!(other.timeline().driver().current_step(), s.timeline().driver().current_step());
    }

    #[test]
    fn bookmarks_are_named_and_found_again() {
        let mut s = State::after(Action::Pause);
        go(&mut s, Goal::Moves(300));
        s.reduce(Action::Time(TimeAction::Mark));
        s.reduce(Action::Time(TimeAction::Rename(0, "here".into())));
        let digest = s.digest;
        go(&mut s, Goal::Moves(100));
        s.reduce(Action::Time(TimeAction::GoMark(0)));
        assert_eq!((s.timeline().moment(), s.digest), (300, digest));
        assert_eq!(s.time.bookmarks[0].name, "here");
        s.reduce(Action::Time(TimeAction::Unmark(0)));
        assert!(s.time.bookmarks.is_empty());
    }

    #[test]
    fn the_next_events_are_listed_while_paused() {
        let mut s = State::after(Action::Pause);
        go(&mut s, Goal::Moves(200));
        let coming = s.time.upcoming.clone();
        assert!(!coming.is_empty() && coming.len() <= FUTURE);
        for next in coming.iter().take(3) {
            match next.message {
                Some(id) => {
                    go(&mut s, Goal::Message(id));
                    assert_eq!(s.view.at, next.event.at, "it runs until the one that was pressed");
                }
                None => {
                    go(&mut s, Goal::Passed(next.event.at));
                    // An earlier event may have restarted the timer, so that it does not expire at this time.
                    assert!(
                        s.view.at <= next.event.at && s.view.next.as_ref().is_some_and(|n| n.event.at > next.event.at)
                    );
                }
            }
        }
        s.reduce(Action::Play);
        s.look();
        assert!(s.time.upcoming.is_empty());
    }

    #[test]
    fn a_partition_is_one_command_and_one_undo() {
        let mut s = State::after(Action::Pause);
        go(&mut s, Goal::Moves(300));
        let digest = s.digest;
        s.reduce(Action::Partition("1,2 | 3,4,5".into()));
        assert_eq!(s.view.links.iter().filter(|l| l.cut).count(), 12);
        go(&mut s, Goal::Moves(50));
        s.reduce(Action::Time(TimeAction::Undo));
        assert!(s.view.links.is_empty());
        assert_eq!(s.digest, digest);
    }
}
