//! Judges whether a member takes part in its ensemble. That it doesn't answer here proves little, since a firewall may
//! close its client port. So the word of the leader counts first, and then that of the other servers.

use super::placement::Placement;
use super::search::Findings;
use super::visit::Visit;
use crate::client::server_status::{Role, StatusError};
use std::collections::BTreeSet;
use zebu_client::client::ConnectError;
use zebu_live::comparison::Names;
use zebu_live::health::Presence;
use zebu_live::view::{Leadership, View};
use zebu_protocol::config::{Ensemble, MemberKind};
use zebu_protocol::id::{Epoch, ServerId};

/// The servers that have answered.
pub struct Witnesses<'a> {
    findings: &'a Findings,
    placement: &'a Placement<'a>,
    /// The leader of the newest epoch, if it has answered.
    leading: Option<&'a Visit>,
}

impl<'a> Witnesses<'a> {
    pub fn of(findings: &'a Findings, placement: &'a Placement<'a>) -> Witnesses<'a> {
        let leaders = findings.visits().filter(|visit| visit.role() == Some(Role::Leader));
        let leading = leaders.max_by_key(|visit| visit.status.as_ref().ok().map(|status| status.zxid));
        Witnesses { findings, placement, leading }
    }

    fn views(&self) -> impl Iterator<Item = &'a View> + use<'a> {
        self.findings.visits().filter_map(|visit| visit.view.as_ref())
    }

    fn members(&self) -> impl Iterator<Item = (ServerId, MemberKind)> + use<'a> {
        self.findings.ensemble().into_iter().flat_map(Ensemble::members).map(|(id, member)| (id, member.kind))
    }

    fn serves(&self, id: ServerId) -> bool {
        self.placement.visit_of(id).is_some_and(Visit::serves)
    }

    pub fn leader(&self) -> Option<ServerId> {
        if let Some(visit) = self.leading {
            return self.placement.id_of(visit);
        }
        match self.views().filter_map(|view| view.leadership).max_by_key(|leadership| leadership.epoch) {
            Some(Leadership { leader, .. }) if self.is_stalled(leader) || self.missed_by(leader).is_some() => None,
            Some(Leadership { leader, .. }) => Some(leader),
            None => self.leader_without_clients(),
        }
    }

    /// Whether a member accepts connections but doesn't answer. A firewall doesn't do that, but a frozen server does.
    fn is_stalled(&self, id: ServerId) -> bool {
        self.placement.visit_of(id).is_some_and(|visit| visit.status == Err(StatusError::Stalled))
    }

    /// The same at a port that is only a guess.
    fn may_be_stalled(&self, id: ServerId) -> bool {
        self.placement.visit_of(id).is_none()
            && self.findings.vain_visit(id).is_some_and(|visit| visit.status == Err(StatusError::Stalled))
    }

    /// The leader or a learner of this member, if that has not heard from it lately.
    fn missed_by(&self, id: ServerId) -> Option<ServerId> {
        self.views().find(|view| view.silent.contains(&id)).map(|view| view.server)
    }

    fn is_missed_by_leader(&self, id: ServerId) -> bool {
        self.leading.and_then(|visit| visit.view.as_ref()).is_some_and(|view| view.silent.contains(&id))
    }

    /// Apache's leader with `leaderServes=no` answers as if it had no leader. It is the one voter that doesn't follow.
    fn leader_without_clients(&self) -> Option<ServerId> {
        let voters: Vec<_> = self.findings.ensemble()?.voters().collect();
        let [id] = voters.iter().copied().filter(|id| !self.serves(*id)).collect::<Vec<_>>()[..] else { return None };

        let visit = self.placement.visit_of(id)?;
        if voters.len() > 1 && matches!(visit.status, Err(StatusError::NotServing(_))) && visit.view.is_none() {
            Some(id)
        } else {
            None
        }
    }

    /// The epoch in which a server serves, by its own view or because the leader has it in sync.
    pub fn epoch_of(&self, visit: Option<&Visit>, id: Option<ServerId>) -> Option<Epoch> {
        if let Some(view) = &visit?.view {
            return Some(view.leadership?.epoch);
        }

        let leader = self.leading?.status.as_ref().ok()?;
        let is_in_sync = match id {
            Some(id) => self.is_with_leader(id) == Some(true),
            None => visit?.role() == Some(Role::Follower) && self.voters_out_of_sync() == Some(0),
        };
        if is_in_sync { Some(leader.zxid.epoch()) } else { None }
    }

    pub fn voters_out_of_sync(&self) -> Option<u64> {
        // `mntr` counts a silent server until `syncLimit`.
        let is_silent = |id| self.is_stalled(id) || self.may_be_stalled(id) || self.is_missed_by_leader(id);
        if self.members().any(|(id, _)| is_silent(id)) {
            return None;
        }

        let counters = self.leading?.counters;
        Some(counters.voters?.saturating_sub(counters.synced_followers?).saturating_sub(1))
    }

