//! The sentences of a report.

use crate::texts::{Key, Texts, deployments, failures};
use zebu_core::explore::{Case, Conclusion, ExperimentError, ExploreError, RestartOrder, Stop};
use zebu_core::sim::check::Rule;

pub fn case(texts: &Texts, case: &Case) -> String {
    let describe = |failure| failures::describe(texts, failure);
    match case {
        Case::Healthy => texts.t(Key::ReportCaseHealthy),
        Case::RollingRestart(RestartOrder::LeaderFirst) => texts.t(Key::ReportCaseLeaderFirst),
        Case::RollingRestart(RestartOrder::LeaderLast) => texts.t(Key::ReportCaseLeaderLast),
        Case::Single(failure) => describe(failure),
        Case::Pair([one, other]) => format!("{} + {}", describe(one), describe(other)),
        Case::Given(_) => texts.t(Key::ReportGroupGiven),
    }
}

pub fn stop(texts: &Texts, stop: Stop) -> String {
    texts.named(&format!("report.stop.{}", stop.name()))
}

pub fn rule(texts: &Texts, rule: Rule) -> String {
    texts.named(&format!("check.{}", rule.name()))
}

pub fn conclusion(texts: &Texts, conclusion: &Conclusion) -> String {
    match conclusion {
        Conclusion::Violates { rule: violated, case: cause } => {
            texts.fill(Key::ReportViolates, &[("rule", &rule(texts, *violated)), ("case", &case(texts, cause))])
        }
        Conclusion::FailsWithoutFault(why) => texts.fill(Key::ReportFailsByItself, &[("why", &stop(texts, *why))]),
        Conclusion::UnstableWithoutFault => texts.t(Key::ReportUnstable),
        Conclusion::Survives(scope) => texts.named(&format!("report.survives.{}", scope.name())),
        Conclusion::SurvivesTwoServers => texts.t(Key::ReportSurvivesTwoServers),
        Conclusion::NeedsEachOf(locations) => {
            let names: Vec<String> = locations.iter().map(|location| failures::location(texts, location)).collect();
            texts.fill(Key::ReportNeeds, &[("list", &names.join(&texts.t(Key::ReportOr)))])
        }
        Conclusion::StopsIn { scope, stopped, tried } => {
            texts.fill_named(&format!("report.stops.{}", scope.name()), &[("n", stopped), ("all", tried)])
        }
        Conclusion::SingleSite => texts.t(Key::ReportSingleSite),
        Conclusion::LongestOutage { case: cause, us } => {
            texts.fill(Key::ReportLongestOutage, &[("time", &texts.duration(*us)), ("case", &case(texts, cause))])
        }
        Conclusion::MostSessionsLost { case: cause, sessions } => {
            texts.fill(Key::ReportMostSessions, &[("n", sessions), ("case", &case(texts, cause))])
        }
    }
}

pub fn refusal(texts: &Texts, error: &ExploreError) -> String {
    match error {
        ExploreError::Experiment(ExperimentError::Deployment(error)) => deployments::refusal(texts, error),
        ExploreError::Experiment(ExperimentError::Fault(error)) => failures::refusal(texts, error),
        ExploreError::OutOfRange { option, allowed } => {
            let option = texts.named(&format!("report.option.{option}"));
            texts
                .fill(Key::ReportRefusedRange, &[("option", &option), ("from", allowed.start()), ("to", allowed.end())])
        }
        ExploreError::TooLong { seconds, limit } => {
            texts.fill(Key::ReportRefusedTooLong, &[("seconds", seconds), ("limit", limit)])
        }
    }
}
