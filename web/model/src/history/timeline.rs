//! Time travel. A run is determined by its seed and its commands; copies of the world (checkpoints) only make it fast.
//! To go to a moment, the run is replayed from the nearest checkpoint before it. Known digests are compared.
//!
//! Moments are counted in moves of the [`Driver`]: events, and steps of a scenario between events. A command in the past
//! begins a new `Branch`; the old one can be taken up again.

use crate::history::ahead::{Ahead, listen};
use crate::history::branch_diff::{self, BranchComparison};
use crate::history::branches::{Branch, BranchView, Checkpoint};
use crate::history::driver::{Driver, Moved};
use crate::history::event_index::History;
use crate::history::load::{has_load, without_routine};
use crate::world::World;
use std::rc::Rc;
use zebu_core::collections::{BTreeMap, BTreeSet, order};
use zebu_core::scenario::{Anchor, RunAction};
use zebu_core::sim::CommandError;
use zebu_core::sim::command::Command;
use zebu_core::sim::load::Measurements;
use zebu_core::sim::timed_fault::{FaultChange, TimedFaultError};
use zebu_core::sim::trace::TraceRecord;
use zebu_core::time::Instant;
use zebu_scenario_file::saved_run::BranchLog;

const CHECKPOINT_EVERY: u64 = 64;

/// The most checkpoints. When there are more, every second of the older ones is dropped.
const CHECKPOINTS: usize = 176;

/// Under load, each checkpoint has long logs. So there are only so many, at even distances.
const CHECKPOINTS_UNDER_LOAD: u64 = 32;

/// Worlds with more znodes than this get fewer checkpoints, since each is a copy of all znodes.
const MANY_ZNODES: usize = 5000;

/// The steps of real servers are this many times cheaper to replay than simulated events.
const REAL_STEPS: usize = 32;

/// The most branches. When there are more, the oldest one that isn't shown is dropped.
const BRANCHES: usize = 24;

/// A run with its past.
#[derive(Clone)]
pub struct Timeline {
    driver: Driver,
    moment: u64,
    applied: usize,
    branch: Branch,
    resting: BTreeMap<u32, Branch>,
    next_branch: u32,
    visible_messages: BTreeSet<u64>,
    diverged: Option<u64>,
    /// What [`Timeline::measurements`] gave when the run last left its frontier.
    measured: (Instant, Option<Measurements>),
}

#[derive(Clone, Debug)]
pub struct StepResult {
    pub moved: Moved,
    pub records: Vec<TraceRecord>,
}

impl Timeline {
    pub fn new(driver: Driver) -> Timeline {
        let mut timeline = Timeline {
            driver,
            moment: 0,
            applied: 0,
            branch: Branch::fresh(1),
            resting: BTreeMap::new(),
            next_branch: 2,
            visible_messages: BTreeSet::new(),
            diverged: None,
            measured: (Instant::ZERO, None),
        };
        timeline.checkpoint();
        timeline
    }

    /// A run with known branches, at its beginning, on the branch `current`.
    pub fn with_branches(driver: Driver, logs: Vec<BranchLog>, current: usize) -> Timeline {
        let mut timeline = Timeline::new(driver);
        let start = timeline.branch.checkpoints.clone();
        let count = u32::try_from(logs.len()).unwrap_or(u32::MAX);
        for (id, log) in (1..).zip(logs) {
            let from = log.from.and_then(|(parent, at)| Some((u32::try_from(parent).ok()?.checked_add(1)?, at)));
            let shared = from.map_or(0, |(_, at)| log.commands.partition_point(|(moment, _)| *moment < at));
            let (BranchLog { commands, anchors, end: wanted, .. }, checkpoints) = (log, start.clone());
            let branch = Branch { from, shared, commands, anchors, wanted, checkpoints, ..Branch::fresh(id) };
            timeline.resting.insert(id, branch);
        }
        let id = u32::try_from(current).unwrap_or(0).saturating_add(1);
        if let Some(branch) = timeline.resting.remove(&id) {
            timeline.branch = branch;
        }
        timeline.next_branch = count.saturating_add(1).max(2);
        while let Some(records) = timeline.redo_next() {
            timeline.record_command(&records);
        }
        timeline
    }

