use super::*;
use crate::wire::client::{AddWatchMode, EventKind, WatchLists, WatchType, request_frame};
use crate::wire::record::Stat;
use bytes::{BufMut as _, BytesMut};

/// A frame in the form that `on_frame` takes.
pub(super) fn frame(xid: i32, request: &Request) -> Bytes {
    request_frame(xid, request).slice(4..)
}

fn open_conn() -> ClientConn {
    open_conn_of(ClientConn::new(ClientConnId(1), "127.0.0.1"))
}

/// Completes the handshake of `conn`.
pub(super) fn open_conn_of(mut conn: ClientConn) -> ClientConn {
    let mut out = Vec::new();
    let connect = ConnectRequest {
        protocol: 0,
        last_zxid_seen: Zxid::ZERO,
        timeout_ms: 1000,
        session: SessionId(0),
        passwd: Bytes::from_static(&[0; 16]),
        read_only: Some(false),
    };
    conn.on_frame(connect.frame().slice(4..), &mut out);
    assert_eq!(out, [ClientConnEffect::Submit(Submission::Connect(connect))]);
    out.clear();
    let response = ConnectResponse {
        timeout_ms: 4000,
        session: SessionId(7),
        passwd: Bytes::from_static(&[1; 16]),
        read_only: Some(false),
    };
    conn.on_server(ToClient::Connected(response.clone()), &mut out);
    assert_eq!(out, [ClientConnEffect::Write(response.frame())]);
    assert_eq!((conn.session(), conn.session_timeout_ms()), (Some(SessionId(7)), Some(4000)));
    conn
}

pub(super) fn get(path: &str) -> Request {
    Request::GetData { path: path.into(), watch: false }
}

pub(super) fn set(path: &str) -> Request {
    Request::SetData { path: path.into(), data: None, version: -1 }
}

#[test]
fn reads_wait_for_earlier_writes_but_pings_do_not() {
    let mut conn = open_conn();
    let mut out = Vec::new();
    conn.on_frame(frame(1, &set("/a")), &mut out);
    conn.on_frame(frame(2, &get("/a")), &mut out);
    conn.on_frame(frame(-2, &Request::Ping), &mut out);
    assert!(matches!(
        out.as_slice(),
        [ClientConnEffect::Submit(Submission::Write { xid: 1, .. }), ClientConnEffect::Write(_)]
    ));
    assert_eq!(conn.pending(), 2);
    out.clear();
    let stat = Stat::default();
    conn.on_server(ToClient::Reply { xid: 1, zxid: Zxid(5), outcome: Ok(Response::Stat(stat)) }, &mut out);
    assert!(matches!(out.as_slice(), [ClientConnEffect::Write(_), ClientConnEffect::Read { xid: 2, .. }]));
    out.clear();
    conn.on_read(2, Zxid(5), Err(ZkError::NoNode), Vec::new(), &mut out);
    assert_eq!(out, [ClientConnEffect::Write(reply_frame(2, Zxid(5), &Err(ZkError::NoNode)))]);
    assert_eq!(conn.pending(), 0);
}

#[test]
fn writes_wait_for_earlier_waiting_reads() {
    let mut conn = open_conn();
    let mut out = Vec::new();
    for (xid, request) in
        [(1, set("/a")), (2, get("/a")), (3, set("/a")), (4, set("/a")), (5, get("/a")), (6, set("/a"))]
    {
        conn.on_frame(frame(xid, &request), &mut out);
    }
    assert!(matches!(out.as_slice(), [ClientConnEffect::Submit(Submission::Write { xid: 1, .. })]), "{out:?}");
    out.clear();
    conn.on_server(ToClient::Reply { xid: 1, zxid: Zxid(5), outcome: Ok(Response::Empty) }, &mut out);
    assert!(matches!(out.as_slice(), [ClientConnEffect::Write(_), ClientConnEffect::Read { xid: 2, .. }]), "{out:?}");
    out.clear();
    conn.on_read(2, Zxid(5), Err(ZkError::NoNode), Vec::new(), &mut out);
    let [ClientConnEffect::Write(_), ClientConnEffect::Submit(third), ClientConnEffect::Submit(fourth)] =
        out.as_slice()
    else {
        panic!("{out:?}");
    };
    assert!(matches!(third, Submission::Write { xid: 3, .. }) && matches!(fourth, Submission::Write { xid: 4, .. }));
    out.clear();
    conn.on_server(ToClient::Reply { xid: 3, zxid: Zxid(6), outcome: Ok(Response::Empty) }, &mut out);
    conn.on_server(ToClient::Reply { xid: 4, zxid: Zxid(7), outcome: Ok(Response::Empty) }, &mut out);
    conn.on_read(5, Zxid(7), Err(ZkError::NoNode), Vec::new(), &mut out);
    assert!(matches!(out.last(), Some(ClientConnEffect::Submit(Submission::Write { xid: 6, .. }))), "{out:?}");
}

