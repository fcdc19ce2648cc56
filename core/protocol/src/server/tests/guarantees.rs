//! Tests of what a server guarantees its clients, with real connections at a leader, a follower and an observer.

use super::*;
use crate::client_conn::{ClientConn, ClientConnEffect};
use crate::effect::CloseReason;
use crate::processor::Requester;
use crate::wire::client::{
    AddWatchMode, EventKind, OpResult, ReplyHeader, RequestHeader, WatcherEvent, request_frame, xid,
};
use alloc::string::{String, ToString};

const LEADER: i64 = 3;
const FOLLOWER: i64 = 1;
const OTHER_FOLLOWER: i64 = 2;
const OBSERVER: i64 = 4;

/// A message that a client has received.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Got {
    Connected(ConnectResponse),
    Event(EventKind, String),
    Reply { xid: i32, zxid: Zxid, outcome: Outcome },
    Closed(CloseReason),
}

/// An ensemble with clients.
struct Clients {
    net: Net,
    conns: BTreeMap<ClientConnId, (ServerId, ClientConn)>,
    /// The operations that were requested, by request number.
    asked: BTreeMap<(ClientConnId, i32), OpCode>,
    reads: VecDeque<(ClientConnId, i32, Request)>,
    got: BTreeMap<ClientConnId, Vec<Got>>,
}

impl Clients {
    /// Three voters and an observer, with a leader.
    fn open() -> Clients {
        let mut net = Net::new(3, 1);
        net.run(Duration::from_secs(3));
        assert_eq!(net.leader(), LEADER);
        let (conns, asked) = (BTreeMap::new(), BTreeMap::new());
        Clients { net, conns, asked, reads: VecDeque::new(), got: BTreeMap::new() }
    }

    /// Connects a client with a new session to a server.
    fn client(&mut self, at: i64, conn: u64) -> ConnectResponse {
        match &self.connect(at, conn, Zxid::ZERO, None)[..] {
            [Got::Connected(response)] => response.clone(),
            other => panic!("not connected: {other:?}"),
        }
    }

    fn connect(&mut self, at: i64, conn: u64, seen: Zxid, old: Option<&ConnectResponse>) -> Vec<Got> {
        let request = ConnectRequest {
            protocol: 0,
            last_zxid_seen: seen,
            timeout_ms: 6000,
            session: old.map_or(SessionId(0), |old| old.session),
            passwd: old.map_or(Bytes::from_static(&[0; 16]), |old| old.passwd.clone()),
            read_only: Some(false),
        };
        self.conns.insert(ClientConnId(conn), (ServerId(at), ClientConn::new(ClientConnId(conn), "10.0.0.1")));
        self.frame(conn, request.frame());
        self.settle();
        self.take(conn)
    }

    fn frame(&mut self, conn: u64, frame: Bytes) {
        let mut out = Vec::new();
        if let Some((_, state_machine)) = self.conns.get_mut(&ClientConnId(conn)) {
            state_machine.on_frame(frame.slice(4..), &mut out);
        }
        self.carry_out(ClientConnId(conn), out);
    }

    /// Sends requests without waiting for replies, numbered from `first`.
    fn send(&mut self, conn: u64, first: i32, requests: &[Request]) {
        for (xid, request) in (first..).zip(requests) {
            self.asked.insert((ClientConnId(conn), xid), request.op());
            self.frame(conn, request_frame(xid, request));
        }
    }

    /// Like [`Clients::send`], but returns everything that the client has received since the last call.
    fn ask(&mut self, conn: u64, first: i32, requests: &[Request]) -> Vec<Got> {
        self.send(conn, first, requests);
        self.settle();
        self.take(conn)
    }

    fn take(&mut self, conn: u64) -> Vec<Got> {
        self.got.remove(&ClientConnId(conn)).unwrap_or_default()
    }

