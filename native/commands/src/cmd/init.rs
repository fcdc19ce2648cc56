//! `zebu init`: writes the configuration of a new server.

use crate::output::say_error;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use zebu_protocol::config::MemberKind;
use zebu_server::config_file::{MAX_ID, ServerLine, SessionSecrets, bracketed};
use zebu_server::platform::file::{create_dirs, with_mode};
use zebu_server::platform::user::shell_word;

/// Write the configuration of a new server.
#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub struct Args {
    /// Directory in which to create zoo.cfg and the data directory. Missing directories are created.
    #[arg(value_name = "DIR")]
    dir: PathBuf,
    /// All servers of the ensemble. Give the same list, in the same order, on every server. Without this option, the
    /// server is standalone.
    #[arg(short, long, alias = "server", value_name = "HOST,…", value_delimiter = ',', requires = "id")]
    servers: Vec<String>,
    /// Id of this server: its position in --servers, starting at 1.
    #[arg(long, value_name = "N", requires = "servers")]
    id: Option<usize>,
    /// Port for clients.
    #[arg(long, value_name = "PORT", default_value_t = 2181, value_parser = clap::value_parser!(u16).range(1..))]
    client_port: u16,
    /// Port of the AdminServer. Servers on the same host need different ones.
    #[arg(long, value_name = "PORT", default_value_t = 8080, value_parser = clap::value_parser!(u16).range(1..))]
    admin_port: u16,
    /// Create DIR/session-secret, so that sessions can't be taken over by their id. Only for server 1 or a standalone
    /// server. All servers of the ensemble must be Zebu servers.
    #[arg(long, conflicts_with = "session_secret_file")]
    new_session_secret: bool,
    /// Use this copy of the ensemble's session secret. The server reads it at each start.
    #[arg(long, value_name = "FILE")]
    session_secret_file: Option<PathBuf>,
}

const AFTER_HELP: &str = "\
Examples:
  zebu init /srv/zookeeper
  zebu init /srv/zookeeper --servers zk1,zk2,zk3 --id 1 --new-session-secret
  zebu init /srv/zookeeper --servers zk1,zk2,zk3 --id 2 --session-secret-file /srv/zookeeper/session-secret

Servers talk to each other on ports 2888 and 3888. For other ports, write each entry of --servers as
HOST:QUORUMPORT:ELECTIONPORT. Existing files are never overwritten.";

/// The ports between servers, as in Apache's documentation.
const QUORUM_PORTS: &str = "2888:3888";

/// Runs it.
pub fn run(args: Args) -> ExitCode {
    match execute(&args).and_then(|text| print(&text).map_err(|error| format!("can't write the result: {error}"))) {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            say_error!("zebu init: {why}");
            ExitCode::FAILURE
        }
    }
}

fn print(text: &str) -> io::Result<()> {
    match io::stdout().lock().write_all(text.as_bytes()) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        written => written,
    }
}

/// Writes the files and returns what to do next.
fn execute(args: &Args) -> Result<String, String> {
    let servers = members(&args.servers)?;
    if i64::try_from(servers.len()).is_ok_and(|count| count > MAX_ID) {
        return Err(format!("an ensemble can have at most {MAX_ID} servers"));
    }
    if let Some(id) = args.id
        && !(1..=servers.len()).contains(&id)
    {
        return Err(format!(
            "--id {id} is not a position in the --servers list; use a number from 1 to {}",
            servers.len()
        ));
    }
    check_own_ports(args, &servers)?;

    let dir = std::path::absolute(&args.dir).map_err(|error| format!("{}: {error}", args.dir.display()))?;
    let data = dir.join("data");
    let secret = secret_file(args, &dir)?;
    let text = config(&data, secret.as_deref(), args, &servers)?;

    fs::create_dir_all(&dir)
        .and_then(|()| create_dirs(&data))
        .map_err(|error| format!("can't create {}: {error}", data.display()))?;
    let mut files = Vec::new();
    if let Some(id) = args.id {
        files.push((data.join("myid"), format!("{id}\n"), 0o666));
    }
    if let Some(file) = secret.filter(|_| args.new_session_secret) {
        let text = SessionSecrets::generate().map_err(|error| format!("can't make a session secret: {error}"))?;
        files.push((file, text, 0o600));
    }
    files.push((dir.join("zoo.cfg"), text, 0o666));

    Ok(write_new(&files)? + "\n" + &next_steps(&dir.join("zoo.cfg"), args, &servers))
}

