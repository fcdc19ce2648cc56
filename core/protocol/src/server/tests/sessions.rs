//! Tests of sessions: local sessions and their upgrade, moves between servers, late requests, and read-only service.

use super::*;
use crate::config::LocalSessions;
use crate::effect::CloseReason;
use crate::wire::client::OpResult;

const MOVED: ToClient = ToClient::Close(CloseReason::SessionMoved);

fn local(local_sessions: LocalSessions) -> ServiceRules {
    ServiceRules { local_sessions, ..ServiceRules::default() }
}

fn delete(path: &str) -> Request {
    Request::Delete { path: path.into(), version: -1 }
}

fn multi(ops: &[Request]) -> Request {
    Request::Multi { ops: ops.to_vec() }
}

fn ask(request: &Request, op: OpCode, session: SessionId, xid: i32) -> Submission {
    let mut body = BytesMut::new();
    request.encode(&mut body);
    Submission::Write { session, xid, op, body: body.freeze(), auth: vec![] }
}

impl Net {
    fn close(&mut self, at: i64, conn: u64, session: SessionId) -> Outcome {
        self.write(at, conn, session, 99, &Request::CloseSession, OpCode::CloseSession)
    }

    fn said_to(&self, at: i64, conn: u64) -> Vec<ToClient> {
        let to_it = self.said.iter().filter(|(server, to, _)| (*server, *to) == (ServerId(at), ClientConnId(conn)));
        to_it.map(|(_, _, msg)| msg.clone()).collect()
    }

    /// Whether the session is in the trees of all servers. Fails if only some have it.
    fn is_global(&self, session: SessionId) -> bool {
        let has: Vec<bool> =
            self.servers.values().flatten().map(|s| s.store().0.tree.sessions().contains_key(&session)).collect();
        assert!(has.iter().all(|yes| *yes == has[0]), "{has:?}");
        has[0]
    }

    fn exists(&self, path: &str) -> bool {
        self.server(1).store().0.tree.exists(path)
    }

    fn try_connect(&mut self, at: i64, conn: u64, session: SessionId, read_only: Option<bool>) -> Vec<ToClient> {
        let request = ConnectRequest { read_only, ..connect_request(session, 6000) };
        self.submit(at, conn, Submission::Connect(request))
    }

    /// Opens or continues a session, asking for a timeout.
    fn wish(&mut self, at: i64, conn: u64, session: SessionId, timeout_ms: i32) -> ConnectResponse {
        match self.submit(at, conn, Submission::Connect(connect_request(session, timeout_ms))).pop() {
            Some(ToClient::Connected(response)) => response,
            other => panic!("no connect response: {other:?}"),
        }
    }
}

fn connect_request(session: SessionId, timeout_ms: i32) -> ConnectRequest {
    let passwd = match session.0 {
        0 => Bytes::new(),
        _ => Bytes::copy_from_slice(&crate::processor::password(session)),
    };
    let (protocol, last_zxid_seen, read_only) = (0, Zxid::ZERO, Some(false));
    ConnectRequest { protocol, last_zxid_seen, timeout_ms, session, passwd, read_only }
}