    /// Processes everything until nothing is left to do.
    fn settle(&mut self) {
        loop {
            self.net.drain();
            let said = core::mem::take(&mut self.net.said);
            if said.is_empty() && self.reads.is_empty() {
                return;
            }
            for (server, conn, msg) in said {
                let mut out = Vec::new();
                if let Some((at, state_machine)) = self.conns.get_mut(&conn)
                    && *at == server
                {
                    state_machine.on_server(msg, &mut out);
                }
                self.carry_out(conn, out);
            }
            while let Some((conn, xid, request)) = self.reads.pop_front() {
                let mut out = Vec::new();
                if let Some((at, state_machine)) = self.conns.get_mut(&conn)
                    && let Some(Some(server)) = self.net.servers.get_mut(at)
                    && let Some(session) = state_machine.session()
                {
                    let state = &mut server.store_mut().0;
                    let answer = state.answer(Requester { conn, session, auth: state_machine.auth() }, &request);
                    state_machine.on_read(xid, state.tree.applied(), answer.outcome, answer.events, &mut out);
                }
                self.carry_out(conn, out);
            }
        }
    }

    fn carry_out(&mut self, conn: ClientConnId, out: Vec<ClientConnEffect>) {
        let at = self.conns.get(&conn).map_or(ServerId::NONE, |(at, _)| *at);
        for effect in out {
            let got = match effect {
                ClientConnEffect::Write(frame) => self.read(conn, frame),
                ClientConnEffect::Close(why) => Got::Closed(why),
                ClientConnEffect::Submit(request) => {
                    self.net.queue.push_back((at, Input::Submit { conn, request }));
                    continue;
                }
                ClientConnEffect::Read { xid, request } => {
                    self.reads.push_back((conn, xid, request));
                    continue;
                }
                ClientConnEffect::Identified => continue,
            };
            self.got.entry(conn).or_default().push(got);
        }
    }

    /// Decodes a frame as its client does.
    fn read(&self, conn: ClientConnId, frame: Bytes) -> Got {
        let payload = frame.slice(4..);
        if !self.asked.keys().any(|(asker, _)| *asker == conn) {
            return Got::Connected(ConnectResponse::decode(payload).unwrap());
        }
        let (header, body) = ReplyHeader::decode(payload).unwrap();
        if header.xid == xid::EVENT {
            let event = WatcherEvent::decode(body).unwrap();
            return Got::Event(event.kind, event.path.to_string());
        }
        let op = self.asked[&(conn, header.xid)];
        let outcome = match header.err {
            0 => Ok(Response::decode(op, body).unwrap()),
            code => Err(ZkError::from_code(code).unwrap()),
        };
        Got::Reply { xid: header.xid, zxid: header.zxid, outcome }
    }
}

fn set(path: &str, data: &str) -> Request {
    let data = Some(Bytes::copy_from_slice(data.as_bytes()));
    Request::SetData { path: path.into(), data, version: -1 }
}

fn get(path: &str) -> Request {
    Request::GetData { path: path.into(), watch: false }
}

fn get_and_watch(path: &str) -> Request {
    Request::GetData { path: path.into(), watch: true }
}

fn exists(path: &str) -> Request {
    Request::Exists { path: path.into(), watch: false }
}

fn sync() -> Request {
    Request::Sync { path: "/".into() }
}

fn replies(got: &[Got]) -> Vec<(i32, Zxid, &Outcome)> {
    let reply = |got| match got {
        &Got::Reply { xid, zxid, ref outcome } => Some((xid, zxid, outcome)),
        _ => None,
    };
    got.iter().filter_map(reply).collect()
}

/// The data in a reply, or the error.
fn data(outcome: &Outcome) -> Result<&str, ZkError> {
    match outcome {
        Ok(Response::Data(Some(data), _)) => Ok(core::str::from_utf8(data).unwrap()),
        Err(error) => Err(*error),
        other => panic!("no data: {other:?}"),
    }
}

