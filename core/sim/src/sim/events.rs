//! Executes events.

use crate::sim::messages::is_heartbeat;
use crate::sim::net::{Arrival, ConnKind, Packet, Payload};
use crate::sim::queue::Due;
use crate::sim::trace::LossReason;
use crate::sim::view::Place;
use crate::sim::{Next, Stepped, World};
use zebu_protocol::id::ConnId;
use zebu_protocol::input::Input;
use zebu_protocol::wire::peer::PeerMsg;

impl World {
    /// Executes one event; `None` if it turned out to be no event.
    pub(super) fn execute(&mut self, next: Next) -> Option<Stepped> {
        let at = self.now;
        let (place, quiet) = match next {
            Next::ServerTimer(index) => {
                let quiet = self.on_server_timer(index);
                (Place::Server(self.processes[index].id), quiet)
            }
            Next::ClientTimer(id) => {
                let quiet = self.on_client_timer(id);
                (Place::Client(id), quiet)
            }
            Next::RandomFault => {
                self.on_random_fault();
                (self.first_place(), true)
            }
            Next::Sweep => {
                // Like the commands that it gives, it has no number of its own in the trace.
                self.on_sweep_timer();
                return Some(Stepped { at, place: self.first_place(), quiet: true });
            }
            Next::Queued(due) => self.on_due(due)?,
        };
        self.executed += 1;
        Some(Stepped { at, place, quiet })
    }

    fn on_due(&mut self, due: Due) -> Option<(Place, bool)> {
        match due {
            Due::Arrive { conn, towards } => self.on_arrival(conn, towards),
            Due::Dialled { conn } => self.on_dialled(conn),
            Due::Start { server } => {
                let index = self.processes.index_of(server)?;
                if self.processes[index].is_running() {
                    return None;
                }
                self.start(index);
                Some((Place::Server(server), false))
            }
            Due::DiskDone { server, run } => self.on_disk_done(server, run),
            Due::CompactDone { server, run, upto } => self.on_compact_done(server, run, upto),
            Due::ReportTouched { server, run } => self.on_report_touched(server, run),
            Due::ClientDial { client, attempt } => self.on_client_dial(client, attempt),
            Due::Break { conn, message } => self.on_break(conn, message),
            Due::GiveUp { conn, end } => self.on_give_up(conn, end),
            Due::StallEnds { server, link } => self.on_stall_ends(server, link),
            Due::TimedFault { at } => self.schedule.changes_at(at).then(|| self.on_timed_fault()),
            Due::InquiryEnds { server, conn, asked } => self.on_inquiry_ends(server, conn, asked),
            Due::CallEnds { server, peer, dialled } => self.on_call_ends(server, peer, dialled),
            Due::Load => self.on_load(),
            Due::Transfer { conn } => self.on_transfer(conn),
            Due::Ready { server, run } => self.on_ready(server, run),
            Due::SendHistory { server, run, conn, request } => {
                self.on_send_history((server, run), ConnId(conn), request)
            }
        }
    }

