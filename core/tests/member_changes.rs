//! The decisions of `zebu member`, carried out in simulated ensembles with dead and lagging servers.

use std::time::Duration;
use zebu_core::config::Ensemble;
use zebu_core::id::ServerId;
use zebu_core::rng::Rng;
use zebu_core::sim::World;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::spec::WorldSpec;
use zebu_core::sim::view::DisplayState;
use zebu_live::members::{Change, Condition, Refusal, Situation, Step};

const SEEDS: u64 = 150;

/// A change that hasn't ended after so many steps waits for a server that doesn't come back.
const MAX_STEPS: usize = 8;

/// What has happened to a server before the change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    Killed,
    /// It runs and answers, but gets nothing from the leader.
    CutOff,
}

/// How a change has ended.
#[derive(Debug, PartialEq, Eq)]
enum End {
    Done,
    Waits,
    Refused(Refusal),
}

struct Run {
    world: World,
    faulty: Vec<ServerId>,
    writes: u32,
}

impl Run {
    fn new(seed: u64, voters: u32, observers: u32, faults: &[(ServerId, Fault)]) -> Run {
        let spec = WorldSpec { seed, servers: voters, observers, reconfig: true, ..WorldSpec::default() };
        let mut run = Run { world: World::new(spec), faulty: faults.iter().map(|(id, _)| *id).collect(), writes: 0 };
        run.wait_until("all servers agree", |world| world.is_agreed());

        let mut groups = Vec::new();
        for (server, fault) in faults.iter().copied() {
            match fault {
                Fault::Killed => run.press(&Command::Kill { server }),
                Fault::CutOff => groups.push(vec![server]),
            }
        }
        if !groups.is_empty() {
            run.press(&Command::Partition { groups });
        }
        run
    }

    fn press(&mut self, command: &Command) {
        self.world.command(command).unwrap_or_else(|error| panic!("{command}: {error}"));
    }

    fn pass(&mut self, ms: u64) {
        self.world.run_until(self.world.now() + Duration::from_millis(ms));
        assert_eq!(self.world.checks().first(), None);
    }

    fn wait_until(&mut self, what: &str, is_so: impl Fn(&World) -> bool) {
        for _ in 0..1200 {
            self.pass(50);
            if is_so(&self.world) {
                return;
            }
        }
        panic!("never true: {what}; {}", self.world.summary());
    }

    /// Shows that the ensemble commits, and returns its leader.
    fn write(&mut self) -> ServerId {
        let faulty = self.faulty.clone();
        self.wait_until("a healthy server leads", |world| world.leader().is_some_and(|id| !faulty.contains(&id)));
        let server = self.world.leader().unwrap();

        self.writes += 1;
        let client = ClientId(self.writes);
        self.press(&Command::Connect { client, server });
        self.pass(200);
        self.press(&Command::Ask { client, line: format!("create /n{} x", self.writes), via: None });
        self.wait_until("a write succeeds", |world| world.last_answer(client) == Some(true));
        server
    }

    /// What the command finds out: it writes, and then compares each server with the leader.
    fn situation(&mut self) -> (ServerId, Situation) {
        let leader = self.write();
        let mark = self.world.view().servers.iter().find(|server| server.id == leader).unwrap().committed;
        self.pass(200);

        let members = self.world.members().committed;
        let mut conditions = std::collections::BTreeMap::new();
        for server in self.world.view().servers {
            let has_its_role = (server.state == DisplayState::Observing) != members.is_voter(server.id);
            let condition = if server.state == DisplayState::Down {
                Condition::Down
            } else if server.serving && has_its_role && server.committed >= mark {
                Condition::InSync
            } else {
                Condition::Behind
            };
            conditions.insert(server.id, condition);
        }
        (leader, Situation { members, conditions })
    }

    /// Takes the steps that are allowed. Each must be committed, and a write must succeed after it.
    fn make(&mut self, change: &Change) -> End {
        for _ in 0..MAX_STEPS {
            let (leader, situation) = self.situation();
            match situation.next_step(change) {
                Ok(Step::Done) => return End::Done,
                Ok(Step::WaitFor(_)) => self.pass(500),
                Ok(Step::Propose(next)) => {
                    self.world.request_members(leader, &next);
                    self.wait_until("the step is committed", |world| world.members().committed.is_like(&next));
                    self.pass(500);
                }
                Err(refusal) => return End::Refused(refusal),
            }
        }
        End::Waits
    }

