//! The conditions that a scenario waits for or expects.

use crate::scenario::facts::Facts;
use crate::scenario::{ClientName, RecipeCondition, Selector};
use crate::sim::view::protocol::{Role, Stage};
use crate::sim::view::{ClientView, DisplayState, ServerView, WorldView};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;
use serde::{Deserialize, Serialize};
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_protocol::protocol_event::SyncKind;

/// A condition about a world.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Condition {
    /// All of these.
    All(Vec<Condition>),
    /// Not this.
    Not(alloc::boxed::Box<Condition>),
    /// No invariant is violated.
    Safe,
    /// There is an established leader that serves clients, optionally with this epoch or on this server.
    Leader {
        /// Its epoch.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        epoch: Option<Epoch>,
        /// The server.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        server: Option<Selector>,
    },
    /// Each of these servers has this state.
    State {
        /// The servers.
        at: Selector,
        /// The state.
        is: DisplayState,
    },
    /// Each of these servers of a compared protocol has this role and stage.
    Doing {
        /// The servers.
        at: Selector,
        /// Their role.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        role: Option<Role>,
        /// Their stage.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        stage: Option<Stage>,
    },
    /// This invariant is violated, which the scenario wants to show.
    Broken(String),
    /// Each of these servers serves clients.
    Serving(Selector),
    /// All running servers (at least one) serve clients and have the same zxid and the same tree.
    Agreed,
    /// The last committed transaction of each of these servers is this one, written like `1:4`.
    Committed {
        /// The servers.
        at: Selector,
        /// `epoch:counter`.
        zxid: ZxidText,
    },
    /// The last logged transaction of each of these servers is this one.
    Logged {
        /// The servers.
        at: Selector,
        /// `epoch:counter`.
        zxid: ZxidText,
    },
    /// Each of these servers has promised this epoch on its disk.
    Accepted {
        /// The servers.
        at: Selector,
        /// The `acceptedEpoch` file.
        epoch: Epoch,
    },
    /// Each of these servers has this znode, with this data if given.
    Exists {
        /// The servers.
        at: Selector,
        /// Its path.
        path: String,
        /// Its data.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        data: Option<String>,
    },
    /// None of these servers has this znode.
    Absent {
        /// The servers.
        at: Selector,
        /// Its path.
        path: String,
    },
    /// This server was synchronised in this way since its last start.
    SyncedBy {
        /// The server.
        at: Selector,
        /// DIFF, TRUNC or SNAP.
        kind: SyncKind,
    },
    /// Each of these servers knows these voters, and these of a proposed configuration (`None`: there is no proposal).
    Members {
        /// The servers.
        at: Selector,
        /// The voters in force.
        voters: Vec<ServerId>,
        /// The proposed voters.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        proposed: Option<Vec<ServerId>>,
    },
    /// The client is connected and has a session.
    Connected(ClientName),
    /// The client's session has ended.
    Ended(ClientName),
    /// The client has a pending request.
    Waiting(ClientName),
    /// The client's last request succeeded; `with` is a part of the response.
    Answered {
        /// The client.
        client: ClientName,
        /// A part of the response.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        with: Option<String>,
    },
    /// The client's last request failed; `with` is a part of the error.
    Refused {
        /// The client.
        client: ClientName,
        /// A part of the error.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        with: Option<String>,
    },
    /// A condition about recipes.
    Recipe(RecipeCondition),
    /// The client got exactly this number of watch events.
    Events {
        /// The client.
        client: ClientName,
        /// The number.
        count: u32,
    },
    /// Each of these servers has handled exactly this number of messages of this kind since the beginning.
    Handled {
        /// The servers.
        at: Selector,
        /// The kind as in the trace: `PROPOSAL`, or the operation of a client, such as `get`.
        kind: String,
        /// The number.
        count: u32,
    },
    /// The newest log file of each of these servers has this size in bytes, including the space reserved in advance.
    LogFile {
        /// The servers.
        at: Selector,
        /// The size.
        size: u64,
    },
}

/// A zxid written `epoch:counter`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ZxidText(pub Zxid);

