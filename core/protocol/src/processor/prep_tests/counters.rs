//! Counters at their limit.

use super::*;
use crate::tree::Counter;

const REFUSED: TxnBody = TxnBody::Error { code: ZkError::BadArguments.code() };

/// A leader whose `/p` has got this value from another leader.
fn leader_with(counter: Counter, value: i32) -> Leader {
    let (path, acl) = (String::from("/p"), Acl::open());
    let body = match counter {
        Counter::Version => TxnBody::SetData { reconfig: false, path, data: None, version: value },
        Counter::AclVersion => TxnBody::SetAcl { path, acl, version: value },
        Counter::Creates => {
            let path = "/p/n2147483647".into();
            TxnBody::Create { v2: false, path, data: None, acl, ephemeral: true, parent_cversion: value }
        }
    };

    let mut leader = Leader::new();
    leader.zxid += 1;
    let header = TxnHeader { session: LIVE, cxid: 1, zxid: Zxid(leader.zxid), time_ms: 0 };
    leader.tree.apply(&Txn { header, body, digest: None });
    leader
}

fn raise(counter: Counter) -> Request {
    match counter {
        Counter::Version => set("/p", -1),
        Counter::AclVersion => set_acl("/p", Acl::open(), -1),
        Counter::Creates => create("/p/n", 3),
    }
}

fn high(tree: &Tree) -> Vec<(&str, Counter, i32, u32)> {
    tree.high_counters().map(|high| (high.path, high.counter, high.value, high.left)).collect()
}

#[test]
fn a_counter_takes_its_last_value_once() {
    for (counter, last) in [
        (Counter::Version, i32::MAX),
        (Counter::AclVersion, i32::MAX),
        (Counter::Creates, i32::MAX),
        (Counter::Version, -2),
        (Counter::AclVersion, -2),
    ] {
        let mut leader = leader_with(counter, last - 1);
        assert_ne!(leader.ask(LIVE, raise(counter)), REFUSED);
        assert_eq!(leader.prep.take_used_up_counter(), None);
        assert_eq!(leader.ask(LIVE, raise(counter)), REFUSED, "{counter:?} in flight");

        leader.commit(2);
        assert_eq!(leader.ask(LIVE, raise(counter)), REFUSED, "{counter:?}");
        assert_eq!(leader.prep.take_used_up_counter(), Some(("/p".into(), counter)));
        assert_eq!(high(&leader.tree), [("/p", counter, last, 0)]);
    }
}

#[test]
fn only_the_configuration_goes_from_minus_one_to_zero() {
    for counter in [Counter::Version, Counter::AclVersion] {
        let mut leader = leader_with(counter, -1);
        assert_eq!(leader.ask(LIVE, raise(counter)), REFUSED);
        assert_eq!(counter.next("/zookeeper/config", &leader.tree.get("/p").unwrap().stored_stat()), Some(0));
    }
}

#[test]
fn a_multi_that_passes_the_limit_changes_nothing() {
    for counter in [Counter::Version, Counter::Creates] {
        let mut leader = leader_with(counter, i32::MAX - 1);
        let body = leader.ask(LIVE, Request::Multi { ops: vec![raise(counter), raise(counter)] });
        assert!(matches!(body, TxnBody::Multi { txns } if txns[1] == REFUSED));

        leader.commit(1);
        assert_eq!(high(&leader.tree), [("/p", counter, i32::MAX - 1, 1)]);
    }
}

#[test]
fn a_parent_at_its_limit_takes_no_child_until_it_is_created_again() {
    let mut leader = leader_with(Counter::Creates, i32::MAX);
    let container = create_as(OpCode::CreateContainer, "/p/x", 4);
    for request in [create("/p/x", 0), create("/p/x", 1), container, ttl("/p/x", 5, 1), ttl("/p/x", 6, 1)] {
        assert_eq!(leader.ask(LIVE, request), REFUSED);
        leader.commit(1);
    }

    // Deletes and the end of a session still raise the cversion that clients see. It never reaches -1.
    for (request, cversion) in [(delete("/p/c", -1), -3), (Request::CloseSession, -2)] {
        leader.ask(LIVE, request);
        leader.commit(1);
        assert_eq!(leader.tree.stat("/p").unwrap().cversion, cversion);
    }

    leader.ask(OTHER, Request::Multi { ops: vec![delete("/p", -1), create("/p", 0), create("/p/n", 2)] });
    leader.commit(1);
    assert!(leader.tree.exists("/p/n0000000000"));
    assert_eq!(high(&leader.tree), []);
}

#[test]
fn a_counter_is_high_from_one_billion_on_also_in_a_snapshot() {
    for counter in [Counter::Version, Counter::AclVersion, Counter::Creates] {
        let mut leader = leader_with(counter, 999_999_999);
        assert_eq!(high(&leader.tree), []);

        leader.ask(LIVE, raise(counter));
        leader.commit(1);
        let loaded = Tree::read_body(leader.tree.write_body(), leader.tree.applied()).unwrap();
        assert_eq!(high(&leader.tree), [("/p", counter, 1_000_000_000, 1_147_483_647)]);
        assert_eq!(high(&loaded), high(&leader.tree));
        assert!(loaded.stat("/p").unwrap().cversion > 0);
    }
}
