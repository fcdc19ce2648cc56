//! What one server or client does with a message, with the end of a disk sync, or with the end of a wait.

use super::message::Meaning;
use crate::history::event_index::Activity;
use crate::history::importance::{Importance, importance};
use crate::history::load::{has_load, is_routine_message};
use crate::history::messages::{SentMessage, place_of};
use crate::history::timeline::Timeline;
use zebu_core::id::{Epoch, ServerId, Zxid};
use zebu_core::protocol_event::{ProtocolEvent, StandDown, SyncKind};
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::{DisplayState, Place, WorldView};
use zebu_core::stream::message::{MessageKind, Subject};
use zebu_core::wire::notification::Vote;

/// How many messages back an earlier one is looked for.
const LOOK_BACK: usize = 400;

/// One event of a run that matters.
#[derive(Clone, Debug, PartialEq)]
pub struct Reaction {
    pub moment: u64,
    pub place: Place,
    pub cause: Cause,
    pub change: Consequence,
    /// What follows from a vote at once: a majority, or the end of the election.
    pub sequel: Option<Consequence>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Cause {
    Message(SentMessage),
    Disk,
    /// A timer, a closed connection or a command.
    Other,
}

/// What has changed.
#[derive(Clone, Debug, PartialEq)]
pub enum Consequence {
    Forwards,
    Proposes(Zxid),
    /// It begins to write a proposal to its disk. Only a broken rule sends the ACK at once.
    Logs {
        zxid: Zxid,
        is_acknowledged: bool,
    },
    Acknowledges(Zxid),
    CountsAck {
        zxid: Zxid,
        by: ServerId,
        have: usize,
        need: usize,
        commits: bool,
    },
    /// The write is committed already.
    IgnoresAck,
    Applies(Zxid),
    Reads,
    IsAnswered {
        has_failed: bool,
    },

    StartsElection(Vec<ServerId>),
    AdoptsVote {
        received: Vote,
        own: Vote,
    },
    KeepsVote {
        received: Vote,
        own: Vote,
    },
    /// The vote is equal to its own.
    CountsVote {
        have: usize,
        need: usize,
    },
    /// The vote has changed nothing, and the view doesn't say why.
    HearsVote,
    HasMajority(Vec<ServerId>),
    Elects(ServerId),

    /// The leader gets the last promise of a server, and doesn't choose an epoch now.
    HearsLastPromise {
        has_epoch: bool,
    },
    ChoosesEpoch(Epoch),
    AsksForPromises,
    StoresEpoch,
    RefusesEpoch,
    Promises(Epoch),
    HearsPromise,
    PlansSync {
        learner: ServerId,
        kind: SyncKind,
        last: Zxid,
        is_equal: bool,
    },
    BeginsSync(SyncKind),
    GetsMissingWrite(Zxid),
    StoresHistory,
    ConfirmsHistory,
    IsEstablished(Epoch),
    HearsConfirmation {
        admits: bool,
    },
    Serves,

    /// A message of another protocol, without a step of its own.
    Receives,
    /// A fault, a step of another protocol, or anything else with a caption.
    Other(Box<TraceEvent>),
}

/// What a trace says about one event.
pub(super) struct EventFacts<'a> {
    pub events: Vec<&'a TraceEvent>,
    pub arrived: Option<Meaning>,
    /// The kinds of the messages that were sent.
    pub sent: Vec<MessageKind>,
    /// What the server is doing afterwards.
    pub doing: Option<Activity>,
}

impl Reaction {
    /// What the event at this moment has done; `None` if it doesn't matter.
    pub fn at(timeline: &Timeline, moment: u64) -> Option<Reaction> {
        let reaction = Reaction::even_if_routine(timeline, moment)?;
        let history = timeline.history();
        let recent = history.flow().upto(moment).iter().rev().take(LOOK_BACK);

        let band = if let Place::Server(server) = reaction.place { history.band_at(server, moment) } else { None };
        let since = band.map_or(0, |band| band.from);
        (!reaction.is_routine(has_load(timeline.world()), recent, since)).then_some(reaction)
    }

