//! Reports for people.

use super::assessment::{Assessment, link};
use super::values::time;
use std::collections::BTreeSet;
use zebu_core::explore::{ApacheRun, Figure, HOLDS_FOR, Line, Measure, NOT_MODELLED, Report, SharedLine, side_by_side};
use zebu_core::sim::deployment::{DeployedServer, Deployment, RoundTrip};

const COLUMNS: usize = 7;
const HEADINGS: [[&str; COLUMNS]; 2] = [
    ["Takes", "Without", "Longest", "Latches", "Sessions", "Curator", "Write"],
    ["writes", "writes", "wait", "step down", "lost", "LOST", "latency"],
];

const LEGEND: [&str; 6] = [
    "Each figure is the worst of its runs, and no upper bound. The longest wait is that of one client for a write.",
    "The columns are for keepClients=false, as with Apache. Zebu's default is true; a second line shows what that changes.",
    "Latches step down: the clients that lose their connection. Curator reports SUSPENDED to them.",
    "Sessions lost: expired, or ended by a Java client since 3.9.3 after 4/3 of the timeout without any server.",
    "Curator LOST: the session has expired, or the client had no connection for a session timeout.",
    "Apache: what 3.8 and 3.9 did in this very deployment and failure. Most were not compared.",
];

/// With pairs, there can be thousands of unmet requirements.
const MAX_UNMET: usize = 10;

pub struct Style<'a> {
    pub lab: &'a str,
    pub links: bool,
    pub has_requirements: bool,
}

pub fn document(assessments: &[Assessment], style: &Style<'_>) -> String {
    let mut paragraphs = Vec::new();
    for (index, Assessment { report, remarks, .. }) in assessments.iter().enumerate() {
        let details = setup(report).into_iter().chain(remarks.iter().map(ToString::to_string));
        paragraphs
            .push([title(assessments, index)].into_iter().chain(details.map(|line| format!("  {line}"))).collect());
        paragraphs.push(report.findings().iter().map(ToString::to_string).chain([HOLDS_FOR.into()]).collect());
    }
    paragraphs.push(table(assessments, style));

    let how = if style.links { "open its link" } else { "add --links" };
    paragraphs.push(LEGEND.map(String::from).into());
    paragraphs.push(vec![NOT_MODELLED.into(), format!("To watch a row's run, start `zebu lab` and {how}.")]);

    for (index, assessment) in assessments.iter().enumerate() {
        if style.has_requirements || !assessment.has_passed() {
            paragraphs.push(result(&title(assessments, index), assessment, style.lab));
        }
    }
    Vec::from_iter(paragraphs.iter().map(|lines| lines.join("\n"))).join("\n\n")
}

/// Two deployments may have the same name, so they get numbers.
fn title(assessments: &[Assessment], index: usize) -> String {
    let name = &assessments[index].report.deployment.name;
    if assessments.len() > 1 { format!("({}) {name}", index + 1) } else { name.clone() }
}

