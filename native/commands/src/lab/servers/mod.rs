//! The running servers that the lab watches.
//!
//! ```text
//! each given address ─► source ───────┐ steps
//!   └─► roster_updates                ├─► collector
//!         └─► each member ─► sampler ─┘ samples
//!               ├─ discovery: finds its other port
//!               └─ journals: its incidents
//! ```

mod access;
mod discovery;
mod given;
mod journals;
mod remote;
mod role_log;
mod roster_updates;
mod sampler;
mod source;

pub use access::{ANSWER_TIMEOUT, LabAccess};
pub use given::{Given, GivenAddress};
pub use remote::Remote;

use super::collector::Collector;
use crate::client::roster::Roster;
use crate::output::say_error;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tokio::time::Instant;
use zebu_client::client::HostPort;
use zebu_live::incidents::Chronicle;
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::{ServerId, SessionId, Zxid};
use zebu_server::support::task;
use zebu_stream::Timeouts;

/// The most servers that are watched. A configuration could name any number.
const MAX_SERVERS: usize = 32;

/// All servers. Clones refer to the same ones.
#[derive(Clone)]
pub struct Servers {
    pub access: Arc<LabAccess>,
    collector: Collector,
    /// All samplers count their rounds from here, so they ask at the same time.
    began: Instant,
    state: Arc<Mutex<State>>,
    updates: Arc<roster_updates::RosterUpdates>,
}

#[derive(Default)]
struct State {
    /// The latest one.
    roster: Arc<Roster>,
    members: Option<Ensemble>,
    /// As far as a server without a stream has told them.
    timeouts: Option<Timeouts>,
    remotes: BTreeMap<ServerId, Arc<Remote>>,
    given: Given,
    /// The ports that some server has. The others often have the same.
    admin_ports: BTreeSet<u16>,
    client_ports: BTreeSet<u16>,
    /// The leader's zxid in the last rounds of samples.
    leader_zxids: BTreeMap<u64, Zxid>,
}

impl Servers {
    /// Starts to watch these servers, and the other members of their ensemble.
    pub fn watch(mut given: Given, access: LabAccess, collector: Collector) -> Servers {
        given.addresses.sort_by(|one, other| one.address.cmp(&other.address));
        given.addresses.dedup_by(|one, other| one.address == other.address);
        let addresses: Vec<HostPort> = given.addresses.iter().map(|one| one.address.clone()).collect();

        let state = Arc::new(Mutex::new(State { given, ..State::default() }));
        let servers =
            Servers { access: Arc::new(access), collector, began: Instant::now(), state, updates: Arc::default() };

        for address in addresses {
            task::spawn(source::Source { servers: servers.clone(), address, guess: None }.follow());
        }
        task::spawn(roster_updates::run(servers.clone()));
        servers
    }

    /// The latest roster.
    pub fn roster(&self) -> Arc<Roster> {
        self.state.lock().roster.clone()
    }

    /// Where their steps go.
    pub fn collector(&self) -> &Collector {
        &self.collector
    }

    /// The members, and other servers that answer, in order of id.
    pub fn remotes(&self) -> Vec<Arc<Remote>> {
        let all: Vec<_> = self.state.lock().remotes.values().cloned().collect();
        all.into_iter().filter(|remote| self.is_member(remote.id) || remote.is_readable()).collect()
    }

    /// The incidents that all servers have told, also those that are gone.
    pub fn chronicle(&self) -> Chronicle {
        let remotes: Vec<_> = self.state.lock().remotes.values().cloned().collect();
        let journals: Vec<_> = remotes.iter().flat_map(|remote| remote.journals.lock().all()).collect();

        let mut chronicle = Chronicle::of(journals.iter(), self.members().as_ref());
        for remote in &remotes {
            remote.roles.lock().tell(&mut chronicle);
        }
        chronicle.witnesses.retain(|witness| witness.from_ms < witness.to_ms);
        chronicle
    }

    /// The members, once a server has told them.
    pub fn members(&self) -> Option<Ensemble> {
        self.state.lock().members.clone()
    }

    /// The sessions with which the lab itself reads znodes.
    pub fn own_sessions(&self) -> Vec<SessionId> {
        self.remotes().iter().filter_map(|remote| remote.own_session()).collect()
    }

    fn is_given(&self, address: &HostPort) -> bool {
        self.state.lock().given.addresses.iter().any(|given| given.address == *address)
    }

    /// Sets or clears the problem of an address, on the page and in the terminal.
    fn warn(&self, address: &HostPort, problem: Option<String>) {
        if self.collector.set_warning(&address.to_string(), problem.as_deref()) {
            say_error!("{address}: {}", problem.as_deref().unwrap_or("now shown in the lab"));
        }
    }

    fn is_member(&self, id: ServerId) -> bool {
        self.state.lock().members.as_ref().is_none_or(|members| members.member(id).is_some())
    }

    /// The server with this id. From now on it is sampled. `None` if there are too many.
    fn remote(&self, id: ServerId) -> Option<Arc<Remote>> {
        let mut state = self.state.lock();
        if !state.remotes.contains_key(&id) && state.remotes.len() < MAX_SERVERS {
            let remote = Arc::new(Remote::new(id, self.access.clone()));
            state.remotes.insert(id, remote.clone());
            task::spawn(sampler::run(self.clone(), remote.clone()));
            // The demo gives all ports of its servers.
            if !self.access.is_in_demo {
                task::spawn(discovery::run(self.clone(), remote));
            }
        }
        state.remotes.get(&id).cloned()
    }

    /// Takes the members that a server has told. A server that is behind may have an old list. Only `conf` and
    /// `/zookeeper/config` tell its version.
    fn learn(&self, members: Ensemble) {
        let ids: Vec<ServerId> = members.members().map(|(id, _)| id).collect();
        let mut state = self.state.lock();
        if state.members.as_ref().is_some_and(|known| (1..known.version()).contains(&members.version())) {
            return;
        }
        state.members = Some(members);
        drop(state);

        ids.into_iter().for_each(|id| drop(self.remote(id)));
    }
}
