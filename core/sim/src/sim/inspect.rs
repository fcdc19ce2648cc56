//! Methods that return single facts about a world. They are for callers that check something after every event, such as
//! sweeps and scenarios. Building a whole view each time would take too long.

use crate::sim::check::Checks;
use crate::sim::command::ClientId;
use crate::sim::context::SweepState;
use crate::sim::deployment::Deployment;
use crate::sim::fault::ActiveFaults;
use crate::sim::load::{Measurements, Obstacle, Route, SiteClients, SiteOutcome};
use crate::sim::model::Counts;
use crate::sim::options::ClientReach;
use crate::sim::process::Processes;
use crate::sim::spec::WorldSpec;
use crate::sim::timed_fault::ScheduledFault;
use crate::sim::view::{Flight, TranscriptEntry};
use crate::sim::{PublishedBug, World};
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::collections::BTreeSet;
use zebu_protocol::config::Membership;
use zebu_protocol::id::{ServerId, SessionId};
use zebu_protocol::time::Instant;
use zebu_protocol::zab::NoLeader;

impl World {
    /// Whether clients stay on their side of a partition.
    pub fn clients_stay(&self) -> bool {
        self.cluster.cx.options.client_reach != ClientReach::All
    }

    pub(crate) fn processes(&self) -> &Processes {
        &self.cluster.servers.processes
    }

    /// The options of this world.
    pub fn spec(&self) -> &WorldSpec {
        &self.cluster.cx.options.spec
    }

    /// The published bug of Apache ZooKeeper that the servers of this world have, if any.
    pub fn bug(&self) -> Option<PublishedBug> {
        self.cluster.cx.options.bug
    }

    /// Simulated time.
    pub fn now(&self) -> Instant {
        self.cluster.cx.now
    }

    /// Events executed so far.
    pub fn events(&self) -> u64 {
        self.cluster.cx.executed
    }

    /// The invariants, and whether they hold.
    pub fn checks(&self) -> &Checks {
        &self.cluster.cx.checks
    }

    /// Whether this world runs one seed of a sweep, and that run hasn't ended.
    pub fn is_sweeping(&self) -> bool {
        self.cluster.cx.sweep != SweepState::Off
    }

    /// All faults that are in effect.
    pub fn active_faults(&self) -> ActiveFaults {
        ActiveFaults {
            links: self.cluster.net.unsteady_links(),
            servers: self.processes().iter().filter_map(|process| process.faults(self.now())).collect(),
            held: self.cluster.net.held_messages(),
            rules: self.cluster.net.rules.clone(),
            random_seed: self.random_faults.as_deref().map(|(seed, _)| *seed),
        }
    }

    /// What the clients of the deployment have experienced, once its load has begun.
    pub fn measurements(&self) -> Option<&Measurements> {
        self.cluster.clients.measurements()
    }

    /// The clients of the load, in the order of [`Deployment::sites`].
    pub fn site_clients(&self) -> Vec<SiteClients> {
        self.cluster.clients.site_clients(&self.cluster.cx, &self.cluster.net)
    }

    /// The routes between the servers of the sites with these indexes. Clients stand for a site without servers.
    pub fn routes(&self, a: usize, b: usize) -> Vec<Route> {
        self.cluster.net.routes(&self.cluster.cx, a, b)
    }

    /// What the model has checked so far; nothing without a model.
    pub fn model_counts(&self) -> Counts {
        self.cluster.cx.model_counts()
    }

    /// A server that could win an election now: it reaches a quorum of servers whose logs are not ahead of its own.
    /// Servers that have lost data don't count.
    pub fn possible_leader(&self) -> Option<ServerId> {
        self.processes().possible_leader(&self.cluster.net)
    }

    /// The leader, if a quorum is in sync with it and can reach it.
    pub fn committing_leader(&self) -> Option<ServerId> {
        self.processes().committing_leader(&self.cluster.net)
    }

    /// The reason that a running server would log for having no leader.
    pub fn why_leaderless(&self, server: ServerId) -> Option<NoLeader> {
        self.processes().why_leaderless(&self.cluster.cx, server)
    }

    /// The timed faults that have not ended, in the order of injection.
    pub fn timed_faults(&self) -> &[ScheduledFault] {
        self.schedule.timed_faults()
    }

    /// The deployment that this world simulates.
    pub fn deployment(&self) -> Option<&Deployment> {
        self.cluster.cx.options.deployment()
    }

    /// The messages in flight, in order of sending.
    pub fn flights(&self) -> Vec<Flight> {
        self.flights_from(&[])
    }

    /// Like [`World::flights`]. The messages in `known`, an earlier result of the same run, are not decoded again.
    pub fn flights_from(&self, known: &[Flight]) -> Vec<Flight> {
        self.cluster.net.flights(&self.cluster.cx, &self.cluster.clients.actors, known)
    }

    /// The servers' ids in order.
    pub fn server_ids(&self) -> impl Iterator<Item = ServerId> + '_ {
        self.processes().ids()
    }

    /// The established leader of the highest epoch that serves.
    pub fn leader(&self) -> Option<ServerId> {
        self.processes().leader()
    }

    /// Whether all servers run, serve, and have the same state.
    pub fn is_agreed(&self) -> bool {
        self.processes().is_agreed()
    }

    /// The state of all servers in one line.
    pub fn summary(&self) -> String {
        self.processes().summary()
    }

    /// The current configuration: the leader's, or without a leader the newest that any server has.
    pub fn members(&self) -> Membership {
        self.processes().members(&self.cluster.cx.options)
    }

    /// The leader, if it runs and reaches a quorum.
    pub fn working_leader(&self) -> Option<ServerId> {
        self.processes().working_leader(&self.cluster.cx, &self.cluster.net)
    }

    /// Whether a client's session has ended, or it doesn't exist.
    pub fn client_is_over(&self, client: ClientId) -> bool {
        self.cluster.clients.is_over(client)
    }

    /// The number of a client's pending requests.
    pub fn open_requests(&self, client: ClientId) -> usize {
        self.cluster.clients.open_requests(client)
    }

    /// Whether a client's last request succeeded; `None` while it is pending, or if there was none.
    pub fn last_answer(&self, client: ClientId) -> Option<bool> {
        self.cluster.clients.last_answer(client)
    }

    /// Why writes fail, or `None` if they succeed.
    pub fn obstacle(&self) -> Option<Obstacle> {
        self.cluster.obstacle()
    }

    pub(super) fn abandoned_sessions(&self) -> (BTreeSet<SessionId>, Instant) {
        self.cluster.servers.abandoned_sessions(&self.cluster.cx, &self.cluster.clients)
    }

    pub(super) fn may_grow(&self) -> bool {
        self.cluster.servers.may_grow(&self.cluster.cx)
    }

    pub(crate) fn site_outcomes(&self, hopeless_before: Instant) -> Vec<SiteOutcome> {
        self.cluster.clients.site_outcomes(&self.cluster.cx, hopeless_before)
    }

    pub(super) fn hung_disk_time(&self) -> Duration {
        self.processes().hung_disk_time(&self.cluster.cx)
    }

    pub(crate) fn is_everyone_connected(&self) -> bool {
        self.cluster.is_everyone_connected()
    }

    pub(super) fn final_members(&self) -> Membership {
        self.processes().final_members(&self.cluster.cx.options)
    }

    pub(crate) fn transcript(&self, client: ClientId) -> impl Iterator<Item = &TranscriptEntry> {
        self.cluster.clients.transcript(client)
    }
}
