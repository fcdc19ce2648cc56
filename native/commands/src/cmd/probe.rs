//! `zebu probe`: a health check that finds the server by its configuration.

use crate::client::server_status::{Role, ServerStatus, StatusError};
use crate::output::say_error;
use std::io;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;
use tokio::net::TcpStream;
use zebu_client::client::HostPort;
use zebu_server::config_file::{ConfigError, JavaArgs, ZooCfg};

const TIMEOUT: Duration = Duration::from_secs(3);

/// Arguments of `zebu probe`. They are those of `zebu serve`.
#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub struct ProbeArgs {
    /// The server's configuration file, or the directory that contains zoo.cfg.
    config: PathBuf,
    #[command(flatten)]
    java: JavaArgs,
}

const AFTER_HELP: &str = "\
The exit code is 0 if the server serves clients and its disk doesn't hang, otherwise 1. If the server has only a TLS
port, this command just checks that the port is open. Use `zebu status` with a certificate to check more.";

#[derive(Debug, thiserror::Error)]
enum ProbeError {
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error("the configuration has no fixed client port; set clientPort")]
    NoPort,
    #[error("{0}: {1}")]
    Status(HostPort, StatusError),
    #[error("{0}: the disk hangs, so writes and new sessions wait; check the disks of dataDir and dataLogDir")]
    DiskHung(HostPort),
    #[error("{0}: down: {1}")]
    Closed(HostPort, io::Error),
    #[error("can't start the async runtime: {0}")]
    Runtime(io::Error),
}

/// Runs it. Every failure has the exit code 1, because container engines reserve 2.
pub fn run(args: &ProbeArgs) -> ExitCode {
    match probe(args) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            say_error!("zebu probe: {error}");
            ExitCode::FAILURE
        }
    }
}

fn probe(args: &ProbeArgs) -> Result<(), ProbeError> {
    let cfg = ZooCfg::review(&args.config, &args.java)?.result?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(ProbeError::Runtime)?;

    if let Some(plain) = address(cfg.client_host, cfg.client_port) {
        return runtime.block_on(serves(plain));
    }

    let secure = cfg.secure.and_then(|secure| address(secure.host, secure.port)).ok_or(ProbeError::NoPort)?;
    runtime.block_on(is_open(&secure)).map_err(|error| ProbeError::Closed(secure, error))
}

fn address(host: Option<String>, port: Option<u16>) -> Option<HostPort> {
    Some(HostPort { host: host.unwrap_or_else(|| "127.0.0.1".into()), port: port.filter(|port| *port != 0)? })
}

async fn serves(address: HostPort) -> Result<(), ProbeError> {
    match ServerStatus::ask_briefly(address.clone(), None, TIMEOUT).await {
        Ok(status) if status.role == Role::ReadOnly => Err(ProbeError::Status(address, StatusError::NotServing(None))),
        Ok(status) if status.is_disk_hung => Err(ProbeError::DiskHung(address)),
        Ok(_) => Ok(()),
        Err(error) => Err(ProbeError::Status(address, error)),
    }
}

async fn is_open(address: &HostPort) -> io::Result<()> {
    tokio::time::timeout(TIMEOUT, TcpStream::connect((address.host.as_str(), address.port))).await?.map(drop)
}
