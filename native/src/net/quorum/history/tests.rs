//! The packets that a learner gets for given files.

use super::*;
use crate::store::log::LogWriter;
use crate::store::log_index::LogIndex;
use crate::store::{purge, snapshots};
use std::fs;
use std::sync::atomic::AtomicBool;
use std::time::Duration;
use tokio::sync::mpsc::channel;
use zebu_core::id::{Epoch, SessionId};
use zebu_core::tree::Tree;
use zebu_core::wire::peer::{Limits, PacketDecoder, Sender};
use zebu_core::wire::record::Acl;
use zebu_core::wire::txn::{Txn, TxnBody, TxnHeader};

fn z(epoch: i64, counter: u32) -> Zxid {
    Zxid::new(Epoch(epoch), counter)
}

fn txn(zxid: Zxid) -> Txn {
    let body = TxnBody::Create {
        v2: false,
        path: format!("/n{:x}", zxid.0),
        data: Some(Bytes::from(vec![b'x'; 100])),
        acl: Acl::open(),
        ephemeral: false,
        parent_cversion: -1,
    };
    let header = TxnHeader { session: SessionId(7), cxid: 1, zxid, time_ms: 1_700_000_000_000 };
    Txn { header, body, digest: None }
}

/// Log files of 1:1 to 1:4, 1:5 to 1:8 and 2:1 to 2:4, and a snapshot at 1:8.
struct Disk {
    folder: tempfile::TempDir,
    state: Bytes,
}

impl Disk {
    fn new(compression: Compression) -> Disk {
        let folder = tempfile::tempdir().expect("a folder");
        let mut log = LogWriter::new(folder.path(), 0, 0, false, Duration::from_secs(60));
        let mut tree = Tree::new();
        let mut state = Bytes::new();
        for (epoch, counters) in [(1, 1..5), (1, 5..9), (2, 1..5)] {
            for zxid in counters.map(|counter| z(epoch, counter)) {
                let txn = txn(zxid);
                log.append(zxid, &txn.encode()).expect("written");
                tree.apply(&txn);
            }
            log.roll().expect("written");
            if tree.applied() == z(1, 8) {
                snapshots::write(folder.path(), &tree, compression, &AtomicBool::new(false)).expect("written");
                state = tree.write_body();
            }
        }
        Disk { folder, state }
    }

    fn log(&self, zxid: Zxid) -> PathBuf {
        self.folder.path().join(format!("log.{:x}", zxid.0))
    }

    /// The inputs for the core, and the packets for the learner.
    fn send(&self, size_factor: f64, request: HistoryRequest) -> (Vec<Input>, Vec<PeerMsg>) {
        let dir = self.folder.path().to_path_buf();
        let files = HistoryFiles { snapshots: dir.clone(), logs: dir, size_factor };
        let (pieces, mut taken) = channel(100);
        let inputs = std::cell::RefCell::new(Vec::new());
        send(&files, ConnId(1), request, &pieces, &|input| inputs.borrow_mut().push(input));
        let mut bytes = BytesMut::new();
        while let Ok(piece) = taken.try_recv() {
            bytes.extend_from_slice(&piece);
        }
        let mut decoder = PacketDecoder::new(Sender::Leader, Limits::default());
        let packets = std::iter::from_fn(|| decoder.next(&mut bytes).expect("packets")).collect();
        assert!(bytes.is_empty());
        (inputs.into_inner(), packets)
    }
}

/// Each with its COMMIT.
fn proposals(zxids: impl IntoIterator<Item = Zxid>) -> impl Iterator<Item = PeerMsg> {
    zxids.into_iter().flat_map(|zxid| {
        let txn = txn(zxid).encode();
        [PeerMsg::Proposal { zxid, txn }, PeerMsg::Commit { zxid }]
    })
}

fn begun(kind: SyncKind) -> Input {
    Input::HistoryBegun { conn: ConnId(1), kind }
}

fn sent(upto: Zxid) -> Input {
    Input::HistorySent { conn: ConnId(1), upto }
}

fn failed(why: HistoryFault) -> (Vec<Input>, Vec<PeerMsg>) {
    (vec![Input::HistoryFailed { conn: ConnId(1), why }], Vec::new())
}

const SNAPSHOT: Option<Zxid> = Some(Zxid(0x1_0000_0008));

#[test]
fn the_log_is_sent_if_it_is_small_or_there_is_no_snapshot() {
    let disk = Disk::new(Compression::None);
    let upto = z(2, 3);
    let missing = (3..9).map(|n| z(1, n)).chain((1..4).map(|n| z(2, n)));
    let diff = [PeerMsg::Diff { target: upto }].into_iter().chain(proposals(missing)).collect::<Vec<_>>();
    let last = Some(z(1, 2));
    for (factor, snapshot) in [(100.0, SNAPSHOT), (0.0, None)] {
        let (inputs, packets) = disk.send(factor, HistoryRequest::Begin { last, snapshot, upto });
        assert_eq!((inputs, &packets), (vec![begun(SyncKind::Diff), sent(upto)], &diff));
    }
    // The last transaction of a former leader, which no other server has. Only a snapshot can replace it.
    let request = HistoryRequest::Begin { last: Some(z(1, 9)), snapshot: None, upto };
    assert_eq!(disk.send(0.33, request), failed(HistoryFault::NotThere));
}

