//! The message that is followed, and the others, which wait near their senders.

use super::Canvas;
use crate::drawing::{Anchor, Group, parts, text};
use crate::follow::Presentation;
use crate::follow::message::Meaning;
use crate::follow::rules::Topic;
use crate::geometry::{Area, Point};
use crate::history::messages::SentMessage;
use crate::pictures::colours::candidate_class;
use crate::texts::Key;
use crate::texts::messages;
use zebu_core::typed::message::Message;
use zebu_core::typed::view::{DisplayState, Flight, Place};

/// The most other messages, and the widest text on one in type sizes.
const MAX_OTHERS: usize = 12;
const MAX_WIDTH: f64 = 11.0;

/// Where on its way a message rests, the best first: after its arrival, and while it waits.
const ARRIVED: [f64; 7] = [0.7, 0.64, 0.58, 0.52, 0.46, 0.4, 0.76];
const WAITING: [f64; 5] = [0.24, 0.3, 0.36, 0.42, 0.5];

impl<'a> Canvas<'a> {
    fn message(&self) -> Option<(&'a SentMessage, Presentation)> {
        self.followed().and_then(|(followed, progress)| Some((followed.reaction.message()?, progress)))
    }

    /// The link that the message takes, as an arrow. So a still picture shows its direction, too.
    pub(super) fn way(&self) -> Option<Group> {
        let (message, _) = self.message()?;
        let (from, to) = self.layout.ends(message.from, message.to)?;
        let tip = to.towards(from, (self.layout.size * 0.3 / from.distance(to).max(1.0)).min(1.0));

        let mut way = Group::new(format!("way-{}", message.id), self.colour(message.meaning()));
        way.line("follow-way", &[from, tip]);
        parts::arrowhead(&mut way, "follow-way", from, tip, self.layout.size * 0.6);
        Some(way)
    }

    /// Also returns whether its text has found room.
    pub(super) fn followed_message(&mut self) -> Option<(Group, bool)> {
        let (message, progress) = self.message()?;
        let (from, to) = self.layout.ends(message.from, message.to)?;
        let (meaning, size) = (message.meaning(), self.layout.size);
        let label = self.label(&message.message, size);

        let rest = self.rest((from, to), &ARRIVED, &label, size);
        let end = rest.unwrap_or(from.towards(to, ARRIVED[0]));
        let share =
            if let Presentation::Travelling(share) = progress { share * share * (3.0 - 2.0 * share) } else { 1.0 };
        let at = from.towards(to, WAITING[0]).towards(end, share);
        Some((pill(message.id, at, rest.map(|_| &*label), size).class(self.colour(meaning)), rest.is_some()))
    }

    pub(super) fn other_messages(&mut self) -> Group {
        let (followed, size) =
            (self.message().map(|(message, _)| message.id), (self.layout.size * 0.85).max(self.scene.smallest_type));
        let flights =
            self.scene.view.flights.iter().filter(|flight| Some(flight.id) != followed && self.matters(flight));

        let mut layer = Group::new("messages", "");
        let mut shown = zebu_core::collections::BTreeSet::new();
        let different = flights.filter(|flight| {
            shown.insert((flight.from, flight.to, messages::message(self.scene.texts, &flight.message)))
        });
        for flight in different.take(MAX_OTHERS).collect::<Vec<_>>() {
            let Some((from, to)) = self.layout.ends(flight.from, flight.to) else { continue };
            let meaning = Meaning::of(&flight.message);
            let label = self.label(&flight.message, size);
            let rest = self.rest((from, to), &WAITING, &label, size);

            let dots = WAITING.map(|share| Area::around(from.towards(to, share), size * 0.8, size * 0.8));
            let Some(at) = rest.or_else(|| Some(self.taken.take(dots)?.middle())) else { continue };

            let pill = pill(flight.id, at, rest.map(|_| &*label), size);
            layer.add(pill.class(self.colour(meaning)).class("is-receded").class_if(flight.lost, "is-held"));
        }
        layer
    }

    /// Whether a message will be followed when it arrives.
    fn matters(&self, flight: &Flight) -> bool {
        let server = |place| self.scene.view.servers.iter().find(|server| Place::Server(server.id) == place);
        let is_of_session = |zxid| {
            server(flight.from)
                .is_some_and(|server| server.log.iter().any(|cell| cell.zxid == zxid && cell.transaction.is_session()))
        };
        match Meaning::of(&flight.message) {
            _ if flight.message.is_heartbeat => false,
            _ if !self.scene.world.spec().protocol.is_zookeeper() => true,
            Meaning::Vote(_) => server(flight.to).is_some_and(|server| server.state == DisplayState::Looking),
            Meaning::AckHistory => server(flight.from).is_some_and(|server| !server.serving),
            Meaning::Commit(zxid) => !is_of_session(zxid) && server(flight.to).is_some_and(|server| server.serving),
            Meaning::Proposal(zxid) | Meaning::Ack(zxid) => !is_of_session(zxid),
            meaning => meaning != Meaning::Other,
        }
    }

    fn label(&self, message: &Message, size: f64) -> String {
        let words = if self.scene.options.details {
            messages::message(self.scene.texts, message)
        } else if let (Meaning::Proposal(zxid), Topic::Recovery) = (Meaning::of(message), self.topic) {
            // The disks show numbers here.
            self.scene.texts.fill(Key::FollowLabelForwarded, &[("what", &zxid)])
        } else {
            self.wording().label(message)
        };
        text::fit(words.trim_end(), size, size * MAX_WIDTH)
    }

    pub(super) fn colour(&self, meaning: Meaning) -> &'static str {
        if let Meaning::Vote(candidate) = meaning { candidate_class(candidate) } else { "in-ink" }
    }

    /// The first free place at these shares of the way, or else beside the way.
    fn rest(&mut self, (from, to): (Point, Point), shares: &[f64], label: &str, size: f64) -> Option<Point> {
        let (width, height) = frame(label, size);
        let aside = [
            (0.0, 0.0),
            (0.0, -1.1),
            (0.0, 1.1),
            (-2.0, 0.0),
            (2.0, 0.0),
            (3.4, 0.0),
            (-3.4, 0.0),
            (0.0, -2.9),
            (0.0, 2.9),
            (0.0, -3.8),
        ];
        let places = aside
            .into_iter()
            .flat_map(|(x, y)| shares.iter().map(move |share| from.towards(to, *share).moved(x * height, y * height)));
        self.taken.take(places.map(|at| Area::around(at, width + 4.0, height + 4.0))).map(|area| area.middle())
    }
}

fn frame(label: &str, size: f64) -> (f64, f64) {
    (text::width(label, size) + size * 1.1, size * 1.7)
}

/// Without room for its text, a message is a dot.
fn pill(id: u64, at: Point, label: Option<&str>, size: f64) -> Group {
    let mut pill = Group::new(id, "follow-message").at(at);
    let (width, height) = label.map_or((size * 0.8, size * 0.8), |label| frame(label, size));
    pill.rect("", Area::around(Point::default(), width, height), height / 2.0);
    pill.text("", Point::default(), size, Anchor::Middle, label.unwrap_or_default());
    pill
}
