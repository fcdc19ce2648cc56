//! Executes events.

use crate::sim::Next;
use crate::sim::cluster::Cluster;
use crate::sim::queue::Due;
use crate::sim::view::Place;
use zebu_protocol::id::ConnId;
use zebu_protocol::time::Instant;

impl Cluster {
    /// `queued`, or the timer of a server or client that expires earlier.
    pub fn or_earlier_timer(&self, queued: Option<(Instant, Next)>) -> Option<(Instant, Next)> {
        let mut best = queued;
        for (index, process) in self.servers.processes.iter().enumerate() {
            Next::ServerTimer(index).offer(process.timer(), &mut best);
        }
        for (id, actor) in &self.clients.actors {
            Next::ClientTimer(*id).offer(actor.timer(), &mut best);
        }
        best
    }

    /// Returns where the event happened, and whether it is of little interest. `None` if it turned out to be no event
    /// of the cluster: timed faults, random faults and sweeps belong to the world.
    pub fn on_event(&mut self, next: Next) -> Option<(Place, bool)> {
        let Cluster { cx, net, clients, servers, .. } = self;

        match next {
            Next::ServerTimer(index) => {
                let quiet = servers.on_timer(cx, net, clients, index);
                Some((Place::Server(servers.processes[index].id), quiet))
            }
            Next::ClientTimer(id) => {
                let quiet = clients.on_timer(cx, net, &servers.processes, id);
                Some((Place::Client(id), quiet))
            }
            Next::Queued(due) => self.on_due(due),
            Next::RandomFault | Next::Sweep => None,
        }
    }

    fn on_due(&mut self, due: Due) -> Option<(Place, bool)> {
        let Cluster { cx, net, clients, servers, .. } = self;

        match due {
            Due::Arrive { conn, towards } => self.on_arrival(conn, towards),
            Due::Dialled { conn } => self.on_dialled(conn),
            Due::Start { server } => {
                let index = servers.processes.index_of(server)?;
                if servers.processes[index].is_running() {
                    return None;
                }
                servers.start(cx, net, clients, index);
                Some((Place::Server(server), false))
            }
            Due::DiskDone { server, run } => servers.on_disk_done(cx, net, clients, server, run),
            Due::CompactDone { server, run, upto } => servers.on_compact_done(cx, net, clients, server, run, upto),
            Due::ReportTouched { server, run } => servers.on_report_touched(cx, net, clients, server, run),
            Due::ClientDial { client, attempt } => clients.on_dial(cx, net, client, attempt),
            Due::Break { conn, message } => self.on_break(conn, message),
            Due::GiveUp { conn, end } => self.on_give_up(conn, end),
            Due::StallEnds { server, link } => servers.on_stall_ends(cx, net, clients, server, link),
            Due::TimedFault { .. } => None,
            Due::InquiryEnds { server, conn, asked } => servers.on_inquiry_ends(cx, net, clients, server, conn, asked),
            Due::CallEnds { server, peer, dialled } => servers.on_call_ends(cx, net, clients, server, peer, dialled),
            Due::Load => clients.on_load(cx, net, &servers.processes),
            Due::Transfer { conn } => self.on_transfer(conn),
            Due::Measure { server, run } => servers.on_measure(cx, net, clients, server, run),
            Due::Ready { server, run } => servers.on_ready(cx, net, clients, server, run),
            Due::SendHistory { server, run, conn, request } => {
                servers.on_send_history(cx, net, clients, (server, run), ConnId(conn), request)
            }
        }
    }

    /// Whether this will be an event, as things stand now. Messages at a cut link or a paused server, and everything
    /// for a process that has ended, are none.
    pub fn is_real(&self, due: Due) -> bool {
        let runs = |server, run| {
            self.servers.processes.index_of(server).is_some_and(|i| {
                let process = &self.servers.processes[i];
                process.run == run && process.is_running()
            })
        };
        match due {
            Due::Arrive { conn, towards } => self.net.can_arrive(conn, towards, |place| self.is_paused(place)),
            Due::TimedFault { .. } => false,
            Due::InquiryEnds { server, conn, asked } => {
                self.servers.processes.silent_peer(server, conn, asked).is_some()
            }
            Due::CallEnds { server, peer, dialled } => self.servers.processes.awaits_call_back(server, peer, dialled),
            Due::Load => true,
            Due::Transfer { conn } => self.net.snapshot_ends(conn).is_some(),
            Due::Dialled { conn } => self.net.conns.contains_key(&conn),
            Due::Break { conn, message } => {
                self.net.find_message(message).is_some_and(|(position, _)| position.conn == conn)
            }
            Due::GiveUp { conn, end } => self.net.conns.get(&conn).is_some_and(|c| c.listens(end)),
            Due::StallEnds { server, link } => self
                .servers
                .processes
                .index_of(server)
                .is_some_and(|i| self.servers.processes[i].client_lag.is_stalled(link)),
            Due::Ready { server, run } => {
                runs(server, run)
                    && self
                        .servers
                        .processes
                        .index_of(server)
                        .is_some_and(|i| self.servers.processes[i].busy_until.is_some())
            }
            Due::Start { server } => {
                self.servers.processes.index_of(server).is_some_and(|i| !self.servers.processes[i].is_running())
            }
            Due::DiskDone { server, run }
            | Due::Measure { server, run }
            | Due::CompactDone { server, run, .. }
            | Due::SendHistory { server, run, .. } => runs(server, run),
            Due::ReportTouched { server, run } => {
                runs(server, run)
                    && self
                        .servers
                        .processes
                        .index_of(server)
                        .is_some_and(|i| !self.servers.processes[i].touched.is_empty())
            }
            Due::ClientDial { client, attempt } => {
                self.clients.actors.get(&client).is_some_and(|a| a.may_dial() && a.attempt == attempt)
            }
        }
    }
}
