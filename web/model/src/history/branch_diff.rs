//! Compares two branches of a run: where they separate, the first event that differs, and how each ends.

use crate::history::branches::Branch;
use crate::history::driver::Driver;
use std::rc::Rc;
use zebu_core::collections::{BTreeMap, BTreeSet};
use zebu_core::id::{Epoch, ServerId, Zxid};
use zebu_core::sim::trace::{TraceEvent, TraceRecord};
use zebu_core::sim::view::{DisplayState, ServerView, WorldView, ZnodeView};

/// The most moves to see how a branch ends, or where two separate. A branch from a link has not been played yet.
const FAR: u64 = 10_000;

/// Within so many moves after the separation a branch has to show a difference.
const DIFFERENCE_WITHIN: u64 = 200;

/// Two branches: the one on the stage, and another.
#[derive(Clone, Debug, PartialEq)]
pub struct BranchComparison {
    /// How many moves both share; all of them, if nothing differs.
    pub same: u64,
    pub sides: [BranchSide; 2],
}

#[derive(Clone, Debug, PartialEq)]
pub struct BranchSide {
    pub branch: u32,
    /// The moment that shows the first difference.
    pub moment: u64,
    /// The first events that the other branch doesn't have; empty if nothing differs, or the branch ends.
    pub first: Vec<Rc<TraceEvent>>,
    /// How far it is known.
    pub end: u64,
    /// The world then.
    pub view: Rc<WorldView>,
}

/// Replays a branch.
struct Runner<'a> {
    driver: Driver,
    branch: &'a Branch,
    moment: u64,
    given: usize,
}

impl<'a> Runner<'a> {
    /// Starts at the last checkpoint of `branch` up to `moment` that includes at most `given` commands.
    fn before(branch: &'a Branch, moment: u64, given: usize) -> Option<Runner<'a>> {
        let fits = branch.checkpoints.range(..=moment).rev().find(|(_, mark)| mark.applied <= given);
        fits.map(|(at, mark)| Runner { driver: mark.driver.clone(), branch, moment: *at, given: mark.applied })
    }

    /// Gives the commands of this moment. A refused command changes nothing, so it is not a difference either.
    fn give(&mut self) {
        while let Some((_, command)) = self.branch.commands.get(self.given).filter(|(at, _)| *at <= self.moment) {
            self.given += 1;
            self.driver.repeat(command);
        }
    }

    /// Gives the commands of this moment, then makes one move. Returns the records of both, and how many belong to the
    /// commands.
    fn next(&mut self) -> (Vec<TraceRecord>, usize) {
        self.give();
        let mut records = self.driver.trace();
        let pressed = records.len();
        if self.driver.advance().is_some() {
            self.moment += 1;
            records.extend(self.driver.trace());
        }
        (records, pressed)
    }

    /// Continues to `moment`, as far as anything happens.
    fn go(&mut self, moment: u64) {
        self.give();
        while self.moment < moment && self.driver.advance().is_some() {
            self.moment += 1;
            self.give();
        }
        self.driver.trace();
    }
}

/// The run as it was at a moment of a branch, without going there.
pub(crate) fn at(branch: &Branch, moment: u64) -> Option<(u64, Driver)> {
    let mut runner = Runner::before(branch, moment, usize::MAX)?;
    runner.go(moment.min(runner.moment.saturating_add(FAR)));
    Some((runner.moment, runner.driver))
}

pub(crate) fn branches(a: &Branch, b: &Branch) -> Option<BranchComparison> {
    let upto = a.end().min(b.end());
    // Only commands can make a difference: before the first different one, both branches are the same.
    let alike = a.commands.iter().zip(&b.commands).take_while(|(x, y)| x == y).count();
    let press = |branch: &Branch| branch.commands.get(alike).map_or(upto, |(at, _)| *at);
    let from = press(a).min(press(b));
    let mut start = Runner::before(a, from, alike)?;
    let (driver, moment, given) = (start.driver.clone(), start.moment, start.given);
    let mut other = Runner { driver, branch: b, moment, given };
    let mut found = None;
    while start.moment < upto.min(moment.saturating_add(FAR)) && other.moment == start.moment {
        let same = start.moment;
        let (x, y) = (start.next(), other.next());
        if x.0 != y.0 {
            found = Some((same, x, y));
            break;
        }
    }
    let (same, x, y) = found.unwrap_or((start.moment, (Vec::new(), 0), (Vec::new(), 0)));
    let equal = x.0.iter().zip(&y.0).take_while(|(x, y)| x == y).count();
    let parted = x.0 != y.0;
    let side = |branch: &Branch, mut runner: Runner<'_>, (mut records, pressed): (Vec<TraceRecord>, usize)| {
        let moment = if equal < pressed || !parted { same } else { runner.moment };
        records.drain(..equal);
        let patience = branch.end().min(runner.moment.saturating_add(DIFFERENCE_WITHIN));
        while parted && records.is_empty() && runner.moment < patience {
            let before = runner.moment;
            records = runner.next().0;
            if runner.moment == before {
                break;
            }
        }
        let (end, driver) = at(branch, branch.end())?;
        Some(BranchSide {
            branch: branch.id,
            moment: moment.min(branch.end()),
            first: records.into_iter().map(|r| Rc::new(r.event)).collect(),
            end,
            view: Rc::new(driver.world().view()),
        })
    };
    Some(BranchComparison { same, sides: [side(a, start, x)?, side(b, other, y)?] })
}

