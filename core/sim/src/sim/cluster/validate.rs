//! Decides whether a command can be carried out.

use crate::sim::CommandError;
use crate::sim::cluster::Cluster;
use crate::sim::command::{ClientId, Command};
use alloc::vec::Vec;
use zebu_client::client::command_line;
use zebu_protocol::id::ServerId;

impl Cluster {
    pub(super) fn validate(&self, command: &Command) -> Result<(), CommandError> {
        let known = |server| self.servers.processes.known(server);
        let pair = |a: ServerId, b: ServerId| {
            known(a)?;
            known(b)?;
            if a == b { Err(CommandError::LinkToItself(a)) } else { Ok(()) }
        };
        let running = |server: ServerId| {
            let index = known(server)?;
            if self.servers.processes[index].is_running() { Ok(index) } else { Err(CommandError::Down(server)) }
        };
        let client = |id: ClientId| self.clients.living(id).map(|_| ());
        match command {
            Command::Kill { server } => running(*server).map(|_| ()),
            Command::Restart { server } => match known(*server)? {
                index if self.servers.processes[index].is_running() => Err(CommandError::Running(*server)),
                _ => Ok(()),
            },
            Command::Pause { server } => match running(*server)? {
                index if self.servers.processes[index].paused => Err(CommandError::Paused(*server)),
                _ => Ok(()),
            },
            Command::Resume { server } => match running(*server)? {
                index if self.servers.processes[index].paused => Ok(()),
                _ => Err(CommandError::NotPaused(*server)),
            },
            Command::Cut { from, to, .. } | Command::Heal { from, to, .. } | Command::Delay { from, to, .. } => {
                pair(*from, *to)
            }
            Command::Reset { a, b } => pair(*a, *b),
            Command::Partition { groups } => {
                let mut seen = Vec::new();
                for server in groups.iter().flatten() {
                    known(*server)?;
                    if seen.contains(server) {
                        return Err(CommandError::InTwoGroups(*server));
                    }
                    seen.push(*server);
                }
                Ok(())
            }
            Command::DiskDelay { server, .. } => known(*server).map(|_| ()),
            Command::DiskFail { server } => running(*server).map(|_| ()),
            Command::Damage { server, what } => {
                let process = &self.servers.processes[known(*server)?];
                if process.is_running() {
                    return Err(CommandError::Running(*server));
                }
                if process.disk.has(*what) { Ok(()) } else { Err(CommandError::NothingToDamage(*server)) }
            }
            Command::Connect { client, server } => {
                known(*server)?;
                match self.clients.actors.get(client) {
                    Some(actor) if !actor.is_over() => Err(CommandError::ClientExists(*client)),
                    _ => Ok(()),
                }
            }
            Command::KillClient { client: id } => client(*id),
            Command::CloseSession { client: id } => self.clients.check_awake(*id),
            Command::RunRecipe { client: id, line } => self.clients.check_recipe_start(*id, line),
            Command::ControlRecipe { client: id, line } => self.clients.check_recipe_command(*id, line),
            Command::CutClient { .. }
            | Command::HealClient { .. }
            | Command::PauseClient { .. }
            | Command::ResumeClient { .. } => self.clients.check_client_fault(command),
            Command::Ask { client: id, line, via } => {
                self.clients.check_awake(*id)?;
                if let Some(via) = via {
                    known(*via)?;
                }
                command_line::parse(line)?;
                Ok(())
            }
            Command::Fault(fault) => self.validate_fault(fault),
            Command::NewServer => self.servers.check_new_server(&self.cx),
            Command::Reconfig { client, join, leave } => self.clients.check_reconfig(
                &self.cx,
                &self.servers.processes,
                *client,
                join.iter().map(|(server, _)| *server).chain(leave.iter().copied()),
            ),
            Command::ReplaceMembers { client, members } => self.clients.check_reconfig(
                &self.cx,
                &self.servers.processes,
                *client,
                members.iter().map(|(server, _)| *server),
            ),
            Command::Operate { server, what } => self.check_operation(known(*server)?, what),
            Command::HealAll | Command::Break { .. } => Ok(()),
        }
    }
}
