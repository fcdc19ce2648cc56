//! The options of `zebu init`.

use crate::setup::certificates::CertificateFlags;
use std::path::PathBuf;

/// Arguments of `zebu init`.
#[derive(Debug, Default, clap::Args)]
#[command(after_help = AFTER_HELP, group = clap::ArgGroup::new("ensemble").args(["servers", "join"]))]
pub struct InitArgs {
    /// Directory for zoo.cfg and the secrets. Missing directories are created.
    #[arg(value_name = "DIR")]
    pub(super) dir: PathBuf,
    /// All servers of a new ensemble. Without this option and --join, the server is standalone.
    #[arg(short, long, alias = "server", value_name = "HOST,…", value_delimiter = ',', requires = "id")]
    pub(super) servers: Vec<String>,
    /// Take the members, settings and secrets from this join file, or with - from standard input. `zebu init` on server 1
    /// writes one for a new ensemble, and `zebu member add` for a running one.
    #[arg(long, value_name = "FILE|-", conflicts_with_all = ["secure", "ca", "new_session_secret", "session_secret_file"])]
    pub(super) join: Option<PathBuf>,
    /// Id of this server: its position in --servers, starting at 1.
    #[arg(long, value_name = "N", requires = "ensemble")]
    pub(super) id: Option<usize>,
    /// Encrypt all connections, and admit only clients with a certificate. This makes an authority, a certificate and a
    /// session secret. Only for server 1 or a standalone server; the others get it all by --join.
    #[arg(long)]
    pub(super) secure: bool,
    /// With --secure: trust the authorities in this file (PEM) instead of making one. Each server then needs --cert.
    #[arg(long, value_name = "FILE", requires_all = ["secure", "cert"])]
    pub(super) ca: Option<PathBuf>,
    /// Take the authority, the operator's login and the session secret from this copy of a server's directory instead of
    /// making new ones. Clients then keep their certificates, as after a restore onto new machines.
    #[arg(long, value_name = "DIR", conflicts_with_all = ["join", "ca"])]
    pub(super) secrets_from: Option<PathBuf>,
    /// Port for clients. [default: 2181, or that of the join file]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..))]
    pub(super) client_port: Option<u16>,
    /// Port of the AdminServer. Servers on the same host need different ones. [default: 8080, or that of the join file]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..))]
    pub(super) admin_port: Option<u16>,
    /// Directory for the data. [default: that of the zoo.cfg that is replaced, or else DIR/data]
    #[arg(long, value_name = "DIR")]
    pub(super) data_dir: Option<PathBuf>,
    /// Directory for the transaction log, if it has a disk of its own.
    #[arg(long, value_name = "DIR")]
    pub(super) log_dir: Option<PathBuf>,
    /// Replace the configuration of a stopped server that has no data. The old files are kept in DIR/replaced.TIME.
    #[arg(long)]
    pub(super) replace: bool,
    /// Make a session secret that stays in force even if another member lacks it. Without this option, server 1 or a
    /// standalone server gets one that is given up then.
    #[arg(long, conflicts_with = "session_secret_file")]
    pub(super) new_session_secret: bool,
    /// Use this copy of the ensemble's session secret. The server reads it at each start.
    #[arg(long, value_name = "FILE")]
    pub(super) session_secret_file: Option<PathBuf>,
    #[command(flatten)]
    pub(super) certificate: CertificateFlags,
}

const AFTER_HELP: &str = "\
Examples:
  A standalone server:
    zebu init /srv/zookeeper
  The first and the second of three secure servers:
    zebu init /etc/zebu --servers zk1,zk2,zk3 --id 1 --secure
    ssh zk1 cat /etc/zebu/ensemble.join | zebu init /etc/zebu --join - --id 2

Servers talk to each other on ports 2888 and 3888. For other ports, write each
entry of --servers as HOST:QUORUMPORT:ELECTIONPORT. Without --replace, the only
file that is replaced is the unchanged sample zoo.cfg of the package.";
