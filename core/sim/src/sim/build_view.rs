//! Builds the view of a world.

use crate::sim::command::ClientId;
use crate::sim::describe;
use crate::sim::net::{Conn, Packet, Payload};
use crate::sim::process::Process;
use crate::sim::queue::Due;
use crate::sim::typed::view::{Flight, LogCell, ProtocolFigures, ServerView, TransactionCache, Upcoming, WorldView};
use crate::sim::view::{
    CheckView, ConfigView, DiskView, DisplayState, MembersView, NextEvent, Place, ServerDetails, SessionView, data,
};
use crate::sim::{Next, World};
use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::Bytes;
use zebu_protocol::collections::{BTreeMap, order};
use zebu_protocol::config::{Ensemble, MemberKind, Membership};
use zebu_protocol::disk::txn_log::{HEADER_SIZE, RECORD_OVERHEAD, padded_size};
use zebu_protocol::id::{ServerId, Zxid};
use zebu_protocol::server::{Server, Unshared};
use zebu_protocol::status::{Deadline, Timer};
use zebu_protocol::time::Instant;
use zebu_protocol::wire::notification::ServerState;

/// Describes every event of the load's clients.
const LOAD_EVENT: &str = "the clients of the load go on";

impl World {
    /// The view at this moment, with `flights` that are known already; `cache` is kept between calls.
    #[doc(hidden)]
    pub fn typed_view(&self, flights: Vec<Flight>, cache: &mut TransactionCache) -> WorldView {
        WorldView {
            at: self.now,
            events: self.executed,
            servers: (0..self.processes.len()).map(|index| self.server_view(index, cache)).collect(),
            links: self.net.link_views(),
            flights,
            clients: self.clients.values().filter(|a| !self.is_load(Place::Client(a.id))).map(|a| a.view()).collect(),
            checks: self
                .checks
                .all()
                .map(|(rule, broken)| CheckView { name: rule.name().into(), broken: broken.map(Into::into) })
                .collect(),
            next: self.next_upcoming(),
        }
    }

    /// The established leader of the highest epoch that serves.
    pub fn leader(&self) -> Option<ServerId> {
        self.processes.leading().map(|(id, _)| id)
    }

    /// Whether all servers run, serve, and have the same state.
    pub fn is_agreed(&self) -> bool {
        let mut states = self.processes.iter().map(|p| {
            let server = p.server.as_ref().filter(|s| s.service().serving().is_some())?;
            let (own, tree) = (&server.peer().state().history, &server.store().0.tree);
            (own.last() == own.committed()).then(|| (own.committed(), tree.digest()))
        });
        let Some(Some(first)) = states.next() else { return false };
        states.all(|state| state == Some(first))
    }

    /// The state of all servers in one line.
    pub fn summary(&self) -> String {
        let each = self.processes.iter().map(|p| match &p.server {
            None => format!("server {} is down", p.id),
            Some(server) => {
                let (peer, own) = (server.peer(), &server.peer().state().history);
                let serves = if server.service().serving().is_some() { "" } else { ", not serving" };
                format!(
                    "server {} is {:?} ({:?}), committed {}, last zxid {}{serves}",
                    p.id,
                    peer.server_state(),
                    peer.phase(),
                    own.committed(),
                    own.last()
                )
            }
        });
        each.collect::<Vec<_>>().join("; ")
    }

    /// Whether a client's session has ended, or it doesn't exist.
    pub fn client_is_over(&self, client: ClientId) -> bool {
        self.clients.get(&client).is_none_or(|a| a.is_over())
    }

    /// The number of a client's pending requests.
    pub fn open_requests(&self, client: ClientId) -> usize {
        self.clients.get(&client).map_or(0, |a| a.lines.len() + a.waiting.len())
    }

    /// Whether a client's last request succeeded; `None` while it is pending, or if there was none.
    pub fn last_answer(&self, client: ClientId) -> Option<bool> {
        let last = self.transcript(client).filter(|entry| entry.request().is_some()).last()?;
        last.response().map(|response| !response.has_failed())
    }