    /// Like [`Reaction::at`], for somebody who has asked for just this.
    pub fn even_if_routine(timeline: &Timeline, moment: u64) -> Option<Reaction> {
        let history = timeline.history();
        let messages = history.flow().upto(moment);
        let recent = || messages.iter().rev().take(LOOK_BACK);
        let events: Vec<&TraceEvent> = history.entries_at(moment).iter().map(|entry| &*entry.what).collect();
        let arrived = recent().find(|message| message.delivered() == Some(moment));
        let place = arrived.map(|message| message.to).or_else(|| events.iter().find_map(|event| place_of(event)))?;

        let has_synced = events.iter().any(|event| matches!(event, TraceEvent::Synced { .. }));
        let band = if let Place::Server(server) = place { history.band_at(server, moment) } else { None };
        let sent = || recent().take_while(|message| message.sent == moment);
        let facts = EventFacts {
            events,
            arrived: arrived.map(|sent| sent.meaning()),
            sent: sent().map(|sent| sent.message.kind).collect(),
            doing: band.map(|band| band.doing),
        };

        let change = if timeline.world().spec().protocol.is_zookeeper() {
            match facts.change() {
                None if has_synced => of_disk(sent().map(SentMessage::meaning))?,
                change => change?,
            }
        } else {
            let is_told = arrived.is_some() && !history.is_quiet(moment);
            facts.other().or(is_told.then_some(Consequence::Receives))?
        };

        let cause = arrived.cloned().map_or(if has_synced { Cause::Disk } else { Cause::Other }, Cause::Message);
        let sequel = facts.end_of_election().filter(|sequel| *sequel != change);
        Some(Reaction { moment, place, cause, change, sequel })
    }

    /// Sessions, the steady load of a deployment, and votes that the server has heard since the moment `since`.
    fn is_routine<'a>(&self, has_load: bool, mut recent: impl Iterator<Item = &'a SentMessage>, since: u64) -> bool {
        let arrived = self.message();
        if let Some(vote) = arrived
            && self.change == Consequence::HearsVote
            && self.sequel.is_none()
        {
            let is_earlier =
                |other: &SentMessage| other.delivered().is_some_and(|at| (since..self.moment).contains(&at));
            return recent.any(|other| {
                (other.from, other.to, &other.message.subject) == (vote.from, vote.to, &vote.message.subject)
                    && is_earlier(other)
            });
        }

        let Some(zxid) = self.zxid() else { return false };
        let is_of_load = has_load && arrived.is_none_or(|sent| is_routine_message(sent.message.kind));
        let names_session = |other: &SentMessage| match &other.message.subject {
            Subject::Entry(at, transaction) => *at == zxid && transaction.is_session(),
            _ => false,
        };
        is_of_load || recent.any(names_session)
    }

    /// Says what became of a vote that wasn't adopted, as far as the receiver's ballots show it.
    pub(super) fn with_votes(self, after: &WorldView) -> Reaction {
        let compared = || {
            let (message, receiver) =
                (self.message()?, after.servers.iter().find(|server| Place::Server(server.id) == self.place)?);
            if receiver.state != DisplayState::Looking {
                return None;
            }

            let own = receiver.vote?;
            let (_, received) = *receiver.ballots.iter().find(|(voter, _)| Place::Server(*voter) == message.from)?;
            let have = receiver.ballots.iter().filter(|(_, ballot)| *ballot == own).count();
            match message.meaning() == Meaning::Vote(received.leader) {
                true if received == own => Some(Consequence::CountsVote { have, need: receiver.quorum }),
                true if received < own => Some(Consequence::KeepsVote { received, own }),
                _ => None,
            }
        };
        let change = if self.change == Consequence::HearsVote { compared() } else { None };
        Reaction { change: change.unwrap_or(self.change), ..self }
    }

    pub fn message(&self) -> Option<&SentMessage> {
        if let Cause::Message(message) = &self.cause { Some(message) } else { None }
    }

    /// Several servers can start an election at the same moment.
    pub fn is_at(&self, server: ServerId) -> bool {
        matches!(&self.change, Consequence::StartsElection(servers) if servers.contains(&server))
            || self.place == Place::Server(server)
    }

    /// The write that it is about.
    pub fn zxid(&self) -> Option<Zxid> {
        match self.change {
            Consequence::Proposes(zxid)
            | Consequence::Logs { zxid, .. }
            | Consequence::Acknowledges(zxid)
            | Consequence::CountsAck { zxid, .. }
            | Consequence::Applies(zxid)
            | Consequence::GetsMissingWrite(zxid) => Some(zxid),
            Consequence::IgnoresAck => self.message()?.meaning().zxid(),
            _ => None,
        }
    }
}

