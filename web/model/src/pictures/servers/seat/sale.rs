//! Reads a run as the sale of a seat. The seat is a znode, and a customer buys it by writing their letter into its first
//! version.

use crate::texts::seat::{SEAT, is_about_seat};
use crate::texts::{Key, Texts};
use zebu_core::error::ZkError;
use zebu_core::sim::view::{ClientView, DisplayState, Flight, LogCell, ServerView, TranscriptEntry, WorldView};

const FREE: &str = "free";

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
    cell.label.strip_prefix(SEAT)?.strip_prefix('=').filter(|value| *value != FREE)
}

pub fn has_ticket(customer: &ClientView) -> bool {
    customer.transcript.iter().any(|entry| is_about_seat(&entry.line, "set") && entry.answer.is_some() && !entry.failed)
}

/// The key of the words for how a customer's last request stands.
pub fn status(customer: &ClientView) -> Option<Key> {
    if customer.waiting.is_some() {
        return Some(if customer.connected { Key::SeatWaits } else { Key::SeatNoAnswer });
    }

    let TranscriptEntry { line, answer, failed, .. } = customer.transcript.last()?;
    let answer = answer.as_deref()?;
    if *failed {
        return Some(if is_too_late(answer) { Key::SeatAlreadySold } else { Key::SeatFailed });
    }
    (is_about_seat(line, "get") && answer.starts_with(&format!("\"{}\"", customer.id))).then_some(Key::SeatYours)
}

fn is_too_late(answer: &str) -> bool {
    answer == ZkError::BadVersion.to_string()
}

/// The messages in everyday words. Those that aren't about the seat are as small as heartbeats.
pub fn messages(flights: &[Flight], view: &WorldView, texts: &Texts) -> Vec<Flight> {
    let plain = |flight: &Flight| {
        let words = message_key(flight, view).map(|key| texts.t(key));
        let heartbeat = words.is_none();
        Flight { kind: words.unwrap_or_default(), label: String::new(), epoch: None, heartbeat, ..flight.clone() }
    };
    flights.iter().filter(|flight| !flight.heartbeat).map(plain).collect()
}

fn message_key(flight: &Flight, view: &WorldView) -> Option<Key> {
    let mut sales = view.servers.iter().flat_map(|server| &server.log).filter(|cell| buyer(cell).is_some());
    let zxid = flight.label.split(' ').next()?;
    let is_about_sale = flight.label.contains(SEAT) || sales.any(|cell| cell.zxid.to_string() == zxid);

    Some(match (flight.kind.as_str(), flight.reply) {
        ("set", true) if is_too_late(&flight.label) => Key::SeatMessageNo,
        ("get", true) => Key::SeatMessageAnswer,
        ("REQUEST", _) => Key::SeatMessageRequest,
        _ if !is_about_sale => return None,
        ("set", false) => Key::SeatMessageBuy,
        ("set", true) => Key::SeatTicket,
        ("get", false) => Key::SeatMessageWhose,
        ("PROPOSAL", _) => Key::SeatMessageCopy,
        ("ACK", _) => Key::SeatMessageNoted,
        ("COMMIT", _) => Key::SeatMessageCounts,
        _ => return None,
    })
}
