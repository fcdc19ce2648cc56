//! A connection between a test client and a simulated server.

use super::sizes::{LARGE_BACKLOG_BYTES, LINGER, MAX_KEPT_BYTES, READ_AHEAD_BYTES};
use super::*;
use crate::clients::client_conns::Transport;
use crate::clients::memory::Usage;
use crate::config_file::{ClientLimits, ZooCfg};
use crate::metrics::Metrics;
use crate::store::snapshots::LastSnapshot;
use crate::support::mailbox::OwnerMessage;
use std::net::SocketAddr;
use tokio::io::{AsyncWriteExt as _, DuplexStream, duplex, split};
use tokio::task::JoinHandle;
use tokio::time::timeout;
use zebu_protocol::effect::ToClient;
use zebu_protocol::error::ZkError;
use zebu_protocol::id::{SessionId, Zxid};
use zebu_protocol::processor::read::Requester;
use zebu_protocol::server::ReadStore as _;
use zebu_protocol::wire::client::{
    AddWatchMode, ConnectRequest, ConnectResponse, EventKind, Request, Response, WatcherEvent, event_frame,
    reply_frame, request_frame, xid,
};
use zebu_protocol::wire::frame::frame;
use zebu_protocol::wire::record::Acl;
use zebu_protocol::wire::txn::{Txn, TxnBody, TxnHeader};

impl Connection {
    /// Serves the client until either side closes the connection.
    async fn run(mut self, mut stream: impl ClientStream) {
        if self.serve(&mut stream).await == Served::Closing {
            self.finish(&mut stream).await;
        }
    }
}

const SESSION: SessionId = SessionId(7);

/// The context of a server without clients, with these limits.
fn context(change: impl Fn(&mut ClientLimits)) -> Arc<ServerContext> {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("zoo.cfg");
    std::fs::write(&file, format!("dataDir={}\nclientPort=1\n", folder.path().display())).expect("written");
    let mut cfg = ZooCfg::load(&file).expect("valid");
    cfg.timeouts.sessionless_timeout = Duration::from_secs(60);
    cfg.limits.memory = usize::MAX;
    change(&mut cfg.limits);
    let last_snapshot = LastSnapshot::found(folder.path(), Zxid::ZERO);
    Arc::new(ServerContext::new(cfg, Arc::new(Metrics::new()), last_snapshot))
}

/// A new connection.
fn connection_of(context: &Arc<ServerContext>) -> Connection {
    let handle = context.conns.open(SocketAddr::from(([127, 0, 0, 1], 1)), Transport::Plain);
    Connection::new(ClientConn::new(handle.id, "127.0.0.1"), Vec::new(), handle, context.clone())
}

/// The frame that requests a session.
fn connect() -> Bytes {
    let asked = ConnectRequest {
        protocol: 0,
        last_zxid_seen: Zxid::ZERO,
        timeout_ms: 4000,
        session: SessionId(0),
        passwd: Bytes::from_static(&[0; 16]),
        read_only: None,
    };
    frame(|out| asked.encode(out))
}

/// A connection with a session of this timeout.
fn connection(context: &Arc<ServerContext>, timeout_ms: i32) -> Connection {
    let mut connection = connection_of(context);
    let (passwd, read_only) = (Bytes::from_static(&[0; 16]), None);
    comes(&mut connection, &connect(), Instant::now());
    connection.process();
    connection
        .inbox
        .push_back(ToClient::Connected(ConnectResponse { timeout_ms, session: SESSION, passwd, read_only }).into());
    connection.process();
    assert_eq!((connection.link.session(), connection.link.pending()), (Some(SESSION), 0));
    connection.out.clear();
    submitted(context);
    connection
}

/// Adds bytes that arrived at this time.
fn comes(connection: &mut Connection, bytes: &[u8], at: Instant) {
    connection.incoming.bytes.extend_from_slice(bytes);
    connection.incoming.came(bytes.len(), at);
}

/// How many requests were submitted since the last call.
fn submitted(context: &ServerContext) -> usize {
    let mut messages = Vec::new();
    context.owner.take_all(&mut messages);
    messages.iter().filter(|message| matches!(message, OwnerMessage::Input(Input::Submit { .. }))).count()
}

fn get() -> Request {
    Request::GetData { path: "/".into(), watch: false }
}

/// A write request of about `size` bytes.
fn delete(xid: i32, size: usize) -> Bytes {
    request_frame(xid, &Request::Delete { path: "/".to_string() + &"d".repeat(size), version: -1 })
}