/// The end of a sync matters if something has waited for it. `sent` is newest first.
fn of_disk(mut sent: impl Iterator<Item = Meaning>) -> Option<Consequence> {
    sent.find_map(|meaning| match meaning {
        Meaning::Ack(zxid) => Some(Consequence::Acknowledges(zxid)),
        Meaning::AckHistory => Some(Consequence::ConfirmsHistory),
        Meaning::LeaderInfo => Some(Consequence::AsksForPromises),
        _ => None,
    })
}

impl EventFacts<'_> {
    /// The events say most. Without one, the message says what the server does with it.
    pub(super) fn change(&self) -> Option<Consequence> {
        let noted = self.recovery().or_else(|| self.election()).or_else(|| self.write());
        noted.or_else(|| self.arrival()).or_else(|| self.other())
    }

    fn notes(&self) -> impl DoubleEndedIterator<Item = (ServerId, &ProtocolEvent)> {
        self.events.iter().filter_map(|event| match event {
            TraceEvent::Note { server, what } => Some((*server, what)),
            _ => None,
        })
    }

    fn recovery(&self) -> Option<Consequence> {
        self.notes()
            .find_map(|(_, note)| match *note {
                ProtocolEvent::StoodDown { why: StandDown::StaleLeader }
                    if self.arrived == Some(Meaning::LeaderInfo) =>
                {
                    Some(Consequence::RefusesEpoch)
                }
                ProtocolEvent::EpochProposed { epoch, .. } => Some(Consequence::ChoosesEpoch(epoch)),
                ProtocolEvent::EpochAccepted { epoch } if self.arrived.is_none() => Some(Consequence::Promises(epoch)),
                ProtocolEvent::SyncPlanned { learner, kind, learner_last: last, committed, .. } => {
                    Some(Consequence::PlansSync { learner, kind, last, is_equal: last == committed })
                }
                ProtocolEvent::SyncsFromDisk { learner, kind, learner_last: last, .. } => {
                    Some(Consequence::PlansSync { learner, kind, last, is_equal: false })
                }
                ProtocolEvent::Established { epoch, .. } => Some(Consequence::IsEstablished(epoch)),
                _ => None,
            })
            // A leader may have heard the others before its own election has ended.
            .filter(|change| !matches!(change, Consequence::ChoosesEpoch(_)) || self.end_of_election().is_none())
    }

    fn election(&self) -> Option<Consequence> {
        let starts = |note: &ProtocolEvent| matches!(note, ProtocolEvent::ElectionStarted { vote, .. } if vote.leader != ServerId::NONE);
        let starting: Vec<ServerId> = self.notes().filter(|(_, note)| starts(note)).map(|(server, _)| server).collect();
        if !starting.is_empty() {
            return Some(Consequence::StartsElection(starting));
        }

        let is_vote = matches!(self.arrived, Some(Meaning::Vote(_)));
        let adopted = self.notes().find_map(|(_, note)| match *note {
            ProtocolEvent::VoteAdopted { vote, over, .. } if over.leader != ServerId::NONE => {
                Some(Consequence::AdoptsVote { received: vote, own: over })
            }
            _ => None,
        });
        if is_vote && adopted.is_some() { adopted } else { self.end_of_election() }
    }

    fn end_of_election(&self) -> Option<Consequence> {
        self.notes().rev().find_map(|(_, note)| match note {
            ProtocolEvent::Elected { leader, .. } | ProtocolEvent::JoinsLeader { leader, .. } => {
                Some(Consequence::Elects(*leader))
            }
            ProtocolEvent::QuorumOfVotes { voters, .. } => Some(Consequence::HasMajority(voters.clone())),
            _ => None,
        })
    }

    fn write(&self) -> Option<Consequence> {
        let is_committed = |zxid| self.notes().any(|(_, note)| *note == ProtocolEvent::Committed { zxid });
        self.notes().find_map(|(_, note)| match *note {
            ProtocolEvent::Proposed { zxid } if matches!(self.arrived, Some(Meaning::Write | Meaning::Request)) => {
                Some(Consequence::Proposes(zxid))
            }
            ProtocolEvent::Acked { zxid, by, have, need } => {
                Some(Consequence::CountsAck { zxid, by, have, need, commits: is_committed(zxid) })
            }
            ProtocolEvent::Committed { zxid } if self.arrived == Some(Meaning::Commit(zxid)) => {
                Some(Consequence::Applies(zxid))
            }
            _ => None,
        })
    }

    fn arrival(&self) -> Option<Consequence> {
        let sends = |kind| self.sent.contains(&kind);
        let is_serving = self.doing == Some(Activity::Broadcast);
        Some(match self.arrived? {
            Meaning::Vote(_) if self.doing == Some(Activity::Looking) => Consequence::HearsVote,
            Meaning::Write if sends(MessageKind::Request) => Consequence::Forwards,
            Meaning::Read if !self.sent.is_empty() => Consequence::Reads,
            Meaning::Response => self.answered()?,
            Meaning::Proposal(zxid) if is_serving => {
                Consequence::Logs { zxid, is_acknowledged: sends(MessageKind::Ack) }
            }
            Meaning::Proposal(zxid) => Consequence::GetsMissingWrite(zxid),
            Meaning::Ack(_) if is_serving => Consequence::IgnoresAck,
            Meaning::FollowerInfo => Consequence::HearsLastPromise { has_epoch: sends(MessageKind::LeaderInfo) },
            Meaning::LeaderInfo => Consequence::StoresEpoch,
            Meaning::AckEpoch => Consequence::HearsPromise,
            Meaning::Sync(kind) => Consequence::BeginsSync(kind),
            Meaning::NewLeader => Consequence::StoresHistory,
            Meaning::AckHistory if sends(MessageKind::UpToDate) || !is_serving => {
                Consequence::HearsConfirmation { admits: is_serving }
            }
            Meaning::UpToDate => Consequence::Serves,
            Meaning::Vote(_)
            | Meaning::Write
            | Meaning::Read
            | Meaning::Request
            | Meaning::Ack(_)
            | Meaning::Commit(_)
            | Meaning::AckHistory
            | Meaning::Other => return None,
        })
    }

    fn answered(&self) -> Option<Consequence> {
        self.events.iter().find_map(|event| match event {
            TraceEvent::Answered { error, response, .. } => {
                Some(Consequence::IsAnswered { has_failed: error.or(response.rollback()).is_some() })
            }
            _ => None,
        })
    }

    fn other(&self) -> Option<Consequence> {
        let is_told = |event: &&&TraceEvent| {
            matches!(event, TraceEvent::ProtocolStep { .. } | TraceEvent::WatchFired { .. })
                || importance(event) == Importance::Highlight
        };
        let event = self.events.iter().filter(is_told).max_by_key(|event| importance(event))?;
        Some(Consequence::Other(Box::new((*event).clone())))
    }
}
