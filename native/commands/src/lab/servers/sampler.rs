//! Asks one server for its state every second, for the timeline and the incidents.

use super::Servers;
use super::access::ANSWER_TIMEOUT;
use super::remote::Remote;
use crate::client::admin::AdminError;
use crate::client::roster::{MemberStatus, Presence};
use crate::client::server_status::{Role, ServerStatus, StatusError};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{sleep, sleep_until};
use zebu_client::client::ConnectError;
use zebu_protocol::config::Ensemble;
use zebu_protocol::wire::notification::ServerState;
use zebu_server::support::clock::wall_millis;
use zebu_stream::Settings;
use zebu_stream::{Annex, Observation, Sample, ServerStep, Unread};

/// The time between two rounds.
const PERIOD: Duration = Duration::from_secs(1);

/// How long a server may take for its journal or its counters.
const TIMEOUT: Duration = Duration::from_secs(2);

/// How long a follower's sample waits for that of the leader.
const WAIT_FOR_LEADER: Duration = Duration::from_millis(100);

/// A follower is behind if it lacks what the leader had so many rounds ago.
const ROUNDS_TO_CATCH_UP: u64 = 1;

/// `None` if there is no way to ask.
type Asked = Option<Result<ServerStatus, StatusError>>;

/// Leaves out connections that only one sample has counted. A server counts each four-letter word that it is answering,
/// such as those of the lab's other questions, and Explore would take them for clients.
#[derive(Default)]
struct LastingConnections {
    counted_before: Option<u64>,
}

impl LastingConnections {
    fn of(&mut self, counted: u64) -> u64 {
        let before = self.counted_before.replace(counted);
        before.map_or(counted, |before| before.min(counted))
    }
}

/// Runs forever.
pub(super) async fn run(servers: Servers, remote: Arc<Remote>) {
    let mut last = None;
    let mut connections = LastingConnections::default();
    loop {
        let round = servers.began.elapsed().as_secs();
        let (at_ms, stream_changes) = (wall_millis(), remote.facts.lock().stream_changes);
        let mut asked = ask(&servers, &remote).await;
        match &mut asked {
            Some(Ok(status)) => status.connections = connections.of(status.connections),
            Some(Err(_)) | None => connections = LastingConnections::default(),
        }
        let has_journal = remote.has_live_commands();
        remote.roles.lock().add(asked.as_ref(), at_ms..=wall_millis(), has_journal);

        let observation = observe(&servers, &remote, &asked, round).await;
        let is_current = {
            let mut facts = remote.facts.lock();
            if role_in(&facts.status) != role_in(&asked) {
                servers.updates.wake.notify_one();
            }
            facts.status.clone_from(&asked);
            // A sample from before the end of a stream would bring its server back to life.
            facts.stream_changes == stream_changes
        };

        let members = servers.state.lock().members.as_ref().map(Ensemble::lines);
        let news = Some((observation.clone(), members.clone(), stream_changes));
        // Equal samples are repeated, so that the page's clock goes on.
        let is_due = matches!(asked, Some(Ok(_))) || (news != last && servers.is_member(remote.id));
        if is_current && is_due {
            last = news;
            report(&servers, &remote, observation, members);
        }

        update_journals(&remote, &asked).await;
        remote.close_idle_session();
        let next = servers.began + PERIOD * (u32::try_from(servers.began.elapsed().as_secs()).unwrap_or(0) + 1);
        tokio::select! {
            () = sleep_until(next) => {}
            () = remote.wake.notified() => {}
        }
    }
}

fn role_in(asked: &Asked) -> Option<Result<Role, &StatusError>> {
    Some(asked.as_ref()?.as_ref().map(|status| status.role))
}

fn is_refused(asked: &Asked) -> bool {
    matches!(asked, Some(Err(StatusError::Connect(ConnectError::Refused))))
}

fn report(servers: &Servers, remote: &Remote, observation: Observation, members: Option<String>) {
    let mut settings = Settings::default();
    (settings.members, settings.timeouts) = (members, servers.state.lock().timeouts);

    let step = ServerStep { at: servers.collector.now(), server: remote.id, items: Vec::new() };
    servers.collector.add(step.with(Some(settings)).annexed(Some(Annex::Observation(observation))));
}

/// Fetches the server's journal, if it has one.
async fn update_journals(remote: &Remote, asked: &Asked) {
    if let Some(Ok(status)) = asked {
        remote.facts.lock().is_apache = !status.is_zebu();
    }

    let is_answering = asked.as_ref().is_some_and(|asked| asked.as_ref().err().is_none_or(StatusError::is_answer));
    if remote.is_apache() {
        remote.facts.lock().has_live_commands = Some(false);
    } else if let Some(admin) = remote.admin().filter(|_| is_answering) {
        let (query, asked_ms) = (remote.journals.lock().query(), wall_millis());
        let answer = admin.ask(&format!("incidents?{query}"), TIMEOUT).await;
        // One late answer doesn't make it another kind of server.
        if !matches!(answer, Err(AdminError::Timeout)) {
            let mut facts = remote.facts.lock();
            facts.has_live_commands = Some(answer.is_ok());
            // Without a quorum, a server doesn't tell its version.
            facts.is_apache = !matches!(asked, Some(Ok(_))) && matches!(answer, Err(AdminError::UnknownCommand));
        }
        if let Ok(journal) = answer {
            remote.journals.lock().add(journal, asked_ms..=wall_millis());
        }
    }

    if is_refused(asked) {
        // It may come back as another program.
        let mut facts = remote.facts.lock();
        (facts.has_live_commands, facts.is_apache, facts.lacks_checkup) = (Some(false), false, Arc::default());
    }
}

