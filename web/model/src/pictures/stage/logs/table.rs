//! Which entries have room in the logs, what they say, and where they stand. Constants are in type sizes.

use super::attention::Attention;
use super::grid::{Cell, Column, EntryStatus, LogPosition};
use crate::drawing::{point, text};
use crate::follow::rules::RulesTopic;
use crate::geometry::Area;
use crate::pictures::diagrams::roster;
use crate::pictures::diagrams::sheet::Sheet;
use crate::pictures::stage::StageCanvas;
use crate::pictures::{Scene, log_entries};
use zebu_core::id::{ServerId, Zxid};
use zebu_core::sim::view::ServerView;
use zebu_core::stream::message::Transaction;

/// The room before the first column, for the remarks, and between two entries.
const OLDER: f64 = 1.4;
pub(super) const REMARKS: f64 = 9.0;
const GAP: f64 = 0.28;
/// The remarks of a followed recovery are promises, which are longer.
const PROMISES: f64 = 9.6;
/// Enlarged on a phone, a remark is one word.
const NARROW_REMARKS: f64 = 5.6;
/// The least and the greatest width of an entry, and the least of an epoch.
const ENTRY: (f64, f64) = (2.3, 8.7);
const EPOCH: f64 = 4.6;
/// The room that the enlarged logs need besides their columns and the servers' names.
pub(super) const AROUND_ENLARGED: f64 = OLDER + REMARKS + 1.8;
/// Enlarged, a few columns grow up to this many times the width that they need.
pub(super) const MAX_STRETCH: f64 = 2.2;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LogScale {
    /// Beside the servers.
    Part,
    /// The whole picture.
    Enlarged,
}

pub(super) struct Table<'a> {
    pub scale: LogScale,
    /// The room of all rows, with their remarks.
    pub area: Area,
    /// Each row reaches from the first to the last column.
    pub rows: Vec<(&'a ServerView, Area)>,
    /// Oldest first. Each reaches from the first to the last row.
    pub columns: Vec<(Column<'a>, Area)>,
    /// Whether entries after the last column are left out.
    pub has_newer: bool,
    pub attention: Option<Attention>,
    pub type_size: f64,
}

impl<'a> Table<'a> {
    pub fn in_part(
        canvas: &mut StageCanvas<'a>,
        columns: Vec<Column<'a>>,
        attention: Option<Attention>,
        area: Area,
    ) -> Table<'a> {
        let servers = &canvas.scene.view.servers;
        let smallest = canvas.scene.smallest_type;
        let mut columns = part_columns(canvas, columns);

        let remarks = if canvas.topic() == Some(RulesTopic::Recovery) { PROMISES } else { REMARKS };
        let remarks = (remarks * canvas.side_type()).min(area.width() * 0.36).max(REMARKS * smallest);

        let pitch = area.height() / servers.len() as f64;
        let usual = (pitch / 1.45).min(canvas.regions.type_size).max(smallest);
        let longest_id = servers.iter().map(|server| text::width(&server.id.to_string(), 1.0)).fold(0.0, f64::max);
        let before = longest_id.min(2.5) + OLDER;
        let size_for = |width: f64| (area.width() - remarks) / width;

        // Before a column goes, a series of values loses its path. Remarks and tokens follow, so a write has one name.
        if size_for(before + needed_width(&columns)) < usual && has_series(&columns, canvas.subject) {
            canvas.only_path = canvas.subject;
            columns = part_columns(canvas, columns);
        }

        // A few short logs get larger type. Slightly smaller type is worth it if it saves all columns.
        let needed = needed_width(&columns);
        let whole = size_for(before + needed + GAP);
        let least = if whole >= canvas.side_type() { usual.min(whole) } else { usual };
        let size = size_for(needed + OLDER + ENTRY.0).min(pitch / 2.0).max(least);

        let left = area.left + size * before;
        let mut table = Table::empty(LogScale::Part, area, size, attention);
        table.place(servers.iter().collect(), columns, Area { left, right: area.right - remarks, ..area }, 0.0);
        table
    }

    pub fn enlarged(
        canvas: &StageCanvas<'a>,
        sheet: &Sheet<'_>,
        columns: Vec<Column<'a>>,
        attention: Option<Attention>,
        area: Area,
        has_remarks: bool,
    ) -> Table<'a> {
        let servers = roster::members(canvas.scene).iter().map(|member| member.server).collect();
        let remarks = canvas.side_type() * if sheet.is_narrow { NARROW_REMARKS } else { REMARKS + 0.6 };
        let room = Area { left: area.left + sheet.size * (OLDER - 0.4), right: area.right - remarks, ..area };

        let mut table = Table::empty(LogScale::Enlarged, area, sheet.size, attention);
        table.place(servers, columns, room, if has_remarks { 0.0 } else { remarks });
        table
    }

    fn empty(scale: LogScale, area: Area, type_size: f64, attention: Option<Attention>) -> Table<'a> {
        Table { scale, area, rows: Vec::new(), columns: Vec::new(), has_newer: false, attention, type_size }
    }

    /// Further columns may take the `spare` width after the room. Few don't grow into it, so they stand still.
    fn place(&mut self, servers: Vec<&'a ServerView>, mut columns: Vec<Column<'a>>, mut room: Area, spare: f64) {
        let size = self.type_size;
        self.has_newer = leave_out(&mut columns, self.attention, servers.len(), (room.width() + spare) / size);

        let most = if self.scale == LogScale::Enlarged { MAX_STRETCH } else { 1.0 };
        let unit = size * (room.width() / size / needed_width(&columns)).min(most).max(1.0);
        let mut left = room.left;
        for (pitch, column) in pitches(&columns).into_iter().zip(columns) {
            let own = Area { left, right: left + (width(&column) + GAP) * unit - GAP * size, ..room };
            left += pitch * unit;
            self.columns.push((column, own));
        }

        room.right = if self.has_newer { left + size * 0.6 } else { left - GAP * size };
        let pitch = room.height() / servers.len() as f64;
        self.rows = servers.into_iter().map(|server| (server, room.take_top(pitch))).collect();
    }

    pub fn row(&self, id: ServerId) -> Option<Area> {
        self.rows.iter().find(|(server, _)| server.id == id).map(|(_, row)| *row)
    }

    /// The entries of a server, oldest first, each with its column's place.
    pub fn cells_of(&self, id: ServerId) -> impl DoubleEndedIterator<Item = (&Cell<'a>, Area)> {
        self.columns.iter().filter_map(move |(column, across)| Some((column.cell(id)?, *across)))
    }

    pub fn has(&self, status: EntryStatus) -> bool {
        self.columns.iter().any(|(column, _)| column.has(status))
    }

    pub fn cell(&self, row: Area, column: Area) -> Area {
        let tallest = self.type_size * if self.scale == LogScale::Enlarged { 2.6 } else { 1.9 };
        Area::around(point(column.middle().x, row.middle().y), column.width(), (row.height() * 0.82).min(tallest))
    }
}

