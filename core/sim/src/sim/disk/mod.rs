//! A simulated server's disk. `Media` is what is durable. `Disk` adds the faults and the tail: the records that were
//! written but not synced yet.
//!
//! After a crash, the disk has everything that was synced, and the first records of the tail. Their number is random.
//! The next record may be torn, that is, only partly written.

mod manifest;
mod power_cut;

use crate::sim::command::DiskDamage;
use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use core::time::Duration;
use manifest::KeptManifest;
use power_cut::{Survivors, survivors};
use serde::Serialize;
use zebu_protocol::collections::BTreeSet;
use zebu_protocol::config::Membership;
use zebu_protocol::effect::Record;
use zebu_protocol::id::{Epoch, Lsn, Zxid};
use zebu_protocol::lineage::Lineage;
use zebu_protocol::rng::Rng;

/// The durable state, which survives a crash.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Media {
    /// The content of the file `acceptedEpoch`.
    pub accepted: Epoch,
    /// The content of the file `currentEpoch`.
    pub current: Epoch,
    /// The newest snapshot: its zxid and its content.
    #[serde(serialize_with = "beginning")]
    pub snapshot: Option<(Zxid, Bytes)>,
    /// The transactions after the newest snapshot.
    pub entries: VecDeque<(Zxid, Bytes)>,
    /// The server has lost data and hasn't got everything back.
    pub lost_data: bool,
    /// The configuration, once it differs from the initial one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub members: Option<Box<Membership>>,
    /// The stored lineage. A real server has it in its manifest.
    #[serde(skip)]
    pub lineage: Lineage,
    /// `None` if the server keeps no manifest, or has none yet.
    #[serde(skip)]
    pub manifest: Option<KeptManifest>,
    /// The data belongs to another ensemble. Only the checks know this, the server doesn't.
    #[serde(skip)]
    pub foreign: bool,
    /// Older snapshots, oldest first, each with the log up to the next.
    older: VecDeque<Older>,
}

/// An older snapshot with the transactions up to the next one.
#[derive(Clone, Debug, Serialize)]
struct Older {
    /// `None` for the beginning of the log, before the first snapshot.
    #[serde(serialize_with = "beginning")]
    snapshot: Option<(Zxid, Bytes)>,
    entries: VecDeque<(Zxid, Bytes)>,
}

/// The bytes of a snapshot that count in a digest. Hashing all data of a real ensemble would take too long.
const MAX_HASHED_BYTES: usize = 256 << 10;

/// Serialises a snapshot with only its first `MAX_HASHED_BYTES`, for the digest of a world.
fn beginning<S: serde::Serializer>(snapshot: &Option<(Zxid, Bytes)>, to: S) -> Result<S::Ok, S::Error> {
    snapshot.as_ref().map(|(zxid, body)| (*zxid, body.slice(..body.len().min(MAX_HASHED_BYTES)))).serialize(to)
}

impl Media {
    /// The number of snapshots that are kept. Apache's purge keeps at least three, too.
    pub const SNAPSHOTS: usize = 3;

    /// All snapshots, oldest first.
    pub fn snapshots(&self) -> impl Iterator<Item = &(Zxid, Bytes)> {
        self.older.iter().filter_map(|older| older.snapshot.as_ref()).chain(&self.snapshot)
    }

    /// The zxid of the newest snapshot; zero if there is none.
    pub fn base(&self) -> Zxid {
        self.snapshot.as_ref().map_or(Zxid::ZERO, |(zxid, _)| *zxid)
    }

    /// Each snapshot (`None` for the beginning of the log) with the transactions after it, oldest first.
    pub fn files(&self) -> impl Iterator<Item = (Option<Zxid>, &VecDeque<(Zxid, Bytes)>)> {
        let zxid_of = |snapshot: &Option<(Zxid, Bytes)>| snapshot.as_ref().map(|(zxid, _)| *zxid);
        let older = self.older.iter().map(move |older| (zxid_of(&older.snapshot), &older.entries));
        older.chain([(zxid_of(&self.snapshot), &self.entries)])
    }

    /// The last transaction.
    pub fn last(&self) -> Zxid {
        self.entries.back().map_or(self.base(), |(zxid, _)| *zxid)
    }

    /// How far the manifest says that the log has been synced; zero without a manifest.
    pub fn floor(&self) -> Zxid {
        self.manifest.as_ref().map_or(Zxid::ZERO, |manifest| manifest.required.floor())
    }

