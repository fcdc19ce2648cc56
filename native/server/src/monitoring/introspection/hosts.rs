//! The clients of this server by host, and single sessions. The time for this grows with the number of connections, not
//! with that of watches or znodes. The tree is locked for one session at a time.

use super::pace::give_way;
use crate::clients::client_conns::ConnHandle;
use crate::clients::former::{FormerConns, SessionConn};
use crate::clients::host_rates::RequestsByHost;
use crate::clients::session_ends::SessionEnd;
use crate::context::ServerContext;
use crate::support::clock::wall_millis;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Instant;
use zebu_live::hosts::{Host, Hosts, LATELY_MS, Session, SessionDetails, SessionState};
use zebu_protocol::config::LocalSessions;
use zebu_protocol::id::{ClientConnId, SessionId};
use zebu_protocol::server::ReadStore as _;

impl ServerContext {
    /// All hosts that have clients here, had some lately, or were refused.
    pub fn hosts(&self) -> Hosts {
        let census = Census::take(self);
        let mut table = Table::default();
        // The caller has just asked for the view, and the server may not have closed that connection yet.
        for handle in census.open.iter().filter(|handle| !handle.stats.has_sent_word.load(Relaxed)) {
            give_way();
            table.row(handle.remote.ip()).connections += 1;
        }
        for (host, refusal) in self.conns.refusals.recent(census.now_ms) {
            table.row(host).refusals.push(refusal);
        }
        census.add_sessions(&mut table);
        census.add_opened(&mut table);

        let (counted, by_host) = self.host_rates.of(census.requests(), Instant::now());
        for (host, requests) in by_host.into_iter().filter(|(_, requests)| requests.total() > 0) {
            let row = table.row(host);
            row.reads = requests.reads;
            row.writes = requests.writes;
        }

        let counted_ms = u64::try_from(counted.as_millis()).unwrap_or(u64::MAX);
        let mut hosts: Vec<Host> = table.0.into_values().collect();
        let owners = census.other_owners(&hosts);
        if !owners.is_empty() {
            hosts.insert(0, Host { sessions: owners, ..Host::default() });
        }
        Hosts { counted_ms, hosts, ..census.empty_answer() }
    }

    /// One session, without the paths of its ephemerals.
    pub fn hosts_session(&self, id: SessionId) -> Hosts {
        let census = Census::take(self);
        Hosts { session: census.details(id), ..census.empty_answer() }
    }
}

#[derive(Default)]
struct Table(BTreeMap<IpAddr, Host>);

impl Table {
    fn row(&mut self, host: IpAddr) -> &mut Host {
        self.0.entry(host).or_insert_with(|| Host { address: host.to_string(), ..Host::default() })
    }
}

/// A copy of what the server knows about its connections at one moment.
struct Census<'a> {
    context: &'a ServerContext,
    now_ms: i64,
    former: FormerConns,
    open: Vec<Arc<ConnHandle>>,
    ends: HashMap<SessionId, SessionEnd>,
}

/// A connection that has had a session, with its id while it is open.
#[derive(Clone, Copy)]
struct KnownConn {
    conn: SessionConn,
    open_id: Option<ClientConnId>,
}

