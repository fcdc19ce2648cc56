//! `zebu cert`: shows, renews and issues certificates. It works on the files of one server, which may be running.

use crate::client::route::{DEFAULT_DIR, RouteError, Target, default_target};
use crate::output::{say, say_error};
use crate::setup::certificates::{CertificateFlags, DAYS, Trial};
use crate::setup::files::{self, Readers};
use crate::setup::names;
use jiff::Timestamp;
use serde_json::json;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use zebu_server::config_file::{ConfigError, JavaArgs, Store, TlsCfg, ZooCfg};
use zebu_server::platform::usage;
use zebu_server::support::files::{FileError, folder_of, is_same, remove, rename};
use zebu_server::support::user_file::SizeLimit;
use zebu_server::tls::{Authority, CertificateSummary, Holder, TlsError, inspect};

/// X.509 allows no longer common name.
const MAX_NAME: usize = 64;

/// Arguments of `zebu cert`.
#[derive(Debug, clap::Args)]
pub struct CertArgs {
    /// The server's zoo.cfg, or its directory. [default: ZEBU_SERVER, or /etc/zebu]
    #[arg(short = 's', long = "server", value_name = "ZOO_CFG", global = true)]
    config: Option<PathBuf>,
    #[command(subcommand)]
    command: CertAction,
}

#[derive(Debug, clap::Subcommand)]
enum CertAction {
    /// Show this server's certificate and the trusted authorities, and when they expire.
    ///
    /// The exit code is 1 if other servers or clients would refuse the certificate.
    Show {
        /// Print a JSON object.
        #[arg(long)]
        json: bool,
    },
    /// Give this server a new key and certificate. A running server takes them within a second.
    Renew {
        /// How long the certificate is valid.
        #[arg(long, default_value_t = DAYS, value_parser = days(), conflicts_with = "cert")]
        days: u16,
        #[command(flatten)]
        certificate: CertificateFlags,
    },
    /// Make a key and a certificate for a client. Its identity in ACLs is x509:CN=NAME.
    ///
    /// This writes both into NAME.pem, and the authority's certificate into ca.pem.
    Issue {
        /// The name of the application or person.
        #[arg(value_parser = client_name)]
        name: String,
        /// Directory for the files.
        #[arg(short, long, value_name = "DIR", default_value = ".")]
        output: PathBuf,
        /// How long the certificate is valid.
        #[arg(long, default_value_t = DAYS, value_parser = days())]
        days: u16,
        /// Replace the files if they exist, as for a renewal.
        #[arg(long)]
        overwrite: bool,
    },
}

fn days() -> clap::builder::RangedI64ValueParser<u16> {
    clap::value_parser!(u16).range(1..=36_500)
}

fn client_name(name: &str) -> Result<String, String> {
    let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || ".-_@".contains(c));
    if is_plain && (1..=MAX_NAME).contains(&name.len()) && !name.starts_with('.') && name != "ca" {
        return Ok(name.into());
    }
    Err(format!("expected a name such as billing, of up to {MAX_NAME} letters, digits and the characters .-_@"))
}