/// Requests in different kinds of sessions, with their results at a leader, a follower and an observer.
#[test]
fn what_a_local_session_may_do() {
    use LocalSessions::{Off, On, Upgrading};
    let no_ephemeral = Err(ZkError::EphemeralOnLocalSession);
    let in_multi = |code| Ok(Response::Multi(vec![OpResult::Error(0), OpResult::Error(code)]));
    let path = |path: &str| Ok(Response::Path(path.into()));
    let made = |a: &str, b: &str| Ok(Response::Multi(vec![OpResult::Create(a.into()), OpResult::Create(b.into())]));
    let both = multi(&[create("/a", 0), create("/b", 1)]);
    let rows = [
        (Off, create("/a", 0), OpCode::Create, path("/a"), true),
        (On, create("/a", 0), OpCode::Create, path("/a"), false),
        (On, create("/a", 1), OpCode::Create, no_ephemeral.clone(), false),
        (On, create("/a", 3), OpCode::Create2, no_ephemeral, false),
        (On, both.clone(), OpCode::Multi, in_multi(ZkError::SessionExpired.code()), false),
        (Upgrading, create("/a", 0), OpCode::Create, path("/a"), false),
        (Upgrading, create("/a", 1), OpCode::Create, path("/a"), true),
        (Upgrading, both, OpCode::Multi, made("/a", "/b"), true),
        (Upgrading, multi(&[create("/a", 0), create("/b", 2)]), OpCode::Multi, made("/a", "/b0000000001"), false),
        // A container with the flag of an ephemeral znode is a container.
        (Upgrading, create("/a", 1), OpCode::CreateContainer, Ok(Response::Empty), false),
    ];
    for (kind, request, op, expected, global) in rows {
        for at in [3, 1, 4] {
            let what = format!("{kind:?} at {at}: {request:?} as {op:?}");
            let mut net = Net::with(3, 1, local(kind));
            net.run(Duration::from_secs(3));
            assert_eq!(net.leader(), 3);
            let session = net.connect(at, 1, None).session;
            assert_eq!(net.is_global(session), kind == Off, "{what}");
            assert_eq!(session.0 as u64 >> 56, at as u64);
            let outcome = net.write(at, 1, session, 1, &request, op);
            match (&outcome, op) {
                (Ok(Response::PathStat(made, _)), OpCode::CreateContainer) => assert_eq!(made, "/a"),
                _ => assert_eq!(outcome, expected, "{what}"),
            }
            assert_eq!(net.is_global(session), global, "{what}");
            assert_eq!(net.server(at).service().local_sessions().knows(session), !global, "{what}");
            // Every session can be closed. Its ephemeral znodes are deleted, and it can't be continued.
            assert_eq!(net.close(at, 1, session), Ok(Response::Empty), "{what}");
            assert!(!net.is_global(session) && net.server(at).service().local_sessions().is_empty(), "{what}");
            assert_eq!(net.server(at).store().0.tree.ephemerals().len(), 0, "{what}");
            let again = net.try_connect(at, 2, session, Some(false));
            assert!(matches!(again[..], [ToClient::Connected(ConnectResponse { timeout_ms: 0, .. })]), "{again:?}");
        }
    }
}

#[test]
fn local_sessions_resume_only_at_their_server() {
    let mut net = Net::with(3, 0, local(LocalSessions::Upgrading));
    net.run(Duration::from_secs(3));
    for home in [1, 3] {
        let first = net.connect(home, 1, None);
        let again = net.connect(home, 2, Some(&first));
        assert_eq!((again.session, again.timeout_ms), (first.session, first.timeout_ms));
        let elsewhere = net.connect(2, 3, Some(&first));
        assert_eq!(elsewhere.timeout_ms, 0, "nobody else knows it");
        // A global session can move to other servers.
        net.write(home, 2, first.session, 1, &create(&format!("/e{home}"), 1), OpCode::Create).unwrap();
        let moved = net.connect(2, 4, Some(&first));
        assert_eq!((moved.session, moved.timeout_ms), (first.session, first.timeout_ms));
        assert!(net.exists(&format!("/e{home}")));
    }
}

#[test]
fn silent_local_sessions_expire() {
    for at in [1, 3] {
        let mut net = Net::with(3, 0, local(LocalSessions::On));
        net.run(Duration::from_secs(3));
        let (silent, heard) = (net.connect(at, 1, None).session, net.connect(at, 2, None).session);
        for _ in 0..10 {
            net.queue.push_back((ServerId(at), Input::Touched { sessions: vec![heard] }));
            net.run(Duration::from_secs(1));
        }
        assert_eq!(net.said_to(at, 1), [ToClient::Close(CloseReason::SessionEnded(silent))]);
        let local = net.server(at).service().local_sessions();
        assert!(local.is_live(heard) && !local.knows(silent));
        net.write(at, 2, heard, 1, &create("/a", 0), OpCode::Create).unwrap();
    }
}

