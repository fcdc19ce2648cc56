//! The life of one server: it recovers its data, opens its ports, runs and stops.
//!
//! `zebu serve` and the embedded servers both use it: `Prepared::new` recovers and opens the ports, and
//! `Prepared::run_until` serves. The core runs on the *owner thread*, which is started here.

mod error;
mod listeners;
mod own_secret;
mod rescue;
pub mod reset;
mod tasks;
mod watchdog;

pub use error::ServeError;

use crate::audit::{EphemeralWriter, ServerAudit};
use crate::config_file::{JudgedSetting, ZooCfg, warnings, with_known_hosts};
use crate::context::{OwnerRequest, ServerContext};
use crate::kerberos::Acceptor;
use crate::metrics::Metrics;
use crate::monitoring::{admin, prometheus_http, startup_summary};
use crate::net::descriptors::Descriptors;
use crate::net::http::Scheme;
use crate::owner::cut_links::CutLinks;
use crate::owner::{self, Outputs};
use crate::ports::client_port::port::ClientPort;
use crate::ports::observer_port;
use crate::space::{self, Monitor, Watched};
use crate::store::charset_digest::CharsetDigest;
use crate::store::dir::Dirs;
use crate::store::manifest::keeper::ManifestKeeper;
use crate::store::manifest::lineage_writer::LineageWriter;
use crate::store::members::MemberStore;
use crate::store::snapshots::LastSnapshot;
use crate::store::spare_room;
use crate::store::start::repair::PendingRepair;
use crate::store::start::{self, StartCfg, StartError, Started};
use crate::store::thread::Storage;
use crate::store::thread::settings::Settings;
use crate::stream::Readers;
use crate::support::entropy;
use crate::support::files::FileError;
use crate::support::memory_limit;
use crate::support::task;
use crate::tls::PortTls;
use listeners::{choose_client_ports, open_client_ports, open_peer_ports};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};
use std::{io, thread};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::oneshot;
use tokio::time::timeout;
use tracing::{info, warn};
use zebu_protocol::effect::{Effects, HaltReason};
use zebu_protocol::input::Input;
use zebu_protocol::lineage::Lineage;
use zebu_protocol::server::{Recovered, Server};
use zebu_protocol::zab::Peer;

/// How long a server that stops waits until its journal of incidents is stored.
const LAST_JOURNAL_TIMEOUT: Duration = Duration::from_millis(500);

/// How long the clients of a server that stops get to read their last responses, and how often it looks whether they
/// have.
const LAST_RESPONSES_TIMEOUT: Duration = Duration::from_millis(500);
const LAST_RESPONSES_POLL: Duration = Duration::from_millis(50);

/// How long a server that stops waits for the threads of each runtime.
const RUNTIME_SHUTDOWN_TIMEOUT: Duration = Duration::from_millis(200);

/// The threads for the connections between servers.
const PEER_THREADS: usize = 2;

/// How many tasks the owner thread runs between two looks at its sockets. The number is so large that one yield runs
/// every quorum connection.
const OWNER_EVENT_INTERVAL: u32 = 128;

/// A server that has read its data and opened its ports, but serves nobody yet.
pub struct Prepared {
    owner: OwnerStart,
    clients: Runtime,
    peers: Runtime,
    admin_scheme: Scheme,
    metrics_ports: Vec<prometheus_http::Port>,
    /// Locked until the server has stopped.
    dirs: Dirs,
    /// Only kept to be dropped. The first part then writes the audit lines of the last ephemeral znodes, and the second
    /// part the line for the stop.
    _audit: (Option<EphemeralWriter>, Option<ServerAudit>),
}

