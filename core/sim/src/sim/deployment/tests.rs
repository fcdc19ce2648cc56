use super::*;
use crate::sim::World;
use crate::sim::command::Command;
use crate::sim::load::{Obstacle, Sample};
use crate::sim::timed_fault::{FailureSpec, FaultSpec, TimedFaultError};
use alloc::vec;
use core::time::Duration;
use zebu_protocol::id::ServerId;

fn started(deployment: &Deployment, seed: u64) -> World {
    let mut world = World::deployed(deployment, deployment.world_spec(seed)).unwrap();
    run(&mut world, 5);
    world
}

fn run(world: &mut World, seconds: u64) {
    world.run_until(world.now() + Duration::from_secs(seconds));
    assert_eq!(world.checks().first(), None);
}

fn total(world: &World, field: fn(&Sample) -> u32) -> u32 {
    world.measurements().unwrap().samples().iter().map(field).sum()
}

fn outage_ms(world: &World) -> u64 {
    world.measurements().unwrap().outages().map(|(from, to)| to.millis() - from.millis()).sum()
}

fn inject(world: &mut World, what: FailureSpec, seconds: u32) {
    world.add_fault(&FaultSpec { what, after_ms: 0, for_ms: Some(seconds * 1000) }).unwrap();
}

fn server(id: i64) -> Location {
    Location::Server(ServerId(id))
}

fn site(name: &str) -> Location {
    Location::Site(name.into())
}

#[test]
fn presets_run_without_a_failed_write_under_each_leader() {
    for preset in Preset::ALL {
        let mut deployment = preset.deployment();
        for leader in deployment.validate().unwrap().voters() {
            deployment.leader = Some(leader);
            let mut world = started(&deployment, leader.0 as u64);
            run(&mut world, 5);
            assert_eq!(world.leader(), Some(leader), "{preset:?}");
            assert!(total(&world, |s| s.writes) > 60, "{preset:?}");
            assert_eq!((total(&world, |s| s.failed_writes), outage_ms(&world)), (0, 0), "{preset:?} {leader}");
            assert!(world.view().clients.is_empty());
        }
    }
}

#[test]
fn one_and_two_voters_take_writes() {
    for count in [1, 2] {
        let mut deployment = Preset::OneSite.deployment();
        deployment.servers.truncate(count);
        assert!(total(&started(&deployment, 1), |s| s.writes) > 40);
    }
}

#[test]
fn real_ids_and_weights_decide_the_quorum() {
    let mut deployment = Preset::OneSite.deployment();
    for (member, (id, weight)) in deployment.servers.iter_mut().zip([(22, 1), (0, 1), (11, 3)]) {
        (member.id, member.group, member.weight) = (ServerId(id), Some(1), Some(weight));
    }
    let mut world = started(&deployment, 1);

    inject(&mut world, FailureSpec::Crash(server(11)), 10);
    run(&mut world, 9);
    let (together, missing) = (vec![ServerId(0), ServerId(22)], vec![ServerId(11)]);
    assert_eq!(world.obstacle(), Some(Obstacle::NoQuorum { together, missing }));

    run(&mut world, 6);
    inject(&mut world, FailureSpec::Crash(server(0)), 60);
    inject(&mut world, FailureSpec::Crash(server(22)), 60);
    run(&mut world, 5);
    assert_eq!((world.obstacle(), world.view().servers[1].id), (None, ServerId(11)));
}

#[test]
fn a_crash_is_noticed_at_once_and_silence_after_the_sync_limit() {
    let cases = [
        (FailureSpec::Crash(server(3)), 0..1500),
        (FailureSpec::PowerOff(server(3)), 9000..12_000),
        (FailureSpec::CutOff(server(3)), 9000..12_000),
        (FailureSpec::Pause(server(3)), 9000..12_000),
        (FailureSpec::PowerOff(server(1)), 0..1),
    ];
    // A few clients may all try the silent server next, which would add their connection timeout.
    let mut deployment = Preset::OneSite.deployment();
    deployment.sites[0].clients = 30;
    for (failure, expected) in cases {
        let mut world = started(&deployment, 1);
        inject(&mut world, failure.clone(), 20);
        run(&mut world, 30);
        assert!(expected.contains(&outage_ms(&world)), "{failure}: {}", outage_ms(&world));
        assert!(world.view().servers.iter().all(|server| server.serving), "{failure}");
    }
}

