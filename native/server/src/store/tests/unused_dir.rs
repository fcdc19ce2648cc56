//! Directories that were used with another id, or alone.

use super::*;
use crate::store::epochs;

const ALONE: &str = "log=100000002,100000002 current=1 alone=1";
const MEMBER: &str = "log=100000002,100000002 current=1 replicated=1";

/// What a start does with a directory of server 1.
#[derive(Debug, PartialEq)]
enum Outcome {
    Cleared,
    Kept,
    Refused,
}

fn session(counter: u32) -> Record {
    let header = TxnHeader { session: SessionId(counter.into()), cxid: 0, zxid: z(counter), time_ms: 1 };
    let txn = Txn { header, body: TxnBody::CreateSession { timeout_ms: 4000 }, digest: None }.encode();
    Record::Txn { zxid: z(counter), txn }
}

/// A directory with two transactions. The second one creates a znode or a session.
fn used(stored: &str, has_znode: bool) -> Disk {
    let disk = Disk::new();
    disk.recover().expect("new");
    disk.run(epochs().into_iter().chain([session(1), if has_znode { records([2]).remove(0) } else { session(2) }]));
    disk.change_manifest(|manifest| manifest.lineage = stored.parse().expect("a lineage"));
    disk
}

fn start(disk: &Disk, id: i64, joins_others: bool) -> Outcome {
    let company = if joins_others { Company::OtherVoters } else { Company::OnlyVoter };
    let Ok(Started { recovered, .. }) = disk.start(&StartCfg { id: ServerId(id), ..cfg(company) }) else {
        return Outcome::Refused;
    };
    assert!(!recovered.integrity.is_incomplete());
    assert_eq!(disk.manifest().claim.owner, Some(ServerId(id)));
    if (last(&recovered), recovered.accepted) == (Zxid::ZERO, Epoch(0)) { Outcome::Cleared } else { Outcome::Kept }
}

#[test]
fn only_znodes_and_the_promises_of_a_member_are_protected() {
    for (stored, has_znode, id, joins_others, expected) in [
        (ALONE, false, 1, true, Outcome::Cleared),
        (ALONE, false, 2, true, Outcome::Cleared),
        (ALONE, false, 1, false, Outcome::Kept),
        (ALONE, true, 1, true, Outcome::Kept),
        (ALONE, true, 2, true, Outcome::Kept),
        (MEMBER, false, 1, true, Outcome::Kept),
        (MEMBER, false, 2, true, Outcome::Cleared),
        (MEMBER, true, 2, true, Outcome::Refused),
        // The lineage has missed the last promise.
        ("log=0,0 current=0 alone=0", false, 1, true, Outcome::Kept),
        // The log has lost its end, which may have had znodes.
        ("log=100000003,100000003 current=1 alone=1", false, 2, true, Outcome::Kept),
    ] {
        for has_snapshot in [false, true] {
            let disk = used(stored, has_znode);
            if has_snapshot {
                disk.compact(z(2)).expect("written");
            }
            assert_eq!(start(&disk, id, joins_others), expected, "{stored}, {has_znode}, {id}, {has_snapshot}");
        }
    }
}

#[test]
fn a_cleared_server_remembers_its_open_sessions() {
    let disk = used(ALONE, false);
    assert_eq!(start(&disk, 1, true), Outcome::Cleared);
    assert_eq!(disk.manifest().ended_sessions, [SessionId(1), SessionId(2)].into());
}

#[test]
fn a_start_finishes_an_interrupted_clearing_unless_znodes_were_stored_since() {
    let steps = [epochs::CURRENT, epochs::ACCEPTED, "log.100000001", "snapshot.0", "snapshot.100000001"];
    let interrupted = |has_znode| {
        let disk = used(MEMBER, has_znode);
        disk.compact(z(1)).expect("written");
        disk.change_manifest(|manifest| {
            *manifest = Manifest { claim: manifest.claim, state: FilesState::Clearing, ..Manifest::default() };
        });
        disk
    };

    for done in 0..=steps.len() {
        let disk = interrupted(false);
        steps[..done].iter().for_each(|name| files::remove(&disk.dir().join(name)).expect("removed"));
        assert_eq!((start(&disk, 1, true), disk.manifest().state), (Outcome::Cleared, FilesState::Normal), "{done}");
    }
    let disk = interrupted(true);
    assert_eq!((start(&disk, 1, true), disk.manifest().state), (Outcome::Kept, FilesState::Normal));
}

#[test]
fn a_damaged_log_is_never_cleared() {
    let disk = used(ALONE, false);
    fs::write(disk.log(z(1)), [0x55; 100]).expect("written");
    let started = disk.start(&StartCfg { id: ServerId(2), ..cfg(Company::OtherVoters) }).expect("takes part");
    assert!(started.repair.is_some() && disk.log(z(1)).exists());
}

#[test]
fn a_new_member_keeps_its_lineage_until_it_gets_another_id() {
    let disk = Disk::new();
    disk.recover().expect("new");
    disk.change_manifest(|manifest| manifest.lineage = "log=0,0 current=0 disk=1,abc".parse().expect("a lineage"));

    for (id, is_kept) in [(1, true), (2, false)] {
        assert_ne!(start(&disk, id, true), Outcome::Refused);
        assert_eq!(disk.manifest().lineage.has_disk_id(), is_kept);
    }
}
