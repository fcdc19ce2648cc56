//! Sums up the evidence: whether writes succeed, the state of each server, and which one is at fault.
//!
//! A stop needs proof that the others work. The summary doesn't: like `zebu status`, it counts each server that is present
//! unless it shows a fault.

use super::evidence::Doubt;
use super::{Concern, Evidence, Examined, Health, Presence, ServerConcern, ServerHealth, State, Unplaced, WriteState};
use zebu_protocol::id::ServerId;

impl Evidence {
    /// The state of the ensemble and of each server.
    pub fn health(&self) -> Health {
        let present = self.by_presence();
        let writes = present.on_open_connections().writes();

        let mut servers = Vec::new();
        let mut causes = Vec::new();
        for (id, examined) in &self.servers {
            let fault = present.own_fault(*id, writes);
            let verdict = self.can_stop(*id);
            servers.push(ServerHealth {
                server: *id,
                host: None,
                state: present.state(*id),
                is_at_fault: fault.is_some(),
                concerns: present.shown_concerns(*id, examined, fault.as_ref()),
                sync_us: examined.sync_us,
                short_of: examined.short_of,
                caveats: self.caveats(&verdict),
                verdict,
            });
            causes.extend(fault.map(|concern| ServerConcern { server: *id, concern }));
        }
        if causes.is_empty() {
            causes = lesser_causes(&servers);
        }

        let (spare, spare_at_most) = (present.spare(Doubt::Against), present.spare(Doubt::InFavour));
        Health { writes, spare, spare_at_most, servers, causes, unplaced: Vec::new() }
    }

    /// The same evidence, in which the word of the others stands for what could not be checked.
    fn by_presence(&self) -> Evidence {
        let mut evidence = self.clone();
        for (id, server) in &mut evidence.servers {
            if let Some(presence) = self.presences.get(id) {
                server.heed(*presence);
            }
        }

        // A link counts unless a server has tried it in vain.
        let serving: Vec<ServerId> = evidence.serving_voters().collect();
        for (id, server) in evidence.servers.iter_mut().filter(|(id, _)| serving.contains(id)) {
            for other in serving.iter().filter(|other| *other != id) {
                server.reaches.entry(*other).or_insert(true);
            }
        }
        evidence
    }

    /// The same evidence, in which only the next election needs new connections. A firewall rule often leaves the open
    /// ones alone. If one of those fails, its follower has a concern.
    fn on_open_connections(&self) -> Evidence {
        let mut evidence = self.clone();
        let serving: Vec<ServerId> = self.serving_voters().collect();
        for (id, server) in evidence.servers.iter_mut().filter(|(id, _)| serving.contains(id)) {
            server.reaches.extend(serving.iter().filter(|other| *other != id).map(|other| (*other, true)));
        }
        evidence
    }

    fn serving_voters(&self) -> impl Iterator<Item = ServerId> {
        self.voters().into_iter().filter(|id| self.servers.get(id).is_some_and(Examined::serves))
    }

    fn state(&self, id: ServerId) -> State {
        for concern in self.servers.get(&id).map_or(&[Concern::NotFound][..], |server| &server.concerns) {
            if let Some(state) = State::of(concern) {
                return state;
            }
        }

        if self.leader() == Some(id) {
            State::Leader
        } else if self.voters().contains(&id) {
            State::Follower
        } else {
            State::Observer
        }
    }

    /// The fault of a server that is no consequence of another server's.
    fn own_fault(&self, id: ServerId, writes: WriteState) -> Option<Concern> {
        let concerns = &self.servers.get(&id)?.concerns;
        if let Some(fault) = concerns.iter().find(|concern| is_own(concern)) {
            return Some(fault.clone());
        }

        let others_work = matches!(writes, WriteState::Succeed | WriteState::Ready | WriteState::NoRoom(_));
        if self.is_cut_off(id) {
            let takes_part = others_work && !concerns.iter().any(Concern::is_fault);
            return Some(if takes_part { Concern::NoNewConnections } else { Concern::CutOff });
        }

        // Without a working leader, every server has these.
        if !others_work || self.leader() == Some(id) {
            return None;
        }
        if let Some(link) = self.lost_leader_link(id) {
            return Some(link);
        }
        self.all_concerns(id).into_iter().find(|concern| match concern {
            // If nobody reaches the leader, the fault is the leader's.
            Concern::CannotReach(other) | Concern::HandshakeFails(other) => {
                self.leader() == Some(*other) && !self.is_cut_off(*other)
            }
            other => matches!(other, Concern::NoLeader | Concern::Behind | Concern::LeaderSilent),
        })
    }

    /// A server without a leader is not examined, but the leader has tried to reach it.
    fn lost_leader_link(&self, id: ServerId) -> Option<Concern> {
        let leader_id = self.leader()?;
        let leader = self.servers.get(&leader_id)?;
        if self.state(id) != State::NoLeader || leader.reaches.get(&id) != Some(&false) {
            return None;
        }

        let is_handshake = leader.refused.as_ref().is_some_and(|ids| ids.contains(&id));
        Some(if is_handshake { Concern::HandshakeFails(leader_id) } else { Concern::CannotReach(leader_id) })
    }