    /// The messages in flight, in order of sending. Those in `known`, which were in flight earlier in the same run, are
    /// not decoded again.
    #[doc(hidden)]
    pub fn typed_flights(&self, known: &[Flight]) -> Vec<Flight> {
        let mut flights: Vec<Flight> = Vec::new();
        for (id, conn) in self.net.conns.iter().filter(|(_, conn)| !self.is_load(conn.ends[0])) {
            for towards in [0u8, 1] {
                for packet in &conn.channels[usize::from(towards)].queue {
                    if !matches!(packet.payload, Payload::Syn | Payload::Fin) {
                        let before = known.binary_search_by_key(&packet.id, |f| f.id).ok();
                        let before = before.and_then(|i| known.get(i)).filter(|f| f.sent == packet.sent);
                        flights.push(self.flight(*id, conn, towards, packet, before));
                    }
                }
            }
        }
        order::sort_by_key(&mut flights, |f| f.id);
        flights
    }

    fn flight(&self, id: u64, conn: &Conn, towards: u8, packet: &Packet, before: Option<&Flight>) -> Flight {
        let (from, to) = (conn.ends[usize::from(1 - towards)], conn.ends[usize::from(towards)]);
        let message = match before {
            Some(before) => before.message.clone(),
            None => Arc::new(self.describe(id, towards, packet)),
        };
        Flight { id: packet.id, from, to, message, sent: packet.sent, due: packet.due, lost: self.net.is_cut(from, to) }
    }

    fn next_upcoming(&self) -> Option<Upcoming> {
        let (at, next) = self.next_real()?;
        let is_disk_sync = matches!(next, Next::Queued(Due::DiskDone { .. }));
        Some(Upcoming { event: self.next_event(at, next)?, message: None, timer: None, is_disk_sync })
    }

    /// Describes the next event.
    fn next_event(&self, at: Instant, next: Next) -> Option<NextEvent> {
        let (place, what, quiet) = match next {
            Next::ServerTimer(index) => {
                let process = self.processes.get(index)?;
                let (what, quiet) = self.timer_text(process);
                (Place::Server(process.id), what, quiet)
            }
            Next::ClientTimer(id) if self.is_recipe_time(id, at) => {
                (Place::Client(id), format!("client {id}'s recipe continues"), false)
            }
            Next::ClientTimer(id) => (Place::Client(id), format!("client {id} sends a ping"), true),
            Next::RandomFault => (self.first_place(), "a random fault begins or ends".into(), true),
            Next::Sweep => (self.first_place(), "a random request, fault or check begins".into(), true),
            Next::Queued(due) => self.due_text(due, 0)?,
        };
        if self.is_load(place) {
            return Some(NextEvent { at, place: self.first_place(), what: LOAD_EVENT.into(), quiet: true });
        }
        Some(NextEvent { at, place, what, quiet })
    }

