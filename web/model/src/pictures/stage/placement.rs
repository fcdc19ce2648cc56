//! Finds the layout in which the servers say most, in the largest type. Constants are in type sizes.

use super::arrangement::{Room, divide};
use super::client_places::UPRIGHT;
use super::layout::{CHANNEL, ClientSpot, IslandPlace, Layout, METER, ServerDetail, TITLE};
use super::regions::Regions;
use super::site_plan::{Grid, ROW};
use crate::drawing::point;
use crate::geometry::{Area, Point};
use crate::islands::Island;
use crate::pictures::Scene;
use std::rc::Rc;
use zebu_core::collections::BTreeMap;
use zebu_core::id::ServerId;
use zebu_core::sim::deployment::Deployment;
use zebu_scenario_file::saved_run::Geometry;

/// A narrower island has a title of two lines.
const NARROW: f64 = 17.0;

#[derive(Clone, PartialEq)]
pub(super) struct LayoutRequest {
    size: (f64, f64),
    area: Area,
    types: (f64, f64),
    has_meters: bool,
    islands: Vec<Vec<ServerId>>,
    /// The servers of each site of a deployment.
    sites: Vec<Vec<ServerId>>,
    /// How many lines of words a server has to say.
    lines: usize,
    seats: Vec<ClientSpot>,
    geometry: Geometry,
    leaders: Vec<ServerId>,
    moved: BTreeMap<ServerId, (f64, f64)>,
    corner: Option<Area>,
}

/// Keeps the last layout, because finding one takes many tries.
#[derive(Default)]
pub struct LayoutCache(Option<(LayoutRequest, Rc<Layout>)>);

impl LayoutCache {
    pub(super) fn get(&mut self, request: LayoutRequest) -> Rc<Layout> {
        let known = self.0.take().filter(|(known, _)| *known == request);
        let layout = known.map_or_else(|| Rc::new(request.solve().with_detours(&request.seats)), |(_, layout)| layout);
        self.0 = Some((request, layout.clone()));
        layout
    }
}

#[derive(Clone, Copy)]
struct LayoutChoice {
    detail: ServerDetail,
    lines: usize,
    type_size: f64,
    /// The number of islands side by side.
    columns: usize,
    /// Whether the sides of the islands are kept free for clients.
    has_margins: bool,
}

