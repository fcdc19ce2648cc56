//! Tests of a server that gets old notifications, and whose own disk doesn't show what has happened since.

use super::*;
use ServerState::{Following, Leading, Looking};

const ME: ServerId = ServerId(1);

/// The servers that are sent an inquiry, and those that are sent a vote.
fn asked_and_told(effects: &[Effect]) -> (Vec<i64>, Vec<i64>) {
    let notes = effects
        .iter()
        .filter_map(|e| if let Effect::Notify { to, notification } = e { Some((to.0, notification)) } else { None });
    let (asked, told): (Vec<_>, Vec<_>) = notes.partition(|(_, note)| note.is_inquiry());
    let ids = |list: Vec<(i64, &Notification)>| list.into_iter().map(|(to, _)| to).collect();
    (ids(asked), ids(told))
}

impl TestPeer {
    /// Like [`TestPeer::with_integrity`], with a driver that reports new connections. Nothing was received yet.
    fn restarted(epoch: i64, integrity: DiskIntegrity) -> TestPeer {
        let mut one = TestPeer::with_integrity(epoch, integrity);
        (2..=4).for_each(|other| drop(one.connect(other)));
        one
    }

    fn connect(&mut self, with: i64) -> Vec<Effect> {
        self.step(Input::ElectionConnected { with: ServerId(with) })
    }
}

/// This server's disk was emptied. The others have data, but their connections start with votes from before that.
#[test]
fn old_votes_do_not_prove_that_nothing_is_lost() {
    for repeats in 1..4 {
        let mut one = TestPeer::restarted(0, DiskIntegrity::Empty);
        for _ in 0..repeats {
            for from in [2, 3] {
                one.connect(from);
                let said = one.hear(from, note(Looking, 2, (1, Zxid::ZERO), 2));
                assert_eq!(asked_and_told(&said).0, [from], "it wants to know for sure");
            }
        }
        assert!(one.peer.state.integrity.is_lost());
        assert_eq!(one.peer.vote().leader, ServerId::NONE);
        // They answer, and have data.
        for from in [2, 3] {
            one.hear(from, note(Looking, 3, (1, z(1, 7)), 3));
        }
        one.wait(Duration::from_secs(1));
        assert_eq!((one.peer.state.integrity.is_lost(), one.peer.vote().leader), (true, ServerId::NONE));
    }
}

/// The ensemble was stopped during its first start.
#[test]
fn an_empty_server_votes_if_needed_but_cannot_lead() {
    // Server 3 has been in an epoch. Server 2 has never promised one, and doesn't know whether it has lost data.
    let hear = |one: &mut TestPeer, other: i64| {
        for _ in 0..2 {
            one.hear(3, note(Looking, 3, (4, Zxid::ZERO), 1));
            one.hear(2, note(Looking, other, (0, Zxid::ZERO), 1));
        }
    };
    let mut one = TestPeer::restarted(0, DiskIntegrity::Empty);
    hear(&mut one, ServerId::NONE.0);
    assert_eq!(one.peer.state.integrity, DiskIntegrity::Damaged { last: Zxid::ZERO });
    one.hear(3, note(Looking, 3, (4, Zxid::ZERO), 1));
    assert_eq!(one.peer.vote().leader, ServerId(3));
    one.wait(Duration::from_millis(200));
    assert_eq!(one.peer.leader(), Some(ServerId(3)), "it leads in an epoch that nobody has promised");
    // The others are a quorum that knows its promises. With this server's help, one of them could lead in an epoch that
    // the other has promised to this server before the data loss.
    let mut one = TestPeer::restarted(0, DiskIntegrity::Empty);
    hear(&mut one, 2);
    assert!(one.peer.state.integrity.is_lost());
}

/// A server that has promised an epoch, but got no further.
#[test]
fn a_server_with_a_promise_votes_even_if_not_needed() {
    let mut one = TestPeer::restarted(0, DiskIntegrity::Empty);
    one.peer.state.accepted = Epoch(3);
    for from in [2, 3] {
        one.hear(from, note(Looking, 3, (4, Zxid::ZERO), 1));
    }
    let shown = one.peer.vote();
    assert_eq!((shown.leader, shown.epoch), (ServerId::NONE, Epoch(3)), "it tells the others that it has promised");
    for from in [2, 3] {
        one.hear(from, note(Looking, 3, (4, Zxid::ZERO), 1));
    }
    assert_eq!(one.peer.state.integrity, DiskIntegrity::Damaged { last: Zxid::ZERO });
}

/// The candidate has sent one notification, and is down now.
#[test]
fn silent_servers_do_not_block_an_election() {
    let mut one = TestPeer::restarted(0, DiskIntegrity::Empty);
    let first = |leader, round| note(Looking, leader, (0, Zxid::ZERO), round);
    one.hear(3, first(3, 1));
    one.hear(2, first(3, 1));
    one.wait(Duration::from_millis(200));
    let said = one.wait(Duration::from_millis(200));
    assert_eq!((one.peer.server_state(), one.peer.vote().leader, one.peer.round()), (Looking, ME, 2), "{said:?}");
    one.hear(2, first(2, 2));
    one.hear(2, first(2, 2));
    one.wait(Duration::from_millis(200));
    assert_eq!(one.peer.leader(), Some(ServerId(2)));
}