    pub fn world(&self) -> &dyn World {
        self.driver.world()
    }

    pub fn driver(&self) -> &Driver {
        &self.driver
    }

    /// Moves up to now.
    pub fn moment(&self) -> u64 {
        self.moment
    }

    /// The furthest moment of this branch that was played here.
    pub fn frontier(&self) -> u64 {
        self.branch.frontier
    }

    /// The last moment of this branch, including what only the sender of its link has played.
    pub fn end(&self) -> u64 {
        self.branch.end()
    }

    /// The time of the frontier, and what the load of a deployment has experienced up to it.
    pub fn measurements(&self) -> (Instant, Option<&Measurements>) {
        if self.moment < self.frontier() {
            return (self.measured.0, self.measured.1.as_ref());
        }
        (self.world().now(), self.world().simulation().and_then(|world| world.measurements()))
    }

    pub fn history(&self) -> &History {
        &self.branch.history
    }

    /// The moments at which the steps of the scenario started, as far as played.
    pub fn scenario_steps(&self) -> &[u64] {
        &self.branch.scenario_steps
    }

    /// Whether a message other than a heartbeat is in transit.
    pub fn is_busy(&self) -> bool {
        // Real servers don't report that a message was lost.
        if self.driver.mirror().is_some() {
            !visible_messages(self.world()).is_empty()
        } else {
            !self.visible_messages.is_empty()
        }
    }

    /// The first moment at which a replay gave a different state, which is a bug.
    pub fn diverged(&self) -> Option<u64> {
        self.diverged
    }

    /// About how many bytes the run takes, if a clone of its world takes `clone`.
    pub fn bytes(&self, clone: usize) -> usize {
        self.branch.bytes(clone) + self.resting.values().map(|branch| branch.bytes(clone)).sum::<usize>()
    }

    pub fn branch(&self) -> u32 {
        self.branch.id
    }

    /// All branches, by number.
    pub fn branches(&self) -> Vec<BranchView> {
        let mut branches: Vec<BranchView> = self.resting.values().map(|branch| branch.view(false)).collect();
        branches.push(self.branch.view(true));
        order::sort_by_key(&mut branches, |branch| branch.id);
        branches
    }

    /// All branches as they are stored in links and files, and the index of the current one.
    pub fn logs(&self) -> (Vec<BranchLog>, usize) {
        let mut branches: Vec<&Branch> = self.resting.values().collect();
        branches.push(&self.branch);
        order::sort_by_key(&mut branches, |branch| branch.id);
        let index = |id: u32| branches.iter().position(|branch| branch.id == id);
        let log = |branch: &&Branch| BranchLog {
            from: branch.from.and_then(|(parent, at)| Some((index(parent)?, at))),
            commands: branch.commands.clone(),
            anchors: branch.anchors.clone(),
            end: branch.end(),
        };
        (branches.iter().map(log).collect(), index(self.branch.id).unwrap_or(0))
    }

    /// This moment by its time and its last event, so that it can be found again after a change of the protocol.
    pub fn anchor(&self) -> Anchor {
        let entries = self.branch.history.entries();
        let past = entries[..entries.partition_point(|entry| entry.event <= self.moment)].iter().rev();
        Anchor::new(self.world().now(), past.map(|entry| (entry.at, &*entry.what)))
    }

    /// Keeps the anchor of this moment with the branch.
    pub fn keep_anchor(&mut self) {
        let anchor = self.anchor();
        self.branch.anchors.entry(self.moment).or_insert(anchor);
    }

    /// The commands of this branch that were given up to now, with their moments.
    pub fn commands(&self) -> &[(u64, RunAction)] {
        self.branch.commands.get(..self.applied).unwrap_or_default()
    }

    /// The moment of this branch's first command, which may lie ahead.
    pub fn first_command_at(&self) -> Option<u64> {
        self.branch.commands.first().map(|(at, _)| *at)
    }

    /// Whether a command of this branch lies at this moment or ahead.
    pub fn has_commands_from_now(&self) -> bool {
        self.branch.commands.last().is_some_and(|(at, _)| *at >= self.moment)
    }

    /// The digest of this moment. It is kept, to check a later replay.
    pub fn digest(&mut self) -> u64 {
        let digest = self.world().observable_digest();
        if !self.branch.check_digest(self.moment, self.applied, digest) {
            self.diverged = self.diverged.or(Some(self.moment));
        }
        digest
    }