    /// Records in the manifest, if there is one, that the whole log is durable.
    pub fn raise_floor(&mut self) {
        let last = self.last();
        if let Some(manifest) = &mut self.manifest {
            manifest.required.raise_floor(last);
        }
    }

    /// Makes the files count as complete, as `zebu data accept` does. Damaged records stay damaged. `is_alone` says
    /// whether the server's configuration has no other voter.
    pub fn accept(&mut self, seed: u64, is_alone: bool) {
        let last = self.last();
        // With the epoch of a history that it has lost, the server would win an election against one that has more.
        if self.lost_data || last < self.floor() {
            self.current = last.epoch();
        }

        self.lost_data = false;
        self.lineage.renew_disk_id(seed);
        if is_alone && self.lineage.is_of_member() {
            self.lineage.depart(self.accepted, self.current);
        }
        if let Some(manifest) = &mut self.manifest {
            manifest.required.end_at(last);
            manifest.is_copying = false;
        }
    }

    /// The transaction with this zxid.
    pub fn entry(&self, zxid: Zxid) -> Option<&Bytes> {
        let at = self.entries.binary_search_by_key(&zxid, |(z, _)| *z).ok()?;
        self.entries.get(at).map(|(_, txn)| txn)
    }

    /// Replaces the newest snapshot by the one before it and its log. Returns false if there is no older snapshot.
    pub fn fall_back(&mut self) -> bool {
        let Some(Older { snapshot, mut entries }) = self.older.pop_back() else { return false };
        self.snapshot = snapshot;
        entries.append(&mut self.entries);
        self.entries = entries;
        true
    }

    #[warn(clippy::wildcard_enum_match_arm)]
    pub fn write(&mut self, record: Record) {
        let last = self.last();
        if let Some(manifest) = &mut self.manifest {
            manifest.on_record(&record, last, self.lost_data);
        }

        match record {
            Record::Txn { zxid, txn } => self.entries.push_back((zxid, txn)),
            Record::Truncate { to } => {
                while self.entries.back().is_some_and(|(zxid, _)| *zxid > to) {
                    self.entries.pop_back();
                }
            }
            Record::AcceptedEpoch(epoch) => self.accepted = epoch,
            Record::CurrentEpoch(epoch) => self.current = epoch,
            Record::Membership(members) => self.members = Some(members),
            Record::Install { zxid, body } => {
                self.entries.clear();
                self.older.clear();
                self.snapshot = Some((zxid, body));
            }
            Record::DiskIntact => self.lost_data = false,
            _ => unreachable!("clippy refuses a variant without an arm"),
        }
    }
}

/// The disk, with the writes that are not synced yet.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Disk {
    pub media: Media,
    tail: VecDeque<(Lsn, Record)>,
    /// The number of records that the running sync covers; 0 if none is running.
    syncing: usize,
    /// Additional time for each sync.
    pub extra: Duration,
    /// The next sync fails.
    pub fail_next: bool,
    /// Every sync fails for a lack of space. A disk with a size makes writes wait instead.
    pub full: bool,
    /// The next crash loses the whole tail.
    pub lose_tail: bool,
    /// The disk hangs: no sync ends.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub hangs: bool,
    /// The time of the running sync is over, but the sync is held back: the disk hangs, or the server is stepwise (see
    /// `net/stepwise.rs`).
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub is_late: bool,
    /// A log file that a power failure has left so that it is read as damaged: the zxid of its first transaction, and
    /// the bytes of the file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub torn: Option<Box<(Zxid, Bytes)>>,
    /// A sync has failed: nothing more is written until the server restarts.
    failed: bool,
    /// Damage to durable data.
    damaged: Vec<DiskDamage>,
    /// Transactions whose record in the log is corrupted.
    corrupted: BTreeSet<Zxid>,
    /// What the disk had before it was wiped or an operator removed files. The checks need it, because acknowledgements
    /// for that data may still be in flight. It is dropped when the server stores a `currentEpoch` again.
    #[serde(skip)]
    emptied: Option<Box<Media>>,
}

/// The result of a sync.
pub(crate) enum DiskDone {
    /// Everything up to here is durable.
    Synced { upto: Lsn, records: usize },
    /// It failed; `full` if the disk is full.
    Failed { full: bool },
}