#[test]
fn the_clients_of_a_site_that_is_cut_off_lose_their_sessions() {
    let mut world = started(&Preset::TieBreaker.deployment(), 1);
    inject(&mut world, FailureSpec::CutOff(site("A")), 36);
    // The session timeout begins again when the leader gives their servers up.
    run(&mut world, 35);
    assert_eq!((total(&world, |s| s.expired_sessions), world.site_clients()[0].disconnected), (4, 4));

    run(&mut world, 15);
    assert_eq!((total(&world, |s| s.expired_sessions), world.site_clients()[0].disconnected), (4, 0));
}

#[test]
fn slow_disks_matter_when_the_quorum_needs_one() {
    let mut world = started(&Preset::OneSite.deployment(), 1);
    inject(&mut world, FailureSpec::SlowDisk { of: server(1), delay_ms: 3900 }, 60);
    run(&mut world, 3);
    assert_eq!(world.obstacle(), None);

    inject(&mut world, FailureSpec::SlowDisk { of: server(2), delay_ms: 3900 }, 60);
    run(&mut world, 3);
    assert_eq!(world.obstacle(), Some(Obstacle::SlowDisks { servers: vec![ServerId(1), ServerId(2)] }));
}

#[test]
fn a_link_recovers_when_its_last_fault_ends_or_is_repaired() {
    let mut world = started(&Preset::OneSite.deployment(), 1);
    inject(&mut world, FailureSpec::CutOff(server(1)), 1);
    inject(&mut world, FailureSpec::FlappingLink { between: [server(1), server(2)], down_ms: 2500, up_ms: 1000 }, 60);
    let cuts = [2, 1, 1].map(|seconds| {
        run(&mut world, seconds);
        world.view().links.len()
    });
    assert_eq!(cuts, [2, 0, 2]);

    world.command(&Command::HealAll).unwrap();
    run(&mut world, 4);
    assert!(world.timed_faults().is_empty() && world.view().links.is_empty());
}

#[test]
fn hundreds_of_clients_connect_at_once() {
    let mut world = started(&Preset::OneSite.deployment(), 1);
    world.add_fault(&FailureSpec::Reconnect { clients: 300 }.into()).unwrap();
    run(&mut world, 2);
    assert_eq!((total(&world, |s| s.connects), total(&world, |s| s.expired_sessions)), (300, 0));
}

#[test]
fn wrong_deployments_and_faults_are_refused() {
    let refusal = |change: fn(&mut Deployment)| {
        let mut deployment = Preset::OneSite.deployment();
        change(&mut deployment);
        deployment.validate().unwrap_err()
    };
    assert_eq!(refusal(|d| d.servers.iter_mut().for_each(|s| s.observer = true)), DeploymentError::NoQuorum);
    assert_eq!(refusal(|d| d.servers[0].site = "B".into()), DeploymentError::Unknown(site("B")));
    assert_eq!(refusal(|d| d.servers[0].host = "a\nb".into()), DeploymentError::InvalidHost(ServerId(1)));
    assert!(matches!(refusal(|d| d.timeouts.tick_ms = 0), DeploymentError::OutOfRange { setting: "tickTime", .. }));

    let mut world = started(&Preset::OneSite.deployment(), 1);
    assert_eq!(world.add_fault(&FailureSpec::Crash(server(9)).into()), Err(TimedFaultError::Unknown(server(9))));
    assert_eq!(world.add_fault(&FailureSpec::CutOff(site("A")).into()), Err(TimedFaultError::NoEffect));
}

#[test]
fn voters_with_a_round_trip_above_a_second_elect_a_leader() {
    let mut deployment = Preset::ThreeRegions.deployment();
    (deployment.leader, deployment.timeouts.tick_ms) = (Some(ServerId(1)), 1000);
    let seconds = |seed| {
        let mut world = started(&deployment, seed);
        inject(&mut world, FailureSpec::SlowNetwork { of: site("C"), delay_ms: 600 }, 600);
        inject(&mut world, FailureSpec::Crash(server(1)), 600);
        (1..=60).find(|_| {
            run(&mut world, 1);
            world.working_leader().is_some()
        })
    };
    let all: vec::Vec<u32> = (1..=20).map(|seed| seconds(seed).unwrap_or(u32::MAX)).collect();
    assert!(all.iter().all(|seconds| *seconds <= 12), "{all:?}");
}
