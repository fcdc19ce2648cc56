//! Makes client connections lag behind their server. A real server runs each connection in a task of its own, so sweeps
//! test such delays (see `Options::client_conns_lag`).
//!
//! There are two kinds of lag. Watch events overtake the replies of the same step. And a connection may stall before it
//! answers a read, as when its client is slow to take the earlier responses. The server goes on meanwhile, also through
//! elections.

use crate::sim::context::{Handled, SweepState};
use crate::sim::process::PendingRead;
use crate::sim::process::client_lag::Stall;
use crate::sim::queue::Due;
use crate::sim::servers::ServerDriver;
use crate::sim::trace::TraceEvent;
use alloc::collections::VecDeque;
use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::client_conn::Message;
use zebu_protocol::effect::ToClient;
use zebu_protocol::id::ClientConnId;
use zebu_protocol::wire::client::{EVENT_ZXID, event_frame};

/// One of this many reads stalls.
const READS_PER_STALL: u64 = 24;

/// The longest stall. It must be enough for an election and a write.
const MAX_STALL_MS: u64 = 1500;

/// How often a stalled connection looks whether its paused server runs again.
const PAUSE_POLL: Duration = Duration::from_millis(100);

impl ServerDriver<'_> {
    /// Passes the messages that were held back during the server's step to their connections: first the watch events,
    /// then the others.
    pub(super) fn deliver_held(&mut self) {
        let process = self.process_mut();
        let held = core::mem::take(&mut process.client_lag.held);
        let Some(server) = &process.server else { return };

        // A connection needs the zxid of the transaction that fired an event, to order the event among replies. The
        // effect doesn't have that zxid. The zxid of the next reply gives the same order, and after the last reply the
        // tree's zxid does. That is why the loop runs backwards.
        let mut fired_by = server.store().0.tree.applied();
        let mut events = Vec::new();
        let mut others = Vec::new();
        for (link, msg) in held.into_iter().rev() {
            if let ToClient::Reply { zxid, .. } = &msg {
                fired_by = *zxid;
            }
            if let ToClient::Event(event) = msg {
                let frame = event_frame(EVENT_ZXID, &event);
                events.push((link, Message::event(event, fired_by, frame)));
            } else {
                others.push((link, msg.into()));
            }
        }

        // Both lists were filled from the last message to the first.
        while let Some((link, message)) = events.pop() {
            self.deliver_message(link, message);
        }
        while let Some((link, message)) = others.pop() {
            self.deliver_message(link, message);
        }
    }

    /// How long the next read stalls, if it does.
    pub(super) fn draw_stall(&mut self) -> Option<Duration> {
        let process = &mut self.processes[self.index];
        if !self.cx.options.client_conns_lag() || self.cx.sweep != SweepState::Faults {
            return process.client_lag.next_stall.take();
        }
        if process.rng.below(READS_PER_STALL) != 0 {
            return None;
        }
        Some(Duration::from_millis(process.rng.between(1, MAX_STALL_MS)))
    }

    pub(super) fn stall(&mut self, read: PendingRead, time: Duration) {
        let server = self.id();
        let link = read.link;
        let stall = Stall { read, messages: VecDeque::new(), frames: Vec::new() };
        self.process_mut().client_lag.stalls.insert(link, stall);

        self.cx.queue.push(self.cx.now + time, Due::StallEnds { server, link });
        self.cx.record(|| TraceEvent::Failure {
            what: format!("a client connection of server {server} stalls for {} ms", time.as_millis()),
        });
    }

    pub fn on_stall_ends(&mut self, link: ClientConnId) -> Option<Handled> {
        if !self.process().client_lag.is_stalled(link) {
            return None;
        }
        if self.process().paused || self.process().held_conns.contains_key(&link) {
            let server = self.id();
            self.cx.queue.push(self.cx.now + PAUSE_POLL, Due::StallEnds { server, link });
            return Some(Handled::quiet(self.place()));
        }

        let Stall { read, messages, frames } = self.process_mut().client_lag.stalls.remove(&link)?;
        self.answer_read(read, messages);

        let mut out = Vec::new();
        if let Some(machine) = self.process_mut().client_conns.get_mut(&link) {
            for frame in frames {
                machine.on_frame(frame, &mut out);
            }
        }
        self.carry_out_client_effects(link, out);
        self.answer_reads();
        self.drive_all();
        Some(Handled::notable(self.place()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::World;
    use crate::sim::command::{ClientId, Command};
    use crate::sim::spec::WorldSpec;
    use zebu_protocol::id::ServerId;

    fn run(world: &mut World, command: Command, millis: u64) {
        world.command(&command).unwrap();
        world.run_until(world.now() + Duration::from_millis(millis));
    }

    fn ask(world: &mut World, client: ClientId, line: &str) {
        run(world, Command::Ask { client, line: line.into(), via: None }, 200);
    }

    #[test]
    fn a_read_that_waits_through_an_election_does_not_hide_a_change() {
        let (watcher, writer) = (ClientId(0), ClientId(1));
        let mut world = World::new(WorldSpec { servers: 3, ..WorldSpec::default() });
        world.enable_model();
        world.run_until(world.now() + Duration::from_secs(2));
        run(&mut world, Command::Connect { client: watcher, server: ServerId(1) }, 200);
        ask(&mut world, watcher, "create /flag old");
        ask(&mut world, watcher, "get -w /flag");

        // The watcher's next read waits while its server loses the leader, and the flag changes under the next one.
        world.cluster.servers.processes[0].client_lag.next_stall = Some(Duration::from_secs(3));
        ask(&mut world, watcher, "get /flag");
        run(&mut world, Command::Kill { server: ServerId(3) }, 1500);
        run(&mut world, Command::Connect { client: writer, server: ServerId(2) }, 200);
        ask(&mut world, writer, "set /flag new");

        let process = &world.cluster.servers.processes[0];
        let state = &process.server.as_ref().unwrap().store().0;
        assert_eq!(state.tree.stat("/flag").unwrap().version, 1);
        assert!(state.watches.is_empty() && !process.client_lag.stalls.is_empty());

        world.run_until(world.now() + Duration::from_secs(3));
        assert_eq!(world.checks().first(), None);
        assert_eq!(world.model_counts().events, 1);
    }
}
