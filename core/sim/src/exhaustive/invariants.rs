//! The safety invariants that the search checks.

use super::machine::ServerMachine;
use crate::sim::PublishedBug;
use crate::sim::rule::Rule;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use zebu_protocol::effect::{Effect, ToClient};
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_protocol::protocol_event::PhaseName;
use zebu_protocol::wire::peer::PeerMsg;
use zebu_protocol::zab::Role;

#[derive(Clone, Debug)]
pub(super) struct Violation {
    pub rule: Rule,
    pub why: String,
}

fn require(holds: bool, rule: Rule, why: impl FnOnce() -> String) -> Result<(), Violation> {
    if holds { Ok(()) } else { Err(Violation { rule, why: why() }) }
}

/// The writes of a history.
struct LoggedWrites {
    /// The end of its snapshot, or zero. A leader has made that, and was checked to have all earlier commits.
    base: Zxid,
    entries: Vec<Zxid>,
}

impl LoggedWrites {
    fn contains(&self, committed: Zxid) -> bool {
        committed <= self.base || self.entries.contains(&committed)
    }
}

/// What the search needs to know about a state of a machine.
pub(super) struct MachineFacts {
    pub round: i64,
    pub serves: bool,
    pub is_timer_due: bool,
    server: ServerId,
    /// The epoch in which it is the established leader.
    pub leads: Option<Epoch>,
    logged: LoggedWrites,
    durable: LoggedWrites,
    /// The last committed write, or zero.
    committed: Zxid,
}

impl MachineFacts {
    pub fn of(machine: &ServerMachine) -> MachineFacts {
        let peer = machine.server.peer();
        let history = &peer.state().history;
        let transaction = |zxid: Zxid| if zxid.counter() == 0 { Zxid::ZERO } else { zxid };
        // A leader's snapshot is only committed once that leader is established.
        let is_tentative = peer.phase() != PhaseName::Broadcast && history.committed() == history.base();

        MachineFacts {
            round: peer.round(),
            serves: machine.server.service().serving().is_some(),
            is_timer_due: machine.is_timer_due() == Some(true),
            server: machine.id(),
            leads: if let Role::Leading(leader) = peer.role() { leader.established() } else { None },
            logged: LoggedWrites {
                base: transaction(history.base()),
                entries: history.entries().map(|entry| entry.zxid).collect(),
            },
            durable: LoggedWrites {
                base: transaction(machine.media.base()),
                entries: machine.media.entries.iter().map(|(zxid, _)| *zxid).collect(),
            },
            committed: if is_tentative { Zxid::ZERO } else { transaction(history.committed()) },
        }
    }
}

/// What has happened in a run, as far as the invariants depend on it.
#[derive(Clone, Copy, Debug, Default, Hash)]
pub(super) struct Past {
    /// The writes that any server has committed, and then zeros.
    committed: [Zxid; 2],
    pub has_lost_disk: bool,
    /// The id of the established leader of each epoch, or zero. Each epoch needs a round of its own.
    leaders: [u8; 8],
}

impl Past {
    pub fn last_epoch(&self) -> i64 {
        (0..).zip(self.leaders).filter(|(_, leader)| *leader != 0).map(|(epoch, _)| epoch).max().unwrap_or(0)
    }

    /// Adds what the machines show now, and checks it against all that came before.
    /// With a planted `bug`, only a write that is really lost counts, and not what leads to that.
    pub fn record(&mut self, all: [&MachineFacts; 3], bug: Option<PublishedBug>) -> Result<(), Violation> {
        let before = self.committed;
        for facts in all {
            self.record_leader(facts)?;
            self.record_commits(facts)?;
        }

        let latest = all.into_iter().find(|facts| facts.leads == Some(Epoch(self.last_epoch())));
        for zxid in self.committed.into_iter().filter(|zxid| *zxid != Zxid::ZERO) {
            let copies = all.iter().filter(|facts| facts.durable.contains(zxid)).count();
            let rule = if before.contains(&zxid) { Rule::CommittedStays } else { Rule::QuorumBeforeCommit };
            require(bug.is_some() || copies + usize::from(self.has_lost_disk) >= 2, rule, || {
                format!("{zxid} is committed, but only on {copies} of 3 disks")
            })?;

            if let Some(MachineFacts { server, logged, .. }) = latest {
                require(logged.contains(zxid), Rule::LeaderIsComplete, || {
                    format!("leader {server} lacks {zxid}, which is committed")
                })?;
            }
        }
        Ok(())
    }

