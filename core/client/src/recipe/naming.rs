//! Unique ids, from the counter that every znode keeps for its children. Ids rise in the order of transactions. After a
//! lost response the next id is taken: an id may stay unused, but none is assigned twice.

use crate::recipe::context::Context;
use crate::recipe::event::Event;
use crate::recipe::machine::{Machine, State};
use crate::recipe::spec::{RecipeCommand, Spec};
use crate::recipe::znode;
use alloc::string::String;
use serde::Serialize;
use zebu_protocol::error::ZkError;
use zebu_protocol::id::Zxid;
use zebu_protocol::wire::client::{Request, Response, WatcherEvent};
use zebu_protocol::wire::op::CreateMode;

/// Takes one unique id.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Naming {
    /// The path that ids begin with: `/ids/order-`.
    prefix: String,
    id: Option<String>,
    stopping: bool,
}

impl Naming {
    pub fn new(spec: &Spec) -> Naming {
        Naming { prefix: spec.path.clone(), id: None, stopping: false }
    }
}

impl Machine for Naming {
    fn next_request(&mut self, ctx: &mut Context) -> Option<Request> {
        if self.stopping {
            ctx.end(Event::Released);
            return None;
        }
        Some(znode::create(self.prefix.clone(), "", CreateMode::PersistentSequential))
    }

    fn on_answer(&mut self, ctx: &mut Context, answer: Result<(Zxid, Response), ZkError>) {
        match answer {
            Ok((_, Response::Path(path))) => {
                let id: String = znode::name(&path).into();
                self.id = Some(id.clone());
                ctx.end(Event::Named { id });
            }
            Err(ZkError::NoNode) => ctx.create_missing(znode::parent(&self.prefix)),
            Err(error) => ctx.fail(error),
            Ok(_) => ctx.fail(ZkError::MarshallingError),
        }
    }

    fn on_no_answer(&mut self, _: &mut Context) {}

    fn on_watch(&mut self, _: &mut Context, _: &WatcherEvent) {}

    fn on_command(&mut self, _: &mut Context, command: &RecipeCommand) {
        self.stopping |= *command == RecipeCommand::Stop;
    }

    fn on_session_end(&mut self, _: &mut Context) {}

    fn holds(&self) -> bool {
        false
    }

    fn state(&self) -> State {
        State::Trying
    }

    fn node(&self) -> Option<(&str, Option<Zxid>)> {
        self.id.as_deref().map(|id| (id, None))
    }
}
