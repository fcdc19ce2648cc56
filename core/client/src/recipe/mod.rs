//! Recipes: locks, elections, queues, barriers and other things that programs build from znodes. Each is a deterministic
//! state machine on the client's side, without I/O. Responses, watch events and changes of the session go in; requests
//! and events for the application come out. The simulator's clients run them, and so does `zebu recipe`.
//!
//! A recipe has one request pending at a time. After a lost response, a watch event or a new session it reads the znodes
//! again instead of relying on what it knew.

mod barrier;
mod collectors;
mod config;
mod context;
mod double_barrier;
mod event;
pub mod lease;
mod machine;
mod membership;
mod naming;
mod queue;
mod sequential_lock;
mod single_node_lock;
mod spec;
mod znode;

#[cfg(test)]
mod tests;

pub use event::{Event, Loss};
pub use machine::State;
pub use spec::{Kind, RecipeCommand, Spec, SpecError};

use crate::client::{Ending, RequestError};
use crate::recipe::context::Context;
use crate::recipe::machine::Machine;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;
use serde::{Deserialize, Serialize};
use zebu_protocol::error::ZkError;
use zebu_protocol::id::{SessionId, Zxid};
use zebu_protocol::rng::Rng;
use zebu_protocol::time::Instant;
use zebu_protocol::wire::client::{Request, Response, WatcherEvent};
use zebu_protocol::wire::op::CreateMode;

/// What the driver must do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// Send this request. The response goes to [`Recipe::on_answer`].
    Request(Request),
    /// Report this to the application.
    Event(Event),
}

/// A recipe as people see it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecipeView {
    /// Which recipe.
    pub kind: Kind,
    /// Its znode.
    pub path: String,
    /// Its state.
    pub state: State,
    /// The name of the client's own znode, once it has one.
    pub node: Option<String>,
    /// The fencing token while it holds something: the czxid of its znode.
    pub token: Option<Zxid>,
    /// What it waits for, or what it knows: a name, a value, a list.
    #[serde(rename = "note")]
    pub details: Option<String>,
}

/// All implementations.
#[derive(Clone, Debug, Serialize)]
enum Machines {
    Config(config::Config),
    Naming(naming::Naming),
    Membership(membership::Membership),
    SingleNodeLock(single_node_lock::SingleNodeLock),
    SequentialLock(sequential_lock::SequentialLock),
    Producer(queue::Producer),
    Consumer(queue::Consumer),
    Barrier(barrier::Barrier),
    DoubleBarrier(double_barrier::DoubleBarrier),
    Collector(collectors::Collector),
    Assigner(collectors::Assigner),
}

/// The value inside, whichever variant it is.
macro_rules! any {
    ($machines:expr) => {
        match $machines {
            Machines::Config(m) => m,
            Machines::Naming(m) => m,
            Machines::Membership(m) => m,
            Machines::SingleNodeLock(m) => m,
            Machines::SequentialLock(m) => m,
            Machines::Producer(m) => m,
            Machines::Consumer(m) => m,
            Machines::Barrier(m) => m,
            Machines::DoubleBarrier(m) => m,
            Machines::Collector(m) => m,
            Machines::Assigner(m) => m,
        }
    };
}

impl Machines {
    fn new(spec: &Spec, me: &str) -> Machines {
        match spec.kind {
            Kind::Config => Machines::Config(config::Config::new(spec)),
            Kind::Naming => Machines::Naming(naming::Naming::new(spec)),
            Kind::Member => Machines::Membership(membership::Membership::member(spec, me)),
            Kind::Members => Machines::Membership(membership::Membership::observer(spec)),
            Kind::Election | Kind::Lock => {
                Machines::SingleNodeLock(single_node_lock::SingleNodeLock::new(&spec.path, me))
            }
            Kind::QueueLock => Machines::SequentialLock(sequential_lock::SequentialLock::exclusive(spec, me)),
            Kind::ReadLock => Machines::SequentialLock(sequential_lock::SequentialLock::read(spec, me)),
            Kind::WriteLock => Machines::SequentialLock(sequential_lock::SequentialLock::write(spec, me)),
            Kind::Producer => Machines::Producer(queue::Producer::new(spec)),
            Kind::Consumer => Machines::Consumer(queue::Consumer::new(spec, me)),
            Kind::Barrier => Machines::Barrier(barrier::Barrier::new(spec)),
            Kind::DoubleBarrier => Machines::DoubleBarrier(double_barrier::DoubleBarrier::new(spec, me)),
            Kind::Collector => Machines::Collector(collectors::Collector::new(spec, me)),
            Kind::Assigner => Machines::Assigner(collectors::Assigner::new(spec)),
        }
    }

