//! Which entry each server has in each column.

use super::fates::{self, Removal};
use crate::live::knowledge;
use crate::pictures::Scene;
use crate::pictures::diagrams::roster;
use crate::pictures::log_entries::{self, MAX_SHOWN, find, is_raft, is_zab, servers_now_and_before};
use zebu_core::collections::BTreeSet;
use zebu_core::id::{ServerId, Zxid};
use zebu_core::sim::view::{LogCell, ServerView};
use zebu_core::stream::message::Transaction;

/// The most columns for entries that Raft has removed.
const MAX_REMOVED: usize = 3;

/// What the entries of a column have in common.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum LogPosition {
    Zxid(Zxid),
    /// In Raft, entries of different terms compete for an index. It counts from 1.
    Index(usize),
    /// So a removed entry has no place in the log any more, and stands beside it.
    Removed(usize),
}

/// How far an entry has come at one server.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum EntryStatus {
    Applied,
    /// Only other servers know that it is committed.
    Committed,
    Proposed,
    /// Still in the log, but it can't be committed any more.
    Void,
    /// A leader has made the server drop it.
    Removed,
    /// It was not on the disk when the server stopped.
    Erased,
    InSnapshot,
}

impl EntryStatus {
    /// Whether the entry has left the log.
    pub fn is_gone(self) -> bool {
        matches!(self, EntryStatus::Removed | EntryStatus::Erased)
    }
}

pub struct Cell<'a> {
    pub zxid: Zxid,
    /// `None` if no server remembers it.
    pub transaction: Option<&'a Transaction>,
    pub status: EntryStatus,
    /// Its words, which the table chooses by its room.
    pub content: String,
}

pub struct Column<'a> {
    pub position: LogPosition,
    pub cells: Vec<(ServerId, Cell<'a>)>,
    /// In type sizes: what it needs for other words than those of its cells.
    pub least_width: f64,
}

impl<'a> Column<'a> {
    pub fn cell(&self, server: ServerId) -> Option<&Cell<'a>> {
        self.cells.iter().find(|(id, _)| *id == server).map(|(_, cell)| cell)
    }

    pub fn has(&self, status: EntryStatus) -> bool {
        self.cells.iter().any(|(_, cell)| cell.status == status)
    }

    /// `None` where entries of Raft compete for an index.
    pub fn common_zxid(&self) -> Option<Zxid> {
        let zxid = self.cells.first()?.1.zxid;
        self.cells.iter().all(|(_, cell)| cell.zxid == zxid).then_some(zxid)
    }
}

/// The newest columns, oldest first.
pub fn columns<'a>(scene: &Scene<'a>) -> Vec<Column<'a>> {
    let known = scene.view.servers.iter().filter(|server| knowledge::has_details(scene.mirror, server.id));
    let logs: Vec<_> = known.map(|server| (server, fates::removals(scene, server))).collect();
    let positions = if is_raft(scene) { indexes(scene) } else { zxids(&logs) };

    let column = |position| {
        let cells = logs.iter().filter_map(|(server, gone)| Some((server.id, cell(scene, server, gone, position)?)));
        Column { position, cells: cells.collect(), least_width: 0.0 }
    };
    positions.into_iter().map(column).filter(|column| !column.cells.is_empty()).collect()
}

fn indexes(scene: &Scene<'_>) -> Vec<LogPosition> {
    let longest = scene.view.servers.iter().map(|server| server.log.len()).max().unwrap_or(0);
    let indexes = (longest.saturating_sub(MAX_SHOWN) + 1..=longest).map(LogPosition::Index);
    indexes.chain((0..MAX_REMOVED).map(LogPosition::Removed)).collect()
}