    /// The next events, at most `most`, as things stand now.
    #[doc(hidden)]
    pub fn typed_upcoming(&self, most: usize) -> Vec<Upcoming> {
        let mut all: Vec<(Instant, u64, Upcoming)> = Vec::new();
        let mut before: BTreeMap<(u64, u8), usize> = BTreeMap::new();
        for (at, number, due) in self.queue.in_order() {
            if all.len() >= most {
                break;
            }
            let mut ahead = 0;
            let mut message = None;
            if let Due::Arrive { conn, towards } = due {
                let count = before.entry((conn, towards)).or_default();
                (ahead, *count) = (*count, *count + 1);
                let channel = self.net.conns.get(&conn).map(|c| &c.channels[usize::from(towards)].queue);
                match channel
                    .and_then(|queue| queue.get(ahead).filter(|_| !queue.iter().take(ahead + 1).any(|p| p.held)))
                {
                    Some(packet) => {
                        message = (!matches!(packet.payload, Payload::Syn | Payload::Fin)).then_some(packet.id);
                    }
                    None => continue,
                }
            }
            if !self.is_real(due) {
                continue;
            }
            let at = at.max(self.now);
            let Some((place, what, quiet)) = self.due_text(due, ahead).filter(|text| !self.is_load(text.0)) else {
                continue;
            };
            let event = NextEvent { at, place, what, quiet };
            let is_disk_sync = matches!(due, Due::DiskDone { .. });
            all.push((at, number, Upcoming { event, message, timer: None, is_disk_sync }));
        }
        for process in self.processes.iter() {
            let Some(at) = process.timer() else { continue };
            let (what, quiet) = self.timer_text(process);
            let timer = process.server.as_ref().and_then(|s| s.next_deadline()).map(|(_, reason)| reason);
            let event = NextEvent { at: at.max(self.now), place: Place::Server(process.id), what, quiet };
            all.push((event.at, u64::MAX, Upcoming { event, message: None, timer, is_disk_sync: false }));
        }
        for (id, actor) in self.clients.iter().filter(|(id, _)| !self.is_load(Place::Client(**id))) {
            let Some(at) = actor.timer() else { continue };
            let (place, what) = (Place::Client(*id), format!("client {id} sends a ping"));
            let event = NextEvent { at: at.max(self.now), place, what, quiet: true };
            all.push((event.at, u64::MAX, Upcoming { event, message: None, timer: None, is_disk_sync: false }));
        }
        // The sort is stable: equal elements keep their order.
        order::sort_by_key(&mut all, |(at, number, _)| (*at, *number));
        all.truncate(most);
        all.into_iter().map(|(_, _, upcoming)| upcoming).collect()
    }

    fn due_text(&self, due: Due, ahead: usize) -> Option<(Place, String, bool)> {
        Some(match due {
            Due::Arrive { conn, .. } if self.is_load_conn(conn) => {
                (self.net.conns.get(&conn)?.ends[0], LOAD_EVENT.into(), true)
            }
            Due::Load => (self.first_place(), LOAD_EVENT.into(), true),
            Due::Transfer { conn } => (self.net.snapshot_ends(conn)?[0], "more of a snapshot arrives".into(), true),
            Due::TimedFault { .. } => (self.first_place(), "a timed fault begins or ends".into(), false),
            Due::Arrive { conn, towards } => {
                let c = self.net.conns.get(&conn)?;
                let (from, to) = (c.ends[usize::from(1 - towards)], c.ends[usize::from(towards)]);
                let packet = c.channels[usize::from(towards)].queue.get(ahead)?;
                let d = self.describe(conn, towards, packet);
                (to, format!("{} {} from {from} arrives at {to}", d.kind, d.subject.label()), d.is_heartbeat)
            }
            Due::Break { conn, message } => {
                let c = self.net.conns.get(&conn)?;
                (c.ends[0], format!("message {message} is dropped and its connection breaks"), false)
            }
            Due::Dialled { conn } => {
                let c = self.net.conns.get(&conn)?;
                (c.ends[0], format!("{} connects to {}", c.ends[0], c.ends[1]), true)
            }
            Due::GiveUp { conn, end } => {
                let ends = self.net.conns.get(&conn)?.ends;
                let (own, other) = (ends[usize::from(end)], ends[usize::from(1 - end)]);
                (own, format!("{own}'s connection to {other} times out"), false)
            }
            Due::InquiryEnds { server, .. } | Due::CallEnds { server, .. } => {
                (Place::Server(server), format!("an election connection of server {server} times out"), true)
            }
            Due::Ready { server, .. } => (Place::Server(server), format!("server {server} is no longer busy"), false),
            Due::StallEnds { server, .. } => {
                (Place::Server(server), format!("a client connection of server {server} continues"), false)
            }
            Due::Start { server } => (Place::Server(server), format!("server {server} starts"), false),
            Due::DiskDone { server, .. } => {
                (Place::Server(server), format!("server {server}'s disk finishes a sync"), false)
            }
            Due::CompactDone { server, upto, .. } => {
                (Place::Server(server), format!("server {server} finishes a snapshot up to {upto}"), false)
            }
            Due::SendHistory { server, .. } => {
                (Place::Server(server), format!("server {server} reads its log to update a learner"), false)
            }
            Due::ReportTouched { server, .. } => {
                (Place::Server(server), format!("server {server} records which sessions are active"), true)
            }
            Due::ClientDial { client, .. } => {
                (Place::Client(client), format!("client {client} tries to connect"), true)
            }
        })
    }