/// Returns the status without what the lab itself causes.
async fn ask(servers: &Servers, remote: &Remote) -> Asked {
    let contact = remote.contact();
    let mut status = match contact.status(ANSWER_TIMEOUT).await {
        Some(Ok(status)) => status,
        Some(Err(error)) => return Some(Err(error)),
        // The lab only keeps the ports of a server that has told its id.
        None => return status_in_roster(servers, remote),
    };
    let own = u64::from(contact.client.is_some()) + u64::from(remote.own_session().is_some());
    status.connections = status.connections.saturating_sub(own);
    if !status.role.leads() || remote.facts.lock().is_streaming {
        return Some(Ok(status));
    }

    // Many servers allow only `srvr`. The figures are then unknown.
    let counters = contact.counters(TIMEOUT).await.unwrap_or_default();
    status.sessions = counters.sessions.map(|all| all.saturating_sub(servers.own_sessions().len() as u64));
    Some(Ok(status))
}

/// The answer that the roster has got at a client port, without the connection that asked.
fn status_in_roster(servers: &Servers, remote: &Remote) -> Asked {
    let mut asked = servers.roster().members.get(&remote.id)?.status.clone()?;
    if let Ok(status) = &mut asked {
        status.connections = status.connections.saturating_sub(1);
    }
    Some(asked)
}

async fn observe(servers: &Servers, remote: &Remote, asked: &Asked, round: u64) -> Observation {
    match asked {
        Some(Ok(status)) => {
            let epoch = servers.roster().members.get(&remote.id).and_then(|member| member.epoch);
            let status = ServerStatus { zxid: status.zxid_in(epoch), ..status.clone() };
            Observation::Sample(Box::new(sample(servers, &status, round).await))
        }
        Some(Err(StatusError::NotServing(_) | StatusError::SteppedAside(_))) => Observation::NoQuorum,
        Some(Err(StatusError::NotAllowed)) => Observation::Unread(Unread::Disabled),
        Some(Err(_)) | None => absence(asked, servers.roster().members.get(&remote.id)),
    }
}

/// The observation of a server that has not answered, with what the other servers say about it.
fn absence(asked: &Asked, member: Option<&MemberStatus>) -> Observation {
    // A tunnel or a firewall can refuse connections to a server that works.
    let is_vouched_for = member.is_some_and(|one| matches!(one.presence, Presence::InSync | Presence::ConnectedTo(_)));
    match asked {
        Some(_) if is_refused(asked) && !is_vouched_for => Observation::Down,
        Some(_) => Observation::Unread(Unread::NoAnswer),
        None if member.is_some_and(MemberStatus::is_down) => Observation::Down,
        None if member.is_some_and(|one| one.presence.is_missing()) => Observation::Unread(Unread::NoAnswer),
        None => Observation::Unread(Unread::NotReached),
    }
}

async fn sample(servers: &Servers, status: &ServerStatus, round: u64) -> Sample {
    let oldest = round.saturating_sub(ROUNDS_TO_CATCH_UP);
    if status.role.leads() {
        let zxids = &mut servers.state.lock().leader_zxids;
        zxids.retain(|earlier, _| *earlier >= oldest);
        zxids.entry(round).and_modify(|zxid| *zxid = status.zxid.max(*zxid)).or_insert(status.zxid);
    } else if !servers.state.lock().leader_zxids.contains_key(&round) {
        sleep(WAIT_FOR_LEADER).await;
    }

    let zxids = &servers.state.lock().leader_zxids;
    let microseconds = |ms: f64| (ms * 1000.0) as u64;
    Sample {
        state: match status.role {
            Role::Leader | Role::Standalone => ServerState::Leading,
            Role::Follower => ServerState::Following,
            Role::Observer => ServerState::Observing,
            Role::ReadOnly => ServerState::Looking,
        },
        zxid: status.zxid,
        lag: zxids.get(&round).and_then(|leader| status.lag(*leader)),
        is_behind: oldest < round && zxids.get(&oldest).is_some_and(|leader| ServerStatus::lacks(status.zxid, *leader)),
        connections: status.connections,
        latency_us: (microseconds(status.latency.average), status.latency.max.saturating_mul(1000)),
        // `srvr` counts the root twice.
        znodes: status.znodes.saturating_sub(1),
        sessions: status.sessions,
        version: status.version.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connection_counts_from_its_second_sample() {
        let mut connections = LastingConnections::default();
        assert_eq!([3, 4, 3, 5, 5, 1].map(|counted| connections.of(counted)), [3, 3, 3, 3, 5, 1]);
    }
}
