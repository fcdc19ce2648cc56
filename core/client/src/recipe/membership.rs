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
enum MembershipPhase {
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
    phase: MembershipPhase,
    joined: bool,
    names: Vec<String>,
    known: bool,
    stopping: bool,
}

impl Membership {
    /// A member of the group.
    pub fn member(spec: &Spec, me: &str) -> Membership {
        let name = spec.words.first().cloned().unwrap_or_else(|| me.into());
        Membership { name: Some(name), phase: MembershipPhase::Join, ..Membership::observer(spec) }
    }

    /// A client that only watches the group.
    pub fn observer(spec: &Spec) -> Membership {
        Membership {
            dir: spec.path.clone(),
            name: None,
            phase: MembershipPhase::List,
            joined: false,
            names: Vec::new(),
            known: false,
            stopping: false,
        }
    }

    fn first(&self) -> MembershipPhase {
        if self.name.is_some() { MembershipPhase::Join } else { MembershipPhase::List }
    }

    fn own(&self) -> String {
        znode::child(&self.dir, self.name.as_deref().unwrap_or_default())
    }
}

impl Machine for Membership {
    fn next_request(&mut self, ctx: &mut Context) -> Option<Request> {
        if self.stopping && self.phase != MembershipPhase::Leave {
            if !self.joined && self.phase != MembershipPhase::Whose {
                ctx.end(Event::Exited);
                return None;
            }
            if self.joined {
                self.phase = MembershipPhase::Leave;
            }
        }
        match self.phase {
            MembershipPhase::Join => Some(znode::create(self.own(), "", CreateMode::Ephemeral)),
            MembershipPhase::Whose => Some(Request::GetData { path: self.own(), watch: !self.stopping }),
            MembershipPhase::List => Some(Request::GetChildren { path: self.dir.clone(), watch: true }),
            MembershipPhase::Leave => Some(znode::delete(self.own())),
            MembershipPhase::Wait | MembershipPhase::Watch => None,
        }
    }

    fn on_answer(&mut self, ctx: &mut Context, answer: Result<(Zxid, Response), ZkError>) {
        match (self.phase, answer) {
            (MembershipPhase::Join, Ok(_)) => {
                self.joined = true;
                self.phase = MembershipPhase::List;
            }
            (MembershipPhase::Join, Err(ZkError::NodeExists)) => self.phase = MembershipPhase::Whose,
            (MembershipPhase::Join | MembershipPhase::List, Err(ZkError::NoNode)) => ctx.create_missing(&self.dir),
            (MembershipPhase::Whose, Ok((_, Response::Data(_, stat)))) => {
                self.joined = ctx.is_mine(stat.ephemeral_owner);
                self.phase = if self.joined { MembershipPhase::List } else { MembershipPhase::Wait };
            }
            (MembershipPhase::Whose, Err(ZkError::NoNode)) => self.phase = MembershipPhase::Join,
            (MembershipPhase::List, Ok((_, Response::Children(mut names)))) => {
                order::sort(&mut names);
                self.phase = MembershipPhase::Watch;
                if self.joined && self.name.as_ref().is_some_and(|own| !names.contains(own)) {
                    // Somebody deleted our znode.
                    self.joined = false;
                    self.phase = MembershipPhase::Join;
                }
                if !self.known || names != self.names {
                    self.known = true;
                    self.names.clone_from(&names);
                    ctx.emit(Event::Members { names });
                }
            }
            (MembershipPhase::Leave, Ok(_) | Err(ZkError::NoNode)) => {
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
            MembershipPhase::Join | MembershipPhase::Whose => {
                self.phase = if self.stopping { MembershipPhase::Whose } else { MembershipPhase::Join }
            }
            MembershipPhase::List => self.phase = MembershipPhase::List,
            MembershipPhase::Wait | MembershipPhase::Watch | MembershipPhase::Leave => {}
        }
    }

    fn on_watch(&mut self, _: &mut Context, event: &WatcherEvent) {
        match self.phase {
            MembershipPhase::Watch if *event.path == *self.dir => self.phase = MembershipPhase::List,
            MembershipPhase::Wait if *event.path == *self.own() => self.phase = MembershipPhase::Join,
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
            MembershipPhase::Watch => State::Watching,
            MembershipPhase::Wait => State::Waiting,
            MembershipPhase::Leave => State::Leaving,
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
