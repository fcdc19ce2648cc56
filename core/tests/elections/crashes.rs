//! Servers that are missing at the first start, or fail in the middle of an election.

use super::*;

#[derive(Clone, Copy, Debug)]
enum Failure {
    Dies,
    ComesBack,
    /// Nobody notices that its connections have ended.
    Vanishes,
    /// It can still send.
    GoesDeaf,
}

fn fail(world: &mut World, server: ServerId, how: Failure) {
    let others = ids(world).into_iter().filter(|id| *id != server);
    match how {
        Failure::Dies => give(world, Command::Kill { server }),
        Failure::ComesBack => {
            give(world, Command::Kill { server });
            run(world, Duration::from_millis(300));
            give(world, Command::Restart { server });
        }
        Failure::Vanishes => others.for_each(|from| give(world, Command::Cut { from, to: server, both: true })),
        Failure::GoesDeaf => others.for_each(|from| give(world, Command::Cut { from, to: server, both: false })),
    }
}

fn start(world: &mut World, servers: &[ServerId]) {
    servers.iter().for_each(|server| give(world, Command::Restart { server: *server }));
}

fn new_ensemble(servers: u32, seed: u64) -> World {
    World::new(WorldSpec { start: StartMode::None, ..spec(servers, 2000, seed) })
}

/// Worlds in which an election is about to begin.
fn elections(servers: u32, seed: u64) -> [(&'static str, World); 3] {
    let started = |mut world: World| {
        let all = ids(&world);
        start(&mut world, &all);
        world
    };
    let mut failover = led_by(World::new(spec(servers, 2000, seed)), 1);
    give(&mut failover, Command::Kill { server: ServerId(1) });

    let restart = started(stopped(World::new(spec(servers, 2000, seed)), &[2]));
    [("first start", started(new_ensemble(servers, seed))), ("restart", restart), ("failover", failover)]
}

/// Lets each running server fail in each way, after each event until all of them serve.
fn check_each_event(servers: u32, seed: u64) {
    for (name, mut world) in elections(servers, seed) {
        let (began, running) = (world.events(), servers as usize - usize::from(name == "failover"));
        while world.committing_leader().is_none()
            || world.view().servers.iter().filter(|server| server.serving).count() < running
        {
            world.step();
            for server in ids(&world).into_iter().filter(|id| name != "failover" || id.0 != 1) {
                for how in [Failure::Dies, Failure::ComesBack, Failure::Vanishes, Failure::GoesDeaf] {
                    let mut trial = world.clone();
                    fail(&mut trial, server, how);

                    let has_quorum = servers > 3 || name != "failover" || matches!(how, Failure::ComesBack);
                    let event = world.events() - began;
                    assert_eq!(
                        check_leader(&mut trial),
                        Ok(has_quorum),
                        "{name}, seed {seed}, event {event}: {server} {how:?}"
                    );
                }
            }
        }
        assert!(world.events() > began + 20, "{name}");
    }
}

#[test]
fn a_failure_at_any_event_of_an_election_of_three_never_costs_init_limit() {
    (1..=4).for_each(|seed| check_each_event(3, seed));
}

#[test]
fn a_failure_at_any_event_of_an_election_of_five_never_costs_init_limit() {
    check_each_event(5, 1);
}

#[test]
fn a_new_ensemble_starts_at_once_with_any_quorum() {
    for (servers, quorum) in [(3, &[1, 2][..]), (3, &[3, 1]), (5, &[1, 2, 3]), (5, &[5, 2, 4]), (5, &[1, 2, 3, 4])] {
        for seed in 1..=100 {
            let mut world = new_ensemble(servers, seed);
            start(&mut world, &quorum.iter().copied().map(ServerId).collect::<Vec<_>>());

            let took = until(&mut world, Duration::from_secs(1), |world| world.committing_leader().is_some());
            assert!(took.is_some(), "{quorum:?} of {servers}, seed {seed}: {}", world.summary());
        }
    }
}

#[test]
fn a_new_ensemble_does_not_wait_for_a_founder_that_is_gone_before_the_first_write() {
    for (stays, gone, late) in [(1, 2, 3), (2, 1, 3), (3, 2, 1), (1, 3, 2)] {
        let mut world = new_ensemble(3, 9);
        start(&mut world, &[ServerId(stays), ServerId(gone)]);
        run(&mut world, Duration::from_secs(5));
        assert!(world.committing_leader().is_some());

        give(&mut world, Command::Kill { server: ServerId(gone) });
        run(&mut world, Duration::from_secs(5));
        start(&mut world, &[ServerId(late)]);
        assert!(until(&mut world, Duration::from_secs(1), |world| world.committing_leader().is_some()).is_some());
    }
}

#[test]
fn a_deaf_leader_is_not_elected_again() {
    for (tick_ms, seed) in [500, 1000, 2000].into_iter().flat_map(|tick| (1..=30).map(move |seed| (tick, seed))) {
        let mut world = World::new(spec(3, tick_ms, seed));
        agree(&mut world);
        run(&mut world, Duration::from_millis(seed * 97));

        let leader = world.leader().unwrap();
        fail(&mut world, leader, Failure::GoesDeaf);
        assert_eq!(check_leader(&mut world), Ok(true), "tick {tick_ms}, seed {seed}");
    }
}
