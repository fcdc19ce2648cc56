//! A lock on one ephemeral znode: whoever creates it has the lock. This is the simple exclusive lock and also the
//! leader election. All waiting clients watch the same znode, so each release wakes them all, and all but one in vain
//! ("herd effect"). [`super::sequential_lock`] avoids that.
//!
//! A client that was paused for longer than its session timeout still believes that it has the lock until it hears of the
//! expiry. A service that receives its requests should compare the token, which rises with every owner, and refuse
//! requests with older tokens.

use crate::recipe::context::Context;
use crate::recipe::event::Event;
use crate::recipe::machine::{Machine, State};
use crate::recipe::spec::RecipeCommand;
use crate::recipe::znode;
use alloc::string::String;
use serde::Serialize;
use zebu_protocol::error::ZkError;
use zebu_protocol::id::Zxid;
use zebu_protocol::wire::client::{EventKind, Request, Response, WatcherEvent};
use zebu_protocol::wire::op::CreateMode;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
enum Phase {
    /// Creates the znode.
    Try,
    /// A response was lost. Syncs first, so that the server has applied everything that was pending.
    Sync,
    /// Reads whose znode it is, and sets a watch.
    Look,
    /// Another client has it.
    Wait,
    /// This client has it.
    Held,
    /// Before the release: checks that it is still ours.
    Check,
    /// Deletes the znode.
    Leave,
}

/// The exclusive lock, or the candidate in an election.
#[derive(Clone, Debug, Serialize)]
pub(super) struct SingleNodeLock {
    path: String,
    /// The name that other clients can read in the znode.
    me: String,
    phase: Phase,
    token: Option<Zxid>,
    /// The name of the client that has it.
    holder: Option<String>,
    stopping: bool,
}

impl SingleNodeLock {
    pub fn new(path: &str, me: &str) -> SingleNodeLock {
        SingleNodeLock {
            path: path.into(),
            me: me.into(),
            phase: Phase::Try,
            token: None,
            holder: None,
            stopping: false,
        }
    }

    fn taken(&mut self, ctx: &mut Context, token: Zxid) {
        self.token = Some(token);
        self.holder = None;
        if self.stopping {
            self.phase = Phase::Leave;
        } else {
            self.phase = Phase::Held;
            ctx.emit(Event::Acquired { node: self.path.clone(), token });
        }
    }
}

impl Machine for SingleNodeLock {
    fn next_request(&mut self, ctx: &mut Context) -> Option<Request> {
        match self.phase {
            Phase::Try | Phase::Wait if self.stopping => {
                ctx.end(Event::Released);
                None
            }
            Phase::Try => Some(znode::create(self.path.clone(), &self.me, CreateMode::Ephemeral)),
            Phase::Sync => Some(Request::Sync { path: self.path.clone() }),
            Phase::Look => Some(Request::GetData { path: self.path.clone(), watch: !self.stopping }),
            Phase::Check => Some(Request::GetData { path: self.path.clone(), watch: false }),
            Phase::Leave => Some(znode::delete(self.path.clone())),
            Phase::Wait | Phase::Held => None,
        }
    }

    fn on_answer(&mut self, ctx: &mut Context, answer: Result<(Zxid, Response), ZkError>) {
        match (self.phase, answer) {
            (Phase::Try, Ok((zxid, _))) => self.taken(ctx, zxid),
            (Phase::Try, Err(ZkError::NodeExists)) => self.phase = Phase::Look,
            (Phase::Try, Err(ZkError::NoNode)) => ctx.create_missing(znode::parent(&self.path)),
            (Phase::Sync, Ok(_)) => self.phase = Phase::Look,
            (Phase::Look, Ok((_, Response::Data(_, stat)))) if ctx.is_mine(stat.ephemeral_owner) => {
                self.taken(ctx, stat.czxid);
            }
            (Phase::Look, Ok((_, Response::Data(data, _)))) => {
                let holder = znode::text(data.as_ref());
                if !self.stopping {
                    ctx.emit(Event::Waiting { on: holder.clone() });
                }
                self.holder = Some(holder);
                self.phase = Phase::Wait;
            }
            // It was deleted between the two requests.
            (Phase::Look, Err(ZkError::NoNode)) => self.phase = Phase::Try,
            (Phase::Check, Ok((_, Response::Data(_, stat)))) if ctx.is_mine(stat.ephemeral_owner) => {
                self.phase = Phase::Leave;
            }
            (Phase::Check, Ok(_) | Err(ZkError::NoNode)) | (Phase::Leave, Ok(_) | Err(ZkError::NoNode)) => {
                self.token = None;
                ctx.end(Event::Released);
            }
            (_, Err(error)) => ctx.fail(error),
            (_, Ok(_)) => ctx.fail(ZkError::MarshallingError),
        }
    }

    fn on_no_answer(&mut self, _: &mut Context) {
        match self.phase {
            Phase::Try | Phase::Look => self.phase = Phase::Sync,
            // It may be deleted already, and belong to another client by now.
            Phase::Leave => self.phase = Phase::Check,
            Phase::Sync | Phase::Wait | Phase::Held | Phase::Check => {}
        }
    }

    fn on_watch(&mut self, _: &mut Context, event: &WatcherEvent) {
        if self.phase == Phase::Wait && *event.path == *self.path {
            self.phase = if event.kind == EventKind::Deleted { Phase::Try } else { Phase::Look };
        }
    }

    fn on_command(&mut self, _: &mut Context, command: &RecipeCommand) {
        if *command == RecipeCommand::Stop {
            self.stopping = true;
            if self.phase == Phase::Held {
                self.phase = Phase::Check;
            }
        }
    }

    fn on_session_uncertain(&mut self, _: &mut Context) {
        self.token = None;
        self.phase = Phase::Sync;
    }

    fn on_session_end(&mut self, ctx: &mut Context) {
        self.token = None;
        self.holder = None;
        self.phase = Phase::Try;
        if self.stopping {
            ctx.end(Event::Released);
        }
    }

    fn holds(&self) -> bool {
        self.phase == Phase::Held
    }

    fn state(&self) -> State {
        match self.phase {
            Phase::Try | Phase::Sync | Phase::Look => State::Trying,
            Phase::Wait => State::Waiting,
            Phase::Held => State::Holding,
            Phase::Check | Phase::Leave => State::Leaving,
        }
    }

    fn node(&self) -> Option<(&str, Option<Zxid>)> {
        self.token.map(|token| (znode::name(&self.path), Some(token)))
    }

    fn details(&self) -> Option<String> {
        self.holder.clone().filter(|_| self.phase == Phase::Wait)
    }
}
