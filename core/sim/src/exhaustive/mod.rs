//! Tries every order of events of three servers, within bounds, and checks the safety invariants in each state.
//!
//! The servers are the real core. The search chooses which message arrives next, which disk ends its sync and which timer
//! expires. At any point a client may write once, and one server may crash or one link be cut. `recovery.rs`
//! takes larger steps, and so gets through two writes and two crashes.
//!
//! ```
//! use zebu_sim::exhaustive::{Bounds, search};
//! use zebu_protocol::config::BrokenRule;
//!
//! let report = search(Bounds::SMALL[0], Some(BrokenRule::CommitWithoutQuorum), &mut |_| {});
//! assert!(report.counterexample.is_some());
//! ```
//!
//! Stateright would need threads and a core that implements `Hash`. And most of the speed comes from something that it
//! doesn't do: each server executes an input only once for each of its own states (`machines.rs`).

mod invariants;
mod machine;
mod machines;
mod recovery;
mod replay;
mod state;
#[cfg(test)]
mod tests;

use crate::scenario::Run;
use crate::sim::PublishedBug;
use crate::sim::command::Port;
use crate::sim::rule::Rule;
use crate::sim::spec::{Span, WorldSpec};
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;
use hashbrown::HashTable;
use invariants::Violation;
use machines::Machines;
use recovery::{MAX_TURNS, SearchStep};
pub use state::Move;
use state::SearchState;
use zebu_protocol::config::BrokenRule;

/// The state in which a search begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SearchStart {
    /// Server 3 leads, and both followers are in sync.
    Running,
    /// Server 2 leads the next epoch with server 1. Server 3 has not heard of that yet, and still leads.
    Deposed,
    /// Three empty servers have just sent their first votes.
    New,
    /// As `Running`, but with two writes, two crashes and one emptied disk. Four times in turn, two servers work
    /// together. Their election counts as one event.
    Recovery,
}

/// How far a search goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Bounds {
    /// Where it begins.
    pub start: SearchStart,
    /// The most timers that expire before their time, in one run.
    pub timeouts: u8,
    /// The last election round. A run ends when a server begins a later one. A running ensemble is in round 1.
    pub round: u8,
    /// The most events in one run. `None` if the other bounds are enough.
    pub events: Option<u8>,
}

impl Bounds {
    /// The search of recoveries among the small ones.
    pub const RECOVERY: Bounds = Bounds { start: SearchStart::Recovery, timeouts: 0, round: 4, events: None };

    /// Searches that take less than a minute together.
    pub const SMALL: &[Bounds] = &[
        Bounds { start: SearchStart::Running, timeouts: 0, round: 1, events: None },
        Bounds { start: SearchStart::Running, timeouts: 1, round: 2, events: Some(11) },
        Bounds { start: SearchStart::Deposed, timeouts: 1, round: 3, events: Some(11) },
        Bounds { start: SearchStart::Deposed, timeouts: 0, round: 3, events: None },
        Bounds { start: SearchStart::New, timeouts: 1, round: 2, events: Some(8) },
        Bounds::RECOVERY,
    ];

    /// Searches that take some minutes together, and several gigabytes.
    pub const LARGE: &[Bounds] = &[
        Bounds { start: SearchStart::Running, timeouts: 0, round: 2, events: None },
        Bounds { start: SearchStart::Running, timeouts: 1, round: 2, events: Some(15) },
        Bounds { start: SearchStart::Deposed, timeouts: 1, round: 3, events: Some(19) },
        Bounds { start: SearchStart::New, timeouts: 1, round: 2, events: Some(11) },
    ];
}

impl fmt::Display for Bounds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let start = match self.start {
            SearchStart::Running => "running",
            SearchStart::Deposed => "deposed leader",
            SearchStart::New => "first start",
            SearchStart::Recovery => return write!(f, "recovery, {MAX_TURNS} turns, up to round {}", self.round),
        };
        write!(f, "{start}, timeouts {}, up to round {}", self.timeouts, self.round)?;
        self.events.map_or(Ok(()), |events| write!(f, ", {events} events"))
    }
}

/// The result of a search.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SearchReport {
    /// The number of different states.
    pub states: u64,
    /// The number of events in the longest run that was needed to reach one of them.
    pub depth: usize,
    /// The latest epoch in which a leader was established.
    pub last_epoch: i64,
    /// A shortest run that violates an invariant. The search ends there.
    pub counterexample: Option<Counterexample>,
}

/// A run that violates an invariant.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Counterexample {
    /// The invariant.
    pub rule: Rule,
    /// What is wrong.
    pub why: String,
    /// The events of the run.
    pub moves: Vec<Move>,
    /// The same run for the lab. `None` if the simulator's own checks don't confirm the violation.
    pub run: Option<Run>,
}

