//! `zebu lab`: serves the lab, with running servers, recordings or a data folder in its live mode, or exports it.

use crate::client::access::{self, AccessFlags};
use crate::client::admin_route::{self, AdminRoute, AdminRouteError};
use crate::client::identity::{self, STANDALONE};
use crate::client::login;
use crate::client::roster::Start;
use crate::client::route::{self, Route, Target, Who};
use crate::cmd::demo::{explain_port, explain_wildcard};
use crate::lab::collector::Collector;
use crate::lab::data_folder;
use crate::lab::export::{self, Export};
use crate::lab::files::{EmbeddedLab, LabFiles};
use crate::lab::routes::{self, Live};
use crate::lab::servers::{Given, GivenAddress, LabAccess, Servers};
use crate::output::{say, say_error};
use std::error::Error;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use tokio::net::TcpListener;
use zebu_client::client::HostPort;
use zebu_server::platform::socket::check_free;
use zebu_server::stream::Filter;
use zebu_server::support::entropy;
use zebu_server::support::user_file::SizeLimit;
use zebu_stream::Decoder;

/// Arguments of `zebu lab`.
#[derive(Debug, clap::Args)]
pub struct LabArgs {
    /// Open a file that was saved in the lab or written by `zebu sim`.
    #[arg(group = "source")]
    file: Option<PathBuf>,
    /// Watch running servers, of Zebu or of Apache. Give AdminServer or client addresses; the port defaults to 8080, or
    /// else 2181. One is enough if the other members use the same port. Or give a server's zoo.cfg, or its directory.
    #[arg(short, long, alias = "server", group = "source", value_name = "HOST:PORT,…|ZOO_CFG", value_delimiter = ',', value_parser = target)]
    servers: Vec<Target<GivenAddress>>,
    /// Open a server's recording: one file, or the directory set as recording.dir in zoo.cfg. Repeat the option for
    /// each server.
    #[arg(long, group = "source", value_name = "PATH")]
    recording: Vec<PathBuf>,
    /// Position the recordings at this point in time, for example 2026-03-01T14:03:59Z.
    #[arg(long, requires = "recording", value_name = "TIME")]
    at: Option<jiff::Timestamp>,
    /// Start a simulation from a server's data. Give the server's data directory or its zoo.cfg; no file is changed.
    /// Repeat the option to add other servers.
    #[arg(long, group = "source", value_name = "PATH")]
    data: Vec<PathBuf>,
    /// Show znodes without their data.
    #[arg(long, conflicts_with_all = ["file", "data_bytes"])]
    no_contents: bool,
    /// Address on which to serve the web lab. Anyone who can connect to it can see the znodes and session ids, unless
    /// they were read with credentials [default: 127.0.0.1:8080, or 127.0.0.1:8000 with --servers or --data]
    #[arg(long, value_name = "ADDRESS", value_parser = super::demo::http_address)]
    http: Option<SocketAddr>,
    /// Take the web lab from this directory instead of the built-in copy.
    #[arg(long, value_name = "DIR")]
    lab: Option<PathBuf>,
    /// URL path of the AdminServer's commands, as set by admin.commandURL on the servers.
    #[arg(long, value_name = "PATH", default_value = admin_route::DEFAULT_PATH, value_parser = one_line)]
    command_url: String,
    #[command(flatten)]
    access: AccessFlags,
    #[command(flatten, next_help_heading = "Filter for servers and recordings")]
    filter: Filter,
    #[command(flatten, next_help_heading = "Export")]
    export: Export,
}

fn target(text: &str) -> Result<Target<GivenAddress>, String> {
    Target::parse(text, given_address)
}