    /// Whether this will be an event, as things stand now. Messages at a cut link or a paused server, and everything
    /// for a process that has ended, are none.
    pub(super) fn is_real(&self, due: Due) -> bool {
        let runs = |server, run| {
            self.processes.index_of(server).is_some_and(|i| {
                let process = &self.processes[i];
                process.run == run && process.is_running()
            })
        };
        match due {
            Due::Arrive { conn, towards } => self.net.can_arrive(conn, towards, |place| self.is_paused(place)),
            Due::TimedFault { at } => self.schedule.changes_at(at),
            Due::InquiryEnds { server, conn, asked } => self.processes.silent_peer(server, conn, asked).is_some(),
            Due::CallEnds { server, peer, dialled } => self.processes.awaits_call_back(server, peer, dialled),
            Due::Load => true,
            Due::Transfer { conn } => self.net.snapshot_ends(conn).is_some(),
            Due::Dialled { conn } => self.net.conns.contains_key(&conn),
            Due::Break { conn, message } => {
                self.net.find_message(message).is_some_and(|(position, _)| position.conn == conn)
            }
            Due::GiveUp { conn, end } => self.net.conns.get(&conn).is_some_and(|c| c.listens(end)),
            Due::StallEnds { server, link } => {
                self.processes.index_of(server).is_some_and(|i| self.processes[i].client_lag.is_stalled(link))
            }
            Due::Ready { server, run } => {
                runs(server, run)
                    && self.processes.index_of(server).is_some_and(|i| self.processes[i].busy_until.is_some())
            }
            Due::Start { server } => self.processes.index_of(server).is_some_and(|i| !self.processes[i].is_running()),
            Due::DiskDone { server, run }
            | Due::CompactDone { server, run, .. }
            | Due::SendHistory { server, run, .. } => runs(server, run),
            Due::ReportTouched { server, run } => {
                runs(server, run)
                    && self.processes.index_of(server).is_some_and(|i| !self.processes[i].touched.is_empty())
            }
            Due::ClientDial { client, attempt } => {
                self.clients.get(&client).is_some_and(|a| a.may_dial() && a.attempt == attempt)
            }
        }
    }

    pub(super) fn is_paused(&self, place: Place) -> bool {
        match place {
            Place::Server(id) => self.processes.index_of(id).is_some_and(|i| self.processes[i].paused),
            Place::Client(id) => self.clients.get(&id).is_some_and(|a| a.paused),
        }
    }

    fn on_arrival(&mut self, conn: u64, towards: u8) -> Option<(Place, bool)> {
        let (processes, clients) = (&self.processes, &self.clients);
        let paused = |place| match place {
            Place::Server(id) => processes.iter().any(|p| p.paused && p.id == id),
            Place::Client(id) => clients.get(&id).is_some_and(|a| a.paused),
        };
        let Arrival::Packet(packet) = self.net.arrive(conn, towards, paused) else { return None };
        let kind = self.net.conns.get(&conn)?.kind;
        let place = self.net.conns.get(&conn)?.ends[usize::from(towards)];
        if packet.copy {
            let from = self.net.other_end(conn, place).unwrap_or(place);
            self.record_loss(&packet, from, place, LossReason::Duplicate);
            return Some((place, true));
        }
        let is_load = self.is_load_conn(conn);
        let quiet = is_load || is_heartbeat(&packet.payload);
        if self.spec.trace && !is_load {
            self.record_delivery(conn, towards, &packet);
        }
        match place {
            Place::Server(id) => {
                let index = self.processes.index_of(id)?;
                self.deliver_to_server(index, conn, kind, packet);
            }
            Place::Client(id) => self.deliver_to_client(id, conn, packet),
        }
        Some((place, quiet))
    }

    fn deliver_to_server(&mut self, index: usize, conn: u64, kind: ConnKind, packet: Packet) {
        let peer = self.net.other_end(conn, Place::Server(self.processes[index].id));
        match (kind, packet.payload) {
            (ConnKind::Election, Payload::Syn) => self.on_election_connected(index, peer, conn),
            (ConnKind::Election, Payload::Fin) => {
                self.net.remove(conn);
                self.on_election_closed(index, peer, conn);
            }
            (_, Payload::Notification(notification)) => {
                if let Some(Place::Server(from)) = peer
                    && self.accepts_notification(index, from, conn)
                {
                    self.election_conn(index, from).heard = self.now;
                    self.drive(index, Input::Notification { from, notification });
                }
            }
            (ConnKind::Quorum, Payload::Syn) => self.drive(index, Input::Accepted { conn: ConnId(conn) }),
            (ConnKind::Quorum, Payload::Fin) => {
                self.net.remove(conn);
                self.drive(index, Input::Closed { conn: ConnId(conn) });
            }
            (_, Payload::Packet(msg)) => {
                let newleader = matches!(msg, PeerMsg::NewLeader { .. });
                if newleader {
                    self.checks.on_new_leader(index);
                }
                self.drive(index, Input::Packet { conn: ConnId(conn), msg });
                if newleader {
                    self.checks.on_new_leader(index);
                }
            }
            (ConnKind::Client, Payload::Syn) => self.on_client_connected(index, conn),
            (ConnKind::Client, Payload::Fin) => {
                self.net.remove(conn);
                self.on_client_closed(index, conn);
            }
            (_, Payload::Frame(frame)) => self.on_client_frame(index, conn, frame),
        }
    }

