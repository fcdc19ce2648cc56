//! Why a server has no leader, as far as the other voters have told it.

use crate::collections::BTreeSet;
use crate::id::ServerId;
use crate::time::Instant;
use crate::zab::Peer;
use alloc::vec::Vec;

/// What keeps a server from electing a leader.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum NoLeader {
    /// The voters that it reaches and that have their data are no quorum.
    #[non_exhaustive]
    TooFewVoters {
        /// Voters that it doesn't hear, or that don't hear it.
        silent: Vec<ServerId>,
        /// Voters that have lost data or have an empty disk. This server may be one of them.
        without_data: Vec<ServerId>,
        /// The longest log among this server and those that it reaches.
        longest_log: ServerId,
    },
    /// It reaches a quorum only with this server, which has a longer log and reaches none. A leader fetches no history.
    LongerLog(ServerId),
    /// It hears this candidate, but can't connect to its quorum port.
    QuorumPort(ServerId),
}

impl Peer {
    /// Why this server has found no leader. `None` if nothing that it has heard explains that.
    pub fn why_no_leader(&self, now: Instant) -> Option<NoLeader> {
        let (state, me) = (&self.state, self.state.config.id);
        let info = |voter: &ServerId| state.heard(*voter, now).filter(|info| info.hears_me());
        let (reached, silent): (Vec<_>, Vec<_>) =
            state.members.voters().into_iter().partition(|voter| *voter == me || info(voter).is_some());

        // Apache's server shows its epoch only while it votes for itself.
        let has_data = |voter: &ServerId| match info(voter) {
            Some(info) => info.lineage.current.is_some() || info.contact.is_none(),
            None => state.has_complete_history(),
        };
        let log = |voter: &ServerId| info(voter).map_or(state.history.last(), |info| info.lineage.last);
        let (usable, without_data): (BTreeSet<_>, BTreeSet<_>) = reached.iter().partition(|voter| has_data(voter));
        let longest_log = reached.iter().copied().max_by_key(log)?;
        if !state.members.has_quorum(&usable) {
            return Some(NoLeader::TooFewVoters {
                silent,
                without_data: without_data.into_iter().collect(),
                longest_log,
            });
        }

        if let Some(server) = usable.iter().find(|voter| self.unreachable.contains(**voter, now)) {
            return Some(NoLeader::QuorumPort(*server));
        }

        let followers = usable.into_iter().filter(|voter| log(voter) <= log(&me)).collect();
        let is_cut_off = info(&longest_log).is_some_and(|info| info.has_quorum() == Some(false));
        (is_cut_off && !state.members.has_quorum(&followers)).then_some(NoLeader::LongerLog(longest_log))
    }
}