    fn timer_text(&self, process: &Process) -> (String, bool) {
        let id = process.id;
        let reason = process.server.as_ref().and_then(|s| s.next_deadline()).map(|(_, reason)| reason);
        match reason {
            Some(Deadline::Notifications) => (format!("server {id} sends its vote again"), true),
            Some(Deadline::Finalize) => (format!("server {id} has waited long enough for a better vote"), false),
            Some(Deadline::Join) => (format!("server {id} times out and looks for a leader again"), false),
            Some(Deadline::Tick) => (format!("server {id} sends heartbeats and checks timeouts"), true),
            Some(Deadline::LeaderSilent) => (format!("server {id} has not heard from its leader"), false),
            Some(Deadline::Redial) => (format!("server {id} reconnects to its leader"), true),
            Some(Deadline::Session) => (format!("server {id} checks for expired sessions"), true),
            Some(Deadline::Containers) => (format!("server {id} checks for empty containers"), true),
            Some(Deadline::ReadOnly) => (format!("server {id} begins to serve reads without a leader"), false),
            None => (format!("a timer of server {id} runs out"), true),
        }
    }

    fn server_view(&self, index: usize, cache: &mut TransactionCache) -> ServerView {
        let (process, known) = (&self.processes[index], self.config_of(index));
        let members = match &process.server {
            Some(server) => server.peer().members().clone(),
            None => Membership { committed: known.ensemble, proposed: known.proposed },
        };
        let kind = members.committed.member(process.id).map_or(MemberKind::Observer, |m| m.kind);
        let media = &process.disk.media;
        // What a crash has taken from the disk is gone, committed or not.
        let committed = process.committed.min(media.last()).max(media.base());
        let mut view = ServerView {
            id: process.id,
            kind,
            state: DisplayState::Down,
            paused: process.paused,
            phase: None,
            epoch: media.current,
            accepted: media.accepted,
            current: media.current,
            leader: None,
            serving: false,
            round: 0,
            vote: None,
            ballots: Vec::new(),
            logged: media.last(),
            synced: media.last(),
            committed,
            snapshot: media.base(),
            log: Vec::new(),
            outstanding: Vec::new(),
            quorum: members.quorum_size(),
            tree_digest: 0,
            tree: Vec::new(),
            sessions: Vec::new(),
            deadline: None,
            details: ServerDetails {
                disk: disk_view(process),
                members: self.spec.reconfig.then(|| members_view(&members)),
                ..ServerDetails::default()
            },
            protocol: None,
            figures: ProtocolFigures::default(),
        };
        match &process.server {
            Some(server) => self.add_running(&mut view, process, server, cache),
            None => {
                let cell = |(zxid, txn): &(Zxid, Bytes)| LogCell {
                    zxid: *zxid,
                    transaction: cache.decode(*zxid, txn),
                    synced: true,
                    acked: *zxid <= committed,
                    committed: *zxid <= committed,
                };
                view.log = media.entries.iter().map(cell).collect();
            }
        }
        view
    }

