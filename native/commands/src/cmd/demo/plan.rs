//! Plans what the demo starts: directories, ports, and the `zoo.cfg` of each server.

use crate::setup::files::write_secret;
use crate::setup::names;
use std::fs::{self, TryLockError};
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::time::Duration;
use tokio::net::TcpStream;
use zebu_server::config_file::SessionSecrets;
use zebu_server::platform::dir_lock::DirLock;
use zebu_server::platform::file::{create_dirs, free_space};
use zebu_server::platform::socket::{allowed_ports, check_free};
use zebu_server::support::user_file::SizeLimit;

use zebu_client::client::HostPort;
use zebu_protocol::config::{Ensemble, Member, MemberKind};
use zebu_protocol::id::ServerId;

use crate::client::time_limit::timeout;
use zebu_server::config_file::escape;

/// Free space that each server needs for its log and snapshots.
const MIB_FOR_EACH_SERVER: u64 = 128;

/// A port on this machine accepts at once, but Windows takes two seconds to refuse.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(200);

/// The most servers that a demo can have.
const MAX_SERVERS: u16 = 9;

/// Client ports, one for each server: `2181-2183`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PortRange {
    first: u16,
    last: u16,
}

impl FromStr for PortRange {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wrong =
            || format!("{text:?} is not a valid port range; give 3 to 9 ports as FIRST-LAST, for example 2181-2183");
        let (first, last) = text.split_once('-').ok_or_else(wrong)?;
        let port = |part: &str| part.trim().parse::<u16>().ok().filter(|port| *port > 0).ok_or_else(wrong);
        let range = Self { first: port(first)?, last: port(last)? };
        let servers = range.last.checked_sub(range.first).ok_or_else(wrong)?;
        if (2..MAX_SERVERS).contains(&servers) { Ok(range) } else { Err(wrong()) }
    }
}

/// The first ports of three ranges that have one port for each server.
#[derive(Debug, Clone, Copy)]
pub struct FirstPorts {
    pub quorum: u16,
    pub election: u16,
    pub admin: u16,
}

/// One server of the demo.
#[derive(Debug)]
pub struct ServerPlan {
    pub id: u16,
    pub client: SocketAddr,
    pub dir: PathBuf,
    quorum_port: u16,
    election_port: u16,
    admin_port: u16,
}

impl ServerPlan {
    pub fn server_id(&self) -> ServerId {
        ServerId(self.id.into())
    }

    pub fn client_address(&self) -> HostPort {
        HostPort { host: self.client.ip().to_string(), port: self.client.port() }
    }

    /// The address of its AdminServer.
    ///
    /// # Errors
    /// A message if another program has the port.
    pub fn free_admin_address(&self) -> Result<HostPort, String> {
        let address = local(self.admin_port);
        check_free(address).map_err(|error| explain_port(address, "--admin-port", &error))?;
        Ok(HostPort { port: self.admin_port, ..self.client_address() })
    }

    /// Whether a process has its client port.
    pub async fn is_listening(&self) -> bool {
        matches!(timeout(CONNECT_TIMEOUT, TcpStream::connect(self.client)).await, Ok(Ok(_)))
    }

    pub fn config_file(&self) -> PathBuf {
        self.dir.join("zoo.cfg")
    }

    pub fn log_file(&self) -> PathBuf {
        self.dir.join("zebu.log")
    }

    /// The demo of every release names itself in a comment. An interrupted start may leave an empty file.
    fn has_foreign_config(&self) -> bool {
        let config = SizeLimit::SETTINGS.read(self.config_file());
        config.is_ok_and(|bytes| !bytes.is_empty() && !String::from_utf8_lossy(&bytes).contains("`zebu demo`"))
    }
}

/// The servers, ports and directories of a demo.
#[derive(Debug)]
pub struct DemoPlan {
    /// Absolute, so that the printed path works in any directory.
    pub data: PathBuf,
    pub http: SocketAddr,
    pub servers: Vec<ServerPlan>,
}

