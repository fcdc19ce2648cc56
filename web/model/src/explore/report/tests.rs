use super::jobs::{Jobs, ReportStatus};
use super::{cells, wording};
use crate::texts::{Lang, Texts};
use zebu_core::explore::{Conclusion, Finding, Scope, Stop, side_by_side};
use zebu_core::sim::deployment::{Deployment, Preset};

fn small(servers: usize) -> Deployment {
    let mut deployment = Preset::OneSite.deployment();
    deployment.servers.truncate(servers);
    (deployment.load.writes_per_second, deployment.sites[0].clients) = (1, 1);
    deployment
}

fn finished(deployments: &[Deployment]) -> Jobs {
    let mut jobs = Jobs::default();
    jobs.start(deployments);
    while jobs.advance(deployments, 1000) {}
    jobs
}

#[test]
fn a_report_outlasts_cancel_but_is_never_shown_for_something_else() {
    let both = [small(1), small(2)];
    let mut jobs = finished(&both[..1]);
    assert_eq!(jobs.status(&both), ReportStatus::NotStarted);

    jobs.start(&both);
    assert!(matches!(jobs.status(&both), ReportStatus::Running(progress) if progress.done > 0));
    jobs.cancel();
    assert_eq!(jobs.status(&both), ReportStatus::NotStarted);
    assert!(matches!(jobs.status(&both[..1]), ReportStatus::Done(_)));

    jobs.options.seeds = 0;
    assert_eq!(jobs.status(&both[..1]), ReportStatus::NotStarted);
    jobs.start(&both);
    assert!(matches!(jobs.status(&both), ReportStatus::Refused(..)));
}

#[test]
fn the_same_failure_shares_a_line_and_the_worst_come_first() {
    let both = [small(1), small(2)];
    let jobs = finished(&both);
    let ReportStatus::Done(reports) = jobs.status(&both) else { panic!("not done") };

    let (texts, lines) = (Texts::load(Lang::En), side_by_side(&reports));
    let crash = lines.iter().position(|line| wording::line(&texts, line.first) == "The leader crashes").unwrap();
    assert!(lines[crash].sides.iter().all(Option::is_some));
    assert!(
        lines[..=crash].iter().all(|line| line.sides.iter().flatten().any(|line| line.outcomes().stop().is_some()))
    );

    let cells = cells::of(&texts, &both[1], lines[crash].sides[1].unwrap());
    assert_eq!(Vec::from_iter(cells.iter().map(|cell| &*cell.text)), ["No: no quorum", "no end", "1", "0", "1", "–"]);
}

#[test]
fn workers_may_finish_in_any_order() {
    let one = [small(1)];
    let mut jobs = Jobs::default();
    jobs.start(&one);
    let tasks = Vec::from_iter(std::iter::from_fn(|| jobs.next_task(&one)));
    for (ticket, task) in tasks.into_iter().rev() {
        jobs.record(ticket, task.run().unwrap());
    }
    assert_eq!(jobs.status(&one), finished(&one).status(&one));
}

#[test]
fn every_line_and_finding_has_its_words_in_both_languages() {
    let mut deployment = Preset::ThreeRegions.deployment();
    (deployment.load.writes_per_second, deployment.data_mb) = (1, 100);
    (deployment.leader, deployment.servers[0].weight) = (Some(deployment.servers[0].id), Some(2));
    let (one, mut jobs) = ([deployment], Jobs::default());
    (jobs.options.seeds, jobs.options.maintenance) = (1, true);
    jobs.start(&one);
    while jobs.advance(&one, u64::MAX) {}
    let ReportStatus::Done(reports) = jobs.status(&one) else { panic!("not done") };

    for texts in [Lang::En, Lang::Zh].map(Texts::load) {
        let mut all = Vec::from_iter(reports[0].findings().iter().map(|finding| wording::finding(&texts, finding)));
        for line in side_by_side(&reports) {
            all.push(wording::line(&texts, line.first));
            if !line.apache_runs.is_empty() {
                all.push(wording::difference(&texts, line.apache_runs));
            }
        }
        assert_eq!(all.iter().find(|text| text.is_empty() || text.contains("report.") || text.contains('{')), None);
    }
}

#[test]
fn verdicts_read_as_on_the_command_line() {
    let mut all = vec![Conclusion::UnstableWithoutFault, Conclusion::SurvivesTwoServers, Conclusion::SingleSite];
    all.extend([Stop::NoQuorum, Stop::NoLeader, Stop::TooSlow, Stop::NoClients].map(Conclusion::FailsWithoutFault));
    for scope in [Scope::Server, Scope::Site, Scope::Link, Scope::Pair] {
        all.extend([Conclusion::Survives(scope), Conclusion::StopsIn { scope, stopped: 2, tried: 9 }]);
    }

    let texts = Texts::load(Lang::En);
    let maintenance = [0, 2].map(|stopped| Finding::Maintenance { stopped, tried: 9 });
    for finding in all.into_iter().map(Finding::Survival).chain(maintenance) {
        assert_eq!(wording::finding(&texts, &finding), finding.to_string());
    }
}
