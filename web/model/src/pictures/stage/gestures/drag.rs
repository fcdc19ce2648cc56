//! A server or a client in the hand, and what happens where it is dropped. Constants are in type sizes.

use super::moves::{self, MovableClient};
use super::{servers, side};
use crate::action::Action;
use crate::action::view_options::ViewAction;
use crate::drawing::{Anchor, Group, point, text};
use crate::geometry::{Area, Point};
use crate::pictures::stage::Stage;
use crate::pictures::stage::layout::ClientPlace;
use crate::pictures::stage::layout::Layout;
use crate::texts::{Key, Texts};
use zebu_core::id::ServerId;
use zebu_core::sim::command::ClientId;

/// How far from its middle a client can be picked up. That is more than its disc, which is small for a finger.
const CLIENT_GRIP: f64 = 1.7;

/// The distance between a dragged server and the ring at which it has left.
const CLEARANCE: f64 = 0.5;

/// The distance between a dragged disc and its words, so that no finger covers them.
const WORDS_ABOVE: f64 = 1.5;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Piece {
    Server(ServerId),
    Client(MovableClient),
}

/// What happens to a piece that is dropped.
enum Landing<'a> {
    /// It goes back to where it was.
    Returns,
    /// Only its place in the picture changes.
    Shifts(ServerId),
    Leaves(ServerId),
    Joins(ServerId, &'a [ServerId]),
    Connects(ClientId, ServerId),
}

impl Piece {
    pub(super) fn actions(self, stage: &Stage, at: Point) -> Vec<Action> {
        let all = servers(&stage.layout);
        let commands = match self.landing(stage, at) {
            Landing::Returns => Vec::new(),
            Landing::Leaves(server) => moves::move_server(server, &[], &all),
            Landing::Joins(server, others) => moves::move_server(server, others, &all),
            Landing::Connects(client, server) => vec![moves::move_client(client, server)],
            Landing::Shifts(server) => {
                return vec![Action::View(ViewAction::Move(server, stage.layout.shares_of(at)))];
            }
        };
        commands.into_iter().map(Action::Command).collect()
    }

    fn landing(self, stage: &Stage, at: Point) -> Landing<'_> {
        match self {
            Piece::Server(server) => server_landing(stage, server, at),
            Piece::Client(client) => client_landing(&stage.layout, client, at),
        }
    }

    pub(super) fn draw(self, root: &mut Group, stage: &Stage, at: Point, texts: &Texts) {
        let layout = &stage.layout;
        let landing = self.landing(stage, at);
        if let Landing::Connects(_, server) = landing
            && let Some(disc) = layout.server(server)
        {
            root.line("dragged-tether", &[at, disc.nearest(at)]);
        }

        let (name, radius) = match self {
            Piece::Server(id) => (id.to_string(), radius_of(layout, id)),
            Piece::Client(client) => (client.id.to_string(), layout.type_size),
        };
        let class = if matches!(landing, Landing::Leaves(_)) { "dragged-disc leaves" } else { "dragged-disc" };
        root.circle(class, at, radius);
        root.text("bold-text", at, radius, Anchor::Middle, &name);

        if stage.has_controls {
            let above = at.moved(0.0, -radius - layout.type_size * WORDS_ABOVE);
            draw_words(root, layout, above, &self.words(&landing, texts));
        }
    }

    fn words(self, landing: &Landing<'_>, texts: &Texts) -> String {
        match landing {
            Landing::Returns | Landing::Shifts(_) => match self {
                Piece::Server(_) => texts.t(Key::GestureMove),
                Piece::Client(_) => texts.t(Key::GestureMoveClient),
            },
            Landing::Leaves(server) => texts.fill(Key::GestureLeave, &[("id", server)]),
            Landing::Joins(_, others) => moves::label(others, texts),
            Landing::Connects(_, server) => moves::label(&[*server], texts),
        }
    }
}

