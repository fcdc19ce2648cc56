//! Plays a capture step by step.

use crate::live::capture::Capture;
use crate::world::{RealWorld, World};
use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;
use zebu_core::config::Ensemble;
use zebu_core::error::ZkError;
use zebu_core::id::ServerId;
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::sim::WorldSpec;
use zebu_core::sim::spec::Span;
use zebu_core::sim::trace::StreamNotice;
use zebu_core::sim::trace::{TraceEvent, TraceRecord};
use zebu_core::sim::view::TransactionCache;
use zebu_core::sim::view::{Flight, Place, WorldView};
use zebu_core::stream::message::{ClientRequest, ClientResponse};
use zebu_core::stream::{Flights, InFlight, Item, Mirror, Presence};
use zebu_core::time::Instant;
use zebu_core::tree::Tree;

/// Playback is paced for messages that take about this long, as in a data centre.
const LATENCY: Span = Span { min_us: 400, max_us: 400 };

/// How long a message is shown on a cut link.
const LOST_AFTER: Duration = Duration::from_millis(400);

/// The most messages that are drawn. The links show the rest as a flow.
const DRAWN: usize = 24;

/// A real ensemble after some steps of a capture.
#[derive(Clone)]
pub struct CapturedWorld {
    capture: Rc<RefCell<Capture>>,
    played: usize,
    spec: WorldSpec,
    mirror: Mirror,
    flights: Flights,
    records: Vec<TraceRecord>,
}

impl CapturedWorld {
    /// The world before the first step.
    pub fn new(capture: Rc<RefCell<Capture>>) -> CapturedWorld {
        let spec = WorldSpec { latency: LATENCY, ..WorldSpec::default() };
        CapturedWorld {
            capture,
            played: 0,
            spec,
            mirror: Mirror::default(),
            flights: Flights::default(),
            records: Vec::new(),
        }
    }

    /// The event for an item. `message` is the id of its message, if it has one.
    fn event(&self, server: ServerId, item: &Item, message: Option<u64>) -> Option<TraceEvent> {
        let here = Place::Server(server);
        let about_stream = |what| TraceEvent::Stream { server, what };
        let is_paused = self.mirror.server(server).is_some_and(|server| server.is_paused);
        let was_busy = self.mirror.server(server).is_some_and(|server| server.is_running && server.is_summarising);
        Some(match item {
            Item::Started => TraceEvent::Started { server },
            Item::Stopped => TraceEvent::Stopped { server, unsynced: 0, kept: 0 },
            Item::Halted(why) => TraceEvent::Halted { server, why: why.clone() },
            Item::Paused(true) => TraceEvent::Paused { server },
            Item::Paused(false) | Item::Silent(false) if is_paused => TraceEvent::Resumed { server },
            Item::Silent(true) if !is_paused => about_stream(StreamNotice::Silent),
            Item::Summarising(true) => about_stream(StreamNotice::Summarising),
            Item::Summarising(false) if was_busy => about_stream(StreamNotice::Complete),
            Item::Summarising(false) => return None,
            Item::Gap => about_stream(StreamNotice::Gap),
            Item::Event(what) => TraceEvent::Note { server, what: what.clone() },
            Item::Serving(epoch) => TraceEvent::Serving { server, epoch: *epoch },
            Item::Sent(reported) => TraceEvent::Sent {
                id: message?,
                from: here,
                to: Place::Server(reported.peer),
                message: Arc::new(reported.message()),
            },
            Item::Received(reported) => TraceEvent::Delivered {
                id: message?,
                from: Place::Server(reported.peer),
                to: here,
                message: Arc::new(reported.message()),
            },
            Item::Synced { upto, records } => TraceEvent::Synced { server, upto: *upto, records: *records },
            Item::Links { command, .. } => TraceEvent::Command { command: serde_json::from_str(command).ok()? },
            Item::Asked { client, server, line } => {
                TraceEvent::Asked { client: *client, server: *server, request: ClientRequest::reported(line) }
            }
            Item::Answered { client, line, answer, error, zxid } => {
                let request = ClientRequest::reported(line);
                let response = Arc::new(ClientResponse::reported(&request, answer, error.is_some()));
                let error = error.and_then(ZkError::from_code);
                TraceEvent::Answered { client: *client, request, response, error, zxid: *zxid }
            }
            Item::State(_)
            | Item::Summary(_)
            | Item::Paused(false)
            | Item::Silent(_)
            | Item::Logged { .. }
            | Item::Truncated(_)
            | Item::Traffic(_)
            | Item::Client(_) => return None,
        })
    }

