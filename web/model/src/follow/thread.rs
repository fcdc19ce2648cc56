//! Finds the consequences of a message, an entry or a vote among all else that happens.

use super::message::Meaning;
use crate::history::event_index::History;
use crate::history::messages::SentMessage;
use crate::history::timeline::Timeline;
use std::time::Duration;
use zebu_core::collections::BTreeSet;
use zebu_core::id::{ServerId, Zxid};
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::sim::spec::Protocol;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::Place;
use zebu_core::stream::message::{MessageKind, Subject};

/// How far into the future consequences are looked for.
const HORIZON: Duration = Duration::from_secs(8);
const MAX_MOVES: usize = 3_000;

/// Something on the stage that can be followed through its consequences.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Thread {
    Message(u64),
    Entry(Zxid),
    /// The current vote of this server.
    Vote(ServerId),
}

type Moments = BTreeSet<u64>;

/// The past of a run and its near future.
struct Course {
    history: History,
    now: u64,
}

impl Thread {
    /// The moments of its events in their order, past and future. In a lesson, they end with the passage.
    pub fn moments(self, timeline: &Timeline) -> Vec<u64> {
        let course = Course::of(timeline);
        let moments = match self {
            Thread::Message(id) => course.of_message(id),
            Thread::Entry(zxid) if matches!(timeline.world().spec().protocol, Protocol::Paxos { .. }) => {
                Some(course.of_proposal(zxid.epoch().0.unsigned_abs()))
            }
            Thread::Entry(zxid) => Some(course.of_entry(zxid)),
            Thread::Vote(server) => course.of_current_vote(server),
        };
        moments.unwrap_or_default().iter().copied().collect()
    }
}

impl Course {
    fn of(timeline: &Timeline) -> Course {
        let now = timeline.moment();
        let mut history = timeline.history().clone();
        history.forget_after(now);

        let mut ahead = timeline.ahead();
        let end = timeline.world().now() + HORIZON;
        // The next passage may be the answer to an open question.
        let moves = if timeline.driver().begins_passage() { 0 } else { MAX_MOVES };
        for _ in 0..moves {
            let Some((moved, records)) = ahead.step() else { break };
            history.record(&records, ahead.moment());

            let ends_passage = moved.starts_step || ahead.driver().outcome() != timeline.driver().outcome();
            if ends_passage || ahead.driver().world().now() > end {
                break;
            }
        }
        Course { history, now }
    }

    /// In the order of their sending.
    fn messages(&self) -> impl DoubleEndedIterator<Item = &SentMessage> {
        self.history.flow().upto(u64::MAX).iter().filter(|sent| !sent.message.is_heartbeat)
    }

    fn message(&self, id: u64) -> Option<&SentMessage> {
        self.messages().rfind(|sent| sent.id == id)
    }

    /// The first messages, and all that are sent because of them. What a client does next is another story.
    fn with_effects(&self, is_first: impl Fn(&SentMessage) -> bool) -> Vec<&SentMessage> {
        let mut causes = BTreeSet::new();
        let mut found = Vec::new();
        for sent in self.messages() {
            let is_effect = sent.cause.message().is_some_and(|cause| causes.contains(&cause));
            if is_first(sent) || is_effect && matches!(sent.from, Place::Server(_)) {
                causes.insert(sent.id);
                found.push(sent);
            }
        }
        found
    }

    fn of_message(&self, id: u64) -> Option<Moments> {
        let first = self.message(id)?;
        let arrival = first.delivered()?;
        let effects = self.with_effects(|sent| sent.id == id);

        // A write goes on whichever of its ACKs completes the quorum.
        let is_of_write = is_request(first) || entry_of(first).is_some();
        let mut moments = match (first.meaning(), first.to, effects.iter().copied().find_map(entry_of)) {
            (Meaning::Vote(candidate), Place::Server(receiver), _) => self.of_vote(receiver, candidate, arrival),
            (_, _, Some(zxid)) if is_of_write => self.of_entry(zxid),
            _ => ends_of(effects).collect(),
        };
        moments.insert(arrival);
        moments.retain(|moment| *moment >= arrival);
        Some(moments)
    }

    fn of_entry(&self, zxid: Zxid) -> Moments {
        let entries = self.history.entries().iter().filter(|entry| zxid_of(&entry.what) == Some(zxid));
        let mut moments: Moments = entries.map(|entry| entry.event).collect();

        // Answers and the events of watches leave when the entry is applied.
        let is_result = |sent: &SentMessage| matches!(sent.to, Place::Client(_)) && moments.contains(&sent.sent);
        let mut messages = self.with_effects(|sent| entry_of(sent) == Some(zxid) || is_result(sent));
        messages.retain(|sent| entry_of(sent).is_none_or(|named| named == zxid));

        let request_before =
            |sent: &&SentMessage| self.message(sent.cause.message()?).filter(|cause| is_request(cause));
        let requests = std::iter::successors(messages.first().and_then(request_before), request_before);
        moments.extend(requests.filter_map(SentMessage::delivered));
        moments.extend(ends_of(messages));
        moments
    }

