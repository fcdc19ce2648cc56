//! Checks limits: sessions and unresponsive peers must end in time, and logs and queues must stay small.

use crate::sim::World;
use crate::sim::net::ConnKind;
use crate::sim::rule::Rule;
use crate::sim::spec::WorldSpec;
use crate::sim::view::Place;
use alloc::format;
use core::time::Duration;
use zebu_protocol::collections::BTreeSet;
use zebu_protocol::effect::Record;
use zebu_protocol::id::{ClientConnId, SessionId};
use zebu_protocol::server::Server;
use zebu_protocol::time::Instant;
use zebu_protocol::wire::notification::ServerState;
use zebu_protocol::wire::op::OpCode;
use zebu_protocol::wire::txn::TxnHeader;

/// The largest number of messages that wait for one receiver. It is more than all clients of a sweep send while a
/// leader waits.
const MAX_QUEUE: usize = 10_000;

/// The number of transactions that may be on their way to the disk, or about to be discarded, when there is no load.
const ON_THE_WAY: usize = 64;

/// The number of transactions that may reach a slow disk after a snapshot was requested, because the snapshot ends
/// where the disk was then.
const WRITTEN_MEANWHILE: usize = 500;

/// How long a leader and its followers wait for each other.
fn sync_timeout(spec: &WorldSpec) -> Duration {
    Duration::from_millis(u64::from(spec.tick_ms) * u64::from(spec.sync_limit))
}

impl World {
    /// From now on, checks limits and the order in real time too.
    pub(in crate::sim) fn enable_limit_checks(&mut self) {
        self.checks.real_time = Some(Default::default());
    }

    /// The sessions whose clients are gone, and when all of them must have expired.
    pub(in crate::sim) fn abandoned_sessions(&self) -> (BTreeSet<SessionId>, Instant) {
        let leader = self
            .leader()
            .and_then(|id| self.processes.index_of(id))
            .and_then(|index| self.processes[index].server.as_ref());
        let living: BTreeSet<SessionId> =
            self.clients.values().filter(|actor| !actor.is_over()).filter_map(|actor| actor.client.session()).collect();
        let (mut abandoned, mut longest) = (BTreeSet::new(), 0);
        for (session, timeout_ms) in leader.iter().flat_map(|server| server.store().0.tree.sessions()) {
            if !living.contains(session) {
                abandoned.insert(*session);
                // Clients of the model may change the timeout of a session.
                longest = longest.max(if self.checks.model_checks_watches {
                    self.spec.longest_session_ms()
                } else {
                    *timeout_ms
                });
            }
        }
        let tick = Duration::from_millis(self.spec.tick_ms.into());
        let timeout = Duration::from_millis(u64::try_from(longest).unwrap_or(0));
        (abandoned, self.now + timeout + tick * 3 + Duration::from_millis(500))
    }

    /// A leader expires a session. Its client must not have been heard from lately.
    pub(in crate::sim) fn check_session_expiry(&mut self, leader: usize, record: &Record) {
        if self.checks.real_time.is_none() {
            return;
        }
        let Record::Txn { txn, .. } = record else { return };
        let Ok((header, kind)) = TxnHeader::peek(txn) else { return };
        if header.cxid != 0 || kind != OpCode::CloseSession.code() || !self.is_heard(leader, header.session) {
            return;
        }
        let leader = self.processes[leader].id;
        let why =
            format!("leader {leader} ends session {}, though its client is connected and sends pings", header.session);
        self.checks.violate(Rule::SessionsLiveOn, why);
    }

    /// Whether the pings of a session's client reach this leader in time.
    fn is_heard(&self, leader: usize, session: SessionId) -> bool {
        let of_session = |actor: &&crate::sim::actor::Actor| actor.client.session() == Some(session);
        let Some(actor) = self.clients.values().find(of_session) else { return false };
        let (Some(conn), false, true) = (actor.conn, actor.dead || actor.paused, actor.client.is_served()) else {
            return false;
        };
        let timeout = actor.client.timeout();
        // The ping, the report of the client's server, and the leader's question with its response.
        let tick = Duration::from_millis(self.spec.tick_ms.into());
        let trip = Duration::from_micros(self.spec.latency.max_us.max(self.spec.client_latency.max_us));
        if timeout / 3 + tick + trip * 4 >= timeout {
            return false;
        }
        // If only its answers are lost, a follower still gets pings until the leader has given up on it.
        let calm = timeout + sync_timeout(&self.spec) * 2 + tick;
        let since = |at| self.now.since(at) > calm;
        if !self.net.links.is_empty() || !since(self.net.links_touched) {
            return false;
        }
        let Some(home) = self.processes.index_of(actor.home) else { return false };
        let process = &self.processes[home];
        let serves = process.client_conns.get(&ClientConnId(conn)).is_some_and(|link| link.session() == Some(session));
        let follows = process.server.as_ref().and_then(|s| s.peer().leader()) == Some(self.processes[leader].id);
        serves && follows && (home == leader || (!process.paused && since(process.resumed_at)))
    }

