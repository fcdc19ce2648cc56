//! Moves the commands and bookmarks of a saved run to their anchors, after the protocol has changed.

use crate::history::driver::Driver;
use zebu_core::scenario::LAST_MOMENT;
use zebu_core::scenario::{Locator, Moves};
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

/// The run with the moments that its anchors have now. `start` is its beginning. `None` if nothing has moved.
pub fn relocated(saved: &SavedRun, start: &Driver) -> Option<SavedRun> {
    let (mut run, mut locator) = (saved.clone(), Locator::default());
    let moved: Vec<MovedAnchors> =
        run.branches.iter_mut().map(|branch| relocate(branch, start.clone(), &mut locator)).collect();
    if moved.iter().flat_map(|moved| &moved.0).all(|(saved, now)| saved == now) {
        return None;
    }

    for bookmark in &mut run.bookmarks {
        bookmark.moment = moved.get(bookmark.line as usize)?.moment(bookmark.moment.min(LAST_MOMENT));
    }
    (run.moment, run.digest) = (moved.get(run.current)?.moment(run.moment), None);
    Some(run)
}

fn relocate(branch: &mut BranchLog, mut driver: Driver, locator: &mut Locator) -> MovedAnchors {
    let mut anchors = std::mem::take(&mut branch.anchors);
    let mut moments: Vec<u64> = anchors.keys().copied().chain(branch.commands.iter().map(|(at, _)| *at)).collect();
    zebu_core::collections::order::sort(&mut moments);
    moments.dedup();

    let (mut moved, mut commands) = (MovedAnchors(Vec::new()), branch.commands.as_mut_slice());
    locator.restart();
    for saved in moments {
        let (last_saved, last) = moved.0.last().copied().unwrap_or_default();
        let here;
        (here, commands) = commands.split_at_mut(commands.partition_point(|(at, _)| *at <= saved));

        let (mut anchor, counted) = (anchors.remove(&saved), saved - last_saved);
        let action = here.last_mut().map(|(_, action)| action);
        let moves = anchor.as_mut().map_or(counted, |anchor| locator.locate(anchor, &driver, counted, action));
        let now = last + (0..moves.min(LAST_MOMENT - last)).map_while(|_| driver.make_move()).count() as u64;

        // A command that is refused now stays in the run, which says so when it gets there.
        for (at, action) in here {
            *at = now;
            driver.repeat(action);
        }
        branch.anchors.extend(anchor.map(|anchor| (now, anchor)));
        moved.0.push((saved, now));
    }

    branch.from = branch.from.map(|(parent, at)| (parent, moved.moment(at)));
    branch.end = moved.moment(branch.end);
    moved
}
