//! A state of the whole ensemble, and the events that can happen in it.
//!
//! Connections open at once, and deliver in order. A new vote replaces one that still waits, as in a real server. A message that is never delivered is as good as lost, and a server that
//! never gets an event is as good as down. So a crash is followed by a start at once, and a cut by new connections.

use super::invariants::{Past, Violation};
use super::machines::{Event, InputId, MachineId, Machines, NetworkOutput, Transition, other_end};
use super::{Bounds, Port, SearchStart};
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::fmt;
use core::hash::Hash;
use zebu_protocol::id::ServerId;
use zebu_protocol::input::Input;
use zebu_protocol::state_hash::StateHash;

pub(super) const SERVERS: [ServerId; 3] = [ServerId(1), ServerId(2), ServerId(3)];

/// An event that the search chooses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Move {
    /// The oldest message from the first server to this port of the second one arrives.
    Deliver(ServerId, ServerId, Port),
    /// The disk of this server ends its sync.
    Sync(ServerId),
    /// The next timer of this server expires.
    Timeout(ServerId),
    /// A client opens a session at this server. That is a write.
    Write(ServerId),
    /// This server loses its memory and all that is not synced, and starts again.
    Crash(ServerId),
    /// All connections between these servers break.
    Cut(ServerId, ServerId),
    /// This server crashes, and starts again with an empty disk.
    LoseDisk(ServerId),
}

impl fmt::Display for Move {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Move::Deliver(from, to, Port::Election) => write!(f, "Server {to} gets the next vote of server {from}."),
            Move::Deliver(from, to, Port::Quorum) => write!(f, "Server {to} gets the next packet of server {from}."),
            Move::Sync(server) => write!(f, "The disk of server {server} syncs."),
            Move::Timeout(server) => write!(f, "The next timer of server {server} expires."),
            Move::Write(server) => write!(f, "A client writes at server {server}."),
            Move::Crash(server) => write!(f, "Server {server} crashes and starts again."),
            Move::LoseDisk(server) => write!(f, "Server {server} crashes and starts again with an empty disk."),
            Move::Cut(a, b) => write!(f, "The connections between servers {a} and {b} break."),
        }
    }
}

/// One direction of a port. It is small, because millions of states are kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct PortChannel {
    from: u8,
    to: u8,
    port: Port,
}

impl PortChannel {
    fn new(from: ServerId, to: ServerId, port: Port) -> PortChannel {
        PortChannel { from: from.0 as u8, to: to.0 as u8, port }
    }

    fn ends(self) -> (ServerId, ServerId) {
        (ServerId(self.from.into()), ServerId(self.to.into()))
    }

    fn is_between(self, a: ServerId, b: ServerId) -> bool {
        self.ends() == (a, b) || self.ends() == (b, a)
    }
}

#[derive(Clone, Debug, Hash)]
pub(super) struct SearchState {
    machines: [MachineId; 3],
    /// By channel, and oldest first.
    messages: Vec<(PortChannel, InputId)>,
    /// For each server: whether the other two have an election connection.
    are_connected: [bool; 3],
    past: Past,
    pub timeouts: u8,
    pub failures: u8,
    pub writes: u8,
    /// In the search of recoveries: the id of the server that waits while the other two work together.
    pub waiting: Option<u8>,
    /// How often a pair has begun to do so.
    pub turns: u8,
}

/// Events that follow from a move at once.
type Consequences = VecDeque<(ServerId, Event)>;

fn index(server: ServerId) -> usize {
    server.0 as usize - 1
}

/// The index of the server that is neither of these.
fn third(a: ServerId, b: ServerId) -> usize {
    3 - index(a) - index(b)
}

pub(super) fn others(server: ServerId) -> impl Iterator<Item = ServerId> {
    SERVERS.into_iter().filter(move |other| *other != server)
}

impl SearchState {
    /// The state in which a search begins, and the moves that lead to it from the first start.
    pub fn first(start: SearchStart, machines: &mut Machines) -> (SearchState, Vec<Move>) {
        let (mut state, mut opening) = (SearchState::new(machines), Vec::new());
        let mut play = |state: &mut SearchState,
                        machines: &mut Machines,
                        choose: &dyn Fn(&SearchState, &Machines) -> Option<Move>| {
            while let Some(step) = choose(state, machines) {
                state.apply(step, machines).expect("these elections break no rule");
                opening.push(step);
            }
        };

        if start != SearchStart::New {
            play(&mut state, machines, &|state, machines| state.syncs(machines).chain(state.deliveries()).next());
        }
        if start == SearchStart::Deposed {
            play(&mut state, machines, &SearchState::next_without_leader);
        }
        (SearchState { timeouts: 0, ..state }, opening)
    }

