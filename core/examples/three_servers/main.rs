//! Drives three servers by hand: they elect a leader, a client connects, and one write is committed.
//!
//! `zebu-core` has no network, disk or clock. A server takes an input and returns a list of effects, and the caller
//! carries them out. [`driver`] shows how.
//!
//! Run it with `cargo run -p zebu-core --example three_servers`.

mod driver;

use bytes::Bytes;
use driver::Driver;
use zebu_core::effect::ToClient;
use zebu_core::id::ServerId;
use zebu_core::wire::client::Request;
use zebu_core::wire::op::OpCode;
use zebu_core::wire::record::Acl;

fn main() {
    let mut driver = Driver::start();

    // The client connects to server 1, which is a follower.
    let follower = ServerId(1);
    let session = driver.connect(follower);
    println!("the client has session {:#x}", session.0);

    let (op, path) = (OpCode::Create, "/greeting".to_owned());
    let create = Request::Create { op, path, data: Some(Bytes::from("hello")), acl: Acl::open(), flags: 0 };
    let ToClient::Reply { zxid, outcome, .. } = driver.write(follower, session, &create) else {
        panic!("the write was not answered")
    };
    println!("the write is committed as transaction {zxid}: {outcome:?}");

    // The response comes as soon as a quorum has the write. The third server applies it a moment later.
    driver.run_until(|driver| driver.servers.values().all(|server| server.status().committed == zxid).then_some(()));
    for (id, server) in &driver.servers {
        let data = server.store().0.tree.get("/greeting").and_then(|znode| znode.data());
        println!("server {id} has /greeting = {data:?}");
    }
}
