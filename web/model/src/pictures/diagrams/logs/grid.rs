//! Which entry each server has in each column.

use crate::pictures::Scene;
use crate::pictures::diagrams::{events, roster};
use crate::texts::Key;
use crate::texts::messages;
use zebu_core::collections::BTreeSet;
use zebu_core::id::{ServerId, Zxid};
use zebu_core::sim::spec::Protocol;
use zebu_core::typed::message::Transaction;
use zebu_core::typed::step::StepValue;
use zebu_core::typed::view::{LogCell, ServerView};

/// The most columns, and the most of them for entries that Raft has removed.
pub const MAX_COLUMNS: usize = 12;
const MAX_REMOVED: usize = 3;

/// What the entries of a column have in common.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Position {
    Zxid(Zxid),
    /// In Raft, entries of different terms compete for an index. It counts from 1.
    Index(usize),
    /// So a removed entry has no place in the log any more, and stands beside it.
    Removed(usize),
}

/// How far an entry has come at one server.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Status {
    Applied,
    /// Committed, but not applied here.
    Committed,
    Proposed,
    /// Still in the log, but it can't be committed any more.
    Void,
    Removed,
    InSnapshot,
}

pub struct Cell {
    pub zxid: Zxid,
    pub content: String,
    pub status: Status,
}

pub struct Column {
    pub position: Position,
    pub cells: Vec<(ServerId, Cell)>,
}

impl Column {
    pub fn cell(&self, server: ServerId) -> Option<&Cell> {
        self.cells.iter().find(|(id, _)| *id == server).map(|(_, cell)| cell)
    }
}

/// The newest columns, oldest first.
pub fn columns(scene: &Scene<'_>, with_sessions: bool) -> Vec<Column> {
    let positions = if is_raft(scene) { indexes(scene) } else { zxids(scene) };
    let column = |position| {
        let cells = scene.view.servers.iter().filter_map(|server| Some((server.id, cell(scene, server, position)?)));
        Column { position, cells: cells.collect() }
    };
    let mut columns: Vec<Column> =
        positions.into_iter().map(column).filter(|column| !column.cells.is_empty()).collect();

    if let Some(first) = columns.iter().position(|column| with_sessions || !is_settled_session(scene, column)) {
        columns.drain(..first);
    }
    columns
}

/// A session that every server has tells nothing, unless a lesson asks for it.
fn is_settled_session(scene: &Scene<'_>, column: &Column) -> bool {
    let is_settled = |server: &ServerView| {
        let entry = column.cell(server.id).and_then(|cell| find(server, cell.zxid));
        let is_shown = |entry: &LogCell| scene.highlight.zxids.contains(&entry.zxid);
        entry.is_some_and(|entry| entry.transaction.is_session() && !is_shown(entry))
    };
    scene.view.servers.iter().all(is_settled)
}

pub fn is_raft(scene: &Scene<'_>) -> bool {
    matches!(scene.world.spec().protocol, Protocol::Raft { .. })
}

pub fn is_zab(scene: &Scene<'_>) -> bool {
    matches!(scene.world.spec().protocol, Protocol::ZooKeeper | Protocol::PaperZab)
}

fn indexes(scene: &Scene<'_>) -> Vec<Position> {
    let longest = scene.view.servers.iter().map(|server| server.log.len()).max().unwrap_or(0);
    let indexes = (longest.saturating_sub(MAX_COLUMNS) + 1..=longest).map(Position::Index);
    indexes.chain((0..MAX_REMOVED).map(Position::Removed)).collect()
}

fn zxids(scene: &Scene<'_>) -> Vec<Position> {
    let mut zxids = BTreeSet::new();
    for server in servers_now_and_before(scene) {
        zxids.extend(server.log.iter().rev().take(MAX_COLUMNS).map(|cell| cell.zxid));
        if server.protocol.is_none() {
            // Counters have no gaps, so these exist even if no server has them in memory.
            let counters = (1..=server.logged.counter()).rev().take(MAX_COLUMNS);
            zxids.extend(counters.map(|counter| Zxid::new(server.logged.epoch(), counter)));
        }
    }
    zxids.iter().skip(zxids.len().saturating_sub(MAX_COLUMNS)).copied().map(Position::Zxid).collect()
}

fn servers_now_and_before<'a>(scene: &Scene<'a>) -> impl Iterator<Item = &'a ServerView> {
    scene.view.servers.iter().chain(scene.before.into_iter().flat_map(|before| &before.servers))
}

/// A server before the recent events.
pub fn earlier<'a>(scene: &Scene<'a>, id: ServerId) -> Option<&'a ServerView> {
    scene.before?.servers.iter().find(|server| server.id == id)
}

/// An entry that a server has in memory.
pub fn find(server: &ServerView, zxid: Zxid) -> Option<&LogCell> {
    server.log.get(server.log.binary_search_by_key(&zxid, |cell| cell.zxid).ok()?)
}

