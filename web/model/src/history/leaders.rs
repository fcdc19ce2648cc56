//! When a run had an established leader, and in which epoch. It asks the world and not the events, because a run of
//! real servers may begin long after their election.

use crate::history::driver::Driver;
use zebu_core::id::{Epoch, ServerId};
use zebu_core::sim::spec::Protocol;
use zebu_core::sim::trace::{TraceEvent, TraceRecord};
use zebu_core::stream::{Mirror, Presence};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Leadership {
    Leader(ServerId, Epoch),
    NoLeader,
    /// The protocol has no elections, or a server that can't be seen may lead.
    Unknown,
}

/// Each change with its moment, oldest first.
#[derive(Clone, Debug, Default)]
pub struct Leaders(Vec<(u64, Leadership)>);

impl Leaders {
    /// Looks at the world after a move or a command with these records.
    pub(super) fn record(&mut self, driver: &Driver, records: &[TraceRecord], moment: u64) {
        let last = self.0.last().map(|(_, leadership)| *leadership);
        let is_traffic =
            |record: &TraceRecord| matches!(record.event, TraceEvent::Sent { .. } | TraceEvent::Delivered { .. });

        let now = match driver.mirror() {
            Some(mirror) => of_real_servers(mirror),
            None if last.is_some() && records.iter().all(is_traffic) => return,
            None => of_simulation(driver, last),
        };
        if last != Some(now) {
            self.0.push((moment, now));
        }
    }

    pub(super) fn forget_after(&mut self, moment: u64) {
        self.0.truncate(self.0.partition_point(|(from, _)| *from <= moment));
    }

    pub(super) fn at(&self, moment: u64) -> Leadership {
        let past = &self.0[..self.0.partition_point(|(from, _)| *from <= moment)];
        past.last().map_or(Leadership::Unknown, |(_, leadership)| *leadership)
    }

    pub fn changes(&self) -> &[(u64, Leadership)] {
        &self.0
    }
}

fn of_real_servers(mirror: &Mirror) -> Leadership {
    let has_unseen = || mirror.servers.iter().any(|server| matches!(mirror.presence(server.id), Presence::Unknown(_)));
    match mirror.known_leader() {
        Some((id, epoch)) => Leadership::Leader(id, epoch),
        None if has_unseen() => Leadership::Unknown,
        None => Leadership::NoLeader,
    }
}

fn of_simulation(driver: &Driver, last: Option<Leadership>) -> Leadership {
    let world = driver.world();
    if !matches!(world.spec().protocol, Protocol::ZooKeeper | Protocol::PaperZab | Protocol::Raft { .. }) {
        return Leadership::Unknown;
    }

    match (world.leader(), last) {
        (None, _) => Leadership::NoLeader,
        // A view is expensive, and a leader keeps its epoch.
        (Some(id), Some(same @ Leadership::Leader(before, _))) if id == before => same,
        (Some(id), _) => {
            let leader = world.view().servers.into_iter().find(|server| server.id == id);
            leader.map_or(Leadership::Unknown, |leader| Leadership::Leader(id, leader.epoch))
        }
    }
}
