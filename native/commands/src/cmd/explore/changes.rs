//! The options that change a deployment, mostly in what `zoo.cfg` can't say.

use super::error::Error;
use super::values::{self, Distance, SitePlacement};
use zebu_core::id::ServerId;
use zebu_core::sim::deployment::{Deployment, DeploymentError, Location, RoundTrip, Site};
use zebu_scenario_file::import::{CLIENTS_PER_SERVER, Import, Remark};

#[derive(Debug, clap::Args)]
pub struct Changes {
    /// A site and its servers, such as east=1,2. Repeat it until each server has a site.
    #[arg(long = "site", value_name = "NAME=IDS", value_parser = values::placement)]
    sites: Vec<SitePlacement>,
    /// The number of clients in a site. Can be repeated.
    #[arg(long, value_name = "SITE=N", value_parser = values::clients)]
    clients: Vec<Site>,
    /// The round trip between all sites, or between two: east,west=80ms. Can be repeated.
    #[arg(long = "round-trip", value_name = "[SITE,SITE=]TIME", value_parser = values::distance)]
    round_trips: Vec<Distance>,
    /// The round trip within a site.
    #[arg(long, value_name = "TIME", value_parser = values::micros)]
    local_round_trip: Option<u32>,
    /// How long each disk takes for a sync.
    #[arg(long, value_name = "TIME", value_parser = values::micros)]
    sync_time: Option<u32>,
    /// The size of a snapshot, in megabytes.
    #[arg(long, value_name = "MB")]
    data_size: Option<u32>,
    /// How fast a snapshot is sent, in megabits per second [default: 1000]
    #[arg(long, value_name = "MBIT")]
    bandwidth: Option<u32>,
    /// Servers without a leader answer reads.
    #[arg(long)]
    read_only: bool,
    /// Replaces initLimit.
    #[arg(long, value_name = "TICKS")]
    init_limit: Option<u32>,
    /// Replaces tickTime.
    #[arg(long, value_name = "TIME", value_parser = values::millis)]
    tick_time: Option<u32>,
    /// Replaces syncLimit.
    #[arg(long, value_name = "TICKS")]
    sync_limit: Option<u32>,
    /// The session timeout that clients request.
    #[arg(long, value_name = "TIME", value_parser = values::millis)]
    session_timeout: Option<u32>,
    /// The writes per second of all clients together.
    #[arg(long, value_name = "N")]
    writes: Option<u32>,
    /// The reads per second of all clients together.
    #[arg(long, value_name = "N")]
    reads: Option<u32>,
    /// The leader before each failure [default: each possible one in turn]
    #[arg(long, value_name = "ID")]
    leader: Option<i64>,
}

impl Changes {
    /// The result has to be validated.
    pub fn apply(&self, Import { deployment, remarks }: &mut Import) -> Result<(), Error> {
        let before = deployment.clone();
        if !self.sites.is_empty() {
            self.replace_sites(deployment)?;
            remarks.retain(|remark| !matches!(remark, Remark::OneSite | Remark::GroupsAsSites));
        }
        for Site { name, clients } in &self.clients {
            let index = deployment.site_index(name).ok_or(DeploymentError::Unknown(Location::Site(name.clone())))?;
            deployment.sites[index].clients = *clients;
        }
        self.set_round_trips(deployment)?;

        if let Some(us) = self.sync_time {
            deployment.sync_us = us;
            deployment.servers.iter_mut().for_each(|server| server.sync_us = None);
        }

        deployment.data_mb = self.data_size.unwrap_or(deployment.data_mb);
        deployment.bandwidth_mbit = self.bandwidth.unwrap_or(deployment.bandwidth_mbit);
        if self.read_only {
            deployment.set_read_only(true);
        }

        let Deployment { timeouts, load, leader, .. } = deployment;
        timeouts.tick_ms = self.tick_time.unwrap_or(timeouts.tick_ms);
        timeouts.init_limit = self.init_limit.unwrap_or(timeouts.init_limit);
        timeouts.sync_limit = self.sync_limit.unwrap_or(timeouts.sync_limit);
        load.session_ms = self.session_timeout.unwrap_or(load.session_ms);
        load.writes_per_second = self.writes.unwrap_or(load.writes_per_second);
        load.reads_per_second = self.reads.unwrap_or(load.reads_per_second);
        *leader = self.leader.map(ServerId).or(*leader);

        deployment.mark_changes_as_chosen(&before);
        Ok(())
    }

    fn replace_sites(&self, deployment: &mut Deployment) -> Result<(), Error> {
        let mut listed = self.sites.iter().flat_map(|placement| &placement.servers);
        if let Some(id) = listed.find(|id| deployment.server(**id).is_none()) {
            return Err(DeploymentError::Unknown(Location::Server(*id)).into());
        }

        for server in &mut deployment.servers {
            let mut placements = self.sites.iter().filter(|placement| placement.servers.contains(&server.id));
            server.site.clone_from(&placements.next().ok_or(Error::WithoutSite(server.id))?.site);
            if placements.next().is_some() {
                return Err(DeploymentError::Duplicate(Location::Server(server.id)).into());
            }
        }

        // A site without servers is only listed for its clients.
        let site = |SitePlacement { site, servers }: &SitePlacement| Site {
            name: site.clone(),
            clients: CLIENTS_PER_SERVER * servers.len().max(1) as u32,
        };
        deployment.sites = self.sites.iter().map(site).collect();
        deployment.round_trips.clear();
        Ok(())
    }

    fn set_round_trips(&self, deployment: &mut Deployment) -> Result<(), Error> {
        if let Some(us) = self.local_round_trip {
            deployment.local_round_trip_us = us;
            remove_round_trips(deployment, |[a, b]| a == b);
        }

        if let Some(general) = self.round_trips.iter().rfind(|distance| distance.between.is_none()) {
            if deployment.sites.len() == 1 {
                return Err(Error::OneSite);
            }
            deployment.remote_round_trip_us = general.us;
            remove_round_trips(deployment, |[a, b]| a != b);
        }

        for Distance { between, us } in &self.round_trips {
            let Some([a, b]) = between else { continue };
            remove_round_trips(deployment, |[x, y]| (x, y) == (a, b) || (x, y) == (b, a));
            deployment.round_trips.push(RoundTrip { between: [a.clone(), b.clone()], us: *us });
        }
        Ok(())
    }
}

/// Removes the round trips that would override an option. `is_replaced` gets the sites of their ends.
fn remove_round_trips(deployment: &mut Deployment, is_replaced: impl Fn(&[Location; 2]) -> bool) {
    let Deployment { round_trips, servers, .. } = deployment;
    let site_of = |end: Location| {
        let server = servers.iter().find(|server| Location::Server(server.id) == end);
        server.map_or(end, |server| Location::Site(server.site.clone()))
    };
    round_trips.retain(|trip| !is_replaced(&trip.between.clone().map(site_of)));
}
