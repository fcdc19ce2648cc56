//! Maps each action to its change of the state.

use super::lesson::{self, Guide};
use super::{Mode, State};
use crate::action::TreeAction;
use crate::action::view_options::ViewAction;
use crate::action::{Action, Dialog, LiveAction, Target, TimeAction};
use crate::history::run_until::Goal;
use crate::route::Settings;
use crate::settings::{OBSERVERS, SERVERS, free_world};
use crate::sharing::links::planned_faults;
use crate::texts::Key;
use zebu_core::edition::Edition;
use zebu_core::id::ServerId;
use zebu_core::scenario::Setup;
use zebu_core::sim::command::Command;
use zebu_core::sim::{PublishedBug, WorldSpec};
use zebu_core::typed::view::DisplayState;

impl State {
    /// Changes the state. Returns whether the page has to be drawn.
    pub fn reduce(&mut self, action: Action) -> bool {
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
            Action::Frame(..) if self.is_covered() && self.goal().is_none() => return false,
            Action::Frame(dt, limit) => return self.narrated_frame(dt, limit),
            Action::Live(action) => return self.reduce_live(action),
            Action::Time(TimeAction::Hover(Some(_))) if self.timeline.is_large() => return false,

            Action::View(choice) => self.choose_view(choice),
            // The page opens them.
            Action::Notes | Action::Record => {}
            Action::Film(what) => self.film(what),
            Action::OpenFile(text) => self.open_file(&text),
            Action::Search(broken, bug) => self.start_search(broken, bug),
            Action::CancelSearch => self.search = None,
            Action::Black if self.stage_mode || self.view_options.black => self.view_options.choose(ViewAction::Black),
            // In stage mode the key makes the screen black; otherwise it sets a bookmark.
            Action::Black => self.time(TimeAction::Mark),

            Action::Play => self.play(),
            Action::Pause => self.pause(),
            Action::Toggle if self.player.is_playing() => self.pause(),
            Action::Toggle => self.play(),
            Action::Step => self.step_forward(),
            Action::StepBack => self.pause_at(self.timeline.moment().saturating_sub(1)),
            Action::NextMilestone => self.until(Goal::Milestone),
            // Only the view "One message" takes these.
            Action::NextMessage | Action::Decide(_) => return false,
            Action::Exercise(exercise) => {
                self.begin_exercise(exercise);
                self.lead_in();
            }
            Action::Exam(change) => self.navigation.exam.change(change),
            Action::TryExam => self.begin_exam(),
            Action::Lasso => self.toggle_lasso(),
            Action::Time(action) => self.time(action),
            Action::Seek(moment) => self.pause_at(moment),
            Action::SeekPlace(share) => self.pause_at_share(share),
            Action::Faster(by) => self.player.set_speed(self.player.speed().saturating_add(by)),

            Action::Command(command) => self.command_from_user(command),
            Action::Fault(command) => _ = self.fault_command(command),
            Action::Partition(text) => self.partition(&text),
            Action::Ask { client, via, line } => self.ask(client, via, line),
            Action::RunRecipe { client, line } => self.run_recipe(client, line),
            Action::Members { join, leave } => self.change_members(join, leave),

            Action::Setup { servers, observers, seed, broken, bug, protocol, reconfig } => {
                let usual = free_world(Edition::CURRENT, protocol);
                self.set_up(WorldSpec { servers, observers, seed, broken, reconfig, ..usual }, bug)
            }
            Action::Reset => self.reset(),
            Action::Route(hash) => self.navigate(&hash),
            Action::SearchLessons(query) => self.navigation.query = query,
            Action::ForgetAnswers => self.view_options.answers.clear(),
            Action::Scenario(name) => self.choose_scenario(name),
            Action::Leave => self.begin_free(),
            Action::Puzzle(action) => self.reduce_puzzle(action),
            Action::NextScenarioStep if self.is_solved() => self.go_onward(),
            Action::NextScenarioStep if self.referee().is_some() => self.next_event(),
            Action::NextScenarioStep => self.next_scenario_step(),
            Action::Continue if self.guide() == Guide::Off => {}
            Action::Continue => self.next_scenario_step(),
            Action::PreviousScenarioStep => self.previous_scenario_step(),
            Action::BackToLesson => self.back_to_lesson(),
            Action::RunToEnd => self.run_to_end(),

            Action::Select(id) => self.select(id),
            Action::Menu(target) => self.set_menu(target),
            Action::Open(dialog) => self.set_dialog(dialog),
            Action::Show(panel) => self.show_panel(panel),
            Action::Hide(panel) => self.panels.close(panel),
            Action::KillSelected => self.kill_or_restart_selected(),
            Action::FreezeSelected => self.pause_or_resume_selected(),
            Action::Language(lang) => self.change_language(lang),
            Action::StageMode => self.stage_mode = !self.stage_mode,
            Action::Tools => self.tools = !self.tools,
            Action::Dismiss => self.notice = None,
            Action::Resize(w, h) if self.size == (w, h) => return false,
            Action::Resize(w, h) => (self.size, self.jumped) = ((w, h), true),
        }

