//! The methods that change a world between two events: commands, timed faults, and what sweeps and scenarios need
//! besides. Most only pass the call on to a part of the world, where it is described.

use crate::sim::cluster::{Cluster, FollowUp};
use crate::sim::command::{ClientId, Command};
use crate::sim::fault::RandomFaults;
use crate::sim::initial_state::InitialState;
use crate::sim::net::dead_connections::DeadConnections;
use crate::sim::options::ClientReach;
use crate::sim::rule::Rule;
use crate::sim::timed_fault::{FaultSpec, TimedFaultError};
use crate::sim::trace::TraceRecord;
use crate::sim::{CommandError, PublishedBug, World};
use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use zebu_client::client::Credential;
use zebu_protocol::collections::BTreeSet;
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::ServerId;
use zebu_protocol::rng::Rng;
use zebu_protocol::wire::client::Request;

impl World {
    /// Carries out a command, between two events.
    ///
    /// # Errors
    /// Why it was refused; the world is then as it was.
    pub fn command(&mut self, command: &Command) -> Result<(), CommandError> {
        if let Some(follow_up) = self.cluster.begin_command(command)? {
            self.follow_up(follow_up);
        }
        self.cluster.end_command();

        self.schedule.end_repaired_faults(&mut self.cluster, command);
        Ok(())
    }

    fn follow_up(&mut self, follow_up: FollowUp) {
        match follow_up {
            FollowUp::BeginRandomFaults { seed } => {
                self.random_faults = Some(Box::new((seed, RandomFaults::draw_at(seed, self.cluster.cx.now))));
            }
            FollowUp::StopRandomFaults => {
                self.random_faults = None;
                self.mend_all();
            }
            FollowUp::ForeignDirectory { index, epoch, writes } => {
                self.cluster.install_foreign_directory(index, epoch, writes);
            }
        }
    }

    /// Repairs all links and servers.
    pub(super) fn mend_all(&mut self) {
        let _ = self.command(&Command::HealAll);
        for server in self.server_ids().collect::<Vec<_>>() {
            self.mend_server(server);
        }
    }

    /// Repairs a server's disk and restarts its process.
    pub(super) fn mend_server(&mut self, server: ServerId) {
        let _ = self.command(&Command::DiskDelay { server, millis: 0 });
        self.hang_disk(server, false);
        let _ = self.command(&Command::Resume { server });
        self.cluster.servers.clear_disk_fault(server);
        self.update_config(server);
        self.end_stop(server);
        let _ = self.command(&Command::Restart { server });
    }

    /// Kills a server that is still finishing its requests, so that it can be started again.
    pub(super) fn end_stop(&mut self, server: ServerId) {
        if self.processes().of(server).is_some_and(|process| process.is_stopping) {
            self.cluster.command_if_needed(&Command::Kill { server });
        }
    }

    /// While the ensemble grows by one server (see `servers/member_lists.rs`): kills a server that still has the old
    /// configuration. It will restart with the new one.
    pub(super) fn update_config(&mut self, server: ServerId) {
        if self.cluster.servers.drop_old_config(&mut self.cluster.cx, server) {
            let _ = self.command(&Command::Kill { server });
        }
    }

    /// The same world with a bug in all servers. To be called before its first event.
    #[must_use]
    pub fn with_bug(mut self, bug: Option<PublishedBug>) -> World {
        self.cluster.cx.options.bug = bug;
        self
    }

    pub(crate) fn set_client_reach(&mut self, reach: ClientReach) {
        self.cluster.cx.options.client_reach = reach;
    }

    /// The trace records since the last call, if [`WorldSpec::trace`](crate::sim::WorldSpec::trace) is set.
    pub fn trace(&mut self) -> Vec<TraceRecord> {
        self.cluster.cx.take_trace()
    }

    /// From now on, checks all responses and events against the model. To be called before the first event.
    pub fn enable_model(&mut self) {
        self.cluster.cx.enable_model();
    }

    /// Schedules a timed fault, between two events. Like a command, it is part of what determines a run.
    ///
    /// # Errors
    /// Why it was refused; the world is then as it was.
    pub fn add_fault(&mut self, fault: &FaultSpec) -> Result<(), TimedFaultError> {
        self.schedule.add_fault(&mut self.cluster, fault)
    }

    /// From its next start on, this server elects by a model of Apache's election. For tests of mixed ensembles.
    pub fn install_apache(&mut self, server: ServerId) {
        if let Some(process) = self.cluster.servers.processes.of_mut(server) {
            process.runs_apache = true;
        }
    }

    /// The operator asks for these members, through a running server. Unlike a command, this can give them weights.
    #[doc(hidden)]
    pub fn request_members(&mut self, server: ServerId, members: &Ensemble) {
        let Cluster { clients, cx, net, servers, .. } = &mut self.cluster;
        clients.request_members(cx, net, &servers.processes, server, members);
    }

    /// Compares the reference model's tree with that of each server that has applied everything committed.
    pub fn compare_with_model(&mut self) {
        self.cluster.servers.compare_with_model(&mut self.cluster.cx);
    }

    pub(super) fn check_log_sizes(&mut self) {
        self.cluster.servers.check_log_sizes(&mut self.cluster.cx);
    }

    pub(super) fn kill_client(&mut self, id: ClientId) {
        self.cluster.client(id).kill();
    }

    pub(super) fn kill_connections(&mut self, a: ServerId, b: ServerId, both: bool, which: DeadConnections) {
        self.cluster.net.kill_connections(&mut self.cluster.cx, a, b, both, which);
    }

    pub(super) fn hang_disk(&mut self, server: ServerId, hangs: bool) {
        self.cluster.servers.hang_disk(&mut self.cluster.cx, server, hangs);
    }

    pub(crate) fn begin_with(&mut self, state: &InitialState) {
        self.cluster.servers.begin_with(&mut self.cluster.cx, state);
    }

    pub(crate) fn end_timed_fault(&mut self, index: usize) -> Result<(), TimedFaultError> {
        self.schedule.end_timed_fault(&mut self.cluster, index)
    }

    pub(crate) fn expect_operator(&mut self) {
        self.cluster.cx.options.expect_operator();
    }

    pub(crate) fn violate(&mut self, rule: Rule, why: String) {
        self.cluster.cx.violate(rule, why);
    }

    pub(super) fn keep_client_at(&mut self, client: ClientId, allowed: &BTreeSet<ServerId>) {
        self.cluster.client(client).keep_at(allowed);
    }

    pub(super) fn authenticate(&mut self, client: ClientId, credential: Credential) {
        self.cluster.client(client).authenticate(credential);
    }

    pub(super) fn request(&mut self, client: ClientId, request: Request, via: Option<ServerId>) {
        self.cluster.client(client).request(request, via);
    }

    pub(super) fn check_ledger(&mut self) {
        self.cluster.servers.check_ledger(&mut self.cluster.cx);
    }

    pub(super) fn cut_power(&mut self, ids: &[ServerId]) {
        let Cluster { cx, net, clients, servers, .. } = &mut self.cluster;
        servers.cut_power(cx, net, clients, ids);
    }

    pub(crate) fn reseed(&mut self, root: &Rng) {
        self.cluster.reseed(root);
    }
}
