//! Names servers by their roles, so that equal servers share a line of a report.

use crate::sim::deployment::{DeployedServer, Deployment, Location};
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;
use zebu_protocol::id::ServerId;

/// How a line names one of its servers or sites.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Mention {
    /// A site, or one particular server.
    Named(Location),
    /// Any of some equal servers.
    Any(AnyServer),
}

/// A server by its role before the failure.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct AnyServer {
    /// The role.
    pub role: Role,
    /// Its site, if that tells it from other servers.
    pub site: Option<String>,
    /// The servers that it can be, if they differ from others in more than their site.
    pub ids: Vec<ServerId>,
    /// Whether the line has named it, or one like it, before.
    pub article: Article,
}

/// What a server does before the failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Role {
    /// It leads.
    Leader,
    /// It follows.
    Follower,
    /// It observes.
    Observer,
}

/// How a server relates to those that a line has named before.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Article {
    /// It is the first of its kind.
    First,
    /// It is not one of them.
    Another,
    /// It is one of them.
    Same,
}

/// The names of locations in one sentence.
pub(super) fn mentions<'a>(
    deployment: &Deployment,
    leader: ServerId,
    locations: impl Iterator<Item = &'a Location>,
) -> Vec<Mention> {
    let mut named: Vec<(ServerId, AnyServer)> = Vec::new();
    let mut mention = |location: &Location| {
        let Location::Server(id) = location else { return None };
        let any = any_server(deployment, leader, deployment.server(*id)?);
        let article = match named.iter().filter(|(_, other)| *other == any).map(|(other, _)| other == id).max() {
            Some(true) if any.role != Role::Leader => Article::Same,
            Some(false) => Article::Another,
            Some(true) | None => Article::First,
        };
        named.push((*id, any.clone()));
        Some(Mention::Any(AnyServer { article, ..any }))
    };
    locations.map(|location| mention(location).unwrap_or_else(|| Mention::Named(location.clone()))).collect()
}

fn any_server(deployment: &Deployment, leader: ServerId, server: &DeployedServer) -> AnyServer {
    let role = match server.observer {
        true => Role::Observer,
        false if server.id == leader => Role::Leader,
        false => Role::Follower,
    };
    let peers = || deployment.servers.iter().filter(|other| other.observer == server.observer);
    let equal = Vec::from_iter(peers().filter(|other| are_equal(deployment, server, other)).map(|other| other.id));

    let (site, ids) = match equal.len() {
        count if count == peers().count() => (None, Vec::new()),
        count if count == peers().filter(|other| other.site == server.site).count() => {
            (Some(server.site.clone()), Vec::new())
        }
        _ => (None, equal),
    };
    AnyServer { role, site, ids, article: Article::First }
}

/// Measured times are never the same. Those that differ by less than a millisecond or a factor of two count as equal.
fn are_equal(deployment: &Deployment, a: &DeployedServer, b: &DeployedServer) -> bool {
    let magnitude = |us: u32| (us / 1000).checked_ilog2();
    let sync = |server: &DeployedServer| magnitude(server.sync_us.unwrap_or(deployment.sync_us));
    let trip = |from: &DeployedServer, to: &DeployedServer| {
        magnitude(deployment.round_trip_us(&Location::Server(from.id), &Location::Server(to.id)))
    };
    let mut others = deployment.servers.iter().filter(|other| other.id != a.id && other.id != b.id);

    (&a.site, a.group, a.weight, sync(a)) == (&b.site, b.group, b.weight, sync(b))
        && others.all(|other| trip(a, other) == trip(b, other))
}

impl Role {
    /// A stable name.
    pub const fn name(self) -> &'static str {
        match self {
            Role::Leader => "leader",
            Role::Follower => "follower",
            Role::Observer => "observer",
        }
    }
}

impl Article {
    /// A stable name.
    pub const fn name(self) -> &'static str {
        match self {
            Article::First => "first",
            Article::Another => "another",
            Article::Same => "same",
        }
    }
}

impl fmt::Display for Mention {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let AnyServer { role, site, ids, article } = match self {
            Mention::Named(location) => return location.fmt(f),
            Mention::Any(any) => any,
        };
        let article = match (article, role) {
            (_, Role::Leader) => "the",
            (Article::First, Role::Follower) => "a",
            (Article::First, Role::Observer) => "an",
            (Article::Another, _) => "another",
            (Article::Same, _) => "that",
        };

        write!(f, "{article} {}", role.name())?;
        match site {
            Some(site) => write!(f, " in site {site}"),
            None if ids.is_empty() => Ok(()),
            None => write!(f, " (server {})", Vec::from_iter(ids.iter().map(ToString::to_string)).join(" or ")),
        }
    }
}
