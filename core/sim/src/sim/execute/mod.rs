//! Carries out commands.

pub(super) mod operation;
mod recipes;
pub(super) mod reconfig;

use crate::sim::actor::Actor;
use crate::sim::command::{ClientId, Command};
use crate::sim::queue::Due;
use crate::sim::rule::Rule;
use crate::sim::typed::trace::TraceEvent;
use crate::sim::view::Place;
use crate::sim::{CommandError, World};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_client::client::{Credential, command_line};
use zebu_protocol::id::ServerId;
use zebu_protocol::wire::client::Request;
use zebu_stream::message::ClientRequest;

impl World {
    /// Carries out a command, between two events.
    ///
    /// # Errors
    /// Why it was refused; the world is then as it was.
    pub fn command(&mut self, command: &Command) -> Result<(), CommandError> {
        self.carry_out_command(command)?;
        self.end_repaired_faults(command);
        Ok(())
    }

    /// Carries out a command of a timed fault, unless its server or client is in that state already, or gone.
    pub(in crate::sim) fn command_if_needed(&mut self, command: &Command) {
        if self.validate(command).is_ok() {
            let result = self.carry_out_command(command);
            debug_assert_eq!(result, Ok(()));
        }
    }

    fn carry_out_command(&mut self, command: &Command) -> Result<(), CommandError> {
        self.validate(command)?;
        // The checks of a sweep assume that it knows all faults. (Its driver isn't in the world while it acts.)
        if self.sweep.take().is_some() {
            self.checks.end_sweep();
        }
        self.record(|| TraceEvent::Command { command: command.clone() });
        if matches!(
            command,
            Command::Cut { .. }
                | Command::Heal { .. }
                | Command::HealAll
                | Command::Partition { .. }
                | Command::Delay { .. }
                | Command::Reset { .. }
                | Command::Fault(_)
        ) {
            self.net.links_touched = self.now;
        }
        match command {
            Command::Kill { server } => {
                let silent =
                    self.rng.chance(self.spec.power_loss_ppm.into()) || self.net.topology.powered_off.contains(server);
                self.on_index(*server, |w, i| w.kill(i, silent));
            }
            Command::Restart { server } => self.on_index(*server, World::start),
            Command::Pause { server } => self.on_index(*server, World::pause),
            Command::Resume { server } => self.on_index(*server, World::resume),
            Command::Cut { from, to, both } => {
                self.net.cut(self.now, *from, *to);
                if *both {
                    self.net.cut(self.now, *to, *from);
                }
            }
            Command::Heal { from, to, both } => {
                self.heal(*from, *to);
                if *both {
                    self.heal(*to, *from);
                }
            }
            Command::Partition { groups } => {
                self.net.partition(self.now, self.processes.iter().map(|process| process.id).collect(), groups)
            }
            Command::HealAll => {
                for (from, to) in self.net.links.keys().copied().collect::<Vec<_>>() {
                    self.heal(from, to);
                    self.net.delay(from, to, Duration::ZERO);
                    self.net.unsteady(from, to, Duration::ZERO, 0, 0);
                }
                for client in self.clients.keys().copied().collect::<Vec<_>>() {
                    self.heal_client(client);
                }
            }
            Command::Delay { from, to, millis } => {
                self.net.delay(*from, *to, Duration::from_millis((*millis).into()));
            }
            Command::Reset { a, b } => {
                for conn in self.net.between(Place::Server(*a), Place::Server(*b)) {
                    self.reset(conn);
                }
            }
            Command::DiskDelay { server, millis } => {
                let extra = Duration::from_millis((*millis).into());
                self.on_index(*server, |w, i| w.processes[i].disk.extra = extra);
            }
            Command::DiskFail { server } => self.on_index(*server, |w, i| w.processes[i].disk.fail_next = true),
            Command::Damage { server, what } => self.on_index(*server, |w, i| w.processes[i].disk.damage(*what)),
            Command::Connect { client, server } => self.connect(*client, *server),
            Command::CloseSession { client } => self.ask(*client, Request::CloseSession, "close".into()),
            Command::KillClient { client } => self.kill_client(*client),
            Command::Ask { client, line, via } => {
                let request = command_line::parse(line)?;
                if let Some(via) = via {
                    self.move_client(*client, *via);
                }
                self.ask(*client, request, line.trim().into());
            }
            Command::Fault(fault) => self.apply_fault(fault),
            Command::Break { rule } => {
                self.spec.broken = *rule;
                for process in self.processes.iter_mut() {
                    process.break_rule(*rule);
                }
            }
            Command::RunRecipe { client, line } => self.run_recipe(*client, line.parse()?),
            Command::ControlRecipe { client, line } => self.control_recipe(*client, &line.parse()?),
            Command::CutClient { client } => self.cut_client(*client),
            Command::HealClient { client } => self.heal_client(*client),
            Command::PauseClient { client } => self.pause_client(*client),
            Command::ResumeClient { client } => self.resume_client(*client),
            Command::NewServer => self.new_server(),
            Command::Reconfig { client, join, leave } => self.reconfig(*client, join, leave),
            Command::ReplaceMembers { client, members } => self.replace_members(*client, members),
            Command::Operate { server, what } => self.on_index(*server, |w, i| w.operate(i, what)),
        }
        self.measure_leader(false);
        Ok(())
    }

