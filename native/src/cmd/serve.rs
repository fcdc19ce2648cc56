//! `zebu serve`: one server process.

use crate::admin;
use crate::audit::{EphemeralAudit, ServerAudit};
use crate::client_port::listener::ClientListener;
use crate::client_port::port::{ClientPort, ListenerMode};
use crate::config_file::{ConfigError, JavaArgs, MembershipFiles, ServerLine, ZooCfg, warnings};
use crate::context::{OwnerRequest, ServerContext};
use crate::cut_links::CutLinks;
use crate::entropy;
use crate::files::FileError;
use crate::kerberos::{Acceptor, KerberosError};
use crate::memory_limit::return_free_memory;
use crate::metrics::Metrics;
use crate::net::descriptors::Descriptors;
use crate::net::election::Election;
use crate::net::http::Scheme;
use crate::net::listen::{ListenError, listen_soon};
use crate::net::peer_security::PeerSecurity;
use crate::net::quorum::Quorum;
use crate::observer_port;
use crate::output::say_error;
use crate::prometheus_http;
use crate::replica::{self, Outputs};
use crate::startup_summary;
use crate::store::damaged_recovery::recover_in_ensemble;
use crate::store::dir::{DirError, Dirs};
use crate::store::lineage::{self, LineageWriter};
use crate::store::purge::purge;
use crate::store::recovery::{RecoveryError, ServerMode, recover, trust_empty};
use crate::store::snapshots::LastSnapshot;
use crate::store::thread::{Settings, Storage};
use crate::stream::Readers;
use crate::tls::{Tls, TlsError};
use std::collections::BTreeMap;
use std::io::IsTerminal as _;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::oneshot;
use tracing::{error, info, warn};
use tracing_subscriber::EnvFilter;
use zebu_core::effect::{Effects, HaltReason};
use zebu_core::id::ServerId;
use zebu_core::input::Input;
use zebu_core::server::Server;

/// Arguments of `zebu serve`.
#[derive(clap::Args, Debug)]
pub struct Args {
    /// The configuration file, in the format of Apache's zoo.cfg, or the directory that contains zoo.cfg.
    pub config: PathBuf,
    /// Used by `zebu demo`: wait briefly for the lab to connect, and allow it to cut links between servers.
    #[arg(long, hide = true)]
    pub in_demo: bool,
    #[command(flatten)]
    java: JavaArgs,
}

