//! Finds the reason why writes fail.

use crate::sim::World;
use crate::sim::view::Place;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::collections::BTreeSet;
use zebu_protocol::id::ServerId;
use zebu_protocol::wire::notification::ServerState;

/// A disk or link that takes this long explains a gap between writes.
const SLOW: Duration = Duration::from_millis(100);

/// Why writes fail at this moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// No server reaches a quorum. The best one reaches the voters `together`.
    NoQuorum { together: Vec<ServerId>, missing: Vec<ServerId> },
    /// The leader has stopped or lost its quorum. The others wait for `syncLimit` before they replace it.
    LeaderSilent { leader: ServerId },
    /// A quorum is possible, but it has not agreed on a leader.
    Election,
    /// The elected server still brings its followers up to date.
    Synchronization { leader: ServerId },
    /// Every quorum includes one of these servers, whose disks are slow.
    SlowDisks { servers: Vec<ServerId> },
    /// Every quorum includes one of these servers, whose links to the leader are slow.
    SlowLinks { leader: ServerId, servers: Vec<ServerId> },
    /// The ensemble can commit, but the clients look for a server or wait for one that doesn't answer.
    Clients,
}

impl World {
    /// Why writes fail, or `None` if they succeed.
    pub fn obstacle(&self) -> Option<Obstacle> {
        let Some(leader) = self.working_leader() else { return Some(self.why_no_leader()) };
        self.measurements()?.current_outage()?;

        let (members, reached) = (self.members(), self.reached_by(leader));
        let slow = |is_slow: &dyn Fn(ServerId) -> bool| -> Vec<ServerId> {
            reached.iter().copied().filter(|id| members.is_voter(*id) && is_slow(*id)).collect()
        };
        let are_needed =
            |slow: &[ServerId]| !members.has_quorum(&reached.iter().copied().filter(|id| !slow.contains(id)).collect());
        let disks = slow(&|id| self.index(id).is_some_and(|index| self.usual_sync(index) >= SLOW));
        let links = slow(&|id| id != leader && self.net.usual_round_trip(leader, id) >= SLOW * 2);

        Some(if are_needed(&links) && !are_needed(&disks) {
            Obstacle::SlowLinks { leader, servers: links }
        } else if are_needed(&[disks.clone(), links].concat()) {
            Obstacle::SlowDisks { servers: disks }
        } else {
            Obstacle::Clients
        })
    }

    /// The leader, if it runs and reaches a quorum.
    pub fn working_leader(&self) -> Option<ServerId> {
        self.leader().filter(|leader| self.members().has_quorum(&self.reached_by(*leader)))
    }

    fn why_no_leader(&self) -> Obstacle {
        let members = self.members();
        let could_lead = |id: ServerId| members.may_lead(id) && members.has_quorum(&self.reached_by(id));
        if !self.server_ids().any(could_lead) {
            let voters = members.voters();
            let groups = voters.iter().map(|id| self.reached_by(*id));
            let best = groups.max_by_key(|group| group.intersection(&voters).count()).unwrap_or_default();
            let (together, missing) = voters.iter().partition(|id| best.contains(*id));
            return Obstacle::NoQuorum { together, missing };
        }

        let candidates = || self.processes.iter().filter(|process| could_lead(process.id));
        let elected = candidates().find(|process| {
            process.server.as_ref().is_some_and(|server| server.peer().server_state() == ServerState::Leading)
        });
        let awaited = candidates().filter(|p| p.serves()).find_map(|p| p.server.as_ref()?.peer().leader());
        match (elected, awaited) {
            (Some(process), _) => Obstacle::Synchronization { leader: process.id },
            (None, Some(leader)) => Obstacle::LeaderSilent { leader },
            (None, None) => Obstacle::Election,
        }
    }

    /// The servers that can exchange messages with this one, including itself.
    fn reached_by(&self, server: ServerId) -> BTreeSet<ServerId> {
        let is_awake = |id| self.processes.iter().any(|p| p.id == id && p.is_running() && !p.paused);
        let passes = |from, to| !self.net.is_cut(Place::Server(from), Place::Server(to));
        let is_reached =
            |id: &ServerId| is_awake(server) && is_awake(*id) && passes(server, *id) && passes(*id, server);
        self.server_ids().filter(is_reached).collect()
    }

    fn usual_sync(&self, index: usize) -> Duration {
        let process = &self.processes[index];
        Duration::from_micros(process.sync_time.unwrap_or(self.spec.disk_sync).min_us) + process.disk.extra
    }
}
