//! What a client needs from a server's `zoo.cfg`.

use super::error::ConfigError;
use super::java::{self, JavaArgs, JavaSettings};
use super::keys::Keys;
use super::members::{self, ServerLine};
use super::observation::{self, Admin};
use super::settings::{self, SettingState};
use super::tls::{self, Store};
use super::{membership, parse, properties, security, text};
use crate::support::user_file::SizeLimit;
use std::collections::BTreeMap;
use std::net::UdpSocket;
use std::path::{Path, PathBuf};
use tracing::debug;
use zebu_config_file::members::{ensemble, server_lines, stands_alone};
use zebu_protocol::auth::{self, DigestHash};
use zebu_protocol::config::{AccessRules, Ensemble, Secret};
use zebu_protocol::id::ServerId;

/// The ports of a server, its certificates, and the other members.
#[derive(Clone, Debug)]
pub struct Endpoints {
    /// The configuration file itself.
    pub file: PathBuf,
    /// This server's id, if it is a member or has been one, and this user can find that out.
    pub id: Option<ServerId>,
    /// The members. A standalone server has at most its own line.
    pub servers: BTreeMap<ServerId, ServerLine>,
    /// The same members, with their groups and weights. `None` without members.
    pub ensemble: Option<Ensemble>,
    /// The plain client port.
    pub plain: Option<Endpoint>,
    /// The client port for TLS. With `client.portUnification`, it may be the plain one.
    pub secure: Option<Endpoint>,
    /// Whether the server only admits clients that have logged in with a certificate.
    pub enforces_certificates: bool,
    /// The stores of the client port.
    pub stores: Stores,
    /// The AdminServer, unless it is turned off.
    pub admin: Option<Admin>,
    /// How the AdminServer uses TLS, if it does.
    pub admin_tls: Option<AdminTls>,
    /// `DigestAuthenticationProvider.superDigest`.
    super_digest: Option<Secret>,
    digest_hash: Option<DigestHash>,
}

/// HTTPS at the AdminServer.
#[derive(Clone, Debug)]
pub struct AdminTls {
    /// Whether it refuses plain HTTP.
    pub is_required: bool,
    /// The stores that it shares with the quorum port.
    pub stores: Stores,
}

/// An address on which a server listens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    /// `None` for all addresses.
    pub host: Option<String>,
    /// The port.
    pub port: u16,
}

/// The stores of a port. They may be unreadable for this user.
#[derive(Clone, Debug)]
pub struct Stores {
    /// The server's certificate and key.
    pub key: Option<Store>,
    /// The authorities.
    pub trust: Option<Store>,
    /// Whether the port refuses a client without a certificate.
    pub needs_certificate: bool,
}

impl Endpoints {
    /// Reads only the keys for this from `path`, which is `zoo.cfg` or its directory. So the file may have others that a
    /// server refuses, and this user needs no access to the secrets or the data.
    ///
    /// # Errors
    /// The file or its dynamic configuration file can't be read, or one of these keys is wrong.
    pub fn read(path: &Path) -> Result<Endpoints, ConfigError> {
        let file = if path.is_dir() { path.join("zoo.cfg") } else { path.into() };
        let entries = entries(&file)?;
        let keys = &mut Keys::new(&file, &entries);

        let data_dir = locate(&file, &parse::data_dir(keys)?);
        let (servers, ensemble) = listed_servers(&file, keys)?;
        let id = if servers.len() > 1 || !stands_alone(keys, &servers)? {
            stored_id(&data_dir).or_else(|| local_member(&servers, keys))
        } else {
            servers.keys().next().copied()
        };
        let own = id.and_then(|id| servers.get(&id));

        let secure_address = members::secure_entries(keys, own)?;
        keys.imply(&secure_address);
        let (host, port) = parse::client_address(keys, own)?;
        let plain = Endpoint::new(host, port);
        let mut secure = Endpoint::new(keys.host("secureClientPortAddress")?.flatten(), keys.port("secureClientPort")?);
        if secure.is_none() && keys.flag("client.portUnification", false)? {
            secure.clone_from(&plain);
        }

        let needs_certificate = keys.one_of("ssl.clientAuth", &["need", "want", "none"])?.is_none_or(|it| it == "need");
        Ok(Endpoints {
            id,
            plain,
            secure,
            enforces_certificates: enforces_certificates(keys)?,
            stores: Stores::read(&file, keys, "ssl", needs_certificate)?,
            admin: observation::admin(keys)?,
            admin_tls: admin_tls(&file, keys)?,
            super_digest: keys.find("DigestAuthenticationProvider.superDigest").map(|entry| Secret::new(&entry.value)),
            digest_hash: security::digest_hash_with_charset(keys)?,
            ensemble: if servers.is_empty() { None } else { Some(ensemble) },
            servers,
            file: file.clone(),
        })
    }

