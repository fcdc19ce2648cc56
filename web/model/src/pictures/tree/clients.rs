//! The clients of the enlarged tree, each with its caption. In a crowd, clients that do the same share one.

use super::activity::{ClientActivity, Tie};
use super::{LINE, TreeFacts, TreeLine, recipes, signs};
use crate::action::{Action, Target};
use crate::drawing::{Anchor, Group, parts, point, text};
use crate::geometry::{Area, Point};
use crate::texts::Key;
use zebu_core::collections::{BTreeMap, order};
use zebu_core::recipe::{Kind, State};
use zebu_core::sim::command::ClientId;
use zebu_core::sim::view::ClientView;

/// In type sizes: the room of a disc, where its caption begins, the narrowest column, and the room between two cells.
const DISC: f64 = 2.6;
const INDENT: f64 = 3.6;
const COLUMN: f64 = 12.5;
const GAP: f64 = 0.6;

/// The width in which the caption of a lock's holder needs no further rows, in type sizes.
pub(super) const WIDE_COLUMN: f64 = 19.0;

/// The largest type in the narrowest column, in pixels.
const LARGEST_IN_COLUMN: f64 = 21.0;

/// The rows that are kept free for a caption, so that the clients stand still while it changes.
const KEPT_ROWS: usize = 2;
/// The most rows of a caption, and of one of its lines.
const MAX_ROWS: usize = 6;
const MAX_ROWS_OF_LINE: usize = 2;

/// More clients than these are a crowd.
const MAX_APART: usize = 6;

/// A client with all its lines.
#[derive(Clone)]
pub(super) struct ListedClient<'a> {
    pub activity: &'a ClientActivity<'a>,
    pub lines: Vec<TreeLine>,
}

/// Clients with one caption. That of several stands below their discs.
struct ClientCell<'a> {
    members: Vec<ListedClient<'a>>,
    rows: Vec<(&'static str, String)>,
}

/// Where the clients stand.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ClientsPlace {
    /// In one column.
    Beside,
    Below,
    /// Below the tree, and all side by side.
    Row,
}

/// The clients that have room, in columns.
pub(super) struct List<'a> {
    cells: Vec<ClientCell<'a>>,
    columns: usize,
    /// The width of a column, in type sizes.
    width: f64,
    pub size: f64,
    /// What it takes of its room.
    pub area: Area,
}

