//! The requests of clients and their responses, in the reader's language. Paths and data stay as they are.

use crate::texts::{Key, Texts, members, paths};
use zebu_core::client::{Ending, command_line};
use zebu_core::error::ZkError;
use zebu_core::id::SessionId;
use zebu_core::stream::message::{ClientRequest, ClientResponse, Operation};
use zebu_core::wire::client::{OpResult, Response};
use zebu_core::wire::record::Stat;

/// The most characters of data that are shown: enough for the configuration of nine servers.
const DATA_LENGTH: usize = 600;

/// A request as it was typed, but without the addresses of members.
pub fn request(t: &Texts, request: &ClientRequest) -> String {
    members::brief_request(t, request).unwrap_or_else(|| request.line.to_string())
}

/// Like [`request`], with the short name of a sequential znode.
pub fn short_request(t: &Texts, asked: &ClientRequest) -> String {
    let path = asked.path().unwrap_or_default();
    request(t, asked).replacen(path, &paths::short_path(path), 1)
}

/// Like [`error`], but a znode that can't be created lacks its parent.
pub fn refusal(t: &Texts, request: &ClientRequest, code: ZkError) -> String {
    match request.path().and_then(|path| path.rsplit_once('/')) {
        Some((parent, _)) if code == ZkError::NoNode && request.is(Operation::Create) => {
            t.fill(Key::ResponseNoParent, &[("path", &paths::short_path(parent))])
        }
        _ => error(t, code),
    }
}

pub fn error(t: &Texts, error: ZkError) -> String {
    t.t(match error {
        ZkError::RuntimeInconsistency => Key::ResponseErrorRuntimeInconsistency,
        ZkError::ConnectionLoss => Key::ResponseErrorConnectionLoss,
        ZkError::NoNode => Key::ResponseErrorNoNode,
        ZkError::NodeExists => Key::ResponseErrorNodeExists,
        ZkError::BadVersion => Key::ResponseErrorBadVersion,
        ZkError::NotEmpty => Key::ResponseErrorNotEmpty,
        ZkError::NoChildrenForEphemerals => Key::ResponseErrorNoChildrenForEphemerals,
        ZkError::SessionExpired => Key::ResponseErrorSessionExpired,
        ZkError::SessionMoved => Key::ResponseErrorSessionMoved,
        ZkError::BadArguments => Key::ResponseErrorBadArguments,
        ZkError::MarshallingError => Key::ResponseErrorMarshallingError,
        ZkError::Unimplemented => Key::ResponseErrorUnimplemented,
        ZkError::OperationTimeout => Key::ResponseErrorOperationTimeout,
        ZkError::NewConfigNoQuorum => Key::ResponseErrorNewConfigNoQuorum,
        ZkError::ReconfigInProgress => Key::ResponseErrorReconfigInProgress,
        ZkError::NoAuth => Key::ResponseErrorNoAuth,
        ZkError::InvalidAcl => Key::ResponseErrorInvalidAcl,
        ZkError::AuthFailed => Key::ResponseErrorAuthFailed,
        ZkError::NotReadOnly => Key::ResponseErrorNotReadOnly,
        ZkError::EphemeralOnLocalSession => Key::ResponseErrorEphemeralOnLocalSession,
        ZkError::NoWatcher => Key::ResponseErrorNoWatcher,
        ZkError::ReconfigDisabled => Key::ResponseErrorReconfigDisabled,
        ZkError::SessionClosedRequireAuth => Key::ResponseErrorSessionClosedRequireAuth,
        ZkError::QuotaExceeded => Key::ResponseErrorQuotaExceeded,
        ZkError::ThrottledOp => Key::ResponseErrorThrottledOp,
    })
}

/// What a client got, without the addresses of members. Of the fields of a znode, a sentence has only the version.
pub fn response(t: &Texts, response: &ClientResponse) -> String {
    if let ClientResponse::Success(Response::Stat(stat)) = response {
        return t.fill(Key::ResponseVersion, &[("value", &stat.version)]);
    }
    members::brief_response(t, response).unwrap_or_else(|| whole(t, response))
}

/// Like [`response`], but data comes without its version.
pub fn value(t: &Texts, of: &ClientResponse) -> String {
    of.data().map_or_else(|| response(t, of), quoted)
}

