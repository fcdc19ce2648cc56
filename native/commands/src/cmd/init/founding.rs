//! The members, settings and secrets of a new ensemble, or of a new standalone server.

use super::args::InitArgs;
use super::error::InitError;
use crate::client::login::Login;
use crate::setup::join_file::JoinFile;
use crate::setup::names;
use base64ct::{Base64UrlUnpadded, Encoding as _};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use zebu_protocol::auth::digest;
use zebu_protocol::config::{DigestAlgorithm, MemberKind};
use zebu_server::config_file::{ConfigText, MAX_ID, ServerLine, SessionSecrets, Store};
use zebu_server::support::entropy;
use zebu_server::support::files::FileError;
use zebu_server::support::user_file::SizeLimit;
use zebu_server::tls::{Authority, inspect};

/// The ports between servers, as in Apache's documentation.
const QUORUM_PORTS: &str = "2888:3888";

const OPERATOR: &str = "operator";

/// What each of the servers gets. The first one also takes it from here.
pub fn join_file(args: &InitArgs) -> Result<JoinFile, InitError> {
    let servers = servers(&args.servers)?;
    check_id(args, servers.len())?;
    if !args.secure && old_secret(args, names::AUTHORITY).is_some() {
        return Err(InitError::WasSecure);
    }

    let mut join =
        JoinFile { id: None, is_new: true, members: lines(&servers), settings: settings(args), files: BTreeMap::new() };
    add_operator(&mut join, args)?;
    add_session_secret(&mut join, args)?;
    if args.secure {
        add_authority(&mut join, args)?;
        join.files.insert(names::JAAS.into(), jaas(&password()?).into());
    }
    Ok(join)
}

/// Reads the list of servers. A host without ports gets the usual ones.
fn servers(words: &[String]) -> Result<Vec<ServerLine>, InitError> {
    if i64::try_from(words.len()).is_ok_and(|count| count > MAX_ID) {
        return Err(InitError::TooManyServers);
    }
    let servers = words.iter().map(|word| server(word.trim())).collect::<Result<Vec<_>, _>>()?;

    let mut used = BTreeSet::new();
    for server in &servers {
        for port in [server.quorum_port, server.election_port] {
            if !used.insert((&server.host, port)) {
                return Err(InitError::SharedPort { host: server.host.clone(), port });
            }
        }
    }
    Ok(servers)
}

fn server(word: &str) -> Result<ServerLine, InitError> {
    let (host, role) = match word.rsplit_once(':') {
        Some((host, "observer")) => (host, ":observer"),
        _ => (word, ""),
    };
    let with_ports = || ServerLine::parse(0, &format!("{host}:{QUORUM_PORTS}{role}"));
    match ServerLine::parse(0, word).or_else(with_ports) {
        // Each server has its own option for its client port.
        Some(server) if server.clients_text().is_none() => Ok(server),
        _ => Err(InitError::InvalidServer(word.into())),
    }
}

fn check_id(args: &InitArgs, count: usize) -> Result<(), InitError> {
    match args.id {
        Some(id) if !(1..=count).contains(&id) => Err(InitError::IdNotListed { id, count }),
        // The same command on each host must not give each its own secrets.
        Some(id @ 2..) if args.secure => Err(InitError::SecondAuthority(id)),
        Some(2..) if args.new_session_secret => Err(InitError::SecondSessionSecret),
        Some(_) | None => Ok(()),
    }
}

fn lines(servers: &[ServerLine]) -> String {
    let line = |(id, server): (i64, &ServerLine)| match server.kind {
        MemberKind::Participant => format!("server.{id}={server}\n"),
        MemberKind::Observer => format!("server.{id}={server}:observer\n"),
    };
    (1..).zip(servers).map(line).collect()
}

/// The text of `zoo.cfg`. The empty values are set later.
fn settings(args: &InitArgs) -> ConfigText {
    let mut text = ConfigText::new(include_bytes!("templates/data.cfg"));
    text.append(if args.secure { include_str!("templates/secure.cfg") } else { include_str!("templates/plain.cfg") });
    text.append(include_str!("templates/common.cfg"));
    if !args.servers.is_empty() {
        text.append(include_str!("templates/member.cfg"));
    }
    text
}