    fn add_running(
        &self,
        view: &mut ServerView,
        process: &Process,
        server: &Server<Unshared>,
        cache: &mut TransactionCache,
    ) {
        let status = server.status();
        view.state = match status.state {
            ServerState::Looking => DisplayState::Looking,
            ServerState::Following => DisplayState::Following,
            ServerState::Leading => DisplayState::Leading,
            ServerState::Observing => DisplayState::Observing,
        };
        view.phase = Some(status.phase);
        view.epoch = status.epoch;
        view.accepted = status.accepted;
        view.current = status.current;
        view.leader = status.leader;
        view.serving = status.serving;
        view.round = status.round;
        view.vote = Some(status.vote);
        view.ballots = status.ballots;
        view.logged = status.logged;
        view.synced = status.synced;
        view.committed = status.committed;
        let acked = self.processes.acked_by(process.id);
        view.log = server
            .history()
            .map(|(entry, synced)| LogCell {
                zxid: entry.zxid,
                transaction: cache.decode(entry.zxid, &entry.txn),
                synced,
                acked: entry.zxid <= acked.max(status.committed),
                committed: entry.zxid <= status.committed,
            })
            .collect();
        if self.bug.is_some() {
            process.show_real_disk(view);
        }
        view.outstanding = status.outstanding;
        let timers = server.peer().timers().into_iter();
        view.details.timers = timers.map(|t| Timer { at: process.clock.world(t.at), ..t }).collect();
        view.details.learners = status.learners;
        view.deadline =
            server.next_deadline().map(|(at, reason)| (process.clock.world(at) + process.stretched(), reason));
        let state = &server.store().0;
        view.tree_digest = state.tree.digest();
        let watches = |path: &str| state.watches.count(path);
        let most = if self.origin.is_some() {
            view.tree = data::views(&state.tree, &watches);
            data::MAX_LISTED
        } else {
            // The conditions of a scenario need everything.
            view.tree = data::views_upto(&state.tree, usize::MAX, &watches);
            usize::MAX
        };
        let expires = |id| server.service().expires(id).map(|at| process.clock.world(at));
        view.sessions = state
            .tree
            .sessions()
            .iter()
            .take(most)
            .map(|(id, timeout)| SessionView { id: *id, timeout_ms: *timeout, expires: expires(*id) })
            .collect();
    }
}

fn members_view(members: &Membership) -> MembersView {
    let config = |ensemble: &Ensemble| ConfigView {
        version: Zxid(ensemble.version()),
        voters: ensemble.voters().collect(),
        observers: ensemble.members().map(|(id, _)| id).filter(|id| !ensemble.is_voter(*id)).collect(),
        quorum: ensemble.quorum_size(),
    };
    MembersView { committed: config(&members.committed), proposed: members.proposed.as_ref().map(config) }
}

fn disk_view(process: &Process) -> DiskView {
    let media = &process.disk.media;
    let (waiting, syncing) = process.disk.waiting();
    let ends = |log: &VecDeque<(Zxid, Bytes)>| {
        log.front().zip(log.back()).map(|((first, _), (last, _))| (*first, *last, log.len()))
    };
    DiskView {
        snapshots: media.files().filter_map(|(snapshot, _)| snapshot).collect(),
        logs: media.files().filter_map(|(_, log)| ends(log)).collect(),
        log_size: log_size(&media.entries),
        unsynced: waiting.map(describe::record).collect(),
        syncing,
        read: process.read,
    }
}

/// The default of `preAllocSize` in bytes.
const PREALLOCATION: u64 = 64 << 20;

