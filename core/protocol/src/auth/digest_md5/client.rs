//! The client's side: answers the server's challenge, and checks that the server knows the password too.

use super::directives::{Directives, Realms, quoted};
use super::{Failure, LoginService, MAX_TOKEN_BYTES, NONCE_COUNT, Secrets, require, same};
use crate::config::Secret;
use alloc::format;
use alloc::string::String;
use bytes::Bytes;

/// The exchange with one server. The client's first token is empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Client {
    user: String,
    password: Secret,
    cnonce: String,
    step: ClientPhase,
    service: LoginService,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum ClientPhase {
    /// Waiting for the challenge.
    Begin,
    /// The response is sent. The server must answer with this proof.
    Answered { rspauth: String },
    /// The exchange is over.
    Ended,
}

impl Client {
    /// An exchange for `user`. `cnonce` is a random text.
    pub fn new(user: impl Into<String>, password: Secret, cnonce: impl Into<String>) -> Client {
        Client {
            user: user.into(),
            password,
            cnonce: cnonce.into(),
            step: ClientPhase::Begin,
            service: LoginService::Clients,
        }
    }

    /// Sets what the login is for. The default is `LoginService::Clients`.
    #[must_use]
    pub fn with_service(self, service: LoginService) -> Client {
        Client { service, ..self }
    }

    /// Processes the server's next token and returns the answer. `None` once both sides have proved that they know the
    /// password.
    ///
    /// # Errors
    /// If the server asks for something unsupported, or doesn't know the password.
    pub fn respond(&mut self, token: &[u8]) -> Result<Option<Bytes>, Failure> {
        if token.len() > MAX_TOKEN_BYTES {
            return Err(Failure::TooLong(token.len()));
        }

        let said = Directives::parse(token, Realms::Several)?;
        let step = core::mem::replace(&mut self.step, ClientPhase::Ended);
        match step {
            ClientPhase::Begin => self.answer(&said).map(Some),
            ClientPhase::Answered { rspauth } if same(said.need("rspauth")?, rspauth.as_bytes()) => Ok(None),
            ClientPhase::Answered { .. } => Err(Failure::Impostor),
            ClientPhase::Ended => Err(Failure::OutOfTurn),
        }
    }

    fn answer(&mut self, said: &Directives) -> Result<Bytes, Failure> {
        require("algorithm", said.need("algorithm")? == b"md5-sess")?;
        require("charset", said.get("charset").is_none_or(|charset| charset == b"utf-8"))?;
        let mut qops = said.text("qop")?.unwrap_or("auth").split(',').map(str::trim);
        require("qop", qops.any(|qop| qop == "auth"))?;

        let nonce = said.text("nonce")?.ok_or(Failure::Missing("nonce"))?;
        let realm = said.text("realm")?.unwrap_or_default();
        let uri = self.service.uri();
        let secrets = Secrets {
            user: &self.user,
            realm,
            password: self.password.reveal(),
            nonce: nonce.as_bytes(),
            cnonce: self.cnonce.as_bytes(),
            authzid: None,
            uri: uri.as_bytes(),
        };

        let answer = format!(
            "charset=utf-8,username={},realm={},nonce={},nc={NONCE_COUNT},cnonce={},digest-uri={},maxbuf=65536,response={},qop=auth",
            quoted(&self.user),
            quoted(realm),
            quoted(nonce),
            quoted(&self.cnonce),
            quoted(&uri),
            secrets.response(),
        );
        self.step = ClientPhase::Answered { rspauth: secrets.rspauth() };
        Ok(answer.into())
    }
}
