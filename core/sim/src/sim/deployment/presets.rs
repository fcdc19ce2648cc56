//! Common deployments to start from.

use super::description::{DeployedServer, Deployment, Location, RoundTrip, Site};
use alloc::format;
use zebu_protocol::id::ServerId;

/// A common deployment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Preset {
    /// Three voters in one site.
    OneSite,
    /// Three voters in one site, and two in another.
    TwoSites,
    /// Two voters in each of two sites, and one in a site without clients.
    TieBreaker,
    /// A voter and an observer in each of three distant regions.
    ThreeRegions,
}

impl Preset {
    /// All presets.
    pub const ALL: &[Preset] = &[Preset::OneSite, Preset::TwoSites, Preset::TieBreaker, Preset::ThreeRegions];

    /// A stable name.
    pub const fn name(self) -> &'static str {
        match self {
            Preset::OneSite => "one-site",
            Preset::TwoSites => "two-sites",
            Preset::TieBreaker => "tie-breaker",
            Preset::ThreeRegions => "three-regions",
        }
    }

    /// The preset with this name.
    pub fn named(name: &str) -> Option<Preset> {
        Preset::ALL.iter().copied().find(|preset| preset.name() == name)
    }

    /// Its deployment.
    pub fn deployment(self) -> Deployment {
        let empty = Deployment { name: self.name().into(), ..Deployment::default() };
        match self {
            Preset::OneSite => empty.with_site("A", 3, 6),
            Preset::TwoSites => empty.with_site("A", 3, 6).with_site("B", 2, 4),
            Preset::TieBreaker => {
                let sites = empty.with_site("A", 2, 4).with_site("B", 2, 4).with_site("C", 1, 0);
                sites.with_round_trip("A", "C", 30).with_round_trip("B", "C", 30)
            }
            Preset::ThreeRegions => {
                let mut sites = empty.with_site("A", 2, 4).with_site("B", 2, 4).with_site("C", 2, 4);
                for server in sites.servers.iter_mut().skip(1).step_by(2) {
                    server.observer = true;
                }
                sites.with_round_trip("A", "B", 80).with_round_trip("A", "C", 150).with_round_trip("B", "C", 200)
            }
        }
    }
}

impl Deployment {
    fn with_site(mut self, name: &str, servers: u32, clients: u32) -> Deployment {
        self.sites.push(Site { name: name.into(), clients });
        for _ in 0..servers {
            let id = ServerId(self.servers.len() as i64 + 1);
            self.servers.push(DeployedServer::new(id, format!("zk{id}"), name.into()));
        }
        self
    }

    fn with_round_trip(mut self, a: &str, b: &str, ms: u32) -> Deployment {
        self.round_trips.push(RoundTrip { between: [a, b].map(|name| Location::Site(name.into())), us: ms * 1000 });
        self
    }
}
