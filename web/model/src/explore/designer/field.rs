//! The values of a deployment, as the texts of fields.

use super::refusal::EditRefusal;
use crate::lessons::search::narrow;
use crate::texts::deployments::milliseconds;
use crate::texts::{Key, Texts};
use std::str::FromStr;
use zebu_core::id::ServerId;
use zebu_core::sim::deployment::{Assumed, DeployedServer, Deployment, Location, RoundTrip};

/// The choices of [`DeploymentField::Groups`].
pub const NO_GROUPS: &str = "none";
pub const GROUPS_BY_SITE: &str = "by-site";
pub const OWN_GROUPS: &str = "own";

/// The choices of [`ServerField::Role`].
pub const VOTER: &str = "voter";
pub const OBSERVER: &str = "observer";

/// The choices of [`DeploymentField::ReadOnly`].
pub const OFF: &str = "off";
pub const ON: &str = "on";

/// A value of a deployment. Sites and servers are given by their positions, which survive a new name or id.
#[derive(Clone, Copy)]
pub enum DeploymentField {
    Name,
    Leader,
    Groups,
    LocalRoundTrip,
    Sync,
    TickTime,
    InitLimit,
    SyncLimit,
    MinSession,
    MaxSession,
    Session,
    Writes,
    Reads,
    DataSize,
    Bandwidth,
    ReadOnly,
    SiteName(usize),
    Clients(usize),
    RoundTrip(usize, usize),
    Server(usize, ServerField),
}

#[derive(Clone, Copy)]
pub enum ServerField {
    Id,
    Host,
    Site,
    Role,
    Weight,
    Group,
    Sync,
}

impl DeploymentField {
    /// Whether the deployment has its site or server.
    pub fn exists(self, deployment: &Deployment) -> bool {
        match self {
            DeploymentField::SiteName(site) | DeploymentField::Clients(site) => site < deployment.sites.len(),
            DeploymentField::RoundTrip(a, b) => a.max(b) < deployment.sites.len(),
            DeploymentField::Server(index, _) => index < deployment.servers.len(),
            _ => true,
        }
    }

    /// Whether its value stands in for one that real servers didn't tell.
    pub fn is_assumed(self, deployment: &Deployment) -> bool {
        let is = |value| deployment.assumed.contains(&value);
        match self {
            DeploymentField::Groups | DeploymentField::Server(_, ServerField::Weight | ServerField::Group) => {
                is(Assumed::Majority)
            }
            DeploymentField::LocalRoundTrip => is(Assumed::RoundTrips),
            DeploymentField::Sync => is(Assumed::Sync),
            DeploymentField::Server(index, ServerField::Sync) => {
                is(Assumed::Sync) && deployment.servers[index].sync_us.is_none()
            }
            DeploymentField::TickTime => is(Assumed::TickTime),
            DeploymentField::InitLimit => is(Assumed::InitLimit),
            DeploymentField::SyncLimit => is(Assumed::SyncLimit),
            DeploymentField::MinSession => is(Assumed::MinSession),
            DeploymentField::MaxSession => is(Assumed::MaxSession),
            DeploymentField::Session => is(Assumed::Session) || is(Assumed::ShortestSession),
            DeploymentField::Writes => is(Assumed::Writes),
            DeploymentField::Reads => is(Assumed::Reads),
            DeploymentField::DataSize => is(Assumed::DataSize),
            DeploymentField::Bandwidth => is(Assumed::Bandwidth),
            DeploymentField::ReadOnly => is(Assumed::ReadOnly),
            DeploymentField::Server(_, ServerField::Site) => is(Assumed::OneSite),
            DeploymentField::Clients(_) => is(Assumed::Clients) || is(Assumed::FewerClients),
            DeploymentField::Name
            | DeploymentField::Leader
            | DeploymentField::SiteName(_)
            | DeploymentField::RoundTrip(..)
            | DeploymentField::Server(_, ServerField::Id | ServerField::Host | ServerField::Role) => false,
        }
    }