fn password() -> Result<String, InitError> {
    let bytes = entropy::secret::<24>().map_err(|error| InitError::Random(error.to_string()))?;
    Ok(Base64UrlUnpadded::encode_string(&bytes))
}

fn add_operator(join: &mut JoinFile, args: &InitArgs) -> Result<(), InitError> {
    let login = match old_login_file(args) {
        Some(file) => Login::read(&file)?.digest().ok_or(InitError::OldLogin(file))?.to_string(),
        None => format!("{OPERATOR}:{}", password()?),
    };
    join.settings.set("DigestAuthenticationProvider.superDigest", &digest::id_of(DigestAlgorithm::Sha1, &login));
    join.files.insert(names::OPERATOR_LOGIN.into(), format!("digest:{login}\n").into());
    Ok(())
}

/// The login that stays, since other machines may have a copy of it.
fn old_login_file(args: &InitArgs) -> Option<PathBuf> {
    if let Some(dir) = &args.secrets_from {
        return Some(dir.join(names::OPERATOR_LOGIN));
    }
    let file = args.dir.join(names::OPERATOR_LOGIN);
    if file.exists() && !args.replace { Some(file) } else { None }
}

/// A file of --secrets-from, if that has it.
fn old_secret(args: &InitArgs, name: &str) -> Option<PathBuf> {
    let file = args.secrets_from.as_ref()?.join(name);
    if file.exists() { Some(file) } else { None }
}

fn add_session_secret(join: &mut JoinFile, args: &InitArgs) -> Result<(), InitError> {
    // Like the login, a secret that is in the directory stays.
    let present = Some(args.dir.join(names::SESSION_SECRET));
    let present = present.filter(|file| file.exists() && !args.replace && !args.new_session_secret);
    let old = old_secret(args, names::SESSION_SECRET).or(present);
    let content = if let Some(file) = args.session_secret_file.as_ref().or(old.as_ref()) {
        SessionSecrets::load(file).map_err(|why| InitError::SessionSecret(file.clone(), why))?;
        read(file)?
    } else if args.new_session_secret || args.secure {
        SessionSecrets::generate().map_err(|error| InitError::Random(error.to_string()))?.into()
    } else if args.id.is_none_or(|id| id == 1) {
        // The others get it by --join. If they are set up in another way, this server goes without it.
        SessionSecrets::generate_default().map_err(|error| InitError::Random(error.to_string()))?.into()
    } else {
        join.settings.remove("sessionSecretFile");
        return Ok(());
    };
    join.settings.set("sessionSecretFile", names::SESSION_SECRET);
    join.files.insert(names::SESSION_SECRET.into(), content);
    Ok(())
}

fn add_authority(join: &mut JoinFile, args: &InitArgs) -> Result<(), InitError> {
    if let Some(key) = old_secret(args, names::AUTHORITY_KEY) {
        join.files.insert(names::AUTHORITY_KEY.into(), read(&key)?);
    }
    let old = args.secrets_from.as_ref().map(|dir| dir.join(names::AUTHORITY));
    if let Some(file) = args.ca.as_ref().or(old.as_ref()) {
        inspect::trusted_certificates(&Store::without_password(file))?;
        join.files.insert(names::AUTHORITY.into(), read(file)?);
        return Ok(());
    }
    if args.certificate.cert.is_some() {
        return Err(InitError::NeedsAuthority);
    }

    let (_, own) = Authority::create()?;
    join.files.insert(names::AUTHORITY.into(), own.certificate.into());
    join.files.insert(names::AUTHORITY_KEY.into(), own.key.into());
    Ok(())
}

fn jaas(password: &str) -> String {
    const MODULE: &str = "org.apache.zookeeper.server.auth.DigestLoginModule required";
    format!(
        "\
// The password with which the servers log in at each other.
QuorumServer {{
    {MODULE}
    user_server=\"{password}\";
}};
QuorumLearner {{
    {MODULE}
    username=\"server\" password=\"{password}\";
}};
"
    )
}

fn read(file: &Path) -> Result<Vec<u8>, FileError> {
    SizeLimit::CERTIFICATES.read(file).map_err(FileError::new("can't read", file))
}
