//! The outcomes of a run: the few things that a person wants to know, each recorded once, when it happens. Headline,
//! marks, Step, pace and timeline all read this list.

mod authors;
mod network;
mod observer;
mod requests;
#[cfg(test)]
mod tests;
mod writes;

pub use network::Side;

use crate::history::driver::Driver;
use observer::Observer;
use std::rc::Rc;
use std::sync::Arc;
use zebu_core::error::ZkError;
use zebu_core::id::{Epoch, ServerId, SessionId, Zxid};
use zebu_core::protocol_event::{StandDown, SyncKind};
use zebu_core::sim::command::ClientId;
use zebu_core::sim::trace::TraceRecord;
use zebu_core::stream::message::{ClientRequest, ClientResponse, Transaction};
use zebu_core::time::Instant;
use zebu_core::wire::client::EventKind;

/// About how many bytes a state of the observer takes.
const OBSERVER_BYTES: usize = 320;

#[derive(Clone, Debug, PartialEq)]
pub struct Outcome {
    /// The moment of the run.
    pub moment: u64,
    pub at: Instant,
    pub kind: OutcomeKind,
}

/// A transaction that changes znodes. Those of sessions and refusals have no outcomes.
#[derive(Clone, Debug, PartialEq)]
pub struct Write {
    pub zxid: Zxid,
    pub transaction: Rc<Transaction>,
    /// Unknown for real servers, and for what was in a log before the run began.
    pub client: Option<ClientId>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum OutcomeKind {
    /// The leader that proposed the write has committed it, with the ACKs of these servers.
    Committed { write: Write, leader: ServerId, acks: Vec<ServerId> },
    /// All voters that the leader can reach have acknowledged the write, and they are no quorum.
    Waits { write: Write, leader: ServerId, acks: Vec<ServerId> },
    /// No leader can commit the write, and it has left a log or was confirmed. `holders` are all servers that had it
    /// until now. The others drop it when they join `leader`. It is not carried out, or it `is_lost` if it was
    /// confirmed. That needs a broken rule or lost disks.
    Discarded { write: Write, leader: ServerId, holders: Vec<ServerId>, is_lost: bool },
    /// A request has ended, and no log has it.
    NotCarriedOut { client: ClientId, request: ClientRequest, sent_at: Option<Instant>, why: Hindrance },
    /// A request that changes nothing, such as a read, has its answer.
    Answered { client: ClientId, request: ClientRequest, response: Arc<ClientResponse> },
    /// A new leader commits a write that its predecessor had only proposed. That is unknown to its client.
    Survived { write: Write, leader: ServerId },
    /// A leader is established: `by` are a quorum that has its history.
    Elected { leader: ServerId, epoch: Epoch, by: Vec<ServerId> },
    /// An established leader has given up its role.
    GaveUp { leader: ServerId, epoch: Epoch, why: StandDown },
    /// These running voters reach only each other, and are no quorum of the ensemble's `voters`. There may be none.
    NoMajority { servers: Vec<ServerId>, voters: usize },
    /// A server has joined an established leader, and serves clients.
    CaughtUp { server: ServerId, leader: ServerId, by: SyncKind },
    /// A watch event has reached its client.
    WatchFired { client: ClientId, kind: EventKind, path: String },
    /// The leader has ended a session, and will delete its `ephemerals`.
    SessionExpired { session: SessionId, client: Option<ClientId>, leader: ServerId, ephemerals: Vec<String> },
}

/// Why a request is not carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Hindrance {
    /// Its session or its client has ended while it waited for a connection.
    NotSent,
    /// A write was sent, but has reached no leader.
    NoLeader,
    /// The connection of a read has ended.
    NoAnswer,
    /// With the error, if that has reached the client.
    Refusal(Option<ZkError>),
}

impl OutcomeKind {
    /// The proposed write that it is about.
    pub fn write(&self) -> Option<&Write> {
        match self {
            OutcomeKind::Committed { write, .. }
            | OutcomeKind::Waits { write, .. }
            | OutcomeKind::Discarded { write, .. }
            | OutcomeKind::Survived { write, .. } => Some(write),
            OutcomeKind::Elected { .. }
            | OutcomeKind::GaveUp { .. }
            | OutcomeKind::NoMajority { .. }
            | OutcomeKind::CaughtUp { .. }
            | OutcomeKind::NotCarriedOut { .. }
            | OutcomeKind::Answered { .. }
            | OutcomeKind::WatchFired { .. }
            | OutcomeKind::SessionExpired { .. } => None,
        }
    }

    /// The client whose request ends with it.
    pub fn requester(&self) -> Option<ClientId> {
        match self {
            OutcomeKind::Committed { write, .. }
            | OutcomeKind::Discarded { write, .. }
            | OutcomeKind::Survived { write, .. } => write.client,
            OutcomeKind::NotCarriedOut { client, .. } | OutcomeKind::Answered { client, .. } => Some(*client),
            OutcomeKind::Waits { .. }
            | OutcomeKind::Elected { .. }
            | OutcomeKind::GaveUp { .. }
            | OutcomeKind::NoMajority { .. }
            | OutcomeKind::CaughtUp { .. }
            | OutcomeKind::WatchFired { .. }
            | OutcomeKind::SessionExpired { .. } => None,
        }
    }