#[test]
fn closing_a_session_just_after_its_upgrade_removes_it() {
    for at in [1, 3] {
        let mut net = Net::with(3, 0, local(LocalSessions::Upgrading));
        net.run(Duration::from_secs(3));
        let session = net.connect(at, 1, None).session;
        net.said.clear();
        for (request, op, xid) in
            [(create("/e", 1), OpCode::Create, 1), (Request::CloseSession, OpCode::CloseSession, 2)]
        {
            let request = ask(&request, op, session, xid);
            net.queue.push_back((ServerId(at), Input::Submit { conn: ClientConnId(1), request }));
        }
        net.drain();
        let answers: Vec<_> = net.said_to(at, 1);
        assert!(
            matches!(
                &answers[..],
                [ToClient::Reply { xid: 1, outcome: Ok(_), .. }, ToClient::Reply { xid: 2, outcome: Ok(_), .. }]
            ),
            "{answers:?}"
        );
        assert!(!net.is_global(session) && !net.exists("/e"));
    }
}

/// The requests are sent without waiting for replies. A connection expects replies in this order.
#[test]
fn replies_are_sent_in_order_of_requests() {
    use LocalSessions::{Off, On, Upgrading};
    #[derive(Clone, Copy, Debug)]
    enum Sent {
        Write(i32),
        Sync,
        Close,
    }
    use Sent::{Close, Sync, Write};
    let no_ephemeral = Err(ZkError::EphemeralOnLocalSession);
    type Exchange = (Sent, Result<(), ZkError>);
    let rows: [(_, &[Exchange]); 9] = [
        (On, &[(Write(0), Ok(())), (Write(1), no_ephemeral), (Write(0), Ok(())), (Close, Ok(()))]),
        (On, &[(Sync, Ok(())), (Close, Ok(()))]),
        (On, &[(Sync, Ok(())), (Write(1), no_ephemeral), (Sync, Ok(())), (Write(0), Ok(()))]),
        (On, &[(Write(0), Ok(())), (Write(1), no_ephemeral), (Sync, Ok(())), (Close, Ok(()))]),
        (On, &[(Sync, Ok(())), (Sync, Ok(())), (Write(0), Ok(())), (Sync, Ok(())), (Close, Ok(()))]),
        (Upgrading, &[(Sync, Ok(())), (Close, Ok(()))]),
        (Upgrading, &[(Sync, Ok(())), (Write(1), Ok(())), (Sync, Ok(())), (Close, Ok(()))]),
        (Off, &[(Write(0), Ok(())), (Sync, Ok(())), (Write(0), Ok(()))]),
        (Off, &[(Sync, Ok(())), (Write(1), Ok(())), (Sync, Ok(())), (Close, Ok(()))]),
    ];
    for (kind, asked) in rows {
        for at in [1, 3, 4] {
            let mut net = Net::with(3, 1, local(kind));
            net.run(Duration::from_secs(3));
            let (session, other) = (net.connect(at, 1, None).session, net.connect(at, 2, None).session);
            net.said.clear();
            let mut expected = Vec::new();
            let mut requests = vec![(2, ask(&create("/other", 0), OpCode::Create, other, 1))];
            for (xid, (sent, outcome)) in (1..).zip(asked) {
                expected.push((xid, *outcome));
                let request = match sent {
                    Write(flags) => ask(&create(&format!("/{xid}"), *flags), OpCode::Create, session, xid),
                    Sync => Submission::Sync { session, xid, path: "/".into() },
                    Close => ask(&Request::CloseSession, OpCode::CloseSession, session, xid),
                };
                requests.push((1, request));
            }
            for (conn, request) in requests {
                net.queue.push_back((ServerId(at), Input::Submit { conn: ClientConnId(conn), request }));
            }
            net.drain();
            let answers: Vec<_> = net
                .said_to(at, 1)
                .into_iter()
                .map(|msg| match msg {
                    ToClient::Reply { xid, outcome, .. } => (xid, outcome.map(drop)),
                    other => panic!("{other:?}"),
                })
                .collect();
            assert_eq!(answers, expected, "{kind:?} at {at}: {asked:?}");
        }
    }
}

