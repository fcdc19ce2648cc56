//! Turns the entries of all servers into incidents. Several servers tell about the same event, and any of them may be
//! missing.

use super::leaders::{Leaders, leader_before};
use super::{AFTERMATH_MS, CAUSE_MS, MAX_SESSIONS, PAUSE_MS, TOGETHER_MS};
use super::{Cause, Entry, Event, Incident, Kind, Witness, Writes};
use crate::standing::Lack;
use std::collections::{BTreeMap, BTreeSet};
use zebu_protocol::id::{Epoch, ServerId, Zxid};

/// Sorts by time. Within one millisecond, the order is that of an election.
pub(super) fn sort(entries: &mut [Entry]) {
    entries.sort_by_key(|entry| (entry.at_ms, matches!(entry.event, Event::Serving { .. })));
}

/// The incidents of sorted entries, in no order.
pub(super) fn incidents(entries: &[Entry], witnesses: &[Witness]) -> Vec<Incident> {
    let (mut sweep, mut leaders) = (Sweep::default(), Leaders::default());
    for entry in entries {
        if leaders.take(entry) {
            sweep.forget_epochs();
        }
        sweep.take(entry);
    }
    sweep.finish(entries, witnesses)
}

/// Goes through the entries in order of time.
#[derive(Default)]
struct Sweep<'a> {
    epoch: Option<Epoch>,
    /// The leader of that epoch.
    leader: Option<ServerId>,
    version: Option<Zxid>,
    serving: BTreeSet<ServerId>,
    /// The epoch in which each server leads by its own word.
    leading: BTreeMap<ServerId, Epoch>,
    /// Why the other servers don't serve, if they have stopped in this epoch.
    stops: BTreeMap<ServerId, &'a Entry>,
    elections: Vec<Incident>,
    others: Vec<Incident>,
}