pub(super) fn server_at(layout: &Layout, at: Point) -> Option<ServerId> {
    layout.servers.iter().rfind(|(_, disc)| disc.holds(at)).map(|(id, _)| *id)
}

pub(super) fn is_on_disc(layout: &Layout, client: &ClientPlace, at: Point) -> bool {
    client.at.distance(at) <= layout.type_size * CLIENT_GRIP
}

/// Its words belong to it, as they do for a tap.
pub(super) fn client_at(layout: &Layout, at: Point) -> Option<ClientId> {
    let holds =
        |client: &&ClientPlace| is_on_disc(layout, client, at) || client.words.is_some_and(|words| words.holds(at));
    layout
        .clients
        .iter()
        .filter(holds)
        .min_by(|one, other| one.at.distance(at).total_cmp(&other.at.distance(at)))
        .map(|client| client.id)
}

fn server_landing(stage: &Stage, server: ServerId, at: Point) -> Landing<'_> {
    let layout = &stage.layout;
    let stays = if layout.islands.len() > 1 { Landing::Returns } else { Landing::Shifts(server) };
    if !stage.has_controls {
        return stays;
    }
    if let Some(others) = other_island_at(layout, server, at) {
        return Landing::Joins(server, others);
    }

    let members = layout.island_of(server).into_iter().flat_map(|home| &home.members);
    let ring: Vec<Point> = members.filter_map(|id| Some(layout.server(*id)?.middle())).collect();
    let reach = radius_of(layout, server) + layout.type_size * CLEARANCE;
    if ring.len() == 1 || is_among(&ring, at, reach) { stays } else { Landing::Leaves(server) }
}

/// It connects to the server below it, or to the nearest one of another island.
fn client_landing(layout: &Layout, client: MovableClient, at: Point) -> Landing<'_> {
    let others = other_island_at(layout, client.home, at).unwrap_or_default();
    let places = others.iter().filter_map(|id| Some((*id, layout.server(*id)?.middle())));

    match server_at(layout, at).or_else(|| nearest(places, at)) {
        Some(server) if server != client.home => Landing::Connects(client.id, server),
        Some(_) | None => Landing::Returns,
    }
}

/// The servers of the island at a place, unless `own` is one of them. A hand may overshoot the outer edge.
fn other_island_at(layout: &Layout, own: ServerId, at: Point) -> Option<&[ServerId]> {
    let inside = layout.area.grown(-layout.type_size).nearest(at);
    let island = layout.islands.iter().find(|island| island.area.holds(inside) && !island.members.contains(&own))?;
    Some(&island.members)
}

/// Whether a place lies between the points of a ring, or within `reach` of a line between two of them.
fn is_among(ring: &[Point], at: Point, reach: f64) -> bool {
    let near = Area::around(at, reach * 2.0, reach * 2.0);
    let touches = ring.iter().any(|a| ring.iter().any(|b| near.is_crossed(*a, *b)));

    // Seen from outside, one point is the leftmost.
    let is_surrounded = ring.iter().all(|a| ring.iter().any(|b| side((at, *a), *b) < 0.0));
    touches || is_surrounded
}

fn nearest<T>(places: impl Iterator<Item = (T, Point)>, to: Point) -> Option<T> {
    places.min_by(|(_, a), (_, b)| a.distance(to).total_cmp(&b.distance(to))).map(|(what, _)| what)
}

fn radius_of(layout: &Layout, server: ServerId) -> f64 {
    layout.server(server).map_or(layout.type_size, |disc| disc.height() / 2.0)
}

/// As close to `at` as they can be within the picture.
fn draw_words(root: &mut Group, layout: &Layout, at: Point, words: &str) {
    let size = layout.type_size;
    let (width, height) = layout.size;
    let middle = point(width / 2.0, height / 2.0);

    let room = Area::around(middle, (width - text::width(words, size) - size).max(0.0), height - size * 2.0);
    root.text("bold-text outlined-text", room.nearest(at), size, Anchor::Middle, words);
}
