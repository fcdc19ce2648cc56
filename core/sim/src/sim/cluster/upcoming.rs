//! Describes events that have yet to happen.

use crate::sim::Next;
use crate::sim::cluster::Cluster;
use crate::sim::process::Process;
use crate::sim::queue::Due;
use crate::sim::view::{NextEvent, Place};
use alloc::format;
use alloc::string::String;
use zebu_protocol::status::Deadline;
use zebu_protocol::time::Instant;

/// Describes every event of the load's clients.
const LOAD_EVENT: &str = "the clients of the load go on";

impl Cluster {
    /// Describes the next event.
    pub fn next_event(&self, at: Instant, next: Next) -> Option<NextEvent> {
        let (place, what, quiet) = match next {
            Next::ServerTimer(index) => {
                let process = self.servers.processes.get(index)?;
                let (what, quiet) = timer_text(process);
                (Place::Server(process.id), what, quiet)
            }
            Next::ClientTimer(id) if self.clients.is_recipe_time(id, at) => {
                (Place::Client(id), format!("client {id}'s recipe continues"), false)
            }
            Next::ClientTimer(id) => (Place::Client(id), format!("client {id} sends a ping"), true),
            Next::RandomFault => (self.servers.processes.first_place(), "a random fault begins or ends".into(), true),
            Next::Sweep => {
                (self.servers.processes.first_place(), "a random request, fault or check begins".into(), true)
            }
            Next::Queued(due) => self.due_text(due, 0)?,
        };
        if self.cx.options.is_load(place) {
            return Some(NextEvent {
                at,
                place: self.servers.processes.first_place(),
                what: LOAD_EVENT.into(),
                quiet: true,
            });
        }
        Some(NextEvent { at, place, what, quiet })
    }

    pub fn due_text(&self, due: Due, ahead: usize) -> Option<(Place, String, bool)> {
        Some(match due {
            Due::Arrive { conn, .. } if self.net.is_load_conn(&self.cx, conn) => {
                (self.net.conns.get(&conn)?.ends[0], LOAD_EVENT.into(), true)
            }
            Due::Load => (self.servers.processes.first_place(), LOAD_EVENT.into(), true),
            Due::Transfer { conn } => (self.net.snapshot_ends(conn)?[0], "more of a snapshot arrives".into(), true),
            Due::TimedFault { .. } => {
                (self.servers.processes.first_place(), "a timed fault begins or ends".into(), false)
            }
            Due::Arrive { conn, towards } => {
                let c = self.net.conns.get(&conn)?;
                let (from, to) = (c.ends[usize::from(1 - towards)], c.ends[usize::from(towards)]);
                let packet = c.channels[usize::from(towards)].queue.get(ahead)?;
                let d = self.net.describe(&self.clients.actors, conn, towards, packet);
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
            Due::Measure { server, .. } => {
                (Place::Server(server), format!("server {server} measures its free disk and memory"), true)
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
}

pub fn timer_text(process: &Process) -> (String, bool) {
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
