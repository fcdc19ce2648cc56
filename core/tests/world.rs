//! The simulated world as the lab uses it: commands and their errors, single steps, and views.

use zebu_core::id::ServerId;
use zebu_core::scenario::Setup;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::deployment::Preset;
use zebu_core::sim::spec::{StartMode, WorldSpec};
use zebu_core::sim::view::DisplayState;
use zebu_core::sim::{CommandError, World};
use zebu_core::time::Instant;

const A: ClientId = ClientId(0);

fn s(id: i64) -> ServerId {
    ServerId(id)
}

fn after(ms: u64) -> Instant {
    Instant(ms * 1000)
}

fn ensemble(servers: u32) -> World {
    let mut world = World::new(WorldSpec { servers, ..WorldSpec::default() });
    world.run_until(after(2000));
    assert!(world.is_agreed(), "{}", world.summary());
    world
}

fn ask(line: &str, via: Option<i64>) -> Command {
    Command::Ask { client: A, line: line.into(), via: via.map(ServerId) }
}

#[test]
fn a_refused_command_names_the_reason_and_changes_nothing() {
    let mut world = ensemble(3);
    world.command(&Command::Kill { server: s(1) }).unwrap();
    world.command(&Command::Pause { server: s(2) }).unwrap();
    world.command(&Command::Connect { client: A, server: s(3) }).unwrap();
    let digest = world.digest();
    let both = true;
    for (command, code, words) in [
        (Command::Kill { server: s(7) }, "no-such-server", "there is no server 7: this simulation has 3 servers"),
        (Command::Kill { server: s(0) }, "no-such-server", "there is no server 0: this simulation has 3 servers"),
        (Command::Kill { server: s(1) }, "server-down", "server 1 is down: restart it first"),
        (Command::Pause { server: s(1) }, "server-down", "server 1 is down: restart it first"),
        (Command::Restart { server: s(3) }, "server-runs", "server 3 is already running"),
        (Command::Pause { server: s(2) }, "server-frozen", "server 2 is paused: resume it first"),
        (Command::Resume { server: s(3) }, "server-not-frozen", "server 3 is not paused"),
        (Command::Cut { from: s(1), to: s(1), both }, "link-to-itself", "server 1 has no link to itself"),
        (
            Command::Partition { groups: vec![vec![s(1)], vec![s(2), s(1)]] },
            "in-two-groups",
            "server 1 is in two groups: name each server once",
        ),
        (Command::Connect { client: A, server: s(3) }, "client-exists", "client A exists already: choose another name"),
        (
            Command::KillClient { client: ClientId(1) },
            "no-such-client",
            "there is no client B: connect it to a server first",
        ),
        (ask("creat /a", None), "line-unknown-operation", "there is no operation \"creat\""),
        (ask("get /a", Some(9)), "no-such-server", "there is no server 9"),
    ] {
        let error: CommandError = world.command(&command).unwrap_err();
        assert_eq!(error.code(), code, "{command}");
        assert!(error.to_string().contains(words), "{command}: {error}");
        assert_eq!(world.digest(), digest, "{command} was refused, but changed something");
    }
}

#[test]
fn a_step_is_one_event_which_was_announced_before() {
    let mut world = World::new(WorldSpec::default());
    let mut last = Instant::ZERO;
    for number in 1..=1200 {
        match number {
            500 => world.command(&Command::Cut { from: s(5), to: s(1), both: false }).unwrap(),
            600 => world.command(&Command::Pause { server: s(2) }).unwrap(),
            700 => world.command(&Command::Kill { server: s(3) }).unwrap(),
            _ => {}
        }
        let next = world.view().next.expect("something is due").event;
        assert_eq!(Some(next.at), world.next_event_time());
        let stepped = world.step().expect("something happens");
        assert_eq!(world.events(), number);
        assert!(stepped.at >= last && world.now() == stepped.at);
        assert!(!next.what.is_empty());
        last = stepped.at;
    }
}

#[test]
fn nothing_happens_in_a_world_without_running_servers() {
    let mut world = World::new(WorldSpec { start: StartMode::None, ..WorldSpec::default() });
    assert_eq!((world.next_event_time(), world.step()), (None, None));
    assert!(world.view().servers.iter().all(|s| s.state == DisplayState::Down));
    world.run_until(after(500));
    assert_eq!(world.now(), after(500));
}

