//! The requests with which a new connection logs in, one at a time.

use bytes::Bytes;
use zebu_client::client::{Credential, SaslUser};
use zebu_protocol::auth::digest_md5;
use zebu_protocol::error::ZkError;
use zebu_protocol::wire::client::{Request, request_frame, xid};
use zebu_server::support::entropy;

/// Why a server has not accepted a login.
#[derive(Debug, thiserror::Error)]
pub enum LoginError {
    #[error("{}", ZkError::from_code(*.0).unwrap_or(ZkError::AuthFailed))]
    Refused(i32),
    #[error("{0}")]
    Sasl(digest_md5::Failure),
}

/// The part of a login that is not done yet.
#[derive(Debug)]
pub struct PendingLogin {
    sasl: Option<digest_md5::Client>,
    credentials: std::vec::IntoIter<Credential>,
}

impl PendingLogin {
    pub fn new(credentials: &[Credential], sasl: Option<&SaslUser>) -> PendingLogin {
        let exchange = |SaslUser { user, password }: &SaslUser| {
            digest_md5::Client::new(user, password.clone(), format!("{:016x}{:016x}", entropy::seed(), entropy::seed()))
        };
        PendingLogin { sasl: sasl.map(exchange), credentials: Vec::from(credentials).into_iter() }
    }

    /// The first frame to send, once the session is open. `None` if there is no login.
    pub fn begin(&mut self) -> Option<Bytes> {
        if self.sasl.is_some() { Some(sasl_frame(Bytes::new())) } else { self.next_credential() }
    }

    /// Takes the error code and the body of a response. Returns the next frame to send, or `None` at the end.
    pub fn on_reply(&mut self, err: i32, body: &[u8]) -> Result<Option<Bytes>, LoginError> {
        if err != 0 {
            return Err(LoginError::Refused(err));
        }

        if let Some(exchange) = &mut self.sasl {
            // The token follows its length.
            let token = body.get(size_of::<i32>()..).unwrap_or_default();
            if let Some(answer) = exchange.respond(token).map_err(LoginError::Sasl)? {
                return Ok(Some(sasl_frame(answer)));
            }
            self.sasl = None;
        }
        Ok(self.next_credential())
    }

    fn next_credential(&mut self) -> Option<Bytes> {
        let Credential { scheme, auth } = self.credentials.next()?;
        Some(request_frame(xid::AUTH, &Request::Auth { scheme, auth }))
    }
}

/// No other request is in flight, so any xid will do.
fn sasl_frame(token: Bytes) -> Bytes {
    request_frame(0, &Request::Sasl { token: Some(token) })
}