#[test]
fn late_writes_of_closed_sessions_are_rejected() {
    use crate::wire::peer::{Forwarded, PeerMsg};
    let mut net = Net::with(3, 0, local(LocalSessions::Upgrading));
    net.run(Duration::from_secs(3));
    let session = net.connect(1, 1, None).session;
    net.write(1, 1, session, 1, &create("/e", 1), OpCode::Create).unwrap();
    net.close(1, 1, session).unwrap();
    let other = SessionId(session.0 + 1);
    for (session, path, made) in [(session, "/late", false), (other, "/local", true)] {
        let Submission::Write { body, .. } = ask(&create(path, 0), OpCode::Create, session, 7) else { panic!() };
        let forwarded = Forwarded { session, cxid: 7, op: OpCode::Create.code(), body, auth: vec![] };
        let (to, _) = net.ends.iter().find(|(_, (other, _))| *other == ServerId(1)).map(|(c, e)| (*c, *e)).unwrap();
        net.queue.push_back((ServerId(3), Input::Packet { conn: to, msg: PeerMsg::Request(forwarded) }));
        net.drain();
        assert_eq!(net.exists(path), made, "{path}");
    }
}

/// Requests that arrive on the connection that a session has left.
#[test]
fn requests_on_an_old_connection_are_rejected() {
    for (old, new) in [(1, 2), (1, 3), (3, 1)] {
        let mut net = Net::new(3, 0);
        net.run(Duration::from_secs(3));
        let session = net.connect(old, 1, None);
        net.connect(new, 2, Some(&session));
        let session = session.session;
        net.write(new, 2, session, 1, &create("/e", 1), OpCode::Create).unwrap();
        let what = format!("from {old} to {new}");
        // Reads and syncs are still answered. A write closes the connection, either as its reply or at once.
        let synced = net.submit(old, 1, Submission::Sync { session, xid: 4, path: "/".into() });
        assert!(matches!(synced[..], [ToClient::Reply { xid: 4, outcome: Ok(_), .. }]), "{what}: {synced:?}");
        for request in [create("/a", 0), multi(&[create("/b", 0)])] {
            let op = if matches!(request, Request::Multi { .. }) { OpCode::Multi } else { OpCode::Create };
            let said = net.submit(old, 1, ask(&request, op, session, 5));
            let moved = matches!(&said[..], [ToClient::Reply { outcome: Err(ZkError::SessionMoved), .. }]);
            assert!(moved || said == [MOVED], "{what}: {said:?}");
        }
        assert!(!net.exists("/a") && !net.exists("/b"));
        // A closeSession ends the session from any connection.
        let said = net.submit(old, 1, ask(&Request::CloseSession, OpCode::CloseSession, session, 6));
        if said != [MOVED] {
            assert!(matches!(said[..], [ToClient::Reply { xid: 6, outcome: Ok(_), .. }]), "{what}: {said:?}");
            assert!(!net.is_global(session) && !net.exists("/e"), "{what}");
        }
    }
}

#[test]
fn other_connections_cannot_use_a_session() {
    let mut net = Net::new(3, 0);
    net.run(Duration::from_secs(3));
    let first = net.connect(1, 1, None);
    // The client moves before it has sent a request.
    net.connect(2, 2, Some(&first));
    let said = net.submit(1, 1, ask(&create("/a", 0), OpCode::Create, first.session, 1));
    assert!(matches!(said[..], [ToClient::Reply { outcome: Err(ZkError::SessionMoved), .. }]), "{said:?}");
    net.write(2, 2, first.session, 1, &create("/a", 0), OpCode::Create).unwrap();
}