/// Replies come in the order of the requests. A read that follows a write sees it.
#[test]
fn replies_come_in_order_and_a_read_sees_ones_own_writes() {
    let mut clients = Clients::open();
    for (conn, at) in (1..).zip([LEADER, FOLLOWER, OBSERVER]) {
        clients.client(at, conn);
        let path = format!("/{conn}");
        let requests = [
            create(&path, 0),
            get(&path),
            set(&path, "1"),
            set(&path, "2"),
            get(&path),
            sync(),
            Request::Delete { path: "/none".into(), version: -1 },
            exists("/none"),
            Request::Multi { ops: vec![set(&path, "3"), set("/none", "")] },
            Request::MultiRead { ops: vec![get(&path), get("/none")] },
            set(&path, "4"),
            Request::WhoAmI,
            get(&path),
        ];
        let got = clients.ask(conn, 1, &requests);
        let replies = replies(&got);
        assert!(replies.iter().map(|(xid, ..)| *xid).eq(1..=requests.len() as i32), "{got:?}");
        assert!(replies.is_sorted_by_key(|(_, zxid, _)| *zxid), "{got:?}");
        let outcome = |number: usize| replies[number - 1].2;
        assert_eq!(data(outcome(5)), Ok("2"));
        assert_eq!(*outcome(7), Err(ZkError::NoNode));
        assert_eq!(*outcome(8), Err(ZkError::NoNode));
        let failed = [OpResult::Error(0), OpResult::Error(ZkError::NoNode.code())];
        assert_eq!(*outcome(9), Ok(Response::Multi(failed.to_vec())));
        let Ok(Response::Multi(read)) = outcome(10) else { panic!("{got:?}") };
        assert!(matches!(&read[..], [OpResult::Data(Some(data), _), OpResult::Error(_)] if data == "2"), "{read:?}");
        assert_eq!(data(outcome(13)), Ok("4"));
    }
}

/// Writes take effect in the order in which they were sent. If some are never answered, the first ones may have taken
/// effect.
#[test]
fn writes_of_a_session_are_applied_in_order() {
    let mut clients = Clients::open();
    for (conn, at) in (1..).zip([LEADER, FOLLOWER, OBSERVER]) {
        clients.client(at, conn);
        let requests: Vec<_> = (0..20).map(|n| create(&format!("/{conn}-{n}"), 0)).collect();
        let got = clients.ask(conn, 1, &requests);
        let zxids: Vec<_> = replies(&got).iter().map(|(_, zxid, _)| *zxid).collect();
        assert!(zxids.len() == 20 && zxids.is_sorted_by(|a, b| a < b), "{got:?}");
        let tree = &clients.net.server(OTHER_FOLLOWER).store().0.tree;
        let created: Vec<_> = (0..20).map(|n| tree.stat(&format!("/{conn}-{n}")).unwrap().czxid).collect();
        assert_eq!(created, zxids);
    }
    for arrived in 0..=4 {
        let mut clients = Clients::open();
        let session = clients.client(FOLLOWER, 1);
        clients.net.hold(LEADER);
        let requests: Vec<_> = (0..4).map(|n| create(&format!("/{n}"), 0)).collect();
        assert_eq!(clients.ask(1, 1, &requests), []);
        clients.net.release(LEADER, arrived);
        clients.net.kill(FOLLOWER);
        clients.take(1);
        let old = clients.connect(OTHER_FOLLOWER, 2, Zxid::ZERO, Some(&session));
        assert!(matches!(&old[..], [Got::Connected(again)] if again.session == session.session), "{old:?}");
        for n in 0..4 {
            let tree = &clients.net.server(OTHER_FOLLOWER).store().0.tree;
            assert_eq!(tree.exists(&format!("/{n}")), n < arrived, "{arrived} arrived");
        }
    }
}