/// What a crash did to the tail.
pub(crate) struct Loss {
    /// The number of records that were not synced.
    pub unsynced: usize,
    /// How many of them are on the disk nevertheless.
    pub kept: usize,
    /// The next record, if it was a transaction that is partly written.
    pub torn: Option<(Zxid, Bytes)>,
}

impl Disk {
    pub fn new() -> Disk {
        Disk {
            media: Media::default(),
            tail: VecDeque::new(),
            syncing: 0,
            extra: Duration::ZERO,
            fail_next: false,
            full: false,
            lose_tail: false,
            hangs: false,
            is_late: false,
            torn: None,
            failed: false,
            damaged: Vec::new(),
            corrupted: BTreeSet::new(),
            emptied: None,
        }
    }

    /// Whether the disk has the data that `what` would damage.
    pub fn has(&self, what: DiskDamage) -> bool {
        match what {
            DiskDamage::NewestSnapshot => self.media.snapshot.is_some(),
            DiskDamage::MiddleOfLog => self.media.entries.len() > 1,
            DiskDamage::Everything => true,
        }
    }

    /// Damages the disk.
    pub fn damage(&mut self, what: DiskDamage) {
        match what {
            DiskDamage::Everything => {
                let lost = core::mem::take(&mut self.media);
                self.emptied.get_or_insert_with(|| Box::new(lost));
                self.repaired();
            }
            DiskDamage::MiddleOfLog => {
                let middle = (self.media.entries.len() / 2).saturating_sub(1);
                if let Some((zxid, _)) = self.media.entries.get(middle) {
                    self.corrupt(*zxid);
                }
            }
            DiskDamage::NewestSnapshot if !self.damaged.contains(&what) => self.damaged.push(what),
            DiskDamage::NewestSnapshot => {}
        }
    }

    /// Replaces the data directory. The configuration files are not in it.
    pub fn replace(&mut self, media: Media) {
        let members = self.media.members.take();
        self.damage(DiskDamage::Everything);
        self.media = Media { members, ..media };
    }

    /// Replaces the snapshots and logs by those of `copy`. The manifest and the epochs stay.
    pub fn replace_files(&mut self, copy: Media) {
        let Media { snapshot, entries, older, .. } = copy;
        self.replace(Media { snapshot, entries, older, ..self.media.clone() });
    }

    /// Removes the last `count` transactions of the log.
    pub fn cut_log(&mut self, count: usize) {
        self.emptied.get_or_insert_with(|| Box::new(self.media.clone()));
        self.media.entries.truncate(self.media.entries.len().saturating_sub(count));

        let last = self.media.last();
        self.corrupted.retain(|zxid| *zxid <= last);
    }

    /// Deletes the transactions of this epoch after the newest snapshot.
    pub fn delete_log(&mut self, epoch: Epoch) {
        self.emptied.get_or_insert_with(|| Box::new(self.media.clone()));
        self.media.entries.retain(|(zxid, _)| zxid.epoch() != epoch);
        self.corrupted.retain(|zxid| zxid.epoch() != epoch);
    }

    /// Deletes the newest snapshot. A server notices if it has none left.
    pub fn delete_snapshot(&mut self) {
        let has_older = self.fall_back();
        if !has_older {
            self.emptied.get_or_insert_with(|| Box::new(self.media.clone()));
            self.media.snapshot = None;
            self.media.lost_data = true;
        }
    }

    /// Corrupts one byte of this transaction's record in the log.
    pub fn corrupt(&mut self, zxid: Zxid) {
        self.corrupted.insert(zxid);
    }

    /// Whether the record of this transaction is corrupted.
    pub fn is_corrupted(&self, zxid: Zxid) -> bool {
        self.corrupted.contains(&zxid)
    }

    /// Whether any record is corrupted.
    pub fn has_corruption(&self) -> bool {
        !self.corrupted.is_empty()
    }

    /// Removes all but the newest snapshot and its log.
    #[cfg(test)]
    pub fn forget_older(&mut self) {
        self.media.older.clear();
    }

    /// The damaged data is gone.
    fn repaired(&mut self) {
        self.damaged.clear();
        self.corrupted.clear();
        self.torn = None;
    }

    /// A record becomes durable.
    fn write(&mut self, record: Record) {
        match record {
            Record::Install { .. } => self.repaired(),
            Record::CurrentEpoch(_) => self.emptied = None,
            _ => {}
        }
        self.media.write(record);
    }