    fn get(&self) -> &dyn Machine {
        any!(self)
    }

    fn get_mut(&mut self) -> &mut dyn Machine {
        any!(self)
    }
}

/// A running recipe.
#[derive(Clone, Debug, Serialize)]
pub struct Recipe {
    spec: Spec,
    machine: Machines,
    ctx: Context,
    /// A request is pending.
    pending: bool,
    /// The pending request creates a missing parent znode. The recipe itself did not send it.
    creates_missing: bool,
    connected: bool,
    /// While disconnected: when the recipe must assume that the session has expired.
    trusted_until: Option<Instant>,
    /// When the recipe releases what it holds by itself.
    hold_until: Option<Instant>,
}

impl Recipe {
    /// A recipe that has not started. `me` is the client's name, which others can read; `seed` makes its znodes' names
    /// unique.
    pub fn new(spec: Spec, me: &str, seed: u64) -> Recipe {
        Recipe {
            machine: Machines::new(&spec, me),
            ctx: Context::new(Rng::new(seed)),
            spec,
            pending: false,
            creates_missing: false,
            connected: false,
            trusted_until: None,
            hold_until: None,
        }
    }

    /// Which recipe it is, and its options.
    pub fn spec(&self) -> &Spec {
        &self.spec
    }

    /// Whether it has ended.
    pub fn is_over(&self) -> bool {
        self.ctx.over
    }

    /// Whether the application may assume that it has what it wanted.
    pub fn holds(&self) -> bool {
        !self.ctx.over && self.machine.get().holds()
    }

    /// The client is connected; `fresh` if the session is a new one.
    pub fn on_connected(&mut self, now: Instant, session: SessionId, fresh: bool, out: &mut Vec<Output>) {
        self.ctx.now = now;
        if fresh && self.ctx.session.is_some_and(|old| old != session) {
            self.lose_session(Loss::Expired);
        }
        self.ctx.session = Some(session);
        self.connected = true;
        if self.trusted_until.take().is_some() && self.holds() {
            self.ctx.emit(Event::Resumed);
        }
        self.proceed(out);
    }

    /// The connection is lost. After `trusted_until`, the recipe assumes that the session has expired.
    pub fn on_disconnected(&mut self, now: Instant, trusted_until: Instant, out: &mut Vec<Output>) {
        self.ctx.now = now;
        self.connected = false;
        // Each failed attempt to connect is reported too.
        if self.trusted_until.replace(trusted_until).is_none() && self.holds() {
            self.ctx.emit(Event::Suspended);
        }
        self.proceed(out);
    }

    /// The session has ended. After an expiry, the recipe starts again when [`Recipe::on_connected`] reports a new
    /// session. If the application closed the session, the recipe ends.
    pub fn on_over(&mut self, now: Instant, ending: Ending, out: &mut Vec<Output>) {
        self.ctx.now = now;
        if self.ctx.over {
            return;
        }
        match ending {
            Ending::Expired => self.lose_session(Loss::Expired),
            Ending::Closed | Ending::AuthFailed => {
                self.lose_session(Loss::Closed);
                self.ctx.over = true;
            }
        }
        self.proceed(out);
    }

    fn lose_session(&mut self, why: Loss) {
        self.connected = false;
        self.pending = false;
        self.trusted_until = None;
        self.ctx.session = None;
        self.lose(why);
        self.machine.get_mut().on_session_end(&mut self.ctx);
    }

    fn lose(&mut self, why: Loss) {
        if self.holds() {
            self.hold_until = None;
            self.ctx.emit(Event::Lost(why));
        }
    }

