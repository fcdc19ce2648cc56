//! Checks limits: sessions and unresponsive peers must end in time, and logs and queues must stay small.

use crate::sim::actor::Actor;
use crate::sim::clients::Clients;
use crate::sim::context::Context;
use crate::sim::net::ConnKind;
use crate::sim::rule::Rule;
use crate::sim::servers::{ServerDriver, Servers};
use crate::sim::spec::WorldSpec;
use crate::sim::view::Place;
use alloc::format;
use core::time::Duration;
use zebu_protocol::collections::BTreeSet;
use zebu_protocol::effect::Record;
use zebu_protocol::id::{ClientConnId, ServerId, SessionId};
use zebu_protocol::time::Instant;
use zebu_protocol::wire::notification::ServerState;
use zebu_protocol::wire::op::OpCode;
use zebu_protocol::wire::txn::TxnHeader;

/// The largest number of messages that wait for one receiver. It is more than all clients of a sweep send while a
/// leader waits.
const MAX_QUEUE: usize = 10_000;

/// A server may have this many more transactions in memory than `commit_log_count`, when there is no load. They are on
/// their way to the disk, or about to be discarded.
const ON_THE_WAY: usize = 64;

/// A log may have this many more transactions after the last snapshot than `snap_count`. A snapshot ends where the disk
/// was when it was requested, and a slow disk gets more transactions after that.
const WRITTEN_MEANWHILE: usize = 500;

/// An abandoned session may outlive its timeout by this many ticks, and by [`EXPIRY_MARGIN`].
const EXPIRY_TICKS: u32 = 3;
const EXPIRY_MARGIN: Duration = Duration::from_millis(500);

/// How long a leader and its followers wait for each other.
fn sync_timeout(spec: &WorldSpec) -> Duration {
    Duration::from_millis(u64::from(spec.tick_ms) * u64::from(spec.sync_limit))
}

fn tick(spec: &WorldSpec) -> Duration {
    Duration::from_millis(spec.tick_ms.into())
}

impl Servers {
    /// The sessions whose clients are gone, and when all of them must have expired.
    pub fn abandoned_sessions(&self, cx: &Context, clients: &Clients) -> (BTreeSet<SessionId>, Instant) {
        let spec = &cx.options.spec;
        let living: BTreeSet<SessionId> = clients
            .actors
            .values()
            .filter(|actor| !actor.is_over())
            .filter_map(|actor| actor.client.session())
            .collect();

        let mut abandoned = BTreeSet::new();
        let mut longest_ms = 0;
        if let Some((_, leader)) = self.processes.leading() {
            for (session, granted_ms) in leader.store().0.tree.sessions() {
                if living.contains(session) {
                    continue;
                }
                abandoned.insert(*session);
                // Clients of the model may change the timeout of a session.
                let timeout_ms = if cx.checks.model_checks_watches { spec.longest_session_ms() } else { *granted_ms };
                longest_ms = longest_ms.max(timeout_ms);
            }
        }

        let timeout = Duration::from_millis(u64::try_from(longest_ms).unwrap_or(0));
        (abandoned, cx.now + timeout + tick(spec) * EXPIRY_TICKS + EXPIRY_MARGIN)
    }

    /// After all faults have ended and a write was committed, the logs of all servers must be back within their limits.
    pub fn check_log_sizes(&self, cx: &mut Context) {
        let snap_count = usize::try_from(cx.options.spec.snap_count).unwrap_or(usize::MAX);
        for process in self.processes.iter() {
            let Some(server) = &process.server else { continue };
            // Only durable transactions count. A server can't remove the later ones from its memory while its disk
            // still writes them.
            let state = server.peer().state();
            let durable = state.durable();
            let in_memory = state.history.entries().filter(|entry| entry.zxid <= durable).count();
            let logged = process.disk.media.entries.len();

            let mut check = |what: &str, count: usize, limit: usize, more: usize| {
                if count > limit.saturating_add(more) {
                    let why = format!("server {} keeps {count} {what}, more than the limit of {limit}", process.id);
                    cx.checks.violate(Rule::SpaceIsBounded, why);
                }
            };
            check("transactions in memory", in_memory, cx.options.spec.commit_log_count, ON_THE_WAY);
            check("transactions since its last snapshot", logged, snap_count, WRITTEN_MEANWHILE);
        }
    }
}

