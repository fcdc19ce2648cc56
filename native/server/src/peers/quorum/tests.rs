use super::send_queue::{EARLY_WRITE_BYTES, MAX_QUEUE_BYTES};
use super::*;
use crate::store::dir::Folders;
use bytes::Bytes;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use zebu_protocol::id::{Epoch, Zxid};

#[test]
fn a_syncing_learner_has_no_limit() {
    let zxid = Zxid::ZERO;
    let commit = || PeerMsg::Commit { zxid };
    for head in
        [PeerMsg::Snap { zxid, body: Bytes::new() }, PeerMsg::Diff { target: zxid }, PeerMsg::Trunc { to: zxid }]
    {
        let mut limit = QueueLimit::Bytes(MAX_QUEUE_BYTES);
        assert!(limit.admits(MAX_QUEUE_BYTES, &commit(), || 0) && !limit.admits(MAX_QUEUE_BYTES + 1, &commit(), || 0));
        assert!(limit.admits(0, &head, || 0));
        let history = 5 * MAX_QUEUE_BYTES;
        assert!(limit.admits(history, &commit(), || 0));
        assert!(limit.admits(history, &PeerMsg::NewLeader { epoch: Epoch(1), config: String::new() }, || 0));
        assert!(limit.admits(history + MAX_QUEUE_BYTES, &commit(), || 0));
        assert!(!limit.admits(history + MAX_QUEUE_BYTES + 1, &commit(), || 0));
    }
}

#[tokio::test]
async fn writes_that_clients_wait_for_do_not_count_towards_the_limit() {
    const MIB: usize = 1 << 20;
    let large = Bytes::from(vec![0; MIB - 128]);
    for (other, uncommitted, allowed) in [(Sender::Learner, 0, 64), (Sender::Learner, 9, 73), (Sender::Leader, 0, 68)] {
        let (quorum, ours, theirs) = connected().await;
        let opened = |conn| {
            let accepted = (0..1000).take_while(|_| {
                quorum.send(conn, PeerMsg::Proposal { zxid: Zxid(7), txn: large.clone() }, || uncommitted * MIB);
                quorum.transport(conn).is_some()
            });
            assert_eq!(accepted.count(), allowed + 1, "{other:?}");
            Input::Accepted { conn }
        };
        drop(theirs);
        quorum.shared.serve(Channel::plain(ours), other, opened).await;
    }
}

#[tokio::test]
async fn a_learner_needs_the_log_after_its_last_round_until_it_is_up_to_date() {
    let (quorum, ours, theirs) = connected().await;
    let conns = crate::clients::client_conns::ClientConns::new(1 << 20);
    let tree = SharedTree::new(conns.into(), crate::metrics::Metrics::new().into());
    let opened = |conn| {
        for after in [Zxid(1), Zxid(5)] {
            quorum.send_history(conn, HistoryRequest::Continue { after, upto: Zxid(9) }, &tree);
            assert_eq!(quorum.log_needed_after(), Some(after));
        }

        quorum.send(conn, PeerMsg::NewLeader { epoch: Epoch(1), config: String::new() }, || 0);
        assert!(quorum.log_needed_after().is_some(), "it may still be loading a snapshot");
        quorum.send(conn, PeerMsg::UpToDate, || 0);
        assert_eq!(quorum.log_needed_after(), None);
        Input::Accepted { conn }
    };
    drop(theirs);
    quorum.shared.serve(Channel::plain(ours), Sender::Learner, opened).await;
}

