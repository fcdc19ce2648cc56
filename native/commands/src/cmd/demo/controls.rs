//! Carries out the lab's commands on the real processes of the demo.

use super::children::Children;
use super::clients::Clients;
use super::error::ControlError;
use super::plan::Plan;
use crate::lab::collector::Collector;
use crate::lab::command::Command;
use std::collections::BTreeSet;
use zebu_protocol::id::ServerId;
use zebu_server::platform::process::Signal;
use zebu_stream::Item;

/// What the lab has done to the demo.
#[derive(Debug)]
pub struct Controls {
    collector: Collector,
    clients: Clients,
    /// The cut links, by direction.
    cut: BTreeSet<(ServerId, ServerId)>,
}

impl Controls {
    /// Nothing yet.
    pub fn new(plan: &Plan, collector: Collector) -> Controls {
        let servers = plan.servers.iter().map(|server| (server.server_id(), server.client_address())).collect();
        Controls { clients: Clients::new(servers, collector.clone()), collector, cut: BTreeSet::new() }
    }

    /// Carries out a command.
    ///
    /// # Errors
    /// The command is refused.
    pub async fn execute(
        &mut self,
        command: Command,
        plan: &Plan,
        children: &mut Children,
    ) -> Result<(), ControlError> {
        let find = |server: ServerId| {
            let found = plan.servers.iter().find(|planned| planned.server_id() == server);
            found.ok_or(ControlError::NoSuchServer { server, servers: plan.servers.len() })
        };
        let mut signal = |server, signal| {
            children.signal_one(find(server)?.id, signal).map_err(|error| match error.kind() {
                std::io::ErrorKind::Unsupported => ControlError::NoPause,
                _ => ControlError::NoProcess(server),
            })
        };
        match &command {
            Command::Kill { server } => return signal(*server, Signal::Kill),
            Command::Pause { server } | Command::Resume { server } => {
                let pauses = matches!(command, Command::Pause { .. });
                signal(*server, if pauses { Signal::Pause } else { Signal::Resume })?;
                self.collector.report(*server, vec![Item::Paused(pauses)]);
                return Ok(());
            }
            Command::Restart { server } => {
                let planned = find(*server)?;
                if children.pid(planned.id).is_some() {
                    return Err(ControlError::Running(*server));
                }
                plan.prepare_restart(planned).map_err(ControlError::Start)?;
                children.start(planned).map_err(ControlError::Start)?;
                self.send_cuts(plan, children).await;
                return Ok(());
            }
            Command::Ask { client, line, via } => {
                via.map(find).transpose()?;
                return self.clients.ask(*client, line.clone(), *via);
            }
            Command::CloseSession { client } => return self.clients.ask(*client, "close".into(), None),
            Command::KillClient { client } => return self.clients.kill(*client),
            Command::Cut { from, to, .. } if from == to => return Err(ControlError::LinkToItself(*from)),
            Command::Cut { from, to, both } => {
                find(*from).and(find(*to))?;
                self.cut.extend([(*from, *to)].into_iter().chain(both.then_some((*to, *from))));
            }
            Command::Heal { from, to, both } => {
                self.cut.retain(|link| *link != (*from, *to) && !(*both && *link == (*to, *from)))
            }
            Command::Partition { groups } => {
                groups.iter().flatten().try_for_each(|server| find(*server).map(drop))?;
                let group = |server| groups.iter().position(|group| group.contains(&server));
                let ids = || plan.servers.iter().map(|server| server.server_id());
                let links = ids().flat_map(|from| ids().map(move |to| (from, to)));
                self.cut.extend(links.filter(|(from, to)| group(*from) != group(*to)));
            }
            Command::HealAll => self.cut.clear(),
        }
        let links =
            Item::Links { cut: self.cut.iter().copied().collect(), command: serde_json::json!(command).to_string() };
        self.collector.report(ServerId::NONE, vec![links]);
        self.send_cuts(plan, children).await;
        Ok(())
    }

    /// Tells each server from which servers nothing arrives, see [`zebu_server::owner::cut_links`].
    async fn send_cuts(&self, plan: &Plan, children: &mut Children) {
        for server in &plan.servers {
            let senders = self.cut.iter().filter(|(_, to)| *to == server.server_id()).map(|(from, _)| from.to_string());
            children.write_line(server.id, senders.collect::<Vec<_>>().join(" ")).await;
        }
    }
}
