//! What a server holds: the value that the story is about, and the words for its writes.

use super::StageCanvas;
use crate::drawing::text;
use crate::live::knowledge;
use crate::pictures::{Scene, log_entries};
use crate::texts::messages;
use crate::texts::{Key, paths, protocols};
use zebu_core::id::Zxid;
use zebu_core::sim::load::LOAD_ZNODE;
use zebu_core::sim::view::protocol::{Fact, Role, Stage};
use zebu_core::sim::view::{DisplayState, LogCell, Place, ProtocolView, ServerView};
use zebu_core::stream::message::Transaction;

/// The length of a write that every token has room for.
const SHORT_WRITE: usize = 8;
/// In type sizes.
const LONGEST_TOKEN: f64 = 8.0;

/// The znode that the story is about: the one that the lesson names, or else the one that was written last.
pub fn subject(scene: &Scene<'_>) -> Option<String> {
    let servers = scene.view.servers.iter();
    let logged = servers
        .clone()
        .filter_map(|server| server.log.iter().rev().find_map(|cell| Some((cell.zxid, path_of(&cell.transaction)?))));
    let znodes =
        servers.flat_map(|server| &server.tree).filter(|znode| znode.mzxid > Zxid::ZERO && is_data(&znode.path));
    let newest = logged.chain(znodes.map(|znode| (znode.mzxid, znode.path.as_str()))).max_by_key(|(zxid, _)| *zxid);
    scene.highlight.znodes.first().cloned().or(newest.map(|(_, path)| path.into()))
}

/// Whether the newest entries of all logs write no other znode than this one.
pub(super) fn is_only_path(scene: &Scene<'_>, path: &str) -> bool {
    let newest = scene.view.servers.iter().flat_map(|server| server.log.iter().rev().take(log_entries::MAX_SHOWN));
    newest.filter_map(|cell| path_of(&cell.transaction)).all(|written| written == path)
}

fn is_data(path: &str) -> bool {
    path.starts_with('/') && !path.starts_with("/zookeeper/") && path != LOAD_ZNODE
}

/// The user's znode that a transaction writes or deletes first.
fn path_of(transaction: &Transaction) -> Option<&str> {
    match transaction.parts().first()? {
        Transaction::Write { path, .. } | Transaction::Delete(path) if is_data(path) => Some(path),
        _ => None,
    }
}

pub(super) fn find(server: &ServerView, zxid: Zxid) -> Option<&LogCell> {
    server.log.iter().rfind(|cell| cell.zxid == zxid)
}

/// Once a participant has decided, its data shows whether it agrees with the others.
pub(super) fn has_decided(protocol: &ProtocolView) -> bool {
    protocol.role == Role::Participant && matches!(protocol.stage, Stage::Committed | Stage::Aborted)
}

/// After a restart, a participant is at no transaction, but still has what it has committed.
fn is_idle_with_data(server: &ServerView, protocol: &ProtocolView) -> bool {
    protocol.role == Role::Participant && protocol.stage == Stage::Idle && server.log.iter().any(|cell| cell.committed)
}

/// The last name of a path, in its short form.
fn last_name(path: &str) -> String {
    paths::short(path.rsplit('/').next().unwrap_or(path))
}

