//! Makes the view of a world of a compared protocol: the same as ZooKeeper's.

use crate::compare::machine::MachineView;
use crate::compare::world::{ComparedEvent, ComparedProcess};
use crate::compare::{self, ComparedWorld, raft};
use crate::sim::spec::Protocol;
use crate::sim::view::{ClientView, Flight, ProtocolFigures, ServerView, Upcoming, WorldView};
use crate::sim::view::{DisplayState, LinkView, NextEvent, Place, ProtocolView, RaftOptions, ServerDetails, ZnodeView};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::collections::order;
use zebu_protocol::config::MemberKind;
use zebu_protocol::id::{ServerId, Zxid};
use zebu_protocol::status::{Timer, TimerKind};
use zebu_protocol::time::Instant;

impl ComparedWorld {
    /// The view at this moment.
    pub fn view(&self) -> WorldView {
        self.view_with(self.flights())
    }

    /// The view at this moment, with `flights` that are known already.
    pub fn view_with(&self, flights: Vec<Flight>) -> WorldView {
        let mut servers: Vec<ServerView> = self.processes.iter().map(|p| server_view(p, self.now())).collect();
        if let Protocol::Raft { timeout_ms, .. } = self.spec.protocol {
            raft::compare_servers(&mut servers);
            for protocol in servers.iter_mut().filter_map(|s| s.protocol.as_mut()) {
                protocol.raft = Some(RaftOptions { seed: self.spec.seed, timeout_ms });
            }
        }
        WorldView {
            at: self.now(),
            events: self.events(),
            servers,
            links: self.link_views(),
            flights,
            clients: self.client_views(),
            checks: self.invariants.views(self.spec.protocol),
            next: self.next_event(),
        }
    }

    /// The leader that serves clients, in the highest epoch if there are several.
    pub fn leader(&self) -> Option<ServerId> {
        let up = self.processes.iter().filter(|p| p.up).map(|p| (p.id, p.machine.view()));
        up.filter(|(_, p)| p.state == DisplayState::Leading && p.serving).max_by_key(|(_, p)| p.epoch).map(|(id, _)| id)
    }

    /// The state of all servers in one line.
    pub fn summary(&self) -> String {
        let each = self.processes.iter().map(|p| {
            let view = p.machine.view();
            let up = if p.up { "" } else { " (down)" };
            format!("{}{up} {}, {} {}", p.id, view.role.text(), view.stage.text(), view.about)
        });
        each.collect::<Vec<_>>().join("; ")
    }

    fn link_views(&self) -> Vec<LinkView> {
        let view = |((from, to), path): (&(ServerId, ServerId), &super::world::Path)| LinkView {
            from: *from,
            to: *to,
            cut: path.cut,
            delay_ms: path.extra_ms,
        };
        self.paths.iter().map(view).collect()
    }

    /// The messages in flight, in order of sending.
    pub fn flights(&self) -> Vec<Flight> {
        let flights = self.packets.iter().map(|(id, packet)| Flight {
            id: *id,
            from: packet.from,
            to: packet.to,
            message: packet.body.describe(),
            sent: packet.sent,
            due: packet.due,
            lost: self.is_cut(packet.from, packet.to),
        });
        flights.collect()
    }

    fn client_views(&self) -> Vec<ClientView> {
        let up = |id: ServerId| self.processes.iter().any(|p| p.id == id && p.up);
        self.clients
            .iter()
            .map(|(id, a)| ClientView {
                id: *id,
                server: Some(a.home),
                connected: !a.ended && up(a.home),
                session: None,
                ended: a.ended,
                paused: false,
                cut: false,
                recipe: None,
                waiting: a.waiting.as_ref().map(|(_, request)| request.clone()),
                transcript: a.transcript.clone(),
            })
            .collect()
    }

    fn next_event(&self) -> Option<Upcoming> {
        let (at, next) = self.next()?;
        self.event(at, next)
    }

    /// The next events, at most `most`, as things stand now.
    pub fn upcoming(&self, most: usize) -> Vec<Upcoming> {
        let mut all: Vec<_> = self.coming().collect();
        order::sort(&mut all);
        all.into_iter().take(most).filter_map(|(at, next)| self.event(at, next)).collect()
    }

    fn event(&self, at: Instant, next: ComparedEvent) -> Option<Upcoming> {
        let (place, what, quiet) = match next {
            ComparedEvent::Start(id) => (Place::Server(id), format!("server {id} starts"), false),
            ComparedEvent::Timer(id, timer) => {
                (Place::Server(id), format!("server {id} {}", timer.text()), timer.is_quiet())
            }
            ComparedEvent::Arrive(number) => {
                let packet = self.packets.get(&number)?;
                let message = packet.body.describe();
                let what = format!("{} {} reaches {}", message.kind, message.subject.label(), packet.to);
                (packet.to, what, message.is_heartbeat)
            }
        };
        let event = NextEvent { at: at.max(self.now), place, what, quiet };
        let message = if let ComparedEvent::Arrive(number) = next { Some(number) } else { None };
        Some(Upcoming { event, message, timer: None, is_disk_sync: false })
    }
}

/// The timer that matters, once it has run long enough to be of interest.
fn timers(
    process: &ComparedProcess,
    clock: Option<(compare::machine::Timer, Duration, Duration)>,
    now: Instant,
) -> Vec<Timer> {
    let running = clock.and_then(|(timer, whole, quiet)| Some((*process.timers.get(&timer)?, whole, quiet)));
    let (at, whole, quiet) = match running {
        Some(running) if process.up => running,
        _ => return Vec::new(),
    };
    let due = now + whole.saturating_sub(quiet) >= at;
    due.then_some(Timer { what: TimerKind::LeaderSilent, at, whole }).into_iter().collect()
}

fn server_view(process: &ComparedProcess, now: Instant) -> ServerView {
    let p: MachineView = process.machine.view();
    let last = p.log.last().map_or(Zxid::ZERO, |c| c.zxid);
    let committed = p.log.iter().filter(|c| c.committed).map(|c| c.zxid).max().unwrap_or(Zxid::ZERO);
    let election_at =
        if process.paused { None } else { process.timers.get(&compare::machine::Timer::Election).copied() };
    let tree = p.rows.iter().map(|(path, data, zxid)| ZnodeView {
        path: path.clone(),
        data: data.clone(),
        version: 0,
        owner: None,
        watches: 0,
        mzxid: *zxid,
    });
    ServerView {
        state: if process.up { p.state } else { DisplayState::Down },
        paused: process.paused,
        phase: if process.up { p.phase } else { None },
        epoch: p.epoch,
        accepted: p.promised,
        current: p.epoch,
        leader: if process.up { p.leader } else { None },
        serving: p.serving && process.up,
        logged: last,
        synced: last,
        committed,
        tree: tree.collect(),
        quorum: p.quorum,
        outstanding: if process.up { p.outstanding } else { Vec::new() },
        log: p.log,
        figures: ProtocolFigures { election_at, ..p.figures },
        details: ServerDetails { timers: timers(process, p.clock, now), ..ServerDetails::default() },
        protocol: Some(ProtocolView {
            role: p.role,
            stage: p.stage,
            about: p.about,
            badge: p.badge,
            beside: p.beside,
            crown: p.crown,
            facts: p.facts,
            void: p.void,
            raft: None,
        }),
        ..ServerView::blank(process.id, MemberKind::Participant)
    }
}
