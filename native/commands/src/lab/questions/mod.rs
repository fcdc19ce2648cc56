//! Answers the questions of the page by asking the running servers. Nothing is asked while no page shows it.

mod applications;
mod clients;
mod details;
mod excerpt;
mod health;
mod hosts;
mod listable;
mod reader;

use super::servers::{Remote, Servers};
use crate::client::census::{Census, Reused};
use crate::client::together::together;
use bytes::Bytes;
use parking_lot::Mutex;
use serde::Serialize;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use zebu_live::client::Client;
use zebu_live::incidents::Chronicle;
use zebu_live::subtrees::Subtrees;
use zebu_live::unknown::{Known, Unknown};
use zebu_live::znodes::is_within;
use zebu_protocol::id::{ServerId, SessionId};
use zebu_protocol::tree::path;

/// The most expired sessions whose addresses are kept, and the most that one answer looks up.
const MAX_EXPIRED: usize = 2000;
const MAX_LOOKUPS: usize = 200;

/// Answers questions. Clones share what they remember.
#[derive(Clone)]
pub struct Questions {
    servers: Servers,
    census: Arc<Census>,
    subtrees: Arc<Reused<Subtrees>>,
    names: Arc<reader::NameCache>,
    examinations: Arc<health::Examinations>,
    /// The clients of expired sessions. The servers forget them after a while.
    expired: Arc<Mutex<BTreeMap<SessionId, FoundClient>>>,
}

/// A client, and the servers that were asked for its address.
type FoundClient = (Client, Vec<ServerId>);

/// A parameter of a question is invalid.
#[derive(Debug, thiserror::Error)]
#[error("invalid parameter {0}")]
pub struct Invalid(&'static str);

impl Questions {
    /// Asks these servers.
    pub fn new(servers: Servers) -> Questions {
        Questions {
            servers,
            census: Arc::default(),
            subtrees: Arc::default(),
            names: Arc::default(),
            examinations: Arc::default(),
            expired: Arc::default(),
        }
    }

    /// The answer as JSON; `None` if there is no such question.
    ///
    /// # Errors
    /// A parameter is invalid.
    pub async fn answer(&self, name: &str, query: &HashMap<String, String>) -> Result<Option<Bytes>, Invalid> {
        let path = |name| {
            query
                .get(name)
                .map(|path| path::validate(path).map(|()| path.clone()).map_err(|_| Invalid(name)))
                .transpose()
        };
        let number = |name| query.get(name).map(|text| text.parse::<i64>().map_err(|_| Invalid(name))).transpose();
        let server = number("server")?.map(ServerId);

        Ok(Some(match name {
            "tree" => {
                let from = number("from")?.unwrap_or(0).try_into().map_err(|_| Invalid("from"))?;
                let search = query.get("search").filter(|text| !text.is_empty()).cloned();
                json(&self.excerpt(server, excerpt::Wanted { open: path("open")?, from, search }).await)
            }
            "znode" => json(&self.details(server, path("path")?.ok_or(Invalid("path"))?).await),
            "applications" => json(&Ok(self.applications().await)),
            "hosts" => {
                let rows = number("rows")?.map(usize::try_from).transpose().map_err(|_| Invalid("rows"))?;
                json(&self.hosts(query.get("find").map_or("", |text| text.trim()), rows).await)
            }
            "refusals" => json(&Ok(self.refusals().await)),
            "subtrees" => json(&self.subtrees().await),
            "health" => json(&Ok(self.health(false).await)),
            "incidents" => json(&Ok(self.chronicle().await)),
            _ => return Ok(None),
        }))
    }

    /// Makes one write that changes no znode, and returns the health after it as JSON.
    pub async fn probe(&self) -> Bytes {
        json(&Ok(self.health(true).await))
    }

    async fn chronicle(&self) -> Chronicle {
        let mut chronicle = self.servers.chronicle();
        let sessions = chronicle.incidents.iter().flat_map(|incident| &incident.sessions).map(|client| client.session);
        let sessions: Vec<SessionId> = sessions.take(MAX_EXPIRED).collect();

        // A server that is read later may know an address that the others lack.
        let readable: Vec<ServerId> =
            self.readable(None).iter().filter(|remote| remote.has_live_commands()).map(|remote| remote.id).collect();
        let is_new = |session: &SessionId| {
            self.expired
                .lock()
                .get(session)
                .is_none_or(|(client, asked)| client.connection.is_none() && *asked != readable)
        };
        let new: Vec<SessionId> = sessions.iter().copied().filter(is_new).take(MAX_LOOKUPS).collect();
        let found = self.clients(&new).await;
        let mut expired = self.expired.lock();
        expired.retain(|session, _| sessions.contains(session));
        expired.extend(new.iter().map(|session| (*session, (found.of(*session), readable.clone()))));

        for client in chronicle.incidents.iter_mut().flat_map(|incident| &mut incident.sessions) {
            client.connection = expired.get(&client.session).and_then(|(known, _)| known.connection.clone());
        }
        chronicle
    }

    /// The servers that can be read, the best first: the wanted one, then those that need no session, then the leader.
    fn readable(&self, wanted: Option<ServerId>) -> Vec<Arc<Remote>> {
        let mut remotes = self.servers.remotes();
        remotes.retain(|remote| remote.is_readable());
        remotes.sort_by_cached_key(|remote| (Some(remote.id) != wanted, !remote.has_live_commands(), !remote.leads()));
        remotes
    }

    /// Asks each server that may have clients.
    async fn ask_all<T: Send + 'static, F: Future<Output = Known<T>> + Send + 'static>(
        &self,
        ask: impl Fn(Questions, Arc<Remote>) -> F,
    ) -> Vec<(ServerId, Known<T>)> {
        let remotes = self.servers.remotes().into_iter().filter(|remote| !remote.is_out());
        together(remotes.map(|remote| {
            let is_reached = remote.is_readable();
            let (id, answer) = (remote.id, is_reached.then(|| ask(self.clone(), remote)));
            async move {
                let Some(answer) = answer else { return (id, Err(Unknown::NoAddress)) };
                (id, answer.await)
            }
        }))
        .await
    }

    /// Whether the user's options let a path through.
    fn shows(&self, path: &str) -> bool {
        self.check_znodes().is_ok() && is_within(path, &self.servers.access.filter.path)
    }

    /// Other values of `--znodes` limit only the stream.
    fn check_znodes(&self) -> Known<()> {
        if self.servers.access.filter.znodes == 0 { Err(Unknown::Filtered("--znodes".into())) } else { Ok(()) }
    }
}

fn json<T: Serialize>(answer: &Known<T>) -> Bytes {
    // This fails only for maps whose keys are no strings.
    serde_json::to_vec(answer).unwrap_or_default().into()
}
