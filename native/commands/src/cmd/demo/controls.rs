//! Carries out the lab's commands on the real processes of the demo.

use super::children::Children;
use super::clients::Clients;
use super::error::ControlError;
use super::plan::DemoPlan;
use crate::lab::collector::Collector;
use crate::lab::command::LabCommand;
use std::collections::BTreeSet;
use zebu_protocol::id::ServerId;
use zebu_server::platform::process::Signal;
use zebu_stream::Item;

/// The cut links, by direction.
type Cuts = BTreeSet<(ServerId, ServerId)>;

/// What the lab has done to the demo.
#[derive(Debug)]
pub struct Controls {
    collector: Collector,
    clients: Clients,
    cut: Cuts,
}

impl Controls {
    /// Nothing yet.
    pub fn new(plan: &DemoPlan, collector: Collector) -> Controls {
        let servers = plan.servers.iter().map(|server| (server.server_id(), server.client_address())).collect();
        Controls { clients: Clients::new(servers, collector.clone()), collector, cut: BTreeSet::new() }
    }

    /// Carries out a command.
    ///
    /// # Errors
    /// The command is refused.
    pub async fn execute(
        &mut self,
        command: LabCommand,
        plan: &DemoPlan,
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

        let mut cut = self.cut.clone();
        match &command {
            LabCommand::Kill { server } => return signal(*server, Signal::Kill),
            LabCommand::Pause { server } | LabCommand::Resume { server } => {
                let pauses = matches!(command, LabCommand::Pause { .. });
                signal(*server, if pauses { Signal::Pause } else { Signal::Resume })?;
                self.collector.report(*server, vec![Item::Paused(pauses)]);
                return Ok(());
            }
            LabCommand::Restart { server } => {
                let planned = find(*server)?;
                if children.pid(planned.id).is_some() || planned.is_listening().await {
                    return Err(ControlError::Running(*server));
                }
                plan.prepare_restart(planned).map_err(ControlError::Start)?;
                children.start(planned).map_err(ControlError::Start)?;
                self.send_cuts(plan, children).await;
                return Ok(());
            }
            LabCommand::Ask { client, line, via } => {
                via.map(find).transpose()?;
                return self.clients.ask(*client, line.clone(), *via);
            }
            LabCommand::CloseSession { client } => return self.clients.ask(*client, "close".into(), None),
            LabCommand::KillClient { client } => return self.clients.kill(*client),
            LabCommand::Cut { from, to, .. } if from == to => return Err(ControlError::LinkToItself(*from)),
            LabCommand::Cut { from, to, both } => {
                find(*from).and(find(*to))?;
                cut.extend([(*from, *to)].into_iter().chain(both.then_some((*to, *from))));
            }
            LabCommand::Heal { from, to, both } => {
                cut.retain(|link| *link != (*from, *to) && !(*both && *link == (*to, *from)))
            }
            LabCommand::Partition { groups } => {
                groups.iter().flatten().try_for_each(|server| find(*server).map(drop))?;
                let group = |server| groups.iter().position(|group| group.contains(&server));
                let ids = || plan.servers.iter().map(|server| server.server_id());
                let links = ids().flat_map(|from| ids().map(move |to| (from, to)));
                cut.extend(links.filter(|(from, to)| group(*from) != group(*to)));
            }
            LabCommand::HealAll => cut.clear(),
        }

        if let Some(server) = outside_server(&cut, plan, children).await {
            return Err(ControlError::NoCut(server));
        }
        self.set_cuts(cut, &command, plan, children).await;
        Ok(())
    }

    /// Heals all links if a server was started by hand behind a cut, which it would ignore. Returns that server.
    pub async fn heal_ignored_cuts(&mut self, plan: &DemoPlan, children: &mut Children) -> Option<ServerId> {
        let server = outside_server(&self.cut, plan, children).await?;
        self.set_cuts(Cuts::new(), &LabCommand::HealAll, plan, children).await;
        Some(server)
    }

    async fn set_cuts(&mut self, cut: Cuts, command: &LabCommand, plan: &DemoPlan, children: &mut Children) {
        let links = Item::Links { cut: cut.iter().copied().collect(), command: serde_json::json!(command).to_string() };
        self.collector.report(ServerId::NONE, vec![links]);

        self.cut = cut;
        self.send_cuts(plan, children).await;
    }

    /// Tells each server from which servers nothing arrives, see [`zebu_server::owner::cut_links`].
    async fn send_cuts(&self, plan: &DemoPlan, children: &mut Children) {
        for server in &plan.servers {
            let senders = self.cut.iter().filter(|(_, to)| *to == server.server_id()).map(|(from, _)| from.to_string());
            children.write_line(server.id, senders.collect::<Vec<_>>().join(" ")).await;
        }
    }
}

/// A server that would have to carry out one of these cuts, but runs outside the demo.
async fn outside_server(cut: &Cuts, plan: &DemoPlan, children: &Children) -> Option<ServerId> {
    for server in plan.servers.iter().filter(|server| cut.iter().any(|(_, to)| *to == server.server_id())) {
        if children.pid(server.id).is_none() && server.is_listening().await {
            return Some(server.server_id());
        }
    }
    None
}
