//! Turns the entries of all servers into incidents. Several servers tell about the same event, and any of them may be
//! missing.

use super::leaders::{Leaders, leader_before};
use super::{AFTERMATH_MS, CAUSE_MS, Cause, Entry, Event, Incident, Kind, MAX_SESSIONS, PAUSE_MS, TOGETHER_MS, Writes};
use crate::standing::Lack;
use std::collections::{BTreeMap, BTreeSet};
use zebu_protocol::id::{Epoch, ServerId, Zxid};

/// Sorts by time. Samples of one round have the same time, and their order is then that of an election.
pub(super) fn sort(entries: &mut [Entry]) {
    entries.sort_by_key(|entry| match entry.event {
        Event::Serving { leader } => (entry.at_ms, if leader.is_some() { 1 } else { 2 }),
        _ => (entry.at_ms, 0),
    });
}

/// The incidents of sorted entries, in no order.
pub(super) fn incidents(entries: &[Entry]) -> Vec<Incident> {
    let (mut sweep, mut leaders) = (Sweep::default(), Leaders::default());
    for entry in entries {
        if leaders.take(entry) {
            sweep.forget_epochs();
        }
        sweep.take(entry);
    }
    sweep.finish(entries)
}

/// Goes through the entries in order of time.
#[derive(Default)]
struct Sweep<'a> {
    epoch: Option<Epoch>,
    /// The leader of that epoch.
    leader: Option<ServerId>,
    version: Option<Zxid>,
    serving: BTreeSet<ServerId>,
    /// The epoch in which each server leads by its own word, and whether that is from its journal.
    leading: BTreeMap<ServerId, (Epoch, bool)>,
    /// Why the other servers don't serve, if they have stopped in this epoch.
    stops: BTreeMap<ServerId, &'a Entry>,
    elections: Vec<Incident>,
    others: Vec<Incident>,
}

