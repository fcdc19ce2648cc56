//! Decodes the text fields of a stream. Released servers and saved captures have nothing else, so these words are a part
//! of the stream's format.

use crate::message::{ClientRequest, ClientResponse, Message, MessageKind, Operation, Subject, Transaction};
use alloc::sync::Arc;
use bytes::Bytes;
use core::ops::RangeInclusive;
use zebu_client::client::command_line;
use zebu_protocol::error::ZkError;
use zebu_protocol::id::{Epoch, ServerId, SessionId, Zxid};
use zebu_protocol::wire::client::{EventKind, OpResult, Response, WatcherEvent};
use zebu_protocol::wire::op::OpCode;
use zebu_protocol::wire::record::Stat;

/// All opcodes and error codes are in this range.
const CODES: RangeInclusive<i32> = -128..=127;

impl Message {
    pub(crate) fn reported(kind: MessageKind, label: &str) -> Message {
        Message::new(kind, subject(kind, label).unwrap_or(Subject::Unreadable))
    }
}

impl ClientRequest {
    pub fn reported(line: &str) -> ClientRequest {
        ClientRequest { line: line.into(), parsed: command_line::parse(line).ok().map(Arc::new) }
    }
}

impl ClientResponse {
    pub fn reported(request: &ClientRequest, text: &str, has_failed: bool) -> ClientResponse {
        let decoded = if has_failed {
            error(text).map(ClientResponse::Error)
        } else {
            success(request, text).map(ClientResponse::Success)
        };
        decoded.unwrap_or_else(|| ClientResponse::Reported { text: text.into(), has_failed })
    }
}

pub fn reported_watch_event(text: &str) -> Option<WatcherEvent> {
    let (path, what) = text.rsplit_once(": ")?;
    let kind = match what {
        "created" => EventKind::Created,
        "deleted" => EventKind::Deleted,
        "data changed" => EventKind::DataChanged,
        "children changed" => EventKind::ChildrenChanged,
        _ => return None,
    };
    Some(WatcherEvent { kind, path: path.into() })
}

fn subject(kind: MessageKind, label: &str) -> Option<Subject> {
    let (first, rest) = label.split_once(' ').unwrap_or((label, ""));

    Some(match (kind, first, rest) {
        (_, "", _) => Subject::Nothing,
        (MessageKind::Vote, "?", _) => Subject::Inquiry,
        (MessageKind::Vote, "–", _) => Subject::Abstention,
        (MessageKind::Vote, ..) => match ServerId(first.parse().ok()?) {
            ServerId::NONE => Subject::Abstention,
            candidate => Subject::Vote { candidate, zxid: zxid(rest.trim_matches(['(', ')']))? },
        },
        (MessageKind::Request, ..) => {
            Subject::OpCode(CODES.filter_map(OpCode::from_code).find(|op| op.name() == label)?)
        }
        (MessageKind::Revalidate, _, "") => Subject::Session(session(first)?),
        (MessageKind::Revalidate, ..) => Subject::SessionState { session: session(first)?, is_valid: rest == "valid" },
        (_, "epoch", _) => Subject::Epoch(Epoch(rest.parse().ok()?)),
        (_, _, "") => Subject::Zxid(zxid(first)?),
        _ => Subject::Entry(zxid(first)?, transaction(rest)),
    })
}

/// Paths and values may contain spaces, so the label of a multi can't be split. It counts as its first operation.
fn transaction(label: &str) -> Transaction {
    let (action, target) = label.split_at(label.find('/').unwrap_or(label.len()));

    match action {
        "" => match target.split_once('=') {
            Some((path, value)) => Transaction::Write { path: path.into(), value: Some(value.into()) },
            None => Transaction::Write { path: target.into(), value: None },
        },
        "−" => Transaction::Delete(target.into()),
        "acl " => Transaction::SetAcl(target.into()),
        "check " => Transaction::Check(target.into()),
        "+session" => Transaction::OpenSession,
        "−session" => Transaction::CloseSession,
        _ if action.starts_with("error") => Transaction::Error,
        _ => Transaction::Unreadable,
    }
}