    /// Its name in the reader's language. A key of `zoo.cfg` stays as it is.
    pub fn label(self, texts: &Texts) -> String {
        texts.t(match self {
            DeploymentField::Name => Key::DesignerName,
            DeploymentField::Leader => Key::DeploymentSettingLeader,
            DeploymentField::Groups => Key::DeploymentSettingGroups,
            DeploymentField::LocalRoundTrip => Key::DeploymentSettingLocalRoundTripUs,
            DeploymentField::Sync | DeploymentField::Server(_, ServerField::Sync) => Key::DeploymentSettingSyncUs,
            DeploymentField::TickTime => Key::DeploymentSettingTickTime,
            DeploymentField::InitLimit => return "initLimit".into(),
            DeploymentField::SyncLimit => return "syncLimit".into(),
            DeploymentField::MinSession => return "minSessionTimeout".into(),
            DeploymentField::MaxSession => return "maxSessionTimeout".into(),
            DeploymentField::Session => Key::DeploymentSettingSessionMs,
            DeploymentField::Writes => Key::DeploymentSettingWritesPerSecond,
            DeploymentField::Reads => Key::DeploymentSettingReadsPerSecond,
            DeploymentField::DataSize => Key::DeploymentSettingDataMb,
            DeploymentField::Bandwidth => Key::DeploymentSettingBandwidthMbit,
            DeploymentField::ReadOnly => Key::DeploymentSettingReadOnly,
            DeploymentField::SiteName(_) => Key::DesignerSiteName,
            DeploymentField::Clients(_) => Key::DesignerClientsCount,
            DeploymentField::RoundTrip(..) => Key::DeploymentSettingRoundTripsUs,
            DeploymentField::Server(_, ServerField::Id) => Key::DeploymentSettingId,
            DeploymentField::Server(_, ServerField::Host) => Key::DeploymentSettingHost,
            DeploymentField::Server(_, ServerField::Site) => Key::DeploymentSettingSite,
            DeploymentField::Server(_, ServerField::Role) => Key::DeploymentSettingRole,
            DeploymentField::Server(_, ServerField::Weight) => Key::DeploymentSettingWeight,
            DeploymentField::Server(_, ServerField::Group) => Key::DeploymentSettingGroup,
        })
    }

    pub fn get(self, deployment: &Deployment) -> String {
        let Deployment { timeouts, load, sites, .. } = deployment;
        match self {
            DeploymentField::Name => deployment.name.clone(),
            DeploymentField::Leader => deployment.leader.map_or_default(|id| id.to_string()),
            DeploymentField::Groups => grouping(deployment).into(),
            DeploymentField::LocalRoundTrip => milliseconds(deployment.local_round_trip_us),
            DeploymentField::Sync => milliseconds(deployment.sync_us),
            DeploymentField::TickTime => timeouts.tick_ms.to_string(),
            DeploymentField::InitLimit => timeouts.init_limit.to_string(),
            DeploymentField::SyncLimit => timeouts.sync_limit.to_string(),
            DeploymentField::MinSession => timeouts.session_limits_ms().0.to_string(),
            DeploymentField::MaxSession => timeouts.session_limits_ms().1.to_string(),
            DeploymentField::Session => load.session_ms.to_string(),
            DeploymentField::Writes => load.writes_per_second.to_string(),
            DeploymentField::Reads => load.reads_per_second.to_string(),
            DeploymentField::DataSize => deployment.data_mb.to_string(),
            DeploymentField::Bandwidth => deployment.bandwidth_mbit.to_string(),
            DeploymentField::ReadOnly => if deployment.read_only { ON } else { OFF }.into(),
            DeploymentField::SiteName(site) => sites[site].name.clone(),
            DeploymentField::Clients(site) => sites[site].clients.to_string(),
            DeploymentField::RoundTrip(a, b) => {
                milliseconds(deployment.round_trip_us(&location(deployment, a), &location(deployment, b)))
            }
            DeploymentField::Server(index, field) => field.get(deployment, &deployment.servers[index]),
        }
    }

