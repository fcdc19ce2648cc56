//! Where a command finds its servers, and how it logs in there.

use super::access::{self, Access, AccessError, AccessFlags};
use super::login::{AuthFileError, Login, SaslLogin};
use super::own_server::{self, StoresError};
use super::status::ClientOptions;
use crate::output::say_error;
use std::fs::File;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;
use zebu_client::client::{ConnectString, Credential, HostError, HostPort};
use zebu_protocol::id::ServerId;
use zebu_server::config_file::{ConfigError, Endpoints, JavaArgs, Stores, ZooCfg};
use zebu_server::tls::{ClientTls, ClientTlsCfg, TlsError};

pub use super::target::{Target, directory_advice};

/// The directory of the server's configuration in packages.
pub const DEFAULT_DIR: &str = "/etc/zebu";

/// The file beside `zoo.cfg` with the operator's login.
pub const OPERATOR_LOGIN: &str = "operator.login";

/// Why a command doesn't know how to reach its servers.
#[derive(Debug, thiserror::Error)]
pub enum RouteError {
    #[error(transparent)]
    Access(#[from] AccessError),
    #[error("ZEBU_SERVER: {0}")]
    Variable(HostError),
    #[error("{0}; give a server's zoo.cfg, its directory, or an address such as zk1:2181")]
    Config(#[from] ConfigError),
    #[error("{0}; run this as root or as the server's user")]
    Denied(ConfigError),
    #[error("{} has no fixed client port{}; give the server's address instead", .0.display(), .1)]
    NoPort(PathBuf, &'static str),
    #[error("server {} of {} was removed from its ensemble, and its client port with it; give \
         the zoo.cfg or the address of a member", .1, .0.display())]
    Removed(PathBuf, ServerId),
    #[error("{}: {}", .0.display(), .1)]
    Stores(PathBuf, StoresError),
    #[error(transparent)]
    Tls(#[from] TlsError),
    #[error(transparent)]
    OperatorLogin(#[from] AuthFileError),
}

impl RouteError {
    fn no_port(endpoints: &Endpoints, uses_tls: bool) -> RouteError {
        let file = endpoints.file.clone();
        match endpoints.id {
            Some(id) if endpoints.ensemble.is_some() && endpoints.own_line().is_none() => RouteError::Removed(file, id),
            Some(_) | None => RouteError::NoPort(file, if uses_tls { " for TLS" } else { "" }),
        }
    }

    /// 2 for a mistake in the command line, as for those that clap finds, and otherwise 1.
    pub fn exit_code(&self) -> ExitCode {
        let is_usage = matches!(self, RouteError::Access(AccessError::Incomplete(_)));
        if is_usage { ExitCode::from(2) } else { ExitCode::FAILURE }
    }
}

/// Whose login a route has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Who {
    /// There is neither a login nor a certificate of the user.
    Anonymous,
    /// The options or variables give a login or a certificate.
    Given,
    /// The operator, with the login in this file.
    Operator(PathBuf),
    /// Anonymous, because this user may not read this file with the operator's login.
    NotOperator(PathBuf),
}

impl Who {
    /// Who the options and variables make a command.
    pub fn of(access: &Access) -> Who {
        if access.login.is_empty() && access.identity.is_none() { Who::Anonymous } else { Who::Given }
    }
}

/// The servers of a command, and what it needs to talk to them.
#[derive(Debug)]
pub struct Route {
    /// The given addresses, or the server of a `zoo.cfg` and then the other members.
    pub servers: ConnectString,
    /// Whether nothing named a server, so that `servers` is only this host's, without the operator's login.
    pub is_default: bool,
    /// What the `zoo.cfg` tells every user, if the route comes from one.
    pub endpoints: Option<Box<Endpoints>>,
    pub tls: Option<ClientTls>,
    pub credentials: Vec<Credential>,
    pub sasl: Option<SaslLogin>,
    pub who: Who,
}

impl Route {
    /// The route to `target`, or else to `ZEBU_SERVER`, to the server that `zebu init` has set up on this host, or to
    /// `localhost:2181`.
    ///
    /// # Errors
    /// An option or a file can't be used.
    pub fn find(target: Option<&Target>, flags: &AccessFlags) -> Result<Route, RouteError> {
        let target = match target {
            Some(target) => Some(target.clone()),
            None => default_target()?,
        };
        let access = flags.read()?;
        Route::to(target, access)
    }

    /// Like [`Route::find`], for commands that act as an application. If nothing names a server, they only learn the port
    /// and TLS from [`DEFAULT_DIR`]. A script must not become a superuser, or reach other hosts, without asking for it.
    pub fn find_for_application(target: Option<&Target>, flags: &AccessFlags) -> Result<Route, RouteError> {
        let is_named = target.is_some() || access::variable("ZEBU_SERVER").is_some();
        match operated_dir() {
            Some(dir) if !is_named => Route::to_local_port(&endpoints(dir)?, flags.read()?),
            Some(_) | None => Route::find(target, flags),
        }
    }

    fn to_local_port(endpoints: &Endpoints, access: Access) -> Result<Route, RouteError> {
        let (access, uses_tls) = choose_port(endpoints, access);
        let endpoint = if uses_tls { &endpoints.secure } else { &endpoints.plain };
        let Some(endpoint) = endpoint else {
            return Err(RouteError::no_port(endpoints, uses_tls));
        };
        // An ACL may admit only the loopback address.
        let host = endpoint.host.clone().unwrap_or_else(|| "localhost".into());
        let tls = if uses_tls { Some(tls_at(endpoints, &endpoints.stores, &host, &access)?) } else { None };

        let servers = ConnectString { hosts: vec![HostPort { host, port: endpoint.port }], chroot: Default::default() };
        let who = Who::of(&access);
        let Login { credentials, sasl } = access.login;
        Ok(Route { servers, is_default: true, endpoints: None, tls, credentials, sasl, who })
    }

    /// The route to `target`, or else to `localhost:2181`. For commands that must not reach a server by default.
    pub fn to(target: Option<Target>, access: Access) -> Result<Route, RouteError> {
        match target {
            Some(Target::Addresses(servers)) => Route::to_addresses(servers, access),
            Some(Target::Config(path)) => Route::to_server(endpoints(&path)?, access),
            None => Route::to_localhost(access),
        }
    }

    fn to_localhost(access: Access) -> Result<Route, RouteError> {
        let hosts = vec![HostPort { host: "localhost".into(), port: 2181 }];
        let route = Route::to_addresses(ConnectString { hosts, chroot: Default::default() }, access)?;
        Ok(Route { is_default: true, ..route })
    }

    /// The route to exactly these addresses. They never get the operator's login.
    pub fn to_addresses(servers: ConnectString, access: Access) -> Result<Route, RouteError> {
        let tls = given_tls(&access)?;
        let who = Who::of(&access);
        let Login { credentials, sasl } = access.login;
        Ok(Route { servers, is_default: false, endpoints: None, tls, credentials, sasl, who })
    }

    /// The route to the server of a `zoo.cfg`, and to the other members.
    pub fn to_server(endpoints: Endpoints, access: Access) -> Result<Route, RouteError> {
        let (access, uses_tls) = choose_port(&endpoints, access);
        let endpoint = if uses_tls { &endpoints.secure } else { &endpoints.plain };

        let own = endpoint.as_ref().map(|endpoint| own_server::address(&endpoints, endpoint));
        let hosts = own_server::with_members(&endpoints, own, uses_tls);
        let Some(first) = hosts.first() else {
            return Err(RouteError::no_port(&endpoints, uses_tls));
        };

        let tls = if uses_tls { Some(tls_at(&endpoints, &endpoints.stores, &first.host, &access)?) } else { None };
        let (who, Login { credentials, sasl }) = login_at(&endpoints, access)?;
        let servers = ConnectString { hosts, chroot: Default::default() };
        Ok(Route { servers, is_default: false, endpoints: Some(endpoints.into()), tls, credentials, sasl, who })
    }

    /// For commands that ask about one server, where another member must not answer in its place.
    ///
    /// # Errors
    /// The route comes from a `zoo.cfg` that only has the ports of other members.
    pub fn require_own_server(&self) -> Result<(), RouteError> {
        let Some(endpoints) = &self.endpoints else { return Ok(()) };
        let uses_tls = self.tls.is_some();
        let own = if uses_tls { &endpoints.secure } else { &endpoints.plain };
        if own.is_some() { Ok(()) } else { Err(RouteError::no_port(endpoints, uses_tls)) }
    }

    /// What the user may have meant instead. For a command that gets nowhere on this route.
    pub fn advice(&self) -> Option<String> {
        let login = File::open(Path::new(DEFAULT_DIR).join(OPERATOR_LOGIN));
        if self.is_default && login.is_err_and(|error| error.kind() == ErrorKind::PermissionDenied) {
            return Some(format!("to use the settings in {DEFAULT_DIR}, run this as root or as the server's user"));
        }

        let [HostPort { host, .. }] = &self.servers.hosts[..] else { return None };
        if self.is_default || self.endpoints.is_some() {
            return None;
        }
        let mut below = String::from("/zoo.cfg");
        self.servers.chroot.to_server(&mut below);
        directory_advice(host, Some(&below))
    }

    /// All settings of the route's `zoo.cfg`; `None` if the route doesn't come from one.
    ///
    /// # Errors
    /// A server would not start with the file, or this user may not read its secrets or its data directory.
    pub fn config(&self) -> Result<Option<ZooCfg>, ConfigError> {
        let Some(endpoints) = &self.endpoints else { return Ok(None) };
        ZooCfg::review(&endpoints.file, &JavaArgs::default())?.result.map(Some)
    }

    /// The settings for a session at one of the servers.
    pub fn options(&self) -> ClientOptions {
        // The operator's login may be valid only at the server of its zoo.cfg.
        let first = if self.endpoints.is_some() { self.servers.hosts.first().cloned() } else { None };
        ClientOptions {
            to: self.servers.clone(),
            first,
            timeout: Duration::from_secs(10),
            read_only: false,
            credentials: self.credentials.clone(),
            sasl: self.sasl.clone(),
            tls: self.tls.clone(),
        }
    }

    /// The settings for a session at this one server.
    pub fn options_at(&self, address: &HostPort) -> ClientOptions {
        ClientOptions {
            to: ConnectString { hosts: vec![address.clone()], chroot: Default::default() },
            ..self.options()
        }
    }
}

/// The options that apply to the server of a `zoo.cfg`, and whether to use its port for TLS.
fn choose_port(endpoints: &Endpoints, access: Access) -> (Access, bool) {
    // The variables may be meant for another ensemble.
    let access = if endpoints.secure.is_none() && !access.is_tls_an_option { access.without_tls() } else { access };
    let wants_tls = access.ca.is_some() || access.identity.is_some() || endpoints.enforces_certificates;
    let has_only_tls = endpoints.plain.is_none() && endpoints.secure.is_some();
    (access, wants_tls || has_only_tls)
}

/// What a command without `--server` talks to; `None` if that is its own default address.
pub fn default_target() -> Result<Option<Target>, RouteError> {
    if let Some(text) = access::variable("ZEBU_SERVER") {
        return text.parse().map(Some).map_err(RouteError::Variable);
    }

    Ok(operated_dir().map(|dir| Target::Config(dir.into())))
}

/// [`DEFAULT_DIR`], if this user is the operator of a server there.
pub fn operated_dir() -> Option<&'static Path> {
    let dir = Path::new(DEFAULT_DIR);
    // Only `zebu init` writes this file, so the configuration is not the package's sample.
    if File::open(dir.join(OPERATOR_LOGIN)).is_ok() { Some(dir) } else { None }
}

/// Reads a `zoo.cfg`, or the one in a directory.
pub fn endpoints(path: &Path) -> Result<Endpoints, RouteError> {
    Endpoints::read(path).map_err(|error| match &error {
        ConfigError::Unreadable { error: cause, .. } if cause.kind() == ErrorKind::PermissionDenied => {
            RouteError::Denied(error)
        }
        _ => RouteError::Config(error),
    })
}

/// TLS for the port of a server's `zoo.cfg` that has these stores.
pub fn tls_at(endpoints: &Endpoints, stores: &Stores, host: &str, access: &Access) -> Result<ClientTls, RouteError> {
    let tls = own_server::tls(stores, host, access).map_err(|error| match error {
        // That file has nothing to do with the configuration.
        StoresError::Given(error) => RouteError::Tls(error),
        other => RouteError::Stores(endpoints.file.clone(), other),
    })?;
    // A server that asks for no certificate doesn't mind what is wrong with its own.
    if stores.needs_certificate || access.identity.is_some() {
        warn_of_problem(&tls);
    }
    Ok(tls)
}

/// TLS as the options ask for it.
pub fn given_tls(access: &Access) -> Result<Option<ClientTls>, RouteError> {
    let Some(ca) = access.ca.clone() else {
        if access.identity.is_some() || !access.check_names {
            let why = "--cert and --insecure-no-hostname need --ca (or ZEBU_CA), or a server's zoo.cfg after -s";
            return Err(AccessError::Incomplete(why).into());
        }
        return Ok(None);
    };
    let cfg = ClientTlsCfg { ca, identity: access.identity.clone(), check_names: access.check_names };
    Ok(Some(ClientTls::new(&cfg).inspect(warn_of_problem)?))
}

/// Warns if servers will refuse the certificate.
fn warn_of_problem(tls: &ClientTls) {
    if let Some(problem) = tls.problem() {
        say_error!("zebu: warning: {}", problem.text);
    }
}

/// The user's own login, or else the operator's.
pub fn login_at(endpoints: &Endpoints, access: Access) -> Result<(Who, Login), RouteError> {
    if Who::of(&access) == Who::Given {
        return Ok((Who::Given, access.login));
    }

    let file = endpoints.file.with_file_name(OPERATOR_LOGIN);
    match File::open(&file).map_err(|error| error.kind()) {
        Err(ErrorKind::NotFound) => Ok((Who::Anonymous, Login::default())),
        Err(ErrorKind::PermissionDenied) => Ok((Who::NotOperator(file), Login::default())),
        // Reading reports other errors.
        Ok(_) | Err(_) => {
            let login = Login::read(&file)?;
            warn_of_mismatch(endpoints, &file, &login);
            Ok((Who::Operator(file), login))
        }
    }
}

/// A server accepts a wrong password as that of another user, so only ACLs would show the mistake. It is no error, since
/// the server may have started with other settings.
fn warn_of_mismatch(endpoints: &Endpoints, file: &Path, login: &Login) {
    let is_wrong = |credential: &Credential| {
        credential.scheme == "digest" && !endpoints.is_superuser(credential.auth.as_deref().unwrap_or_default())
    };
    if login.credentials.iter().any(is_wrong) {
        say_error!(
            "zebu: warning: the operator's login in {} doesn't match DigestAuthenticationProvider.superDigest in {}; copy \
             the file from a server that has the same superDigest",
            file.display(),
            endpoints.file.display()
        );
    }
}
