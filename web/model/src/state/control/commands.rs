//! Gives commands and timed faults to the simulation or to real servers.

use crate::state::notice::{Notice, NoticeSubject};
use crate::state::{State, command_input};
use crate::texts::{Key, failures};
use zebu_core::id::ServerId;
use zebu_core::sim::CommandError;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::timed_fault::{FaultChange, FaultSpec};
use zebu_core::sim::trace::TraceRecord;

impl State {
    /// Returns whether the simulation has accepted it.
    pub(super) fn command(&mut self, command: Command) -> bool {
        self.notice = None;
        if self.live().is_some() {
            self.command_real_servers(command);
            return false;
        }

        if let Some(notice) = self.mode.attempt().refusal(&command, &self.playback.timeline, &self.texts) {
            self.notify(notice.about(NoticeSubject::Command(command)));
            return false;
        }

        match self.playback.timeline.command(command.clone()) {
            Ok(records) => {
                self.intervened(&records);
                true
            }
            Err(error) => {
                self.notify(Notice::from(error).about(NoticeSubject::Command(command)));
                false
            }
        }
    }

    /// Gives the commands that were typed, up to the first that is refused.
    pub(super) fn submit(&mut self, input: Result<Vec<Command>, Notice>) {
        match input {
            Ok(commands) => {
                for command in commands {
                    if !self.command(command) {
                        break;
                    }
                }
            }
            Err(notice) => self.notify(notice),
        }
    }

    pub(super) fn ask(&mut self, client: ClientId, via: Option<ServerId>, line: String) {
        // A mistyped line must not create a new client.
        if let Err(error) = zebu_core::client::command_line::parse(&line) {
            return self.notify(CommandError::Line(error).into());
        }

        // The client may have connected since the last view.
        if !command_input::has_client(self.view(), client) {
            self.look();
        }
        self.submit(Ok(command_input::ask(self.view(), self.selected, client, via, line)));
    }

    pub(super) fn command_real_servers(&mut self, command: Command) {
        if let Some(live) = self.mode.live_mut()
            && let Err(notice) = live.send(command)
        {
            self.notify(notice);
        }
        self.menu = None;
    }

    /// Returns whether it was accepted.
    pub(super) fn fault_command(&mut self, command: FaultChange) -> bool {
        let result = self.playback.timeline.fault_command(command.clone());
        match &result {
            Ok(records) => {
                self.notice = None;
                self.menu = None;
                self.intervened(records);
            }
            Err(error) => {
                let notice = Notice::new(Key::TimedRefused).with("why", failures::refusal(&self.texts, error));
                self.notify(notice.about(NoticeSubject::Fault(command)));
            }
        }
        result.is_ok()
    }

    /// Injects faults up to the first that is refused. Returns whether all were accepted.
    pub(super) fn plan(&mut self, faults: Vec<FaultSpec>) -> bool {
        faults.into_iter().all(|fault| self.fault_command(FaultChange::Inject(fault)))
    }

    fn intervened(&mut self, records: &[TraceRecord]) {
        if let Some(attempt) = self.mode.attempt_mut() {
            attempt.note_move(self.playback.timeline.moment());
        }

        // What was computed ahead lacks this command.
        if self.time.ahead().is_some() {
            self.time.stop();
        }

        self.following.forget_thread();
        self.playback.note_intervention(records);
        if !self.playback.player.is_playing() {
            self.refresh();
        }
    }
}
