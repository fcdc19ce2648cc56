//! The sentences of a report.

use crate::texts::invariants;
use crate::texts::{Key, Texts, deployments, failures};
use zebu_core::explore::{
    ApacheRun, Conclusion, ExperimentError, ExploreError, Finding, Line, Mention, RestartOrder, SharedLine, Situation,
    Stop,
};
use zebu_core::explore::{Article, Figure, Measure, Role, Scope};
use zebu_core::sim::check::Rule;

/// The most failures that a folded row names.
const MAX_NAMES: usize = 6;

/// What fails in a line.
pub fn line(texts: &Texts, line: &Line) -> String {
    let situation = line.situation();
    let all_names = Vec::from_iter(line.mentions().iter().map(|one| mention(texts, one)));

    let (mut names, mut parts) = (&all_names[..], Vec::new());
    for fault in situation.faults() {
        let own = names.split_off(..fault.what.locations().len()).unwrap_or_default();
        let what = failures::with_names(texts, &fault.what, own);
        parts.push(match fault.for_ms.filter(|_| situation.shows_duration(&fault.what)) {
            Some(ms) => {
                texts.fill(Key::ReportCaseFor, &[("what", &what), ("time", &texts.duration(u64::from(ms) * 1000))])
            }
            None => what,
        });
    }

    match situation {
        Situation::Healthy => texts.t(Key::ReportCaseHealthy),
        Situation::RollingRestart(RestartOrder::LeaderFirst) => texts.t(Key::ReportCaseLeaderFirst),
        Situation::RollingRestart(RestartOrder::LeaderLast) => texts.t(Key::ReportCaseLeaderLast),
        Situation::Maintenance(_) => {
            texts.fill(Key::ReportCaseMaintenance, &[("one", &all_names[0]), ("what", &parts[1])])
        }
        _ => parts.join(" + "),
    }
    // Chinese has a space after a number or a Latin name, but not after a role.
    .replace("者 ", "者")
}

fn mention(texts: &Texts, mention: &Mention) -> String {
    let any = match mention {
        Mention::Any(any) => any,
        Mention::Named(location) => return failures::location(texts, location),
        _ => return mention.to_string(),
    };
    let who = texts.t(match (any.role, any.article) {
        (Role::Leader, _) => Key::ReportWhoLeaderFirst,
        (Role::Follower, Article::First) => Key::ReportWhoFollowerFirst,
        (Role::Follower, Article::Another) => Key::ReportWhoFollowerAnother,
        (Role::Follower, Article::Same) => Key::ReportWhoFollowerSame,
        (Role::Observer, Article::First) => Key::ReportWhoObserverFirst,
        (Role::Observer, Article::Another) => Key::ReportWhoObserverAnother,
        (Role::Observer, Article::Same) => Key::ReportWhoObserverSame,
        _ => return mention.to_string(),
    });
    let ids = Vec::from_iter(any.ids.iter().map(ToString::to_string)).join(&texts.t(Key::ReportOr));
    match &any.site {
        Some(site) => texts.fill(Key::ReportWhoInSite, &[("who", &who), ("name", site)]),
        None if ids.is_empty() => who,
        None => texts.fill(Key::ReportWhoOf, &[("who", &who), ("list", &ids)]),
    }
}

/// The figures in which Apache's servers differ.
pub fn difference(texts: &Texts, runs: &[ApacheRun]) -> String {
    let figure = |(measure, value)| match measure {
        Measure::ReadWait => texts.fill(Key::ReportReads, &[("time", &shown(texts, measure, value))]),
        Measure::CatchUp => texts.fill(Key::ReportCatchUp, &[("time", &shown(texts, measure, value))]),
        _ => format!("{}: {}", column(texts, measure), shown(texts, measure, value)),
    };
    let sentence = |run: &ApacheRun| {
        let figures = Vec::from_iter(run.differs.iter().copied().map(figure)).join(" · ");
        texts.fill(Key::ReportApacheRun, &[("version", &run.version), ("figures", &figures)])
    };
    Vec::from_iter(runs.iter().map(sentence)).join(" ")
}