#[derive(Debug, thiserror::Error)]
enum CertError {
    #[error("{0}. Give -s the zoo.cfg of a server on this host, and run this as root or as the server's user")]
    Config(#[from] ConfigError),
    #[error("{} has no TLS settings; see \"Secure a running ensemble\" in docs/security.md", .0.display())]
    NoTls(PathBuf),
    #[error("{} is missing, so this host can't sign certificates. {}", .0.display(), .1)]
    NoAuthority(PathBuf, &'static str),
    #[error("this command only renews the {} of `zebu init`; replace {} yourself", names::KEY_STORE, .0.display())]
    OtherKeyStore(PathBuf),
    #[error("{} exists; to renew it, add --overwrite", .0.display())]
    Exists(PathBuf),
    #[error("{} is the key store of the server; choose another name or directory", .0.display())]
    ServersOwn(PathBuf),
    #[error("the old certificate stays, since the new one would not work:\n{}", .0.join("\n"))]
    Unusable(Vec<String>),
    #[error("{}", .0.join("\n"))]
    Refused(Vec<String>),
    #[error(transparent)]
    File(#[from] FileError),
    #[error(transparent)]
    Route(#[from] RouteError),
    #[error(transparent)]
    Tls(#[from] TlsError),
}

/// Runs it.
pub fn run(args: &CertArgs) -> ExitCode {
    match execute(args) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            say_error!("zebu cert: {error}");
            ExitCode::FAILURE
        }
    }
}

fn execute(args: &CertArgs) -> Result<(), CertError> {
    let mut cfg = ZooCfg::review(&config_path(args)?, &JavaArgs::default())?.result?;
    if ports(&mut cfg).is_empty() {
        return Err(CertError::NoTls(cfg.file));
    }
    match &args.command {
        CertAction::Show { json } => show(cfg, *json),
        CertAction::Renew { days, certificate } => renew(cfg, certificate, *days),
        CertAction::Issue { name, output, days, overwrite } => issue(&cfg, name, output, *days, *overwrite),
    }
}

fn config_path(args: &CertArgs) -> Result<PathBuf, CertError> {
    if let Some(path) = &args.config {
        return Ok(path.clone());
    }
    match default_target()? {
        Some(Target::Config(path)) => Ok(path),
        // Addresses are for the commands that talk to servers.
        Some(Target::Addresses(_)) | None => Ok(DEFAULT_DIR.into()),
    }
}

/// The settings of each port with TLS.
fn ports(cfg: &mut ZooCfg) -> Vec<&mut TlsCfg> {
    let all = [
        cfg.secure.as_mut().map(|secure| &mut secure.tls),
        cfg.quorum_security.tls.as_mut(),
        cfg.admin_https.as_mut().map(|https| &mut https.tls),
        cfg.metrics_https.as_mut().map(|https| &mut https.tls),
    ];
    all.into_iter().flatten().collect()
}

fn show(mut cfg: ZooCfg, as_json: bool) -> Result<(), CertError> {
    let mut stores: Vec<(&str, Store)> = Vec::new();
    for port in ports(&mut cfg) {
        let trusted = port.trust_store.clone().map(|store| ("trusted", store));
        for store in [("own", port.key_store.clone())].into_iter().chain(trusted) {
            if !stores.contains(&store) {
                stores.push(store);
            }
        }
    }

    let mut certificates = Vec::new();
    for (usage, store) in &stores {
        let is_own = *usage == "own";
        let found = if is_own { vec![inspect::own_certificate(store)?] } else { inspect::trusted_certificates(store)? };
        for summary in found {
            let hosts = if is_own { &summary.hosts[..] } else { &[] };
            let CertificateSummary { subject, expires, .. } = &summary;
            let file = store.file.display().to_string();
            if !as_json {
                say!("{file}: {usage} certificate {subject}{}, {}", for_hosts(hosts), validity(*expires));
            }
            let expires = expires.to_string();
            certificates
                .push(json!({ "file": file, "use": usage, "subject": subject, "hosts": hosts, "expires": expires }));
        }
    }

    let Trial { errors, warnings } = Trial::of(&cfg);
    if as_json {
        say!("{}", json!({ "certificates": certificates, "errors": errors, "warnings": warnings }));
    }
    warn(&warnings);
    if errors.is_empty() { Ok(()) } else { Err(CertError::Refused(errors)) }
}

fn for_hosts(hosts: &[String]) -> String {
    if hosts.is_empty() { String::new() } else { format!(" for {}", hosts.join(", ")) }
}

fn validity(expires: Timestamp) -> String {
    let (date, left) = (expires.strftime("%Y-%m-%d"), expires.duration_since(Timestamp::now()));
    if left.is_negative() {
        format!("expired on {date}")
    } else {
        format!("expires on {date} (in {} days)", left.as_hours() / 24)
    }
}

fn warn(warnings: &[String]) {
    for warning in warnings {
        say_error!("zebu cert: warning: {warning}");
    }
}

fn authority(cfg: &ZooCfg, remedy: &'static str) -> Result<Authority, CertError> {
    let dir = folder_of(&cfg.file);
    let key = dir.join(names::AUTHORITY_KEY);
    if !key.exists() {
        return Err(CertError::NoAuthority(key, remedy));
    }
    Ok(Authority::load(&dir.join(names::AUTHORITY), &key)?)
}

fn renew(mut cfg: ZooCfg, flags: &CertificateFlags, days: u16) -> Result<(), CertError> {
    let file = own_key_store(&mut cfg)?;
    let key_store = match flags.own_key_store()? {
        Some(key_store) => key_store,
        None => {
            let authority = authority(&cfg, "Get a certificate from your authority, and give it with --cert")?;
            flags.issue(&authority, host_names(&cfg, &file), days)?
        }
    };

    // A running server reads its file at any time, so the new one is tried under another name.
    let new = file.with_extension("pem.new");
    files::write(&new, key_store.as_bytes(), Readers::Owner, Some(&cfg.data_dir))?;
    for port in ports(&mut cfg) {
        port.key_store.file.clone_from(&new);
    }
    let Trial { errors, warnings } = Trial::of(&cfg).renamed(&new, flags.cert.as_deref().unwrap_or(&file));
    if !errors.is_empty() {
        remove(&new)?;
        return Err(CertError::Unusable(errors));
    }
    rename(&new, &file)?;

    warn(&warnings);
    let CertificateSummary { subject, hosts, expires } = inspect::own_certificate(&Store::without_password(&file))?;
    say!("wrote {}: {subject}{}, {}", file.display(), for_hosts(&hosts), validity(expires));
    if ports(&mut cfg).iter().all(|port| port.reload) {
        say!("A running server uses it for new connections. No restart is needed.");
    } else {
        say!("Restart the server to use it.");
    }
    Ok(())
}

/// The one file in which all ports have their key.
fn own_key_store(cfg: &mut ZooCfg) -> Result<PathBuf, CertError> {
    let dir = folder_of(&cfg.file).to_path_buf();
    for port in ports(cfg) {
        let used = &port.key_store.file;
        if !used.ends_with(names::KEY_STORE) || !is_same(folder_of(used), &dir) {
            return Err(CertError::OtherKeyStore(used.clone()));
        }
    }
    Ok(dir.join(names::KEY_STORE))
}

/// The name by which the members know this server, and those of its present certificate.
fn host_names(cfg: &ZooCfg, key_store: &Path) -> Vec<String> {
    let mut names = Vec::new();
    if !cfg.standalone {
        names.extend(cfg.own_line().map(|own| own.host.clone()));
    }
    match inspect::own_certificate(&Store::without_password(key_store)) {
        Ok(old) => names.extend(old.hosts),
        Err(error) => {
            warn(&[format!(
                "the names of the old certificate are unknown; add missing ones with --host-name ({error})"
            )]);
            names.extend(usage::host_name().ok());
        }
    }
    names
}

fn issue(cfg: &ZooCfg, name: &str, dir: &Path, days: u16, overwrite: bool) -> Result<(), CertError> {
    let authority = authority(cfg, "Get the client's certificate from your authority")?;
    let source = folder_of(&cfg.file).join(names::AUTHORITY);
    let trusted = SizeLimit::CERTIFICATES.read(&source).map_err(FileError::new("can't read", &source))?;

    let (file, ca) = (dir.join(format!("{name}.pem")), dir.join(names::AUTHORITY));
    if is_same(&file, &folder_of(&cfg.file).join(names::KEY_STORE)) {
        return Err(CertError::ServersOwn(file));
    }
    let has_ca = SizeLimit::CERTIFICATES.read(&ca).is_ok_and(|present| present == trusted);
    if !overwrite && file.exists() {
        return Err(CertError::Exists(file));
    }
    if !overwrite && !has_ca && ca.exists() {
        return Err(CertError::Exists(ca));
    }

    fs::create_dir_all(dir).map_err(FileError::new("can't create", dir))?;
    if !has_ca {
        files::write(&ca, &trusted, Readers::Everybody, None)?;
    }
    files::write_secret(&file, &authority.issue(name, Holder::Client, days)?.key_store())?;

    let CertificateSummary { subject, expires, .. } = inspect::own_certificate(&Store::without_password(&file))?;
    say!("wrote {}: the key and the certificate of {subject}, {}", file.display(), validity(expires));
    say!("Give the client this file and {}. Its identity in ACLs is x509:{subject}.", ca.display());
    Ok(())
}
