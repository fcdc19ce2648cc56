//! Authentication on a client connection.
//!
//! `ClientConn` processes auth and SASL packets at once, even if earlier requests are still waiting.

use super::{ClientConn, ClientConnEffect};
use crate::auth::{self, TooMany, digest_md5::Reply};
use crate::effect::CloseReason;
use crate::error::ZkError;
use crate::id::Zxid;
use crate::wire::client::{Outcome, ReplyHeader, Request, Response, reply_frame};
use crate::wire::frame::put_frame;
use crate::wire::op::OpCode;
use crate::wire::record::Id;
use alloc::string::ToString;
use alloc::vec::Vec;
use bytes::{Bytes, BytesMut};

impl ClientConn {
    /// Adds identities that the client has proved, each only once. The driver calls this for a certificate, and the
    /// connection itself for auth packets. If they exceed [`auth::MAX_IDS`] bytes, the connection is closed.
    pub fn identify(&mut self, ids: Vec<Id>, out: &mut Vec<ClientConnEffect>) {
        if let Err(TooMany) = self.keep(ids, out) {
            self.close(CloseReason::TooManyIdentities, out);
        }
    }

    /// Adds identities to those of the connection, and tells the driver if any of them is new.
    fn keep(&mut self, ids: Vec<Id>, out: &mut Vec<ClientConnEffect>) -> Result<(), TooMany> {
        if auth::add(&mut self.auth, ids)? {
            out.push(ClientConnEffect::Identified);
        }
        Ok(())
    }

    /// Whether the client lacks the authentication that a request with this opcode needs.
    pub(super) fn lacks_authentication(&self, op: i32) -> bool {
        let authenticates = op == OpCode::Auth.code() || op == OpCode::Sasl.code();
        !authenticates && !auth::may_be_served(&self.rules, &self.auth)
    }

    /// Answers a request that lacks the required authentication, and closes the connection.
    pub(super) fn reject_unauthenticated(&mut self, xid: i32, out: &mut Vec<ClientConnEffect>) {
        out.push(reply(xid, Err(ZkError::SessionClosedRequireAuth)));
        let wanted = self.rules.enforced.iter().map(|scheme| scheme.as_str()).collect::<Vec<_>>().join(" or ");
        self.close(CloseReason::LoginRequired(wanted), out);
    }

    /// Processes an auth packet. Closes the connection if it is not valid.
    pub(super) fn on_auth(&mut self, xid: i32, body: Bytes, out: &mut Vec<ClientConnEffect>) {
        let Ok(Request::Auth { scheme, auth }) = Request::decode(OpCode::Auth, body) else {
            return self.close(CloseReason::BadRequest("an auth packet can't be parsed".into()), out);
        };
        // With this scheme, a client proves no identity. It names the ensemble that it means to connect to.
        if scheme == "ensemble"
            && let Some(names) = &self.rules.ensemble_names
        {
            let name = auth.as_deref().unwrap_or_default();
            let is_accepted = name.is_empty() || names.is_empty() || names.iter().any(|known| known.as_bytes() == name);
            if is_accepted {
                out.push(reply(xid, Ok(Response::Empty)));
            } else {
                // Without a response the client tries its next server. After an error it would give up.
                self.close(CloseReason::WrongEnsemble, out);
            }
            return;
        }

        let kept = match auth::authenticate_with(&self.rules, self.digest_hash, &scheme, auth.as_deref(), &self.auth) {
            Some(ids) => self.keep(ids, out).map_err(|TooMany| CloseReason::TooManyIdentities),
            None => Err(CloseReason::LoginFailed(scheme)),
        };
        match kept {
            Ok(()) => out.push(reply(xid, Ok(Response::Empty))),
            Err(why) => {
                out.push(reply(xid, Err(ZkError::AuthFailed)));
                self.close(why, out);
            }
        }
    }

