//! Client connections that lag behind their server, like the tasks of a real one.
//!
//! Watch events overtake the replies of the same step. And a connection may stall before a read, as when its client
//! takes the earlier responses slowly. The server goes on meanwhile, also through elections.

use crate::sim::clients::Clients;
use crate::sim::context::{Context, SweepState};
use crate::sim::net::Net;
use crate::sim::process::client_lag::Stall;
use crate::sim::queue::Due;
use crate::sim::servers::Servers;
use crate::sim::typed::trace::TraceEvent;
use crate::sim::view::Place;
use alloc::collections::VecDeque;
use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::client_conn::Message;
use zebu_protocol::effect::ToClient;
use zebu_protocol::id::{ClientConnId, ServerId};
use zebu_protocol::wire::client::{EVENT_ZXID, Request, event_frame};

/// One of this many reads stalls.
const READS_PER_STALL: u64 = 24;

/// The longest stall in milliseconds. It must be enough for an election and a write.
const MAX_STALL_MS: u64 = 1500;

/// How often a stalled connection looks whether its paused server runs again.
const PAUSE_POLL: Duration = Duration::from_millis(100);

impl Servers {
    /// Delivers the messages of a step, the events first.
    pub(super) fn deliver_held(&mut self, cx: &mut Context, net: &mut Net, clients: &Clients, index: usize) {
        let process = &mut self.processes[index];
        let held = core::mem::take(&mut process.client_lag.held);
        let Some(server) = &process.server else { return };

        // An effect doesn't name the transaction of an event. The zxid of the next reply gives the same order.
        let mut fired_by = server.store().0.tree.applied();
        let (mut events, mut others) = (Vec::new(), Vec::new());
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

        while let Some((link, message)) = events.pop().or_else(|| others.pop()) {
            self.deliver_message(cx, net, clients, index, link, message);
        }
    }

    /// How long the next read stalls, if it does.
    pub(super) fn draw_stall(&mut self, cx: &Context, index: usize) -> Option<Duration> {
        if !cx.options.client_conns_lag() || cx.sweep != SweepState::Faults {
            return self.processes[index].client_lag.next_stall.take();
        }
        let rng = &mut self.processes[index].rng;
        (rng.below(READS_PER_STALL) == 0).then(|| Duration::from_millis(rng.between(1, MAX_STALL_MS)))
    }

    pub(super) fn stall(
        &mut self,
        cx: &mut Context,
        index: usize,
        link: ClientConnId,
        read: (i32, Request),
        time: Duration,
    ) {
        let process = &mut self.processes[index];
        process.client_lag.stalls.insert(link, Stall { read, messages: VecDeque::new(), frames: Vec::new() });

        let (server, millis) = (process.id, time.as_millis());
        cx.queue.push(cx.now + time, Due::StallEnds { server, link });
        cx.record(|| TraceEvent::Failure {
            what: format!("a client connection of server {server} stalls for {millis} ms"),
        });
    }

    pub fn on_stall_ends(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &mut Clients,
        server: ServerId,
        link: ClientConnId,
    ) -> Option<(Place, bool)> {
        let index =
            self.processes.index_of(server).filter(|index| self.processes[*index].client_lag.is_stalled(link))?;
        if self.processes[index].paused {
            cx.queue.push(cx.now + PAUSE_POLL, Due::StallEnds { server, link });
            return Some((Place::Server(server), true));
        }

        let Stall { read: (xid, request), messages, frames } = self.processes[index].client_lag.stalls.remove(&link)?;
        self.answer_read(cx, net, clients, index, (link, xid, request), messages);

        let mut out = Vec::new();
        if let Some(machine) = self.processes[index].client_conns.get_mut(&link) {
            for frame in frames {
                machine.on_frame(frame, &mut out);
            }
        }
        self.carry_out_client_effects(cx, net, clients, index, link, out);
        self.answer_reads(cx, net, clients, index);
        self.drive_all(cx, net, clients, index);
        Some((Place::Server(server), false))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::World;
    use crate::sim::command::{ClientId, Command};
    use crate::sim::spec::WorldSpec;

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
