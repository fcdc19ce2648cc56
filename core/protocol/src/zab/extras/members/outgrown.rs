//! An only voter whose ensemble has grown without its knowledge.
//!
//! Suppose that one server grows to three, and then its machine is restored to the time before. It is a quorum of its
//! old list, so it elects itself, and never calls anybody. The other two are a quorum of theirs. It can only find out
//! when they reach it, and must take no more writes from then on.

use crate::id::ServerId;
use crate::protocol_event::StandDown;
use crate::zab::election::ReceivedNotification;
use crate::zab::{Peer, PeerState, Role, StepContext};

impl PeerState {
    fn is_only_voter(&self) -> bool {
        self.members.voters().into_iter().eq([self.config.id])
    }

    /// A server that has seen this disk beside other voters, although this one remembers none. That proof also works
    /// without reconfiguration, where lists have no versions.
    pub(in crate::zab) fn witness_of_growth(&self) -> Option<ServerId> {
        let own = &self.lineage.identity;
        if !self.is_only_voter() {
            return None;
        }
        self.peers.iter().find(|(_, info)| info.lineage.identity.has_outgrown(own)).map(|(server, _)| *server)
    }
}

impl Peer {
    /// The server whose longer list keeps this only voter from leading, since it can't take that list over.
    pub fn outgrown_by(&self) -> Option<ServerId> {
        self.state.witness_of_growth()
    }

    /// Stops leading alone if a notification shows that the ensemble has gone on with more voters. This also applies
    /// to a foreign sender: the first session of this server's time alone makes their histories differ.
    pub(in crate::zab) fn notice_growth(&mut self, received: &ReceivedNotification, cx: &mut StepContext<'_>) {
        if !matches!(self.role, Role::Leading(_)) || !self.state.is_only_voter() {
            return;
        }
        let (from, me) = (received.from, self.state.config.id);
        let Some(info) = self.state.peers.get(&from) else { return };
        let own = &self.state.lineage;

        // Another ensemble may list this address by mistake, and a former member that has gone on alone lists only itself.
        let newer = own
            .has_common_past(&info.lineage)
            .then(|| self.state.newer_config(from, &received.notification.config, cx.fx))
            .flatten()
            .filter(|newer| newer.member(me).is_some());
        if newer.is_none() && self.state.witness_of_growth().is_none() {
            return;
        }

        if let Some(newer) = newer {
            self.state.activate(newer, cx);
        }
        // No reconfiguration of this leader has named a successor.
        self.stand_down(StandDown::OtherLeader, cx);
    }
}
