//! The server's side: sends a challenge, checks the response, and proves that it knows the password too.

use super::directives::{Directives, Realms};
use super::{Failure, LoginService, MAX_TOKEN_BYTES, NONCE_COUNT, Secrets, require, same};
use crate::collections::BTreeMap;
use crate::config::Secret;
use alloc::format;
use alloc::string::String;
use base64ct::{Base64, Encoding as _};
use bytes::Bytes;

/// The number of random bytes in a nonce.
pub const NONCE_SIZE: usize = 30;

/// The server's answer to a token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reply {
    /// Its own token.
    pub token: Bytes,
    /// The user, once the client has authenticated.
    pub user: Option<String>,
}

/// The exchange with one client. As in Apache's server, there is only one attempt per connection. After that, every
/// token fails.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServerExchange {
    nonce: String,
    step: ServerPhase,
    service: LoginService,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ServerPhase {
    /// Nothing was received yet.
    Begin,
    /// The challenge was sent.
    Asked,
    /// The exchange is over.
    Ended,
}

impl ServerExchange {
    /// A new exchange. `nonce` is random and must not be reused.
    pub fn new(nonce: &[u8; NONCE_SIZE]) -> ServerExchange {
        ServerExchange { nonce: Base64::encode_string(nonce), step: ServerPhase::Begin, service: LoginService::Clients }
    }

    /// Sets what the login is for. The default is `LoginService::Clients`.
    #[must_use]
    pub fn with_service(self, service: LoginService) -> ServerExchange {
        ServerExchange { service, ..self }
    }

    /// Processes the client's next token and returns the answer. `users` are all users with their passwords.
    ///
    /// # Errors
    /// If the client has not authenticated. See [`Failure`].
    pub fn respond(&mut self, users: &BTreeMap<String, Secret>, token: &[u8]) -> Result<Reply, Failure> {
        let step = core::mem::replace(&mut self.step, ServerPhase::Ended);
        if token.len() > MAX_TOKEN_BYTES {
            return Err(Failure::TooLong(token.len()));
        }
        match step {
            ServerPhase::Begin if token.is_empty() => {
                self.step = ServerPhase::Asked;
                Ok(Reply { token: self.challenge().into(), user: None })
            }
            ServerPhase::Asked => self.check(users, token),
            ServerPhase::Begin | ServerPhase::Ended => Err(Failure::OutOfTurn),
        }
    }

    /// As in Java's server, the quality of protection is not sent. The default is `auth`.
    fn challenge(&self) -> String {
        format!("realm=\"{}\",nonce=\"{}\",charset=utf-8,algorithm=md5-sess", self.service.realm(), self.nonce)
    }

    fn check(&self, users: &BTreeMap<String, Secret>, token: &[u8]) -> Result<Reply, Failure> {
        let said = Directives::parse(token, Realms::One)?;
        require("charset", said.get("charset").is_none_or(|charset| charset == b"utf-8"))?;
        require("maxbuf", said.text("maxbuf")?.is_none_or(|size| size.parse::<u32>().is_ok()))?;

        let user = said.text("username")?.ok_or(Failure::Missing("username"))?;
        let realm = self.service.realm();
        require("realm", said.get("realm") == Some(realm.as_bytes()))?;
        require("nonce", said.need("nonce")? == self.nonce.as_bytes())?;
        let cnonce = said.need("cnonce")?;
        require("nc", said.get("nc").is_none_or(|count| count == NONCE_COUNT.as_bytes()))?;
        require("qop", said.get("qop").is_none_or(|qop| qop == b"auth"))?;

        let our_uri = self.service.uri();
        let uri = said.need("digest-uri")?;
        require("digest-uri", uri.eq_ignore_ascii_case(our_uri.as_bytes()))?;

        let response = said.need("response")?;
        let password = users.get(user).ok_or_else(|| Failure::UnknownUser(user.into()))?.reveal();
        let authzid = said.get("authzid");
        let secrets = Secrets { user, realm, password, nonce: self.nonce.as_bytes(), cnonce, authzid, uri };
        if !same(secrets.response().as_bytes(), response) {
            return Err(Failure::WrongPassword(user.into()));
        }

        // Ignore the requested authorization id. The user is the one whose password was proved.
        Ok(Reply { token: format!("rspauth={}", secrets.rspauth()).into(), user: Some(user.into()) })
    }
}
