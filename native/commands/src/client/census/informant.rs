//! One server, and the ways to ask it about its clients.

use super::reports::{Conn, Watches, WordReport};
use super::reused::Reused;
use crate::client::admin::{AdminError, ClientPortAdmin};
use crate::client::contact::Contact;
use crate::client::login::Authorization;
use crate::client::server_status::{ServerStatus, StatusError};
use crate::client::time_limit::timeout;
use crate::client::{four_letter_word, long_four_letter_word};
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use zebu_client::client::ConnectError;
use zebu_client::client::HostPort;
use zebu_live::unknown::{Known, Unknown};
use zebu_live::view::{self, View};
use zebu_protocol::id::{ServerId, SessionId};

/// How long a server may take for a list.
pub(super) const PATIENCE: Duration = Duration::from_secs(8);

/// Apache's server blocks all changes of watches while it lists them. So it is only asked for so many.
const MAX_LISTED_WATCHES: u64 = 100_000;

/// Apache 3.9 logs a warning for a command that it doesn't know. So it is asked again only after this time.
const ASK_AGAIN: Duration = Duration::from_secs(600);

/// A rate takes no counts that are older than this.
const MAX_COUNTING_TIME: Duration = Duration::from_secs(10);

/// What the servers have told before.
#[derive(Default)]
pub struct Census(Mutex<HashMap<ServerId, Arc<Memory>>>);

impl Census {
    /// A server that counts as silent after `limit`. `login` is for its client port, and only a Zebu server gets it.
    pub fn informant(&self, id: ServerId, contact: Contact, login: Authorization, limit: Duration) -> Informant {
        Informant { id, contact, login, limit, memory: self.0.lock().entry(id).or_default().clone() }
    }
}

#[derive(Default)]
struct Memory {
    connections: Reused<Connections>,
    ephemerals: Reused<Vec<(SessionId, String)>>,
    connection_limit: Reused<Option<u64>>,
    watch_count: Reused<Watches>,
    watches_by_session: Reused<HashMap<SessionId, u64>>,
    watches_by_path: Reused<WordReport>,
    /// The packets of each session at some recent times.
    packets: Mutex<VecDeque<(Instant, HashMap<SessionId, u64>)>>,
    /// When its AdminServer has last shown that it lacks the commands.
    lacks_commands: Mutex<Option<Instant>>,
}

/// The connections of a server.
pub struct Connections {
    /// The `packets` of each are those of the time `counted`.
    pub all: Vec<Conn>,
    pub counted: Duration,
}

/// One server. Clones share what it has told.
#[derive(Clone)]
pub struct Informant {
    pub id: ServerId,
    contact: Contact,
    login: Authorization,
    limit: Duration,
    memory: Arc<Memory>,
}

/// What runs at the ports of a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Program {
    Nothing,
    /// A Zebu server that has told its view. It has the commands at both ports.
    Current,
    /// Only its AdminServer can tell whether it has the commands.
    Uncertain,
    /// Apache's server, or Zebu 0.3.0.
    Other,
}

impl Informant {
    /// Finds out without a login, and without a request that the server might not know.
    pub(super) async fn program(&self) -> Known<Program> {
        let at_client_port = match &self.contact.client {
            Some(address) => self.program_at(address).await,
            None => Err(None),
        };

        let error = match (at_client_port, &self.contact.admin) {
            (Ok(program), _) => return Ok(program),
            (Err(None), None) => return Err(Unknown::NoAddress),
            // Its other port would take as long again.
            (Err(Some(error @ StatusError::Timeout)), _) | (Err(Some(error)), None) => error,
            // The client port may refuse this very host.
            (Err(_), Some(admin)) => match admin.status(self.limit).await {
                Ok(status) if !status.is_zebu() => return Ok(Program::Other),
                Ok(_) | Err(StatusError::NotServing(_) | StatusError::SteppedAside(_)) => {
                    return Ok(Program::Uncertain);
                }
                Err(error) => error,
            },
        };

        match error {
            StatusError::Connect(ConnectError::Refused) => Ok(Program::Nothing),
            StatusError::Connect(error) => Err(Unknown::Failed(error.to_string())),
            StatusError::Timeout => Err(failure(AdminError::Timeout)),
            StatusError::NoAnswer => Err(Unknown::Failed(
                "the server closed the connection; it may need TLS, or this host is at maxClientCnxns".into(),
            )),
            other => Err(Unknown::Failed(other.to_string())),
        }
    }

