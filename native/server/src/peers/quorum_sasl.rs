//! SASL between servers, with DIGEST-MD5 or Kerberos. The server that opens a connection logs in, on both ports.
//!
//! A packet consists of a magic number, a status, and a token with its length. It doesn't name the mechanism.

use super::channel::Channel;
use crate::kerberos::{LoginError, LoginStep, QuorumAcceptor, QuorumInitiator, TicketError};
use crate::support::entropy;
use base64ct::{Base64, Encoding as _};
use bytes::{Buf as _, BufMut as _, Bytes};
use std::collections::BTreeMap;
use std::io;
use tokio::task::spawn_blocking;
use tracing::debug;
use zebu_client::client::SaslUser;
use zebu_protocol::auth::digest_md5::{Client, Failure, LoginService, NONCE_SIZE, ServerExchange};
use zebu_protocol::config::Secret;

/// The first bytes of every packet.
pub const MAGIC: [u8; 8] = 0xa0db_cafe_cafe_1234_u64.wrapping_neg().to_be_bytes();

/// The magic number, the status, and the length of the token.
const HEADER_BYTES: usize = MAGIC.len() + 2 * size_of::<i32>();

/// Large enough for a Kerberos ticket.
const MAX_TOKEN_BYTES: usize = 64 << 10;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Status {
    InProgress = 0,
    Success = 1,
    Error = -1,
}

/// Why an exchange failed.
#[derive(Debug, thiserror::Error)]
pub enum SaslError {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("SASL: {0}")]
    Digest(#[from] Failure),
    #[error("SASL: the other server seems to use Kerberos, but this server's JAAS file has passwords for DIGEST-MD5")]
    Mechanism,
    #[error(
        "SASL: the other server refused the user {0:?}; check that the JAAS files of both servers use DIGEST-MD5 and \
         have the same password"
    )]
    Refused(String),
    #[error("SASL: {0}")]
    Kerberos(#[from] LoginError),
    #[error("SASL: {0}")]
    Ticket(#[from] TicketError),
    #[error(
        "SASL: the other server refused the principal {0}; its log has the reason. Check that it uses Kerberos, lists \
         this host, and has the key of quorum.auth.kerberos.servicePrincipal"
    )]
    RefusedPrincipal(String),
    #[error(
        "SASL: the other server did not complete the authentication; check that it has quorum.auth.enableSasl=true"
    )]
    Abandoned,
    #[error(
        "SASL: the other server did not authenticate; set quorum.auth.learnerRequireSasl=true on that server. With \
         Kerberos, it may also lack a ticket"
    )]
    Missing,
    #[error("SASL: the other server sent an invalid packet")]
    Invalid,
    #[error("SASL: the system's random number generator failed: {0}")]
    Entropy(getrandom::Error),
}

/// Logs in. The peer has to prove that it knows the password too.
///
/// # Errors
/// See [`SaslError`].
pub async fn log_in_with_password(channel: &mut Channel, login: &SaslUser) -> Result<(), SaslError> {
    let cnonce = Base64::encode_string(&nonce()?);
    let mut client = Client::new(login.user.clone(), login.password.clone(), cnonce).with_service(LoginService::Quorum);
    let mut token = Bytes::new();
    loop {
        send(channel, Status::InProgress, &token).await?;
        let (status, challenge) = receive(channel).await?;
        if status == Status::Error {
            return Err(SaslError::Refused(login.user.clone()));
        }

        // Both sides must agree on when the exchange is over.
        match client.respond(&challenge)? {
            Some(response) if status == Status::InProgress => token = response,
            None if status == Status::Success => return Ok(()),
            Some(_) | None => return Err(SaslError::Invalid),
        }
    }
}

/// Logs in at the member on `host`. The peer has to prove that it has the key of its principal.
///
/// # Errors
/// See [`SaslError`].
pub async fn log_in_with_kerberos(
    channel: &mut Channel,
    initiator: &QuorumInitiator,
    host: &str,
) -> Result<(), SaslError> {
    let ticket = initiator.ticket(host).await?;
    let (token, proof) = use_files(move || ticket.begin()).await??;
    send(channel, Status::InProgress, &token).await?;

    let (mut status, offer) = receive(channel).await?;
    if status == Status::Success {
        // The peer has proved nothing yet.
        return Err(SaslError::Invalid);
    }
    if status == Status::InProgress {
        send(channel, Status::InProgress, &proof.answer(&offer)?).await?;
        (status, _) = receive(channel).await?;
    }

    match status {
        Status::Success => Ok(()),
        Status::InProgress => Err(SaslError::Invalid),
        Status::Error => {
            initiator.on_refusal(host);
            Err(SaslError::RefusedPrincipal(initiator.principal.to_string()))
        }
    }
}

