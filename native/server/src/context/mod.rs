//! The state that all parts of a running server share.
//!
//! The module `run` creates one `ServerContext` for each server. The *owner thread* is the only thread that uses the
//! core's server. Other threads reach it through its mailbox, `ServerContext::owner`.

pub mod leader_sync;
pub mod trace_mask;

use crate::audit::AuditLog;
use crate::clients::activity::ActivityCounter;
use crate::clients::client_conns::ClientConns;
use crate::clients::host_rates::HostRates;
use crate::clients::limits::Limits;
use crate::config_file::ZooCfg;
use crate::kerberos::Acceptor;
use crate::metrics::Metrics;
use crate::peers::election::LinkCheck;
use crate::peers::peer_security::PeerSecurity;
use crate::space::Space;
use crate::store::shared_tree::SharedTree;
use crate::store::snapshots::LastSnapshot;
use crate::store::thread::backlog::DiskBacklog;
use crate::store::thread::disk_check::DiskCheck;
use crate::store::thread::request::StoreRequest;
use crate::stream::IncidentLog;
use crate::stream::journal_file::JournalFile;
use crate::support::clock::{Clock, wall_millis};
use crate::support::mailbox::Mailbox;
use crate::tls::PortTls;
use leader_sync::LeaderSyncs;
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::fmt;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};
use tokio::sync::oneshot;
use tokio::time::timeout;
use trace_mask::TraceMask;
use zebu_live::checkup::Checkup;
use zebu_protocol::config::Membership;
use zebu_protocol::effect::{CloseReason, Serving};
use zebu_protocol::id::{ServerId, SessionId};
use zebu_protocol::server::Server;
use zebu_protocol::wire::notification::ServerState;

/// How long the owner thread may take to respond.
const OWNER_TIMEOUT: Duration = Duration::from_secs(2);

/// A function that reads the core's server.
pub type Inspect = dyn FnOnce(&Server<SharedTree>) + Send;

/// A request to the owner thread.
pub enum OwnerRequest {
    /// Call a function with the server. It must be quick, since the server waits meanwhile.
    Inspect(Box<Inspect>),
    /// Make a snapshot or restore a backup, for an operator.
    Store(StoreRequest),
    /// Stop the server.
    Shutdown,
    /// Stop the server at once, like a process that is killed.
    Kill,
}

impl fmt::Debug for OwnerRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            OwnerRequest::Inspect(_) => "Inspect",
            OwnerRequest::Store(_) => "Store",
            OwnerRequest::Shutdown => "Shutdown",
            OwnerRequest::Kill => "Kill",
        })
    }
}

/// The queue of the owner thread.
pub type OwnerMailbox = Mailbox<OwnerRequest>;

/// The state that connections, the owner thread and the commands for operators share.
pub struct ServerContext {
    /// The configuration.
    pub cfg: ZooCfg,
    /// The audit log, if there is one.
    pub audit: Option<Arc<AuditLog>>,
    /// The server's Kerberos key, if clients log in with Kerberos.
    pub kerberos: Option<Acceptor>,
    /// The certificates of the ports.
    pub tls: PortTls,
    /// The clocks.
    pub clock: Clock,
    /// The data tree.
    pub tree: SharedTree,
    /// The open client connections.
    pub conns: Arc<ClientConns>,
    /// The limits for clients.
    pub limits: Arc<Limits>,
    /// The owner thread's queue.
    pub owner: Arc<OwnerMailbox>,
    /// What the disk has not synced yet.
    pub disk: Arc<DiskBacklog>,
    /// Whether the disks and the memory have room.
    pub space: Arc<Space>,
    /// Checks the disks on request.
    pub disk_check: Arc<DiskCheck>,
    /// Checks the links to other servers on request. A standalone server has none.
    pub link_check: OnceLock<LinkCheck>,
    /// TLS and SASL between servers. A standalone server has none.
    pub peer_security: OnceLock<Arc<PeerSecurity>>,
    /// The servers from which the demo lets nothing arrive.
    pub cut_links: Mutex<BTreeSet<ServerId>>,
    /// The last checkup, and when it ended. A checkup tests this server's disks, files, links and leader on request.
    /// The lock is held while the next checkup runs.
    pub checkup: tokio::sync::Mutex<Option<(Instant, Checkup)>>,
    /// Whether and in which role the server serves clients.
    pub serving: Mutex<Option<Serving>>,
    /// Whether the server has served clients since its start. Until then, its tree may be that of an old snapshot, with
    /// old ACLs.
    pub has_served: AtomicBool,
    /// A server whose files were removed saves its tree from memory before it ends. This says whether that backup has
    /// made progress since the watchdog's last check, so that the watchdog doesn't end the process.
    pub has_rescued_more: AtomicBool,
    /// The syncs before snapshots for operators.
    pub leader_syncs: LeaderSyncs,
    /// Whether a shutdown was requested.
    pub is_stopping: AtomicBool,
    /// The metrics.
    pub metrics: Arc<Metrics>,
    /// Which events the log level `trace` includes.
    pub trace: TraceMask,
    /// The newest snapshot.
    pub last_snapshot: LastSnapshot,
    /// The members of the ensemble.
    pub members: Mutex<Membership>,
    /// Counts the requests of each client and for each path, while the AdminServer's command `activity` is in use.
    pub activity: ActivityCounter,
    /// The hosts' requests at earlier calls of the AdminServer's command `hosts`.
    pub host_rates: HostRates,
    /// The recent incidents. Only the owner thread adds some.
    pub incidents: Mutex<IncidentLog>,
    /// The file that stores the incidents. It also has the incidents of earlier runs of this server.
    pub journal_file: JournalFile,
    /// The sessions that were open when this server gave up a history without znodes, from the manifest. A
    /// client that resumes one of them is told that its session has expired.
    pub ended_sessions: BTreeSet<SessionId>,
}