/// A continued session has the timeout of its new connection, not that of the old one. This is tested at a leader, a
/// follower and an observer, for all combinations of servers, and for local sessions.
#[test]
fn a_resumed_session_gets_the_timeout_of_its_new_connection() {
    use LocalSessions::{Off, On, Upgrading};
    let ways = [(3, 3), (1, 1), (4, 4), (1, 3), (3, 1), (1, 2), (4, 1), (2, 4), (3, 4)].map(|(a, b)| (Off, a, b));
    let local_ones = [(On, 3, 3), (On, 1, 1), (Upgrading, 3, 3), (Upgrading, 1, 1), (Upgrading, 4, 4)];
    for (kind, old, new) in ways.into_iter().chain(local_ones) {
        let wishes = [(-1, 4000), (5000, 5000), (20_000, 20_000), (i32::MAX, 40_000)];
        for ((wished, granted), heard) in wishes.into_iter().flat_map(|wish| [(wish, true), (wish, false)]) {
            // An upgraded session first gets its original timeout, and a server that it has left may report that one
            // late. The next sign of life corrects this.
            if !heard && (kind == Upgrading || (old != new && granted < 10_000)) {
                continue;
            }
            let what = format!("{kind:?}, from {old} to {new}, {wished}, heard again: {heard}");
            let mut net = Net::with(3, 1, local(kind));
            net.run(Duration::from_secs(3));
            assert_eq!(net.leader(), 3);
            let session = net.wish(old, 1, SessionId(0), 10_000).session;
            // This report reaches the leader after the client is gone.
            net.queue.push_back((ServerId(old), Input::Touched { sessions: vec![session] }));
            net.drain();
            assert_eq!(net.wish(new, 2, session, wished).timeout_ms, granted, "{what}");
            if kind == Upgrading {
                net.write(new, 2, session, 1, &create("/e", 1), OpCode::Create).unwrap();
                assert!(net.is_global(session), "{what}");
            }
            if heard {
                net.run(Duration::from_millis(1500));
                net.queue.push_back((ServerId(new), Input::Touched { sessions: vec![session] }));
            }
            net.run(Duration::from_millis(granted as u64 - 100));
            let lives =
                |net: &Net| net.is_global(session) || net.server(new).service().local_sessions().is_live(session);
            assert!(lives(&net), "{what}: it ends too early");
            net.run(Duration::from_millis(3600));
            assert!(!lives(&net), "{what}: it ends too late");
        }
    }
}

/// Both connections wait for the leader's answer. The last one gets the session, with its own timeout.
#[test]
fn two_connections_can_resume_a_session_at_once() {
    for (first, last) in [(4000, 20_000), (20_000, 4000)] {
        let mut net = Net::new(3, 0);
        net.run(Duration::from_secs(3));
        let session = net.wish(1, 1, SessionId(0), 10_000).session;
        net.hold(3);
        net.said.clear();
        for (conn, wished) in [(2, first), (3, last)] {
            let request = Submission::Connect(connect_request(session, wished));
            net.queue.push_back((ServerId(1), Input::Submit { conn: ClientConnId(conn), request }));
        }
        net.drain();
        assert_eq!((net.said_to(1, 1), net.said_to(1, 2)), (vec![MOVED], vec![]), "the leader has not spoken");
        net.release(3, usize::MAX);
        let said = net.said_to(1, 2);
        assert!(
            matches!(said[..], [ToClient::Connected(ConnectResponse { timeout_ms, .. }), MOVED] if timeout_ms == first)
        );
        let said = net.said_to(1, 3);
        assert!(matches!(said[..], [ToClient::Connected(ConnectResponse { timeout_ms, .. })] if timeout_ms == last));
        net.run(Duration::from_millis(last as u64 - 100));
        assert!(net.is_global(session));
        net.run(Duration::from_millis(3000));
        assert!(!net.is_global(session));
    }
}

