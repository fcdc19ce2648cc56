//! Ends faults, everywhere or for a quorum only.

use crate::sim::World;
use crate::sim::command::{ClientId, Command};
use alloc::vec::Vec;
use zebu_protocol::collections::BTreeSet;
use zebu_protocol::id::ServerId;
use zebu_protocol::rng::Rng;

impl World {
    /// Repairs a server's disk and restarts its process.
    pub(in crate::sim) fn mend_server(&mut self, server: ServerId) {
        let _ = self.command(&Command::DiskDelay { server, millis: 0 });
        self.hang_disk(server, false);
        let _ = self.command(&Command::Resume { server });
        self.clear_disk_fault(server);
        self.update_config(server);
        let _ = self.command(&Command::Restart { server });
    }

    /// Makes a client use only these servers.
    pub(in crate::sim) fn keep_client_at(&mut self, client: ClientId, servers: &BTreeSet<ServerId>) {
        let Some(home) = self.clients.get(&client).map(|actor| actor.home) else { return };
        let next = servers.range(home..).next().or(servers.first());
        if let Some(server) = next.filter(|server| **server != home) {
            self.move_client(client, *server);
        }
    }

    /// Cuts a random share of the links, some in only one direction.
    pub(in crate::sim) fn cut_at_random(&mut self, rng: &mut Rng) {
        let (all, percent): (Vec<ServerId>, _) = (self.server_ids().collect(), rng.between(20, 60));
        for (a, b) in all.iter().flat_map(|a| all.iter().map(|b| (*a, *b))).filter(|(a, b)| a < b) {
            let (from, to) = if rng.below(2) == 0 { (a, b) } else { (b, a) };
            if rng.below(100) < percent {
                self.command_if_needed(&Command::Cut { from, to, both: rng.below(3) > 0 });
            }
        }
    }

    /// Repairs these servers and the links between them. Each of the others stays as it is, or fails partly: the
    /// repaired servers still hear it, or it hears them.
    pub(in crate::sim) fn mend_only(&mut self, quorum: &BTreeSet<ServerId>, rng: &mut Rng) {
        let all: Vec<ServerId> = self.server_ids().collect();
        for (from, to) in all.iter().flat_map(|from| all.iter().map(|to| (*from, *to))).filter(|(from, to)| from != to)
        {
            let repaired = [from, to].into_iter().filter(|end| quorum.contains(end)).count();
            if repaired == 2 {
                let _ = self.command(&Command::Heal { from, to, both: false });
            }
            // A leader that is not repaired may remain. If its links were slow, some sessions would always expire before
            // a write is answered.
            if repaired > 0 {
                let _ = self.command(&Command::Delay { from, to, millis: 0 });
            }
        }
        quorum.iter().for_each(|server| self.mend_server(*server));
        let others: Vec<ServerId> = self.server_ids().filter(|server| !quorum.contains(server)).collect();
        for server in others {
            match rng.below(5) {
                0 => {
                    let _ = self.command(&Command::Kill { server });
                }
                1 => {
                    let _ = self.command(&Command::Pause { server });
                }
                2 => self.hang_disk(server, true),
                way => {
                    for well in quorum {
                        let (from, to) = if way == 3 { (server, *well) } else { (*well, server) };
                        let _ = self.command(&Command::Cut { from, to, both: false });
                    }
                }
            }
        }
    }
}
