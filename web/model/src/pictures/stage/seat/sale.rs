//! Reads a run as the sale of a seat. The seat is a znode, and a customer buys it by writing their letter into its first
//! version.

use crate::texts::seat::{SEAT, is_about_seat};
use crate::texts::{Key, Texts};
use zebu_core::error::ZkError;
use zebu_core::sim::view::{ClientView, DisplayState, Flight, LogCell, ServerView, TranscriptEntry, WorldView};
use zebu_core::stream::message::{Message, MessageKind, Operation, Subject};

const FREE: &str = "free";
const TOO_LATE: ZkError = ZkError::BadVersion;

/// What one server knows about the seat.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Seat<'a> {
    Unknown,
    Free,
    /// A sale to this customer is in the log, but isn't committed.
    Noted(&'a str),
    Sold(&'a str),
}

impl<'a> Seat<'a> {
    pub fn at(server: &'a ServerView) -> Seat<'a> {
        let znode = server.tree.iter().find(|znode| znode.path == SEAT && server.state != DisplayState::Down);
        let noted = server.log.iter().filter(|cell| !cell.committed).find_map(buyer);
        match znode.map(|znode| znode.data.as_str()) {
            None => Seat::Unknown,
            Some(FREE) => noted.map_or(Seat::Free, Seat::Noted),
            Some(owner) => Seat::Sold(owner),
        }
    }
}

fn buyer(cell: &LogCell) -> Option<&str> {
    cell.transaction.value_of(SEAT).filter(|value| *value != FREE)
}

pub fn has_ticket(customer: &ClientView) -> bool {
    customer
        .transcript
        .iter()
        .filter_map(TranscriptEntry::confirmed)
        .any(|request| is_about_seat(request, Operation::Set))
}

/// The key of the words for how a customer's last request stands.
pub fn status(customer: &ClientView) -> Option<Key> {
    if customer.waiting.is_some() {
        return Some(if customer.connected { Key::SeatWaits } else { Key::SeatNoAnswer });
    }

    let TranscriptEntry::Request(request, Some(response)) = customer.transcript.last()? else { return None };
    if response.has_failed() {
        return Some(if response.error() == Some(TOO_LATE) { Key::SeatAlreadySold } else { Key::SeatFailed });
    }

    let is_own = response.data()? == customer.id.to_string().as_bytes();
    (is_about_seat(request, Operation::Get) && is_own).then_some(Key::SeatYours)
}

/// The messages in everyday words. Those that aren't about the seat have none.
pub fn messages<'a>(view: &'a WorldView, texts: &Texts) -> Vec<(&'a Flight, Option<String>)> {
    let flights = view.flights.iter().filter(|flight| !flight.message.is_heartbeat);
    flights.map(|flight| (flight, message_key(&flight.message, view).map(|key| texts.t(key)))).collect()
}

fn message_key(message: &Message, view: &WorldView) -> Option<Key> {
    const SET: MessageKind = MessageKind::Operation(Operation::Set);
    const GET: MessageKind = MessageKind::Operation(Operation::Get);

    let subject = &message.subject;
    let mut sales = view.servers.iter().flat_map(|server| &server.log).filter(|cell| buyer(cell).is_some());
    let is_about_sale = subject.path() == Some(SEAT) || sales.any(|cell| Some(cell.zxid) == subject.zxid());

    Some(match (message.kind, message.is_reply) {
        (SET, true) if *subject == Subject::Error(TOO_LATE) => Key::SeatMessageNo,
        (GET, true) => Key::SeatMessageAnswer,
        (MessageKind::Request, _) => Key::SeatMessageRequest,
        _ if !is_about_sale => return None,
        (SET, false) => Key::SeatMessageBuy,
        (SET, true) => Key::SeatTicket,
        (GET, false) => Key::SeatMessageWhose,
        (MessageKind::Proposal, _) => Key::SeatMessageCopy,
        (MessageKind::Ack, _) => Key::SeatMessageNoted,
        (MessageKind::Commit, _) => Key::SeatMessageCounts,
        _ => return None,
    })
}
