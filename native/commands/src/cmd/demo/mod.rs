//! `zebu demo`: runs three servers as child processes and the web lab until Ctrl-C.

mod children;
mod clients;
mod controls;
mod error;
mod plan;
mod watch;

use std::io::Write;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use tokio::net::TcpListener;
use tokio::sync::mpsc;

use crate::cmd::serve::log_filter;
use crate::lab::collector::Collector;
use crate::lab::command::LabCommand;
use crate::lab::files::{EmbeddedLab, LabFiles};
use crate::lab::routes::{self, DemoOrder, Live};
use crate::lab::servers::{Given, GivenAddress, LabAccess, Servers};
use crate::output::say_error;
use children::Children;
use controls::Controls;
use plan::{DemoPlan, FirstPorts, PortRange};
pub use plan::{explain_port, explain_wildcard, http_address};
use watch::{Leader, LeaderChange};
use zebu_server::platform::dir_lock::DirLock;
use zebu_server::platform::signals::{Stop, StopSignals};
use zebu_server::platform::user::KILL_COMMAND;
use zebu_server::support::task;

/// How long the servers may take to stop before they are killed.
const SHUTDOWN_GRACE: Duration = Duration::from_secs(10);

/// How often the demo checks that its servers can still carry out the cuts.
const CUT_CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// The data directory and the ports of the demo.
#[derive(Debug, clap::Args)]
pub struct DemoArgs {
    /// Directory for the servers' data and logs. The next start uses the same data.
    #[arg(long, value_name = "DIR", default_value = "demo-data")]
    data: PathBuf,
    /// Address on which to serve the lab, the web interface of the demo.
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:8080", value_parser = http_address)]
    http: SocketAddr,
    /// Range of 3 to 9 client ports. One server is started for each port.
    #[arg(long, value_name = "FIRST-LAST", default_value = "2181-2183")]
    client_ports: PortRange,
    /// Quorum port of server 1; each further server uses the next port. Followers connect to the leader's quorum port.
    #[arg(long, value_name = "PORT", default_value_t = 2888)]
    quorum_port: u16,
    /// Election port of server 1; each further server uses the next port.
    #[arg(long, value_name = "PORT", default_value_t = 3888)]
    election_port: u16,
    /// AdminServer port of server 1; each further server uses the next port. A server whose port is already in use runs
    /// without its AdminServer, and Live can't show it.
    #[arg(long, value_name = "PORT", default_value_t = 8081)]
    admin_port: u16,
    /// Serve the web lab from this directory instead of the built-in copy.
    #[arg(long, value_name = "DIR")]
    lab: Option<PathBuf>,
}

/// Runs the demo. An error before the servers run is one line on standard error and a failing exit code.
///
/// `log` is the log filter for the servers.
pub fn run(args: DemoArgs, lab: EmbeddedLab, log: Option<String>) -> ExitCode {
    let runtime = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => return fail(&format!("can't start the async runtime: {error}")),
    };
    runtime.block_on(async {
        match start(args, lab, log).await {
            Ok(demo) => demo.watch().await,
            Err(reason) => fail(&reason),
        }
    })
}

fn fail(reason: &str) -> ExitCode {
    say_error!("zebu demo: {reason}");
    ExitCode::FAILURE
}

/// Prints a line. Ignores errors: the servers must be stopped even if the terminal was closed.
fn print(line: &str) {
    let _ = writeln!(std::io::stdout(), "{line}");
}

/// A demo whose servers are running.
struct Demo {
    plan: DemoPlan,
    children: Children,
    controls: Controls,
    orders: mpsc::Receiver<DemoOrder>,
    signals: StopSignals,
    /// Whether the user has been told what to do next.
    is_introduced: bool,
    _lock: DirLock,
}

/// Checks everything that can be checked, then starts the lab and the servers.
async fn start(args: DemoArgs, lab: EmbeddedLab, log: Option<String>) -> Result<Demo, String> {
    log.as_deref().map(log_filter).transpose()?;
    let firsts = FirstPorts { quorum: args.quorum_port, election: args.election_port, admin: args.admin_port };
    let files = LabFiles::choose(args.lab, lab)?;
    let mut plan = DemoPlan::new(&args.data, args.http, args.client_ports, firsts)?;
    let lock = plan.lock()?;
    plan.check_size()?;
    plan.check_ports()?;
    plan.write()?;
    let listener =
        TcpListener::bind(plan.http).await.map_err(|error| plan::explain_port(plan.http, "--http", &error))?;
    // With port 0, the system has chosen one.
    plan.http = listener.local_addr().map_err(|error| plan::explain_port(plan.http, "--http", &error))?;
    let signals =
        StopSignals::with_fatal_hangup().map_err(|error| format!("can't install a signal handler: {error}"))?;

    files.warn_if_missing();
    let collector = Collector::start();
    let (sender, orders) = mpsc::channel(16);
    let live = Live::of(watch_servers(&plan, collector.clone()), Some(sender));
    task::spawn(async move {
        if let Err(error) = routes::serve(listener, files, live, None).await {
            say_error!("the web server of the lab failed: {error}");
        }
    });
    let admin_pages = plan.admin_pages();
    let children = Children::spawn(&plan, log)?;

    print(&format!("lab      http://{}/", plan.http));
    print(&format!("live     http://{}/#/live (watch, kill and restart the servers of this demo)", plan.http));
    if let Some(advice) = explain_wildcard(plan.http) {
        print(&format!("         {advice}"));
    }
    print(&format!("servers  {}", plan.connect_string()));
    print(&format!("admin    {admin_pages}"));
    print(&format!("data     {} (each server's directory has zoo.cfg, zebu.log and version-2)", plan.data.display()));
    print("Press Ctrl-C to stop the servers. The data is kept.");
    let controls = Controls::new(&plan, collector);
    Ok(Demo { plan, children, controls, orders, signals, is_introduced: false, _lock: lock })
}

