//! Reports for programs.

use super::verdict::{Unmet, Verdict, link};
use serde_json::{Value, json};
use zebu_core::explore::{Experiment, Figure, NOT_MODELLED, Outcome, Report, Row, Stop};

pub fn document(verdicts: &[Verdict], lab: &str) -> Value {
    json!({
        "passed": verdicts.iter().all(Verdict::has_passed),
        "not_modelled": NOT_MODELLED,
        "reports": Value::from_iter(verdicts.iter().map(|verdict| of_verdict(verdict, lab))),
    })
}

fn of_verdict(Verdict { report, remarks, unmet }: &Verdict, lab: &str) -> Value {
    let of_unmet =
        |Unmet { reason, run }: &Unmet| json!({ "reason": reason, "link": run.as_ref().map(|run| link(lab, run)) });
    json!({
        "deployment": report.deployment,
        "remarks": Value::from_iter(remarks.iter().map(ToString::to_string)),
        "conclusions": Value::from_iter(report.conclusions().iter().map(ToString::to_string)),
        "unmet": Value::from_iter(unmet.iter().map(of_unmet)),
        "rows": Value::from_iter(report.rows.iter().map(|row| of_row(report, row, lab))),
    })
}

fn of_row(report: &Report, row: &Row, lab: &str) -> Value {
    let figure = |figure: Figure| json!({ "median": figure.median, "worst": figure.worst });
    let runs =
        row.outcomes.iter().enumerate().map(|(run, outcome)| of_run(&report.experiment(&row.case, run), outcome));
    let worst = report.worst_experiment(row);
    json!({
        "failure": row.case.to_string(),
        "scope": row.case.scope().name(),
        "keeps_taking_writes": row.keeps_taking_writes(),
        "stop": row.stop().map(Stop::name),
        "violation": row.violation().map(|rule| rule.name()),
        "outage_us": row.outage_us().map(figure),
        "latency_us": row.latency_us().map(figure),
        "sessions_lost": figure(row.sessions_lost()),
        "elections": figure(row.elections()),
        "faults": worst.faults,
        "link": link(lab, &worst),
        "runs": Value::from_iter(runs),
    })
}

fn of_run(experiment: &Experiment, outcome: &Outcome) -> Value {
    json!({
        "seed": experiment.seed,
        "leader": experiment.deployment.leader,
        "keeps_taking_writes": outcome.keeps_taking_writes(),
        "outage_us": outcome.keeps_taking_writes().then_some(outcome.outage_us),
        "latency_us": outcome.latency_us,
        "sessions_lost": outcome.sessions_lost,
        "elections": outcome.elections,
    })
}
