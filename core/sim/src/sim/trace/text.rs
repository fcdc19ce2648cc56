//! Trace records and commands as lines of text.

use crate::sim::command::{Command, DiskDamage};
use crate::sim::trace::{LossReason, SessionChange, SpaceNotice, StreamNotice, TraceEvent, TraceRecord};
use crate::sim::view::Place;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;
use zebu_protocol::config::MemberKind;
use zebu_protocol::id::ServerId;
use zebu_protocol::wire::client::EventKind;

const MICROS_PER_SECOND: u64 = 1_000_000;

impl fmt::Display for TraceRecord {
    /// The time in seconds, and the event.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = self.at.0 / MICROS_PER_SECOND;
        let micros = self.at.0 % MICROS_PER_SECOND;
        write!(f, "{seconds:>5}.{micros:06}  {}", self.event)
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Place::Server(id) => write!(f, "server {id}"),
            Place::Client(id) => write!(f, "client {id}"),
        }
    }
}

impl fmt::Display for TraceEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TraceEvent::Command { command } => write!(f, "*** {command}"),
            TraceEvent::Started { server } => write!(f, "server {server} starts"),
            TraceEvent::Stopped { server, unsynced: 0, .. } => write!(f, "server {server} is down"),
            TraceEvent::Stopped { server, unsynced, kept } => {
                write!(f, "server {server} is down; its disk has {kept} of {unsynced} unsynced records")
            }
            TraceEvent::Halted { server, why } => write!(f, "server {server} exits: {why}"),
            TraceEvent::SnapshotRefused { server, refused, why, used } => {
                write!(f, "server {server} can't read its snapshot of {refused} ({why}) and uses that of {used}")
            }
            TraceEvent::Paused { server } => write!(f, "server {server} is paused"),
            TraceEvent::Resumed { server } => write!(f, "server {server} resumes"),
            TraceEvent::Note { server, what } => write!(f, "server {server}: {what}"),
            TraceEvent::Synced { server, upto, records } => {
                write!(f, "server {server}'s disk has synced everything up to {upto} ({records} records)")
            }
            TraceEvent::Compacted { server, upto } => write!(f, "server {server} has a snapshot of {upto}"),
            TraceEvent::Sent { from, to, message, .. } => {
                write!(f, "{from} -> {to}: {} {}", message.kind, message.subject.label())
            }
            TraceEvent::Delivered { from, to, message, .. } => {
                write!(f, "{to} <- {from}: {} {}", message.kind, message.subject.label())
            }
            TraceEvent::Lost { from, to, kind, why, .. } => {
                let why = match why {
                    LossReason::ConnectionClosed => "the connection is closed",
                    LossReason::ReceiverDown => "the receiver is down",
                    LossReason::Replaced => "a newer message replaced it",
                    LossReason::Dropped => "it was dropped, and the connection closes",
                    LossReason::Duplicate => "it is a duplicate",
                };
                write!(f, "{from} -x {to}: {kind} is lost: {why}")
            }
            TraceEvent::Asked { client, server: Some(server), request } => {
                write!(f, "client {client} requests from server {server}: {}", request.line)
            }
            TraceEvent::Asked { client, server: None, request } => {
                write!(f, "client {client} requests: {}", request.line)
            }
            TraceEvent::Answered { client, request, response, .. } => {
                write!(f, "client {client} gets: {} = {}", request.line, response.label())
            }
            TraceEvent::WatchFired { client, kind, path } => {
                let what = match kind {
                    EventKind::Created => "was created",
                    EventKind::Deleted => "was deleted",
                    EventKind::DataChanged => "has new data",
                    EventKind::ChildrenChanged => "has other children",
                };
                write!(f, "client {client}'s watch fires: {path} {what}")
            }
            TraceEvent::Session { client, session, what } => {
                let what: String = match what {
                    SessionChange::Opened => "opened".into(),
                    SessionChange::Resumed { server } => format!("resumed on server {server}"),
                    SessionChange::Disconnected => "disconnected".into(),
                    SessionChange::Expired => "expired".into(),
                    SessionChange::Closed => "closed".into(),
                };
                write!(f, "client {client}'s session {session} {what}")
            }
            TraceEvent::Serving { server, epoch: Some(epoch) } => write!(f, "server {server} serves in epoch {epoch}"),
            TraceEvent::Serving { server, epoch: None } => write!(f, "server {server} stopped serving"),
            TraceEvent::Recipe { client, recipe, path, what } => {
                write!(f, "client {client}: {recipe} {path} {what}")
            }
            TraceEvent::Expected { what, met: true } => write!(f, "as expected: {what}"),
            TraceEvent::Expected { what, met: false } => write!(f, "NOT as expected: {what}"),
            TraceEvent::Caught { from, to, kind, act, .. } => write!(f, "caught {from} -> {to}: {kind}: {act}"),
            TraceEvent::ProtocolStep { server, what } => write!(f, "server {server} {what}"),
            TraceEvent::ProtocolViolation { rule, detail } => write!(f, "RULE BROKEN: {rule}: {detail}"),
            TraceEvent::Failure { what } => write!(f, "*** {what}"),
            TraceEvent::Stream { server, what } => {
                write!(f, "*** the stream of server {server} {}", stream_text(*what))
            }
            TraceEvent::Space { server, what } => write!(f, "*** {}", space_text(*server, *what)),
            TraceEvent::Violation { rule, detail } => write!(f, "RULE BROKEN: {}: {detail}", rule.text()),
        }
    }
}

