//! Checks limits: sessions and unresponsive peers must end in time, and logs and queues must stay small.

use crate::sim::actor::Actor;
use crate::sim::clients::Clients;
use crate::sim::context::Context;
use crate::sim::net::{ConnKind, Net};
use crate::sim::rule::Rule;
use crate::sim::servers::Servers;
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

impl Servers {
    /// The sessions whose clients are gone, and when all of them must have expired.
    pub fn abandoned_sessions(&self, cx: &Context, clients: &Clients) -> (BTreeSet<SessionId>, Instant) {
        let leader = self
            .processes
            .leader()
            .and_then(|id| self.processes.index_of(id))
            .and_then(|index| self.processes[index].server.as_ref());
        let living: BTreeSet<SessionId> = clients
            .actors
            .values()
            .filter(|actor| !actor.is_over())
            .filter_map(|actor| actor.client.session())
            .collect();
        let (mut abandoned, mut longest) = (BTreeSet::new(), 0);
        for (session, timeout_ms) in leader.iter().flat_map(|server| server.store().0.tree.sessions()) {
            if !living.contains(session) {
                abandoned.insert(*session);
                // Clients of the model may change the timeout of a session.
                longest = longest.max(if cx.checks.model_checks_watches {
                    cx.options.spec.longest_session_ms()
                } else {
                    *timeout_ms
                });
            }
        }
        let tick = Duration::from_millis(cx.options.spec.tick_ms.into());
        let timeout = Duration::from_millis(u64::try_from(longest).unwrap_or(0));
        (abandoned, cx.now + timeout + tick * 3 + Duration::from_millis(500))
    }

    /// A leader expires a session. Its client must not have been heard from lately.
    pub(super) fn check_session_expiry(
        &self,
        cx: &mut Context,
        net: &Net,
        clients: &Clients,
        leader: usize,
        record: &Record,
    ) {
        if !cx.checks.has_limits() {
            return;
        }
        let Record::Txn { txn, .. } = record else { return };
        let Ok((header, kind)) = TxnHeader::peek(txn) else { return };
        if header.cxid != 0
            || kind != OpCode::CloseSession.code()
            || !self.is_heard(cx, net, clients, leader, header.session)
        {
            return;
        }
        let leader = self.processes[leader].id;
        let why =
            format!("leader {leader} ends session {}, though its client is connected and sends pings", header.session);
        cx.checks.violate(Rule::SessionsLiveOn, why);
    }

    /// Whether the pings of a session's client reach this leader in time.
    fn is_heard(&self, cx: &Context, net: &Net, clients: &Clients, leader: usize, session: SessionId) -> bool {
        let of_session = |actor: &&Actor| actor.client.session() == Some(session);
        let Some(actor) = clients.actors.values().find(of_session) else { return false };
        let (Some(conn), false, true) = (actor.conn, actor.dead || actor.paused, actor.client.is_served()) else {
            return false;
        };
        let timeout = actor.client.timeout();
        // The ping, the report of the client's server, and the leader's question with its response.
        let tick = Duration::from_millis(cx.options.spec.tick_ms.into());
        let trip = Duration::from_micros(cx.options.spec.latency.max_us.max(cx.options.spec.client_latency.max_us));
        if timeout / 3 + tick + trip * 4 >= timeout {
            return false;
        }
        // If only its answers are lost, a follower still gets pings until the leader has given up on it.
        let calm = timeout + sync_timeout(&cx.options.spec) * 2 + tick;
        let since = |at| cx.now.since(at) > calm;
        if !net.links.is_empty() || !since(net.links_touched) {
            return false;
        }
        let Some(home) = self.processes.index_of(actor.home) else { return false };
        let process = &self.processes[home];
        let serves = process.client_conns.get(&ClientConnId(conn)).is_some_and(|link| link.session() == Some(session));
        let follows = process.server.as_ref().and_then(|s| s.peer().leader()) == Some(self.processes[leader].id);
        serves && follows && (home == leader || (!process.paused && since(process.resumed_at)))
    }

    /// After all faults have ended and a write was committed, the logs of all servers must be back within their limits.
    pub fn check_log_sizes(&self, cx: &mut Context) {
        let snapshots = usize::try_from(cx.options.spec.snap_count).unwrap_or(usize::MAX);
        for process in self.processes.iter() {
            let Some(server) = &process.server else { continue };
            // A disk that still writes keeps the later transactions from being removed.
            let state = server.peer().state();
            let durable = state.durable();
            let in_memory = state.history.entries().filter(|entry| entry.zxid <= durable).count();
            let logged = process.disk.media.entries.len();
            for (what, count, limit, more) in [
                ("transactions in memory", in_memory, cx.options.spec.commit_log_count, ON_THE_WAY),
                ("transactions since its last snapshot", logged, snapshots, WRITTEN_MEANWHILE),
            ] {
                if count > limit.saturating_add(more) {
                    let why = format!("server {} keeps {count} {what}, more than the limit of {limit}", process.id);
                    cx.checks.violate(Rule::SpaceIsBounded, why);
                }
            }
        }
    }

    /// A leader must disconnect learners that don't receive anything.
    pub(super) fn check_stuck_peers(&self, cx: &mut Context, net: &Net, index: usize) {
        if !cx.checks.has_limits() {
            return;
        }
        let process = &self.processes[index];
        let leads = |server: &Server<_>| server.service().serving().is_some_and(|s| s.role == ServerState::Leading);
        if !process.server.as_ref().is_some_and(leads) {
            return;
        }
        let longest = net.conns.values().flat_map(|conn| &conn.channels).map(|channel| channel.queue.len()).max();
        if let Some(length) = longest.filter(|length| *length > MAX_QUEUE) {
            cx.checks.violate(
                Rule::SpaceIsBounded,
                format!("{length} messages are queued for one receiver, more than the limit"),
            );
            return;
        }
        let (id, resumed) = (process.id, process.resumed_at);
        // A learner may get its snapshot before the leader serves. Its time to join starts when the leader serves.
        let limit = Duration::from_millis(cx.options.spec.tick_ms.into()) * (cx.options.spec.init_limit * 2 + 2);
        let stuck =
            net.conns.values().filter(|c| c.kind == ConnKind::Quorum && c.ends[1] == Place::Server(id)).find_map(
                |conn| {
                    let waited = cx.now.since(resumed.max(conn.channels[0].queue.front()?.sent));
                    (conn.listens(0) && conn.listens(1) && waited > limit).then_some((conn.ends[0], waited))
                },
            );
        if let Some((peer, waited)) = stuck {
            let why = format!(
                "leader {id} has not disconnected {peer}, which has received nothing for {} ms",
                waited.as_millis()
            );
            cx.checks.violate(Rule::WaitingEnds, why);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::World;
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

        let busy = world.cluster.servers.processes.running_server(ServerId(1)).unwrap();
        assert!(busy.peer().state().history.entries().count() >= 2 * ON_THE_WAY);
        world.check_log_sizes();
        assert_eq!(world.checks().first(), None);
    }
}