impl DemoPlan {
    /// # Errors
    /// A message if ports overlap or exceed 65535, or if the directory has no absolute path.
    pub fn new(data: &Path, http: SocketAddr, clients: PortRange, firsts: FirstPorts) -> Result<Self, String> {
        let data = std::path::absolute(data).map_err(|error| format!("{}: {error}", data.display()))?;
        let nth = |first: u16, option: &str, index: u16| {
            first.checked_add(index).filter(|_| first > 0).ok_or_else(|| {
                format!(
                    "{option} {first} is out of range: the servers use consecutive ports starting at this \
                     number, and all must be between 1 and 65535"
                )
            })
        };
        let mut servers = Vec::new();
        for (index, client) in (0..).zip(clients.first..=clients.last) {
            let id = index + 1;
            servers.push(ServerPlan {
                id,
                client: SocketAddr::from((Ipv4Addr::LOCALHOST, client)),
                dir: server_dir(&data, id),
                quorum_port: nth(firsts.quorum, "--quorum-port", index)?,
                election_port: nth(firsts.election, "--election-port", index)?,
                admin_port: nth(firsts.admin, "--admin-port", index)?,
            });
        }
        let plan = Self { data, http, servers };
        let mut seen = std::collections::BTreeMap::new();
        let admin = plan.servers.iter().map(|server| (local(server.admin_port), "--admin-port"));
        for (address, option) in plan.ports().into_iter().chain(admin) {
            if let Some(other) = seen.insert(address.port(), option) {
                return Err(format!("port {} is used twice, by {other} and {option}", address.port()));
            }
        }
        Ok(plan)
    }

    /// The connection string for clients: `127.0.0.1:2181,127.0.0.1:2182,127.0.0.1:2183`.
    pub fn connect_string(&self) -> String {
        self.servers.iter().map(|server| server.client.to_string()).collect::<Vec<_>>().join(",")
    }

    /// The URLs of the servers' admin commands. Call it before they start, while their ports are still free.
    pub fn admin_pages(&self) -> String {
        let page = |server: &ServerPlan| match server.free_admin_address() {
            Ok(_) => format!("http://{}/commands", local(server.admin_port)),
            Err(_) => format!("(none for server {}: choose a free --admin-port, which Live needs too)", server.id),
        };
        self.servers.iter().map(page).collect::<Vec<_>>().join(" ")
    }

    /// The addresses that the demo needs, each with the option that sets it.
    fn ports(&self) -> Vec<(SocketAddr, &'static str)> {
        let mut ports = vec![(self.http, "--http")];
        for server in &self.servers {
            ports.push((server.client, "--client-ports"));
            ports.push((local(server.quorum_port), "--quorum-port"));
            ports.push((local(server.election_port), "--election-port"));
        }
        ports
    }

    /// Checks that all needed ports are free.
    ///
    /// # Errors
    /// A message that names the first port that is in use and the option to change it.
    pub fn check_ports(&self) -> Result<(), String> {
        for (address, option) in self.ports() {
            check_free(address).map_err(|error| explain_port(address, option, &error))?;
        }
        Ok(())
    }

    /// Creates the data directory, and keeps other demos out of it.
    ///
    /// # Errors
    /// A message if it can't be created, or if another demo or one of its servers uses it.
    pub fn lock(&self) -> Result<DirLock, String> {
        create_dirs(&self.data).map_err(|error| explain_file(&self.data, &error))?;

        let in_use = |user: &str| {
            format!("{user} uses {}; stop it, or choose another directory with --data DIR", self.data.display())
        };
        let lock = DirLock::try_new(&self.data).map_err(|error| match error {
            TryLockError::WouldBlock => in_use("another demo"),
            TryLockError::Error(error) => explain_file(&self.data, &error),
        })?;

        // A server that was restarted by hand outlives its demo.
        match self.running_servers().next() {
            Some(id) => Err(in_use(&format!("server {id} of another demo still runs and"))),
            None => Ok(lock),
        }
    }

    /// The servers whose data a process uses.
    pub fn running_servers(&self) -> impl Iterator<Item = u16> {
        self.servers.iter().filter(|server| DirLock::is_held(&server.dir.join("version-2"))).map(|server| server.id)
    }

