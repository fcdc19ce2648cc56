//! Servers that are short of disk or memory.

use super::*;
use crate::space::{DataSize, Resource, Restriction, Room};

const SECOND: Duration = Duration::from_secs(1);

fn short(restriction: Restriction) -> Room {
    Room { disk: Some(restriction), ..Room::default() }
}

fn full(resource: Resource) -> Room {
    let restriction = Some(Restriction::LargeUpdates);
    match resource {
        Resource::Disk => Room { disk: restriction, full: Some(resource), ..Room::default() },
        Resource::Memory => Room { memory: restriction, full: Some(resource), ..Room::default() },
    }
}

fn with_data(path: &str, bytes: usize, flags: i32) -> Request {
    Request::Create {
        op: OpCode::Create,
        path: path.into(),
        data: Some(vec![0; bytes].into()),
        acl: Acl::open(),
        flags,
    }
}

/// A client with a connection of its own.
struct Client {
    at: i64,
    conn: u64,
    session: SessionId,
    xid: i32,
}

impl Net {
    /// Servers that serve, and whose drivers measure.
    fn measuring(voters: i64) -> Net {
        let mut net = Net::new(voters, 0);
        for id in 1..=voters {
            net.set_room(id, Room::default());
        }
        net.run(3 * SECOND);
        net
    }

    fn set_room(&mut self, id: i64, room: Room) {
        self.servers.get_mut(&ServerId(id)).unwrap().as_mut().unwrap().set_room(room);
        self.queue.push_back((ServerId(id), Input::Tick));
        self.drain();
    }

    fn client(&mut self, at: i64) -> Client {
        self.next_conn += 1;
        let conn = self.next_conn;
        Client { at, conn, session: self.connect(at, conn, None).session, xid: 0 }
    }

    /// The error of a write. A closed connection counts as `ConnectionLoss`.
    fn error_of(&mut self, client: &mut Client, request: &Request) -> Option<ZkError> {
        let mut body = BytesMut::new();
        request.encode(&mut body);
        client.xid += 1;
        let Client { at, conn, session, xid } = *client;
        let write = Submission::Write { session, xid, op: request.op(), body: body.freeze(), auth: vec![] };
        match self.submit(at, conn, write).pop() {
            Some(ToClient::Reply { outcome, .. }) => outcome.err(),
            Some(ToClient::Close(_)) => Some(ZkError::ConnectionLoss),
            other => panic!("no reply: {other:?}"),
        }
    }

    fn takes_growth(&mut self, at: i64) -> bool {
        let mut client = self.client(at);
        self.error_of(&mut client, &with_data("/large", 10_000, 2)).is_none()
    }

    fn serves(&self, id: i64) -> bool {
        self.server(id).status().serving
    }
}

#[test]
fn growth_is_refused_only_if_the_voters_with_room_are_no_quorum() {
    for voters in [1, 3, 5] {
        for short_ones in 0..1 << voters {
            let mut net = Net::measuring(voters);
            for id in (1..=voters).filter(|id| short_ones >> (id - 1) & 1 == 1) {
                net.set_room(id, short(Restriction::Growth));
            }
            net.run(6 * SECOND);

            let has_quorum = 2 * (voters - i64::from(i32::count_ones(short_ones))) > voters;
            for at in 1..=voters {
                assert_eq!(net.takes_growth(at), has_quorum, "{short_ones:b} of {voters}, at {at}");
            }
        }
    }
}

#[test]
fn a_voter_that_is_down_has_no_room() {
    let mut net = Net::measuring(3);
    net.set_room(1, short(Restriction::Growth));
    net.kill(2);
    assert_eq!(net.server(1).peer().refusal().map(|shortage| shortage.server), Some(ServerId(1)));

    net.start(2);
    net.run(SECOND);
    assert!(net.takes_growth(1));
}

#[test]
fn a_short_follower_commits_nothing_that_the_one_with_room_lacks() {
    let mut net = Net::measuring(3);
    let client = net.client(3);
    net.set_room(1, short(Restriction::Growth));

    net.hold(2);
    let mut body = BytesMut::new();
    create("/waits", 0).encode(&mut body);
    let write =
        Submission::Write { session: client.session, xid: 1, op: OpCode::Create, body: body.freeze(), auth: vec![] };
    assert_eq!(net.submit(3, client.conn, write), []);

    net.kill(2);
    assert!(net.server(3).store().0.tree.exists("/waits"), "the short one is needed now");
}