fn zxids(logs: &[(&ServerView, Vec<Removal<'_>>)]) -> Vec<LogPosition> {
    let mut zxids = BTreeSet::new();
    for (server, _) in logs {
        zxids.extend(server.log.iter().rev().take(MAX_SHOWN).map(|cell| cell.zxid));
        if server.protocol.is_none() {
            // Counters have no gaps, so these exist even if no server has them in memory.
            let counters = (1..=server.logged.counter()).rev().take(MAX_SHOWN);
            zxids.extend(counters.map(|counter| Zxid::new(server.logged.epoch(), counter)));
        }
    }

    // What has just left a log is news, however many entries have come after it.
    let mut shown: BTreeSet<Zxid> = zxids.iter().skip(zxids.len().saturating_sub(MAX_SHOWN)).copied().collect();
    shown.extend(logs.iter().flat_map(|(_, gone)| gone.iter().take(MAX_SHOWN)).map(|removal| removal.zxid));
    shown.iter().copied().map(LogPosition::Zxid).collect()
}

fn cell<'a>(
    scene: &Scene<'a>,
    server: &'a ServerView,
    gone: &[Removal<'a>],
    position: LogPosition,
) -> Option<Cell<'a>> {
    let logged = |entry: &'a LogCell| (entry.zxid, Some(&*entry.transaction), status(scene, server, entry));
    let removed = |removal: &Removal<'a>| {
        (
            removal.zxid,
            Some(removal.transaction),
            if removal.is_by_crash { EntryStatus::Erased } else { EntryStatus::Removed },
        )
    };

    let (zxid, transaction, status) = match position {
        LogPosition::Index(index) => logged(server.log.get(index - 1)?),
        LogPosition::Removed(index) => removed(gone.get(index)?),
        LogPosition::Zxid(zxid) => match (find(server, zxid), gone.iter().find(|removal| removal.zxid == zxid)) {
            (Some(entry), _) => logged(entry),
            (None, Some(removal)) => removed(removal),
            (None, None) => (zxid, log_entries::transaction(scene, zxid), status_outside_memory(scene, server, zxid)?),
        },
    };
    Some(Cell { zxid, transaction, status, content: String::new() })
}

fn status(scene: &Scene<'_>, server: &ServerView, entry: &LogCell) -> EntryStatus {
    let has_applied = |server: &ServerView| find(server, entry.zxid).is_some_and(|own| own.committed);
    // With a broken rule, an entry of Raft that contradicts a committed one may still win. It counts until it is removed.
    let is_void = server.protocol.as_ref().is_some_and(|own| own.raft.is_none() && own.void.contains(&entry.zxid));
    if entry.committed {
        EntryStatus::Applied
    } else if is_void {
        EntryStatus::Void
    } else if scene.view.servers.iter().any(has_applied) {
        EntryStatus::Committed
    } else {
        EntryStatus::Proposed
    }
}

fn status_outside_memory(scene: &Scene<'_>, server: &ServerView, zxid: Zxid) -> Option<EntryStatus> {
    if lacks(server, zxid) || leader_lacks(scene, zxid) {
        return None;
    }

    // That a server has later transactions doesn't prove that it has an uncommitted one of an earlier epoch.
    let proves = |known: Zxid| known.epoch() == zxid.epoch() && known >= zxid;
    let is_committed = |other: &ServerView| {
        proves(other.committed)
            || proves(other.snapshot)
            || other.log.iter().any(|cell| cell.committed && proves(cell.zxid))
    };
    // Of a real server, `snapshot` is only where its reports begin.
    let status =
        if zxid <= server.snapshot && scene.mirror.is_none() { EntryStatus::InSnapshot } else { EntryStatus::Applied };
    servers_now_and_before(scene).any(is_committed).then_some(status)
}

/// Whether a server certainly doesn't have a transaction. Those before its memory may be on its disk.
fn lacks(server: &ServerView, zxid: Zxid) -> bool {
    let is_before_memory = server.log.first().map_or(zxid <= server.logged, |first| zxid < first.zxid);
    let is_on_disk = zxid <= server.snapshot || server.details.disk.logs.iter().any(|(first, ..)| *first <= zxid);
    find(server, zxid).is_none() && !(is_before_memory && is_on_disk)
}

/// In Zab, no snapshot has what an established leader lacks of earlier epochs.
fn leader_lacks(scene: &Scene<'_>, zxid: Zxid) -> bool {
    is_zab(scene) && roster::leader(scene.view).is_some_and(|leader| zxid.epoch() < leader.epoch && lacks(leader, zxid))
}