impl Prepared {
    /// Recovers the data and opens the ports. This blocks, so it must not be called from an asynchronous task.
    pub fn new(
        mut cfg: ZooCfg,
        findings: &[JudgedSetting],
        kerberos: Option<Acceptor>,
    ) -> Result<Prepared, ServeError> {
        memory_limit::lower_to(cfg.limits.server_memory);
        crate::support::allocator::adapt_to_memory(memory_limit::usable_memory());
        announce(&cfg, findings);
        let mut audit = open_audit(&cfg)?;
        let descriptors = Descriptors::reserve();

        let metrics = Arc::new(Metrics::new());
        let (dirs, Started { recovered, manifest, repair }) = read_data_in_thread(&cfg, &metrics)?;
        own_secret::take(&mut cfg).map_err(StartError::File)?;
        let members = open_members(&mut cfg, &manifest, &recovered).map_err(StartError::File)?;
        let ended_sessions = manifest.read(|manifest| manifest.ended_sessions.clone());
        let last_snapshot = LastSnapshot::found(&dirs.folders.snapshots, recovered.snapshot);

        let clients = runtime_of("zebu-clients", cfg.client_threads)?;
        // Peers have separate threads, so that busy clients never delay an election or a handshake.
        let peers = runtime_of("zebu-peers", PEER_THREADS)?;
        let runtime = Builder::new_current_thread().event_interval(OWNER_EVENT_INTERVAL).enable_all().build()?;

        let tls = PortTls::load(&cfg)?;
        let admin_scheme = Scheme::for_admin(&cfg, tls.admin.clone());
        let audit_log = audit.as_ref().map(|audit| audit.log.clone());
        let chosen = clients.block_on(choose_client_ports(&mut cfg, &tls))?;
        let ephemerals = match &audit_log {
            Some(log) => Some(EphemeralWriter::start(log.clone(), &recovered)?),
            None => None,
        };

        let mut context = ServerContext {
            audit: audit_log,
            kerberos,
            tls,
            ended_sessions,
            ..ServerContext::new(cfg, metrics, last_snapshot)
        };
        context.tree.audit = ephemerals.as_ref().map(|writer| writer.audit.clone());
        context.tree.charset_digest = CharsetDigest::of(&context.cfg);
        let context = Arc::new(context);

        let opening = open_peer_ports(&context, &recovered, manifest.clone(), runtime.handle());
        let (quorum, election) = peers.block_on(opening)?.unzip();
        if let Some(election) = &election {
            context.link_check.get_or_init(|| election.link_check());
        }
        let mut listeners = match chosen {
            Some(listeners) => listeners,
            None => clients.block_on(open_client_ports(&context.cfg, &context.tls))?,
        };
        peers.block_on(observer_port::start(&context))?;
        if let Some(audit) = &mut audit {
            audit.started();
        }

        let storage = start_storage(&context, manifest.clone(), repair, members)?;
        let port = Arc::new(ClientPort::new(context.clone(), descriptors));
        let on_members =
            Box::new(listeners.accept_clients(&context.cfg, port, context.tls.client.clone(), clients.handle()));
        let outputs = Outputs { context, storage, quorum, election, on_members, addresses: Default::default() };

        let owner = OwnerStart { runtime, outputs, recovered, manifest, cut_links: None };
        Ok(Prepared {
            owner,
            clients,
            peers,
            admin_scheme,
            metrics_ports: listeners.metrics,
            dirs,
            _audit: (ephemerals, audit),
        })
    }

    pub(crate) fn context(&self) -> Arc<ServerContext> {
        self.owner.outputs.context.clone()
    }

    /// Makes this a server of the demo: it waits briefly for the lab, and standard input says which links are cut.
    pub fn join_demo(&mut self) -> io::Result<()> {
        let context = self.context();
        self.owner.cut_links = Some(CutLinks::from_stdin(move |cut| {
            *context.cut_links.lock() = cut;
            context.owner.push(Input::Tick);
        })?);
        Ok(())
    }

    /// Ends the whole process if the server hangs, or if its shutdown does.
    pub fn exit_if_hung(&self) -> io::Result<()> {
        watchdog::start(self.context())
    }

    /// Serves until the sender of `stop` is used or dropped, or the server fails.
    pub fn run_until(self, stop: oneshot::Receiver<()>) -> Result<(), ServeError> {
        let context = self.context();
        self.start_tasks();
        let _monitor = self.watch_space()?;

        let (readers, subscriptions) = Readers::new();
        for port in self.metrics_ports {
            info!("serving metrics on {}", port.url()?);
            self.clients.spawn(task::boxed(prometheus_http::serve(port, context.clone())));
        }
        if let Some(admin) = context.cfg.admin.clone() {
            self.clients.spawn(task::boxed(admin::run(admin, self.admin_scheme, context.clone(), subscriptions)));
        }

        let (ended, end) = oneshot::channel();
        let owner = thread::Builder::new().name("zebu-owner".into()).spawn(move || {
            // If there is no receiver, the process is already ending.
            let _ = ended.send(self.owner.run(readers));
        })?;
        let result = self.clients.block_on(wait_for_end(&context, stop, end));

        // If this server has led, the next election waits for it until its election port is closed.
        self.peers.shutdown_timeout(RUNTIME_SHUTDOWN_TIMEOUT);
        if context.is_stopping.load(Relaxed) {
            await_last_responses(&context);
        }

        let journal =
            self.clients.block_on(async { timeout(LAST_JOURNAL_TIMEOUT, tasks::store_journal(context.clone())).await });
        if let Ok(Err(error)) = journal {
            warn!("{error}; the last incidents are lost");
        }

        self.clients.shutdown_timeout(RUNTIME_SHUTDOWN_TIMEOUT);
        // A panic of the thread has already been logged.
        let _ = owner.join();
        result
    }