impl ServerContext {
    /// Creates the context of a server that does not serve clients yet.
    pub fn new(cfg: ZooCfg, metrics: Arc<Metrics>, last_snapshot: LastSnapshot) -> ServerContext {
        let conns = Arc::new(ClientConns::new(cfg.limits.memory));
        let disk = Arc::new(DiskBacklog::new(cfg.core().sync_time()));
        let snapshot_dir = cfg.data_dir.join("version-2");
        let log_dir = cfg.data_log_dir.join("version-2");
        ServerContext {
            audit: None,
            kerberos: None,
            tls: PortTls::default(),
            clock: Clock::new(),
            tree: SharedTree::new(conns.clone(), metrics.clone()),
            conns,
            limits: Arc::new(Limits::new(cfg.limits.clone(), cfg.service.local_sessions)),
            owner: Arc::new(Mailbox::new()),
            disk_check: Arc::new(DiskCheck::new(snapshot_dir, log_dir, !cfg.standalone, disk.clone())),
            disk,
            space: Arc::default(),
            link_check: OnceLock::new(),
            peer_security: OnceLock::new(),
            cut_links: Mutex::default(),
            checkup: tokio::sync::Mutex::default(),
            serving: Mutex::new(None),
            has_served: AtomicBool::new(false),
            has_rescued_more: AtomicBool::new(false),
            leader_syncs: LeaderSyncs::default(),
            is_stopping: AtomicBool::new(false),
            metrics,
            trace: TraceMask::default(),
            last_snapshot,
            activity: ActivityCounter::default(),
            host_rates: HostRates::default(),
            incidents: Mutex::new(IncidentLog::new(cfg.id, wall_millis(), true, cfg.storage.fsync_warning)),
            journal_file: JournalFile::open(&cfg.data_dir, cfg.id),
            ended_sessions: BTreeSet::new(),
            members: Mutex::new(Membership { committed: cfg.ensemble.clone(), proposed: cfg.proposed.clone() }),
            cfg,
        }
    }

    /// The role in which clients are served; `None` if they are not.
    pub fn serving(&self) -> Option<Serving> {
        *self.serving.lock()
    }

    /// Stops serving, and closes all client connections.
    pub fn stop_serving(&self) {
        *self.serving.lock() = None;
        self.conns.close_all(&CloseReason::NotServing);
        self.conns.end_hold();
    }

    /// `standalone`, or the role.
    pub fn mode(&self, serving: &Serving) -> &'static str {
        if self.cfg.standalone { "standalone" } else { role(serving) }
    }

    /// Whether this server is the leader of an ensemble.
    pub fn leads(&self, serving: &Serving) -> bool {
        serving.role == ServerState::Leading && !self.cfg.standalone
    }

    /// Reads the core's server between two batches. `None` if the owner thread is too busy or has ended.
    pub async fn inspect<T: Send + 'static>(
        &self,
        inspect: impl FnOnce(&Server<SharedTree>) -> T + Send + 'static,
    ) -> Option<T> {
        let (reply, result) = oneshot::channel();
        self.owner.request(OwnerRequest::Inspect(Box::new(move |server| {
            // The caller may have stopped waiting.
            let _ = reply.send(inspect(server));
        })));
        timeout(OWNER_TIMEOUT, result).await.ok()?.ok()
    }
}

/// The role in Apache's words.
pub fn role(serving: &Serving) -> &'static str {
    match serving.role {
        ServerState::Looking => "read-only",
        ServerState::Following => "follower",
        ServerState::Leading => "leader",
        ServerState::Observing => "observer",
    }
}
