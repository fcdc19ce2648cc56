//! Two-phase and three-phase commit against the rules of the textbook: Bernstein, Hadzilacos and Goodman, "Concurrency
//! Control and Recovery in Database Systems", chapter 7.
//!
//! After every event, each server may crash or return. That leads to all subsets of crashed servers, all orders of their
//! return, and further crashes during termination and recovery. Each situation is played once to its end.

use crate::compare::ComparedWorld;
use crate::compare::machine::CheckedState;
use crate::compare::tests::{answer, ask, connect, run, world};
use crate::sim::command::Command;
use crate::sim::spec::Protocol;
use crate::sim::view::Place;
use crate::sim::view::protocol::Stage;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::id::{Epoch, ServerId, Zxid};

const SERVERS: usize = 4;

/// Longer than all timeouts that can follow each other.
const SETTLING: Duration = Duration::from_secs(5);

/// What a server has on its disk, in the order of the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Progress {
    NotVoted,
    Uncertain,
    PreCommitted,
    Decided { commits: bool },
}

const COMMITTED: Progress = Progress::Decided { commits: true };
const ABORTED: Progress = Progress::Decided { commits: false };

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Site {
    progress: Progress,
    is_up: bool,
    has_returned: bool,
    /// The votes, acknowledgements or states that it has collected, if it coordinates.
    collected: Option<usize>,
}

impl Site {
    /// The textbook's word for a server that has never crashed.
    fn is_operational(&self) -> bool {
        self.is_up && !self.has_returned
    }
}

/// How it may end for the running servers that have voted. `None` means that they are blocked.
type Endings = &'static [Option<bool>];

const COMMIT: Endings = &[Some(true)];
const ABORT: Endings = &[Some(false)];
const DECIDE: Endings = &[Some(true), Some(false)];
const BLOCK: Endings = &[None];

/// The textbook's rules, if no further server crashes or returns.
fn textbook(protocol: Protocol, coordinator: Site, sites: &[Site]) -> Endings {
    let running_has = |progress| sites.iter().any(|site| site.is_up && site.progress == progress);

    if running_has(COMMITTED) {
        COMMIT
    } else if running_has(ABORTED) {
        ABORT
    } else if coordinator.is_operational() {
        with_coordinator(sites)
    } else if running_has(Progress::NotVoted) {
        ABORT
    } else if protocol == Protocol::TwoPhaseCommit {
        if coordinator.is_up { ABORT } else { BLOCK }
    } else if sites.iter().any(Site::is_operational) {
        termination(sites)
    } else {
        total_failure(sites)
    }
}

fn with_coordinator(sites: &[Site]) -> Endings {
    if sites.iter().all(Site::is_operational) || sites.iter().any(|site| site.progress == Progress::PreCommitted) {
        COMMIT
    } else if sites.iter().any(|site| !site.is_operational() && site.progress == Progress::NotVoted) {
        ABORT
    } else {
        // A vote may have been lost in the crash.
        DECIDE
    }
}

/// Only operational servers count. But one that has crashed since may have reported its state.
fn termination(sites: &[Site]) -> Endings {
    let pre_committed = || sites.iter().filter(|site| site.progress == Progress::PreCommitted);
    let has_begun = sites.iter().any(|site| site.is_operational() && site.collected.is_some());

    if pre_committed().any(Site::is_operational) {
        COMMIT
    } else if has_begun && pre_committed().next().is_some() {
        DECIDE
    } else {
        ABORT
    }
}

/// The last server to fail may have decided, so they wait until they have heard from every server.
fn total_failure(sites: &[Site]) -> Endings {
    let commits = sites.iter().any(|site| matches!(site.progress, Progress::PreCommitted | COMMITTED));

    match (sites.iter().all(|site| site.is_up), sites.iter().all(|site| site.has_returned), commits) {
        (true, _, true) => COMMIT,
        (true, _, false) => ABORT,
        (false, true, true) => &[Some(true), None],
        (false, true, false) => &[Some(false), None],
        (false, false, _) => BLOCK,
    }
}

/// One transaction, and what has happened to its servers.
#[derive(Clone)]
struct Situation {
    world: ComparedWorld,
    coordinator: usize,
    sites: [Site; SERVERS],
}