fn setup(report: &Report) -> Vec<String> {
    let deployment @ Deployment { timeouts, load, .. } = &report.deployment;
    let mut lines = Vec::new();
    for site in &deployment.sites {
        let servers = deployment.servers.iter().filter(|server| server.site == site.name);
        let servers = Vec::from_iter(servers.map(|server| member(deployment, server)));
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
    if deployment.data_mb > 0 {
        lines.push(format!("Data: {} MB, sent at {} Mbit/s", deployment.data_mb, deployment.bandwidth_mbit));
    }
    lines.extend(deployment.read_only.then(|| "Read-only mode is on".into()));
    if !deployment.assumed.is_empty() {
        let values = Vec::from_iter(deployment.assumed.iter().map(ToString::to_string));
        lines.push(format!("Assumed, not measured: {}", values.join(", ")));
    }
    lines
}

fn member(deployment: &Deployment, server: &DeployedServer) -> String {
    let mut details = Vec::from_iter(server.observer.then(|| "observer".to_string()));
    details.extend(server.group.map(|group| format!("group {group}")));
    details.extend(server.weight.map(|weight| format!("weight {weight}")));
    details.extend(deployment.clients_at(server).map(|count| format!("clients: {count}")));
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
fn table(assessments: &[Assessment], style: &Style<'_>) -> Vec<String> {
    let [upper, lower] = HEADINGS.map(|heading| columns(heading.map(String::from)));
    let (count, width) = (assessments.len(), upper.len());
    let titles = (0..count).map(|index| format!("{:width$}", title(assessments, index)));
    let mut out = Vec::from_iter((count > 1).then(|| titles.collect::<String>().trim_end().to_string()));
    out.extend([upper.repeat(count).trim_end().into(), format!("{}{:13}Failure", lower.repeat(count), "Apache")]);
    out.push(format!("{:->width$}", "+-").repeat(count));

    let reports = Vec::from_iter(assessments.iter().map(|assessment| &assessment.report));
    let lines = side_by_side(&reports);
    let runs = lines.iter().map(|line| line.apache_runs);
    let differences = Vec::from_iter(BTreeSet::from_iter(runs.filter(|runs| !runs.is_empty())));
    for line in &lines {
        out.push(row(line, &differences));
        out.extend(details(&reports, line, style));
    }

    out.extend((!differences.is_empty()).then(|| "\nHow Apache differs:".to_string()));
    out.extend((1..).zip(differences).map(|(number, runs)| format!("  [{number}] {}", sentences(runs))));
    out
}

/// What differed in runs with Apache's servers.
pub(super) fn sentences(runs: &[ApacheRun]) -> String {
    Vec::from_iter(runs.iter().map(ToString::to_string)).join(" ")
}

fn row(SharedLine { first, sides, apache, apache_runs, .. }: &SharedLine<'_>, differences: &[&[ApacheRun]]) -> String {
    let figures: String = sides.iter().map(|line| columns(line.map_or_default(cells))).collect();
    let mut stops =
        Vec::from_iter(sides.iter().flatten().filter_map(|line| Some(format!(" ({})", line.outcomes().stop()?))));
    stops.dedup();

    let mark = match differences.iter().position(|runs| runs == apache_runs) {
        Some(index) => format!("differs [{}]", index + 1),
        None => apache.name().replace('-', " "),
    };
    format!("{figures}{mark:13}{first}{}", stops.concat())
}

/// What the clients of each site feel, and the links.
fn details(reports: &[&Report], line: &SharedLine<'_>, style: &Style<'_>) -> Vec<String> {
    let mut out = Vec::new();
    for (side, (Report { deployment, .. }, line)) in reports.iter().zip(&line.sides).enumerate() {
        let Some(line) = line else { continue };
        let number = if reports.len() > 1 { format!("({}) ", side + 1) } else { String::new() };
        out.extend(if_kept(line).map(|text| format!("    {number}{text}")));
        let has_details = deployment.sites.len() > 1 || deployment.read_only;
        let sites =
            (0..deployment.sites.len()).filter(|_| has_details).filter_map(|site| of_site(deployment, line, site));
        out.extend(sites.map(|text| format!("    {number}{text}")));

        let run = style.links.then(|| line.experiment(deployment, line.outcomes().worst_run()));
        out.extend(run.map(|run| format!("    {}", link(style.lab, &run))));
    }
    out
}

/// `None` unless `keepClients` makes a difference.
fn if_kept(line: &Line) -> Option<String> {
    let disconnected = line.outcomes().worst_if_kept(Measure::Disconnected)?;
    let wait = shown(Measure::WriteWait, line.outcomes().worst_if_kept(Measure::WriteWait)?);
    Some(format!("with keepClients=true: writes wait {wait}; {disconnected} step down"))
}

/// `None` if its clients keep their connections.
fn of_site(deployment: &Deployment, line: &Line, site: usize) -> Option<String> {
    let worst = |measure| line.outcomes().figure_in(measure, site).worst;
    let [writes, reads, disconnected, expired, locks] =
        [Measure::WriteWait, Measure::ReadWait, Measure::Disconnected, Measure::SessionsLost, Measure::LocksLost]
            .map(|measure| shown(measure, worst(measure)));
    let reads = if deployment.load.reads_per_second > 0 { format!(", reads {reads}") } else { String::new() };

    let name = &deployment.sites[site].name;
    (worst(Measure::Disconnected) > 0).then(|| {
        format!(
            "site {name}: writes wait {writes}{reads}; {disconnected} step down, {expired} lose sessions, {locks} LOST"
        )
    })
}

fn cells(line: &Line) -> [String; COLUMNS] {
    let worst = |measure| shown(measure, line.outcomes().figure(measure).worst);
    [
        if line.outcomes().stop().is_none() { "yes" } else { "NO" }.into(),
        worst(Measure::Outage),
        worst(Measure::WriteWait),
        worst(Measure::Disconnected),
        worst(Measure::SessionsLost),
        worst(Measure::LocksLost),
        worst(Measure::Latency),
    ]
}

fn shown(measure: Measure, value: u64) -> String {
    match value {
        Figure::ENDLESS if measure == Measure::Latency => "-".into(),
        Figure::ENDLESS => "no end".into(),
        1.. if measure.is_time() => time(value),
        _ => value.to_string(),
    }
}

fn columns([writes, outage, wait, disconnected, sessions, locks, latency]: [String; COLUMNS]) -> String {
    format!("{writes:6} {outage:>7} {wait:>7} {disconnected:>9} {sessions:>8} {locks:>7} {latency:>7} | ")
}

fn result(title: &str, assessment: &Assessment, lab: &str) -> Vec<String> {
    if assessment.has_passed() {
        return vec![format!("PASSED: {title} meets the requirements.")];
    }

    let mut lines = vec![format!("FAILED: {title}")];
    for unmet in assessment.unmet.iter().take(MAX_UNMET) {
        lines.push(format!("  {}", unmet.reason));
        lines.extend(unmet.run.as_ref().map(|run| format!("    {}", link(lab, run))));
    }
    if assessment.unmet.len() > MAX_UNMET {
        lines.push(format!("  and {} more; --json lists all", assessment.unmet.len() - MAX_UNMET));
    }
    lines
}
