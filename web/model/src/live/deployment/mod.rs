//! Makes the deployment that "Explore this ensemble" opens. Each value is the real one, or is marked as assumed.

use super::knowledge;
use zebu_core::id::ServerId;
use zebu_core::sim::deployment::{Assumed, DeployedServer, Deployment, MAX_CLIENTS, Preset, SESSION_TIMEOUTS_MS};
use zebu_core::sim::origin::{Assumption, MomentError};
use zebu_core::stream::{Mirror, MirroredServer, Presence, Unread};

/// The timeout that `zebu lab` requests for its own sessions. It has at most one at each server.
const OWN_SESSION_MS: u32 = 10_000;

/// Why the real servers make no deployment.
#[derive(Debug)]
pub enum Obstacle {
    NoMembers,
    /// They have groups or weights, but don't tell them.
    WrongQuorum,
    Invalid(MomentError),
}

/// The valid deployment of the real servers.
pub fn of(mirror: &Mirror) -> Result<Deployment, Obstacle> {
    let mut deployment = if knowledge::has_stream(mirror) { of_streams(mirror)? } else { of_samples(mirror)? };

    let connections = connections(mirror, &deployment);
    let sessions = Sessions::of(mirror, &deployment, connections.as_ref().map(|counts| counts.iter().sum()));
    take_clients(&mut deployment, connections.as_deref(), sessions.timeouts_ms.len());
    // A server that doesn't answer the lab may still have clients.
    let is_unasked = |server: &DeployedServer| mirror.presence(server.id) == Presence::Unknown(Unread::NoAnswer);
    if deployment.servers.iter().any(is_unasked) && !deployment.assumed.contains(&Assumed::Clients) {
        deployment.assumed.insert(0, Assumed::Clients);
    }
    take_session_timeout(&mut deployment, &sessions);
    if deployment.servers.iter().any(|server| is_out_of_service(mirror, server.id)) {
        deployment.assumed.insert(0, Assumed::AllServe);
    }

    deployment.validate().map_err(|error| Obstacle::Invalid(MomentError::Deployment(error)))?;
    Ok(deployment)
}

fn of_streams(mirror: &Mirror) -> Result<Deployment, Obstacle> {
    let moment = mirror.moment().map_err(Obstacle::Invalid)?;
    if moment.assumptions().contains(&Assumption::WrongQuorum) {
        return Err(Obstacle::WrongQuorum);
    }
    Ok(moment.deployment().clone())
}

fn of_samples(mirror: &Mirror) -> Result<Deployment, Obstacle> {
    let members = mirror.ensemble().ok_or(Obstacle::NoMembers)?;
    let mut deployment = Preset::OneSite.deployment();
    deployment.servers = DeployedServer::all_of(&members, &deployment.sites[0].name);
    deployment.assumed = Assumed::ALL_VALUES.into();

    // An AdminServer doesn't show the groups of a dynamic file, so their absence proves nothing.
    if deployment.servers.iter().any(|server| server.group.is_some() || server.weight.is_some()) {
        deployment.mark_as_real(&[Assumed::Majority]);
    }
    if let Some(timeouts) = mirror.timeouts() {
        deployment.timeouts = timeouts;
        deployment.mark_as_real(Assumed::TICKS);
        deployment.mark_as_real(Assumed::SESSION_LIMITS);
    }
    Ok(deployment)
}

/// Whether the server was seen to serve no clients.
fn is_out_of_service(mirror: &Mirror, id: ServerId) -> bool {
    let Some(server) = mirror.server(id) else { return false };
    match mirror.presence(id) {
        Presence::Streamed => server.is_paused || server.summary.as_ref().is_some_and(|(_, now)| !now.status.serving),
        Presence::Sampled => server.sample().is_none(),
        Presence::Down => true,
        Presence::Unknown(why) => why == Unread::NoAnswer,
    }
}

/// The connections of each server of the deployment, without the lab's. `None` unless all are known.
fn connections(mirror: &Mirror, deployment: &Deployment) -> Option<Vec<u64>> {
    // During an outage, clients have no connection.
    mirror.known_leader()?;

    let count = |server: &DeployedServer| {
        if is_out_of_service(mirror, server.id) {
            return Some(0);
        }
        Some(mirror.server(server.id)?.sample()?.connections.min(u32::MAX.into()))
    };
    deployment.servers.iter().map(count).collect()
}

/// The sessions of the real clients, as far as a stream has told them.
struct Sessions {
    timeouts_ms: Vec<u32>,
    /// Whether no client's session is missing.
    are_complete: bool,
}

impl Sessions {
    fn of(mirror: &Mirror, deployment: &Deployment, connections: Option<u64>) -> Sessions {
        let progress = |server: &&MirroredServer| (server.is_running, server.tree.applied());
        let newest = mirror.servers.iter().filter(|server| server.summary.is_some()).max_by_key(progress);
        let sessions = newest.into_iter().flat_map(|server| server.tree.sessions().values());
        let mut timeouts_ms: Vec<u32> = sessions.map(|ms| ms.unsigned_abs()).collect();
        let all = timeouts_ms.len() as u64;

        // A stream doesn't say which sessions are the lab's. They have its timeout, and no counted connection.
        let (min, max) = deployment.timeouts.session_limits_ms();
        let own_ms = OWN_SESSION_MS.max(min).min(max);
        let unconnected = all.saturating_sub(connections.unwrap_or(0));
        for _ in 0..unconnected.min(deployment.servers.len() as u64) {
            if let Some(index) = timeouts_ms.iter().position(|ms| *ms == own_ms) {
                timeouts_ms.swap_remove(index);
            }
        }

        let left = timeouts_ms.len() as u64;
        let are_complete = match connections {
            // A stream leaves out local sessions, and those beyond its limit.
            Some(connections) => left >= connections,
            // What was taken for the lab's may have been a client's.
            None => left == all,
        };
        Sessions { timeouts_ms, are_complete }
    }
}

fn take_clients(deployment: &mut Deployment, connections: Option<&[u64]>, sessions: usize) {
    let connections = connections.unwrap_or_default();
    let connected: u64 = connections.iter().sum();
    if connected == 0 {
        // A report needs clients. The sessions are the best guess, if there are any.
        if sessions > 0 {
            deployment.sites[0].clients = sessions.min(MAX_CLIENTS as usize) as u32;
        }
        return;
    }

    deployment.sites[0].clients = connected.min(MAX_CLIENTS.into()) as u32;
    for (server, count) in deployment.servers.iter_mut().zip(connections) {
        server.client_share = Some(*count as u32);
    }
    deployment.mark_as_real(&[Assumed::Clients]);
    if connected > MAX_CLIENTS.into() {
        deployment.assumed.insert(0, Assumed::FewerClients);
    }
}

/// A deployment has one session timeout. The shortest real one is that with which sessions are lost first.
fn take_session_timeout(deployment: &mut Deployment, sessions: &Sessions) {
    let Some(&shortest) = sessions.timeouts_ms.iter().min() else { return };
    deployment.load.session_ms = shortest.clamp(*SESSION_TIMEOUTS_MS.start(), *SESSION_TIMEOUTS_MS.end());
    if !sessions.are_complete || deployment.granted_session_ms() != shortest {
        return;
    }

    deployment.mark_as_real(&[Assumed::Session]);
    if sessions.timeouts_ms.iter().any(|ms| *ms != shortest) {
        deployment.assumed.insert(0, Assumed::ShortestSession);
    }
}

#[cfg(test)]
mod tests;
