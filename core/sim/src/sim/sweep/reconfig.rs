//! Random reconfigurations in a sweep: servers are added, join, leave and change their role, one at a time or all at
//! once.

use crate::sim::World;
use crate::sim::command::{Command, OPERATOR};
use crate::sim::spec::Span;
use alloc::vec::Vec;
use zebu_protocol::collections::BTreeSet;
use zebu_protocol::config::MemberKind;
use zebu_protocol::id::ServerId;
use zebu_protocol::rng::Rng;
use zebu_protocol::time::Instant;

/// The largest number of servers that are added.
const NEW_SERVERS: usize = 3;

/// The reconfigurations of one seed.
#[derive(Clone)]
pub(crate) struct RandomReconfig {
    rng: Rng,
    gap: Span,
    next: Instant,
    servers_max: usize,
}

impl RandomReconfig {
    /// Draws them for a world that starts with this number of servers.
    pub fn draw(seed: u64, servers: usize) -> RandomReconfig {
        let mut rng = Rng::new(seed).fork(83);
        let pace = rng.between(1, 6);
        let gap = Span::millis(40 * pace, 600 * pace);
        let next = Instant::ZERO + gap.draw(&mut rng);
        RandomReconfig { rng, gap, next, servers_max: servers + NEW_SERVERS }
    }

    /// When the next one is requested.
    pub fn next_at(&self) -> Instant {
        self.next
    }

    /// Requests a reconfiguration. One that doesn't fit the state of the world is skipped. So is each one while a server
    /// `lacks_data`: the new members might have no quorum without it.
    pub fn act(&mut self, world: &mut World, lacks_data: bool) {
        self.next = world.now() + self.gap.draw(&mut self.rng);
        if lacks_data {
            return;
        }
        let servers: Vec<ServerId> = world.server_ids().collect();
        if servers.len() < self.servers_max && self.rng.below(3) == 0 {
            let _ = world.command(&Command::NewServer);
            return;
        }
        if world.client_is_over(OPERATOR) {
            let server = self.rng.pick(&servers).copied().unwrap_or(ServerId(1));
            let _ = world.command(&Command::Connect { client: OPERATOR, server });
        }
        if world.open_requests(OPERATOR) < 2 {
            let change = self.change(world, &servers);
            let _ = world.command(&change);
        }
    }

    fn change(&mut self, world: &World, servers: &[ServerId]) -> Command {
        let committed = world.members().committed;
        let members: Vec<ServerId> = committed.members().map(|(id, _)| id).collect();
        let outside: Vec<ServerId> = servers.iter().copied().filter(|id| !members.contains(id)).collect();
        let (mut join, mut leave) = (Vec::new(), Vec::new());
        match self.rng.below(8) {
            0 => {
                let members = servers.iter().filter(|_| self.rng.below(3) > 0).copied().collect::<BTreeSet<_>>();
                let members = members.into_iter().map(|id| (id, self.kind())).collect();
                return Command::ReplaceMembers { client: OPERATOR, members };
            }
            1 => leave.extend(world.leader()),
            2 => leave.extend(self.rng.pick(&members).copied()),
            3 => {
                // It changes its role, or keeps it.
                let kind = self.kind();
                join.extend(self.rng.pick(&members).map(|id| (*id, kind)));
            }
            4 => {
                let kind = self.kind();
                join.extend(self.rng.pick(&outside).map(|id| (*id, kind)));
                leave.extend(self.rng.pick(&members).copied());
            }
            _ => {
                let kind = self.kind();
                join.extend(self.rng.pick(&outside).map(|id| (*id, kind)));
            }
        }
        Command::Reconfig { client: OPERATOR, join, leave }
    }

    fn kind(&mut self) -> MemberKind {
        if self.rng.below(4) == 0 { MemberKind::Observer } else { MemberKind::Participant }
    }
}