    /// Checks that the last start had as many servers. With more or fewer, a majority might lack the latest writes.
    ///
    /// # Errors
    /// A message with the number of servers that this data has.
    pub fn check_size(&self) -> Result<(), String> {
        // Before the first start there is no such file. Later, people delete a server's directory to see it catch up.
        let mut files = (1..=MAX_SERVERS).map(|id| server_dir(&self.data, id).join("zoo.cfg"));
        let config = files.find_map(|file| fs::read_to_string(file).ok());
        let before = config.unwrap_or_default().lines().filter(|line| line.starts_with("server.")).count();
        if before == 0 || before == self.servers.len() {
            return Ok(());
        }

        Err(format!(
            "the data in {} belongs to {before} servers, and {} could lose its latest writes; give {before} ports with \
             --client-ports, or choose another directory with --data DIR",
            self.data.display(),
            self.servers.len()
        ))
    }

    /// Writes `zoo.cfg` and `myid` into each server's directory. Keeps existing data.
    ///
    /// # Errors
    /// A message that names the directory, the problem and what to do.
    pub fn write(&self) -> Result<(), String> {
        if let Some(server) = self.servers.iter().find(|server| server.has_foreign_config()) {
            return Err(format!(
                "{} was not written by a demo, and would be overwritten; choose another directory with --data DIR",
                server.config_file().display()
            ));
        }

        for server in &self.servers {
            create_dirs(&server.dir).map_err(|error| explain_file(&server.dir, &error))?;
        }
        self.check_space()?;
        self.write_secret()?;
        self.servers.iter().try_for_each(|server| self.write_files(server))
    }

    /// Gives a server a new directory if its own was deleted or emptied. It then gets the data from the others.
    ///
    /// # Errors
    /// A message if the data of all servers is gone, or a file can't be written.
    pub fn prepare_restart(&self, server: &ServerPlan) -> Result<(), String> {
        if server.config_file().exists() {
            return Ok(());
        }
        if !self.data.is_dir() {
            return Err(format!("{}; move it back, or start the demo again", self.describe_data()));
        }

        create_dirs(&server.dir).map_err(|error| explain_file(&server.dir, &error))?;
        self.write_secret()?;
        self.write_files(server)
    }

    fn secret_file(&self) -> PathBuf {
        self.data.join(names::SESSION_SECRET)
    }

    /// Keeps an earlier secret, so that sessions outlast a restart of the demo.
    fn write_secret(&self) -> Result<(), String> {
        if self.secret_file().exists() {
            return Ok(());
        }
        let secret = SessionSecrets::generate_default().map_err(|error| format!("can't make a secret: {error}"))?;
        write_secret(&self.secret_file(), &secret).map_err(|error| error.to_string())
    }

    /// Says where the data is now.
    pub fn describe_data(&self) -> String {
        if self.data.is_dir() {
            format!("the data is in {}", self.data.display())
        } else {
            format!("the data directory {} was moved or deleted", self.data.display())
        }
    }

    fn write_files(&self, server: &ServerPlan) -> Result<(), String> {
        let write = |path: PathBuf, text: String| fs::write(&path, text).map_err(|error| explain_file(&path, &error));
        write(server.dir.join("myid"), format!("{}\n", server.id))?;
        write(server.config_file(), self.zoo_cfg(server))
    }

    fn check_space(&self) -> Result<(), String> {
        let Ok(free) = free_space(&self.data).map(|bytes| bytes >> 20) else { return Ok(()) };
        let needed = MIB_FOR_EACH_SERVER * self.servers.len() as u64;
        if free < needed {
            return Err(format!(
                "not enough space in {}: {free} MiB are free, but the servers need {needed} MiB. Free some space, or \
                 choose another directory with --data DIR",
                self.data.display()
            ));
        }
        Ok(())
    }

