//! What one server remembers. Each kind of event has its own limit, so that none pushes out another.

use super::{Load, Witness};
use crate::checkup::Resource;
use crate::standing::Lack;
use serde::{Deserialize, Serialize};
use zebu_protocol::id::{Epoch, ServerId, SessionId, Zxid};
use zebu_protocol::protocol_event::{NotKept, StandDown};

/// The most entries of one kind.
pub(super) const MAX_ENTRIES: usize = 200;

/// The most sessions that an entry names.
const MAX_SESSIONS: usize = 20;

/// Expiries within this many milliseconds share an entry.
const SHARED_MS: i64 = 10_000;

/// The events of one server process. Times are milliseconds since 1970.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Journal {
    /// Whose it is, and from when to when.
    pub witness: Witness,
    /// Oldest first.
    pub entries: Vec<Entry>,
    pub load: Load,
    /// From when to when it led. Only a leader sees sessions expire.
    pub terms: Vec<(i64, i64)>,
    /// Oldest first. They are no events, so that older versions can still read the rest.
    #[serde(default)]
    pub stalls: Vec<Stall>,
    /// Whether the last of them goes on.
    #[serde(default)]
    pub is_stalled: bool,
    /// Oldest first. For the same reason they are no events.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shortages: Vec<Shortage>,
    /// Oldest first. They are no events either.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub held_clients: Vec<HeldClients>,
}

/// The answer to the command `incidents`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Journals {
    #[serde(flatten)]
    pub present: Journal,
    /// Those of the server's earlier processes, if they were asked for. Oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub earlier: Vec<Journal>,
}

/// A time in which a leader could commit nothing. It may have been longer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stall {
    pub from_ms: i64,
    pub to_ms: i64,
}

impl Stall {
    /// A shorter one is no incident.
    pub const LEAST_MS: i64 = 1000;
}

/// A time in which a server was short of disk or memory, as one server has seen it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shortage {
    pub kind: ShortageKind,
    #[serde(flatten)]
    pub lack: Lack,
    pub from_ms: i64,
    /// `None` if it has lasted until the end of the journal.
    pub to_ms: Option<i64>,
}

/// What became of some clients when their server had lost its leader, with `keepClients`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldClients {
    pub at_ms: i64,
    pub count: usize,
    /// Why they were disconnected. `None` if they were kept.
    pub not_kept: Option<NotKept>,
}

/// The parts of a [`Standing`](crate::standing::Standing).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ShortageKind {
    Short,
    Aside,
    Refusal,
}

/// One event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    pub at_ms: i64,
    /// Only in the saved files of earlier releases: the time of the sample before this entry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since_ms: Option<i64>,
    pub server: ServerId,
    /// Only in those files: `zebu lab` has inferred the entry from samples.
    pub is_sampled: bool,
    pub event: Event,
}

/// What happened to a server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Event {
    /// Its process has started.
    Started,
    /// It began to serve clients. Only a sampled entry may lack the leader and the epoch.
    Serving {
        leader: Option<(ServerId, Epoch)>,
    },
    /// It stopped to serve clients. Writes had already been waiting for at least `stalled_ms`.
    StoppedServing {
        leader: Option<ServerId>,
        why: Option<StandDown>,
        stalled_ms: u32,
    },
    /// It no longer answered `zebu lab`. Only a sampled entry has this.
    Unreachable {
        stalled_ms: u32,
    },
    /// It leads, and has lost or synchronised another server.
    LearnerLost(ServerId),
    LearnerJoined(ServerId),
    /// The first of the sessions, and the number of all.
    SessionsExpired {
        sessions: Vec<SessionId>,
        count: usize,
    },
    SlowSync {
        took_ms: u32,
    },
    Reconfigured {
        version: Zxid,
        voters: Vec<ServerId>,
        observers: Vec<ServerId>,
    },

    // No journal has the rest, which older versions couldn't read.
    /// A [`Stall`] began.
    WritesWaited,
    /// A [`Shortage`] of each kind began.
    Short(Resource),
    SteppedAside(Resource),
    Refused(Lack),
    /// [`HeldClients`] were kept, or disconnected.
    ClientsKept(usize),
    ClientsNotKept(usize, NotKept),
}

impl Journal {
    /// The most processes of one server whose journals are kept.
    pub const MAX_PROCESSES: usize = 100;