impl Situation {
    /// The coordinator has just asked for the votes. Messages from server 1 to server 2 take `millis` longer.
    fn new(protocol: Protocol, coordinator: usize, seed: u64, millis: u32) -> Situation {
        let mut world = world(protocol, SERVERS as u32, seed);
        world.command(&Command::Delay { from: ServerId(1), to: ServerId(2), millis }).unwrap();
        run(&mut world, 1);
        connect(&mut world, 0, coordinator as i64 + 1);
        ask(&mut world, 0, "set /x A");
        world.step_within(None);

        // Server 1 has no vote. It is involved only as the coordinator.
        let mut sites =
            [Site { progress: Progress::NotVoted, is_up: true, has_returned: false, collected: None }; SERVERS];
        sites[coordinator].progress = Progress::Uncertain;
        Situation { world, coordinator, sites }
    }

    fn involved(&self) -> core::ops::Range<usize> {
        self.coordinator.min(1)..SERVERS
    }

    fn observe(&mut self, index: usize) {
        let (site, machine) = (&mut self.sites[index], &self.world.processes[index].machine);
        let CheckedState::Commit { voted, decided } = machine.checked_state() else { panic!("another protocol") };
        let view = machine.view();
        let progress = match decided.first() {
            Some((_, commits)) => Progress::Decided { commits: *commits },
            None if view.stage == Stage::PreCommitted => Progress::PreCommitted,
            None if voted.is_empty() => Progress::NotVoted,
            None => Progress::Uncertain,
        };

        site.progress = site.progress.max(progress);
        site.collected = view.outstanding.first().map(|(_, by)| by.len()).filter(|_| decided.is_empty());
    }

    /// The servers after one of them has crashed or returned.
    fn sites_after_fault(&self, index: usize) -> [Site; SERVERS] {
        let (mut sites, site) = (self.sites, self.sites[index]);
        sites[index] =
            Site { is_up: !site.is_up, has_returned: site.has_returned || !site.is_up, collected: None, ..site };
        sites
    }

    fn after_fault(&self, index: usize) -> Situation {
        let (mut world, server) = (self.world.clone(), ServerId(index as i64 + 1));
        let fault = if self.sites[index].is_up { Command::Kill { server } } else { Command::Restart { server } };
        world.command(&fault).unwrap();
        Situation { world, coordinator: self.coordinator, sites: self.sites_after_fault(index) }
    }

    fn new_faults(&self, seen: &mut BTreeSet<[Site; SERVERS]>) -> Vec<Situation> {
        let faults = self.involved().filter(|index| seen.insert(self.sites_after_fault(*index)));
        faults.map(|index| self.after_fault(index)).collect()
    }

    /// Plays to the end and checks it. Returns the new situations to which a fault on the way would have led.
    fn play(mut self, seen: &mut BTreeSet<[Site; SERVERS]>) -> Vec<Situation> {
        let (start, end) = (self.sites, self.world.now() + SETTLING);
        self.involved().for_each(|index| self.observe(index));
        let mut further = self.new_faults(seen);

        while let Some(stepped) = self.world.step_within(Some(end)) {
            let (Place::Server(server), before) = (stepped.place, self.sites) else { continue };
            self.observe(server.0 as usize - 1);
            if self.sites != before {
                further.extend(self.new_faults(seen));
            }
        }

        self.check(&start);
        further
    }

    fn check(&self, start: &[Site; SERVERS]) {
        let (sites, coordinator) = (&self.sites, self.sites[self.coordinator]);
        let allowed = textbook(self.world.spec().protocol, start[self.coordinator], &start[self.involved()]);
        let endings = sites.iter().filter(|site| site.is_up).filter_map(|site| match site.progress {
            Progress::NotVoted => None,
            Progress::Uncertain | Progress::PreCommitted => Some(None),
            Progress::Decided { commits } => Some(Some(commits)),
        });
        let endings: BTreeSet<Option<bool>> = endings.collect();

        assert_eq!(self.world.violated(), None, "from {start:#?}");
        assert!(
            endings.len() <= 1 && endings.iter().all(|ending| allowed.contains(ending)),
            "{endings:?} instead of {allowed:?}, from {start:#?}"
        );

        if coordinator.is_operational() {
            let told = answer(&self.world, 0).unwrap_or_default();
            let expected = if coordinator.progress == COMMITTED { "committed" } else { "aborted" };
            assert!(told.starts_with(expected), "the client is told {told:?}, from {start:#?}");
        }
    }
}

