//! One moment of a real ensemble, as the input of `World::from_moment`. It comes from the servers' event streams
//! (`core/sim/src/stream/moment.rs`), or from their disks. Neither tells all that a simulation needs. Each gap is
//! filled by an `Assumption`, which can be shown to the user.

use crate::sim::deployment::{Assumed, DeployedServer, Deployment, DeploymentError, Site};
use alloc::format;
use alloc::vec::Vec;
use core::fmt;
use core::time::Duration;
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::config::{Ensemble, MemberKind};
use zebu_protocol::id::{Epoch, ServerId};
use zebu_stream::Settings;
use zebu_stream::origin::{Origin, OriginError, OriginServer};

/// The name of the only site. Real servers don't report their sites, so all are put in this one.
const SITE: &str = "A";

const CLIENTS_PER_SERVER: u32 = 2;

/// A real ensemble at one moment: its data, deployment, roles and links.
#[derive(Clone, Debug)]
pub struct Moment {
    pub(crate) origin: Origin,
    pub(crate) deployment: Deployment,
    pub(crate) assumptions: Vec<Assumption>,
    /// The role of each server that serves clients.
    pub(crate) roles: Vec<ReportedRole>,
    pub(crate) paused: Vec<ServerId>,
    /// Cut links, by direction.
    pub(crate) cut: Vec<(ServerId, ServerId)>,
    /// For each pair (sender, receiver) of a leader and a learner that a fault separates: how long ago the last message
    /// arrived.
    pub(crate) silences: BTreeMap<(ServerId, ServerId), Duration>,
}

/// The role that a serving server has last reported. The reports of other servers may show that it is outdated.
#[derive(Clone, Debug)]
pub(crate) struct ReportedRole {
    pub server: ServerId,
    /// The leader that it follows, or its own id if it leads.
    pub leader: ServerId,
    pub epoch: Epoch,
    pub learners: Vec<ServerId>,
}

/// Something that a simulation needs, and that isn't known about the real ensemble.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Assumption {
    /// Hosts, groups and weights are unknown. Any majority of the voters is a quorum.
    Majority,
    /// Any majority is a quorum here, although the real quorum has another size. So the real ensemble has groups or
    /// weights, which are unknown.
    WrongQuorum,
    /// Only `tickTime`, `initLimit` and `syncLimit` are known. The other timeouts are the defaults.
    OtherTimeouts,
    /// No timeout is known.
    AllTimeouts,
    /// `cnxTimeout` is the default.
    ConnectTimeout,
    /// Disks don't say who leads. All servers start and elect a leader.
    Election,
    /// These servers don't serve. They begin their election again.
    Looking(Vec<ServerId>),
    /// These servers run with a copy of another one's data.
    Copied(Vec<ServerId>),
    /// These servers never reported. They are down, with a copy of another one's data.
    Missing(Vec<ServerId>),
    /// These servers no longer report. They are down, and their machines run.
    Down(Vec<ServerId>),
    /// These servers are silent. They are paused.
    Paused(Vec<ServerId>),
    /// These links are cut, by direction, because messages don't arrive.
    Cut(Vec<(ServerId, ServerId)>),
    /// No round trip was measured. All are [`Deployment::local_round_trip_us`].
    AllRoundTrips,
    /// The round trip of these pairs wasn't measured. It is the longer of the two servers' measured ones.
    RoundTrips(Vec<(ServerId, ServerId)>),
    /// No sync of these servers was measured. It takes [`Deployment::sync_us`].
    SyncTimes(Vec<ServerId>),
    /// Only the znodes and data that passed the stream's filter exist.
    Filter,
    /// Single writes weren't reported, so the logs end up to a few seconds earlier.
    OlderLogs,
    /// The real clients are idle and keep their sessions. [`Deployment::load`] is added.
    Load,
    /// All servers are in one site, and links that aren't known to be cut work.
    OneSite,
    /// Other settings are the defaults, all that is logged is on disk, and CPU time is zero.
    Machines,
}

/// Why a moment can't be simulated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MomentError {
    /// Its data is invalid.
    Data(OriginError),
    /// Its deployment exceeds a limit.
    Deployment(DeploymentError),
}

