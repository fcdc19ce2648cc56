//! Worlds that start from the state of a real ensemble.

use std::time::Duration;
use zebu_core::config::{BrokenRule, MemberKind};
use zebu_core::id::{Epoch, ServerId, SessionId, Zxid};
use zebu_core::protocol_event::{ProtocolEvent, SyncKind};
use zebu_core::rng::Rng;
use zebu_core::sim::World;
use zebu_core::sim::check::Rule;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::fault::Fault;
use zebu_core::sim::origin::{Origin, OriginError, OriginServer};
use zebu_core::sim::trace::TraceEvent;
use zebu_core::tree::Tree;
use zebu_core::wire::record::Acl;
use zebu_core::wire::txn::{Txn, TxnBody, TxnDigest, TxnHeader};

fn push(log: &mut Vec<Txn>, epoch: i64, session: i64, body: TxnBody) {
    let next = log.last().map_or(0, |txn| txn.header.zxid.0 + 1);
    let zxid = Zxid(next).max(Zxid::new(Epoch(epoch), 1));
    let header = TxnHeader { session: SessionId(session), cxid: 1, zxid, time_ms: 1_700_000_000_000 };
    log.push(Txn { header, body, digest: Some(TxnDigest { version: 2, tree: 1 }) });
}

fn create(path: &str, ephemeral: bool, parent_cversion: i32) -> TxnBody {
    let data = Some("secret".into());
    TxnBody::Create { v2: false, path: path.into(), data, acl: Acl::open(), ephemeral, parent_cversion }
}

/// A history whose first 20 transactions are of epoch 1, and the others of epoch 3.
fn history(length: i32) -> Vec<Txn> {
    let mut log = Vec::new();
    push(&mut log, 1, 7, TxnBody::CreateSession { timeout_ms: 1000 });
    push(&mut log, 1, 7, create("/lock", true, 1));
    push(&mut log, 1, 7, create("/app", false, 2));
    let (path, acl) = ("/ttl".into(), Acl::open());
    push(&mut log, 1, 7, TxnBody::CreateTtl { path, data: None, acl, parent_cversion: 3, ttl_ms: 3_600_000 });
    for n in 4..length {
        let body = match n % 8 {
            0 => TxnBody::Delete { container: false, path: format!("/app/{}", n - 3) },
            1 => TxnBody::SetData { reconfig: false, path: "/app".into(), data: Some("secret 2".into()), version: n },
            2 => TxnBody::CreateSession { timeout_ms: 1000 },
            3 => TxnBody::Multi { txns: vec![create("/app/member", true, n)] },
            7 => TxnBody::CloseSession { paths: Some(vec!["/app/member".into()]) },
            _ => create(&format!("/app/{n}"), false, n),
        };
        push(&mut log, if n < 20 { 1 } else { 3 }, 100 + i64::from(n / 8), body);
    }
    log
}

fn tree_of<'a>(log: impl IntoIterator<Item = &'a Txn>) -> Tree {
    let mut tree = Tree::new();
    log.into_iter().for_each(|txn| drop(tree.apply(txn)));
    tree
}

fn server(id: i64, log: &[Txn], committed: usize) -> OriginServer {
    let tree = tree_of(&log[..committed]);
    let current = log.last().map_or(Epoch(0), |txn| txn.header.zxid.epoch());
    OriginServer {
        id: ServerId(id),
        kind: MemberKind::Participant,
        accepted: current,
        current,
        snapshot: tree.applied(),
        body: tree.write_body(),
        entries: log.iter().map(|txn| (txn.header.zxid, txn.encode())).collect(),
        is_down: false,
    }
}

fn ensemble(servers: Vec<OriginServer>) -> Origin {
    Origin { servers, tick_ms: 500, init_limit: 10, sync_limit: 5 }
}

fn three(log: &[Txn]) -> Origin {
    let one = server(1, log, log.len() - 2);
    ensemble((1..=3).map(|id| OriginServer { id: ServerId(id), ..one.clone() }).collect())
}

fn run(world: &mut World, seconds: u64) {
    world.run_until(world.now() + Duration::from_secs(seconds));
}

fn ask(world: &mut World, client: u32, line: &str) -> Option<bool> {
    let client = ClientId(client);
    world.command(&Command::Connect { client, server: ServerId(1) }).expect("a new client");
    world.command(&Command::Ask { client, line: line.into(), via: None }).expect("a request");
    run(world, 3);
    world.last_answer(client)
}