    fn on_dialled(&mut self, conn: u64) -> Option<(Place, bool)> {
        let (kind, [from, to]) = self.net.conns.get(&conn).map(|c| (c.kind, c.ends))?;
        if self.net.repeat_dial(self.now, conn, &mut self.queue) {
            return Some((from, true));
        }

        let listening = match to {
            Place::Server(id) => self.processes.index_of(id).is_some_and(|i| self.processes[i].is_running()),
            Place::Client(_) => false,
        };
        let listening = match (from, to) {
            (Place::Server(from), Place::Server(to)) => listening && self.processes.knows_ports(from, to),
            _ => listening,
        };
        let is_refused = !listening && !self.net.is_unanswered(conn) && self.net.passes_refusal(from, to);
        let up = self.net.decide_dial(self.now, conn, listening, &mut self.queue);
        match (from, to) {
            (Place::Server(from), Place::Server(to)) => {
                let index = self.processes.index_of(from)?;
                match kind {
                    ConnKind::Election if up => self.on_election_connected(index, Some(Place::Server(to)), conn),
                    ConnKind::Election => self.on_election_dial_failed(index, to, is_refused),
                    _ if up => self.drive(index, Input::Connected { to, conn: ConnId(conn) }),
                    _ => self.drive(index, Input::DialFailed { to }),
                }
            }
            (Place::Client(id), _) => self.client_dialled(id, conn, up),
            (Place::Server(_), Place::Client(_)) => {}
        }
        Some((from, true))
    }

    /// Closes the end of a connection that `place` holds.
    pub(super) fn close(&mut self, conn: u64, place: Place, silent: bool) {
        let Some((ends, end)) = self.net.conns.get(&conn).map(|c| (c.ends, u8::from(c.ends[0] != place))) else {
            return;
        };
        let first_end = ends[usize::from(1 - end)];
        for packet in self.net.close_end(self.now, conn, end, silent, &mut self.queue) {
            self.record_loss(&packet, first_end, place, LossReason::ConnectionClosed);
        }
    }

    /// Resets a connection: both ends lose it at once.
    pub(super) fn reset(&mut self, conn: u64) {
        let Some(gone) = self.net.remove(conn) else { return };
        for (end, channel) in gone.channels.iter().enumerate() {
            for packet in &channel.queue {
                self.record_loss(packet, gone.ends[1 - end], gone.ends[end], LossReason::ConnectionClosed);
            }
        }
        for (end, place) in gone.ends.into_iter().enumerate() {
            if !gone.channels[end].open {
                continue;
            }
            let peer = gone.ends[1 - end];
            // An end that has not accepted the connection yet doesn't know of it.
            let unknown = gone.channels[end].queue.iter().any(|p| p.payload == Payload::Syn);
            match place {
                Place::Server(id) if !unknown => {
                    let Some(index) = self.processes.index_of(id) else { continue };
                    match gone.kind {
                        ConnKind::Election => self.on_election_closed(index, Some(peer), conn),
                        ConnKind::Quorum => self.drive(index, Input::Closed { conn: ConnId(conn) }),
                        ConnKind::Client => self.on_client_closed(index, conn),
                    }
                }
                Place::Server(_) => {}
                Place::Client(id) => self.client_lost(id, conn),
            }
        }
    }
}
