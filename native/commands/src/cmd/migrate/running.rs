//! Finds the running server that `zebu migrate check` is about, and collects what is known of it.

use crate::client::server_status::ServerStatus;
use crate::java::charset;
use crate::java::process::{ServerProcess, Surroundings};
use std::io;
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::time::Duration;
use zebu_client::client::HostPort;
use zebu_server::config_file::{Admin, ZooCfg};
use zebu_server::support::files::FileError;

const TIMEOUT: Duration = Duration::from_secs(2);

/// Why the running server can't be examined.
#[derive(Debug, thiserror::Error)]
pub enum RunningServerError {
    #[error(
        "found no server of Apache ZooKeeper on this host. Start it, or check only its files with `zebu migrate check \
         CONF_DIR`"
    )]
    None,
    #[error("several servers run on this host; choose one with --pid:{0}")]
    Several(String),
    #[error("process {0} is no java with the class QuorumPeerMain or ZooKeeperServerMain; leave out --pid to find one")]
    NoServer(u32),
    #[error("the server, process {0}, runs in a container; run this command in that container")]
    InContainer(u32),
    #[error("{0}; run this command as root, or as the server's user")]
    Unreadable(#[from] FileError),
    #[error("can't change to the server's user: {0}")]
    User(io::Error),
    #[error("can't change to the server's working directory {}: {}", .0.display(), .1)]
    WorkingDir(PathBuf, io::Error),
}

/// A server that was started with a Java command line.
#[derive(Debug)]
pub struct RunningServer {
    pub process: ServerProcess,
    pub surroundings: Surroundings,
}

impl RunningServer {
    /// The server with this pid, or else the only one on this host.
    pub fn find(pid: Option<u32>) -> Result<RunningServer, RunningServerError> {
        let process = match pid {
            Some(pid) => ServerProcess::with_pid(pid).ok_or(RunningServerError::NoServer(pid))?,
            None => only_process()?,
        };
        if process.sees_other_files() {
            return Err(RunningServerError::InContainer(process.pid));
        }
        RunningServer::of(process)
    }

    /// The server that was started with this configuration file, if there is one.
    pub fn with_file(zoo_cfg: &Path) -> Result<Option<RunningServer>, RunningServerError> {
        ServerProcess::all().into_iter().find(|process| process.uses(zoo_cfg)).map(RunningServer::of).transpose()
    }

    fn of(process: ServerProcess) -> Result<RunningServer, RunningServerError> {
        Ok(RunningServer { surroundings: process.surroundings()?, process })
    }

    /// Gives this process the server's working directory and user. Each file is then found, or not, as by the server.
    pub fn take_its_place(&self) -> Result<(), RunningServerError> {
        let Surroundings { account, working_dir, .. } = &self.surroundings;
        std::env::set_current_dir(working_dir)
            .map_err(|error| RunningServerError::WorkingDir(working_dir.clone(), error))?;
        account.switch_to().map_err(RunningServerError::User)
    }

    /// Whether Zebu runs in place of Apache's server already.
    pub fn is_zebu(&self) -> bool {
        self.surroundings.java.is_none()
    }

    /// The file that Zebu logs to as the stand-in; `None` if another program reads its log.
    pub fn log_file(&self) -> Option<PathBuf> {
        match &self.surroundings.standard_error {
            null if null == Path::new("/dev/null") => self.process.command.log_file(),
            file if file.is_file() => Some(file.clone()),
            _ => None,
        }
    }

    /// The default charset of its Java; `None` if that can't be told, or if it is Zebu already.
    pub fn charset(&self) -> Option<String> {
        let java = self.surroundings.java.as_ref()?;
        let property = self.process.command.property("file.encoding");
        charset::choose(property, java.version.as_deref(), || charset::of_locale(&self.surroundings.environment))
    }
}

/// What is known of the installation of Apache's server. The default stands for an unknown one.
#[derive(Debug, Default)]
pub struct Apache {
    /// Such as `3.8.0`.
    pub version: Option<String>,
    /// Whether its class path lacks the provider for Prometheus.
    pub lacks_prometheus: bool,
    /// Whether it has no AdminServer, although the configuration asks for one.
    pub lacks_admin_server: bool,
}

impl Apache {
    /// Asks the server if it is Apache's, and otherwise looks at the class path.
    pub fn of(running: &RunningServer, cfg: &ZooCfg) -> Apache {
        let jars = running.process.command.jars();
        let has_jar = |text: &str| jars.iter().any(|name| name.contains(text));
        let mut apache = Apache {
            version: jars.iter().find_map(|name| version_in(name.strip_prefix("zookeeper-")?)),
            lacks_prometheus: !has_jar("prometheus-metrics"),
            lacks_admin_server: !has_jar("jetty"),
        };

        if !running.is_zebu() {
            apache.version = reported_version(cfg).as_deref().and_then(version_in).or(apache.version);
            apache.lacks_admin_server = cfg.admin.as_ref().is_some_and(is_closed);
        }
        apache
    }

    /// The numbers of the version.
    pub fn numbers(&self) -> Option<Vec<u32>> {
        Some(self.version.as_ref()?.split('.').map_while(|number| number.parse().ok()).collect())
    }

    /// Whether it is known to be older than this series.
    pub fn is_before(&self, series: [u32; 2]) -> bool {
        self.numbers().is_some_and(|numbers| numbers[..] < series[..])
    }
}

/// The version with which a text begins. A commit, a distributor's number or `.jar` may follow.
fn version_in(text: &str) -> Option<String> {
    let numbers = text.split(|letter: char| !letter.is_ascii_digit()).take(3);
    let numbers: Vec<&str> = numbers.take_while(|number| !number.is_empty()).collect();
    if numbers.len() == 3 { Some(numbers.join(".")) } else { None }
}

fn is_closed(admin: &Admin) -> bool {
    let connection = TcpStream::connect((admin.host.as_deref().unwrap_or("127.0.0.1"), admin.port));
    connection.is_err_and(|error| error.kind() == io::ErrorKind::ConnectionRefused)
}

/// `None` if the server has no plain port or doesn't serve.
fn reported_version(cfg: &ZooCfg) -> Option<String> {
    let host = cfg.client_host.clone().unwrap_or_else(|| "127.0.0.1".into());
    let address = HostPort { host, port: cfg.client_port? };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().ok()?;
    Some(runtime.block_on(ServerStatus::ask_briefly(address, None, TIMEOUT)).ok()?.version)
}

fn only_process() -> Result<ServerProcess, RunningServerError> {
    let mut processes = ServerProcess::all();
    if processes.iter().any(|process| !process.sees_other_files()) {
        processes.retain(|process| !process.sees_other_files());
    }

    if processes.len() > 1 {
        let line = |process: &ServerProcess| {
            format!("\n  --pid {}  {}", process.pid, process.command.file().unwrap_or(Path::new("")).display())
        };
        return Err(RunningServerError::Several(processes.iter().map(line).collect()));
    }
    processes.pop().ok_or(RunningServerError::None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_ends_after_three_numbers() {
        let versions = ["3.4.14.jar", "3.8.0-${mvngit}", "3.4.6.3.1.0.0-78.jar", "jute-3.9.5.jar"].map(version_in);
        assert_eq!(versions.each_ref().map(Option::as_deref), [Some("3.4.14"), Some("3.8.0"), Some("3.4.6"), None]);
    }
}
