//! Where islands, servers and clients stand, and how much the servers can show. Constants are in type sizes.

use super::arrangement::{Room, divide};
use super::islands::Island;
use super::site_plan::{Grid, ROW, SitePlan};
use crate::drawing::point;
use crate::geometry::{Area, Point, Taken};
use crate::pictures::Scene;
use std::rc::Rc;
use zebu_core::collections::BTreeMap;
use zebu_core::id::ServerId;
use zebu_core::sim::command::ClientId;
use zebu_core::sim::deployment::Deployment;
use zebu_core::typed::view::Place;
use zebu_scenario_file::saved_run::Geometry;

/// The heights of an island's title and of its meter.
pub(super) const TITLE: f64 = 2.2;
pub(super) const METER: f64 = 2.5;

/// The room for the words at each end of a title.
const TITLE_WIDTH: f64 = 15.0;

/// The distance between two islands.
pub(super) const CHANNEL: f64 = 1.8;

/// A client with its request and result, and one without them.
const CLIENT: (f64, f64) = (7.8, 5.8);
const BARE_CLIENT: (f64, f64) = (2.3, 2.3);

/// With more clients than this, only two have words.
const FEW_CLIENTS: usize = 6;

/// Pixels. Cards give up their logs before their type gets smaller than this, unless the screen is that small.
const COMFORTABLE_TYPE: f64 = 15.0;

/// The last thing that a card has room for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Detail {
    Number,
    Role,
    Value,
    Log,
}

impl Detail {
    fn card(self) -> (f64, f64) {
        match self {
            Detail::Number => (2.8, 2.0),
            Detail::Role => (6.3, 3.1),
            Detail::Value => (8.6, 3.7),
            Detail::Log => (9.6, 5.7),
        }
    }

    /// The height of the id and the role.
    pub(super) fn heading(self) -> f64 {
        if self == Detail::Role { 3.1 } else { 2.0 }
    }

    /// The least distance between two cards.
    fn gap(self) -> f64 {
        match self {
            Detail::Number => 0.4,
            Detail::Role => 0.9,
            Detail::Value => 1.5,
            Detail::Log => 1.9,
        }
    }
}

/// A client, and the server beside which it stands.
pub(super) type Seat = (ClientId, Option<ServerId>);

#[derive(Clone, PartialEq)]
pub(super) struct Request {
    size: (f64, f64),
    types: (f64, f64),
    islands: Vec<Vec<ServerId>>,
    /// The servers of each site of a deployment, and the number of lines below their headings.
    sites: Vec<Vec<ServerId>>,
    lines: f64,
    seats: Vec<Seat>,
    geometry: Geometry,
    leaders: Vec<ServerId>,
    moved: BTreeMap<ServerId, (f64, f64)>,
}

/// Keeps the last layout, because finding one takes many tries.
#[derive(Default)]
pub struct LayoutCache(Option<(Request, Rc<Layout>)>);

impl LayoutCache {
    pub(super) fn get(&mut self, request: Request) -> Rc<Layout> {
        let known = self.0.take().filter(|(known, _)| *known == request);
        let layout = known.map_or_else(|| Rc::new(request.solve().with_detours(&request.seats)), |(_, layout)| layout);
        self.0 = Some((request, layout.clone()));
        layout
    }
}

/// The places, in pixels.
#[derive(Clone, Debug, PartialEq)]
pub struct Layout {
    pub size: (f64, f64),
    pub type_size: f64,
    pub detail: Detail,
    /// A deployment has one, around all its sites.
    pub islands: Vec<IslandPlace>,
    pub sites: SitePlan,
    pub servers: Vec<(ServerId, Area)>,
    /// The clients that have room.
    pub clients: Vec<ClientPlace>,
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
    pub has_words: bool,
}

#[derive(Clone, Copy)]
struct Choice {
    detail: Detail,
    type_size: f64,
    /// The number of islands side by side.
    columns: usize,
    /// Whether the sides of the islands are kept free for clients.
    has_margins: bool,
}