fn event(length: usize) -> WatcherEvent {
    WatcherEvent { kind: EventKind::Created, path: "p".repeat(length).into() }
}

fn reply(xid: i32) -> ToClient {
    ToClient::Reply { xid, zxid: Zxid(9), outcome: Ok(Response::Empty) }
}

#[test]
fn requests_are_processed_only_as_fast_as_responses_are_written() {
    let context = context(|_| {});
    let mut connection = connection(&context, 60_000);
    const ALL: usize = 5000;
    let requests: Vec<u8> = (1..=ALL as i32).flat_map(|xid| request_frame(xid, &get())).collect();
    comes(&mut connection, &requests, Instant::now());
    connection.process();
    let answers =
        |connection: &Connection| connection.out.len() / reply_frame(1, Zxid::ZERO, &answer_of(&context)).len();
    let first = answers(&connection);
    assert!(
        connection.out.len() >= WRITE_BYTES && connection.out.len() < WRITE_BYTES + 1000,
        "{}",
        connection.out.len()
    );
    assert!((1..ALL / 2).contains(&first), "{first}");
    let left = connection.incoming.bytes.len();
    assert_eq!(left, requests.len() - first * requests.len() / ALL, "the rest is not even looked at");
    connection.process();
    assert_eq!((answers(&connection), connection.incoming.bytes.len()), (first, left), "nor as long as that waits");
    let mut all = 0;
    while !connection.out.is_empty() {
        all += answers(&connection);
        connection.out.clear();
        connection.process();
    }
    assert_eq!(all, ALL);

    // The same with what the server says.
    (0..100).for_each(|_| connection.inbox.push_back(ToClient::Event(event(WRITE_BYTES / 10)).into()));
    connection.process();
    assert_eq!((connection.out.len() / (WRITE_BYTES / 10), connection.inbox.own().count()), (10, 90));
}

fn answer_of(context: &ServerContext) -> zebu_protocol::wire::client::Outcome {
    let handle = context.conns.open(SocketAddr::from(([127, 0, 0, 1], 1)), Transport::Plain);
    let requester = Requester { conn: handle.id, session: SESSION, auth: &[] };
    context.tree.find(requester, &get(), &handle, &mut MessageQueue::default()).1.outcome()
}

/// Applies the transaction that creates this znode.
fn create(context: &ServerContext, zxid: i64, path: &str) {
    let header = TxnHeader { session: SESSION, cxid: 0, zxid: Zxid(zxid), time_ms: 0 };
    let body = TxnBody::Create {
        v2: false,
        path: path.into(),
        data: None,
        acl: Acl::open(),
        ephemeral: false,
        parent_cversion: -1,
    };
    context.tree.clone().apply_txn(&Txn { header, body, digest: None });
}

#[test]
fn no_read_is_answered_after_watches_or_events_are_lost() {
    let election: fn(&ServerContext, &ConnHandle) = |context, _| {
        context.tree.clone().apply(|state, _| state.watches = Default::default());
        context.conns.close_all(&CloseReason::NotServing);
    };
    let eviction: fn(&ServerContext, &ConnHandle) = |context, handle| {
        handle.holds(Usage { own: 2 << 20, shared: 0 }, None);
        context.conns.relieve();
    };

    for (name, lose) in [("election", election), ("eviction", eviction)] {
        let context = context(|limits| limits.memory = 1 << 20);
        let mut connection = connection(&context, 60_000);
        let watch = request_frame(1, &Request::Exists { path: "/flag".into(), watch: true });
        comes(&mut connection, &[watch, delete(2, 1), request_frame(3, &get())].concat(), Instant::now());
        connection.process();
        connection.out.clear();

        // The read waits for this reply, which the connection only finds after the change.
        connection.inbox.push_back(reply(2).into());
        lose(&context, &connection.handle);
        create(&context, 10, "/flag");
        connection.process();

        assert_eq!(connection.out, reply_frame(2, Zxid(9), &Ok(Response::Empty)), "{name}");
        assert!(connection.closing.is_some(), "{name}");
    }
}