    /// Whether the disk has this transaction, or had it before it was wiped. A snapshot counts as having every
    /// transaction up to its zxid.
    pub fn has_held(&self, zxid: Zxid, txn: &Bytes) -> bool {
        let holds = |media: &Media| !media.foreign && (media.base() >= zxid || media.entry(zxid) == Some(txn));
        holds(&self.media) || self.emptied.as_deref().is_some_and(holds)
    }

    /// Whether the disk was wiped or has lost files, and its server has stored no `currentEpoch` since.
    pub fn was_emptied(&self) -> bool {
        self.emptied.is_some()
    }

    /// Whether it has a transaction, or had one before it was wiped.
    pub fn has_had_data(&self) -> bool {
        let has_data = |media: &Media| media.last() > Zxid::ZERO;
        has_data(&self.media) || self.emptied.as_deref().is_some_and(has_data)
    }

    /// Whether the disk has this damage. Only `NewestSnapshot` is noted in this way.
    pub fn is_damaged(&self, what: DiskDamage) -> bool {
        self.damaged.contains(&what)
    }

    /// Discards the newest snapshot, with its damage, and uses the one before it. Returns false if there is no older
    /// state.
    pub fn fall_back(&mut self) -> bool {
        self.damaged.retain(|what| *what != DiskDamage::NewestSnapshot);
        self.media.fall_back()
    }

    /// Writes a record to the tail.
    pub fn store(&mut self, lsn: Lsn, record: Record) {
        if !self.failed {
            self.tail.push_back((lsn, record));
        }
    }

    /// Starts a sync of the tail, unless one is running or there is nothing to sync. Returns whether it started.
    pub fn begin_sync(&mut self) -> bool {
        if self.syncing > 0 || self.tail.is_empty() || self.failed {
            return false;
        }
        self.syncing = self.tail.len();
        true
    }

    /// Ends the running sync. `written` sees each record that becomes durable, with the durable state before it.
    pub fn finish_sync(&mut self, mut written: impl FnMut(&Media, &Record)) -> DiskDone {
        let records = core::mem::take(&mut self.syncing);
        if self.fail_next || self.full {
            self.fail_next = false;
            self.failed = true;
            return DiskDone::Failed { full: self.full };
        }

        let mut upto = Lsn::default();
        for _ in 0..records {
            let Some((lsn, record)) = self.tail.pop_front() else { break };
            written(&self.media, &record);
            self.write(record);
            upto = lsn;
        }
        DiskDone::Synced { upto, records }
    }

    /// The process dies: a random part of the tail is on the disk, the rest is lost.
    pub fn crash(&mut self, rng: &mut Rng, mut written: impl FnMut(&Media, &Record)) -> Loss {
        let unsynced = self.tail.len();
        let loses_tail = core::mem::take(&mut self.lose_tail);
        let kept = if loses_tail { 0 } else { rng.below(unsynced as u64 + 1) as usize };
        for _ in 0..kept {
            let Some((_, record)) = self.tail.pop_front() else { break };
            written(&self.media, &record);
            self.write(record);
        }

        let torn = match self.tail.pop_front() {
            Some((_, Record::Txn { zxid, txn })) if !loses_tail && rng.below(2) == 0 => Some((zxid, txn)),
            _ => None,
        };
        self.stopped();
        Loss { unsynced, kept, torn }
    }

    /// For `PublishedBug::RejoinAfterDiskError`: accepts writes again after a failed sync. All records that weren't
    /// synced are lost. Returns whether a sync had failed.
    pub fn forget_failure(&mut self) -> bool {
        let has_failed = self.failed;
        if has_failed {
            self.stopped();
        }
        has_failed
    }

    /// Whether a record up to this one waits for a sync.
    pub fn is_waiting(&self, upto: Lsn) -> bool {
        self.tail.front().is_some_and(|(lsn, _)| *lsn <= upto)
    }

    fn stopped(&mut self) {
        self.tail.clear();
        self.syncing = 0;
        self.failed = false;
        self.fail_next = false;
        self.is_late = false;
    }

