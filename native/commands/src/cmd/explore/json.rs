//! Reports for programs.

use super::assessment::{Assessment, Unmet, link};
use serde_json::{Value, json};
use zebu_core::explore::{Apache, ExperimentSpec, Figure, HOLDS_FOR, Line, Measure, NOT_MODELLED, Stop, TrialOutcome};
use zebu_core::sim::deployment::Deployment;

pub fn document(assessments: &[Assessment], lab: &str) -> Value {
    json!({
        "passed": assessments.iter().all(Assessment::has_passed),
        "holds_for": HOLDS_FOR,
        "not_modelled": NOT_MODELLED,
        "reports": Value::from_iter(assessments.iter().map(|assessment| of_assessment(assessment, lab))),
    })
}

fn of_assessment(Assessment { report, remarks, unmet }: &Assessment, lab: &str) -> Value {
    let of_unmet =
        |Unmet { reason, run }: &Unmet| json!({ "reason": reason, "link": run.as_ref().map(|run| link(lab, run)) });
    let of_lines = |lines: &[Line]| Value::from_iter(lines.iter().map(|line| of_line(&report.deployment, line, lab)));
    json!({
        "deployment": report.deployment,
        "remarks": Value::from_iter(remarks.iter().map(ToString::to_string)),
        "conclusions": Value::from_iter(report.findings().iter().map(ToString::to_string)),
        "unmet": Value::from_iter(unmet.iter().map(of_unmet)),
        "by_role": of_lines(report.lines_by_role()),
        "rows": of_lines(report.lines()),
    })
}

fn of_line(deployment: &Deployment, line: &Line, lab: &str) -> Value {
    let outcomes = line.outcomes();
    let figure = |measure| {
        let Figure { median, worst, .. } = outcomes.figure(measure);
        (worst != Figure::ENDLESS).then(|| json!({ "median": median, "worst": worst }))
    };
    let runs = line.runs().iter().enumerate().map(|(run, outcome)| of_run(&line.experiment(deployment, run), outcome));
    let (worst, apache) = (line.experiment(deployment, outcomes.worst_run()), line.apache(deployment));

    json!({
        "failure": line.to_string(),
        "scope": line.situation().scope().name(),
        "keeps_taking_writes": outcomes.stop().is_none(),
        "stop": outcomes.stop().map(Stop::name),
        "violation": outcomes.violation().map(|rule| rule.name()),
        "outage_us": figure(Measure::Outage),
        "write_wait_us": figure(Measure::WriteWait),
        "latency_us": figure(Measure::Latency),
        "disconnected": figure(Measure::Disconnected),
        "kept_disconnected": figure(Measure::DisconnectedIfKept),
        "kept_write_wait_us": figure(Measure::WriteWaitIfKept),
        "sessions_lost": figure(Measure::SessionsLost),
        "sessions_abandoned": figure(Measure::SessionsAbandoned),
        "overlap_us": figure(Measure::Overlap),
        "locks_lost": figure(Measure::LocksLost),
        "elections": figure(Measure::Elections),
        "apache": apache.name(),
        "apache_difference": matches!(apache, Apache::Differs(_)).then(|| super::text::sentences(line.apache_runs(deployment))),
        "faults": worst.faults,
        "link": link(lab, &worst),
        "runs": Value::from_iter(runs),
    })
}

fn of_run(experiment: &ExperimentSpec, outcome: &TrialOutcome) -> Value {
    json!({
        "seed": experiment.seed,
        "leader": experiment.deployment.leader,
        "keeps_taking_writes": outcome.keeps_taking_writes(),
        "outage_us": outcome.keeps_taking_writes().then_some(outcome.outage_us),
        "latency_us": outcome.latency_us,
        "sessions_lost": outcome.sessions_lost,
        "elections": outcome.elections,
        "catch_up_us": outcome.catch_up_us,
        "sites": outcome.sites(),
    })
}