impl Serialize for ZxidText {
    fn serialize<S: serde::Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        s.collect_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for ZxidText {
    fn deserialize<D: serde::Deserializer<'de>>(d: D) -> Result<ZxidText, D::Error> {
        let text = String::deserialize(d)?;
        let halves = text.split_once(':').and_then(|(e, c)| Some((e.parse().ok()?, c.parse().ok()?)));
        match halves {
            Some((epoch, counter)) => Ok(ZxidText(Zxid::new(Epoch(epoch), counter))),
            None => Err(serde::de::Error::custom(format!("\"{text}\" is not a zxid: write epoch:counter, like 1:4"))),
        }
    }
}

impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let with = |with: &Option<String>| with.as_ref().map_or_default(|w| format!(" with \"{w}\""));
        match self {
            Condition::All(all) => f.write_str(&all.iter().map(ToString::to_string).collect::<Vec<_>>().join(" and ")),
            Condition::Not(inner) => write!(f, "not ({inner})"),
            Condition::Safe => f.write_str("no rule is broken"),
            Condition::Leader { epoch, server } => {
                let who = server.as_ref().map_or_else(|| "somebody".into(), |s| format!("server {s}"));
                let when = epoch.map_or_default(|e| format!(" in epoch {e}"));
                write!(f, "{who} leads{when}")
            }
            Condition::State { at, is } => write!(f, "{at} is {}", format!("{is:?}").to_ascii_lowercase()),
            Condition::Doing { at, role, stage } => {
                let role = role.map_or_default(|r| format!(" is {}", r.name()));
                write!(f, "{at}{role}{}", stage.map_or_default(|s| format!(" is {}", s.name())))
            }
            Condition::Broken(rule) => write!(f, "the rule {rule} is broken"),
            Condition::Serving(at) => write!(f, "{at} serves clients"),
            Condition::Agreed => f.write_str("all running servers serve and have the same state"),
            Condition::Committed { at, zxid } => write!(f, "{at} has committed {}", zxid.0),
            Condition::Logged { at, zxid } => write!(f, "{at} has logged {}", zxid.0),
            Condition::Accepted { at, epoch } => write!(f, "{at} has promised epoch {epoch}"),
            Condition::Exists { at, path, data: Some(data) } => write!(f, "{path} is \"{data}\" at {at}"),
            Condition::Exists { at, path, data: None } => write!(f, "{path} exists at {at}"),
            Condition::Absent { at, path } => write!(f, "{path} does not exist at {at}"),
            Condition::SyncedBy { at, kind } => write!(f, "{at} was brought up to date by {kind:?}"),
            Condition::Members { at, voters, proposed } => {
                let list = |ids: &Vec<ServerId>| ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
                let change = proposed.as_ref().map(|p| format!(" and a change to {} is open", list(p)));
                write!(f, "to {at}, {} vote{}", list(voters), change.unwrap_or_default())
            }
            Condition::Connected(c) => write!(f, "client {} is connected", c.0),
            Condition::Ended(c) => write!(f, "client {}'s session is over", c.0),
            Condition::Waiting(c) => write!(f, "client {} waits for an answer", c.0),
            Condition::Answered { client, with: w } => write!(f, "client {} is answered{}", client.0, with(w)),
            Condition::Refused { client, with: w } => write!(f, "client {} is refused{}", client.0, with(w)),
            Condition::Recipe(recipe) => recipe.fmt(f),
            Condition::Events { client, count } => write!(f, "client {} was told of {count} events", client.0),
            Condition::Handled { at, kind, count } => write!(f, "{at} has handled {count} messages {kind}"),
            Condition::LogFile { at, size } => write!(f, "the log file of {at} has {size} bytes"),
        }
    }
}

