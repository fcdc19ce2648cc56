//! What the viewer has chosen in the tree. None of it changes the run.

use super::view::{Highlight, is_in};
use crate::geometry::Point;
use zebu_core::id::ServerId;

/// The largest zoom. At 1 the tree fits its room.
pub const MAX_ZOOM: f64 = 4.0;

/// A change of the [`TreeOptions`]. Points are shares of the picture's size, from its middle.
#[derive(Clone, Debug, PartialEq)]
pub enum TreeAction {
    /// Show this server's tree large.
    Server(ServerId),
    /// Open the popover of a server's znode, or close it.
    Open(Option<(ServerId, String)>),
    Fold(String),
    /// Give the room to the children of a znode, from this position on.
    Unfold(String, usize),
    /// Search for a text, or close the search.
    Search(Option<String>),
    Pan(Point),
    /// Zoom by a factor around a point.
    Zoom(f64, Point),
    /// Undo folding, search, pan and zoom.
    Reset,
}

#[derive(Clone, Debug, PartialEq)]
pub struct TreeOptions {
    /// The choice holds until a lesson highlights something else.
    pub(crate) server: Option<(ServerId, Highlight)>,
    pub opened: Option<(ServerId, String)>,
    pub(crate) folded: Vec<String>,
    pub(crate) unfolded: Option<(String, usize)>,
    pub search: Option<String>,
    pub(crate) pan: Point,
    pub zoom: f64,
}

impl Default for TreeOptions {
    fn default() -> TreeOptions {
        let pan = Point::default();
        TreeOptions { server: None, opened: None, folded: Vec::new(), unfolded: None, search: None, pan, zoom: 1.0 }
    }
}

impl TreeOptions {
    /// Applies an action while a lesson shows `highlight`.
    pub fn choose(&mut self, action: TreeAction, highlight: &Highlight) {
        self.opened = None;
        match action {
            TreeAction::Server(server) => self.server = Some((server, highlight.clone())),
            TreeAction::Open(znode) => self.opened = znode,
            TreeAction::Fold(path) => {
                self.folded.push(path);
                self.search = None;
            }
            TreeAction::Unfold(path, from) => {
                self.folded.retain(|folded| !is_in(&path, folded));
                (self.unfolded, self.search) = (Some((path, from)), None);
            }
            TreeAction::Search(text) => (self.search, self.pan, self.zoom) = (text, Point::default(), 1.0),
            TreeAction::Pan(by) => self.pan_to(self.pan.moved(by.x, by.y)),
            TreeAction::Zoom(factor, around) => {
                let before = self.zoom;
                self.zoom = (before * factor).clamp(1.0, MAX_ZOOM);
                self.pan_to(if self.zoom > 1.0 {
                    around.towards(self.pan, self.zoom / before)
                } else {
                    Point::default()
                });
            }
            TreeAction::Reset => *self = TreeOptions { server: self.server.take(), ..TreeOptions::default() },
        }
    }

    pub(crate) fn query(&self) -> Option<&str> {
        self.search.as_deref().map(str::trim).filter(|query| !query.is_empty())
    }

    fn pan_to(&mut self, to: Point) {
        let limited = |share: f64| (share / self.zoom).clamp(-0.45, 0.45) * self.zoom;
        self.pan = Point { x: limited(to.x), y: limited(to.y) };
    }
}