    /// The machine loses power while the disk is writing. Of the transactions that were being written together, any
    /// sectors may be on the disk. Other records are written one by one, after everything before them is durable.
    ///
    /// # Errors
    /// The log is read wrongly after that.
    pub fn lose_power(
        &mut self,
        sector: usize,
        rng: &mut Rng,
        mut written: impl FnMut(&Media, &Record),
    ) -> Result<Loss, String> {
        let unsynced = self.tail.len();
        let mut batch: VecDeque<Record> = self.tail.drain(..self.syncing).map(|(_, record)| record).collect();
        self.stopped();
        if self.lose_tail {
            self.lose_tail = false;
            return Ok(Loss { unsynced, kept: 0, torn: None });
        }

        let done = draw_finished(&batch, rng);
        for record in batch.drain(..done) {
            written(&self.media, &record);
            self.write(record);
        }

        let together = batch.into_iter().map_while(|record| match record {
            Record::Txn { zxid, txn } => Some((zxid, txn)),
            _ => None,
        });
        let mut group: Vec<(Zxid, Bytes)> = together.collect();
        let Survivors { kept, damaged } = survivors(&self.media.entries, &group, sector, rng)?;
        for (zxid, txn) in group.drain(..kept) {
            let record = Record::Txn { zxid, txn };
            written(&self.media, &record);
            self.write(record);
        }
        if let Some(log) = damaged {
            self.torn = Some(Box::new(log));
        }
        Ok(Loss { unsynced, kept: done + kept, torn: None })
    }

    /// The records that wait for a sync.
    pub fn waiting(&self) -> impl Iterator<Item = &Record> {
        self.tail.iter().map(|(_, record)| record)
    }

    /// How many of the waiting records the running sync covers.
    pub fn syncing(&self) -> usize {
        self.syncing
    }

    /// Adds a newer snapshot of the same history.
    pub fn compacted(&mut self, zxid: Zxid, body: Bytes) {
        let covered = self.media.entries.partition_point(|(z, _)| *z <= zxid);
        let after = self.media.entries.split_off(covered);
        let entries = core::mem::replace(&mut self.media.entries, after);
        let snapshot = self.media.snapshot.replace((zxid, body));
        self.media.older.push_back(Older { snapshot, entries });
        while self.media.older.len() >= Media::SNAPSHOTS {
            self.media.older.pop_front();
        }
    }
}