#[test]
fn the_ensemble_has_the_real_tree_and_keeps_its_sessions_through_a_failover() {
    let log = history(60);
    let lagging = OriginServer { is_down: true, ..server(10, &log[..40], 35) };
    let origin = ensemble(vec![server(30, &log, 55), lagging, server(20, &log[..58], 50)]);
    let mut world = World::from_origin(&origin, 1).unwrap();
    run(&mut world, 2);
    assert_eq!(world.leader(), Some(ServerId(3)));
    assert_eq!(world.view().servers.iter().map(|s| s.log.len()).collect::<Vec<_>>(), [40, 60, 60]);
    world.command(&Command::Kill { server: ServerId(3) }).unwrap();
    world.command(&Command::Restart { server: ServerId(1) }).unwrap();
    run(&mut world, 130);
    let syncs = world.trace().into_iter().filter_map(|record| match record.event {
        TraceEvent::Note { what: ProtocolEvent::Syncing { kind, .. }, .. } => Some(kind),
        _ => None,
    });
    assert_eq!(syncs.collect::<Vec<_>>(), [SyncKind::Diff; 2]);
    assert_eq!((world.view().servers[0].tree_digest, world.checks().first()), (tree_of(&log).digest(), None));
}

#[test]
fn filtered_states_of_different_times_raise_no_false_alarm_under_faults() {
    let log = history(60);
    let mut abandoned = log[..20].to_vec();
    push(&mut abandoned, 1, 7, create("/lost", true, 9));
    push(&mut abandoned, 2, 7, create("/lost-too", false, 10));
    for seed in 0..40 {
        let mut rng = Rng::new(seed);
        let mut below = |n: usize| rng.below(n as u64) as usize;
        let mut servers = Vec::new();
        for id in 0..3 + below(3) as i64 {
            let (own, most) = match below(6) {
                0 => (&abandoned[..21 + below(2)], 20),
                1 => (&log[..0], 0),
                _ => (&log[..below(61)], 60),
            };
            let committed = below(own.len().min(most) + 1);
            let mut server = server(id, own, committed);
            server.body = tree_of(own[..committed].iter().filter(|_| below(5) > 0)).write_body();
            server.entries.drain(..below(committed + 1));
            server.entries.retain(|_| below(40) > 0);
            if id > 2 && below(2) == 0 {
                server.kind = MemberKind::Observer;
            }
            server.is_down = below(4) == 0;
            servers.push(server);
        }
        let mut world = World::from_origin(&ensemble(servers), seed).unwrap();
        world.command(&Command::Fault(Fault::Random { seed })).unwrap();
        ask(&mut world, 0, "create -e /mine");
        ask(&mut world, 1, "delete /lock");
        world.command(&Command::Fault(Fault::StopRandom)).unwrap();
        run(&mut world, 15);
        let answer = ask(&mut world, 2, "create /after");
        assert_eq!((world.checks().first(), answer), (None, Some(true)), "seed {seed}: {}", world.summary());
    }
}

#[test]
fn a_real_violation_is_still_found() {
    let mut world = World::from_origin(&three(&history(30)), 1).unwrap();
    run(&mut world, 2);
    world.command(&Command::Break { rule: Some(BrokenRule::CommitWithoutQuorum) }).unwrap();
    ask(&mut world, 0, "create /x");
    assert_eq!(world.checks().first().map(|(rule, _)| rule), Some(Rule::QuorumBeforeCommit));
}

#[test]
fn removing_contents_leaves_no_data_and_all_znodes() {
    let log = history(30);
    let mut origin = three(&log);
    assert!(format!("{origin:?}").contains("secret"));
    origin.remove_contents().unwrap();
    assert!(!format!("{origin:?}").contains("secret"));
    let mut world = World::from_origin(&origin, 1).unwrap();
    run(&mut world, 2);
    assert_eq!((world.znode_count(), world.checks().first()), (3 * tree_of(&log).len(), None));
}

#[test]
fn views_of_a_large_tree_are_bounded_and_show_its_small_parts() {
    let mut world = World::from_origin(&three(&history(10_000)), 1).unwrap();
    assert_eq!(ask(&mut world, 0, "create /new"), Some(true));
    let paths: Vec<String> = world.znodes(ServerId(1)).into_iter().map(|znode| znode.path).collect();
    assert_eq!((paths.len(), world.view().servers[0].tree.len()), (2000, 2000));
    assert!(paths.is_sorted() && paths[0] == "/" && paths.contains(&"/new".into()));
}

#[test]
fn invalid_origins_are_refused() {
    let refused = |change: fn(&mut Origin)| {
        let mut origin = three(&history(10));
        change(&mut origin);
        World::from_origin(&origin, 1).err().unwrap()
    };
    assert_eq!(refused(|o| o.servers.clear()), OriginError::NoVoter);
    assert_eq!(refused(|o| o.servers = vec![o.servers[0].clone(); 12]), OriginError::TooManyServers(12));
    assert_eq!(refused(|o| o.servers[1].id = ServerId(1)), OriginError::DuplicateId(ServerId(1)));
    assert_eq!(refused(|o| o.tick_ms = 0), OriginError::Setting("tickTime"));
    assert_eq!(refused(|o| o.servers[0].accepted = Epoch(i64::MAX)), OriginError::Epoch(ServerId(1)));
    assert!(matches!(refused(|o| o.servers.iter_mut().for_each(|s| s.body.truncate(30))), OriginError::Snapshot(..)));
    let error = refused(|o| o.servers[0].entries[9].1.truncate(5));
    assert_eq!(error.to_string(), "server 1: transaction 1:10 can't be read");
}
