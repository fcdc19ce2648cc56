//! Turns an action, which names servers by their roles, into commands for the servers that have these roles now.

use crate::compare::AnyWorld;
use crate::scenario::facts::Facts;
use crate::scenario::{Action, Selector};
use crate::sim::command::Command;
use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};
use zebu_protocol::id::ServerId;

/// What decides which servers a selector means.
pub(super) struct Roles<'a> {
    pub world: &'a AnyWorld,
    pub facts: &'a Facts,
}

impl Roles<'_> {
    pub fn commands(&self, action: &Action) -> Result<Vec<Command>, String> {
        match action {
            Action::Kill(servers) => self.each_server(servers, &|server| Command::Kill { server }),
            Action::Restart(servers) => self.each_server(servers, &|server| Command::Restart { server }),
            Action::Pause(servers) => self.each_server(servers, &|server| Command::Pause { server }),
            Action::Resume(servers) => self.each_server(servers, &|server| Command::Resume { server }),

            Action::Cut { from, to, both } => {
                self.each_link(from, to, &|from, to| Command::Cut { from, to, both: *both })
            }
            Action::Heal { from, to, both } => {
                self.each_link(from, to, &|from, to| Command::Heal { from, to, both: *both })
            }
            Action::Delay { from, to, ms } => {
                self.each_link(from, to, &|from, to| Command::Delay { from, to, millis: *ms })
            }
            Action::Partition(groups) => {
                let groups = groups.iter().map(|group| self.servers(group)).collect::<Result<_, _>>()?;
                Ok(vec![Command::Partition { groups }])
            }
            Action::HealAll => Ok(vec![Command::HealAll]),

            Action::DiskDelay { server, ms } => {
                self.each_server(server, &|server| Command::DiskDelay { server, millis: *ms })
            }
            Action::DiskFail(servers) => self.each_server(servers, &|server| Command::DiskFail { server }),
            Action::Damage { server, what } => {
                self.each_server(server, &|server| Command::Damage { server, what: *what })
            }
            Action::Operate { server, what } => {
                self.each_server(server, &|server| Command::Operate { server, what: what.clone() })
            }

            Action::Connect { client, server } => {
                Ok(vec![Command::Connect { client: client.0, server: self.first_server(server)? }])
            }
            Action::Ask { client, line, via } => {
                let via = via.as_ref().map(|via| self.first_server(via)).transpose()?;
                Ok(vec![Command::Ask { client: client.0, line: line.clone(), via }])
            }
            Action::CloseSession(client) => Ok(vec![Command::CloseSession { client: client.0 }]),
            Action::KillClient(client) => Ok(vec![Command::KillClient { client: client.0 }]),
            Action::Client(action) => Ok(action.commands()),

            Action::Break(rule) => Ok(vec![Command::Break { rule: *rule }]),
            Action::Fault(action) => {
                let faults = action.faults(self.world, &|selector| self.servers(selector))?;
                Ok(faults.into_iter().map(Command::Fault).collect())
            }
        }
    }

    fn each_server(&self, selector: &Selector, command: &dyn Fn(ServerId) -> Command) -> Result<Vec<Command>, String> {
        Ok(self.servers(selector)?.into_iter().map(command).collect())
    }

    fn each_link(
        &self,
        from: &Selector,
        to: &Selector,
        command: &dyn Fn(ServerId, ServerId) -> Command,
    ) -> Result<Vec<Command>, String> {
        let senders = self.servers(from)?;
        let receivers = self.servers(to)?;

        let mut commands = Vec::new();
        for sender in senders {
            for &receiver in &receivers {
                if receiver != sender {
                    commands.push(command(sender, receiver));
                }
            }
        }
        Ok(commands)
    }

    fn first_server(&self, selector: &Selector) -> Result<ServerId, String> {
        self.servers(selector)?.first().copied().ok_or_else(|| format!("\"{selector}\" matches no server"))
    }

    fn servers(&self, selector: &Selector) -> Result<Vec<ServerId>, String> {
        self.facts.resolve(selector, &self.world.view())
    }
}
