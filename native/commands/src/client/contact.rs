//! Asks a server about itself at its client port, or else at its AdminServer.

use super::admin::{Admin, AdminError};
use super::four_letter_word;
use super::identity::Identity;
use super::server_status::{ServerStatus, StatusError};
use super::time_limit::timeout;
use parking_lot::Mutex;
use serde_json::Value;
use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use zebu_client::client::ConnectError;
use zebu_client::client::HostPort;
use zebu_live::checkup::{self, Checkup};
use zebu_live::comparison::digests_in;
use zebu_live::health::Concern;
use zebu_live::view::{self, View};
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::Zxid;
use zebu_server::tls::ClientTls;

/// For so long, a status is only asked for at the client port. A silent server then takes one timeout, not two.
const CLIENT_PORT_FIRST: Duration = Duration::from_millis(500);

/// Zebu 0.1.0 logs a warning for a word that it doesn't know. So it is asked again only after this time.
const ASK_AGAIN: Duration = Duration::from_secs(600);

/// The ports of a server, as far as they are known.
#[derive(Clone, Debug, Default)]
pub struct Contact {
    pub client: Option<HostPort>,
    pub tls: Option<ClientTls>,
    pub admin: Option<Admin>,
    /// Whether its AdminServer has shown that it lacks Zebu's commands. Apache 3.9 logs a warning for each of them.
    pub is_apache: bool,
    /// When it has last shown that it has no checkup. Clones share it.
    pub lacks_checkup: Arc<Mutex<Option<Instant>>>,
    /// The result of a question for its status that has just waited in vain. The next one then doesn't wait again.
    pub silence: Option<StatusError>,
}

/// Figures of `mntr`. Old versions lack some.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Counters {
    pub sessions: Option<u64>,
    /// How often it has put transactions on its disk, and the milliseconds that this took in all.
    pub syncs: Option<u64>,
    pub sync_ms: Option<u64>,
    /// A leader's proposals minus its commits. Those that an earlier leadership has left open stay in it.
    pub uncommitted: Option<i64>,
    /// The requests of its own clients that have no response yet.
    pub outstanding: Option<u64>,
    pub voters: Option<u64>,
    /// How many servers a leader has in sync.
    pub synced_followers: Option<u64>,
    pub synced_observers: Option<u64>,
}

impl Counters {
    fn of(figure: impl Fn(&str) -> Option<u64>) -> Counters {
        let signed = |name| figure(name).map(u64::cast_signed);
        Counters {
            sessions: figure("global_sessions"),
            syncs: figure("cnt_sync_processor_queue_flush_time_ms"),
            sync_ms: figure("sum_sync_processor_queue_flush_time_ms"),
            uncommitted: signed("proposal_count").zip(signed("commit_count")).map(|(all, done)| all.wrapping_sub(done)),
            outstanding: figure("outstanding_requests"),
            voters: figure("quorum_size"),
            synced_followers: figure("synced_followers"),
            synced_observers: figure("synced_observers"),
        }
    }

    /// The mean time of the syncs between two readings, in microseconds.
    pub fn mean_sync_us_since(self, before: Counters) -> Option<u64> {
        let total_us = self.sync_ms?.checked_sub(before.sync_ms?)?.saturating_mul(1000);
        total_us.checked_div(self.syncs?.checked_sub(before.syncs?)?)
    }
}

impl Contact {
    /// A server of which only the client port is known.
    pub fn at(client: HostPort, tls: Option<ClientTls>) -> Contact {
        Contact { client: Some(client), tls, ..Contact::default() }
    }

    /// Tries both ports, and takes the answer that says most. `None` if no port is known.
    pub async fn status(&self, limit: Duration) -> Option<Result<ServerStatus, StatusError>> {
        if let Some(silence) = &self.silence {
            return Some(Err(silence.clone()));
        }

        let mut at_client_port =
            pin!(async { Some(ServerStatus::ask_briefly(self.client.clone()?, self.tls.clone(), limit).await) });
        let at_admin_port = async { Some(self.admin.as_ref()?.status(limit).await) };
        let (first, second) = match timeout(CLIENT_PORT_FIRST, &mut at_client_port).await {
            Ok(Some(Ok(status))) => return Some(Ok(status)),
            Ok(failure) => (failure, at_admin_port.await),
            Err(_) => tokio::join!(at_client_port, at_admin_port),
        };

        let worth = |answer: &Result<ServerStatus, StatusError>| match answer {
            Ok(_) => 4,
            Err(StatusError::NotServing(_) | StatusError::SteppedAside(_)) => 3,
            Err(StatusError::NotAllowed) => 2,
            Err(StatusError::Connect(ConnectError::Refused)) => 0,
            Err(
                StatusError::Connect(_)
                | StatusError::Timeout
                | StatusError::Stalled
                | StatusError::NoAnswer
                | StatusError::ExpectsTls
                | StatusError::Unexpected,
            ) => 1,
        };
        // Of two equal answers, the last counts.
        second.into_iter().chain(first).max_by_key(worth)
    }