    fn record_leader(&mut self, facts: &MachineFacts) -> Result<(), Violation> {
        let Some(epoch) = facts.leads else { return Ok(()) };
        let (server, known) = (facts.server.0 as u8, &mut self.leaders[epoch.0 as usize]);

        let before = core::mem::replace(known, server);
        require(before == 0 || before == server, Rule::OneLeaderPerEpoch, || {
            format!("servers {before} and {server} lead epoch {epoch}")
        })
    }

    fn record_commits(&mut self, facts: &MachineFacts) -> Result<(), Violation> {
        let MachineFacts { server, committed, logged, .. } = facts;
        // A write may first be committed as a part of a snapshot, so they don't always become known in their order.
        let own = logged.entries.iter().chain([&logged.base]).filter(|zxid| *zxid <= committed);
        for zxid in own {
            if let Some(place) = self.committed.iter_mut().find(|known| [*zxid, Zxid::ZERO].contains(known)) {
                *place = *zxid;
            }
        }

        let skipped = self.committed.into_iter().find(|zxid| zxid < committed && !logged.contains(*zxid));
        if let Some(skipped) = skipped {
            let why = format!("server {server} has committed {committed} in the place of {skipped}");
            return Err(Violation { rule: Rule::Agreement, why });
        }
        Ok(())
    }
}

/// Checks what a machine is about to do against its disk.
pub(super) fn check_effect(machine: &ServerMachine, effect: &Effect) -> Result<(), Violation> {
    let (server, media) = (machine.id(), &machine.media);
    match effect {
        Effect::Send { msg: PeerMsg::Ack { zxid }, .. } => {
            let is_durable = if zxid.counter() == 0 { media.current >= zxid.epoch() } else { media.last() >= *zxid };
            require(is_durable, Rule::DurableBeforeAck, || {
                format!("server {server} acknowledges {zxid} before it is on its disk")
            })
        }
        Effect::ToClient { msg: ToClient::Connected(_), .. } => {
            let is_committed = MachineFacts::of(machine).committed != Zxid::ZERO;
            require(is_committed, Rule::AnswerIsCommitted, || {
                format!("server {server} confirms the write before its commit")
            })
        }
        Effect::Halt(why) => Err(Violation { rule: Rule::NoHalt, why: format!("server {server} exits: {why}") }),
        _ => Ok(()),
    }
}

pub(super) fn check_epochs(before: &ServerMachine, after: &ServerMachine) -> Result<(), Violation> {
    let (old, new) = (&before.media, &after.media);
    require(new.accepted >= old.accepted && new.current >= old.current, Rule::EpochsOnlyGrow, || {
        let server = after.id();
        format!(
            "server {server} goes from the epochs {} and {} back to {} and {}",
            old.accepted, old.current, new.accepted, new.current
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn having_committed(zxids: &[i64]) -> MachineFacts {
        let log = || LoggedWrites { base: Zxid::ZERO, entries: zxids.iter().copied().map(Zxid).collect() };
        let (server, committed) = (ServerId(1), Zxid(zxids[zxids.len() - 1]));
        MachineFacts {
            round: 1,
            serves: true,
            is_timer_due: false,
            server,
            leads: None,
            logged: log(),
            durable: log(),
            committed,
        }
    }

    #[test]
    fn agreement_fails_if_a_server_skips_the_first_write() {
        let (both, mut past) = (having_committed(&[1, 2]), Past::default());
        past.record([&having_committed(&[1]), &both, &both], None).unwrap();
        assert_eq!(past.record([&having_committed(&[2]), &both, &both], None).unwrap_err().rule, Rule::Agreement);
    }
}