impl StageCanvas<'_> {
    /// The value beside a disc, and its style class.
    pub(super) fn value(&self, server: &ServerView, size: f64, room: f64) -> (String, &'static str) {
        let t = self.scene.texts;
        if let Some(protocol) = &server.protocol
            && self.epoch_word().is_none()
            && !has_decided(protocol)
            && !is_idle_with_data(server, protocol)
        {
            return self.stage_of(protocol);
        }
        let Some(path) = self.subject else { return (self.without_subject(server), "soft-text") };

        let name = last_name(path);
        let Some(znode) = server.tree.iter().find(|znode| znode.path == path) else {
            let key = if self.lists_all_znodes() { Key::ServerNoZnode } else { Key::ServerNotListed };
            let [long, short] = [path, &name].map(|path| t.fill(key, &[("path", &path)]));
            return (text::first_fitting(&[&long, &short], size, room), "soft-text");
        };
        let data = if znode.data.is_empty() { String::new() } else { format!(" = {}", znode.data) };
        let name = text::fit(&name, size, (room - text::width(&data, size)).max(room * 0.4));
        (text::first_fitting(&[&format!("{path}{data}"), &(name + &data)], size, room), "server-value")
    }

    /// A real server may have data of which its stream shows nothing.
    fn without_subject(&self, server: &ServerView) -> String {
        let count = self
            .scene
            .mirror
            .filter(|_| !self.lists_all_znodes())
            .and_then(|mirror| knowledge::znode_count(mirror, server.id));
        count.map_or_else(
            || self.scene.texts.t(Key::ServerNoData),
            |count| self.scene.texts.fill(Key::LiveFigureZnodes, &[("n", &count)]),
        )
    }

    /// A view has only a part of a large tree, so a znode that it lacks may still exist.
    pub(super) fn lists_all_znodes(&self) -> bool {
        let mut running = self.scene.view.servers.iter().filter(|server| server.state != DisplayState::Down);
        let is_whole =
            |id| self.scene.mirror.is_none_or(|mirror| mirror.server(id).is_some_and(|real| real.has_whole_tree()));
        running.all(|server| is_whole(server.id) && server.tree.len() < zebu_core::sim::view::data::MAX_LISTED)
    }

    /// In Paxos and the commit protocols, the story is about how far a server has come.
    pub(super) fn stage_of(&self, protocol: &ProtocolView) -> (String, &'static str) {
        let t = self.scene.texts;
        let fact =
            |wanted: Fact| protocol.facts.iter().find(|(fact, _)| *fact == wanted).map(|fact| protocols::fact(t, fact));
        // Servers may be at different transactions. Without its number, that would look like a disagreement.
        let decided = || protocol.badge.as_ref().map(|(_, id)| format!("{id} {}", protocols::stage(t, protocol)));
        let (fact, class) = match protocol.stage {
            Stage::Promised => (fact(Fact::Promised), "server-value"),
            Stage::Chosen => (fact(Fact::Chosen), "good-text"),
            Stage::Committed => (decided(), "good-text"),
            Stage::Aborted => (decided(), "alarm-text"),
            Stage::Blocked => (None, "alarm-text"),
            Stage::Idle => (None, "soft-text"),
            _ => (None, "server-value"),
        };
        (fact.unwrap_or_else(|| protocols::stage(t, protocol)), class)
    }

    /// Its decision on a transaction that some have committed and others aborted. Later ones would hide that.
    pub(super) fn split_decision(&self, server: &ServerView) -> Option<String> {
        let servers = &self.scene.view.servers;
        let has_committed = |server: &ServerView, id: Zxid| find(server, id).is_some_and(|cell| cell.committed);
        let mut aborted = servers.iter().filter_map(|other| other.protocol.as_ref()).flat_map(|other| &other.void);
        let id = aborted.find(|id| servers.iter().any(|other| has_committed(other, **id)))?;

        let key = if has_committed(server, *id) {
            Key::ProtocolStageCommitted
        } else {
            server.protocol.as_ref()?.void.contains(id).then_some(Key::ProtocolStageAborted)?
        };
        Some(format!("{id} {}", self.scene.texts.t(key)))
    }

    /// What a write says as a token, on its whole way. If the story has only one znode, its value is enough.
    pub(super) fn content(&self, transaction: &Transaction) -> String {
        let path = if self.subject.is_some() { self.only_path } else { transaction.path() };
        let whole = self.transaction(transaction);
        let words = match path.and_then(|path| transaction.value_of(path)) {
            // A digit could be taken for a server.
            Some(value) if matches!(value.as_bytes(), [b'0'..=b'9']) && whole.len() <= SHORT_WRITE => &whole,
            Some(value) => value,
            None => &whole,
        };
        text::fit_ends(words, LONGEST_TOKEN)
    }

    /// What a server has under this zxid, or has just had. Two leaders can give one zxid to different writes, so other
    /// servers are only asked about what it has in a snapshot.
    pub(super) fn transaction_at(&self, server: Place, zxid: Zxid) -> Option<&Transaction> {
        let all = || log_entries::servers_now_and_before(self.scene);
        let own = all().filter(|other| Place::Server(other.id) == server);
        own.chain(all()).find_map(|server| log_entries::find(server, zxid)).map(|cell| &*cell.transaction)
    }

    /// A transaction in a few characters.
    pub(super) fn transaction(&self, transaction: &Transaction) -> String {
        const LONGEST_PATH: usize = 8;
        let t = self.scene.texts;

        match (path_of(transaction), transaction) {
            (Some(path), _) if path.len() > LONGEST_PATH => {
                messages::transaction(t, transaction).replacen(path, &last_name(path), 1)
            }
            (None, Transaction::Write { path, .. }) if path.starts_with(LOAD_ZNODE) => t.t(Key::SiteWrite),

            _ if transaction.is_refusal() => t.t(Key::LogsRefusal),
            (_, Transaction::OpenSession) => t.t(Key::ServerSession),
            (_, Transaction::CloseSession) => t.t(Key::LogsSessionClosed),
            _ => messages::transaction(t, transaction),
        }
    }
}