    /// The response to the pending request.
    pub fn on_answer(&mut self, now: Instant, answer: Result<(Zxid, Response), RequestError>, out: &mut Vec<Output>) {
        self.ctx.now = now;
        if !core::mem::take(&mut self.pending) || self.ctx.over {
            return;
        }
        let answer = match answer {
            Ok((zxid, Response::Multi(results))) => match znode::first_error(&results) {
                Some(error) => Err(error),
                None => Ok((zxid, Response::Multi(results))),
            },
            Ok(answer) => Ok(answer),
            // The request was not carried out, or nobody knows. Either way the znodes have to be read again.
            Err(RequestError::Lost | RequestError::NotServed | RequestError::Over(_))
            | Err(RequestError::Refused(
                ZkError::ConnectionLoss
                | ZkError::OperationTimeout
                | ZkError::SessionMoved
                | ZkError::SessionExpired
                | ZkError::ThrottledOp,
            )) => {
                // Once the session has ended, nothing more is requested, though `on_over` is still to come.
                self.connected &= !matches!(answer, Err(RequestError::Over(_)));
                if !self.creates_missing {
                    self.machine.get_mut().on_no_answer(&mut self.ctx);
                }
                self.proceed(out);
                return;
            }
            Err(RequestError::Refused(error)) => Err(error),
        };
        if self.creates_missing {
            self.ctx.on_created(answer.map(|_| ()));
        } else {
            self.machine.get_mut().on_answer(&mut self.ctx, answer);
        }
        self.proceed(out);
    }

    /// A watch has fired.
    pub fn on_watch(&mut self, now: Instant, event: &WatcherEvent, out: &mut Vec<Output>) {
        self.ctx.now = now;
        if !self.ctx.over {
            self.machine.get_mut().on_watch(&mut self.ctx, event);
        }
        self.proceed(out);
    }

    /// Carries out a command of the application.
    pub fn command(&mut self, now: Instant, command: &RecipeCommand, out: &mut Vec<Output>) {
        self.ctx.now = now;
        if !self.ctx.over {
            if matches!(command, RecipeCommand::Stop | RecipeCommand::Done) {
                self.hold_until = None;
            }
            self.machine.get_mut().on_command(&mut self.ctx, command);
        }
        self.proceed(out);
    }

    /// When [`Recipe::on_time`] has something to do.
    pub fn deadline(&self) -> Option<Instant> {
        if self.ctx.over {
            return None;
        }
        let doubt = self.trusted_until.filter(|_| !self.connected && self.holds());
        let own = self.machine.get().deadline().filter(|_| self.connected && !self.pending);
        [doubt, own, self.hold_until].into_iter().flatten().min()
    }

    /// Time has passed.
    pub fn on_time(&mut self, now: Instant, out: &mut Vec<Output>) {
        self.ctx.now = now;
        if self.ctx.over {
            return;
        }
        if !self.connected && self.trusted_until.is_some_and(|until| now >= until) && self.holds() {
            self.lose(Loss::Silence);
            self.machine.get_mut().on_session_uncertain(&mut self.ctx);
        }
        if self.hold_until.is_some_and(|until| now >= until) {
            self.hold_until = None;
            let done = if self.spec.kind == Kind::Consumer { RecipeCommand::Done } else { RecipeCommand::Stop };
            self.machine.get_mut().on_command(&mut self.ctx, &done);
        }
        if self.connected && !self.pending && self.machine.get().deadline().is_some_and(|at| now >= at) {
            self.machine.get_mut().on_deadline(&mut self.ctx);
        }
        self.proceed(out);
    }

    /// Passes on the events and makes the next request.
    fn proceed(&mut self, out: &mut Vec<Output>) {
        let request = if !self.connected || self.pending || self.ctx.over {
            None
        } else if let Some(path) = self.ctx.next_missing() {
            self.creates_missing = true;
            Some(znode::create(path.into(), "", CreateMode::Persistent))
        } else {
            self.creates_missing = false;
            self.machine.get_mut().next_request(&mut self.ctx)
        };
        for event in self.ctx.events.drain(..) {
            if let Some(hold) = self.spec.hold_ms
                && matches!(event, Event::Acquired { .. } | Event::ItemTaken { .. } | Event::Entered)
            {
                self.hold_until = Some(self.ctx.now + Duration::from_millis(hold.into()));
            }
            out.push(Output::Event(event));
        }
        if let Some(request) = request.filter(|_| !self.ctx.over) {
            self.pending = true;
            out.push(Output::Request(request));
        }
    }

    /// As people see it.
    pub fn view(&self) -> RecipeView {
        let machine = self.machine.get();
        let state = match machine.state() {
            _ if self.ctx.failed => State::Failed,
            _ if self.ctx.over => State::Over,
            _ if machine.holds() && !self.connected => State::Unsure,
            _ if !self.connected => State::Away,
            state => state,
        };
        let (node, token) = match machine.node() {
            Some((node, token)) => (Some(node.into()), token),
            None => (None, None),
        };
        RecipeView {
            kind: self.spec.kind,
            path: self.spec.path.clone(),
            state,
            node,
            token: token.filter(|_| self.holds()),
            details: machine.details(),
        }
    }
}
