//! The marks about Apache ZooKeeper in reports are made from the stored runs of its servers.
//!
//! After `cargo xtask compat --only predictions-apache`, run this test with `UPDATE_GOLDEN=1` to write them again.

use serde::Deserialize;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::{env, fs};
use zebu_core::explore::{Figure, Measure, apache_key};
use zebu_core::sim::deployment::Deployment;
use zebu_core::sim::timed_fault::FaultSpec;

const RESULTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/compat/predictions/apache.json");
const MARKS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../core/sim/src/explore/apache/measured.rs");
const HEADER: &str = "\
//! Written by `native/tests/apache_marks.rs`: the key of each measured pair, and the runs that differ.

use super::{ApacheRun, Figure, Measure};

pub(super) static PAIRS: &[(u64, &[ApacheRun])] = &[
";

#[derive(Deserialize)]
struct Measured {
    deployment: Deployment,
    pairs: Vec<Pair>,
}

#[derive(Deserialize)]
struct Pair {
    faults: Vec<FaultSpec>,
    runs: Vec<Run>,
}

#[derive(Deserialize)]
struct Run {
    version: String,
    /// A figure of 0 is left out, and a time that doesn't end is `None`.
    figures: BTreeMap<String, Option<u64>>,
    differs: Vec<String>,
}

fn stored() -> Vec<Measured> {
    serde_json::from_str(&fs::read_to_string(RESULTS).unwrap()).unwrap()
}

fn key(deployment: &Deployment, faults: &[FaultSpec]) -> u64 {
    apache_key(deployment, deployment.leader.unwrap(), faults)
}

fn measure(name: &str) -> Measure {
    match name {
        "outage" => Measure::Outage,
        "wait" => Measure::WriteWait,
        "read_wait" => Measure::ReadWait,
        "catch_up" => Measure::CatchUp,
        "disconnected" => Measure::Disconnected,
        "expired" => Measure::SessionsLost,
        "lost_locks" => Measure::LocksLost,
        other => panic!("there is no figure {other}"),
    }
}

fn source_of(run: &Run) -> String {
    let figure = |name: &String| match run.figures.get(name).map_or(0, |value| value.unwrap_or(Figure::ENDLESS)) {
        Figure::ENDLESS => format!("(Measure::{:?}, Figure::ENDLESS)", measure(name)),
        value => format!("(Measure::{:?}, {value})", measure(name)),
    };
    let figures = Vec::from_iter(run.differs.iter().map(figure)).join(", ");
    format!("\n        ApacheRun {{ version: {:?}, differs: &[{figures}] }},", run.version)
}

#[test]
fn the_marks_are_those_of_the_stored_runs() {
    let mut source = HEADER.to_string();
    for Measured { deployment, pairs } in stored() {
        writeln!(source, "    // {}", deployment.name).unwrap();
        for Pair { faults, runs } in pairs {
            assert_eq!(runs.len(), 2, "{}: {faults:?} needs a run of each version", deployment.name);
            let differing: String = runs.iter().filter(|run| !run.differs.is_empty()).map(source_of).collect();
            let end = if differing.is_empty() { "" } else { "\n    " };
            writeln!(source, "    ({:#018x}, &[{differing}{end}]),", key(&deployment, &faults)).unwrap();
        }
    }
    source += "];\n";

    if env::var_os("UPDATE_GOLDEN").is_some() {
        fs::write(MARKS, &source).unwrap();
    }
    assert!(fs::read_to_string(MARKS).unwrap().lines().eq(source.lines()), "run this test with UPDATE_GOLDEN=1");
}

#[test]
fn each_pair_has_its_own_key_and_other_values_have_another() {
    let mut keys = Vec::new();
    for Measured { deployment, pairs } in stored() {
        for Pair { mut faults, .. } in pairs {
            let mut slower = deployment.clone();
            slower.sync_us += 1;
            keys.extend([key(&deployment, &faults), key(&slower, &faults)]);

            faults[0].for_ms = Some(faults[0].for_ms.unwrap_or(0) + 1);
            keys.push(key(&deployment, &faults));
        }
    }

    let count = keys.len();
    keys.sort_unstable();
    keys.dedup();
    assert!(keys.len() == count && count >= 3 * 49);
}