/// Starts to read the event streams of the servers, before they run.
fn watch_servers(plan: &DemoPlan, collector: Collector) -> Servers {
    let mut addresses = Vec::new();
    for server in &plan.servers {
        match server.free_admin_address() {
            Ok(address) => {
                let (id, client) = (server.server_id(), server.client_address());
                addresses.push(GivenAddress::configured(address, Some(id), Some(client)));
            }
            Err(why) => {
                let subject =
                    format!("Server {} can't be shown because its AdminServer port is unavailable", server.id);
                collector.set_warning(&subject, Some(&why));
            }
        }
    }
    Servers::watch(Given { addresses, members: Some(plan.members()) }, LabAccess::of_demo(), collector)
}

/// What to try while the demo runs. The znode is sequential, because the data of an earlier start may have one already.
fn next_steps(program: &str, servers: &str, leader: u32) -> String {
    format!(
        "\nTry this in another terminal:\n  \
         {program} status {servers}\n  \
         {program} cli -s {servers} create -s /hello- world\n  \
         {KILL_COMMAND} {leader}    # kills the leader; the other servers elect a new one\n"
    )
}

impl Demo {
    /// Reports what happens to the servers until a signal arrives or all of them have ended.
    async fn watch(mut self) -> ExitCode {
        let mut changes = watch::LeaderWatch::start(&self.plan);
        let mut cut_checks = tokio::time::interval(CUT_CHECK_INTERVAL);
        loop {
            tokio::select! {
                _ = self.signals.recv() => return self.stop().await,
                Some(change) = changes.recv() => self.report(change),
                _ = cut_checks.tick() => {
                    if let Some(id) = self.controls.heal_ignored_cuts(&self.plan, &mut self.children).await {
                        print(&format!("all links are healed: server {id} was started by hand, and ignores cuts"));
                    }
                }
                Some(order) = self.orders.recv() => self.obey(order).await,
                ended = self.children.next_end() => {
                    print(&ended.line);
                    // Once the servers have worked, they can be restarted, and some may run outside the demo.
                    if ended.was_last && !self.is_introduced {
                        return fail("all servers have exited; see the lines above for the reasons");
                    }
                }
            }
        }
    }

    async fn obey(&mut self, (command, reply): DemoOrder) {
        let restarted = if let LabCommand::Restart { server } = command { u16::try_from(server.0).ok() } else { None };
        let result = self.controls.execute(command, &self.plan, &mut self.children).await;
        if let (Ok(()), Some(id)) = (&result, restarted)
            && let Some(pid) = self.children.pid(id)
        {
            print(&format!("server {id} (pid {pid}) was restarted in the lab"));
        }

        // The page may have been closed.
        let _ = reply.send(result.map_err(|error| error.to_string()));
    }

    fn report(&mut self, change: LeaderChange) {
        let Leader { id, epoch } = match change {
            LeaderChange::Leads(leader) => leader,
            LeaderChange::NoLeader(time) => {
                return print(&format!("still no leader after {} s; see each server's zebu.log", time.as_secs()));
            }
        };
        // A server that was restarted by hand is not a child of the demo.
        let pid = self.children.pid(id);
        print(&format!("server {id}{} leads, epoch {epoch}", pid.map_or_default(|pid| format!(" (pid {pid})"))));
        if let Some(pid) = pid.filter(|_| !self.is_introduced) {
            self.is_introduced = true;
            print(&next_steps(&children::program(), &self.plan.connect_string(), pid));
        }
    }

    async fn stop(mut self) -> ExitCode {
        print("stopping the servers…");
        let interrupted = async { while self.signals.recv().await != Stop::Interrupt {} };
        let killed = tokio::select! {
            killed = self.children.stop(SHUTDOWN_GRACE) => killed,
            () = interrupted => {
                self.children.kill().await;
                return fail("the servers were killed after a second Ctrl-C; acknowledged writes are on disk");
            }
        };
        for server in &killed {
            say_error!("server {server} did not stop within {} s and was killed", SHUTDOWN_GRACE.as_secs());
        }
        for id in self.plan.running_servers() {
            print(&format!("server {id} was started by hand and still runs; stop it before the next demo"));
        }
        print(&format!("the servers that the demo started have stopped; {}", self.plan.describe_data()));
        if killed.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
    }
}
