//! Typed commands: operations and recipes of clients, reconfigurations, partitions. A new client is connected first.

use crate::forms::groups::{self, GroupsError};
use crate::history::importance::importance;
use crate::state::{State, error_texts};
use crate::texts::Key;
use zebu_core::config::MemberKind;
use zebu_core::id::ServerId;
use zebu_core::sim::CommandError;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::typed::trace::TraceRecord;

impl State {
    pub(super) fn ask(&mut self, client: ClientId, via: Option<ServerId>, line: String) {
        // A mistyped line must not create a new client.
        if let Err(e) = zebu_core::client::command_line::parse(&line) {
            self.refuse(&CommandError::Line(e));
            return;
        }
        let known = |state: &State| state.view.clients.iter().any(|c| c.id == client);
        if !known(self) {
            self.look();
        }
        if !known(self) {
            let serving = self.view.servers.iter().find(|s| s.serving).map(|s| s.id);
            let server = via.or(serving).unwrap_or(self.selected);
            if self.command(Command::Connect { client, server }) {
                self.command(Command::Ask { client, line, via: None });
            }
        } else {
            self.command(Command::Ask { client, line, via });
        }
    }

    pub(super) fn run_recipe(&mut self, client: ClientId, line: String) {
        // A mistyped recipe must not create a new client.
        if let Err(e) = line.parse::<zebu_core::recipe::Spec>() {
            self.refuse(&CommandError::Recipe(e));
            return;
        }
        let known = self.view.clients.iter().any(|c| c.id == client);
        let server = self.view.servers.iter().find(|s| s.serving).map_or(self.selected, |s| s.id);
        if known || self.command(Command::Connect { client, server }) {
            self.command(Command::RunRecipe { client, line });
        }
    }

    /// The request goes through the first usable client, or else through a new one.
    pub(super) fn change_members(&mut self, join: Vec<(ServerId, MemberKind)>, leave: Vec<ServerId>) {
        if join.is_empty() && leave.is_empty() {
            self.notify(Key::MembersSame, Vec::new());
            return;
        }
        let asks = self.view.clients.iter().find(|c| !c.ended && !c.paused && !c.cut).map(|c| c.id);
        let client = asks.unwrap_or_else(|| self.free_client());
        let server = self.view.servers.iter().find(|s| s.serving).map_or(self.selected, |s| s.id);
        if asks.is_some() || self.command(Command::Connect { client, server }) {
            self.command(Command::Reconfig { client, join, leave });
        }
    }

    /// Cuts the network into groups, as typed.
    pub(super) fn partition(&mut self, text: &str) {
        match groups::parse(text, &self.servers()) {
            Ok(groups) => {
                self.command(Command::Partition { groups });
            }
            Err(GroupsError::NoServer(what)) => self.notify(Key::ErrorGroups, vec![("what", what)]),
            Err(GroupsError::Twice(id)) => self.notify(Key::ErrorGroupsTwice, vec![("id", id.to_string())]),
            Err(GroupsError::TooFew) => self.notify(Key::ErrorGroupsFew, Vec::new()),
        }
    }

    pub(super) fn check_number(&mut self, what: Key, n: u32, (low, high): (u32, u32)) -> bool {
        let fine = (low..=high).contains(&n);
        if !fine {
            let what = self.texts.t(what);
            self.notify(Key::ErrorNumber, vec![("what", what), ("from", low.to_string()), ("to", high.to_string())]);
        }
        fine
    }

    pub(super) fn command(&mut self, command: Command) -> bool {
        self.notice = None;
        if self.live().is_some() {
            self.command_real_servers(command);
            return false;
        }
        if self.forbids(&command) {
            return false;
        }
        match self.timeline.command(command) {
            Ok(records) => {
                self.intervened(&records);
                true
            }
            Err(e) => {
                self.refuse(&e);
                false
            }
        }
    }

    pub(super) fn intervened(&mut self, records: &[TraceRecord]) {
        let now = self.timeline.moment();
        self.change_attempt(|attempt| attempt.received_until = attempt.received_until.min(now));
        let held = records.iter().map(|record| importance(&record.event).seconds()).fold(0.0, f64::max);
        self.player.disturbed(&self.timeline, held);

        self.commentary = None;
        self.stale = true;
        if !self.player.is_playing() {
            self.refresh();
        }
    }

    pub(super) fn refuse(&mut self, error: &CommandError) {
        self.notify(error_texts::text_key(error.code()), vec![("what", error.to_string())]);
    }
}