/// If a client has seen a later state than the server has, its connection is closed without a reply.
#[test]
fn a_session_never_sees_the_tree_go_back() {
    let mut clients = Clients::open();
    let session = clients.client(FOLLOWER, 1);
    clients.ask(1, 1, &[create("/a", 0)]);
    for (conn, at) in (10..).step_by(10).zip([LEADER, FOLLOWER, OBSERVER]) {
        let seen = clients.net.server(LEADER).store().0.tree.applied();
        let ahead = seen.next().unwrap();
        for (conn, old) in [(conn, None), (conn + 1, Some(&session))] {
            let got = clients.connect(at, conn, ahead, old);
            assert_eq!(got, [Got::Closed(CloseReason::ClientIsAhead(ahead))], "server {at}");
        }
        let got = clients.connect(at, conn + 2, seen, Some(&session));
        assert!(matches!(&got[..], [Got::Connected(again)] if again.session == session.session), "{got:?}");
    }
}

/// A write is only visible once a majority has it.
#[test]
fn uncommitted_writes_are_not_visible() {
    let mut clients = Clients::open();
    for (conn, at) in [(1, LEADER), (2, LEADER), (3, OBSERVER)] {
        clients.client(at, conn);
    }
    clients.ask(1, 1, &[create("/a", 0), set("/a", "old")]);
    clients.ask(2, 1, &[get_and_watch("/a")]);
    for id in [FOLLOWER, OTHER_FOLLOWER] {
        clients.net.hold(id);
    }
    assert_eq!(clients.ask(1, 3, &[set("/a", "new"), create("/b", 0)]), []);
    assert_eq!(clients.net.server(LEADER).status().outstanding.len(), 2);
    for conn in [2, 3] {
        let got = clients.ask(conn, 2, &[get("/a"), exists("/b")]);
        let replies = replies(&got);
        assert_eq!((got.len(), data(replies[0].2), replies[1].2), (2, Ok("old"), &Err(ZkError::NoNode)), "{got:?}");
    }
    // Two of three are a majority.
    clients.net.release(FOLLOWER, usize::MAX);
    let got = clients.ask(2, 4, &[get("/a"), exists("/b")]);
    assert_eq!(got[0], Got::Event(EventKind::DataChanged, "/a".into()));
    assert_eq!(data(replies(&got)[0].2), Ok("new"));
    assert!(replies(&got)[1].2.is_ok());
    assert_eq!(replies(&clients.take(1)).len(), 2);
}

/// A read may return old data. After a sync, it returns everything that was acknowledged before the sync was sent.
#[test]
fn a_read_after_a_sync_is_up_to_date() {
    for lagging in [FOLLOWER, OBSERVER] {
        let mut clients = Clients::open();
        clients.client(LEADER, 1);
        clients.client(lagging, 2);
        clients.ask(1, 1, &[create("/a", 0), set("/a", "old")]);
        clients.net.hold(lagging);
        assert_eq!(replies(&clients.ask(1, 3, &[set("/a", "new")])).len(), 1, "the others are a majority");
        let stale = clients.ask(2, 1, &[get("/a")]);
        assert_eq!(data(replies(&stale)[0].2), Ok("old"));
        assert_eq!(clients.ask(2, 2, &[sync(), get("/a")]), []);
        clients.net.release(lagging, usize::MAX);
        clients.settle();
        let got = clients.take(2);
        let replies = replies(&got);
        assert_eq!(*replies[0].2, Ok(Response::Path("/".into())));
        assert_eq!(data(replies[1].2), Ok("new"));
    }
}

/// A sync at the leader also waits for all earlier proposals. Apache's leader answers it at once.
#[test]
fn a_sync_at_the_leader_waits_for_proposals_in_flight() {
    let mut clients = Clients::open();
    clients.client(LEADER, 1);
    clients.client(LEADER, 2);
    clients.ask(1, 1, &[create("/a", 0), set("/a", "old")]);
    for id in [FOLLOWER, OTHER_FOLLOWER] {
        clients.net.hold(id);
    }
    clients.ask(1, 3, &[set("/a", "new")]);
    assert_eq!(clients.ask(2, 1, &[sync(), get("/a")]), []);
    assert_eq!(clients.net.server(LEADER).service().pending_syncs(), 1);
    clients.net.release(FOLLOWER, usize::MAX);
    clients.settle();
    let got = clients.take(2);
    assert_eq!(data(replies(&got)[1].2), Ok("new"), "{got:?}");
    // Without proposals in flight, the sync is answered at once.
    assert_eq!(replies(&clients.ask(2, 3, &[sync()])).len(), 1);
}