impl<'a> Sweep<'a> {
    fn take(&mut self, entry: &'a Entry) {
        let server = entry.server;
        let is_deposed = self.leading.get(&server).is_some_and(|(epoch, _)| Some(*epoch) < self.epoch);
        match &entry.event {
            // A leader that was replaced takes until `syncLimit` to notice. That is still a part of the election.
            Event::LearnerLost(_) | Event::LearnerJoined(_) if is_deposed => {}
            Event::StoppedServing { .. } | Event::Unreachable { .. } if is_deposed => self.stops_serving(entry),
            Event::Started => {
                self.stops_serving(entry);
                self.others.push(moment(Kind::Started(server), entry));
            }
            Event::Serving { leader } => self.serves(entry, *leader),
            Event::StoppedServing { .. } | Event::Unreachable { .. } => {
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
        self.set_leading(entry, None);
    }

    /// A sample doesn't overrule a journal. A leader that was paused still takes itself for the leader when it goes on.
    fn set_leading(&mut self, entry: &Entry, epoch: Option<Epoch>) {
        if entry.is_sampled && self.leading.get(&entry.server).is_some_and(|(_, is_journals)| *is_journals) {
            return;
        }
        match epoch {
            Some(epoch) => self.leading.insert(entry.server, (epoch, !entry.is_sampled)),
            None => self.leading.remove(&entry.server),
        };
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
            if leader == entry.server {
                self.bound_outage(entry, &Kind::Election { leader, epoch });
            }
            if Some(epoch) >= self.epoch {
                self.epoch = Some(epoch);
                self.leader = Some(leader);
            }
        }

        self.set_leading(entry, leader.filter(|(leader, _)| *leader == entry.server).map(|(_, epoch)| epoch));
        self.serving.insert(entry.server);
        self.stops.remove(&entry.server);
        self.regain(entry.server, entry);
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

        let end = entry.since_ms.unwrap_or(entry.at_ms).min(election.until_ms());
        election.least_ms = Some(end.saturating_sub(election.from_ms).max(0));
        election.writes = if election.first.is_sampled { Writes::NoneCommitted } else { Writes::Failed };
    }

    /// The end of the epoch, by the stops that ended it. A follower may have dropped out long before.
    fn outage(&self, kind: Kind) -> Option<Incident> {
        let last = self.stops.values().map(|stop| stop.at_ms).max()?;
        let is_late = |stop: &&Entry| last.saturating_sub(stop.at_ms) <= TOGETHER_MS;

        // No write succeeds once the leader has given up, however late paused followers notice that.
        let of_leader = self.leader.and_then(|leader| self.stops.get(&leader));
        if let Some(own) = of_leader
            && matches!(own.event, Event::StoppedServing { .. })
            && !is_late(own)
        {
            return Some(Incident { writes: Writes::FailedAtMost, ..Incident::beginning_with(kind, own) });
        }

        let together = self.stops.values().copied().filter(is_late);
        let first = together.clone().min_by_key(|stop| (stop.is_sampled, stop.began_ms()))?;

        // The leader may have committed as long as any follower heard it.
        let stops = together.filter(|stop| stop.is_sampled == first.is_sampled);
        let is_leaders = |stop: &&Entry| matches!(stop.event, Event::StoppedServing { leader: Some(leader), .. } if leader == stop.server);
        let own = stops.clone().filter(is_leaders).map(|stop| stop.began_ms()).min();
        let heard = stops.filter(|stop| !is_leaders(stop)).map(|stop| stop.began_ms()).max();

        let mut from_ms = own.into_iter().chain(heard).min()?;

        // Samples can't tell waiting clients from idle ones. A leader that went away has worked until then.
        if let Some(Entry { event: Event::Unreachable { .. }, at_ms, .. }) = of_leader
            && first.is_sampled
        {
            from_ms = from_ms.max(first.at_ms.min(*at_ms));
        }
        Some(Incident { from_ms, writes: Writes::FailedAtMost, ..Incident::beginning_with(kind, first) })
    }

    fn absence(&mut self, server: ServerId) -> Option<&mut Incident> {
        self.others.iter_mut().rfind(|incident| incident.kind == Kind::Lost(server)).filter(|lost| lost.to_ms.is_none())
    }

    fn lose(&mut self, server: ServerId, entry: &Entry) {
        // A server that was paused answers again before it finds that it has lost its leader.
        let last = self.others.iter_mut().rfind(|incident| incident.kind == Kind::Lost(server));
        if let Some(pause) = last.filter(|last| matches!(last.first.event, Event::Unreachable { .. }))
            && matches!(entry.event, Event::StoppedServing { .. })
        {
            pause.to_ms.take_if(|to_ms| entry.at_ms.saturating_sub(*to_ms) <= TOGETHER_MS);
        }

        if self.absence(server).is_none() {
            // A server that stops answering has answered until then, however long its zxid has stood.
            let from_ms = if matches!(entry.event, Event::Unreachable { .. }) { entry.at_ms } else { entry.began_ms() };
            self.others.push(Incident { from_ms, ..Incident::beginning_with(Kind::Lost(server), entry) });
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

    /// A follower that was shut down, or that dropped out long before, says nothing about the others.
    fn has_seen_leader_go(&self) -> bool {
        let last = self.stops.values().map(|stop| stop.at_ms).max().unwrap_or(0);
        self.stops.values().any(|stop| match stop.event {
            Event::StoppedServing { why: Some(_), .. } => last.saturating_sub(stop.at_ms) <= CAUSE_MS,
            Event::StoppedServing { why: None, .. } => last.saturating_sub(stop.at_ms) <= TOGETHER_MS,
            _ => false,
        })
    }

    fn finish(mut self, entries: &[Entry]) -> Vec<Incident> {
        if let Some(outage) = self.outage(Kind::NoLeader).filter(|_| self.serving.is_empty()) {
            // Servers that merely can't be reached may be working well.
            let writes = if self.has_seen_leader_go() { Writes::FailedAtMost } else { Writes::Unknown };
            self.elections.push(Incident { writes, ..outage });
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
    // Other servers and samples may notice the same a little earlier or later.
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
    let is_all_silence = election.kind == Kind::NoLeader && election.writes == Writes::Unknown;
    old_leader == Some(server) || has_stopped || is_dismissed || is_all_silence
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
