//! Damaged disks: makes the files that a real server would have, corrupts a byte, and reads them with the code of the
//! real server. `verdict.rs` judges the result.

use crate::sim::command::DiskDamage;
use crate::sim::disk::{Disk, Media};
use crate::sim::options::Options;
use crate::sim::servers::ServerDriver;
use crate::sim::trace::TraceEvent;
use alloc::string::{String, ToString};
use bytes::{Bytes, BytesMut};
use zebu_protocol::disk::snapshot::{Snapshot, SnapshotWriter};
use zebu_protocol::disk::survey::{Survey, survey};
use zebu_protocol::disk::txn_log::{self, LogEnd, LogScanner};
use zebu_protocol::id::Zxid;
use zebu_protocol::recovery::verdict::{ReadHistory, Readable};
use zebu_protocol::tree::replay::Replay;
use zebu_protocol::wire::txn::Txn;

impl ServerDriver<'_> {
    /// Reads the server's snapshot and log before it starts, and falls back to an older snapshot if the newest one is
    /// damaged.
    ///
    /// # Errors
    /// Damage was not detected, or there is damage that no fault has caused.
    pub(super) fn read_history(&mut self) -> Result<ReadHistory, String> {
        let newest = self.process().disk.media.base();
        let has_start = self.fall_back_if_damaged()?;

        let disk = &self.process().disk;
        let readable = read_log(&self.cx.options, &disk.media)?;
        let lacks_transactions = readable.is_none_or(|history| history.last < disk.media.floor());
        if lacks_transactions && !self.cx.options.has_operator {
            return Err("its log lacks transactions, though no file was deleted".into());
        }

        let has_damage = !has_start || disk.has_corruption() || disk.torn.is_some();
        match readable {
            Some(history) if !has_damage => Ok(ReadHistory::Readable(history)),
            Some(_) | None => find_end(disk, newest).map(ReadHistory::Unreadable),
        }
    }

    /// Discards the newest snapshot if it is damaged. Returns false if it is damaged and the disk has no older state to
    /// start from.
    fn fall_back_if_damaged(&mut self) -> Result<bool, String> {
        let server = self.id();
        let disk = &mut self.process_mut().disk;
        if !disk.is_damaged(DiskDamage::NewestSnapshot) {
            return Ok(true);
        }
        let Some(why) = snapshot_fault(&disk.media) else {
            return Err("a damaged snapshot was not detected".into());
        };

        let refused = disk.media.base();
        let has_older = disk.fall_back();
        let used = if has_older { disk.media.base() } else { Zxid::ZERO };
        self.cx.record(|| TraceEvent::SnapshotRefused { server, refused, why, used });
        Ok(has_older)
    }
}

/// Replays the log. `None` if zxids, digests or the manifest show that it lacks transactions before its end.
fn read_log(options: &Options, media: &Media) -> Result<Option<Readable>, String> {
    // A real server begins with the snapshot of an empty tree, which a simulated disk leaves out.
    let mut history = Readable { last: media.last(), has_snapshot: true, has_znodes: true, is_doubtful: false };
    // The tree of a real ensemble may be filtered, and then matches no digest.
    if options.origin.is_some() {
        return Ok(Some(history));
    }

    let tree = options.snapshot_tree(media)?;
    // Only a lineage in a manifest shows that a server without znodes was always alone.
    history.has_znodes = media.manifest.is_none() || tree.has_stored_znodes();
    let mut replay = Replay::new(tree);
    let mut last = media.base();
    for (zxid, entry) in &media.entries {
        let required = media.manifest.as_ref().and_then(|manifest| manifest.required.first_after(last));
        if !zxid.follows(last) || required.is_some_and(|required| required < *zxid) {
            return Ok(None);
        }
        last = *zxid;

        let txn = Txn::decode(entry.clone()).map_err(|e| e.to_string())?;
        history.has_znodes |= txn.body.writes_znodes();
        replay.push(txn, entry.clone());
    }
    Ok(if replay.mismatch().is_some() { None } else { Some(history) })
}