/// Checks that this server can open all its ports.
fn check_own_ports(args: &Args, servers: &[ServerLine]) -> Result<(), String> {
    let mut ports = vec![("--client-port", args.client_port), ("--admin-port", args.admin_port)];
    if let Some(own) = args.id.and_then(|id| servers.get(id.checked_sub(1)?)) {
        ports.extend([("--servers", own.quorum_port), ("--servers", own.election_port)]);
    }

    let mut used = BTreeMap::new();
    for (option, port) in ports {
        if let Some(other) = used.insert(port, option) {
            return Err(format!("port {port} is used twice, by {other} and {option}; give one of them another port"));
        }
    }
    Ok(())
}

/// The value of `sessionSecretFile`.
fn secret_file(args: &Args, dir: &Path) -> Result<Option<PathBuf>, String> {
    if args.new_session_secret {
        // The same command on each host must not give each its own secret.
        if args.id.is_some_and(|id| id != 1) {
            return Err("all servers need the same session secret, so only server 1 can create it; copy its file \
                        session-secret to this host, and use --session-secret-file FILE"
                .into());
        }
        return Ok(Some(dir.join("session-secret")));
    }

    let Some(file) = &args.session_secret_file else { return Ok(None) };
    SessionSecrets::load(file).map_err(|why| format!("--session-secret-file {}: {why}", file.display()))?;
    std::path::absolute(file).map(Some).map_err(|error| format!("{}: {error}", file.display()))
}

/// Creates all files, each with its text and mode, or none of them. Returns a line for each.
fn write_new(files: &[(PathBuf, String, u32)]) -> Result<String, String> {
    if let Some((old, ..)) = files.iter().find(|(file, ..)| file.exists()) {
        return Err(format!("{} already exists; nothing was written", old.display()));
    }
    let mut out = String::new();
    for (index, (file, text, mode)) in files.iter().enumerate() {
        let created = with_mode(*mode).write(true).create_new(true).open(file);
        if let Err(error) = created.and_then(|mut open| open.write_all(text.as_bytes())) {
            // None of these files existed before. What is left would stop the next attempt.
            let left =
                files.iter().take(index + 1).filter(|(file, ..)| fs::remove_file(file).is_err() && file.exists());
            let left: String = left.map(|(file, ..)| format!("; delete {}", file.display())).collect();
            return Err(format!("can't write {}: {error}{left}", file.display()));
        }
        out += &format!("wrote {}\n", file.display());
    }
    Ok(out)
}

/// Reads the list of servers. A host without ports gets the usual ones.
fn members(words: &[String]) -> Result<Vec<ServerLine>, String> {
    let mut used = BTreeSet::new();
    let mut servers = Vec::new();
    for word in words {
        let word = word.trim();
        let (host, role) = match word.rsplit_once(':') {
            Some((host, "observer")) => (host, ":observer"),
            _ => (word, ""),
        };
        let with_ports = || ServerLine::parse(0, &format!("{host}:{QUORUM_PORTS}{role}"));
        let server = ServerLine::parse(0, word).or_else(with_ports);
        // The client port of the other servers is not needed, and that of this server has its own option.
        let server = server.filter(|server| server.client.is_none()).ok_or_else(|| {
            format!(
                "invalid server {word:?}: expected HOST or HOST:QUORUMPORT:ELECTIONPORT, optionally followed by \
                 :observer; put IPv6 addresses in brackets"
            )
        })?;
        for port in [server.quorum_port, server.election_port] {
            if !used.insert((server.host.clone(), port)) {
                let host = &server.host;
                return Err(format!(
                    "port {port} is used twice on {host}; servers on the same host need their own ports, for example \
                     {host}:2888:3888,{host}:2889:3889"
                ));
            }
        }
        servers.push(server);
    }
    Ok(servers)
}

