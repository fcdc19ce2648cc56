//! Moves the run, and keeps all parts at its moment.

use crate::action::view_options::ViewAction;
use crate::history::relocation::{RelocatedRun, relocated};
use crate::history::run_until::{Goal, RunUntil};
use crate::state::effect::Effect;
use crate::state::following::Following;
use crate::state::following::viewpoint::Viewpoint;
use crate::state::notice::Notice;
use crate::state::scene::SceneMemory;
use crate::state::time_travel::{PendingRun, TimeTravel};
use crate::state::{State, saving};
use crate::texts::Key;
use zebu_core::id::ServerId;
use zebu_scenario_file::saved_run::SavedRun;

/// Moves that are made at once; longer runs continue frame by frame.
const AT_ONCE: u64 = 600;

impl State {
    /// Carries out what a part has asked for.
    pub(super) fn apply(&mut self, effects: impl IntoIterator<Item = Effect>) {
        for effect in effects {
            match effect {
                Effect::Play => self.playback.play(),
                Effect::Pause => self.pause(),
                Effect::EndFollowing => self.choose_view(ViewAction::Following(false)),
                Effect::Stop => self.stop_run(),
                Effect::Seek(moment) => self.seek(moment),
                Effect::Glide(moment) => {
                    self.notice = None;
                    self.menu = None;
                    self.seek(moment);
                    self.playback.jumped = false;
                }
                Effect::ShowJump => self.show_jump(),
                Effect::Until(goal) => self.until(goal),
                Effect::Open(dialog) => self.dialog = dialog,
                Effect::Notify(notice) => self.notify(notice),
            }
        }
    }

    /// Brings the picture up to this moment.
    pub fn look(&mut self) {
        if self.playback.stale {
            self.refresh();
        }
    }

    pub(super) fn refresh(&mut self) {
        self.playback.player.set_detail(self.mode.detail());
        self.playback.refresh();
        self.time.refresh(&self.playback);
        if !self.texts.is_weighted && self.playback.timeline.world().weighted_members().is_some() {
            self.texts = self.texts.weighted();
        }
        if let Some(texts) = self.texts.with_owners(&self.playback.session_owners()) {
            self.texts = texts;
        }

        if let Some(lesson) = self.mode.lesson()
            && self.scene.follow_storyboard(lesson, &self.playback, &mut self.view_options)
        {
            self.menu = None;
        }
        self.scene.look_back(self.mode.scenario(), &self.playback, self.time.goal().is_some());
        self.following.refresh(&self.playback, Viewpoint::new(&self.mode, &self.view_options, &self.texts));

        if self.playback.server(self.selected).is_none() {
            self.selected = self.playback.view.servers.first().map_or(ServerId(1), |server| server.id);
        }
        self.check_notice();
    }

    /// Forgets all that refers to moments of the last timeline.
    pub(super) fn forget_time(&mut self) {
        self.time = TimeTravel::default();
        self.scene = SceneMemory::default();
        self.following = Following::default();
    }

    pub(super) fn pause(&mut self) {
        if let Some(live) = self.mode.live_mut() {
            live.follows = false;
        }
        self.playback.pause();
    }

    pub(in crate::state) fn seek(&mut self, moment: u64) {
        // Nothing is known about real servers before their first steps.
        let first = self.live().map_or(0, |live| live.capture.borrow().first_moment());
        self.playback.timeline.seek(moment.max(first));
        self.show_jump();
    }

    fn show_jump(&mut self) {
        self.playback.note_jump();
        self.refresh();
    }

    /// Starts to run to a goal; if it is near, it is reached at once.
    pub(in crate::state) fn until(&mut self, goal: Goal) {
        self.start(PendingRun {
            run_until: RunUntil::new(goal, &self.playback.timeline),
            saved: None,
            returns_to: None,
        });
    }

    pub(super) fn start(&mut self, pending: PendingRun) {
        self.pause();
        self.time.start(pending);
        self.travel(AT_ONCE);
    }

    /// Completes the run to a goal without waiting for frames.
    pub(crate) fn arrive(&mut self) {
        while self.goal().is_some() {
            self.travel(AT_ONCE);
        }
    }

    /// Makes at most so many moves towards the goal.
    pub(super) fn travel(&mut self, moves: u64) {
        if self.stops_at_memory_limit() {
            return;
        }
        let Some(arrival) = self.time.advance(&mut self.playback, &self.texts, moves) else { return };

        if let Some(notice) = arrival.notice {
            self.notify(notice);
        }
        if let Some(moment) = arrival.goes_on_to {
            return self.until(Goal::Moment(moment));
        }

        self.show_jump();
        if let Some(saved) = arrival.saved {
            self.check_saved(&saved);
        }
    }

    /// Stops the run to a goal, and playback.
    pub(in crate::state) fn stop_run(&mut self) {
        self.time.stop();
        self.playback.player.set_playing(false);
        self.show_jump();
    }

    /// Whether the run has reached its memory limit and would grow. Then it stops with a notice.
    pub(super) fn stops_at_memory_limit(&mut self) -> bool {
        let Err(notice) = self.playback.check_memory(self.time.ahead()) else { return false };
        self.stop_run();
        self.notify(notice);
        true
    }

    pub(super) fn go_to_saved(&mut self, run: SavedRun) {
        self.view_options.take_places(&run.places);
        let pending = saving::restore(run, &mut self.playback, &mut self.mode, &mut self.time);
        self.start(pending);
    }

    /// At the moment of a saved run. If it looks different now, the protocol has changed, and the anchors decide.
    fn check_saved(&mut self, saved: &SavedRun) {
        if saved.digest.is_none_or(|digest| digest == self.playback.timeline.world().view().digest()) {
            return;
        }
        let Some(RelocatedRun { run, impossible }) = relocated(saved, &self.mode.driver(&self.playback.setup)) else {
            return self.notify(Notice::new(Key::ShareDiffers));
        };

        self.forget_time();
        self.notify(Notice::of_changed_run(Key::FileRelocated, &impossible));
        self.go_to_saved(run);
    }
}