    /// Makes the next move; `None` when nothing will ever happen without a command.
    pub fn step(&mut self) -> Option<StepResult> {
        let moved = self.driver.advance()?;
        self.moment += 1;
        let mut records = self.driver.trace();
        self.listen(&records);
        let fresh = self.moment > self.branch.frontier;
        if fresh {
            self.branch.frontier = self.moment;
            match has_load(self.world()) {
                true => self.branch.history.record_under_load(self.driver.world().now(), &records, self.moment),
                false => self.branch.history.record_event(moved.quiet, &records, self.moment),
            }
            self.branch.history.story.record(&self.driver, &records, self.moment);
            if moved.starts_step {
                self.branch.scenario_steps.push(self.moment);
            }
        }
        while let Some(given) = self.redo_next() {
            if fresh {
                self.record_command(&given);
            }
            records.extend(given);
        }
        if fresh {
            self.highlight_timed_fault();
            self.branch.history.leaders.record(&self.driver, &records, self.moment);
        }
        if self.moment.is_multiple_of(self.checkpoint_interval()) {
            self.checkpoint();
        }
        Some(StepResult { moved, records: without_routine(records, self.world()) })
    }

    /// Repeats the commands that were given at this moment before.
    fn redo(&mut self) {
        while self.redo_next().is_some() {}
    }

    /// Repeats the next of them, if there is one, and returns its records.
    fn redo_next(&mut self) -> Option<Vec<TraceRecord>> {
        let (_, command) = self.branch.commands.get(self.applied).filter(|(at, _)| *at == self.moment)?;
        let is_accepted = self.driver.repeat(command);
        self.applied += 1;
        if !is_accepted {
            self.diverged = self.diverged.or(Some(self.moment));
        }

        let records = self.driver.trace();
        self.listen(&records);
        Some(records)
    }

    /// The story looks at the world, so it must get each command before the next one is given.
    fn record_command(&mut self, records: &[TraceRecord]) {
        self.branch.history.record(records, self.moment);
        self.branch.history.story.record(&self.driver, records, self.moment);
    }

    /// Gives a command now. In the past, this starts a new branch.
    ///
    /// # Errors
    /// As [`Driver::command`]; then nothing has changed.
    pub fn command(&mut self, command: Command) -> Result<Vec<TraceRecord>, CommandError> {
        // The command may remove the message.
        let anchor = Anchor::of_message(self.world().now(), &command, || self.world().flights());
        self.driver.command(&command)?;

        let records = self.keep(RunAction::Give(command));
        if let Some(anchor) = anchor {
            self.branch.anchors.insert(self.moment, anchor);
        }
        Ok(records)
    }

    /// Like [`Timeline::command`], for a timed fault.
    ///
    /// # Errors
    /// As [`Driver::fault_command`]; then nothing has changed.
    pub fn fault_command(&mut self, command: FaultChange) -> Result<Vec<TraceRecord>, TimedFaultError> {
        self.driver.fault_command(&command)?;
        Ok(self.keep(command.into()))
    }

    /// Adds what the driver has just accepted to the branch.
    fn keep(&mut self, command: RunAction) -> Vec<TraceRecord> {
        if self.moment < self.end() {
            self.fork_at(self.moment, self.applied);
        }
        self.keep_anchor();
        self.branch.commands.truncate(self.applied);
        self.branch.commands.push((self.moment, command));
        self.applied = self.branch.commands.len();
        let records = self.driver.trace();
        self.listen(&records);
        self.record_command(&records);
        self.branch.history.leaders.record(&self.driver, &records, self.moment);
        self.highlight_timed_fault();
        records
    }

    fn highlight_timed_fault(&mut self) {
        let Some(world) = self.driver.world().simulation() else { return };
        if world.timed_faults().iter().any(|fault| fault.begins == world.now()) {
            self.branch.history.highlight_command(self.moment);
        }
    }

    /// Starts a new branch at `moment` that keeps the first `applied` commands.
    fn fork_at(&mut self, moment: u64, applied: usize) {
        let fork = self.branch.fork(self.next_branch, moment, applied);
        self.next_branch += 1;
        self.rest_for(fork);
    }

