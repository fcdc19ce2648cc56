//! Raft under random faults: its five properties hold, and each of its rules is needed for one of them.

use crate::compare::ComparedWorld;
use crate::compare::messages::{RequestId, Write};
use crate::compare::raft_invariants::{self, RaftHistory};
use crate::compare::raft_messages::Entry;
use crate::compare::tests::{answer, ask, connect, run};
use crate::sim::WorldSpec;
use crate::sim::command::{ClientId, Command};
use crate::sim::fault::{Fault, MessageAct};
use crate::sim::spec::{ElectionTimeout, Protocol, RaftRule};
use crate::sim::view::DisplayState;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_protocol::rng::Rng;

fn raft(timeout_ms: ElectionTimeout, broken: Option<RaftRule>, servers: u32, seed: u64) -> ComparedWorld {
    let protocol = Protocol::Raft { timeout_ms, broken };
    ComparedWorld::new(WorldSpec { protocol, servers, seed, trace: false, ..WorldSpec::default() })
        .expect("a compared protocol")
}

/// Some seconds of crashes, partitions, lost messages and writes. It ends at the first violation.
fn run_with_faults(broken: Option<RaftRule>, seed: u64) -> ComparedWorld {
    let servers = if seed.is_multiple_of(2) { 3 } else { 5 };
    let mut w = raft(ElectionTimeout::default(), broken, servers, seed);
    let mut rng = Rng::new(seed).fork(78);
    let any = |rng: &mut Rng| ServerId(rng.between(1, servers.into()) as i64);
    for client in 0..3 {
        connect(&mut w, client, 1);
    }
    run(&mut w, 400);
    for round in 0..60 {
        let (server, other) = (any(&mut rng), any(&mut rng));
        let leader = w.leader().unwrap_or(server);
        let ask = |via| {
            let line = format!("set /r{} v{round}", round % 2);
            Command::Ask { client: ClientId(round % 3), line, via: Some(via) }
        };
        let command = match rng.below(12) {
            // The leader dies soon after a write, which perhaps only some servers have.
            0..=2 => {
                let _ = w.command(&ask(leader));
                run(&mut w, rng.between(1, 40));
                Command::Kill { server: leader }
            }
            3 => Command::Kill { server },
            4..=6 => Command::Restart { server },
            7 => Command::Cut { from: server, to: other, both: rng.chance(500_000) },
            8 if rng.chance(500_000) => Command::Partition { groups: [[server, other].to_vec()].to_vec() },
            8 | 9 => Command::HealAll,
            10 => match rng.pick(&w.flights()) {
                Some(flight) => Command::Fault(Fault::Message { id: flight.id, act: MessageAct::Drop }),
                None => continue,
            },
            _ => ask(if rng.chance(700_000) { leader } else { server }),
        };
        // Commands that are impossible now, such as killing a dead server, are skipped.
        let _ = w.command(&command);
        let election = rng.chance(500_000);
        run(&mut w, if election { rng.between(200, 500) } else { rng.between(1, 120) });
        if w.violated().is_some() {
            break;
        }
    }
    w
}

#[test]
fn raft_keeps_its_five_properties_and_finishes_once_faults_are_over() {
    for seed in 0..100 {
        let mut w = run_with_faults(None, seed);
        assert_eq!(w.violated(), None, "seed {seed}");
        w.command(&Command::HealAll).unwrap();
        for server in w.view().servers.iter().filter(|s| s.state == DisplayState::Down).map(|s| s.id) {
            w.command(&Command::Restart { server }).unwrap();
        }
        run(&mut w, 3000);
        w.command(&Command::Ask { client: ClientId(0), line: "set /last 1".into(), via: w.leader() }).unwrap();
        run(&mut w, 500);
        assert!(answer(&w, 0).is_some_and(|a| a.starts_with("committed")), "seed {seed}: {:?}", answer(&w, 0));
        let view = w.view();
        assert!(view.servers.windows(2).all(|s| (s[0].committed, &s[0].log) == (s[1].committed, &s[1].log)), "{seed}");
        assert_eq!(w.violated(), None, "seed {seed}");
    }
}

/// Takes some minutes.
#[test]
#[ignore = "the test above does the same with fewer seeds"]
fn ten_thousand_random_runs_have_no_violation() {
    for seed in 0..10_000 {
        assert_eq!(run_with_faults(None, seed).violated(), None, "seed {seed}");
    }
}

/// The number of seeds until a broken rule is noticed, and the property that is violated first.
fn found(rule: RaftRule) -> (u64, &'static str) {
    let mut runs = (0..1000).map(|seed| (seed + 1, run_with_faults(Some(rule), seed)));
    let found = runs.find_map(|(seeds, w)| Some((seeds, w.violated()?.0)));
    found.unwrap_or_else(|| panic!("1000 random runs don't notice that {rule:?} is broken"))
}

#[test]
fn random_runs_notice_a_server_that_votes_twice_in_a_term() {
    assert_eq!(found(RaftRule::OneVote), (2, raft_invariants::text("election-safety").unwrap()));
}