    /// An empty text gives an optional value its default. The result may be an invalid deployment.
    pub fn set(self, deployment: &mut Deployment, text: &str) -> Result<(), EditRefusal> {
        let Deployment { timeouts, load, .. } = deployment;
        match self {
            DeploymentField::Name => deployment.name = text.into(),
            DeploymentField::Leader => deployment.leader = optional(text, whole)?.map(ServerId),
            DeploymentField::Groups => set_groups(deployment, text),
            DeploymentField::LocalRoundTrip => {
                deployment.local_round_trip_us = time_us(text)?;
                forget_round_trips(deployment, &|[a, b]| a == b);
            }
            DeploymentField::Sync => {
                deployment.sync_us = time_us(text)?;
                deployment.servers.iter_mut().for_each(|server| server.sync_us = None);
            }
            DeploymentField::TickTime => timeouts.tick_ms = time_ms(text)?,
            DeploymentField::InitLimit => timeouts.init_limit = whole(text)?,
            DeploymentField::SyncLimit => timeouts.sync_limit = whole(text)?,
            DeploymentField::MinSession => timeouts.min_session_ms = optional(text, time_ms)?,
            DeploymentField::MaxSession => timeouts.max_session_ms = optional(text, time_ms)?,
            DeploymentField::Session => load.session_ms = time_ms(text)?,
            DeploymentField::Writes => load.writes_per_second = whole(text)?,
            DeploymentField::Reads => load.reads_per_second = optional(text, whole)?.unwrap_or(0),
            DeploymentField::DataSize => deployment.data_mb = optional(text, whole)?.unwrap_or(0),
            DeploymentField::Bandwidth => deployment.bandwidth_mbit = whole(text)?,
            DeploymentField::ReadOnly => deployment.set_read_only(text == ON),
            DeploymentField::SiteName(site) => rename_site(deployment, site, text),
            DeploymentField::Clients(site) => deployment.sites[site].clients = optional(text, whole)?.unwrap_or(0),
            DeploymentField::RoundTrip(a, b) => {
                forget_round_trips(deployment, &|ends| ends.contains(&Some(a)) && ends.contains(&Some(b)));
                let between = [location(deployment, a), location(deployment, b)];
                deployment.round_trips.push(RoundTrip { between, us: time_us(text)? });
            }
            DeploymentField::Server(index, field) => field.set(deployment, index, text)?,
        }
        Ok(())
    }
}

impl ServerField {
    fn get(self, deployment: &Deployment, server: &DeployedServer) -> String {
        match self {
            ServerField::Id => server.id.to_string(),
            ServerField::Host => server.host.clone(),
            ServerField::Site => server.site.clone(),
            ServerField::Role => if server.observer { OBSERVER } else { VOTER }.into(),
            ServerField::Weight => server.weight.unwrap_or(1).to_string(),
            ServerField::Group => server.group.map_or_default(|group| group.to_string()),
            ServerField::Sync => milliseconds(server.sync_us.unwrap_or(deployment.sync_us)),
        }
    }

    fn set(self, deployment: &mut Deployment, index: usize, text: &str) -> Result<(), EditRefusal> {
        let server = &mut deployment.servers[index];
        match self {
            ServerField::Id => renumber(deployment, index, ServerId(whole(text)?)),
            ServerField::Host => server.host = text.into(),
            ServerField::Site => move_server(deployment, index, text),
            ServerField::Role => (server.observer, server.group, server.weight) = (text == OBSERVER, None, None),
            ServerField::Weight => server.weight = optional(text, whole)?.filter(|weight| *weight != 1),
            ServerField::Group => server.group = Some(whole(text)?),
            ServerField::Sync => server.sync_us = optional(text, time_us)?,
        }
        Ok(())
    }
}

pub fn grouping(deployment: &Deployment) -> &'static str {
    let grouped = || deployment.servers.iter().filter(|server| server.group.is_some());
    if grouped().next().is_none() {
        NO_GROUPS
    } else if grouped().all(|a| grouped().all(|b| (a.site == b.site) == (a.group == b.group))) {
        GROUPS_BY_SITE
    } else {
        OWN_GROUPS
    }
}

fn set_groups(deployment: &mut Deployment, choice: &str) {
    for server in &mut deployment.servers {
        let site = (1..).zip(&deployment.sites).find(|(_, site)| site.name == server.site);
        server.group = site.map(|(number, _)| number).filter(|_| choice == GROUPS_BY_SITE && !server.observer);
    }
}