/// A transport without a port, and both ends of a connection.
async fn connected() -> (Quorum<()>, TcpStream, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let theirs = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    let (ours, _) = listener.accept().await.unwrap();
    let shared = Arc::new(Connections {
        me: ServerId(1),
        broken: Refusals::new(),
        redials: Mutex::default(),
        looping: Refusals::new(),
        mailbox: Arc::new(Mailbox::new()),
        disk: Arc::new(DiskBacklog::new(LINGER)),
        owner: Handle::current(),
        open: Mutex::default(),
        next: AtomicU64::new(0),
        limits: Limits { field: 1 << 20, snapshot: 1 << 20 },
        large_snapshots: None,
        client_memory: 4 << 20,
        silence: Duration::from_secs(60),
        security: Arc::default(),
    });
    let folders = Folders { snapshots: "unused".into(), logs: "unused".into() };
    let manifest = Arc::new(ManifestKeeper::new(folders, Default::default()));
    let files = HistoryFiles { manifest, size_factor: 0.0 };
    let runtime = Handle::current();
    let listener = PeerListener::unused(PeerPort::Quorum);
    (
        Quorum {
            shared,
            listener,
            runtime,
            peers: Mutex::default(),
            connect_timeout: LINGER,
            preference: IpPreference::default(),
            files,
        },
        ours,
        theirs,
    )
}

fn encoded(msg: &PeerMsg) -> BytesMut {
    let mut bytes = BytesMut::new();
    msg.encode(&mut bytes);
    bytes
}

fn last_commit() -> PeerMsg {
    PeerMsg::CommitAndActivate { zxid: Zxid(7), designated: ServerId(2) }
}

#[tokio::test]
async fn a_learner_reads_the_last_commit_after_its_write_has_failed() {
    // Reading and writing are polled in random order.
    for _ in 0..30 {
        let (quorum, mut ours, mut leader) = connected().await;
        leader.write_all(&encoded(&last_commit())).await.unwrap();
        drop(leader);
        while ours.write_all(b"late").await.is_ok() {}
        let opened = |conn| {
            quorum.send(conn, PeerMsg::Ack { zxid: Zxid(7) }, || 0);
            quorum.flush();
            Input::Connected { to: ServerId(1), conn }
        };
        quorum.shared.serve(Channel::plain(ours), Sender::Leader, opened).await;
        let mut inputs = Vec::new();
        quorum.shared.mailbox.take(10, &mut inputs);
        assert!(
            matches!(&inputs[1], crate::support::mailbox::OwnerMessage::Input(Input::Packet { msg, .. }) if *msg == last_commit()),
            "{inputs:?}"
        );
    }
}

#[tokio::test]
async fn a_slow_learner_gets_the_last_commit_of_a_leader_that_stands_down() {
    let (quorum, ours, mut learner) = connected().await;
    let opened = |conn| {
        quorum.send(conn, PeerMsg::Proposal { zxid: Zxid(7), txn: vec![0; 1 << 20].into() }, || 0);
        quorum.send(conn, last_commit(), || 0);
        quorum.drop_conn(conn, &DropReason::RoleChanged);
        Input::Accepted { conn }
    };
    let learning = async move {
        let mut received = Vec::new();
        while (&mut learner).take(16 << 10).read_to_end(&mut received).await.unwrap() > 0 {
            learner.write_all(&encoded(&PeerMsg::Ack { zxid: Zxid(6) })).await.unwrap();
            tokio::task::yield_now().await;
        }
        received
    };
    let ((), received) = tokio::join!(quorum.shared.serve(Channel::plain(ours), Sender::Learner, opened), learning);
    assert!(received.ends_with(&encoded(&last_commit())));
}

#[tokio::test]
async fn the_packets_of_a_large_batch_arrive_in_order() {
    let proposal = |n: i64| PeerMsg::Proposal { zxid: Zxid(n), txn: vec![n as u8; 1000].into() };
    // Fewer than one write, a few writes, and more than the socket accepts.
    for count in [10, 300, 20_000] {
        let (quorum, ours, mut learner) = connected().await;
        ours.writable().await.unwrap();
        let opened = |conn| {
            (0..count).for_each(|n| quorum.send(conn, proposal(n), || 0));
            assert!(quorum.shared.open.lock()[&conn].turn.len() < EARLY_WRITE_BYTES);
            quorum.flush();
            quorum.drop_conn(conn, &DropReason::Silent);
            Input::Accepted { conn }
        };
        let mut received = Vec::new();
        let ((), read) = tokio::join!(
            quorum.shared.serve(Channel::plain(ours), Sender::Learner, opened),
            learner.read_to_end(&mut received)
        );
        read.unwrap();
        assert!(received.into_iter().eq((0..count).flat_map(|n| encoded(&proposal(n)))), "{count}");
    }
}
