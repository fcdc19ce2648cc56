use super::*;
use bytes::Bytes;
use zebu_core::id::{ClientConnId, ConnId, Lsn, SessionId};
use zebu_core::wire::client::ConnectRequest;
use zebu_core::wire::peer::Forwarded;

type Message = OwnerMessage<()>;

const SHORT: Duration = Duration::from_micros(100);

fn submit(number: u64, request: Submission) -> Message {
    OwnerMessage::Input(Input::Submit { conn: ClientConnId(number), request })
}

fn connect(number: u64, session: i64) -> Message {
    let (session, passwd) = (SessionId(session), Bytes::new());
    let request =
        ConnectRequest { protocol: 0, last_zxid_seen: Zxid::ZERO, timeout_ms: 4000, session, passwd, read_only: None };
    submit(number, Submission::Connect(request))
}

fn open(number: u64) -> Message {
    connect(number, 0)
}

fn write(number: u64, op: OpCode) -> Message {
    submit(number, Submission::Write { session: SessionId(1), xid: 1, op, body: Bytes::new(), auth: Vec::new() })
}

fn packet(number: u64, msg: PeerMsg) -> Message {
    OwnerMessage::Input(Input::Packet { conn: ConnId(number), msg })
}

fn forwarded(number: u64, op: OpCode) -> Message {
    let request = Forwarded { session: SessionId(1), cxid: 1, op: op.code(), body: Bytes::new(), auth: Vec::new() };
    packet(number, PeerMsg::Request(request))
}

/// A leader that proposes each request, and commits up to the zxid of each ACK.
struct Leader {
    batches: SessionBatches<()>,
    progress: Progress,
    syncs: usize,
    leads: bool,
    now: Instant,
}

impl Leader {
    fn new() -> Leader {
        let progress = Progress { proposed: Zxid::ZERO, committed: Zxid::ZERO };
        Leader { batches: SessionBatches::new(), progress, syncs: 0, leads: true, now: Instant::ZERO }
    }

    /// With the uncommitted request 1.
    fn waiting() -> Leader {
        let mut leader = Leader::new();
        assert_eq!(leader.takes([open(1)]), [1], "the first request doesn't wait");
        leader
    }

    /// Does what the owner thread does. Returns the numbers of the requests that the core has got.
    fn takes(&mut self, messages: impl IntoIterator<Item = Message>) -> Vec<u64> {
        self.now = self.now + SHORT;
        let (mut messages, mut numbers) = (Vec::from_iter(messages), Vec::new());
        self.batches.hold(&mut messages);
        loop {
            for message in messages.drain(..) {
                match message {
                    OwnerMessage::Input(Input::Packet { msg: PeerMsg::Ack { zxid }, .. }) => {
                        self.progress.committed = self.progress.proposed.min(zxid);
                    }
                    OwnerMessage::Input(Input::Synced { .. }) => self.syncs += 1,
                    OwnerMessage::Input(
                        Input::Packet { conn: ConnId(number), .. } | Input::Submit { conn: ClientConnId(number), .. },
                    ) => {
                        self.progress.proposed.0 += 1;
                        numbers.push(number);
                    }
                    OwnerMessage::Input(_) | OwnerMessage::Request(()) => {}
                }
            }
            if !self.batches.release(self.leads.then_some(self.progress), self.now, &mut messages) {
                return numbers;
            }
        }
    }

    fn commits(&mut self) -> Vec<u64> {
        self.takes([ack()])
    }
}

/// Commits all proposals.
fn ack() -> Message {
    packet(0, PeerMsg::Ack { zxid: Zxid(1000) })
}

fn synced() -> Message {
    OwnerMessage::Input(Input::Synced { upto: Lsn(1) })
}

#[test]
fn requests_for_sessions_wait_for_the_commit_of_the_last_batch() {
    let mut leader = Leader::waiting();
    let close = OpCode::CloseSession;
    for message in [open(2), forwarded(3, OpCode::CreateSession), synced(), write(4, close), forwarded(5, close)] {
        assert!(leader.takes([message]).is_empty());
    }
    assert_eq!(leader.syncs, 1, "the leader's own ACK doesn't wait");
    assert_eq!(leader.takes([ack(), submit(6, Submission::Gone)]), [2, 3, 4, 5, 6]);
    assert!(leader.takes([open(7)]).is_empty());
    assert!(leader.takes([packet(0, PeerMsg::Ack { zxid: Zxid(5) })]).is_empty(), "one of the batch is uncommitted");
    assert_eq!(leader.commits(), [7]);
    assert!(leader.commits().is_empty());
    assert_eq!(leader.takes([open(8)]), [8]);
}

#[test]
fn any_other_message_ends_the_wait_and_comes_after_the_waiting_requests() {
    for other in [write(3, OpCode::Create), forwarded(3, OpCode::SetData), connect(3, 7), packet(3, PeerMsg::UpToDate)]
    {
        let mut leader = Leader::waiting();
        leader.takes([open(2)]);
        assert_eq!(leader.takes([other, open(4)]), [2, 3, 4]);
    }
    // Such as a shutdown or a restore.
    let mut leader = Leader::waiting();
    leader.takes([open(2)]);
    assert_eq!(leader.takes([OwnerMessage::Request(())]), [2]);
}

#[test]
fn a_full_batch_does_not_wait() {
    let mut leader = Leader::waiting();
    assert!(leader.takes((1..FULL_BATCH as u64).map(open)).is_empty());
    assert_eq!(leader.takes([open(0)]).len(), FULL_BATCH);
}

#[test]
fn after_a_slow_commit_nothing_waits_until_one_is_quick_again() {
    let mut leader = Leader::waiting();
    leader.takes([open(2)]);
    leader.now = leader.now + QUICK_COMMIT;
    assert_eq!(leader.takes([open(3)]), [2, 3]);
    leader.commits();
    assert_eq!([leader.takes([open(4)]), leader.takes([open(5)])], [[4], [5]]);
    leader.commits();
    assert_eq!([leader.takes([open(6)]), leader.takes([open(7)])], [vec![6], vec![]]);
}

#[test]
fn nothing_waits_on_a_server_that_does_not_lead() {
    let mut leader = Leader::waiting();
    leader.takes([open(2)]);
    leader.leads = false;
    assert_eq!([leader.takes([]), leader.takes([open(3)]), leader.takes([open(4)])], [[2], [3], [4]]);
}

#[test]
fn in_every_sequence_of_messages_each_request_arrives_once_and_in_order() {
    const LENGTH: u32 = 6;
    for sequence in 0..7u64.pow(LENGTH) {
        let (mut leader, mut sent) = (Leader::new(), 0);
        let (mut messages, mut got) = (Vec::new(), Vec::new());
        for choice in (0..LENGTH).map(|place| sequence / 7u64.pow(place) % 7) {
            match choice {
                0 => messages.push(open(sent)),
                1 => messages.push(write(sent, OpCode::Create)),
                2 => messages.push(submit(sent, Submission::Gone)),
                3 => messages.push(ack()),
                4 => leader.now = leader.now + QUICK_COMMIT,
                5 => leader.leads = !leader.leads,
                _ => got.extend(leader.takes(messages.drain(..))),
            }
            sent += u64::from(choice <= 2);
        }
        got.extend(leader.takes(messages));
        got.extend(leader.commits());
        assert!(got.iter().copied().eq(0..sent), "sequence {sequence}: {got:?}");
    }
}