    /// A server of the side on which it has happened.
    pub fn server(&self) -> Option<ServerId> {
        match self {
            OutcomeKind::Committed { leader, .. }
            | OutcomeKind::Waits { leader, .. }
            | OutcomeKind::Discarded { leader, .. }
            | OutcomeKind::Survived { leader, .. }
            | OutcomeKind::Elected { leader, .. }
            | OutcomeKind::GaveUp { leader, .. }
            | OutcomeKind::SessionExpired { leader, .. } => Some(*leader),
            OutcomeKind::CaughtUp { server, .. } => Some(*server),
            OutcomeKind::NoMajority { servers, .. } => servers.first().copied(),
            OutcomeKind::NotCarriedOut { .. } | OutcomeKind::Answered { .. } | OutcomeKind::WatchFired { .. } => None,
        }
    }

    /// How much it matters to a viewer. Where there is room for only one, the weightiest is shown.
    pub fn weight(&self) -> u8 {
        match self {
            OutcomeKind::CaughtUp { .. } => 1,
            OutcomeKind::Answered { .. } => 2,
            OutcomeKind::Committed { .. } => 3,
            OutcomeKind::WatchFired { .. } => 4,
            OutcomeKind::GaveUp { .. } => 5,
            OutcomeKind::Elected { .. } => 6,
            OutcomeKind::NoMajority { .. } => 7,
            OutcomeKind::SessionExpired { .. } => 8,
            OutcomeKind::Waits { .. } => 9,
            OutcomeKind::NotCarriedOut { .. } => 10,
            OutcomeKind::Survived { .. } => 11,
            OutcomeKind::Discarded { .. } => 12,
        }
    }
}

/// The outcomes of a run, oldest first.
#[derive(Clone, Debug, Default)]
pub struct Outcomes {
    all: Vec<Outcome>,
    /// The observer after each moment that has changed it, so that a run can go on from any moment.
    observers: Vec<(u64, Rc<Observer>)>,
}

impl Outcomes {
    /// Takes the records of the move or command that the driver has just made. Returns their outcomes.
    pub(super) fn record(&mut self, driver: &Driver, records: &[TraceRecord], moment: u64) -> &[Outcome] {
        let known = self.all.len();
        let Some(last) = records.last() else { return &[] };
        if !records.iter().any(|record| observer::is_of_interest(&record.event)) {
            return &[];
        }

        let before = self.observers.last().map(|(_, observer)| &**observer);
        let mut observer = before.cloned().unwrap_or_default();
        let kinds = observer.observe(driver, records);
        if before != Some(&observer) {
            self.observers.push((moment, Rc::new(observer)));
        }

        self.all.extend(kinds.into_iter().map(|kind| Outcome { moment, at: last.at, kind }));
        &self.all[known..]
    }

    pub fn all(&self) -> &[Outcome] {
        &self.all
    }

    /// Those that have happened up to a moment.
    pub fn upto(&self, moment: u64) -> &[Outcome] {
        &self.all[..self.all.partition_point(|outcome| outcome.moment <= moment)]
    }

    /// The sides of the network after the last record.
    pub(super) fn sides(&self) -> &[Side] {
        self.observers.last().map_or(&[], |(_, observer)| observer.sides())
    }

    /// Whether some side has a quorum after a moment.
    pub(super) fn has_majority_at(&self, moment: u64) -> bool {
        let past = &self.observers[..self.observers.partition_point(|(from, _)| *from <= moment)];
        past.last().is_some_and(|(_, observer)| observer.sides().iter().any(|side| side.has_quorum))
    }

    /// The clients that have lost their connection by the last record, and have no new one yet.
    pub(super) fn disconnected(&self) -> &[ClientId] {
        self.observers.last().map_or(&[], |(_, observer)| observer.disconnected())
    }

    /// Whether a client has given up this request by the last record, although it may still reach a leader.
    pub fn is_abandoned(&self, line: &str) -> bool {
        self.observers.last().is_some_and(|(_, observer)| observer.is_abandoned(line))
    }

    /// As much as is needed to go on from a moment.
    pub(super) fn recent(&self, moment: u64) -> Outcomes {
        let past = &self.observers[..self.observers.partition_point(|(from, _)| *from <= moment)];
        Outcomes { all: Vec::new(), observers: past.last().cloned().into_iter().collect() }
    }

    pub(super) fn forget_after(&mut self, moment: u64) {
        self.all.truncate(self.upto(moment).len());
        self.observers.truncate(self.observers.partition_point(|(from, _)| *from <= moment));
    }

    pub(super) fn bytes(&self) -> usize {
        self.all.len() * size_of::<Outcome>() + self.observers.len() * OBSERVER_BYTES
    }
}