    /// Processes a SASL token. Closes the connection if authentication failed. If SASL is disabled, or for a null
    /// token, the answer is null.
    pub(super) fn on_sasl(&mut self, xid: i32, body: Bytes, out: &mut Vec<ClientConnEffect>) {
        let Ok(Request::Sasl { token }) = Request::decode(OpCode::Sasl, body) else {
            return self.close(CloseReason::BadRequest("a SASL packet can't be parsed".into()), out);
        };
        let (Some(exchange), Some(users), Some(token)) = (&mut self.sasl, &self.rules.sasl_users, token) else {
            out.push(token_reply(xid, None));
            return;
        };

        match exchange.respond(users, &token) {
            Ok(Reply { token, user }) => {
                let proved = user.map(|user| auth::sasl::identities(&self.rules, &user));
                if let Err(TooMany) = self.keep(proved.unwrap_or_default(), out) {
                    out.push(ClientConnEffect::Write(failed_sasl_frame(xid, ZkError::AuthFailed)));
                    return self.close(CloseReason::TooManyIdentities, out);
                }
                out.push(token_reply(xid, Some(token)));
            }
            Err(_) if self.rules.allow_failed_sasl && !self.rules.requires_sasl() => out.push(token_reply(xid, None)),
            Err(failure) => {
                let required = self.rules.requires_sasl();
                let error = if required { ZkError::SessionClosedRequireAuth } else { ZkError::AuthFailed };
                out.push(ClientConnEffect::Write(failed_sasl_frame(xid, error)));
                self.close(CloseReason::SaslFailed(failure.to_string()), out);
            }
        }
    }
}

/// Replies about authentication have no zxid.
fn reply(xid: i32, outcome: Outcome) -> ClientConnEffect {
    ClientConnEffect::Write(reply_frame(xid, Zxid::ZERO, &outcome))
}

fn token_reply(xid: i32, token: Option<Bytes>) -> ClientConnEffect {
    reply(xid, Ok(Response::Token(token)))
}