impl Condition {
    /// Whether the condition holds.
    ///
    /// # Errors
    /// A selector or a client that matches nothing.
    pub(super) fn holds(&self, view: &WorldView, facts: &Facts) -> Result<bool, String> {
        let each = |at: &Selector, f: &dyn Fn(&ServerView) -> bool| -> Result<bool, String> {
            let ids = facts.resolve(at, view)?;
            Ok(view.servers.iter().filter(|s| ids.contains(&s.id)).all(f))
        };
        Ok(match self {
            Condition::All(all) => {
                for condition in all {
                    if !condition.holds(view, facts)? {
                        return Ok(false);
                    }
                }
                true
            }
            Condition::Not(inner) => !inner.holds(view, facts)?,
            Condition::Safe => view.checks.iter().all(|c| c.broken.is_none()),
            Condition::Leader { epoch, server } => {
                let leader = view
                    .servers
                    .iter()
                    .filter(|s| s.state == DisplayState::Leading && s.serving)
                    .max_by_key(|s| s.epoch);
                match (leader, server) {
                    (None, _) => false,
                    (Some(l), Some(server)) => {
                        facts.resolve(server, view)?.contains(&l.id) && epoch.is_none_or(|e| e == l.epoch)
                    }
                    (Some(l), None) => epoch.is_none_or(|e| e == l.epoch),
                }
            }
            Condition::State { at, is } => each(at, &|s| s.state == *is)?,
            Condition::Doing { at, role, stage } => each(at, &|s| {
                s.state != DisplayState::Down
                    && s.protocol
                        .as_ref()
                        .is_some_and(|m| role.is_none_or(|r| m.role == r) && stage.is_none_or(|stage| m.stage == stage))
            })?,
            Condition::Broken(rule) => view.checks.iter().any(|c| c.name == *rule && c.broken.is_some()),
            Condition::Serving(at) => each(at, &|s| s.serving)?,
            Condition::Agreed => {
                let up: Vec<_> = view.servers.iter().filter(|s| s.state != DisplayState::Down).collect();
                !up.is_empty()
                    && up.iter().all(|s| s.serving)
                    && up.windows(2).all(|w| {
                        (w[0].committed, w[0].logged, w[0].tree_digest)
                            == (w[1].committed, w[1].logged, w[1].tree_digest)
                    })
            }
            Condition::Committed { at, zxid } => each(at, &|s| s.committed_by_process() == zxid.0)?,
            Condition::Logged { at, zxid } => each(at, &|s| s.logged == zxid.0)?,
            Condition::Accepted { at, epoch } => each(at, &|s| s.accepted == *epoch)?,
            Condition::Exists { at, path, data } => {
                each(at, &|s| s.tree.iter().any(|z| z.path == *path && data.as_ref().is_none_or(|d| *d == z.data)))?
            }
            Condition::Absent { at, path } => each(at, &|s| s.tree.iter().all(|z| z.path != *path))?,
            Condition::SyncedBy { at, kind } => {
                facts.resolve(at, view)?.iter().all(|id| facts.synced_by.get(id).is_some_and(|k| k.contains(kind)))
            }
            Condition::Members { at, voters, proposed } => each(at, &|s| {
                s.details.members.as_ref().is_some_and(|m| {
                    m.committed.voters == *voters && m.proposed.as_ref().map(|p| &p.voters) == proposed.as_ref()
                })
            })?,
            Condition::Connected(name) => client(view, *name)?.connected,
            Condition::Ended(name) => client(view, *name)?.ended,
            Condition::Waiting(name) => client(view, *name)?.waiting.is_some(),
            Condition::Answered { client: name, with } => {
                let last = client(view, *name)?.last_request();
                last.is_some_and(|t| !t.has_failed() && part_of(t.response_text().as_deref(), with))
            }
            Condition::Refused { client: name, with } => {
                let last = client(view, *name)?.last_request();
                last.is_some_and(|t| t.has_failed() && part_of(t.response_text().as_deref(), with))
            }
            Condition::Recipe(recipe) => recipe.holds(view, facts)?,
            Condition::Events { client: name, count } => {
                client(view, *name)?.transcript.iter().filter(|t| t.request().is_none()).count() == *count as usize
            }
            Condition::Handled { at, kind, count } => {
                let handled = |id| facts.handled.get(id).and_then(|kinds| kinds.get(kind)).copied().unwrap_or(0);
                facts.resolve(at, view)?.iter().all(|id| handled(id) == *count)
            }
            Condition::LogFile { at, size } => each(at, &|s| s.details.disk.log_size == *size)?,
        })
    }
}

fn part_of(answer: Option<&str>, with: &Option<String>) -> bool {
    answer.is_some_and(|a| with.as_ref().is_none_or(|w| a.contains(w.as_str())))
}

fn client(view: &WorldView, name: ClientName) -> Result<&ClientView, String> {
    view.clients.iter().find(|c| c.id == name.0).ok_or_else(|| format!("there is no client {}", name.0))
}