    /// Whether `user:password` is the login of the superuser.
    pub fn is_superuser(&self, login: &[u8]) -> bool {
        let super_digest = self.super_digest.as_ref().map(|digest| digest.reveal().into());
        let rules = AccessRules { super_digest, ..AccessRules::default() };
        let ids = auth::authenticate_with(&rules, self.digest_hash, "digest", Some(login), &[]).unwrap_or_default();
        ids.iter().any(|id| id.scheme == auth::SUPER)
    }

    /// This server's own line.
    pub fn own_line(&self) -> Option<&ServerLine> {
        self.servers.get(&self.id?)
    }
}

impl Endpoint {
    /// `None` without a port, or if the system chooses it.
    fn new(host: Option<String>, port: Option<u16>) -> Option<Endpoint> {
        match port {
            None | Some(0) => None,
            Some(port) => Some(Endpoint { host, port }),
        }
    }
}

impl Stores {
    fn read(file: &Path, keys: &mut Keys<'_>, prefix: &str, needs_certificate: bool) -> Result<Stores, ConfigError> {
        let located = |store: Store| Store {
            file: locate(file, &store.file),
            password_file: store.password_file.map(|path| locate(file, &path)),
            password: store.password,
        };
        let key = tls::named_store(file, keys, &format!("{prefix}.keyStore"))?.map(located);
        let trust = tls::named_store(file, keys, &format!("{prefix}.trustStore"))?.map(located);
        Ok(Stores { key, trust, needs_certificate })
    }
}

/// The lines of `file`, and the Java properties in the scripts beside it.
fn entries(file: &Path) -> Result<Vec<properties::Entry>, ConfigError> {
    let bytes = SizeLimit::SETTINGS.read(file).map_err(|error| ConfigError::Unreadable { file: file.into(), error })?;
    let lines = properties::parse(file, &bytes)?;
    let java = JavaSettings::read(file, &JavaArgs::default(), java::environment()).unwrap_or_else(|error| {
        // The scripts often hold passwords, and rarely a port.
        debug!("only {} is read: {error}", file.display());
        JavaSettings::default()
    });

    let all = settings::merge(file, lines, java.properties);
    Ok(all.into_iter().filter(|setting| setting.state == SettingState::Active).map(|setting| setting.entry).collect())
}

/// A relative path starts at the server's working directory, which is unknown. It is often that of `zoo.cfg`.
fn locate(zoo_cfg: &Path, path: &Path) -> PathBuf {
    let beside = zoo_cfg.with_file_name("").join(path);
    if beside.exists() { beside } else { path.into() }
}

fn listed_servers(file: &Path, keys: &mut Keys<'_>) -> Result<(BTreeMap<ServerId, ServerLine>, Ensemble), ConfigError> {
    if let Some(members) = membership::dynamic_file(file, keys)? {
        return Ok((members.servers, members.ensemble));
    }
    let servers = server_lines(keys)?;
    let ensemble = ensemble(file, keys, &servers)?;
    Ok((servers, ensemble))
}

/// The id in `myid`, also if it is not in the list. Most users may not read that file.
fn stored_id(data_dir: &Path) -> Option<ServerId> {
    let text = text::read(&data_dir.join("myid")).ok()?;
    text.lines().next()?.trim().parse().ok().map(ServerId)
}

/// The only member that is on this host and may have the client port of this file.
fn local_member(servers: &BTreeMap<ServerId, ServerLine>, keys: &mut Keys<'_>) -> Option<ServerId> {
    let own_port = keys.find("clientPort").and_then(|entry| entry.value.parse::<u16>().ok());
    let fits = |line: &ServerLine| match (own_port, &line.client) {
        (Some(own), Some((_, listed))) => own == *listed,
        _ => true,
    };
    // Only an address of this host can be bound.
    let is_local = |line: &ServerLine| UdpSocket::bind((line.host.as_str(), 0)).is_ok();

    let mut candidates = servers.iter().filter(|(_, line)| fits(line) && is_local(line));
    match (candidates.next(), candidates.next()) {
        (Some((id, _)), None) => Some(*id),
        _ => None,
    }
}

fn enforces_certificates(keys: &mut Keys<'_>) -> Result<bool, ConfigError> {
    let schemes = keys.find("enforce.auth.schemes").map_or("", |entry| &entry.value);
    Ok(keys.flag("enforce.auth.enabled", false)? && schemes.split(',').any(|scheme| scheme.trim() == "x509"))
}

fn admin_tls(file: &Path, keys: &mut Keys<'_>) -> Result<Option<AdminTls>, ConfigError> {
    let is_required = keys.flag("admin.forceHttps", false)?;
    if !is_required && !keys.flag("admin.portUnification", false)? {
        return Ok(None);
    }
    let needs_certificate = keys.flag("admin.needClientAuth", false)?;
    Ok(Some(AdminTls { is_required, stores: Stores::read(file, keys, "ssl.quorum", needs_certificate)? }))
}