/// A leader was deposed with the help of this server, which has lost its data since.
#[test]
fn leaders_known_only_from_old_notifications_are_not_followed() {
    let mut one = TestPeer::restarted(4, DiskIntegrity::lost(z(4, 2)));
    let office = [(2, Following), (3, Leading)];
    let hear = |one: &mut TestPeer| {
        let heard = office.map(|(from, state)| one.hear(from, note(state, 3, (5, z(4, 7)), 2)));
        heard.into_iter().flatten().collect::<Vec<_>>()
    };
    let said = hear(&mut one);
    assert_eq!((dials(&said), asked_and_told(&said).0), (false, Vec::from([2, 3])));
    // Both connections are new, and start with the same old notification.
    one.connect(2);
    one.connect(3);
    assert!(!dials(&hear(&mut one)));
    // These are answers.
    assert!(dials(&hear(&mut one)));
}

/// The same, but the first notification and this server's disk look like a first start.
#[test]
fn an_empty_server_follows_only_leaders_that_have_answered() {
    for required_epoch in [true, false] {
        let mut one = TestPeer::restarted(0, DiskIntegrity::Empty);
        one.connect(3);
        one.connect(2);
        let first = note(Looking, 3, (0, Zxid::ZERO), 1);
        one.hear(3, first.clone());
        one.hear(2, first.clone());
        let said = one.wait(Duration::from_millis(200));
        assert_eq!((one.peer.server_state(), asked_and_told(&said).0), (Looking, Vec::from([2, 3])), "asks once more");
        if required_epoch {
            one.hear(3, note(Leading, 3, (1, Zxid::ZERO), 1));
            assert!(one.peer.state.integrity.is_lost());
        } else {
            one.hear(2, first.clone());
            one.hear(3, first);
            one.wait(Duration::from_millis(200));
            assert_eq!(one.peer.leader(), Some(ServerId(3)));
        }
    }
}

#[test]
fn a_new_connection_starts_with_the_current_vote() {
    let mut one = TestPeer::start(1, Zxid::ZERO, &[z(3, 7)]);
    let greeting = |one: &mut TestPeer| {
        let said = one.connect(2);
        let [Effect::Notify { to: ServerId(2), notification: note }] = &said[..] else { panic!("{said:?}") };
        (note.state, note.vote.leader, note.vote.epoch)
    };
    assert_eq!(greeting(&mut one), (Looking, ME, Epoch(3)));
    one.hear(3, note(Looking, 3, (3, z(3, 8)), 1));
    assert_eq!(greeting(&mut one), (Looking, ServerId(3), Epoch(3)));
    one.hear(2, note(Looking, 3, (3, z(3, 8)), 1));
    one.wait(Duration::from_millis(200));
    assert_eq!(greeting(&mut one), (Following, ServerId(3), Epoch(3)));
    // While the next election waits for the disk, there is nothing to send.
    one.syncs = false;
    one.meet(1, 4);
    one.step(Input::Closed { conn: ConnId(1) });
    assert_eq!(one.connect(2), []);
    let upto = one.peer.state.last_lsn;
    assert_eq!(asked_and_told(&one.step(Input::Synced { upto })).1, [2, 3]);
}

#[test]
fn inquiries_are_answered_and_are_not_votes() {
    let inquiry = || note(Looking, 3, (9, z(9, 9)), 7).inquiry();
    let mut observer = TestPeer::start(4, Zxid::ZERO, &[]);
    let mut looking = TestPeer::start(2, Zxid::ZERO, &[]);
    let mut leading = TestPeer::start(2, Zxid::ZERO, &[]);
    leading.lead();
    for one in [&mut observer, &mut looking, &mut leading] {
        let before = (one.peer.vote(), one.peer.round(), one.peer.server_state());
        assert_eq!(asked_and_told(&one.hear(3, inquiry())), (Vec::new(), Vec::from([3])));
        assert_eq!((one.peer.vote(), one.peer.round(), one.peer.server_state()), before);
    }
    // Two servers that both need certainty ask each other, and finish.
    let mut two =
        [TestPeer::restarted(0, DiskIntegrity::lost(z(1, 1))), TestPeer::restarted(0, DiskIntegrity::lost(z(1, 1)))];
    let mut under_way = Vec::from([(0, inquiry())]);
    for _ in 0..10 {
        let Some((to, note)) = under_way.pop() else { return };
        let said = two[to].hear(2, note);
        under_way.extend(said.into_iter().filter_map(|e| {
            if let Effect::Notify { notification, .. } = e { Some((1 - to, notification)) } else { None }
        }));
    }
    panic!("{under_way:?}");
}