fn given_address(text: &str) -> Result<GivenAddress, String> {
    if text.trim().starts_with("https://") {
        return Err("write HOST:PORT without https://, and add --ca FILE for TLS".into());
    }
    let text = text.trim().trim_start_matches("http://").trim_end_matches('/');
    let address: HostPort = text.parse().map_err(|error| format!("{error}"))?;
    let has_port = text.ends_with(&format!(":{}", address.port));
    Ok(if has_port { GivenAddress::new(address) } else { GivenAddress::of_host(address) })
}

fn one_line(text: &str) -> Result<String, &'static str> {
    if text.contains(char::is_control) {
        Err("line breaks and other control characters are not allowed")
    } else {
        Ok(text.into())
    }
}

/// Exports the lab, or serves it until Ctrl-C.
pub fn run(args: LabArgs, lab: EmbeddedLab) -> ExitCode {
    match export_or_serve(args, lab) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            say_error!("zebu lab: {error}");
            ExitCode::FAILURE
        }
    }
}

fn export_or_serve(mut args: LabArgs, lab: EmbeddedLab) -> Result<(), Box<dyn Error>> {
    let files = LabFiles::choose(args.lab.take(), lab)?;
    if let Some(path) = &args.export.path {
        return Ok(export::run(&files, path, args.export.url.as_deref())?);
    }

    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(serve(args, files))
}

async fn serve(mut args: LabArgs, files: LabFiles) -> Result<(), Box<dyn Error>> {
    // On the machine of a server, 8080 belongs to its AdminServer.
    let port = if args.servers.is_empty() && args.data.is_empty() { 8080 } else { 8000 };
    let http = args.http.unwrap_or(SocketAddr::from(([127, 0, 0, 1], port)));
    let refused = |error| explain_port(http, "--http", &error);
    check_free(http).map_err(refused)?;
    let listener = TcpListener::bind(http).await.map_err(refused)?;
    if args.no_contents && args.data.is_empty() {
        args.filter.data_bytes = 0;
    }

    let mut key = None;
    let live = if let Some(path) = &args.file {
        Live::File(read_file(path).map_err(|error| format!("can't open {}: {error}", path.display()))?.into())
    } else if !args.data.is_empty() {
        Live::File(read_data(&args)?.into())
    } else if !args.recording.is_empty() {
        read_recordings(&args)?
    } else if !args.servers.is_empty() {
        let watched = Watched::find(args)?;
        if watched.has_credentials {
            key = Some(access_key()?);
        }
        Live::of(Servers::watch(watched.given, watched.access, Collector::start()), None)
    } else {
        Live::Off
    };
    let page = if matches!(live, Live::Off) { "" } else { "#/live" };
    let query = key.as_ref().map_or_default(|key| format!("?key={key}"));
    files.warn_if_missing();
    say!("The lab is at http://{}/{query}{page}\nPress Ctrl-C to stop.", listener.local_addr()?);
    if let Some(advice) = explain_wildcard(http) {
        say_error!("{advice}");
    }
    Ok(routes::serve(listener, files, live, key).await?)
}

/// A secret for the lab's address.
fn access_key() -> Result<String, String> {
    let bytes = entropy::secret().map_err(|error| format!("the system has no random numbers: {error}"))?;
    Ok(format!("{:032x}", u128::from_be_bytes(bytes)))
}

/// The servers that the lab watches.
struct Watched {
    given: Given,
    access: LabAccess,
    /// Whether the lab reads with credentials that its visitors may not have.
    has_credentials: bool,
}

impl Watched {
    fn find(args: LabArgs) -> Result<Watched, Box<dyn Error>> {
        let given = args.access.read()?;
        let mut addresses = Vec::new();
        for target in &args.servers {
            match target {
                Target::Addresses(address) => addresses.push(address.clone()),
                Target::Config(path) if args.servers.len() == 1 => return Watched::of_config(path, given, args.filter),
                // The other addresses would get the operator's login.
                Target::Config(_) => return Err("give -s either one zoo.cfg, or addresses".into()),
            }
        }

        // The lab waits for servers that don't answer, so it has no error to add this to.
        for advice in addresses.iter().filter_map(|given| route::directory_advice(&given.address.host, None)) {
            say_error!("zebu lab: {advice}");
        }

        let authorization = login::authorization(&given.login.credentials, given.login.sasl.as_ref())?;
        let has_credentials = authorization != "ip" || given.identity.is_some();
        let (command_url, tls, filter) = (args.command_url, route::given_tls(&given)?, args.filter);
        let admin_tls = tls.clone();
        let access = LabAccess { command_url, authorization, tls, admin_tls, filter, is_in_demo: false };
        Ok(Watched { given: Given { addresses, members: None }, access, has_credentials })
    }

