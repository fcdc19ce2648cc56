//! Finds signs that no run of a protocol leads to a state. A state without such a sign may still be unreachable.

use super::{InitialServer, InitialState};
use crate::sim::spec::Protocol;
use alloc::vec::Vec;
use zebu_protocol::id::ServerId;

/// Why a protocol can't reach a state. Each number is an epoch, a term or a proposal number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Unreachable {
    /// Both servers are in this epoch, or have entries of it, but their logs differ before it.
    DifferentHistories(u32, ServerId, ServerId),
    /// It was used, although no majority has promised it.
    NotPromised(u32),
    /// It has entries, although no majority can have followed its leader.
    NotFollowed(u32),
    /// Two acceptors have accepted different values with this number.
    TwoValues(u32),
    /// A majority has accepted a value with the first number, and another value was accepted with the second.
    ChoiceChanged(u32, u32),
}

impl InitialState {
    /// The first sign that the protocol can't reach this state, which must be valid.
    pub fn unreachable(&self, protocol: Protocol) -> Option<Unreachable> {
        if let Protocol::Paxos { proposers, .. } = protocol {
            return self.wrong_acceptance(protocol, self.servers.get(proposers.max(1) as usize..)?);
        }

        let mut used = self.epochs_with_entries();
        if protocol.is_zookeeper() {
            used.extend(self.servers.iter().filter_map(|server| server.epoch));
        }
        used.into_iter().find_map(|epoch| self.wrong_epoch(protocol, epoch))
    }

    fn wrong_epoch(&self, protocol: Protocol, epoch: u32) -> Option<Unreachable> {
        let mut histories = self.servers().filter_map(|(id, server)| {
            // In ZooKeeper, a server takes over the leader's history before it enters the epoch.
            let has_entered = protocol.is_zookeeper() && self.epoch(protocol, server) == epoch;
            Some((id, server.before(epoch).or(has_entered.then_some(&server.log))?))
        });
        let (first, history) = histories.next()?;
        if let Some((other, _)) = histories.find(|(_, other)| *other != history) {
            return Some(Unreachable::DifferentHistories(epoch, first, other));
        }

        if !is_majority(&self.servers, |server| self.promised(protocol, server) >= epoch) {
            return Some(Unreachable::NotPromised(epoch));
        }

        let is_followed = is_majority(&self.servers, |server| self.may_have_followed(protocol, server, epoch, history));
        (self.history_of(epoch).is_some() && !is_followed).then_some(Unreachable::NotFollowed(epoch))
    }

    fn may_have_followed(&self, protocol: Protocol, server: &InitialServer, epoch: u32, history: &[u32]) -> bool {
        let own = self.epoch(protocol, server);
        if protocol.is_zookeeper() || own != epoch {
            return own >= epoch;
        }

        // It has voted in this term, and only the winner can have changed its log since.
        server.last_epoch() == epoch || (server.log.last(), server.log.len()) <= (history.last(), history.len())
    }

    fn wrong_acceptance(&self, protocol: Protocol, acceptors: &[InitialServer]) -> Option<Unreachable> {
        let accepted: Vec<_> = acceptors.iter().filter_map(|server| server.accepted.as_ref()).collect();

        accepted.iter().find_map(|proposal @ (number, value)| {
            let mut rivals = accepted.iter().filter(|(other, rival)| other >= number && rival != value);
            if rivals.clone().any(|(other, _)| other == number) {
                return Some(Unreachable::TwoValues(*number));
            }
            if !is_majority(acceptors, |server| self.promised(protocol, server) >= *number) {
                return Some(Unreachable::NotPromised(*number));
            }

            let is_chosen = is_majority(acceptors, |server| server.accepted.as_ref() == Some(proposal));
            rivals.next().filter(|_| is_chosen).map(|(later, _)| Unreachable::ChoiceChanged(*number, *later))
        })
    }
}

fn is_majority(servers: &[InitialServer], counts: impl Fn(&InitialServer) -> bool) -> bool {
    servers.iter().filter(|server| counts(server)).count() > servers.len() / 2
}