    fn zoo_cfg(&self, server: &ServerPlan) -> String {
        let mut text = format!(
            "# `zebu demo` overwrites this file every time it starts.\n\
             tickTime=2000\ninitLimit=10\nsyncLimit=5\n\
             dataDir={}\nclientPort={}\nclientPortAddress={}\n\
             4lw.commands.whitelist=*\nadmin.checkEveryAcl=false\nadmin.serverPort={}\n\
             sessionSecretFile={}\n",
            escape(&server.dir.to_string_lossy()),
            server.client.port(),
            server.client.ip(),
            server.admin_port,
            escape(&self.secret_file().to_string_lossy()),
        );
        // On macOS and Windows, the server could open the port beside the other program, and take its connections.
        if server.free_admin_address().is_err() {
            text.push_str("admin.enableServer=false\n");
        }

        for (id, member) in self.members().members() {
            text.push_str(&format!("server.{id}={}\n", member.address));
        }
        text
    }

    pub fn members(&self) -> Ensemble {
        let member = |server: &ServerPlan| {
            let address = format!("127.0.0.1:{}:{}", server.quorum_port, server.election_port);
            (server.server_id(), Member::new(MemberKind::Participant, address))
        };
        Ensemble::new(self.servers.iter().map(member).collect())
    }
}

fn server_dir(data: &Path, id: u16) -> PathBuf {
    data.join(format!("server{id}"))
}

fn local(port: u16) -> SocketAddr {
    SocketAddr::from((Ipv4Addr::LOCALHOST, port))
}

/// Reads the value of `--http`.
///
/// # Errors
/// It is no IP address with a port.
pub fn http_address(text: &str) -> Result<SocketAddr, &'static str> {
    text.parse().map_err(|_| "expected an IP address and a port, such as 127.0.0.1:8080")
}

/// What to tell a class, if the printed address stands for all addresses of this computer.
pub fn explain_wildcard(address: SocketAddr) -> Option<String> {
    let ip = address.ip();
    ip.is_unspecified().then(|| format!("On other computers, replace {ip} with the name or address of this one."))
}

/// Why the demo can't listen on an address, and what to do.
pub fn explain_port(address: SocketAddr, option: &str, error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::AddrInUse => {
            format!(
                "{address} is already in use, perhaps by another demo; stop that program, or choose another port with {option}"
            )
        }
        io::ErrorKind::PermissionDenied => {
            format!("no permission to listen on {address}; choose {} with {option}", allowed_ports(address.port()))
        }
        _ => format!("can't listen on {address}: {error}; choose another address with {option}"),
    }
}

