//! All states of all servers. They are numbered, and each step between them is computed only once.
//!
//! Three servers have millions of states together, but each of them has few. So the search mostly looks steps up.

use super::invariants::{self, MachineFacts, Violation};
use super::machine::{ServerMachine, hash};
use crate::sim::PublishedBug;
use crate::sim::disk::Media;
use crate::sim::spec::WorldSpec;
use alloc::collections::VecDeque;
use alloc::rc::Rc;
use alloc::vec::Vec;
use bytes::Bytes;
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::config::Config;
use zebu_protocol::effect::{Effect, Effects};
use zebu_protocol::id::{ClientConnId, ConnId, ServerId, SessionId, Zxid};
use zebu_protocol::input::{Input, Submission};
use zebu_protocol::time::Instant;
use zebu_protocol::wire::client::ConnectRequest;

/// The number of a machine's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct MachineId(pub u32);

/// The number of an input. The lowest bit marks an inquiry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct InputId(u32);

impl InputId {
    pub fn is_inquiry(self) -> bool {
        self.0 % 2 == 1
    }

    fn index(self) -> usize {
        self.0 as usize / 2
    }
}

/// What happens to a machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Event {
    Input(InputId),
    /// The sync that its disk has begun ends.
    Sync,
    /// Its clock goes to its next deadline.
    Timer,
    /// It loses its memory and all that is not synced, and starts again.
    Restart,
    /// It loses its whole disk too.
    RestartEmpty,
}

/// What a machine asks of the network.
#[derive(Clone, Copy, Debug)]
pub(super) enum NetworkOutput {
    Notify {
        to: ServerId,
        input: InputId,
    },
    /// A packet, or the end of the connection.
    Send {
        to: ServerId,
        input: InputId,
    },
    Dial {
        to: ServerId,
        conn: ConnId,
    },
}

/// The result of an event.
pub(super) struct Transition {
    pub next: MachineId,
    pub outputs: Vec<NetworkOutput>,
    pub violation: Option<Violation>,
}

/// All states that any machine has had, and the steps between them.
pub(super) struct Machines {
    spec: WorldSpec,
    pub bug: Option<PublishedBug>,
    states: Vec<Known>,
    numbers: BTreeMap<u64, MachineId>,
    inputs: Vec<Input>,
    input_numbers: BTreeMap<u64, InputId>,
}

struct Known {
    machine: ServerMachine,
    facts: MachineFacts,
    transitions: BTreeMap<Event, Rc<Transition>>,
}

/// A connection has the same number at both ends, which tells what these are.
fn connection(from: ServerId, to: ServerId, count: u64) -> ConnId {
    ConnId(count * 100 + from.0.unsigned_abs() * 10 + to.0.unsigned_abs())
}

/// The server at the other end than `server`.
pub(super) fn other_end(conn: ConnId, server: ServerId) -> ServerId {
    let (from, to) = ((conn.0 / 10 % 10).cast_signed(), (conn.0 % 10).cast_signed());
    ServerId(if from == server.0 { to } else { from })
}

impl Machines {
    pub fn new(spec: WorldSpec, bug: Option<PublishedBug>) -> Machines {
        let (states, inputs) = (Vec::new(), Vec::new());
        Machines { spec, bug, states, numbers: BTreeMap::new(), inputs, input_numbers: BTreeMap::new() }
    }

    pub fn machine(&self, id: MachineId) -> &ServerMachine {
        &self.states[id.0 as usize].machine
    }

    pub fn facts(&self, id: MachineId) -> &MachineFacts {
        &self.states[id.0 as usize].facts
    }

    /// The quorum connection on which an input arrives.
    pub fn connection_of(&self, input: InputId) -> Option<ConnId> {
        match &self.inputs[input.index()] {
            Input::Packet { conn, .. } | Input::Closed { conn } => Some(*conn),
            _ => None,
        }
    }

    pub fn number_input(&mut self, input: Input) -> InputId {
        let is_inquiry = matches!(&input, Input::Notification { notification, .. } if notification.is_inquiry());
        let next = InputId(self.inputs.len() as u32 * 2 + u32::from(is_inquiry));
        let id = *self.input_numbers.entry(hash(&input)).or_insert(next);
        if id == next {
            self.inputs.push(input);
        }
        id
    }