/// What a transaction does, if a server remembers it.
pub fn content(scene: &Scene<'_>, zxid: Zxid) -> Option<String> {
    servers_now_and_before(scene).find_map(|server| find(server, zxid)).map(|cell| shortened(scene, &cell.transaction))
}

/// Long paths differ at their end.
fn shortened(scene: &Scene<'_>, transaction: &Transaction) -> String {
    const KEPT: usize = 9;
    let label = messages::transaction(scene.texts, transaction);
    let path = label.split('=').next().unwrap_or_default().chars().count();
    match transaction {
        _ if transaction.is_refusal() => scene.texts.t(Key::LogsRefusal),
        Transaction::OpenSession => scene.texts.t(Key::LogsSessionOpened),
        Transaction::CloseSession => scene.texts.t(Key::LogsSessionClosed),
        _ if path <= KEPT + 3 => label,
        _ => label.chars().take(1).chain(['…']).chain(label.chars().skip(path - KEPT + 2)).collect(),
    }
}

fn cell(scene: &Scene<'_>, server: &ServerView, position: Position) -> Option<Cell> {
    let entry = match position {
        Position::Index(index) => server.log.get(index - 1)?,
        Position::Removed(index) => {
            let (zxid, removed) = removed_by_raft(scene, server.id).get(index)?;
            return Some(Cell { zxid: *zxid, content: shortened(scene, removed), status: Status::Removed });
        }
        Position::Zxid(zxid) => match find(server, zxid) {
            Some(entry) => entry,
            None => {
                let status = status_outside_memory(scene, server, zxid)?;
                return Some(Cell { zxid, content: content(scene, zxid).unwrap_or_else(|| "…".into()), status });
            }
        },
    };
    Some(Cell { zxid: entry.zxid, content: shortened(scene, &entry.transaction), status: status(scene, server, entry) })
}

fn status(scene: &Scene<'_>, server: &ServerView, entry: &LogCell) -> Status {
    let has_applied = |server: &ServerView| find(server, entry.zxid).is_some_and(|own| own.committed);
    // With a broken rule, an entry of Raft that contradicts a committed one may still win. It counts until it is removed.
    let is_void = server.protocol.as_ref().is_some_and(|own| own.raft.is_none() && own.void.contains(&entry.zxid));
    if entry.committed {
        Status::Applied
    } else if is_void {
        Status::Void
    } else if scene.view.servers.iter().any(has_applied) {
        Status::Committed
    } else {
        Status::Proposed
    }
}

/// A committed entry that a leader of Raft doesn't have, although it leads a later term. Only a broken rule allows that.
pub fn missing_at(scene: &Scene<'_>, leader: &ServerView) -> Option<Zxid> {
    let earlier = scene.view.servers.iter().filter(|server| is_raft(scene) && server.epoch <= leader.epoch);
    earlier.map(|server| server.committed).find(|last| *last > Zxid::ZERO && find(leader, *last).is_none())
}

fn status_outside_memory(scene: &Scene<'_>, server: &ServerView, zxid: Zxid) -> Option<Status> {
    if lacks(server, zxid) || is_lost(scene, zxid) {
        return find(earlier(scene, server.id)?, zxid).map(|_| Status::Removed);
    }

    // That a server has later transactions doesn't prove that it has an uncommitted one of an earlier epoch.
    let proves = |known: Zxid| known.epoch() == zxid.epoch() && known >= zxid;
    let is_committed = |other: &ServerView| {
        proves(other.committed)
            || proves(other.snapshot)
            || other.log.iter().any(|cell| cell.committed && proves(cell.zxid))
    };
    // Of a real server, `snapshot` is only where its reports begin.
    let status = if zxid <= server.snapshot && scene.mirror.is_none() { Status::InSnapshot } else { Status::Applied };
    servers_now_and_before(scene).any(is_committed).then_some(status)
}

/// Whether a server certainly doesn't have a transaction. Those before its memory may be on its disk.
fn lacks(server: &ServerView, zxid: Zxid) -> bool {
    let is_before_memory = server.log.first().map_or(zxid <= server.logged, |first| zxid < first.zxid);
    let is_on_disk = zxid <= server.snapshot || server.details.disk.logs.iter().any(|(first, ..)| *first <= zxid);
    find(server, zxid).is_none() && !(is_before_memory && is_on_disk)
}

/// In Zab, what an established leader lacks of earlier epochs is lost. In Raft it can still win, as in figure 8.
fn is_lost(scene: &Scene<'_>, zxid: Zxid) -> bool {
    is_zab(scene) && roster::leader(scene.view).is_some_and(|leader| zxid.epoch() < leader.epoch && lacks(leader, zxid))
}

/// The entries that a server of Raft has just removed. Its step lists them as `1:2 /x=A, 1:3 /x=B`.
pub fn removed_by_raft<'a>(scene: &Scene<'a>, server: ServerId) -> &'a [(Zxid, Transaction)] {
    let removed = events::steps(scene.recent).find_map(|(at, step)| match &step.value {
        StepValue::Removed(entries) if at == server => Some(entries.as_slice()),
        _ => None,
    });
    removed.unwrap_or_default()
}
