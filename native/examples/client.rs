//! A small ZooKeeper client: creates a znode, changes it and deletes it.
//!
//! `zebu_core::client` knows the protocol but has no sockets. This program connects it to one server, with a blocking
//! socket and without reconnecting. `native/commands/src/client/` is a complete client.
//!
//! Start a server, for example with `cargo xtask demo`, then run `cargo run -p zebu --example client -- 127.0.0.1:2181`.

use std::error::Error;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use bytes::Bytes;
use zebu_core::client::{Client, ClientEvent, ClientOutput, command_line};
use zebu_core::time::Instant;

/// The session timeout that the client asks for. This program is too short to need pings.
const TIMEOUT_MS: i32 = 10_000;

struct Connection {
    client: Client,
    socket: TcpStream,
    started: std::time::Instant,
}

impl Connection {
    /// Connects to a server and opens a session.
    fn open(address: &str) -> Result<Connection, Box<dyn Error>> {
        let socket = TcpStream::connect(address)?;
        socket.set_read_timeout(Some(Duration::from_millis(TIMEOUT_MS as u64)))?;
        let mut connection = Connection { client: Client::new(TIMEOUT_MS), socket, started: std::time::Instant::now() };
        let mut output = Vec::new();
        connection.client.on_connected(connection.now(), &mut output);
        connection.send(output)?;
        match connection.next_event()? {
            ClientEvent::Connected { session, .. } => println!("session {:#x} with {address}", session.0),
            other => return Err(format!("no session: {other:?}").into()),
        }
        Ok(connection)
    }

    /// Sends a request, written as in `zebu cli`, and prints the response.
    fn ask(&mut self, command: &str) -> Result<(), Box<dyn Error>> {
        let mut output = Vec::new();
        self.client.ask(self.now(), command_line::parse(command)?, &mut output)?;
        self.send(output)?;
        match self.next_event()? {
            ClientEvent::Answer { outcome, .. } => println!("{command}: {}", command_line::answer(&outcome)),
            other => return Err(format!("no response to {command}: {other:?}").into()),
        }
        Ok(())
    }

    fn now(&self) -> Instant {
        Instant::ZERO + self.started.elapsed()
    }

    fn send(&mut self, output: Vec<ClientOutput>) -> Result<(), Box<dyn Error>> {
        for item in output {
            if let ClientOutput::Send(frame) = item {
                self.socket.write_all(&frame)?;
            }
        }
        Ok(())
    }

    /// Reads frames until the client reports an event. Each frame begins with its length.
    fn next_event(&mut self) -> Result<ClientEvent, Box<dyn Error>> {
        loop {
            let mut length = [0; 4];
            self.socket.read_exact(&mut length)?;
            let mut frame = Vec::new();
            (&self.socket).take(u32::from_be_bytes(length).into()).read_to_end(&mut frame)?;
            let mut output = Vec::new();
            self.client.on_frame(self.now(), Bytes::from(frame), &mut output)?;
            for item in output {
                if let ClientOutput::Event(event) = item {
                    return Ok(event);
                }
            }
        }
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    let address = std::env::args().nth(1).unwrap_or_else(|| "127.0.0.1:2181".to_owned());
    let mut connection = Connection::open(&address)?;
    for command in
        ["create /greeting hello", "get /greeting", "set /greeting goodbye", "get /greeting", "delete /greeting"]
    {
        connection.ask(command)?;
    }
    Ok(())
}
