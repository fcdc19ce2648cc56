//! The sentences of a report.

use crate::texts::{Texts, deployments, failures};
use zebu_core::explore::{Case, Conclusion, ExperimentError, ExploreError, RestartOrder, Stop};
use zebu_core::sim::check::Rule;

pub fn case(texts: &Texts, case: &Case) -> String {
    let describe = |failure| failures::describe(texts, failure);
    match case {
        Case::Healthy => texts.t("report.case.healthy"),
        Case::RollingRestart(RestartOrder::LeaderFirst) => texts.t("report.case.leader-first"),
        Case::RollingRestart(RestartOrder::LeaderLast) => texts.t("report.case.leader-last"),
        Case::Single(failure) => describe(failure),
        Case::Pair([one, other]) => format!("{} + {}", describe(one), describe(other)),
        Case::Given(_) => texts.t("report.group.given"),
    }
}

pub fn stop(texts: &Texts, stop: Stop) -> String {
    texts.t(&format!("report.stop.{}", stop.name()))
}

pub fn rule(texts: &Texts, rule: Rule) -> String {
    texts.t(&format!("check.{}", rule.name()))
}

pub fn conclusion(texts: &Texts, conclusion: &Conclusion) -> String {
    match conclusion {
        Conclusion::Violates { rule: violated, case: cause } => {
            texts.fill("report.violates", &[("rule", &rule(texts, *violated)), ("case", &case(texts, cause))])
        }
        Conclusion::FailsWithoutFault(why) => texts.fill("report.fails-by-itself", &[("why", &stop(texts, *why))]),
        Conclusion::UnstableWithoutFault => texts.t("report.unstable"),
        Conclusion::Survives(scope) => texts.t(&format!("report.survives.{}", scope.name())),
        Conclusion::SurvivesTwoServers => texts.t("report.survives.two-servers"),
        Conclusion::NeedsEachOf(locations) => {
            let names: Vec<String> = locations.iter().map(|location| failures::location(texts, location)).collect();
            texts.fill("report.needs", &[("list", &names.join(&texts.t("report.or")))])
        }
        Conclusion::StopsIn { scope, stopped, tried } => {
            texts.fill(&format!("report.stops.{}", scope.name()), &[("n", stopped), ("all", tried)])
        }
        Conclusion::SingleSite => texts.t("report.single-site"),
        Conclusion::LongestOutage { case: cause, us } => {
            texts.fill("report.longest-outage", &[("time", &texts.duration(*us)), ("case", &case(texts, cause))])
        }
        Conclusion::MostSessionsLost { case: cause, sessions } => {
            texts.fill("report.most-sessions", &[("n", sessions), ("case", &case(texts, cause))])
        }
    }
}

pub fn refusal(texts: &Texts, error: &ExploreError) -> String {
    match error {
        ExploreError::Experiment(ExperimentError::Deployment(error)) => deployments::refusal(texts, error),
        ExploreError::Experiment(ExperimentError::Fault(error)) => failures::refusal(texts, error),
        ExploreError::OutOfRange { option, allowed } => {
            let option = texts.t(&format!("report.option.{option}"));
            texts.fill("report.refused.range", &[("option", &option), ("from", allowed.start()), ("to", allowed.end())])
        }
        ExploreError::TooLong { seconds, limit } => {
            texts.fill("report.refused.too-long", &[("seconds", seconds), ("limit", limit)])
        }
    }
}
