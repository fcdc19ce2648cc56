//! Sums up a report in a few sentences.

use super::case::{Case, Scope};
use super::report::{Report, Row};
use super::trial::Stop;
use crate::sim::check::Rule;
use crate::sim::deployment::Location;
use crate::sim::timed_fault::Failure;
use alloc::vec::Vec;
use core::fmt;

/// What no conclusion accounts for.
pub const NOT_MODELLED: &str =
    "Not modelled: CPU time, Java's garbage collector, bandwidth, the size of the data, and DNS.";

/// One sentence about a deployment. To survive means to take writes again while the failure lasts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Conclusion {
    /// A run violates an invariant. That is a bug in Zebu, not in the deployment.
    Violates { rule: Rule, case: Case },
    /// It takes no writes although nothing fails.
    FailsWithoutFault(Stop),
    /// It loses leaders or sessions although nothing fails.
    UnstableWithoutFault,
    /// It survives every failure of this group.
    Survives(Scope),
    /// It survives the failure of any two servers, but not every other pair.
    SurvivesTwoServers,
    /// It doesn't survive if one of these crashes or is silent. They are all servers or all sites.
    NeedsEachOf(Vec<Location>),
    /// It doesn't survive some other failures of this group.
    StopsIn { scope: Scope, stopped: usize, tried: usize },
    /// Everything is in one site, so no failure of a site was tried.
    SingleSite,
    /// The longest outage of all single failures that it survives.
    LongestOutage { case: Case, us: u64 },
    /// The most sessions that a single failure costs.
    MostSessionsLost { case: Case, sessions: u64 },
}

impl Conclusion {
    /// Whether it says that something doesn't work.
    pub fn is_bad(&self) -> bool {
        match self {
            Self::Violates { .. }
            | Self::FailsWithoutFault(_)
            | Self::UnstableWithoutFault
            | Self::NeedsEachOf(_)
            | Self::StopsIn { .. } => true,
            Self::Survives(_)
            | Self::SurvivesTwoServers
            | Self::SingleSite
            | Self::LongestOutage { .. }
            | Self::MostSessionsLost { .. } => false,
        }
    }
}

impl Report {
    /// What the rows show, the most important first.
    pub fn conclusions(&self) -> Vec<Conclusion> {
        let violation = |row: &Row| Some(Conclusion::Violates { rule: row.violation()?, case: row.case.clone() });
        let mut all = Vec::from_iter(self.rows.iter().find_map(violation));

        let Some(healthy) = self.rows.first() else { return all };
        if let Some(stop) = healthy.stop() {
            all.push(Conclusion::FailsWithoutFault(stop));
            return all;
        }
        if healthy.elections().worst + healthy.sessions_lost().worst > 0 {
            all.push(Conclusion::UnstableWithoutFault);
        }

        for scope in Scope::ALL {
            self.conclude(*scope, &mut all);
        }
        let longest = self.worst_single(|row| row.outage_us().unwrap_or_default().worst);
        all.extend(longest.map(|(case, us)| Conclusion::LongestOutage { case, us }));
        let most = self.worst_single(|row| row.sessions_lost().worst);
        all.extend(most.map(|(case, sessions)| Conclusion::MostSessionsLost { case, sessions }));
        all
    }

    fn conclude(&self, scope: Scope, all: &mut Vec<Conclusion>) {
        let rows = || self.rows.iter().filter(|row| row.case.scope() == scope);
        let stopped: Vec<&Case> = rows().filter(|row| !row.keeps_taking_writes()).map(|row| &row.case).collect();
        let tried = rows().count();
        if stopped.is_empty() {
            all.extend(match (scope, tried) {
                (Scope::Site, 0) if self.rows.iter().any(|row| row.case.scope() == Scope::Server) => {
                    Some(Conclusion::SingleSite)
                }
                // Even a single server takes writes again after a restart, so that is no news.
                (Scope::Healthy | Scope::Restart, _) | (_, 0) => None,
                _ => Some(Conclusion::Survives(scope)),
            });
            return;
        }

        let is_of_servers = |case: &&Case| case.failures().iter().all(|failure| Scope::of(failure) == Scope::Server);
        if scope == Scope::Pair && self.deployment.servers.len() > 1 && !stopped.iter().any(is_of_servers) {
            all.push(Conclusion::SurvivesTwoServers);
        }

        let mut needed: Vec<Location> = stopped.iter().filter_map(|case| lost_location(case)).cloned().collect();
        let are_all_losses = needed.len() == stopped.len();
        needed.dedup();
        if !needed.is_empty() {
            all.push(Conclusion::NeedsEachOf(needed));
        }
        if !are_all_losses {
            all.push(Conclusion::StopsIn { scope, stopped: stopped.len(), tried });
        }
    }

    /// The first single failure with the highest value, unless that is 0.
    fn worst_single(&self, value: fn(&Row) -> u64) -> Option<(Case, u64)> {
        let singles = self.rows.iter().filter(|row| matches!(row.case, Case::Single(_)));
        let worst = singles.rev().max_by_key(|row| value(row))?;
        (value(worst) > 0).then(|| (worst.case.clone(), value(worst)))
    }
}

fn lost_location(case: &Case) -> Option<&Location> {
    match case {
        Case::Single(Failure::Crash(of) | Failure::PowerOff(of) | Failure::CutOff(of)) => Some(of),
        _ => None,
    }
}

impl fmt::Display for Conclusion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Violates { rule, case } => {
                write!(f, "A run violates the invariant {} ({case}). Please report this bug in Zebu.", rule.name())
            }
            Self::FailsWithoutFault(stop) => {
                write!(f, "Takes no writes even if nothing fails: {stop}. Check the timeouts.")
            }
            Self::UnstableWithoutFault => {
                f.write_str("Loses leaders or sessions even if nothing fails. Check the timeouts.")
            }
            Self::Survives(Scope::Pair) => f.write_str("Survives any two failures."),
            Self::Survives(Scope::Given) => f.write_str("Survives the given failures."),
            Self::Survives(scope) => write!(f, "Survives any one {}.", scope.name()),
            Self::SurvivesTwoServers => f.write_str("Survives any two servers."),
            Self::NeedsEachOf(locations) => {
                f.write_str("Does not survive the loss of ")?;
                for (index, location) in locations.iter().enumerate() {
                    write!(f, "{}{location}", if index == 0 { "" } else { " or " })?;
                }
                f.write_str(".")
            }
            Self::StopsIn { scope, stopped, tried } => {
                write!(f, "Does not survive {stopped} of {tried} ")?;
                match scope {
                    Scope::Pair => f.write_str("pairs of failures."),
                    Scope::Restart => f.write_str("rolling restarts."),
                    _ => write!(f, "{} failures.", scope.name()),
                }
            }
            Self::SingleSite => f.write_str("Everything is in one site, and depends on it."),
            Self::LongestOutage { case, us } => write!(f, "Writes pause for up to {:.1} s ({case}).", *us as f64 / 1e6),
            Self::MostSessionsLost { case, sessions: 1 } => write!(f, "Up to 1 session is lost ({case})."),
            Self::MostSessionsLost { case, sessions } => write!(f, "Up to {sessions} sessions are lost ({case})."),
        }
    }
}