    /// Whether a server has lost all other voters, and these still reach each other.
    fn is_cut_off(&self, id: ServerId) -> bool {
        let others: Vec<ServerId> = self.serving_voters().filter(|other| *other != id).collect();
        let has_lost_all = others.iter().all(|other| self.link(id, *other) == Some(false));
        let are_linked = others.iter().any(|a| others.iter().any(|b| self.link(*a, *b) == Some(true)));

        // A failed handshake leaves the open connections alone.
        let is_handshake = self.servers.iter().any(|(from, server)| {
            let refused = server.refused.as_deref().unwrap_or_default();
            refused.contains(&id) || (*from == id && !refused.is_empty())
        });
        let runs = matches!(self.state(id), State::Leader | State::Follower | State::NoLeader);
        runs && has_lost_all && are_linked && !is_handshake
    }

    /// What is wrong with a server, and then what could not be checked.
    fn shown_concerns(&self, id: ServerId, examined: &Examined, fault: Option<&Concern>) -> Vec<Concern> {
        let mut concerns = self.all_concerns(id);
        if matches!(fault, Some(Concern::CutOff | Concern::NoNewConnections)) {
            concerns.retain(|concern| !matches!(concern, Concern::CannotReach(_)));
        }
        if let Some(fault) = fault
            && !concerns.contains(fault)
        {
            concerns.insert(0, fault.clone());
        }

        if self.servers.get(&id).is_some_and(Examined::serves) {
            let unchecked = examined.concerns.iter().filter(|concern| !concern.is_fault());
            let new: Vec<Concern> = unchecked.filter(|concern| !concerns.contains(concern)).cloned().collect();
            concerns.extend(new);
        }
        concerns
    }
}

impl Examined {
    fn heed(&mut self, presence: Presence) {
        let is_unasked = |concern: &Concern| matches!(concern, Concern::NoAnswer | Concern::NotFound);
        match presence {
            // If it has not answered the examination, it may have failed since.
            Presence::Serves => self.concerns.retain(|concern| concern.is_fault() || is_unasked(concern)),
            Presence::InSync => self.concerns.retain(Concern::is_fault),
            Presence::ConnectedTo(_) | Presence::Unknown => {}
            // It answers, but its leader doesn't hear from it.
            Presence::Idle if !self.concerns.iter().any(Concern::is_fault) => self.concerns.push(Concern::Behind),
            Presence::Idle => {}
            Presence::NotWithLeader | Presence::UnreachedBy(_) | Presence::Down => {
                if !self.concerns.iter().any(Concern::is_fault) {
                    self.concerns = vec![Concern::Missing];
                }
            }
        }
    }
}

/// Whether no other server can cause this.
fn is_own(concern: &Concern) -> bool {
    matches!(
        concern,
        Concern::Down
            | Concern::Missing
            | Concern::DiskWaits(_)
            | Concern::DiskFull
            | Concern::DiskFails
            | Concern::LacksFiles
            | Concern::SteppedAside(_)
    )
}

/// What explains the state if no server is at fault: servers that can't be asked, or else a link or a list.
fn lesser_causes(servers: &[ServerHealth]) -> Vec<ServerConcern> {
    let mut causes = Vec::new();
    for server in servers.iter().filter(|server| server.state == State::Unknown) {
        let concern = match server.concerns.first() {
            Some(refusal @ Concern::ProbablyDown(_)) => refusal.clone(),
            Some(_) | None => Concern::NoAnswer,
        };
        causes.push(ServerConcern { server: server.server, concern });
    }
    if !causes.is_empty() {
        return causes;
    }

    for server in servers {
        let is_shared = |concern: &&Concern| {
            matches!(concern, Concern::CannotReach(_) | Concern::HandshakeFails(_) | Concern::OtherVoters(_))
        };
        if let Some(concern) = server.concerns.iter().find(is_shared) {
            return vec![ServerConcern { server: server.server, concern: concern.clone() }];
        }
    }
    causes
}

impl Health {
    /// The health of servers of which none tells the members.
    pub fn without_members(unplaced: Vec<Unplaced>) -> Health {
        let has_state = |wanted: &[State]| unplaced.iter().any(|server| wanted.contains(&server.state));
        let writes = if has_state(&[State::Leader, State::Follower, State::Observer]) {
            // A server only serves while its leader has a quorum.
            WriteState::Ready
        } else if !has_state(&[State::Unknown]) && unplaced.len() > 1 {
            WriteState::Fail
        } else if has_state(&[State::NoLeader]) {
            WriteState::NoQuorumSeen
        } else {
            WriteState::Unknown
        };
        Health { writes, spare: None, spare_at_most: None, servers: Vec::new(), causes: Vec::new(), unplaced }
    }
}
