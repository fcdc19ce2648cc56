//! Why the demo refuses a command of the lab.

use zebu_client::client::command_line::CommandLineError;
use zebu_protocol::id::ServerId;
use zebu_stream::ClientId;

/// The lab shows the message.
#[derive(Debug, thiserror::Error)]
pub enum ControlError {
    #[error("there is no server {server}: this demo has {servers} servers")]
    NoSuchServer { server: ServerId, servers: usize },
    #[error("server {0} is already running")]
    Running(ServerId),
    #[error("can't control server {0}: it is down, or was started outside the demo")]
    NoProcess(ServerId),
    #[error(
        "can't cut a link of server {0}: it was started outside the demo. Stop it there, and restart it in the lab"
    )]
    NoCut(ServerId),
    #[error("the demo can't pause a server on Windows; cut its links instead, or pause it in a simulation")]
    NoPause,
    #[error("{0}")]
    Start(String),
    #[error("server {0} has no link to itself")]
    LinkToItself(ServerId),
    #[error("there is no client {0}: connect it to a server first")]
    NoSuchClient(ClientId),
    #[error("client {0}'s session has ended: connect a new client")]
    ClientEnded(ClientId),
    #[error("the demo has at most {0} clients: use one of them")]
    TooManyClients(u32),
    #[error("too many requests of client {0} are waiting: try again when it has a response")]
    TooManyRequests(ClientId),
    #[error(transparent)]
    Line(#[from] CommandLineError),
}
