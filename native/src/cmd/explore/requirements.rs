//! The options that decide the exit code.

use super::error::Error;
use super::values::{self, time};
use super::verdict::Unmet;
use zebu_core::explore::{Case, Conclusion, Report, Row, Scope};
use zebu_core::sim::deployment::Location;
use zebu_core::sim::timed_fault::Failure;

#[derive(Debug, clap::Args)]
pub struct Requirements {
    /// The failures under which writes must go on. The two limits then apply only to these.
    #[arg(long, value_name = "KINDS", value_delimiter = ',')]
    survive: Vec<Kind>,
    /// The longest time without writes that a failure may cause.
    #[arg(long, value_name = "TIME", value_parser = values::micros)]
    max_outage: Option<u32>,
    /// The most sessions that a failure may cost.
    #[arg(long, value_name = "N")]
    max_sessions_lost: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Kind {
    Server,
    Site,
    Link,
    Restart,
    TwoServers,
    Pair,
    Given,
}

impl Kind {
    fn includes(self, case: &Case) -> bool {
        let is_of_server = |failure: &Failure| matches!(failure.locations(), [Location::Server(_)]);
        let scope = case.scope();
        match self {
            Kind::Server => scope == Scope::Server,
            Kind::Site => scope == Scope::Site,
            Kind::Link => scope == Scope::Link,
            Kind::Restart => scope == Scope::Restart,
            // With the single failures, since a single server has no pairs.
            Kind::TwoServers => !case.failures().is_empty() && case.failures().iter().all(is_of_server),
            Kind::Pair => !case.failures().is_empty(),
            Kind::Given => scope == Scope::Given,
        }
    }
}

impl Requirements {
    pub fn exist(&self) -> bool {
        !self.survive.is_empty() || self.max_outage.is_some() || self.max_sessions_lost.is_some()
    }

    pub fn need_pairs(&self) -> bool {
        self.survive.iter().any(|kind| matches!(kind, Kind::TwoServers | Kind::Pair))
    }

    /// A requirement must not count as met because nothing was tried.
    pub fn check_are_tried(&self, has_given_faults: bool) -> Result<(), Error> {
        let are_tried = self.survive.iter().all(|kind| (*kind == Kind::Given) == has_given_faults);
        if are_tried { Ok(()) } else { Err(Error::NotTried) }
    }

    pub fn unmet(&self, report: &Report) -> Vec<Unmet> {
        let mut unmet = Vec::new();
        if self.survive.contains(&Kind::Site) && report.conclusions().contains(&Conclusion::SingleSite) {
            unmet.push(Unmet {
                reason: "the only site fails: writes stop; name the sites with --site".into(),
                run: None,
            });
        }

        for row in &report.rows {
            let Some((why, run)) = self.objection(row) else { continue };
            unmet.push(Unmet { reason: format!("{}: {why}", row.case), run: Some(report.experiment(&row.case, run)) });
        }
        unmet
    }

    fn apply_to(&self, case: &Case) -> bool {
        match self.survive.as_slice() {
            _ if *case == Case::Healthy => true,
            [] => self.exist(),
            kinds => kinds.iter().any(|kind| kind.includes(case)),
        }
    }

    /// What is wrong with a row, and in which run.
    fn objection(&self, row: &Row) -> Option<(String, usize)> {
        if let Some(rule) = row.violation() {
            return Some((format!("the invariant {} is violated", rule.name()), row.worst_run()));
        }
        if !self.apply_to(&row.case) {
            return None;
        }
        if let Some(stop) = row.stop() {
            return Some((format!("writes stop ({stop})"), row.worst_run()));
        }

        if let Some((outage, limit)) = row.outage_us().zip(self.max_outage)
            && outage.worst > u64::from(limit)
        {
            let why = format!("{} without writes; the limit is {}", time(outage.worst), time(limit));
            return Some((why, outage.worst_run));
        }

        let lost = row.sessions_lost();
        let limit = self.max_sessions_lost.filter(|limit| lost.worst > *limit)?;
        Some((format!("sessions lost: {}; the limit is {limit}", lost.worst), lost.worst_run))
    }
}