impl Moment {
    /// The moment at which the servers start from these disks.
    ///
    /// # Errors
    /// The members or epochs are invalid.
    pub fn of_disks(origin: Origin, settings: &Settings) -> Result<Moment, MomentError> {
        let ids = origin.servers.iter().map(|server| server.id).collect();
        let mut moment = Moment::new(origin, settings)?;
        moment.assumptions.push(Assumption::Election);
        moment.assume(Assumption::Copied, settings.copied.clone());
        if settings.timeouts.is_none() {
            moment.assumptions.push(Assumption::AllTimeouts);
        }
        moment.assumptions.extend([Assumption::AllRoundTrips, Assumption::SyncTimes(ids)]);
        Ok(moment)
    }

    pub(crate) fn new(origin: Origin, settings: &Settings) -> Result<Moment, MomentError> {
        origin.validate().map_err(MomentError::Data)?;
        let configured = configured_servers(&origin, settings);
        let mut assumptions = Vec::new();
        if configured.is_none() {
            assumptions.push(Assumption::Majority);
        }

        let mut timeouts = settings.timeouts.unwrap_or_default();
        timeouts.tick_ms = origin.tick_ms;
        timeouts.init_limit = origin.init_limit;
        timeouts.sync_limit = origin.sync_limit;

        let clients = origin.servers.len() as u32 * CLIENTS_PER_SERVER;
        let has_members = configured.is_some();
        let mut deployment = Deployment {
            servers: configured.unwrap_or_else(|| origin.servers.iter().map(unnamed_server).collect()),
            sites: Vec::from([Site { name: SITE.into(), clients }]),
            timeouts,
            assumed: Assumed::ALL_VALUES.into(),
            ..Deployment::default()
        };
        if has_members {
            deployment.mark_as_real(&[Assumed::Majority]);
        }
        if settings.timeouts.is_some() {
            deployment.mark_as_real(Assumed::TICKS);
            deployment.mark_as_real(Assumed::SESSION_LIMITS);
        }

        Ok(Moment {
            origin,
            deployment,
            assumptions,
            roles: Vec::new(),
            paused: Vec::new(),
            cut: Vec::new(),
            silences: BTreeMap::new(),
        })
    }

    /// Its members, timeouts, leader and latencies. It has no data and no faults.
    pub fn deployment(&self) -> &Deployment {
        &self.deployment
    }

    /// All assumptions: first those of this moment, then the three that every moment has.
    pub fn assumptions(&self) -> Vec<Assumption> {
        [&self.assumptions[..], &[Assumption::Load, Assumption::OneSite, Assumption::Machines]].concat()
    }

    /// Adds `assumption` for the servers or links in `about`. Does nothing if that list is empty.
    pub(crate) fn assume<T>(&mut self, assumption: fn(Vec<T>) -> Assumption, about: Vec<T>) {
        if !about.is_empty() {
            self.assumptions.push(assumption(about));
        }
    }

    pub(crate) fn server(&self, id: ServerId) -> Option<&OriginServer> {
        self.origin.servers.iter().find(|server| server.id == id)
    }

    /// Whether the link between the two servers is cut in either direction, or one of them is paused.
    pub(crate) fn is_blocked(&self, from: ServerId, to: ServerId) -> bool {
        let is_cut = self.cut.contains(&(from, to)) || self.cut.contains(&(to, from));
        is_cut || self.paused.contains(&from) || self.paused.contains(&to)
    }

    pub(super) fn longest_silence(&self) -> Duration {
        self.silences.values().copied().max().unwrap_or_default()
    }
}

/// The servers with their hosts, groups and weights. `None` unless `settings` lists exactly the members of `origin`.
fn configured_servers(origin: &Origin, settings: &Settings) -> Option<Vec<DeployedServer>> {
    let ensemble = Ensemble::parse(settings.members.as_ref()?).ok()?;
    let is_listed = |server: &OriginServer| ensemble.member(server.id).is_some_and(|member| member.kind == server.kind);
    let is_same = ensemble.members().count() == origin.servers.len() && origin.servers.iter().all(is_listed);
    if !is_same {
        return None;
    }
    Some(DeployedServer::all_of(&ensemble, SITE))
}

fn unnamed_server(server: &OriginServer) -> DeployedServer {
    let voter = DeployedServer::new(server.id, format!("server{}", server.id), SITE.into());
    DeployedServer { observer: server.kind == MemberKind::Observer, ..voter }
}

impl fmt::Display for MomentError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            MomentError::Data(error) => error.fmt(f),
            MomentError::Deployment(error) => error.fmt(f),
        }
    }
}
impl core::error::Error for MomentError {}
