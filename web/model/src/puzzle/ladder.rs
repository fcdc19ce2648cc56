//! What the built-in puzzles have besides their files.

use super::facts::{A, B, copies, count, has_new_leader, has_on_disk, holds_lock, in_stage, is_confirmed, runs};
use super::texts::{self, PuzzleTexts};
use SolutionStep::{Ask, Cut, Kill, PauseClient, Repair, Restart, Until};
use std::rc::Rc;
use zebu_core::collections::BTreeMap;
use zebu_core::id::ServerId;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::view::protocol::Stage;
use zebu_core::sim::view::{DisplayState, WorldView};

pub use super::texts::HINTS;

/// For each client, the world in which the student last let it send a request.
pub(super) type LastRequests = BTreeMap<ClientId, Rc<WorldView>>;

pub struct Puzzle {
    pub name: &'static str,
    pub texts: PuzzleTexts,
    /// The solution that the hints lead to, and that is shown.
    pub solution: &'static [SolutionStep],
    /// The one with the fewest known moves. It is the same, unless a shorter one teaches less.
    pub(crate) shortest: &'static [SolutionStep],
    /// What the menus of clients offer.
    pub(super) requests: &'static [(ClientId, &'static str)],
    /// Where the goal is about data, other writes could fake it.
    pub(super) allows_other_writes: bool,
    /// The part of the goal that a file's condition can't express.
    pub(super) also_needs: fn(&WorldView, &LastRequests) -> bool,
    /// Seconds of the run for which the goal has to hold without a further command.
    pub(super) lasts: u64,
    /// The typical miss, which has its own explanation.
    pub(super) is_missed: fn(&WorldView) -> bool,
}

#[derive(Clone, Copy)]
pub enum SolutionStep {
    /// Press "Next event" until this holds.
    Until(fn(&WorldView) -> bool),
    Kill(i64),
    Restart(i64),
    Cut(i64, i64),
    Repair(i64, i64),
    PauseClient(ClientId),
    Ask(ClientId, &'static str),
}

impl Puzzle {
    pub fn named(name: &str) -> Option<&'static Puzzle> {
        LADDER.iter().find(|puzzle| puzzle.name == name)
    }

    /// Its place in the ladder, from 1.
    pub fn number(&self) -> usize {
        LADDER.iter().take_while(|other| other.name != self.name).count() + 1
    }

    pub fn fewest_moves(&self) -> usize {
        self.shortest.iter().filter(|step| matches!(step, Kill(_) | Cut(..) | PauseClient(_))).count()
    }
}

impl SolutionStep {
    pub fn command(self) -> Option<Command> {
        Some(match self {
            Until(_) => return None,
            Kill(id) => Command::Kill { server: ServerId(id) },
            Restart(id) => Command::Restart { server: ServerId(id) },
            Cut(from, to) => Command::Cut { from: ServerId(from), to: ServerId(to), both: true },
            Repair(from, to) => Command::Heal { from: ServerId(from), to: ServerId(to), both: true },
            PauseClient(client) => Command::PauseClient { client },
            Ask(client, line) => Command::Ask { client, line: line.into(), via: None },
        })
    }
}

const fn puzzle(name: &'static str, texts: PuzzleTexts, solution: &'static [SolutionStep]) -> Puzzle {
    Puzzle {
        name,
        texts,
        solution,
        shortest: solution,
        requests: &[],
        allows_other_writes: false,
        also_needs: |_, _| true,
        lasts: 0,
        is_missed: |_| false,
    }
}

const SET_PRICE: &str = "set /price new";
const GET_PRICE: &str = "get /price";
const ORDER: &str = "create /order 1";
const WRITE: &str = "create /x 1";

