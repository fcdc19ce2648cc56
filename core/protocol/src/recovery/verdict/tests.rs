use super::*;
use crate::recovery::manifest::{Claim, DataSetId, FileIdentity, Manifest, RecordedEpoch, Required};
use alloc::vec::Vec;

const ALONE: Starter = starter(Company::Standalone);
const MEMBER: Starter = starter(Company::OtherVoters);
const CLAIM: Claim = Claim { owner: Some(ServerId(1)), data_set: Some(DataSetId(7)), is_one_of_two: true };

const fn starter(company: Company) -> Starter {
    Starter { id: Some(ServerId(1)), company, empty_start: EmptyStart::Possible, has_agreed_members: false }
}

fn at(epoch: i64, counter: u32) -> Zxid {
    Zxid::new(Epoch(epoch), counter)
}

fn written(epoch: i64, inode: u64) -> RecordedEpoch {
    RecordedEpoch { epoch: Epoch(epoch), file: Some(FileIdentity { inode, born_ns: 1 }) }
}

fn readable(last: Zxid) -> ReadHistory {
    ReadHistory::Readable(Readable { last, has_snapshot: true, has_znodes: true, is_doubtful: false })
}

/// A member with two directories, whose log and floor end at 2:9.
fn used() -> Findings {
    let manifest = Manifest {
        claim: CLAIM,
        accepted: Some(written(2, 1)),
        current: Some(written(2, 2)),
        required: Some(Required::only(at(2, 9))),
        lineage: "log=200000009,200000009".parse().unwrap(),
        ..Manifest::default()
    };
    let records = Records {
        manifest,
        data: Folder { claim: Some(CLAIM), newest_snapshot: Some(Zxid::ZERO), first_log: None },
        log: Some(Folder { claim: Some(CLAIM), newest_snapshot: None, first_log: Some(at(1, 1)) }),
        accepted: EpochFile::Valid(written(2, 1)),
        current: EpochFile::Valid(written(2, 2)),
    };
    Findings { records, history: readable(at(2, 9)) }
}

fn empty() -> Findings {
    Findings { records: Records::default(), history: ReadHistory::Readable(Readable::default()) }
}

fn integrity(findings: &Findings, starter: Starter) -> DiskIntegrity {
    match judge(findings, starter) {
        Verdict::Load(Load { integrity, .. }) | Verdict::Repair(Repair { integrity, .. }) => integrity,
        other => panic!("{other:?}"),
    }
}

fn epochs(findings: &Findings) -> (i64, i64) {
    let Verdict::Load(load) = judge(findings, MEMBER) else { panic!("{:?}", judge(findings, MEMBER)) };
    (load.epochs.accepted.0, load.epochs.current.0)
}

#[test]
fn files_that_reach_the_floor_are_intact_and_shorter_ones_are_behind() {
    for last in [at(2, 9), at(2, 10)] {
        let findings = Findings { history: readable(last), ..used() };
        assert_eq!([ALONE, MEMBER].map(|starter| integrity(&findings, starter)), [DiskIntegrity::Intact; 2]);
    }

    for last in [Zxid::ZERO, at(1, 20), at(2, 8)] {
        let findings = Findings { history: readable(last), ..used() };
        let behind = Fault::Behind { last, floor: at(2, 9) };
        assert_eq!(judge(&findings, ALONE), Verdict::Refuse(Refusal::Damaged(behind)));
        assert_eq!(integrity(&findings, MEMBER), DiskIntegrity::lost(last));
    }
}

#[test]
fn a_truncation_by_another_program_is_no_damage() {
    let mut findings = Findings { history: readable(at(2, 5)), ..used() };
    findings.records.accepted = EpochFile::Valid(written(3, 9));
    assert_eq!((integrity(&findings, MEMBER), epochs(&findings)), (DiskIntegrity::Intact, (3, 2)));
}

#[test]
fn an_epoch_file_that_is_missing_older_or_corrupted_gets_the_epoch_of_the_manifest() {
    let same_file = written(0, 1).file;
    let changes = [
        EpochFile::Missing,
        EpochFile::Valid(written(1, 9)),
        EpochFile::Valid(written(6, 1)),
        EpochFile::Garbage("x".into(), same_file),
    ];
    for change in changes {
        let mut findings = used();
        findings.records.accepted = change;
        assert_eq!(epochs(&findings), (2, 2));
        assert!(findings.records.required().is_some());
    }

    let mut findings = used();
    findings.records.accepted = EpochFile::Garbage("x".into(), None);
    assert_eq!(integrity(&findings, MEMBER), DiskIntegrity::lost(at(2, 9)));
}

#[test]
fn a_damaged_member_votes_only_if_its_files_show_where_its_history_ended() {
    let unreadable = |known, end| Findings { history: ReadHistory::Unreadable(Survey { known, end }), ..used() };
    let last = at(2, 9);
    assert_eq!(integrity(&unreadable(last, Some(last)), MEMBER), DiskIntegrity::Damaged { last });

    let mut copying = unreadable(last, Some(last));
    copying.records.manifest.state = FilesState::Copying("a gap".into());
    let mut without_promises = unreadable(last, Some(last));
    (without_promises.records.accepted, without_promises.records.manifest.accepted) = (EpochFile::Missing, None);
    for findings in [unreadable(last, None), unreadable(at(2, 5), Some(at(2, 5))), copying, without_promises] {
        assert!(integrity(&findings, MEMBER).is_lost(), "{findings:?}");
    }
}

