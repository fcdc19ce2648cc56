//! Facts about the ensemble as a whole, for commands, views and checks: its members, its leader, and whether its
//! servers agree.

use crate::sim::CommandError;
use crate::sim::options::Options;
use crate::sim::process::{Process, Processes, ServerSetup};
use crate::sim::view::Place;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use zebu_protocol::config::{Config, Membership, Reconfig};
use zebu_protocol::id::{ServerId, Zxid};

impl Processes {
    /// The servers' ids in order.
    pub fn ids(&self) -> impl Iterator<Item = ServerId> + '_ {
        self.iter().map(|process| process.id)
    }

    /// The position of a server that a command names.
    pub fn known(&self, server: ServerId) -> Result<usize, CommandError> {
        self.index_of(server).ok_or(CommandError::NoSuchServer { server, servers: self.len() })
    }

    /// The process of a server that must run for a command.
    pub fn running(&self, server: ServerId) -> Result<&Process, CommandError> {
        let process = &self[self.known(server)?];
        if process.is_running() { Ok(process) } else { Err(CommandError::Down(server)) }
    }

    /// The process of a server that must not run for a command.
    pub fn stopped(&self, server: ServerId) -> Result<&Process, CommandError> {
        let process = &self[self.known(server)?];
        if process.is_running() { Err(CommandError::Running(server)) } else { Ok(process) }
    }

    /// The place of the first server. Every event needs a place, so those that belong to the whole world get this one.
    pub fn first_place(&self) -> Place {
        Place::Server(self.ids().next().unwrap_or(ServerId(1)))
    }

    /// The established leader of the highest epoch that serves.
    pub fn leader(&self) -> Option<ServerId> {
        self.leading().map(|(id, _)| id)
    }

    /// Whether all servers run, serve, and have the same state.
    pub fn is_agreed(&self) -> bool {
        let Some(first) = self.first().and_then(Process::settled_state) else { return false };
        self.iter().skip(1).all(|process| process.settled_state() == Some(first))
    }

    /// The state of all servers in one line.
    pub fn summary(&self) -> String {
        self.iter().map(Process::summary).collect::<Vec<_>>().join("; ")
    }

    /// The current configuration: the leader's, or without a leader the newest that any server has.
    pub fn members(&self, options: &Options) -> Membership {
        let running = self.iter().filter_map(|process| Some((process.id, process.server.as_ref()?.peer().members())));
        let leader = self.leader();
        let known = running.max_by_key(|(id, members)| (Some(*id) == leader, members.committed.version()));
        match known {
            Some((_, members)) => members.clone(),
            None => Membership { committed: options.first_ensemble(), proposed: None },
        }
    }

    /// The members that all servers will have in the end. Without `reconfig`, some servers may keep an older member
    /// list until they restart (see `servers/member_lists.rs`).
    pub fn final_members(&self, options: &Options) -> Membership {
        if options.spec.reconfig {
            self.members(options)
        } else {
            Membership { committed: options.spec.ensemble(), proposed: None }
        }
    }

    /// The configuration that a server starts with, updated by what is on its disk.
    pub fn config_of(&self, options: &Options, index: usize) -> Config {
        let process = &self[index];
        let mut config = options.spec.config(process.id);
        config.skip_finalize_wait = options.settles_early();
        if let Some(deployed) = &options.deployed {
            deployed.configure(&mut config);
        }
        if let Some(own) = &process.own_config {
            config.ensemble = own.clone();
        }

        config.standalone = process.setup == ServerSetup::Standalone;
        match process.setup {
            ServerSetup::Listed if options.spec.reconfig => config.reconfig = Reconfig::Enabled { least: 1 },
            ServerSetup::Standalone if options.spec.reconfig => config.reconfig = Reconfig::Alone,
            ServerSetup::World | ServerSetup::Listed | ServerSetup::Standalone => {}
        }

        if let Some(members) = &process.disk.media.members {
            config.ensemble = members.committed.clone();
            config.proposed.clone_from(&members.proposed);
        }
        config
    }
}

impl Process {
    /// The last zxid and the digest of the tree, if its server serves and has committed its whole log.
    fn settled_state(&self) -> Option<(Zxid, i64)> {
        let server = self.server.as_ref()?;
        let history = &server.peer().state().history;
        if !self.serves() || history.last() != history.committed() {
            return None;
        }
        Some((history.committed(), server.store().0.tree.digest()))
    }

    fn summary(&self) -> String {
        let Some(server) = &self.server else { return format!("server {} is down", self.id) };
        let peer = server.peer();
        let history = &peer.state().history;
        let serves = if self.serves() { "" } else { ", not serving" };
        format!(
            "server {} is {:?} ({:?}), committed {}, last zxid {}{serves}",
            self.id,
            peer.server_state(),
            peer.phase(),
            history.committed(),
            history.last()
        )
    }
}
