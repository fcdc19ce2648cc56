//! What a Zebu server finds when it checks itself on request.
//!
//! Everybody may ask, as for `srvr`. So the answer has only ids and times, and no hosts or paths.

use crate::standing::Standing;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::ServerId;
pub use zebu_protocol::space::Resource;

/// The four-letter word that asks for it.
pub const WORD: &str = "hlth";

/// The command of the AdminServer that asks for it.
pub const COMMAND: &str = "health";

/// A disk that takes longer for a write doesn't count for a quorum, whichever program the server runs.
pub const LONGEST_SYNC: Duration = Duration::from_secs(2);

/// The answer. All of it was found out after the question, or at most a moment before.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checkup {
    pub server: ServerId,
    /// Its voters. During a reconfiguration, the new ones follow.
    pub voters: Vec<Voters>,
    pub disk: Disk,
    /// How long its last write took to reach the disk.
    pub sync_us: Option<u64>,
    /// The voters that have answered on new connections to both ports, and those that have not. Apache's servers and
    /// older ones of Zebu are in neither list.
    pub reached: Vec<ServerId>,
    pub unreached: Vec<ServerId>,
    /// Those of `unreached` with which the handshake fails. `None` from Zebu 0.2.0, which tries no handshake.
    #[serde(default)]
    pub refused: Option<Vec<ServerId>>,
    /// Its main thread has not answered in time, so the following fields are unknown.
    pub is_busy: bool,
    /// It follows a leader that has missed its pings.
    pub is_leader_silent: bool,
    /// If it leads: the servers that are in sync with it.
    pub learners: Option<Vec<ServerId>>,
    /// It leads, and writes have been waiting for so long.
    pub stalled_ms: Option<u64>,
    /// The time since it has seen a commit.
    pub idle_ms: Option<u64>,
    /// It has too little of this for more data.
    #[serde(default)]
    pub short_of: Option<Resource>,
    /// `None` from Zebu 0.3.0 and before.
    #[serde(default)]
    pub standing: Option<Standing>,
    /// It has `leaderServes=no`.
    #[serde(default)]
    pub refuses_clients_as_leader: bool,
}

/// The state of a server's disks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Disk {
    /// A write has reached each of them.
    Works,
    /// A write has been waiting, or has taken, at least so many milliseconds.
    Waits(u64),
    Full,
    /// A write fails for another reason, which the server logs.
    Fails,
    /// A file is gone that the server needs for an election or a restart.
    LacksFiles,
}

/// The voters of an ensemble, without their addresses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Voters(Vec<Voter>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Voter {
    id: ServerId,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    group: Option<i64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    weight: Option<u32>,
}

impl Voters {
    /// Those of an ensemble.
    pub fn of(ensemble: &Ensemble) -> Voters {
        Voters(
            ensemble.voters().map(|id| Voter { id, group: ensemble.group(id), weight: ensemble.weight(id) }).collect(),
        )
    }

    /// An ensemble with the same quorums. `None` if no server would accept these voters.
    pub fn ensemble(&self) -> Option<Ensemble> {
        let (mut lines, mut groups) = (String::new(), BTreeMap::<i64, Vec<String>>::new());
        for Voter { id, group, weight } in &self.0 {
            lines += &format!("server.{id}=server{id}:2888:3888\n");
            lines.extend(weight.map(|weight| format!("weight.{id}={weight}\n")));
            group.iter().for_each(|group| groups.entry(*group).or_default().push(id.to_string()));
        }

        lines.extend(groups.iter().map(|(group, ids)| format!("group.{group}={}\n", ids.join(":"))));
        Ensemble::parse(&lines).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn voters_keep_their_quorums_without_addresses() {
        let lines = "server.0=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\nserver.4=secret:1:2:observer\n";
        for more in ["", "weight.0=3", "group.1=0:2\ngroup.7=3\nweight.2=0"] {
            let voters = Voters::of(&Ensemble::parse(&format!("{lines}{more}")).unwrap());
            assert_eq!(Voters::of(&voters.ensemble().unwrap()), voters, "{more}");
        }
    }
}
