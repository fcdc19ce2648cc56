//! The barrier: as long as the znode is there, nobody continues.

use crate::recipe::context::Context;
use crate::recipe::event::Event;
use crate::recipe::machine::{Machine, State};
use crate::recipe::spec::{RecipeCommand, Spec};
use alloc::string::String;
use serde::Serialize;
use zebu_protocol::error::ZkError;
use zebu_protocol::id::Zxid;
use zebu_protocol::wire::client::{Request, Response, WatcherEvent};

/// Waits until the barrier's znode is deleted.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Barrier {
    path: String,
    waiting: bool,
    reported_waiting: bool,
    stopping: bool,
}

impl Barrier {
    pub fn new(spec: &Spec) -> Barrier {
        Barrier { path: spec.path.clone(), waiting: false, reported_waiting: false, stopping: false }
    }
}

impl Machine for Barrier {
    fn next_request(&mut self, ctx: &mut Context) -> Option<Request> {
        if self.stopping {
            ctx.end(Event::Exited);
            return None;
        }
        // Not `exists`: if there is no barrier, it would leave a watch that never fires.
        (!self.waiting).then(|| Request::GetData { path: self.path.clone(), watch: true })
    }

    fn on_answer(&mut self, ctx: &mut Context, answer: Result<(Zxid, Response), ZkError>) {
        match answer {
            Ok(_) => {
                self.waiting = true;
                if !core::mem::replace(&mut self.reported_waiting, true) {
                    ctx.emit(Event::Waiting { on: self.path.clone() });
                }
            }
            Err(ZkError::NoNode) => ctx.end(Event::Entered),
            Err(error) => ctx.fail(error),
        }
    }

    fn on_no_answer(&mut self, _: &mut Context) {}

    fn on_watch(&mut self, _: &mut Context, event: &WatcherEvent) {
        if *event.path == *self.path {
            self.waiting = false;
        }
    }

    fn on_command(&mut self, _: &mut Context, command: &RecipeCommand) {
        self.stopping |= *command == RecipeCommand::Stop;
    }

    fn on_session_end(&mut self, _: &mut Context) {
        self.waiting = false;
    }

    fn holds(&self) -> bool {
        false
    }

    fn state(&self) -> State {
        if self.waiting { State::Waiting } else { State::Trying }
    }
}
