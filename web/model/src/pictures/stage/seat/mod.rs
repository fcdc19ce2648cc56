//! The stage for people who know no term yet: a seat on each server, cables, customers and tickets.

mod places;
mod sale;
#[cfg(test)]
mod tests;

use super::Stage;
use super::layout::{IslandPlace, Layout};
use super::traffic::Traffic;
use crate::action::{Action, Target, View};
use crate::drawing::{Anchor, Drawing, Group, parts, point, text};
use crate::geometry::{Area, Point};
use crate::islands::is_cut;
use crate::pictures::Scene;
use crate::pictures::stage::layout::ClientPlace;
use crate::texts::{Key, Texts};
use sale::Seat;
use std::rc::Rc;
use zebu_core::id::ServerId;
use zebu_core::sim::view::{ClientView, DisplayState, Place, ServerView};

/// More servers have no room in a row, and get the usual stage.
const MAX_SERVERS: usize = 3;

/// Legs, back, cushion and arms of the seat: left, top, width, height and corner radius, in type sizes.
const CHAIR: [[f64; 5]; 6] = [
    [-1.3, 1.2, 0.35, 0.7, 0.1],
    [0.95, 1.2, 0.35, 0.7, 0.1],
    [-1.35, -1.75, 2.7, 2.7, 0.75],
    [-1.5, 0.55, 3.0, 0.85, 0.3],
    [-2.0, -0.2, 0.65, 1.6, 0.3],
    [1.35, -0.2, 0.65, 1.6, 0.3],
];

pub fn stage(scene: &Scene<'_>) -> Stage {
    if scene.view.servers.len() > MAX_SERVERS {
        return Stage::still(scene);
    }

    let layout = places::layout(scene);
    let message_type = (layout.type_size * 0.85).max(scene.smallest_type);
    let root = Cinema { scene, layout: &layout, size: layout.type_size }.draw();
    Stage {
        drawing: Drawing { size: scene.size, root: Rc::new(root) },
        traffic: Rc::new(Traffic::worded(&layout, message_type, sale::messages(scene.view, scene.texts))),
        has_controls: true,

        open_links: Vec::new(),
        layout: Rc::new(layout),
    }
}

struct Cinema<'a> {
    scene: &'a Scene<'a>,
    layout: &'a Layout,
    size: f64,
}