#[test]
fn a_leader_that_fills_up_hands_over_at_once() {
    let mut net = Net::measuring(3);
    net.set_room(3, short(Restriction::Growth));
    assert!(net.serves(3));
    net.set_room(3, full(Resource::Disk));
    assert!(!net.serves(3));
}

#[test]
fn a_short_leader_hands_over_once() {
    let mut net = Net::measuring(5);
    net.set_room(4, short(Restriction::Growth));
    net.set_room(5, short(Restriction::Growth));
    net.run(60 * SECOND);

    assert_eq!((net.leader(), net.server(3).status().epoch), (3, Epoch(2)));
    assert!((1..=5).all(|id| net.serves(id)));
}

#[test]
fn servers_that_get_short_together_keep_their_leader() {
    let mut net = Net::measuring(3);
    for id in [3, 2, 1] {
        net.set_room(id, full(Resource::Disk));
        net.run(SECOND / 2);
    }
    net.run(10 * SECOND);

    assert!((1..=3).all(|id| !net.takes_growth(id)));
    assert_eq!(net.server(3).status().epoch, Epoch(1));
}

#[test]
fn a_full_follower_steps_aside_at_the_next_write_and_returns_by_itself() {
    for resource in [Resource::Disk, Resource::Memory] {
        let mut net = Net::measuring(3);
        net.set_room(1, full(resource));
        net.run(SECOND);
        assert!(net.serves(1), "there was nothing to store");

        assert!(net.takes_growth(2));
        net.run(20 * SECOND);
        assert_eq!((net.serves(1), net.server(1).peer().stepped_aside()), (false, Some(resource)));

        net.set_room(1, Room::default());
        net.run(3 * SECOND);
        assert_eq!((net.serves(1), net.server(1).peer().stepped_aside()), (true, None));
        assert_eq!(net.server(1).status().epoch, Epoch(1));
    }
}

#[test]
fn a_server_that_has_stepped_aside_returns_when_the_quorum_needs_it() {
    for failed in [2, 3] {
        let mut net = Net::measuring(3);
        net.set_room(1, full(Resource::Memory));
        assert!(net.takes_growth(2) && !net.serves(1));

        net.kill(failed);
        net.run(6 * SECOND);
        let mut client = net.client(1);
        assert_eq!(net.error_of(&mut client, &create("/lock", 1)), None);
        assert!(!net.takes_growth(1));
    }
}

#[test]
fn full_servers_follow_again_after_a_rolling_restart() {
    let mut net = Net::measuring(3);
    for id in 1..=3 {
        net.set_room(id, full(Resource::Disk));
    }

    for id in 1..=3 {
        net.kill(id);
        net.run(3 * SECOND);
        net.hold(id);
        net.start(id);
        net.servers.get_mut(&ServerId(id)).unwrap().as_mut().unwrap().set_room(full(Resource::Disk));
        net.release(id, usize::MAX);
        net.run(SECOND);
        assert!((1..=3).all(|id| net.serves(id)), "after the restart of {id}");
    }
}

#[test]
fn a_server_stays_out_while_the_data_does_not_fit() {
    let with_size = |bytes| Room { data: DataSize::new(bytes, 1), ..Room::default() };
    let mut net = Net::measuring(3);
    net.set_room(
        1,
        Room { data: DataSize::new(9000, 1), growth_in_memory: 0, free_memory: 500, ..full(Resource::Memory) },
    );
    assert!(net.takes_growth(2));

    for (bytes, serves) in [(20_000, false), (9000, false), (5000, true)] {
        net.set_room(3, with_size(bytes));
        net.run(5 * SECOND);
        assert_eq!(net.serves(1), serves, "{bytes} bytes");
    }
}

#[test]
fn a_server_whose_memory_was_full_waits_for_a_newer_size_unless_it_is_needed() {
    for is_needed in [false, true] {
        let mut net = Net::measuring(3);
        net.set_room(1, full(Resource::Memory));
        assert!(net.takes_growth(2));
        net.set_room(1, Room::default());
        if is_needed {
            net.kill(2);
        }

        net.run(3 * SECOND);
        assert_eq!(net.serves(1), is_needed);
        net.run(5 * SECOND);
        assert!(net.serves(1));
    }
}

#[test]
fn a_server_whose_memory_was_full_returns_with_clearly_less_data_or_more_memory() {
    let with_size = |bytes| Room { data: DataSize::new(bytes, 1), ..Room::default() };
    for (bytes, free_memory, serves) in [(9000, 2000, false), (5000, 2000, true), (9000, 9000, true)] {
        let mut net = Net::measuring(3);
        net.set_room(1, full(Resource::Memory));
        assert!(net.takes_growth(2));
        net.set_room(3, with_size(bytes));
        net.set_room(1, Room { free_memory, ..with_size(9000) });

        net.run(10 * SECOND);
        assert_eq!(net.serves(1), serves, "{bytes} bytes, {free_memory} free");
    }
}