fn success(request: &ClientRequest, text: &str) -> Option<Response> {
    Some(match request.operation()? {
        _ if text == "ok" => Response::Empty,
        Operation::Create | Operation::Sync => Response::Path(text.into()),
        Operation::Set | Operation::SetAcl | Operation::Stat => Response::Stat(stat(text)?),
        Operation::Get => {
            let (data, version) = text.strip_prefix('"')?.strip_suffix(')')?.rsplit_once("\" (")?;
            Response::Data(Some(Bytes::copy_from_slice(data.as_bytes())), stat(version)?)
        }
        Operation::Multi => Response::Multi(text.split(" ; ").map(result_in_multi).collect::<Option<_>>()?),
        _ => return None,
    })
}

fn result_in_multi(text: &str) -> Option<OpResult> {
    match text {
        "ok" => Some(OpResult::Delete),
        "rolled back" => Some(OpResult::Error(0)),
        _ if text.starts_with('/') => Some(OpResult::Create(text.into())),
        _ => stat(text).map(OpResult::SetData).or_else(|| Some(OpResult::Error(error(text)?.code()))),
    }
}

fn stat(text: &str) -> Option<Stat> {
    let mut stat = Stat::default();
    for field in text.split(", ") {
        match field.rsplit_once(' ')? {
            ("version", version) => stat.version = version.parse().ok()?,
            ("created", created) => stat.czxid = zxid(created)?,
            ("changed", changed) => stat.mzxid = zxid(changed)?,
            (length, "bytes") => stat.data_length = length.parse().ok()?,
            (count, "children") => stat.num_children = count.parse().ok()?,
            ("ephemeral of session", owner) => stat.ephemeral_owner = session(owner)?.0,
            _ => return None,
        }
    }
    Some(stat)
}

fn error(text: &str) -> Option<ZkError> {
    CODES.filter_map(ZkError::from_code).find(|error| error.text() == text)
}

fn zxid(text: &str) -> Option<Zxid> {
    let (epoch, counter) = text.split_once(':')?;
    Some(Zxid::new(Epoch(epoch.parse().ok()?), counter.parse().ok()?))
}

fn session(text: &str) -> Option<SessionId> {
    Some(SessionId(u64::from_str_radix(text.strip_prefix("0x")?, 16).ok()?.cast_signed()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_of_released_servers_are_decoded_and_written_the_same() {
        let transactions = [
            "1:2 /x=a b=c",
            "1:2 /x",
            "1:2 −/x",
            "1:2 acl /x",
            "1:2 check /x /y=1",
            "1:2 +session",
            "1:2 −session",
            "1:2 error",
        ];
        for (kind, labels) in [
            (MessageKind::Vote, &["3 (1:5)", "?", "–"][..]),
            (MessageKind::Request, &["setData", "createSession", ""]),
            (MessageKind::Revalidate, &["0x1f", "0xff00000000000001 valid", "0x1f gone"]),
            (MessageKind::LeaderInfo, &["epoch 2"]),
            (MessageKind::Ack, &["2:0"]),
            (MessageKind::Proposal, &transactions),
        ] {
            for label in labels {
                assert_eq!(subject(kind, label).map(|subject| subject.label()).as_deref(), Some(*label));
            }
        }
    }

    #[test]
    fn responses_of_the_released_demo_are_decoded_and_written_the_same() {
        for (line, text, has_failed) in [
            ("delete /x", "ok", false),
            ("create /x", "/x", false),
            ("get /x", r#""a" (version 1)" (version 2)"#, false),
            ("set /x 1", "version 1, created 1:2, changed 1:3, 1 bytes, 2 children", false),
            ("stat /x", "version 0, created 1:2, changed 1:2, 0 bytes, 0 children, ephemeral of session 0x1f", false),
            ("multi create /a ; set /a 1", "/a ; version 1 ; ok ; rolled back", false),
            ("get /x", ZkError::NoNode.text(), true),
        ] {
            let response = ClientResponse::reported(&ClientRequest::reported(line), text, has_failed);

            assert!(!matches!(response, ClientResponse::Reported { .. }), "{text}");
            assert_eq!((&*response.label(), response.has_failed()), (text, has_failed));
        }
    }

    #[test]
    fn words_that_cannot_be_decoded_are_no_error() {
        assert_eq!(
            Message::reported(MessageKind::named("NEW"), "x y"),
            Message::new(MessageKind::Unknown, Subject::Unreadable)
        );
        assert_eq!(ClientResponse::reported(&ClientRequest::reported("nonsense"), "what?", true).label(), "what?");
    }
}
