//! An ensemble gets a leader whenever a quorum can have one: in every graph of links, and after a crash at any moment.

mod crashes;
mod graphs;

use std::time::Duration;

use zebu_core::id::ServerId;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::spec::{Fidelity, StartMode};
use zebu_core::sim::{World, WorldSpec};

const CLIENT: ClientId = ClientId(0);

fn spec(servers: u32, tick_ms: u32, seed: u64) -> WorldSpec {
    let quiet = WorldSpec { trace: false, fidelity: Fidelity::Types, ..WorldSpec::default() };
    // A wait for `initLimit` would exceed every bound.
    WorldSpec { servers, tick_ms, seed, init_limit: 300, history_from_disk: true, session_ms: 40_000, ..quiet }
}

fn give(world: &mut World, command: Command) {
    world.command(&command).unwrap();
}

fn run(world: &mut World, time: Duration) {
    world.run_until(world.now() + time);
}

fn ids(world: &World) -> Vec<ServerId> {
    world.server_ids().collect()
}

/// Runs until `holds`, and returns how long that took.
fn until(world: &mut World, limit: Duration, holds: impl Fn(&World) -> bool) -> Option<Duration> {
    let began = world.now();
    while !holds(world) {
        world.step_within(Some(began + limit))?;
    }
    Some(world.now().since(began))
}

fn agree(world: &mut World) {
    until(world, Duration::from_secs(60), World::is_agreed).expect("all links work");
}

/// Gives the leader a write that reaches only these followers, and stops it.
fn write_to(world: &mut World, holders: &[i64]) -> ServerId {
    let leader = world.leader().unwrap();
    give(world, Command::Connect { client: CLIENT, server: leader });
    run(world, Duration::from_millis(300));

    for to in ids(world).into_iter().filter(|id| *id != leader && !holders.contains(&id.0)) {
        give(world, Command::Cut { from: leader, to, both: false });
    }
    give(world, Command::Ask { client: CLIENT, line: "create -s /w".into(), via: None });
    run(world, Duration::from_millis(100));

    give(world, Command::KillClient { client: CLIENT });
    give(world, Command::Kill { server: leader });
    give(world, Command::HealAll);
    leader
}

/// A running ensemble with this leader.
fn led_by(mut world: World, leader: i64) -> World {
    agree(&mut world);
    if world.leader() != Some(ServerId(leader)) {
        let former = write_to(&mut world, &[leader]);
        run(&mut world, Duration::from_secs(2));
        give(&mut world, Command::Restart { server: former });
        agree(&mut world);
    }
    assert_eq!(world.leader(), Some(ServerId(leader)));
    run(&mut world, Duration::from_secs(10));
    world
}

/// A stopped ensemble in which these servers have the longest log; without any, all logs are equal.
fn stopped(world: World, holders: &[i64]) -> World {
    let mut world = led_by(world, holders.first().copied().unwrap_or(1));
    let gone = (!holders.is_empty()).then(|| write_to(&mut world, holders));
    for server in ids(&world).into_iter().filter(|id| Some(*id) != gone) {
        give(&mut world, Command::Kill { server });
    }
    world
}

/// There must be a leader in time if one is possible, and it must stay.
fn check_leader(world: &mut World) -> Result<bool, String> {
    let bound = world.spec().election_bound();
    run(world, bound);
    let (leader, summary) = (world.committing_leader(), world.summary());
    if leader.is_none() && world.possible_leader().is_some() {
        return Err(format!("no leader after {bound:?}: {summary}"));
    }

    let epoch = |world: &World| leader.map(|leader| world.view().servers[leader.0 as usize - 1].epoch);
    let before = epoch(world);
    run(world, bound * 3);
    if (world.committing_leader(), epoch(world)) != (leader, before) {
        return Err(format!("{leader:?} didn't stay the leader: {summary}, then {}", world.summary()));
    }
    world.checks().first().map_or(Ok(leader.is_some()), |(rule, why)| Err(format!("{}: {why}", rule.name())))
}