/// Finds out how far a damaged history went. `newest` is the newest snapshot, readable or not.
fn find_end(disk: &Disk, newest: Zxid) -> Result<Survey, String> {
    let file = log_file(disk);
    let torn = disk.torn.as_deref().cloned();
    let is_log_damaged = torn.is_some() || matches!(LogScanner::new(file.clone()).finish(), LogEnd::Damaged { .. });
    if disk.has_corruption() && !is_log_damaged {
        return Err("a damaged log was not detected".into());
    }

    let log = disk.media.entries.front().map(|(first, _)| (*first, file));
    Ok(survey(newest, log.into_iter().chain(torn), Some((disk.media.accepted, disk.media.current))))
}

/// Corrupts one byte of the newest snapshot, and returns the error of reading it. `None` if there is no snapshot or the
/// damage isn't detected.
fn snapshot_fault(media: &Media) -> Option<String> {
    let (_, body) = media.snapshot.as_ref()?;
    let mut file = BytesMut::from(&SnapshotWriter::around(body, None)[..]);
    let middle = file.len() / 2;
    file[middle] ^= 1;
    Snapshot::open(file.freeze()).err().map(|e| e.to_string())
}

/// The log file, with a corrupted byte in each damaged record.
fn log_file(disk: &Disk) -> Bytes {
    let mut file = BytesMut::new();
    txn_log::put_header(&mut file);
    for (zxid, txn) in &disk.media.entries {
        txn_log::put_record(&mut file, txn);
        if disk.is_corrupted(*zxid) {
            let inside = file.len() - txn.len() / 2 - 1;
            file[inside] ^= 1;
        }
    }
    file.freeze()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::World;
    use crate::sim::command::{ClientId, Command};
    use crate::sim::{CommandError, WorldSpec};
    use alloc::format;
    use alloc::vec::Vec;
    use core::time::Duration;
    use zebu_protocol::id::ServerId;
    use zebu_protocol::protocol_event::ProtocolEvent;
    use zebu_protocol::time::Instant;

    /// Three servers with eleven transactions.
    fn written(snap_count: u32) -> World {
        let mut world =
            World::new(WorldSpec { servers: 3, seed: 5, snap_count, session_ms: 60_000, ..WorldSpec::default() });
        world.run_until(Instant::ZERO + Duration::from_secs(3));
        let client = ClientId(0);
        world.command(&Command::Connect { client, server: ServerId(1) }).unwrap();
        for n in 0..10 {
            world.run_until(world.now() + Duration::from_millis(300));
            world.command(&Command::Ask { client, line: format!("create /n{n}"), via: None }).unwrap();
        }
        world.run_until(world.now() + Duration::from_secs(1));
        world
    }

    #[test]
    fn a_server_with_a_damaged_snapshot_uses_the_one_before_it() {
        let mut world = written(4);
        let server = ServerId(1);
        let before = world.view().servers[0].clone();
        assert!(before.snapshot > Zxid::ZERO);
        let damage = Command::Damage { server, what: DiskDamage::NewestSnapshot };
        assert_eq!(world.command(&damage), Err(CommandError::Running(server)));
        world.command(&Command::Kill { server }).unwrap();
        world.command(&damage).unwrap();
        world.trace();
        world.command(&Command::Restart { server }).unwrap();
        let trace = world.trace();
        let refused = trace.iter().any(|r| {
            matches!(&r.event, TraceEvent::SnapshotRefused { refused, used, .. }
            if *refused == before.snapshot && *used < before.snapshot)
        });
        assert!(refused, "{trace:?}");
        world.run_until(world.now() + Duration::from_secs(3));
        let after = &world.view().servers[0];
        assert_eq!((after.committed, after.tree_digest), (before.committed, before.tree_digest));
        assert_eq!(world.checks().first(), None);
    }

    /// The events about data loss at server 1.
    fn data_loss_events(world: &mut World) -> Vec<String> {
        let about = |record: &crate::sim::trace::TraceRecord| match &record.event {
            TraceEvent::Note {
                server: ServerId(1),
                what: note @ (ProtocolEvent::IntegrityLost { .. } | ProtocolEvent::IntegrityRestored { .. }),
            } => Some(note.to_string()),
            _ => None,
        };
        world.trace().iter().filter_map(about).collect()
    }

    #[test]
    fn a_server_with_a_damaged_disk_recovers_from_the_leader_and_votes_again() {
        for (what, says) in [
            (DiskDamage::MiddleOfLog, Some("can't be read completely (history up to 1:11)")),
            (DiskDamage::NewestSnapshot, Some("can't be read completely (history up to 1:11)")),
            // The disk doesn't show a loss. The server learns of it from the others.
            (DiskDamage::Everything, None),
        ] {
            let mut world = written(if what == DiskDamage::NewestSnapshot { 4 } else { 1000 });
            let server = ServerId(1);
            let before = world.view().servers[0].clone();
            world.command(&Command::Kill { server }).unwrap();
            if what == DiskDamage::NewestSnapshot {
                // Only the newest snapshot is left, without an older log.
                world.cluster.servers.processes[0].disk.forget_older();
            }
            world.command(&Command::Damage { server, what }).unwrap();
            world.trace();
            world.command(&Command::Restart { server }).unwrap();
            world.run_until(world.now() + Duration::from_secs(3));
            let said = data_loss_events(&mut world);
            match says {
                None => assert_eq!(said, Vec::<String>::new()),
                Some(says) => {
                    assert!(
                        said[0].contains(says) && said[1].contains("recovery from data loss is complete"),
                        "{what:?}: {said:?}"
                    );
                }
            }
            let after = world.view().servers[0].clone();
            assert_eq!((after.committed, after.tree_digest), (before.committed, before.tree_digest), "{what:?}");
            // It votes again: without the old leader, it and the third server elect a new one.
            let leader = world.leader().unwrap();
            world.command(&Command::Kill { server: leader }).unwrap();
            world.run_until(world.now() + Duration::from_secs(5));
            assert!(world.leader().is_some_and(|next| next != leader), "{what:?}");
            assert_eq!(world.view().servers[0].tree_digest, before.tree_digest);
            // And its disk has everything again.
            world.command(&Command::Kill { server }).unwrap();
            world.trace();
            world.command(&Command::Restart { server }).unwrap();
            assert_eq!(data_loss_events(&mut world), Vec::<String>::new());
            world.run_until(world.now() + Duration::from_secs(5));
            assert_eq!(world.checks().first(), None, "{what:?}");
        }
    }

    #[test]
    fn a_server_with_an_empty_disk_can_not_elect_a_leader_without_the_lost_data() {
        // The acknowledged transaction is on servers 1 and 2; server 3 was down. Then server 2 stops, and server 1
        // restarts with an empty disk. Servers 1 and 3 don't have the transaction, so they must not elect a leader.
        let mut world = World::new(WorldSpec { servers: 3, seed: 7, session_ms: 60_000, ..WorldSpec::default() });
        world.run_until(Instant::ZERO + Duration::from_secs(3));
        world.command(&Command::Kill { server: ServerId(3) }).unwrap();
        world.run_until(world.now() + Duration::from_secs(3));
        let client = ClientId(0);
        world.command(&Command::Connect { client, server: ServerId(1) }).unwrap();
        world.run_until(world.now() + Duration::from_millis(500));
        world.command(&Command::Ask { client, line: "create /kept 1".into(), via: None }).unwrap();
        world.run_until(world.now() + Duration::from_secs(1));
        let kept = world.view().servers[1].tree_digest;
        for server in [1, 2] {
            world.command(&Command::Kill { server: ServerId(server) }).unwrap();
        }
        world.command(&Command::Damage { server: ServerId(1), what: DiskDamage::Everything }).unwrap();
        for server in [1, 3] {
            world.command(&Command::Restart { server: ServerId(server) }).unwrap();
        }
        world.run_until(world.now() + Duration::from_secs(20));
        assert_eq!(world.leader(), None);
        world.command(&Command::Restart { server: ServerId(2) }).unwrap();
        world.run_until(world.now() + Duration::from_secs(10));
        for server in world.view().servers {
            assert_eq!(server.tree_digest, kept, "server {}", server.id);
        }
        assert_eq!(world.checks().first(), None);
    }

    #[test]
    fn a_missing_file_can_not_be_damaged() {
        let mut world = World::new(WorldSpec { servers: 3, ..WorldSpec::default() });
        world.run_until(Instant::ZERO + Duration::from_secs(3));
        let server = ServerId(2);
        world.command(&Command::Kill { server }).unwrap();
        for what in [DiskDamage::NewestSnapshot, DiskDamage::MiddleOfLog] {
            assert_eq!(world.command(&Command::Damage { server, what }), Err(CommandError::NothingToDamage(server)));
        }
    }
}
