//! Directories with the markers of earlier releases.

use super::*;

const LINEAGE: &str = "log=300000003,300000003 current=3 tree=0 disk=1,abc";

fn put(dir: &Path, name: &str, lines: &str) {
    fs::write(dir.join(name), files::with_checksum(lines)).expect("written");
}

/// Writes the markers that Zebu 0.3.0 leaves in this epoch, with a log that ends at `last`.
fn mark(disk: &Disk, epoch: i64, last: Zxid) {
    let Folders { snapshots, logs } = disk.folders();
    let owner = if disk.folders().are_two() { "1\n00000000000000ab\n" } else { "1\n" };
    disk.folders().each().for_each(|dir| fs::write(dir.join("zebu.server"), owner).expect("written"));
    put(&snapshots, "zebu.epochs", &format!("acceptedEpoch {epoch} 1 0\ncurrentEpoch {epoch} 2 0"));
    put(&snapshots, "zebu.lineage", LINEAGE);
    put(&logs, "zebu.logs", &format!("epochs {epoch} {epoch}\n100000001\n{:x}", last.0));
}

fn of_release(disk: Disk) -> Disk {
    let (disk, _) = three_epochs_on(disk);
    disk.folders().each().for_each(|dir| fs::remove_file(dir.join(manifest::NAME)).expect("removed"));
    mark(&disk, 3, at(3, 3));
    disk
}

fn own_files(disk: &Disk) -> Vec<String> {
    let all = disk
        .folders()
        .each()
        .flat_map(|dir| files::if_present(dir, files::listing).expect("listed"))
        .collect::<Vec<_>>();
    all.into_iter().map(|(name, _)| name).filter(|name| name.starts_with("zebu.")).collect()
}

#[test]
fn the_first_start_moves_all_markers_into_the_manifest() {
    for disk in [Disk::new(), Disk::with_log_dir()].map(of_release) {
        put(&disk.dir(), "zebu.ended", "7 -9");
        put(&disk.dir(), "zebu.members", "server.1=a:1:2\nversion=0\n\nserver.1=b:1:2\nversion=100000002");

        assert_eq!(disk.as_member().integrity, DiskIntegrity::Intact);
        assert_eq!(own_files(&disk), vec![manifest::NAME; disk.folders().each().count()]);
        let manifest = disk.manifest();
        assert_eq!(manifest.lineage.to_string(), LINEAGE);
        assert_eq!(manifest.ended_sessions, [SessionId(-9), SessionId(7)].into());
        assert_eq!(manifest.members.expect("kept").members.committed.version(), z(2).0);
    }
}

#[test]
fn the_markers_still_show_a_loss_and_stay_until_it_is_repaired() {
    let changes: [fn(&Disk); 4] = [
        |disk| fs::remove_file(disk.log(at(3, 1))).expect("removed"),
        |disk| fs::remove_dir_all(disk.folders().logs).expect("removed"),
        |disk| fs::write(disk.folders().logs.join("zebu.server"), "1\n00000000000000cd\n").expect("written"),
        |disk| fs::write(disk.folders().logs.join("zebu.damage"), "a log was cut\n").expect("written"),
    ];
    for change in changes {
        let disk = of_release(Disk::with_log_dir());
        change(&disk);
        let before = own_files(&disk);
        assert!(disk.as_member().integrity.is_lost());
        assert_eq!(own_files(&disk), before);
    }
}

#[test]
fn an_interrupted_removal_of_the_markers_loses_nothing() {
    let markers = ["zebu.server", "zebu.epochs", "zebu.lineage", "log/zebu.server", "log/zebu.logs"];
    for left in 0..1 << markers.len() {
        let disk = of_release(Disk::with_log_dir());
        let before = disk.copy();
        disk.recover().expect("intact");
        for (_, name) in markers.iter().enumerate().filter(|(bit, _)| left >> bit & 1 == 1) {
            let path = |disk: &Disk| match name.strip_prefix("log/") {
                Some(name) => disk.folders().logs.join(name),
                None => disk.dir().join(name),
            };
            fs::copy(path(&before), path(&disk)).expect("copied");
        }

        let damaged = disk.copy();
        fs::remove_file(damaged.log(at(3, 1))).expect("removed");
        assert!(damaged.last().is_err(), "{left:b}");
        assert_eq!((disk.last(), disk.manifest().lineage.to_string()), (Ok(at(3, 3)), LINEAGE.into()), "{left:b}");
    }
}

#[test]
fn an_earlier_release_may_have_truncated_the_log_since_the_manifest_was_written() {
    let (disk, _) = three_epochs();
    fs::remove_file(disk.log(at(3, 1))).expect("truncated");
    for name in ["acceptedEpoch", "currentEpoch"] {
        files::write_whole(&disk.dir().join(name), b"4").expect("written");
    }
    mark(&disk, 4, at(2, 3));

    assert_eq!((disk.as_member().integrity, disk.last()), (DiskIntegrity::Intact, Ok(at(2, 3))));
    assert_eq!(disk.manifest().lineage.to_string(), LINEAGE);
}

#[test]
fn an_old_list_of_the_same_epoch_does_not_lower_the_floor() {
    let (disk, _) = three_epochs();
    fs::remove_file(disk.log(at(3, 1))).expect("removed");
    mark(&disk, 3, at(2, 3));
    assert!(disk.last().expect_err("behind").contains("are missing"));
}
