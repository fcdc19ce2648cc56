//! A site as a box with its name and its clients, and the title above all sites.

use crate::action::{Action, Target};
use crate::drawing::{Anchor, Group, point, text};
use crate::geometry::Area;
use crate::islands::Island;
use crate::pictures::colours::epoch_class;
use crate::pictures::stage::StageCanvas;
use crate::pictures::stage::layout::{IslandPlace, METER};
use crate::pictures::stage::site_plan::{NAME, ROW};
use crate::texts::Key;
use zebu_core::sim::deployment::{Deployment, Location};
use zebu_core::sim::load::{Obstacle, SiteClients};
use zebu_core::sim::timed_fault::FailureSpec;
use zebu_core::sim::view::DisplayState;

/// With more clients in a site, a dot stands for several.
const MAX_DOTS: u32 = 8;

impl StageCanvas<'_> {
    pub(in crate::pictures::stage) fn sites(&mut self, deployment: &Deployment, islands: &[Island<'_>]) -> Group {
        let mut layer = Group::new("sites", "");

        if let Some((island, place)) = self.strongest(islands).zip(self.layout.islands.first()) {
            layer.add(self.headline(island, place));
        }

        if self.layout.sites.draws_routes {
            layer.add(self.routes());
        }
        for (index, area) in self.layout.sites.areas.iter().enumerate() {
            layer.add(self.site(deployment, index, *area));
        }

        layer
    }

    /// A count for each write of the load would flicker, so a deployment only counts while writes wait.
    pub(in crate::pictures::stage) fn is_counting(&self, island: &Island<'_>) -> bool {
        match self.obstacle {
            Some(Obstacle::Election) => island.leader.is_none(),
            Some(Obstacle::SlowDisks { .. } | Obstacle::SlowLinks { .. } | Obstacle::Acknowledgements { .. }) => {
                island.leader.is_some_and(|leader| !leader.outstanding.is_empty())
            }
            Some(_) | None => self.deployment.is_none(),
        }
    }

    /// The title of the strongest island.
    fn headline(&mut self, island: &Island<'_>, place: &IslandPlace) -> Group {
        let mut group = Group::new("title", "").class(island.epoch().map_or("e0", epoch_class));
        self.title(&mut group, island, place);

        let (size, area) = (self.size, place.area);
        let middle = Area::new(area.left + size * 17.0, area.top, area.width() - size * 32.0, METER * size);
        let rule = self.scene.texts.t(Key::SiteWeightedRule);
        if self.is_counting(island) && self.regions.logs.is_none() {
            group.add(self.quorum(island, middle));
        } else if self.rule.0.is_some() && text::width(&rule, self.small_type()) <= middle.width() {
            group.text("soft-text", middle.middle(), self.small_type(), Anchor::Middle, &rule);
        }
        group
    }

    fn site(&mut self, deployment: &Deployment, index: usize, area: Area) -> Group {
        let (t, size, name) = (self.scene.texts, self.size, &deployment.sites[index].name);
        let trouble = self.trouble(deployment, index).map(|key| t.t(key));
        let title = t.fill(Key::SiteName, &[("name", name)]);
        let mut site = Group::new(index, "site")
            .at(area.middle())
            .class_if(trouble.is_some(), "has-failed")
            .button(title.clone(), Action::Menu(Some(Target::Site(index))));
        site.rect("site-border", Area::around(point(0.0, 0.0), area.width(), area.height()), size * 0.8);

        let row = |y: f64| Area::around(point(area.middle().x, y), area.width() - size * 1.2, size);
        let mut top = row(area.top + NAME * size * 0.55);
        let reserved = trouble.as_ref().map_or(0.0, |words| text::width(words, self.small_type()) + size * 0.7);
        let title = text::first_fitting(&[&title, name], size, (top.width() - reserved).max(size * 2.0));
        top.left += self.write_row(&mut site, top, size, "bold-text", &[&title]) + size * 0.6;

        let inside = self.round_trips(index, index).map(|time| t.fill(Key::SiteInside, &[("time", &time)]));
        let class = if trouble.is_some() { "alarm-text" } else { "soft-text" };
        self.write_row(&mut site, top, self.small_type(), class, &[&trouble.or(inside).unwrap_or_default(), ""]);

        let y = area.bottom - size * (ROW / 2.0 + 0.3);
        if self.layout.sites.lists_routes {
            self.list_routes(&mut site, deployment, index, row(y));
        }
        let clients = self.site_clients.get(index).cloned().unwrap_or_default();
        self.load(&mut site, &clients, row(if self.layout.sites.lists_routes { y - ROW * size } else { y }));
        site
    }

    /// The key of the text for what has happened to the whole site.
    fn trouble(&self, deployment: &Deployment, index: usize) -> Option<Key> {
        let outage = FailureSpec::PowerOff(Location::Site(deployment.sites[index].name.clone()));
        if self.failures().any(|failure| *failure == outage) {
            return Some(Key::SiteNoPower);
        }
        self.is_site_cut_off(deployment, index).then_some(Key::RosterCutOff)
    }

    /// A filled dot is a connected client, a hollow one looks for a server.
    fn load(&mut self, site: &mut Group, clients: &SiteClients, mut row: Area) {
        let (t, size) = (self.scene.texts, self.small_type());
        // The clients of a server without power don't know yet that their connection is gone.
        let stopped = self.scene.view.servers.iter().filter(|server| server.state == DisplayState::Down);
        let lost = clients.disconnected + stopped.filter_map(|server| clients.connected.get(&server.id)).sum::<u32>();
        let all = clients.disconnected + clients.connected.values().sum::<u32>();
        if all == 0 {
            return;
        }

        let (keys, class) = match lost {
            0 if self.obstacle == Some(Obstacle::Clients) => ([Key::SiteWaiting, Key::SiteWaitingShort], "alarm-text"),
            0 => ([Key::SiteConnected, Key::SiteConnectedShort], "soft-text"),
            _ => ([Key::SiteDisconnected, Key::SiteDisconnectedShort], "alarm-text"),
        };
        let [long, short] = keys.map(|key| t.fill(key, &[("n", &lost), ("all", &all)]));
        let (dots, pitch) = (all.min(MAX_DOTS), size * 0.9);
        if f64::from(dots + 1) * pitch + text::width(&short, size) <= row.width() {
            self.taken.area(Area { right: row.left + f64::from(dots) * pitch, ..row });
            for dot in (0..dots).rev() {
                let class = if dot < (lost * dots).div_ceil(all) { "site-client is-lost" } else { "site-client" };
                site.circle(class, point(row.left + pitch / 2.0 - site.at.x, row.middle().y - site.at.y), size * 0.32);
                row.left += pitch;
            }
            row.left += size * 0.4;
        }
        self.write_row(site, row, size, class, &[&long, &short]);
    }

    /// Writes the first of these texts that has room in a row of the stage. Returns its width.
    pub(super) fn write_row(
        &mut self,
        group: &mut Group,
        row: Area,
        size: f64,
        class: &'static str,
        texts: &[&str],
    ) -> f64 {
        let words = text::first_fitting(texts, size, row.width().max(0.0));
        let width = text::width(&words, size);
        group.text(class, point(row.left - group.at.x, row.middle().y - group.at.y), size, Anchor::Start, &words);
        self.taken.area(Area { right: row.left + width, ..row });
        width
    }
}
