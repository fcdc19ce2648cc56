//! The failure modes of `zebu sim`: each one happens, and runs with it repeat exactly.

use zebu_core::sim::fault::{FailureMode, FailureModes};
use zebu_core::sim::sweep::{Sweep, SweepOptions};
use zebu_core::sim::trace::TraceEvent;

#[test]
fn every_failure_mode_happens_and_repeats_exactly() {
    for (mode, says) in [
        (FailureMode::PowerCut, "power fails"),
        (FailureMode::DeadConnection, "die silently"),
        (FailureMode::BusyServer, "is busy"),
        (FailureMode::HungDisk, "disk hangs"),
    ] {
        let sweep = Sweep { options: SweepOptions::default(), failures: FailureModes::NONE.with(mode) };
        let struck = (1..=20).find(|seed| {
            let (outcome, records) = sweep.trace(*seed);
            assert_eq!(sweep.run(*seed), outcome, "{mode}: seed {seed}");
            records.iter().any(|r| matches!(&r.event, TraceEvent::Failure { what } if what.contains(says)))
        });
        assert!(struck.is_some(), "{mode} does not happen");
    }
}

/// Seeds in which a quorum could work and yet no write was answered.
#[test]
fn a_quorum_that_can_work_answers_writes() {
    let every_mode: FailureModes = FailureMode::ALL.iter().copied().collect();
    for (seed, model, failures) in [
        // The leader's disk hung. Its followers were a quorum only together with a server that could not connect to it.
        (485, true, every_mode),
        // A server went on voting for one that only it could connect to.
        (1919, false, every_mode),
        // The best candidate's disk hung, and only one server could connect to it. That server had the next best vote, but
        // never showed it.
        (15_598, true, every_mode),
        // Some servers always followed one leader while the others elected the next.
        (4234, false, every_mode),
    ] {
        let sweep = Sweep { options: SweepOptions { model, ..SweepOptions::default() }, failures };
        assert_eq!(sweep.run(seed).violation, None, "seed {seed}");
    }
}

/// Seeds of correct runs in which a check was too strict.
#[test]
fn seeds_that_found_errors_in_the_checks_stay_correct() {
    let failures = FailureMode::ALL.iter().copied().collect::<FailureModes>();
    let usual = SweepOptions::default();
    for (seed, options, what) in [
        (5898, usual, "a server restarts with a snapshot of a history that was never committed"),
        (8354, SweepOptions { reconfig: true, ..usual }, "a disk is still busy when the sizes of the logs are checked"),
        (15_221, usual, "a leader with a hung disk remains, and its slow links make all sessions expire"),
    ] {
        let sweep = Sweep { options, failures };
        assert_eq!(sweep.run(seed).violation, None, "seed {seed}: {what}");
    }
}

/// Two servers could not connect to each other. The others elected them in turn, each time without a quorum, because a
/// follower waited for a server that had voted for the other one.
#[test]
fn a_follower_does_not_wait_for_a_server_that_votes_for_another() {
    let failures = FailureMode::ALL.iter().copied().collect::<FailureModes>();
    let sweep = Sweep { options: SweepOptions { local_sessions: true, ..SweepOptions::default() }, failures };
    assert_eq!(sweep.run(6774).violation, None);
}
