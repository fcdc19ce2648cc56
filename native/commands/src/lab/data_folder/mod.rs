//! Reads the data directories of real servers as the origin of a simulated ensemble. It writes nothing and takes no
//! lock, so the servers may be running, and they may be Apache's.

mod error;
mod settings;
#[cfg(test)]
mod tests;

pub use error::DataFolderError;

use crate::output::say_error;
use settings::FolderSettings;
use std::collections::{BTreeMap, VecDeque};
use std::path::PathBuf;
use tracing::debug;
use zebu_protocol::config::{Ensemble, MemberKind};
use zebu_protocol::id::ServerId;
use zebu_protocol::recovery::verdict::Epochs;
use zebu_protocol::tree::path;
use zebu_server::config_file::RecoveryCfg;
use zebu_server::store::dir::Folders;
use zebu_server::store::log::reader::ReadError;
use zebu_server::store::manifest;
use zebu_server::store::start::survey::{Opened, open_newest};
use zebu_server::support::files::{self, ReadAhead};
use zebu_stream::Timeouts;
use zebu_stream::origin::{Origin, OriginServer};

/// A log doesn't say what is committed. This many transactions at its end are left to the simulated leader to decide.
/// As many before them are kept for servers that lag behind.
const MAX_TAIL: usize = 250;

/// The largest size of each of these two parts, unless it is a single transaction.
const TAIL_BYTES: usize = 2 << 20;

/// A running server may replace or purge a file while it is read.
const RETRIES: usize = 2;

/// The size of the ensemble that a standalone server becomes.
const SMALLEST_ENSEMBLE: usize = 3;

/// Reads one `zoo.cfg` or data directory for each server. The other members get a copy of the newest data.
///
/// # Errors
/// See [`DataFolderError`].
pub fn ensemble(folders: &[PathBuf]) -> Result<(Origin, zebu_stream::Settings), DataFolderError> {
    let mut sources = Vec::new();
    for path in folders {
        let settings = FolderSettings::find(path)?;
        let Folders { snapshots, logs } = &settings.folders;
        say_error!("Reading snapshots from {} and logs from {}", snapshots.display(), logs.display());
        let data = read_with_retries(&settings.folders).map_err(|error| DataFolderError::Data(Box::new(error)))?;
        sources.push((path, settings, data));
    }
    sources.sort_by_key(|(.., Data { server, .. })| {
        std::cmp::Reverse((server.current, server.entries.last().map_or(server.snapshot, |(zxid, _)| *zxid)))
    });
    let (.., newest) = sources.first().ok_or(DataFolderError::NoFolder)?;
    let configured = sources.iter().filter_map(|(_, settings, _)| settings.members.as_ref());
    let stored = sources.iter().filter_map(|(.., data)| data.members.as_ref());
    let ensemble = configured.chain(stored).next().filter(|ensemble| ensemble.members().count() > 1);
    let members: BTreeMap<ServerId, MemberKind> = match ensemble {
        Some(ensemble) => ensemble.members().map(|(id, member)| (id, member.kind)).collect(),
        None => {
            let count = sources.len().max(SMALLEST_ENSEMBLE);
            say_error!(
                "found no other ensemble members in the data, so the simulation uses {count} servers. To simulate \
                 your own ensemble, pass its zoo.cfg to --data"
            );
            let mut ids = sources.iter().filter_map(|(_, settings, _)| settings.id).chain((1..).map(ServerId));
            let mut members = BTreeMap::new();
            while members.len() < count {
                members.extend(ids.next().map(|id| (id, MemberKind::Participant)));
            }
            members
        }
    };

    let mut own = BTreeMap::new();
    for (path, settings, data) in &sources {
        let is_free = |id: &ServerId| !own.contains_key(id) && sources.iter().all(|(_, s, _)| s.id != Some(*id));
        let id = settings.id.or_else(|| members.keys().copied().find(is_free));
        let id = id.filter(|id| members.contains_key(id)).ok_or_else(|| DataFolderError::NoMember(path.into()))?;
        if let Some((other, _)) = own.insert(id, (path, data)) {
            return Err(DataFolderError::SameId { id, first: other.into(), second: path.into() });
        }
    }

    let mut known = zebu_stream::Settings::default();
    known.members = ensemble.map(Ensemble::lines);
    known.timeouts = sources.iter().find_map(|(_, settings, _)| settings.timeouts);
    known.copied = members.keys().copied().filter(|id| !own.contains_key(id)).collect();

    let server = |(id, kind)| OriginServer { id, kind, ..own.get(&id).map_or(newest, |(_, data)| data).server.clone() };
    let Timeouts { tick_ms, init_limit, sync_limit, .. } = known.timeouts.unwrap_or_default();
    Ok((Origin { servers: members.into_iter().map(server).collect(), tick_ms, init_limit, sync_limit }, known))
}