/// From easy to hard.
pub static LADDER: [Puzzle; 12] = [
    Puzzle {
        allows_other_writes: true,
        also_needs: |view, _| count(view, runs) < 3,
        is_missed: |view| !view.servers.last().is_some_and(runs),
        ..puzzle("puzzle-no-majority", texts::NO_MAJORITY, &[Kill(1), Kill(2), Kill(3)])
    },
    Puzzle {
        allows_other_writes: true,
        ..puzzle("exercise-leader-steps-down", texts::LEADER_STEPS_DOWN, &[Cut(1, 5), Cut(2, 5), Cut(3, 5)])
    },
    Puzzle {
        allows_other_writes: true,
        is_missed: |view| view.servers.last().is_some_and(|server| server.state != DisplayState::Leading),
        ..puzzle("exercise-two-leaders", texts::TWO_LEADERS, &[Cut(2, 5), Cut(3, 5), Cut(4, 5)])
    },
    Puzzle {
        requests: &[(A, SET_PRICE), (B, GET_PRICE)],
        // A read that began before the confirmation isn't stale.
        also_needs: |_, requests| requests.get(&B).is_some_and(|then| is_confirmed(then, SET_PRICE)),
        is_missed: |view| copies(view, "/price", "new") == view.servers.len(),
        ..puzzle(
            "puzzle-stale-read",
            texts::STALE_READ,
            &[Cut(1, 3), Ask(A, SET_PRICE), Until(|view| is_confirmed(view, SET_PRICE)), Ask(B, GET_PRICE)],
        )
    },
    Puzzle {
        also_needs: |view, _| holds_lock(view, A) && holds_lock(view, B),
        is_missed: |view| holds_lock(view, B),
        ..puzzle("puzzle-two-lock-holders", texts::TWO_LOCK_HOLDERS, &[PauseClient(A)])
    },
    Puzzle {
        is_missed: |view| {
            let knows = |stage| matches!(stage, Stage::Committed | Stage::Aborted);
            view.servers.iter().skip(1).filter_map(|server| server.protocol.as_ref()).any(|state| knows(state.stage))
        },
        ..puzzle("puzzle-block-2pc", texts::BLOCK_2PC, &[Until(|view| in_stage(view, Stage::Prepared) == 3), Kill(1)])
    },
    Puzzle {
        is_missed: |view| is_confirmed(view, ORDER),
        ..puzzle(
            "exercise-unknown-result",
            texts::UNKNOWN_RESULT,
            &[Until(|view| count(view, |server| has_on_disk(server, "/order")) > 0), Kill(5)],
        )
    },
    Puzzle {
        is_missed: |view| copies(view, "/order", "1") > 0,
        ..puzzle(
            "puzzle-discarded-write",
            texts::DISCARDED_WRITE,
            &[Cut(1, 3), Cut(2, 3), Until(has_new_leader), Repair(1, 3), Repair(2, 3)],
        )
    },
    Puzzle {
        also_needs: |view, _| is_confirmed(view, ORDER),
        is_missed: |view| count(view, |server| has_on_disk(server, "/order")) >= 2,
        ..puzzle(
            "puzzle-lose-a-write",
            texts::LOSE_A_WRITE,
            &[Until(|view| is_confirmed(view, ORDER)), Kill(1), Kill(2), Kill(3), Restart(1), Restart(2), Restart(3)],
        )
    },
    Puzzle {
        requests: &[(A, WRITE)],
        allows_other_writes: true,
        shortest: &[Cut(2, 3), Kill(4), Kill(5)],
        ..puzzle(
            "exercise-elect-server-1",
            texts::ELECT_SERVER_1,
            &[
                Kill(2),
                Kill(3),
                Ask(A, WRITE),
                Until(|view| is_confirmed(view, WRITE)),
                Kill(4),
                Kill(5),
                Restart(2),
                Restart(3),
            ],
        )
    },
    Puzzle {
        is_missed: |view| in_stage(view, Stage::Committed).max(in_stage(view, Stage::Aborted)) == view.servers.len(),
        ..puzzle(
            "puzzle-split-3pc",
            texts::SPLIT_3PC,
            &[Until(|view| in_stage(view, Stage::PreCommitting) > 0), Cut(1, 4), Cut(2, 4), Cut(3, 4)],
        )
    },
    Puzzle {
        requests: &[(A, WRITE)],
        allows_other_writes: true,
        // Longer than two attempts to join a leader, so that an ordinary election doesn't count.
        lasts: 15,
        ..puzzle(
            "puzzle-stop-all-writes",
            texts::STOP_ALL_WRITES,
            &[
                Cut(1, 5),
                Cut(2, 5),
                Ask(A, WRITE),
                Until(|view| count(view, |server| has_on_disk(server, "/x")) == 3),
                Cut(3, 5),
                Cut(3, 4),
                Cut(1, 4),
                Cut(2, 4),
                Cut(1, 3),
            ],
        )
    },
];