/// The reply to a failed SASL exchange. Other error replies end after the header, but this one also has a null token.
fn failed_sasl_frame(xid: i32, error: ZkError) -> Bytes {
    let mut out = BytesMut::new();
    put_frame(&mut out, |out| {
        ReplyHeader { xid, zxid: Zxid::ZERO, err: error.code() }.encode(out);
        Response::Token(None).encode(out);
    });
    out.freeze()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::auth::digest_md5;
    use crate::client_conn::tests::{frame, get, open_conn_of};
    use crate::client_conn::{ClientConnId, ClientConnState};
    use crate::config::{AccessRules, Secret};

    fn auth_frame(scheme: &str, auth: &'static [u8]) -> Bytes {
        frame(-4, &Request::Auth { scheme: scheme.into(), auth: Some(Bytes::from_static(auth)) })
    }

    fn under(rules: AccessRules) -> ClientConn {
        open_conn_of(ClientConn::new(ClientConnId(1), "127.0.0.1").with_rules(rules.into()))
    }

    fn written(xid: i32, zxid: i64, error: ZkError) -> ClientConnEffect {
        ClientConnEffect::Write(reply_frame(xid, Zxid(zxid), &Err(error)))
    }

    #[test]
    fn auth_packets_add_identities_once() {
        let mut conn = under(AccessRules::default());
        let ok = ClientConnEffect::Write(reply_frame(-4, Zxid::ZERO, &Ok(Response::Empty)));
        for (scheme, auth, is_new, ids) in [
            ("ip", &b"9.9.9.9"[..], false, 1),
            ("digest", b"u:p", true, 2),
            ("digest", b"u:p", false, 2),
            ("digest", b"v:p", true, 3),
        ] {
            let mut out = Vec::new();
            conn.on_frame(auth_frame(scheme, auth), &mut out);
            let told = [ClientConnEffect::Identified, ok.clone()];
            let expected = if is_new { &told[..] } else { &told[1..] };
            assert_eq!((&out[..], conn.auth().len()), (expected, ids), "{scheme}");
        }
    }

    #[test]
    fn failed_authentication_is_answered_and_invalid_packets_are_not() {
        let mut out = Vec::new();
        let mut conn = under(AccessRules::default());
        conn.on_frame(auth_frame("sasl", b"bob"), &mut out);
        assert!(
            matches!(&out[..], [write, ClientConnEffect::Close(_)] if *write == written(-4, 0, ZkError::AuthFailed))
        );

        out.clear();
        let mut conn = under(AccessRules::default());
        conn.on_frame(Bytes::from_static(&[0xff, 0xff, 0xff, 0xfc, 0, 0, 0, 100, 0, 0, 0, 0, 0, 0, 0, 9]), &mut out);
        assert!(matches!(&out[..], [ClientConnEffect::Close(CloseReason::BadRequest(_))]), "{out:?}");
    }

    #[test]
    fn a_client_of_another_ensemble_is_disconnected_without_a_response() {
        for (name, is_served) in [(&b"east"[..], true), (b"", true), (b"west", false)] {
            let mut conn =
                under(AccessRules { ensemble_names: Some(["east".into()].into()), ..AccessRules::default() });
            let mut out = Vec::new();
            conn.on_frame(auth_frame("ensemble", name), &mut out);
            assert_eq!(matches!(&out[..], [ClientConnEffect::Write(_)]), is_served, "{out:?}");
            assert_eq!(matches!(&out[..], [ClientConnEffect::Close(_)]), !is_served, "{out:?}");
            assert_eq!(conn.auth().len(), 1, "the name is no identity");
        }
    }

    #[test]
    fn too_many_identities_are_rejected() {
        let mut conn = under(AccessRules::default());
        let mut out = Vec::new();
        let packet = |user: char| Request::Auth {
            scheme: "digest".into(),
            auth: Some(alloc::format!("{}:p", user.to_string().repeat(auth::MAX_IDS / 2)).into()),
        };
        conn.on_frame(frame(-4, &packet('u')), &mut out);
        assert!(!conn.is_closed());
        out.clear();
        conn.on_frame(frame(-4, &packet('v')), &mut out);
        let refused = written(-4, 0, ZkError::AuthFailed);
        assert!(
            matches!(&out[..], [write, ClientConnEffect::Close(CloseReason::TooManyIdentities)] if *write == refused),
            "{out:?}"
        );
        assert_eq!(conn.auth().len(), 2);
    }

    #[test]
    fn late_requests_still_need_authentication() {
        let rules = AccessRules { enforced: ["digest".into()].into(), ..AccessRules::default() };
        let mut conn = under(rules);
        let mut out = Vec::new();
        assert!(!conn.reject_late(&frame(7, &get("/")), &mut out), "{out:?}");
        conn.on_frame(auth_frame("digest", b"u:p"), &mut out);
        assert!(conn.reject_late(&frame(7, &get("/")), &mut out), "who has authenticated is told that it was late");
    }

    #[test]
    fn required_authentication_comes_first() {
        let rules = AccessRules { enforced: ["digest".into()].into(), ..AccessRules::default() };
        let requests = [Request::Ping, get("/"), Request::CloseSession, Request::WhoAmI];
        for request in &requests {
            let mut out = Vec::new();
            let mut conn = under(rules.clone());
            conn.on_frame(frame(7, request), &mut out);
            let refused = written(7, 0, ZkError::SessionClosedRequireAuth);
            assert!(
                matches!(&out[..], [write, ClientConnEffect::Close(_)] if *write == refused),
                "{request:?} {out:?}"
            );
            assert!(conn.state == ClientConnState::Closed);
        }
        let mut out = Vec::new();
        let mut conn = under(rules);
        conn.on_frame(auth_frame("digest", b"u:p"), &mut out);
        for request in &requests {
            conn.on_frame(frame(7, request), &mut out);
        }
        assert!(!out.iter().any(|effect| matches!(effect, ClientConnEffect::Close(_))), "{out:?}");
    }

    fn token(token: Option<&[u8]>) -> Bytes {
        frame(2, &Request::Sasl { token: token.map(Bytes::copy_from_slice) })
    }

    fn answer(token: Option<&[u8]>) -> ClientConnEffect {
        let token = Response::Token(token.map(Bytes::copy_from_slice));
        ClientConnEffect::Write(reply_frame(2, Zxid::ZERO, &Ok(token)))
    }

    /// A connection that has sent its challenge, and the answer of a client with this password.
    fn challenged(rules: AccessRules, password: &str) -> (ClientConn, Bytes) {
        let users = Some([("bob".to_string(), Secret::new("bobsecret"))].into());
        let conn =
            ClientConn::new(ClientConnId(1), "127.0.0.1").with_rules(AccessRules { sasl_users: users, ..rules }.into());
        let mut conn = open_conn_of(conn.with_sasl(&[7; 30]));
        let mut out = Vec::new();
        conn.on_frame(token(Some(b"")), &mut out);
        let challenge =
            digest_md5::ServerExchange::new(&[7; 30]).respond(&Default::default(), b"").expect("begins").token;
        assert_eq!(out, [answer(Some(&challenge))]);
        let mut client = digest_md5::Client::new("bob", Secret::new(password), "cnonce");
        let said = client.respond(&challenge).expect("asked rightly").expect("an answer");
        (conn, said)
    }

    #[test]
    fn sasl_proves_an_identity() {
        let rules = AccessRules { sasl_supers: ["bob".into()].into(), ..AccessRules::default() };
        let (mut conn, said) = challenged(rules, "bobsecret");
        let mut out = Vec::new();
        conn.on_frame(token(Some(&said)), &mut out);
        assert!(matches!(&out[..], [ClientConnEffect::Identified, ClientConnEffect::Write(_)]), "{out:?}");
        let shown: Vec<_> = conn.auth()[1..].iter().map(|id| (id.scheme.as_str(), id.id.as_str())).collect();
        assert_eq!(shown, [("sasl", "bob"), ("super", "")]);
    }

    #[test]
    fn failed_sasl_ends_the_connection_unless_it_may_fail() {
        let failed = |error| ClientConnEffect::Write(failed_sasl_frame(2, error));
        let wanted = AccessRules { enforced: ["sasl".into()].into(), ..AccessRules::default() };
        for (rules, error) in [
            (AccessRules::default(), ZkError::AuthFailed),
            (wanted.clone(), ZkError::SessionClosedRequireAuth),
            (AccessRules { allow_failed_sasl: true, ..wanted }, ZkError::SessionClosedRequireAuth),
        ] {
            let (mut conn, said) = challenged(rules, "wrong");
            let mut out = Vec::new();
            conn.on_frame(token(Some(&said)), &mut out);
            assert!(matches!(&out[..], [write, ClientConnEffect::Close(_)] if *write == failed(error)), "{out:?}");
        }
        let (mut conn, said) = challenged(AccessRules { allow_failed_sasl: true, ..AccessRules::default() }, "wrong");
        let mut out = Vec::new();
        conn.on_frame(token(Some(&said)), &mut out);
        assert_eq!((&out[..], conn.auth().len()), (&[answer(None)][..], 1));
        let bytes = failed_sasl_frame(2, ZkError::AuthFailed);
        assert_eq!(&bytes[..], b"\0\0\0\x14\0\0\0\x02\0\0\0\0\0\0\0\0\xff\xff\xff\x8d\xff\xff\xff\xff", "as captured");
    }

    #[test]
    fn sasl_is_disabled_without_users() {
        for rules in
            [AccessRules::default(), AccessRules { sasl_users: Some(Default::default()), ..AccessRules::default() }]
        {
            let mut conn = under(rules);
            let mut out = Vec::new();
            conn.on_frame(token(Some(b"")), &mut out);
            assert_eq!(out, [answer(None)]);
        }
        let (mut conn, _) = challenged(AccessRules::default(), "bobsecret");
        let mut out = Vec::new();
        conn.on_frame(token(None), &mut out);
        assert_eq!(out, [answer(None)], "a null token");
        conn.on_frame(Bytes::from_static(&[0, 0, 0, 2, 0, 0, 0, 102]), &mut out);
        assert!(matches!(&out[1..], [ClientConnEffect::Close(_)]), "unparsable");
    }
}
