//! Describes events that have yet to happen in English, for the view's list of next events (see `build_view.rs`).

use crate::sim::Next;
use crate::sim::cluster::Cluster;
use crate::sim::command::ClientId;
use crate::sim::net::{ChannelId, Direction};
use crate::sim::process::Process;
use crate::sim::queue::Due;
use crate::sim::view::{NextEvent, Place};
use alloc::format;
use alloc::string::String;
use zebu_protocol::status::Deadline;
use zebu_protocol::time::Instant;

/// Describes every event of the load's clients.
const LOAD_EVENT: &str = "the clients of the load go on";

/// An event in words.
pub(in crate::sim) struct EventText {
    pub place: Place,
    what: String,
    quiet: bool,
}

impl EventText {
    fn quiet(place: Place, what: String) -> EventText {
        EventText { place, what, quiet: true }
    }

    fn notable(place: Place, what: String) -> EventText {
        EventText { place, what, quiet: false }
    }

    pub fn at(self, at: Instant) -> NextEvent {
        NextEvent { at, place: self.place, what: self.what, quiet: self.quiet }
    }
}

impl Cluster {
    /// Describes the next event.
    pub fn next_event(&self, at: Instant, next: Next) -> Option<NextEvent> {
        let world = self.servers.processes.first_place();
        let text = match next {
            Next::ServerTimer(index) => timer_text(self.servers.processes.get(index)?),
            Next::ClientTimer(id) if self.clients.is_recipe_time(id, at) => {
                EventText::notable(Place::Client(id), format!("client {id}'s recipe continues"))
            }
            Next::ClientTimer(id) => ping_text(id),
            Next::RandomFault => EventText::quiet(world, "a random fault begins or ends".into()),
            Next::Sweep => EventText::quiet(world, "a random request, fault or check begins".into()),
            Next::Queued(due) => self.due_text(due, 0)?,
        };

        if self.cx.options.is_load(text.place) {
            return Some(EventText::quiet(world, LOAD_EVENT.into()).at(at));
        }
        Some(text.at(at))
    }

    /// Describes a queued event; `None` if its connection or message is gone. For an arrival, `ahead` is the number of
    /// messages that arrive before this one in its channel.
    pub fn due_text(&self, due: Due, ahead: usize) -> Option<EventText> {
        let world = self.servers.processes.first_place();
        let ends = |conn| self.net.conns.get(&conn).map(|conn| conn.ends);

        Some(match due {
            Due::Arrive { conn, .. } if self.net.is_load_conn(&self.cx, conn) => {
                EventText::quiet(ends(conn)?[0], LOAD_EVENT.into())
            }
            Due::Arrive { conn, towards } => self.arrival_text(ChannelId { conn, towards }, ahead)?,
            Due::Load => EventText::quiet(world, LOAD_EVENT.into()),
            Due::Transfer { conn } => {
                EventText::quiet(self.net.snapshot_ends(conn)?[0], "more of a snapshot arrives".into())
            }
            Due::TimedFault { .. } => EventText::notable(world, "a timed fault begins or ends".into()),
            Due::Break { conn, message } => {
                EventText::notable(ends(conn)?[0], format!("message {message} is dropped and its connection breaks"))
            }
            Due::Dialled { conn } => {
                let [from, to] = ends(conn)?;
                EventText::quiet(from, format!("{from} connects to {to}"))
            }
            Due::GiveUp { conn, end } => {
                let Direction { from: other, to: own } = self.net.conns.get(&conn)?.direction(end);
                EventText::notable(own, format!("{own}'s connection to {other} times out"))
            }
            Due::InquiryEnds { server, .. } | Due::CallEnds { server, .. } => {
                EventText::quiet(Place::Server(server), format!("an election connection of server {server} times out"))
            }
            Due::Ready { server, .. } => {
                EventText::notable(Place::Server(server), format!("server {server} is no longer busy"))
            }
            Due::StallEnds { server, .. } => {
                EventText::notable(Place::Server(server), format!("a client connection of server {server} continues"))
            }
            Due::Measure { server, .. } => {
                EventText::quiet(Place::Server(server), format!("server {server} measures its free disk and memory"))
            }
            Due::Start { server } => EventText::notable(Place::Server(server), format!("server {server} starts")),
            Due::DiskDone { server, .. } => {
                EventText::notable(Place::Server(server), format!("server {server}'s disk finishes a sync"))
            }
            Due::CompactDone { server, upto, .. } => {
                EventText::notable(Place::Server(server), format!("server {server} finishes a snapshot up to {upto}"))
            }
            Due::SendHistory { server, .. } => {
                EventText::notable(Place::Server(server), format!("server {server} reads its log to update a learner"))
            }
            Due::ReportTouched { server, .. } => {
                EventText::quiet(Place::Server(server), format!("server {server} records which sessions are active"))
            }
            Due::ClientDial { client, .. } => {
                EventText::quiet(Place::Client(client), format!("client {client} tries to connect"))
            }
        })
    }

    fn arrival_text(&self, channel: ChannelId, ahead: usize) -> Option<EventText> {
        let conn = self.net.conns.get(&channel.conn)?;
        let Direction { from, to } = conn.direction(channel.towards);
        let packet = conn.channel(channel.towards).queue.get(ahead)?;

        let message = packet.describe(&self.clients.actors, to);
        let what = format!("{} {} from {from} arrives at {to}", message.kind, message.subject.label());
        Some(EventText { place: to, what, quiet: message.is_heartbeat })
    }
}

pub(in crate::sim) fn ping_text(client: ClientId) -> EventText {
    EventText::quiet(Place::Client(client), format!("client {client} sends a ping"))
}

pub(in crate::sim) fn timer_text(process: &Process) -> EventText {
    let id = process.id;
    let quiet = |what| EventText::quiet(Place::Server(id), what);
    let notable = |what| EventText::notable(Place::Server(id), what);
    match process.deadline_reason() {
        Some(Deadline::Notifications) => quiet(format!("server {id} sends its vote again")),
        Some(Deadline::Finalize) => notable(format!("server {id} has waited long enough for a better vote")),
        Some(Deadline::Join) => notable(format!("server {id} times out and looks for a leader again")),
        Some(Deadline::Tick) => quiet(format!("server {id} sends heartbeats and checks timeouts")),
        Some(Deadline::LeaderSilent) => notable(format!("server {id} has not heard from its leader")),
        Some(Deadline::Redial) => quiet(format!("server {id} reconnects to its leader")),
        Some(Deadline::Session) => quiet(format!("server {id} checks for expired sessions")),
        Some(Deadline::QuotaCount) => quiet(format!("server {id} counts the znodes of a quota")),
        Some(Deadline::Containers) => quiet(format!("server {id} checks for empty containers")),
        Some(Deadline::ReadOnly) => notable(format!("server {id} begins to serve reads without a leader")),
        Some(Deadline::Hold) => quiet(format!("server {id} checks how long its clients have waited for a leader")),
        Some(Deadline::Stop) => notable(format!("server {id} stops, although requests are in progress")),
        None => quiet(format!("a timer of server {id} runs out")),
    }
}