impl Request {
    pub(super) fn new(
        scene: &Scene<'_>,
        islands: &[Island<'_>],
        seats: Vec<Seat>,
        deployment: Option<&Deployment>,
    ) -> Request {
        let sites = deployment.iter().flat_map(|all| all.sites.iter().map(|site| all.servers_in(&site.name).collect()));
        let geometry = scene.options.geometry;
        let wide =
            if scene.view.servers.len() <= 3 { scene.type_size(50.0, 22.0) } else { scene.type_size(58.0, 24.5) };
        let leaders = islands.iter().filter_map(|island| Some(island.leader?.id));
        Request {
            size: scene.size,
            types: (scene.smallest_type, wide.max(scene.type_size(34.0, 34.0))),
            islands: islands.iter().map(|island| island.servers.iter().map(|server| server.id).collect()).collect(),
            sites: sites.collect(),
            lines: if scene.texts.is_weighted { 3.0 } else { 2.0 },
            seats,
            geometry,
            leaders: leaders.filter(|_| geometry == Geometry::Row).collect(),
            moved: scene.options.moved.clone(),
        }
    }

    /// The first choice with room for everything. Failing that, clients lose their words, and then cards may touch.
    fn solve(&self) -> Layout {
        if !self.sites.is_empty() {
            return self.solve_sites();
        }

        let mut without_words = None;
        for choice in self.choices() {
            if choice.detail < Detail::Value && without_words.is_some() {
                break;
            }
            let (mut layout, fits) = self.place_servers(choice);
            if !fits {
                continue;
            }
            layout.place_clients(&self.seats);
            let wanted = if choice.detail == Detail::Log { 2 } else { 1 };
            if layout.clients.iter().filter(|client| client.has_words).count() >= self.seats.len().min(wanted) {
                return layout;
            }
            without_words.get_or_insert(layout);
        }

        let columns = self.islands.len().isqrt().max(1);
        let tightest = Choice { detail: Detail::Number, type_size: self.types.0, columns, has_margins: false };
        without_words.unwrap_or_else(|| self.place_servers(tightest).0)
    }

    fn solve_sites(&self) -> Layout {
        let (detail, grid) = self.best_grid();
        let sites = grid.plan(&self.sites);
        let mut servers = Vec::new();
        for ((members, centres), site) in self.sites.iter().zip(grid.centres(&sites, &self.sites)).zip(&sites.areas) {
            let room = grid.room(&sites, *site, members.len()).centres;
            for (id, at) in members.iter().zip(centres) {
                let at = self.moved.get(id).map_or(at, |(x, y)| room.nearest(point(x * self.size.0, y * self.size.1)));
                servers.push((*id, Area::around(at, grid.card.0, grid.card.1)));
            }
        }

        let area = Area::new(0.0, 0.0, self.size.0, self.size.1);
        let body = Area { top: grid.area.top, ..area };
        let islands = vec![IslandPlace { members: self.sites.concat(), area, body, has_meter: false }];
        let mut layout = Layout {
            size: self.size,
            type_size: grid.type_size,
            detail,
            islands,
            sites,
            servers,
            clients: Vec::new(),
            detours: BTreeMap::new(),
        };
        layout.place_clients(&self.seats);
        layout
    }

    /// The cards say as much as there is room for, in the largest type.
    fn best_grid(&self) -> (Detail, Grid) {
        let ((smallest, largest), count, all) = (self.types, self.sites.len(), self.lines);
        let cards = [
            (Detail::Value, all),
            (Detail::Value, all - 1.0),
            (Detail::Role, all - 1.0),
            (Detail::Value, 1.0),
            (Detail::Role, 0.0),
            (Detail::Number, 0.0),
        ];
        for (detail, lines) in cards {
            // Sites have no meter below them, so the type can be a little larger than that of islands.
            let sizes = (smallest as u32..=(largest * 1.15) as u32).rev().map(f64::from);
            let mut grids =
                sizes.flat_map(|size| (1..=count).rev().map(move |columns| self.grid(detail, lines, size, columns)));
            if let Some(grid) = grids.find(|grid| grid.fits(&self.sites)) {
                return (detail, grid);
            }
        }

        let tightest =
            |columns| Grid { gap: 1.0, lists_routes: false, ..self.grid(Detail::Number, 0.0, smallest, columns) };
        (
            Detail::Number,
            (1..=count).map(tightest).find(|grid| grid.fits(&self.sites)).unwrap_or(tightest(count.min(3))),
        )
    }

    /// The user's own clients stand beside the sites, or below them.
    fn grid(&self, detail: Detail, lines: f64, size: f64, columns: usize) -> Grid {
        let mut area = Area { top: METER * size, ..Area::new(0.0, 0.0, self.size.0, self.size.1).grown(-size * 0.5) };
        match self.seats.len() {
            0 => {}
            _ if self.size.0 < self.size.1 * 1.2 => area.bottom -= CLIENT.1 * size,
            1 | 2 => area.right -= CLIENT.0 * size,
            _ => area.right -= (CLIENT.0 * 2.0 + 1.0) * size,
        }

        let width = if detail == Detail::Value { Detail::Log } else { detail }.card().0;
        let card = (width * size, (detail.heading() + lines * ROW) * size);
        Grid { area, columns, type_size: size, card, gap: detail.gap() * size, lists_routes: true }
    }

    /// The best first.
    fn choices(&self) -> Vec<Choice> {
        let ((smallest, largest), count) = (self.types, self.islands.len());
        let mut choices = Vec::new();
        for detail in [Detail::Log, Detail::Value, Detail::Role, Detail::Number] {
            let least =
                if detail == Detail::Log { COMFORTABLE_TYPE.min(largest * 0.8).max(smallest) } else { smallest };
            for step in 0..=(largest - least) as u32 {
                for index in 0..count {
                    let columns = if self.size.0 > self.size.1 * 1.2 { count - index } else { index + 1 };
                    let type_size = largest - f64::from(step);
                    choices.extend([true, false].map(|has_margins| Choice { detail, type_size, columns, has_margins }));
                }
            }
        }

        // A few islands are easiest to compare in one line. A large ring leaves no room for clients in its corners.
        let is_large_ring = count == 1 && self.islands.iter().any(|island| island.len() > 5);
        choices.retain(|choice| count > 3 || choice.columns == 1 || choice.columns == count);
        choices.retain(|choice| choice.has_margins || !is_large_ring || choice.detail < Detail::Log);
        choices
    }

    /// Also returns whether the cards keep their distance.
    fn place_servers(&self, choice: Choice) -> (Layout, bool) {
        let Choice { detail, type_size, .. } = choice;
        let card = (detail.card().0 * type_size, detail.card().1 * type_size);
        let islands = self.place_islands(choice);

        let (mut servers, mut fits) = (Vec::new(), true);
        for island in &islands {
            let room = Room { centres: self.room_for_centres(island, choice, card), card };
            let places = self.arrange(&room, &island.members, choice);
            fits &= room.gap(&places) >= detail.gap() * type_size && island.area.width() >= type_size * 6.0;
            for (id, at) in island.members.iter().zip(places) {
                let at = self.moved_place(*id, island, card).unwrap_or(at);
                servers.push((*id, Area::around(at, card.0, card.1)));
            }
        }
        (
            Layout {
                size: self.size,
                type_size,
                detail,
                islands,
                sites: SitePlan::default(),
                servers,
                clients: Vec::new(),
                detours: BTreeMap::new(),
            },
            fits,
        )
    }

    /// Rows of islands. Each gets room by its servers, so that nothing else moves when a client does.
    fn place_islands(&self, Choice { type_size: size, columns, .. }: Choice) -> Vec<IslandPlace> {
        let weight = |members: &Vec<ServerId>| 1.0 + members.len() as f64 * 0.8;
        let whole = Area::new(0.0, 0.0, self.size.0, self.size.1).grown(-size * 0.35);
        let rows = self.islands.chunks(columns);
        let heights = rows.clone().map(|row| row.iter().map(weight).fold(0.0, f64::max) + 1.0).collect();

        let mut places = Vec::new();
        for (row, (top, bottom)) in rows.zip(divide(whole.top, whole.bottom, CHANNEL * size, heights)) {
            let columns = divide(whole.left, whole.right, CHANNEL * size, row.iter().map(weight).collect());
            for (members, (left, right)) in row.iter().zip(columns) {
                let area = Area { left, top, right, bottom };
                let has_meter = area.height() >= size * 10.5;
                let bottom = bottom - size * if has_meter { METER } else { 0.2 };
                let body = Area { top: top + TITLE * size, bottom, ..area.grown(-size * 0.3) };
                places.push(IslandPlace { members: members.clone(), area, body, has_meter });
            }
        }
        places
    }

    fn room_for_centres(&self, island: &IslandPlace, choice: Choice, card: (f64, f64)) -> Area {
        let (size, mut room) = (choice.type_size, island.body);
        let margin = (CLIENT.0 + 0.8) * size;
        if choice.has_margins && self.islands.len() == 1 {
            (room.left, room.right) = (room.left + margin, room.right - margin);
        } else if choice.has_margins && island.members.len() == 2 {
            if room.middle().x < self.size.0 / 2.0 { room.left += margin } else { room.right -= margin }
        }

        // Crowns and notes stand above and below the cards. Few cards stay together on a large island.
        let edge = size * if choice.detail >= Detail::Value { 2.0 } else { 1.2 };
        let widest = card.0 * if island.members.len() == 4 { 2.0 } else { island.members.len() as f64 * 0.9 };
        if choice.detail == Detail::Log && island.members.len() <= 4 {
            room.top += size * 0.6;
        }
        Area::around(room.middle(), (room.width() - card.0 - size).min(widest), room.height() - card.1 - edge)
    }

    fn arrange(&self, room: &Room, members: &[ServerId], choice: Choice) -> Vec<Point> {
        let count = members.len();
        let wanted = match self.geometry {
            Geometry::Ring => room.ring(count),
            Geometry::Row => room.row(count, members.iter().position(|id| self.leaders.contains(id))),
            Geometry::Centres => room.datacentres(count),
        };
        let is_tight = room.gap(&wanted) < choice.detail.gap() * choice.type_size;
        let allows_grid = choice.detail == Detail::Number || choice.detail == Detail::Role && self.islands.len() > 1;
        if is_tight && allows_grid { room.grid(count) } else { wanted }
    }

    /// Where somebody has put a server. During a partition its island decides.
    fn moved_place(&self, id: ServerId, island: &IslandPlace, card: (f64, f64)) -> Option<Point> {
        let (x, y) = self.moved.get(&id).filter(|_| self.islands.len() == 1)?;
        let room = Area::around(island.body.middle(), island.body.width() - card.0, island.body.height() - card.1);
        Some(room.nearest(point(x * self.size.0, y * self.size.1)))
    }
}

impl Layout {
    pub fn server(&self, id: ServerId) -> Option<Area> {
        self.servers.iter().find(|(server, _)| *server == id).map(|(_, area)| *area)
    }