    fn of_config(path: &Path, given: access::Access, filter: Filter) -> Result<Watched, Box<dyn Error>> {
        let endpoints = route::endpoints(path)?;
        let admin = match AdminRoute::to_server(&endpoints, given.clone()) {
            Ok(route) => Some(route),
            // The client ports can still be sampled.
            Err(AdminRouteError::Disabled(_)) => None,
            Err(error) => return Err(error.into()),
        };
        let route = Route::to_server(endpoints, given)?;
        let (start, has_own_port) = (start_of(&route), route.require_own_server().is_ok());

        let mut access = LabAccess {
            command_url: admin_route::DEFAULT_PATH.into(),
            authorization: login::authorization(&route.credentials, route.sasl.as_ref())?,
            admin_tls: route.tls.clone(),
            tls: route.tls,
            filter,
            is_in_demo: false,
        };
        let mut addresses = Vec::new();
        for (client, _) in start.given {
            let own = start.own.get(&client).copied();
            addresses.push(GivenAddress::configured(client.clone(), own, Some(client)));
        }
        if let Some(AdminRoute { admin, .. }) = admin {
            // Without a client port of its own, the route begins with another member.
            let own = addresses.pop().filter(|_| has_own_port);
            let (id, client) = own.map_or((None, None), |own| (own.own, own.client));
            addresses = vec![GivenAddress::configured(admin.address, id, client)];
            (access.command_url, access.admin_tls) = (admin.command_url, admin.tls);
        }

        // With TLS, the lab may show the server's own certificate.
        let has_certificate = access.tls.is_some() || access.admin_tls.is_some();
        let has_credentials = has_certificate || matches!(route.who, Who::Given | Who::Operator(_));
        Ok(Watched { given: Given { addresses, members: start.listed }, access, has_credentials })
    }
}

/// A `zoo.cfg` without members also tells that there is no other server, while its own is down.
fn start_of(route: &Route) -> Start {
    let mut start = Start::of(route);
    if start.listed.is_none()
        && let [(client, _)] = &start.given[..]
    {
        start.listed = Some(identity::alone(STANDALONE, client));
        start.own.insert(client.clone(), STANDALONE);
    }
    start
}

fn read_file(path: &Path) -> Result<Vec<u8>, Box<dyn Error>> {
    const OTHER: &str =
        "this is not a file saved by the lab; use --recording for a recording, or --data for a data directory";
    let metadata = path.metadata()?;
    if !metadata.is_file() {
        return Err(OTHER.into());
    }
    let bytes = SizeLimit::LAB_FILE.read(path)?;
    let json = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&bytes).trim_ascii_start();
    if json.starts_with(b"{") {
        return Ok(json.to_vec());
    }
    let mut decoder = Decoder::default();
    decoder.push(&bytes);
    if matches!(decoder.next_record(), Ok(Some(_))) { Ok(bytes) } else { Err(OTHER.into()) }
}

