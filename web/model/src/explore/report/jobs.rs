//! The reports in progress, and the latest finished ones.

use zebu_core::collections::BTreeMap;
use zebu_core::explore::{Exploration, ExploreError, Line, Report, ReportOptions, ReportProgress, Task, TrialOutcome};
use zebu_core::sim::deployment::Deployment;

/// Enough to undo an edit of a comparison without computing again.
const MAX_JOBS: usize = 4;

/// A report is only handed out for exactly the deployment and options that it was made for.
#[derive(Default)]
pub struct Jobs {
    pub options: ReportOptions,
    /// The latest is the last.
    jobs: Vec<Job>,
    /// The number of jobs that were ever begun.
    begun: u32,
}

/// Names a task that a worker executes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ticket {
    job: u32,
    task: usize,
}

struct Job {
    number: u32,
    /// The tasks that were handed out.
    issued: usize,
    /// Outcomes that wait for those of earlier tasks.
    early: BTreeMap<usize, TrialOutcome>,
    deployment: Deployment,
    options: ReportOptions,
    exploration: Result<Exploration, ExploreError>,
}

/// How far the reports of some deployments are.
#[derive(Debug, PartialEq)]
pub enum ReportStatus<'a> {
    NotStarted,
    Running(ReportProgress),
    Refused(&'a Deployment, &'a ExploreError),
    Done(Vec<&'a Report>),
}

impl Jobs {
    /// Begins the reports that are missing.
    pub fn start(&mut self, deployments: &[Deployment]) {
        let options = self.options;
        for deployment in deployments {
            let job = match self.position(deployment) {
                Some(index) => self.jobs.remove(index),
                None => {
                    self.begun += 1;
                    let (deployment, exploration) = (deployment.clone(), Exploration::new(deployment, options));
                    Job { number: self.begun, issued: 0, early: BTreeMap::new(), deployment, options, exploration }
                }
            };
            self.jobs.push(job);
        }
        while self.jobs.len() > MAX_JOBS {
            self.jobs.remove(0);
        }
    }

    pub fn cancel(&mut self) {
        self.jobs.retain(|job| !job.is_running());
    }

    /// The next run that no worker has yet.
    pub fn next_task(&mut self, deployments: &[Deployment]) -> Option<(Ticket, Task)> {
        let mut wanted =
            self.jobs.iter_mut().filter(|job| job.options == self.options && deployments.contains(&job.deployment));
        wanted.find_map(|job| {
            let task = job.exploration.as_ref().ok()?.task(job.issued)?;
            job.issued += 1;
            Some((Ticket { job: job.number, task: job.issued - 1 }, task))
        })
    }

    /// Takes the outcome of a task. That of a cancelled report is dropped.
    pub fn record(&mut self, ticket: Ticket, outcome: TrialOutcome) {
        let Some(Job { early, exploration: Ok(exploration), .. }) =
            self.jobs.iter_mut().find(|job| job.number == ticket.job)
        else {
            return;
        };
        early.insert(ticket.task, outcome);
        while let Some(next) = early.remove(&exploration.progress().done) {
            exploration.record(next);
        }
    }

    /// For a browser without workers: executes at most this many events. Returns false if nothing was left to do.
    pub fn advance(&mut self, deployments: &[Deployment], events: u64) -> bool {
        let mut wanted = deployments.iter().filter_map(|deployment| self.position(deployment));
        let Some(index) = wanted.find(|index| self.jobs[*index].is_running()) else { return false };

        let job = &mut self.jobs[index];
        if let Ok(exploration) = &mut job.exploration
            && let Err(error) = exploration.advance(events)
        {
            job.exploration = Err(error);
        }
        true
    }

    pub fn status(&self, deployments: &[Deployment]) -> ReportStatus<'_> {
        let mut reports = Vec::new();
        let mut sum = ReportProgress { done: 0, total: 0 };
        for deployment in deployments {
            let Some(job) = self.position(deployment).map(|index| &self.jobs[index]) else {
                return ReportStatus::NotStarted;
            };
            let exploration = match &job.exploration {
                Ok(exploration) => exploration,
                Err(error) => return ReportStatus::Refused(&job.deployment, error),
            };
            reports.extend(exploration.report());
            sum.done += exploration.progress().done;
            sum.total += exploration.progress().total;
        }

        match deployments.len() {
            0 => ReportStatus::NotStarted,
            count if count == reports.len() => ReportStatus::Done(reports),
            _ => ReportStatus::Running(sum),
        }
    }

    /// What the first unfinished report has found so far.
    pub fn finished_lines(&self, deployments: &[Deployment]) -> Option<(&Deployment, Vec<Line>)> {
        let mut wanted = deployments.iter().filter_map(|deployment| self.jobs.get(self.position(deployment)?));
        let job = wanted.find(|job| job.is_running())?;
        Some((&job.deployment, job.exploration.as_ref().ok()?.finished_lines()))
    }

    fn position(&self, deployment: &Deployment) -> Option<usize> {
        self.jobs.iter().position(|job| job.options == self.options && job.deployment == *deployment)
    }
}

impl Job {
    fn is_running(&self) -> bool {
        self.exploration.as_ref().is_ok_and(|exploration| exploration.report().is_none())
    }
}
