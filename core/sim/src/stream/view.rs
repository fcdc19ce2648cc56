//! The view of a real ensemble, in the same form as that of a simulated one.

use super::mirror::{Mirror, MirroredServer};
use crate::sim::view::data::{self, ZnodeDetails};
use crate::sim::view::{ClientView, Flight, LogCell, ServerView, TransactionCache, TranscriptEntry, WorldView};
use crate::sim::view::{DisplayState, LinkView, SessionView};
use alloc::sync::Arc;
use alloc::vec::Vec;
use zebu_protocol::id::ServerId;
use zebu_protocol::status::{Status, Timer};
use zebu_protocol::time::Instant;
use zebu_protocol::wire::notification::ServerState;
use zebu_stream::message::{ClientRequest, ClientResponse, reported_watch_event};
use zebu_stream::{Presence, ReportedClient, TranscriptLine};

impl Mirror {
    /// The established leader of the highest epoch among the servers with a stream, with its status.
    pub fn leader(&self) -> Option<(&MirroredServer, &Status)> {
        let running = self.servers.iter().filter(|server| server.is_streamed());
        running
            .filter_map(|server| Some((server, &server.summary.as_ref()?.1.status)))
            .filter(|(_, status)| status.state == ServerState::Leading && status.serving)
            .max_by_key(|(_, status)| status.epoch)
    }

    /// The view after `events` steps. No invariants are checked, because streams may have gaps.
    ///
    /// A view has no state "unknown". Ask [`Mirror::presence`] before you show a server as down.
    pub fn view(&self, events: u64, flights: Vec<Flight>, cache: &mut TransactionCache) -> WorldView {
        WorldView {
            at: self.now,
            events,
            servers: self.servers.iter().map(|server| self.server_view(server, cache)).collect(),
            links: self
                .cut
                .iter()
                .map(|(from, to)| LinkView { from: *from, to: *to, cut: true, delay_ms: 0 })
                .collect(),
            flights,
            clients: self.clients.iter().map(client_view).collect(),
            checks: Vec::new(),
            next: None,
        }
    }

    /// The znodes of a running server. Streams don't report watches.
    pub fn znodes(&self, id: ServerId) -> Vec<ZnodeDetails> {
        let running = self.server(id).filter(|server| server.is_running);
        running.map_or_default(|server| data::details(&server.tree, &|_| Vec::new()))
    }

    fn server_view(&self, server: &MirroredServer, cache: &mut TransactionCache) -> ServerView {
        let mut view = ServerView {
            paused: server.is_paused && server.is_streamed(),
            snapshot: server.base,
            quorum: self.settings.quorum,
            ..ServerView::blank(server.id, server.kind)
        };
        let presence = self.presence(server.id);
        if presence == Presence::Sampled {
            return self.sampled_view(server, view);
        }
        let Some((at, summary)) = &server.summary else { return view };
        let status = summary.status.clone();
        view.epoch = status.current;
        view.accepted = status.accepted;
        view.current = status.current;
        view.logged = status.logged;
        view.synced = status.synced;
        view.committed = status.committed;
        let acked =
            self.leader().and_then(|(_, leader)| leader.outstanding.iter().rfind(|(_, by)| by.contains(&server.id)));
        let acked = acked.map_or(status.committed, |(zxid, _)| status.committed.max(*zxid));
        for (zxid, txn) in server.log.iter() {
            view.log.push(LogCell {
                zxid: *zxid,
                transaction: cache.decode(*zxid, txn),
                synced: *zxid <= status.synced,
                acked: *zxid <= acked,
                committed: *zxid <= status.committed,
            });
        }
        if presence != Presence::Streamed {
            return view;
        }
        view.state = display_state(status.state);
        view.phase = Some(status.phase);
        view.epoch = status.epoch;
        view.leader = status.leader;
        view.serving = status.serving;
        view.round = status.round;
        view.vote = Some(status.vote);
        view.ballots = status.ballots;
        view.outstanding = status.outstanding;
        view.details.learners = status.learners;
        for timer in &summary.timers {
            view.details.timers.push(Timer { at: Instant(at.0 + timer.at.0), ..*timer });
        }
        view.tree_digest = summary.tree_digest;
        view.tree = data::views(&server.tree, &|_| 0);
        for (id, timeout_ms) in server.tree.sessions() {
            view.sessions.push(SessionView { id: *id, timeout_ms: *timeout_ms, expires: None });
        }
        view
    }

    /// A sample doesn't name the leader. A server that serves follows the one that there is.
    fn sampled_view(&self, server: &MirroredServer, blank: ServerView) -> ServerView {
        let Some(sample) = server.sample() else { return ServerView { state: DisplayState::Looking, ..blank } };
        let (zxid, serving) = (sample.zxid, sample.state != ServerState::Looking);
        let leader = match sample.state {
            ServerState::Leading => Some((server.id, zxid.epoch())),
            ServerState::Following | ServerState::Observing => self.known_leader().filter(|(id, _)| *id != server.id),
            ServerState::Looking => None,
        };

        let epoch = leader.map_or(zxid.epoch(), |(_, epoch)| epoch);
        let (state, leader) = (display_state(sample.state), leader.map(|(id, _)| id));
        ServerView { state, epoch, leader, serving, logged: zxid, synced: zxid, committed: zxid, ..blank }
    }
}

fn display_state(state: ServerState) -> DisplayState {
    match state {
        ServerState::Looking => DisplayState::Looking,
        ServerState::Following => DisplayState::Following,
        ServerState::Leading => DisplayState::Leading,
        ServerState::Observing => DisplayState::Observing,
    }
}

fn client_view(client: &ReportedClient) -> ClientView {
    ClientView {
        id: client.id,
        server: client.server,
        connected: client.connected,
        session: client.session,
        ended: client.ended,
        paused: client.paused,
        cut: client.cut,
        recipe: client.recipe.clone(),
        waiting: client.waiting.as_deref().map(ClientRequest::reported),
        transcript: client.transcript.iter().map(transcript_entry).collect(),
    }
}

fn transcript_entry(entry: &TranscriptLine) -> TranscriptEntry {
    if entry.event
        && let Some(event) = reported_watch_event(&entry.line)
    {
        return TranscriptEntry::WatchEvent(event);
    }

    let request = ClientRequest::reported(&entry.line);
    let response = entry.answer.as_ref().map(|text| ClientResponse::reported(&request, text, entry.failed));
    TranscriptEntry::Request(request, response.map(Arc::new))
}
