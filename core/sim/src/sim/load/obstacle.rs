//! Finds the reason why writes fail.

use crate::sim::World;
use crate::sim::view::Place;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::collections::BTreeSet;
use zebu_protocol::disk_integrity::DiskIntegrity;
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
    /// Enough voters run, but these have lost data, and the others are no quorum.
    LostData { servers: Vec<ServerId> },
    /// The elected server still brings its followers up to date.
    Synchronization { leader: ServerId },
    /// Every quorum includes one of these servers, whose disks are slow.
    SlowDisks { servers: Vec<ServerId> },
    /// Every quorum includes one of these servers, whose links to the leader are slow.
    SlowLinks { leader: ServerId, servers: Vec<ServerId> },
    /// These voters have not acknowledged the oldest open proposal, for another reason than slowness.
    Acknowledgements { leader: ServerId, servers: Vec<ServerId> },
    /// The ensemble can commit, but the clients look for a server or wait for one that doesn't answer.
    Clients,
}

impl Obstacle {
    /// The servers that the writes wait for.
    pub fn causes(&self) -> &[ServerId] {
        match self {
            Self::NoQuorum { missing: servers, .. }
            | Self::LostData { servers }
            | Self::SlowDisks { servers }
            | Self::SlowLinks { servers, .. }
            | Self::Acknowledgements { servers, .. } => servers,
            Self::LeaderSilent { leader } | Self::Synchronization { leader } => core::slice::from_ref(leader),
            Self::Election | Self::Clients => &[],
        }
    }
}

impl World {
    /// Why writes fail, or `None` if they succeed.
    pub fn obstacle(&self) -> Option<Obstacle> {
        let Some(leader) = self.working_leader() else { return Some(self.why_no_leader()) };
        self.measurements()?.current_outage()?;

        let outstanding = self.processes[self.processes.index_of(leader)?].server.as_ref()?.status().outstanding;
        let has_clients = self.site_clients().iter().any(|site| !site.connected.is_empty());
        let slowness = self.slowness(leader).filter(|_| has_clients || !outstanding.is_empty());
        let unanswered = outstanding.first().map(|(_, by)| Obstacle::Acknowledgements {
            leader,
            servers: self.counting_voters().into_iter().filter(|id| !by.contains(id)).collect(),
        });
        Some(slowness.or(unanswered).unwrap_or(Obstacle::Clients))
    }

    /// The slow disks or links, if the leader has no quorum without them.
    fn slowness(&self, leader: ServerId) -> Option<Obstacle> {
        let (members, reached) = (self.members(), self.reached_by(leader));
        let slow = |is_slow: &dyn Fn(ServerId) -> bool| -> Vec<ServerId> {
            reached.iter().copied().filter(|id| members.may_lead(*id) && is_slow(*id)).collect()
        };
        let are_needed =
            |slow: &[ServerId]| !members.has_quorum(&reached.iter().copied().filter(|id| !slow.contains(id)).collect());
        let disks = slow(&|id| self.processes.index_of(id).is_some_and(|index| self.usual_sync(index) >= SLOW));
        let links = slow(&|id| id != leader && self.net.usual_round_trip(leader, id) >= SLOW * 2);

        if are_needed(&links) && !are_needed(&disks) {
            return Some(Obstacle::SlowLinks { leader, servers: links });
        }
        are_needed(&[disks.clone(), links].concat()).then_some(Obstacle::SlowDisks { servers: disks })
    }

    /// A voter of weight 0 is never missed.
    fn counting_voters(&self) -> BTreeSet<ServerId> {
        let members = self.members();
        members.voters().into_iter().filter(|id| members.may_lead(*id)).collect()
    }

    /// The leader, if it runs and reaches a quorum.
    pub fn working_leader(&self) -> Option<ServerId> {
        self.leader().filter(|leader| self.members().has_quorum(&self.reached_by(*leader)))
    }

    fn why_no_leader(&self) -> Obstacle {
        let members = self.members();
        let could_lead = |id: ServerId| members.may_lead(id) && members.has_quorum(&self.reached_by(id));
        if !self.server_ids().any(could_lead) {
            let voters = self.counting_voters();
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
            (None, None) => self.why_no_winner(),
        }
    }

    fn why_no_winner(&self) -> Obstacle {
        let is_incomplete = |id: &ServerId| {
            let server = self.processes.index_of(*id).and_then(|index| self.processes[index].server.as_ref());
            server.is_some_and(|server| server.peer().state().integrity != DiskIntegrity::Intact)
        };
        let servers: Vec<ServerId> = self.counting_voters().into_iter().filter(is_incomplete).collect();

        let members = self.members();
        let can_win =
            |id| members.has_quorum(&self.reached_by(id).into_iter().filter(|id| !servers.contains(id)).collect());
        if self.server_ids().any(can_win) { Obstacle::Election } else { Obstacle::LostData { servers } }
    }

    /// The servers that can exchange messages with this one, including itself.
    pub(in crate::sim) fn reached_by(&self, server: ServerId) -> BTreeSet<ServerId> {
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::command::{Command, DiskDamage};
    use crate::sim::deployment::Preset;

    /// Three servers, of which 3 leads.
    fn started() -> World {
        let deployment = Preset::OneSite.deployment();
        let mut world = World::deployed(&deployment, deployment.world_spec(1)).unwrap();
        after(&mut world, &[]);
        world
    }

    fn after(world: &mut World, commands: &[Command]) -> Option<Obstacle> {
        commands.iter().for_each(|command| world.command(command).unwrap());
        world.run_until(world.now() + Duration::from_secs(2));
        world.obstacle()
    }

    #[test]
    fn a_voter_that_lost_its_data_is_named() {
        let (mut world, server) = (started(), ServerId(1));
        after(&mut world, &[Command::Kill { server }, Command::Kill { server: ServerId(3) }]);
        let wiped = [Command::Damage { server, what: DiskDamage::Everything }, Command::Restart { server }];
        assert_eq!(after(&mut world, &wiped), Some(Obstacle::LostData { servers: Vec::from([server]) }));
    }

    #[test]
    fn a_sync_that_outlasts_its_fault_is_not_blamed_on_the_clients() {
        let (mut world, servers) = (started(), [1, 2].map(ServerId));
        after(&mut world, &servers.map(|server| Command::DiskDelay { server, millis: 6000 }));
        let obstacle = after(&mut world, &servers.map(|server| Command::DiskDelay { server, millis: 0 }));
        assert_eq!(obstacle, Some(Obstacle::Acknowledgements { leader: ServerId(3), servers: servers.into() }));
    }
}
