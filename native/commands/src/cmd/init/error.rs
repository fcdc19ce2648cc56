//! Why `zebu init` can't set up a server.

use crate::client::login::AuthFileError;
use crate::setup::join_file::JoinFileError;
use std::io;
use std::path::PathBuf;
use zebu_server::config_file::{ConfigError, MAX_ID, SecretFileError};
use zebu_server::support::files::FileError;
use zebu_server::tls::TlsError;

#[derive(Debug, thiserror::Error)]
pub enum InitError {
    #[error(transparent)]
    Login(#[from] AuthFileError),
    #[error(
        "invalid server {0:?}: expected HOST or HOST:QUORUMPORT:ELECTIONPORT, optionally followed by :observer; put IPv6 \
         addresses in brackets"
    )]
    InvalidServer(String),
    #[error(
        "port {port} is used twice on {host}; servers on the same host need their own ports, for example \
         {host}:2888:3888,{host}:2889:3889"
    )]
    SharedPort { host: String, port: u16 },
    #[error("port {port} is used twice, by {one} and {other}; give one of them another port")]
    OwnPortTwice { port: u16, one: &'static str, other: &'static str },
    #[error("an ensemble can have at most {MAX_ID} servers")]
    TooManyServers,
    #[error("no ensemble can have these members: {0}")]
    Members(&'static str),
    #[error("--id {id} is not a position in the --servers list; use a number from 1 to {count}")]
    IdNotListed { id: usize, count: usize },
    #[error("this join file is for all servers of a new ensemble, so say which one this is: {0}")]
    NeedsId(String),
    #[error("this join file is for server {0}; leave out --id, or get one for this host with `zebu member add`")]
    OtherId(i64),
    #[error("server {neighbour} is on this host too, so this one needs other ports; add {options}")]
    NeedsPorts { neighbour: i64, options: &'static str },
    #[error("the list of members gives this server the client port {0}; leave out --client-port")]
    ListedClientPort(u16),
    #[error(
        "all servers need the same session secret, so only server 1 can create it; copy its file session-secret to this \
         host, and use --session-secret-file FILE"
    )]
    SecondSessionSecret,
    #[error(
        "all servers need the same authority and secrets, so only server 1 can use --secure; copy its file ensemble.join \
         to this host, and run `zebu init DIR --join ensemble.join --id {0}`"
    )]
    SecondAuthority(usize),
    #[error("--session-secret-file {}: {}", .0.display(), .1)]
    SessionSecret(PathBuf, SecretFileError),
    #[error("{} has no login like digest:operator:PASSWORD; move it away to get a new one", .0.display())]
    OldLogin(PathBuf),
    #[error("the directory of --secrets-from is that of a secure server; add --secure")]
    WasSecure,
    #[error("--join {}: {}", .0.display(), .1)]
    JoinFile(PathBuf, JoinFileError),
    #[error("--cert and --host-name are for a server with TLS; add --secure, or join a secure ensemble")]
    NoTls,
    #[error("--cert needs --ca, with the authority that has signed the certificates of all servers")]
    NeedsAuthority,
    #[error(
        "this server needs a certificate, but the key of the ensemble's authority is not here; add --cert, with a \
         certificate for this host. If you have moved ca.key away, you can also put it back and begin again"
    )]
    NeedsCertificate,
    #[error("{} already exists; nothing was written. To start over with a server that has no data, add --replace", .0.display())]
    Exists(PathBuf),
    #[error("a server is running on {}; stop it first", .0.display())]
    Running(PathBuf),
    #[error(
        "{data} has data; nothing was written. To add servers to it, run `zebu member add` on this host. To set the data \
         aside, run `zebu data reset --discard {dir}`, and then this command again",
        data = .data.display(), dir = .dir.display()
    )]
    HasData { data: PathBuf, dir: PathBuf },
    #[error("the path {} is not valid UTF-8; choose another directory", .0.display())]
    NotUnicode(PathBuf),
    #[error("nothing was written, since the server would not work:\n{}", .0.join("\n"))]
    Unusable(Vec<String>),
    #[error("can't make a secret: {0}")]
    Random(String),
    #[error("can't find out the name of this host ({0}); give it as --servers NAME --id 1")]
    HostName(io::Error),
    #[error("{error}{}", if .0.is_denied() { "; run this as root, or choose another directory" } else { "" }, error = .0)]
    File(#[from] FileError),
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    Tls(#[from] TlsError),
}