/// Why a server could not start or had to stop.
#[derive(Debug, thiserror::Error)]
enum ServeError {
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error("audit.file: {0}")]
    Audit(FileError),
    #[error(transparent)]
    Dir(#[from] DirError),
    #[error(transparent)]
    Recovery(#[from] RecoveryError),
    #[error(transparent)]
    Listen(#[from] ListenError),
    #[error(transparent)]
    Tls(#[from] TlsError),
    #[error(transparent)]
    Kerberos(#[from] KerberosError),
    #[error("can't create a thread or socket: {0}")]
    System(#[from] std::io::Error),
    #[error("{0}{advice}", advice = if matches!(.0, HaltReason::Diverged(_)) { DIVERGED_ADVICE } else { "" })]
    Halted(HaltReason),
}

const DIVERGED_ADVICE: &str = ". Either of them may be wrong, so don't delete any data. Run `zebu data verify` on every \
     server. If several servers stop with this message, stop the leader and start them again";

impl ServeError {
    /// The exit code: that of Apache's server if it has one for the case.
    fn exit_code(&self) -> u8 {
        match self {
            ServeError::Config(_) | ServeError::Audit(_) | ServeError::Tls(_) | ServeError::Kerberos(_) => 2,
            ServeError::Dir(_) | ServeError::Recovery(_) | ServeError::Halted(HaltReason::Storage(_)) => 3,
            ServeError::Listen(_) => 14,
            ServeError::System(_) | ServeError::Halted(_) => 1,
        }
    }
}

/// Runs the server until it is stopped. `log` is the log filter of the command line.
pub fn run(args: Args, log: Option<&str>) -> ExitCode {
    if let Err(what) = start_log(log) {
        say_error!("zebu: {what}");
        return ExitCode::from(2);
    }
    match serve(&args) {
        Ok(()) => {
            info!("stopped");
            ExitCode::SUCCESS
        }
        Err(e) => {
            error!("{e}");
            ExitCode::from(e.exit_code())
        }
    }
}

/// Starts logging to standard error. `filter` is the log filter of the command line.
///
/// # Errors
/// The filter is invalid.
pub fn start_log(filter: Option<&str>) -> Result<(), String> {
    let from_env = std::env::var("RUST_LOG").ok().filter(|v| !v.is_empty());
    let wanted = filter.map(String::from).or(from_env).unwrap_or_else(|| "info".into());
    let filter = EnvFilter::try_new(&wanted).map_err(|e| {
        format!("invalid log filter {wanted:?} ({e}); examples: info, debug, zebu=debug (set with --log or RUST_LOG)")
    })?;
    tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(std::io::stderr)
        .with_ansi(std::io::stderr().is_terminal())
        .with_target(false)
        // Otherwise a server whose log nobody reads any more would panic while it reports that.
        .log_internal_errors(false)
        .init();
    Ok(())
}

fn serve(args: &Args) -> Result<(), ServeError> {
    let review = ZooCfg::review(&args.config, &args.java)?;
    let cfg = review.result?;
    let kerberos = cfg.kerberos.as_ref().map(Acceptor::load_or_restart).transpose()?;
    let mode = if cfg.standalone { "standalone".into() } else { format!("one of {} servers", cfg.servers.len()) };
    let (version, file) = (env!("CARGO_PKG_VERSION"), cfg.file.display());
    info!("starting zebu {version}: server {}, {mode}, configuration file {file}", cfg.id);
    startup_summary::log(&cfg, &review.findings);
    for remark in cfg.remarks.iter().chain(&warnings(&cfg.file, &review.findings)) {
        warn!("{file}: {remark}");
    }
    let mut audit = cfg.audit.as_ref().map(ServerAudit::open).transpose().map_err(ServeError::Audit)?;
    let audit_log = audit.as_ref().map(|audit| audit.log.clone());
    if !cfg.create_dirs {
        Dirs::require(&cfg.data_dir, &cfg.data_log_dir)?;
    }
    let descriptors = Descriptors::reserve();
    let dirs = Dirs::open(&cfg.data_dir, &cfg.data_log_dir, cfg.id)?;
    let metrics = Arc::new(Metrics::new());
    if cfg.trust_empty {
        trust_empty(&dirs)?;
    }
    let recovered = if cfg.standalone {
        recover(&dirs, &metrics, ServerMode::Standalone, cfg.check_digests)?
    } else {
        let initialize = [cfg.data_log_dir.join("initialize"), cfg.data_dir.join("initialize")];
        recover_in_ensemble(&dirs, &metrics, &initialize, cfg.autocreate, cfg.check_digests)?
    };
    let lineage = Some(lineage::read(&dirs.snapshots).map_err(RecoveryError::File)?);
    let last_snapshot = LastSnapshot::found(&dirs.snapshots, recovered.snapshot);
    let runtime = runtime_of("zebu-clients", cfg.client_threads)?;
    // Peers have separate threads, so that busy clients never delay an election or a handshake.
    let peer_runtime = runtime_of("zebu-peers", 2)?;
    // The interval is long enough that one yield runs every quorum connection.
    let owner_runtime = Builder::new_current_thread().event_interval(128).enable_all().build()?;

    let tls = cfg.secure.as_ref().map(|secure| Tls::new(&secure.tls)).transpose()?;
    let admin_scheme = Scheme::for_admin(&cfg)?;
    let context =
        Arc::new(ServerContext { audit: audit_log, kerberos, ..ServerContext::new(cfg, metrics, last_snapshot) });
    let cfg = &context.cfg;
    let (quorum, election) = peer_runtime.block_on(open_peer_ports(&context, owner_runtime.handle()))?.unzip();
    let listeners = runtime.block_on(open_client_ports(cfg))?;
    peer_runtime.block_on(observer_port::start(&context))?;
    audit.iter_mut().for_each(ServerAudit::started);

    let settings = Settings {
        snapshot_dir: dirs.snapshots.clone(),
        log_dir: dirs.logs.clone(),
        compression: cfg.compression,
        pre_alloc: cfg.pre_alloc,
        log_limit: cfg.log_limit,
        force_sync: cfg.force_sync,
        fsync_warning: cfg.fsync_warning,
        metrics: context.metrics.clone(),
        backlog: context.disk.clone(),
        membership: cfg.reconfig.is_enabled().then(|| MembershipFiles::new(&cfg.file, cfg.id)),
    };
    let owner = context.owner.clone();
    let storage = Storage::start(settings, Arc::new(move |input| owner.push(input)))?;
    let port = Arc::new(ClientPort::new(context.clone(), descriptors));
    let mode = match tls.clone().filter(|_| cfg.secure.as_ref().is_some_and(|secure| secure.unified)) {
        Some(tls) => ListenerMode::PlainOrTls(tls),
        None => ListenerMode::Plain,
    };
    let handle = runtime.handle().clone();
    let listener = ClientListener::start(port.clone(), mode, handle.clone(), listeners.client, cfg);
    let secure = tls.map(|tls| ClientListener::start(port, ListenerMode::Tls(tls), handle, listeners.secure, cfg));
    let me = cfg.id;
    let on_members = Box::new(move |servers: &BTreeMap<ServerId, ServerLine>| {
        if let Some(own) = servers.get(&me) {
            listener.moved(own);
            match &secure {
                Some(secure) => secure.moved(own),
                None if own.secure.is_some() => {
                    error!(
                        "server.{me} now has a TLS port; to open it, add the ssl.* settings to zoo.cfg and \
                         restart this server"
                    );
                }
                None => {}
            }
        }
    });

    // Before any client is served, so that a signal always leads to a clean exit.
    let signals = {
        let _entered = runtime.enter();
        [signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?]
    };
    let (readers, subscriptions) = Readers::new();
    let mailbox = context.owner.clone();
    let cut_links = args.in_demo.then(|| CutLinks::from_stdin(move || mailbox.push(Input::Tick))).transpose()?;
    let (lineage_writer, writing) = LineageWriter::new(dirs.snapshots.clone());
    let lineage_written = runtime.spawn(writing);
    let (ended, end) = oneshot::channel();
    let (core, shared) = (cfg.core(), context.clone());
    let owner = std::thread::Builder::new().name("zebu-owner".into()).spawn(move || {
        let audit = shared.audit.clone().map(EphemeralAudit::new);
        let outputs = Outputs { context: shared, audit, storage, quorum, election, on_members };
        let (tree, now) = (outputs.context.tree.clone(), outputs.context.clock.now());
        let mut fx = Effects::new();
        let server = Server::start_with_lineage(core, entropy::seed(), recovered, lineage, tree, now, &mut fx);
        let halted = replica::run(owner_runtime, server, fx, &outputs, readers, lineage_writer, cut_links);
        outputs.storage.stop();
        // If there is no receiver, the process is already ending.
        let _ = ended.send(halted);
    })?;

    for port in listeners.metrics {
        info!("serving metrics on {}", port.url()?);
        runtime.spawn(prometheus_http::serve(port, context.clone()));
    }
    if let Some(admin) = cfg.admin.clone() {
        runtime.spawn(admin::run(admin, admin_scheme, context.clone(), subscriptions));
    }
    peer_runtime.spawn(context.disk.clone().watch());
    peer_runtime.spawn(relieve_memory(context.clone()));
    // On a thread of the peers, so that busy clients can't delay it and let sessions expire.
    peer_runtime.spawn(report_touched(context.clone()));
    if let Some(interval) = cfg.purge_interval {
        runtime.spawn(purge_regularly(dirs.snapshots.clone(), dirs.logs.clone(), cfg.snap_retain, interval));
    }

    let halted = runtime.block_on(run_until_stopped(&context, signals, end));
    // A panic there has already been logged.
    let _ = runtime.block_on(lineage_written);
    runtime.shutdown_timeout(Duration::from_millis(200));
    peer_runtime.shutdown_timeout(Duration::from_millis(200));
    // If the owner thread panicked, its channel was dropped.
    let _ = owner.join();
    drop(dirs);
    match halted {
        Ok(halted) => halted.map_or(Ok(()), |reason| Err(ServeError::Halted(reason))),
        Err(_) => Err(ServeError::Halted(HaltReason::Invariant(
            "internal error: thread zebu-owner panicked, see above".into(),
        ))),
    }
}

/// Opens the quorum port and the election port; `None` on a standalone server.
async fn open_peer_ports(
    context: &ServerContext,
    owner_runtime: &Handle,
) -> Result<Option<(Quorum<OwnerRequest>, Election)>, ServeError> {
    let cfg = &context.cfg;
    let Some(own) = cfg.own_line().filter(|_| !cfg.standalone) else { return Ok(None) };
    let security = Arc::new(PeerSecurity::new(cfg)?);
    let quorum =
        Quorum::start(cfg, own, security.clone(), context.owner.clone(), context.disk.clone(), owner_runtime.clone())
            .await?;
    let owner = context.owner.clone();
    let deliver = Arc::new(move |input| match input {
        Input::Notification { from, notification } => owner.push_notification(from, notification),
        input => owner.push(input),
    });
    Ok(Some((quorum, Election::start(cfg, own, security, deliver).await?)))
}

/// The listeners for clients and for metrics.
struct Listeners {
    client: Option<TcpListener>,
    secure: Option<TcpListener>,
    metrics: Vec<prometheus_http::Port>,
}

async fn open_client_ports(cfg: &ZooCfg) -> Result<Listeners, ServeError> {
    let client = match cfg.client_port {
        Some(port) => {
            let (host, key) = (cfg.client_host.as_deref(), "clientPort or clientPortAddress");
            let listener = listen_soon(host, port, cfg.client_backlog, "client port", key).await?;
            info!("listening for clients on {}", listener.local_addr()?);
            Some(listener)
        }
        None => None,
    };
    let secure = match cfg.secure.as_ref().and_then(|secure| Some((secure, secure.port?))) {
        Some((secure, port)) => {
            let (host, key) = (secure.host.as_deref(), "secureClientPort or secureClientPortAddress");
            let listener = listen_soon(host, port, cfg.client_backlog, "secure client port", key).await?;
            info!("listening for clients with TLS on {}", listener.local_addr()?);
            Some(listener)
        }
        None => None,
    };
    let metrics = prometheus_http::listen(cfg, prometheus_http::ports(cfg)?).await?;
    Ok(Listeners { client, secure, metrics })
}

/// How the owner thread ended: with an error of the core, without one, or by a panic.
type Ended = Result<Option<HaltReason>, oneshot::error::RecvError>;

/// Waits until the owner thread ends. Stops it if the process gets a signal.
async fn run_until_stopped(
    context: &ServerContext,
    [mut terminate, mut interrupt]: [Signal; 2],
    mut end: oneshot::Receiver<Option<HaltReason>>,
) -> Ended {
    let name = tokio::select! {
        ended = &mut end => return ended,
        _ = terminate.recv() => "SIGTERM",
        _ = interrupt.recv() => "SIGINT",
    };
    info!("received {name}, shutting down");
    context.owner.request(OwnerRequest::Shutdown);
    let ended = end.await;
    // Connections get a moment to send their last responses.
    tokio::time::sleep(Duration::from_millis(50)).await;
    ended
}

/// A runtime with `workers` threads of this name.
fn runtime_of(name: &str, workers: usize) -> std::io::Result<Runtime> {
    Builder::new_multi_thread().worker_threads(workers).thread_name(name).enable_all().build()
}

/// Tells the owner thread twice per tick which sessions were active.
async fn report_touched(context: Arc<ServerContext>) {
    let every = Duration::from_millis(context.cfg.tick_ms.unsigned_abs() / 2);
    let mut interval = tokio::time::interval(every.max(Duration::from_millis(1)));
    loop {
        interval.tick().await;
        let sessions = context.conns.take_touched();
        if !sessions.is_empty() {
            context.owner.push(Input::Touched { sessions });
        }
    }
}

/// Closes connections of clients that take much memory and don't read, when all connections together take too much.
/// Gives free memory back to the system.
async fn relieve_memory(context: Arc<ServerContext>) {
    let mut interval = tokio::time::interval(Duration::from_millis(250));
    loop {
        interval.tick().await;
        context.conns.relieve();
        return_free_memory();
    }
}

async fn purge_regularly(snapshots: PathBuf, logs: PathBuf, retain: usize, every: Duration) {
    let mut interval = tokio::time::interval(every);
    loop {
        interval.tick().await;
        let (snapshots, logs) = (snapshots.clone(), logs.clone());
        let result = tokio::task::spawn_blocking(move || purge(&snapshots, &logs, retain)).await;
        if let Ok(Err(e)) = result {
            warn!("autopurge failed: {e}; retrying after autopurge.purgeInterval");
        }
    }
}
