//! The English labels in traces and streams. Scenario files can choose messages and expect responses by them. The lab
//! has its own words.

use crate::message::{ClientResponse, Subject, Transaction};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use zebu_client::client::{Ending, command_line};

impl Subject {
    pub fn label(&self) -> String {
        match self {
            Subject::Nothing => String::new(),
            Subject::Unreadable | Subject::Inquiry => "?".into(),
            Subject::Zxid(zxid) => zxid.to_string(),
            Subject::Entry(zxid, transaction) => format!("{zxid} {}", transaction.label()),
            Subject::Epoch(epoch) => format!("epoch {epoch}"),
            Subject::Vote { candidate, zxid } => format!("{candidate} ({zxid})"),
            Subject::Abstention => "–".into(),
            Subject::Request(request) => command_line::label(request),
            Subject::OpCode(op) => op.name().into(),
            Subject::Error(error) => error.text().into(),
            Subject::WatchEvent(event) => command_line::event(event),
            Subject::Session(session) => session.to_string(),
            Subject::SessionState { session, is_valid: true } => format!("{session} valid"),
            Subject::SessionState { session, is_valid: false } => format!("{session} gone"),
            Subject::Write(transaction) => transaction.label(),
            Subject::Response(response) => response.label(),
            Subject::Number(number) => number.to_string(),
            Subject::Proposal { number, value } => format!("{number} {value}"),
            Subject::Promise { number, accepted, value } => format!("{number} ({accepted}, {value})"),
            Subject::Outbid { number, promised } => format!("{number} < {promised}"),
            Subject::History { epoch, last } => format!("{epoch} [… {last}]"),
            Subject::Candidacy { term, last } => format!("{term} ({last})"),
            Subject::After(zxid) => format!("after {zxid}"),
            Subject::Entries { first, last } => format!("{first} … {last}"),
        }
    }
}

impl Transaction {
    pub fn label(&self) -> String {
        match self {
            Transaction::Write { path, value: Some(value) } => format!("{path}={value}"),
            Transaction::Write { path, value: None } => path.clone(),
            Transaction::Delete(path) => format!("−{path}"),
            Transaction::SetAcl(path) => format!("acl {path}"),
            Transaction::Check(path) => format!("check {path}"),
            Transaction::OpenSession => "+session".into(),
            Transaction::CloseSession => "−session".into(),
            Transaction::Error => "error".into(),
            Transaction::Multi(parts) => parts.iter().map(Transaction::label).collect::<Vec<_>>().join(" "),
            Transaction::Value(value) => value.clone(),
            Transaction::Unreadable => "?".into(),
        }
    }
}

impl ClientResponse {
    pub fn label(&self) -> String {
        match self {
            ClientResponse::Success(response) => command_line::answer(&Ok(response.clone())),
            ClientResponse::Error(error) => error.text().into(),
            ClientResponse::NotSent(Ending::Expired) => "the session has expired".into(),
            ClientResponse::NotSent(Ending::Closed) => "the session is closed".into(),
            ClientResponse::NotSent(Ending::AuthFailed) => "authentication failed".into(),
            ClientResponse::Reported { text, .. } => text.clone(),
            ClientResponse::Committed(id) => format!("committed {id}"),
            ClientResponse::Aborted(id) => format!("aborted {id}"),
            ClientResponse::Chosen(value) => format!("chosen: {value}"),
            ClientResponse::NoProposer => "not a proposer".into(),
            ClientResponse::LeaderLost => "the leader was lost before an answer came".into(),
            ClientResponse::NoMajority => "no majority has confirmed it in time".into(),
        }
    }
}
