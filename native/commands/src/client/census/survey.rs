//! Puts one question to all servers.

use super::informant::{Informant, Program};
use super::walk;
use super::words::{self, Words};
use crate::client::Handle;
use crate::client::together::together;
use zebu_live::host_table::{Testimonies, Testimony};
use zebu_live::hosts::Hosts;
use zebu_live::subtrees::Subtrees;
use zebu_live::unknown::Known;
use zebu_protocol::id::SessionId;
use zebu_protocol::tree::path;

/// What to ask about the clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CensusQuestion {
    Hosts,
    /// The same, but the servers begin to count requests anew.
    HostsFromNow,
    /// The hosts, without four-letter words. They are slow, and tell no refusals.
    Refusals,
    Session(SessionId),
}

/// The reply of one server.
enum CensusReply {
    Hosts(Hosts),
    Words(Words),
}

/// The answer of each server.
pub async fn testimonies(informants: &[Informant], question: CensusQuestion) -> Testimonies {
    let replies = together(informants.iter().cloned().map(|informant| ask(informant, question))).await;
    let replies: Vec<(&Informant, Known<CensusReply>)> = informants.iter().zip(replies).collect();

    let by_words = replies.iter().filter(|(_, reply)| matches!(reply, Ok(CensusReply::Words(_))));
    let by_words: Vec<&Informant> = by_words.map(|(informant, _)| *informant).collect();
    let ephemerals = words::ephemerals(&by_words).await;
    let sought = if let CensusQuestion::Session(id) = question { Some(id) } else { None };

    let mut all = Testimonies::default();
    for (informant, reply) in replies {
        let testimony = match reply {
            Ok(CensusReply::Hosts(hosts)) => Ok(Testimony { hosts, lacks: Vec::new() }),
            Ok(CensusReply::Words(words)) => Ok(words.testimony(&ephemerals, sought)),
            Err(why) => Err(why),
        };
        all.0.push((informant.id, testimony));
    }
    all
}

async fn ask(informant: Informant, question: CensusQuestion) -> Known<CensusReply> {
    let command = match question {
        CensusQuestion::Hosts | CensusQuestion::Refusals => "hosts".into(),
        CensusQuestion::HostsFromNow => "hosts?count=anew".into(),
        CensusQuestion::Session(id) => format!("hosts?session={}", id.0),
    };

    let program = informant.program().await?;
    match informant.command(program, &command).await {
        Ok(hosts) => Ok(CensusReply::Hosts(hosts)),
        Err(why) if question == CensusQuestion::Refusals || program == Program::Nothing => Err(why),
        Err(why) => Words::ask(&informant, why).await.map(CensusReply::Words),
    }
}

/// The answers about the first of these sessions that some server knows.
pub async fn find_session(informants: &[Informant], ids: &[SessionId]) -> Testimonies {
    let mut all = Testimonies::default();
    for id in ids {
        all = testimonies(informants, CensusQuestion::Session(*id)).await;
        if all.session().is_some() {
            break;
        }
    }
    all
}

/// Where the tree below `top` is large or grows. If no server tells that, it is read in the session that `open` gives.
///
/// # Errors
/// No server can be read.
pub async fn subtrees(informants: &[Informant], top: &str, open: impl FnOnce() -> Known<Handle>) -> Known<Subtrees> {
    // The command is about the whole tree.
    if top == path::ROOT
        && let Some(subtrees) = told_subtrees(informants).await
    {
        return Ok(subtrees);
    }
    walk::subtrees(&open()?, top).await
}

async fn told_subtrees(informants: &[Informant]) -> Option<Subtrees> {
    let programs = together(informants.iter().cloned().map(|informant| async move { informant.program().await })).await;
    for (informant, program) in informants.iter().zip(programs) {
        // If it fails for any reason, another server or a session may still succeed.
        if let Ok(program) = program
            && let Ok(subtrees) = informant.command(program, "subtrees").await
        {
            return Some(subtrees);
        }
    }
    None
}
