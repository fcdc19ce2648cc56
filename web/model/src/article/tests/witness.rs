//! Repeats the commands of a figure in a world of its own, and keeps the events. It sees neither the facts nor the
//! history from which the figure chooses its sentences.

use crate::article::facts::PRICE;
use crate::article::moves::{A, B, Move};
use crate::article::simulation::Simulation;
use crate::texts::seat::SEAT;
use crate::world::World;
use std::collections::BTreeMap;
use std::rc::Rc;
use zebu_core::compare::AnyWorld;
use zebu_core::id::{Epoch, ServerId, Zxid};
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::recipe;
use zebu_core::scenario::RunAction;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::trace::{TraceEvent, TraceRecord};
use zebu_core::sim::view::{ServerView, WorldView};
use zebu_core::stream::message::{ClientResponse, Transaction};

#[derive(Clone)]
pub(super) struct Witness {
    world: AnyWorld,
    given: usize,
    records: Vec<Rc<TraceRecord>>,
    /// The number of records before the last move.
    earlier: usize,
    pub view: Rc<WorldView>,
    pub view_before: Rc<WorldView>,
    /// Each value that a log has had.
    zxids: BTreeMap<String, Zxid>,
    /// The established leaders, each with the values that it had then.
    pub reigns: Vec<(ServerId, Epoch, Vec<String>)>,
    /// The moves, each with the number of records before it.
    pub moves: Vec<(Move, usize)>,
}

impl Witness {
    pub fn new(simulation: &Simulation) -> Witness {
        let world = simulation.setup.world();
        let view = Rc::new(World::view(&world));
        let mut witness = Witness {
            world,
            given: 0,
            records: Vec::new(),
            earlier: 0,
            view_before: view.clone(),
            view,
            zxids: BTreeMap::new(),
            reigns: Vec::new(),
            moves: Vec::new(),
        };
        witness.catch_up(simulation);
        (witness.earlier, witness.view_before) = (witness.records.len(), witness.view.clone());
        witness
    }

    pub fn follow(&mut self, simulation: &Simulation, step: Move) {
        (self.earlier, self.view_before) = (self.records.len(), self.view.clone());
        self.moves.push((step, self.earlier));
        self.catch_up(simulation);
    }

    fn catch_up(&mut self, simulation: &Simulation) {
        for (events, action) in &simulation.commands[self.given..] {
            self.run_to(*events);
            let RunAction::Give(command) = action else { panic!("{action:?}") };
            self.world.command(command).unwrap();
            self.take_records();
        }
        self.given = simulation.commands.len();
        self.run_to(simulation.world.events());
        self.look();
    }

    fn run_to(&mut self, events: u64) {
        while self.world.events() < events {
            self.world.step().unwrap();
            self.take_records();
        }
    }

    fn take_records(&mut self) {
        for record in self.world.trace() {
            match record.event {
                TraceEvent::Sent { .. } | TraceEvent::Delivered { .. } | TraceEvent::Lost { .. } => continue,
                TraceEvent::Note { what: ProtocolEvent::Proposed { .. }, .. } => self.look(),
                TraceEvent::Note { server, what: ProtocolEvent::Established { epoch, .. } } => {
                    self.look();
                    let values = self.zxids.keys().filter(|value| self.has(self.server(server), value));
                    self.reigns.push((server, epoch, values.cloned().collect()));
                }
                _ => {}
            }
            self.records.push(Rc::new(record));
        }
    }

    fn look(&mut self) {
        self.view = Rc::new(World::view(&self.world));
        for cell in self.view.servers.iter().flat_map(|server| &server.log) {
            self.zxids.extend(value_of(&cell.transaction).map(|value| (value.to_owned(), cell.zxid)));
        }
    }

    pub fn events(&self) -> impl DoubleEndedIterator<Item = &TraceEvent> + ExactSizeIterator + Clone {
        self.records.iter().map(|record| &record.event)
    }

    /// Those of the last move.
    pub fn news(&self) -> &[Rc<TraceRecord>] {
        &self.records[self.earlier..]
    }

    /// What the servers have noted, each with its place among the events.
    pub fn notes(&self) -> impl DoubleEndedIterator<Item = (usize, ServerId, &ProtocolEvent)> + Clone {
        self.events().enumerate().filter_map(|(index, event)| match event {
            TraceEvent::Note { server, what } => Some((index, *server, what)),
            _ => None,
        })
    }

