//! Authentication by SASL DIGEST-MD5. It happens on every connection, after the handshake and before anything else.

use alloc::format;
use alloc::string::String;
use bytes::Bytes;
use zebu_protocol::auth::digest_md5;
use zebu_protocol::config::Secret;
use zebu_protocol::rng::Rng;

/// The credentials of a user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SaslUser {
    /// The name.
    pub user: String,
    /// The password.
    pub password: Secret,
}

/// The SASL exchange of a client. There is one for each connection.
#[derive(Clone, Debug)]
pub(crate) struct Sasl {
    user: SaslUser,
    /// The source of the nonces.
    rng: Rng,
    exchange: Option<digest_md5::Client>,
}

impl Sasl {
    pub fn new(user: SaslUser, rng: Rng) -> Sasl {
        Sasl { user, rng, exchange: None }
    }

    /// Starts on a new connection. Returns the first token.
    pub fn begin(&mut self) -> Bytes {
        let cnonce = format!("{:016x}{:016x}", self.rng.next_u64(), self.rng.next_u64());
        let SaslUser { user, password } = self.user.clone();
        self.exchange = Some(digest_md5::Client::new(user, password, cnonce));
        Bytes::new()
    }

    /// Answers the server's next token. Returns `None` when both sides have proved that they know the password.
    ///
    /// # Errors
    /// See [`digest_md5::Client::respond`].
    pub fn respond(&mut self, token: &[u8]) -> Result<Option<Bytes>, digest_md5::Failure> {
        self.exchange.as_mut().ok_or(digest_md5::Failure::OutOfTurn)?.respond(token)
    }
}
