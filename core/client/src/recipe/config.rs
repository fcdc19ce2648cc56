//! Configuration push: reads a znode's data whenever it has changed. A watch says that the data changed, but not how.
//! After two quick changes there is one event and the last value.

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

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
enum ConfigPhase {
    Read,
    /// The znode doesn't exist yet. Sets a watch for its creation.
    Exists,
    Watch,
}

/// Follows the data of one znode.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Config {
    path: String,
    phase: ConfigPhase,
    /// The value that the application has, with the zxid of its change.
    known: Option<(Zxid, String)>,
    reported_missing: bool,
    stopping: bool,
}

impl Config {
    pub fn new(spec: &Spec) -> Config {
        Config {
            path: spec.path.clone(),
            phase: ConfigPhase::Read,
            known: None,
            reported_missing: false,
            stopping: false,
        }
    }
}

impl Machine for Config {
    fn next_request(&mut self, ctx: &mut Context) -> Option<Request> {
        match self.phase {
            _ if self.stopping => {
                ctx.end(Event::Released);
                None
            }
            ConfigPhase::Read => Some(Request::GetData { path: self.path.clone(), watch: true }),
            ConfigPhase::Exists => Some(Request::Exists { path: self.path.clone(), watch: true }),
            ConfigPhase::Watch => None,
        }
    }

    fn on_answer(&mut self, ctx: &mut Context, answer: Result<(Zxid, Response), ZkError>) {
        match (self.phase, answer) {
            (ConfigPhase::Read, Ok((_, Response::Data(data, stat)))) => {
                self.phase = ConfigPhase::Watch;
                self.reported_missing = false;
                if self.known.as_ref().is_none_or(|(mzxid, _)| *mzxid != stat.mzxid) {
                    self.known = Some((stat.mzxid, znode::text(data.as_ref())));
                    ctx.emit(Event::Value { data: Some(data.unwrap_or_default()), version: stat.version });
                }
            }
            (ConfigPhase::Read, Err(ZkError::NoNode)) => self.phase = ConfigPhase::Exists,
            (ConfigPhase::Exists, Err(ZkError::NoNode)) => {
                self.phase = ConfigPhase::Watch;
                self.known = None;
                if !core::mem::replace(&mut self.reported_missing, true) {
                    ctx.emit(Event::Value { data: None, version: -1 });
                }
            }
            // It was created between the two requests.
            (ConfigPhase::Exists, Ok(_)) => self.phase = ConfigPhase::Read,
            (_, Err(error)) => ctx.fail(error),
            (_, Ok(_)) => ctx.fail(ZkError::MarshallingError),
        }
    }

    fn on_no_answer(&mut self, _: &mut Context) {
        self.phase = ConfigPhase::Read;
    }

    fn on_watch(&mut self, _: &mut Context, event: &WatcherEvent) {
        if *event.path == *self.path && self.phase == ConfigPhase::Watch {
            self.phase = ConfigPhase::Read;
        }
    }

    fn on_command(&mut self, _: &mut Context, command: &RecipeCommand) {
        self.stopping |= *command == RecipeCommand::Stop;
    }

    fn on_session_end(&mut self, _: &mut Context) {
        self.phase = ConfigPhase::Read;
    }

    fn holds(&self) -> bool {
        false
    }

    fn state(&self) -> State {
        if self.phase == ConfigPhase::Watch { State::Watching } else { State::Trying }
    }

    fn details(&self) -> Option<String> {
        self.known.as_ref().map(|(_, value)| value.clone())
    }
}
