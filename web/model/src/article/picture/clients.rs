//! The clients, each with its connection and with what it knows.

use super::FigureCanvas;
use super::places::WORDS;
use super::servers::{KNOB, pause_knob};
use crate::article::facts::{Claim, Client, RequestResult, ShownRequest};
use crate::article::figure::FigureTopic;
use crate::article::moves::{A, Handle};
use crate::drawing::{Anchor, Group, parts, point};
use crate::geometry::Point;
use crate::pictures::stage::seat;
use crate::texts::Key;

/// Words, and their style class.
type ClientStatus = (&'static str, String);

impl FigureCanvas<'_> {
    pub(super) fn connections(&self) -> Group {
        let facts = self.subject.facts;
        let mut layer = Group::new("connections", "");
        for client in &facts.clients {
            let Some(server) = client.server else { continue };
            let mut connection = Group::new(client.id, "");
            connection.line("client-tether", &[self.places.client(client.id), self.places.server(server, facts)]);
            layer.add(connection);
        }
        layer
    }

    pub(super) fn clients(&self) -> Group {
        let mut layer = Group::new("clients", "");
        for client in &self.subject.facts.clients {
            layer.add(self.client(client));
        }
        layer
    }

    fn client(&self, client: &Client) -> Group {
        let (size, name) = (self.size, client.id.to_string());
        let is_customer = self.subject.figure.topic.is_about_seat();
        let mut group = Group::new(&name, seat::colour(&name)).at(self.places.client(client.id));

        let mut disc = Group::new("disc", "").class_if(client.server.is_none() && !is_customer, "is-disconnected");
        let (face, letter) =
            if is_customer { ("seat-customer", "seat-letter") } else { ("client-face", "client-name") };
        disc.circle(face, Point::default(), size * 1.1);
        disc.text(letter, Point::default(), size * 1.2, Anchor::Middle, &name);
        group.add(disc);

        let below = point(0.0, WORDS * size);
        let last = self.subject.facts.last_request(client.id);
        if is_customer && last.is_some_and(|request| request.answer == RequestResult::Done) {
            group.add(seat::ticket(size, self.subject.texts).at(below));
        } else if let Some((class, words)) = self.status(client, last) {
            let mut status = Group::new("status", "outlined-text");
            status.text(class, below, size, Anchor::Middle, &words);
            group.add(status);
        }

        if self.is_offered(Handle::Client(client.id)) {
            group.add(self.client_knob(client).at(point(size * 1.55, -size * 0.55)));
        }
        group
    }

    fn client_knob(&self, client: &Client) -> Group {
        let radius = self.size * KNOB;
        if self.subject.figure.topic == FigureTopic::Fencing && !client.is_paused {
            return pause_knob(radius);
        }
        parts::power_button(radius, !client.is_paused)
    }

    fn status(&self, client: &Client, last: Option<&ShownRequest>) -> Option<ClientStatus> {
        let texts = self.subject.texts;
        let (class, key) = match self.subject.figure.topic {
            topic if topic.is_about_lock() => return self.lock_status(client),
            topic if topic.is_about_seat() => match last.map(|request| request.answer) {
                None | Some(RequestResult::Done) => ("soft-text", Key::SeatCustomer),
                Some(RequestResult::Pending) => ("bold-text", Key::SeatWaits),
                Some(RequestResult::Refused) => ("bold-text", Key::SeatAlreadySold),
                Some(RequestResult::Missing) => ("bold-text", Key::SeatNoAnswer),
            },
            FigureTopic::Watch if client.id == A => {
                let shown =
                    self.subject.facts.requests.iter().rfind(|own| own.is_read && own.answer == RequestResult::Done)?;
                let (class, key) =
                    if client.is_notified { ("alarm-text", Key::FigureTold) } else { ("bold-text", Key::FigureShows) };
                return Some((class, texts.fill(key, &[("v", &shown.value)])));
            }
            _ => match last.map(|request| request.answer) {
                None => ("soft-text", Key::FigureClient),
                Some(RequestResult::Pending) => ("bold-text", Key::FigureWaits),
                Some(RequestResult::Done) => ("good-text", Key::FigureDone),
                Some(RequestResult::Refused | RequestResult::Missing) => ("bold-text", Key::FigureNoAnswer),
            },
        };
        Some((class, texts.fill(key, &[("v", &last.map_or("", |request| &request.value))])))
    }

    fn lock_status(&self, client: &Client) -> Option<ClientStatus> {
        let texts = self.subject.texts;
        let is_owner = self.subject.facts.lock_owner == Some(client.id);
        let (class, key) = match client.claim {
            _ if client.has_crashed => ("alarm-text", Key::FigureCrashed),
            Claim::Holds(token) if self.subject.figure.topic == FigureTopic::Fencing => {
                let class = if is_owner { "good-text" } else { "alarm-text" };
                let key = if client.is_paused { Key::FigurePausedToken } else { Key::FigureToken };
                return Some((class, texts.fill(key, &[("token", &token)])));
            }
            _ if client.is_paused => ("alarm-text", Key::ServerPaused),
            Claim::Holds(_) => ("good-text", Key::FigureHolds),
            Claim::Waits => ("bold-text", Key::SeatWaits),
            Claim::Nothing if self.subject.figure.topic == FigureTopic::Fencing => ("bold-text", Key::FigureHasNoLock),
            Claim::Nothing => return None,
        };
        Some((class, texts.t(key)))
    }
}
