//! `zebu serve`: one server process, with its log and its signals.

use crate::output::say_error;
use std::path::PathBuf;
use std::process::{self, ExitCode};
use std::sync::{Arc, Mutex, PoisonError};
use std::{io, mem};
use tokio::sync::oneshot;
use tracing::{error, info};
use tracing_subscriber::filter::{LevelFilter, ParseError, Targets};
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;
use zebu_server::config_file::{ConfigError, JavaArgs, Review, ZooCfg};
use zebu_server::kerberos::{Acceptor, check_quorum_or_restart};
use zebu_server::platform::signals::{self, Stop, StopSignals};
use zebu_server::platform::user;
use zebu_server::run::{Prepared, ServeError};

/// Arguments of `zebu serve`.
#[derive(clap::Args, Debug)]
pub struct ServeArgs {
    /// The configuration file, in the format of Apache's zoo.cfg, or the directory that contains zoo.cfg.
    pub config: PathBuf,
    /// Used by `zebu demo`: wait briefly for the lab to connect, and allow it to cut links between servers.
    #[arg(long, hide = true)]
    pub in_demo: bool,
    #[command(flatten)]
    java: JavaArgs,
}

/// Runs the server until it is stopped. `log` is the log filter of the command line.
pub fn run(args: ServeArgs, log: Option<&str>) -> ExitCode {
    run_with(log, args.in_demo, || {
        let review = ZooCfg::review(&args.config, &args.java)?;
        if let Ok(cfg) = &review.result {
            refuse_ignored_members(cfg)?;
        }
        Ok(review)
    })
}

/// Runs a server with the configuration that `read` returns, until it is stopped.
pub fn run_with(
    log: Option<&str>,
    in_demo: bool,
    read: impl FnOnce() -> Result<Review<ZooCfg>, ConfigError>,
) -> ExitCode {
    if let Err(what) = start_log(log, "info") {
        say_error!("zebu: {what}");
        return ExitCode::from(2);
    }
    match serve(in_demo, read) {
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
pub fn start_log(filter: Option<&str>, default: &str) -> Result<(), String> {
    let from_env = std::env::var("RUST_LOG").ok().filter(|v| !v.is_empty());
    let wanted = filter.map(String::from).or(from_env).unwrap_or_else(|| default.into());
    let filter = log_filter(&wanted)?;
    tracing_subscriber::fmt()
        .fmt_fields(crate::output::log_fields())
        .with_max_level(LevelFilter::TRACE)
        .with_writer(std::io::stderr)
        .with_ansi(user::enable_ansi(&io::stderr()))
        .with_target(false)
        // Otherwise a server whose log nobody reads any more would panic while it reports that.
        .log_internal_errors(false)
        .finish()
        .with(filter)
        .init();
    Ok(())
}

/// Reads a log filter.
///
/// # Errors
/// It is invalid.
pub fn log_filter(text: &str) -> Result<Targets, String> {
    parse_filter(text).map_err(|e| {
        format!("invalid log filter {text:?} ({e}); examples: info, debug, zebu=debug (set with --log or RUST_LOG)")
    })
}

/// An empty part, as after a last comma, would otherwise count as the level `error`.
fn parse_filter(text: &str) -> Result<Targets, ParseError> {
    text.split(',').map(str::trim).filter(|part| !part.is_empty()).collect::<Vec<_>>().join(",").parse()
}

fn serve(in_demo: bool, read: impl FnOnce() -> Result<Review<ZooCfg>, ConfigError>) -> Result<(), ServeError> {
    let phase = handle_signals()?;

    let review = read()?;
    let cfg = review.result?;
    check_quorum_or_restart(&cfg)?;
    let kerberos = cfg.kerberos.as_ref().map(Acceptor::load_or_restart).transpose()?;

    let mut server = Prepared::new(cfg, &review.findings, kerberos)?;
    if in_demo {
        server.join_demo()?;
    }
    server.exit_if_hung()?;

    let (stop, stopped) = oneshot::channel();
    *phase.lock().unwrap_or_else(PoisonError::into_inner) = Phase::Serving(stop);
    server.run_until(stopped)
}

/// Servers that were meant to be an ensemble would each give out the same lock.
fn refuse_ignored_members(cfg: &ZooCfg) -> Result<(), ConfigError> {
    let listed = std::env::var_os("ZOO_SERVERS").unwrap_or_default();
    let listed = listed.to_string_lossy();
    let members = listed.split(|c: char| c.is_whitespace() || c == ',').filter(|word| word.matches(':').count() >= 2);
    if !cfg.standalone || members.count() < 2 {
        return Ok(());
    }

    let what = "the variable ZOO_SERVERS lists an ensemble, but this file is for a standalone server. Add the server.N \
                lines to it, or let the entry point of the container image write the file. To run standalone, unset \
                ZOO_SERVERS";
    Err(ConfigError::Missing { file: cfg.file.clone(), key: "server.N".into(), what: what.into() })
}

/// Decides what a request to stop does.
enum Phase {
    Starting,
    Serving(oneshot::Sender<()>),
    Stopping,
}

fn handle_signals() -> io::Result<Arc<Mutex<Phase>>> {
    let phase = Arc::new(Mutex::new(Phase::Starting));
    let shared = phase.clone();
    signals::watch(StopSignals::for_service, move |signal| {
        shared.lock().unwrap_or_else(PoisonError::into_inner).stop(signal);
    })?;
    Ok(phase)
}

impl Phase {
    fn stop(&mut self, signal: Stop) {
        let name = signal.name();
        match mem::replace(self, Phase::Stopping) {
            // A recovery can take minutes. It may be interrupted anywhere, as by a crash.
            Phase::Starting => {
                info!("received {name} during the start, shutting down");
                process::exit(0);
            }
            Phase::Serving(stop) => {
                // First, since the log may be blocked.
                drop(stop);
                info!("received {name}, shutting down");
            }
            Phase::Stopping if signal == Stop::Interrupt => {
                info!("received {name} during the shutdown, exiting at once");
                process::exit(signal.exit_code().into());
            }
            // Supervisors often signal both the process and its group.
            Phase::Stopping => info!("received {name}, already shutting down"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tracing::Level;

    #[test]
    fn a_filter_names_crates_by_their_beginning() {
        let filter = parse_filter("zebu=DEBUG, warn,").unwrap();
        assert!(filter.would_enable("zebu_server::run", &Level::DEBUG));
        assert!(filter.would_enable("rustls", &Level::WARN) && !filter.would_enable("rustls", &Level::INFO));
        assert!(parse_filter("zebu=loud").is_err());
    }
}
