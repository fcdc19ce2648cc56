//! Which failures a deployment survives.

use super::outcomes::{Measure, Outcomes};
use super::situation::{Scope, Situation};
use super::trial::Stop;
use crate::sim::deployment::{Deployment, Location};
use crate::sim::timed_fault::FailureSpec;
use alloc::vec::Vec;
use core::fmt;

/// What no conclusion accounts for.
pub const NOT_MODELLED: &str = "Not modelled: CPU time, Java's garbage collector, the time to load the data, and DNS.";

/// One sentence about a deployment. To survive means to take writes again while the failure lasts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Conclusion {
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
}

impl Conclusion {
    /// Whether it says that something doesn't work.
    pub fn is_bad(&self) -> bool {
        match self {
            Self::FailsWithoutFault(_) | Self::UnstableWithoutFault | Self::NeedsEachOf(_) | Self::StopsIn { .. } => {
                true
            }
            Self::Survives(_) | Self::SurvivesTwoServers | Self::SingleSite => false,
        }
    }
}

/// A situation and its runs.
pub(super) type Tried<'a> = (&'a Situation, Outcomes<'a>);

impl Conclusion {
    /// `tried` begins with the healthy runs; `counted` has the same runs as the user sees them.
    pub(super) fn of(deployment: &Deployment, tried: &[Tried<'_>], counted: &[Tried<'_>]) -> Vec<Conclusion> {
        let Some((_, healthy)) = tried.first() else { return Vec::new() };
        if let Some(stop) = healthy.stop() {
            return Vec::from([Conclusion::FailsWithoutFault(stop)]);
        }

        let is_unstable = healthy.figure(Measure::Elections).worst + healthy.figure(Measure::SessionsLost).worst > 0;
        let mut all = Vec::from_iter(is_unstable.then_some(Conclusion::UnstableWithoutFault));
        for scope in Scope::ALL {
            conclude(deployment, *scope, tried, counted, &mut all);
        }
        all
    }
}

fn conclude(
    deployment: &Deployment,
    scope: Scope,
    lines: &[Tried<'_>],
    counted: &[Tried<'_>],
    all: &mut Vec<Conclusion>,
) {
    let (tried, stopped) = (count(counted, scope), stopped(lines, scope));
    if stopped.is_empty() {
        all.extend(match (scope, tried) {
            (Scope::Site, 0) if count(lines, Scope::Server) > 0 => Some(Conclusion::SingleSite),
            // Even a single server takes writes again after a restart, so that is no news.
            (Scope::Healthy | Scope::Restart, _) | (_, 0) => None,
            _ => Some(Conclusion::Survives(scope)),
        });
        return;
    }

    let is_of_servers = |one: &&Situation| one.faults().iter().all(|fault| Scope::of(&fault.what) == Scope::Server);
    if scope == Scope::Pair && deployment.servers.len() > 1 && !stopped.iter().any(is_of_servers) {
        all.push(Conclusion::SurvivesTwoServers);
    }

    let mut needed = Vec::new();
    for location in stopped.iter().filter_map(|situation| lost_location(situation)) {
        needed.extend((!needed.contains(location)).then(|| location.clone()));
    }
    let is_of_needed = |one: &&Situation| matches!(one, Situation::Single(fault) if fault.what.locations().iter().all(|of| needed.contains(of)));
    let are_all_explained = stopped.iter().all(is_of_needed);

    all.extend((!needed.is_empty()).then_some(Conclusion::NeedsEachOf(needed)));
    if !are_all_explained {
        all.push(Conclusion::StopsIn { scope, stopped: self::stopped(counted, scope).len(), tried });
    }
}

fn count(lines: &[Tried<'_>], scope: Scope) -> usize {
    lines.iter().filter(|(situation, _)| situation.scope() == scope).count()
}

fn stopped<'a>(lines: &[Tried<'a>], scope: Scope) -> Vec<&'a Situation> {
    let stopped = lines.iter().filter(|(situation, outcomes)| situation.scope() == scope && outcomes.stop().is_some());
    stopped.map(|(situation, _)| *situation).collect()
}

fn lost_location(situation: &Situation) -> Option<&Location> {
    let Situation::Single(fault) = situation else { return None };
    match &fault.what {
        FailureSpec::Crash(of) | FailureSpec::PowerOff(of) | FailureSpec::CutOff(of) => Some(of),
        _ => None,
    }
}

impl fmt::Display for Conclusion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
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
        }
    }
}
