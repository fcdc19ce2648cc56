//! Tests of servers that keep their clients through an election, and of planned stops.

use super::*;
use crate::config::LocalSessions;

const ELECTION: Duration = Duration::from_millis(500);

fn keeping(voters: i64, rules: ServiceRules) -> Net {
    let mut net = Net::with(voters, 0, ServiceRules { keep_clients: true, ..rules });
    net.run(Duration::from_secs(3));
    net
}

/// Three servers, of which server 3 leads, and a session of 6 seconds on connection 1 of server 1.
fn with_client() -> (Net, ConnectResponse) {
    let mut net = keeping(3, ServiceRules::default());
    let session = net.connect(1, 1, None);
    (net, session)
}

impl Net {
    fn send(&mut self, at: i64, conn: u64, request: Submission) {
        self.queue.push_back((ServerId(at), Input::Submit { conn: ClientConnId(conn), request }));
        self.drain();
    }

    /// Sends a request that makes a new znode each time that it is carried out.
    fn send_create(&mut self, at: i64, session: SessionId, xid: i32) {
        let mut body = BytesMut::new();
        create("/n", 2).encode(&mut body);
        self.send(at, 1, Submission::Write { session, xid, op: OpCode::Create, body: body.freeze(), auth: vec![] });
    }

    /// What a connection was told since the last call: the xids of replies, and 0 for the answer to its handshake or -1
    /// for its end.
    fn told(&mut self, at: i64, conn: u64) -> Vec<i32> {
        let own = self.said.extract_if(.., |(server, to, _)| (server.0, to.0) == (at, conn));
        let number = |(_, _, msg)| match msg {
            ToClient::Reply { xid, outcome: Ok(_), .. } => xid,
            ToClient::Connected(_) => 0,
            ToClient::Close(_) => -1,
            other => panic!("{other:?}"),
        };
        own.map(number).collect()
    }

    fn created(&self) -> usize {
        let tree = &self.server(self.leader()).store().0.tree;
        tree.walk().filter(|(path, _)| path.starts_with("/n")).count()
    }

    fn stop(&mut self, id: i64) {
        self.queue.push_back((ServerId(id), Input::Stop));
        self.drain();
    }
}

/// The old leader proposes none, some or all of the requests, and fails before it commits them.
#[test]
fn requests_in_flight_are_carried_out_once_and_answered_in_order() {
    for (at, proposed) in [1, 2].into_iter().flat_map(|at| (0..=5).map(move |proposed| (at, proposed))) {
        let mut net = keeping(3, ServiceRules::default());
        let session = net.connect(at, 1, None).session;
        net.hold(3);
        for xid in 1..=5 {
            if xid % 2 == 0 {
                net.send(at, 1, Submission::Sync { session, xid, path: "/".into() });
            } else {
                net.send_create(at, session, xid);
            }
        }

        // The followers log the proposals, but the leader hears nothing more from them.
        net.hold(1);
        net.hold(2);
        net.release(3, proposed);
        net.kill(3);
        net.release(1, usize::MAX);
        net.release(2, usize::MAX);
        net.send_create(at, session, 6);
        assert_eq!(net.told(at, 1), [], "there is no leader");

        net.run(ELECTION);
        assert_eq!((net.told(at, 1), net.created()), (vec![1, 2, 3, 4, 5, 6], 4), "{proposed} of server {at}");
    }
}

#[test]
fn a_client_is_let_go_after_a_third_of_its_timeout() {
    let (mut net, session) = with_client();
    net.write(1, 1, session.session, 1, &create("/a", 0), OpCode::Create).unwrap();
    net.kill(2);
    net.kill(3);

    net.run(Duration::from_millis(1999));
    assert_eq!(net.told(1, 1), []);
    net.run(Duration::from_millis(1));
    assert_eq!((net.told(1, 1), &net.not_kept[..]), (vec![-1], &[(1, NotKept::NoNewLeader)][..]));
    assert!(!net.server(1).service().is_holding());
}

#[test]
fn handshakes_wait_for_a_moment() {
    let (mut net, old) = with_client();
    let handshake = |session, passwd| {
        let (last_zxid_seen, read_only) = (Zxid::ZERO, Some(false));
        Submission::Connect(ConnectRequest {
            protocol: 0,
            last_zxid_seen,
            timeout_ms: 6000,
            session,
            passwd,
            read_only,
        })
    };
    net.hold(3);
    net.send(2, 7, handshake(SessionId::NONE, Bytes::new()));
    net.kill(3);
    net.release(3, 0);
    net.send(2, 8, handshake(old.session, old.passwd));
    net.run(ELECTION);
    assert_eq!([net.told(2, 7), net.told(2, 8)], [[0], [0]]);
    assert_eq!(net.not_kept, [(1, NotKept::SessionGone)], "the session has moved before its old server claimed it");

    net.kill(2);
    net.send(1, 9, handshake(SessionId::NONE, Bytes::new()));
    net.run(Duration::from_secs(2));
    assert_eq!(net.told(1, 9), [-1]);
}

/// Only the old leader has heard of the move, and it is gone.
#[test]
fn a_connection_that_its_client_has_left_gets_no_write_through() {
    let (mut net, session) = with_client();
    net.connect(3, 1, Some(&session));
    net.kill(3);
    net.send_create(1, session.session, 1);
    net.run(ELECTION);
    assert_eq!((net.told(1, 1), net.created()), (vec![-1], 0));
}