#[test]
fn a_server_does_not_take_data_that_would_end_it_even_if_it_is_needed() {
    let mut net = Net::measuring(3);
    net.set_room(
        1,
        Room { data: DataSize::new(9000, 1), growth_in_memory: 0, free_memory: 500, ..full(Resource::Memory) },
    );
    assert!(net.takes_growth(2));
    net.set_room(3, Room { data: DataSize::new(20_000, 1), ..Room::default() });
    let logged = net.server(1).status().logged;

    net.kill(2);
    net.run(30 * SECOND);
    assert_eq!(net.server(1).status().logged, logged);
    assert_eq!(net.server(1).status().vote.leader, ServerId(1), "its vote would elect a leader without a quorum");

    net.start(2);
    net.run(5 * SECOND);
    assert!(net.takes_growth(2));
}

#[test]
fn the_smallest_znodes_of_a_full_server_fit_into_an_empty_one_of_its_size() {
    // A server of 64 MiB was measured to hold these in 51 MiB, and to need 18 MiB without data.
    let data = DataSize::new(266_528 * 92, 266_528);
    let empty = Room { growth_in_memory: 41 << 20, free_memory: 46 << 20, ..Room::default() };
    assert_eq!(empty.lacks_for(data), None);
}

/// Three servers that refuse, and a client of a follower.
fn refusing(restriction: Restriction) -> (Net, Client) {
    let mut net = Net::measuring(3);
    let mut client = net.client(1);
    assert_eq!(net.error_of(&mut client, &with_data("/old", 10_000, 0)), None);
    for id in 1..=3 {
        net.set_room(id, Room { free_for_log: 8 << 20, ..short(restriction) });
    }
    (net, client)
}

#[test]
fn a_client_that_writes_without_end_leaves_the_reserve_for_locks() {
    for restriction in [Restriction::Growth, Restriction::LargeUpdates, Restriction::Updates] {
        let (mut net, mut client) = refusing(restriction);
        let taken = (0..2000).filter(|_| net.error_of(&mut client, &with_data("/item", 1000, 2)).is_none()).count();
        assert!((100..300).contains(&taken), "{taken}");

        let logged = net.server(3).status().logged;
        assert_eq!(net.error_of(&mut client, &with_data("/item", 1000, 2)), Some(ZkError::BadArguments));
        assert_eq!(net.server(3).status().logged, logged, "a refusal is not logged");

        for (request, error) in [
            (create("/locks", 0), None),
            (create("/locks", 0), Some(ZkError::NodeExists)),
            (with_data("/locks/lock", 100, 3), None),
            (with_data("/locks/large", 5000, 3), Some(ZkError::BadArguments)),
            (Request::Delete { path: "/old".into(), version: -1 }, None),
        ] {
            assert_eq!(net.error_of(&mut client, &request), error, "{restriction:?}: {request:?}");
        }
    }
}

#[test]
fn a_lock_without_a_reserve_loses_its_connection_and_keeps_its_session() {
    let (mut net, mut client) = refusing(Restriction::Growth);
    let mut errors = (0..2000).map(|_| net.error_of(&mut client, &create("/lock", 3)));
    assert_eq!(errors.position(|error| error == Some(ZkError::ConnectionLoss)), Some(1000));
    assert!(net.server(3).store().0.tree.sessions().contains_key(&client.session));

    let mut other = net.client(1);
    assert_eq!(net.error_of(&mut other, &create("/lock", 3)), None, "one session can't take all of the reserve");

    let (mut net, mut client) = refusing(Restriction::AllButDeletes);
    assert_eq!(net.error_of(&mut client, &create("/lock", 3)), Some(ZkError::ConnectionLoss));
}

#[test]
fn writes_that_change_nothing_leave_half_of_the_log_for_deletes() {
    let (mut net, mut client) = refusing(Restriction::Updates);
    let missing = Request::Delete { path: format!("/{}", "x".repeat(4000)), version: -1 };
    let mut errors = (0..2000).map(|_| net.error_of(&mut client, &missing));
    let logged = errors.position(|error| error == Some(ZkError::ConnectionLoss)).unwrap();
    assert!((900..1100).contains(&logged), "{logged}");

    let mut client = net.client(1);
    assert_eq!(net.error_of(&mut client, &Request::Delete { path: "/old".into(), version: -1 }), None);
}
