//! Warns in the log when a server has not found a leader for a while, and says what is missing.

use crate::owner::foreign_data::RESTORE_STEPS;
use std::time::Duration;
use tracing::warn;
use zebu_core::config::Ensemble;
use zebu_core::id::ServerId;
use zebu_core::protocol_event::PhaseName;
use zebu_core::time::Instant;
use zebu_core::zab::{Peer, Role};

/// Elections usually take less than a second.
const FIRST_WARNING_DELAY: Duration = Duration::from_secs(10);
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// Since when a server has been looking for a leader.
#[derive(Debug, Default)]
pub struct Leaderless {
    since: Option<Instant>,
    warn_at: Option<Instant>,
}

impl Leaderless {
    /// Logs a warning if it is time for one. To be called whenever the server has done something.
    pub fn check(&mut self, peer: &Peer, now: Instant) {
        if peer.phase() == PhaseName::Broadcast || peer.has_foreign_data() {
            *self = Leaderless::default();
            return;
        }
        let since = *self.since.get_or_insert(now);
        let warn_at = *self.warn_at.get_or_insert(since + FIRST_WARNING_DELAY);
        if now < warn_at {
            return;
        }
        self.warn_at = Some(now + WARNING_INTERVAL);
        let state = peer.state();
        let missing = if state.integrity.is_lost() {
            without_vote()
        } else if let Some(difference) = difference(peer) {
            difference
        } else {
            match peer.role() {
                Role::Looking(election) => {
                    let voters = election.ballots().into_iter().map(|(voter, _)| voter);
                    let others: Vec<_> = voters.filter(|voter| *voter != state.config.id).collect();
                    let too_few = too_few(&others, &state.members.committed);
                    format!("{too_few}. If servers have lost their data, their logs say what to do")
                }
                Role::Leading(_) => {
                    "this server was elected, but too few voters have connected to its quorum port".to_owned()
                }
                Role::Learning(learner) => {
                    format!("server {} was elected, but has not synchronised this server yet", learner.leader())
                }
            }
        };
        warn!("no leader for {} seconds: {missing}", now.since(since).as_secs());
    }
}

fn without_vote() -> String {
    format!(
        "this server's disk is empty or has lost data, but other servers have data. This server has no vote until it \
         has copied the data from a leader. Start the other servers. If too few of them have data, choose the newest, \
         {RESTORE_STEPS}"
    )
}

/// What another server has that keeps this one from electing a leader.
fn difference(peer: &Peer) -> Option<String> {
    if let Some((server, conflict)) = peer.foreign_servers().next() {
        return Some(format!(
            "this server's data belongs to another ensemble than that of server {server}: {conflict}. Start all other \
             servers. The data that a quorum has will be served, and the other data is kept"
        ));
    }

    if let Some((server, list)) = peer.servers_with_other_lists().next() {
        let voters: Vec<_> = list.voters().map(|voter| voter.to_string()).collect();
        return Some(format!(
            "server {server} was last seen with other voters than this server ({}). Start all members with the same \
             server.N lines, and stop removed servers. If server {server} is gone for good, restart this server",
            voters.join(", ")
        ));
    }

    peer.awaited_voter().map(|server| {
        format!(
            "server {server} has committed transactions that the servers in this election lack. Start server {server}. \
             If it is gone for good, restart the running servers to continue without these transactions"
        )
    })
}

fn too_few(others: &[ServerId], ensemble: &Ensemble) -> String {
    let voters = ensemble.voters().count();
    let needed = ensemble.quorum_size();
    let heard = match others {
        [] => "no other voter is taking".to_owned(),
        [one] => format!("besides this server, only server {one} is taking"),
        several => {
            let names: Vec<_> = several.iter().map(ToString::to_string).collect();
            format!("besides this server, only servers {} are taking", names.join(", "))
        }
    };
    format!(
        "{heard} part in the election. At least {needed} of {voters} voters must be running, have intact data and be \
         able to reach each other's ports"
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_core::config::{Member, MemberKind};

    #[test]
    fn the_warning_names_the_voters_that_answer() {
        let member = |id| (ServerId(id), Member::new(MemberKind::Participant, format!("s{id}:2888:3888")));
        let five = Ensemble::new((1..=5).map(member).collect());
        let end = "part in the election. At least 3 of 5 voters must be running, have intact data and be able to \
                   reach each other's ports";
        assert_eq!(too_few(&[], &five), format!("no other voter is taking {end}"));
        assert_eq!(too_few(&[ServerId(4)], &five), format!("besides this server, only server 4 is taking {end}"));
        let two = [ServerId(2), ServerId(4)];
        assert_eq!(too_few(&two, &five), format!("besides this server, only servers 2, 4 are taking {end}"));
    }
}