    /// A server's card or a client's disc.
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
        Some((from.exit(from.middle(), to.middle()), to.exit(to.middle(), from.middle())))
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
        self.servers.iter().for_each(|(_, card)| taken.area(*card));
        taken
    }

    fn with_detours(mut self, seats: &[Seat]) -> Layout {
        let links = self.links().map(|(a, b)| (Place::Server(a), Place::Server(b)));
        let tethers =
            seats.iter().filter_map(|(client, server)| Some((Place::Client(*client), Place::Server((*server)?))));

        let detour = |(from, to): (Place, Place)| {
            let others = self.servers.iter().filter(|(id, _)| ![from, to].contains(&Place::Server(*id)));
            let others: Vec<Area> = others.map(|(_, card)| *card).collect();
            let (start, end) =
                super::detours::between(self.area_of(from)?, self.area_of(to)?, &others, self.type_size)?;
            Some([((from, to), (start, end)), ((to, from), (end, start))])
        };
        self.detours = links.chain(tethers).filter_map(detour).flatten().collect();
        self
    }

    fn place_clients(&mut self, seats: &[Seat]) {
        let mut taken = Taken::new(self.size.0, self.size.1);
        self.servers.iter().for_each(|(_, card)| taken.area(card.grown(self.type_size * 0.6)));
        self.sites.areas.iter().for_each(|site| taken.area(*site));

        for IslandPlace { area, body, .. } in &self.islands {
            let (title, width) = (Area { bottom: body.top, ..*area }, (TITLE_WIDTH * self.type_size).min(area.width()));
            taken.area(Area { right: title.left + width, ..title });
            taken.area(Area { left: title.right - width, ..title });
        }

        for (index, (id, server)) in seats.iter().enumerate() {
            let may_speak = seats.len() <= FEW_CLIENTS || index < 2;
            let with_words = may_speak.then(|| self.seat_near(*server, CLIENT, &taken)).flatten();
            let with_words = with_words.filter(|seat| index < 2 || !self.is_behind_a_server(*seat, *server));
            let Some(area) = with_words.or_else(|| self.seat_near(*server, BARE_CLIENT, &taken)) else { continue };
            taken.area(area);
            self.clients.push(ClientPlace {
                id: *id,
                area,
                at: self.disc_in(area, *server),
                has_words: with_words.is_some(),
            });
        }
    }

