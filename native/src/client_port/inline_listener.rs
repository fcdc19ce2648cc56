//! While connections arrive in quick succession, the owner thread accepts them, so that they are [inline](super::inline)
//! from the start. Moving a short connection would cost as much as it saves.
//!
//! The client threads take the listener back when the owner thread accepts only a few. If that thread is blocked, a new
//! connection therefore waits at most two periods, and `ruok` is still answered.

use super::inline::Placement;
use super::port::{ClientPort, ListenerMode};
use crate::net::listen::accept;
use std::io;
use std::os::fd::AsFd as _;
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tracing::{debug, warn};

/// The owner thread has the listener while at least [`MANY`] connections arrive in each such period.
const PERIOD: Duration = Duration::from_millis(100);
const MANY: u32 = 20;

/// Counts the connections that the client threads accept.
#[derive(Debug)]
pub(super) struct AcceptRate {
    since: Instant,
    count: u32,
}

impl AcceptRate {
    pub fn new(now: Instant) -> AcceptRate {
        AcceptRate { since: now, count: 0 }
    }

    /// Counts a connection. Returns true at most once in a period, if it has many.
    pub fn accepted(&mut self, now: Instant) -> bool {
        if now >= self.since + PERIOD {
            *self = AcceptRate::new(now);
        }
        self.count += 1;
        self.count == MANY
    }
}

/// Lets the owner thread accept connections for as long as that pays off, and returns the listener.
pub(super) async fn lend(port: &Arc<ClientPort>, listener: TcpListener, owner: &Handle) -> TcpListener {
    // Without a free descriptor for the copy, the client threads continue.
    let Ok(socket) = listener.as_fd().try_clone_to_owned() else { return listener };
    let socket = Arc::new(std::net::TcpListener::from(socket));
    // Otherwise each connection would still wake a client thread.
    drop(listener);
    let accepted = Arc::new(AtomicU32::new(0));
    // Dropping the set aborts the task, also if a reconfiguration ends this listener.
    let mut task = JoinSet::new();
    task.spawn_on(accept_inline(port.clone(), socket.clone(), accepted.clone()), owner);
    while timeout(PERIOD, task.join_next()).await.is_err() && accepted.swap(0, Relaxed) >= MANY {}
    drop(task);
    loop {
        match register(&socket) {
            Ok(listener) => return listener,
            Err(e) => warn!("client port: can't accept connections, retrying: {e}"),
        }
        sleep(PERIOD).await;
    }
}

/// Accepts connections on the owner thread until it has no room for another one.
async fn accept_inline(port: Arc<ClientPort>, socket: Arc<std::net::TcpListener>, accepted: Arc<AtomicU32>) {
    let listener = match register(&socket) {
        Ok(listener) => listener,
        Err(e) => return debug!("client port: the owner thread can't accept connections: {e}"),
    };
    while let Some(placement) = Placement::on_owner(port.inline_slots()) {
        let (stream, remote) = accept(&listener, "client port").await;
        accepted.fetch_add(1, Relaxed);
        port.admit(stream, remote, ListenerMode::Plain, placement);
    }
}

/// A copy of the socket for the current runtime.
fn register(socket: &std::net::TcpListener) -> io::Result<TcpListener> {
    TcpListener::from_std(socket.try_clone()?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client_port::connection::tests::context;
    use crate::client_port::port::Runtimes;
    use crate::net::descriptors::Descriptors;
    use tokio::net::TcpStream;
    use tokio::runtime::Builder;

    #[tokio::test]
    async fn the_client_threads_take_the_listener_back_from_a_blocked_owner_thread() {
        // No thread runs its tasks.
        let owner = Builder::new_current_thread().enable_all().build().unwrap();
        let runtimes = Runtimes { owner: owner.handle().clone(), clients: Handle::current() };
        let port = Arc::new(ClientPort::new(context(|_| {}), Descriptors::reserve(), runtimes));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (listener, client) = tokio::join!(lend(&port, listener, owner.handle()), TcpStream::connect(address));
        assert_eq!(listener.accept().await.unwrap().1, client.unwrap().local_addr().unwrap());
        owner.shutdown_background();
    }

    #[test]
    fn only_connections_in_quick_succession_are_many() {
        for (gap, expected) in [(PERIOD / MANY, 5), (PERIOD / (MANY - 1), 0), (Duration::ZERO, 1)] {
            let (begun, gap) = (Instant::now(), gap + Duration::from_micros(1));
            let mut rate = AcceptRate::new(begun);
            assert_eq!((0..5 * MANY).filter(|n| rate.accepted(begun + gap * *n)).count(), expected, "{gap:?}");
        }
    }
}