/// The text of `zoo.cfg`.
fn config(data: &Path, secret: Option<&Path>, args: &Args, servers: &[ServerLine]) -> Result<String, String> {
    let secret = match secret {
        Some(file) => format!("sessionSecretFile={}", path_value(file)?),
        None => "#sessionSecretFile=/path/to/session-secret".into(),
    };
    let mut text = format!(
        "\
# Configuration of a ZooKeeper server. After a change, restart the server.

# Directory for snapshots and the transaction log.
dataDir={}
# A separate disk for the transaction log makes writes faster.
#dataLogDir=/path/on/another/disk

# Port for clients, on all addresses of this host.
clientPort={}
# To accept clients on one address only, uncomment this line.
#clientPortAddress=127.0.0.1
# Maximum number of connections from one client IP address. Set it to 0 for no limit.
maxClientCnxns=60
# With a secret, sessions can't be taken over by their id. All servers must be Zebu servers with the same secret.
# Read docs/security.md before you change this in an ensemble that has clients.
{secret}

# Basic time unit in milliseconds. Session timeouts are between 2 and 20 ticks.
tickTime=2000
# Time limit, in ticks, for a server to connect to the leader and synchronise. Increase it for large data sets.
initLimit=10
# A leader and a follower close their connection after this many ticks without a message.
syncLimit=5

# Hours between purges of old snapshots and logs, and how many snapshots to keep.
autopurge.purgeInterval=1
autopurge.snapRetainCount=3

# Four-letter commands that are allowed on the client port, for monitoring.
4lw.commands.whitelist=srvr,mntr,ruok
# Port of the AdminServer (monitoring over HTTP). Only programs on this host can connect.
admin.serverPort={}
# Its commands that show or replace znodes check the ACL of every znode, not only that of /.
admin.checkEveryAcl=true
# To serve Prometheus metrics at http://HOST:7000/metrics, uncomment this line.
#metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider
",
        path_value(data)?,
        args.client_port,
        args.admin_port
    );
    if !servers.is_empty() {
        text.push_str("\n# Ensemble members, as host:quorumPort:electionPort. Use the same lines on all servers.\n");
    }
    for (id, server) in (1..).zip(servers) {
        let role = if server.kind == MemberKind::Observer { ":observer" } else { "" };
        text.push_str(&format!("server.{id}={server}{role}\n"));
    }
    Ok(text)
}

fn path_value(path: &Path) -> Result<String, String> {
    path.to_str()
        .map(escape)
        .ok_or_else(|| format!("the path {} is not valid UTF-8; choose another directory", path.display()))
}

/// Escapes a value for a Java properties file. Apache's server reads such files as Latin-1.
pub fn escape(value: &str) -> String {
    let mut units = [0; 2];
    let mut escaped = String::new();
    for c in value.chars() {
        match c {
            '\\' => escaped.push_str("\\\\"),
            ' '..='~' => escaped.push(c),
            _ => c.encode_utf16(&mut units).iter().for_each(|unit| escaped.push_str(&format!("\\u{unit:04x}"))),
        }
    }
    escaped
}

