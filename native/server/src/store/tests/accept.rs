//! An operator accepts what is left.

use super::*;
use crate::store::start::accept::Acceptance;

/// A change of the files, the last transaction that is left, and the last one that is known to be missing.
type Case = (&'static str, fn(&Disk), Zxid, Option<Zxid>);

fn remove(path: PathBuf) {
    fs::remove_file(path).expect("removed");
}

fn change_log(disk: &Disk, first: Zxid, change: impl FnOnce(&mut Vec<u8>, usize)) {
    let mut bytes = fs::read(disk.log(first)).expect("read");
    let second = 16 + 13 + u32::from_be_bytes(bytes[24..28].try_into().expect("four bytes")) as usize;
    change(&mut bytes, second);
    fs::write(disk.log(first), bytes).expect("written");
}

fn cases() -> Vec<Case> {
    let end = Some(at(3, 3));
    vec![
        ("no newest log", |disk| remove(disk.log(at(3, 1))), at(2, 3), end),
        ("no log in the middle", |disk| remove(disk.log(at(2, 1))), at(1, 3), end),
        ("no first log", |disk| remove(disk.log(at(1, 1))), Zxid::ZERO, end),
        ("a short log", |disk| change_log(disk, at(3, 1), |log, second| log.truncate(second + 20)), at(3, 1), end),
        ("a flipped bit", |disk| change_log(disk, at(2, 1), |log, second| log[second + 40] ^= 1), at(2, 1), end),
        ("a gap of zeros", |disk| change_log(disk, at(3, 1), |log, second| log[second..][..50].fill(0)), at(3, 1), end),
        ("no snapshot", |disk| remove(disk.dir().join("snapshot.0")), at(3, 3), None),
        ("a bad snapshot", |disk| fs::write(disk.dir().join("snapshot.0"), "x").expect("written"), at(3, 3), None),
        (
            "a bad epoch",
            |disk| files::write_whole(&disk.dir().join("acceptedEpoch"), b"x").expect("written"),
            at(3, 3),
            None,
        ),
        (
            "an open repair",
            |disk| disk.change_manifest(|found| found.state = FilesState::Repairing("x".into())),
            at(3, 3),
            None,
        ),
        (
            "a gap that only the digests show",
            |disk| {
                disk.forget_index();
                remove(disk.log(at(2, 1)));
            },
            at(1, 3),
            end,
        ),
    ]
}

fn plan(disk: &Disk, cfg: &StartCfg) -> Acceptance {
    Acceptance::plan(&disk.open().folders, cfg).expect("acceptable")
}

#[test]
fn afterwards_a_member_votes_with_what_was_said_to_be_left() {
    let member = cfg(Company::OnlyVoter);
    for whole in [Disk::new(), Disk::with_log_dir()].map(|disk| three_epochs_on(disk).0) {
        for (case, change, left, missing) in cases() {
            let disk = whole.copy();
            change(&disk);
            assert!(disk.as_member().integrity.is_incomplete(), "{case}");
            let logs = files::logs(&disk.folders().logs).expect("listed").len();

            let accepted = plan(&disk, &member);
            assert_eq!((accepted.last, accepted.missing_upto), (left, missing), "{case}");
            let kept = accepted.carry_out(&member).expect(case);

            let found = disk.as_member();
            assert!(!found.integrity.is_incomplete() && plan(&disk, &member).has_no_finding(), "{case}");
            assert_eq!((last(&found), found.accepted, found.current), (left, Epoch(3), left.epoch()), "{case}");

            let place = kept.map(|folder| disk.folders().logs.join(folder.file_name().expect("a name")));
            let kept_logs = files::logs(&place.unwrap_or(disk.folders().logs)).expect("listed").len();
            assert_eq!(kept_logs, logs, "{case}: nothing is deleted");
        }
    }
}

#[test]
fn an_incomplete_file_before_a_new_epoch_can_be_accepted() {
    let (disk, file, places) = three();
    disk.run([Record::AcceptedEpoch(Epoch(2)), Record::Txn { zxid: at(2, 1), txn: txn(at(2, 1), 20) }]);
    disk.forget_index();
    fs::write(disk.log(z(1)), &file[..places[2] + 20]).expect("written");

    let member = cfg(Company::OnlyVoter);
    let accepted = plan(&disk, &member);
    assert!(accepted.is_loss_unknown);
    accepted.carry_out(&member).expect("accepted");
    assert_eq!((disk.as_member().integrity, disk.last()), (DiskIntegrity::Intact, Ok(at(2, 1))));
}

#[test]
fn another_server_can_take_the_data_over() {
    let (disk, _) = three_epochs_on(Disk::with_log_dir());
    disk.change_manifest(|manifest| manifest.lineage = "log=0,0 replicated=1".parse().expect("a lineage"));
    let second = StartCfg { id: ServerId(2), ..cfg(Company::OtherVoters) };

    let accepted = plan(&disk, &second);
    assert_eq!((accepted.other_owner, accepted.missing_upto), (Some(ServerId(1)), None));
    accepted.carry_out(&second).expect("accepted");
    assert_eq!(last(&disk.start(&second).expect("its own").recovered), at(3, 3));
}

#[test]
fn the_rest_of_another_command_is_not_accepted() {
    let (disk, _) = three_epochs();
    disk.change_manifest(|manifest| manifest.state = FilesState::Unfinished("zebu data reset zoo.cfg".into()));
    let refusal = Acceptance::plan(&disk.folders(), &cfg(Company::Standalone)).expect_err("refused");
    assert!(refusal.to_string().contains("`zebu data reset zoo.cfg`"));
}