impl<'a> List<'a> {
    /// The first of `members`, in the first of `sizes` in which all have room.
    pub fn new(members: &[ListedClient<'a>], room: Area, place: ClientsPlace, sizes: &[f64]) -> List<'a> {
        let groups = alike(members);
        let mut list = List { cells: Vec::new(), columns: 1, width: 0.0, size: 1.0, area: room };
        // A large type is not worth broken lines.
        let column = |size: f64| if size > LARGEST_IN_COLUMN { COLUMN + INDENT } else { COLUMN };
        let legible = sizes.iter().filter(|size| room.width() >= **size * column(**size));
        let attempts = legible.map(|size| (*size, true)).chain(sizes.last().map(|size| (*size, false)));
        for (size, has_minor_lines) in attempts {
            let most = match place {
                ClientsPlace::Beside => 1,
                ClientsPlace::Below => (room.width() / size / COLUMN) as usize,
                ClientsPlace::Row => groups.len(),
            };
            list.columns = most.min(groups.len()).max(1);
            list.width = room.width() / size / list.columns as f64;
            list.size = size;
            list.cells = groups.iter().map(|members| ClientCell::new(members, list.width, has_minor_lines)).collect();
            if list.sorted_height() * size <= room.height() {
                break;
            }
        }

        while list.sorted_height() * list.size > room.height() && !list.cells.is_empty() {
            list.drop_one(members);
        }
        let height = list.sorted_height() * list.size;
        let top = if place == ClientsPlace::Beside { room.middle().y - height / 2.0 } else { room.bottom - height };
        list.area = Area::new(room.left, top, room.width(), height);
        list
    }

    pub fn count(&self) -> usize {
        self.cells.iter().map(|cell| cell.members.len()).sum()
    }

    /// Where the caption of a client in the first row begins.
    pub fn caption_left(&self, id: ClientId) -> Option<f64> {
        let column = self.cells.iter().position(|cell| cell.id() == Some(id))?;
        Some(self.area.left + (column as f64 * self.width + INDENT) * self.size)
    }

    /// Puts the cells into the order of their letters, and returns their height in type sizes.
    fn sorted_height(&mut self) -> f64 {
        order::sort_by_key(&mut self.cells, ClientCell::id);
        self.cells.chunks(self.columns).map(|row| self.row_height(row)).sum()
    }

    fn row_height(&self, row: &[ClientCell<'_>]) -> f64 {
        row.iter().map(|cell| cell.height(self.width)).fold(0.0, f64::max) + GAP
    }

    /// Leaves out the client that comes last in `members`.
    fn drop_one(&mut self, members: &[ListedClient<'_>]) {
        for id in members.iter().rev().map(ListedClient::id) {
            let Some(cell) = self.cells.iter_mut().find(|cell| cell.members.iter().any(|one| one.id() == id)) else {
                continue;
            };
            cell.members.retain(|member| member.id() != id);
            self.cells.retain(|cell| !cell.members.is_empty());
            return;
        }
    }

    /// `znodes` has the places from which notifications come.
    pub fn draw(&self, facts: &TreeFacts<'_>, znodes: &BTreeMap<String, Point>) -> Group {
        let (mut clients, mut events) = (Group::new("discs", ""), Group::new("events", ""));
        let mut top = self.area.top;
        for row in self.cells.chunks(self.columns) {
            for (column, cell) in row.iter().enumerate() {
                let corner = point(self.area.left + column as f64 * self.width * self.size, top + GAP * self.size);
                for (position, member) in cell.members.iter().enumerate() {
                    let client = self.client(facts, cell, position, corner);
                    events.groups.extend(event(member, client.at, znodes, self.size).map(Into::into));
                    clients.add(client);
                }
            }
            top += self.row_height(row) * self.size;
        }

        let mut group = Group::new("clients", "");
        group.add(clients);
        group.add(events);
        group
    }

    /// The member of a cell at `position`. The first one carries the caption.
    fn client(&self, facts: &TreeFacts<'_>, cell: &ClientCell<'_>, position: usize, corner: Point) -> Group {
        let size = self.size;
        let in_row = discs_in_row(cell.members.len(), self.width);
        let (column, row) = ((position % in_row) as f64, (position / in_row) as f64);
        let at = corner.moved((column + 0.5) * DISC * size, (row * DISC + 1.0) * size);
        let mut client = disc(facts, &cell.members[position], size).at(at);
        if position > 0 {
            return client;
        }

        let first = match (cell.members.len(), cell.rows.len()) {
            (1, 1) => point(INDENT - DISC / 2.0, 0.0),
            (1, _) => point(INDENT - DISC / 2.0, LINE / 2.0 - 1.15),
            (count, _) => point(-1.0, count.div_ceil(in_row) as f64 * DISC - 1.0 + LINE / 2.0),
        };
        for (row, (class, line)) in cell.rows.iter().enumerate() {
            client.text(class, point(first.x * size, (first.y + row as f64 * LINE) * size), size, Anchor::Start, line);
        }
        client
    }
}

impl ListedClient<'_> {
    fn id(&self) -> ClientId {
        self.activity.client.id
    }

    fn major_lines(&self) -> impl Iterator<Item = &TreeLine> {
        self.lines.iter().filter(|line| !line.is_minor)
    }
}

/// The members that share a caption.
fn alike<'a>(members: &[ListedClient<'a>]) -> Vec<Vec<ListedClient<'a>>> {
    let mut groups: Vec<Vec<ListedClient<'a>>> = Vec::new();
    for member in members {
        let can_join = |group: &&mut Vec<ListedClient<'a>>| {
            members.len() > MAX_APART && group.iter().all(|other| other.major_lines().eq(member.major_lines()))
        };
        match groups.iter_mut().find(can_join) {
            Some(group) => group.push(member.clone()),
            None => groups.push(vec![member.clone()]),
        }
    }
    for group in &mut groups {
        order::sort_by_key(group, ListedClient::id);
    }
    groups
}

/// The rows of a cell's discs are about equally long.
fn discs_in_row(count: usize, width: f64) -> usize {
    let most = ((width / DISC) as usize).max(1);
    count.div_ceil(count.div_ceil(most).max(1)).max(1)
}