#[test]
fn a_clone_takes_the_same_course_and_another_seed_does_not() {
    let mut world = ensemble(5);
    let mut clone = world.clone();
    for w in [&mut world, &mut clone] {
        w.command(&Command::Connect { client: A, server: s(2) }).unwrap();
        w.command(&ask("create /x 1", None)).unwrap();
        w.command(&Command::Kill { server: s(5) }).unwrap();
        w.run_until(after(6000));
    }
    assert_eq!(world.digest(), clone.digest());
    assert_eq!(world.view(), clone.view());
    let mut other = World::new(WorldSpec { seed: 2, ..WorldSpec::default() });
    other.run_until(after(2000));
    assert_ne!(other.digest(), ensemble(5).digest());
}

#[test]
fn a_write_through_one_server_is_visible_on_all() {
    let mut world = ensemble(5);
    world.command(&Command::Connect { client: A, server: s(1) }).unwrap();
    for line in
        ["create /x one", "create -s /x/n a", "set /x two -v 0", "set /x three -v 0", "multi create /y ; delete /y"]
    {
        world.command(&ask(line, None)).unwrap();
    }
    world.run_until(after(4000));
    let view = world.view();
    let answers: Vec<_> =
        view.clients[0].transcript.iter().map(|t| (t.response_text().unwrap_or_default(), t.has_failed())).collect();
    let answers: Vec<_> = answers.iter().map(|(text, has_failed)| (text.as_str(), *has_failed)).collect();
    assert_eq!(answers[0], ("/x", false));
    assert_eq!(answers[1], ("/x/n0000000000", false));
    assert!(answers[2].0.starts_with("version 1,") && !answers[2].1, "{answers:?}");
    assert_eq!(answers[3], ("the version does not match", true));
    assert_eq!(answers[4], ("/y ; ok", false));
    for server in &view.servers {
        let x = server.tree.iter().find(|z| z.path == "/x").expect("/x");
        assert_eq!((x.data.as_str(), x.version), ("two", 1), "at server {}", server.id);
        assert_eq!(server.tree_digest, view.servers[0].tree_digest);
        assert!(server.log.iter().all(|cell| cell.synced && cell.committed));
        assert!(server.log.iter().any(|cell| cell.transaction.label() == "/x=one"), "{:?}", server.log);
    }
}

#[test]
fn a_frozen_server_keeps_its_memory_and_a_killed_one_only_its_disk() {
    let mut world = ensemble(3);
    world.command(&Command::Connect { client: A, server: s(3) }).unwrap();
    world.command(&ask("create /x 1", None)).unwrap();
    world.run_until(after(3000));
    let at = |world: &World, id: usize| world.view().servers[id - 1].clone();
    let before = at(&world, 1);
    world.command(&Command::Pause { server: s(1) }).unwrap();
    world.run_until(after(3800));
    let paused = at(&world, 1);
    assert!(paused.paused);
    assert_eq!((paused.committed, paused.state), (before.committed, DisplayState::Following));
    world.command(&Command::Resume { server: s(1) }).unwrap();
    world.command(&Command::Kill { server: s(2) }).unwrap();
    let down = at(&world, 2);
    assert_eq!((down.state, down.synced), (DisplayState::Down, before.synced));
    world.command(&Command::Restart { server: s(2) }).unwrap();
    world.run_until(after(9000));
    assert!(world.is_agreed(), "{}", world.summary());
}

#[test]
fn a_failing_disk_stops_only_its_server() {
    let mut world = ensemble(3);
    world.command(&Command::DiskFail { server: s(1) }).unwrap();
    world.command(&Command::Connect { client: A, server: s(2) }).unwrap();
    world.command(&ask("create /x 1", None)).unwrap();
    world.run_until(after(4000));
    let view = world.view();
    assert_eq!(view.servers[0].state, DisplayState::Down);
    assert_eq!(world.last_answer(A), Some(true));
    assert_eq!(world.checks().first(), None);
    world.command(&Command::Restart { server: s(1) }).unwrap();
    world.run_until(after(8000));
    assert!(world.is_agreed(), "{}", world.summary());
}

#[test]
fn a_world_has_the_server_ids_of_its_deployment() {
    let ids = [s(10), s(20), s(30)];
    let mut deployment = Preset::OneSite.deployment();
    for (server, id) in deployment.servers.iter_mut().zip(ids) {
        server.id = id;
    }

    let world = Setup::default().with_deployment(deployment).unwrap().world();
    assert_eq!(world.server_ids(), ids);
}
