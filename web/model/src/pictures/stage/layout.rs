//! Where islands, servers and clients stand, and how much the servers can show. Constants are in type sizes.

use super::site_plan::{ROW, SitePlan};
use crate::geometry::{Area, Point, Taken};
use zebu_core::collections::BTreeMap;
use zebu_core::id::ServerId;
use zebu_core::sim::command::ClientId;
use zebu_core::sim::view::Place;

/// The heights of an island's title and of its meter.
pub(super) const TITLE: f64 = 2.2;
pub(super) const METER: f64 = 2.5;

/// The distance between two islands.
pub(super) const CHANNEL: f64 = 1.8;

/// The room for a crown above a disc, and between a disc and its words.
pub(super) const CROWN: f64 = 0.9;
pub(super) const CLEARANCE: f64 = 0.4;

/// How much room a server has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ServerDetail {
    /// A small disc without words.
    Number,
    Small,
    Large,
}

impl ServerDetail {
    fn diameter(self) -> f64 {
        match self {
            ServerDetail::Number => 2.0,
            ServerDetail::Small => 2.4,
            ServerDetail::Large => 3.6,
        }
    }

    /// The width of a server's words.
    pub(super) fn width(self) -> f64 {
        match self {
            ServerDetail::Number => 2.6,
            ServerDetail::Small => 6.3,
            ServerDetail::Large => 7.6,
        }
    }

    /// The room for a disc with so many lines of words, in pixels.
    pub(super) fn footprint(self, lines: usize, type_size: f64) -> (f64, f64) {
        let words = if lines == 0 { 0.0 } else { CLEARANCE + lines as f64 * ROW };
        (self.width() * type_size, (CROWN + self.diameter() + words) * type_size)
    }

    /// The least distance between two footprints.
    pub(super) fn gap(self) -> f64 {
        match self {
            ServerDetail::Number => 0.1,
            ServerDetail::Small => 0.3,
            ServerDetail::Large => 1.0,
        }
    }
}

/// A client, and the server beside which it stands.
pub(super) type ClientSpot = (ClientId, Option<ServerId>);

/// The places, in pixels.
#[derive(Clone, Debug, PartialEq)]
pub struct Layout {
    pub size: (f64, f64),
    /// The part of the picture for servers and clients.
    pub area: Area,
    pub type_size: f64,
    pub detail: ServerDetail,
    /// How many lines of words each server has room for.
    pub(super) lines: usize,
    /// A deployment has one, around all its sites.
    pub islands: Vec<IslandPlace>,
    pub sites: SitePlan,
    /// The square around each disc.
    pub servers: Vec<(ServerId, Area)>,
    /// The room of each disc with its crown and its words.
    pub(super) footprints: Vec<(ServerId, Area)>,
    /// The clients that have room.
    pub clients: Vec<ClientPlace>,
    /// The room of the button in the corner.
    pub(super) corner: Option<Area>,
    /// The ends of the lines that would run behind a server otherwise.
    pub(super) detours: BTreeMap<(Place, Place), (Point, Point)>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct IslandPlace {
    pub members: Vec<ServerId>,
    pub area: Area,
    /// The part between title and meter.
    pub body: Area,
    pub has_meter: bool,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ClientPlace {
    pub id: ClientId,
    pub area: Area,
    /// The centre of its disc.
    pub at: Point,
    /// The room for its request and result.
    pub words: Option<Area>,
}

impl Layout {
    /// A layout with nothing in it.
    pub(crate) fn new(size: (f64, f64), area: Area, type_size: f64) -> Layout {
        Layout {
            size,
            area,
            type_size,
            detail: ServerDetail::Large,
            lines: 0,
            islands: Vec::new(),
            sites: SitePlan::default(),
            servers: Vec::new(),
            footprints: Vec::new(),
            clients: Vec::new(),
            corner: None,
            detours: BTreeMap::new(),
        }
    }

    pub(super) fn add_server(&mut self, id: ServerId, at: Point, has_words_above: bool) {
        let (width, height) = self.detail.footprint(self.lines, self.type_size);
        let footprint = Area::around(at, width, height);
        let diameter = self.detail.diameter() * self.type_size;
        let top = if has_words_above { footprint.bottom - diameter } else { footprint.top + CROWN * self.type_size };

        self.servers.push((id, Area::new(at.x - diameter / 2.0, top, diameter, diameter)));
        self.footprints.push((id, footprint));
    }

    pub(super) fn has_words_above(&self, id: ServerId) -> bool {
        let mut places = self.servers.iter().zip(&self.footprints);
        places.any(|((server, disc), (_, footprint))| {
            *server == id && self.lines > 0 && disc.middle().y > footprint.middle().y
        })
    }

    /// A point as shares of the servers' room, in which a link keeps the place of a moved server.
    pub fn shares_of(&self, at: Point) -> (f64, f64) {
        ((at.x - self.area.left) / self.area.width(), (at.y - self.area.top) / self.area.height())
    }
    pub fn server(&self, id: ServerId) -> Option<Area> {
        self.servers.iter().find(|(server, _)| *server == id).map(|(_, area)| *area)
    }

    /// The disc of a server or a client.
    pub fn area_of(&self, place: Place) -> Option<Area> {
        match place {
            Place::Server(id) => self.server(id),
            Place::Client(id) => {
                let client = self.clients.iter().find(|client| client.id == id)?;
                Some(Area::around(client.at, self.type_size * 2.0, self.type_size * 2.0))
            }
        }
    }

    /// The ends of the line between two places, at their edges.
    pub fn ends(&self, from: Place, to: Place) -> Option<(Point, Point)> {
        if let Some(ends) = self.detours.get(&(from, to)) {
            return Some(*ends);
        }

        let (from, to) = (self.area_of(from)?, self.area_of(to)?);
        let edge = |disc: Area, other: Area| disc.middle().ahead(other.middle(), disc.width() / 2.0);
        Some((edge(from, to), edge(to, from)))
    }

    pub fn island_of(&self, server: ServerId) -> Option<&IslandPlace> {
        self.islands.iter().find(|island| island.members.contains(&server))
    }

    /// All pairs of servers that share an island, the smaller id first.
    pub(super) fn links(&self) -> impl Iterator<Item = (ServerId, ServerId)> {
        self.islands.iter().flat_map(|IslandPlace { members, .. }| {
            members.iter().flat_map(|a| members.iter().filter(move |b| a < *b).map(|b| (*a, *b)))
        })
    }

    pub(super) fn taken(&self) -> Taken {
        let mut taken = Taken::new(self.size.0, self.size.1);
        self.servers.iter().for_each(|(_, disc)| taken.area(*disc));
        self.corner.iter().for_each(|corner| taken.area(*corner));
        taken
    }

    pub(super) fn with_detours(mut self, seats: &[ClientSpot]) -> Layout {
        let links = self.links().map(|(a, b)| (Place::Server(a), Place::Server(b)));
        let tethers =
            seats.iter().filter_map(|(client, server)| Some((Place::Client(*client), Place::Server((*server)?))));

        let detour = |(from, to): (Place, Place)| {
            let others = self.servers.iter().filter(|(id, _)| ![from, to].contains(&Place::Server(*id)));
            let others: Vec<Area> = others.map(|(_, footprint)| *footprint).collect();
            let (start, end) =
                super::detours::between(self.area_of(from)?, self.area_of(to)?, &others, self.type_size)?;
            Some([((from, to), (start, end)), ((to, from), (end, start))])
        };
        self.detours = links.chain(tethers).filter_map(detour).flatten().collect();
        self
    }
}