#[test]
fn an_open_repair_takes_the_vote_of_a_member_and_keeps_its_promise() {
    let mut findings = used();
    findings.records.manifest.state = FilesState::Repairing("a gap".into());
    let expected = Repair {
        fault: Fault::RepairOpen("a gap".into()),
        epochs: Some(Epochs { accepted: Epoch(2), current: Epoch(2) }),
        integrity: DiskIntegrity::lost(at(2, 9)),
    };
    assert_eq!(judge(&findings, MEMBER), Verdict::Repair(expected));
    assert!(matches!(judge(&findings, ALONE), Verdict::Load(Load { ends_repair: false, .. })));
}

#[test]
fn a_directory_that_is_not_mounted_or_of_other_data_is_noticed_without_the_floor() {
    let changed = |change: fn(&mut Records)| {
        let mut findings = used();
        findings.records.manifest.required = None;
        change(&mut findings.records);
        findings.records.mismatch()
    };

    assert_eq!(changed(|records| records.log = Some(Folder::default())), Some(Mismatch::NoLogs));
    assert_eq!(changed(|records| records.log = None), Some(Mismatch::NoLogs));
    let other_set = |records: &mut Records| records.data.claim = Some(Claim { data_set: Some(DataSetId(8)), ..CLAIM });
    assert_eq!(changed(other_set), Some(Mismatch::OtherDataSet));
    let no_data = |records: &mut Records| {
        (records.data, records.accepted, records.current) = (Folder::default(), EpochFile::Missing, EpochFile::Missing);
    };
    assert_eq!(changed(no_data), Some(Mismatch::NoSnapshots));

    // Only a manifest is gone, or the logs were moved by hand.
    assert_eq!(changed(|records| records.data.claim = None), None);
    assert_eq!(changed(|records| records.log.as_mut().unwrap().claim = None), None);
    assert_eq!(changed(|records| records.data.first_log = records.log.take().unwrap().first_log), None);
}

#[test]
fn the_copy_with_the_higher_sequence_number_counts_if_both_belong_together() {
    let copy = |sequence, id| {
        Some(Manifest { sequence, claim: Claim { data_set: Some(DataSetId(id)), ..CLAIM }, ..Manifest::default() })
    };
    assert_eq!(newest(copy(1, 7), copy(2, 7)), copy(2, 7));
    assert_eq!(newest(copy(1, 7), copy(2, 8)), copy(1, 7));
    assert_eq!(newest(None, copy(2, 7)), copy(2, 7));
}

#[test]
fn empty_directories_are_a_first_start_unless_the_configuration_says_otherwise() {
    let of = |starter, empty_start| judge(&empty(), Starter { empty_start, ..starter });
    assert_eq!(of(ALONE, EmptyStart::Forbidden), Verdict::Refuse(Refusal::Empty));
    assert_eq!(integrity(&empty(), ALONE), DiskIntegrity::Empty);

    let members: Vec<_> = [EmptyStart::Possible, EmptyStart::Intended, EmptyStart::Forbidden]
        .map(|empty_start| integrity(&empty(), Starter { empty_start, ..MEMBER }))
        .into();
    assert_eq!(members, [DiskIntegrity::Empty, DiskIntegrity::Intact, DiskIntegrity::Lost { known: Zxid::ZERO }]);
}

#[test]
fn the_directory_of_another_member_is_refused_unless_it_never_had_a_znode() {
    let other = Starter { id: Some(ServerId(2)), ..MEMBER };
    assert_eq!(judge(&used(), other), Verdict::Refuse(Refusal::OtherOwner(ServerId(1))));

    let unused = |last| ReadHistory::Readable(Readable { last, has_snapshot: true, ..Readable::default() });
    assert_eq!(judge(&Findings { history: unused(at(2, 9)), ..used() }, other), Verdict::Clear);
    // The transactions that are missing may have written znodes.
    assert!(matches!(judge(&Findings { history: unused(at(2, 8)), ..used() }, other), Verdict::Refuse(_)));
}

#[test]
fn no_server_starts_in_the_middle_of_a_command() {
    let mut findings = used();
    findings.records.manifest.state = FilesState::Unfinished("zebu data reset".into());
    for starter in [ALONE, MEMBER] {
        assert_eq!(judge(&findings, starter), Verdict::Refuse(Refusal::Unfinished("zebu data reset".into())));
    }
}

#[test]
fn a_former_member_starts_alone_only_if_that_is_meant() {
    let mut findings = used();
    findings.records.manifest.lineage = "log=200000009,200000009 replicated=1".parse().unwrap();
    let only_voter = starter(Company::OnlyVoter);
    for starter in [ALONE, only_voter] {
        assert_eq!(judge(&findings, starter), Verdict::Refuse(Refusal::FormerMember));
    }
    for starter in [MEMBER, Starter { has_agreed_members: true, ..only_voter }, Starter { id: None, ..ALONE }] {
        assert_eq!(integrity(&findings, starter), DiskIntegrity::Intact);
    }

    findings.records.manifest.lineage.depart(Epoch(2), Epoch(2));
    assert_eq!([ALONE, only_voter].map(|starter| integrity(&findings, starter)), [DiskIntegrity::Intact; 2]);
}

#[test]
fn a_server_that_has_had_znodes_begins_no_empty_tree() {
    let [alone, member] = [ALONE, MEMBER].map(|starter| Starter { empty_start: EmptyStart::AfterZnodes, ..starter });
    assert_eq!(judge(&empty(), alone), Verdict::Refuse(Refusal::Empty));
    assert!(integrity(&empty(), member).is_lost());
}
