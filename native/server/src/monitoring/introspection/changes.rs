//! The recent changes of a path, for the AdminServer's command `znode_changes`. They are read from the transaction log,
//! newest file first, so they cost nothing until somebody asks.

use super::pace::give_way;
use crate::context::ServerContext;
use crate::store::log::source;
use crate::support::files::{self, FileError, ReadAhead};
use std::collections::VecDeque;
use std::path::Path;
use zebu_live::znodes::{ChangeKind, History, ZnodeChange};
use zebu_protocol::id::{SessionId, Zxid};
use zebu_protocol::server::ReadStore as _;
use zebu_protocol::tree::path;
use zebu_protocol::wire::txn::{Txn, TxnBody, TxnHeader};

/// The most changes of the znode itself, and the most of its children.
const MAX_CHANGES: usize = 8;

/// Once a request has read so many bytes of the log, it goes no further back, except to the last change of the data.
const MAX_BYTES: usize = 32 << 20;

/// Which changes a reader may see: changes of the znode itself after `own_after`, and creations and deletions of its
/// children after `children_after`.
#[derive(Clone, Copy, Debug)]
pub struct Shown {
    pub own_after: Zxid,
    pub children_after: Zxid,
}

/// The changes of one path that were found in one or more log files.
#[derive(Default)]
struct Scan {
    /// The changes of the znode itself, oldest first.
    own: VecDeque<ZnodeChange>,
    of_children: VecDeque<ZnodeChange>,
    since_ms: Option<i64>,
    span: Option<Span>,
    bytes: usize,
}

/// The first and the last transaction of a scan.
#[derive(Clone, Copy)]
struct Span {
    first: Zxid,
    last: Zxid,
}

impl ServerContext {
    /// The newest changes of a path and of its list of children.
    ///
    /// `shown` says which of them the reader may see. It is called after the last transaction to read has been chosen,
    /// so that it knows the ACLs of all those transactions.
    ///
    /// # Errors
    /// A log file can't be read.
    pub fn history(&self, path: &str, shown: impl FnOnce() -> Shown) -> Result<History, FileError> {
        let (applied, stat) = self.tree.read(|state| (state.tree.applied(), state.tree.stat(path)));
        let shown = shown();
        let mut logs = files::logs(&self.cfg.data_log_dir.join("version-2"))?;

        let mut all = Scan::default();
        while all.own.len() < MAX_CHANGES && all.bytes < MAX_BYTES {
            let Some((_, file)) = logs.pop() else { break };
            let older = Scan::of(&file, path, shown, applied)?;
            if older.is_apart_from(&all) {
                all.prepend(Scan { since_ms: None, ..older });
                break;
            }
            all.prepend(older);
        }

        // The last change of the data matters most, however old it is.
        if let Some(stat) = stat
            && all.own.iter().all(|change| change.zxid > stat.mzxid)
            && let Some((_, file)) = logs.iter().rfind(|(first, _)| *first <= stat.mzxid)
        {
            let older = Scan::of(file, path, shown, applied)?;
            all.prepend(Scan { since_ms: None, of_children: VecDeque::new(), ..older });
        }
        Ok(all.into_history())
    }
}

impl Scan {
    fn of(file: &Path, path: &str, shown: Shown, upto: Zxid) -> Result<Scan, FileError> {
        let mut scan = Scan::default();
        let mut records = source::scan(file, ReadAhead::Off)?;
        while let Some(record) = records.next_record()?
            && record.zxid <= upto
        {
            give_way();
            scan.bytes = record.end;
            let span = scan.span.get_or_insert(Span { first: record.zxid, last: record.zxid });
            span.last = record.zxid;

            // A server can't have applied a transaction that it can't decode.
            let Ok(txn) = Txn::decode(record.entry) else { continue };
            if record.zxid > shown.own_after {
                scan.add(&txn.header, &txn.body, path);
            }
            if record.zxid > shown.children_after {
                scan.since_ms.get_or_insert(txn.header.time_ms);
            } else {
                scan.of_children.clear();
            }
        }
        Ok(scan)
    }

    fn add(&mut self, header: &TxnHeader, body: &TxnBody, wanted: &str) {
        match body {
            TxnBody::Create { path, .. } | TxnBody::CreateContainer { path, .. } | TxnBody::CreateTtl { path, .. } => {
                self.add_one(header, ChangeKind::Created, path, wanted);
            }
            TxnBody::Delete { path, .. } => self.add_one(header, ChangeKind::Deleted, path, wanted),
            TxnBody::SetData { path, .. } if path == wanted => self.add_one(header, ChangeKind::DataSet, path, wanted),
            TxnBody::SetAcl { path, .. } if path == wanted => self.add_one(header, ChangeKind::AclSet, path, wanted),
            TxnBody::CloseSession { paths: Some(paths) } => {
                for path in paths {
                    self.add_one(header, ChangeKind::SessionEnded, path, wanted);
                }
            }
            TxnBody::Multi { txns } => {
                for body in txns {
                    self.add(header, body, wanted);
                }
            }
            TxnBody::SetData { .. }
            | TxnBody::SetAcl { .. }
            | TxnBody::Check { .. }
            | TxnBody::CreateSession { .. }
            | TxnBody::CloseSession { paths: None }
            | TxnBody::Error { .. } => {}
        }
    }

    fn add_one(&mut self, header: &TxnHeader, kind: ChangeKind, changed: &str, wanted: &str) {
        let (list, child) = match path::split(changed) {
            _ if changed == wanted => (&mut self.own, None),
            Some((parent, name)) if parent == wanted => (&mut self.of_children, Some(name.to_owned())),
            _ => return,
        };

        let client = if header.session == SessionId(0) { None } else { Some(header.session.into()) };
        list.push_back(ZnodeChange { zxid: header.zxid, at_ms: header.time_ms, kind, child, client });
        if list.len() > MAX_CHANGES {
            list.pop_front();
        }
    }

    /// Whether transactions are missing between this scan and the `later` one. That happens when a server has copied a
    /// snapshot from its leader: the transactions in the snapshot are not in the server's log.
    fn is_apart_from(&self, later: &Scan) -> bool {
        let Some(Span { last, .. }) = self.span else { return false };
        let Some(Span { first: next, .. }) = later.span else { return false };
        let begins_epoch = next.counter() <= 1;
        !begins_epoch && next.0 != last.0 + 1
    }

    fn prepend(&mut self, older: Scan) {
        for (list, older) in [(&mut self.own, older.own), (&mut self.of_children, older.of_children)] {
            let room = MAX_CHANGES - list.len();
            for change in older.into_iter().rev().take(room) {
                list.push_front(change);
            }
        }
        self.since_ms = older.since_ms.or(self.since_ms);
        self.span = older.span.or(self.span);
        self.bytes += older.bytes;
    }

    fn into_history(self) -> History {
        // A full list may have lost older changes. The result is then complete only from that list's oldest change on.
        let full = [&self.own, &self.of_children].into_iter().filter(|list| list.len() == MAX_CHANGES);
        let since_ms = full.filter_map(|list| Some(list.front()?.at_ms)).chain(self.since_ms).max();

        let mut changes: Vec<ZnodeChange> = self.own.into_iter().chain(self.of_children).collect();
        changes.sort_by_key(|change| change.zxid);
        changes.reverse();
        History { changes, since_ms }
    }
}
