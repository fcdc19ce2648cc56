use super::*;
use crate::scenario::Setup;
use crate::sim::WorldSpec;
use crate::sim::command::{ClientId, Command};
use crate::sim::spec::Retry;
use alloc::vec;
use core::time::Duration;
use zebu_protocol::rng::Rng;
use zebu_protocol::time::Instant;

const PAXOS: Protocol = Protocol::Paxos { proposers: 2, retry: Retry::BackOff };

fn log(epochs: &[u32]) -> InitialServer {
    InitialServer { log: epochs.into(), ..InitialServer::default() }
}

fn acceptor(promised: u32, number: u32, value: &str) -> InitialServer {
    InitialServer { promised: Some(promised), accepted: Some((number, value.into())), ..log(&[]) }
}

fn spec(protocol: Protocol, servers: usize) -> WorldSpec {
    WorldSpec { protocol, servers: servers as u32, ..WorldSpec::default() }
}

fn setup(protocol: Protocol, servers: Vec<InitialServer>) -> Setup {
    Setup::new(spec(protocol, servers.len())).with_initial_state(InitialState::new(servers)).unwrap()
}

#[test]
fn zookeeper_elects_by_epoch_and_removes_what_the_leader_lacks() {
    let mut world = setup(Protocol::ZooKeeper, vec![log(&[1, 2]), log(&[1]), log(&[1, 1, 1])]).world();
    world.run_until(Instant::ZERO + Duration::from_secs(2));

    assert_eq!((world.leader(), world.violated()), (Some(ServerId(1)), None));
    for server in world.view().servers {
        let paths: Vec<_> =
            server.tree.iter().map(|znode| znode.path.as_str()).filter(|path| path.len() == 2).collect();
        assert_eq!((paths, server.epoch), (vec!["/a", "/d"], Epoch(3)));
    }
}

#[test]
fn a_proposer_begins_with_its_number_and_adopts_an_accepted_value() {
    let proposer = InitialServer { number: Some(42), ..log(&[]) };
    let servers = vec![proposer, log(&[]), acceptor(3, 3, "X"), acceptor(3, 3, "X"), log(&[])];
    let (mut world, client) = (setup(PAXOS, servers).world(), ClientId(0));
    world.run_until(Instant(1));

    world.command(&Command::Connect { client, server: ServerId(1) }).unwrap();
    world.command(&Command::Ask { client, line: "set /x Y".into(), via: None }).unwrap();
    world.run_until(Instant::ZERO + Duration::from_secs(1));

    let view = world.view();
    assert_eq!((view.clients[0].transcript[0].response_text().as_deref(), world.violated()), (Some("chosen: X"), None));
    assert_eq!(view.servers[4].accepted, Epoch(42));
}

#[test]
fn a_server_that_contradicts_itself_is_refused() {
    let cases = [
        (Protocol::RAFT, log(&[2, 1]), StateField::Log, StateMistake::Decreases),
        (Protocol::RAFT, log(&[1; MAX_ENTRIES + 1]), StateField::Log, StateMistake::TooLong),
        (Protocol::RAFT, log(&[0]), StateField::Log, StateMistake::OutOfRange),
        (Protocol::RAFT, InitialServer { epoch: Some(1), ..log(&[2]) }, StateField::Epoch, StateMistake::Below(2)),
        (PAXOS, log(&[1]), StateField::Log, StateMistake::Unused),
        (PAXOS, acceptor(2, 3, "X"), StateField::Promised, StateMistake::Below(3)),
        (PAXOS, acceptor(3, 3, "<b>"), StateField::Accepted, StateMistake::Value),
    ];
    for (protocol, third, field, mistake) in cases {
        let result = InitialState::new(vec![log(&[]), log(&[]), third]).validate(&spec(protocol, 3));
        assert_eq!(result, Err(InitialStateError::Field(ServerId(3), field, mistake)));
    }
}

