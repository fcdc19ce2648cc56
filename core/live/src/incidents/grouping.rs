//! Turns the entries of all servers into incidents. Several servers tell about the same event, and any of them may be
//! missing.

use super::journal::MAX_SESSIONS;
use super::{AFTERMATH_MS, Entry, Event, Incident, Kind, Writes};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use zebu_protocol::id::{Epoch, ServerId, Zxid};

/// Servers that lose their leader within this time lose it for the same reason.
const TOGETHER_MS: i64 = 2500;

/// Trouble this shortly before an election may be its cause.
const CAUSE_MS: i64 = 15_000;

/// Expiries or slow syncs with shorter pauses are one incident.
const PAUSE_MS: i64 = 30_000;

/// The most incidents of one kind.
const MAX_INCIDENTS: usize = 200;

/// The incidents, the newest first.
pub(super) fn incidents(mut entries: Vec<Entry>) -> Vec<Incident> {
    // Samples of one round have the same time. Their order is then that of an election.
    entries.sort_by_key(|entry| match entry.event {
        Event::Serving { leader } => (entry.at_ms, if leader.is_some() { 1 } else { 2 }),
        _ => (entry.at_ms, 0),
    });
    let mut sweep = Sweep::default();
    entries.iter().for_each(|entry| sweep.take(entry));

    let mut all = sweep.finish(&entries);
    all.sort_by_key(|incident| std::cmp::Reverse(incident.from_ms));
    let mut counts = HashMap::new();
    all.retain(|incident| {
        let count = counts.entry(std::mem::discriminant(&incident.kind)).or_insert(0);
        *count += 1;
        *count <= MAX_INCIDENTS
    });
    all
}

/// Goes through the entries in order of time.
#[derive(Default)]
struct Sweep<'a> {
    epoch: Option<Epoch>,
    version: Option<Zxid>,
    serving: BTreeSet<ServerId>,
    /// Why the other servers don't serve, if they have stopped in this epoch.
    stops: BTreeMap<ServerId, &'a Entry>,
    elections: Vec<Incident>,
    others: Vec<Incident>,
}

impl<'a> Sweep<'a> {
    fn take(&mut self, entry: &'a Entry) {
        let server = entry.server;
        match &entry.event {
            Event::Started => {
                self.serving.remove(&server);
                self.others.push(moment(Kind::Started(server), entry));
            }
            Event::Serving { leader } => self.serves(entry, *leader),
            Event::StoppedServing { .. } | Event::Unreachable { .. } => {
                self.serving.remove(&server);
                self.stops.entry(server).or_insert(entry);
                self.lose(server, entry);
            }
            Event::LearnerLost(learner) => self.lose(*learner, entry),
            Event::LearnerJoined(learner) => self.regain(*learner, entry),
            Event::SessionsExpired { sessions, count } => {
                let incident = self.incident_of_expiry(entry);
                let room = MAX_SESSIONS.saturating_sub(incident.sessions.len());
                incident.sessions.extend(sessions.iter().take(room).map(|session| (*session).into()));
                incident.first_expiry_ms.get_or_insert(entry.at_ms);
                incident.expired = incident.expired.saturating_add(*count);
            }
            Event::SlowSync { took_ms } => self.slow_sync(entry, *took_ms),
            Event::Reconfigured { version, voters, observers } if Some(*version) > self.version => {
                self.version = Some(*version);
                let kind = Kind::Reconfiguration { voters: voters.clone(), observers: observers.clone() };
                self.others.push(moment(kind, entry));
            }
            Event::Reconfigured { .. } => {}
        }
    }

    fn serves(&mut self, entry: &Entry, leader: Option<(ServerId, Epoch)>) {
        if let Some((leader, epoch)) = leader {
            let is_own_word = leader == entry.server && !entry.is_sampled;
            let has_stopped = self.stops.contains_key(&entry.server);
            // A follower that starts, or the first sample, may find a leader that was elected long ago.
            let is_news = is_own_word || has_stopped || (self.epoch.is_some() && leader == entry.server);
            // A follower's clock may be behind that of its new leader.
            let kind = Kind::Election { leader, epoch };
            let is_untold =
                is_own_word && Some(epoch) == self.epoch && self.elections.iter().all(|told| told.kind != kind);
            if (Some(epoch) > self.epoch && is_news) || is_untold {
                self.elect(entry, kind);
            }
            if let Some(election) = self.elections.last_mut().filter(|_| is_own_word)
                && election.kind == (Kind::Election { leader, epoch })
                && election.writes == Writes::FailedAtMost
                && !election.first.is_sampled
            {
                election.writes = Writes::Failed;
            }
            self.epoch = self.epoch.max(Some(epoch));
        }

        self.serving.insert(entry.server);
        self.stops.remove(&entry.server);
        self.regain(entry.server, entry);
    }

    fn elect(&mut self, entry: &Entry, kind: Kind) {
        let election = match self.outage() {
            Some(first) => Incident { writes: Writes::FailedAtMost, to_ms: Some(entry.at_ms), ..lasting(kind, first) },
            None => Incident { writes: Writes::Unknown, ..moment(kind, entry) },
        };
        self.elections.push(election);
        self.stops.clear();
    }