#[test]
fn random_runs_notice_votes_for_a_candidate_that_lacks_committed_entries() {
    assert_eq!(found(RaftRule::LogCheck), (9, raft_invariants::text("leader-completeness").unwrap()));
}

#[test]
fn random_runs_notice_a_leader_that_counts_copies_of_an_earlier_terms_entry() {
    assert_eq!(found(RaftRule::OwnTerm), (108, raft_invariants::text("leader-completeness").unwrap()));
}

/// Terms in which a leader was elected, and the current term, after two seconds.
fn elections(min: u32, max: u32, seed: u64) -> (bool, Epoch) {
    let mut w = raft(ElectionTimeout { min, max }, None, 5, seed);
    run(&mut w, 2000);
    assert_eq!(w.violated(), None);
    (w.leader().is_some(), w.view().servers.iter().map(|s| s.epoch).max().unwrap())
}

#[test]
fn election_timeouts_must_differ_and_be_longer_than_a_heartbeat() {
    for seed in 0..20 {
        let (elected, term) = elections(150, 300, seed);
        assert!(elected && term <= Epoch(6), "seed {seed}: term {term}");
        assert_eq!(elections(200, 200, seed), (false, Epoch(10)), "with equal timeouts, all votes are split");
        let (_, term) = elections(15, 30, seed);
        assert!(term > Epoch(40), "seed {seed}: with short timeouts there are only {term} elections");
        assert_eq!(elections(4000, 8000, seed), (false, Epoch(0)));
    }
}

#[test]
fn a_request_without_a_majority_fails_after_a_while() {
    let mut w = raft(ElectionTimeout::default(), None, 3, 2);
    run(&mut w, 1000);
    let leader = w.leader().unwrap();
    connect(&mut w, 0, leader.0);
    w.command(&Command::Partition { groups: [[leader].to_vec()].to_vec() }).unwrap();
    ask(&mut w, 0, "set /x A");
    run(&mut w, 4000);
    assert_eq!(answer(&w, 0), None);
    run(&mut w, 2000);
    assert_eq!(answer(&w, 0).as_deref(), Some("no majority has confirmed it in time"));
    // The entry gives way to what the others have committed.
    let other = w.view().servers.iter().find(|s| s.state == DisplayState::Leading && s.id != leader).unwrap().id;
    w.command(&Command::Ask { client: ClientId(0), line: "set /x B".into(), via: Some(other) }).unwrap();
    run(&mut w, 500);
    let stale = w.view().servers.into_iter().find(|s| s.id == leader).unwrap();
    let protocol = stale.protocol.unwrap();
    assert_eq!((protocol.void, protocol.crown), ([stale.logged].to_vec(), false));
    w.command(&Command::HealAll).unwrap();
    run(&mut w, 1000);
    assert!(w.view().servers.iter().all(|s| s.tree.iter().any(|z| z.data == "B") && s.log.len() == 1));
    assert_eq!(w.violated(), None);
}

/// Each property detects states that violate it.
#[test]
fn every_property_detects_a_violation() {
    let log = |entries: &[(i64, u32, &str)]| -> Vec<Entry> {
        let entry = |(term, index, data): &(i64, u32, &str)| Entry {
            at: Zxid::new(Epoch(*term), *index),
            write: Write { path: "/x".into(), data: (*data).into() },
            origin: ServerId(1),
            request_id: RequestId(1),
        };
        entries.iter().map(entry).collect()
    };
    let (a, b, changed) = (log(&[(1, 1, "A")]), log(&[(2, 1, "B")]), log(&[(1, 1, "C")]));
    let none = Vec::new();
    // Server, term, whether it leads, its log, and how much of it is applied.
    type State<'a> = (i64, i64, bool, &'a Vec<Entry>, usize);
    let cases: [(&str, [State<'_>; 2]); 6] = [
        (raft_invariants::ELECTION_SAFETY, [(1, 1, true, &none, 0), (2, 1, true, &none, 0)]),
        (raft_invariants::APPEND_ONLY, [(1, 2, true, &a, 0), (1, 2, true, &none, 0)]),
        (raft_invariants::LOG_MATCHING, [(1, 1, false, &a, 0), (2, 1, false, &changed, 0)]),
        (raft_invariants::COMPLETENESS, [(1, 1, true, &a, 1), (2, 2, true, &none, 0)]),
        // The leader of the later term exists already when the entry is committed.
        (raft_invariants::COMPLETENESS, [(2, 2, true, &none, 0), (1, 1, true, &a, 1)]),
        (raft_invariants::MACHINE_SAFETY, [(1, 2, false, &a, 1), (2, 2, false, &b, 1)]),
    ];
    for (rule, states) in cases {
        let mut history = RaftHistory::default();
        let check = |(server, term, leads, log, applied): State<'_>| -> Vec<(&str, String)> {
            history.check(ServerId(server), Epoch(term), leads, log, applied)
        };
        let broken: Vec<&str> = states.into_iter().flat_map(check).map(|(rule, _)| rule).collect();
        assert_eq!(broken, [rule]);
    }
}
