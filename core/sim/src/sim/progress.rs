//! When an ensemble must have a leader, and how soon. This is judged from outside, by links and disks.

use crate::sim::World;
use crate::sim::spec::WorldSpec;
use core::time::Duration;
use zebu_protocol::collections::BTreeSet;
use zebu_protocol::config::Membership;
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_protocol::zab::{NoLeader, PeerState, Role};

/// However short the tick, a silent server counts as heard for two seconds. A cut can cost that twice: the server that
/// stops hearing has told another one that it backs it.
const SHORTEST_BOUND: Duration = Duration::from_secs(5);

impl WorldSpec {
    /// The time after the last cut or crash within which a [possible leader](World::possible_leader) must lead:
    /// `syncLimit` and two ticks, or five seconds if that is more.
    pub fn election_bound(&self) -> Duration {
        let tick = Duration::from_millis(self.tick_ms.into());
        (tick * (self.sync_limit + 2)).max(SHORTEST_BOUND)
    }
}

impl World {
    /// A server that reaches a quorum whose logs are not longer than its own. Servers that have lost data don't count.
    pub fn possible_leader(&self) -> Option<ServerId> {
        // Servers with another list may have committed by themselves, so the others have to wait for some of them.
        let mut peers = self.processes.iter().filter_map(|process| Some(process.server.as_ref()?.peer()));
        let has_one_list = peers.all(|peer| peer.servers_with_other_lists().next().is_none());

        self.server_ids().find(|id| has_one_list && self.could_lead(*id))
    }

    /// The leader, if a quorum is in sync with it and can reach it.
    pub fn committing_leader(&self) -> Option<ServerId> {
        let id = self.leader()?;
        let peer = self.processes.running_server(id)?.peer();
        let Role::Leading(leader) = peer.role() else { return None };

        let reached = self.reached_by(id);
        let in_sync = leader.synced_learners().chain([id]).filter(|server| reached.contains(server)).collect();
        peer.members().has_quorum(&in_sync).then_some(id)
    }

    /// What a running server would write into its log if it had no leader.
    pub fn why_leaderless(&self, server: ServerId) -> Option<NoLeader> {
        let process = &self.processes[self.processes.index_of(server)?];
        process.server.as_ref()?.peer().why_no_leader(process.clock.local(self.now))
    }

    /// The time that hung disks add to an election. A hung disk only shows once its server is elected and has to write.
    pub(super) fn hung_disk_time(&self) -> Duration {
        let sync_time = Duration::from_millis(self.spec.tick_ms.into()) * self.spec.sync_limit;
        let is_candidate =
            |id| self.processes.running_server(id).is_some_and(|server| server.peer().state().is_eligible());
        self.processes.iter().filter(|process| process.disk.hangs && is_candidate(process.id)).map(|_| sync_time).sum()
    }

    /// The members that all servers will have, once those with an older list have restarted.
    pub(super) fn final_members(&self) -> Membership {
        if self.spec.reconfig { self.members() } else { Membership { committed: self.spec.ensemble(), proposed: None } }
    }

    fn could_lead(&self, id: ServerId) -> bool {
        let Some(own) = self.processes.voting_state(id) else { return false };
        let could_follow = |server: &ServerId| {
            self.processes
                .voting_state(*server)
                .is_some_and(|other| other.members == own.members && log(other) <= log(own))
        };

        let followers: BTreeSet<_> = self.reached_by(id).into_iter().filter(could_follow).collect();
        own.is_eligible() && followers.contains(&id) && own.members.has_quorum(&followers)
    }
}

fn log(state: &PeerState) -> (Epoch, Zxid) {
    (state.current, state.history.last())
}