    pub fn is_news(&self, index: usize) -> bool {
        index >= self.earlier
    }

    pub fn server(&self, id: ServerId) -> &ServerView {
        self.view.servers.iter().find(|server| server.id == id).unwrap()
    }

    pub fn zxid(&self, value: &str) -> Option<Zxid> {
        self.zxids.get(value).copied()
    }

    /// A snapshot has all that was committed before it.
    pub fn has(&self, server: &ServerView, value: &str) -> bool {
        let is_in_log = server.log.iter().any(|cell| value_of(&cell.transaction) == Some(value));
        is_in_log || self.zxid(value).is_some_and(|zxid| zxid <= server.snapshot && self.is_committed(value))
    }

    /// When a server first committed it, and which one.
    pub fn commit(&self, value: &str) -> Option<(usize, ServerId)> {
        let wanted = self.zxid(value)?;
        self.notes().find_map(|(index, server, note)| {
            matches!(note, ProtocolEvent::Committed { zxid } if *zxid == wanted).then_some((index, server))
        })
    }

    pub fn is_committed(&self, value: &str) -> bool {
        self.commit(value).is_some() || self.reigns.iter().any(|(.., values)| values.iter().any(|own| own == value))
    }

    /// Whether a leader of a later epoch was established without it.
    pub fn is_left_out(&self, value: &str) -> bool {
        let Some(zxid) = self.zxid(value) else { return false };
        self.reigns.iter().any(|(_, epoch, values)| *epoch > zxid.epoch() && values.iter().all(|own| own != value))
    }

    /// The last answer to a write of this value, unless the write was made again since.
    pub fn answer(&self, value: &str) -> Option<(usize, &ClientResponse)> {
        let is_it = |line: &str| line.starts_with("set") && line.rsplit(' ').next() == Some(value);
        self.events().enumerate().rev().find_map(|(index, event)| match event {
            TraceEvent::Answered { request, response, .. } if is_it(&request.line) => Some(Some((index, &**response))),
            TraceEvent::Command { command: Command::Ask { line, .. } } if is_it(line) => Some(None),
            _ => None,
        })?
    }

    /// The values that clients have been asked to write.
    pub fn asked(&self) -> impl DoubleEndedIterator<Item = (ClientId, &str)> {
        self.events().filter_map(|event| match event {
            TraceEvent::Command { command: Command::Ask { client, line, .. } } if line.starts_with("set") => {
                Some((*client, line.rsplit(' ').next()?))
            }
            _ => None,
        })
    }

    pub fn is_done(&self, value: &str) -> bool {
        self.answer(value).is_some_and(|(_, response)| !response.has_failed())
    }

    pub fn waits(&self, value: &str) -> bool {
        self.asked().any(|(_, asked)| asked == value) && self.answer(value).is_none()
    }

    /// When a client last got the lock, and its token.
    pub fn acquisition(&self, wanted: ClientId) -> Option<(usize, Zxid)> {
        self.events().enumerate().rev().find_map(|(index, event)| match event {
            TraceEvent::Recipe { client, what: recipe::Event::Acquired { token, .. }, .. } if *client == wanted => {
                Some((index, *token))
            }
            _ => None,
        })
    }

    /// When the servers ended a session of this client.
    pub fn expiry(&self, wanted: ClientId) -> Option<usize> {
        let is_its = |expired| {
            self.events().any(|event| {
                matches!(event, TraceEvent::Session { client, session, .. } if *client == wanted && *session == expired)
            })
        };
        self.notes().find_map(|(index, _, note)| {
            matches!(note, ProtocolEvent::SessionExpired { session } if is_its(*session)).then_some(index)
        })
    }

    pub fn last_move(&self) -> Option<Move> {
        self.moves.last().map(|(step, _)| *step)
    }

    pub fn has_a_saved_after_b(&self) -> bool {
        let mut moves = self.moves.iter().map(|(step, _)| *step);
        moves.any(|step| step == Move::Save(B)) && moves.any(|step| step == Move::Save(A))
    }
}

fn value_of(transaction: &Transaction) -> Option<&str> {
    transaction.value_of(PRICE).or(transaction.value_of(SEAT))
}