impl Census<'_> {
    fn take(context: &ServerContext) -> Census<'_> {
        let (former, open) = context.conns.former_and_open();
        Census { context, now_ms: wall_millis(), former, open, ends: context.conns.session_ends.by_session() }
    }

    fn empty_answer(&self) -> Hosts {
        let connection_limit = match self.context.cfg.max_client_cnxns {
            0 => None,
            most => Some(most as u64),
        };
        Hosts {
            now_ms: self.now_ms,
            is_serving: self.context.serving().is_some(),
            connection_limit,
            ..Hosts::default()
        }
    }

    /// Of the connections of one session, the latest comes last.
    fn conns(&self) -> impl Iterator<Item = KnownConn> {
        let former = self.former.latest().map(|&conn| KnownConn { conn, open_id: None });
        let open =
            |handle: &Arc<ConnHandle>| Some(KnownConn { conn: handle.session_conn()?, open_id: Some(handle.id) });
        former.chain(self.open.iter().filter_map(open)).inspect(|_| give_way())
    }

    fn add_sessions(&self, table: &mut Table) {
        // `collect` would sort all connections at once, without giving way.
        let mut latest = BTreeMap::new();
        for known in self.conns() {
            latest.insert(known.conn.session, known);
        }

        for (id, known) in latest {
            let host = known.conn.remote.ip();
            match self.session(id, Some(known)) {
                (session, SessionState::Alive) => table.row(host).sessions.push(session),
                (_, SessionState::Expired) if self.has_expired_lately(id) => table.row(host).expired.push(id),
                (_, SessionState::Expired | SessionState::Closed | SessionState::Ended) => {}
            }
        }
    }

    /// The sessions with ephemerals that none of these hosts has. After a restart, no server may know their addresses,
    /// but they still hold their locks.
    fn other_owners(&self, hosts: &[Host]) -> Vec<Session> {
        let listed: HashSet<SessionId> = hosts.iter().flat_map(|host| &host.sessions).map(|one| one.id).collect();
        let owners: Vec<SessionId> = self.context.tree.read(|state| state.tree.ephemerals().keys().copied().collect());

        let others = owners.into_iter().filter(|id| !listed.contains(id)).map(|id| self.session(id, None).0);
        others.filter(|session| session.ephemerals > 0).collect()
    }

    fn has_expired_lately(&self, id: SessionId) -> bool {
        match self.ends.get(&id) {
            Some(SessionEnd::Expired { at_ms }) => self.now_ms <= at_ms.saturating_add_unsigned(LATELY_MS),
            Some(SessionEnd::Closed { .. }) | None => false,
        }
    }

    fn add_opened(&self, table: &mut Table) {
        for (host, totals) in self.former.totals() {
            let opened = totals.opened_lately(self.now_ms);
            if opened > 0 {
                table.row(*host).opened = opened;
            }
        }
    }

    /// The requests of all connections that a host has, or had.
    fn requests(&self) -> RequestsByHost {
        let mut by_host: RequestsByHost = self.former.totals().map(|(host, totals)| (*host, totals.requests)).collect();
        for handle in &self.open {
            give_way();
            by_host.entry(handle.remote.ip()).or_default().add(handle.stats.requests());
        }
        by_host
    }

    fn details(&self, id: SessionId) -> Option<SessionDetails> {
        let conns: Vec<KnownConn> = self.conns().filter(|known| known.conn.session == id).collect();
        let (session, state) = self.session(id, conns.last().copied());
        if conns.is_empty() && state == SessionState::Ended {
            // Nothing shows that it has ever existed.
            return None;
        }

        let ended_ms = match self.ends.get(&id) {
            Some(SessionEnd::Closed { at_ms } | SessionEnd::Expired { at_ms }) if state != SessionState::Alive => {
                Some(*at_ms)
            }
            Some(_) | None => None,
        };
        let latest = conns.last().map(|known| known.conn);
        Some(SessionDetails {
            session,
            state,
            address: latest.map(|conn| conn.remote.to_string()),
            connected_ms: latest.map(|conn| conn.connected_ms),
            disconnected_ms: latest.and_then(|conn| conn.disconnected_ms),
            opened_ms: conns.iter().find(|known| known.conn.is_first).map(|first| first.conn.connected_ms),
            ended_ms,
            ephemeral_paths: Vec::new(),
        })
    }

    /// `latest` is the session's latest connection to this server.
    fn session(&self, id: SessionId, latest: Option<KnownConn>) -> (Session, SessionState) {
        give_way();
        let open_id = latest.and_then(|known| known.open_id);
        let (global_timeout_ms, watches, ephemerals) = self.context.tree.read(|state| {
            let watches = open_id.map_or(0, |conn| state.watches.len_of(conn));
            let ephemerals = state.tree.ephemerals().get(&id).map_or(0, |paths| paths.len());
            (state.tree.sessions().get(&id).copied(), watches as u64, ephemerals as u64)
        });

        let state = match self.ends.get(&id) {
            _ if global_timeout_ms.is_some() => SessionState::Alive,
            Some(SessionEnd::Closed { .. }) => SessionState::Closed,
            Some(SessionEnd::Expired { .. }) => SessionState::Expired,
            None if latest.is_some_and(|known| self.may_be_local(known.conn)) => SessionState::Alive,
            None => SessionState::Ended,
        };

        // A client can ask for another timeout when it connects again.
        let timeout_ms = latest.map(|known| known.conn.timeout_ms).or(global_timeout_ms.map(i64::from)).unwrap_or(0);
        let timeout_ms = u64::try_from(timeout_ms).unwrap_or(0);
        let is_connected = open_id.is_some() && state == SessionState::Alive;
        (Session { id, timeout_ms, is_connected, watches, ephemerals }, state)
    }

    /// Whether the session of this connection may be a living local one. The tree doesn't have those.
    fn may_be_local(&self, conn: SessionConn) -> bool {
        let has_local_sessions = self.context.cfg.service.local_sessions != LocalSessions::Off;
        has_local_sessions && conn.disconnected_ms.is_none_or(|at_ms| self.now_ms < at_ms + conn.timeout_ms)
    }
}