impl<'a> Sweep<'a> {
    fn take(&mut self, entry: &'a Entry) {
        let server = entry.server;
        let is_deposed = self.leading.get(&server).is_some_and(|epoch| Some(*epoch) < self.epoch);
        match &entry.event {
            // A leader that was replaced takes until `syncLimit` to notice. That is still a part of the election.
            Event::LearnerLost(_) | Event::LearnerJoined(_) if is_deposed => {}
            Event::StoppedServing { .. } if is_deposed => self.stops_serving(entry),
            Event::Started => {
                self.stops_serving(entry);
                self.others.push(moment(Kind::Started(server), entry));
            }
            Event::Serving { leader: Some((leader, epoch)) } => self.serves(entry, *leader, *epoch),
            Event::StoppedServing { .. } => {
                self.stops_serving(entry);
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
            Event::SteppedAside(resource) => {
                self.lose(server, entry);
                if let Some(absence) = self.absence(server) {
                    absence.cause = Some(Cause::SteppedAside(Lack { server, resource: *resource }));
                }
            }
            Event::Reconfigured { .. } | Event::WritesWaited | Event::Short(_) | Event::Refused(_) => {}
            // No journal has these.
            Event::Serving { leader: None }
            | Event::Unreachable { .. }
            | Event::ClientsKept(_)
            | Event::ClientsNotKept(..) => {}
        }
    }

    /// Whatever epoch comes next is news.
    fn forget_epochs(&mut self) {
        self.epoch = Some(Epoch(0));
        self.version = None;
        self.leading.clear();
    }

    fn stops_serving(&mut self, entry: &Entry) {
        self.serving.remove(&entry.server);
        self.leading.remove(&entry.server);
    }

    fn serves(&mut self, entry: &Entry, leader: ServerId, epoch: Epoch) {
        let kind = Kind::Election { leader, epoch };
        let is_own_word = leader == entry.server;
        // A follower that starts may find a leader that was elected long ago.
        let is_news = is_own_word || self.stops.contains_key(&entry.server);
        // A follower's clock may be behind that of its new leader.
        let is_untold = is_own_word && Some(epoch) == self.epoch && self.elections.iter().all(|told| told.kind != kind);
        if (Some(epoch) > self.epoch && is_news) || is_untold {
            self.elect(entry, kind.clone());
        }
        if Some(epoch) >= self.epoch {
            self.epoch = Some(epoch);
            self.leader = Some(leader);
        }

        if is_own_word {
            self.bound_outage(entry, &kind);
            self.leading.insert(entry.server, epoch);
        } else {
            self.leading.remove(&entry.server);
        }
        self.serving.insert(entry.server);
        self.stops.remove(&entry.server);
        self.regain(entry.server, entry);
        // The leader may have no journal in which it could say so itself.
        self.regain(leader, entry);
    }

    fn elect(&mut self, entry: &Entry, kind: Kind) {
        let election = match self.outage(kind.clone()) {
            Some(outage) => Incident { to_ms: Some(entry.at_ms), ..outage },
            None => Incident { writes: Writes::Unknown, ..moment(kind, entry) },
        };
        self.elections.push(election);
        self.stops.clear();
    }

    /// Only the new leader knows that no write succeeded until it served.
    fn bound_outage(&mut self, entry: &Entry, kind: &Kind) {
        let is_open = |election: &&mut Incident| election.kind == *kind && election.writes == Writes::FailedAtMost;
        let Some(election) = self.elections.last_mut().filter(is_open) else { return };

        let end = entry.at_ms.min(election.until_ms());
        election.least_ms = Some(end.saturating_sub(election.from_ms).max(0));
        election.writes = Writes::Failed;
    }

    /// The end of the epoch, by the stops that ended it. A follower may have dropped out long before.
    fn outage(&self, kind: Kind) -> Option<Incident> {
        let last = self.stops.values().map(|stop| stop.at_ms).max()?;
        let is_late = |stop: &&Entry| last.saturating_sub(stop.at_ms) <= TOGETHER_MS;

        // No write succeeds once the leader has given up, however late paused followers notice that.
        if let Some(own) = self.leader.and_then(|leader| self.stops.get(&leader))
            && !is_late(own)
        {
            return Some(Incident { writes: Writes::FailedAtMost, ..Incident::beginning_with(kind, own) });
        }

        let stops = self.stops.values().copied().filter(is_late);
        let first = stops.clone().min_by_key(|stop| stop.began_ms())?;

        // The leader may have committed as long as any follower heard it.
        let is_leaders = |stop: &&Entry| matches!(stop.event, Event::StoppedServing { leader: Some(leader), .. } if leader == stop.server);
        let own = stops.clone().filter(is_leaders).map(|stop| stop.began_ms()).min();
        let heard = stops.filter(|stop| !is_leaders(stop)).map(|stop| stop.began_ms()).max();

        let from_ms = own.into_iter().chain(heard).min()?;
        Some(Incident { from_ms, writes: Writes::FailedAtMost, ..Incident::beginning_with(kind, first) })
    }

    fn absence(&mut self, server: ServerId) -> Option<&mut Incident> {
        self.others.iter_mut().rfind(|incident| incident.kind == Kind::Lost(server)).filter(|lost| lost.to_ms.is_none())
    }

    fn lose(&mut self, server: ServerId, entry: &Entry) {
        if self.absence(server).is_none() {
            self.others.push(Incident::beginning_with(Kind::Lost(server), entry));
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

    /// Whether a server is known to have served after the last stop, and until now. The journal of one that was killed
    /// or paused just ends.
    fn is_anybody_serving(&self, witnesses: &[Witness]) -> bool {
        let last_stop_ms = self.stops.values().map(|stop| stop.at_ms).max().unwrap_or(0);
        let now_ms = witnesses.iter().map(|witness| witness.to_ms).max().unwrap_or(0);
        let known_ms = last_stop_ms.max(now_ms.saturating_sub(TOGETHER_MS));
        witnesses.iter().any(|witness| self.serving.contains(&witness.server) && witness.to_ms >= known_ms)
    }

    fn finish(mut self, entries: &[Entry], witnesses: &[Witness]) -> Vec<Incident> {
        if !self.is_anybody_serving(witnesses)
            && let Some(outage) = self.outage(Kind::NoLeader)
        {
            self.elections.push(Incident { stopped: self.stops.keys().copied().collect(), ..outage });
        }

        for election in &mut self.elections {
            // A leader that has handed over may stay aside for long.
            self.others.retain(|other| other.cause.is_some() || !is_part_of(other, election, entries));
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
    // Other servers may notice the same a little earlier or later.
    let time = election.from_ms.saturating_sub(TOGETHER_MS)..=end.saturating_add(if is_leaders_word {
        0
    } else {
        TOGETHER_MS
    });

    let old_leader = leader_before(entries, election.first.at_ms);
    // A follower that was paused learns late that the leader is gone, so the outage may seem to begin long after that.
    let is_leader_gone = old_leader == Some(server)
        && other.until_ms() >= election.from_ms
        && (election.first.at_ms.saturating_sub(CAUSE_MS)..=end).contains(&other.from_ms);
    if is_leader_gone || !time.contains(&other.from_ms) {
        return is_leader_gone;
    }

    let has_stopped = entries.iter().any(|entry| {
        entry.server == server && time.contains(&entry.at_ms) && matches!(entry.event, Event::StoppedServing { .. })
    });
    let is_dismissed = is_leaders_word && other.first.at_ms >= election.first.at_ms;
    old_leader == Some(server) || has_stopped || is_dismissed
}

fn may_have_caused(other: &Incident, election: &Incident) -> bool {
    let is_trouble = match other.kind {
        Kind::Lost(_) => other.to_ms.is_none_or(|to| to >= election.from_ms),
        Kind::Reconfiguration { .. } => end(other).saturating_add(TOGETHER_MS) >= election.from_ms,
        Kind::Election { .. }
        | Kind::NoLeader
        | Kind::Started(_)
        | Kind::Stall
        | Kind::Expiry
        | Kind::SlowSyncs { .. }
        | Kind::Short(_)
        | Kind::Refusal(_) => false,
    };
    is_trouble && (election.from_ms.saturating_sub(CAUSE_MS)..election.first.at_ms).contains(&other.first.at_ms)
}

fn end(incident: &Incident) -> i64 {
    incident.to_ms.unwrap_or(incident.from_ms)
}

fn moment(kind: Kind, entry: &Entry) -> Incident {
    Incident { to_ms: Some(entry.at_ms), ..Incident::beginning_with(kind, entry) }
}
