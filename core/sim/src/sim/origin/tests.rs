//! A simulated deployment takes the place of the real one, so that its copy can be compared with it.

use super::{Assumption, Settings};
use crate::sim::World;
use crate::sim::command::Command;
use crate::sim::deployment::{DeployedServer, Deployment, Location, Site};
use crate::sim::timed_fault::FailureSpec;
use crate::sim::trace::TraceEvent;
use crate::sim::view::Place;
use crate::stream::{Item, Mirror, ServerMessage, ServerState, ServerStep, Summary, Traffic};
use alloc::boxed::Box;
use alloc::vec::Vec;
use alloc::{format, vec};
use core::time::Duration;
use zebu_protocol::id::{Epoch, ServerId, Zxid};

const IDS: [ServerId; 4] = [ServerId(0), ServerId(11), ServerId(22), ServerId(33)];
const LEADER: ServerId = IDS[1];

/// Three voters and an observer. The leader is not the one that an election would choose.
fn deployment(weights: Option<[u32; 3]>) -> Deployment {
    let mut servers = IDS.map(|id| DeployedServer::new(id, format!("zk{id}"), "A".into()));
    (servers[3].observer, servers[3].site) = (true, "B".into());
    for (server, weight) in servers.iter_mut().zip(weights.into_iter().flatten()) {
        (server.group, server.weight) = (Some(1), Some(weight));
    }

    let sites = ["A", "B"].map(|name| Site { name: name.into(), clients: 3 }).into();
    let mut deployment = Deployment { servers: servers.into(), sites, leader: Some(LEADER), ..Deployment::default() };
    (deployment.timeouts.tick_ms, deployment.timeouts.max_session_ms) = (600, Some(4000));
    deployment
}

/// An ensemble and what it has reported.
struct Watched {
    world: World,
    mirror: Mirror,
    servers: Vec<ServerId>,
    /// The length of the committed log in a state.
    log_length: usize,
    has_settings: bool,
}

impl Watched {
    fn new(deployment: &Deployment) -> Watched {
        let world = World::deployed(deployment, deployment.world_spec(1)).unwrap();
        Watched { world, mirror: Mirror::default(), servers: IDS.into(), log_length: 100, has_settings: true }
    }

    fn run(&mut self, ms: u64) {
        run(&mut self.world, ms);
        for record in self.world.trace() {
            let (server, peer, message, item): (_, _, _, fn(ServerMessage) -> Item) = match record.event {
                TraceEvent::Sent { from, to, message, .. } => (from, to, message, Item::Sent),
                TraceEvent::Delivered { from, to, message, .. } => (to, from, message, Item::Received),
                _ => continue,
            };
            if let (Place::Server(server), Place::Server(peer)) = (server, peer) {
                let (kind, label) = (message.kind.name().into(), message.subject.label());
                let message = ServerMessage { peer, kind, label, epoch: None, reply: false, heartbeat: false };
                self.mirror.apply(&ServerStep { at: record.at, server, items: vec![item(message)] });
            }
        }

        for server in self.servers.clone() {
            let index = self.world.cluster.servers.processes.index_of(server).unwrap();
            let config = self.world.processes().config_of(&self.world.cluster.cx.options, index);
            let settings = self.has_settings.then(|| Settings::of(&config, &config.ensemble));
            self.mirror
                .apply_extended(&ServerStep { at: self.world.now(), server, items: self.report(index) }.with(settings));
        }
    }

    fn report(&self, index: usize) -> Vec<Item> {
        let process = &self.world.cluster.servers.processes[index];
        let Some(server) = &process.server else { return vec![Item::Stopped] };
        let (config, history) = (&server.peer().state().config, &server.peer().state().history);
        let mut log: Vec<_> = history.entries().map(|entry| (entry.zxid, entry.txn.clone())).collect();
        let skipped = log.partition_point(|(zxid, _)| *zxid <= history.committed()).saturating_sub(self.log_length);
        let base = log.drain(..skipped).next_back().map_or(history.base(), |(zxid, _)| zxid);

        let state = ServerState {
            members: config.ensemble.members().map(|(id, member)| (id, member.kind)).collect(),
            quorum: config.ensemble.quorum_size(),
            tick_ms: self.world.spec().tick_ms,
            init_limit: config.init_limit,
            sync_limit: config.sync_limit,
            applied: history.committed(),
            tree: server.store().0.tree.write_body(),
            base,
            log,
        };
        let summary = Summary { status: server.status(), timers: Vec::new(), znodes: 0, tree_digest: 0 };
        let items = [Item::State(Box::new(state)), Item::Summary(Box::new(summary))];
        items.into_iter().chain(process.paused.then_some(Item::Silent(true))).collect()
    }

