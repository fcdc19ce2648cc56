//! Judges a puzzle from the simulated state after each event. The referee is a part of the run, so its verdict is the
//! same at any speed, after a jump in time, and in a link.

use super::ladder::{LastRequests, Puzzle};
use super::moves;
use crate::world::World;
use std::rc::Rc;
use zebu_core::scenario::Challenge;
use zebu_core::sim::command::Command;
use zebu_core::sim::view::TransactionCache;
use zebu_core::sim::view::WorldView;
use zebu_core::time::Instant;

const SECOND: u64 = 1_000_000;

/// How long a command gets to have its effect: time for a timeout, a failed election and another one.
const PATIENCE: u64 = 10 * SECOND;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    Open,
    /// At this moment of the run. Nothing changes that afterwards.
    Solved(u64),
    Missed(Miss),
}

/// Why an attempt has failed. Only a forbidden move ends it for good.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Miss {
    /// The puzzle has an explanation for it.
    Typical,
    /// The goal was not reached in time.
    Waiting,
    /// A link or a file contains a command that the lab would have refused.
    Forbidden,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MoveRefusal {
    Fault,
    Request,
}

#[derive(Clone)]
pub struct Referee {
    pub challenge: Rc<Challenge>,
    /// `None` for a puzzle from somebody's file.
    pub puzzle: Option<&'static Puzzle>,
    pub verdict: Verdict,
    pub moves: Vec<Command>,
    /// The moment at which the student's turn began.
    pub start: Option<u64>,
    moment: u64,
    last_command: Instant,
    last_requests: LastRequests,
    holds_since: Option<Instant>,
}

impl Referee {
    /// `None` for a challenge that allows everything.
    pub fn new(challenge: &Challenge, puzzle: Option<&'static Puzzle>) -> Option<Referee> {
        (!challenge.allowed.is_empty()).then(|| Referee {
            challenge: Rc::new(challenge.clone()),
            puzzle,
            verdict: Verdict::Open,
            moves: Vec::new(),
            start: None,
            moment: 0,
            last_command: Instant(0),
            last_requests: LastRequests::new(),
            holds_since: None,
        })
    }

    pub fn refusal(&self, command: &Command) -> Option<MoveRefusal> {
        if !self.challenge.allows(command) {
            return Some(MoveRefusal::Fault);
        }

        let puzzle = self.puzzle.filter(|puzzle| !puzzle.allows_other_writes)?;
        let is_allowed = match command {
            Command::Ask { client, line, via } => {
                let is_read = matches!(line.split_whitespace().next(), Some("get" | "ls" | "stat"));
                // Moving to another server would break the client's connection without a move.
                via.is_none() && (is_read || puzzle.requests.contains(&(*client, line.trim())))
            }
            Command::RunRecipe { .. } | Command::ControlRecipe { .. } | Command::CloseSession { .. } => false,
            _ => true,
        };
        (!is_allowed).then_some(MoveRefusal::Request)
    }

    /// For how many seconds a goal that has to last has held, and for how many it has to.
    pub fn progress(&self, now: Instant) -> Option<(u64, u64)> {
        Some((now.0.saturating_sub(self.holds_since?.0) / SECOND, self.puzzle?.lasts))
    }

    /// To be called after each move of the driver.
    pub fn after_event(&mut self, world: &dyn World, is_prepared: bool) {
        self.moment += 1;
        if is_prepared && self.start.is_none() {
            (self.start, self.last_command) = (Some(self.moment), world.now());
        }
        if self.is_judging() {
            self.verdict = self.judge(world);
        }
    }

    /// To be called after each command that the world has accepted.
    pub fn after_command(&mut self, command: &Command, before: WorldView, world: &dyn World) {
        if !self.is_judging() {
            return;
        }

        self.moves.extend(moves::made_by(command, &before, &self.challenge));
        (self.last_command, self.holds_since) = (world.now(), None);
        if let Command::Ask { client, .. } = command {
            self.last_requests.insert(*client, Rc::new(before));
        }

        self.verdict = match self.refusal(command) {
            Some(_) => Verdict::Missed(Miss::Forbidden),
            None => self.judge(world),
        };
    }

    fn is_judging(&self) -> bool {
        self.start.is_some() && !matches!(self.verdict, Verdict::Solved(_) | Verdict::Missed(Miss::Forbidden))
    }

    fn judge(&mut self, world: &dyn World) -> Verdict {
        // No goal is about messages in transit.
        let view = world.view_with(Vec::new(), &mut TransactionCache::default());
        let holds = self.challenge.is_reached(&view)
            && self.puzzle.is_none_or(|puzzle| (puzzle.also_needs)(&view, &self.last_requests));
        self.holds_since = holds.then(|| self.holds_since.unwrap_or(view.at));

        if holds {
            let has_lasted = self.progress(view.at).is_none_or(|(held, needed)| held >= needed);
            if has_lasted { Verdict::Solved(self.moment) } else { Verdict::Open }
        } else if self.puzzle.is_some_and(|puzzle| (puzzle.is_missed)(&view)) {
            Verdict::Missed(Miss::Typical)
        } else if world.next_event_time().is_none() || view.at.0.saturating_sub(self.last_command.0) > PATIENCE {
            Verdict::Missed(Miss::Waiting)
        } else {
            Verdict::Open
        }
    }
}
