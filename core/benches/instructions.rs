//! Repeats one operation of the core, so that `cargo xtask bench --only instructions` can count its instructions.
//!
//! The arguments are the name of an operation and the number of repetitions. Without them, each operation runs once.

use std::hint::black_box;

use bytes::Bytes;
use zebu_core::effect::ToClient;
use zebu_core::id::{ClientConnId, ServerId, SessionId};
use zebu_core::processor::Requester;
use zebu_core::processor::watch::Watch;
use zebu_core::tree::Tree;
use zebu_core::wire::client::{Request, reply_frame};
use zebu_core::wire::op::OpCode;
use zebu_core::wire::record::Acl;
use zebu_example_driver::{CLIENT, Driver};

const FOLLOWER: ServerId = ServerId(1);
const ZNODES: usize = 100;
const WATCHERS: u64 = 100;
static VALUE: [u8; 1024] = [7; 1024];

/// An operation. It gets the number of the repetition.
type Operation = fn(&mut Client, usize);

const OPERATIONS: [(&str, Operation); 6] = [
    ("write", Client::set),
    ("create", |client, number| client.create(ZNODES + number)),
    ("read", Client::get),
    ("session", Client::reconnect),
    ("watches", Client::notify),
    ("snapshot", Client::copy_tree),
];

/// A client of a follower, in an ensemble of three servers.
struct Client {
    driver: Driver,
    session: SessionId,
}

impl Client {
    fn start() -> Client {
        let mut driver = Driver::start();
        let session = driver.connect(FOLLOWER);
        let mut client = Client { driver, session };
        (0..ZNODES).for_each(|number| client.create(number));
        client
    }

    /// Returns the number of watch events that the write caused.
    fn write(&mut self, request: &Request) -> usize {
        let first = self.driver.write(FOLLOWER, self.session, request);
        let events = self.driver.responses.len();
        let response = self.driver.responses.drain(..).next_back().unwrap_or(first);
        assert!(matches!(response, ToClient::Reply { outcome: Ok(_), .. }), "{response:?}");
        events
    }

    fn create(&mut self, number: usize) {
        let (path, data) = (format!("/{number}"), Some(Bytes::from_static(&VALUE)));
        self.write(&Request::Create { op: OpCode::Create, path, data, acl: Acl::open(), flags: 0 });
    }

    fn set(&mut self, number: usize) {
        let (path, data) = (format!("/{}", number % ZNODES), Some(Bytes::from_static(&VALUE)));
        self.write(&Request::SetData { path, data, version: -1 });
    }

    fn get(&mut self, number: usize) {
        let state = &self.driver.servers[&FOLLOWER].store().0;
        let request = Request::GetData { path: format!("/{}", number % ZNODES), watch: false };
        let outcome = state.answer_shared(Requester { conn: CLIENT, session: self.session, auth: &[] }, &request);
        let response = outcome.and_then(Result::ok).expect("the znode exists");
        black_box(reply_frame(1, state.tree.applied(), &Ok(response)));
    }

    fn reconnect(&mut self, _: usize) {
        self.write(&Request::CloseSession);
        self.session = self.driver.connect(FOLLOWER);
    }

    fn notify(&mut self, _: usize) {
        let server = self.driver.servers.get_mut(&FOLLOWER).expect("the server exists");
        (0..WATCHERS).for_each(|conn| server.store_mut().0.watches.add(ClientConnId(conn + 2), "/0", Watch::Data));
        assert_eq!(self.write(&Request::SetData { path: "/0".into(), data: None, version: -1 }) as u64, WATCHERS);
    }

    fn copy_tree(&mut self, _: usize) {
        let tree = &self.driver.servers[&FOLLOWER].store().0.tree;
        let copy = Tree::read_body(tree.write_body(), tree.applied()).expect("the snapshot is valid");
        assert_eq!(copy.digest(), tree.digest());
    }
}

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).filter(|word| !word.starts_with("--")).collect();
    let [name, times] = &arguments[..] else {
        return OPERATIONS.iter().for_each(|(_, operation)| operation(&mut Client::start(), 0));
    };
    let (_, operation) = OPERATIONS.iter().find(|(known, _)| known == name).expect("the operation is known");
    let mut client = Client::start();
    (0..times.parse().expect("the second argument is a number")).for_each(|number| operation(&mut client, number));
}
