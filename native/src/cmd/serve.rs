//! `zebu serve`: one server process, with its log and its signals.

use crate::output::say_error;
use std::io;
use std::path::PathBuf;
use std::process::ExitCode;
use tracing::{error, info};
use tracing_subscriber::EnvFilter;
use zebu_server::config_file::{JavaArgs, ZooCfg};
use zebu_server::kerberos::Acceptor;
use zebu_server::platform::signals::StopSignals;
use zebu_server::platform::user;
use zebu_server::run::{Prepared, ServeError};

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
        .with_ansi(user::enable_ansi(&io::stderr()))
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

    let mut server = Prepared::new(cfg, &review.findings, kerberos)?;
    if args.in_demo {
        server.join_demo()?;
    }

    // Before any client is served, so that a signal always leads to a clean exit.
    let stop = {
        let _entered = server.runtime().enter();
        stop_signal()?
    };
    server.run_until(stop)
}

fn stop_signal() -> io::Result<impl Future<Output = ()>> {
    let mut signals = StopSignals::new()?;
    Ok(async move {
        let name = signals.recv().await.name();
        info!("received {name}, shutting down");
    })
}
