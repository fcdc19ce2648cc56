//! What several pictures ask about the entries of the logs.

use crate::pictures::Scene;
use crate::texts::{Key, Texts, messages};
use zebu_core::id::{ServerId, Zxid};
use zebu_core::sim::spec::Protocol;
use zebu_core::sim::view::{LogCell, ServerView};
use zebu_core::stream::message::Transaction;

/// The most entries of a log that a picture shows.
pub const MAX_SHOWN: usize = 12;

pub fn is_raft(scene: &Scene<'_>) -> bool {
    matches!(scene.world.spec().protocol, Protocol::Raft { .. })
}

pub fn is_zab(scene: &Scene<'_>) -> bool {
    matches!(scene.world.spec().protocol, Protocol::ZooKeeper | Protocol::PaperZab)
}

pub fn servers_now_and_before<'a>(scene: &Scene<'a>) -> impl Iterator<Item = &'a ServerView> + use<'a> {
    scene.view.servers.iter().chain(scene.before.into_iter().flat_map(|before| &before.servers))
}

/// A server before the recent events.
pub fn earlier<'a>(scene: &Scene<'a>, id: ServerId) -> Option<&'a ServerView> {
    scene.before?.servers.iter().find(|server| server.id == id)
}

/// An entry that a server has in memory.
pub fn find(server: &ServerView, zxid: Zxid) -> Option<&LogCell> {
    server.log.get(server.log.binary_search_by_key(&zxid, |cell| cell.zxid).ok()?)
}

/// The transaction with this zxid, if any server remembers it.
pub fn transaction<'a>(scene: &Scene<'a>, zxid: Zxid) -> Option<&'a Transaction> {
    servers_now_and_before(scene).find_map(|server| find(server, zxid)).map(|cell| &*cell.transaction)
}

/// What the transaction with this zxid does, if any server remembers it.
pub fn content(scene: &Scene<'_>, zxid: Zxid) -> Option<String> {
    transaction(scene, zxid).map(|transaction| label(scene.texts, transaction))
}

/// What a transaction does, with its path. A long path keeps its end, where paths differ.
pub fn label(texts: &Texts, transaction: &Transaction) -> String {
    const KEPT_CHARACTERS: usize = 9;
    let label = messages::brief_transaction(texts, transaction);
    let path = label.split('=').next().unwrap_or_default().chars().count();
    match transaction {
        _ if transaction.is_refusal() => texts.t(Key::LogsRefusal),
        Transaction::OpenSession => texts.t(Key::ServerSession),
        Transaction::CloseSession => texts.t(Key::LogsSessionClosed),
        _ if path <= KEPT_CHARACTERS + 3 => label,
        _ => label.chars().take(1).chain(['…']).chain(label.chars().skip(path - KEPT_CHARACTERS + 2)).collect(),
    }
}