    fn rest_for(&mut self, branch: Branch) {
        let mut old = std::mem::replace(&mut self.branch, branch);
        old.rest();
        self.resting.insert(old.id, old);
        while self.resting.len() >= BRANCHES {
            self.resting.pop_first();
        }
    }

    /// Switches to another branch, at the last moment that was played here. False if it doesn't exist.
    pub fn switch(&mut self, id: u32) -> bool {
        let Some(branch) = self.resting.remove(&id) else { return false };
        self.rest_for(branch);
        self.load(self.branch.frontier);
        true
    }

    /// Like [`Timeline::switch`], and forgets the branch that is left.
    pub fn abandon_for(&mut self, id: u32) {
        let left = self.branch.id;
        if self.switch(id) {
            self.resting.remove(&left);
        }
    }

    /// Undoes the last command: a new branch continues from its moment without it. Returns the command.
    pub fn undo(&mut self) -> Option<RunAction> {
        self.undo_from(self.applied.checked_sub(1)?)
    }

    /// Like [`Timeline::undo`], for the command with this index and all after it.
    pub fn undo_from(&mut self, index: usize) -> Option<RunAction> {
        let (at, command) = self.branch.commands.get(index).cloned()?;
        self.fork_at(at, index);
        // The event itself is executed again, so that nothing of the command stays in the index.
        self.branch.forget_after(at.saturating_sub(1));
        if at == 0 {
            self.branch.history = History::default();
        }
        self.load(at.saturating_sub(1));
        if at > 0 {
            self.step();
        }
        self.visible_messages = visible_messages(self.world());
        Some(command)
    }

    /// Goes to a moment; not beyond what has been played.
    pub fn seek(&mut self, moment: u64) {
        if self.moment == self.frontier() {
            let (end, measurements) = self.measurements();
            self.measured = (end, measurements.cloned());
        }

        let moment = moment.min(self.branch.frontier);
        let nearest = self.branch.checkpoints.range(..=moment).next_back().map_or(0, |(at, _)| *at);
        if moment < self.moment || nearest > self.moment {
            self.load(moment);
        } else {
            self.replay(moment);
        }
    }

    /// Goes to a moment of this branch from the checkpoint before it.
    fn load(&mut self, moment: u64) {
        let Some((at, checkpoint)) = self.branch.checkpoints.range(..=moment).next_back() else { return };
        self.driver = checkpoint.driver.clone();
        self.applied = checkpoint.applied;
        self.moment = *at;
        self.redo();
        self.replay(moment);
    }

    fn replay(&mut self, moment: u64) {
        while self.moment < moment {
            if self.driver.advance().is_none() {
                break;
            }
            self.moment += 1;
            self.driver.trace();
            self.redo();
            self.check_checkpoint();
        }
        self.visible_messages = visible_messages(self.world());
    }

    /// The run at an earlier moment of this branch, without going there.
    pub fn peek(&self, moment: u64) -> Option<Driver> {
        branch_diff::at(&self.branch, moment.min(self.branch.frontier)).map(|(_, driver)| driver)
    }

    /// A copy of the run that can go on without it.
    pub fn ahead(&self) -> Ahead {
        let commands = self.branch.commands.get(self.applied..).unwrap_or_default().to_vec();
        let story = self.history().story.recent(self.moment);
        Ahead::new(self.driver.clone(), self.moment, commands, self.visible_messages.clone(), story)
    }

    /// Compares this branch with another one; `None` if that doesn't exist.
    pub fn compare(&self, other: u32) -> Option<BranchComparison> {
        branch_diff::branches(&self.branch, self.resting.get(&other)?)
    }

    /// Compares the state with the checkpoint of this moment, if there is one.
    fn check_checkpoint(&mut self) {
        let Some(checkpoint) = self.branch.checkpoints.get(&self.moment) else { return };
        if checkpoint.applied == self.applied
            && checkpoint.driver.world().observable_digest() != self.world().observable_digest()
        {
            self.diverged = self.diverged.or(Some(self.moment));
        }
    }

    /// Whether a look at another moment takes too long for a preview.
    pub fn is_large(&self) -> bool {
        self.size() > 2 || (has_load(self.world()) && self.checkpoint_interval() > 16 * CHECKPOINT_EVERY)
    }