    /// A message is drawn if it is known to arrive, or if its link is cut.
    fn flight(&self, InFlight { id, from, sent, message }: &InFlight) -> Option<Flight> {
        let lost = self.mirror.cut.contains(&(*from, message.peer));
        let due = if lost { *sent + LOST_AFTER } else { self.capture.borrow().arrival(*id)? };
        if due < self.now() {
            return None;
        }

        let from = Place::Server(*from);
        let to = Place::Server(message.peer);
        let mut flight = Flight::new(*id, from, to, Arc::new(message.message()), *sent..due);
        flight.lost = lost;
        Some(flight)
    }
}

impl RealWorld for CapturedWorld {
    fn advance(&mut self) -> Option<bool> {
        let capture = self.capture.borrow();
        let step = capture.steps.get(self.played)?;
        let mut is_quiet = true;
        // These steps say how things were, not what happened at this time.
        let is_state = capture.first_moment() > (self.played as u64).max(1);
        for item in
            step.items.iter().filter(|item| !is_state || matches!(item, Item::Serving(_) | Item::Summarising(_)))
        {
            let message = self.flights.apply(step.at, step.server, item);
            // Nothing is known about a message to a server without a stream.
            if matches!(item, Item::Sent(sent) if !self.mirror.server(sent.peer).is_some_and(|peer| peer.is_running)) {
                continue;
            }
            if let Some(event) = self.event(step.server, item, message) {
                is_quiet &= matches!(item, Item::Sent(message) | Item::Received(message) if message.heartbeat);
                self.records.push(TraceRecord::new(step.at, self.played as u64, event));
            }
        }
        let is_new = self.mirror.server(step.server).is_none_or(|server| !server.is_running);
        self.mirror.apply_extended(step);
        // The timeline must know a leader that was elected before the capture began.
        if let Some((_, status)) = self.mirror.leader().filter(|(leader, _)| is_new && leader.id == step.server) {
            let what = ProtocolEvent::Phase { state: status.state, phase: status.phase, epoch: status.epoch };
            self.records.push(TraceRecord::new(
                step.at,
                self.played as u64,
                TraceEvent::Note { server: step.server, what },
            ));
        }
        self.played += 1;
        // Otherwise a burst of writes would leave elections no room on the timeline.
        let is_busy = self.mirror.server(step.server).is_some_and(|server| server.traffic.commits > 20);
        Some(is_quiet || is_busy && self.mirror.leader().is_some())
    }

    fn trace(&mut self) -> Vec<TraceRecord> {
        std::mem::take(&mut self.records)
    }

    fn mirror(&self) -> &Mirror {
        &self.mirror
    }

    fn copy(&self) -> Box<dyn RealWorld> {
        Box::new(self.clone())
    }
}

impl World for CapturedWorld {
    fn spec(&self) -> &WorldSpec {
        &self.spec
    }

    fn now(&self) -> Instant {
        self.mirror.now
    }

    fn next_event_time(&self) -> Option<Instant> {
        Some(self.capture.borrow().steps.get(self.played)?.at.max(self.now()))
    }

    fn observable_digest(&self) -> u64 {
        self.mirror.servers.iter().fold(self.now().0, |digest, server| digest.wrapping_add_signed(server.tree.digest()))
    }

    fn leader(&self) -> Option<ServerId> {
        self.mirror.known_leader().map(|(id, _)| id)
    }

    fn view_with(&self, flights: Vec<Flight>, cache: &mut TransactionCache) -> WorldView {
        self.mirror.view(self.played as u64, flights, cache)
    }

    fn flights_from(&self, _: Vec<Flight>) -> Vec<Flight> {
        self.flights.iter().filter_map(|flight| self.flight(flight)).take(DRAWN).collect()
    }

    fn tree(&self, server: ServerId) -> Option<&Tree> {
        self.mirror
            .server(server)
            .filter(|_| self.mirror.presence(server) == Presence::Streamed)
            .map(|server| &*server.tree)
    }

    fn weighted_members(&self) -> Option<Ensemble> {
        self.mirror.ensemble().filter(|members| members.voters().any(|voter| members.group(voter).is_some()))
    }

    fn znode_count(&self) -> usize {
        self.mirror.servers.iter().map(|server| server.tree.len()).sum()
    }
}