/// The leader at the end, and its epoch.
pub fn leader(view: &WorldView) -> Option<(ServerId, Epoch)> {
    let leaders = view.servers.iter().filter(|s| s.state == DisplayState::Leading && s.serving);
    leaders.max_by_key(|s| s.epoch).map(|s| (s.id, s.epoch))
}

/// The last transaction that any server knows to be committed.
pub fn committed(view: &WorldView) -> Zxid {
    view.servers.iter().map(|s| s.committed).max().unwrap_or_default()
}

/// The znodes that differ between two worlds, as the most up-to-date server sees them: path, and data with version on
/// both sides.
pub fn values(a: &WorldView, b: &WorldView) -> Vec<(String, [Option<String>; 2])> {
    let tree = |view: &'_ WorldView| -> BTreeMap<String, ZnodeView> {
        let knows = |s: &&ServerView| (s.committed, s.state == DisplayState::Leading);
        let best = view.servers.iter().filter(|s| s.state != DisplayState::Down).max_by_key(knows);
        best.map_or_default(|s| s.tree.iter().map(|z| (z.path.clone(), z.clone())).collect())
    };
    let trees = [tree(a), tree(b)];
    let paths: BTreeSet<&String> = trees.iter().flat_map(|t| t.keys()).collect();
    let value = |path: &String| [0, 1].map(|i| trees[i].get(path).map(|z| format!("{} (v{})", z.data, z.version)));
    paths.into_iter().map(|path| (path.clone(), value(path))).filter(|(_, [x, y])| x != y).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::timeline::Timeline;
    use zebu_core::sim::WorldSpec;
    use zebu_core::sim::command::{ClientId, Command};

    fn play(t: &mut Timeline, upto: u64) {
        while t.moment() < upto {
            t.step().expect("an ensemble never rests");
        }
    }

    #[test]
    fn the_first_different_event_is_found_with_the_results() {
        let mut t = Timeline::new(Driver::free(WorldSpec::default()));
        play(&mut t, 600);
        let (old, _) = leader(&t.world().view()).expect("a leader after 600 moves");
        t.command(Command::Connect { client: ClientId(0), server: ServerId(1) }).unwrap();
        play(&mut t, 700);
        let line = "create /x here".to_string();
        t.command(Command::Ask { client: ClientId(0), line, via: None }).unwrap();
        play(&mut t, 1000);
        t.seek(690);
        t.command(Command::Kill { server: old }).unwrap();
        play(&mut t, 4000);
        let found = t.compare(1).unwrap();
        let [new, first] = &found.sides;
        assert_eq!((found.same, new.branch, first.branch), (690, 2, 1));
        assert!(new.first.iter().any(|e| matches!(**e, TraceEvent::Stopped { server, .. } if server == old)));
        assert!(!first.first.is_empty() && first.first[0] != new.first[0]);
        assert_eq!((new.moment, first.moment), (690, 691), "a press shows at once, an event after it");
        assert_eq!((new.end, first.end), (4000, 1000));
        assert_eq!(leader(&first.view).map(|(id, _)| id), Some(old));
        let (heir, epoch) = leader(&new.view).unwrap();
        assert!(heir != old && epoch > leader(&first.view).unwrap().1);
        assert!(committed(&new.view) < committed(&first.view), "the write was not committed there");
        let x = values(&new.view, &first.view).into_iter().find(|(path, _)| path == "/x");
        assert_eq!(x, Some(("/x".into(), [None, Some("here (v0)".into())])));
        // The other way round, after going there: the same.
        assert!(t.switch(1));
        let back = t.compare(2).unwrap();
        assert_eq!((back.same, back.sides[1].moment), (690, 690));
        assert_eq!(t.compare(9), None);
    }

    #[test]
    fn branches_with_the_same_commands_do_not_differ() {
        let mut t = Timeline::new(Driver::free(WorldSpec::default()));
        play(&mut t, 200);
        for _ in 0..2 {
            t.switch(1);
            t.seek(100);
            t.command(Command::Kill { server: ServerId(2) }).unwrap();
            play(&mut t, 180);
        }
        let found = t.compare(2).unwrap();
        assert_eq!(found.same, 180);
        assert!(found.sides.iter().all(|side| side.first.is_empty()));
        assert_eq!(values(&found.sides[0].view, &found.sides[1].view), []);
    }
}
