//! The stage: the servers with their links, clients and messages, all logs, and the znodes of one server. Each fact has
//! one place, and all parts are drawn from the same moment.

mod arrangement;
mod client_home;
mod client_label;
mod client_places;
#[cfg(test)]
mod client_tests;
mod clients;
mod comparison;
mod detours;
mod enlarge;
pub mod gestures;
mod holdings;
mod island_shapes;
pub mod layout;
#[cfg(test)]
mod lesson_tests;
mod links;
mod logs;
mod news;
mod notes;
#[cfg(test)]
mod part_tests;
mod phases;
pub mod placement;
mod quorum;
mod regions;
mod rules;
pub mod seat;
mod server;
#[cfg(test)]
mod side_tests;
mod site_plan;
mod sites;
mod tallies;
#[cfg(test)]
pub(crate) mod tests;
pub mod traffic;
mod used_watch;
mod without_stream;
#[cfg(test)]
mod znode_tests;
mod znodes;

use crate::action::View;
use crate::drawing::{Drawing, Group};
use crate::follow::reaction::Reaction;
use crate::follow::rules::RulesTopic;
use crate::geometry::{Point, Taken};
use crate::history::messages::Causality;
use crate::islands::{self, Island};
use crate::pictures::Scene;
use crate::quorum_rule::QuorumRule;
use crate::texts::Key;
pub use client_home::home;
pub use holdings::subject;
use layout::Layout;
use placement::{LayoutCache, LayoutRequest};
use regions::Regions;
use std::rc::Rc;
use traffic::Traffic;
use zebu_core::collections::BTreeMap;
use zebu_core::id::{ServerId, Zxid};
use zebu_core::sim::deployment::Deployment;
use zebu_core::sim::fault::ActiveFaults;
use zebu_core::sim::load::{Obstacle, SiteClients};
use zebu_core::sim::view::Place;

/// How many events a picture looks back. A long run has millions.
const LOOK_BACK: usize = 4_000;

/// What the page adds to a scene.
#[derive(Default)]
pub struct Marks {
    /// Whether people can stop servers and write.
    pub has_controls: bool,
    /// Whether a click on an entry or a vote can follow it.
    pub can_follow: bool,
    /// A lesson is under way, which brings its own clients.
    pub is_scripted: bool,
    /// It shows real servers as they work.
    pub is_real_time: bool,
    /// The server that the caption is about.
    pub spoken: Option<ServerId>,
    /// Whether the caption names a zxid. Then the logs have theirs above the columns.
    pub names_zxid: bool,
    /// Causes and effects of the event that is picked in the space-time diagram.
    pub lit_places: BTreeMap<Place, Causality>,
    pub lit_messages: BTreeMap<u64, Causality>,
}

/// One moment. Only its messages move until the next event.
#[derive(Clone, Debug, PartialEq)]
pub struct Stage {
    pub drawing: Drawing,
    pub layout: Rc<Layout>,
    pub traffic: Rc<Traffic>,
    pub has_controls: bool,

    /// The pairs of servers between which something can pass.
    open_links: Vec<(ServerId, ServerId)>,
}

/// What all parts of the stage are drawn from.
struct StageCanvas<'a> {
    scene: &'a Scene<'a>,
    marks: &'a Marks,
    layout: &'a Layout,
    regions: Regions,
    subject: Option<&'a str>,
    /// The subject, if no other znode is being written, or if the logs have no room for its path.
    only_path: Option<&'a str>,
    /// The type size, by which everything is measured.
    size: f64,
    faults: ActiveFaults,
    rule: QuorumRule,
    deployment: Option<&'a Deployment>,
    site_clients: Vec<SiteClients>,
    obstacle: Option<Obstacle>,
    taken: Taken,
    /// Where entries and znodes have been drawn, so that a token can travel from one part to the next.
    entry_places: BTreeMap<(ServerId, Zxid), Point>,
    znode_places: BTreeMap<String, Point>,
}

impl Stage {
    /// A stage that is only looked at.
    pub fn still(scene: &Scene<'_>) -> Stage {
        Stage::new(scene, Marks::default(), &mut LayoutCache::default())
    }

    /// While a message is followed, the places of the messages don't depend on the time.
    pub(super) fn with_followed_message(&self) -> Drawing {
        let frame = self.traffic.over(&self.drawing.root, traffic::DrawnMoment::default());
        Drawing { root: crate::drawing::overlap::resolve(&frame), ..self.drawing }
    }