    /// The next move towards a new epoch of servers 1 and 2, in which server 3 takes no part.
    fn next_without_leader(&self, machines: &Machines) -> Option<Move> {
        let [one, two, leader] = SERVERS;
        let is_apart = |step: &Move| !matches!(step, Move::Deliver(from, to, _) if *from == leader || *to == leader);
        let is_behind = |server: &ServerId| {
            let peer = machines.machine(self.machine(*server)).server.peer();
            peer.leader().is_none_or(|followed| followed == leader)
        };
        let follows = |server: &ServerId| machines.facts(self.machine(*server)).round == 1;

        let late = [one, two].into_iter().find(follows).or_else(|| [two, one].into_iter().find(is_behind));
        self.syncs(machines).chain(self.deliveries()).find(is_apart).or(late.map(Move::Timeout))
    }

    fn new(machines: &mut Machines) -> SearchState {
        let started = SERVERS.map(|server| machines.start(server));
        let mut state = SearchState {
            machines: started.each_ref().map(|transition| transition.next),
            messages: Vec::new(),
            are_connected: [false; 3],
            past: Past::default(),
            timeouts: 0,
            failures: 0,
            writes: 0,
            waiting: None,
            turns: 0,
        };

        let mut next = Consequences::new();
        for (server, step) in SERVERS.into_iter().zip(&started) {
            state.send(server, step, &mut next, machines);
        }

        // The connections are not open yet.
        state.messages.clear();
        state.settle(next, machines).expect("nothing has happened yet");
        state
    }

    pub fn machine(&self, server: ServerId) -> MachineId {
        self.machines[index(server)]
    }

    pub fn has_lost_disk(&self) -> bool {
        self.past.has_lost_disk
    }

    pub fn last_epoch(&self) -> i64 {
        self.past.last_epoch()
    }

    /// Two of 100 million states have the same one with a probability of 1 in 4,000.
    pub fn fingerprint(&self) -> u64 {
        let mut hash = StateHash::new();
        self.hash(&mut hash);
        hash.finish()
    }

    pub fn is_within(&self, bounds: Bounds, machines: &Machines) -> bool {
        self.machines.iter().all(|machine| machines.facts(*machine).round <= bounds.round.into())
    }

    /// Everything that can happen next.
    pub fn moves(&self, bounds: Bounds, machines: &Machines) -> Vec<Move> {
        let mut moves: Vec<_> = self.deliveries().chain(self.syncs(machines)).collect();
        for server in SERVERS {
            let machine = self.machine(server);
            if self.writes == 0 && machines.facts(machine).serves {
                moves.push(Move::Write(server));
            }
            if self.timeouts < bounds.timeouts && machines.machine(machine).is_timer_due().is_some() {
                moves.push(Move::Timeout(server));
            }
            if self.failures == 0 {
                moves.push(Move::Crash(server));
                moves.extend(others(server).filter(|other| *other > server).map(|other| Move::Cut(server, other)));
            }
        }
        moves
    }

    pub fn deliveries(&self) -> impl Iterator<Item = Move> {
        self.messages.chunk_by(|a, b| a.0 == b.0).map(|queue| {
            let (channel, (from, to)) = (queue[0].0, queue[0].0.ends());
            Move::Deliver(from, to, channel.port)
        })
    }

    fn syncs(&self, machines: &Machines) -> impl Iterator<Item = Move> + use<> {
        let are_syncing = self.machines.map(|machine| machines.machine(machine).is_syncing());
        SERVERS.into_iter().filter(move |server| are_syncing[index(*server)]).map(Move::Sync)
    }

