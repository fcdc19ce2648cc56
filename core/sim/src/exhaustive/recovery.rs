//! The search of recoveries. It reaches several changes of the leader, because its steps are large.
//!
//! Two servers exchange messages until both wait for their disks, so an election is one step. The third server waits until they
//! have finished, or one of them fails. That is one *turn*. The search chooses the pair of each turn,
//! the order of its syncs, and the moments of failures.

use super::invariants::Violation;
use super::machines::Machines;
use super::state::{Move, SERVERS, SearchState, others};
use alloc::vec::Vec;
use zebu_protocol::id::ServerId;
use zebu_protocol::status::Deadline;

pub(super) const MAX_TURNS: u8 = 4;
const MAX_WRITES: u8 = 2;
const MAX_CRASHES: u8 = 2;

/// Servers that can't agree may try again for ever. The next exchange goes on from there.
const MAX_EXCHANGED: usize = 100;

/// What a search chooses.
#[derive(Clone, Copy, Debug)]
pub(super) enum SearchStep {
    Single(Move),
    /// These servers get all messages from each other.
    Exchange(ServerId, ServerId),
    /// This server crashes, and its messages are lost. Perhaps its disk is lost too.
    Failure {
        server: ServerId,
        loses_disk: bool,
    },
}

impl SearchState {
    /// Everything that can happen next in this search.
    pub(super) fn recovery_steps(&self, machines: &Machines) -> Vec<SearchStep> {
        if self.waiting.is_none() && self.turns == MAX_TURNS {
            return Vec::new();
        }

        let mut steps = self.work(machines);
        // Messages are quicker than disks.
        if let (Some(_), Some(&exchange @ SearchStep::Exchange(..))) = (self.waiting, steps.last()) {
            steps = Vec::from([exchange]);
        }

        for server in self.active() {
            let leads = machines.facts(self.machine(server)).leads.is_some();
            if leads && self.writes < MAX_WRITES && self.waiting.is_none() {
                steps.push(SearchStep::Single(Move::Write(server)));
            }
            if self.failures < MAX_CRASHES {
                steps.push(SearchStep::Failure { server, loses_disk: false });
                // A planted bug has to lose the write by itself.
                if !self.has_lost_disk() && machines.bug.is_none() {
                    steps.push(SearchStep::Failure { server, loses_disk: true });
                }
            }
        }
        steps
    }

    fn active(&self) -> impl Iterator<Item = ServerId> {
        SERVERS.into_iter().filter(|server| self.waiting != Some(server.0 as u8))
    }

    /// The syncs and exchanges that the active servers have left.
    fn work(&self, machines: &Machines) -> Vec<SearchStep> {
        let syncing = self.active().filter(|server| machines.machine(self.machine(*server)).is_syncing());
        let pairs = self.active().flat_map(|a| self.active().filter(move |b| a < *b).map(move |b| (a, b)));
        let talking = pairs.filter(|(a, b)| self.next_between(*a, *b, machines).is_some());
        syncing
            .map(|server| SearchStep::Single(Move::Sync(server)))
            .chain(talking.map(|(a, b)| SearchStep::Exchange(a, b)))
            .collect()
    }

    /// Takes a step, and appends the events of which it consists to `moves`.
    pub(super) fn take(
        &mut self,
        step: SearchStep,
        machines: &mut Machines,
        moves: &mut Vec<Move>,
    ) -> Result<(), Violation> {
        let mut apply = |state: &mut SearchState, machines: &mut Machines, event| {
            moves.push(event);
            state.apply(event, machines)
        };

        match step {
            SearchStep::Single(event) => apply(self, machines, event)?,
            SearchStep::Exchange(a, b) => {
                for _ in 0..MAX_EXCHANGED {
                    let Some(event) = self.next_between(a, b, machines) else { break };
                    apply(self, machines, event)?;
                }
                self.timeouts = 0;
                self.turns += u8::from(self.waiting.is_none());
                self.waiting = others(a).find(|third| *third != b).map(|third| third.0 as u8);
            }
            SearchStep::Failure { server, loses_disk } => {
                let failures = self.failures + 1;
                let end = if loses_disk { Move::LoseDisk(server) } else { Move::Crash(server) };
                for event in others(server).map(|other| Move::Cut(server, other)).chain([end]) {
                    apply(self, machines, event)?;
                }
                self.failures = failures;
                self.waiting = None;
            }
        }

        if self.waiting.is_some() && self.work(machines).is_empty() {
            self.waiting = None;
        }
        Ok(())
    }

    /// The next message between two servers, or else the end of a short wait of one of them.
    fn next_between(&self, a: ServerId, b: ServerId, machines: &Machines) -> Option<Move> {
        let is_between =
            |event: &Move| matches!(*event, Move::Deliver(from, to, _) if [(a, b), (b, a)].contains(&(from, to)));
        let pauses = |server: &ServerId| {
            let deadline = machines.machine(self.machine(*server)).server.next_deadline();
            matches!(deadline, Some((_, Deadline::Finalize | Deadline::Redial)))
        };
        self.deliveries().find(is_between).or_else(|| [b, a].into_iter().find(pauses).map(Move::Timeout))
    }
}
