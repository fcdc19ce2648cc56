//! The options of a world, and the behaviour that follows from them. All parts read them as `cx.options`.

use crate::sim::PublishedBug;
use crate::sim::deployment::{Deployed, Deployment};
use crate::sim::disk::Media;
use crate::sim::spec::{SweepSpec, WorldSpec};
use crate::sim::view::Place;
use alloc::string::{String, ToString};
use alloc::sync::Arc;
use bytes::Bytes;
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::{ServerId, Zxid};
use zebu_protocol::tree::{SnapshotError, Tree};

/// The id of the first client that makes a deployment's load. Clients with lower ids belong to the user.
pub(super) const FIRST_LOAD_CLIENT: u32 = 1_000_000;

const BYTES_PER_MB: u64 = 1_000_000;

/// The servers that a client tries after it has lost its own.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum ClientReach {
    #[default]
    All,
    /// The servers that aren't cut off from the last one that the client tried. Suppose that a stopped server has links
    /// to both sides of a partition. The client can then get to the other side by trying that server.
    Linked,
    /// The servers on the same [island](crate::sim::islands) as the last one that the client tried.
    Island,
}

/// The `WorldSpec` of a world, and the settings that aren't part of it.
#[derive(Clone)]
pub(crate) struct Options {
    pub spec: WorldSpec,
    pub bug: Option<PublishedBug>,
    /// The snapshot of the real ensemble that the world started from, and its tree.
    pub origin: Option<Arc<(Bytes, Tree)>>,
    pub client_reach: ClientReach,
    /// Whether the run has commands of an operator (`Command::Operate`), who may for example delete files.
    pub has_operator: bool,
    pub(super) deployed: Option<Arc<Deployed>>,
}

impl Options {
    pub fn new(spec: WorldSpec) -> Options {
        Options { spec, bug: None, origin: None, client_reach: ClientReach::All, has_operator: false, deployed: None }
    }

    /// The options of the world's sweep, if it has one.
    fn sweep(&self) -> Option<&SweepSpec> {
        self.spec.sweep.as_deref()
    }

    /// Whether a server ends its wait for a better vote as soon as none can come (`Config::skip_finalize_wait`). A real
    /// server does. Sweeps also test the value that other drivers may choose.
    pub fn settles_early(&self) -> bool {
        self.spec.settles_early || !self.is_sweep()
    }

    /// Whether this world runs a seed of a sweep. Nobody watches it, and it tries all that may happen to a real server.
    pub fn is_sweep(&self) -> bool {
        self.sweep().is_some()
    }

    /// The deployment that this world simulates.
    pub fn deployment(&self) -> Option<&Deployment> {
        self.deployed.as_ref().map(|deployed| &deployed.description)
    }

    /// Whether the clients of the load ping while they wait, and give up their sessions at `LOST`.
    pub fn has_curator_clients(&self) -> bool {
        self.deployed.as_ref().is_some_and(|deployed| deployed.has_curator_clients)
    }

    /// The members at the beginning.
    pub fn first_ensemble(&self) -> Ensemble {
        self.deployed.as_ref().map_or_else(|| self.spec.ensemble(), |deployed| deployed.ensemble.clone())
    }

    /// The index of a server's site. A world without a deployment has one site.
    pub fn site_of(&self, server: ServerId) -> usize {
        self.deployment().and_then(|deployment| deployment.site_index(&deployment.server(server)?.site)).unwrap_or(0)
    }

    /// Whether it is a client of the load.
    pub fn is_load(&self, place: Place) -> bool {
        self.deployed.is_some() && matches!(place, Place::Client(id) if id.0 >= FIRST_LOAD_CLIENT)
    }

    /// Notes that an operator acts in this run. A gap in a log is then no violation, since the operator may have
    /// deleted a file.
    pub fn expect_operator(&mut self) {
        self.has_operator = true;
    }

    /// Whether client connections lag behind their server (see `servers/client_port/lag.rs`). They do in sweeps that
    /// have the reference model or busy servers.
    pub fn client_conns_lag(&self) -> bool {
        self.sweep().is_some_and(|sweep| sweep.model || self.spec.hazards.work.max_us > 0)
    }

    /// Whether a server writes its snapshots from the tree in its memory. Otherwise a new snapshot is computed from the
    /// last snapshot and the log on its disk, which takes no steps that a viewer would have to wait for.
    pub fn snapshots_from_memory(&self) -> bool {
        self.spec.history_from_disk || self.is_sweep()
    }

    /// The bytes that a snapshot has besides the simulated znodes.
    pub fn data_size(&self) -> u64 {
        self.deployment().map_or(0, |deployment| u64::from(deployment.data_mb) * BYTES_PER_MB)
    }

    /// Reads a snapshot. The tree of the origin is cloned instead, which is faster and shares its paths and data.
    fn read_snapshot(&self, zxid: Zxid, body: &Bytes) -> Result<Tree, SnapshotError> {
        match self.origin.as_deref() {
            Some((known, tree)) if tree.applied() == zxid && known.as_ptr() == body.as_ptr() => Ok(tree.clone()),
            _ => Tree::read_body(body.clone(), zxid),
        }
    }

    /// The tree in the newest snapshot.
    pub fn snapshot_tree(&self, media: &Media) -> Result<Tree, String> {
        match &media.snapshot {
            Some((zxid, body)) => self.read_snapshot(*zxid, body).map_err(|e| e.to_string()),
            None => Ok(Tree::new()),
        }
    }
}