    /// As the demo does.
    fn report_cuts(&mut self) {
        let items = vec![Item::Links { cut: cuts(&self.world), command: "".into() }];
        self.mirror.apply(&ServerStep { at: self.world.now(), server: ServerId::NONE, items });
    }

    fn copy(&self) -> World {
        World::from_moment(&self.mirror.moment().unwrap(), 2).unwrap()
    }
}

fn run(world: &mut World, ms: u64) {
    world.run_until(world.now() + Duration::from_millis(ms));
}

fn cuts(world: &World) -> Vec<(ServerId, ServerId)> {
    world.view().links.iter().filter(|link| link.cut).map(|link| (link.from, link.to)).collect()
}

/// The leader and the epoch of each server that serves.
fn roles(world: &World) -> Vec<Option<(ServerId, Epoch)>> {
    let serving = world.cluster.servers.processes.iter().map(|process| process.server.as_ref()?.service().serving());
    serving.map(|serving| serving.map(|serving| (serving.leader, serving.epoch))).collect()
}

fn log_ends(world: &World) -> Vec<Option<Zxid>> {
    world.cluster.servers.processes.iter().map(|process| Some(process.server.as_ref()?.status().logged)).collect()
}

fn assert_recovers(mut world: World, case: &str) {
    world.command(&Command::HealAll).unwrap();
    for server in IDS {
        world.cluster.command_if_needed(&Command::Resume { server });
        world.cluster.command_if_needed(&Command::Restart { server });
    }

    let before = world.checks().committed();
    run(&mut world, 9000);
    assert_eq!(world.checks().first(), None, "{case}");
    assert!(roles(&world).iter().all(Option::is_some) && world.checks().committed() > before, "{case}");
}

#[test]
fn the_copy_keeps_configuration_leader_and_epoch_and_its_zxids_go_on() {
    let deployment = deployment(Some([2, 2, 3]));
    let mut real = Watched::new(&deployment);
    real.run(2000);
    let mut copy = real.copy();
    let copied = copy.deployment().unwrap();
    assert_eq!((copied.member_lines(), copied.timeouts), (deployment.member_lines(), deployment.timeouts));

    run(&mut copy, 8000);
    let (before, after) = (real.world.checks().last_committed(), copy.checks().last_committed());
    assert_eq!(roles(&copy), [Some((LEADER, before.epoch())); 4]);
    assert!(after.epoch() == before.epoch() && after.counter() > before.counter() + 70, "{before} {after}");
    assert_eq!(copy.checks().first(), None);
}

#[test]
fn a_copy_from_any_moment_of_a_failure_ends_like_the_original() {
    let failures = [FailureSpec::Crash, FailureSpec::Pause, FailureSpec::CutOff];
    for (weights, victim) in [(None, LEADER), (None, IDS[0]), (Some([1, 1, 3]), IDS[2])] {
        for failure in failures.map(|failure| failure(Location::Server(victim))) {
            let mut real = Watched::new(&deployment(weights));
            real.run(1000);
            real.world.add_fault(&failure.clone().into()).unwrap();
            let mut end = real.world.clone();
            run(&mut end, 12_000);
            let serving = |world: &World| roles(world).iter().map(Option::is_some).collect::<Vec<_>>();

            for ms in [1, 1500, 1800, 2000] {
                real.run(ms);
                real.report_cuts();
                let (mut copy, case) = (real.copy(), format!("{failure:?} at {:?}", real.world.now()));
                let state = |world| (roles(world), log_ends(world), cuts(world));
                assert_eq!(state(&copy), state(&real.world), "{case}");
                assert_recovers(copy.clone(), &case);

                run(&mut copy, 10_000);
                assert_eq!((serving(&copy), copy.checks().first()), (serving(&end), None), "{case}");
            }
        }
    }
}

