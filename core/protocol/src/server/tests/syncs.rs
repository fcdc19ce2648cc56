//! Tests of sync: a read after a sync sees everything that was committed before the sync, even at a server that has
//! just been replaced as leader.

use super::*;
use crate::wire::peer::PeerMsg;

const SYNC: i32 = 77;

fn sync(session: SessionId) -> Submission {
    Submission::Sync { session, xid: SYNC, path: "/".into() }
}

fn is_answered(said: &[ToClient]) -> bool {
    said.iter().any(|msg| matches!(msg, ToClient::Reply { xid: SYNC, outcome: Ok(_), .. }))
}

impl Net {
    fn ask_for_sync(&mut self, at: i64, conn: u64, session: SessionId) -> bool {
        is_answered(&self.submit(at, conn, sync(session)))
    }

    /// The pings that are waiting for a server.
    fn pings_for(&self, id: i64) -> usize {
        let is_ping = |input: &&Input| matches!(input, Input::Packet { msg: PeerMsg::Ping { .. }, .. });
        self.held[&ServerId(id)].iter().filter(is_ping).count()
    }
}

/// Of five servers, the leader was paused, alone or with one follower, while the others elected another leader. Before
/// it learns about that, clients send it a sync.
#[test]
fn a_replaced_leader_answers_no_sync() {
    for (still, at) in [
        (&[5][..], 5),
        (&[5, 1], 5),
        (&[5, 1], 1),
        // An observer's answer doesn't count.
        (&[5, 1, 6], 5),
        (&[5, 1, 6], 6),
    ] {
        let mut net = Net::new(5, 1);
        net.run(Duration::from_secs(3));
        assert_eq!(net.leader(), 5);
        let session = net.connect(at, 1, None).session;
        assert!(net.ask_for_sync(at, 1, session), "as long as it leads");
        still.iter().for_each(|id| net.hold(*id));
        net.run(Duration::from_secs(13));
        let writer = net.connect(2, 2, None).session;
        net.write(2, 2, writer, 1, &create("/new", 0), OpCode::Create).unwrap();
        assert_eq!(net.server(2).status().epoch, Epoch(2));
        still.iter().for_each(|id| net.release(*id, 0));
        assert!(!net.server(at).store().0.tree.exists("/new"));
        assert!(!net.ask_for_sync(at, 1, session), "{still:?} stood still, sync at {at}");
        net.said.clear();
        net.run(Duration::from_secs(13));
        let said: Vec<_> = net.said.drain(..).map(|(_, _, msg)| msg).collect();
        assert!(!is_answered(&said), "nor later");
    }
}

#[test]
fn many_syncs_share_a_ping() {
    let mut net = Net::new(3, 0);
    net.run(Duration::from_secs(3));
    let session = net.connect(3, 1, None).session;
    net.said.clear();
    net.hold(1);
    net.hold(2);
    for xid in 1..=100 {
        let request = Submission::Sync { session, xid, path: "/".into() };
        net.queue.push_back((ServerId(3), Input::Submit { conn: ClientConnId(1), request }));
    }
    net.drain();
    assert_eq!((net.pings_for(1), net.pings_for(2), net.said.len()), (1, 1, 0));
    // The first sync is answered after one follower's answer, the others after the next ping. No tick is needed.
    net.release(1, usize::MAX);
    let answered = net.said.iter().map(|(_, _, msg)| match msg {
        ToClient::Reply { xid, outcome: Ok(_), .. } => *xid,
        other => panic!("{other:?}"),
    });
    assert!(answered.eq(1..=100));
    assert_eq!(net.pings_for(2), 2);
}

#[test]
fn a_standalone_server_answers_syncs_at_once() {
    for observers in [0, 1] {
        let mut net = Net::new(1, observers);
        net.run(Duration::from_secs(3));
        let session = net.connect(1, 1, None).session;
        if observers > 0 {
            net.hold(2);
        }
        assert!(net.ask_for_sync(1, 1, session));
    }
}

/// The acknowledgements of a write also confirm the leader, so the sync before the write is answered first.
#[test]
fn a_sync_is_answered_before_the_following_write() {
    for at in [3, 1] {
        let mut net = Net::new(3, 0);
        net.run(Duration::from_secs(3));
        let session = net.connect(at, 1, None).session;
        net.said.clear();
        // A ping is already in flight, so the sync waits for the next one.
        let other = net.connect(3, 2, None).session;
        net.said.clear();
        net.hold(2);
        net.queue.push_back((ServerId(3), Input::Submit { conn: ClientConnId(2), request: sync(other) }));
        let mut body = BytesMut::new();
        create("/a", 0).encode(&mut body);
        let write = Submission::Write { session, xid: 78, op: OpCode::Create, body: body.freeze(), auth: vec![] };
        for request in [sync(session), write] {
            net.queue.push_back((ServerId(at), Input::Submit { conn: ClientConnId(1), request }));
        }
        net.drain();
        let answered: Vec<_> = net.said.iter().filter(|(_, conn, _)| *conn == ClientConnId(1)).collect();
        let xids = answered.into_iter().map(|(_, _, msg)| match msg {
            ToClient::Reply { xid, outcome: Ok(_), .. } => *xid,
            other => panic!("{other:?}"),
        });
        assert!(xids.eq([SYNC, 78]), "at {at}");
    }
}