fn next_steps(file: &Path, args: &Args, servers: &[ServerLine]) -> String {
    let client_port = args.client_port;
    let file = shell_word(&file.display().to_string());
    let voters = servers.iter().filter(|server| server.kind == MemberKind::Participant).count();
    let mut text = String::new();
    if servers.len() > 1 {
        text.push_str("Run the same command on the other servers, each with its own --id.\n");
    }
    if args.new_session_secret && servers.len() > 1 {
        text.push_str(
            "Copy session-secret to them first, and replace --new-session-secret with --session-secret-file FILE.\n",
        );
    }
    if !args.new_session_secret && args.session_secret_file.is_none() {
        text.push_str("This server has no session secret. To protect sessions, see sessionSecretFile in zoo.cfg.\n");
    }
    if voters > 0 && voters % 2 == 0 {
        let less = voters - 1;
        text.push_str(&format!(
            "An ensemble of {voters} voters tolerates only as many failures as an ensemble of {less}. Use an \
             odd number of voters.\n"
        ));
    }
    let hosts: BTreeSet<_> = servers.iter().map(|server| &server.host).collect();
    let status = match servers {
        [] => format!("localhost:{client_port}"),
        // Servers on the same host have different client ports, and only this server's is known.
        _ if hosts.len() < servers.len() => format!("localhost:{client_port}"),
        _ => {
            let address = |server: &ServerLine| format!("{}:{client_port}", bracketed(&server.host));
            servers.iter().map(address).collect::<Vec<_>>().join(",")
        }
    };
    text + &format!("Start the server:  zebu serve {file}\nCheck the status:  zebu status {status}\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_server::config_file::ZooCfg;

    fn init(dir: &Path, servers: &[&str], id: Option<usize>) -> Result<String, String> {
        let servers = servers.iter().map(ToString::to_string).collect();
        execute(&Args {
            dir: dir.into(),
            servers,
            id,
            client_port: 2181,
            admin_port: 8080,
            new_session_secret: false,
            session_secret_file: None,
        })
    }

    #[test]
    fn a_server_accepts_the_files() {
        let root = tempfile::tempdir().expect("a directory");
        for (name, servers, id) in [
            ("alone", &[][..], None),
            ("a b\\c ü€😀", &[], None),
            ("member", &["zk1", "10.0.0.2", "[::1]:2889:3889", "zk4:observer"], Some(3)),
        ] {
            let dir = root.path().join(name);
            init(&dir, servers, id).expect("written");
            let cfg = ZooCfg::load(&dir.join("zoo.cfg")).expect("valid");
            assert!(cfg.remarks.is_empty(), "{:?}", cfg.remarks);
            assert_eq!((cfg.standalone, cfg.data_dir), (servers.is_empty(), dir.join("data")));
            assert_eq!(cfg.id.0, id.map_or(1, |id| i64::try_from(id).expect("small")));
            assert_eq!(cfg.servers.len(), servers.len().max(1));
        }
    }

    #[test]
    fn existing_files_stay() {
        let dir = tempfile::tempdir().expect("a directory");
        fs::write(dir.path().join("zoo.cfg"), "mine").expect("written");
        let error = init(dir.path(), &["a", "b", "c"], Some(1)).expect_err("refused");
        assert!(error.contains("zoo.cfg already exists"), "{error}");
        assert_eq!(fs::read_to_string(dir.path().join("zoo.cfg")).expect("readable"), "mine");
        assert!(!dir.path().join("data/myid").exists());
    }

    #[test]
    fn wrong_servers_are_explained() {
        let dir = tempfile::tempdir().expect("a directory");
        for (servers, id, expected) in [
            (&["a", "b"][..], 3, "use a number from 1 to 2"),
            (&["a", "b"], 0, "use a number from 1 to 2"),
            (&["a", "a"], 1, "port 2888 is used twice on a"),
            (&["a", "b:2181:3888"], 2, "port 2181 is used twice, by --client-port and --servers"),
            (&["a:2888:8080"], 1, "port 8080 is used twice, by --admin-port and --servers"),
            (&["a:1"], 1, "invalid server \"a:1\""),
            (&["a:1:2;3"], 1, "invalid server \"a:1:2;3\""),
            (&["a", ""], 1, "invalid server \"\""),
        ] {
            let error = init(&dir.path().join("new"), servers, Some(id)).expect_err("refused");
            assert!(error.contains(expected), "{error}");
        }
        assert!(!dir.path().join("new").exists());
    }

    #[test]
    fn the_next_steps_name_the_servers() {
        let dir = tempfile::tempdir().expect("a directory");
        let out = init(&dir.path().join("it's"), &["a", "b"], Some(1)).expect("written");
        assert!(out.contains("An ensemble of 2 voters tolerates only as many failures as an ensemble of 1"), "{out}");
        assert!(out.contains("zebu status a:2181,b:2181\n") && out.contains("it'\\''s/zoo.cfg'\n"), "{out}");
    }
}
