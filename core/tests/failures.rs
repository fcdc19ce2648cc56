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