/// Draws how many records of a sync were surely durable when the power failed. The count is 0, or ends with a record
/// that is no transaction, since such a record is written alone. For two transactions, an epoch and another
/// transaction, it is 0 or 3.
fn draw_finished(batch: &VecDeque<Record>, rng: &mut Rng) -> usize {
    let mut counts = Vec::from([0]);
    for (count, record) in (1..).zip(batch) {
        if !matches!(record, Record::Txn { .. }) {
            counts.push(count);
        }
    }
    rng.pick(&counts).copied().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn txn(counter: u32) -> Record {
        Record::Txn { zxid: Zxid::new(Epoch(1), counter), txn: Bytes::from_static(b"txn") }
    }

    fn counters(media: &Media) -> Vec<u32> {
        media.entries.iter().map(|(zxid, _)| zxid.counter()).collect()
    }

    #[test]
    fn a_sync_covers_what_was_there_when_it_began() {
        let mut disk = Disk::new();
        assert!(!disk.begin_sync(), "there is nothing to sync");
        disk.store(Lsn(1), txn(1));
        assert!(disk.begin_sync() && !disk.begin_sync(), "one sync at a time");
        disk.store(Lsn(2), txn(2));
        let mut seen = 0;
        assert!(matches!(disk.finish_sync(|_, _| seen += 1), DiskDone::Synced { upto: Lsn(1), records: 1 }));
        assert_eq!((seen, counters(&disk.media)), (1, Vec::from([1])));
        assert!(disk.begin_sync());
        disk.finish_sync(|_, _| {});
        assert_eq!(counters(&disk.media), [1, 2]);
    }

    #[test]
    fn a_crash_keeps_what_was_synced_and_a_beginning_of_the_rest() {
        let mut kept = [0; 4];
        for seed in 0..200 {
            let mut disk = Disk::new();
            disk.store(Lsn(1), txn(1));
            disk.begin_sync();
            disk.finish_sync(|_, _| {});
            (2..=4).for_each(|n| disk.store(Lsn(n.into()), txn(n)));
            disk.begin_sync();
            let loss = disk.crash(&mut Rng::new(seed), |_, _| {});
            assert_eq!(loss.unsynced, 3);
            assert_eq!(counters(&disk.media), (1..=1 + loss.kept as u32).collect::<Vec<_>>());
            assert!(loss.torn.is_none_or(|(zxid, _)| zxid.counter() == loss.kept as u32 + 2));
            assert!(!disk.begin_sync(), "nothing is left to sync");
            kept[loss.kept] += 1;
        }
        assert!(kept.iter().all(|n| *n > 20), "{kept:?}");
    }

    #[test]
    fn records_change_the_media_in_order() {
        let mut disk = Disk::new();
        let z = |counter| Zxid::new(Epoch(1), counter);
        let records = [
            Record::AcceptedEpoch(Epoch(1)),
            txn(1),
            txn(2),
            txn(3),
            Record::Truncate { to: z(1) },
            Record::CurrentEpoch(Epoch(1)),
            txn(2),
        ];
        for (lsn, record) in (1..).zip(records) {
            disk.store(Lsn(lsn), record);
        }
        disk.begin_sync();
        disk.finish_sync(|_, _| {});
        assert_eq!((disk.media.accepted, disk.media.current), (Epoch(1), Epoch(1)));
        assert_eq!(
            (counters(&disk.media), disk.media.base(), disk.media.last()),
            (Vec::from([1, 2]), Zxid::ZERO, z(2))
        );
        disk.compacted(z(1), Bytes::from_static(b"state"));
        assert_eq!((counters(&disk.media), disk.media.base()), (Vec::from([2]), z(1)));
        disk.store(Lsn(8), Record::Install { zxid: z(9), body: Bytes::from_static(b"other") });
        disk.begin_sync();
        disk.finish_sync(|_, _| {});
        assert_eq!((counters(&disk.media), disk.media.base(), disk.media.last()), (Vec::new(), z(9), z(9)));
    }

    #[test]
    fn the_snapshot_before_a_damaged_one_is_used_with_its_log() {
        let mut disk = Disk::new();
        let z = |counter| Zxid::new(Epoch(1), counter);
        for n in 1..=12u32 {
            disk.store(Lsn(n.into()), txn(n));
        }
        disk.begin_sync();
        disk.finish_sync(|_, _| {});
        for n in [3, 6, 9] {
            disk.compacted(z(n), Bytes::from_static(b"state"));
        }
        assert_eq!((disk.media.base(), counters(&disk.media)), (z(9), Vec::from([10, 11, 12])));
        assert!(disk.fall_back());
        assert_eq!((disk.media.base(), counters(&disk.media)), (z(6), (7..=12).collect()));
        assert!(disk.fall_back());
        assert_eq!((disk.media.base(), counters(&disk.media)), (z(3), (4..=12).collect()));
        assert!(!disk.fall_back(), "three are kept");
    }

    #[test]
    fn a_failed_sync_is_the_last() {
        let mut disk = Disk::new();
        disk.fail_next = true;
        disk.store(Lsn(1), txn(1));
        disk.begin_sync();
        assert!(matches!(disk.finish_sync(|_, _| {}), DiskDone::Failed { full: false }));
        disk.store(Lsn(2), txn(2));
        assert!(!disk.begin_sync());
        assert!(disk.media.entries.is_empty());
    }

    #[test]
    fn losing_the_tail_loses_all_of_it_and_nothing_else() {
        for seed in 0..50 {
            let mut disk = Disk::new();
            disk.store(Lsn(1), txn(1));
            disk.begin_sync();
            disk.finish_sync(|_, _| {});
            (2..=4).for_each(|n| disk.store(Lsn(n.into()), txn(n)));
            disk.lose_tail = true;
            let loss = disk.crash(&mut Rng::new(seed), |_, _| {});
            assert_eq!((loss.unsynced, loss.kept, loss.torn.is_none()), (3, 0, true));
            assert_eq!(counters(&disk.media), [1]);
            assert!(!disk.lose_tail, "once");
        }
    }

    #[test]
    fn a_full_disk_fails_every_sync_until_there_is_room() {
        let mut disk = Disk::new();
        disk.full = true;
        for lsn in 1..=2 {
            disk.store(Lsn(lsn), txn(1));
            assert!(disk.begin_sync());
            assert!(matches!(disk.finish_sync(|_, _| {}), DiskDone::Failed { full: true }));
            disk.crash(&mut Rng::new(1), |_, _| {});
        }
        disk.full = false;
        disk.media.entries.clear();
        disk.store(Lsn(3), txn(1));
        assert!(disk.begin_sync());
        assert!(matches!(disk.finish_sync(|_, _| {}), DiskDone::Synced { records: 1, .. }));
    }
}