#[test]
fn many_children_are_sent_in_pieces_as_of_one_moment() {
    let context = context(|_| {});
    let mut connection = connection(&context, 60_000);
    create(&context, 1, "/big");
    const ALL: usize = 20_000;
    (0..ALL).for_each(|n| create(&context, n as i64 + 2, &format!("/big/{n:010}")));
    let names: Vec<String> = (0..ALL).map(|n| format!("{n:010}")).collect();
    let stat = context.tree.read(|state| state.tree.stat("/big")).expect("there");
    let list = Request::GetChildren2 { path: "/big".into(), watch: true };
    comes(&mut connection, &[request_frame(1, &list), request_frame(2, &get())].concat(), Instant::now());
    let (mut sent, before) = (BytesMut::new(), context.metrics.all_clients().response_bytes);
    for round in 0.. {
        connection.process();
        if connection.out.is_empty() {
            break;
        }
        assert!(connection.out.len() < WRITE_BYTES + MAX_KEPT_BYTES, "{}", connection.out.len());
        sent.extend_from_slice(&connection.out.split());
        create(&context, (ALL + 2 + round) as i64, &format!("/big/later{round}"));
        connection.take_messages();
    }
    let zxid = Zxid(ALL as i64 + 1);
    let mut expected = reply_frame(1, zxid, &Ok(Response::Children2(names, stat))).to_vec();
    let event = WatcherEvent { kind: EventKind::ChildrenChanged, path: "/big".into() };
    let event_bytes = event_frame(Zxid(ALL as i64 + 2), &event);
    assert!(sent.starts_with(&expected), "{} of {} bytes", sent.len(), expected.len());
    expected.extend_from_slice(&event_bytes);
    assert!(sent.starts_with(&expected), "the event of the first change follows, from the watch that the read has set");
    let counted = context.metrics.all_clients().response_bytes - before;
    assert_eq!(counted, sent.len() as u64, "what is sent in pieces is counted as a whole");
}

#[test]
fn a_read_waits_for_a_burst_of_events_without_copying_it() {
    let context = context(|_| {});
    let mut connection = connection(&context, 60_000);
    let watch = Request::AddWatch { path: "/".into(), mode: AddWatchMode::PersistentRecursive };
    comes(&mut connection, &request_frame(1, &watch), Instant::now());
    connection.process();
    connection.out.clear();

    let change = |n: i64| {
        let path = format!("/{n:0100}");
        create(&context, n, &path);
        event_frame(Zxid(n), &WatcherEvent { kind: EventKind::Created, path: path.into() })
    };
    let mut expected: Vec<_> = (1..=4000).map(change).collect();
    expected.push(reply_frame(2, Zxid(4000), &answer_of(&context)));
    comes(&mut connection, &request_frame(2, &get()), Instant::now());
    connection.process();
    assert!(connection.usage().own < 2 * WRITE_BYTES, "{:?}", connection.usage());

    expected.push(change(4001));
    connection.take_messages();
    let mut sent = Vec::new();
    while !connection.out.is_empty() {
        sent.extend_from_slice(&connection.out.split());
        connection.process();
    }
    assert!(sent == expected.concat());
}

#[test]
fn the_memory_of_a_burst_of_requests_is_counted_and_released() {
    let context = context(|_| {});
    let mut connection = connection(&context, 60_000);
    assert_eq!(connection.next_trim(), None);
    (1..=1000).for_each(|xid| comes(&mut connection, &delete(xid, 1), Instant::now()));
    connection.process();
    (1..=1000).for_each(|xid| connection.inbox.push_back(reply(xid).into()));
    connection.process();
    connection.out.clear();
    connection.incoming.make_room();
    assert!(connection.usage().own > 100_000 && connection.next_trim().is_some());

    connection.trim();
    assert_eq!((connection.usage().total(), connection.next_trim()), (0, None));
}

#[test]
fn submitted_writes_are_limited() {
    let context = context(|limits| limits.outstanding = usize::MAX);
    let mut connection = connection(&context, 60_000);
    let requests: Vec<u8> = (1..=1500).flat_map(|xid| delete(xid, 1)).collect();
    comes(&mut connection, &requests, Instant::now());
    connection.process();
    assert_eq!((submitted(&context), connection.link.pending()), (MAX_PENDING, MAX_PENDING));
    (1..=10).for_each(|xid| connection.inbox.push_back(reply(xid).into()));
    connection.process();
    assert_eq!((submitted(&context), connection.link.pending()), (10, MAX_PENDING));
}