    /// Paxos has no zxids. Its entries have the number of their proposal in the place of the epoch.
    fn of_proposal(&self, wanted: u64) -> Moments {
        let is_of_it = |sent: &SentMessage| matches!(sent.message.subject, Subject::Number(number) | Subject::Proposal { number, .. } if number == wanted);
        ends_of(self.with_effects(is_of_it)).collect()
    }

    fn of_current_vote(&self, server: ServerId) -> Option<Moments> {
        let mut past = self.history.entries().iter().rev().filter(|entry| entry.event <= self.now);
        let Some((cast, candidate)) = past.find_map(|entry| Some((entry.event, candidate_of(server, &entry.what)?)))
        else {
            return self.of_vote_in_raft(server);
        };

        let tells = |sent: &SentMessage| sent.from == Place::Server(server) && sent.sent >= cast;
        let mut moments = self.of_vote(server, candidate, cast);
        let votes = self.messages().filter(|sent| tells(sent) && sent.meaning() == Meaning::Vote(candidate));
        // Without a majority it may change nothing, and its arrival is all there is to see.
        let end = moments.last().copied().filter(|last| *last > cast).unwrap_or(u64::MAX);
        moments.extend(votes.filter_map(SentMessage::delivered).min().filter(|arrival| *arrival < end));
        Some(moments)
    }

    /// A vote of Raft changes no other, so this is the whole candidacy that it belongs to.
    fn of_vote_in_raft(&self, server: ServerId) -> Option<Moments> {
        let mut own = self.messages().filter(|sent| sent.from == Place::Server(server) && sent.sent <= self.now);
        let vote = own.rfind(|sent| matches!(sent.message.kind, MessageKind::RequestVote | MessageKind::Granted))?;
        let asked = vote.cause.message().and_then(|cause| self.message(cause)).unwrap_or(vote).sent;
        Some(ends_of(self.with_effects(|sent| sent.sent == asked)).collect())
    }

    /// The votes that a vote changes, up to the end of the election. If its holder adopts a better one, that takes over.
    fn of_vote(&self, holder: ServerId, mut candidate: ServerId, since: u64) -> Moments {
        let mut moments = Moments::new();
        for entry in self.history.entries().iter().filter(|entry| entry.event >= since) {
            let TraceEvent::Note { server, what } = &*entry.what else { continue };
            match what {
                ProtocolEvent::VoteAdopted { vote, .. } if *server == holder || vote.leader == candidate => {
                    candidate = vote.leader;
                    moments.insert(entry.event);
                }
                ProtocolEvent::QuorumOfVotes { vote, .. } if vote.leader == *server => _ = moments.insert(entry.event),
                ProtocolEvent::Elected { leader, .. } if leader != server => {}
                ProtocolEvent::Elected { .. } | ProtocolEvent::JoinsLeader { .. } => {
                    moments.insert(entry.event);
                    break;
                }
                // This election is over, and another one has nothing to do with it.
                ProtocolEvent::Established { .. } => break,
                _ => {}
            }
        }
        moments
    }
}

/// The moments at which messages leave and arrive.
fn ends_of(messages: Vec<&SentMessage>) -> impl Iterator<Item = u64> {
    messages.into_iter().flat_map(|sent| [Some(sent.sent), sent.delivered()]).flatten()
}

fn is_request(sent: &SentMessage) -> bool {
    matches!(sent.from, Place::Client(_)) || matches!(sent.message.kind, MessageKind::Request | MessageKind::HandOver)
}

/// The entry that a message between servers is about. Some only name the end of a log, or the start of an epoch.
fn entry_of(sent: &SentMessage) -> Option<Zxid> {
    let zxid = match (sent.meaning(), &sent.message.subject) {
        (Meaning::AckEpoch | Meaning::Sync(_) | Meaning::AckHistory | Meaning::Response, _) => return None,
        (_, Subject::Entries { last, .. }) => *last,
        (_, subject) => subject.zxid()?,
    };
    matches!(sent.to, Place::Server(_)).then_some(zxid)
}

fn zxid_of(event: &TraceEvent) -> Option<Zxid> {
    use ProtocolEvent::{Acked, Committed, Proposed};

    match event {
        TraceEvent::Note { what: Proposed { zxid } | Acked { zxid, .. } | Committed { zxid }, .. } => Some(*zxid),
        TraceEvent::ProtocolStep { what, .. } => what.zxid(),
        _ => None,
    }
}

/// Whom the voter votes for from this event on, if the event decides that.
fn candidate_of(voter: ServerId, event: &TraceEvent) -> Option<ServerId> {
    use ProtocolEvent::{CandidateGivenUp, ElectionStarted, VoteAdopted};

    let TraceEvent::Note { server, what } = event else { return None };
    let (ElectionStarted { vote, .. } | VoteAdopted { vote, .. } | CandidateGivenUp { vote, .. }) = what else {
        return None;
    };
    (*server == voter).then_some(vote.leader)
}
