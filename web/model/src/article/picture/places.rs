//! Where the parts of a figure stand. Constants and coordinates are in type sizes.

use crate::article::facts::FigureFacts;
use crate::article::figure::{Figure, FigureTopic};
use crate::article::moves::A;
use crate::drawing::point;
use crate::geometry::{Area, Point};
use zebu_core::id::ServerId;
use zebu_core::sim::command::ClientId;

/// The room of clients and servers.
const NETWORK: (f64, f64) = (25.0, 16.0);

/// The width of a full log.
const HOLDINGS: f64 = 22.0;

/// How much wider the network gets where there is room.
const MAX_STRETCH: f64 = 1.2;

/// Pixels.
const MAX_TYPE: f64 = 26.0;

/// From the middle of a client to its words, and to its button.
pub(super) const WORDS: f64 = 2.25;
pub(super) const BUTTON: f64 = 4.6;

/// The height of the title above the holdings.
pub(super) const TITLE: f64 = 2.0;

/// The middle of the wall of a partition.
const WALL: f64 = 12.5;

pub(super) struct Places {
    /// The type size, in pixels.
    pub size: f64,
    /// Of a server, in pixels.
    pub radius: f64,
    pub holdings: Area,
    network: Area,
    topic: FigureTopic,
    servers: u32,
    clients: usize,
}

impl Places {
    /// The holdings stand beside the network or below it, whichever allows the larger type.
    pub fn new(figure: &Figure, (width, height): (f64, f64)) -> Places {
        let below = height_below(figure);
        let beside_size = (width / (NETWORK.0 + HOLDINGS)).min(height / NETWORK.1);
        let below_size = (width / NETWORK.0).min(height / (NETWORK.1 + below));
        let size = beside_size.max(below_size).min(MAX_TYPE);

        let (network, holdings) = if beside_size >= below_size {
            let room = (width - HOLDINGS * size).min(NETWORK.0 * MAX_STRETCH * size);
            let left = (width - room - HOLDINGS * size) / 2.0;
            let network = Area::new(left, (height - NETWORK.1 * size) / 2.0, room, NETWORK.1 * size);
            (network, Area::new(network.right + size * 0.6, network.top, (HOLDINGS - 0.6) * size, network.height()))
        } else {
            let room = width.min(NETWORK.0 * MAX_STRETCH * size);
            let top = (height - (NETWORK.1 + below) * size) / 2.0;
            let network = Area::new((width - room) / 2.0, top, room, NETWORK.1 * size);
            (network, Area::new((width - HOLDINGS * size) / 2.0, network.bottom, HOLDINGS * size, below * size))
        };

        let radius = size * if figure.servers > 3 { 1.35 } else { 1.65 };
        let (topic, servers, clients) = (figure.topic, figure.servers, figure.clients.len());
        Places { size, radius, holdings, network, topic, servers, clients }
    }

    fn at(&self, (x, y): (f64, f64)) -> Point {
        point(self.network.left + x / NETWORK.0 * self.network.width(), self.network.top + y * self.size)
    }

    pub fn server(&self, id: ServerId, facts: &FigureFacts) -> Point {
        let places: &[(f64, f64)] = match self.servers {
            _ if self.topic == FigureTopic::Partition => return self.at(beside_wall(id, facts)),
            // The first server stands between the two leaders.
            _ if self.topic == FigureTopic::Epochs => &[(21.7, 7.2), (13.0, 11.4), (13.0, 2.9)],
            1 => &[(17.0, 5.5)],
            2 => &[(17.0, 2.4), (17.0, 12.2)],
            3 => &[(13.0, 2.9), (13.0, 12.5), (21.7, 8.0)],
            _ => &[(15.6, 2.7), (21.8, 4.8), (21.8, 10.6), (15.6, 12.9), (11.6, 7.8)],
        };
        let index = usize::try_from(id.0 - 1).unwrap_or(0);
        self.at(places.get(index).copied().unwrap_or_default())
    }

    pub fn client(&self, id: ClientId) -> Point {
        self.at(match (self.topic, id == A) {
            (FigureTopic::Partition, true) => (4.3, 7.4),
            (FigureTopic::Partition, false) => (20.7, 7.4),
            _ if self.clients == 1 => (4.2, 6.1),
            (_, true) => (4.2, 1.5),
            (_, false) => (4.2, 10.0),
        })
    }

    pub fn below_client(&self, id: ClientId, distance: f64) -> Point {
        self.client(id).moved(0.0, distance * self.size)
    }

    pub fn power_button(&self) -> Point {
        self.at((6.0, 1.7))
    }

    pub fn wait_button(&self) -> Point {
        self.at(if self.clients == 1 { (6.0, 14.2) } else { (17.0, 14.5) })
    }

    /// From top to bottom.
    pub fn wall(&self) -> [Point; 2] {
        [self.at((WALL, 0.6)), self.at((WALL, 15.4))]
    }

    /// The place of the words about a client's side of the partition.
    pub fn side_title(&self, client: ClientId) -> Point {
        self.at((if client == A { 6.0 } else { 19.0 }, 15.0))
    }
}

/// The height of the holdings, where they stand below the network.
fn height_below(figure: &Figure) -> f64 {
    match figure.topic {
        FigureTopic::Watch | FigureTopic::Lock => 8.0,
        FigureTopic::Fencing => 10.0,
        topic if topic.is_about_seat() => TITLE + 3.0 * f64::from(figure.servers).max(1.5),
        _ => TITLE + 2.1 * f64::from(figure.servers),
    }
}

/// The first and the last server stay with their clients. Each of the others has its own height, and hops over the wall.
fn beside_wall(id: ServerId, facts: &FigureFacts) -> (f64, f64) {
    let is_left = facts.is_cut(id, ServerId(1));
    match id.0 {
        1 => (20.7, 2.9),
        5 => (4.3, 2.9),
        number => (if is_left { WALL - 2.7 } else { WALL + 2.7 }, 2.9 + (number - 2) as f64 * 4.4),
    }
}
