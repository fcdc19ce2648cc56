use super::jobs::{Jobs, Status};
use super::{lines, wording};
use crate::texts::{Lang, Texts};
use zebu_core::explore::{Conclusion, Scope, Stop};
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
    assert_eq!(jobs.status(&both), Status::NotStarted);

    jobs.start(&both);
    assert!(matches!(jobs.status(&both), Status::Running(progress) if progress.done > 0));
    jobs.cancel();
    assert_eq!(jobs.status(&both), Status::NotStarted);
    assert!(matches!(jobs.status(&both[..1]), Status::Done(_)));

    jobs.options.seeds = 0;
    assert_eq!(jobs.status(&both[..1]), Status::NotStarted);
    jobs.start(&both);
    assert!(matches!(jobs.status(&both), Status::Refused(..)));
}

#[test]
fn the_same_failure_shares_a_line_and_the_worst_come_first() {
    let both = [small(1), small(2)];
    let jobs = finished(&both);
    let Status::Done(reports) = jobs.status(&both) else { panic!("not done") };

    let lines = lines::of(&Texts::load(Lang::En), &reports, Scope::Server);
    assert_eq!(lines.iter().filter(|line| line.rows[0].is_some()).count(), 4);
    let survived: Vec<bool> = lines.iter().map(|line| line.rows[1].unwrap().keeps_taking_writes()).collect();
    assert_eq!(survived, [[false; 4], [true; 4]].concat());
}

#[test]
fn verdicts_read_as_on_the_command_line() {
    let mut all = vec![Conclusion::UnstableWithoutFault, Conclusion::SurvivesTwoServers, Conclusion::SingleSite];
    all.extend([Stop::NoQuorum, Stop::NoLeader, Stop::TooSlow, Stop::NoClients].map(Conclusion::FailsWithoutFault));
    for scope in [Scope::Server, Scope::Site, Scope::Link, Scope::Pair] {
        all.extend([Conclusion::Survives(scope), Conclusion::StopsIn { scope, stopped: 2, tried: 9 }]);
    }

    let texts = Texts::load(Lang::En);
    for conclusion in all {
        assert_eq!(wording::conclusion(&texts, &conclusion), conclusion.to_string());
    }
}