    /// Has a server with this status check itself. `None` if it is Apache's, or an older Zebu.
    ///
    /// # Errors
    /// It doesn't answer in time.
    pub async fn checkup(&self, status: &ServerStatus, limit: Duration) -> Result<Option<Checkup>, Concern> {
        if !status.is_zebu() || self.lacks_checkup.lock().is_some_and(|at| at.elapsed() < ASK_AGAIN) {
            return Ok(None);
        }

        let checkup = match (&self.admin, &self.client) {
            (Some(admin), _) => match admin.ask(checkup::COMMAND, limit).await {
                Err(AdminError::Timeout | AdminError::Connect(_)) => return Err(Concern::NoAnswer),
                answer => answer.ok(),
            },
            (None, Some(address)) => {
                let answer = timeout(limit, four_letter_word(address.clone(), self.tls.clone(), checkup::WORD)).await;
                answer.map_err(|_| Concern::NoAnswer)?.ok().and_then(|text| serde_json::from_str(&text).ok())
            }
            (None, None) => return Err(Concern::NotFound),
        };
        *self.lacks_checkup.lock() = checkup.is_none().then(Instant::now);
        Ok(checkup)
    }

    /// What it knows about its ensemble. `None` if it doesn't answer, is Apache's, or an older Zebu.
    pub async fn view(&self, limit: Duration) -> Option<View> {
        // Other servers take this request for `srvr`.
        if let Ok(text) = self.word(view::REQUEST, limit).await {
            return serde_json::from_str(&text).ok();
        }
        self.admin.as_ref()?.ask(view::COMMAND, limit).await.ok()
    }

    /// The digests of its data after recent transactions, as far as it tells them.
    pub async fn digests(&self, limit: Duration) -> BTreeMap<Zxid, i64> {
        let Some(json) = self.command("hash", limit).await else {
            return self.word("hash", limit).await.map_or_default(|text| digests_in(&text));
        };

        let entry = |entry: &Value| Some((Zxid(entry["zxid"].as_i64()?), entry["digest"].as_i64()?));
        let entries = json["digests"].as_array().into_iter().flatten().filter_map(entry);
        // With `digest.enabled=false`, Apache's are 0.
        entries.filter(|(_, digest)| *digest != 0).collect()
    }

    /// Reads `mntr`.
    ///
    /// # Errors
    /// It is disabled, or there is no answer in time.
    pub async fn counters(&self, limit: Duration) -> Result<Counters, Concern> {
        if let Some(json) = self.command("monitor", limit).await {
            return Ok(Counters::of(|name| json[name].as_u64()));
        }

        let text = self.word("mntr", limit).await?;
        let figure = |name: &str, line: &str| line.strip_prefix("zk_")?.strip_prefix(name)?.trim().parse().ok();
        Ok(Counters::of(|name| text.lines().find_map(|line| figure(name, line))))
    }

    /// The members by its own configuration, and whether its directories for snapshots and for logs have files.
    ///
    /// # Errors
    /// `conf` is disabled, or there is no answer in time.
    pub async fn installation(&self, limit: Duration) -> Result<(Option<Ensemble>, [bool; 2]), Concern> {
        if let (Some(admin), Some(sizes)) = (&self.admin, self.command("dirs", limit).await) {
            let identity = Identity::at_admin_port(admin, limit).await.map_err(|_| Concern::NoAnswer)?;
            // With weights, a majority of the voters may be no quorum.
            if !identity.has_only_voters {
                return Ok((identity.members, ["datadir_size", "logdir_size"].map(|name| sizes[name] != 0)));
            }
        }

        let (conf, address) = (self.word("conf", limit).await?, self.client.as_ref().ok_or(Concern::NotFound)?);
        let identity = Identity::of_conf(&conf, address).ok_or(Concern::NoAnswer)?;
        let has_files = ["dataDirSize=0", "dataLogSize=0"].map(|empty| conf.lines().all(|line| line.trim() != empty));
        Ok((identity.members, has_files))
    }

    async fn command(&self, name: &str, limit: Duration) -> Option<Value> {
        self.admin.as_ref()?.ask(name, limit).await.ok()
    }

    async fn word(&self, word: &str, limit: Duration) -> Result<String, Concern> {
        let address = self.client.clone().ok_or(Concern::NoAnswer)?;
        match timeout(limit, four_letter_word(address, self.tls.clone(), word)).await {
            Ok(Ok(text)) if text.starts_with(&format!("{word} is not executed")) => Err(Concern::Disabled(word.into())),
            Ok(Ok(text)) if text.starts_with("This ZooKeeper instance is not") => Err(Concern::NoLeader),
            Ok(Ok(text)) if !text.is_empty() => Ok(text),
            Ok(_) | Err(_) => Err(Concern::NoAnswer),
        }
    }
}