#[test]
fn an_invalid_handshake_closes_and_invalid_requests_are_answered() {
    let mut conn = ClientConn::new(ClientConnId(1), "127.0.0.1");
    let mut out = Vec::new();
    conn.on_frame(Bytes::from_static(b"whatever"), &mut out);
    assert!(matches!(out.as_slice(), [ClientConnEffect::Close(CloseReason::BadRequest(_))]));
    assert!(conn.is_closed());

    let mut conn = open_conn();
    out.clear();
    conn.on_frame(frame(1, &set("/a")), &mut out);
    // A getData without a path, then an unknown opcode.
    conn.on_frame(Bytes::from_static(&[0, 0, 0, 2, 0, 0, 0, 4]), &mut out);
    conn.on_frame(Bytes::from_static(&[0, 0, 0, 3, 0, 0, 1, 0]), &mut out);
    assert_eq!(out.len(), 1, "both wait behind the write");
    out.clear();
    conn.on_server(ToClient::Reply { xid: 1, zxid: Zxid(9), outcome: Ok(Response::Empty) }, &mut out);
    assert_eq!(
        out[1..3],
        [
            ClientConnEffect::Write(reply_frame(2, Zxid(9), &Err(ZkError::MarshallingError))),
            ClientConnEffect::Write(reply_frame(3, Zxid(-1), &Err(ZkError::Unimplemented))),
        ]
    );
    assert!(matches!(out.get(3), Some(ClientConnEffect::Close(CloseReason::UnsupportedOperation(_)))));
}

#[test]
fn requests_after_close_session_are_ignored() {
    let mut conn = open_conn();
    let mut out = Vec::new();
    conn.on_frame(frame(1, &Request::CloseSession), &mut out);
    conn.on_frame(frame(2, &get("/")), &mut out);
    assert_eq!(out.len(), 1);
    out.clear();
    conn.on_server(ToClient::Reply { xid: 1, zxid: Zxid(3), outcome: Ok(Response::Empty) }, &mut out);
    assert!(matches!(
        out.as_slice(),
        [ClientConnEffect::Write(_), ClientConnEffect::Close(CloseReason::SessionEnded(SessionId(7)))]
    ));
}

#[test]
fn expired_sessions_are_reported_and_closed() {
    let mut conn = ClientConn::new(ClientConnId(1), "127.0.0.1");
    let mut out = Vec::new();
    let connect = ConnectRequest {
        protocol: 0,
        last_zxid_seen: Zxid::ZERO,
        timeout_ms: 1000,
        session: SessionId(5),
        passwd: Bytes::from_static(&[0; 16]),
        read_only: None,
    };
    conn.on_frame(connect.frame().slice(4..), &mut out);
    out.clear();
    let refused =
        ConnectResponse { timeout_ms: 0, session: SessionId(0), passwd: Bytes::from_static(&[0; 16]), read_only: None };
    conn.on_server(ToClient::Connected(refused.clone()), &mut out);
    assert_eq!(
        out,
        [ClientConnEffect::Write(refused.frame()), ClientConnEffect::Close(CloseReason::SessionEnded(SessionId(0)))]
    );
}

