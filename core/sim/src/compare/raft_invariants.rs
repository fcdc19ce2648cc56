//! The five safety properties of Raft's paper, checked after every event.

use crate::compare::raft_messages::Entry;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use serde::Serialize;
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::id::{Epoch, ServerId, Zxid};

pub(super) const ELECTION_SAFETY: &str = "election-safety";
pub(super) const APPEND_ONLY: &str = "leader-append-only";
pub(super) const LOG_MATCHING: &str = "log-matching";
pub(super) const COMPLETENESS: &str = "leader-completeness";
pub(super) const MACHINE_SAFETY: &str = "state-machine-safety";

/// The properties in the order of the paper.
pub(super) const ALL: &[&str] = &[ELECTION_SAFETY, APPEND_ONLY, LOG_MATCHING, COMPLETENESS, MACHINE_SAFETY];

/// The property in words.
pub(super) fn text(rule: &str) -> Option<&'static str> {
    Some(match rule {
        ELECTION_SAFETY => "at most one leader is elected in a term",
        APPEND_ONLY => "a leader only appends to its log",
        LOG_MATCHING => "two logs that contain the same entry are identical up to that entry",
        COMPLETENESS => "a committed entry is in the logs of all later leaders",
        MACHINE_SAFETY => "no two servers apply different entries at the same index",
        _ => return None,
    })
}

/// What has been seen in a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(super) struct RaftHistory {
    /// The leader of each term.
    leaders: BTreeMap<Epoch, ServerId>,
    /// The servers that lead now, with their terms.
    leading: BTreeMap<ServerId, Epoch>,
    /// The log of each server after its last step.
    logs: BTreeMap<ServerId, Vec<Entry>>,
    /// Every entry that was ever in a log, with the one before it.
    entries: BTreeMap<Zxid, (Entry, Zxid)>,
    /// The first entry that was applied with each index, the server, and its term then.
    applied: Vec<(Entry, ServerId, Epoch)>,
}

impl RaftHistory {
    pub fn is_empty(&self) -> bool {
        *self == RaftHistory::default()
    }

    /// Checks a server after a step. Returns the violated properties, each with what happened.
    pub fn check(
        &mut self,
        server: ServerId,
        term: Epoch,
        leads: bool,
        log: &[Entry],
        applied: usize,
    ) -> Vec<(&'static str, String)> {
        let mut broken = Vec::new();
        let led = self.leading.get(&server) == Some(&term);
        if leads {
            self.leading.insert(server, term);
            let first = *self.leaders.entry(term).or_insert(server);
            if first != server {
                broken.push((ELECTION_SAFETY, format!("servers {first} and {server} both lead in term {term}")));
            }
        } else {
            self.leading.remove(&server);
        }
        let before = self.logs.remove(&server).unwrap_or_default();
        let same = before.iter().zip(log).take_while(|(old, new)| old == new).count();
        if leads && led && same < before.len() {
            broken.push((APPEND_ONLY, format!("leader {server} changes its entry {}", place(&before, same))));
        }
        broken.extend(self.match_entries(server, log, same));
        self.logs.insert(server, log.to_vec());
        let known = self.applied.len();
        broken.extend(self.apply(server, term, log.get(..applied).unwrap_or_default()));
        if self.applied.len() > known {
            // Leaders of later terms may exist already.
            broken.extend(self.leading.keys().find_map(|leader| self.lacks(*leader)));
        } else if leads && !led {
            broken.extend(self.lacks(server));
        }
        broken
    }

    /// An entry is the same in all logs, and so is the one before it. So are all before that one, for the same reason.
    fn match_entries(&mut self, server: ServerId, log: &[Entry], from: usize) -> Option<(&'static str, String)> {
        for (index, entry) in log.iter().enumerate().skip(from) {
            let now = (entry.clone(), index.checked_sub(1).map_or(Zxid::ZERO, |i| place(log, i)));
            let first = self.entries.entry(entry.at).or_insert_with(|| now.clone());
            if *first != now {
                let show = |(entry, before): &(Entry, Zxid)| format!("{} after {before}", entry.write);
                let why = format!(
                    "entry {} was first logged as {}, but server {server} has {}",
                    entry.at,
                    show(first),
                    show(&now)
                );
                return Some((LOG_MATCHING, why));
            }
        }
        None
    }

    fn apply(&mut self, server: ServerId, term: Epoch, entries: &[Entry]) -> Option<(&'static str, String)> {
        for (index, entry) in entries.iter().enumerate() {
            match self.applied.get(index) {
                None => self.applied.push((entry.clone(), server, term)),
                Some((first, _, _)) if first == entry => {}
                Some((first, by, _)) => {
                    let (a, b) = (format!("{} {}", first.at, first.write), format!("{} {}", entry.at, entry.write));
                    let why = format!("index {}: server {by} applied {a}, server {server} applies {b}", index + 1);
                    return Some((MACHINE_SAFETY, why));
                }
            }
        }
        None
    }

    /// A committed entry that a leader of a later term doesn't have.
    fn lacks(&self, leader: ServerId) -> Option<(&'static str, String)> {
        let (term, log) = (self.leading.get(&leader)?, self.logs.get(&leader)?);
        let mut committed = self.applied.iter().enumerate().filter(|(_, (_, _, committed_in))| committed_in < term);
        let (_, (entry, _, committed_in)) = committed.find(|(index, (entry, ..))| log.get(*index) != Some(entry))?;
        let why = format!(
            "{} {} was committed in term {committed_in}, but leader {leader} of term {term} doesn't have it",
            entry.at, entry.write
        );
        Some((COMPLETENESS, why))
    }
}

fn place(log: &[Entry], index: usize) -> Zxid {
    log.get(index).map_or(Zxid::ZERO, |entry| entry.at)
}
