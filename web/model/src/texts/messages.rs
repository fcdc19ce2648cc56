//! Messages and transactions in the reader's language. Paths and data stay as they are.

use crate::texts::{Key, Texts, paths, responses};
use zebu_core::client::command_line;
use zebu_core::stream::message::{ClientResponse, Message, Subject, Transaction};
use zebu_core::wire::client::{EventKind, WatcherEvent};
use zebu_live::znodes::sequence;

/// Its kind and its subject: `PROPOSAL 1:2 /x=A`.
pub fn message(t: &Texts, message: &Message) -> String {
    format!("{} {}", message.kind, subject(t, &message.subject)).trim_end().into()
}

pub fn subject(t: &Texts, subject: &Subject) -> String {
    match subject {
        Subject::Nothing => String::new(),
        Subject::Unreadable | Subject::Inquiry => "?".into(),
        Subject::Zxid(zxid) => zxid.to_string(),
        Subject::Entry(zxid, entry) => format!("{zxid} {}", transaction(t, entry)),
        Subject::Epoch(epoch) => t.fill(Key::LabelEpoch, &[("value", epoch)]),
        Subject::Vote { candidate, zxid } => format!("{candidate} ({zxid})"),
        Subject::Abstention => "–".into(),
        Subject::Request(request) => command_line::label(request),
        Subject::OpCode(op) => op.name().into(),
        Subject::Error(error) => responses::error(t, *error),
        Subject::WatchEvent(event) => watch_event(t, event),
        Subject::Session(session) => t.session(*session),
        Subject::SessionState { session, is_valid } => {
            t.fill(session_key(*is_valid), &[("value", &t.session(*session))])
        }
        Subject::Write(write) => transaction(t, write),
        Subject::Response(response) => responses::response(t, response),
        Subject::Number(number) => number.to_string(),
        Subject::Proposal { number, value } => format!("{number} {value}"),
        Subject::Promise { number, accepted, value } => format!("{number} ({accepted}, {value})"),
        Subject::Outbid { number, promised } => format!("{number} < {promised}"),
        Subject::History { epoch, last } => format!("{epoch} [… {last}]"),
        Subject::Candidacy { term, last } => format!("{term} ({last})"),
        Subject::After(zxid) => t.fill(Key::LabelAfter, &[("value", zxid)]),
        Subject::Entries { first, last } => format!("{first} … {last}"),
    }
}

/// The subject of a moving message. The name of a session is left out, because it is long.
pub fn brief_subject(t: &Texts, about: &Subject) -> String {
    let without_id = |key| t.fill(key, &[("value", &"")]).trim().into();

    match about {
        Subject::Session(_) => String::new(),
        Subject::SessionState { is_valid, .. } => without_id(session_key(*is_valid)),

        Subject::Zxid(_) => String::new(),
        Subject::Entry(_, entry) => transaction(t, entry),
        Subject::Entries { .. } => "…".into(),
        Subject::Vote { candidate, .. } => candidate.to_string(),
        Subject::Candidacy { term, .. } => term.to_string(),
        Subject::Response(response) => match **response {
            ClientResponse::Committed(_) => without_id(Key::ResponseCommitted),
            ClientResponse::Aborted(_) => without_id(Key::ResponseAborted),
            _ => subject(t, about),
        },
        _ => subject(t, about),
    }
}

fn session_key(is_valid: bool) -> Key {
    if is_valid { Key::LabelSessionValid } else { Key::LabelSessionGone }
}

/// `/x=A`, `−/x` or `+session`.
pub fn transaction(t: &Texts, entry: &Transaction) -> String {
    match entry {
        Transaction::Write { path, .. } if path == "/zookeeper/config" => t.t(Key::ServerMembers),
        Transaction::Write { path, value: Some(value) } => format!("{path}={value}"),
        Transaction::Write { path, value: None } => path.clone(),
        Transaction::Delete(path) => format!("−{path}"),
        Transaction::SetAcl(path) => format!("acl {path}"),
        Transaction::Check(path) => format!("check {path}"),
        Transaction::OpenSession => t.t(Key::LabelSessionOpened),
        Transaction::CloseSession => t.t(Key::LabelSessionClosed),
        Transaction::Error => t.t(Key::LabelRefusal),
        Transaction::Multi(_) if entry.is_refusal() => t.t(Key::LabelRefusal),
        Transaction::Multi(parts) => parts.iter().map(|part| transaction(t, part)).collect::<Vec<_>>().join(" "),
        Transaction::Value(value) => value.clone(),
        Transaction::Unreadable => "?".into(),
    }
}

/// Like [`transaction`], but a sequential znode has only its short name: `−lock-…7`.
pub fn brief_transaction(t: &Texts, entry: &Transaction) -> String {
    let words = transaction(t, entry);
    let Some(path) = entry.path().filter(|path| sequence(path).is_some()) else { return words };
    words.replacen(path, &paths::short(path.rsplit('/').next().unwrap_or(path)), 1)
}

pub fn watch_event(t: &Texts, event: &WatcherEvent) -> String {
    let key = match event.kind {
        EventKind::Created => Key::LabelCreated,
        EventKind::Deleted => Key::LabelDeleted,
        EventKind::DataChanged => Key::LabelDataChanged,
        EventKind::ChildrenChanged => Key::LabelChildrenChanged,
    };
    t.fill(key, &[("value", &event.path)])
}

/// What a watch tells its client, in the few words for which a picture has room.
pub fn brief_watch_event(t: &Texts, event: &WatcherEvent) -> String {
    let key = match event.kind {
        EventKind::Created => Key::RequestToldCreated,
        EventKind::Deleted => Key::RequestToldDeleted,
        EventKind::DataChanged => Key::RequestToldChanged,
        EventKind::ChildrenChanged => Key::RequestToldChildren,
    };
    t.fill(key, &[("path", &paths::short_path(&event.path))])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::texts::Lang;
    use zebu_core::id::Zxid;

    #[test]
    fn data_that_looks_like_a_label_stays_as_it_is() {
        let zh = Texts::load(Lang::Zh);
        for value in ["an error", "a +session", "x: deleted", "a 0x1 1:2"] {
            let write = Transaction::Write { path: "/x".into(), value: Some(value.into()) };
            assert_eq!(brief_subject(&zh, &Subject::Entry(Zxid(1), write)), format!("/x={value}"));
        }

        let event = WatcherEvent { kind: EventKind::Deleted, path: "/deleted".into() };
        assert_eq!(watch_event(&zh, &event), "/deleted：已删除");
    }
}