/// The names of the first of these lines, and the number of the others.
pub fn names(texts: &Texts, lines: &[&SharedLine<'_>]) -> String {
    let mut names = Vec::from_iter(lines.iter().take(MAX_NAMES).map(|shared| line(texts, shared.first)));
    names.extend((lines.len() > MAX_NAMES).then(|| texts.fill(Key::LiveMore, &[("n", &(lines.len() - MAX_NAMES))])));
    names.join(" · ")
}

/// A figure of the table.
pub(super) fn shown(texts: &Texts, measure: Measure, value: u64) -> String {
    match value {
        Figure::ENDLESS if measure == Measure::Latency => "–".into(),
        Figure::ENDLESS => texts.t(Key::ReportEndless),
        1.. if measure.is_time() => texts.duration(value),
        _ => value.to_string(),
    }
}

/// The heading of a column of the table.
pub fn column(texts: &Texts, measure: Measure) -> String {
    texts.t(match measure {
        Measure::Outage => Key::ReportColumnOutageUs,
        Measure::WriteWait => Key::ReportColumnWriteWaitUs,
        Measure::Disconnected => Key::ReportColumnDisconnected,
        Measure::SessionsLost => Key::ReportColumnSessionsLost,
        Measure::LocksLost => Key::ReportColumnLocksLost,
        Measure::Latency => Key::ReportColumnLatencyUs,
        _ => return measure.name().into(),
    })
}

pub fn finding(texts: &Texts, finding: &Finding<'_>) -> String {
    match finding {
        Finding::Violates { rule: violated, line: cause } => {
            texts.fill(Key::ReportViolates, &[("rule", &rule(texts, *violated)), ("case", &line(texts, cause))])
        }
        Finding::Maintenance { stopped: 0, .. } => texts.t(Key::ReportSurvivesMaintenance),
        Finding::Maintenance { stopped, tried } => {
            texts.fill(Key::ReportStopsMaintenance, &[("n", stopped), ("all", tried)])
        }
        Finding::Survival(survival) => conclusion(texts, survival),
        Finding::UsualLatency { us } => texts.fill(Key::ReportUsualLatency, &[("time", &texts.duration(*us))]),
        Finding::Worst { measure, line: cause, value } => {
            let key = match measure {
                Measure::Outage => Key::ReportWorstOutageUs,
                Measure::WriteWait => Key::ReportWorstWriteWaitUs,
                Measure::SessionsLost => Key::ReportWorstSessionsLost,
                Measure::LocksLost => Key::ReportWorstLocksLost,
                _ => return finding.to_string(),
            };
            let what = texts.fill(key, &[("n", value), ("time", &texts.duration(*value))]);
            let key = if cause.runs().len() > 1 { Key::ReportWorst } else { Key::ReportWorstOnce };
            texts.fill(key, &[("case", &line(texts, cause)), ("what", &what), ("n", &cause.runs().len())])
        }
        Finding::TwoLeaders { us } => texts.fill(Key::ReportTwoLeaders, &[("time", &texts.duration(*us))]),
        Finding::NoClientsLeft(cause) => texts.fill(Key::ReportNoClientsLeft, &[("case", &line(texts, cause))]),
        Finding::CatchUp { us, init_limit_us } => {
            let key = if us <= init_limit_us { Key::ReportCatchUpWithin } else { Key::ReportCatchUpLater };
            texts.fill(key, &[("time", &texts.duration(*us)), ("limit", &texts.duration(*init_limit_us))])
        }
        other => other.to_string(),
    }
}

pub fn stop(texts: &Texts, stop: Stop) -> String {
    texts.t(match stop {
        Stop::NoQuorum => Key::ReportStopNoQuorum,
        Stop::NoLeader => Key::ReportStopNoLeader,
        Stop::TooSlow => Key::ReportStopTooSlow,
        Stop::NoClients => Key::ReportStopNoClients,
    })
}

pub fn rule(texts: &Texts, rule: Rule) -> String {
    invariants::title(texts, rule.name())
}

fn conclusion(texts: &Texts, conclusion: &Conclusion) -> String {
    match conclusion {
        Conclusion::FailsWithoutFault(why) => texts.fill(Key::ReportFailsByItself, &[("why", &stop(texts, *why))]),
        Conclusion::UnstableWithoutFault => texts.t(Key::ReportUnstable),
        Conclusion::Survives(scope) => texts.t(match scope {
            Scope::Server => Key::ReportSurvivesServer,
            Scope::Site => Key::ReportSurvivesSite,
            Scope::Link => Key::ReportSurvivesLink,
            Scope::Pair => Key::ReportSurvivesPair,
            Scope::Healthy | Scope::Restart | Scope::Given => return conclusion.to_string(),
        }),
        Conclusion::SurvivesTwoServers => texts.t(Key::ReportSurvivesTwoServers),
        Conclusion::NeedsEachOf(locations) => {
            let names: Vec<String> = locations.iter().map(|location| failures::location(texts, location)).collect();
            texts.fill(Key::ReportNeeds, &[("list", &names.join(&texts.t(Key::ReportOr)))])
        }
        Conclusion::StopsIn { scope, stopped, tried } => {
            let key = match scope {
                Scope::Server => Key::ReportStopsServer,
                Scope::Site => Key::ReportStopsSite,
                Scope::Link => Key::ReportStopsLink,
                Scope::Restart => Key::ReportStopsRestart,
                Scope::Pair => Key::ReportStopsPair,
                Scope::Healthy | Scope::Given => return conclusion.to_string(),
            };
            texts.fill(key, &[("n", stopped), ("all", tried)])
        }
        Conclusion::SingleSite => texts.t(Key::ReportSingleSite),
    }
}

pub fn refusal(texts: &Texts, error: &ExploreError) -> String {
    match error {
        ExploreError::Experiment(ExperimentError::Deployment(error)) => deployments::refusal(texts, error),
        ExploreError::Experiment(ExperimentError::Fault(error)) => failures::refusal(texts, error),
        ExploreError::OutOfRange { option, allowed } => {
            let option = texts.t(match *option {
                "pause_ms" => Key::ReportOptionPauseMs,
                "slow_disk_ms" => Key::ReportOptionSlowDiskMs,
                "slow_network_ms" => Key::ReportOptionSlowNetworkMs,
                "loss_percent" => Key::ReportOptionLossPercent,
                "seeds" => Key::ReportOptionSeeds,
                _ => return error.to_string(),
            });
            texts
                .fill(Key::ReportRefusedRange, &[("option", &option), ("from", allowed.start()), ("to", allowed.end())])
        }
        ExploreError::TooLong { seconds, limit } => {
            texts.fill(Key::ReportRefusedTooLong, &[("seconds", seconds), ("limit", limit)])
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::texts::Lang;
    use zebu_core::explore::{Exploration, ReportOptions};
    use zebu_core::sim::deployment::Preset;

    /// The error names the option with a string, which the compiler can't check.
    #[test]
    fn an_option_that_is_out_of_range_is_named_in_the_readers_language() {
        type Change = fn(&mut ReportOptions);
        let changes: [(Change, Key); 5] = [
            (|all| all.pause_ms = u32::MAX, Key::ReportOptionPauseMs),
            (|all| all.slow_disk_ms = u32::MAX, Key::ReportOptionSlowDiskMs),
            (|all| all.slow_network_ms = u32::MAX, Key::ReportOptionSlowNetworkMs),
            (|all| all.loss_percent = u32::MAX, Key::ReportOptionLossPercent),
            (|all| all.seeds = u32::MAX, Key::ReportOptionSeeds),
        ];
        let texts = Texts::load(Lang::Zh);
        for (change, key) in changes {
            let mut options = ReportOptions::default();
            change(&mut options);
            let Err(error) = Exploration::new(&Preset::OneSite.deployment(), options) else { panic!("{key:?}") };
            assert!(refusal(&texts, &error).contains(&texts.t(key)), "{key:?}: {error}");
        }
    }
}
