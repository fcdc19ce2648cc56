//! Whether a message will change something at its receiver, as things stand now.

use crate::follow::message::Meaning;
use crate::islands::are_linked;
use crate::pictures::stage::server::vote_of;
use std::cmp::Reverse;
use zebu_core::collections::BTreeMap;
use zebu_core::sim::view::{Flight, Place, ServerView, WorldView};
use zebu_core::stream::message::{MessageKind, Subject};
use zebu_core::time::Instant;
use zebu_core::wire::notification::Vote;

/// A vote, with the arrival and the id of its message. Of equal votes, the first to arrive is greatest.
type ArrivingVote = (Vote, Reverse<(Instant, u64)>);

pub(super) struct Relevance<'a> {
    view: &'a WorldView,
    /// The best vote that is on its way to each server.
    best_offers: BTreeMap<Place, ArrivingVote>,
}

impl<'a> Relevance<'a> {
    pub fn new(view: &'a WorldView) -> Relevance<'a> {
        let mut relevance = Relevance { view, best_offers: BTreeMap::new() };
        for flight in view.flights.iter().filter(|flight| !flight.lost) {
            if let Some(vote) = relevance.vote_in(flight) {
                let offer = (vote, Reverse((flight.due, flight.id)));
                let best = relevance.best_offers.entry(flight.to).or_insert(offer);
                *best = offer.max(*best);
            }
        }
        relevance
    }

    pub fn matters(&self, flight: &Flight) -> bool {
        let message = &flight.message;
        // The reply to a password would look like the answer to the request that was sent after it.
        if message.is_heartbeat || message.kind == MessageKind::Reply {
            return false;
        }
        let Some((sender, receiver)) = self.server(flight.from).zip(self.server(flight.to)) else { return true };
        if sender.protocol.is_some() {
            return true;
        }

        match Meaning::of(message) {
            Meaning::Vote(_) => !flight.lost && self.vote_matters(flight, sender, receiver),
            Meaning::Ack(zxid) => receiver.outstanding.iter().any(|(open, _)| *open == zxid),
            Meaning::AckHistory => !sender.serving,
            _ => message.kind != MessageKind::Vote,
        }
    }

    /// A vote matters if it is the best for its receiver, tells it of a leader, or brings a candidate nearer to a quorum.
    fn vote_matters(&self, flight: &Flight, sender: &ServerView, receiver: &ServerView) -> bool {
        let Some(own) = vote_of(receiver) else { return false };
        if sender.serving {
            let leader = sender.leader.and_then(|id| self.server(Place::Server(id))).unwrap_or(sender);
            return leader.serving && !leader.paused && are_linked(self.view, leader.id, receiver.id);
        }

        let Some((best, Reverse((_, first)))) = self.best_offers.get(&flight.to) else { return false };
        if *best > own {
            return flight.id == *first;
        }
        self.vote_in(flight) == Some(own) && own.leader == receiver.id && !receiver.ballots.contains(&(sender.id, own))
    }

    /// The vote of a server that takes part in an election.
    fn vote_in(&self, flight: &Flight) -> Option<Vote> {
        let Subject::Vote { candidate, zxid } = flight.message.subject else { return None };
        let epoch = self.server(Place::Server(candidate))?.current;
        (!self.server(flight.from)?.serving).then_some(Vote { epoch, zxid, leader: candidate })
    }

    fn server(&self, place: Place) -> Option<&'a ServerView> {
        self.view.servers.iter().find(|server| Place::Server(server.id) == place)
    }
}