    /// 1 for a small world, more for one with many znodes.
    fn size(&self) -> usize {
        1 + self.world().znode_count() / MANY_ZNODES
    }

    fn checkpoint_interval(&self) -> u64 {
        if has_load(self.world()) {
            return (self.frontier() / CHECKPOINTS_UNDER_LOAD).next_power_of_two().max(4 * CHECKPOINT_EVERY);
        }
        CHECKPOINT_EVERY * self.size().max(if self.driver.mirror().is_some() { REAL_STEPS } else { 1 }) as u64
    }

    fn checkpoint(&mut self) {
        if self.branch.checkpoints.contains_key(&self.moment) {
            self.check_checkpoint();
            return;
        }
        if has_load(self.world()) {
            let interval = self.checkpoint_interval();
            self.branch.checkpoints.retain(|at, _| at.is_multiple_of(interval));
        }

        let checkpoint = Checkpoint { driver: self.driver.clone(), applied: self.applied };
        let most = (CHECKPOINTS / self.size().pow(2)).max(2);
        let checkpoints = &mut self.branch.checkpoints;
        checkpoints.insert(self.moment, Rc::new(checkpoint));
        if checkpoints.len() > most {
            let thinned: Vec<u64> = checkpoints.keys().copied().skip(1).take(most / 2).step_by(2).collect();
            for at in thinned {
                checkpoints.remove(&at);
            }
        }
    }

    fn listen(&mut self, records: &[TraceRecord]) {
        listen(&mut self.visible_messages, records);
    }
}