/// Apache's servers keep the log that they had before they were given a state.
#[test]
fn a_log_before_a_snapshot_of_the_leader_is_not_used() {
    let disk = Disk::new(Compression::None);
    fs::remove_file(disk.log(z(1, 5))).expect("removed");
    let request = |last, snapshot| HistoryRequest::Begin { last: Some(last), snapshot, upto: z(2, 2) };
    for last in [z(1, 8), z(1, 9)] {
        assert_eq!(disk.send(100.0, request(last, None)), failed(HistoryFault::NotThere));
        let (inputs, packets) = disk.send(100.0, request(last, SNAPSHOT));
        assert_eq!(inputs, [begun(SyncKind::Snap), sent(z(2, 2))]);
        let snap = [PeerMsg::Snap { zxid: z(1, 8), body: disk.state.clone() }].into_iter();
        assert_eq!(packets, snap.chain(proposals([z(2, 1), z(2, 2)])).collect::<Vec<_>>());
    }
}

#[test]
fn a_snapshot_is_followed_by_the_log_after_it() {
    for compression in [Compression::None, Compression::Gzip, Compression::Snappy] {
        let disk = Disk::new(compression);
        let snap = || [PeerMsg::Snap { zxid: z(1, 8), body: disk.state.clone() }].into_iter();
        for (last, factor) in [(Some(z(1, 2)), 0.0), (Some(z(1, 2)), -1.0), (None, 0.33)] {
            let request = HistoryRequest::Begin { last, snapshot: SNAPSHOT, upto: z(2, 2) };
            let (inputs, packets) = disk.send(factor, request);
            assert_eq!(inputs, [begun(SyncKind::Snap), sent(z(2, 2))]);
            assert_eq!(packets, snap().chain(proposals([z(2, 1), z(2, 2)])).collect::<Vec<_>>());
        }
        // It is newer than what is asked for.
        let (inputs, packets) =
            disk.send(0.33, HistoryRequest::Begin { last: None, snapshot: SNAPSHOT, upto: z(1, 5) });
        assert_eq!(inputs, [begun(SyncKind::Snap), sent(z(1, 8))]);
        assert_eq!(packets, snap().collect::<Vec<_>>());
    }
}

#[test]
fn a_sync_continues_only_if_no_transaction_is_missing() {
    let disk = Disk::new(Compression::None);
    let rest = HistoryRequest::Continue { after: z(1, 6), upto: z(2, 1) };
    let (inputs, packets) = disk.send(0.33, rest);
    assert_eq!(inputs, [sent(z(2, 1))]);
    assert_eq!(packets, proposals([z(1, 7), z(1, 8), z(2, 1)]).collect::<Vec<_>>());
    fs::remove_file(disk.log(z(1, 5))).expect("removed");
    assert_eq!(disk.send(0.33, rest), failed(HistoryFault::Interrupted));
    let after_snapshot = HistoryRequest::Continue { after: z(1, 8), upto: z(2, 1) };
    assert_eq!(disk.send(0.33, after_snapshot).0, [sent(z(2, 1))]);
    let beyond = HistoryRequest::Continue { after: z(1, 8), upto: z(2, 9) };
    assert_eq!(disk.send(0.33, beyond), failed(HistoryFault::Interrupted));
}

#[test]
fn missing_or_damaged_files_are_reported() {
    let disk = Disk::new(Compression::None);
    let request = |last, snapshot| HistoryRequest::Begin { last, snapshot, upto: z(2, 2) };
    assert_eq!(disk.send(0.33, request(None, Some(z(2, 1)))), failed(HistoryFault::Unreadable));
    assert_eq!(disk.send(-1.0, request(Some(z(1, 2)), None)), failed(HistoryFault::NotThere));
    purge::purge(disk.folder.path(), disk.folder.path(), 1).expect("purged");
    assert!(!disk.log(z(1, 1)).exists() && disk.log(z(1, 5)).exists());
    assert_eq!(disk.send(100.0, request(Some(z(1, 2)), None)), failed(HistoryFault::NotThere));
    assert_eq!(disk.send(100.0, request(Some(z(1, 2)), SNAPSHOT)).0, [begun(SyncKind::Snap), sent(z(2, 2))]);
    // A byte of 1:6 has changed.
    let path = disk.log(z(1, 5));
    let mut bytes = fs::read(&path).expect("read");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(&path, bytes).expect("written");
    assert_eq!(disk.send(100.0, request(Some(z(1, 5)), None)), failed(HistoryFault::NotThere));
    assert_eq!(disk.send(100.0, request(Some(z(1, 5)), SNAPSHOT)).0, [begun(SyncKind::Snap), sent(z(2, 2))]);
    let snapshot = disk.folder.path().join("snapshot.100000008");
    let mut bytes = fs::read(&snapshot).expect("read");
    bytes[200] ^= 1;
    fs::write(&snapshot, bytes).expect("written");
    assert_eq!(disk.send(100.0, request(None, SNAPSHOT)).0.last(), failed(HistoryFault::Unreadable).0.first());
}

#[test]
fn a_missing_file_before_a_new_epoch_is_not_skipped() {
    let disk = Disk::new(Compression::None);
    let mut index = LogIndex::default();
    index.insert(z(1, 5));
    index.write(disk.folder.path()).expect("written");
    fs::remove_file(disk.log(z(1, 5))).expect("removed");
    for last in [z(1, 2), z(1, 4)] {
        let (inputs, packets) =
            disk.send(1.0, HistoryRequest::Begin { last: Some(last), snapshot: None, upto: z(2, 4) });
        assert_eq!((inputs.last(), packets), (failed(HistoryFault::Unreadable).0.last(), Vec::new()));
    }
}