        if begins_run {
            self.start_servers();
        }
        // During playback, its next frame looks.
        if !self.player.is_playing() {
            self.look();
        }
        true
    }

    /// Takes the actions that have another meaning in this mode. Returns whether the page has to be drawn.
    fn reduce_in_mode(&mut self, action: &Action) -> Option<bool> {
        match (&self.mode, action) {
            (Mode::Welcome(_), Action::Frame(dt, limit)) if !self.is_covered() => {
                return Some(self.welcome_frame(*dt, *limit));
            }
            (Mode::Welcome(_), Action::Leave) => self.leave_welcome(),

            (Mode::WhatIf(_), Action::Reset) => return Some(self.reduce_live(LiveAction::Restart)),
            (Mode::Live(_) | Mode::WhatIf(_), Action::Open(Some(Dialog::Share))) => {
                self.notify(Key::LiveNoLink, Vec::new())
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

        if !self.player.is_playing() {
            self.look();
        }
        Some(true)
    }

    /// Ends what an action interrupts, and updates the view that it may read.
    fn prepare_for(&mut self, action: &Action) {
        self.jumped = false;
        // Requests of clients need no new view, unless the client is new.
        if !matches!(action, Action::Frame(..) | Action::Ask { .. } | Action::Live(_)) {
            self.look();
        }
        if !lesson::leaves_guide(action) {
            self.set_guide(Guide::Off);
        }

        let goes_on = matches!(
            action,
            Action::Frame(..) | Action::Resize(..) | Action::Time(TimeAction::Hover(_)) | Action::Live(_)
        );
        if !goes_on {
            self.dragging = matches!(action, Action::SeekPlace(_)).then_some(0.0);
        }
        self.welcome_action(action);
    }

    pub(super) fn choose_view(&mut self, choice: ViewAction) {
        let answers = matches!(choice, ViewAction::Answer(..));
        if matches!(choice, ViewAction::Show(_) | ViewAction::Tree(_)) {
            self.menu = None;
        }
        self.view_options.choose(choice);
        self.refresh_following();
        if answers && self.asks() {
            self.start_passage();
        }
    }

    fn step_forward(&mut self) {
        self.pause();
        if !self.stops_at_memory_limit() {
            self.player.step(&mut self.timeline);
            self.refresh();
        }
    }

    fn toggle_lasso(&mut self) {
        self.lasso = !self.lasso;
        self.view_options.choose(ViewAction::Show(crate::action::View::Servers));
        self.menu = None;
    }

    fn pause_at(&mut self, moment: u64) {
        self.pause();
        self.seek(moment);
    }

    fn pause_at_share(&mut self, share: f32) {
        self.pause();
        let history = self.timeline.history();
        let moment = history.event_at(share.clamp(0.0, 1.0) * history.length());
        self.seek(moment);
    }

    fn command_from_user(&mut self, command: Command) {
        // In a puzzle, the menu would cover the next link or server to click.
        if self.scenario().is_some_and(|scenario| scenario.challenge().is_some()) {
            self.menu = None;
            self.wait_for_moves();
        }
        self.command(command);
    }

    fn reset(&mut self) {
        if let Some(exercise) = self.exercise() {
            self.begin_exercise(exercise);
            return self.lead_in();
        }

        let (planned, started) = (planned_faults(self.timeline.commands()), self.started_at_first());
        self.begin(self.setup.clone(), self.lesson());
        if self.scenario().is_none() && self.setup.initial_state().is_some() {
            self.start_with_disks(&started);
        }
        if self.scenario().is_none() && self.deployment().is_some() {
            self.plan(planned);
        }
        self.lead_in();
    }

    fn choose_scenario(&mut self, name: String) {
        self.dialog = None;
        self.go(Some(name), &Settings::default(), None, false);
    }

    fn select(&mut self, id: ServerId) {
        self.view_options.choose(ViewAction::Tree(TreeAction::Server(id)));
        self.selected = id;
    }

    fn set_menu(&mut self, target: Option<Target>) {
        if let Some(Target::Server(id)) = target {
            self.selected = id;
        }
        if target.is_some() {
            self.wait_for_moves();
        }
        self.menu = target;
        self.view_options.tree.opened = None;
    }

    fn set_dialog(&mut self, dialog: Option<Dialog>) {
        if dialog == Some(Dialog::Share) {
            self.pause();
        }
        if self.is_covered() || matches!(dialog, Some(Dialog::Course(_))) {
            (self.notice, self.navigation.query) = (None, String::new());
        }
        self.dialog = dialog;
        self.menu = None;
    }

    fn kill_or_restart_selected(&mut self) {
        let server = self.selected;
        let down = self.shown(server).is_none_or(|(shown, _)| shown == DisplayState::Down);
        self.command(if down { Command::Restart { server } } else { Command::Kill { server } });
    }

    fn pause_or_resume_selected(&mut self) {
        let server = self.selected;
        let paused = self.shown(server).is_some_and(|(_, paused)| paused);
        self.command(if paused { Command::Resume { server } } else { Command::Pause { server } });
    }

    fn set_up(&mut self, mut spec: WorldSpec, mut bug: Option<PublishedBug>) {
        let is_valid = self.check_number(Key::SetupServers, spec.servers, SERVERS)
            && self.check_number(Key::SetupObservers, spec.observers, (0, OBSERVERS));
        if !is_valid {
            return;
        }

        // Only ZooKeeper has these.
        if !spec.protocol.is_zookeeper() {
            (spec.observers, spec.broken, spec.reconfig, bug) = (0, None, false, None);
        }
        self.dialog = None;
        self.begin(Setup::new(spec).with_bug(bug), None);
    }
}