    /// A write: the client with this number opens a session.
    pub fn write(&mut self, client: u8) -> InputId {
        let (session, passwd) = (SessionId(0), Bytes::from_static(&[0; 16]));
        let timeout_ms = self.spec.session_ms;
        let connect = ConnectRequest {
            protocol: 0,
            last_zxid_seen: Zxid::ZERO,
            timeout_ms,
            session,
            passwd,
            read_only: Some(false),
        };
        self.number_input(Input::Submit { conn: ClientConnId(client.into()), request: Submission::Connect(connect) })
    }

    /// The first start of a server.
    pub fn start(&mut self, server: ServerId) -> Transition {
        let mut fx = Effects::quiet();
        let machine = ServerMachine::start(
            self.config(server),
            server.0.unsigned_abs(),
            Media::default(),
            Instant::ZERO,
            &mut fx,
        );
        self.carry_out(machine, fx)
    }

    pub fn step(&mut self, from: MachineId, event: Event) -> Rc<Transition> {
        if let Some(known) = self.states[from.0 as usize].transitions.get(&event) {
            return known.clone();
        }

        let (mut machine, mut fx) = (self.machine(from).clone(), Effects::quiet());
        match event {
            Event::Input(input) => machine.step(self.inputs[input.index()].clone(), &mut fx),
            Event::Sync => machine.finish_sync(&mut fx),
            Event::Timer => machine.fire_timer(&mut fx),
            Event::Restart | Event::RestartEmpty => {
                let (id, dials) = (machine.id(), machine.dials);
                // The seed gives a new disk its id.
                let (seed, media) =
                    if event == Event::Restart { (id.0.unsigned_abs(), machine.media) } else { (0, Media::default()) };
                machine = ServerMachine::start(self.config(id), seed, media, machine.now, &mut fx);
                machine.dials = dials;
            }
        }

        let mut transition = self.carry_out(machine, fx);
        let (before, after) = (self.machine(from), self.machine(transition.next));
        if event != Event::RestartEmpty {
            transition.violation = transition.violation.or_else(|| invariants::check_epochs(before, after).err());
        }

        let transition = Rc::new(transition);
        self.states[from.0 as usize].transitions.insert(event, transition.clone());
        transition
    }

    fn config(&self, server: ServerId) -> Config {
        Config { skip_finalize_wait: true, ..self.spec.config(server) }
    }

    fn carry_out(&mut self, mut machine: ServerMachine, mut fx: Effects) -> Transition {
        let (me, mut outputs, mut violation) = (machine.id(), Vec::new(), None);
        let mut effects: VecDeque<_> = fx.drain().collect();
        while let Some(effect) = effects.pop_front() {
            violation = violation.or_else(|| invariants::check_effect(&machine, &effect).err());
            match effect {
                Effect::Notify { to, notification } => {
                    let input = self.number_input(Input::Notification { from: me, notification });
                    outputs.push(NetworkOutput::Notify { to, input });
                }
                Effect::Dial { to } => {
                    machine.dials += 1;
                    outputs.push(NetworkOutput::Dial { to, conn: connection(me, to, machine.dials) });
                }
                Effect::Send { conn, msg } if machine.open.contains(&conn) => {
                    outputs.push(NetworkOutput::Send {
                        to: other_end(conn, me),
                        input: self.number_input(Input::Packet { conn, msg }),
                    });
                }
                Effect::Drop { conn, .. } if machine.open.remove(&conn) => {
                    outputs.push(NetworkOutput::Send {
                        to: other_end(conn, me),
                        input: self.number_input(Input::Closed { conn }),
                    });
                }
                Effect::Store { lsn, record } => {
                    machine.unsynced.push_back((lsn, record));
                    if let Some(bug) = self.bug {
                        machine.misstore_epoch(bug, &mut fx);
                        effects.extend(fx.drain());
                    }
                }
                // So few writes need no snapshot, and no history from the disk.
                _ => {}
            }
        }

        if !machine.is_syncing() {
            machine.syncing = machine.unsynced.len();
        }
        Transition { next: self.number(machine), outputs, violation }
    }

    fn number(&mut self, machine: ServerMachine) -> MachineId {
        let next = MachineId(self.states.len() as u32);
        let id = *self.numbers.entry(machine.hash()).or_insert(next);
        if id == next {
            self.states.push(Known { facts: MachineFacts::of(&machine), machine, transitions: BTreeMap::new() });
        }
        id
    }
}