    pub fn apply(&mut self, step: Move, machines: &mut Machines) -> Result<(), Violation> {
        let mut next = Consequences::new();
        match step {
            Move::Deliver(from, to, port) => {
                let oldest = self.messages.partition_point(|(channel, _)| *channel < PortChannel::new(from, to, port));
                next.push_back((to, Event::Input(self.messages.remove(oldest).1)));
            }
            Move::Sync(server) => next.push_back((server, Event::Sync)),
            Move::Timeout(server) => {
                self.timeouts += 1;
                next.push_back((server, Event::Timer));
            }
            Move::Write(server) => {
                self.writes += 1;
                next.push_back((server, Event::Input(machines.write(self.writes))));
            }
            Move::Crash(server) => {
                self.crash(server, machines);
                next.push_back((server, Event::Restart));
            }
            Move::LoseDisk(server) => {
                self.crash(server, machines);
                self.past.has_lost_disk = true;
                next.push_back((server, Event::RestartEmpty));
            }
            Move::Cut(a, b) => self.cut(a, b, &mut next, machines),
        }
        self.settle(next, machines)
    }

    /// The packets that it has sent still arrive, and then the end of their connection.
    fn crash(&mut self, server: ServerId, machines: &mut Machines) {
        self.failures += 1;
        for other in others(server) {
            self.are_connected[third(server, other)] = false;
            self.messages.retain(|(channel, _)| channel.port == Port::Quorum || !channel.is_between(server, other));
        }

        for conn in machines.machine(self.machine(server)).open.clone() {
            let closed = machines.number_input(Input::Closed { conn });
            self.push(PortChannel::new(server, other_end(conn, server), Port::Quorum), closed);
        }
    }

    fn cut(&mut self, a: ServerId, b: ServerId, next: &mut Consequences, machines: &mut Machines) {
        self.failures += 1;
        self.are_connected[third(a, b)] = false;
        self.messages.retain(|(channel, _)| !channel.is_between(a, b));

        for (server, other) in [(a, b), (b, a)] {
            let open = machines.machine(self.machine(server)).open.clone();
            for conn in open.into_iter().filter(|conn| other_end(*conn, server) == other) {
                next.push_back((server, Event::Input(machines.number_input(Input::Closed { conn }))));
            }
        }
    }

    /// Executes the consequences of a move, and the timers that are due.
    fn settle(&mut self, mut next: Consequences, machines: &mut Machines) -> Result<(), Violation> {
        while let Some((server, event)) = next.pop_front().or_else(|| self.due_timer(machines)) {
            let transition = machines.step(self.machine(server), event);
            if machines.bug.is_none() {
                transition.violation.clone().map_or(Ok(()), Err)?;
            }

            self.machines[index(server)] = transition.next;
            self.send(server, &transition, &mut next, machines);
            self.past.record(self.machines.map(|machine| machines.facts(machine)), machines.bug)?;
        }

        // Nothing arrives at a closed end.
        let is_open = |to: ServerId, conn| machines.machine(self.machines[index(to)]).open.contains(&conn);
        self.messages.retain(|(channel, input)| {
            machines.connection_of(*input).is_none_or(|conn| is_open(channel.ends().1, conn))
        });
        Ok(())
    }

    fn due_timer(&self, machines: &Machines) -> Option<(ServerId, Event)> {
        let is_due = |server: &ServerId| machines.facts(self.machine(*server)).is_timer_due;
        SERVERS.into_iter().find(is_due).map(|server| (server, Event::Timer))
    }

    fn send(&mut self, from: ServerId, transition: &Transition, next: &mut Consequences, machines: &mut Machines) {
        let mut tell = |server, input| next.push_back((server, Event::Input(machines.number_input(input))));
        let was_connected = self.are_connected;

        for output in &transition.outputs {
            match *output {
                NetworkOutput::Notify { to, input } if was_connected[third(from, to)] => {
                    let channel = PortChannel::new(from, to, Port::Election);
                    self.messages
                        .retain(|(other, older)| *other != channel || older.is_inquiry() != input.is_inquiry());
                    self.push(channel, input);
                }
                // On a new connection, both servers send their present vote instead.
                NetworkOutput::Notify { to, .. } => {
                    if !core::mem::replace(&mut self.are_connected[third(from, to)], true) {
                        tell(from, Input::ElectionConnected { with: to });
                        tell(to, Input::ElectionConnected { with: from });
                    }
                }
                NetworkOutput::Send { to, input } => self.push(PortChannel::new(from, to, Port::Quorum), input),
                NetworkOutput::Dial { to, conn } => {
                    tell(from, Input::Connected { to, conn });
                    tell(to, Input::Accepted { conn });
                }
            }
        }
    }

    fn push(&mut self, channel: PortChannel, input: InputId) {
        let end = self.messages.partition_point(|(other, _)| *other <= channel);
        self.messages.insert(end, (channel, input));
    }
}