impl<'a> ClientCell<'a> {
    fn new(members: &[ListedClient<'a>], width: f64, has_minor_lines: bool) -> ClientCell<'a> {
        let room = width - if members.len() == 1 { INDENT + 0.2 } else { GAP };
        let mut rows = Vec::new();
        for line in members.iter().take(1).flat_map(|member| &member.lines) {
            if line.is_minor {
                if has_minor_lines && members.len() == 1 && rows.len() <= KEPT_ROWS {
                    rows.push((line.class, line.fit(1.0, room)));
                }
                continue;
            }

            if text::width(&line.text, 1.0) <= room {
                rows.push((line.class, line.text.clone()));
                continue;
            }

            let mut wrapped = text::wrap(&line.text, 1.0, room, MAX_ROWS_OF_LINE + usize::from(line.short.is_none()));
            if line.short.is_some() && wrapped.iter().any(|row| row.ends_with('…')) {
                wrapped = vec![line.fit(1.0, room)];
            }
            rows.extend(wrapped.into_iter().map(|row| (line.class, row)));
        }

        rows.truncate(MAX_ROWS);
        ClientCell { members: members.to_vec(), rows }
    }

    fn id(&self) -> Option<ClientId> {
        self.members.first().map(ListedClient::id)
    }

    /// In type sizes.
    fn height(&self, width: f64) -> f64 {
        match self.members.len() {
            1 => self.rows.len().max(KEPT_ROWS) as f64 * LINE,
            count => {
                count.div_ceil(discs_in_row(count, width)) as f64 * DISC + self.rows.len() as f64 * LINE + GAP / 2.0
            }
        }
    }
}

fn disc(facts: &TreeFacts<'_>, member: &ListedClient<'_>, size: f64) -> Group {
    let client = member.activity.client;
    let name = facts.scene.texts.fill(Key::ZnodesClient, &[("id", &client.id)]);
    let label = member.lines.iter().fold(name, |label, line| format!("{label}, {}", line.text));
    let mut group = Group::new(client.id, "tree-client")
        .class_if(facts.scene.highlight.fades_client(client.id), "is-faded")
        .button(label, Action::Menu(Some(Target::Client(client.id))));
    group.rect("touch-area", Area::around(Point::default(), DISC * size, DISC * size), 0.0);
    group.add(parts::client(client, size * 0.95));

    if let Some(sign) = sign(client, size) {
        group.add(sign.class_if(recipes::is_mistaken(&facts.scene, facts.newest.tree, client), "is-mistaken"));
    }
    group
}

/// A padlock at the holder of a lock, and a bar in front of a client that waits at a barrier.
fn sign(client: &ClientView, size: f64) -> Option<Group> {
    let recipe = client.recipe.as_ref().filter(|_| !client.ended)?;
    if recipe.token.is_some() {
        // It makes way for the sign of a pause.
        let y = if client.paused { size * 0.7 } else { 0.0 };
        return Some(signs::padlock(size * 0.9).at(point(size * 1.65, y)));
    }
    if !matches!((recipe.kind, recipe.state), (Kind::Barrier | Kind::DoubleBarrier, State::Waiting | State::Leaving)) {
        return None;
    }

    let mut bar = Group::new("barrier", "tree-barrier").at(point(size * 1.35, 0.0));
    bar.rect("", Area::around(Point::default(), size * 0.35, size * 2.2), size * 0.1);
    for y in [-0.7, 0.0, 0.7] {
        bar.rect("tree-barrier-stripe", Area::around(point(0.0, y * size), size * 0.35, size * 0.35), 0.0);
    }
    Some(bar)
}

/// The last notification of the client at `disc`. It travels there from its znode.
fn event(member: &ListedClient<'_>, disc: Point, znodes: &BTreeMap<String, Point>, size: f64) -> Option<Group> {
    let (path, count) = member.activity.ties.iter().find_map(|(path, tie)| match tie {
        Tie::Notified(_, count) => Some((path, count)),
        Tie::Watches(_) | Tie::Fires | Tie::Requests | Tie::Refused => None,
    })?;

    let mut event = Group::new(format!("{} {path} {count}", member.id()), "watch-event")
        .at(disc.moved(-size * 0.8, -size * 0.8))
        .coming_from(znodes.get(path).copied());
    event.circle("marker", Point::default(), size * 0.5);
    event.add(signs::bolt(size * 0.55));
    Some(event)
}
