//! The messages that a figure shows, in the words of its paragraph. It leaves out all others.

use super::FigureCanvas;
use crate::article::facts::{FigureFacts, LOCK, PRICE, Role};
use crate::article::figure::FigureTopic;
use crate::geometry::Area;
use crate::pictures::stage::layout::{ClientPlace, Layout};
use crate::pictures::stage::traffic::{Traffic, requested};
use crate::texts::seat::SEAT;
use crate::texts::{Key, Texts};
use zebu_core::id::ServerId;
use zebu_core::sim::view::{Flight, Place};
use zebu_core::stream::message::{Message, MessageKind, Operation, Subject, Transaction};
use zebu_core::time::Instant;

/// What stands on a message.
enum MessageWords {
    Text(Key),
    Price(String),
    Vote(ServerId),
}

pub(in crate::article) fn is_shown(topic: FigureTopic, flight: &Flight, facts: &FigureFacts, now: Instant) -> bool {
    // A message that a cut has stopped is seen only on its way there. Nothing is sent over a wall.
    let is_stuck = flight.lost && (flight.due <= now || topic == FigureTopic::Partition);
    !is_stuck && words(topic, flight, facts).is_some()
}

fn words(topic: FigureTopic, flight: &Flight, facts: &FigureFacts) -> Option<MessageWords> {
    let message = &*flight.message;
    match topic {
        _ if message.is_heartbeat => None,
        FigureTopic::Seat | FigureTopic::Copies => about_seat(message, facts).map(MessageWords::Text),
        FigureTopic::Lock | FigureTopic::Fencing => about_lock(message).map(MessageWords::Text),
        FigureTopic::Votes | FigureTopic::Epochs => vote(flight, facts).or_else(|| about_price(topic, message, facts)),
        FigureTopic::Commit
        | FigureTopic::Disks
        | FigureTopic::Failures
        | FigureTopic::Partition
        | FigureTopic::Recovery
        | FigureTopic::Watch => about_price(topic, message, facts),
    }
}

fn about_seat(message: &Message, facts: &FigureFacts) -> Option<Key> {
    Some(match (message.kind, &message.subject) {
        (MessageKind::Operation(Operation::Set), Subject::Error(_)) => Key::SeatMessageNo,
        (MessageKind::Operation(Operation::Set), _) if message.is_reply => Key::SeatTicket,
        (MessageKind::Operation(Operation::Set), _) => Key::SeatMessageBuy,
        (MessageKind::Request, subject) if subject.path() == Some(SEAT) => Key::SeatMessageRequest,
        (MessageKind::Proposal, subject) if subject.path() == Some(SEAT) => Key::SeatMessageCopy,
        (MessageKind::Ack, subject) if is_in_a_log(subject, facts) => Key::SeatMessageNoted,
        _ => return None,
    })
}

fn about_price(topic: FigureTopic, message: &Message, facts: &FigureFacts) -> Option<MessageWords> {
    let price = |write: &Transaction| write.value_of(PRICE).map(|price| MessageWords::Price(price.into()));
    let is_about_commit = matches!(topic, FigureTopic::Commit | FigureTopic::Disks);

    Some(MessageWords::Text(match (message.kind, &message.subject) {
        (_, Subject::Error(_)) => return None,
        (MessageKind::Operation(Operation::Set), _) if message.is_reply => Key::FigureMessageDone,
        (MessageKind::Operation(Operation::Get), _) if message.is_reply => Key::SeatMessageAnswer,
        (MessageKind::Operation(Operation::Get), _) => Key::FigureMessageRead,
        (_, Subject::Request(request)) => return price(&requested(request)?),
        (_, Subject::Entry(_, write)) => return price(write),
        (_, Subject::WatchEvent(_)) => Key::FigureMessageChanged,
        (MessageKind::Ack, subject) if is_in_a_log(subject, facts) => Key::FigureMessageAck,
        (MessageKind::Commit, subject) if is_about_commit && is_in_a_log(subject, facts) => Key::FigureMessageCommit,
        (MessageKind::Trunc, _) if matches!(topic, FigureTopic::Recovery | FigureTopic::Epochs) => {
            Key::FigureMessageRemove
        }
        (MessageKind::Snap, _) if topic == FigureTopic::Recovery => Key::FigureMessageSnapshot,
        _ => return None,
    }))
}

fn about_lock(message: &Message) -> Option<Key> {
    Some(match (message.kind, &message.subject) {
        (_, Subject::WatchEvent(event)) if &*event.path == LOCK => Key::FigureMessageFree,
        (MessageKind::Operation(Operation::Create), Subject::Error(_)) => Key::FigureMessageTaken,
        (MessageKind::Operation(Operation::Create), _) if message.is_reply => Key::FigureMessageDone,
        (MessageKind::Operation(Operation::Create), _) => Key::FigureMessageCreate,
        (MessageKind::Operation(Operation::Delete), _) if !message.is_reply => Key::FigureMessageDelete,
        _ => return None,
    })
}

/// Only those between two servers that still vote.
fn vote(flight: &Flight, facts: &FigureFacts) -> Option<MessageWords> {
    let votes = |place| match place {
        Place::Server(id) => facts.server(id).is_some_and(|own| matches!(own.role, Role::Looking(_)) && !own.is_paused),
        Place::Client(_) => false,
    };
    match flight.message.subject {
        Subject::Vote { candidate, .. } if votes(flight.from) && votes(flight.to) => {
            Some(MessageWords::Vote(candidate))
        }
        _ => None,
    }
}

fn is_in_a_log(subject: &Subject, facts: &FigureFacts) -> bool {
    let mut entries = facts.servers.iter().flat_map(|server| &server.log);
    entries.any(|entry| Some(entry.zxid) == subject.zxid())
}

impl MessageWords {
    fn text(self, texts: &Texts) -> String {
        match self {
            MessageWords::Text(key) => texts.t(key),
            MessageWords::Price(price) => price,
            MessageWords::Vote(id) => texts.fill(Key::FigureMessageVote, &[("id", &id)]),
        }
    }
}

impl FigureCanvas<'_> {
    pub(super) fn traffic(&self) -> Traffic {
        let (subject, places) = (self.subject, &self.places);
        let disc = |id| Area::around(places.server(id, subject.facts), places.radius * 2.0, places.radius * 2.0);
        let client = |id| {
            let at = places.client(id);
            ClientPlace { id, area: Area::around(at, self.size * 2.2, self.size * 2.2), at, words: None }
        };

        let mut layout = Layout::new((0.0, 0.0), places.holdings, self.size);
        layout.servers = subject.facts.servers.iter().map(|server| (server.id, disc(server.id))).collect();
        layout.clients = subject.facts.clients.iter().map(|own| client(own.id)).collect();

        let worded = subject.flights.iter().filter_map(|flight| {
            let words = words(subject.figure.topic, flight, subject.facts)?;
            Some((flight, Some(words.text(subject.texts))))
        });
        Traffic::worded(&layout, self.size, worded.collect())
    }
}
