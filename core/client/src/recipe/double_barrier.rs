//! The double barrier: nobody starts before enough clients have entered, and nobody leaves before all want to leave.
//!
//! Each client has an ephemeral znode beside the one named `ready`. The client that finds enough of them creates
//! `ready`; the others watch for its creation. On the way out, the client with the lowest znode waits for the highest,
//! and all others wait for the lowest, so that each departure wakes few clients. The last one deletes `ready` too.

use crate::recipe::context::Context;
use crate::recipe::event::Event;
use crate::recipe::machine::{Machine, State};
use crate::recipe::spec::{RecipeCommand, Spec};
use crate::recipe::znode;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use serde::Serialize;
use zebu_protocol::collections::order;
use zebu_protocol::error::ZkError;
use zebu_protocol::id::Zxid;
use zebu_protocol::wire::client::{Request, Response, WatcherEvent};
use zebu_protocol::wire::op::CreateMode;

const READY: &str = "ready";

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
enum DoubleBarrierPhase {
    /// Lists the znodes: is a round in progress, or is `ready` left over from a crash?
    First,
    /// A round is in progress: lists again, with a watch. A watch on `ready` would not fire if the last client crashes.
    Occupied,
    WaitRound,
    /// `ready` is left over: deletes it.
    Clean,
    /// Creates our znode.
    Enter,
    /// Looks for `ready`, and sets a watch for its creation.
    Ready,
    /// There is no `ready` yet: counts the clients.
    Count,
    /// Enough are here: creates `ready`.
    Complete,
    WaitReady,
    In,
    /// On the way out: lists who is still there.
    Look,
    /// Sets a watch on this znode.
    Watch(String),
    WaitGone,
    /// Deletes our znode, then waits for the others.
    Go,
    /// We are the last: deletes our znode and `ready`.
    Last,
    /// We are the last, and `ready` is gone already: deletes only our znode.
    LastAlone,
    /// We leave before enough have come. Fails if `ready` exists by now.
    GiveUp,
}

/// One client at the barrier.
#[derive(Clone, Debug, Serialize)]
pub(super) struct DoubleBarrier {
    dir: String,
    me: String,
    count: usize,
    /// The name of our znode.
    name: Option<String>,
    phase: DoubleBarrierPhase,
    /// Our znode exists, as far as we know.
    here: bool,
    /// The znodes of the clients that are there.
    there: Vec<String>,
    reported_waiting: bool,
    /// `ready` was created while we were counting.
    changed: bool,
    /// It has entered: the application has started.
    entered: bool,
    stopping: bool,
}

impl DoubleBarrier {
    pub fn new(spec: &Spec, me: &str) -> DoubleBarrier {
        DoubleBarrier {
            dir: spec.path.clone(),
            me: me.into(),
            count: spec.count().unwrap_or(1),
            name: None,
            phase: DoubleBarrierPhase::First,
            here: false,
            there: Vec::new(),
            reported_waiting: false,
            changed: false,
            entered: false,
            stopping: false,
        }
    }

    fn own(&self) -> &str {
        self.name.as_deref().unwrap_or_default()
    }

    fn path(&self, name: &str) -> String {
        znode::child(&self.dir, name)
    }

    fn enter(&mut self, ctx: &mut Context) {
        self.phase = DoubleBarrierPhase::In;
        self.entered = true;
        ctx.emit(Event::Entered);
    }

    /// Decides by the remaining znodes what to do on the way out.
    fn look(&mut self, ctx: &mut Context, mut names: Vec<String>) {
        names.retain(|name| name != READY);
        order::sort(&mut names);
        self.there.clone_from(&names);
        let own = self.own();
        let others = || names.iter().filter(|name| *name != own);
        match (names.iter().any(|name| name == own), names.first(), others().next_back()) {
            (false, None, _) => ctx.end(Event::Exited),
            (true, _, None) => self.phase = DoubleBarrierPhase::Last,
            (true, Some(first), Some(highest)) if first == own => {
                self.phase = DoubleBarrierPhase::Watch(highest.clone())
            }
            (true, ..) => self.phase = DoubleBarrierPhase::Go,
            (false, Some(first), _) => self.phase = DoubleBarrierPhase::Watch(first.clone()),
        }
    }
}

