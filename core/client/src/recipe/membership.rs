//! Group membership: each member has an ephemeral znode, and clients that want to know the members list and watch them.
//! A dead member disappears when its session expires, so the list is late by up to a session timeout.

use crate::recipe::context::Context;
use crate::recipe::event::Event;
use crate::recipe::machine::{Machine, State};
use crate::recipe::spec::{RecipeCommand, Spec};
use crate::recipe::znode;
use alloc::string::String;
use alloc::vec::Vec;
use serde::Serialize;
use zebu_protocol::collections::order;
use zebu_protocol::error::ZkError;
use zebu_protocol::id::Zxid;
use zebu_protocol::wire::client::{Request, Response, WatcherEvent};
use zebu_protocol::wire::op::CreateMode;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
enum Phase {
    Join,
    /// Our name is taken: by us, or by an earlier session that will expire.
    Whose,
    /// By another session: waits until it is deleted.
    Wait,
    List,
    Watch,
    Leave,
}

/// A member, or a client that only watches the group.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Membership {
    dir: String,
    /// Our name; `None` if this client only watches.
    name: Option<String>,
    phase: Phase,
    joined: bool,
    names: Vec<String>,
    known: bool,
    stopping: bool,
}

impl Membership {
    /// A member of the group.
    pub fn member(spec: &Spec, me: &str) -> Membership {
        let name = spec.words.first().cloned().unwrap_or_else(|| me.into());
        Membership { name: Some(name), phase: Phase::Join, ..Membership::observer(spec) }
    }

    /// A client that only watches the group.
    pub fn observer(spec: &Spec) -> Membership {
        Membership {
            dir: spec.path.clone(),
            name: None,
            phase: Phase::List,
            joined: false,
            names: Vec::new(),
            known: false,
            stopping: false,
        }
    }

    fn first(&self) -> Phase {
        if self.name.is_some() { Phase::Join } else { Phase::List }
    }

    fn own(&self) -> String {
        znode::child(&self.dir, self.name.as_deref().unwrap_or_default())
    }
}

impl Machine for Membership {
    fn next_request(&mut self, ctx: &mut Context) -> Option<Request> {
        if self.stopping && self.phase != Phase::Leave {
            if !self.joined && self.phase != Phase::Whose {
                ctx.end(Event::Exited);
                return None;
            }
            if self.joined {
                self.phase = Phase::Leave;
            }
        }
        match self.phase {
            Phase::Join => Some(znode::create(self.own(), "", CreateMode::Ephemeral)),
            Phase::Whose => Some(Request::GetData { path: self.own(), watch: !self.stopping }),
            Phase::List => Some(Request::GetChildren { path: self.dir.clone(), watch: true }),
            Phase::Leave => Some(znode::delete(self.own())),
            Phase::Wait | Phase::Watch => None,
        }
    }

    fn on_answer(&mut self, ctx: &mut Context, answer: Result<(Zxid, Response), ZkError>) {
        match (self.phase, answer) {
            (Phase::Join, Ok(_)) => {
                self.joined = true;
                self.phase = Phase::List;
            }
            (Phase::Join, Err(ZkError::NodeExists)) => self.phase = Phase::Whose,
            (Phase::Join | Phase::List, Err(ZkError::NoNode)) => ctx.create_missing(&self.dir),
            (Phase::Whose, Ok((_, Response::Data(_, stat)))) => {
                self.joined = ctx.is_mine(stat.ephemeral_owner);
                self.phase = if self.joined { Phase::List } else { Phase::Wait };
            }
            (Phase::Whose, Err(ZkError::NoNode)) => self.phase = Phase::Join,
            (Phase::List, Ok((_, Response::Children(mut names)))) => {
                order::sort(&mut names);
                self.phase = Phase::Watch;
                if self.joined && self.name.as_ref().is_some_and(|own| !names.contains(own)) {
                    // Somebody deleted our znode.
                    self.joined = false;
                    self.phase = Phase::Join;
                }
                if !self.known || names != self.names {
                    self.known = true;
                    self.names.clone_from(&names);
                    ctx.emit(Event::Members { names });
                }
            }
            (Phase::Leave, Ok(_) | Err(ZkError::NoNode)) => {
                self.joined = false;
                ctx.end(Event::Exited);
            }
            (_, Err(error)) => ctx.fail(error),
            (_, Ok(_)) => ctx.fail(ZkError::MarshallingError),
        }
    }

    fn on_no_answer(&mut self, _: &mut Context) {
        match self.phase {
            // Created or not: the next attempt answers NodeExists if it is ours already.
            Phase::Join | Phase::Whose => self.phase = if self.stopping { Phase::Whose } else { Phase::Join },
            Phase::List => self.phase = Phase::List,
            Phase::Wait | Phase::Watch | Phase::Leave => {}
        }
    }

    fn on_watch(&mut self, _: &mut Context, event: &WatcherEvent) {
        match self.phase {
            Phase::Watch if *event.path == *self.dir => self.phase = Phase::List,
            Phase::Wait if *event.path == *self.own() => self.phase = Phase::Join,
            _ => {}
        }
    }

    fn on_command(&mut self, _: &mut Context, command: &RecipeCommand) {
        self.stopping |= *command == RecipeCommand::Stop;
    }

    fn on_session_end(&mut self, ctx: &mut Context) {
        self.joined = false;
        self.phase = self.first();
        if self.stopping {
            ctx.end(Event::Exited);
        }
    }

    fn holds(&self) -> bool {
        false
    }

    fn state(&self) -> State {
        match self.phase {
            Phase::Watch => State::Watching,
            Phase::Wait => State::Waiting,
            Phase::Leave => State::Leaving,
            _ => State::Trying,
        }
    }

    fn node(&self) -> Option<(&str, Option<Zxid>)> {
        self.name.as_deref().filter(|_| self.joined).map(|name| (name, None))
    }

    fn details(&self) -> Option<String> {
        self.known.then(|| self.names.join(", "))
    }
}