pub fn whole(t: &Texts, response: &ClientResponse) -> String {
    match response {
        ClientResponse::Success(response) => success(t, response),
        ClientResponse::Error(code) => error(t, *code),
        ClientResponse::NotSent(Ending::Expired) => error(t, ZkError::SessionExpired),
        ClientResponse::NotSent(Ending::AuthFailed) => error(t, ZkError::AuthFailed),
        ClientResponse::NotSent(Ending::Closed) => t.t(Key::ZnodesSessionClosed),
        ClientResponse::Reported { text, .. } => text.clone(),
        ClientResponse::Committed(id) => t.fill(Key::ResponseCommitted, &[("value", id)]),
        ClientResponse::Aborted(id) => t.fill(Key::ResponseAborted, &[("value", id)]),
        ClientResponse::Chosen(value) => t.fill(Key::ResponseChosen, &[("value", value)]),
        ClientResponse::NoProposer => t.t(Key::ResponseNoProposer),
        ClientResponse::LeaderLost => t.t(Key::ResponseLeaderLost),
        ClientResponse::NoMajority => t.t(Key::ResponseNoMajority),
    }
}

fn success(t: &Texts, response: &Response) -> String {
    match response {
        Response::Empty | Response::Code(_) | Response::Token(_) => t.t(Key::ResponseOk),
        Response::Stat(of) => stat(t, of),
        Response::Data(data, stat) => {
            let value = command_line::text(data.as_deref().unwrap_or_default(), DATA_LENGTH);
            t.fill(Key::ResponseData, &[("value", &value), ("second", &stat.version)])
        }
        Response::Multi(results) => results.iter().map(|result| in_multi(t, result)).collect::<Vec<_>>().join(" ; "),
        // These have no words.
        Response::Path(_)
        | Response::PathStat(..)
        | Response::Acl(..)
        | Response::Children(_)
        | Response::Children2(..)
        | Response::Number(_)
        | Response::Identities(_) => command_line::answer(&Ok(response.clone())),
    }
}

fn in_multi(t: &Texts, result: &OpResult) -> String {
    match result {
        OpResult::Create(path) | OpResult::Create2(path, _) => path.clone(),
        OpResult::SetData(stat) => t.fill(Key::ResponseVersion, &[("value", &stat.version)]),
        OpResult::Delete | OpResult::Check => t.t(Key::ResponseOk),
        OpResult::Children(names) => format!("[{}]", names.join(", ")),
        OpResult::Data(data, _) => quoted(data.as_deref().unwrap_or_default()),
        OpResult::Error(0) => t.t(Key::ResponseRolledBack),
        OpResult::Error(code) => ZkError::from_code(*code).map_or_else(|| code.to_string(), |known| error(t, known)),
    }
}

fn stat(t: &Texts, stat: &Stat) -> String {
    let key = if stat.ephemeral_owner == 0 { Key::ResponseStat } else { Key::ResponseStatEphemeral };
    t.fill(
        key,
        &[
            ("value", &stat.version),
            ("second", &stat.czxid),
            ("changed", &stat.mzxid),
            ("bytes", &stat.data_length),
            ("children", &stat.num_children),
            ("session", &t.session(SessionId(stat.ephemeral_owner))),
        ],
    )
}

fn quoted(data: &[u8]) -> String {
    format!("\"{}\"", command_line::text(data, DATA_LENGTH))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::texts::Lang;

    #[test]
    fn responses_are_translated_and_data_is_not() {
        let (en, zh) = (Texts::load(Lang::En), Texts::load(Lang::Zh));
        let stat = Stat { version: 2, data_length: 1, num_children: 1, ..Stat::default() };
        assert_eq!(success(&en, &Response::Stat(stat)), "version 2, created 0:0, changed 0:0, 1 byte, 1 child");
        assert_eq!(response(&en, &ClientResponse::Success(Response::Stat(stat))), "version 2");

        let multi = vec![OpResult::Create("/ok".into()), OpResult::SetData(stat), OpResult::Delete];
        assert_eq!(success(&zh, &Response::Multi(multi)), "/ok ; 版本 2 ; 成功");

        let data = Response::Data(Some(r#"a ; ok ; " (version 1)"#.into()), stat);
        assert_eq!(success(&zh, &data), r#""a ; ok ; " (version 1)"（版本 2）"#);
    }

    #[test]
    fn every_error_is_translated() {
        let zh = Texts::load(Lang::Zh);
        let mut errors = (i32::from(i8::MIN)..0).filter_map(ZkError::from_code);
        assert_eq!(errors.find(|code| error(&zh, *code).is_ascii()), None);
    }
}
