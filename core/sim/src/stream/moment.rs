//! Makes the moment that a simulation continues from what real servers have reported.

use super::mirror::{Mirror, MirroredServer};
use crate::sim::deployment::{Assumed, Location, RoundTrip};
use crate::sim::origin::{Assumption, Moment, MomentError, OriginError, ReportedRole};
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::id::ServerId;
use zebu_protocol::status::Status;
use zebu_stream::{Observation, Presence, Unread};

/// Learners send nothing to each other. After this time, their last losses no longer count.
const LOSSES_COUNT_FOR: Duration = Duration::from_secs(5);

/// The longest latency that a deployment may have.
const MAX_DURATION_US: u64 = 60_000_000;

type Pair = (ServerId, ServerId);

impl Mirror {
    /// This moment, for [`World::from_moment`](crate::sim::World::from_moment).
    ///
    /// # Errors
    /// No server has reported its members, or they are invalid.
    pub fn moment(&self) -> Result<Moment, MomentError> {
        let reported = self.servers.iter().filter_map(|server| Some((server, status(server)?)));
        let newest = reported.max_by_key(|(server, status)| {
            (status.current, server.is_running && status.serving, status.leader == Some(server.id), server.applied)
        });
        let nobody = || MomentError::Data(OriginError::NoVoter);
        let (newest, _) = newest.ok_or_else(nobody)?;
        let mut moment = Moment::new(self.origin_with(newest).ok_or_else(nobody)?, &self.extended_settings)?;

        self.check_quorum(&mut moment);
        self.add_reported_servers(&mut moment);
        self.add_unreported_servers(&mut moment, newest);
        self.add_cuts(&mut moment);
        self.add_silences(&mut moment);
        self.add_round_trips(&mut moment);
        self.add_sync_times(&mut moment);

        let leaders = moment.roles.iter().filter(|role| role.server == role.leader);
        moment.deployment.leader = leaders.max_by_key(|role| role.epoch).map(|role| role.server);

        moment.deployment.mark_as_real(Assumed::TICKS);
        let has_timeouts = self.extended_settings.timeouts.is_some();
        moment.assumptions.push(if has_timeouts { Assumption::ConnectTimeout } else { Assumption::OtherTimeouts });
        moment.assumptions.extend(self.members().any(|server| server.is_summarising).then_some(Assumption::OlderLogs));
        moment.assumptions.push(Assumption::Filter);
        Ok(moment)
    }

    fn members(&self) -> impl Iterator<Item = &MirroredServer> {
        self.servers.iter().filter(|server| self.settings.members.iter().any(|(id, _)| *id == server.id))
    }

    fn ids(&self, is_wanted: &dyn Fn(&MirroredServer) -> bool) -> Vec<ServerId> {
        self.members().filter(|server| is_wanted(server)).map(|server| server.id).collect()
    }

    /// Pairs of different members, in both orders.
    fn pairs(&self, is_wanted: &dyn Fn(ServerId, ServerId) -> bool) -> Vec<Pair> {
        let all = self.members().flat_map(|a| self.members().map(move |b| (a.id, b.id)));
        all.filter(|(a, b)| a != b && is_wanted(*a, *b)).collect()
    }

    /// Older versions report only the size of the smallest quorum.
    fn check_quorum(&self, moment: &mut Moment) {
        let voters = moment.deployment.servers.iter().filter(|server| !server.observer).count();
        for assumption in &mut moment.assumptions {
            if matches!(assumption, Assumption::Majority) && self.settings.quorum != voters / 2 + 1 {
                *assumption = Assumption::WrongQuorum;
            }
        }
    }

    fn role_of(&self, server: &MirroredServer) -> Option<ReportedRole> {
        let status = status(server).filter(|status| server.is_running && status.serving)?;
        let learners = self.ids(&|other| other.id != server.id && status.learners.contains(&other.id));
        Some(ReportedRole { server: server.id, leader: status.leader?, epoch: status.epoch, learners })
    }

    fn add_reported_servers(&self, moment: &mut Moment) {
        let runs = |server: &MirroredServer| server.is_running && server.summary.is_some();
        moment.roles.extend(self.members().filter_map(|server| self.role_of(server)));
        moment.paused = self.ids(&|server| runs(server) && server.is_paused);
        for server in &mut moment.origin.servers {
            server.is_down &= !moment.paused.contains(&server.id);
        }

        moment.assume(Assumption::Down, self.ids(&|server| !server.is_running && server.summary.is_some()));
        moment.assume(Assumption::Paused, moment.paused.clone());
        moment.assume(Assumption::Looking, self.ids(&|server| runs(server) && self.role_of(server).is_none()));
    }