/// Session ids and passwords can be guessed. Requests for sessions that no longer exist must not use up the memory.
#[test]
fn rejected_sessions_use_no_memory() {
    for at in [3, 1, 4] {
        let mut net = Net::with(3, 1, ServiceRules::default());
        net.run(Duration::from_secs(3));
        let live = net.wish(at, 1, SessionId(0), 10_000).session;
        for n in 1..100 {
            let refused = net.wish(at, 1 + n, SessionId(live.0 + n as i64), 10_000);
            assert_eq!((refused.timeout_ms, refused.session), (0, SessionId(0)));
        }
        assert_eq!(net.server(at).service().granted_timeouts.keys().collect::<Vec<_>>(), [&live], "at {at}");
        net.close(at, 1, live).unwrap();
        assert!(net.server(at).service().granted_timeouts.is_empty(), "at {at}");
    }
}

/// A new leader starts with the original timeouts, which are all that the servers share.
#[test]
fn a_new_leader_only_knows_the_original_timeouts() {
    for (opened, resumed) in [(20_000, 4000), (4000, 20_000)] {
        let mut net = Net::new(3, 0);
        net.run(Duration::from_secs(3));
        let session = net.wish(1, 1, SessionId(0), opened).session;
        assert_eq!(net.wish(1, 2, session, resumed).timeout_ms, resumed);
        net.kill(3);
        let mut waited = 0;
        while net.server(2).service().tracker().is_none() {
            net.run(Duration::from_millis(100));
            waited += 100;
            assert!(waited < 3000, "somebody leads");
        }
        net.run(Duration::from_millis(opened as u64 - 200));
        assert!(net.is_global(session), "{opened}");
        net.run(Duration::from_millis(2300));
        assert!(!net.is_global(session), "{opened}");
    }
}

fn without_leader(local_sessions: LocalSessions) -> Net {
    let mut net = Net::with(3, 0, ServiceRules { read_only: true, local_sessions, ..ServiceRules::default() });
    net.run(Duration::from_secs(3));
    let session = net.connect(1, 1, None).session;
    net.write(1, 1, session, 1, &create("/kept", 0), OpCode::Create).unwrap();
    net.kill(2);
    net.kill(3);
    net
}

#[test]
fn a_server_without_a_leader_serves_reads_after_a_while_and_until_it_has_one() {
    let mut net = without_leader(LocalSessions::On);
    net.run(Duration::from_millis(1900));
    assert_eq!(net.server(1).service().serving(), None);
    let said = net.try_connect(1, 2, SessionId(0), Some(true));
    assert_eq!(said, [ToClient::Close(CloseReason::NotServing)]);
    net.run(Duration::from_secs(13));
    assert!(net.server(1).service().is_read_only());
    let said = net.try_connect(1, 3, SessionId(0), Some(true));
    let session = match &said[..] {
        [ToClient::Connected(ConnectResponse { session, read_only: Some(true), timeout_ms: 6000, .. })] => *session,
        other => panic!("{other:?}"),
    };
    for (request, op) in [
        (create("/a", 0), OpCode::Create),
        (create("/a", 1), OpCode::Create),
        (delete("/kept"), OpCode::Delete),
        (multi(&[]), OpCode::Multi),
    ] {
        assert_eq!(net.write(1, 3, session, 1, &request, op), Err(ZkError::NotReadOnly), "{request:?}");
    }
    let synced = net.submit(1, 3, Submission::Sync { session, xid: 4, path: "/".into() });
    assert!(matches!(synced[..], [ToClient::Reply { xid: 4, outcome: Err(ZkError::NotReadOnly), .. }]), "{synced:?}");
    assert!(net.exists("/kept"));
    assert_eq!(net.close(1, 3, session), Ok(Response::Empty));
    // There is a quorum again.
    let said = net.try_connect(1, 4, SessionId(0), Some(true));
    assert!(matches!(said[..], [ToClient::Connected(_)]));
    net.start(2);
    net.run(Duration::from_secs(5));
    net.leader();
    assert!(!net.server(1).service().is_read_only() && net.server(1).service().serving().is_some());
    assert!(net.server(1).service().local_sessions().is_empty());
}

