//! Makes the released events and views, which have English labels.

use crate::sim::command::fault;
use crate::sim::typed::step::{AbortReason, ProtocolStep, StepValue};
use crate::sim::typed::trace::{SpaceNotice, StreamNotice, TraceEvent, TraceRecord};
use crate::sim::typed::view::{ClientView, Flight, LogCell, ServerView, TranscriptEntry, Upcoming, WorldView};
use crate::sim::{trace, view};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use zebu_client::client::command_line;
use zebu_protocol::id::ServerId;

/// Converts each item.
pub fn released<T: Into<U>, U>(items: Vec<T>) -> Vec<U> {
    items.into_iter().map(Into::into).collect()
}

impl From<TraceRecord> for trace::TraceRecord {
    fn from(record: TraceRecord) -> Self {
        Self { at: record.at, event_number: record.event_number, event: record.event.into() }
    }
}

impl From<TraceEvent> for trace::TraceEvent {
    fn from(event: TraceEvent) -> Self {
        match event {
            TraceEvent::Command { command } => Self::Command { command },
            TraceEvent::Started { server } => Self::Started { server },
            TraceEvent::Stopped { server, unsynced, kept } => Self::Stopped { server, unsynced, kept },
            TraceEvent::Halted { server, why } => Self::Halted { server, why },
            TraceEvent::Paused { server } => Self::Paused { server },
            TraceEvent::Resumed { server } => Self::Resumed { server },
            TraceEvent::Note { server, what } => Self::Note { server, what },
            TraceEvent::Synced { server, upto, records } => Self::Synced { server, upto, records },
            TraceEvent::Compacted { server, upto } => Self::Compacted { server, upto },
            TraceEvent::Sent { id, from, to, message } => {
                Self::Sent { id, from, to, kind: message.kind.name().into(), label: message.subject.label() }
            }
            TraceEvent::Delivered { id, from, to, message } => {
                Self::Delivered { id, from, to, kind: message.kind.name().into(), label: message.subject.label() }
            }
            TraceEvent::Lost { id, from, to, kind, why } => Self::Lost { id, from, to, kind: kind.name().into(), why },
            TraceEvent::Asked { client, server, request } => {
                Self::Asked { client, server, line: request.line.to_string() }
            }
            TraceEvent::Answered { client, request, response, error, zxid } => {
                Self::Answered { client, line: request.line.to_string(), answer: response.label(), error, zxid }
            }
            TraceEvent::WatchFired { client, kind, path } => Self::WatchFired { client, kind, path },
            TraceEvent::Session { client, session, what } => Self::Session { client, session, what },
            TraceEvent::Serving { server, epoch } => Self::Serving { server, epoch },
            TraceEvent::Recipe { client, recipe, path, what } => Self::Recipe { client, recipe, path, what },
            TraceEvent::Expected { what, met } => Self::Expected { what, met },
            TraceEvent::Violation { rule, detail } => Self::Violation { rule, detail },
            TraceEvent::SnapshotRefused { server, refused, why, used } => {
                Self::SnapshotRefused { server, refused, why, used }
            }
            TraceEvent::Caught { id, from, to, kind, act } => {
                Self::Caught { id, from, to, kind: kind.name().into(), act }
            }
            TraceEvent::ProtocolStep { server, what } => Self::ProtocolStep { server, what: what.into() },
            TraceEvent::ProtocolViolation { rule, detail } => Self::ProtocolViolation { rule, detail },
            TraceEvent::Failure { what } => Self::Failure { what },
            TraceEvent::Stream { server, what } => {
                Self::Failure { what: format!("the stream of server {server} {}", notice_label(what)) }
            }
            TraceEvent::Space { server, what } => Self::Failure { what: space_label(server, what) },
        }
    }
}

fn space_label(server: ServerId, notice: SpaceNotice) -> String {
    match notice {
        SpaceNotice::DiskFilled { left: 0 } => format!("other files fill server {server}'s disk"),
        SpaceNotice::DiskFilled { left } => format!("other files leave {left} bytes of server {server}'s disk"),
        SpaceNotice::DiskFreed => format!("server {server}'s disk has room again"),
        SpaceNotice::OutOfMemory => format!("server {server} is out of memory"),
    }
}

fn notice_label(notice: StreamNotice) -> &'static str {
    match notice {
        StreamNotice::Silent => "is silent",
        StreamNotice::Summarising => "leaves out single writes",
        StreamNotice::Complete => "has all writes again",
        StreamNotice::Gap => "has a gap",
    }
}