    pub fn new(scene: &Scene<'_>, marks: Marks, cache: &mut LayoutCache) -> Stage {
        let members = islands::of(scene.view);
        let islands: Vec<Island<'_>> = members.iter().map(|members| Island::new(scene.view, members)).collect();
        let deployment = scene.world.simulation().and_then(|world| world.deployment());
        let seats = clients::seats(scene, marks.has_controls && !marks.is_scripted && deployment.is_none());
        let regions = Regions::new(scene, deployment.is_some());
        let corner = enlarge::corner(scene, &marks, &regions);
        let layout = cache.get(LayoutRequest::new(scene, &regions, &islands, seats, deployment).around(corner));
        let subject = holdings::subject(scene);

        let mut canvas = StageCanvas::new(scene, &marks, &layout, regions, subject.as_deref());
        let root = canvas.draw(&islands);
        Stage {
            drawing: Drawing { size: scene.size, root: Rc::new(root) },
            traffic: Rc::new(canvas.traffic()),
            has_controls: marks.has_controls,

            open_links: layout.links().filter(|(a, b)| islands::are_linked(scene.view, *a, *b)).collect(),
            layout,
        }
    }
}

/// The logs, with the whole picture for themselves.
pub(super) fn enlarged_logs(scene: &Scene<'_>) -> Group {
    let members = islands::of(scene.view);
    let islands: Vec<Island<'_>> = members.iter().map(|members| Island::new(scene.view, members)).collect();
    let regions = Regions::new(scene, false);
    let without_servers = Layout::new(scene.size, regions.servers, regions.type_size);
    let subject = holdings::subject(scene);
    StageCanvas::new(scene, &Marks::default(), &without_servers, regions, subject.as_deref()).enlarged_logs(&islands)
}

impl<'a> StageCanvas<'a> {
    fn new(
        scene: &'a Scene<'a>,
        marks: &'a Marks,
        layout: &'a Layout,
        regions: Regions,
        subject: Option<&'a str>,
    ) -> StageCanvas<'a> {
        let simulation = scene.world.simulation();
        StageCanvas {
            scene,
            marks,
            layout,
            regions,
            subject,
            only_path: subject.filter(|path| holdings::is_only_path(scene, path)),
            size: layout.type_size,
            faults: scene.world.active_faults(),
            rule: scene.quorum_rule(),
            deployment: simulation.and_then(|world| world.deployment()),
            site_clients: simulation.map_or_default(|world| world.site_clients()),
            obstacle: scene.world.obstacle(),
            taken: layout.taken(),
            entry_places: BTreeMap::new(),
            znode_places: BTreeMap::new(),
        }
    }

    fn draw(&mut self, islands: &[Island<'_>]) -> Group {
        let label = self.scene.texts.fill(Key::AppStageLabel, &[("n", &self.scene.view.servers.len())]);
        let mut root = Group::new(View::Stage.name(), "").label(label);

        let Regions { phases, logs, znodes, rules, .. } = self.regions;
        for area in [phases, logs, znodes, rules].into_iter().flatten() {
            self.taken.area(area);
        }

        // What is drawn first has the first choice of the free room.
        let ground = match self.deployment {
            Some(deployment) => self.sites(deployment, islands),
            None => self.islands(islands),
        };
        let servers = self.servers(islands);
        let (tethers, clients) = self.clients();
        let notes = self.notes(islands);
        let (links, link_notes) = self.links();
        for layer in [ground, tethers, links, link_notes, clients, servers, notes] {
            root.add(layer);
        }

        root.groups.extend(self.other_parts(islands).into_iter().flatten().map(Rc::new));
        root
    }

    fn other_parts(&mut self, islands: &[Island<'_>]) -> [Option<Group>; 6] {
        let Regions { phases, mut logs, mut znodes, rules, .. } = self.regions;

        // Two compared votes take the place of the znodes, or else of the logs. The caption has their facts too.
        let comparison = znodes.or(logs).and_then(|room| self.comparison(room));
        if self.topic() == Some(RulesTopic::Election) && znodes.take().is_none() && comparison.is_some() {
            logs = None;
        }

        [
            self.enlarge_servers(),
            phases.map(|area| self.phases(islands, area)),
            logs.map(|area| self.logs(islands, area)),
            znodes.map(|area| self.znodes(area)),
            comparison,
            rules.zip(self.topic()).map(|(area, topic)| self.rules(topic, area)),
        ]
    }

    /// The island that can make progress, or else the largest.
    fn strongest<'i>(&self, islands: &'i [Island<'i>]) -> Option<&'i Island<'i>> {
        islands.iter().max_by_key(|island| (island.has_quorum(&self.rule), island.running_voters().len()))
    }

    /// What the rules are about, while something is followed.
    fn topic(&self) -> Option<RulesTopic> {
        self.scene.options.follows.then(|| self.scene.focus.topic(self.scene.world.spec().protocol, self.scene.view))
    }

    fn reaction(&self) -> Option<&Reaction> {
        self.scene.focus.shown.map(|(followed, _)| &followed.reaction)
    }

    /// Whether writes come faster than their tokens could travel.
    fn is_under_load(&self) -> bool {
        self.deployment.is_some() || self.marks.is_real_time
    }

    /// The type size of titles, remarks and counts.
    fn side_type(&self) -> f64 {
        (self.regions.type_size * 0.9).max(self.scene.smallest_type)
    }

    /// The type size of what matters less.
    fn small_type(&self) -> f64 {
        (self.size * 0.85).max(self.scene.smallest_type)
    }
}