impl Machine for DoubleBarrier {
    fn next_request(&mut self, ctx: &mut Context) -> Option<Request> {
        let out = matches!(
            self.phase,
            DoubleBarrierPhase::Look
                | DoubleBarrierPhase::Watch(_)
                | DoubleBarrierPhase::WaitGone
                | DoubleBarrierPhase::Go
                | DoubleBarrierPhase::Last
                | DoubleBarrierPhase::LastAlone
                | DoubleBarrierPhase::GiveUp
        );
        if self.stopping && !out {
            match self.phase {
                DoubleBarrierPhase::In => self.phase = DoubleBarrierPhase::Look,
                _ if self.name.is_some() => self.phase = DoubleBarrierPhase::GiveUp,
                _ => {
                    ctx.end(Event::Exited);
                    return None;
                }
            }
        }
        match &self.phase {
            DoubleBarrierPhase::First
            | DoubleBarrierPhase::Occupied
            | DoubleBarrierPhase::Count
            | DoubleBarrierPhase::Look => {
                Some(Request::GetChildren { path: self.dir.clone(), watch: self.phase == DoubleBarrierPhase::Occupied })
            }
            DoubleBarrierPhase::Clean => Some(znode::delete(self.path(READY))),
            DoubleBarrierPhase::Enter => {
                let me = self.me.clone();
                let name = self.name.get_or_insert_with(|| format!("{me}-{}", ctx.guid())).clone();
                Some(znode::create(self.path(&name), &self.me, CreateMode::Ephemeral))
            }
            DoubleBarrierPhase::Ready => {
                self.changed = false;
                Some(Request::Exists { path: self.path(READY), watch: true })
            }
            // Only if all clients that were counted are still there.
            DoubleBarrierPhase::Complete => {
                let checks = self.there.iter().map(|name| Request::Check { path: self.path(name), version: -1 });
                let ready = znode::create(self.path(READY), "", CreateMode::Persistent);
                Some(Request::Multi { ops: checks.chain([ready]).collect() })
            }
            // Creating `ready` for a moment fails if it exists: then we have entered.
            DoubleBarrierPhase::GiveUp => {
                let ready = znode::create(self.path(READY), "", CreateMode::Persistent);
                let away = [READY, self.own()].map(|name| znode::delete(self.path(name)));
                Some(Request::Multi { ops: [ready].into_iter().chain(away).collect() })
            }
            DoubleBarrierPhase::Watch(name) => Some(Request::GetData { path: self.path(name), watch: true }),
            DoubleBarrierPhase::Go | DoubleBarrierPhase::LastAlone => Some(znode::delete(self.path(self.own()))),
            DoubleBarrierPhase::Last => {
                Some(Request::Multi { ops: [self.own(), READY].map(|name| znode::delete(self.path(name))).into() })
            }
            DoubleBarrierPhase::WaitRound
            | DoubleBarrierPhase::WaitReady
            | DoubleBarrierPhase::In
            | DoubleBarrierPhase::WaitGone => None,
        }
    }

    fn on_answer(&mut self, ctx: &mut Context, answer: Result<(Zxid, Response), ZkError>) {
        match (self.phase.clone(), answer) {
            (DoubleBarrierPhase::First | DoubleBarrierPhase::Occupied, Ok((_, Response::Children(names)))) => {
                self.phase = match (names.iter().any(|name| name == READY), names.len()) {
                    (false, _) => DoubleBarrierPhase::Enter,
                    (true, 1) => DoubleBarrierPhase::Clean,
                    (true, _) if self.phase == DoubleBarrierPhase::First => DoubleBarrierPhase::Occupied,
                    (true, _) => DoubleBarrierPhase::WaitRound,
                };
            }
            (
                DoubleBarrierPhase::First | DoubleBarrierPhase::Occupied | DoubleBarrierPhase::Enter,
                Err(ZkError::NoNode),
            ) => {
                self.phase = DoubleBarrierPhase::Enter;
                ctx.create_missing(&self.dir);
            }
            (DoubleBarrierPhase::Clean, Ok(_) | Err(ZkError::NoNode)) => self.phase = DoubleBarrierPhase::Enter,
            (DoubleBarrierPhase::Enter, Ok(_) | Err(ZkError::NodeExists)) => {
                self.here = true;
                self.phase = DoubleBarrierPhase::Ready;
            }
            (DoubleBarrierPhase::Ready, Ok(_)) => self.enter(ctx),
            (DoubleBarrierPhase::Ready, Err(ZkError::NoNode)) => self.phase = DoubleBarrierPhase::Count,
            (DoubleBarrierPhase::Count, Ok((_, Response::Children(mut names)))) => {
                names.retain(|name| name != READY);
                let there = names.len();
                self.there = names;
                self.phase = match there {
                    _ if self.changed => DoubleBarrierPhase::Ready,
                    enough if enough >= self.count => DoubleBarrierPhase::Complete,
                    _ => DoubleBarrierPhase::WaitReady,
                };
                if self.phase == DoubleBarrierPhase::WaitReady && !core::mem::replace(&mut self.reported_waiting, true)
                {
                    ctx.emit(Event::Waiting { on: format!("{there} / {}", self.count) });
                }
            }
            // A client that was counted is gone. The others wait for one more, and so do we.
            (DoubleBarrierPhase::Complete, Err(ZkError::NoNode)) => self.phase = DoubleBarrierPhase::Ready,
            (DoubleBarrierPhase::GiveUp, Err(ZkError::NodeExists)) => self.enter(ctx),
            (DoubleBarrierPhase::Complete, Ok(_) | Err(ZkError::NodeExists)) => self.enter(ctx),
            (DoubleBarrierPhase::Look, Ok((_, Response::Children(names)))) => self.look(ctx, names),
            (DoubleBarrierPhase::Look, Err(ZkError::NoNode)) => ctx.end(Event::Exited),
            (DoubleBarrierPhase::Watch(_), Ok(_)) => self.phase = DoubleBarrierPhase::WaitGone,
            (DoubleBarrierPhase::Watch(_), Err(ZkError::NoNode))
            | (DoubleBarrierPhase::Go, Ok(_) | Err(ZkError::NoNode)) => {
                self.phase = DoubleBarrierPhase::Look;
            }
            (DoubleBarrierPhase::Last, Ok(_)) => ctx.end(Event::Exited),
            (DoubleBarrierPhase::Last, Err(ZkError::NoNode)) => self.phase = DoubleBarrierPhase::LastAlone,
            (DoubleBarrierPhase::LastAlone | DoubleBarrierPhase::GiveUp, Ok(_) | Err(ZkError::NoNode)) => {
                self.here = false;
                ctx.end(Event::Exited);
            }
            (_, Err(error)) => ctx.fail(error),
            (_, Ok(_)) => ctx.fail(ZkError::MarshallingError),
        }
    }