#[test]
fn a_throttle_counts_requests_of_the_same_batch() {
    let context = context(|limits| limits.max_requests = 2);
    let mut connection = connection(&context, 60_000);
    (1..=4).for_each(|xid| comes(&mut connection, &delete(xid, 1), Instant::now()));
    connection.process();
    assert_eq!((submitted(&context), connection.link.pending()), (2, 2));
    for xid in [1, 2] {
        connection.inbox.push_back(reply(xid).into());
        connection.process();
        assert_eq!((submitted(&context), connection.link.pending()), (1, 2), "room for one is used at once");
    }
}

#[test]
fn a_large_request_counts_until_it_is_answered() {
    let context = context(|limits| (limits.large_threshold, limits.large_max) = (Some(1000), 10_000));
    let mut connection = connection(&context, 60_000);
    // Small, large, small, larger, and a ping, which is answered at once.
    let requests = [delete(1, 10), delete(2, 2000), delete(3, 10), delete(4, 4000)];
    let [large, larger] = [requests[1].len() - 4, requests[3].len() - 4];
    for request in &requests {
        comes(&mut connection, request, Instant::now());
    }
    comes(&mut connection, &request_frame(xid::PING, &Request::Ping), Instant::now());
    connection.process();
    assert_eq!((connection.link.pending(), submitted(&context)), (4, 4));
    assert_eq!(connection.large_waiting, [0, large, 0, larger]);
    for (answered, left) in [(1, large + larger), (2, larger), (3, larger), (4, 0)] {
        assert!(connection.large >= left);
        connection.inbox.push_back(reply(answered).into());
        connection.process();
        assert_eq!(connection.large, left, "{answered}");
        let rest = 10_000 - left;
        assert_eq!(
            (context.limits.announce(rest + 1), context.limits.announce(rest)),
            (None, Some(rest)),
            "{answered}"
        );
        context.limits.release(rest);
    }
    // What is under way when the connection ends does not count any more.
    comes(&mut connection, &delete(5, 4000), Instant::now());
    connection.process();
    assert_eq!(context.limits.announce(10_000), None);
    drop(connection);
    assert_eq!(context.limits.announce(10_000), Some(10_000));
}

#[test]
fn requests_that_waited_too_long_are_refused() {
    let context = context(|limits| limits.throttled_wait = Duration::from_secs(60));
    let mut connection = connection(&context, 60_000);
    let now = Instant::now();
    comes(&mut connection, &delete(1, 1), now - Duration::from_secs(120));
    comes(&mut connection, &request_frame(xid::PING, &Request::Ping), now);
    comes(&mut connection, &delete(2, 1), now);
    connection.process();
    assert_eq!(submitted(&context), 1, "one of the two");
    let late = reply_frame(1, Zxid::ZERO, &Err(ZkError::ThrottledOp));
    assert!(connection.out.starts_with(&late), "{:?}", connection.out);
    assert_eq!(context.metrics.all_clients().throttled_ops, 1);

    // A frame whose end came just now has not waited, however long ago it began.
    let request = delete(3, 1000);
    comes(&mut connection, &request[..500], now - Duration::from_secs(120));
    connection.process();
    comes(&mut connection, &request[500..], now);
    connection.process();
    assert_eq!((submitted(&context), context.metrics.all_clients().throttled_ops), (1, 1));
}

#[tokio::test]
async fn throttled_requests_are_measured() {
    let context = context(|limits| (limits.max_requests, limits.stall) = (1, Duration::from_millis(1)));
    let mut waiting = connection(&context, 600_000);
    comes(&mut waiting, &delete(1, 1), Instant::now());
    waiting.process();
    assert_eq!(waiting.link.pending(), 1);
    let counters = &context.metrics.counters;
    let waits = || counters.request_throttle_wait_count.load(Relaxed);
    assert_eq!(waits(), 0);

    let second = connection_of(&context);
    let (own, mut client) = duplex(8192);
    let task = tokio::spawn(second.run(own));
    let requests = [connect(), delete(1, 1), delete(2, 1)].concat();
    client.write_all(&requests).await.expect("sent");
    until("it has looked in vain", || waits() > 2).await;
    drop(client);
    task.await.expect("ended");
    assert_eq!(counters.stale_requests_dropped.load(Relaxed), 3);

    // What may be taken has waited since it came.
    comes(&mut waiting, &delete(2, 1), Instant::now() - Duration::from_secs(60));
    waiting.inbox.push_back(reply(1).into());
    waiting.process();
    let group = context.metrics.all_clients();
    let waited = &group.request_throttle_queue_time_ms;
    assert!(waited.count() == 3 && waited.max() >= 60_000.0, "{waited:?}");
    assert_eq!((group.connection_token_deficit.count(), group.connection_token_deficit.sum()), (1, 0.0));
}

