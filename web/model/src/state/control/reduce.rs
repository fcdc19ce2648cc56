//! Maps each action to its change of the state.

use crate::action::view_options::ViewAction;
use crate::action::{Action, Dialog, LiveAction, TimeAction};
use crate::settings::free_world;
use crate::state::effect::Effect;
use crate::state::lesson::{self, Guide};
use crate::state::mode::Mode;
use crate::state::notice::Notice;
use crate::state::{State, command_input, layout, puzzle, time_travel};
use crate::texts::Key;
use zebu_core::sim::WorldSpec;
use zebu_core::sim::command::Command;

/// The most characters of a mistyped zxid that a notice repeats.
const QUOTED_ZXID: usize = 24;

impl State {
    /// Changes the state. Returns whether the page has to be drawn.
    pub fn reduce(&mut self, action: Action) -> bool {
        let is_frame = matches!(action, Action::Frame(..));
        let is_changed = self.carry_out(action);

        // The look after a frame checks the notice anyway.
        if is_changed && !(is_frame && self.playback.stale) {
            self.check_notice();
        }
        is_changed
    }

    fn carry_out(&mut self, action: Action) -> bool {
        // Without passages, a presenter's remote goes by waves.
        let action = match action {
            // After the last lesson of a plan, the remote has opened the course. It must not turn pages behind that.
            Action::Backward if self.location().is_covered() => Action::Open(None),
            Action::Forward if self.location().is_covered() => return false,
            Action::Forward | Action::NextScenarioStep if self.goes_by_waves() => Action::NextWave,
            Action::Forward if self.after_puzzle().is_none() => Action::NextScenarioStep,
            Action::Backward | Action::PreviousScenarioStep if self.goes_by_waves() => Action::PreviousWave,
            Action::Backward if self.lesson_before().is_none() => Action::PreviousScenarioStep,
            other => other,
        };

        self.prepare_for(&action);
        let begins_run = matches!(action, Action::Route(_) | Action::Leave | Action::Setup { .. } | Action::Reset);

        if let Some(is_changed) = self.reduce_in_mode(&action) {
            return is_changed;
        }

        if self.reduce_following(&action) {
            self.look();
            return true;
        }

        match action {
            // Nothing is missed behind the course.
            Action::Frame(..) if self.location().is_covered() && self.goal().is_none() => return false,
            Action::Frame(dt, limit) => return self.frame(dt, limit),
            Action::Live(action) => return self.reduce_live(action),
            Action::Time(TimeAction::Hover(Some(_))) if self.playback.timeline.is_large() => return false,

            Action::View(choice) => self.choose_view(choice),
            // The page opens them.
            Action::Notes | Action::Record => {}
            Action::Film(what) => self.film(what),
            Action::OpenFile(text) => self.open_file(&text),
            Action::Search(broken, bug) => self.start_search(broken, bug),
            Action::CancelSearch => self.search = None,
            Action::Black if self.layout.is_classroom || self.view_options.black => {
                self.view_options.choose(ViewAction::Black)
            }
            // In the classroom the key makes the screen black; otherwise it sets a bookmark.
            Action::Black => self.reduce_time(TimeAction::Mark),

            Action::Play => self.playback.play(),
            Action::Pause => self.pause(),
            Action::Toggle if self.playback.player.is_playing() => self.pause(),
            Action::Toggle => self.playback.play(),
            Action::Follow(thread) => self.follow_thread(thread),
            Action::NextWave => self.next_wave(),
            Action::PreviousWave => self.previous_wave(),
            Action::Step => self.step_forward(),
            Action::StepBack => self.pause_at(self.playback.timeline.moment().saturating_sub(1)),
            // Only following takes these.
            Action::NextMessage | Action::Decide(_) => return false,
            Action::Exercise(exercise) => self.begin_exercise(exercise),
            Action::Exam(change) => self.navigation.exam.change(change),
            Action::TryExam => self.begin_exam(),
            Action::Lasso => self.toggle_lasso(),
            Action::Time(action) => self.reduce_time(action),
            Action::Seek(moment) => self.pause_at(moment),
            Action::SeekPlace(share) => self.pause_at(self.playback.moment_at_share(share)),
            Action::Faster(by) => self.playback.player.set_speed(self.playback.player.speed().saturating_add(by)),

            Action::Command(command) => self.command_from_user(command),
            Action::Fault(command) => _ = self.fault_command(command),
            Action::Partition(text) => self.submit(command_input::partition(&self.playback, &text)),
            Action::Ask { client, via, line } => self.ask(client, via, line),
            Action::RunRecipe { client, line } => {
                self.submit(command_input::run_recipe(self.view(), self.selected, client, line))
            }
            Action::Members { join, leave } => {
                self.submit(command_input::change_members(&self.playback, self.selected, join, leave))
            }

            Action::Setup { servers, observers, seed, broken, bug, protocol, reconfig, keep_clients } => {
                let mut usual = free_world(protocol);
                usual.service.keep_clients = keep_clients && protocol.is_zookeeper();
                self.set_up(WorldSpec { servers, observers, seed, broken, reconfig, ..usual }, bug)
            }
            Action::Reset => self.reset(),
            Action::Route(hash) => self.navigate(&hash),
            Action::SearchLessons(query) => self.navigation.query = query,
            Action::ForgetAnswers => self.view_options.answers.clear(),
            Action::Scenario(name) => self.choose_scenario(name),
            Action::Leave => {
                self.dialog = None;
                self.begin_free();
            }
            Action::Puzzle(action) => self.reduce_puzzle(action),
            Action::Forward => self.leave_puzzle(),
            Action::NextScenarioStep if self.playback.is_solved() => self.go_onward(),
            Action::NextScenarioStep if self.playback.referee().is_some() => self.next_event(),
            Action::NextScenarioStep => self.next_scenario_step(),
            Action::Continue if self.mode.guide() == Guide::Off => {}
            Action::Continue => self.next_scenario_step(),
            Action::Backward => self.open_lesson_before(),
            Action::PreviousScenarioStep => self.previous_scenario_step(),
            Action::BackToLesson => self.back_to_lesson(),
            Action::RunToEnd => self.run_to_end(),

            Action::Select(id) => self.select(id),
            Action::Menu(target) => self.set_menu(target),
            Action::Open(dialog) => self.set_dialog(dialog),
            Action::Show(panel) => self.show_panel(panel),
            Action::Hide(panel) => self.layout.panels.close(panel),
            Action::KillSelected => _ = self.command(command_input::kill_or_restart(&self.playback, self.selected)),
            Action::FreezeSelected => _ = self.command(command_input::pause_or_resume(&self.playback, self.selected)),
            Action::Language(lang) => self.change_language(lang),
            Action::Classroom => self.layout.is_classroom = !self.layout.is_classroom,
            Action::Tools => self.layout.tools = !self.layout.tools,
            Action::Escape => self.escape(),
            Action::Dismiss => self.notice = None,
            Action::Resize(w, h) if self.size == (w, h) => return false,
            Action::Resize(w, h) => {
                self.size = (w, h);
                self.playback.jumped = true;
            }
        }

        if begins_run {
            self.start_servers();
        }
        // During playback, its next frame looks.
        if !self.playback.player.is_playing() {
            self.look();
        }
        true
    }