    fn on_no_answer(&mut self, _: &mut Context) {
        // These requests can be repeated. The answer shows what was done already.
        match self.phase {
            DoubleBarrierPhase::Watch(_) | DoubleBarrierPhase::Last => self.phase = DoubleBarrierPhase::Look,
            DoubleBarrierPhase::Count | DoubleBarrierPhase::Complete => self.phase = DoubleBarrierPhase::Ready,
            _ => {}
        }
    }

    fn on_watch(&mut self, _: &mut Context, event: &WatcherEvent) {
        match self.phase {
            DoubleBarrierPhase::WaitReady if *event.path == *self.path(READY) => self.phase = DoubleBarrierPhase::Ready,
            DoubleBarrierPhase::Count if *event.path == *self.path(READY) => self.changed = true,
            DoubleBarrierPhase::WaitRound => self.phase = DoubleBarrierPhase::First,
            DoubleBarrierPhase::WaitGone => self.phase = DoubleBarrierPhase::Look,
            _ => {}
        }
    }

    fn on_command(&mut self, _: &mut Context, command: &RecipeCommand) {
        self.stopping |= *command == RecipeCommand::Stop;
    }

    fn on_session_uncertain(&mut self, _: &mut Context) {
        self.phase = DoubleBarrierPhase::Enter;
    }

    /// A client that had entered can't return to its round, and has not left it with the others. One that had not
    /// entered starts again.
    fn on_session_end(&mut self, ctx: &mut Context) {
        if self.stopping && !self.entered {
            ctx.end(Event::Exited);
        }
        ctx.over |= self.entered;
        self.name = None;
        self.here = false;
        self.reported_waiting = false;
        self.phase = DoubleBarrierPhase::First;
    }

    fn holds(&self) -> bool {
        self.phase == DoubleBarrierPhase::In
    }

    fn state(&self) -> State {
        match self.phase {
            DoubleBarrierPhase::First
            | DoubleBarrierPhase::Occupied
            | DoubleBarrierPhase::Clean
            | DoubleBarrierPhase::Enter
            | DoubleBarrierPhase::Ready
            | DoubleBarrierPhase::Count
            | DoubleBarrierPhase::Complete => State::Trying,
            DoubleBarrierPhase::WaitReady | DoubleBarrierPhase::WaitRound => State::Waiting,
            DoubleBarrierPhase::In => State::Holding,
            _ => State::Leaving,
        }
    }

    fn node(&self) -> Option<(&str, Option<Zxid>)> {
        self.name.as_deref().filter(|_| self.here).map(|name| (name, None))
    }

    fn details(&self) -> Option<String> {
        (!self.there.is_empty()).then(|| format!("{} / {}", self.there.len(), self.count))
    }
}