    async fn program_at(&self, address: &HostPort) -> Result<Program, Option<StatusError>> {
        let asking = four_letter_word(address.clone(), self.contact.tls.clone(), view::REQUEST);
        let text =
            timeout(self.limit, asking).await.map_err(|_| StatusError::Timeout)?.map_err(StatusError::Connect)?;
        if serde_json::from_str::<View>(&text).is_ok() {
            return Ok(Program::Current);
        }

        match text.parse::<ServerStatus>() {
            Err(StatusError::NotAllowed) => Ok(Program::Uncertain),
            Ok(_) | Err(StatusError::NotServing(_) | StatusError::SteppedAside(_)) => Ok(Program::Other),
            Err(error) => Err(Some(error)),
        }
    }

    /// Runs `hosts` or `subtrees`, with its query.
    pub(super) async fn command<T: DeserializeOwned>(&self, program: Program, command: &str) -> Known<T> {
        match program {
            Program::Nothing => Err(Unknown::NotServing),
            Program::Other => Err(Unknown::NeedsZebu),
            Program::Uncertain => self.command_if_known(command).await,
            Program::Current => self.command_at_either_port(command).await,
        }
    }

    async fn command_if_known<T: DeserializeOwned>(&self, command: &str) -> Known<T> {
        let Some(admin) = &self.contact.admin else { return Err(Unknown::NeedsZebu) };
        if self.memory.lacks_commands.lock().is_some_and(|at| at.elapsed() < ASK_AGAIN) {
            return Err(Unknown::NeedsZebu);
        }

        let answer = admin.ask(command, PATIENCE).await;
        if matches!(answer, Err(AdminError::UnknownCommand)) {
            *self.memory.lacks_commands.lock() = Some(Instant::now());
        }
        answer.map_err(failure)
    }

    async fn command_at_either_port<T: DeserializeOwned>(&self, command: &str) -> Known<T> {
        if let Some(admin) = &self.contact.admin {
            match admin.ask(command, PATIENCE).await {
                // The client port has other rules.
                Err(AdminError::Denied | AdminError::Connect(_) | AdminError::Refused(_)) => {}
                answer => return answer.map_err(failure),
            }
        }

        let address = self.contact.client.clone().ok_or(Unknown::NoAddress)?;
        let port = ClientPortAdmin { address, authorization: Some(self.login.clone()), tls: self.contact.tls.clone() };
        port.ask(command, PATIENCE).await.map_err(failure)
    }

    /// Its connections, by `cons`.
    ///
    /// # Errors
    /// The word is disabled, or there is no valid answer in time. The same holds for the other lists.
    pub async fn connections(&self) -> Known<Arc<Connections>> {
        let ask = async { Ok(self.count_packets(self.read("cons", WordReport::connections).await?)) };
        self.memory.connections.get(ask).await
    }

    /// Replaces the packets of each connection by those since an earlier list.
    fn count_packets(&self, mut all: Vec<Conn>) -> Connections {
        let now = Instant::now();
        let mut counts = self.memory.packets.lock();
        counts.push_back((now, all.iter().filter_map(|conn| Some((conn.session?, conn.packets))).collect()));

        // A large server is asked rarely, so two counts stay unless nobody has asked for a long time.
        let longest = |kept: usize| if kept > 2 { MAX_COUNTING_TIME } else { MAX_COUNTING_TIME * 6 };
        while now - counts[0].0 > longest(counts.len()) {
            counts.pop_front();
        }

        let (then, before) = &counts[0];
        for conn in &mut all {
            let earlier = conn.session.and_then(|session| before.get(&session));
            // A new connection counts from zero.
            conn.packets = earlier.and_then(|earlier| conn.packets.checked_sub(*earlier)).unwrap_or(conn.packets);
        }
        Connections { all, counted: now - *then }
    }