#[test]
fn read_only_servers_accept_only_some_clients() {
    use LocalSessions::{Off, On};
    let closed = || vec![ToClient::Close(CloseReason::NotServing)];
    let no_session = || vec![ToClient::NoSession(ZkError::NotReadOnly)];
    for (kind, fresh, flag, expected) in [
        (On, true, None, Some(closed())),
        (On, true, Some(false), Some(closed())),
        (On, true, Some(true), None),
        (Off, true, Some(true), Some(no_session())),
        (Off, false, Some(true), Some(closed())),
        (Off, false, Some(false), Some(closed())),
        (On, false, Some(false), Some(closed())),
    ] {
        let mut net = without_leader(kind);
        net.run(Duration::from_secs(15));
        let session = if fresh { SessionId(0) } else { SessionId(0x0200_0000_0000_0001) };
        let said = net.try_connect(1, 2, session, flag);
        match expected {
            Some(expected) => assert_eq!(said, expected, "{kind:?} {fresh} {flag:?}"),
            None => assert!(matches!(said[..], [ToClient::Connected(_)]), "{said:?}"),
        }
    }
    let mut net = without_leader(On);
    net.run(Duration::from_secs(15));
    let said = net.try_connect(1, 2, SessionId(0x0200_0000_0000_0001), Some(true));
    assert!(
        matches!(said[..], [ToClient::Connected(ConnectResponse { timeout_ms: 0, read_only: Some(false), .. })]),
        "{said:?}"
    );
}

#[test]
fn a_restarted_server_serves_its_whole_log_read_only_and_later_drops_what_was_not_committed() {
    for is_committed in [false, true] {
        let rules = ServiceRules { read_only: true, local_sessions: LocalSessions::On, ..ServiceRules::default() };
        let mut net = Net::with(3, 0, rules);
        net.run(Duration::from_secs(3));
        assert_eq!(net.leader(), 3);
        let session = net.connect(3, 1, None).session;
        net.write(3, 1, session, 1, &create("/kept", 0), OpCode::Create).unwrap();
        net.write(3, 1, session, 2, &create("/last", 0), OpCode::Create).unwrap();
        (1..=3).for_each(|id| net.kill(id));
        if !is_committed {
            for id in [1, 2] {
                net.disks.get_mut(&ServerId(id)).unwrap().entries.pop();
            }
        }
        let shown = |net: &Net| ["/kept", "/last"].map(|path| net.server(3).store().0.tree.exists(path));

        net.start(3);
        net.run(Duration::from_secs(5));
        assert!(net.server(3).service().is_read_only());
        assert_eq!(shown(&net), [true, true]);

        net.hold(3);
        net.start(1);
        net.start(2);
        net.run(Duration::from_secs(30));
        net.leader();
        net.release(3, 0);
        net.run(Duration::from_secs(90));
        assert_eq!(net.server(3).service().serving().map(|serving| serving.role), Some(ServerState::Following));
        assert_eq!((shown(&net), net.server(3).peer().is_tree_tentative()), ([true, is_committed], false));
    }
}

#[test]
fn a_server_that_has_served_its_log_read_only_can_lead() {
    let mut net = without_leader(LocalSessions::On);
    net.kill(1);
    net.disks.get_mut(&ServerId(2)).unwrap().entries.pop();
    net.start(1);
    net.run(Duration::from_secs(5));
    assert!(net.server(1).service().is_read_only());

    net.start(2);
    net.run(Duration::from_secs(5));
    assert_eq!(net.leader(), 1);
    assert!(net.server(2).store().0.tree.exists("/kept"));
}

