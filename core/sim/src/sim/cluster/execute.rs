//! Carries out commands.

use crate::sim::CommandError;
use crate::sim::cluster::{Cluster, FollowUp};
use crate::sim::command::Command;
use crate::sim::context::SweepState;
use crate::sim::typed::trace::TraceEvent;
use crate::sim::view::Place;
use core::time::Duration;
use zebu_client::client::command_line;
use zebu_protocol::wire::client::Request;

impl Cluster {
    /// Carries out a command of a timed fault, unless its server or client is in that state already, or gone.
    pub fn command_if_needed(&mut self, command: &Command) {
        if self.validate(command).is_ok() {
            let result = self.plain_command(command);
            debug_assert_eq!(result, Ok(()));
        }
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

        // The checks of a sweep assume that it knows all faults, so a command of anybody else ends it.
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

    /// Any command may have cost the leader its quorum, or given it back.
    pub fn end_command(&mut self) {
        let Cluster { cx, net, clients, servers, .. } = self;
        clients.measure_leader(cx, net, &servers.processes, false);
    }

    fn carry_out(&mut self, command: &Command) -> Result<Option<FollowUp>, CommandError> {
        let Cluster { cx, net, clients, servers, .. } = self;

        match command {
            Command::Kill { server } => {
                let silent =
                    cx.rng.chance(cx.options.spec.power_loss_ppm.into()) || net.topology.powered_off.contains(server);
                servers.kill(cx, net, clients, servers.processes.known(*server)?, silent);
            }
            Command::Restart { server } => servers.start(cx, net, clients, servers.processes.known(*server)?),
            Command::Pause { server } => servers.pause(cx, servers.processes.known(*server)?),
            Command::Resume { server } => servers.resume(cx, net, clients, servers.processes.known(*server)?),
            Command::Cut { from, to, both } => {
                net.cut(cx.now, *from, *to);
                if *both {
                    net.cut(cx.now, *to, *from);
                }
            }
            Command::Heal { from, to, both } => {
                self.heal(*from, *to);
                if *both {
                    self.heal(*to, *from);
                }
            }
            Command::Partition { groups } => {
                net.partition(cx.now, servers.processes.iter().map(|process| process.id).collect(), groups)
            }
            Command::HealAll => self.heal_all(),
            Command::Delay { from, to, millis } => {
                net.delay(*from, *to, Duration::from_millis((*millis).into()));
            }
            Command::Reset { a, b } => {
                for conn in net.between(Place::Server(*a), Place::Server(*b)) {
                    self.reset(conn);
                }
            }
            Command::DiskDelay { server, millis } => {
                let extra = Duration::from_millis((*millis).into());
                servers.on_process(*server, |process| process.disk.extra = extra);
            }
            Command::DiskFail { server } => servers.on_process(*server, |process| process.disk.fail_next = true),
            Command::Damage { server, what } => servers.on_process(*server, |process| process.disk.damage(*what)),
            Command::Connect { client, server } => clients.connect(cx, net, *client, *server),
            Command::CloseSession { client } => {
                clients.ask(cx, net, &servers.processes, *client, Request::CloseSession, "close".into())
            }
            Command::KillClient { client } => clients.kill(cx, net, *client),
            Command::Ask { client, line, via } => {
                let request = command_line::parse(line)?;
                if let Some(via) = via {
                    clients.move_to(cx, net, &servers.processes, *client, *via);
                }
                clients.ask(cx, net, &servers.processes, *client, request, line.trim().into());
            }
            Command::Fault(fault) => return Ok(self.apply_fault(fault)),
            Command::Break { rule } => {
                cx.options.spec.broken = *rule;
                for process in servers.processes.iter_mut() {
                    process.break_rule(*rule);
                }
            }
            Command::RunRecipe { client, line } => {
                clients.run_recipe(cx, net, &servers.processes, *client, line.parse()?)
            }
            Command::ControlRecipe { client, line } => {
                clients.control_recipe(cx, net, &servers.processes, *client, &line.parse()?)
            }
            Command::CutClient { client } => clients.cut(cx, net, &servers.processes, *client),
            Command::HealClient { client } => clients.heal(cx, *client),
            Command::PauseClient { client } => clients.pause(*client),
            Command::ResumeClient { client } => clients.resume(cx, net, &servers.processes, *client),
            Command::NewServer => servers.new_server(cx, net, clients),
            Command::Reconfig { client, join, leave } => {
                clients.reconfig(cx, net, &servers.processes, *client, join, leave)
            }
            Command::ReplaceMembers { client, members } => {
                clients.replace_members(cx, net, &servers.processes, *client, members)
            }
            Command::Operate { server, what } => {
                let index = servers.processes.known(*server)?;
                return Ok(self.operate(index, what));
            }
        }
        Ok(None)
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
