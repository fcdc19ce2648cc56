//! Moves the commands and bookmarks of a saved run to their anchors, after the protocol has changed.
//!
//! A command that isn't possible at its moment waits. One that never is possible is left out, and listed.

use crate::history::driver::Driver;
use zebu_core::scenario::LAST_MOMENT;
use zebu_core::scenario::{Locator, Moves, RunAction};
use zebu_scenario_file::saved_run::{BranchLog, SavedRun};

/// Anchored moments as they were saved and as they are now, in their order.
struct MovedAnchors(Vec<(u64, u64)>);

impl MovedAnchors {
    /// A moment without an anchor keeps its distance from the one before, and stays before the next one.
    fn moment(&self, saved: u64) -> u64 {
        let (before, after) = self.0.split_at(self.0.partition_point(|(at, _)| *at <= saved));
        let (from, to) = before.last().copied().unwrap_or_default();
        (to + (saved - from)).min(after.first().map_or(LAST_MOMENT, |(_, next)| *next))
    }
}

/// A saved run at the moments that fit today's rules.
pub struct RelocatedRun {
    pub run: SavedRun,
    /// The commands that are left out, each once.
    pub impossible: Vec<RunAction>,
}

/// The run with the moments that its anchors have now. `start` is its beginning. `None` if nothing has moved.
pub fn relocated(saved: &SavedRun, start: &Driver) -> Option<RelocatedRun> {
    let mut run = saved.clone();
    let mut relocation = Relocation { locator: Locator::default(), impossible: Vec::new() };
    let moved: Vec<MovedAnchors> =
        run.branches.iter_mut().map(|branch| relocation.move_branch(branch, start.clone())).collect();
    if run.branches == saved.branches {
        return None;
    }

    for bookmark in &mut run.bookmarks {
        bookmark.moment = moved.get(bookmark.line as usize)?.moment(bookmark.moment.min(LAST_MOMENT));
    }
    run.moment = moved.get(run.current)?.moment(run.moment);
    run.digest = None;
    Some(RelocatedRun { run, impossible: relocation.impossible })
}

struct Relocation {
    locator: Locator,
    impossible: Vec<RunAction>,
}

/// A branch that is played again, and its number of moves.
struct Replay {
    driver: Driver,
    moment: u64,
}

impl Relocation {
    fn move_branch(&mut self, branch: &mut BranchLog, driver: Driver) -> MovedAnchors {
        let mut anchors = std::mem::take(&mut branch.anchors);
        let mut commands = std::mem::take(&mut branch.commands);
        let mut moments: Vec<u64> = anchors.keys().copied().chain(commands.iter().map(|(at, _)| *at)).collect();
        zebu_core::collections::order::sort(&mut moments);
        moments.dedup();

        let mut moved = MovedAnchors(Vec::new());
        let mut replay = Replay { driver, moment: 0 };
        self.locator.restart();
        for saved in moments {
            let mut here: Vec<_> = commands.drain(..commands.partition_point(|(at, _)| *at <= saved)).collect();
            let counted = saved - moved.0.last().map_or(0, |(last, _)| *last);

            if let Some(mut anchor) = anchors.remove(&saved) {
                let action = here.last_mut().map(|(_, action)| action);
                replay.advance(self.locator.locate(&mut anchor, &replay.driver, counted, action));
                branch.anchors.insert(replay.moment, anchor);
            } else {
                replay.advance(counted);
                replay.await_turn();
            }

            for (_, action) in here {
                if self.give(&mut replay, &action) {
                    branch.commands.push((replay.moment, action));
                }
            }
            moved.0.push((saved, replay.moment));
        }

        branch.from = branch.from.map(|(parent, at)| (parent, moved.moment(at)));
        branch.end = moved.moment(branch.end);
        moved
    }

    /// Gives a command as soon as that is possible. Returns false if it never is.
    fn give(&mut self, replay: &mut Replay, action: &RunAction) -> bool {
        if let Some(moves) = self.locator.wait(&replay.driver, action) {
            replay.advance(moves);
        }
        if replay.driver.repeat(action) {
            return true;
        }

        // Branches share their first commands.
        if !self.impossible.contains(action) {
            self.impossible.push(action.clone());
        }
        false
    }
}

impl Replay {
    fn advance(&mut self, moves: u64) {
        let end = self.moment.saturating_add(moves).min(LAST_MOMENT);
        while self.moment < end && self.driver.make_move().is_some() {
            self.moment += 1;
        }
    }

    /// A command during the script of a puzzle would interrupt it, and the puzzle would never begin.
    fn await_turn(&mut self) {
        while self.driver.referee().is_some() && self.driver.outcome().is_none() && self.moment < LAST_MOMENT {
            self.driver.make_move();
            self.moment += 1;
        }
    }
}
