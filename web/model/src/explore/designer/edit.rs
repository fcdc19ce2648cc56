//! The changes that a user can make to a deployment.

use super::field::{DeploymentField, forget_round_trips, move_server};
use super::refusal::EditRefusal;
use zebu_core::id::ServerId;
use zebu_core::sim::deployment::{DeployedServer, Deployment, Site};

/// What can be moved to another site.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum SitePiece {
    /// The server at this position.
    Server(usize),
    /// The clients of the site at this position.
    Clients(usize),
}

/// A change. Sites and servers are given by their positions.
#[derive(Clone)]
pub enum DeploymentEdit {
    Set(DeploymentField, String),
    Move(SitePiece, usize),
    AddServer(usize),
    RemoveServer(usize),
    AddSite,
    /// Its servers and clients go to the first of the other sites.
    RemoveSite(usize),
}

impl DeploymentEdit {
    /// The valid deployment after this change.
    pub fn applied_to(&self, before: &Deployment) -> Result<Deployment, EditRefusal> {
        let mut deployment = before.clone();
        if self.is_outdated(before) {
            return Ok(deployment);
        }

        match *self {
            DeploymentEdit::Set(field, ref text) => field.set(&mut deployment, text.trim())?,
            DeploymentEdit::Move(SitePiece::Server(index), to) => {
                move_server(&mut deployment, index, &before.sites[to].name)
            }
            DeploymentEdit::Move(SitePiece::Clients(from), to) => {
                deployment.sites[from].clients = 0;
                deployment.sites[to].clients += before.sites[from].clients;
            }
            DeploymentEdit::AddServer(site) => add_server(&mut deployment, site),
            DeploymentEdit::RemoveServer(index) => {
                let removed = deployment.servers.remove(index);
                deployment.leader.take_if(|leader| *leader == removed.id);
                forget_round_trips(&mut deployment, &|ends| ends.contains(&None));
            }
            DeploymentEdit::AddSite => {
                let name = ('A'..='Z').map(String::from).find(|name| before.site_index(name).is_none());
                deployment.sites.extend(name.map(|name| Site { name, clients: 0 }));
            }
            DeploymentEdit::RemoveSite(site) => remove_site(&mut deployment, site),
        }

        complete_groups(&mut deployment);
        deployment.mark_changes_as_chosen(before);
        deployment.validate()?;
        Ok(deployment)
    }

    /// An event can come from a control whose site or server was just removed.
    fn is_outdated(&self, deployment: &Deployment) -> bool {
        let (sites, servers) = (deployment.sites.len(), deployment.servers.len());
        match *self {
            DeploymentEdit::Set(field, _) => !field.exists(deployment),
            DeploymentEdit::Move(SitePiece::Server(index), to) => index >= servers || to >= sites,
            DeploymentEdit::Move(SitePiece::Clients(from), to) => from.max(to) >= sites,
            DeploymentEdit::AddServer(site) | DeploymentEdit::RemoveSite(site) => site >= sites,
            DeploymentEdit::RemoveServer(index) => index >= servers,
            DeploymentEdit::AddSite => false,
        }
    }
}

fn add_server(deployment: &mut Deployment, site: usize) {
    let highest = deployment.servers.iter().map(|server| server.id.0).max().unwrap_or(0);
    let id = ServerId(highest.saturating_add(1));
    deployment.servers.push(DeployedServer::new(id, format!("zk{id}"), deployment.sites[site].name.clone()));
}

fn remove_site(deployment: &mut Deployment, site: usize) {
    forget_round_trips(deployment, &|ends| ends.contains(&Some(site)));
    let removed = deployment.sites.remove(site);

    let Some(first) = deployment.sites.first_mut() else { return };
    first.clients += removed.clients;
    for server in deployment.servers.iter_mut().filter(|server| server.site == removed.name) {
        server.site.clone_from(&first.name);
    }
}

/// With groups, each voter needs one. A new voter joins that of its site, or begins another.
fn complete_groups(deployment: &mut Deployment) {
    let servers = &mut deployment.servers;
    while let Some(highest) = servers.iter().filter_map(|server| server.group).max()
        && let Some(new) = servers.iter().position(|server| !server.observer && server.group.is_none())
    {
        let of_site = servers.iter().filter(|other| other.site == servers[new].site).find_map(|other| other.group);
        servers[new].group = Some(of_site.unwrap_or(highest.saturating_add(1)));
    }
}