/// Whether the next message from the peer is a SASL packet. Nothing is consumed.
///
/// # Errors
/// The connection broke.
pub async fn is_next(channel: &mut Channel) -> io::Result<bool> {
    match channel.fill(MAGIC.len()).await {
        Err(e) if e.kind() != io::ErrorKind::ConnectionReset => Err(e),
        _ => Ok(channel.received.starts_with(&MAGIC)),
    }
}

/// Checks that the peer logs in as one of `users`.
///
/// # Errors
/// See [`SaslError`].
pub async fn verify_password(channel: &mut Channel, users: &BTreeMap<String, Secret>) -> Result<(), SaslError> {
    let mut token = first_token(channel).await?;
    // DIGEST-MD5 starts with an empty token.
    if !token.is_empty() {
        return Err(SaslError::Mechanism);
    }

    let mut server = ServerExchange::new(&nonce()?).with_service(LoginService::Quorum);
    loop {
        let reply = server.respond(users, &token)?;
        if reply.user.is_some() {
            return Ok(send(channel, Status::Success, &reply.token).await?);
        }
        send(channel, Status::InProgress, &reply.token).await?;
        (_, token) = receive(channel).await?;
    }
}

/// Checks that the peer logs in as the principal of a member.
///
/// # Errors
/// See [`SaslError`].
pub async fn verify_ticket(channel: &mut Channel, acceptor: &QuorumAcceptor) -> Result<(), SaslError> {
    let mut token = first_token(channel).await?;
    let mut exchange = acceptor.exchange();
    loop {
        let step;
        (step, exchange) = use_files(move || (exchange.respond(&token), exchange)).await?;
        match step? {
            LoginStep::Challenge(challenge) => send(channel, Status::InProgress, &challenge).await?,
            LoginStep::Authenticated(principal) => {
                debug!("another server has logged in as {principal:?}");
                return Ok(send(channel, Status::Success, &[]).await?);
            }
        }
        (_, token) = receive(channel).await?;
    }
}

/// Tells the peer that its login has failed.
///
/// # Errors
/// The connection broke.
pub async fn refuse(channel: &mut Channel) -> io::Result<()> {
    send(channel, Status::Error, &[]).await
}

/// The Kerberos library reads and writes files. A slow disk must not delay an election.
async fn use_files<T: Send + 'static>(call: impl FnOnce() -> T + Send + 'static) -> io::Result<T> {
    Ok(spawn_blocking(call).await?)
}

async fn first_token(channel: &mut Channel) -> Result<Bytes, SaslError> {
    if !is_next(channel).await? {
        return Err(SaslError::Missing);
    }
    Ok(receive(channel).await?.1)
}

fn nonce() -> Result<[u8; NONCE_SIZE], SaslError> {
    entropy::secret().map_err(SaslError::Entropy)
}

async fn send(channel: &mut Channel, status: Status, token: &[u8]) -> io::Result<()> {
    let mut packet = MAGIC.to_vec();
    packet.put_i32(status as i32);
    packet.put_i32(token.len().try_into().map_err(io::Error::other)?);
    packet.put_slice(token);
    channel.writer.write_all(&packet).await
}

async fn receive(channel: &mut Channel) -> Result<(Status, Bytes), SaslError> {
    if !is_next(channel).await? {
        return Err(SaslError::Abandoned);
    }
    let has_header = channel.fill(HEADER_BYTES).await?;
    if !has_header {
        return Err(SaslError::Abandoned);
    }

    channel.received.advance(MAGIC.len());
    let status = match channel.received.get_i32() {
        0 => Status::InProgress,
        1 => Status::Success,
        -1 => Status::Error,
        _ => return Err(SaslError::Invalid),
    };
    let size = match channel.received.get_i32() {
        // Java's null.
        -1 => 0,
        size => usize::try_from(size).ok().filter(|size| *size <= MAX_TOKEN_BYTES).ok_or(SaslError::Invalid)?,
    };

    let has_token = channel.fill(size).await?;
    if !has_token {
        return Err(SaslError::Abandoned);
    }
    Ok((status, channel.received.split_to(size).freeze()))
}