#[test]
fn unreachable_states_are_named() {
    let at = |epoch, epochs: &[u32]| InitialServer { epoch: Some(epoch), ..log(epochs) };
    let paxos = |acceptors: [InitialServer; 3]| [log(&[]), log(&[])].into_iter().chain(acceptors).collect();
    let different = Unreachable::DifferentHistories(2, ServerId(1), ServerId(2));
    let cases = [
        (Protocol::RAFT, vec![log(&[1, 2]), log(&[1, 1, 2]), log(&[1])], different),
        (Protocol::ZooKeeper, vec![log(&[1, 2]), at(2, &[1, 1]), log(&[1])], different),
        (Protocol::RAFT, vec![log(&[1, 2]), at(1, &[1]), at(1, &[1])], Unreachable::NotPromised(2)),
        (Protocol::RAFT, vec![log(&[1, 2]), at(2, &[1, 1]), at(2, &[1, 1])], Unreachable::NotFollowed(2)),
        (Protocol::RAFT, vec![log(&[1, 1]), log(&[1, 2]), log(&[1, 3])], Unreachable::NotFollowed(3)),
        (
            Protocol::ZooKeeper,
            vec![at(1, &[1, 1]), at(1, &[1, 1]), at(2, &[1])],
            Unreachable::HistoryChanged(1, ServerId(3)),
        ),
        (Protocol::ZooKeeper, vec![log(&[1, 2]), at(1, &[1]), at(1, &[1])], Unreachable::NotFollowed(2)),
        (PAXOS, paxos([acceptor(3, 3, "X"), acceptor(3, 3, "Y"), log(&[])]), Unreachable::TwoValues(3)),
        (PAXOS, paxos([acceptor(3, 3, "X"), acceptor(2, 1, "X"), acceptor(1, 1, "X")]), Unreachable::NotPromised(3)),
        (PAXOS, paxos([acceptor(3, 1, "X"), acceptor(3, 2, "Y"), acceptor(3, 3, "Z")]), Unreachable::NotAdopted(3)),
        (
            PAXOS,
            paxos([acceptor(3, 3, "X"), acceptor(4, 3, "X"), acceptor(4, 4, "Y")]),
            Unreachable::ChoiceChanged(3, 4),
        ),
    ];
    for (protocol, servers, expected) in cases {
        let state = InitialState::new(servers);
        assert_eq!(state.unreachable(protocol), Some(expected), "{state:?}");
    }
}

/// Kills, cuts and writes at random. After each of them, what is on the disks must pass as valid and reachable.
#[test]
fn no_state_of_a_real_run_is_called_unreachable() {
    for (protocol, seed) in (0..30).flat_map(|seed| [(Protocol::ZooKeeper, seed), (Protocol::RAFT, seed)]) {
        let spec = WorldSpec { seed, tick_ms: 40, trace: false, ..spec(protocol, 3) };
        let (mut world, mut dice) = (Setup::new(spec.clone()).world(), Rng::new(seed));

        for round in 0..40 {
            let [server, to] = [(); 2].map(|()| ServerId(dice.between(1, 3).cast_signed()));
            let (client, via) = (ClientId(round % 2), world.leader());
            let commands = match dice.below(5) {
                0 => vec![Command::Kill { server: via.unwrap_or(server) }],
                1 => vec![Command::Cut { from: server, to, both: true }],
                2 => vec![Command::Restart { server }, Command::Restart { server: to }, Command::HealAll],
                _ => vec![Command::Connect { client, server }, Command::Ask { client, line: "set /x 1".into(), via }],
            };
            // Some don't fit the moment, and are refused.
            commands.iter().for_each(|command| drop(world.command(command)));
            world.run_until(world.now() + Duration::from_millis(dice.between(10, 400)));

            let Some(state) = on_disks(&world.view().servers, protocol) else { continue };
            assert_eq!(state.unreachable(protocol), None, "seed {seed}, {protocol:?}: {state:?}");
        }
    }
}

/// `None` while a server is being synchronised, or has a part of its log in a snapshot.
fn on_disks(servers: &[crate::sim::view::ServerView], protocol: Protocol) -> Option<InitialState> {
    let number = |epoch: Epoch| u32::try_from(epoch.0).ok();
    let disk = |server: &crate::sim::view::ServerView| {
        let log: Option<Vec<u32>> = server.log.iter().map(|cell| number(cell.zxid.epoch())).collect();
        let promised = number(server.accepted).filter(|_| protocol.is_zookeeper());
        let disk = InitialServer { log: log?, epoch: number(server.current), promised, ..InitialServer::default() };
        let is_settled = server.snapshot == Zxid::ZERO && server.synced == server.logged;
        (is_settled && disk.contradiction().is_none() && server.current > Epoch(0)).then_some(disk)
    };
    servers.iter().map(disk).collect::<Option<_>>().map(InitialState::new)
}