/// Leaves out the oldest columns until the others have room. Returns whether newer ones had to go too.
fn leave_out(columns: &mut Vec<Column<'_>>, kept: Option<Attention>, servers: usize, room: f64) -> bool {
    const FEW_COLUMNS: usize = 6;
    let is_kept = |column: &Column<'_>| kept.is_some_and(|attention| attention.is_on(column));
    let is_shared = |column: &Column<'_>| column.cells.len() == servers;
    // The logs that lack a write on its way are about to have it.
    let is_fate = matches!(kept, Some(Attention::Copies(..) | Attention::Gone));

    let mut has_newer = false;
    while columns.len() > 1 && needed_width(columns) > room {
        let spare = columns.iter().rposition(|column| matches!(column.position, LogPosition::Removed(1..)));
        let is_fork = is_fate && columns.len() > 2 && is_shared(&columns[0]) && !is_shared(&columns[1]);
        if let Some(spare) = spare.filter(|_| columns.len() <= FEW_COLUMNS) {
            // The log itself matters more than a complete list of what was removed.
            columns.remove(spare);
        } else if is_kept(&columns[0]) || (is_fork && is_kept(&columns[1])) {
            // What the eye should be on stays in sight, and so does the entry after which the logs differ. Without it,
            // the other rows would look empty. Entries that queue behind them wait for room.
            columns.pop();
            has_newer = true;
        } else {
            columns.remove(0);
        }
    }
    has_newer
}