    /// A server without a stream runs if the leader has it as a learner. If the leader has no stream, they all run.
    fn add_unreported_servers(&self, moment: &mut Moment, newest: &MirroredServer) {
        let mut missing = self.ids(&|server| server.summary.is_none());
        let may_serve = |server: &MirroredServer| {
            let is_out =
                matches!(server.observation, Some(Observation::NoQuorum | Observation::Unread(Unread::NoAnswer)));
            server.summary.is_none() && !is_out && self.presence(server.id) != Presence::Down
        };
        if let Some(ReportedRole { leader, epoch, mut learners, .. }) = self.role_of(newest) {
            if missing.contains(&leader) {
                let follows = |server: &MirroredServer| self.role_of(server).is_some_and(|role| role.leader == leader);
                learners = self.ids(&|server| server.id != leader && (may_serve(server) || follows(server)));
            }

            let running = self.ids(&|s| s.summary.is_none() && (s.id == leader || learners.contains(&s.id)));
            for server in moment.origin.servers.iter_mut().filter(|server| running.contains(&server.id)) {
                server.is_down = false;
                let learners = if server.id == leader { learners.clone() } else { Vec::new() };
                moment.roles.push(ReportedRole { server: server.id, leader, epoch, learners });
            }
            missing.retain(|id| !running.contains(id));
            moment.assume(Assumption::Copied, running);
        }
        moment.assume(Assumption::Missing, missing);
    }

    /// Only the demo reports its cuts. Others show in messages that don't arrive.
    fn add_cuts(&self, moment: &mut Moment) {
        let serves = |id| moment.roles.iter().any(|role| role.server == id);
        let lost_since = |from, to| {
            let (first, last) = self.links.losses(from, to)?;
            (self.now < last + LOSSES_COUNT_FOR || !serves(from) || !serves(to)).then_some(first)
        };
        // A direction that isn't used is taken to be like the other one.
        let seems_cut = |from, to| {
            lost_since(from, to).is_some()
                || lost_since(to, from).is_some_and(|first| self.links.arrived(from, to) < Some(first))
        };

        let is_reported = |from, to| self.cut.contains(&(from, to));
        let inferred = self.pairs(&|from, to| !is_reported(from, to) && !is_reported(to, from) && seems_cut(from, to));
        moment.cut = self.pairs(&|from, to| is_reported(from, to) || inferred.contains(&(from, to)));
        moment.assume(Assumption::Cut, inferred);
    }

    fn add_silences(&self, moment: &mut Moment) {
        let timeout = Duration::from_millis(u64::from(self.settings.tick_ms) * u64::from(self.settings.sync_limit));
        for role in &moment.roles {
            // Above the rate limit, pings aren't reported.
            let reports_pings = self.server(role.server).is_some_and(|server| !server.is_summarising);
            for peer in role.learners.iter().chain([&role.leader]).filter(|_| reports_pings) {
                if let Some(at) =
                    self.links.arrived(*peer, role.server).filter(|_| moment.is_blocked(*peer, role.server))
                {
                    moment.silences.insert((*peer, role.server), self.now.since(at).min(timeout));
                }
            }
        }
    }

    fn add_round_trips(&self, moment: &mut Moment) {
        let measured = |a, b| self.links.round_trip_us(a, b).map(latency);
        let nearest = |a| self.members().filter_map(|b| measured(a, b.id)).min();
        let Some(shortest) = self.members().filter_map(|server| nearest(server.id)).min() else {
            // A commit takes about a round trip and a sync.
            let rest = self.leader().and_then(|(leader, _)| leader.traffic.commit_us?.checked_sub(leader.sync_us?));
            let usual = &mut moment.deployment.local_round_trip_us;
            *usual = rest.map_or(0, latency).max(*usual);
            return moment.assumptions.push(Assumption::AllRoundTrips);
        };

        moment.deployment.local_round_trip_us = shortest;
        for (a, b) in self.pairs(&|a, b| a < b) {
            let us = measured(a, b).or(nearest(a).max(nearest(b))).unwrap_or(shortest);
            moment.deployment.round_trips.push(RoundTrip { between: [a, b].map(Location::Server), us });
        }
        let unmeasured = self.pairs(&|a, b| a < b && measured(a, b).is_none());
        if unmeasured.is_empty() {
            moment.deployment.mark_as_real(&[Assumed::RoundTrips]);
        }
        moment.assume(Assumption::RoundTrips, unmeasured);
    }

    fn add_sync_times(&self, moment: &mut Moment) {
        let deployment = &mut moment.deployment;
        for server in &mut deployment.servers {
            server.sync_us = self.server(server.id).and_then(|server| server.sync_us).map(latency);
        }

        let fastest = deployment.servers.iter().filter_map(|server| server.sync_us).min();
        deployment.sync_us = fastest.unwrap_or(deployment.sync_us);
        let unmeasured = self.ids(&|server| server.sync_us.is_none());
        if unmeasured.is_empty() {
            deployment.mark_as_real(&[Assumed::Sync]);
        }
        moment.assume(Assumption::SyncTimes, unmeasured);
    }
}

fn status(server: &MirroredServer) -> Option<&Status> {
    server.summary.as_ref().map(|(_, summary)| &summary.status)
}

fn latency(us: u64) -> u32 {
    us.clamp(1, MAX_DURATION_US) as u32
}
