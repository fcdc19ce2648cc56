//! What the [`Edition`] of a world switches. In the current one, every world has a real server's rules and connections.

use crate::sim::World;
use crate::sim::spec::FirstVote;
use zebu_protocol::edition::Edition;
use zebu_protocol::id::ServerId;

impl World {
    /// The rules of this world.
    pub fn edition(&self) -> Edition {
        self.edition
    }

    /// From its next start on, this server is a real one of another release. For tests of mixed ensembles.
    #[doc(hidden)]
    pub fn install_edition(&mut self, server: ServerId, edition: Edition) {
        if let Some(index) = self.processes.index_of(server) {
            self.processes[index].edition = Some(edition);
        }
    }

    /// Whether the options `settles_early` and `first_vote` count. Sweeps also test what other drivers may choose.
    fn has_own_options(&self) -> bool {
        !self.edition.has_one_set_of_rules() || self.spec.sweep.is_some()
    }

    pub(super) fn settles_early(&self) -> bool {
        self.spec.settles_early || !self.has_own_options()
    }

    pub(super) fn first_vote(&self) -> FirstVote {
        match self.spec.first_vote {
            FirstVote::Old if !self.has_own_options() => FirstVote::Present,
            chosen => chosen,
        }
    }

    pub(super) fn has_lineages(&self) -> bool {
        let is_sweep = self.spec.sweep.as_ref().is_some_and(|sweep| !sweep.bare);
        self.edition.has_one_set_of_rules() || is_sweep || self.has_operator || self.deployed.is_some()
    }

    pub(super) fn stores_lineage_by_time(&self) -> bool {
        !self.has_own_options()
    }

    /// Earlier, only a deployment had it, after its first election.
    pub(super) fn has_election_upkeep(&self) -> bool {
        self.edition.simulates_connections() || self.measurements().is_some()
    }
}
