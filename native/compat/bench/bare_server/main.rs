//! A server that does only the work that no ZooKeeper server can avoid. It shows how fast `zebu bench` can get on a
//! machine.
//!
//! Three of them send each write to the leader and from there to the followers, compute its checksums, sync it to their
//! logs, and respond when two of them have it. That is all. There is no election, no recovery, no session, no access
//! list, no version and no limit, and no request is checked. Never store anything in it.

mod log;
mod server;
mod socket;
#[path = "../../../src/store/write_buffer.rs"]
mod write_buffer;

use clap::Parser;
use std::io;
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::path::PathBuf;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// One of three servers. The leader must be started first.
#[derive(Parser)]
struct Args {
    /// 0 for the leader, 1 and 2 for the followers.
    #[arg(value_parser = clap::value_parser!(u8).range(0..3))]
    id: u8,
    /// The port for clients.
    client_port: u16,
    /// The leader's port for the followers.
    quorum_port: u16,
    /// The log file, which must not exist.
    log: PathBuf,
    /// Sync the log in a second thread. That is faster for some workloads, and slower for others.
    #[arg(long)]
    log_thread: bool,
    /// Poll for a moment before sleeping. This too helps only some workloads.
    #[arg(long)]
    busy_poll: bool,
    /// Propose nothing while earlier proposals are uncommitted, as Zebu does with sessions.
    #[arg(long)]
    batches: bool,
}

fn main() -> io::Result<()> {
    let args = Args::parse();
    let quorum_address = (Ipv4Addr::LOCALHOST, args.quorum_port);
    let log = log::Log::create(&args.log, args.log_thread)?;
    let peers: Vec<_> = if args.id == server::LEADER {
        let listener = TcpListener::bind(quorum_address)?;
        println!("waiting for the followers");
        listener.incoming().take(2).collect::<io::Result<_>>()?
    } else {
        vec![TcpStream::connect(quorum_address)?]
    };
    let clients = TcpListener::bind((Ipv4Addr::LOCALHOST, args.client_port))?;
    // The benchmark of watches opens a thousand connections at once.
    socket2::SockRef::from(&clients).listen(4096)?;
    // Accepted connections inherit this option.
    socket2::SockRef::from(&clients).set_tcp_nodelay(true)?;
    clients.set_nonblocking(true)?;
    peers.iter().try_for_each(|peer| peer.set_nodelay(true))?;
    let options = server::Options { polls: args.busy_poll, batches: args.batches };
    let mut server = server::Server::new(args.id, clients, peers, log, options)?;
    println!("serving clients");
    loop {
        server.run_batch()?;
    }
}