impl Counterexample {
    fn new(Violation { rule, why }: Violation, moves: Vec<Move>, run: Option<Run>) -> Counterexample {
        Counterexample { rule, why, moves, run }
    }
}

/// The options of the servers, and of the world that repeats a run. No time passes in it.
fn spec(broken: Option<BrokenRule>) -> WorldSpec {
    let instant = Span::millis(0, 0);
    let spec = WorldSpec { servers: 3, broken, session_ms: 40_000, ..WorldSpec::default() };
    WorldSpec { latency: instant, client_latency: instant, disk_sync: instant, ..spec }
}

/// Searches breadth first. `progress` gets the number of states now and then.
pub fn search(bounds: Bounds, broken: Option<BrokenRule>, progress: &mut dyn FnMut(u64)) -> SearchReport {
    search_with(bounds, broken, None, progress)
}

/// Searches the recoveries for a write that a published bug loses. The counterexample has no run for the lab.
pub fn search_for_loss(bug: PublishedBug, progress: &mut dyn FnMut(u64)) -> SearchReport {
    search_with(Bounds::RECOVERY, None, Some(bug), progress)
}

fn steps(state: &SearchState, bounds: Bounds, machines: &Machines) -> Vec<SearchStep> {
    match bounds.start {
        SearchStart::Recovery => state.recovery_steps(machines),
        SearchStart::Running | SearchStart::Deposed | SearchStart::New => {
            state.moves(bounds, machines).into_iter().map(SearchStep::Single).collect()
        }
    }
}

fn search_with(
    bounds: Bounds,
    broken: Option<BrokenRule>,
    bug: Option<PublishedBug>,
    progress: &mut dyn FnMut(u64),
) -> SearchReport {
    let mut machines = Machines::new(spec(broken), bug);
    let mut last_moves = Vec::new();
    let (first, opening) = SearchState::first(bounds.start, &mut machines);
    let mut seen = ReachedStates::default();
    seen.insert(&first, 0, 0);

    let mut report = SearchReport { states: 1, depth: 0, last_epoch: first.last_epoch(), counterexample: None };
    let (mut level, mut numbers) = (Vec::from([first.clone()]), 0..);
    while !level.is_empty() {
        let is_last = bounds.events.is_some_and(|events| report.depth + 1 == events.into());
        for (state, number) in core::mem::take(&mut level).into_iter().zip(&mut numbers) {
            for (choice, step) in (0..).zip(steps(&state, bounds, &machines)) {
                let mut next = state.clone();
                last_moves.clear();
                if let Err(violation) = next.take(step, &mut machines, &mut last_moves) {
                    let mut moves = seen.path(number, first, bounds, &mut machines);
                    moves.extend(last_moves);
                    let run = if bug.is_none() { replay::confirmed_run(spec(broken), &opening, &moves) } else { None };
                    return SearchReport { counterexample: Some(Counterexample::new(violation, moves, run)), ..report };
                }

                if next.is_within(bounds, &machines) && seen.insert(&next, number, choice) {
                    report.states += 1;
                    report.last_epoch = report.last_epoch.max(next.last_epoch());
                    if !is_last {
                        level.push(next);
                    }
                }
            }
            if number % 100_000 == 0 {
                progress(report.states);
            }
        }
        report.depth += usize::from(is_last || !level.is_empty());
    }
    report
}

/// The states that were reached, numbered in that order.
#[derive(Default)]
struct ReachedStates {
    fingerprints: HashTable<u64>,
    /// For each state: the number of the one before it.
    parents: Vec<u32>,
    /// For each state: which of the moves of its parent leads to it.
    choices: Vec<u8>,
}

impl ReachedStates {
    /// Returns whether the state is new.
    fn insert(&mut self, state: &SearchState, parent: u32, choice: u8) -> bool {
        let fingerprint = state.fingerprint();
        if self.fingerprints.find(fingerprint, |other| *other == fingerprint).is_some() {
            return false;
        }

        self.fingerprints.insert_unique(fingerprint, fingerprint, |other| *other);
        self.parents.push(parent);
        self.choices.push(choice);
        true
    }

    /// The moves from the first state to the one with this number.
    fn path(&self, mut number: u32, mut state: SearchState, bounds: Bounds, machines: &mut Machines) -> Vec<Move> {
        let mut choices = Vec::new();
        while number != 0 {
            choices.push(self.choices[number as usize]);
            number = self.parents[number as usize];
        }

        let mut moves = Vec::new();
        for choice in choices.into_iter().rev() {
            let step = steps(&state, bounds, machines)[usize::from(choice)];
            state.take(step, machines, &mut moves).expect("the search has passed this state");
        }
        moves
    }
}
