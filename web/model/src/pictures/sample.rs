//! A hand-made view for the tests of the scene: five servers, epoch 2 led by server 3, two clients at server 4.

use zebu_core::config::MemberKind;
use zebu_core::id::{Epoch, ServerId, SessionId, Zxid};
use zebu_core::protocol_event::PhaseName;
use zebu_core::sim::command::ClientId;
use zebu_core::sim::view::*;
use zebu_core::stream::message::{ClientRequest, Transaction};
use zebu_core::time::Instant;
use zebu_core::wire::notification::Vote;

/// Zxid `epoch:counter`.
pub fn zxid(epoch: i64, counter: u32) -> Zxid {
    Zxid::new(Epoch(epoch), counter)
}

pub fn write(path: &str, value: &str) -> Transaction {
    Transaction::Write { path: path.into(), value: Some(value.into()) }
}

fn cell(z: Zxid, transaction: Transaction, acked: bool, committed: bool) -> LogCell {
    let mut cell = LogCell::new(z, transaction.into());
    cell.synced = true;
    cell.acked = acked;
    cell.committed = committed;
    cell
}

fn server(id: i64) -> ServerView {
    let leads = id == 3;
    let mut log =
        vec![cell(zxid(1, 1), Transaction::OpenSession, true, true), cell(zxid(1, 2), write("/x", "0"), true, true)];
    if id <= 3 {
        log.push(cell(zxid(2, 1), write("/x", "B"), id != 2, false));
    }

    let mut server = ServerView::blank(ServerId(id), MemberKind::Participant);
    server.state = if leads { DisplayState::Leading } else { DisplayState::Following };
    server.phase = Some(PhaseName::Broadcast);
    server.epoch = Epoch(2);
    server.accepted = Epoch(2);
    server.current = Epoch(2);
    server.leader = Some(ServerId(3));
    server.serving = true;
    server.round = 2;
    server.vote = Some(Vote { epoch: Epoch(1), zxid: zxid(1, 2), leader: ServerId(3) });
    server.logged = log.last().map_or(Zxid::ZERO, |c| c.zxid);
    server.synced = zxid(1, 2);
    server.committed = zxid(1, 2);
    server.log = log;
    server.outstanding = if leads { vec![(zxid(2, 1), vec![ServerId(1), ServerId(3)])] } else { Vec::new() };
    server.quorum = 3;
    server.tree_digest = 7;
    server.tree = vec![
        ZnodeView { path: "/".into(), data: String::new(), version: 0, owner: None, watches: 0, mzxid: Zxid::ZERO },
        ZnodeView { path: "/x".into(), data: "0".into(), version: 0, owner: None, watches: 1, mzxid: zxid(1, 2) },
    ];
    server.sessions = vec![SessionView { id: SessionId(0x10_0000), timeout_ms: 6000, expires: None }];
    server
}

fn client(id: u32, waiting: Option<&str>) -> ClientView {
    let mut client = ClientView::blank(ClientId(id));
    client.server = Some(ServerId(4));
    client.connected = true;
    client.session = Some(SessionId(0x10_0000));
    client.waiting = waiting.map(ClientRequest::reported);
    client
}

pub fn five() -> WorldView {
    WorldView {
        at: Instant(8_400_000),
        events: 412,
        servers: (1..=5).map(server).collect(),
        links: vec![
            LinkView { from: ServerId(1), to: ServerId(5), cut: true, delay_ms: 0 },
            LinkView { from: ServerId(2), to: ServerId(5), cut: false, delay_ms: 40 },
        ],
        clients: vec![client(0, Some("set /x A")), client(1, None)],
        ..WorldView::default()
    }
}