    /// The first stop of those that ended the epoch. A follower may have dropped out long before.
    fn outage(&self) -> Option<&'a Entry> {
        let last = self.stops.values().map(|stop| stop.at_ms).max()?;
        let together = self.stops.values().filter(|stop| last.saturating_sub(stop.at_ms) <= TOGETHER_MS);
        together.min_by_key(|stop| (stop.is_sampled, began(stop))).copied()
    }

    fn absence(&mut self, server: ServerId) -> Option<&mut Incident> {
        self.others.iter_mut().rfind(|incident| incident.kind == Kind::Lost(server)).filter(|lost| lost.to_ms.is_none())
    }

    fn lose(&mut self, server: ServerId, entry: &Entry) {
        if self.absence(server).is_none() {
            self.others.push(lasting(Kind::Lost(server), entry));
        }
    }

    fn regain(&mut self, server: ServerId, entry: &Entry) {
        if let Some(absence) = self.absence(server) {
            absence.to_ms = Some(entry.at_ms);
        }
    }

    fn incident_of_expiry(&mut self, entry: &Entry) -> &mut Incident {
        let is_recent = |incident: &Incident, most| entry.at_ms.saturating_sub(end(incident)) <= most;
        if let Some(index) = self.elections.iter().rposition(|election| is_recent(election, AFTERMATH_MS)) {
            return &mut self.elections[index];
        }

        let open = self.others.iter().rposition(|other| other.kind == Kind::Expiry && is_recent(other, PAUSE_MS));
        let index = open.unwrap_or_else(|| {
            self.others.push(moment(Kind::Expiry, entry));
            self.others.len() - 1
        });
        self.others[index].to_ms = Some(entry.at_ms);
        &mut self.others[index]
    }

    fn slow_sync(&mut self, entry: &Entry, took_ms: u32) {
        for incident in self.others.iter_mut().rev() {
            let is_recent = entry.at_ms.saturating_sub(end(incident)) <= PAUSE_MS;
            if let Kind::SlowSyncs { server, longest_ms } = &mut incident.kind
                && *server == entry.server
                && is_recent
            {
                (*longest_ms, incident.to_ms) = (took_ms.max(*longest_ms), Some(entry.at_ms));
                return;
            }
        }
        self.others.push(moment(Kind::SlowSyncs { server: entry.server, longest_ms: took_ms }, entry));
    }

    fn finish(mut self, entries: &[Entry]) -> Vec<Incident> {
        if let Some(first) = self.outage().filter(|_| self.serving.is_empty()) {
            // Servers that merely can't be reached may be working well.
            let is_sure = self.stops.values().any(|stop| matches!(stop.event, Event::StoppedServing { .. }));
            let writes = if is_sure { Writes::FailedAtMost } else { Writes::Unknown };
            self.elections.push(Incident { writes, ..lasting(Kind::NoLeader, first) });
        }

        for election in &mut self.elections {
            self.others.retain(|other| !is_part_of(other, election, entries));
            let causes = self.others.iter().filter(|other| may_have_caused(other, election));
            if let Some(cause) = causes.min_by_key(|cause| cause.from_ms) {
                election.first = cause.first.clone();
            }
        }
        self.elections.into_iter().chain(self.others).collect()
    }
}

/// In an election every server is out for a moment. A follower that is gone without a word is an incident of its own.
fn is_part_of(other: &Incident, election: &Incident, entries: &[Entry]) -> bool {
    let Kind::Lost(server) = other.kind else { return false };
    let is_leaders_word = matches!(other.first.event, Event::LearnerLost(_));
    let end = election.to_ms.unwrap_or(i64::MAX);
    // Other servers and samples may notice the same a little earlier or later.
    let time = election.from_ms.saturating_sub(TOGETHER_MS)..=end.saturating_add(if is_leaders_word {
        0
    } else {
        TOGETHER_MS
    });
    if !time.contains(&other.from_ms) {
        return false;
    }

    let before = &entries[..entries.partition_point(|entry| entry.at_ms < election.first.at_ms)];
    let old_leader = before.iter().rev().find_map(|entry| match entry.event {
        Event::Serving { leader } => leader.map(|(leader, _)| leader),
        _ => None,
    });
    let has_stopped = entries.iter().any(|entry| {
        entry.server == server && time.contains(&entry.at_ms) && matches!(entry.event, Event::StoppedServing { .. })
    });
    let is_dismissed = is_leaders_word && other.first.at_ms >= election.first.at_ms;
    let is_all_silence = election.kind == Kind::NoLeader && election.writes == Writes::Unknown;
    old_leader == Some(server) || has_stopped || is_dismissed || is_all_silence
}

fn may_have_caused(other: &Incident, election: &Incident) -> bool {
    let is_trouble = match other.kind {
        Kind::Lost(_) => other.to_ms.is_none_or(|to| to >= election.from_ms),
        Kind::SlowSyncs { .. } | Kind::Reconfiguration { .. } => true,
        Kind::Election { .. } | Kind::NoLeader | Kind::Started(_) | Kind::Expiry => false,
    };
    is_trouble && (election.from_ms.saturating_sub(CAUSE_MS)..election.first.at_ms).contains(&other.first.at_ms)
}

/// When the trouble began that a server noticed with this entry.
fn began(entry: &Entry) -> i64 {
    match entry.event {
        Event::StoppedServing { stalled_ms: ms, .. }
        | Event::Unreachable { stalled_ms: ms }
        | Event::SlowSync { took_ms: ms } => entry.at_ms.saturating_sub(ms.into()),
        _ => entry.at_ms,
    }
}

fn end(incident: &Incident) -> i64 {
    incident.to_ms.unwrap_or(incident.from_ms)
}

fn lasting(kind: Kind, first: &Entry) -> Incident {
    let (writes, sessions) = (Writes::LeaderStayed, Vec::new());
    Incident {
        kind,
        from_ms: began(first),
        to_ms: None,
        first: first.clone(),
        writes,
        sessions,
        expired: 0,
        first_expiry_ms: None,
    }
}

fn moment(kind: Kind, entry: &Entry) -> Incident {
    Incident { to_ms: Some(entry.at_ms), ..lasting(kind, entry) }
}
