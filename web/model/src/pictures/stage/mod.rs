//! The stage: servers with what they hold, in islands, with their links and clients. The messages between them move in
//! every frame, and are in [`crate::pictures::packets`].

pub(super) mod arrangement;
mod card;
mod client_home;
mod clients;
mod detours;
pub mod gestures;
mod holdings;
mod island_shapes;
pub mod islands;
pub mod layout;
mod links;
mod notes;
mod quorum;
pub mod seat;
mod site_plan;
mod sites;
#[cfg(test)]
pub(crate) mod tests;
mod without_stream;

use crate::action::View;
use crate::drawing::{Drawing, Group};
use crate::geometry::Taken;
use crate::history::messages::Side;
use crate::pictures::Scene;
use crate::pictures::quorum_rule::QuorumRule;
use crate::texts::Key;
pub use client_home::home;
pub(super) use clients::request_and_result;
pub use holdings::subject;
use islands::Island;
use layout::{Layout, LayoutCache, Request};
use std::rc::Rc;
use zebu_core::collections::BTreeMap;
use zebu_core::id::ServerId;
use zebu_core::sim::deployment::Deployment;
use zebu_core::sim::fault::ActiveFaults;
use zebu_core::sim::load::{Obstacle, SiteClients};
use zebu_core::typed::view::Place;

/// How many events a picture looks back. A long run has millions.
const LOOK_BACK: usize = 4_000;

/// What the page adds to a scene.
#[derive(Default)]
pub struct Marks {
    /// Whether people can stop servers and write.
    pub has_controls: bool,
    /// A lesson is under way, which brings its own clients.
    pub is_scripted: bool,
    /// The server that the caption is about.
    pub spoken: Option<ServerId>,
    /// Causes and effects of the event that is picked in the space-time diagram.
    pub lit_places: BTreeMap<Place, Side>,
    pub lit_messages: BTreeMap<u64, Side>,
}

/// Everything that stands still between two events.
#[derive(Clone, Debug, PartialEq)]
pub struct Stage {
    pub drawing: Drawing,
    pub layout: Rc<Layout>,
    /// Where the text of a message must not be.
    pub taken: Rc<Taken>,
    pub lit: BTreeMap<u64, Side>,
    pub has_controls: bool,
    pub shows_zxids: bool,
    pub message_type: f64,
    /// The pairs of servers between which something can pass.
    open_links: Vec<(ServerId, ServerId)>,
}

/// What all parts of the stage are drawn from.
struct Canvas<'a> {
    scene: &'a Scene<'a>,
    marks: &'a Marks,
    layout: &'a Layout,
    subject: Option<&'a str>,
    /// The type size, by which everything is measured.
    size: f64,
    faults: ActiveFaults,
    rule: QuorumRule,
    deployment: Option<&'a Deployment>,
    site_clients: Vec<SiteClients>,
    obstacle: Option<Obstacle>,
    taken: Taken,
}

impl Stage {
    /// A stage that is only looked at.
    pub fn still(scene: &Scene<'_>) -> Stage {
        Stage::new(scene, Marks::default(), &mut LayoutCache::default())
    }

    pub fn new(scene: &Scene<'_>, marks: Marks, cache: &mut LayoutCache) -> Stage {
        let members = islands::of(scene.view);
        let islands: Vec<Island<'_>> = members.iter().map(|members| Island::new(scene.view, members)).collect();
        let deployment = scene.world.simulation().and_then(|world| world.deployment());
        let seats = clients::seats(scene, marks.has_controls && !marks.is_scripted && deployment.is_none());
        let layout = cache.get(Request::new(scene, &islands, seats, deployment));
        let subject = holdings::subject(scene);

        let (size, faults, taken) = (layout.type_size, scene.world.active_faults(), layout.taken());
        let mut canvas = Canvas {
            scene,
            marks: &marks,
            layout: &layout,
            subject: subject.as_deref(),
            size,
            faults,
            rule: scene.quorum_rule(),
            deployment,
            site_clients: scene.world.simulation().map(|world| world.site_clients()).unwrap_or_default(),
            obstacle: scene.world.obstacle(),
            taken,
        };
        let root = canvas.draw(&islands);
        Stage {
            drawing: Drawing { size: scene.size, root: Rc::new(root) },
            taken: Rc::new(canvas.taken),
            has_controls: marks.has_controls,
            lit: marks.lit_messages,
            shows_zxids: scene.options.details,
            message_type: (size * 0.8).max(scene.smallest_type),
            open_links: layout.links().filter(|(a, b)| islands::are_linked(scene.view, *a, *b)).collect(),
            layout,
        }
    }
}

impl Canvas<'_> {
    fn draw(&mut self, islands: &[Island<'_>]) -> Group {
        let label = self.scene.texts.fill(Key::AppStageLabel, &[("n", &self.scene.view.servers.len())]);
        let mut root = Group::new(View::Stage.name(), "").label(label);

        // What is drawn first has the first choice of the free room.
        let ground = match self.deployment {
            Some(deployment) => self.sites(deployment, islands),
            None => self.islands(islands),
        };
        let (tethers, clients) = self.clients();
        let servers = self.servers(islands);
        let (links, notes) = self.links();
        for layer in [ground, tethers, links, notes, clients, servers] {
            root.add(layer);
        }
        root
    }

    /// The type size of what matters less.
    fn small_type(&self) -> f64 {
        (self.size * 0.85).max(self.scene.smallest_type)
    }
}