#[test]
fn a_client_that_has_come_back_is_kept() {
    let (mut net, session) = with_client();
    net.connect(2, 1, Some(&session));
    net.connect(1, 2, Some(&session));
    net.kill(3);
    net.run(ELECTION);
    assert_eq!((net.told(1, 2), net.told(2, 1)), (vec![], vec![-1]));
}

#[test]
fn local_sessions_are_kept_too() {
    let mut net = keeping(3, ServiceRules { local_sessions: LocalSessions::On, ..ServiceRules::default() });
    let session = net.connect(1, 1, None).session;
    net.kill(3);
    net.send_create(1, session, 1);
    net.run(ELECTION);
    assert_eq!((net.told(1, 1), net.created()), (vec![1], 1));
}

#[test]
fn clients_are_not_kept_under_a_leader_that_takes_no_claims() {
    for without_claims in [2, 3] {
        let mut net = Net::new(3, 0);
        (1..=3).for_each(|id| net.kill(id));
        for id in (1..=3).rev() {
            net.rules.keep_clients = id != without_claims;
            net.start(id);
        }
        net.run(Duration::from_secs(3));
        assert_eq!(net.leader(), 3);
        net.connect(1, 1, None);

        net.kill(3);
        net.run(ELECTION);
        assert_eq!(net.not_kept, [(1, NotKept::UnsupportedLeader)]);
        assert!(net.server(1).status().serving && net.server(1).service().connected().next().is_none());
    }
}

#[test]
fn clients_are_not_kept_in_the_same_epoch() {
    let (mut net, _) = with_client();
    let conn = *net.ends.iter().find(|(_, (to, _))| to.0 == 1).unwrap().0;
    let (_, other_end) = net.ends.remove(&conn).unwrap();
    net.ends.remove(&other_end);
    net.queue.extend([(ServerId(3), Input::Closed { conn }), (ServerId(1), Input::Closed { conn: other_end })]);
    net.drain();
    net.run(ELECTION);
    assert_eq!((net.told(1, 1), net.not_kept), (vec![-1], vec![(1, NotKept::OtherEpoch)]));
}

#[test]
fn a_follower_on_the_small_side_lets_its_clients_go_with_its_leader() {
    let mut net = keeping(5, ServiceRules::default());
    net.connect(1, 1, None);
    for id in 2..=4 {
        net.kill(id);
    }
    net.run(Duration::from_secs(2));
    assert_eq!(net.not_kept, [(1, NotKept::Silence)]);
}

#[test]
fn a_server_that_was_paused_does_not_trust_the_last_packet_of_its_leader() {
    let (mut net, _) = with_client();
    net.hold(1);
    net.run(Duration::from_secs(3));
    net.kill(3);
    net.release(1, usize::MAX);
    assert_eq!(net.not_kept, [(1, NotKept::Silence)]);
}

/// The server runs all the time, and a link that heals delivers the old packets at once.
#[test]
fn packets_that_end_a_silence_count_only_a_tick_later() {
    for (ticks_later, not_kept) in [(0, vec![(1, NotKept::Silence)]), (2, vec![])] {
        let (mut net, _) = with_client();
        let tick = net.server(1).peer().state().config.tick;
        net.hold(1);
        for _ in 0..4 {
            net.run(tick / 2);
            let (now, mut fx) = (net.time(), Effects::new());
            net.servers.get_mut(&ServerId(1)).unwrap().as_mut().unwrap().step(now, Input::Tick, &mut fx);
            net.carry_out(ServerId(1), fx);
        }
        net.release(1, usize::MAX);
        net.run(tick * ticks_later);

        net.kill(3);
        net.run(ELECTION);
        assert_eq!(net.not_kept, not_kept, "{ticks_later} ticks later");
    }
}

#[test]
fn a_stopping_server_answers_what_is_in_progress_and_begins_nothing_new() {
    for at in [1, 3] {
        let mut net = keeping(3, ServiceRules::default());
        let session = net.connect(at, 1, None).session;
        let others = (1..=3).filter(|id| *id != at);
        others.clone().for_each(|id| net.hold(id));
        net.send_create(at, session, 1);
        net.stop(at);
        net.send_create(at, session, 2);
        assert!(!net.server(at).may_stop());

        others.for_each(|id| net.release(id, usize::MAX));
        assert!(net.server(at).may_stop());
        assert_eq!((net.told(at, 1), net.created()), (vec![1], 1));
    }
}

#[test]
fn a_stop_waits_only_for_a_second() {
    let (mut net, session) = with_client();
    net.hold(3);
    net.send_create(1, session.session, 1);
    net.stop(1);
    while !net.server(1).may_stop() {
        assert!(net.now < Instant::from_millis(4000));
        net.now = net.now + Duration::from_millis(100);
        net.queue.push_back((ServerId(1), Input::Tick));
        net.drain();
    }
    assert_eq!(net.now, Instant::from_millis(4000));
}

#[test]
fn a_write_that_a_stopping_leader_drops_goes_to_the_next_one() {
    let (mut net, session) = with_client();
    net.stop(3);
    net.send_create(1, session.session, 1);
    assert!(net.server(3).may_stop() && net.created() == 0);

    net.kill(3);
    net.run(ELECTION);
    assert_eq!((net.told(1, 1), net.created()), (vec![1], 1));
}
