//! Reports for people.

use super::values::time;
use super::verdict::{Verdict, link};
use std::collections::HashMap;
use zebu_core::explore::{NOT_MODELLED, Report, Row, Scope};
use zebu_core::sim::deployment::{DeployedServer, Deployment, RoundTrip};

const COLUMNS: usize = 6;
const HEADINGS: [[&str; COLUMNS]; 2] = [
    ["Takes", "Outage", "Outage", "Sessions", "Elec-", "Write"],
    ["writes", "median", "worst", "lost", "tions", "latency"],
];

/// With pairs, there can be thousands of unmet requirements.
const MAX_UNMET: usize = 10;

pub struct Style<'a> {
    pub lab: &'a str,
    pub links: bool,
    pub has_requirements: bool,
}

/// A failure, with its row in each report that has one.
struct Line<'a> {
    scope: Scope,
    failure: String,
    rows: Vec<Option<&'a Row>>,
}

pub fn document(verdicts: &[Verdict], style: &Style<'_>) -> String {
    let mut paragraphs = Vec::new();
    for (index, Verdict { report, remarks, .. }) in verdicts.iter().enumerate() {
        let details = setup(report).into_iter().chain(remarks.iter().map(ToString::to_string));
        paragraphs.push([title(verdicts, index)].into_iter().chain(details.map(|line| format!("  {line}"))).collect());
        paragraphs.push(report.conclusions().iter().map(ToString::to_string).collect());
    }
    paragraphs.push(table(verdicts, style));

    let how = if style.links { "open its link" } else { "add --links" };
    paragraphs.push(vec![
        "An outage is the longest time without writes in a run. The last three columns show the worst run.".into(),
        NOT_MODELLED.into(),
        format!("To watch a row's run, start `zebu lab` and {how}."),
    ]);

    for (index, verdict) in verdicts.iter().enumerate() {
        if style.has_requirements || !verdict.has_passed() {
            paragraphs.push(result(&title(verdicts, index), verdict, style.lab));
        }
    }
    Vec::from_iter(paragraphs.iter().map(|lines| lines.join("\n"))).join("\n\n")
}

/// Two deployments may have the same name, so they get numbers.
fn title(verdicts: &[Verdict], index: usize) -> String {
    let name = &verdicts[index].report.deployment.name;
    if verdicts.len() > 1 { format!("({}) {name}", index + 1) } else { name.clone() }
}

fn setup(report: &Report) -> Vec<String> {
    let deployment @ Deployment { timeouts, load, .. } = &report.deployment;
    let mut lines = Vec::new();
    for site in &deployment.sites {
        let servers = Vec::from_iter(deployment.servers.iter().filter(|server| server.site == site.name).map(member));
        let servers = if servers.is_empty() { "none".into() } else { servers.join(", ") };
        lines.push(format!("Site {}: servers {servers}; clients: {}", site.name, site.clients));
    }

    let session = time(u64::from(deployment.granted_session_ms()) * 1000);
    let leader = deployment.leader.map_or("each possible one in turn".into(), |id| format!("server {id}"));
    lines.extend([
        format!("Round trips: {}", round_trips(deployment).join("; ")),
        format!(
            "Timeouts: tickTime={}, initLimit={}, syncLimit={}; sessions get {session}",
            timeouts.tick_ms, timeouts.init_limit, timeouts.sync_limit
        ),
        format!(
            "Load: {} writes/s, {} reads/s; a sync takes {}",
            load.writes_per_second,
            load.reads_per_second,
            time(deployment.sync_us)
        ),
        format!("Runs of each failure: {}; leader: {leader}", report.runs_per_row()),
    ]);
    lines
}

fn member(server: &DeployedServer) -> String {
    let mut details = Vec::from_iter(server.observer.then(|| "observer".to_string()));
    details.extend(server.group.map(|group| format!("group {group}")));
    details.extend(server.weight.map(|weight| format!("weight {weight}")));
    details.extend(server.sync_us.map(|us| format!("sync {}", time(us))));
    if details.is_empty() { server.id.to_string() } else { format!("{} ({})", server.id, details.join(", ")) }
}

