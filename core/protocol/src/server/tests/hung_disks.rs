//! Tests of a disk that hangs without reporting an error.

use super::*;

impl Net {
    fn hang(&mut self, id: i64) {
        self.hung.insert(ServerId(id), Lsn(0));
    }

    /// The disk completes all outstanding effects.
    fn mend(&mut self, id: i64) {
        let upto = self.hung.remove(&ServerId(id)).unwrap();
        self.queue.push_back((ServerId(id), Input::Synced { upto }));
        self.drain();
    }
}

fn set(data: Bytes) -> Bytes {
    let mut body = BytesMut::new();
    Request::SetData { path: "/a".into(), data: Some(data), version: -1 }.encode(&mut body);
    body.freeze()
}

fn with_znode(voters: i64, observers: i64, at: i64) -> (Net, SessionId) {
    let mut net = Net::new(voters, observers);
    net.run(Duration::from_secs(3));
    let session = net.connect(at, 1, None).session;
    net.write(at, 1, session, 1, &create("/a", 0), OpCode::Create).unwrap();
    (net, session)
}

/// Clients with large writes have to wait before the leader has too much data in memory.
#[test]
fn commits_wait_for_a_lagging_leader_disk() {
    let (mut net, session) = with_znode(3, 0, 1);
    net.hang(3);
    net.said.clear();
    let body = set(Bytes::from(vec![0; 1 << 20]));
    for xid in 1..=100 {
        let request = Submission::Write { session, xid, op: OpCode::SetData, body: body.clone(), auth: vec![] };
        net.queue.push_back((ServerId(1), Input::Submit { conn: ClientConnId(1), request }));
        net.drain();
    }
    // 64 MiB.
    let answered = net.said.len();
    assert!((60..70).contains(&answered), "{answered}");
    net.mend(3);
    assert_eq!(net.said.len(), 100);
}

/// The others have all transactions, and elect one of themselves. A server with a hung disk takes part in an election
/// only after its disk has caught up.
#[test]
fn a_leader_with_a_hung_disk_stands_down() {
    let (mut net, session) = with_znode(3, 0, 1);
    assert_eq!(net.leader(), 3);
    net.hang(3);
    let body = set(Bytes::from(vec![0; 1 << 20]));
    for xid in 1..=70 {
        let request = Submission::Write { session, xid, op: OpCode::SetData, body: body.clone(), auth: vec![] };
        net.queue.push_back((ServerId(1), Input::Submit { conn: ClientConnId(1), request }));
        net.drain();
    }
    net.run(Duration::from_secs(30));
    assert_eq!(net.leader(), 2);
    net.mend(3);
    net.run(Duration::from_secs(5));
    assert_eq!(net.leader(), 2);
}

/// The others commit without its disk, so clients notice nothing. All that they write would stay in its memory.
#[test]
fn a_leader_with_a_hung_disk_stands_down_within_the_sync_time() {
    let mut net = Net::new(3, 0);
    // An idle disk does not hang, however long it has written nothing.
    net.run(Duration::from_secs(60));
    assert_eq!(net.leader(), 3);
    let session = net.connect(1, 1, None).session;
    net.write(1, 1, session, 1, &create("/a", 0), OpCode::Create).unwrap();
    net.hang(3);
    let sync_time = Config::new(ServerId(3), net.ensemble.clone()).sync_time();
    for xid in 1..=5 {
        let request = Submission::Write { session, xid, op: OpCode::SetData, body: set(Bytes::new()), auth: vec![] };
        net.queue.push_back((ServerId(1), Input::Submit { conn: ClientConnId(1), request }));
        net.drain();
        net.run(sync_time / 10);
        assert_eq!(net.leader(), 3);
    }
    net.run(sync_time);
    assert_eq!(net.leader(), 2);
}

/// No other server could lead, and this server's clients can still read.
#[test]
fn a_standalone_leader_waits_for_its_disk() {
    let (mut net, session) = with_znode(1, 0, 1);
    net.hang(1);
    let request = Submission::Write { session, xid: 2, op: OpCode::SetData, body: set(Bytes::new()), auth: vec![] };
    net.queue.push_back((ServerId(1), Input::Submit { conn: ClientConnId(1), request }));
    net.drain();
    net.said.clear();
    net.run(Duration::from_secs(30));
    assert_eq!(net.leader(), 1);
    net.mend(1);
    net.run(Duration::from_secs(1));
    let written = |msg: &ToClient| matches!(msg, ToClient::Reply { xid: 2, outcome: Ok(_), .. });
    assert!(net.said.iter().any(|(_, _, msg)| written(msg)), "{:?}", net.said);
}

/// Everything that it receives would stay in its memory.
#[test]
fn a_learner_with_a_hung_disk_stays_out_until_the_disk_works() {
    for id in [2, 4] {
        let (mut net, session) = with_znode(3, 1, 1);
        let serves = |net: &Net| net.servers[&ServerId(id)].as_ref().unwrap().status().serving;
        net.hang(id);
        net.write(1, 1, session, 2, &create("/b", 0), OpCode::Create).unwrap();
        assert!(serves(&net));

        net.run(Duration::from_secs(30));
        assert!(!serves(&net), "server {id}");

        net.mend(id);
        net.run(Duration::from_secs(5));
        assert!(serves(&net), "server {id}");
    }
}
