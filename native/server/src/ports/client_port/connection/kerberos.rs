//! Answers SASL requests with Kerberos. The core can't, since it does no I/O. The responses are as for DIGEST-MD5.

use crate::kerberos::{Exchange, LoginStep};
use crate::net::refusals::Refusals;
use bytes::{Bytes, BytesMut};
use std::net::SocketAddr;
use tokio::task::block_in_place;
use tracing::debug;
use zebu_protocol::auth::sasl;
use zebu_protocol::client_conn::{ClientConn, ClientConnEffect};
use zebu_protocol::config::AccessRules;
use zebu_protocol::effect::CloseReason;
use zebu_protocol::error::ZkError;
use zebu_protocol::id::Zxid;
use zebu_protocol::wire::client::{ReplyHeader, Request, RequestHeader, Response};
use zebu_protocol::wire::frame::put_frame;
use zebu_protocol::wire::op::OpCode;

/// Processes a frame with a SASL request.
pub fn on_sasl(
    exchange: &mut Exchange,
    link: &mut ClientConn,
    rules: &AccessRules,
    remote: SocketAddr,
    frame: Bytes,
    out: &mut Vec<ClientConnEffect>,
) {
    // The core handles invalid requests and null tokens.
    let Some((xid, token)) = token_in(frame.clone()) else { return link.on_frame(frame, out) };
    if link.session().is_none() {
        return out.push(close("the client sent a SASL token before its session was open"));
    }

    // The Kerberos library uses files. A slow disk must not delay the other connections of this thread.
    match block_in_place(|| exchange.respond(&token)) {
        Ok(LoginStep::Challenge(token)) => out.push(response(xid, None, Some(token))),
        Ok(LoginStep::Authenticated(user)) => {
            debug!("client {remote}: authenticated by Kerberos as {user:?}");
            link.identify(sasl::identities(rules, &user), out);
            if !link.is_closed() {
                out.push(response(xid, None, None));
            }
        }
        Err(failure) if rules.requires_sasl() => {
            out.extend([response(xid, Some(ZkError::SessionClosedRequireAuth), None), close(&failure.to_string())]);
        }
        Err(failure) if rules.allow_failed_sasl => {
            static FAILURES: Refusals = Refusals::new();
            FAILURES.log(format_args!("client {remote}: continuing without SASL (allowSaslFailedClients): {failure}"));
            out.push(response(xid, None, None));
        }
        Err(failure) => out.extend([response(xid, Some(ZkError::AuthFailed), None), close(&failure.to_string())]),
    }
}

fn close(why: &str) -> ClientConnEffect {
    ClientConnEffect::Close(CloseReason::SaslFailed(why.into()))
}

fn token_in(frame: Bytes) -> Option<(i32, Bytes)> {
    let (header, body) = RequestHeader::decode(frame).ok()?;
    let Ok(Request::Sasl { token }) = Request::decode(OpCode::Sasl, body) else { return None };
    Some((header.xid, token?))
}

/// Unlike other responses, this one has a body after an error too.
fn response(xid: i32, error: Option<ZkError>, token: Option<Bytes>) -> ClientConnEffect {
    let mut out = BytesMut::new();
    put_frame(&mut out, |out| {
        ReplyHeader { xid, zxid: Zxid::ZERO, err: error.map_or(0, ZkError::code) }.encode(out);
        Response::Token(token).encode(out);
    });
    ClientConnEffect::Write(out.freeze())
}