    pub fn names(&self) -> Names {
        // A server without a leader may have old data, or none.
        let serving = self.views().filter(|view| view.leadership.is_some());
        match serving.filter_map(|view| view.has_ascii_names).min() {
            Some(true) => Names::Ascii,
            Some(false) => Names::NotAscii,
            None => Names::Unknown,
        }
    }

    pub fn presence(&self, id: ServerId) -> Presence {
        let presence = self.first_impression(id);
        // A server that serves has a quorum. If too many seem to be gone for that, they only can't be reached from here.
        if matches!(presence, Presence::Down | Presence::UnreachedBy(_)) && self.seems_to_serve_without_quorum() {
            return Presence::Unknown;
        }
        presence
    }

    fn seems_to_serve_without_quorum(&self) -> bool {
        let ids = self.members().map(|(id, _)| id);
        let possible: BTreeSet<_> = ids.filter(|id| !self.first_impression(*id).is_missing()).collect();
        let has_quorum = self.findings.ensemble().is_some_and(|ensemble| ensemble.has_quorum(&possible));
        !has_quorum && possible.iter().any(|id| self.serves(*id))
    }

    fn first_impression(&self, id: ServerId) -> Presence {
        let visit = self.placement.visit_of(id);
        let is_leader = self.leader() == Some(id);
        match visit.map(|visit| (&visit.status, visit.view.is_some())) {
            Some((Ok(_), _)) if self.is_missed_by_leader(id) => Presence::Idle,
            Some((Ok(status), _)) if status.role != Role::ReadOnly => Presence::Serves,
            // See `leader_without_clients`.
            Some((Err(StatusError::NotServing(_)), false)) if is_leader => Presence::InSync,
            Some((Ok(_) | Err(StatusError::NotServing(_) | StatusError::SteppedAside(_)), _)) => Presence::Idle,
            Some((Err(_), _)) | None if is_leader => Presence::InSync,
            Some((Err(_), _)) | None => self.by_others(id, visit),
        }
    }

    /// The presence of a member that has not told its status.
    fn by_others(&self, id: ServerId, visit: Option<&Visit>) -> Presence {
        let is_with_leader = self.is_with_leader(id);
        if is_with_leader == Some(false) {
            return Presence::NotWithLeader;
        }
        if let Some(other) = self.missed_by(id) {
            return Presence::UnreachedBy(other);
        }
        // The others may not have noticed yet.
        if self.is_stalled(id) {
            return if self.findings.is_hasty { Presence::Unknown } else { Presence::Down };
        }
        if is_with_leader == Some(true) {
            return Presence::InSync;
        }

        // At a guess, another ensemble may only share the host.
        let has_known_port = self.findings.candidates(id).iter().any(|candidate| !candidate.is_guess);
        if visit.is_none() && has_known_port && self.findings.is_displaced(id) {
            return Presence::Down;
        }

        let connected: Vec<_> = self.views().filter(|view| view.connected.contains(&id)).collect();
        if let Some(view) = connected.iter().find(|view| view.leadership.is_some()) {
            return Presence::ConnectedTo(view.server);
        }
        if !connected.is_empty() {
            return Presence::Unknown;
        }

        // Only voters connect to each other when they return, so other failures may be old.
        let is_voter = |id| self.findings.ensemble().is_some_and(|ensemble| ensemble.is_voter(id));
        if is_voter(id)
            && let Some(view) = self.views().find(|view| is_voter(view.server) && view.unreached.contains(&id))
        {
            return Presence::UnreachedBy(view.server);
        }

        match visit.map(|visit| &visit.status) {
            Some(Err(StatusError::Connect(ConnectError::Refused))) => Presence::Down,
            Some(_) | None => Presence::Unknown,
        }
    }

    /// Whether the leader has a member in sync. `None` if it doesn't tell.
    fn is_with_leader(&self, id: ServerId) -> Option<bool> {
        let leading = self.leading?;
        if let Some(learners) = leading.view.as_ref().and_then(|view| view.learners.as_ref()) {
            return Some(learners.contains(&id));
        }

        // `mntr` counts a frozen server until `syncLimit`.
        if self.may_be_stalled(id) {
            return None;
        }

        // `mntr` only has numbers. They decide if all are in sync, or none besides those that are seen to serve.
        let kind = self.findings.ensemble()?.member(id)?.kind;
        let synced = match kind {
            MemberKind::Participant => leading.counters.synced_followers?,
            MemberKind::Observer => leading.counters.synced_observers?,
        };
        let leader = self.leader()?;
        let alike = self.members().filter(|(other, other_kind)| *other != leader && *other_kind == kind);
        let (serving, silent): (Vec<_>, Vec<_>) = alike.partition(|(other, _)| self.serves(*other));

        if synced >= (serving.len() + silent.len()) as u64 {
            Some(true)
        } else if synced <= serving.len() as u64 && !self.serves(id) {
            Some(false)
        } else {
            None
        }
    }
}