    /// An empty journal that begins now.
    pub fn new(server: ServerId, now_ms: i64) -> Journal {
        let witness = Witness { server, from_ms: now_ms, to_ms: now_ms, is_sampled: false };
        let (entries, terms, stalls, shortages, held_clients) = Default::default();
        Journal { witness, entries, load: Load::default(), terms, stalls, is_stalled: false, shortages, held_clients }
    }

    /// Adds an event, and forgets the oldest of its kind if there are too many.
    pub fn add(&mut self, at_ms: i64, event: Event) {
        let kind = std::mem::discriminant(&event);
        let is_alike = |entry: &Entry| std::mem::discriminant(&entry.event) == kind;

        let recent = self.entries.iter_mut().rev().take_while(|entry| at_ms - entry.at_ms < SHARED_MS);
        if recent.filter(|entry| is_alike(entry)).any(|entry| entry.event.absorbs(&event)) {
            return;
        }

        if self.entries.iter().filter(|entry| is_alike(entry)).count() >= MAX_ENTRIES
            && let Some(oldest) = self.entries.iter().position(is_alike)
        {
            self.entries.remove(oldest);
        }
        self.entries.push(Entry::new(self.witness.server, at_ms, event));
    }

    /// Takes note that nothing could be committed in this time. It continues the last stall if that has not ended.
    pub fn add_stall(&mut self, stall: Stall) {
        match self.stalls.last_mut().filter(|_| self.is_stalled) {
            Some(last) => last.to_ms = stall.to_ms,
            None => self.stalls.push(stall),
        }
        if self.stalls.len() > MAX_ENTRIES {
            self.stalls.remove(0);
        }
        self.is_stalled = true;
    }

    /// Takes note of what became of some clients at an election.
    pub fn add_held_clients(&mut self, clients: HeldClients) {
        self.held_clients.push(clients);
        if self.held_clients.len() > MAX_ENTRIES {
            self.held_clients.remove(0);
        }
    }

    /// Takes note that it leads now, and has done so since the last call unless `is_new`.
    pub fn leads(&mut self, at_ms: i64, is_new: bool) {
        match self.terms.last_mut().filter(|_| !is_new) {
            Some((_, to_ms)) => *to_ms = at_ms,
            None => self.terms.push((at_ms, at_ms)),
        }
        if self.terms.len() > MAX_ENTRIES {
            self.terms.remove(0);
        }
    }

    /// Converts its times to a clock that is so many milliseconds ahead.
    pub fn shift(&mut self, ms: i64) {
        for time in self.times_mut() {
            *time = time.saturating_add(ms);
        }
        self.load.shift(ms);
    }

    /// All its times, except those of the load.
    pub fn times_mut(&mut self) -> impl Iterator<Item = &mut i64> {
        let times = self.entries.iter_mut().map(|entry| &mut entry.at_ms);
        let times = times.chain(self.stalls.iter_mut().flat_map(|stall| [&mut stall.from_ms, &mut stall.to_ms]));
        let times = times.chain(self.terms.iter_mut().flat_map(|(from_ms, to_ms)| [from_ms, to_ms]));
        let times =
            times.chain(self.shortages.iter_mut().flat_map(|one| one.to_ms.iter_mut().chain([&mut one.from_ms])));
        let times = times.chain(self.held_clients.iter_mut().map(|clients| &mut clients.at_ms));
        times.chain([&mut self.witness.from_ms, &mut self.witness.to_ms])
    }
}

impl Entry {
    pub(super) fn new(server: ServerId, at_ms: i64, event: Event) -> Entry {
        Entry { at_ms, since_ms: None, server, is_sampled: false, event }
    }

    /// When the trouble began that a server noticed with this entry.
    pub(super) fn began_ms(&self) -> i64 {
        match self.event {
            Event::StoppedServing { stalled_ms: ms, .. } | Event::SlowSync { took_ms: ms } => {
                self.at_ms.saturating_sub(ms.into())
            }
            _ => self.at_ms,
        }
    }
}

impl Event {
    fn absorbs(&mut self, later: &Event) -> bool {
        let (Event::SessionsExpired { sessions, count }, Event::SessionsExpired { sessions: more, count: added }) =
            (self, later)
        else {
            return false;
        };
        sessions.extend(more.iter().take(MAX_SESSIONS.saturating_sub(sessions.len())));
        *count += added;
        true
    }
}