fn space_text(server: ServerId, notice: SpaceNotice) -> String {
    match notice {
        SpaceNotice::DiskFilled { left: 0 } => format!("other files fill server {server}'s disk"),
        SpaceNotice::DiskFilled { left } => format!("other files leave {left} bytes of server {server}'s disk"),
        SpaceNotice::DiskFreed => format!("server {server}'s disk has room again"),
        SpaceNotice::OutOfMemory => format!("server {server} is out of memory"),
    }
}

fn stream_text(notice: StreamNotice) -> &'static str {
    match notice {
        StreamNotice::Silent => "is silent",
        StreamNotice::Summarising => "leaves out single writes",
        StreamNotice::Complete => "has all writes again",
        StreamNotice::Gap => "has a gap",
    }
}

fn role(kind: MemberKind) -> &'static str {
    match kind {
        MemberKind::Participant => "participant",
        MemberKind::Observer => "observer",
    }
}

impl fmt::Display for Command {
    /// The command in words.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let arrow = |both: &bool| if *both { "<->" } else { "->" };
        match self {
            Command::Kill { server } => write!(f, "kill server {server}"),
            Command::Restart { server } => write!(f, "restart server {server}"),
            Command::Pause { server } => write!(f, "pause server {server}"),
            Command::Resume { server } => write!(f, "resume server {server}"),
            Command::Cut { from, to, both } => write!(f, "cut link {from} {} {to}", arrow(both)),
            Command::Heal { from, to, both } => write!(f, "heal link {from} {} {to}", arrow(both)),
            Command::Partition { groups } => {
                let groups: Vec<String> =
                    groups.iter().map(|g| g.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")).collect();
                write!(f, "partition {}", groups.join(" | "))
            }
            Command::HealAll => f.write_str("heal all links"),
            Command::Delay { from, to, millis } => write!(f, "delay link {from} -> {to} by {millis} ms"),
            Command::Reset { a, b } => write!(f, "reset the connections between {a} and {b}"),
            Command::DiskDelay { server, millis } => write!(f, "server {server}'s disk takes {millis} ms for a sync"),
            Command::DiskFail { server } => write!(f, "server {server}'s disk fails its next sync"),
            Command::Damage { server, what: DiskDamage::NewestSnapshot } => {
                write!(f, "server {server}'s newest snapshot is damaged")
            }
            Command::Damage { server, what: DiskDamage::MiddleOfLog } => write!(f, "server {server}'s log is damaged"),
            Command::Damage { server, what: DiskDamage::Everything } => write!(f, "server {server}'s disk is empty"),
            Command::Connect { client, server } => write!(f, "client {client} connects to server {server}"),
            Command::CloseSession { client } => write!(f, "client {client} closes its session"),
            Command::KillClient { client } => write!(f, "client {client} dies"),
            Command::Ask { client, line, via: None } => write!(f, "client {client}: {line}"),
            Command::Ask { client, line, via: Some(via) } => write!(f, "client {client} through server {via}: {line}"),
            Command::Break { rule: Some(rule) } => write!(f, "break the rule: {rule:?}"),
            Command::Break { rule: None } => f.write_str("restore all rules"),
            Command::Fault(fault) => fault.fmt(f),
            Command::RunRecipe { client, line } => write!(f, "client {client} runs: {line}"),
            Command::ControlRecipe { client, line } => write!(f, "client {client} controls its recipe: {line}"),
            Command::CutClient { client } => write!(f, "disconnect client {client} from all servers"),
            Command::HealClient { client } => write!(f, "reconnect client {client} to all servers"),
            Command::PauseClient { client } => write!(f, "pause client {client}"),
            Command::ResumeClient { client } => write!(f, "resume client {client}"),
            Command::Operate { server, what } => write!(f, "operator at server {server}: {what}"),
            Command::NewServer => f.write_str("start a new server"),
            Command::Reconfig { client, join, leave } => {
                write!(f, "client {client}: reconfig")?;
                for (server, kind) in join {
                    write!(f, " +{server} {}", role(*kind))?;
                }
                for server in leave {
                    write!(f, " -{server}")?;
                }
                Ok(())
            }
            Command::ReplaceMembers { client, members } => {
                write!(f, "client {client}: reconfig =")?;
                for (server, kind) in members {
                    write!(f, " {server} {}", role(*kind))?;
                }
                Ok(())
            }
        }
    }
}