    /// After all faults have ended and a write was committed, the logs of all servers must be back within their limits.
    pub(in crate::sim) fn check_log_sizes(&mut self) {
        let snapshots = usize::try_from(self.spec.snap_count).unwrap_or(usize::MAX);
        for process in self.processes.iter() {
            let Some(server) = &process.server else { continue };
            // A disk that still writes keeps the later transactions from being removed.
            let state = server.peer().state();
            let durable = state.durable();
            let in_memory = state.history.entries().filter(|entry| entry.zxid <= durable).count();
            let logged = process.disk.media.entries.len();
            for (what, count, limit, more) in [
                ("transactions in memory", in_memory, self.spec.commit_log_count, ON_THE_WAY),
                ("transactions since its last snapshot", logged, snapshots, WRITTEN_MEANWHILE),
            ] {
                if count > limit.saturating_add(more) {
                    let why = format!("server {} keeps {count} {what}, more than the limit of {limit}", process.id);
                    self.checks.violate(Rule::SpaceIsBounded, why);
                }
            }
        }
    }

    /// A leader must disconnect learners that don't receive anything.
    pub(in crate::sim) fn check_stuck_peers(&mut self, index: usize) {
        if self.checks.real_time.is_none() {
            return;
        }
        let process = &self.processes[index];
        let leads = |server: &Server<_>| server.service().serving().is_some_and(|s| s.role == ServerState::Leading);
        if !process.server.as_ref().is_some_and(leads) {
            return;
        }
        let longest = self.net.conns.values().flat_map(|conn| &conn.channels).map(|channel| channel.queue.len()).max();
        if let Some(length) = longest.filter(|length| *length > MAX_QUEUE) {
            self.checks.violate(
                Rule::SpaceIsBounded,
                format!("{length} messages are queued for one receiver, more than the limit"),
            );
            return;
        }
        let (id, resumed) = (process.id, process.resumed_at);
        // A learner may get its snapshot before the leader serves. Its time to join starts when the leader serves.
        let limit = Duration::from_millis(self.spec.tick_ms.into()) * (self.spec.init_limit * 2 + 2);
        let stuck =
            self.net.conns.values().filter(|c| c.kind == ConnKind::Quorum && c.ends[1] == Place::Server(id)).find_map(
                |conn| {
                    let waited = self.now.since(resumed.max(conn.channels[0].queue.front()?.sent));
                    (conn.listens(0) && conn.listens(1) && waited > limit).then_some((conn.ends[0], waited))
                },
            );
        if let Some((peer, waited)) = stuck {
            let why = format!(
                "leader {id} has not disconnected {peer}, which has received nothing for {} ms",
                waited.as_millis()
            );
            self.checks.violate(Rule::WaitingEnds, why);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::WorldSpec;
    use crate::sim::command::{ClientId, Command};
    use core::time::Duration;
    use zebu_protocol::id::ServerId;

    #[test]
    fn transactions_that_wait_for_a_busy_disk_do_not_exceed_the_limit() {
        let mut world = World::new(WorldSpec { servers: 3, commit_log_count: 2, ..WorldSpec::default() });
        let client = ClientId(0);
        world.command(&Command::Connect { client, server: ServerId(3) }).unwrap();
        world.run_until(world.now() + Duration::from_secs(3));

        world.command(&Command::DiskDelay { server: ServerId(1), millis: 2000 }).unwrap();
        for _ in 0..2 * ON_THE_WAY {
            world.command(&Command::Ask { client, line: "create -s /n".into(), via: None }).unwrap();
        }
        world.run_until(world.now() + Duration::from_secs(1));

        let busy = world.processes.running_server(ServerId(1)).unwrap();
        assert!(busy.peer().state().history.entries().count() >= 2 * ON_THE_WAY);
        world.check_log_sizes();
        assert_eq!(world.checks().first(), None);
    }
}