/// The size that a file with these transactions has on a real server's disk; 0 if there are none.
fn log_size(log: &VecDeque<(Zxid, Bytes)>) -> u64 {
    let header = HEADER_SIZE as u64;
    let (mut position, mut size) = (header, if log.is_empty() { 0 } else { header });
    for (_, txn) in log {
        size = padded_size(position, size, PREALLOCATION).unwrap_or(size);
        position += (txn.len() + RECORD_OVERHEAD) as u64;
    }
    size
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::WorldSpec;
    use crate::sim::command::Command;
    use core::time::Duration;
    use zebu_protocol::status::TimerKind;
    use zebu_protocol::time::Instant;

    fn agreed() -> World {
        let mut world = World::new(WorldSpec::default());
        while !world.is_agreed() {
            assert!(world.step().is_some());
        }
        world
    }

    fn timer(world: &World, id: i64, kind: TimerKind) -> Option<Timer> {
        let view = world.view();
        let server = view.servers.iter().find(|s| s.id == ServerId(id))?;
        server.details.timers.iter().copied().find(|t| t.what == kind)
    }

    #[test]
    fn a_learner_gives_up_exactly_when_its_clock_says() {
        let mut world = agreed();
        let leader = world.leader().unwrap();
        world.command(&Command::Pause { server: leader }).unwrap();
        // Messages in flight still arrive and restart the timer.
        world.run_until(world.now() + Duration::from_millis(20));
        let clock = timer(&world, 1, TimerKind::LeaderSilent).unwrap();
        assert_eq!(clock.whole, world.spec().config(ServerId(1)).sync_time());
        assert!(clock.at > world.now() && clock.at <= world.now() + clock.whole);
        let state = |world: &World| world.view().servers[0].state;
        world.run_until(Instant(clock.at.0 - 1));
        assert_eq!(state(&world), DisplayState::Following);
        world.run_until(clock.at);
        assert_eq!(state(&world), DisplayState::Looking);
    }

    #[test]
    fn a_leader_without_a_majority_gives_up_within_a_tick_of_its_clock() {
        let mut world = agreed();
        let leader = world.leader().unwrap();
        let groups = alloc::vec![alloc::vec![leader], (1..5).map(ServerId).collect()];
        world.command(&Command::Partition { groups }).unwrap();
        world.run_until(world.now() + Duration::from_millis(20));
        let clock = timer(&world, leader.0, TimerKind::QuorumSilent).unwrap();
        let tick = world.spec().config(leader).tick;
        let leads = |world: &World| world.view().servers[leader.0 as usize - 1].state == DisplayState::Leading;
        world.run_until(clock.at);
        assert!(leads(&world));
        world.run_until(clock.at + tick * 2);
        assert!(!leads(&world));
    }

    #[test]
    fn a_dead_server_keeps_what_it_knew_to_be_committed() {
        let mut world = agreed();
        let client = ClientId(0);
        world.command(&Command::Connect { client, server: ServerId(1) }).unwrap();
        world.command(&Command::Ask { client, line: "create /x 1".into(), via: None }).unwrap();
        world.run_until(world.now() + Duration::from_millis(500));
        let seen = |world: &World| {
            let server = &world.view().servers[4];
            (server.committed, server.log.iter().map(|c| c.committed).collect::<Vec<_>>())
        };
        let before = seen(&world);
        assert_eq!(before.1, [true, true]);
        world.command(&Command::Kill { server: ServerId(5) }).unwrap();
        assert_eq!(seen(&world), before);
        assert_eq!(world.view().servers[4].committed_by_process(), Zxid::ZERO, "recorded digests stay valid");
        let what = crate::sim::command::DiskDamage::Everything;
        world.command(&Command::Damage { server: ServerId(5), what }).unwrap();
        assert_eq!(seen(&world), (Zxid::ZERO, alloc::vec![]));
    }

    #[test]
    fn a_disk_shows_what_a_crash_may_take_and_what_a_start_has_read() {
        let mut world = agreed();
        let client = ClientId(0);
        world.command(&Command::Connect { client, server: ServerId(1) }).unwrap();
        world.command(&Command::Ask { client, line: "create /x 1".into(), via: None }).unwrap();
        let disk = |world: &World| world.view().servers[0].details.disk.clone();
        while disk(&world).unsynced.is_empty() {
            assert!(world.step().is_some());
        }
        assert!(disk(&world).unsynced[0].starts_with("1:"), "{:?}", disk(&world));
        assert!(disk(&world).syncing > 0);
        world.run_until(world.now() + Duration::from_millis(500));
        let whole = disk(&world);
        assert_eq!(whole.logs.iter().map(|(first, _, n)| (first.counter(), *n)).collect::<Vec<_>>(), [(1, 2)]);
        assert!(whole.unsynced.is_empty());
        assert_eq!(whole.log_size, (64 << 20) + 16, "the size of a new log file of Apache ZooKeeper");
        world.command(&Command::Kill { server: ServerId(1) }).unwrap();
        world.command(&Command::Restart { server: ServerId(1) }).unwrap();
        world.run_until(world.now() + Duration::from_millis(50));
        let read = disk(&world).read.unwrap();
        assert_eq!((read.replayed, Some(read.last)), (2, whole.logs.last().map(|(_, last, _)| *last)));
    }
}