impl Cinema<'_> {
    fn draw(&self) -> Group {
        let Scene { view, texts, .. } = self.scene;
        let mut root = Group::new(View::Seat.name(), "").label(View::Seat.title(texts));
        for (index, island) in self.layout.islands.iter().enumerate().filter(|_| view.servers.len() > 2) {
            root.add(self.island(index, island));
        }
        for (index, left) in self.layout.servers.iter().enumerate() {
            for (between, right) in self.layout.servers.iter().skip(index + 1).enumerate() {
                root.add(self.cable(*left, *right, between > 0));
            }
        }

        for place in &self.layout.clients {
            if let Some(client) = view.clients.iter().find(|client| client.id == place.id) {
                root.add(self.connection(client));
                root.add(self.customer(client, place));
            }
        }
        for server in &view.servers {
            if let Some(area) = self.layout.server(server.id) {
                root.add(self.server(server, area));
            }
        }
        root
    }

    /// The servers that can reach each other, and how many of them run.
    fn island(&self, index: usize, island: &IslandPlace) -> Group {
        let servers = &self.scene.view.servers;
        let running = servers.iter().filter(|server| server.state != DisplayState::Down && !server.paused);
        let mut running = running.filter(|server| island.members.contains(&server.id));
        let count = running.clone().count();
        let is_majority = running.any(|server| count >= server.quorum);

        let (key, class) =
            if is_majority { (Key::SeatMajority, "good-text") } else { (Key::SeatMinority, "bold-text") };
        let title = self.scene.texts.fill(key, &[("count", &count), ("all", &servers.len())]);
        let mut group = Group::new(format!("island-{index}"), "").class_if(is_majority, "has-majority");
        group.rect("seat-island", island.area, self.size);
        let at = point(island.area.middle().x, island.area.top + self.size * 1.05);
        group.text(class, at, self.size, Anchor::Middle, &title);
        group
    }

    fn cable(&self, (a, left): (ServerId, Area), (b, right): (ServerId, Area), goes_around: bool) -> Group {
        let is_broken = is_cut(self.scene.view, a, b) || is_cut(self.scene.view, b, a);
        let mut cable = Group::new(format!("cable-{a}-{b}"), "").class_if(is_broken, "is-broken");
        let (from, to) = (left.middle(), right.middle());
        let y = if goes_around { left.top - self.size * 0.85 } else { from.y };
        cable.line("seat-cable", &[from, point(from.x, y), point(to.x, y), to]);

        if is_broken {
            // The cross stands in the gap between two islands.
            let share = match self.layout.island_of(a) {
                _ if !goes_around => 0.5,
                Some(island) if island.members.len() == 1 => 0.25,
                _ => 0.75,
            };
            let at = point(from.towards(to, share).x, y);
            cable.circle("seat-gap", at, self.size * 0.8);
            parts::cross(&mut cable, "alarm-line", at, self.size * 0.45);
        }
        cable
    }

    fn server(&self, server: &ServerView, area: Area) -> Group {
        let (texts, size, seat) = (self.scene.texts, self.size, Seat::at(server));
        let is_down = server.state == DisplayState::Down;
        let (key, class, buyer) = match seat {
            _ if is_down => (Key::SeatDown, "is-down", ""),
            Seat::Unknown => (Key::SeatUnknown, "", ""),
            Seat::Free => (Key::SeatFree, "", ""),
            Seat::Noted(buyer) => (Key::SeatNoted, "is-noted", buyer),
            Seat::Sold(buyer) => (Key::SeatSold, "is-sold", buyer),
        };
        let name = texts.fill(Key::SeatServer, &[("id", &server.id)]);
        let state = texts.fill(if server.paused { Key::ServerPaused } else { key }, &[("buyer", &buyer)]);

        let mut card = Group::new(server.id, "seat-server").class(class).class(colour(buyer)).at(area.middle());
        card.rect("seat-card", Area::around(Point::default(), area.width(), area.height()), size * 0.6);
        card.text("bold-text", point(0.0, -size * 2.75), size, Anchor::Middle, &name);
        card.text("seat-state", point(0.0, size * 2.8), size, Anchor::Middle, &text::fit(&state, size, area.width()));
        if is_down {
            parts::cross(&mut card, "stopped-cross", Point::default(), size * 1.1);
        } else {
            card.add(chair(buyer, size));
        }
        card.button(format!("{name}: {state}"), Action::Menu(Some(Target::Server(server.id))))
    }

    fn connection(&self, client: &ClientView) -> Group {
        let mut connection = Group::new(format!("connection-{}", client.id), "");
        let server = client.server.filter(|_| client.connected && !client.cut);
        if let Some((from, to)) = server.and_then(|id| self.layout.ends(Place::Client(client.id), Place::Server(id))) {
            connection.line("soft-line", &[from, to]);
        }
        connection
    }

    fn customer(&self, client: &ClientView, place: &ClientPlace) -> Group {
        let (texts, size, letter) = (self.scene.texts, self.size, client.id.to_string());
        let mut customer = Group::new(format!("customer-{letter}"), colour(&letter)).at(place.at);
        customer.circle("seat-customer", Point::default(), size * 1.2);
        customer.text("seat-letter", Point::default(), size * 1.3, Anchor::Middle, &letter);

        let (class, key) = sale::status(client).map_or(("soft-text", Key::SeatCustomer), |key| ("bold-text", key));
        customer.text(class, point(0.0, size * 2.2), size, Anchor::Middle, &texts.t(key));
        if sale::has_ticket(client) {
            // On the left if there is room, because the next customer stands on the right.
            let side = if place.at.x < size * 6.6 { 1.0 } else { -1.0 };
            customer.add(ticket(size, texts).at(point(side * size * 4.1, 0.0)));
        }
        customer
    }
}

/// A slip with a notch at each end.
pub(crate) fn ticket(size: f64, texts: &Texts) -> Group {
    let [x, y, notch] = [2.45, 1.1, 0.35].map(|length| (length * size).round());
    let arc = format!("A{notch} {notch} 0 0 0");
    let outline = format!("M-{x} -{y}H{x}V-{notch}{arc} {x} {notch}V{y}H-{x}V{notch}{arc} -{x} -{notch}z");

    let mut ticket = Group::new("ticket", "");
    ticket.path("seat-ticket", outline);
    ticket.text("bold-text", Point::default(), size, Anchor::Middle, &texts.t(Key::SeatTicket));
    ticket
}

pub(crate) fn chair(buyer: &str, size: f64) -> Group {
    let mut chair = Group::new("chair", "");
    for part in CHAIR {
        let [left, top, width, height, radius] = part.map(|length| length * size);
        chair.rect("seat-chair", Area::new(left, top, width, height), radius);
    }
    let letter = text::fit(buyer, size * 1.5, size * 2.5);
    chair.text("seat-letter", point(0.0, -size * 0.55), size * 1.5, Anchor::Middle, &letter);
    chair
}

/// A sold seat has the colour of its customer.
pub(crate) fn colour(customer: &str) -> &'static str {
    match customer {
        "A" => "c1",
        "B" => "c2",
        _ => "e0",
    }
}