fn read_data(args: &LabArgs) -> Result<Vec<u8>, Box<dyn Error>> {
    if args.filter != Filter::default() {
        return Err("--data loads all znodes; the only filter that works with it is --no-contents".into());
    }
    let (mut origin, settings) = data_folder::ensemble(&args.data)?;
    origin.replace_acls(Filter::without_hashes)?;
    if args.no_contents {
        origin.remove_contents()?;
    }
    let mut bytes = zebu_stream::begin();
    origin.encode_with(&settings, &mut bytes);
    if bytes.len() > Decoder::MAX_RECORD {
        let (size, limit) = (bytes.len() >> 20, Decoder::MAX_RECORD >> 20);
        return Err(format!(
            "the data of all given servers totals {size} MiB, but the lab can load at most {limit} MiB; add \
             --no-contents to load the znodes without their data"
        )
        .into());
    }
    Ok(bytes)
}

#[cfg(feature = "recording")]
fn read_recordings(args: &LabArgs) -> Result<Live, Box<dyn Error>> {
    let at = args.at.map(|at| zebu_protocol::time::Instant(at.as_microsecond().max(0).unsigned_abs()));
    let recordings = crate::lab::recordings::Recordings::open(&args.recording, &args.filter, at)?;
    Ok(Live::Recordings(recordings.into()))
}

#[cfg(not(feature = "recording"))]
fn read_recordings(_: &LabArgs) -> Result<Live, Box<dyn Error>> {
    Err("this program was built without the feature `recording`; use a default build".into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser as _;
    use zebu_protocol::disk::names::Compression;
    use zebu_protocol::disk::txn_log;
    use zebu_protocol::id::{SessionId, Zxid};
    use zebu_protocol::tree::Tree;
    use zebu_protocol::wire::record::{Acl, Id, perms};
    use zebu_protocol::wire::txn::{Txn, TxnBody, TxnHeader};
    use zebu_server::store::snapshots;

    #[derive(clap::Parser)]
    struct Command {
        #[command(flatten)]
        args: LabArgs,
    }

    #[test]
    fn a_data_directory_is_served_without_password_hashes() {
        let acl = |user: &str| {
            vec![Acl { perms: perms::ALL, id: Id { scheme: "digest".into(), id: format!("{user}:HASH") } }]
        };
        let create = |user: &str| TxnBody::Create {
            v2: false,
            path: format!("/{user}"),
            data: None,
            acl: acl(user),
            ephemeral: false,
            parent_cversion: -1,
        };
        let txn = |zxid, body| Txn {
            header: TxnHeader { session: SessionId(1), cxid: 1, zxid: Zxid(zxid), time_ms: 1 },
            body,
            digest: None,
        };
        let root = tempfile::tempdir().unwrap();
        let dir = root.path().join("version-2");
        std::fs::create_dir(&dir).unwrap();
        let mut tree = Tree::new();
        tree.apply(&txn(1, create("table")));
        snapshots::write(&dir, &tree, Compression::None).unwrap();
        let bodies = [
            create("table"),
            create("plain"),
            TxnBody::CreateContainer { path: "/c".into(), data: None, acl: acl("container"), parent_cversion: -1 },
            TxnBody::CreateTtl { path: "/t".into(), data: None, acl: acl("ttl"), parent_cversion: -1, ttl_ms: 1 },
            TxnBody::SetAcl { path: "/c".into(), acl: acl("set"), version: 1 },
            TxnBody::Multi { txns: vec![create("multi")] },
        ];
        let mut log = bytes::BytesMut::new();
        txn_log::put_header(&mut log);
        for (zxid, body) in (1..).zip(bodies) {
            txn_log::put_record(&mut log, &txn(zxid, body).encode());
        }
        std::fs::write(dir.join("log.1"), log).unwrap();
        for no_contents in [false, true] {
            let args = Command::parse_from(["lab", "--data", dir.to_str().unwrap()]).args;
            let served = read_data(&LabArgs { no_contents, ..args }).unwrap();
            let text = String::from_utf8_lossy(&served);
            assert!(!text.contains("HASH"));
            for user in ["table", "plain", "container", "ttl", "set", "multi"] {
                assert!(text.contains(&format!("{user}:x")), "{user}");
            }
        }
    }
}