    fn start_tasks(&self) {
        let context = self.context();
        self.peers.spawn(task::boxed(crate::metrics::window::keep_time()));
        self.peers.spawn(task::boxed(tasks::store_hosts(context.clone())));
        self.peers.spawn(task::boxed(tasks::watch_disk_and_memory(context.clone())));
        // On a thread of the peers, so that busy clients can't delay it and let sessions expire.
        self.peers.spawn(task::boxed(tasks::report_touched(context.clone())));
        self.clients.spawn(task::boxed(tasks::store_journal_regularly(context.clone())));
    }

    fn watch_space(&self) -> io::Result<Monitor> {
        let context = self.context();
        let serving = context.clone();
        let owner = context.owner.clone();
        let watched = Watched {
            id: context.cfg.id,
            space: context.space.clone(),
            tree: context.tree.clone(),
            backlog: context.disk.clone(),
            conns: context.conns.clone(),
            is_serving: Box::new(move || serving.serving().is_some()),
            wake_owner: Box::new(move || owner.push(Input::Tick)),
        };
        Monitor::start(&self.dirs, &context.cfg.storage, watched)
    }
}

/// What the owner thread begins with.
struct OwnerStart {
    runtime: Runtime,
    outputs: Outputs,
    recovered: Recovered,
    manifest: Arc<ManifestKeeper>,
    cut_links: Option<CutLinks>,
}

impl OwnerStart {
    fn run(self, readers: Readers) -> Result<(), ServeError> {
        let OwnerStart { runtime, outputs, recovered, manifest, cut_links } = self;
        let lineage = manifest.read(|manifest| manifest.lineage.clone());
        let context = &outputs.context;
        let config = context.cfg.core();
        let tree = context.tree.clone();
        let now = context.clock.now();

        let mut fx = Effects::new();
        let server =
            Server::start_with_lineage(config, entropy::seed(), recovered, Some(lineage.clone()), tree, now, &mut fx);
        store_disk_id(server.peer(), &lineage, &manifest);
        if context.cfg.reconfig.is_enabled() {
            warn_of_overruled_members(server.peer(), &context.cfg);
            // The addresses in the configuration files may be out of date.
            outputs.members_changed(server.peer().members());
        }

        let lineage_writer = LineageWriter::new(manifest.clone());
        let ending = owner::run(runtime, server, fx, &outputs, readers, lineage_writer, cut_links);

        outputs.storage.stop();
        let saved = rescue::save_memory(context, &manifest, ending.is_tree_complete);
        match ending.halted {
            Some(reason) => Err(ServeError::Halted(reason)),
            None => saved,
        }
    }
}

/// Stores the lineage at once if the core has given the disk a new id. Suppose that the server crashed before the id
/// was stored. It would choose another id, and the servers that have heard the first one would think that the disk was
/// wiped.
fn store_disk_id(peer: &Peer, stored: &Lineage, manifest: &ManifestKeeper) {
    let present = peer.lineage();
    if present.is_of_same_disk(stored) {
        return;
    }

    if let Err(error) = manifest.commit(|manifest| manifest.lineage = present) {
        warn!("{error} ({}); trying again", error.advice());
    }
}

fn warn_of_overruled_members(peer: &Peer, cfg: &ZooCfg) {
    let Some(in_data) = peer.overruled_members() else { return };

    // Either list may have 0.0.0.0 for the server that wrote it.
    let listed = with_known_hosts(&cfg.ensemble, in_data);
    let in_data = with_known_hosts(in_data, &cfg.ensemble);
    if !in_data.is_like(&listed) {
        warn!(
            "{}: the data has other members than the configuration; using those of the configuration. If that is a \
             mistake, and the other servers take them over, stop all servers and list these: {}",
            cfg.file.display(),
            in_data.lines().trim_end().replace('\n', ", ")
        );
    }
}

fn open_audit(cfg: &ZooCfg) -> Result<Option<ServerAudit>, ServeError> {
    let Some(target) = &cfg.audit else { return Ok(None) };
    let data_dirs = [&cfg.data_dir, &cfg.data_log_dir].map(|dir| dir.join("version-2"));
    ServerAudit::open(target, data_dirs.into()).map(Some).map_err(ServeError::Audit)
}

fn announce(cfg: &ZooCfg, findings: &[JudgedSetting]) {
    let mode = if cfg.standalone { "standalone".into() } else { format!("one of {} servers", cfg.servers.len()) };
    let version = crate::support::version::with_commit();
    let file = cfg.file.display();
    info!("starting zebu {version}: server {}, {mode}, configuration file {file}", cfg.id);

    startup_summary::log(cfg, findings);
    for remark in cfg.remarks.iter().chain(&warnings(&cfg.file, findings)) {
        warn!("{file}: {remark}");
    }
}

