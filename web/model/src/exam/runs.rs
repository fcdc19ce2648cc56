//! Finds out who can be elected, or what can be chosen, by running each way in which the servers can begin.

use super::situation::ExamSituation;
use crate::world::World;
use std::time::Duration;
use zebu_core::collections::order;
use zebu_core::compare::AnyWorld;
use zebu_core::id::ServerId;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::view::WorldView;
use zebu_core::sim::view::protocol::Fact;
use zebu_core::time::Instant;

/// When a run has taken too long. An election takes a tenth of that.
pub(super) const TIME_LIMIT_MS: u32 = 5_000;

/// By then every server has answered a new leader of Raft, perhaps with a later term.
const FIRST_ANSWERS: Duration = Duration::from_millis(60);

#[derive(Clone, Debug, PartialEq)]
pub struct RunOutcome {
    /// The leader, or the proposer that came first.
    pub(super) winner: ServerId,
    /// The servers that ran until then.
    pub(super) present: Vec<ServerId>,
    /// The number and the value that were chosen.
    pub(super) chosen: Option<(i64, String)>,
}

impl RunOutcome {
    pub(super) fn value(&self) -> Option<&str> {
        self.chosen.as_ref().map(|(_, value)| value.as_str())
    }

    pub(super) fn is_like(&self, other: &RunOutcome) -> bool {
        (self.winner, self.value()) == (other.winner, other.value())
    }
}

impl ExamSituation {
    /// One for each leader that these servers can elect, or for each of their proposers and each value.
    pub(super) fn outcomes(&self, servers: &[ServerId]) -> Vec<RunOutcome> {
        let mut outcomes = match () {
            () if self.is_paxos() => self.choices(servers),
            () if self.is_raft() => servers.iter().filter_map(|first| self.raft_election(*first, servers)).collect(),
            () => self.zookeeper_elections(servers),
        };
        order::sort_by_key(&mut outcomes, |outcome| outcome.winner);
        outcomes
    }

    /// The best candidate that takes part wins. So each election leaves out the winners of those before it.
    fn zookeeper_elections(&self, servers: &[ServerId]) -> Vec<RunOutcome> {
        let (mut outcomes, mut present) = (Vec::new(), servers.to_vec());

        while let Some(winner) = self.elect(None, &present) {
            outcomes.push(RunOutcome { winner, present: present.clone(), chosen: None });
            present.retain(|server| *server != winner);
        }
        outcomes
    }

    /// A server with a later term may depose the winner at once. Then the election is repeated without it.
    fn raft_election(&self, first: ServerId, servers: &[ServerId]) -> Option<RunOutcome> {
        let term = |id: &ServerId| self.state.servers().find(|(own, _)| own == id).and_then(|(_, disk)| disk.epoch);
        let mut present = servers.to_vec();

        while present.contains(&first) {
            if self.elect(Some(first), &present) == Some(first) {
                return Some(RunOutcome { winner: first, present, chosen: None });
            }
            let latest = present.iter().map(term).max()?;
            present.retain(|server| term(server) < latest);
        }
        None
    }

    fn elect(&self, first: Option<ServerId>, present: &[ServerId]) -> Option<ServerId> {
        if present.len() <= self.spec.servers as usize / 2 {
            return None;
        }

        let mut world = self.start(first, present)?;
        while world.leader().is_none() && world.step_within(Some(time_limit())).is_some() {}
        let winner = world.leader()?;

        if self.is_raft() {
            world.run_until(world.now() + FIRST_ANSWERS);
        }
        world.leader().filter(|leader| *leader == winner)
    }

    /// The first proposer decides, with the majority that it hears.
    fn choices(&self, servers: &[ServerId]) -> Vec<RunOutcome> {
        let (proposers, acceptors): (Vec<_>, Vec<_>) = servers.iter().partition(|id| self.values.contains_key(id));
        let majorities = groups(&acceptors, (self.spec.servers as usize - self.values.len()) / 2 + 1);
        let mut outcomes: Vec<RunOutcome> = Vec::new();

        for proposer in proposers {
            for outcome in majorities.iter().filter_map(|majority| self.propose(proposer, majority)) {
                if !outcomes.iter().any(|known| known.is_like(&outcome)) {
                    outcomes.push(outcome);
                }
            }
        }
        outcomes
    }

    fn propose(&self, proposer: ServerId, acceptors: &[ServerId]) -> Option<RunOutcome> {
        let present = [&[proposer], acceptors].concat();
        let mut world = self.start(None, &present)?;
        for command in self.proposal_of(proposer) {
            world.command(&command).ok()?;
        }
        world.run_until(time_limit());

        let view = World::view(&world);
        let number = view.servers.iter().find(|server| server.id == proposer)?.epoch.0;
        Some(RunOutcome { winner: proposer, present, chosen: Some((number, chosen_at(&view, proposer)?)) })
    }

    fn start(&self, first: Option<ServerId>, present: &[ServerId]) -> Option<AnyWorld> {
        let mut world = self.setup(first).world();
        for server in present {
            world.command(&Command::Restart { server: *server }).ok()?;
        }
        Some(world)
    }

    /// Makes a proposer propose its value. Nothing for another server.
    pub(super) fn proposal_of(&self, server: ServerId) -> Vec<Command> {
        let Some(value) = self.values.get(&server) else { return Vec::new() };
        let client = client_of(server);
        vec![Command::Connect { client, server }, Command::Ask { client, line: format!("set /x {value}"), via: None }]
    }
}

fn time_limit() -> Instant {
    Instant::ZERO + Duration::from_millis(TIME_LIMIT_MS.into())
}

pub(super) fn client_of(proposer: ServerId) -> ClientId {
    ClientId(u32::try_from(proposer.0 - 1).unwrap_or(0))
}

pub(super) fn chosen_at(view: &WorldView, id: ServerId) -> Option<String> {
    let facts = &view.servers.iter().find(|server| server.id == id)?.protocol.as_ref()?.facts;
    facts.iter().find(|(fact, _)| *fact == Fact::Chosen).map(|(_, value)| value.clone())
}

/// All groups of this size.
fn groups(servers: &[ServerId], size: usize) -> Vec<Vec<ServerId>> {
    let group =
        |bits: u32| servers.iter().zip(0..).filter(|(_, bit)| bits >> bit & 1 == 1).map(|(id, _)| *id).collect();
    (0..1u32 << servers.len()).filter(|bits| bits.count_ones() as usize == size).map(group).collect()
}