/// Why a file or directory can't be written, and what to do.
pub fn explain_file(path: &Path, error: &io::Error) -> String {
    let what_to_do = match error.kind() {
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
            "free some space, or choose another directory with --data DIR"
        }
        io::ErrorKind::AlreadyExists | io::ErrorKind::NotADirectory => {
            "a file is in the way, so choose another directory with --data DIR"
        }
        _ => "make this path writable, or choose another directory with --data DIR",
    };
    format!("can't write {}: {error}; {what_to_do}", path.display())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::TcpListener;

    fn plan(http: u16, clients: &str, quorum: u16, election: u16) -> Result<DemoPlan, String> {
        let firsts = FirstPorts { quorum, election, admin: 8081 };
        DemoPlan::new(Path::new("/tmp/zebu"), local(http), clients.parse()?, firsts)
    }

    #[test]
    fn a_port_range_has_three_to_nine_ports() {
        assert_eq!("2181-2183".parse(), Ok(PortRange { first: 2181, last: 2183 }));
        assert_eq!("65527-65535".parse(), Ok(PortRange { first: 65527, last: 65535 }));
        for wrong in ["2181", "2181-2182", "2183-2181", "2181-2190", "0-2", "a-b", "2181-", "70000-70002", ""] {
            assert!(wrong.parse::<PortRange>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn overlapping_ports_are_refused() {
        assert!(plan(8080, "2181-2183", 2888, 3888).is_ok());
        let cases = [
            (2182, "2181-2183", 2888, 3888, "port 2182"),
            (8080, "2181-2183", 2179, 3888, "port 2181"),
            (8080, "2181-2183", 3886, 3888, "port 3888"),
            (8080, "2181-2183", 2888, 65534, "--election-port"),
            (8080, "2181-2183", 0, 3888, "--quorum-port"),
            (8082, "2181-2183", 2888, 3888, "--admin-port"),
        ];
        for (http, clients, quorum, election, named) in cases {
            let refused = plan(http, clients, quorum, election);
            assert!(refused.as_ref().is_err_and(|reason| reason.contains(named)), "{named}: {refused:?}");
        }
    }

    #[test]
    fn a_port_in_use_is_named_with_its_option() {
        let taken = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let http = taken.local_addr().unwrap();
        let plan = plan(http.port(), "2181-2183", 2888, 3888).unwrap();
        let reason = plan.check_ports().unwrap_err();
        assert!(reason.contains(&http.to_string()) && reason.contains("--http"), "{reason}");
    }

    #[test]
    fn only_a_wildcard_address_is_explained() {
        let is_explained = |address: &str| explain_wildcard(address.parse().unwrap()).is_some();
        assert_eq!(["0.0.0.0:80", "[::]:80", "127.0.0.1:80"].map(is_explained), [true, true, false]);
    }

    #[test]
    fn each_config_names_its_own_port_and_all_servers() {
        let plan = plan(8080, "2181-2183", 2888, 3888).unwrap();
        let text = plan.zoo_cfg(&plan.servers[1]);
        for line in [
            "clientPort=2182",
            &format!("dataDir={}", escape(plan.data.join("server2").to_str().unwrap())),
            "admin.serverPort=8082",
            "server.1=127.0.0.1:2888:3888",
            "server.3=127.0.0.1:2890:3890",
        ] {
            assert!(text.lines().any(|have| have == line), "{line} in\n{text}");
        }
        assert_eq!(plan.connect_string(), "127.0.0.1:2181,127.0.0.1:2182,127.0.0.1:2183");
    }

    #[test]
    fn data_stays_with_its_number_of_servers() {
        let data = tempfile::tempdir().unwrap();
        let of_size = |servers: u16| {
            let firsts = FirstPorts { quorum: 2888, election: 3888, admin: 8081 };
            DemoPlan::new(data.path(), local(8080), PortRange { first: 1, last: servers }, firsts).unwrap()
        };
        assert_eq!(of_size(9).check_size(), Ok(()));

        for before in 3..=9 {
            of_size(before).write().unwrap();
            for servers in 3..=9 {
                assert_eq!(of_size(servers).check_size().is_ok(), servers == before, "{before} to {servers}");
            }
        }
        assert!(of_size(3).check_size().unwrap_err().contains("give 9 ports with --client-ports"));

        for deleted in 1..MAX_SERVERS {
            fs::remove_dir_all(server_dir(data.path(), deleted)).unwrap();
            assert!(of_size(3).check_size().is_err() && of_size(9).check_size().is_ok(), "without {deleted}");
        }
    }

    #[test]
    fn only_the_configuration_of_a_demo_is_overwritten() {
        let data = tempfile::tempdir().unwrap();
        let firsts = FirstPorts { quorum: 2888, election: 3888, admin: 8081 };
        let plan = DemoPlan::new(data.path(), local(8080), "2181-2183".parse().unwrap(), firsts).unwrap();
        let file = plan.servers[2].config_file();
        plan.write().unwrap();

        for own in [fs::read_to_string(&file).unwrap().as_str(), "# Written by `zebu demo` at every start.\n", ""] {
            fs::write(&file, own).unwrap();
            assert_eq!(plan.write(), Ok(()), "{own}");
        }

        fs::write(&file, "dataDir=mine\n").unwrap();
        assert!(plan.write().unwrap_err().contains("not written by a demo"));
        assert_eq!(fs::read_to_string(&file).unwrap(), "dataDir=mine\n");
    }

    #[test]
    fn a_data_directory_that_is_a_file_is_refused_with_advice() {
        let file = std::env::temp_dir().join(format!("zebu-demo-plan-{}.tmp", std::process::id()));
        fs::write(&file, "").unwrap();
        let firsts = FirstPorts { quorum: 2888, election: 3888, admin: 8081 };
        let plan = DemoPlan::new(&file, local(8080), "2181-2183".parse().unwrap(), firsts);
        let reason = plan.unwrap().write().unwrap_err();
        fs::remove_file(&file).unwrap();
        assert!(reason.contains("--data DIR") && !reason.contains('\n'), "{reason}");
    }
}