/// Whether several columns give a value to this znode.
fn has_series(columns: &[Column<'_>], path: Option<&str>) -> bool {
    let values = columns.iter().filter_map(|column| column.cells.first()?.1.transaction?.value_of(path?));
    values.count() > 1
}

/// Beside the servers, an entry says what its token says.
fn part_columns<'a>(canvas: &StageCanvas<'a>, mut columns: Vec<Column<'a>>) -> Vec<Column<'a>> {
    let shows_zxids = canvas.shows_zxids();
    columns.retain(|column| shows_zxids || !is_old_session(canvas.scene, column));

    for column in &mut columns {
        let is_mixed = column.common_zxid().is_none();
        for (_, cell) in &mut column.cells {
            cell.content = match cell.transaction {
                Some(transaction) if !shows_zxids && is_mixed => {
                    format!("{} {}", cell.zxid, canvas.content(transaction))
                }
                Some(transaction) if !shows_zxids => canvas.content(transaction),
                Some(_) | None => cell.zxid.to_string(),
            };
        }
    }
    columns
}

/// Enlarged, an entry has its path, and its column is wide enough for its zxid.
pub(super) fn enlarged_columns<'a>(canvas: &StageCanvas<'a>, mut columns: Vec<Column<'a>>) -> Vec<Column<'a>> {
    let scene = canvas.scene;
    if let Some(first) = columns.iter().position(|column| scene.options.details || !is_settled_session(scene, column)) {
        columns.drain(..first);
    }

    for column in &mut columns {
        // An entry of Raft has its zxid and its term inside.
        let beside_zxid = if matches!(column.position, LogPosition::Zxid(_)) { 0.5 } else { 3.1 };
        for (_, cell) in &mut column.cells {
            cell.content = cell.transaction.map_or_else(|| "…".into(), |write| log_entries::label(scene.texts, write));
            column.least_width = column.least_width.max(text::width(&cell.zxid.to_string(), 1.0) + beside_zxid);
        }
    }
    columns
}

/// Sessions would push the writes out of sight. One matters while it is open, and at the end of a log, where it can
/// decide an election.
fn is_old_session(scene: &Scene<'_>, column: &Column<'_>) -> bool {
    let Some(zxid) = column.common_zxid() else { return false };
    // The end of a session deletes its znodes, so it stays like a write. Real servers have too many of them.
    if scene.mirror.is_none() && log_entries::transaction(scene, zxid) == Some(&Transaction::CloseSession) {
        return false;
    }

    let servers = &scene.view.servers;
    let is_outgrown = column.cells.len() == servers.len() && servers.iter().any(|server| server.logged > zxid);
    let matters = |server: &ServerView| {
        (server.logged == zxid && !(is_outgrown && server.serving))
            || server.outstanding.iter().any(|(open, _)| *open == zxid)
    };
    is_plain_session(scene, column) && !servers.iter().any(matters)
}

/// A session that every server has in its log tells nothing.
fn is_settled_session(scene: &Scene<'_>, column: &Column<'_>) -> bool {
    is_plain_session(scene, column)
        && column.cells.len() == scene.view.servers.len()
        && !column.has(EntryStatus::InSnapshot)
}

/// Whether a column opens or ends a session, and no lesson asks for it.
fn is_plain_session(scene: &Scene<'_>, column: &Column<'_>) -> bool {
    column.cells.iter().all(|(_, cell)| {
        cell.transaction.is_some_and(Transaction::is_session) && !scene.highlight.zxids.contains(&cell.zxid)
    })
}

pub(super) fn needed_width(columns: &[Column<'_>]) -> f64 {
    pitches(columns).iter().sum()
}

/// From each column to the next. An epoch with a single entry needs more, for its name.
fn pitches(columns: &[Column<'_>]) -> Vec<f64> {
    let mut pitches: Vec<f64> = columns.iter().map(|column| width(column) + GAP).collect();
    let epochs: Vec<_> = columns.iter().map(|column| column.common_zxid().map(Zxid::epoch)).collect();
    for (around, pitch) in epochs.windows(3).zip(pitches.iter_mut().skip(1)) {
        if around[0] != around[1] && around[1] != around[2] {
            *pitch = pitch.max(EPOCH);
        }
    }
    pitches
}

fn width(column: &Column<'_>) -> f64 {
    let widest = column.cells.iter().map(|(_, cell)| text::width(&cell.content, 1.0) + 0.7).fold(ENTRY.0, f64::max);
    // Entries that compete for an index have their zxid before their content.
    let most = if column.common_zxid().is_some() { ENTRY.1 } else { ENTRY.1 + 2.5 };
    widest.min(most).max(column.least_width)
}
