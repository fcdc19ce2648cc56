//! Whether a message will change something at its receiver, as things stand now.

use crate::follow::message::Meaning;
use crate::pictures::stage::server::vote_of;
use zebu_core::collections::BTreeMap;
use zebu_core::id::ServerId;
use zebu_core::typed::message::{Message, MessageKind, Subject};
use zebu_core::typed::view::{Flight, Place, ServerView, WorldView};
use zebu_core::wire::notification::Vote;

/// Is asked about the messages in the order of their arrival.
pub(super) struct Relevance<'a> {
    view: &'a WorldView,
    /// The best vote that is on its way to each server.
    offered: BTreeMap<ServerId, Vote>,
}

impl<'a> Relevance<'a> {
    pub fn new(view: &'a WorldView) -> Relevance<'a> {
        Relevance { view, offered: BTreeMap::new() }
    }

    pub fn matters(&mut self, flight: &Flight) -> bool {
        let message = &flight.message;
        if message.is_heartbeat {
            return false;
        }
        let Some((sender, receiver)) = self.server(flight.from).zip(self.server(flight.to)) else { return true };
        if sender.protocol.is_some() {
            return true;
        }

        match Meaning::of(message) {
            Meaning::Vote(_) => !flight.lost && self.vote_matters(message, sender, receiver),
            Meaning::Ack(zxid) => receiver.outstanding.iter().any(|(open, _)| *open == zxid),
            Meaning::AckHistory => !sender.serving,
            _ => message.kind != MessageKind::Vote,
        }
    }

    /// A vote matters if it convinces its receiver, tells it of a leader, or brings a candidate nearer to a quorum.
    fn vote_matters(&mut self, message: &Message, sender: &ServerView, receiver: &ServerView) -> bool {
        let (Subject::Vote { candidate, zxid }, Some(own)) = (&message.subject, vote_of(receiver)) else {
            return false;
        };
        if sender.serving {
            return true;
        }

        let Some(nominee) = self.server(Place::Server(*candidate)) else { return false };
        let vote = Vote { epoch: nominee.current, zxid: *zxid, leader: *candidate };
        let best = self.offered.entry(receiver.id).or_insert(own);
        if vote > *best {
            *best = vote;
            return true;
        }
        vote == *best && *candidate == receiver.id && !receiver.ballots.contains(&(sender.id, vote))
    }

    fn server(&self, place: Place) -> Option<&'a ServerView> {
        self.view.servers.iter().find(|server| Place::Server(server.id) == place)
    }
}
