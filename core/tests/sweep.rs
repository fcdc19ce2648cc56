//! Runs seeds of the simulator with all kinds of faults: no invariant is violated, runs repeat exactly, and the checks
//! find deliberate errors.

use std::time::Duration;
use zebu_core::config::BrokenRule;
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::sim::check::Rule;
use zebu_core::sim::command::Command;
use zebu_core::sim::sweep::{SweepOptions, run_seed, trace_seed};
use zebu_core::sim::trace::TraceEvent;

#[test]
fn seeds_violate_no_invariant() {
    let (mut committed, mut answered) = (0, 0);
    for seed in 1..=48 {
        let outcome = run_seed(seed, &SweepOptions::default());
        assert_eq!(outcome.violation, None, "seed {seed}");
        committed += outcome.committed;
        answered += outcome.answered_writes;
    }
    // Seeds without load would prove nothing.
    assert!(committed > 48 * 50 && answered > 48 * 25, "{committed} transactions, {answered} answers");
}

/// Some seeds wipe disks, some end elections early, and in some learners get history from the leader's disk. This
/// checks that these things really happen.
#[test]
fn seeds_wipe_disks_end_elections_early_and_send_history_from_disks() {
    let (mut forgot, mut refilled, mut early) = (0, 0, 0);
    let mut from_disk = std::collections::BTreeMap::new();
    for seed in 1..=60 {
        let (outcome, records) = trace_seed(seed, &SweepOptions::default());
        assert_eq!(outcome.violation, None, "seed {seed}");
        let mut counted = std::collections::BTreeMap::new();
        let mut empty = std::collections::BTreeSet::new();
        for record in &records {
            match &record.event {
                TraceEvent::Command { command: Command::Damage { server, .. } } => {
                    forgot += 1;
                    empty.insert(*server);
                }
                TraceEvent::Note { server, what: ProtocolEvent::Syncing { .. } } => {
                    refilled += u32::from(empty.remove(server));
                }
                TraceEvent::Note { what: ProtocolEvent::SyncsFromDisk { kind, .. }, .. } => {
                    *from_disk.entry(format!("{kind:?}")).or_insert(0) += 1;
                }
                TraceEvent::Note { server, what: ProtocolEvent::QuorumOfVotes { .. } } => {
                    counted.insert(*server, record.at);
                }
                TraceEvent::Note { server, what: ProtocolEvent::Elected { .. } } => {
                    let waited = counted.get(server).map(|since| record.at.since(*since));
                    early += u32::from(waited.is_some_and(|waited| waited < Duration::from_millis(150)));
                }
                _ => {}
            }
        }
    }
    assert!(forgot >= 10 && refilled >= 5 && early >= 20, "{forgot} emptied, {refilled} refilled, {early} early");
    assert!(["Diff", "Snap"].iter().all(|kind| from_disk.get(*kind).is_some_and(|n| *n >= 5)), "{from_disk:?}");
}

/// Local sessions are known only to their server until they create an ephemeral znode.
#[test]
fn seeds_with_local_sessions_violate_no_invariant() {
    let (mut committed, mut answered) = (0, 0);
    for seed in 1..=16 {
        let outcome = run_seed(seed, &SweepOptions { local_sessions: true, ..SweepOptions::default() });
        assert_eq!(outcome.violation, None, "seed {seed}");
        committed += outcome.committed;
        answered += outcome.answered_writes;
    }
    assert!(committed > 16 * 50 && answered > 16 * 25, "{committed} transactions, {answered} answers");
}

/// The configuration changes all the time.
#[test]
fn seeds_with_reconfigurations_violate_no_invariant() {
    let (mut committed, mut changes) = (0, 0);
    for seed in 1..=24 {
        let (outcome, records) = trace_seed(seed, &SweepOptions { reconfig: true, ..SweepOptions::default() });
        assert_eq!(outcome.violation, None, "seed {seed}");
        committed += outcome.committed;
        let versions = records.iter().filter_map(|r| match &r.event {
            TraceEvent::Note { what: ProtocolEvent::ConfigActivated { version, .. }, .. } if version.counter() > 0 => {
                Some(*version)
            }
            _ => None,
        });
        changes += versions.collect::<std::collections::BTreeSet<_>>().len();
    }
    assert!(committed > 24 * 50 && changes > 24 * 2, "{committed} transactions, {changes} changes");
}

#[test]
fn a_seed_repeats_exactly_with_and_without_a_trace() {
    for seed in [8, 13] {
        let options = SweepOptions { servers: Some(3), ..SweepOptions::default() };
        let (watched, records) = trace_seed(seed, &options);
        assert_eq!(run_seed(seed, &options), watched, "seed {seed}");
        assert_eq!(trace_seed(seed, &options).1, records, "seed {seed}");
        let count = |f: fn(&TraceEvent) -> bool| records.iter().filter(|r| f(&r.event)).count();
        assert!(count(|e| matches!(e, TraceEvent::Command { .. })) > 50);
        assert!(count(|e| matches!(e, TraceEvent::Delivered { .. })) > 500);
        assert!(records.windows(2).all(|w| w[0].at <= w[1].at && w[0].event_number <= w[1].event_number));
    }
}

#[test]
fn deliberately_broken_rules_are_detected() {
    for (broken, within, rules) in [
        (BrokenRule::CommitWithoutQuorum, 3, &[Rule::QuorumBeforeCommit][..]),
        (BrokenRule::AckBeforeSync, 3, &[Rule::DurableBeforeAck]),
        (
            BrokenRule::IgnoreEpoch,
            300,
            &[Rule::OneCandidatePerEpoch, Rule::OneLeaderPerEpoch, Rule::EpochsOnlyGrow, Rule::LeaderIsComplete],
        ),
        (BrokenRule::OldQuorumOnly, 20, &[Rule::QuorumBeforeCommit]),
        (BrokenRule::RepeatWrites, 100, &[Rule::WriteOnce]),
        (BrokenRule::EndlessHold, 20, &[Rule::HoldEnds]),
    ] {
        let reconfig = broken == BrokenRule::OldQuorumOnly;
        let options = SweepOptions { broken: Some(broken), reconfig, ..SweepOptions::default() };
        let found = (1..=within).find_map(|seed| run_seed(seed, &options).violation);
        let (rule, why) = found.unwrap_or_else(|| panic!("{broken:?} is not found in {within} seeds"));
        assert!(rules.contains(&rule), "{broken:?} is found as {rule:?}: {why}");
    }
}