/// The content of a data directory.
struct Data {
    /// Its id and kind aren't known yet.
    server: OriginServer,
    /// The members in `/zookeeper/config`.
    members: Option<Ensemble>,
}

fn read_with_retries(folders: &Folders) -> Result<Data, ReadError> {
    for _ in 0..RETRIES {
        match read(folders) {
            Ok(data) => return Ok(data),
            Err(error) => debug!("{error}; reading the directory again"),
        }
    }
    read(folders)
}

fn read(folders: &Folders) -> Result<Data, ReadError> {
    let records = manifest::read_records(folders)?;
    let Opened { mut reader, mut check, mut tree, .. } =
        open_newest(folders, &records, RecoveryCfg::default(), ReadAhead::Off)?;
    if files::logs(&folders.logs)?.is_empty() {
        say_error!(
            "{} has no transaction log, so only the snapshot is used. If the server has a separate dataLogDir, pass \
             the server's zoo.cfg to --data",
            folders.logs.display()
        );
    }
    let (mut applied, mut tail) = (Tail::new(), Tail::new());
    while let Some((txn, entry)) = reader.next_txn()? {
        tail.push(txn, entry);
        while let Some((txn, entry)) = tail.pop_excess() {
            check.apply(&mut tree, &txn);
            applied.push(txn.header.zxid, entry);
            while applied.pop_excess().is_some() {}
        }
    }
    reader.require_end()?;
    let mismatch = reader.check_digests(check.finish(&tree, tail.entries.iter().map(|(txn, _)| txn))).err();
    if let Some(damage) = reader.possible_damage().or(mismatch.as_ref()) {
        say_error!("{damage}; continuing, but transactions may be missing");
    }
    let (snapshot, body) = (tree.applied(), tree.write_body());
    let mut entries = Vec::from(applied.entries);
    for (txn, entry) in tail.entries {
        // It may change the members.
        tree.apply(&txn);
        entries.push((txn.header.zxid, entry));
    }
    let of_log = tree.applied().epoch();
    let Epochs { accepted, current } =
        records.epochs().and_then(|stored| stored.or_of_log(of_log)).unwrap_or_else(|fault| {
            say_error!("{}: {fault}; using the epoch of the log", folders.snapshots.display());
            Epochs { accepted: of_log, current: of_log }
        });
    let config = tree.get(path::CONFIG).and_then(|node| node.data_slice()).filter(|text| !text.is_empty());
    let members = config.and_then(|text| {
        Ensemble::parse(&String::from_utf8_lossy(text))
            .inspect_err(|error| say_error!("{}: ignoring {}: {error}", folders.snapshots.display(), path::CONFIG))
            .ok()
    });
    let (id, kind) = (ServerId::NONE, MemberKind::Participant);
    Ok(Data { server: OriginServer { id, kind, accepted, current, snapshot, body, entries, is_down: false }, members })
}

/// The last transactions of a log, each with its bytes.
struct Tail<T> {
    entries: VecDeque<(T, bytes::Bytes)>,
    bytes: usize,
}

impl<T> Tail<T> {
    fn new() -> Tail<T> {
        Tail { entries: VecDeque::new(), bytes: 0 }
    }

    fn push(&mut self, txn: T, entry: bytes::Bytes) {
        self.bytes += entry.len();
        self.entries.push_back((txn, entry));
    }

    /// Removes the oldest transaction if there are too many.
    fn pop_excess(&mut self) -> Option<(T, bytes::Bytes)> {
        if self.entries.len() <= if self.bytes > TAIL_BYTES { 1 } else { MAX_TAIL } {
            return None;
        }
        self.entries.pop_front().inspect(|(_, entry)| self.bytes -= entry.len())
    }
}