/// Requests that are answered without the server or the tree: the error, its zxid, and whether the connection ends.
#[test]
fn forbidden_operations_are_rejected() {
    let body = Bytes::from_static(b"\0\0\0\x02/a\0\0\0\0");
    for (op, error, zxid, closes) in [
        (OpCode::Check.code(), ZkError::Unimplemented, -1, true),
        (OpCode::CreateSession.code(), ZkError::Unimplemented, -1, true),
        (OpCode::DeleteContainer.code(), ZkError::BadArguments, 0, false),
        (0, ZkError::Unimplemented, -1, true),
        (-1, ZkError::Unimplemented, -1, true),
        (10, ZkError::Unimplemented, -1, true),
        (i32::MAX, ZkError::Unimplemented, -1, true),
    ] {
        let mut conn = open_conn();
        let mut out = Vec::new();
        let mut asked = BytesMut::new();
        RequestHeader { xid: 5, op }.encode(&mut asked);
        asked.extend_from_slice(&body);
        conn.on_frame(asked.freeze(), &mut out);
        assert_eq!(out.first(), Some(&ClientConnEffect::Write(reply_frame(5, Zxid(zxid), &Err(error)))), "{op}");
        assert_eq!(
            matches!(out.get(1), Some(ClientConnEffect::Close(CloseReason::UnsupportedOperation(_)))),
            closes,
            "{op}: {out:?}"
        );
        assert_eq!((out.len(), conn.is_closed()), (1 + usize::from(closes), closes), "{op}");
    }
}

#[test]
fn a_frame_without_a_header_closes_without_an_answer() {
    for frame in [&b""[..], b"\0", b"\0\0\0\x01\0\0\0"] {
        let mut conn = open_conn();
        let mut out = Vec::new();
        conn.on_frame(Bytes::from_static(frame), &mut out);
        assert!(matches!(&out[..], [ClientConnEffect::Close(CloseReason::BadRequest(_))]), "{frame:?}: {out:?}");
    }
}

/// Every kind of read is answered from the tree in its turn. A truncated one is rejected, and the connection continues.
#[test]
fn reads_are_answered_in_order_and_invalid_ones_rejected() {
    let path = || String::from("/a");
    let lists = WatchLists { data: vec![path()], ..WatchLists::default() };
    for (request, has_body) in [
        (Request::Exists { path: path(), watch: true }, true),
        (get("/a"), true),
        (Request::GetAcl { path: path() }, true),
        (Request::GetChildren { path: path(), watch: false }, true),
        (Request::GetChildren2 { path: path(), watch: false }, true),
        (Request::GetAllChildrenNumber { path: path() }, true),
        (Request::GetEphemerals { prefix: Some(path()) }, true),
        (Request::MultiRead { ops: vec![get("/a")] }, true),
        (Request::SetWatches { relative: Zxid(1), data: vec![], exist: vec![], child: vec![] }, true),
        (Request::SetWatches2(Box::new(lists)), true),
        (Request::AddWatch { path: path(), mode: AddWatchMode::Persistent }, true),
        (Request::CheckWatches { path: path(), kind: WatchType::Any }, true),
        (Request::RemoveWatches { path: path(), kind: WatchType::Any }, true),
        (Request::WhoAmI, false),
    ] {
        let mut conn = open_conn();
        let mut out = Vec::new();
        let whole = frame(4, &request);
        conn.on_frame(frame(3, &set("/a")), &mut out);
        conn.on_frame(whole.clone(), &mut out);
        conn.on_frame(whole.slice(..whole.len() - usize::from(has_body)), &mut out);
        assert_eq!(out.len(), 1, "{request:?} waits behind the write");
        out.clear();
        conn.on_server(ToClient::Reply { xid: 3, zxid: Zxid(9), outcome: Ok(Response::Empty) }, &mut out);
        assert_eq!(out.get(1..), Some(&[ClientConnEffect::Read { xid: 4, request: request.clone() }][..]));
        out.clear();
        conn.on_read(4, Zxid(9), Err(ZkError::NoNode), Vec::new(), &mut out);
        if has_body {
            let refused = ClientConnEffect::Write(reply_frame(4, Zxid(9), &Err(ZkError::MarshallingError)));
            assert_eq!(out.get(1..), Some(&[refused][..]), "{request:?}");
        }
        assert!(!conn.is_closed());
    }
}

/// A multiRead may only contain getData and getChildren.
#[test]
fn multi_read_rejects_other_operations() {
    for member in [Request::Exists { path: "/".into(), watch: false }, set("/a"), Request::Ping] {
        let mut conn = open_conn();
        let mut out = Vec::new();
        conn.on_frame(frame(4, &Request::MultiRead { ops: vec![get("/a"), member.clone()] }), &mut out);
        let refused = ClientConnEffect::Write(reply_frame(4, Zxid(0), &Err(ZkError::MarshallingError)));
        assert_eq!(out, [refused], "{member:?}");
    }
}

