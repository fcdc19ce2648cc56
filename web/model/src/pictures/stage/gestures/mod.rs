//! What a finger or the mouse does on the stage: a stroke cuts the links that it crosses, and a server or a client is
//! dragged to another side.

mod drag;
pub mod moves;
mod stroke;
#[cfg(test)]
mod tests;

use super::Stage;
use super::layout::Layout;
use crate::action::Action;
use crate::drawing::{Drawing, Group};
use crate::geometry::Point;
use crate::texts::Texts;
use drag::Piece;
use moves::MovableClient;
use std::rc::Rc;
use zebu_core::id::ServerId;

/// Pixels. A shorter movement is a click or a tap.
const SHORTEST: f64 = 12.0;

/// Pixels around the room of the servers in which a stroke may begin too.
const EDGE: f64 = 8.0;

const MAX_LENGTH: usize = 1_000;

/// A movement with a pressed pointer.
#[derive(Clone, Debug, PartialEq)]
pub struct Gesture {
    /// What it drags. Without that it is a stroke.
    piece: Option<Piece>,
    /// Never empty.
    points: Vec<Point>,
}

impl Gesture {
    /// `None` where nothing can be dragged or cut, as over the logs and the tree.
    pub fn begin(stage: &Stage, clients: &[MovableClient], at: Point) -> Option<Gesture> {
        let layout = &stage.layout;
        let client = drag::client_at(layout, at).and_then(|id| clients.iter().find(|client| client.id == id));
        let piece = match (drag::server_at(layout, at), client) {
            (Some(server), _) => Some(Piece::Server(server)),
            (None, Some(client)) => Some(Piece::Client(*client)),
            // A client that can't be moved is no place to begin a cut.
            (None, None) if layout.clients.iter().any(|client| drag::is_on_disc(layout, client, at)) => return None,
            (None, None) if stage.has_controls && layout.area.grown(EDGE).holds(at) => None,
            (None, None) => return None,
        };
        Some(Gesture { piece, points: vec![at] })
    }

    pub fn extend(&mut self, to: Point) {
        if self.has_moved() || self.end().distance(to) >= SHORTEST {
            self.points.truncate(MAX_LENGTH);
            self.points.push(to);
        }
    }

    pub fn has_moved(&self) -> bool {
        self.points.len() > 1
    }

    fn end(&self) -> Point {
        self.points.last().copied().unwrap_or_default()
    }

    /// What happens if the pointer is released now.
    pub fn actions(&self, stage: &Stage) -> Vec<Action> {
        match self.piece {
            _ if !self.has_moved() => Vec::new(),
            Some(piece) => piece.actions(stage, self.end()),
            None => stroke::cuts(stage, &self.points).into_iter().map(Action::Command).collect(),
        }
    }

    /// Shows what will happen.
    pub fn preview(&self, stage: &Stage, texts: &Texts) -> Drawing {
        let mut root = Group::new("gesture", "gesture");
        match self.piece {
            Some(piece) => piece.draw(&mut root, stage, self.end(), texts),
            None => stroke::draw(&mut root, stage, &self.points),
        }
        Drawing { size: stage.layout.size, root: Rc::new(root) }
    }
}

fn servers(layout: &Layout) -> Vec<ServerId> {
    layout.servers.iter().map(|(id, _)| *id).collect()
}

/// Positive on one side of a line, negative on the other, and proportional to the distance from it.
fn side((a, b): (Point, Point), at: Point) -> f64 {
    (b.x - a.x) * (at.y - a.y) - (b.y - a.y) * (at.x - a.x)
}
