//! The routes between sites, with their round trips at this moment.

use crate::drawing::{Anchor, Group, point, text};
use crate::geometry::Area;
use crate::islands::are_linked;
use crate::pictures::stage::StageCanvas;
use crate::pictures::stage::site_plan::LEVEL;
use crate::texts::{Key, Texts};
use zebu_core::id::ServerId;
use zebu_core::sim::deployment::{Deployment, Location};
use zebu_core::sim::load::Route;
use zebu_core::sim::timed_fault::FailureSpec;

impl StageCanvas<'_> {
    /// A line below each two sites of a row.
    pub(super) fn routes(&mut self) -> Group {
        let (areas, size) = (&self.layout.sites.areas, self.small_type());
        let mut layer = Group::new("routes", "");
        for (a, b) in (0..areas.len()).flat_map(|b| (0..b).map(move |a| (a, b))) {
            let reach = if b - a == 1 { 0.42 } else { 0.7 };
            let (left, right) = (areas[a].right - areas[a].width() * reach, areas[b].left + areas[b].width() * reach);
            let (top, y) = (areas[a].bottom, areas[a].bottom + ((b - a) as f64 * LEVEL - 0.35) * self.size);

            let (t, is_impaired) = (self.scene.texts, self.is_impaired(a, b));
            let words = self.round_trips(a, b).map_or_else(
                || t.t(Key::StageLinkCut),
                |time| {
                    let long = t.fill(Key::SiteRoundTrip, &[("time", &time)]);
                    text::first_fitting(&[&long, &time], size, right - left - size)
                },
            );
            let label = Area::around(point((left + right) / 2.0, y), text::width(&words, size) + size * 0.6, size);
            self.taken.area(label);

            let mut route = Group::new(format!("{a}-{b}"), "site-route").class_if(is_impaired, "has-failed");
            route.line("", &[point(left, top), point(left, y), point(label.left, y)]);
            route.line("", &[point(right, top), point(right, y), point(label.right, y)]);
            route.text(if is_impaired { "alarm-text" } else { "" }, label.middle(), size, Anchor::Middle, &words);
            layer.add(route);
        }
        layer
    }

    /// The round trips from a site in one line. Without room, only their range.
    pub(super) fn list_routes(&mut self, site: &mut Group, deployment: &Deployment, index: usize, row: Area) {
        let t = self.scene.texts;
        let others = (0..deployment.sites.len()).filter(|other| *other != index);
        let each = others.clone().map(|other| {
            let time = self.round_trips(index, other).unwrap_or_else(|| t.t(Key::StageLinkCut));
            t.fill(Key::SiteTo, &[("name", &deployment.sites[other].name), ("time", &time)])
        });
        let each = each.collect::<Vec<_>>().join(" · ");
        site.label = site.label.take().map(|name| format!("{name} · {each}"));

        let all: Vec<Route> = others.flat_map(|other| self.links_between(index, other)).collect();
        let Some(range) = range(t, &all) else { return };
        let summary = t.fill(Key::SiteToOthers, &[("time", &range)]);
        self.write_row(site, row, self.small_type(), "soft-text", &[&each, &summary, &range]);
    }

    /// `None` if nothing passes.
    pub(super) fn round_trips(&self, a: usize, b: usize) -> Option<String> {
        range(self.scene.texts, &self.links_between(a, b))
    }

    pub(super) fn is_site_cut_off(&self, deployment: &Deployment, index: usize) -> bool {
        let (count, own) = (deployment.sites.len(), Location::Site(deployment.sites[index].name.clone()));
        let is_cut = |other| other == index || self.links_between(index, other).iter().all(|link| link.is_cut);

        // Of two sites, each is cut off from the other. Only the fault tells which one is meant.
        let is_meant =
            count > 2 || self.failures().any(|failure| matches!(failure, FailureSpec::CutOff(of) if *of == own));
        is_meant && (0..count).all(is_cut)
    }

    /// Whether the sites already show what is wrong with this link.
    pub(in crate::pictures::stage) fn is_told_by_sites(&self, from: ServerId, to: ServerId) -> bool {
        let Some(deployment) = self.deployment else { return false };
        let site = |id| deployment.site_index(&deployment.server(id)?.site);
        let Some((a, b)) = site(from).zip(site(to)).filter(|(a, b)| a != b) else { return false };

        let is_cut = !are_linked(self.scene.view, from, to);
        let is_alike = |link: &Route| link.is_cut == is_cut && (is_cut || link.is_slowed);
        self.layout.sites.draws_routes && self.links_between(a, b).iter().all(is_alike)
            || self.is_site_cut_off(deployment, a)
            || self.is_site_cut_off(deployment, b)
    }

    /// The timed faults that have begun.
    pub(super) fn failures(&self) -> impl Iterator<Item = &FailureSpec> {
        let faults = self.scene.world.simulation().into_iter().flat_map(|world| world.timed_faults());
        faults.filter(|fault| fault.begins <= self.scene.view.at).map(|fault| &fault.failure)
    }

    fn is_impaired(&self, a: usize, b: usize) -> bool {
        self.links_between(a, b).iter().all(|link| link.is_cut || link.is_slowed)
    }

    fn links_between(&self, a: usize, b: usize) -> Vec<Route> {
        self.scene.world.simulation().map_or_default(|world| world.routes(a, b))
    }
}

/// The shortest and the longest round trip of the routes that work.
fn range(t: &Texts, routes: &[Route]) -> Option<String> {
    let times = routes.iter().filter(|route| !route.is_cut).map(|route| route.round_trip.as_micros() as u64);
    let (least, most) = (t.duration(times.clone().min()?), t.duration(times.max()?));
    Some(if least == most { most } else { format!("{least} – {most}") })
}
