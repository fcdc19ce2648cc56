//! The servers that were members once. A server keeps each list of members in a file beside its `zoo.cfg`.

use super::hosts;
use super::name::{MemberName, PeerPorts};
use crate::client::route::Route;
use crate::setup::member_lists;
use std::collections::BTreeMap;
use std::path::Path;
use zebu_config_file::dynamic;
use zebu_config_file::members::lines_of;
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::ServerId;
use zebu_server::config_file::{ServerLine, read_text};

/// What the files of the route's server tell about earlier members.
#[derive(Default)]
pub struct FormerMembers {
    /// Each server that is not listed any more, the most recent first. An id may have belonged to several.
    servers: Vec<(ServerId, ServerLine)>,
    /// Whether the files reach up to the present members, and name all hosts.
    is_complete: bool,
}

impl FormerMembers {
    pub fn read(route: &Route, members: &Ensemble) -> FormerMembers {
        let Some(endpoints) = &route.endpoints else { return FormerMembers::default() };
        let lists = stored_lists(&endpoints.file);
        let current = lines_of(members);

        let mut servers = Vec::new();
        for (id, line) in lists.values().rev().flat_map(lines_of).chain(endpoints.servers.clone()) {
            let is_listed = current.get(&id).is_some_and(|now| now.host == line.host || hosts::is_wildcard(&line.host));
            let is_known = servers.iter().any(|(known_id, known): &(ServerId, ServerLine)| {
                *known_id == id && known.host == line.host && PeerPorts::of(known) == PeerPorts::of(&line)
            });
            if !is_listed && !is_known {
                servers.push((id, line));
            }
        }
        let has_wildcard = servers.iter().any(|(_, line)| hosts::is_wildcard(&line.host));
        FormerMembers { is_complete: lists.contains_key(&members.version()) && !has_wildcard, servers }
    }

    pub fn ids(&self) -> impl Iterator<Item = ServerId> {
        self.servers.iter().map(|(id, _)| *id)
    }

    /// Whether a name that no member has may be that of a removed server. Otherwise it is a mistake.
    pub async fn may_include(&self, name: &MemberName) -> bool {
        for (id, line) in &self.servers {
            if fits(name, *id, line).await {
                return true;
            }
        }
        match name {
            _ if self.is_complete => false,
            MemberName::Id(_) => true,
            MemberName::Address(address) => hosts::resolve(&address.host).await.is_ok(),
        }
    }

    /// The id and the last line of the server with this name, unless another server has had that id since.
    pub async fn returning(&self, name: &MemberName, members: &Ensemble) -> Option<(ServerId, ServerLine)> {
        let mut taken: Vec<ServerId> = members.members().map(|(id, _)| id).collect();
        for (id, line) in &self.servers {
            if taken.contains(id) {
                continue;
            }
            if fits(name, *id, line).await {
                return Some((*id, line.clone()));
            }
            taken.push(*id);
        }
        None
    }
}

async fn fits(name: &MemberName, id: ServerId, line: &ServerLine) -> bool {
    match name {
        MemberName::Id(given) => *given == id,
        MemberName::Address(address) => {
            address.ports.is_none_or(|ports| ports == PeerPorts::of(line))
                && hosts::are_same(&address.host, &line.host).await
        }
    }
}

/// The lists by their versions. No command depends on them, so one that can't be read is as good as a deleted one.
fn stored_lists(zoo_cfg: &Path) -> BTreeMap<i64, Ensemble> {
    let mut lists = BTreeMap::new();
    for (version, path) in member_lists::beside(zoo_cfg).unwrap_or_default() {
        if let Ok(text) = read_text(&path)
            && let Ok(list) = dynamic::committed(&path, &text)
        {
            lists.insert(version, list);
        }
    }
    lists
}
