//! The pictures: each one turns a moment of a run into a [`Drawing`] of one subject. They only read the core's state and
//! events, and are tested without a browser.

pub mod servers;

mod diagrams;
pub mod tree;

use crate::drawing::Drawing;
use crate::history::event_index::Entry;
use crate::scene::view_options::ViewOptions;
use crate::texts::Texts;
use crate::world::World;
use std::rc::Rc;
use zebu_core::id::{ServerId, Zxid};
use zebu_core::sim::command::ClientId;
use zebu_core::sim::spec::Protocol;
use zebu_core::sim::view::WorldView;
use zebu_core::stream::Mirror;

/// Which picture is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum View {
    /// Servers, clients, links and messages.
    #[default]
    Servers,
    /// The znodes, with sessions, watches and recipes.
    Tree,
    /// The logs, aligned in a grid.
    Logs,
    /// The votes of an election, compared field by field.
    Votes,
    /// The running timers on one scale.
    Timers,
    /// Log and snapshot files.
    Disk,
    /// The two halves of a zxid.
    Zxid,
    /// Two quorums and their common servers.
    Majorities,
    /// The states in two-phase and three-phase commit.
    Participants,
    /// What the acceptors of Paxos have promised and accepted.
    Promises,
    /// The run as lanes over time.
    SpaceTime,
}

impl View {
    /// All views, in the order in which they are offered.
    pub const ALL: [View; 11] = [
        View::Servers,
        View::Tree,
        View::Participants,
        View::Promises,
        View::Logs,
        View::SpaceTime,
        View::Votes,
        View::Majorities,
        View::Timers,
        View::Disk,
        View::Zxid,
    ];

    /// Its name in scenario files, style rules and the keys of texts.
    pub fn name(self) -> &'static str {
        match self {
            View::Servers => "servers",
            View::Tree => "tree",
            View::Logs => "logs",
            View::Votes => "votes",
            View::Timers => "timers",
            View::Disk => "disk",
            View::Zxid => "zxid",
            View::Majorities => "majorities",
            View::Participants => "participants",
            View::Promises => "promises",
            View::SpaceTime => "space-time",
        }
    }

    /// Its name for people.
    pub fn title(self, texts: &Texts) -> String {
        texts.t(&format!("view.{}", self.name()))
    }

    /// Whether a protocol has the subject of this view.
    pub fn suits(self, protocol: Protocol) -> bool {
        let is_commit = matches!(protocol, Protocol::TwoPhaseCommit | Protocol::ThreePhaseCommit);
        let is_paxos = matches!(protocol, Protocol::Paxos { .. });
        match self {
            View::Servers | View::SpaceTime | View::Logs | View::Timers => true,
            View::Tree | View::Votes | View::Disk | View::Zxid => protocol.is_zookeeper(),
            View::Majorities => !is_commit,
            View::Participants => is_commit,
            View::Promises => is_paxos,
        }
    }
}

/// What a passage of a lesson is about. If it names things of one kind, the others of that kind fade.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Highlight {
    pub servers: Vec<ServerId>,
    pub clients: Vec<ClientId>,
    /// Each stands for its whole branch. Servers show the value of the first one.
    pub znodes: Vec<String>,
    pub zxids: Vec<Zxid>,
}

impl Highlight {
    pub fn fades_server(&self, server: ServerId) -> bool {
        !self.servers.is_empty() && !self.servers.contains(&server)
    }

    pub fn fades_client(&self, client: ClientId) -> bool {
        !self.clients.is_empty() && !self.clients.contains(&client)
    }

    pub fn fades_zxid(&self, zxid: Zxid) -> bool {
        !self.zxids.is_empty() && !self.zxids.contains(&zxid)
    }

    /// The way from the root to a highlighted znode doesn't fade.
    pub fn fades_znode(&self, path: &str) -> bool {
        let is_in = |inner: &str, outer: &str| {
            inner.strip_prefix(outer.trim_end_matches('/')).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        };
        !self.znodes.is_empty() && !self.znodes.iter().any(|named| is_in(path, named) || is_in(named, path))
    }
}

/// The smallest type in front of a class, and elsewhere, in pixels.
pub const CLASS_TYPE: f64 = 18.0;
pub const SMALL_TYPE: f64 = 12.0;

/// Everything that a picture is made from.
#[derive(Clone, Copy)]
pub struct Scene<'a> {
    pub world: &'a dyn World,
    pub view: &'a WorldView,
    /// What the servers have reported, if they are real.
    pub mirror: Option<&'a Mirror>,
    /// The listed events up to this moment, oldest first. There can be very many.
    pub events: &'a [Entry],
    /// The last of them, which the picture should still show: those of this passage, or of the last seconds.
    pub recent: &'a [Entry],
    /// The world before the recent events, so that a picture can show what is gone.
    pub before: Option<&'a WorldView>,
    pub highlight: &'a Highlight,
    pub options: &'a ViewOptions,
    pub selected: ServerId,
    pub texts: &'a Texts,
    /// Width and height of the picture.
    pub size: (f64, f64),
    /// No text is smaller. Without room, a picture says less.
    pub smallest_type: f64,
}

impl Scene<'_> {
    /// The type size for a picture that needs so many type sizes of width and height.
    pub fn type_size(&self, width: f64, height: f64) -> f64 {
        (self.size.0 / width).min(self.size.1 / height).floor().clamp(self.smallest_type, 34.0)
    }

    /// Draws this moment.
    pub fn draw(&self, view: View) -> Drawing {
        let root = match view {
            View::Tree => tree::draw(self),

            // The space-time diagram scrolls, and has its own component.
            View::Servers | View::SpaceTime => return servers::Stage::still(self).drawing,

            View::Logs => diagrams::logs::draw(self),
            View::Votes => diagrams::votes::draw(self),
            View::Timers => diagrams::timers::draw(self),
            View::Disk => diagrams::disk::draw(self),
            View::Zxid => diagrams::zxid::draw(self),
            View::Majorities => diagrams::majorities::draw(self),
            View::Participants => diagrams::participants::draw(self),
            View::Promises => diagrams::promises::draw(self),
        };
        let root = if root.label.is_some() { root } else { root.label(view.title(self.texts)) };
        Drawing { size: self.size, root: Rc::new(root) }
    }
}