/// Recovers the data on a thread that ends afterwards. The allocator keeps a thread's pages for that thread until it
/// ends. If the calling thread replayed the log, the owner thread could never use the gaps that the replay leaves in
/// those pages.
fn read_data_in_thread(cfg: &ZooCfg, metrics: &Metrics) -> Result<(Dirs, Started), ServeError> {
    thread::scope(|scope| {
        let reading =
            thread::Builder::new().name("zebu-start".into()).spawn_scoped(scope, || read_data(cfg, metrics))?;
        reading.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

/// Locks the data directories and recovers their content.
fn read_data(cfg: &ZooCfg, metrics: &Metrics) -> Result<(Dirs, Started), ServeError> {
    start::require_folders(cfg)?;
    let dirs = Dirs::open(&cfg.data_dir, &cfg.data_log_dir)?;
    // An earlier run may have saved a backup from memory, because its files were removed. Files are also removed on
    // purpose, for example by a test. So such a backup only causes a warning, and never stops a start.
    for warning in rescue::places(cfg).warnings() {
        warn!("{warning}");
    }

    // The start writes to the disk too. Otherwise a server with a full disk would never get as far as its first purge.
    let make_room = || {
        if let Err(error) = space::purge_if_short(&dirs, &cfg.storage) {
            warn!("autopurge failed: {error}; trying again after the start");
        }
    };
    let started = start::start(&dirs.folders, &StartCfg::of(cfg), metrics, &make_room)?;
    spare_room::hold(&dirs.folders);
    Ok((dirs, started))
}

/// Opens the store of the members, and brings the members in `cfg` up to date if its files have missed a
/// reconfiguration. `None` if reconfiguration is not enabled.
fn open_members(
    cfg: &mut ZooCfg,
    manifest: &ManifestKeeper,
    recovered: &Recovered,
) -> Result<Option<MemberStore>, FileError> {
    if !cfg.reconfig.is_enabled() {
        return Ok(None);
    }

    let store = MemberStore::new(cfg);
    let stored = manifest.read(|manifest| manifest.members.clone());
    let missed = if stored.is_none() && !manifest.read(|manifest| manifest.lineage.has_disk_id()) {
        store.possibly_missed(cfg, recovered)
    } else {
        store.still_missed(stored.clone())
    };
    if missed != stored {
        manifest.commit(|manifest| manifest.members.clone_from(&missed))?;
    }

    if let Some(missed) = missed {
        cfg.ensemble = missed.members.committed;
        cfg.proposed = missed.members.proposed;
    }
    Ok(Some(store))
}

fn start_storage(
    context: &ServerContext,
    manifest: Arc<ManifestKeeper>,
    repair: Option<PendingRepair>,
    membership: Option<MemberStore>,
) -> io::Result<Storage> {
    let cfg = &context.cfg;
    let dirs = manifest.folders().clone();
    let settings = Settings {
        manifest,
        repair,
        compression: cfg.storage.compression,
        write_digests: cfg.storage.recovery.check_digests,
        pre_alloc: cfg.storage.pre_alloc,
        log_limit: space::log_file_limit(&dirs.logs, cfg.storage.log_limit),
        log_reserve: space::log_reserve(&dirs.snapshots),
        force_sync: cfg.storage.force_sync,
        fsync_warning: cfg.storage.fsync_warning,
        metrics: context.metrics.clone(),
        backlog: context.disk.clone(),
        check: context.disk_check.clone(),
        membership,
    };

    let owner = context.owner.clone();
    Storage::start(settings, Arc::new(move |input| owner.push(input)))
}

/// Waits until the owner thread ends, and returns its error. Asks it to end when `stop` completes.
async fn wait_for_end(
    context: &ServerContext,
    stop: oneshot::Receiver<()>,
    mut end: oneshot::Receiver<Result<(), ServeError>>,
) -> Result<(), ServeError> {
    let ended = tokio::select! {
        ended = &mut end => ended,
        _ = stop => {
            context.is_stopping.store(true, Relaxed);
            context.owner.request(OwnerRequest::Shutdown);
            end.await
        }
    };
    let panicked = || HaltReason::Invariant("internal error: thread zebu-owner panicked, see above".into());
    ended.unwrap_or_else(|_| Err(ServeError::Halted(panicked())))
}

/// Waits until the clients have closed their connections, so that the end of the process discards no response.
fn await_last_responses(context: &ServerContext) {
    let began = Instant::now();
    // Connections without a session, such as those of commands, only get this first pause.
    thread::sleep(LAST_RESPONSES_POLL);
    while context.conns.has_sessions() && began.elapsed() < LAST_RESPONSES_TIMEOUT {
        thread::sleep(LAST_RESPONSES_POLL);
    }
}

/// A runtime with `workers` threads of this name.
fn runtime_of(name: &str, workers: usize) -> io::Result<Runtime> {
    Builder::new_multi_thread().worker_threads(workers).thread_name(name).enable_all().build()
}
