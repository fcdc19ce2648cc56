//! The same crash with six protocols, and its different outcomes. What a write costs with each of them.

use crate::scenarios::lesson;
use zebu_core::compare::{RequestOutcome, SAME_CRASH, WriteCost};
use zebu_core::id::ServerId;
use zebu_core::scenario::Player;
use zebu_core::sim::command::ClientId;

fn outcome(name: &str) -> (RequestOutcome, u64) {
    let mut player = Player::of(lesson(name));
    player.run_to_end().unwrap();
    (RequestOutcome::of(&player.world().view(), ClientId(1), "/x"), player.world().now().millis())
}

fn ids(list: &[i64]) -> Vec<ServerId> {
    list.iter().copied().map(ServerId).collect()
}

#[test]
fn the_same_crash_has_a_different_outcome_with_each_protocol() {
    let all: Vec<(&str, RequestOutcome, u64)> = SAME_CRASH
        .iter()
        .map(|name| {
            let (outcome, end) = outcome(name);
            (*name, outcome, end)
        })
        .collect();
    let of = |name: &str| all.iter().find(|(n, ..)| *n == name).map(|(_, o, _)| o).unwrap();
    for quorums in ["crash-zookeeper", "crash-paper-zab", "crash-raft", "crash-paxos"] {
        let outcome = of(quorums);
        assert!(outcome.answer.as_ref().is_some_and(|(_, failed)| !failed), "{quorums}: {outcome:?}");
        assert_eq!(outcome.broken, None, "{quorums}");
    }
    // Two-phase commit: consistent, but blocked.
    let two = of("crash-2pc");
    assert_eq!((two.waiting.clone(), &two.broken), (ids(&[2, 3, 4, 5]), &None));
    assert!(two.answer.as_ref().is_some_and(|(_, failed)| *failed));
    // Three-phase commit: not blocked, but inconsistent.
    let three = of("crash-3pc");
    assert_eq!(three.waiting, ids(&[]));
    assert_eq!(three.broken.as_ref().map(|(rule, _)| rule.as_str()), Some("atomicity"));
    let values: Vec<Option<&str>> = three.values.iter().map(|(_, v)| v.as_deref()).collect();
    assert_eq!(values, [Some("A"), Some("A"), Some("A"), None]);
    // ZooKeeper: only the server that is cut off waits.
    assert_eq!(of("crash-zookeeper").waiting, ids(&[1]));
    assert_eq!(of("crash-paper-zab").waiting, ids(&[5]));
    assert_eq!(of("crash-raft").waiting, ids(&[5]));
    // All runs end at about the same time.
    let ends: Vec<u64> = all.iter().map(|(_, _, end)| *end).collect();
    assert!(ends.iter().max().unwrap() - ends.iter().min().unwrap() < 200, "{ends:?}");
}

/// With `n` other servers, each round of messages and responses is `2n` messages.
#[test]
fn a_write_needs_fewer_messages_the_fewer_rounds_a_protocol_has() {
    let messages = SAME_CRASH.map(|name| {
        let cost = WriteCost::measure(lesson(name).setup().spec()).unwrap_or_else(|| panic!("{name}: no response"));
        assert!((40..100).contains(&cost.latency.as_millis()), "{name}: {cost:?}");
        (name, cost.messages)
    });
    let expected = [
        // A proposal, an acknowledgement and a commit for each follower.
        ("crash-zookeeper", 12),
        ("crash-paper-zab", 12),
        // The commit travels with the next heartbeat.
        ("crash-raft", 8),
        // Two rounds with three acceptors, and four servers learn the result.
        ("crash-paxos", 16),
        ("crash-2pc", 16),
        ("crash-3pc", 20),
    ];
    assert_eq!(messages, expected);
}
