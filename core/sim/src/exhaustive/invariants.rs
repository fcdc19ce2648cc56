//! The safety invariants that the search checks. With one write, a history is at most one transaction.

use super::machine::Machine;
use crate::sim::rule::Rule;
use alloc::format;
use alloc::string::String;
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

/// What the search needs to know about a state of a machine. Each zxid is that of the write, or zero.
pub(super) struct Facts {
    pub round: i64,
    pub serves: bool,
    pub is_timer_due: bool,
    server: ServerId,
    /// The epoch in which it is the established leader.
    leads: Option<Epoch>,
    logged: Zxid,
    durable: Zxid,
    committed: Zxid,
}

impl Facts {
    pub fn of(machine: &Machine) -> Facts {
        let peer = machine.server.peer();
        let history = &peer.state().history;
        let transaction = |zxid: Zxid| if zxid.counter() == 0 { Zxid::ZERO } else { zxid };
        // A leader's snapshot is only committed once that leader is established.
        let is_tentative = peer.phase() != PhaseName::Broadcast && history.committed() == history.base();

        Facts {
            round: peer.round(),
            serves: machine.server.service().serving().is_some(),
            is_timer_due: machine.is_timer_due() == Some(true),
            server: machine.id(),
            leads: if let Role::Leading(leader) = peer.role() { leader.established() } else { None },
            logged: transaction(history.last()),
            durable: transaction(machine.media.last()),
            committed: if is_tentative { Zxid::ZERO } else { transaction(history.committed()) },
        }
    }
}

/// What has happened in a run, as far as the invariants depend on it.
#[derive(Clone, Copy, Debug, Default, Hash)]
pub(super) struct Past {
    /// The write, once any server has committed it.
    committed: Zxid,
    /// The id of the established leader of each epoch, or zero. Each epoch needs a round of its own.
    leaders: [u8; 8],
}

impl Past {
    pub fn last_epoch(&self) -> i64 {
        (0..).zip(self.leaders).filter(|(_, leader)| *leader != 0).map(|(epoch, _)| epoch).max().unwrap_or(0)
    }

    /// Adds what the machines show now, and checks it against all that came before.
    pub fn record(&mut self, all: [&Facts; 3]) -> Result<(), Violation> {
        let was_committed = self.committed != Zxid::ZERO;
        for facts in all {
            self.record_leader(facts)?;
            self.record_commit(facts)?;
        }

        let (zxid, copies) = (self.committed, all.iter().filter(|facts| facts.durable == self.committed).count());
        let rule = if was_committed { Rule::CommittedStays } else { Rule::QuorumBeforeCommit };
        require(zxid == Zxid::ZERO || copies >= 2, rule, || {
            format!("{zxid} is committed, but only on {copies} of 3 disks")
        })?;

        let latest = all.into_iter().find(|facts| facts.leads == Some(Epoch(self.last_epoch())));
        let lacking = latest.filter(|leader| zxid != Zxid::ZERO && leader.logged != zxid).map(|leader| leader.server);
        lacking.map_or(Ok(()), |leader| {
            Err(Violation {
                rule: Rule::LeaderIsComplete,
                why: format!("leader {leader} lacks {zxid}, which is committed"),
            })
        })
    }

    fn record_leader(&mut self, facts: &Facts) -> Result<(), Violation> {
        let Some(epoch) = facts.leads else { return Ok(()) };
        let (server, known) = (facts.server.0 as u8, &mut self.leaders[epoch.0 as usize]);

        let before = core::mem::replace(known, server);
        require(before == 0 || before == server, Rule::OneLeaderPerEpoch, || {
            format!("servers {before} and {server} lead epoch {epoch}")
        })
    }

    fn record_commit(&mut self, facts: &Facts) -> Result<(), Violation> {
        let Facts { server, committed, .. } = *facts;
        if committed == Zxid::ZERO {
            return Ok(());
        }

        let before = core::mem::replace(&mut self.committed, committed);
        require(before == Zxid::ZERO || before == committed, Rule::Agreement, || {
            format!("server {server} has committed {committed} in the place of {before}")
        })
    }
}

/// Checks what a machine is about to do against its disk.
pub(super) fn check_effect(machine: &Machine, effect: &Effect) -> Result<(), Violation> {
    let (server, media) = (machine.id(), &machine.media);
    match effect {
        Effect::Send { msg: PeerMsg::Ack { zxid }, .. } => {
            let is_durable = if zxid.counter() == 0 { media.current >= zxid.epoch() } else { media.last() >= *zxid };
            require(is_durable, Rule::DurableBeforeAck, || {
                format!("server {server} acknowledges {zxid} before it is on its disk")
            })
        }
        Effect::ToClient { msg: ToClient::Connected(_), .. } => {
            let is_committed = Facts::of(machine).committed != Zxid::ZERO;
            require(is_committed, Rule::AnswerIsCommitted, || {
                format!("server {server} confirms the write before its commit")
            })
        }
        Effect::Halt(why) => Err(Violation { rule: Rule::NoHalt, why: format!("server {server} exits: {why}") }),
        _ => Ok(()),
    }
}

pub(super) fn check_epochs(before: &Machine, after: &Machine) -> Result<(), Violation> {
    let (old, new) = (&before.media, &after.media);
    require(new.accepted >= old.accepted && new.current >= old.current, Rule::EpochsOnlyGrow, || {
        let server = after.id();
        format!(
            "server {server} goes from the epochs {} and {} back to {} and {}",
            old.accepted, old.current, new.accepted, new.current
        )
    })
}