    /// All ephemeral znodes of the ensemble with their owners, by `dump`. It may heed no ACL.
    pub async fn ephemerals(&self) -> Known<Arc<Vec<(SessionId, String)>>> {
        self.memory.ephemerals.get(self.read("dump", WordReport::ephemerals)).await
    }

    /// `maxClientCnxns`, by `conf`.
    pub(super) async fn connection_limit(&self) -> Known<Option<u64>> {
        Ok(*self.memory.connection_limit.get(self.read("conf", WordReport::connection_limit)).await?)
    }

    /// The number of its watches, by `mntr` or `wchs`.
    pub(super) async fn watch_count(&self) -> Known<Watches> {
        let ask = async {
            match self.read("mntr", WordReport::all_watches).await {
                Err(Unknown::Disabled(_)) => self.read("wchs", WordReport::data_watches).await,
                answer => answer,
            }
        };
        Ok(*self.memory.watch_count.get(ask).await?)
    }

    /// How many watches on data each session has, by `wchc`.
    pub(super) async fn watches_by_session(&self) -> Known<Arc<HashMap<SessionId, u64>>> {
        self.check_watch_count().await?;
        self.memory.watches_by_session.get(self.read("wchc", WordReport::watches_by_session)).await
    }

    /// The sessions that watch the data of a path, by `wchp`.
    pub async fn watchers(&self, path: &str) -> Known<Vec<SessionId>> {
        match self.check_watch_count().await {
            // Somebody who has allowed only `wchp` still gets the watchers.
            Ok(()) | Err(Unknown::Disabled(_)) => {}
            Err(why) => return Err(why),
        }
        self.memory.watches_by_path.get(self.report("wchp")).await?.watchers(path).ok_or_else(|| unreadable("wchp"))
    }

    async fn check_watch_count(&self) -> Known<()> {
        let count = self.watch_count().await?.count;
        if count > MAX_LISTED_WATCHES { Err(Unknown::TooManyWatches(count)) } else { Ok(()) }
    }

    async fn read<T>(&self, word: &str, parse: fn(&WordReport) -> Option<T>) -> Known<T> {
        parse(&self.report(word).await?).ok_or_else(|| unreadable(word))
    }

    /// Asks for a four-letter word at its AdminServer, or else at its client port.
    async fn report(&self, word: &str) -> Known<WordReport> {
        let refusal = match &self.contact.admin {
            Some(admin) => match admin.ask(word, PATIENCE).await {
                Ok(json) => return Ok(WordReport::Json(json)),
                Err(error) => failure(error),
            },
            None => Unknown::NoAddress,
        };

        let address = self.contact.client.clone().ok_or(refusal)?;
        let text = timeout(PATIENCE, long_four_letter_word(address, self.contact.tls.clone(), word)).await;
        match text.map_err(|_| failure(AdminError::Timeout))?.map_err(|error| Unknown::Failed(error.to_string()))? {
            text if text.starts_with(&format!("{word} is not executed")) => Err(Unknown::Disabled(word.into())),
            text if text.starts_with("This ZooKeeper instance is not") => Err(Unknown::NotServing),
            text => Ok(WordReport::Text(text)),
        }
    }
}

pub(super) fn failure(error: AdminError) -> Unknown {
    match error {
        AdminError::UnknownCommand => Unknown::NeedsZebu,
        AdminError::Denied => Unknown::Denied,
        AdminError::NotServing(_) => Unknown::NotServing,
        AdminError::Connect(_) | AdminError::Timeout | AdminError::Unexpected | AdminError::Refused(_) => {
            Unknown::Failed(error.to_string())
        }
    }
}

fn unreadable(word: &str) -> Unknown {
    Unknown::Failed(format!("the answer to {word} is incomplete, or has an unknown form"))
}