fn round_trips(deployment: &Deployment) -> Vec<String> {
    let mut parts = vec![format!("{} within a site", time(deployment.local_round_trip_us))];
    for RoundTrip { between: [a, b], us } in &deployment.round_trips {
        parts.push(format!("{} from {a} to {b}", time(*us)));
    }
    if deployment.sites.len() > 1 {
        parts.push(format!("otherwise {}", time(deployment.remote_round_trip_us)));
    }
    parts
}

/// The failure comes last, since it can be long and have characters of any width.
fn table(verdicts: &[Verdict], style: &Style<'_>) -> Vec<String> {
    let [upper, lower] = HEADINGS.map(|heading| columns(heading.map(String::from)));
    let (count, width) = (verdicts.len(), upper.len());
    let titles = (0..count).map(|index| format!("{:width$}", title(verdicts, index)));
    let mut out = Vec::from_iter((count > 1).then(|| titles.collect::<String>().trim_end().to_string()));
    out.extend([upper.repeat(count).trim_end().into(), format!("{}Failure", lower.repeat(count))]);

    for group in lines(verdicts).chunk_by(|a, b| a.scope == b.scope) {
        out.push(format!("{:->width$}", "+-").repeat(count));
        for Line { failure, rows, .. } in group {
            let figures: String = rows.iter().map(|row| columns(row.map(cells).unwrap_or_default())).collect();
            let mut stops = Vec::from_iter(rows.iter().flatten().filter_map(|row| Some(format!(" ({})", row.stop()?))));
            stops.dedup();
            out.push(format!("{figures}{failure}{}", stops.concat()));

            if style.links {
                let runs = verdicts.iter().zip(rows).filter_map(|(of, row)| Some(of.report.worst_experiment((*row)?)));
                out.extend(runs.map(|run| format!("    {}", link(style.lab, &run))));
            }
        }
    }
    out
}

fn lines(verdicts: &[Verdict]) -> Vec<Line<'_>> {
    let (mut lines, mut positions) = (Vec::new(), HashMap::new());
    for (index, verdict) in verdicts.iter().enumerate() {
        for row in &verdict.report.rows {
            let failure = row.case.to_string();
            let position = *positions.entry(failure.clone()).or_insert(lines.len());
            if position == lines.len() {
                lines.push(Line { scope: row.case.scope(), failure, rows: vec![None; verdicts.len()] });
            }
            lines[position].rows[index] = Some(row);
        }
    }
    lines.sort_by_key(|line| line.scope);
    lines
}

fn cells(row: &Row) -> [String; COLUMNS] {
    let shown = |us: Option<u64>| match us {
        None => "-".into(),
        Some(0) => "0".into(),
        Some(us) => time(us),
    };
    [
        if row.keeps_taking_writes() { "yes" } else { "NO" }.into(),
        shown(row.outage_us().map(|outage| outage.median)),
        shown(row.outage_us().map(|outage| outage.worst)),
        row.sessions_lost().worst.to_string(),
        row.elections().worst.to_string(),
        shown(row.latency_us().map(|latency| latency.worst)),
    ]
}

fn columns([writes, median, worst, sessions, elections, latency]: [String; COLUMNS]) -> String {
    format!("{writes:6} {median:>7} {worst:>7} {sessions:>9} {elections:>6} {latency:>8} | ")
}

fn result(title: &str, verdict: &Verdict, lab: &str) -> Vec<String> {
    if verdict.has_passed() {
        return vec![format!("PASSED: {title} meets the requirements.")];
    }

    let mut lines = vec![format!("FAILED: {title}")];
    for unmet in verdict.unmet.iter().take(MAX_UNMET) {
        lines.push(format!("  {}", unmet.reason));
        lines.extend(unmet.run.as_ref().map(|run| format!("    {}", link(lab, run))));
    }
    if verdict.unmet.len() > MAX_UNMET {
        lines.push(format!("  and {} more; --json lists all", verdict.unmet.len() - MAX_UNMET));
    }
    lines
}