impl From<ProtocolStep> for view::protocol::ProtocolStep {
    fn from(step: ProtocolStep) -> Self {
        let value = value_label(&step.value);
        match step.raft {
            Some(raft) => Self::of_raft(raft, step.id, value, step.by),
            None => Self { kind: step.kind, id: step.id.to_string(), value, by: step.by },
        }
    }
}

fn value_label(value: &StepValue) -> String {
    match value {
        StepValue::Nothing => String::new(),
        StepValue::Write(transaction) => transaction.label(),
        StepValue::Accepted { number, value } => format!("({number}, {value})"),
        StepValue::Decision { commits: true } => "COMMIT".into(),
        StepValue::Decision { commits: false } => "ABORT".into(),
        StepValue::Abort(AbortReason::VotedNo) => "after a NO".into(),
        StepValue::Abort(AbortReason::Timeout) => "after a timeout".into(),
        StepValue::Abort(AbortReason::Restart) => "after a restart".into(),
        StepValue::Last(zxid) => zxid.to_string(),
        StepValue::Removed(entries) => {
            let labels = entries.iter().map(|(zxid, transaction)| format!("{zxid} {}", transaction.label()));
            labels.collect::<Vec<_>>().join(", ")
        }
    }
}

impl WorldView {
    /// See [`view::WorldView::digest`].
    pub fn digest(&self) -> u64 {
        view::WorldView::from(self.clone()).digest()
    }
}

impl From<WorldView> for view::WorldView {
    fn from(world: WorldView) -> Self {
        Self {
            at: world.at,
            events: world.events,
            servers: released(world.servers),
            links: world.links,
            flights: released(world.flights),
            clients: released(world.clients),
            checks: world.checks,
            next: world.next.map(|next| next.event),
        }
    }
}

impl From<ServerView> for view::ServerView {
    fn from(server: ServerView) -> Self {
        Self {
            id: server.id,
            kind: server.kind,
            state: server.state,
            paused: server.paused,
            phase: server.phase,
            epoch: server.epoch,
            accepted: server.accepted,
            current: server.current,
            leader: server.leader,
            serving: server.serving,
            round: server.round,
            vote: server.vote,
            ballots: server.ballots,
            logged: server.logged,
            synced: server.synced,
            committed: server.committed,
            snapshot: server.snapshot,
            log: released(server.log),
            outstanding: server.outstanding,
            quorum: server.quorum,
            tree_digest: server.tree_digest,
            tree: server.tree,
            sessions: server.sessions,
            deadline: server.deadline,
            protocol: server.protocol,
            details: server.details,
        }
    }
}

impl From<LogCell> for view::LogCell {
    fn from(LogCell { zxid, transaction, synced, acked, committed }: LogCell) -> Self {
        Self { zxid, label: transaction.label(), synced, acked, committed }
    }
}

impl From<Flight> for view::Flight {
    fn from(Flight { id, from, to, message, sent, due, lost }: Flight) -> Self {
        Self {
            id,
            from,
            to,
            kind: message.kind.name().into(),
            label: message.subject.label(),
            epoch: message.epoch,
            reply: message.is_reply,
            heartbeat: message.is_heartbeat,
            sent,
            due,
            lost,
        }
    }
}

impl From<ClientView> for view::ClientView {
    fn from(client: ClientView) -> Self {
        Self {
            id: client.id,
            server: client.server,
            connected: client.connected,
            session: client.session,
            ended: client.ended,
            paused: client.paused,
            cut: client.cut,
            recipe: client.recipe,
            waiting: client.waiting.map(|request| request.line.to_string()),
            transcript: released(client.transcript),
        }
    }
}

impl From<TranscriptEntry> for view::TranscriptEntry {
    fn from(entry: TranscriptEntry) -> Self {
        let failed = entry.has_failed();
        match entry {
            TranscriptEntry::Request(request, response) => {
                let answer = response.map(|response| response.label());
                Self { line: request.line.to_string(), answer, failed, event: false }
            }
            TranscriptEntry::WatchEvent(event) => {
                Self { line: command_line::event(&event), answer: Some(String::new()), failed, event: true }
            }
        }
    }
}

impl From<Upcoming> for fault::Upcoming {
    fn from(Upcoming { event, message, timer, .. }: Upcoming) -> Self {
        Self { event, message, timer }
    }
}