/// Plays these situations and all that faults lead to. Returns the latter.
fn play_all(mut open: Vec<Situation>) -> BTreeSet<[Site; SERVERS]> {
    let mut seen = BTreeSet::new();
    while let Some(situation) = open.pop() {
        open.extend(situation.play(&mut seen));
    }
    seen
}

/// `phases` are the states of a participant without a fault.
fn follows_the_textbook(protocol: Protocol, phases: &[Progress]) {
    // Server 1 only coordinates. Any other coordinator is a participant too.
    for coordinator in 0..SERVERS {
        // The seeds give the orders in which messages arrive.
        let seen = play_all((0..24).map(|seed| Situation::new(protocol, coordinator, seed, 0)).collect());
        if coordinator == 0 {
            assert_covers_every_step(&seen, phases);
        }
    }
}

/// Each subset of the participants has made the next step, and then each subset of the servers has crashed.
fn assert_covers_every_step(seen: &BTreeSet<[Site; SERVERS]>, phases: &[Progress]) {
    let has = |subset: usize, index: usize| subset >> index & 1 == 1;
    let brief = |sites: &[Site; SERVERS]| (sites.map(|site| site.is_up), [1, 2, 3].map(|index| sites[index].progress));
    let seen: BTreeSet<_> = seen.iter().map(brief).collect();

    for step in phases.windows(2) {
        for (ahead, crashed) in (0..8).flat_map(|ahead| (1..16).map(move |crashed| (ahead, crashed))) {
            let is_up = [0, 1, 2, 3].map(|index| !has(crashed, index));
            let progress = [0, 1, 2].map(|index| step[usize::from(has(ahead, index))]);
            assert!(seen.contains(&(is_up, progress)), "never played: {progress:?}, running: {is_up:?}");
        }
    }
}

#[test]
fn two_phase_commit_follows_the_textbook_through_all_crashes_and_returns() {
    follows_the_textbook(Protocol::TwoPhaseCommit, &[Progress::NotVoted, Progress::Uncertain, COMMITTED]);
}

#[test]
fn three_phase_commit_follows_the_textbook_through_all_crashes_and_returns() {
    let phases = [Progress::NotVoted, Progress::Uncertain, Progress::PreCommitted, COMMITTED];
    follows_the_textbook(Protocol::ThreePhaseCommit, &phases);
}

/// Server 2 votes late, so its timeout ends together with that of server 3.
#[test]
fn three_phase_commit_stays_atomic_if_two_servers_take_over_at_once() {
    let seen = play_all([Situation::new(Protocol::ThreePhaseCommit, 0, 0, 250)].into());
    assert!(seen.iter().any(|sites| sites[1].collected.is_some() && sites[2].collected.is_some()));
}

/// The coordinator waits for its own row, which an open transaction has locked.
#[test]
fn a_coordinator_that_returns_without_its_own_vote_aborts_alone() {
    for protocol in [Protocol::TwoPhaseCommit, Protocol::ThreePhaseCommit] {
        let mut world = Situation::new(protocol, 0, 1, 0).world;
        run(&mut world, 20);
        world.command(&Command::Kill { server: ServerId(1) }).unwrap();
        connect(&mut world, 1, 2);
        ask(&mut world, 1, "set /x B");
        run(&mut world, 50);

        for server in [2, 3, 4].map(ServerId) {
            world.command(&Command::Kill { server }).unwrap();
        }
        world.command(&Command::Restart { server: ServerId(2) }).unwrap();

        let CheckedState::Commit { voted, decided } = world.processes[1].machine.checked_state() else { panic!() };
        assert_eq!(voted, [Zxid::new(Epoch(1), 1)], "{protocol:?}");
        assert_eq!(decided, [(Zxid::new(Epoch(2), 1), false)], "{protocol:?}");
    }
}