#[test]
fn proposals_in_flight_are_committed_and_later_ones_build_on_them() {
    let mut real = Watched::new(&Deployment { sync_us: 150_000, ..deployment(None) });
    for _ in 0..16 {
        real.run(130);
        let mut copy = real.copy();
        for server in IDS {
            copy.command(&Command::DiskDelay { server, millis: 100 }).unwrap();
        }
        assert_recovers(copy, &format!("{:?}", real.world.now()));
    }
}

#[test]
fn a_cut_that_nobody_reports_is_found_and_its_silence_counts() {
    let mut real = Watched::new(&deployment(None));
    real.run(1000);
    real.world.add_fault(&FailureSpec::CutOff(Location::Server(LEADER)).into()).unwrap();
    real.run(2000);
    let mut copy = real.copy();
    assert_eq!(cuts(&copy), cuts(&real.world));

    let mut healed = copy.clone();
    run(&mut healed, 300);
    assert_eq!(healed.checks().last_committed(), real.world.checks().last_committed());
    assert_recovers(healed, "healed in time");

    run(&mut copy, 1500);
    real.run(1500);
    assert_eq!([copy.leader(), real.world.leader()], [Some(IDS[2]); 2]);
}

#[test]
fn a_follower_that_is_behind_all_reported_logs_stays_behind() {
    let mut real = Watched { log_length: 2, ..Watched::new(&deployment(None)) };
    real.run(1000);
    real.world.add_fault(&FailureSpec::CutOff(Location::Server(IDS[0])).into()).unwrap();
    real.run(2000);
    let mut copy = real.copy();
    run(&mut copy, 500);
    assert_eq!((roles(&copy), log_ends(&copy)[0]), (roles(&real.world), log_ends(&real.world)[0]));
    assert_recovers(copy, "far behind");
}

#[test]
fn latencies_are_measured_or_listed_as_assumed() {
    let mut real = Watched::new(&deployment(None));
    real.run(3000);
    let items = vec![Item::Traffic(Traffic { sync_us: Some(7000), ..Traffic::default() })];
    real.mirror.apply(&ServerStep { at: real.world.now(), server: LEADER, items });

    let moment = real.mirror.moment().unwrap();
    let trip =
        |a: usize, b: usize| moment.deployment.round_trip_us(&Location::Server(IDS[a]), &Location::Server(IDS[b]));
    assert!((450..=550).contains(&trip(1, 0)) && (9000..=11_000).contains(&trip(1, 3)));
    assert_eq!((trip(0, 3), moment.deployment.servers[1].sync_us), (trip(1, 3), Some(7000)));

    let [a, _, b, c] = IDS;
    let assumed = [Assumption::RoundTrips(vec![(a, b), (a, c), (b, c)]), Assumption::SyncTimes(vec![a, b, c])];
    assert_eq!(moment.assumptions()[..2], assumed);
}

#[test]
fn one_watched_server_is_enough() {
    for watched in IDS {
        let mut real = Watched { servers: vec![watched], ..Watched::new(&deployment(None)) };
        real.run(1000);
        let mut copy = real.copy();
        run(&mut copy, 4000);
        assert_eq!((roles(&copy), copy.checks().first()), (roles(&real.world), None));
    }
}

#[test]
fn one_or_two_voters_continue() {
    for count in [1, 2] {
        let mut deployment = Deployment { leader: Some(IDS[0]), ..deployment(None) };
        deployment.servers.truncate(count);
        let mut real = Watched { servers: IDS[..count].into(), ..Watched::new(&deployment) };
        real.run(1000);
        assert_eq!(roles(&real.copy()), roles(&real.world));
        assert_recovers(real.copy(), "few voters");
    }
}

#[test]
fn a_stream_without_settings_keeps_its_leader_and_says_what_is_unknown() {
    for (weights, assumed) in [(None, Assumption::Majority), (Some([1, 3, 1]), Assumption::WrongQuorum)] {
        let mut real = Watched { has_settings: false, ..Watched::new(&deployment(weights)) };
        real.run(1000);
        assert_eq!(real.mirror.moment().unwrap().assumptions()[0], assumed);
        assert_eq!(roles(&real.copy()), roles(&real.world));
    }
}