impl LayoutRequest {
    pub(super) fn new(
        scene: &Scene<'_>,
        regions: &Regions,
        islands: &[Island<'_>],
        seats: Vec<ClientSpot>,
        deployment: Option<&Deployment>,
    ) -> LayoutRequest {
        let sites = deployment.iter().flat_map(|all| all.sites.iter().map(|site| all.servers_in(&site.name).collect()));
        let geometry = scene.options.geometry;
        let leaders = match geometry {
            Geometry::Row => islands.iter().filter_map(|island| Some(island.leader?.id)).collect(),
            Geometry::Ring | Geometry::Centres => Vec::new(),
        };

        let area = regions.servers;
        let height = if scene.view.servers.len() <= 3 { 20.0 } else { 24.0 };
        let largest = Scene { size: (area.width(), area.height()), ..*scene }
            .type_size(if regions.is_wide { 37.0 } else { 28.0 }, height);

        LayoutRequest {
            size: scene.size,
            area,
            types: (scene.smallest_type, largest),
            has_meters: regions.logs.is_none(),
            islands: islands.iter().map(|island| island.servers.iter().map(|server| server.id).collect()).collect(),
            sites: sites.collect(),
            lines: super::server::line_count(scene, regions, deployment.is_some()),
            seats,
            geometry,
            leaders,
            moved: scene.options.moved.clone(),
            corner: None,
        }
    }

    /// The same, with no client in the room of the corner's button.
    pub(super) fn around(self, corner: Option<Area>) -> LayoutRequest {
        LayoutRequest { corner, ..self }
    }

    /// The first choice with room for everything. Failing that, clients stand on links or lose their words, and then
    /// servers may touch.
    fn solve(&self) -> Layout {
        if !self.sites.is_empty() {
            return self.solve_sites();
        }

        let speaking = |layout: &Layout| layout.clients.iter().filter(|client| client.words.is_some()).count();
        let mut crowded: Option<Layout> = None;
        for choice in self.choices() {
            // A better place for a client is not worth fewer words, or much smaller ones.
            let is_too_small = |layout: &Layout| speaking(layout) > 0 && choice.type_size < layout.type_size * 0.8;
            if crowded.as_ref().is_some_and(is_too_small) {
                continue;
            }
            if crowded.as_ref().is_some_and(|layout| choice.lines < layout.lines) {
                break;
            }
            let (mut layout, fits) = self.place_servers(choice);
            if !fits {
                continue;
            }

            if layout.place_clients(&self.seats) >= self.seats.len().min(2) {
                return layout;
            }
            if crowded.as_ref().is_none_or(|other| speaking(other) < speaking(&layout)) {
                crowded = Some(layout);
            }
        }

        let columns = self.islands.len().isqrt().max(1);
        let tightest = LayoutChoice {
            detail: ServerDetail::Number,
            lines: 0,
            type_size: self.types.0,
            columns,
            has_margins: false,
        };
        crowded.unwrap_or_else(|| self.place_servers(tightest).0)
    }

    fn solve_sites(&self) -> Layout {
        let (detail, lines, grid) = self.best_grid();
        let sites = grid.plan(&self.sites);
        let mut layout =
            Layout { detail, lines, corner: self.corner, ..Layout::new(self.size, self.area, grid.type_size) };

        for ((members, centres), site) in self.sites.iter().zip(grid.centres(&sites, &self.sites)).zip(&sites.areas) {
            let room = grid.room(&sites, *site, members.len()).centres;
            for (id, at) in members.iter().zip(centres) {
                let at = self.chosen_place(*id).map_or(at, |chosen| room.nearest(chosen));
                layout.add_server(*id, at, at.y < room.middle().y - grid.footprint.1 / 2.0);
            }
        }

        let body = Area { top: grid.area.top, ..self.area };
        layout.islands = vec![IslandPlace { members: self.sites.concat(), area: self.area, body, has_meter: false }];
        layout.sites = sites;
        layout.place_clients(&self.seats);
        layout
    }

    /// The servers say as much as there is room for, in the largest type.
    fn best_grid(&self) -> (ServerDetail, usize, Grid) {
        let count = self.sites.len();
        for (detail, lines, size) in self.sizes() {
            let mut grids = (1..=count).rev().map(|columns| self.grid(detail, lines, size, columns));
            if let Some(grid) = grids.find(|grid| grid.fits(&self.sites)) {
                return (detail, lines, grid);
            }
        }

        let tightest = |columns| Grid {
            gap: 0.0,
            lists_routes: false,
            ..self.grid(ServerDetail::Number, 0, self.types.0, columns)
        };
        (
            ServerDetail::Number,
            0,
            (1..=count).map(tightest).find(|grid| grid.fits(&self.sites)).unwrap_or(tightest(count.min(3))),
        )
    }

    /// Discs, numbers of lines and type sizes, the best first. Discs shrink before the type gets hard to read.
    fn sizes(&self) -> Vec<(ServerDetail, usize, f64)> {
        let (smallest, largest) = self.types;
        let small = (1..=self.lines).rev().map(|lines| (ServerDetail::Small, lines));

        let mut sizes = Vec::new();
        for (detail, lines) in
            [(ServerDetail::Large, self.lines)].into_iter().chain(small).chain([(ServerDetail::Number, 0)])
        {
            let least = if detail == ServerDetail::Large { (largest * 0.85).max(smallest) } else { smallest };
            sizes.extend((least as u32..=largest as u32).rev().map(|size| (detail, lines, f64::from(size))));
        }
        sizes
    }

    /// The user's own clients stand beside the sites, or below them.
    fn grid(&self, detail: ServerDetail, lines: usize, size: f64, columns: usize) -> Grid {
        let mut area = Area { top: self.area.top + METER * size, ..self.area };
        match self.seats.len() {
            0 => {}
            _ if area.width() < area.height() * 1.2 => area.bottom -= UPRIGHT.1 * size,
            1 | 2 => area.right -= UPRIGHT.0 * size,
            _ => area.right -= (UPRIGHT.0 * 2.0 + 1.0) * size,
        }

        let footprint = detail.footprint(lines, size);
        Grid { area, columns, type_size: size, footprint, gap: detail.gap() * size, lists_routes: true }
    }

    /// The best first.
    fn choices(&self) -> Vec<LayoutChoice> {
        let count = self.islands.len();
        let mut choices = Vec::new();
        for (detail, lines, type_size) in self.sizes() {
            for index in 0..count {
                let columns = if self.area.width() > self.area.height() { count - index } else { index + 1 };
                choices.extend([false, true].map(|has_margins| LayoutChoice {
                    detail,
                    lines,
                    type_size,
                    columns,
                    has_margins,
                }));
            }
        }

        // A few islands are easiest to compare in one line.
        choices.retain(|choice| count > 3 || choice.columns == 1 || choice.columns == count);
        choices
    }

    /// Also returns whether the footprints keep their distance.
    fn place_servers(&self, choice: LayoutChoice) -> (Layout, bool) {
        let LayoutChoice { detail, lines, type_size, .. } = choice;
        let footprint = detail.footprint(lines, type_size);
        let mut layout = Layout { detail, lines, corner: self.corner, ..Layout::new(self.size, self.area, type_size) };

        let mut fits = true;
        for island in self.place_islands(choice) {
            let room = Room { centres: self.room_for_centres(&island, choice, footprint), footprint };
            let places = self.arrange(&room, &island.members, choice);
            fits &= room.gap(&places) >= detail.gap() * type_size && island.area.width() >= type_size * 6.0;

            for (id, at) in island.members.iter().zip(places) {
                let at = self.moved_place(*id, &island, footprint).unwrap_or(at);
                // Words stand outside the ring, where no message passes.
                layout.add_server(*id, at, at.y < room.centres.middle().y - 1.0);
            }
            layout.islands.push(island);
        }
        (layout, fits)
    }

    /// Rows of islands. Each gets room by its servers, so that nothing else moves when a client does.
    fn place_islands(&self, LayoutChoice { type_size: size, columns, .. }: LayoutChoice) -> Vec<IslandPlace> {
        let weight = |members: &Vec<ServerId>| 1.0 + members.len() as f64 * 0.8;
        let whole = self.area;
        let rows = self.islands.chunks(columns);
        let heights = rows.clone().map(|row| row.iter().map(weight).fold(0.0, f64::max) + 1.0).collect();

        let mut places = Vec::new();
        for (row, (top, bottom)) in rows.zip(divide(whole.top, whole.bottom, CHANNEL * size, heights)) {
            let columns = divide(whole.left, whole.right, CHANNEL * size, row.iter().map(weight).collect());
            for (members, (left, right)) in row.iter().zip(columns) {
                let area = Area { left, top, right, bottom };
                let has_meter = self.has_meters && area.height() >= size * 10.5;
                let bottom = bottom - size * if has_meter { METER } else { 0.2 };
                let is_narrow = area.width() < size * NARROW && area.height() >= size * 14.0;
                let title = if is_narrow { TITLE + ROW } else { TITLE };
                let body = Area { top: top + title * size, bottom, ..area.grown(-size * 0.3) };
                places.push(IslandPlace { members: members.clone(), area, body, has_meter });
            }
        }
        places
    }

    fn room_for_centres(&self, island: &IslandPlace, choice: LayoutChoice, footprint: (f64, f64)) -> Area {
        let size = choice.type_size;
        let mut room = island.body;
        if choice.has_margins && self.has_clients(island) {
            let margin = UPRIGHT.0 * size;
            if room.middle().x <= self.area.middle().x + 1.0 { room.left += margin } else { room.right -= margin }
        }

        // A single server at the top has room between the two ends of the title.
        let count = island.members.len();
        if self.geometry == Geometry::Ring
            && [3, 5].contains(&count)
            && !choice.has_margins
            && room.width() >= size * 37.0
        {
            room.top = island.area.top + size * 0.5;
        }

        // A note may follow the words of a server. Few servers stay together on a large island.
        let notes = size * if choice.detail == ServerDetail::Large { 1.8 } else { 0.4 };
        let height = room.height() - footprint.1 - notes;
        let beside_clients = room.width() - footprint.0 - UPRIGHT.0 * size * 2.0;
        let round = (height * 1.1).max(footprint.0 * (count as f64 * 0.47).max(2.3));
        let widest = round.max(beside_clients.min(size * (16.0 + count as f64 * 3.0)));
        Area::around(room.middle(), (room.width() - footprint.0).min(widest), height)
    }

    fn has_clients(&self, island: &IslandPlace) -> bool {
        self.seats.iter().any(|(_, server)| server.is_none_or(|server| island.members.contains(&server)))
    }

    fn arrange(&self, room: &Room, members: &[ServerId], choice: LayoutChoice) -> Vec<Point> {
        let count = members.len();
        let wanted = match self.geometry {
            Geometry::Ring => room.ring(count),
            Geometry::Row => room.row(count, members.iter().position(|id| self.leaders.contains(id))),
            Geometry::Centres => room.datacentres(count),
        };
        let is_tight = room.gap(&wanted) < choice.detail.gap() * choice.type_size;
        let keeps_roles = (4..=6).contains(&count) && choice.lines == 1 && choice.type_size == self.types.0;
        let is_last_resort =
            self.islands.len() > 1 && !choice.has_margins && choice.type_size <= self.types.0.max(self.types.1 * 0.7);
        let allows_grid = choice.detail == ServerDetail::Number
            || choice.detail == ServerDetail::Small && (is_last_resort || keeps_roles);
        if is_tight && allows_grid && !choice.has_margins { room.grid(count) } else { wanted }
    }

    /// Where somebody has put a server. During a partition its island decides.
    fn moved_place(&self, id: ServerId, island: &IslandPlace, footprint: (f64, f64)) -> Option<Point> {
        if self.islands.len() > 1 {
            return None;
        }
        let room =
            Area::around(island.body.middle(), island.body.width() - footprint.0, island.body.height() - footprint.1);
        Some(room.nearest(self.chosen_place(id)?))
    }

    fn chosen_place(&self, id: ServerId) -> Option<Point> {
        let (x, y) = self.moved.get(&id)?;
        Some(point(self.area.left + x * self.area.width(), self.area.top + y * self.area.height()))
    }
}
