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
enum SingleNodeLockPhase {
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
    phase: SingleNodeLockPhase,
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
            phase: SingleNodeLockPhase::Try,
            token: None,
            holder: None,
            stopping: false,
        }
    }

    fn taken(&mut self, ctx: &mut Context, token: Zxid) {
        self.token = Some(token);
        self.holder = None;
        if self.stopping {
            self.phase = SingleNodeLockPhase::Leave;
        } else {
            self.phase = SingleNodeLockPhase::Held;
            ctx.emit(Event::Acquired { node: self.path.clone(), token });
        }
    }
}

impl Machine for SingleNodeLock {
    fn next_request(&mut self, ctx: &mut Context) -> Option<Request> {
        match self.phase {
            SingleNodeLockPhase::Try | SingleNodeLockPhase::Wait if self.stopping => {
                ctx.end(Event::Released);
                None
            }
            SingleNodeLockPhase::Try => Some(znode::create(self.path.clone(), &self.me, CreateMode::Ephemeral)),
            SingleNodeLockPhase::Sync => Some(Request::Sync { path: self.path.clone() }),
            SingleNodeLockPhase::Look => Some(Request::GetData { path: self.path.clone(), watch: !self.stopping }),
            SingleNodeLockPhase::Check => Some(Request::GetData { path: self.path.clone(), watch: false }),
            SingleNodeLockPhase::Leave => Some(znode::delete(self.path.clone())),
            SingleNodeLockPhase::Wait | SingleNodeLockPhase::Held => None,
        }
    }

    fn on_answer(&mut self, ctx: &mut Context, answer: Result<(Zxid, Response), ZkError>) {
        match (self.phase, answer) {
            (SingleNodeLockPhase::Try, Ok((zxid, _))) => self.taken(ctx, zxid),
            (SingleNodeLockPhase::Try, Err(ZkError::NodeExists)) => self.phase = SingleNodeLockPhase::Look,
            (SingleNodeLockPhase::Try, Err(ZkError::NoNode)) => ctx.create_missing(znode::parent(&self.path)),
            (SingleNodeLockPhase::Sync, Ok(_)) => self.phase = SingleNodeLockPhase::Look,
            (SingleNodeLockPhase::Look, Ok((_, Response::Data(_, stat)))) if ctx.is_mine(stat.ephemeral_owner) => {
                self.taken(ctx, stat.czxid);
            }
            (SingleNodeLockPhase::Look, Ok((_, Response::Data(data, _)))) => {
                let holder = znode::text(data.as_ref());
                if !self.stopping {
                    ctx.emit(Event::Waiting { on: holder.clone() });
                }
                self.holder = Some(holder);
                self.phase = SingleNodeLockPhase::Wait;
            }
            // It was deleted between the two requests.
            (SingleNodeLockPhase::Look, Err(ZkError::NoNode)) => self.phase = SingleNodeLockPhase::Try,
            (SingleNodeLockPhase::Check, Ok((_, Response::Data(_, stat)))) if ctx.is_mine(stat.ephemeral_owner) => {
                self.phase = SingleNodeLockPhase::Leave;
            }
            (SingleNodeLockPhase::Check, Ok(_) | Err(ZkError::NoNode))
            | (SingleNodeLockPhase::Leave, Ok(_) | Err(ZkError::NoNode)) => {
                self.token = None;
                ctx.end(Event::Released);
            }
            (_, Err(error)) => ctx.fail(error),
            (_, Ok(_)) => ctx.fail(ZkError::MarshallingError),
        }
    }

    fn on_no_answer(&mut self, _: &mut Context) {
        match self.phase {
            SingleNodeLockPhase::Try | SingleNodeLockPhase::Look => self.phase = SingleNodeLockPhase::Sync,
            // It may be deleted already, and belong to another client by now.
            SingleNodeLockPhase::Leave => self.phase = SingleNodeLockPhase::Check,
            SingleNodeLockPhase::Sync
            | SingleNodeLockPhase::Wait
            | SingleNodeLockPhase::Held
            | SingleNodeLockPhase::Check => {}
        }
    }

    fn on_watch(&mut self, _: &mut Context, event: &WatcherEvent) {
        if self.phase == SingleNodeLockPhase::Wait && *event.path == *self.path {
            self.phase =
                if event.kind == EventKind::Deleted { SingleNodeLockPhase::Try } else { SingleNodeLockPhase::Look };
        }
    }

    fn on_command(&mut self, _: &mut Context, command: &RecipeCommand) {
        if *command == RecipeCommand::Stop {
            self.stopping = true;
            if self.phase == SingleNodeLockPhase::Held {
                self.phase = SingleNodeLockPhase::Check;
            }
        }
    }

    fn on_session_uncertain(&mut self, _: &mut Context) {
        self.token = None;
        self.phase = SingleNodeLockPhase::Sync;
    }

    fn on_session_end(&mut self, ctx: &mut Context) {
        self.token = None;
        self.holder = None;
        self.phase = SingleNodeLockPhase::Try;
        if self.stopping {
            ctx.end(Event::Released);
        }
    }

    fn holds(&self) -> bool {
        self.phase == SingleNodeLockPhase::Held
    }

    fn state(&self) -> State {
        match self.phase {
            SingleNodeLockPhase::Try | SingleNodeLockPhase::Sync | SingleNodeLockPhase::Look => State::Trying,
            SingleNodeLockPhase::Wait => State::Waiting,
            SingleNodeLockPhase::Held => State::Holding,
            SingleNodeLockPhase::Check | SingleNodeLockPhase::Leave => State::Leaving,
        }
    }

    fn node(&self) -> Option<(&str, Option<Zxid>)> {
        self.token.map(|token| (znode::name(&self.path), Some(token)))
    }

    fn details(&self) -> Option<String> {
        self.holder.clone().filter(|_| self.phase == SingleNodeLockPhase::Wait)
    }
}