/// The connection at work, its box, and the client's end of it, which holds `room` bytes each way.
fn at_work(
    context: &Arc<ServerContext>,
    timeout_ms: i32,
    room: usize,
) -> (JoinHandle<()>, Arc<ConnHandle>, DuplexStream) {
    let connection = connection(context, timeout_ms);
    let handle = connection.handle.clone();
    let (own, client) = duplex(room);
    context.conns.take_touched();
    (tokio::spawn(connection.run(own)), handle, client)
}

async fn until(what: &str, condition: impl Fn() -> bool) {
    let begun = Instant::now();
    while !condition() {
        assert!(begun.elapsed() < Duration::from_secs(60), "{what}");
        sleep(Duration::from_millis(1)).await;
    }
}

const LARGE: usize = 1 << 20;

#[tokio::test]
async fn a_connection_receives_while_it_sends_and_responds_in_order() {
    let context = context(|_| {});
    let (task, handle, client) = at_work(&context, 600_000, 8192);
    let (mut reads, mut writes) = split(client);
    handle.push(ToClient::Event(event(LARGE)));
    let mut got = vec![0; 100];
    reads.read_exact(&mut got).await.expect("the beginning");
    for _ in 0..3 {
        writes.write_all(&request_frame(xid::PING, &Request::Ping)).await.expect("sent");
        until("the ping is heard", || context.conns.take_touched() == [SESSION]).await;
    }
    // Of all that is said meanwhile only so much is read ahead.
    let requests: Vec<u8> = (1..=2000).flat_map(|xid| request_frame(xid, &get())).collect();
    let says = tokio::spawn(async move { writes.write_all(&requests).await.map(|()| writes) });
    sleep(Duration::from_millis(100)).await;
    assert!(!says.is_finished());
    let mut expected = event_frame(Zxid(-1), &event(LARGE)).to_vec();
    (0..3).for_each(|_| expected.extend(reply_frame(xid::PING, Zxid::ZERO, &Ok(Response::Empty))));
    let answer = answer_of(&context);
    (1..=2000).for_each(|xid| expected.extend(reply_frame(xid, Zxid::ZERO, &answer)));
    got.resize(expected.len(), 0);
    reads.read_exact(&mut got[100..]).await.expect("all");
    assert!(got == expected);
    drop((says.await.expect("said").expect("sent"), reads));
    task.await.expect("ended");
}

#[tokio::test]
async fn the_buffer_of_a_large_response_is_released() {
    let context = context(|_| {});
    let mut connection = connection(&context, 600_000);
    let (mut own, mut client) = duplex(LARGE);
    connection.out.resize(LARGE, 7);
    assert!(!connection.write(&mut own).await.expect("taken"), "nothing else came");
    assert!(connection.out.is_empty() && connection.out.capacity() <= MAX_KEPT_BYTES);
    client.read_exact(&mut vec![0; LARGE]).await.expect("all of it");
}

#[tokio::test]
async fn a_client_that_only_reads_is_alive() {
    let context = context(|_| {});
    let (_task, handle, mut client) = at_work(&context, 600_000, 64);
    handle.push(ToClient::Event(event(LARGE)));
    let says = [0; READ_AHEAD_BYTES * 4];
    // Until no more is read ahead.
    while timeout(Duration::from_millis(100), client.write_all(&says[..64])).await.is_ok() {}
    context.conns.take_touched();
    for _ in 0..3 {
        client.read_exact(&mut [0; 1000]).await.expect("more of it");
        until("it is there", || context.conns.take_touched() == [SESSION]).await;
    }
}

#[tokio::test]
async fn a_connection_without_any_activity_is_closed() {
    let context = context(|_| {});
    let (task, handle, mut client) = at_work(&context, 10, 64);
    handle.push(ToClient::Event(event(LARGE)));
    let (_, session) = (task.await.expect("ended"), handle.session());
    let mut got = Vec::new();
    client.read_to_end(&mut got).await.expect("its end");
    assert!(session.is_some() && got.len() <= 64, "{}", got.len());
}