    fn members(&self) -> Ensemble {
        self.world.members().committed
    }
}

fn ids(numbers: &[i64]) -> Vec<ServerId> {
    numbers.iter().copied().map(ServerId).collect()
}

fn draw(rng: &mut Rng, from: &[ServerId], per_million: u64) -> Vec<ServerId> {
    from.iter().copied().filter(|_| rng.chance(per_million)).collect()
}

/// Faults that leave a quorum.
fn draw_faults(rng: &mut Rng, voters: u32, observers: u32) -> Vec<(ServerId, Fault)> {
    let all: Vec<ServerId> = (1..=i64::from(voters + observers)).map(ServerId).collect();
    loop {
        let faulty = draw(rng, &all, 300_000);
        if 2 * faulty.iter().filter(|id| id.0 <= i64::from(voters)).count() < voters as usize {
            return faulty.into_iter().map(|id| (id, *rng.pick(&[Fault::Killed, Fault::CutOff]).unwrap())).collect();
        }
    }
}

#[test]
fn a_change_is_made_exactly_if_its_result_has_a_working_quorum() {
    let mut unfinished = 0;
    for seed in 0..SEEDS {
        let mut rng = Rng::new(seed);
        let voters = rng.between(2, 5) as u32;
        let observers = rng.between(1, 3) as u32;
        let faults = draw_faults(&mut rng, voters, observers);
        let mut run = Run::new(seed, voters, observers, &faults);

        let before = run.members();
        let all: Vec<ServerId> = before.members().map(|(id, _)| id).collect();
        let mut expected: Vec<ServerId> = before.voters().collect();
        let mut has_healthy_newcomers = true;
        let change = if rng.chance(500_000) {
            let ids = draw(&mut rng, &all[voters as usize..], 700_000);
            has_healthy_newcomers = ids.iter().all(|id| !run.faulty.contains(id));
            expected.extend(&ids);
            Change::Promote { ids, group: None }
        } else {
            let ids = draw(&mut rng, &all, 300_000);
            expected.retain(|id| !ids.contains(id));
            Change::Remove { ids }
        };
        // The simulated servers have `standaloneEnabled=true`, so they keep two voters.
        if expected.len() == 1 {
            continue;
        }

        let end = run.make(&change);
        let case = format!("seed {seed}: {voters} voters, {faults:?}, {change:?}, {end:?}");
        let healthy = expected.iter().filter(|id| !run.faulty.contains(id)).count();
        if has_healthy_newcomers && 2 * healthy > expected.len() {
            assert_eq!((end, run.members().voters().collect()), (End::Done, expected), "{case}");
            assert_eq!(run.members().weight(run.world.leader().unwrap()), None, "{case}");
        } else {
            assert!(end != End::Done && run.members().is_like(&before), "{case}");
            unfinished += 1;
        }
    }
    assert!(unfinished > SEEDS / 10, "only {unfinished} changes were held back");
}

#[test]
fn ordinary_changes_are_not_refused() {
    let promote = |numbers| Change::Promote { ids: ids(numbers), group: None };
    let remove = |numbers| Change::Remove { ids: ids(numbers) };
    for (voters, observers, dead, change, expected) in [
        (3, 0, &[3][..], remove(&[3]), &[1, 2][..]),
        (5, 0, &[1, 2], remove(&[1, 2]), &[3, 4, 5]),
        (5, 0, &[1], remove(&[4, 5]), &[1, 2, 3]),
        (5, 1, &[2], promote(&[6]), &[1, 2, 3, 4, 5, 6]),
        (3, 1, &[3], promote(&[4]), &[1, 2, 3, 4]),
        (2, 3, &[], promote(&[3, 4, 5]), &[1, 2, 3, 4, 5]),
        (1, 2, &[], promote(&[2, 3]), &[1, 2, 3]),
        (1, 2, &[3], promote(&[2]), &[1, 2]),
    ] {
        let faults: Vec<_> = ids(dead).into_iter().map(|id| (id, Fault::Killed)).collect();
        let mut run = Run::new(1, voters, observers, &faults);
        assert_eq!(run.make(&change), End::Done, "{voters} voters, {change:?}");
        assert_eq!(run.members().voters().collect::<Vec<_>>(), ids(expected));
    }
}