/// A watch event comes before anything that shows the change, and for the writer before the reply. Events come in the
/// order of the transactions. One-shot watches fire once.
#[test]
fn a_watch_event_comes_before_the_new_data() {
    use EventKind::{ChildrenChanged, Created, DataChanged, Deleted};
    let event = |kind, path: &str| Got::Event(kind, path.into());
    for at in [LEADER, FOLLOWER, OBSERVER] {
        let mut clients = Clients::open();
        // Client 1 writes and also watches, the others have a one-shot, a persistent and a recursive watch.
        for conn in 1..=4 {
            clients.client(at, conn);
        }
        clients.ask(1, 1, &[create("/a", 0), get_and_watch("/a")]);
        let once = [get_and_watch("/a"), Request::GetChildren { path: "/a".into(), watch: true }];
        clients.ask(2, 1, &once);
        let add = |path: &str, mode| Request::AddWatch { path: path.into(), mode };
        clients.ask(3, 1, &[add("/a", AddWatchMode::Persistent)]);
        clients.ask(4, 1, &[add("/", AddWatchMode::PersistentRecursive)]);

        clients.send(1, 3, &[set("/a", "1"), set("/a", "2")]);
        let multi = vec![create("/a/b", 0), Request::Delete { path: "/a/b".into(), version: -1 }];
        let writer = clients.ask(1, 5, &[Request::Multi { ops: multi }]);
        assert_eq!(writer[0], event(DataChanged, "/a"), "{writer:?}");
        assert!(replies(&writer).iter().map(|(xid, ..)| *xid).eq(3..=5) && writer.len() == 4, "{writer:?}");

        let got = clients.ask(2, 10, &[get("/a")]);
        assert_eq!(got[..2], [event(DataChanged, "/a"), event(ChildrenChanged, "/a")], "server {at}");
        assert!(matches!(&got[2..], [Got::Reply { outcome, .. }] if data(outcome) == Ok("2")), "{got:?}");
        let got = clients.ask(3, 10, &[get("/a")]);
        let changed = [DataChanged, DataChanged, ChildrenChanged, ChildrenChanged].map(|kind| event(kind, "/a"));
        assert_eq!((&got[..4], got.len()), (&changed[..], 5), "server {at}");
        let got = clients.ask(4, 10, &[get("/a")]);
        let all = [event(DataChanged, "/a"), event(DataChanged, "/a"), event(Created, "/a/b"), event(Deleted, "/a/b")];
        assert_eq!((&got[..4], got.len()), (&all[..], 5), "server {at}");
    }
}

/// The event of a watch comes after the reply to the read that set it, even if the write directly follows the read.
#[test]
fn a_watch_event_comes_after_the_reply_that_set_the_watch() {
    for at in [LEADER, FOLLOWER, OBSERVER] {
        let mut clients = Clients::open();
        clients.client(at, 1);
        clients.ask(1, 1, &[create("/a", 0)]);
        let got = clients.ask(1, 2, &[set("/a", "1"), get_and_watch("/a"), set("/a", "2"), get("/a")]);
        let number = |got: &Got| if let Got::Reply { xid, .. } = got { *xid } else { xid::EVENT };
        let order: Vec<_> = got.iter().map(number).collect();
        assert_eq!(order, [2, 3, xid::EVENT, 4, 5], "server {at}: {got:?}");
        assert_eq!(data(replies(&got)[1].2), Ok("1"));
    }
}

