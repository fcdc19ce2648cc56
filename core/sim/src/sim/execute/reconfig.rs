//! Changes the configuration at runtime: new servers, and a superuser's requests.

use crate::sim::command::{ClientId, OPERATOR};
use crate::sim::process::{Process, Setup};
use crate::sim::spec::{SUPERUSER, WorldSpec};
use crate::sim::{CommandError, World};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use bytes::Bytes;
use zebu_client::client::Credential;
use zebu_protocol::config::{Config, Ensemble, Member, MemberKind, Membership, Reconfig};
use zebu_protocol::id::ServerId;
use zebu_protocol::rng::Rng;
use zebu_protocol::wire::client::Request;
use zebu_stream::origin::MAX_SERVERS;

impl World {
    /// Whether the operator's last request may still change the members.
    pub(in crate::sim) fn is_reconfiguring(&self) -> bool {
        self.open_requests(OPERATOR) > 0 || !self.is_agreed()
    }

    pub(in crate::sim) fn check_new_server(&self) -> Result<(), CommandError> {
        match self.processes.len() {
            _ if !self.spec.reconfig => Err(CommandError::FixedMembers),
            most @ MAX_SERVERS.. => Err(CommandError::TooManyServers { most }),
            _ => Ok(()),
        }
    }

    pub(in crate::sim) fn check_reconfig(
        &self,
        client: ClientId,
        servers: impl Iterator<Item = ServerId>,
    ) -> Result<(), CommandError> {
        if !self.spec.reconfig {
            return Err(CommandError::FixedMembers);
        }
        self.check_awake(client)?;
        let count = self.processes.len();
        for server in servers {
            self.processes.index_of(server).ok_or(CommandError::NoSuchServer { server, servers: count })?;
        }
        Ok(())
    }

    pub(in crate::sim) fn new_server(&mut self) {
        let id = ServerId(self.processes.len() as i64 + 1);
        let mut rng = Rng::new(self.spec.seed).fork(1000 + id.0 as u64);
        let drift = self.spec.drift(&mut rng);
        let mut process = Process::new(id, drift, rng);
        // The configuration that an operator would write: the current members and the new server.
        let mut members: Vec<(ServerId, Member)> =
            self.members().committed.members().map(|(id, member)| (id, member.clone())).collect();
        members.push((id, WorldSpec::member(id, MemberKind::Participant, true)));
        process.own_config = Some(Ensemble::new(members.into_iter().collect()));
        self.processes.push(process);
        self.checks.new_server(id);
        self.start(self.processes.len() - 1);
    }

    pub(in crate::sim) fn reconfig(&mut self, client: ClientId, join: &[(ServerId, MemberKind)], leave: &[ServerId]) {
        let leaving: Vec<String> = leave.iter().map(ToString::to_string).collect();
        let some = |list: String| Some(list).filter(|list| !list.is_empty());
        let (joining, leaving) = (some(list(join)), some(leaving.join(",")));
        self.ask_as_superuser(client, Request::Reconfig { joining, leaving, members: None, config: -1 });
    }

    pub(in crate::sim) fn replace_members(&mut self, client: ClientId, members: &[(ServerId, MemberKind)]) {
        let members = Some(list(members));
        self.ask_as_superuser(client, Request::Reconfig { joining: None, leaving: None, members, config: -1 });
    }

    pub(super) fn ask_as_superuser(&mut self, client: ClientId, request: Request) {
        self.authenticate(
            client,
            Credential { scheme: "digest".into(), auth: Some(Bytes::from_static(SUPERUSER.as_bytes())) },
        );
        self.request(client, request, None);
    }

    /// The current configuration: the leader's, or without a leader the newest that any server has.
    pub fn members(&self) -> Membership {
        let running = self.processes.iter().filter_map(|p| p.server.as_ref().map(|s| (p.id, s.peer().members())));
        let leader = self.leader();
        let known = running.max_by_key(|(id, members)| (Some(*id) == leader, members.committed.version()));
        match known {
            Some((_, members)) => members.clone(),
            None => Membership { committed: self.first_ensemble(), proposed: None },
        }
    }

    /// The configuration that a server starts with, updated by what is on its disk.
    pub(in crate::sim) fn config_of(&self, index: usize) -> Config {
        let process = &self.processes[index];
        let mut config = self.spec.config(process.id);
        config.skip_finalize_wait = self.settles_early();
        if let Some(deployed) = &self.deployed {
            deployed.configure(&mut config);
        }
        if let Some(own) = &process.own_config {
            config.ensemble = own.clone();
        }
        config.standalone = process.setup == Setup::Standalone;
        match process.setup {
            Setup::Listed if self.spec.reconfig => config.reconfig = Reconfig::Enabled { least: 1 },
            Setup::Standalone if self.spec.reconfig => config.reconfig = Reconfig::Alone,
            Setup::World | Setup::Listed | Setup::Standalone => {}
        }
        if let Some(members) = &process.disk.media.members {
            config.ensemble = members.committed.clone();
            config.proposed.clone_from(&members.proposed);
        }
        config
    }
}

fn list(members: &[(ServerId, MemberKind)]) -> String {
    let line = |(id, kind): &(ServerId, MemberKind)| format!("server.{id}={}", WorldSpec::member(*id, *kind, true));
    members.iter().map(line).collect::<Vec<_>>().join(",")
}