#[test]
fn events_are_sent_before_waiting_reads() {
    let mut conn = open_conn();
    let mut out = Vec::new();
    conn.on_frame(frame(1, &get("/a")), &mut out);
    let event = WatcherEvent { kind: EventKind::DataChanged, path: "/a".into() };
    conn.on_server(ToClient::Event(event.clone()), &mut out);
    let missed = WatcherEvent { kind: EventKind::Deleted, path: "/b".into() };
    conn.on_read(1, Zxid(5), Err(ZkError::NoNode), vec![missed.clone()], &mut out);
    let expected = [
        ClientConnEffect::Write(event_frame(EVENT_ZXID, &event)),
        ClientConnEffect::Write(event_frame(EVENT_ZXID, &missed)),
        ClientConnEffect::Write(reply_frame(1, Zxid(5), &Err(ZkError::NoNode))),
    ];
    assert_eq!(out.get(1..), Some(&expected[..]));
}

#[test]
fn new_identities_are_reported_once() {
    let mut conn = open_conn();
    let mut out = Vec::new();
    let user = Id { scheme: "digest".into(), id: "u:h".into() };
    conn.identify(vec![user.clone()], &mut out);
    conn.identify(vec![user.clone()], &mut out);
    assert_eq!(out, [ClientConnEffect::Identified]);
    assert_eq!(conn.auth().get(1..), Some(&[user][..]));
}

#[test]
fn late_requests_are_rejected_unless_a_session_needs_them() {
    let frame = |op: OpCode| {
        let mut frame = BytesMut::new();
        frame.put_i32(7);
        frame.put_i32(op.code());
        frame.freeze()
    };
    for (op, refused) in [
        (OpCode::Create, true),
        (OpCode::GetData, true),
        (OpCode::Sync, true),
        (OpCode::Multi, true),
        (OpCode::Ping, false),
        (OpCode::CloseSession, false),
        (OpCode::CreateSession, false),
        (OpCode::Auth, false),
    ] {
        let mut conn = ClientConn::new(ClientConnId(1), "127.0.0.1");
        let mut out = Vec::new();
        assert!(!conn.reject_late(&frame(op), &mut out), "no session yet");
        conn.state = ClientConnState::Open { session: SessionId(5), timeout_ms: 4000 };
        assert_eq!(conn.reject_late(&frame(op), &mut out), refused, "{op:?}");
        let answer = reply_frame(7, Zxid::ZERO, &Err(ZkError::ThrottledOp));
        assert_eq!(out, if refused { vec![ClientConnEffect::Write(answer)] } else { vec![] }, "{op:?}");
    }
}

#[test]
fn a_session_moved_error_in_a_multi_closes_the_connection() {
    for (code, ends) in [(ZkError::SessionMoved, true), (ZkError::NoNode, false)] {
        let mut conn = ClientConn::new(ClientConnId(1), "127.0.0.1");
        conn.state = ClientConnState::Open { session: SessionId(5), timeout_ms: 4000 };
        conn.queue.push_back(Pending::Submitted { xid: 3, closes: false, is_read: false });
        let mut out = Vec::new();
        let results = vec![OpResult::Error(0), OpResult::Error(code.code())];
        conn.on_server(ToClient::Reply { xid: 3, zxid: Zxid(9), outcome: Ok(Response::Multi(results)) }, &mut out);
        assert_eq!(conn.is_closed(), ends, "{code:?}");
        assert_eq!(out == [ClientConnEffect::Close(CloseReason::SessionMoved)], ends, "{out:?}");
    }
}

#[test]
fn rejected_clients_get_an_error() {
    let mut conn = ClientConn::new(ClientConnId(1), "127.0.0.1");
    conn.state = ClientConnState::Connecting { early: Vec::new() };
    let mut out = Vec::new();
    conn.on_server(ToClient::NoSession(ZkError::NotReadOnly), &mut out);
    let told = reply_frame(0, Zxid::ZERO, &Err(ZkError::NotReadOnly));
    assert_eq!(told.len(), 4 + 16);
    assert_eq!(out, [ClientConnEffect::Write(told), ClientConnEffect::Close(CloseReason::NotServing)]);
}