    /// The disc is between the words and the server, so that its line doesn't cross them.
    fn disc_in(&self, seat: Area, server: Option<ServerId>) -> Point {
        let inset = self.type_size * BARE_CLIENT.1 / 2.0;
        let is_above =
            server.and_then(|id| self.server(id)).is_some_and(|card| seat.middle().y < card.top + inset / 2.0);
        point(seat.middle().x, if is_above { seat.bottom - inset } else { seat.top + inset })
    }

    /// Whether another card stands between a client and its server.
    fn is_behind_a_server(&self, seat: Area, server: Option<ServerId>) -> bool {
        let (disc, card) = (
            self.disc_in(seat, server),
            server.and_then(|id| self.server(id)).unwrap_or(Area::new(0.0, 0.0, 0.0, 0.0)),
        );
        self.servers.iter().any(|(_, other)| *other != card && other.is_crossed(disc, card.middle()))
    }

    /// The best free place for a client: close to its server, on no link, and with a clear line to the server.
    fn seat_near(&self, server: Option<ServerId>, (width, height): (f64, f64), taken: &Taken) -> Option<Area> {
        let size = self.type_size;
        let island = server.and_then(|id| self.island_of(id)).or(self.islands.first())?;
        let card = server.and_then(|id| self.server(id)).unwrap_or(Area::new(0.0, 0.0, 0.0, 0.0));
        let centres: Vec<Point> = island.members.iter().filter_map(|id| Some(self.server(*id)?.middle())).collect();

        let mean = |part: fn(&Point) -> f64| centres.iter().map(part).sum::<f64>() / centres.len() as f64;
        let middle = point(mean(|at| at.x), mean(|at| at.y));

        let mut best: Option<(f64, Area)> = None;
        for seat in positions(
            Area { top: island.area.top + size * 0.2, ..island.body },
            width * size,
            height * size,
            size * 0.9,
        ) {
            let disc = self.disc_in(seat, server);
            let distance = (disc.distance(card.nearest(disc)) / size - width * 0.65).abs();
            let cost = distance + (disc.y - card.middle().y + size).abs() / size * 0.3;
            if best.is_some_and(|(best, _)| best <= cost) || !taken.is_free(&seat) {
                continue;
            }

            let is_on_link = centres.iter().any(|a| centres.iter().chain([&middle]).any(|b| seat.is_crossed(*a, *b)));
            let is_behind = self.is_behind_a_server(seat, server);
            let cost = cost + if is_on_link { 10.0 } else { 0.0 } + if is_behind { 20.0 } else { 0.0 };
            if best.is_none_or(|(best, _)| cost < best) {
                best = Some((cost, seat));
            }
        }
        best.map(|(_, seat)| seat)
    }
}

/// Boxes of one size all over `room`, about `step` apart.
fn positions(room: Area, width: f64, height: f64, step: f64) -> impl Iterator<Item = Area> {
    let offsets = move |spare: f64| {
        let count = (spare / step).ceil().max(1.0);
        (0..=count as u32).filter(move |_| spare >= 0.0).map(move |index| spare * f64::from(index) / count)
    };
    offsets(room.width() - width).flat_map(move |x| {
        offsets(room.height() - height).map(move |y| Area::new(room.left + x, room.top + y, width, height))
    })
}