fn visible_messages(world: &dyn World) -> BTreeSet<u64> {
    world.flights().iter().filter(|f| !f.message.is_heartbeat && !f.lost).map(|f| f.id).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_core::id::ServerId;
    use zebu_core::sim::WorldSpec;

    fn run(seed: u64, steps: usize) -> Timeline {
        let mut t = Timeline::new(Driver::free(WorldSpec { seed, ..WorldSpec::default() }));
        for _ in 0..steps {
            t.step().expect("an ensemble never rests");
        }
        t
    }

    #[test]
    fn a_step_back_after_a_step_gives_the_identical_digest() {
        let mut t = run(7, 300);
        for _ in 0..140 {
            let before = (t.moment(), t.digest());
            t.step().unwrap();
            t.seek(before.0);
            assert_eq!((t.moment(), t.digest()), before);
            t.step().unwrap();
        }
        assert_eq!(t.diverged(), None);
    }

    #[test]
    fn commands_are_replayed_at_their_moments() {
        let mut t = run(3, 400);
        t.command(Command::Kill { server: ServerId(5) }).unwrap();
        until(&mut t, 600);
        t.command(Command::Restart { server: ServerId(5) }).unwrap();
        until(&mut t, 900);
        let end = (t.moment(), t.digest());
        for to in [10, 399, 400, 401, 599, 600, 601, 128, 0, end.0] {
            t.seek(to);
            assert_eq!(t.moment(), to);
        }
        assert_eq!((t.moment(), t.digest()), end);
        assert_eq!(t.diverged(), None);
    }

    #[test]
    fn a_command_in_the_past_begins_another_future() {
        let mut t = run(3, 400);
        let end = t.digest();
        let told = t.history().entries().len();
        t.seek(20);
        t.command(Command::Kill { server: ServerId(1) }).unwrap();
        assert_eq!(t.frontier(), 20);
        assert!(t.history().entries().len() < told);
        until(&mut t, 400);
        assert_ne!(t.digest(), end);
        assert_eq!(t.diverged(), None);
    }

    #[test]
    fn a_refused_command_changes_nothing() {
        let mut t = run(3, 100);
        let end = t.digest();
        t.seek(60);
        assert!(t.command(Command::Kill { server: ServerId(77) }).is_err());
        assert_eq!(t.frontier(), 100);
        t.seek(100);
        assert_eq!(t.digest(), end);
    }

    #[test]
    fn a_long_run_keeps_few_checkpoints() {
        let mut t = run(1, CHECKPOINT_EVERY as usize * (CHECKPOINTS + 40));
        assert!(t.branch.checkpoints.len() <= CHECKPOINTS + 1);
        t.seek(5);
        assert_eq!(t.moment(), 5);
    }

    fn until(t: &mut Timeline, moment: u64) {
        while t.moment() < moment {
            t.step().unwrap();
        }
    }

    #[test]
    fn the_old_branch_can_still_be_reached() {
        let mut t = run(3, 400);
        t.command(Command::Kill { server: ServerId(5) }).unwrap();
        until(&mut t, 500);
        let old = (t.digest(), t.history().entries().to_vec());
        t.seek(200);
        t.command(Command::Kill { server: ServerId(1) }).unwrap();
        until(&mut t, 450);
        let new = t.digest();
        let branches = t.branches();
        assert_eq!(
            branches.iter().map(|l| (l.id, l.current, l.parent, l.from, l.end)).collect::<Vec<_>>(),
            [(1, false, None, 0, 500), (2, true, Some(1), 200, 450)]
        );
        assert_eq!(branches[1].what, Some(Command::Kill { server: ServerId(1) }.into()));
        // A third branch leaves the second; then there and back.
        t.seek(300);
        t.command(Command::Kill { server: ServerId(2) }).unwrap();
        assert!(t.switch(1) && !t.switch(1) && !t.switch(77));
        assert_eq!((t.moment(), t.digest()), (500, old.0));
        assert_eq!(t.history().entries(), &old.1[..]);
        assert!(t.switch(2));
        assert_eq!((t.moment(), t.digest()), (450, new));
        t.seek(100);
        assert!(t.switch(3));
        assert_eq!((t.moment(), t.frontier(), t.diverged()), (300, 300, None));
    }

    #[test]
    fn a_command_is_taken_back_and_nothing_of_it_stays() {
        let mut t = run(3, 200);
        let plain = (t.digest(), t.history().entries().to_vec(), t.history().bands().clone());
        assert_eq!(t.undo(), None);
        t.command(Command::Kill { server: ServerId(1) }).unwrap();
        until(&mut t, 300);
        let killed = t.digest();
        assert_eq!(t.undo(), Some(Command::Kill { server: ServerId(1) }.into()));
        assert_eq!((t.moment(), t.frontier(), t.digest()), (200, 200, plain.0));
        assert_eq!((t.history().entries(), t.history().bands()), (&plain.1[..], &plain.2));
        assert!(t.switch(1));
        assert_eq!(t.digest(), killed, "the line with the command rests and can be taken up");
        // At the very beginning too.
        let mut t = run(3, 0);
        t.command(Command::HealAll).unwrap();
        assert_eq!(t.undo(), Some(Command::HealAll.into()));
        assert!(t.history().entries().is_empty() && t.moment() == 0);
    }

    #[test]
    fn a_preview_of_a_moment_moves_nothing() {
        let mut t = run(3, 150);
        t.command(Command::Kill { server: ServerId(2) }).unwrap();
        until(&mut t, 400);
        let now = (t.moment(), t.digest());
        for moment in [0, 77, 150, 151, 399] {
            let seen = t.peek(moment).unwrap().world().observable_digest();
            t.seek(moment);
            assert_eq!(t.digest(), seen, "{moment}");
            t.seek(now.0);
        }
        assert_eq!((t.moment(), t.digest(), t.diverged()), (now.0, now.1, None));
    }

    #[test]
    fn stored_branches_give_the_same_run() {
        let mut t = run(9, 100);
        t.command(Command::Kill { server: ServerId(2) }).unwrap();
        until(&mut t, 200);
        let first = t.digest();
        t.seek(50);
        t.command(Command::Kill { server: ServerId(3) }).unwrap();
        until(&mut t, 150);
        let second = t.digest();
        let (logs, current) = t.logs();
        assert_eq!((logs.len(), current, logs[1].from), (2, 1, Some((0, 50))));
        let spec = WorldSpec { seed: 9, ..WorldSpec::default() };
        let mut again = Timeline::with_branches(Driver::free(spec), logs.clone(), current);
        assert_eq!((again.end(), again.frontier()), (150, 0));
        until(&mut again, 150);
        assert_eq!(again.digest(), second);
        assert!(again.switch(1));
        until(&mut again, 200);
        assert_eq!((again.digest(), again.logs().0, again.diverged()), (first, logs, None));
    }
}