/// The snapshot of a sync that has not ended may be incomplete, and an empty disk may have replaced one with data.
#[test]
fn incomplete_state_is_not_served() {
    use crate::wire::notification::{Notification, Vote};
    use crate::wire::peer::PeerMsg;
    use DiskIntegrity::{Empty, Intact};
    for (snap, accepted, integrity, expected) in
        [(false, 0, Intact, true), (true, 0, Intact, false), (false, 1, Intact, true), (false, 0, Empty, false)]
    {
        let ensemble = Net::new(3, 0).ensemble;
        let mut config = Config::new(ServerId(1), ensemble);
        config.service.read_only = true;
        let mut now = Now { mono: Instant::ZERO, wall_ms: 0 };
        let mut fx = Effects::quiet();
        let disk = Recovered { accepted: Epoch(accepted), integrity, ..Recovered::empty() };
        let mut server = Server::start(config, 1, disk, Unshared::default(), now, &mut fx);
        let mut step = |now, input| {
            let mut queue = VecDeque::from([input]);
            while let Some(input) = queue.pop_front() {
                server.step(now, input, &mut fx);
                let stored = fx.drain().filter_map(|effect| match effect {
                    Effect::Store { lsn, .. } => Some(Input::Synced { upto: lsn }),
                    _ => None,
                });
                queue.extend(stored);
            }
            (server.next_deadline(), server.service().is_read_only(), server.store().0.tree.exists("/never"))
        };
        if snap {
            let vote = Vote { epoch: Epoch(0), zxid: Zxid::ZERO, leader: ServerId(3) };
            let note =
                Notification { state: ServerState::Looking, vote, round: 1, version: 2, config: Default::default() };
            let mut tree = Tree::new();
            let header = crate::wire::txn::TxnHeader {
                session: SessionId(5),
                cxid: 1,
                zxid: Zxid::new(Epoch(1), 1),
                time_ms: 1,
            };
            let wanted = crate::processor::PrepRequest::LocalClient(create("/never", 0));
            let txn = crate::processor::Prep::new(false).prepare(&tree, header, &[], wanted);
            tree.apply(&txn);
            let conn = ConnId(1);
            step(now, Input::Notification { from: ServerId(3), notification: note });
            now.mono = now.mono + Duration::from_millis(200);
            for input in [
                Input::Tick,
                Input::Connected { to: ServerId(3), conn },
                Input::Packet { conn, msg: PeerMsg::LeaderInfo { epoch: Epoch(1), protocol: 0x10000 } },
                Input::Packet { conn, msg: PeerMsg::Snap { zxid: Zxid::new(Epoch(1), 1), body: tree.write_body() } },
            ] {
                step(now, input);
            }
            let (_, _, taken_over) = step(now, Input::Closed { conn });
            assert!(taken_over);
        }
        let end = now.mono + Duration::from_secs(90);
        let mut served = false;
        loop {
            let (next, read_only, _) = step(now, Input::Tick);
            served |= read_only;
            match next {
                Some((at, _)) if at <= end => now.mono = now.mono.max(at),
                _ => break,
            }
        }
        assert_eq!(served, expected, "snapshot {snap}, promised {accepted}, {integrity:?}");
    }
}

#[test]
fn a_write_that_the_driver_refuses_is_answered_in_its_turn_and_not_logged() {
    let mut net = Net::new(3, 0);
    net.run(Duration::from_secs(2));

    for at in 1..=3 {
        let session = net.connect(at, 1, None).session;
        let before = net.server(at).status().logged;
        let replies = net.submit(at, 1, Submission::Refused { session, xid: 7 });
        assert_eq!(replies, [ToClient::Reply { xid: 7, zxid: before, outcome: Err(ZkError::BadArguments) }]);
        assert_eq!(net.server(at).status().logged, before);

        assert_eq!(net.submit(at, 2, Submission::Filler), []);
        assert_eq!(Some(net.server(at).status().committed), before.next());
    }
}