    fn connect(&mut self, client: ClientId, server: ServerId) {
        if self.deployed.is_some() {
            self.net.topology.client_sites.insert(client, self.site_of(server));
        }
        self.clients.insert(client, Actor::new(client, server, self.spec.session_ms));
        self.redial(client, Duration::ZERO);
    }

    fn on_index(&mut self, server: ServerId, f: impl FnOnce(&mut World, usize)) {
        if let Some(index) = self.processes.index_of(server) {
            f(self, index);
        }
    }

    fn validate(&self, command: &Command) -> Result<(), CommandError> {
        let known = |server: ServerId| {
            let servers = self.processes.len();
            self.processes.index_of(server).ok_or(CommandError::NoSuchServer { server, servers })
        };
        let pair = |a: ServerId, b: ServerId| {
            known(a)?;
            known(b)?;
            if a == b { Err(CommandError::LinkToItself(a)) } else { Ok(()) }
        };
        let running = |server: ServerId| {
            let index = known(server)?;
            if self.processes[index].is_running() { Ok(index) } else { Err(CommandError::Down(server)) }
        };
        let client = |id: ClientId| self.living(id).map(|_| ());
        match command {
            Command::Kill { server } => running(*server).map(|_| ()),
            Command::Restart { server } => match known(*server)? {
                index if self.processes[index].is_running() => Err(CommandError::Running(*server)),
                _ => Ok(()),
            },
            Command::Pause { server } => match running(*server)? {
                index if self.processes[index].paused => Err(CommandError::Paused(*server)),
                _ => Ok(()),
            },
            Command::Resume { server } => match running(*server)? {
                index if self.processes[index].paused => Ok(()),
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
                let process = &self.processes[known(*server)?];
                if process.is_running() {
                    return Err(CommandError::Running(*server));
                }
                if process.disk.has(*what) { Ok(()) } else { Err(CommandError::NothingToDamage(*server)) }
            }
            Command::Connect { client, server } => {
                known(*server)?;
                match self.clients.get(client) {
                    Some(actor) if !actor.is_over() => Err(CommandError::ClientExists(*client)),
                    _ => Ok(()),
                }
            }
            Command::KillClient { client: id } => client(*id),
            Command::CloseSession { client: id } => self.check_awake(*id),
            Command::RunRecipe { client: id, line } => self.check_recipe_start(*id, line),
            Command::ControlRecipe { client: id, line } => self.check_recipe_command(*id, line),
            Command::CutClient { .. }
            | Command::HealClient { .. }
            | Command::PauseClient { .. }
            | Command::ResumeClient { .. } => self.check_client_fault(command),
            Command::Ask { client: id, line, via } => {
                self.check_awake(*id)?;
                if let Some(via) = via {
                    known(*via)?;
                }
                command_line::parse(line)?;
                Ok(())
            }
            Command::Fault(fault) => self.validate_fault(fault),
            Command::NewServer => self.check_new_server(),
            Command::Reconfig { client, join, leave } => {
                self.check_reconfig(*client, join.iter().map(|(server, _)| *server).chain(leave.iter().copied()))
            }
            Command::ReplaceMembers { client, members } => {
                self.check_reconfig(*client, members.iter().map(|(server, _)| *server))
            }
            Command::Operate { server, what } => self.check_operation(known(*server)?, what),
            Command::HealAll | Command::Break { .. } => Ok(()),
        }
    }

