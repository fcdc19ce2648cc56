//! Carries out commands.

use crate::sim::CommandError;
use crate::sim::cluster::{Cluster, FollowUp};
use crate::sim::command::Command;
use crate::sim::context::SweepState;
use crate::sim::servers::{Crash, ServerDriver};
use crate::sim::trace::TraceEvent;
use crate::sim::view::Place;
use core::time::Duration;
use zebu_client::client::command_line;
use zebu_protocol::id::ServerId;
use zebu_protocol::wire::client::Request;

impl Cluster {
    /// Carries out a command of a timed fault, unless its server or client is in that state already, or gone.
    pub fn command_if_needed(&mut self, command: &Command) {
        if self.validate(command).is_ok() {
            let result = self.plain_command(command);
            debug_assert_eq!(result, Ok(()));
        }
    }

    /// Asks a server to stop, as SIGTERM does. Returns false if it doesn't run.
    pub fn stop_server(&mut self, server: ServerId) -> bool {
        if self.servers.processes.running_server(server).is_none() {
            return false;
        }
        if let Some(mut driver) = self.server(server) {
            driver.begin_to_stop();
        }
        true
    }

    /// Carries out a command that needs no [`FollowUp`].
    pub(super) fn plain_command(&mut self, command: &Command) -> Result<(), CommandError> {
        let follow_up = self.begin_command(command)?;
        debug_assert_eq!(follow_up, None);
        self.end_command();
        Ok(())
    }

    /// Checks, records and carries out a command. The caller does the rest, and then calls [`Cluster::end_command`].
    pub fn begin_command(&mut self, command: &Command) -> Result<Option<FollowUp>, CommandError> {
        self.validate(command)?;

        // The checks of a sweep assume that the sweep knows all faults, so a command of anybody else ends it. The
        // sweep's own commands don't: the state is `Off` while its driver acts.
        if self.cx.sweep != SweepState::Off {
            self.cx.sweep = SweepState::Off;
            self.cx.checks.end_sweep();
        }

        self.cx.record(|| TraceEvent::Command { command: command.clone() });
        if may_touch_links(command) {
            self.net.links_touched = self.cx.now;
        }
        self.carry_out(command)
    }

    /// Updates the load's measurement of the time without a leader. Any command may have cost the leader its quorum, or
    /// given it back.
    pub fn end_command(&mut self) {
        self.clients.measure_leader(&self.cx, &self.net, &self.servers.processes);
    }

    fn carry_out(&mut self, command: &Command) -> Result<Option<FollowUp>, CommandError> {
        let now = self.cx.now;
        match command {
            Command::Kill { server } => {
                let crash = self.draw_crash(*server);
                self.known_server(*server)?.kill(crash);
            }
            Command::Restart { server } => self.known_server(*server)?.start(),
            Command::Pause { server } => self.known_server(*server)?.pause(),
            Command::Resume { server } => self.known_server(*server)?.resume(),
            Command::DiskDelay { server, millis } => {
                let extra = Duration::from_millis((*millis).into());
                self.servers.on_process(*server, |process| process.disk.extra = extra);
            }
            Command::DiskFail { server } => self.servers.on_process(*server, |process| process.disk.fail_next = true),
            Command::Damage { server, what } => self.servers.on_process(*server, |process| process.disk.damage(*what)),

            Command::Cut { from, to, both } => {
                self.net.cut(now, *from, *to);
                if *both {
                    self.net.cut(now, *to, *from);
                }
            }
            Command::Heal { from, to, both } => {
                self.heal(*from, *to);
                if *both {
                    self.heal(*to, *from);
                }
            }
            Command::Partition { groups } => self.net.partition(now, self.servers.processes.ids().collect(), groups),
            Command::HealAll => self.heal_all(),
            Command::Delay { from, to, millis } => self.net.delay(*from, *to, Duration::from_millis((*millis).into())),
            Command::Reset { a, b } => {
                for conn in self.net.between(Place::Server(*a), Place::Server(*b)) {
                    self.reset(conn);
                }
            }

            Command::Connect { client, server } => self.clients.connect(&mut self.cx, &mut self.net, *client, *server),
            Command::CloseSession { client } => self.client(*client).ask(Request::CloseSession, "close"),
            Command::KillClient { client } => self.client(*client).kill(),
            Command::Ask { client, line, via } => {
                let request = command_line::parse(line)?;
                if let Some(via) = via {
                    self.client(*client).move_to(*via);
                }
                self.client(*client).ask(request, line.trim());
            }
            Command::RunRecipe { client, line } => self.client(*client).run_recipe(line.parse()?),
            Command::ControlRecipe { client, line } => self.client(*client).control_recipe(&line.parse()?),
            Command::CutClient { client } => self.client(*client).cut(),
            Command::HealClient { client } => self.client(*client).heal(),
            Command::PauseClient { client } => self.client(*client).pause(),
            Command::ResumeClient { client } => self.client(*client).resume(),

            Command::NewServer => self.servers.new_server(&mut self.cx, &mut self.net, &mut self.clients),
            Command::Reconfig { client, join, leave } => self.client(*client).reconfig(join, leave),
            Command::ReplaceMembers { client, members } => self.client(*client).replace_members(members),

            Command::Fault(fault) => return Ok(self.apply_fault(fault)),
            Command::Break { rule } => {
                self.cx.options.spec.broken = *rule;
                for process in self.servers.processes.iter_mut() {
                    process.break_rule(*rule);
                }
            }
            Command::Operate { server, what } => {
                let index = self.servers.processes.known(*server)?;
                return Ok(self.operate(index, what));
            }
        }
        Ok(None)
    }

    /// The driver of a server that a command names.
    fn known_server(&mut self, id: ServerId) -> Result<ServerDriver<'_>, CommandError> {
        let index = self.servers.processes.known(id)?;
        Ok(self.server_at(index))
    }

    /// Decides how a server that is killed stops.
    fn draw_crash(&mut self, server: ServerId) -> Crash {
        let loses_power = self.cx.rng.chance(self.cx.options.spec.power_loss_ppm.into());
        if loses_power || self.net.topology.powered_off.contains(&server) {
            Crash::PowerFailure
        } else {
            Crash::Process
        }
    }
}

fn may_touch_links(command: &Command) -> bool {
    matches!(
        command,
        Command::Cut { .. }
            | Command::Heal { .. }
            | Command::HealAll
            | Command::Partition { .. }
            | Command::Delay { .. }
            | Command::Reset { .. }
            | Command::Fault(_)
    )
}
