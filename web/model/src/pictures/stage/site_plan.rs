//! Where the sites of a deployment and their servers stand. Constants are in type sizes.

use super::arrangement::{Room, divide};
use crate::geometry::{Area, Point};
use zebu_core::id::ServerId;

/// The heights of a site's name, of a line of small type, and of a level of the lines between sites.
pub(super) const NAME: f64 = 1.8;
pub(super) const ROW: f64 = 1.2;
pub(super) const LEVEL: f64 = 1.2;

/// With more sites, round trips are listed and not drawn.
const MAX_CONNECTED: usize = 3;

/// One try to place the sites.
#[derive(Clone, Copy)]
pub(super) struct Grid {
    pub area: Area,
    pub columns: usize,
    pub type_size: f64,
    /// In pixels: the size of a footprint, and the room beside it for crowns and notes.
    pub footprint: (f64, f64),
    pub gap: f64,
    pub lists_routes: bool,
}

/// The places of the sites, in the order of the deployment.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SitePlan {
    pub(super) areas: Vec<Area>,
    /// Whether there is room for the round trips: as lines below the sites, or in words within each.
    pub(super) draws_routes: bool,
    pub(super) lists_routes: bool,
}

impl Grid {
    pub fn plan(&self, sites: &[Vec<ServerId>]) -> SitePlan {
        let (size, count) = (self.type_size, sites.len());
        let draws_routes = self.columns == count && count <= MAX_CONNECTED;
        let bottom = self.area.bottom - if draws_routes { (count - 1) as f64 * LEVEL * size } else { 0.0 };
        let weight = |members: &Vec<ServerId>| 1.5 + members.len() as f64;

        let rows = sites.chunks(self.columns);
        let heights = rows.clone().map(|row| 1.5 + row.iter().map(weight).fold(0.0, f64::max)).collect();
        let mut areas = Vec::new();
        for (row, (top, bottom)) in rows.zip(divide(self.area.top, bottom, size * 0.6, heights)) {
            let columns = divide(self.area.left, self.area.right, size, row.iter().map(weight).collect());
            areas.extend(columns.into_iter().map(|(left, right)| Area { left, top, right, bottom }));
        }
        SitePlan { areas, draws_routes, lists_routes: self.lists_routes && !draws_routes }
    }

    pub fn fits(&self, sites: &[Vec<ServerId>]) -> bool {
        let plan = self.plan(sites);
        sites.iter().zip(&plan.areas).all(|(members, area)| {
            let room = self.room(&plan, *area, members.len());
            area.width() >= self.type_size * 8.0
                && (members.is_empty() || room.gap(&room.grid(members.len())) >= self.gap)
        })
    }

    /// The centres of the footprints, site by site. Each site takes the pattern with the fewest links behind discs.
    pub fn centres(&self, plan: &SitePlan, sites: &[Vec<ServerId>]) -> Vec<Vec<Point>> {
        let rooms = sites.iter().zip(&plan.areas).map(|(ids, area)| (self.room(plan, *area, ids.len()), ids.len()));
        let mut chosen: Vec<Vec<Point>> = rooms.clone().map(|(room, count)| room.grid(count)).collect();

        for (index, (room, count)) in rooms.enumerate().cycle().take(sites.len() * 2) {
            let patterns = room.patterns(count).into_iter().filter(|places| room.gap(places) >= self.gap);
            let best = patterns.min_by_key(|places| {
                chosen[index].clone_from(places);
                self.hidden_links(&chosen.concat())
            });
            if let Some(best) = best {
                chosen[index] = best;
            }
        }
        chosen
    }

    /// The room for the centres of a site's footprints.
    pub fn room(&self, plan: &SitePlan, site: Area, count: usize) -> Room {
        let (size, footprint) = (self.type_size, self.footprint);
        let footer = ROW * if plan.lists_routes { 2.0 } else { 1.0 } + 0.3;
        let body = Area { top: site.top + NAME * size, bottom: site.bottom - footer * size, ..site };
        let width = (body.width() - footprint.0 - size * 1.4).min(footprint.0 * count as f64 * 0.9);
        Room { centres: Area::around(body.middle(), width, body.height() - footprint.1 - self.gap * 1.6), footprint }
    }

    fn hidden_links(&self, centres: &[Point]) -> usize {
        let hides = |at: &Point, a: &Point, b: &Point| {
            at != a && at != b && Area::around(*at, 0.0, 0.0).grown(self.type_size * 1.5).is_crossed(*a, *b)
        };
        let links = centres.iter().enumerate().flat_map(|(index, a)| centres[..index].iter().map(move |b| (a, b)));
        links.filter(|(a, b)| centres.iter().any(|at| hides(at, a, b))).count()
    }
}
