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
enum Phase {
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
    phase: Phase,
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
            phase: Phase::First,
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
        self.phase = Phase::In;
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
            (true, _, None) => self.phase = Phase::Last,
            (true, Some(first), Some(highest)) if first == own => self.phase = Phase::Watch(highest.clone()),
            (true, ..) => self.phase = Phase::Go,
            (false, Some(first), _) => self.phase = Phase::Watch(first.clone()),
        }
    }
}

impl Machine for DoubleBarrier {
    fn next_request(&mut self, ctx: &mut Context) -> Option<Request> {
        let out = matches!(
            self.phase,
            Phase::Look
                | Phase::Watch(_)
                | Phase::WaitGone
                | Phase::Go
                | Phase::Last
                | Phase::LastAlone
                | Phase::GiveUp
        );
        if self.stopping && !out {
            match self.phase {
                Phase::In => self.phase = Phase::Look,
                _ if self.name.is_some() => self.phase = Phase::GiveUp,
                _ => {
                    ctx.end(Event::Exited);
                    return None;
                }
            }
        }
        match &self.phase {
            Phase::First | Phase::Occupied | Phase::Count | Phase::Look => {
                Some(Request::GetChildren { path: self.dir.clone(), watch: self.phase == Phase::Occupied })
            }
            Phase::Clean => Some(znode::delete(self.path(READY))),
            Phase::Enter => {
                let me = self.me.clone();
                let name = self.name.get_or_insert_with(|| format!("{me}-{}", ctx.guid())).clone();
                Some(znode::create(self.path(&name), &self.me, CreateMode::Ephemeral))
            }
            Phase::Ready => {
                self.changed = false;
                Some(Request::Exists { path: self.path(READY), watch: true })
            }
            // Only if all clients that were counted are still there.
            Phase::Complete => {
                let checks = self.there.iter().map(|name| Request::Check { path: self.path(name), version: -1 });
                let ready = znode::create(self.path(READY), "", CreateMode::Persistent);
                Some(Request::Multi { ops: checks.chain([ready]).collect() })
            }
            // Creating `ready` for a moment fails if it exists: then we have entered.
            Phase::GiveUp => {
                let ready = znode::create(self.path(READY), "", CreateMode::Persistent);
                let away = [READY, self.own()].map(|name| znode::delete(self.path(name)));
                Some(Request::Multi { ops: [ready].into_iter().chain(away).collect() })
            }
            Phase::Watch(name) => Some(Request::GetData { path: self.path(name), watch: true }),
            Phase::Go | Phase::LastAlone => Some(znode::delete(self.path(self.own()))),
            Phase::Last => {
                Some(Request::Multi { ops: [self.own(), READY].map(|name| znode::delete(self.path(name))).into() })
            }
            Phase::WaitRound | Phase::WaitReady | Phase::In | Phase::WaitGone => None,
        }
    }

    fn on_answer(&mut self, ctx: &mut Context, answer: Result<(Zxid, Response), ZkError>) {
        match (self.phase.clone(), answer) {
            (Phase::First | Phase::Occupied, Ok((_, Response::Children(names)))) => {
                self.phase = match (names.iter().any(|name| name == READY), names.len()) {
                    (false, _) => Phase::Enter,
                    (true, 1) => Phase::Clean,
                    (true, _) if self.phase == Phase::First => Phase::Occupied,
                    (true, _) => Phase::WaitRound,
                };
            }
            (Phase::First | Phase::Occupied | Phase::Enter, Err(ZkError::NoNode)) => {
                self.phase = Phase::Enter;
                ctx.create_missing(&self.dir);
            }
            (Phase::Clean, Ok(_) | Err(ZkError::NoNode)) => self.phase = Phase::Enter,
            (Phase::Enter, Ok(_) | Err(ZkError::NodeExists)) => {
                self.here = true;
                self.phase = Phase::Ready;
            }
            (Phase::Ready, Ok(_)) => self.enter(ctx),
            (Phase::Ready, Err(ZkError::NoNode)) => self.phase = Phase::Count,
            (Phase::Count, Ok((_, Response::Children(mut names)))) => {
                names.retain(|name| name != READY);
                let there = names.len();
                self.there = names;
                self.phase = match there {
                    _ if self.changed => Phase::Ready,
                    enough if enough >= self.count => Phase::Complete,
                    _ => Phase::WaitReady,
                };
                if self.phase == Phase::WaitReady && !core::mem::replace(&mut self.reported_waiting, true) {
                    ctx.emit(Event::Waiting { on: format!("{there} / {}", self.count) });
                }
            }
            // A client that was counted is gone. The others wait for one more, and so do we.
            (Phase::Complete, Err(ZkError::NoNode)) => self.phase = Phase::Ready,
            (Phase::GiveUp, Err(ZkError::NodeExists)) => self.enter(ctx),
            (Phase::Complete, Ok(_) | Err(ZkError::NodeExists)) => self.enter(ctx),
            (Phase::Look, Ok((_, Response::Children(names)))) => self.look(ctx, names),
            (Phase::Look, Err(ZkError::NoNode)) => ctx.end(Event::Exited),
            (Phase::Watch(_), Ok(_)) => self.phase = Phase::WaitGone,
            (Phase::Watch(_), Err(ZkError::NoNode)) | (Phase::Go, Ok(_) | Err(ZkError::NoNode)) => {
                self.phase = Phase::Look;
            }
            (Phase::Last, Ok(_)) => ctx.end(Event::Exited),
            (Phase::Last, Err(ZkError::NoNode)) => self.phase = Phase::LastAlone,
            (Phase::LastAlone | Phase::GiveUp, Ok(_) | Err(ZkError::NoNode)) => {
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
            Phase::Watch(_) | Phase::Last => self.phase = Phase::Look,
            Phase::Count | Phase::Complete => self.phase = Phase::Ready,
            _ => {}
        }
    }

    fn on_watch(&mut self, _: &mut Context, event: &WatcherEvent) {
        match self.phase {
            Phase::WaitReady if *event.path == *self.path(READY) => self.phase = Phase::Ready,
            Phase::Count if *event.path == *self.path(READY) => self.changed = true,
            Phase::WaitRound => self.phase = Phase::First,
            Phase::WaitGone => self.phase = Phase::Look,
            _ => {}
        }
    }

    fn on_command(&mut self, _: &mut Context, command: &RecipeCommand) {
        self.stopping |= *command == RecipeCommand::Stop;
    }

    fn on_session_uncertain(&mut self, _: &mut Context) {
        self.phase = Phase::Enter;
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
        self.phase = Phase::First;
    }

    fn holds(&self) -> bool {
        self.phase == Phase::In
    }

    fn state(&self) -> State {
        match self.phase {
            Phase::First
            | Phase::Occupied
            | Phase::Clean
            | Phase::Enter
            | Phase::Ready
            | Phase::Count
            | Phase::Complete => State::Trying,
            Phase::WaitReady | Phase::WaitRound => State::Waiting,
            Phase::In => State::Holding,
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