#[tokio::test]
async fn a_connection_can_be_closed_although_its_client_does_not_read() {
    for ends in [true, false] {
        let context = context(|limits| limits.memory = 4 * LARGE);
        let (task, handle, mut client) = at_work(&context, 600_000, 64);
        handle.push(ToClient::Event(event(LARGE)));
        client.read_exact(&mut [0; 10]).await.expect("the beginning");
        if ends {
            handle.push(ToClient::Close(CloseReason::SessionEnded(SESSION)));
        } else {
            while !handle.is_evicted() {
                context.conns.queue(handle.id, ToClient::Event(event(LARGE)));
            }
        }
        timeout(Duration::from_secs(60), task).await.expect("long before its session is over").expect("ended");
    }
}

#[tokio::test]
async fn a_connection_that_is_closed_for_its_memory_does_not_finish_a_long_response() {
    let context = context(|limits| limits.memory = LARGE);
    let mut connection = connection(&context, 600_000);
    create(&context, 1, "/big");
    (0..20_000).for_each(|n| create(&context, n + 2, &format!("/big/{n:010}")));
    let list = Request::GetChildren { path: "/big".into(), watch: false };
    comes(&mut connection, &request_frame(1, &list), Instant::now());
    connection.process();

    connection.handle.holds(Usage { own: 2 * LARGE, shared: 0 }, None);
    context.conns.relieve();

    // No write has to wait for this client.
    let (mut own, _client) = duplex(LARGE);
    assert!(matches!(connection.work(&mut own).await, Err(SendError::Evicted)));
    assert!(connection.steps.listing().is_some());
}

#[tokio::test]
async fn pings_do_not_keep_a_client_that_leaves_a_large_backlog_unread() {
    let context = context(|_| {});
    let (task, handle, mut client) = at_work(&context, 1000, 64);
    let large = event(LARGE);
    (0..2 * LARGE_BACKLOG_BYTES / LARGE).for_each(|_| handle.push(ToClient::Event(large.clone())));

    // These pings fit into what is read ahead.
    for _ in 0..300 {
        if client.write_all(&request_frame(xid::PING, &Request::Ping)).await.is_err() {
            return task.await.expect("ended");
        }
        sleep(Duration::from_millis(100)).await;
    }
    panic!("it is still connected");
}

#[tokio::test]
async fn a_four_letter_word_is_answered_even_if_read_slowly() {
    let context = context(|_| {});
    let (own, mut client) = duplex(8);
    let task = tokio::spawn(connection_of(&context).run(own));
    client.write_all(b"ruok").await.expect("asked");
    // Longer than a connection lingers when all is written.
    sleep(LINGER + Duration::from_millis(200)).await;
    let mut answer = String::new();
    client.read_to_string(&mut answer).await.expect("text");
    assert_eq!(answer, "ruok is not executed because it is not in the whitelist.\n");
    task.await.expect("ended");
}

#[tokio::test]
async fn only_a_short_session_that_its_client_has_closed_ends_without_lingering() {
    let close = request_frame(1, &Request::CloseSession).to_vec();
    let ping = request_frame(xid::PING, &Request::Ping);
    let expired = ToClient::Close(CloseReason::SessionEnded(SESSION));
    for (case, age_seconds, sent, last, lingers) in [
        ("closed", 0, close.clone(), reply(1), false),
        ("a ping may be due", 100, close.clone(), reply(1), true),
        ("the client goes on", 0, [&close, &ping[..]].concat(), reply(1), true),
        ("it is in the middle of a request", 0, [&close, &ping[..5]].concat(), reply(1), true),
        ("expired", 0, delete(1, 1).to_vec(), expired, true),
        ("no leader", 0, close.clone(), ToClient::Close(CloseReason::NotServing), true),
    ] {
        let context = context(|_| {});
        let mut connection = connection(&context, 600_000);
        connection.opened -= Duration::from_secs(age_seconds);
        let (handle, (own, mut client)) = (connection.handle.clone(), duplex(LARGE));
        let task = tokio::spawn(connection.run(own));
        client.write_all(&sent).await.expect("sent");
        until("it is submitted", || submitted(&context) == 1).await;
        let is_reply = matches!(last, ToClient::Reply { .. });
        let expected = if is_reply { reply_frame(1, Zxid(9), &Ok(Response::Empty)) } else { Bytes::new() };
        handle.push(last);
        let mut got = Vec::new();
        client.read_to_end(&mut got).await.expect("read");
        assert_eq!((Bytes::from(got), !task.is_finished()), (expected, lingers), "{case}");
    }
}