impl ServerDriver<'_> {
    /// Checks a record that this leader stores. If the record expires a session, the pings of the session's client must
    /// not have been reaching the leader.
    pub(super) fn check_session_expiry(&mut self, record: &Record) {
        if !self.cx.checks.has_limits() {
            return;
        }
        let Record::Txn { txn, .. } = record else { return };
        let Ok((header, kind)) = TxnHeader::peek(txn) else { return };

        // A `closeSession` that a client has sent has the xid of its request. One that the leader makes by itself has
        // 0.
        let is_expiry = header.cxid == 0 && kind == OpCode::CloseSession.code();
        if is_expiry && self.hears(header.session) {
            let leader = self.id();
            let session = header.session;
            let why = format!("leader {leader} ends session {session}, though its client is connected and sends pings");
            self.cx.checks.violate(Rule::SessionsLiveOn, why);
        }
        if is_expiry && let Some(home) = self.server_that_holds(header.session) {
            let why =
                format!("leader {} ends session {}, while server {home} holds its client", self.id(), header.session);
            self.cx.checks.violate(Rule::HoldEnds, why);
        }
    }

    /// The running server that keeps the client of this session through an election, if that client has been pinging.
    fn server_that_holds(&self, session: SessionId) -> Option<ServerId> {
        let actor = self.clients.actors.values().find(|actor| actor.client.session() == Some(session))?;
        let home = self.processes.of(actor.home)?;
        let is_held = home.held_conns.contains_key(&ClientConnId(actor.conn?));
        let is_calm = !actor.dead && !actor.paused && !actor.cut && !home.paused && self.has_time_for_pings(actor);
        (is_held && is_calm).then_some(home.id)
    }

    /// A client pings after a third of its timeout. The leader may need a tick and four messages to learn of that: the
    /// ping, the report of the client's server, and the leader's question with its response. If all that doesn't fit
    /// into the timeout, the session may expire without a fault.
    fn has_time_for_pings(&self, actor: &Actor) -> bool {
        let spec = &self.cx.options.spec;
        let timeout = actor.client.timeout();
        let trip = Duration::from_micros(spec.latency.max_us.max(spec.client_latency.max_us));
        timeout / 3 + tick(spec) + trip * 4 < timeout
    }

    /// Whether the pings of a session's client surely reach this leader in time. In case of doubt the result is false.
    fn hears(&self, session: SessionId) -> bool {
        let mut actors = self.clients.actors.values();
        let Some(actor) = actors.find(|actor| actor.client.session() == Some(session)) else { return false };
        let Some(conn) = actor.conn else { return false };
        if actor.dead || actor.paused || !actor.client.is_served() {
            return false;
        }

        let spec = &self.cx.options.spec;
        let timeout = actor.client.timeout();
        if !self.has_time_for_pings(actor) {
            return false;
        }

        // No link may have had a fault for the time `calm`. Suppose that only a follower's messages to the leader are
        // lost. The follower still gets the leader's pings and keeps its clients, until the leader has given up on it.
        let calm = timeout + sync_timeout(spec) * 2 + tick(spec);
        let is_long_ago = |at| self.cx.now.since(at) > calm;
        if !self.net.links.is_empty() || !is_long_ago(self.net.links_touched) {
            return false;
        }

        let Some(home) = self.processes.of(actor.home) else { return false };
        let serves = home.client_conns.get(&ClientConnId(conn)).is_some_and(|link| link.session() == Some(session));
        let follows = home.leader() == Some(self.id());
        let passes_pings_on = home.id == self.id() || (!home.paused && is_long_ago(home.resumed_at));
        serves && follows && passes_pings_on
    }

    /// A leader must disconnect learners that don't receive anything.
    pub(super) fn check_stuck_peers(&mut self) {
        if !self.cx.checks.has_limits() {
            return;
        }
        let Some(server) = &self.process().server else { return };
        let leads = server.service().serving().is_some_and(|serving| serving.role == ServerState::Leading);
        if !leads {
            return;
        }

        let channels = self.net.conns.values().flat_map(|conn| &conn.channels);
        let longest = channels.map(|channel| channel.queue.len()).max().unwrap_or(0);
        if longest > MAX_QUEUE {
            let why = format!("{longest} messages are queued for one receiver, more than the limit");
            self.cx.checks.violate(Rule::SpaceIsBounded, why);
            return;
        }

        if let Some((peer, waited)) = self.find_stuck_learner() {
            let why = format!(
                "leader {} has not disconnected {peer}, which has received nothing for {} ms",
                self.id(),
                waited.as_millis()
            );
            self.cx.checks.violate(Rule::WaitingEnds, why);
        }
    }

    /// A connected learner whose next message has waited for too long, and for how long.
    fn find_stuck_learner(&self) -> Option<(Place, Duration)> {
        let spec = &self.cx.options.spec;
        // A learner may get its snapshot before the leader serves. Its time to join starts when the leader serves.
        let limit = tick(spec) * (spec.init_limit * 2 + 2);

        for conn in self.net.conns.values() {
            let [learner, leader] = conn.ends;
            if conn.kind != ConnKind::Quorum || leader != self.place() {
                continue;
            }
            let Some(next) = conn.channels[0].queue.front() else { continue };
            let waited = self.cx.now.since(self.process().resumed_at.max(next.sent));
            if conn.listens(0) && conn.listens(1) && waited > limit {
                return Some((learner, waited));
            }
        }
        None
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