/// The server takes its share of the clients with it. Its own round trips hold only for its old site.
pub fn move_server(deployment: &mut Deployment, index: usize, site: &str) {
    let (id, old) = (deployment.servers[index].id, deployment.servers[index].site.clone());
    if old == site {
        return;
    }

    if let (Some(from), Some(to)) = (deployment.site_index(&old), deployment.site_index(site)) {
        let even_share = deployment.sites[from].clients / deployment.servers_in(&old).count() as u32;
        let share = deployment.clients_at(&deployment.servers[index]).unwrap_or(even_share);
        deployment.sites[from].clients -= share;
        deployment.sites[to].clients += share;
    }
    deployment.servers[index].site = site.into();
    deployment.round_trips.retain(|trip| !trip.between.contains(&Location::Server(id)));
}

fn renumber(deployment: &mut Deployment, index: usize, new: ServerId) {
    let old = std::mem::replace(&mut deployment.servers[index].id, new);
    deployment.leader = deployment.leader.map(|leader| if leader == old { new } else { leader });
    replace_ends(deployment, &Location::Server(old), &Location::Server(new));
}

fn rename_site(deployment: &mut Deployment, index: usize, new: &str) {
    let old = std::mem::replace(&mut deployment.sites[index].name, new.into());
    for server in deployment.servers.iter_mut().filter(|server| server.site == old) {
        server.site = new.into();
    }
    replace_ends(deployment, &Location::Site(old), &Location::Site(new.into()));
}

fn replace_ends(deployment: &mut Deployment, old: &Location, new: &Location) {
    for end in deployment.round_trips.iter_mut().flat_map(|trip| &mut trip.between).filter(|end| *end == old) {
        *end = new.clone();
    }
}

/// Removes listed round trips by the sites of their ends. They would override the value that was typed.
pub fn forget_round_trips(deployment: &mut Deployment, is_outdated: &dyn Fn([Option<usize>; 2]) -> bool) {
    let mut trips = std::mem::take(&mut deployment.round_trips);
    let site = |end: &Location| match end {
        Location::Server(id) => deployment.site_index(&deployment.server(*id)?.site),
        Location::Site(name) => deployment.site_index(name),
    };
    trips.retain(|trip| !is_outdated(trip.between.each_ref().map(site)));
    deployment.round_trips = trips;
}

fn location(deployment: &Deployment, site: usize) -> Location {
    Location::Site(deployment.sites[site].name.clone())
}

fn optional<T>(text: &str, read: fn(&str) -> Result<T, EditRefusal>) -> Result<Option<T>, EditRefusal> {
    (!text.is_empty()).then(|| read(text)).transpose()
}

fn whole<T: FromStr>(text: &str) -> Result<T, EditRefusal> {
    plain(text).parse().ok().filter(|_| !text.starts_with('-')).ok_or(EditRefusal::NotAWholeNumber)
}

fn time_ms(text: &str) -> Result<u32, EditRefusal> {
    Ok(time(text)?.round() as u32)
}

fn time_us(text: &str) -> Result<u32, EditRefusal> {
    Ok((time(text)? * 1000.0).round() as u32)
}

/// The milliseconds of `80`, `0.5 ms` or `3.9 s`. A comma is refused, because `2,000` has two meanings.
fn time(text: &str) -> Result<f64, EditRefusal> {
    const UNITS: [(&str, f64); 5] = [("ms", 1.0), ("毫秒", 1.0), ("s", 1000.0), ("秒", 1000.0), ("", 1.0)];

    let text = plain(text);
    let in_unit = |(unit, factor): (&str, f64)| Some(text.strip_suffix(unit)?.parse::<f64>().ok()? * factor);
    UNITS.into_iter().find_map(in_unit).filter(|ms| *ms >= 0.0).ok_or(EditRefusal::NotATime)
}

fn plain(text: &str) -> String {
    text.chars().filter(|letter| !letter.is_whitespace()).map(|letter| narrow(letter).to_ascii_lowercase()).collect()
}
