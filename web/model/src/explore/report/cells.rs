//! The figures of one line of a report, as the cells of a table.

use super::wording::{self, shown};
use crate::texts::{Key, Texts};
use zebu_core::explore::{Figure, Line, Measure};
use zebu_core::sim::deployment::Deployment;

/// The columns after the one that says whether writes go on.
pub const MEASURES: [Measure; 6] = [
    Measure::Outage,
    Measure::WriteWait,
    Measure::Disconnected,
    Measure::SessionsLost,
    Measure::LocksLost,
    Measure::Latency,
];

pub struct ReportCell {
    pub column: &'static str,
    /// The number of columns that it covers.
    pub width: usize,
    pub tone: &'static str,
    pub text: String,
    /// The same by site, and for reads.
    pub details: Vec<String>,
    /// The run that it is from.
    pub run: Option<usize>,
}

/// If writes stop, the reason takes the place of the time without writes.
pub fn of(texts: &Texts, deployment: &Deployment, line: &Line) -> Vec<ReportCell> {
    let verdict = verdict(texts, deployment, line);
    let figures = MEASURES[verdict.width - 1..].iter().map(|measure| figure(texts, deployment, line, *measure));
    [verdict].into_iter().chain(figures).collect()
}

/// For a deployment that has no such server or site.
pub fn not_tried(texts: &Texts) -> ReportCell {
    let text = texts.t(Key::ReportNotTried);
    ReportCell { column: "writes", width: MEASURES.len() + 1, tone: "none", text, details: Vec::new(), run: None }
}

/// Whether writes go on.
pub fn verdict(texts: &Texts, deployment: &Deployment, line: &Line) -> ReportCell {
    let outcomes = line.outcomes();
    let (tone, text) = match (outcomes.violation(), outcomes.stop()) {
        (Some(rule), _) => ("bad", texts.fill(Key::BarViolated, &[("rule", &wording::rule(texts, rule))])),
        (None, Some(stop)) => ("bad", texts.fill(Key::ReportNo, &[("why", &wording::stop(texts, stop))])),
        (None, None) => ("good", texts.t(Key::ReportYes)),
    };
    let is_news =
        |us: &u64| outcomes.stop().is_none() && (*us == Figure::ENDLESS || (*us > 0 && deployment.data_mb > 0));
    let catch_up = Some(outcomes.figure(Measure::CatchUp).worst).filter(is_news);
    let details = catch_up.map(|us| texts.fill(Key::ReportCatchUp, &[("time", &shown(texts, Measure::CatchUp, us))]));

    let width = 1 + usize::from(outcomes.stop().is_some());
    ReportCell {
        column: "writes",
        width,
        tone,
        text,
        details: Vec::from_iter(details),
        run: Some(outcomes.worst_run()),
    }
}

fn figure(texts: &Texts, deployment: &Deployment, line: &Line, measure: Measure) -> ReportCell {
    let Figure { worst, worst_run, .. } = line.outcomes().figure(measure);
    let mut details = by_site(texts, deployment, line, measure);
    if measure == Measure::WriteWait && deployment.load.reads_per_second > 0 {
        let reads = shown(texts, measure, line.outcomes().figure(Measure::ReadWait).worst);
        details.push(texts.fill(Key::ReportReads, &[("time", &reads)]));
        details.extend(by_site(texts, deployment, line, Measure::ReadWait));
    }
    if let Some(value) = line.outcomes().worst_if_kept(measure) {
        details.insert(0, texts.fill(Key::ReportIfKept, &[("value", &shown(texts, measure, value))]));
    }
    let abandoned = line.outcomes().figure(Measure::SessionsAbandoned).worst;
    if measure == Measure::SessionsLost && abandoned > 0 {
        details.push(texts.fill(Key::ReportAbandoned, &[("n", &abandoned)]));
    }

    let tone = match worst {
        0 => "none",
        Figure::ENDLESS if measure == Measure::Latency => "none",
        Figure::ENDLESS => "bad",
        _ => "plain",
    };
    ReportCell {
        column: measure.name(),
        width: 1,
        tone,
        text: shown(texts, measure, worst),
        details,
        run: Some(worst_run),
    }
}

/// The sites whose clients are affected. A wait counts from a second on.
fn by_site(texts: &Texts, deployment: &Deployment, line: &Line, measure: Measure) -> Vec<String> {
    if deployment.sites.len() == 1 || matches!(measure, Measure::Outage | Measure::Latency) {
        return Vec::new();
    }
    let least = if measure.is_time() { 1_000_000 } else { 1 };
    let sites = deployment.sites.iter().enumerate();
    let values = sites.map(|(index, site)| (site, line.outcomes().figure_in(measure, index).worst));
    let affected = values.filter(|(_, value)| *value >= least);
    affected
        .map(|(site, value)| format!("{}: {}", site.name, shown(texts, measure, value).replace(' ', "\u{a0}")))
        .collect()
}