    fn goes_by_waves(&self) -> bool {
        self.scenario().is_none() && !self.is_following() && self.has_player()
    }

    /// Takes the actions that have another meaning in this mode. Returns whether the page has to be drawn.
    fn reduce_in_mode(&mut self, action: &Action) -> Option<bool> {
        match (&self.mode, action) {
            (Mode::Welcome(_), Action::Frame(dt, limit)) if !self.location().is_covered() => {
                return Some(self.welcome_frame(*dt, *limit));
            }

            (Mode::WhatIf(_), Action::Reset) => return Some(self.reduce_live(LiveAction::Restart)),
            (Mode::Live(_) | Mode::WhatIf(_), Action::Open(Some(Dialog::Share))) => {
                self.notify(Notice::new(Key::LiveNoLink))
            }

            (Mode::Live(_), Action::Ask { client, via, line }) => {
                self.command_real_servers(Command::Ask { client: *client, line: line.clone(), via: *via });
            }
            // Real servers have no lesson and nothing to undo.
            (
                Mode::Live(_),
                Action::PreviousScenarioStep | Action::NextScenarioStep | Action::Time(TimeAction::Undo),
            ) => {}
            _ => return None,
        }

        if !self.playback.player.is_playing() {
            self.look();
        }
        Some(true)
    }

    /// Ends what an action interrupts, and updates the view that it may read.
    fn prepare_for(&mut self, action: &Action) {
        self.playback.jumped = false;
        // Requests of clients need no new view, unless the client is new.
        if !matches!(action, Action::Frame(..) | Action::Ask { .. } | Action::Live(_)) {
            self.look();
        }
        if !lesson::leaves_guide(action) {
            self.mode.set_guide(Guide::Off);
        }

        if puzzle::is_move(action) {
            self.begin_turn();
        }
        if layout::closes_tools(action) {
            self.layout.tools = false;
        }

        let goes_on = matches!(
            action,
            Action::Frame(..) | Action::Resize(..) | Action::Time(TimeAction::Hover(_)) | Action::Live(_)
        );
        if !goes_on {
            self.playback.set_dragging(matches!(action, Action::SeekPlace(_)));
        }
        if let Some(welcome) = self.mode.welcome_mut() {
            welcome.note_action(action, &mut self.playback);
        }
    }

    fn reduce_time(&mut self, action: TimeAction) {
        let timeline = &mut self.playback.timeline;
        let effects = match action {
            TimeAction::Until(goal) => vec![Effect::Until(goal)],
            TimeAction::Skip(seconds) => vec![Effect::Until(time_travel::goal_after(&self.playback, seconds))],
            TimeAction::Stop => vec![Effect::Stop],
            TimeAction::Hover(share) => return self.time.hover(&self.playback, share),

            TimeAction::Branch(id) => time_travel::switch_branch(timeline, id),
            TimeAction::Undo => time_travel::undo(&mut self.playback),
            TimeAction::Compare(branch) => self.time.compare(timeline, branch),
            TimeAction::Go(branch, moment) => {
                self.dialog = None;
                time_travel::go_to(timeline, branch, moment)
            }

            TimeAction::Mark => vec![Effect::Notify(self.time.mark(&mut self.playback, &self.texts))],
            TimeAction::Rename(index, name) => return self.time.rename_mark(index, &name),
            TimeAction::Unmark(index) => return self.time.remove_mark(index),
            TimeAction::GoMark(index) => self.time.go_to_mark(index, timeline),

            TimeAction::Import(text) => return self.import(&text),
            TimeAction::NoZxid(what) => {
                let what: String = what.chars().take(QUOTED_ZXID).collect();
                vec![Effect::Notify(Notice::new(Key::TimeTravelUntilBadzxid).with("what", what))]
            }
            TimeAction::PictureFailed(what) => {
                vec![Effect::Notify(Notice::new(Key::SharePictureFailed).with("what", what))]
            }
        };
        self.apply(effects);
    }

    fn step_forward(&mut self) {
        self.pause();
        if !self.stops_at_memory_limit() {
            self.playback.player.step(&mut self.playback.timeline);
            self.refresh();
        }
    }

    fn pause_at(&mut self, moment: u64) {
        self.pause();
        self.seek(moment);
    }
}