/// All servers apply all writes in the order of their zxids. The zxid of a reply is never lower than that of the data
/// in it.
#[test]
fn all_servers_apply_writes_in_the_same_order() {
    let mut clients = Clients::open();
    for (conn, at) in (1..).zip([LEADER, FOLLOWER, OBSERVER]) {
        clients.client(at, conn);
    }
    clients.ask(1, 1, &[create("/a", 0)]);
    // All three clients at once, with their replies.
    for conn in 1..=3 {
        let requests: Vec<_> = (0..5).map(|n| set("/a", &format!("{conn}-{n}"))).collect();
        clients.send(conn, 2, &requests);
    }
    clients.settle();
    let mut order = BTreeMap::new();
    for conn in 1..=3 {
        let got = clients.take(conn);
        for (xid, zxid, outcome) in replies(&got) {
            let Ok(Response::Stat(stat)) = outcome else { panic!("{got:?}") };
            assert_eq!(stat.mzxid, zxid);
            assert_eq!(order.insert(zxid, (stat.version, format!("{conn}-{}", xid - 2))), None);
        }
    }
    assert!(order.values().map(|(version, _)| *version).eq(1..=15), "{order:?}");
    let (last, (_, value)) = order.last_key_value().unwrap();
    for conn in 1..=3 {
        let got = clients.ask(conn, 20, &[get("/a")]);
        let [(_, zxid, outcome)] = replies(&got)[..] else { panic!("{got:?}") };
        assert_eq!(data(outcome), Ok(value.as_str()));
        assert!(zxid >= *last);
    }
}

/// Either all or none of a multi takes effect, also after all servers have crashed, and in snapshots.
#[test]
fn a_multi_is_atomic() {
    let mut clients = Clients::open();
    clients.client(FOLLOWER, 1);
    let whole = Request::Multi { ops: vec![create("/a", 0), create("/a/b", 0), set("/a", "1")] };
    let broken = Request::Multi { ops: vec![create("/c", 0), set("/a", "2"), create("/a", 0)] };
    let got = clients.ask(1, 1, &[whole, broken]);
    assert_eq!(replies(&got).len(), 2);
    let look = |clients: &Clients, id| {
        let tree = &clients.net.server(id).store().0.tree;
        let there = ["/a", "/a/b", "/c"].map(|path| tree.exists(path));
        (there, tree.get("/a").and_then(|node| node.data_now()), tree.digest())
    };
    let before = look(&clients, LEADER);
    assert_eq!((before.0, before.1.as_deref()), ([true, true, false], Some(&b"1"[..])));
    for id in 1..=4 {
        assert_eq!(look(&clients, id), before, "server {id}");
    }
    for id in 1..=4 {
        clients.net.kill(id);
    }
    // One server has lost everything, and copies it from the others.
    clients.net.disks.insert(ServerId(OBSERVER), Recovered::empty());
    for id in 1..=4 {
        clients.net.start(id);
    }
    clients.net.run(Duration::from_secs(3));
    for id in 1..=4 {
        assert_eq!(look(&clients, id), before, "server {id}");
        let tree = &clients.net.server(id).store().0.tree;
        let read = Tree::read_body(tree.write_body(), tree.applied()).unwrap();
        assert_eq!(read.digest(), before.2, "server {id}");
    }
}

/// An invalid frame only ends its own connection.
#[test]
fn a_bad_connection_does_not_affect_others() {
    let mut clients = Clients::open();
    clients.client(FOLLOWER, 1);
    clients.client(FOLLOWER, 2);
    clients.ask(1, 1, &[create("/a", 0)]);
    clients.asked.insert((ClientConnId(2), 7), OpCode::Ping);
    let mut frame = BytesMut::from(&[0; 4][..]);
    RequestHeader { xid: 7, op: 4711 }.encode(&mut frame);
    clients.frame(2, frame.freeze());
    clients.settle();
    let got = clients.take(2);
    let refused = Got::Reply { xid: 7, zxid: Zxid(-1), outcome: Err(ZkError::Unimplemented) };
    assert!(
        matches!(&got[..], [first, Got::Closed(CloseReason::UnsupportedOperation(_))] if *first == refused),
        "{got:?}"
    );
    assert_eq!(replies(&clients.ask(1, 2, &[get("/a"), set("/a", "1")])).len(), 2);
}
