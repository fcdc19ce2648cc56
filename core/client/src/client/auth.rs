//! The credentials of a client. They are sent on every new connection, before the watches and before any request,
//! because a server only knows those that were sent on that connection.

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt;
use serde::Serialize;
use zebu_protocol::wire::client::Request;

/// One credential, such as `digest` and `user:password`.
#[derive(Clone, PartialEq, Eq, Serialize)]
pub struct Credential {
    /// `digest`, `ip` …
    pub scheme: String,
    /// The data that the scheme needs. It is never printed.
    #[serde(skip)]
    pub auth: Option<Bytes>,
}

impl fmt::Debug for Credential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Credential({})", self.scheme)
    }
}

/// The credentials of a client, and those that have no response yet.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Credentials {
    known: Vec<Credential>,
    /// The schemes of pending packets, oldest first.
    asked: VecDeque<String>,
}

impl Credentials {
    /// Keeps a credential for later connections. A repeated one is kept once.
    pub fn keep(&mut self, credential: Credential) {
        if !self.known.contains(&credential) {
            self.known.push(credential);
        }
    }

    /// The packets for a new connection, in the order in which the credentials were added.
    pub fn packets_for_new_connection(&mut self) -> Vec<Request> {
        self.asked.clear();
        let known = self.known.clone();
        known.iter().map(|credential| self.packet(credential)).collect()
    }

    /// The packet for a credential. Its response is expected from now on.
    pub fn packet(&mut self, credential: &Credential) -> Request {
        self.asked.push_back(credential.scheme.clone());
        Request::Auth { scheme: credential.scheme.clone(), auth: credential.auth.clone() }
    }

    /// A response has come. Returns its scheme, or `None` if no response was expected.
    pub fn answered(&mut self) -> Option<String> {
        self.asked.pop_front()
    }

    /// The number of pending packets.
    pub fn pending(&self) -> usize {
        self.asked.len()
    }

    /// The connection is lost: nothing is pending any more.
    pub fn lost(&mut self) {
        self.asked.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::format;

    fn digest(auth: &'static str) -> Credential {
        Credential { scheme: "digest".into(), auth: Some(Bytes::from_static(auth.as_bytes())) }
    }

    #[test]
    fn each_credential_is_sent_once_per_connection_and_in_order() {
        let mut credentials = Credentials::default();
        let (first, second) = (digest("a:b"), Credential { scheme: "ip".into(), auth: None });
        for credential in [&first, &second, &first] {
            credentials.keep(credential.clone());
        }
        let packets = credentials.packets_for_new_connection();
        let packet = |c: &Credential| Request::Auth { scheme: c.scheme.clone(), auth: c.auth.clone() };
        assert_eq!(packets, [packet(&first), packet(&second)]);
        assert_eq!(credentials.answered().as_deref(), Some("digest"));
        assert_eq!(credentials.packets_for_new_connection(), packets);
        let answers = [credentials.answered(), credentials.answered(), credentials.answered()];
        assert_eq!(answers.map(|a| a.unwrap_or_default()), ["digest", "ip", ""]);
    }

    #[test]
    fn a_password_is_never_printed() {
        assert_eq!(format!("{:?}", digest("user:secret")), "Credential(digest)");
    }
}