    fn heal(&mut self, from: ServerId, to: ServerId) {
        for conn in self.net.heal(self.now, from, to, &mut self.queue) {
            self.reset(conn);
        }
    }

    fn pause(&mut self, index: usize) {
        let process = &mut self.processes[index];
        process.paused = true;
        let server = process.id;
        self.record(|| TraceEvent::Paused { server });
    }

    pub(in crate::sim) fn resume(&mut self, index: usize) {
        let process = &mut self.processes[index];
        process.paused = false;
        process.busy_until = None;
        process.resumed_at = self.now;
        let server = process.id;
        let deferred = core::mem::take(&mut process.deferred);
        self.record(|| TraceEvent::Resumed { server });
        self.net.unstall(self.now, None, Place::Server(server), &mut self.queue);
        for input in deferred {
            self.drive(index, input);
        }
    }

    /// The client moves to another server, with the same session.
    pub(in crate::sim) fn move_client(&mut self, id: ClientId, via: ServerId) {
        let Some(actor) = self.clients.get_mut(&id) else { return };
        if actor.home == via && actor.conn.is_some() {
            return;
        }
        actor.home = via;
        self.leave_server(id);
        self.redial(id, Duration::ZERO);
    }

    /// Removes the faults of a server's disk.
    pub(crate) fn clear_disk_fault(&mut self, server: ServerId) {
        self.on_index(server, |w, i| {
            let disk = &mut w.processes[i].disk;
            (disk.fail_next, disk.full, disk.lose_tail) = (false, false, false);
        });
    }

    /// Removes a client whose session has ended.
    pub(crate) fn forget_client(&mut self, client: ClientId) {
        if self.client_is_over(client) {
            self.clients.remove(&client);
        }
    }

    /// Reports a violation that only a look at the whole run shows.
    pub(crate) fn violate(&mut self, rule: Rule, why: String) {
        self.checks.violate(rule, why);
        self.report_violations();
    }

    /// A client authenticates, on this and every later connection. Does nothing if its session has ended.
    pub(crate) fn authenticate(&mut self, client: ClientId, credential: Credential) {
        let now = self.now;
        let Some(actor) = self.clients.get_mut(&client) else { return };
        let mut out = Vec::new();
        if actor.client.authenticate(now, credential, &mut out).is_ok() {
            self.client_outputs(client, out);
        }
    }

    /// A client requests another session timeout from its next connection on.
    pub(crate) fn request_timeout(&mut self, client: ClientId, wished_ms: i32) {
        if let Some(actor) = self.clients.get_mut(&client) {
            actor.client.wish(wished_ms);
        }
    }

    /// A client makes a request that can't be typed, otherwise like [`Command::Ask`]. Does nothing if its session has
    /// ended.
    pub(crate) fn request(&mut self, client: ClientId, request: Request, via: Option<ServerId>) {
        if self.client_is_over(client) {
            return;
        }
        if let Some(via) = via {
            self.move_client(client, via);
        }
        let text = format!("{} {}", command_line::name(&request), command_line::label(&request));
        self.ask(client, request, text);
    }

    /// Queues a request of a client. It is sent at once if the client is connected.
    pub(crate) fn ask(&mut self, id: ClientId, request: Request, line: String) {
        let Some(actor) = self.clients.get_mut(&id) else { return };
        let shown = ClientRequest::new(&line, request.clone());
        actor.asked(None, shown.clone());
        actor.waiting.push_back((request, shown));
        self.flush_client(id);
    }

    /// Makes a client connect to its server after `wait`.
    pub(crate) fn redial(&mut self, id: ClientId, wait: Duration) {
        let Some(actor) = self.clients.get_mut(&id) else { return };
        actor.attempt += 1;
        let attempt = actor.attempt;
        self.queue.push(self.now + wait, Due::ClientDial { client: id, attempt });
    }
}
