//! A distributed queue. Items are persistent sequential znodes under `items`. A consumer takes the smallest free one by
//! creating an ephemeral znode of the same name under `taken`. When it has finished, it deletes both in one multi. If
//! it dies before that, its claim expires with its session, and another consumer takes the item: every item is
//! processed at least once, and none is lost.

use crate::recipe::context::Context;
use crate::recipe::event::Event;
use crate::recipe::machine::{Machine, State};
use crate::recipe::spec::{RecipeCommand, Spec};
use crate::recipe::znode;
use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use serde::Serialize;
use zebu_protocol::error::ZkError;
use zebu_protocol::id::Zxid;
use zebu_protocol::wire::client::{Request, Response, WatcherEvent};
use zebu_protocol::wire::op::CreateMode;

fn items(dir: &str) -> String {
    znode::child(dir, "items")
}

fn taken(dir: &str) -> String {
    znode::child(dir, "taken")
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
enum ProducerPhase {
    Create,
    /// The response was lost. Syncs first, so that the server has applied everything that was pending.
    Sync,
    /// Looks for an item with our unique name.
    Find,
}

/// Adds items to the queue, each exactly once while its session lives.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Producer {
    dir: String,
    waiting: VecDeque<String>,
    phase: ProducerPhase,
    guid: Option<String>,
    last: Option<String>,
    stopping: bool,
}

impl Producer {
    pub fn new(spec: &Spec) -> Producer {
        Producer {
            dir: spec.path.clone(),
            waiting: spec.words.iter().cloned().collect(),
            phase: ProducerPhase::Create,
            guid: None,
            last: None,
            stopping: false,
        }
    }

    fn name_prefix(&mut self, ctx: &mut Context) -> String {
        let guid = self.guid.get_or_insert_with(|| ctx.guid());
        format!("item-{guid}-")
    }

    fn on_added(&mut self, ctx: &mut Context, item: String) {
        self.phase = ProducerPhase::Create;
        self.guid = None;
        self.waiting.pop_front();
        self.last = Some(item.clone());
        ctx.emit(Event::ItemAdded { item });
    }
}

impl Machine for Producer {
    fn next_request(&mut self, ctx: &mut Context) -> Option<Request> {
        let Some(data) = self.waiting.front().cloned() else {
            if self.stopping {
                ctx.end(Event::Exited);
            }
            return None;
        };
        let dir = items(&self.dir);
        Some(match self.phase {
            ProducerPhase::Create => {
                let name = self.name_prefix(ctx);
                znode::create(znode::child(&dir, &name), &data, CreateMode::PersistentSequential)
            }
            ProducerPhase::Sync => Request::Sync { path: dir },
            ProducerPhase::Find => Request::GetChildren { path: dir, watch: false },
        })
    }

    fn on_answer(&mut self, ctx: &mut Context, answer: Result<(Zxid, Response), ZkError>) {
        match (self.phase, answer) {
            (ProducerPhase::Create, Ok((_, Response::Path(path)))) => self.on_added(ctx, znode::name(&path).into()),
            (ProducerPhase::Create, Err(ZkError::NoNode)) => ctx.create_missing(&items(&self.dir)),
            (ProducerPhase::Sync, Ok(_)) => self.phase = ProducerPhase::Find,
            (ProducerPhase::Find, Ok((_, Response::Children(names)))) => {
                let name_prefix = self.name_prefix(ctx);
                match names.into_iter().find(|name| name.starts_with(&name_prefix)) {
                    Some(item) => self.on_added(ctx, item),
                    // It was not added, or is processed already. In the second case it is added twice.
                    None => self.phase = ProducerPhase::Create,
                }
            }
            (ProducerPhase::Sync | ProducerPhase::Find, Err(ZkError::NoNode)) => self.phase = ProducerPhase::Create,
            (_, Err(error)) => ctx.fail(error),
            (_, Ok(_)) => ctx.fail(ZkError::MarshallingError),
        }
    }

    fn on_no_answer(&mut self, _: &mut Context) {
        self.phase = ProducerPhase::Sync;
    }

    fn on_watch(&mut self, _: &mut Context, _: &WatcherEvent) {}

    fn on_command(&mut self, _: &mut Context, command: &RecipeCommand) {
        match command {
            RecipeCommand::Put(data) => self.waiting.push_back(data.clone()),
            RecipeCommand::Stop => self.stopping = true,
            _ => {}
        }
    }

    /// Items outlive sessions: the next session looks for the one that was pending.
    fn on_session_end(&mut self, _: &mut Context) {
        if self.guid.is_some() {
            self.phase = ProducerPhase::Sync;
        }
    }

    fn holds(&self) -> bool {
        false
    }

    fn state(&self) -> State {
        if self.waiting.is_empty() { State::Idle } else { State::Trying }
    }

    fn node(&self) -> Option<(&str, Option<Zxid>)> {
        self.last.as_deref().map(|item| (item, None))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
enum ConsumerPhase {
    /// Lists the items.
    Items,
    /// Lists which of these are taken.
    Taken(Vec<String>),
    /// Claims this free item.
    Claim(String),
    /// The response to the claim or to the removal was lost. Syncs first.
    Sync(String),
    /// Reads whether the claim is ours.
    Whose(String),
    /// It is ours: reads the item.
    Read(String),
    Wait,
    /// The application processes it.
    Work(String),
    /// Processed: deletes item and claim.
    Finish(String),
    /// The application has stopped: deletes only the claim.
    Return(String),
}

/// Takes items from the queue.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Consumer {
    dir: String,
    me: String,
    phase: ConsumerPhase,
    /// A watch has fired since the lists were read: they are outdated.
    changed: bool,
    /// The item that the application processes, as text.
    data: String,
    /// The application has processed this item.
    finished: bool,
    stopping: bool,
}

impl Consumer {
    pub fn new(spec: &Spec, me: &str) -> Consumer {
        Consumer {
            dir: spec.path.clone(),
            me: me.into(),
            phase: ConsumerPhase::Items,
            changed: false,
            data: String::new(),
            finished: false,
            stopping: false,
        }
    }

    fn item(&self, name: &str) -> String {
        znode::child(&items(&self.dir), name)
    }

    fn claim(&self, name: &str) -> String {
        znode::child(&taken(&self.dir), name)
    }

    fn next_item(&mut self) {
        self.finished = false;
        self.phase = ConsumerPhase::Items;
    }
}

/// The smallest item that is not taken.
fn free(mut names: Vec<String>, taken: &[String]) -> Option<String> {
    names.retain(|name| !taken.contains(name) && znode::sequence(name).is_some());
    names.into_iter().min_by_key(|name| znode::sequence(name))
}

impl Machine for Consumer {
    fn next_request(&mut self, ctx: &mut Context) -> Option<Request> {
        match &self.phase {
            ConsumerPhase::Items | ConsumerPhase::Taken(_) | ConsumerPhase::Claim(_) | ConsumerPhase::Wait
                if self.stopping =>
            {
                ctx.end(Event::Exited);
                None
            }
            ConsumerPhase::Read(name) | ConsumerPhase::Work(name) if self.stopping => {
                self.phase = ConsumerPhase::Return(name.clone());
                self.next_request(ctx)
            }
            ConsumerPhase::Items => {
                self.changed = false;
                Some(Request::GetChildren { path: items(&self.dir), watch: true })
            }
            ConsumerPhase::Taken(_) => Some(Request::GetChildren { path: taken(&self.dir), watch: true }),
            ConsumerPhase::Claim(name) => Some(Request::Multi {
                ops: [
                    Request::Check { path: self.item(name), version: -1 },
                    znode::create(self.claim(name), &self.me, CreateMode::Ephemeral),
                ]
                .into(),
            }),
            ConsumerPhase::Sync(name) => Some(Request::Sync { path: self.claim(name) }),
            ConsumerPhase::Whose(name) => Some(Request::Exists { path: self.claim(name), watch: false }),
            ConsumerPhase::Read(name) => Some(Request::GetData { path: self.item(name), watch: false }),
            ConsumerPhase::Finish(name) => {
                Some(Request::Multi { ops: [znode::delete(self.claim(name)), znode::delete(self.item(name))].into() })
            }
            ConsumerPhase::Return(name) => Some(znode::delete(self.claim(name))),
            ConsumerPhase::Wait | ConsumerPhase::Work(_) => None,
        }
    }

    fn on_answer(&mut self, ctx: &mut Context, answer: Result<(Zxid, Response), ZkError>) {
        match (self.phase.clone(), answer) {
            (ConsumerPhase::Items, Ok((_, Response::Children(names)))) => self.phase = ConsumerPhase::Taken(names),
            (ConsumerPhase::Items, Err(ZkError::NoNode)) => ctx.create_missing(&items(&self.dir)),
            (ConsumerPhase::Taken(names), Ok((_, Response::Children(taken)))) => {
                self.phase = match free(names, &taken) {
                    Some(name) => ConsumerPhase::Claim(name),
                    None if self.changed => ConsumerPhase::Items,
                    None => ConsumerPhase::Wait,
                };
            }
            (ConsumerPhase::Taken(_), Err(ZkError::NoNode)) => ctx.create_missing(&taken(&self.dir)),
            (ConsumerPhase::Claim(name), Ok(_)) => self.phase = ConsumerPhase::Read(name),
            // Another consumer was faster.
            (ConsumerPhase::Claim(_), Err(ZkError::NodeExists | ZkError::NoNode)) => self.next_item(),
            (ConsumerPhase::Sync(name), Ok(_)) => self.phase = ConsumerPhase::Whose(name),
            (ConsumerPhase::Whose(name), Ok((_, Response::Stat(stat)))) if ctx.is_mine(stat.ephemeral_owner) => {
                self.phase = if self.finished { ConsumerPhase::Finish(name) } else { ConsumerPhase::Read(name) };
            }
            (ConsumerPhase::Whose(item), Ok(_) | Err(ZkError::NoNode)) => {
                if self.finished {
                    ctx.emit(Event::ItemRemoved { item });
                }
                self.next_item();
            }
            (ConsumerPhase::Sync(_), Err(ZkError::NoNode)) => self.next_item(),
            (ConsumerPhase::Read(item), Ok((_, Response::Data(data, _)))) => {
                self.data = znode::text(data.as_ref());
                ctx.emit(Event::ItemTaken { item: item.clone(), data: data.unwrap_or_default() });
                self.phase = ConsumerPhase::Work(item);
            }
            (ConsumerPhase::Read(name), Err(ZkError::NoNode)) => self.phase = ConsumerPhase::Return(name),
            (ConsumerPhase::Finish(item), Ok(_)) => {
                ctx.emit(Event::ItemRemoved { item });
                self.next_item();
            }
            (ConsumerPhase::Finish(name), Err(ZkError::NoNode)) => self.phase = ConsumerPhase::Return(name),
            (ConsumerPhase::Return(_), Ok(_) | Err(ZkError::NoNode)) => self.next_item(),
            (_, Err(error)) => ctx.fail(error),
            (_, Ok(_)) => ctx.fail(ZkError::MarshallingError),
        }
    }

    fn on_no_answer(&mut self, _: &mut Context) {
        match &self.phase {
            ConsumerPhase::Claim(name) | ConsumerPhase::Whose(name) | ConsumerPhase::Finish(name) => {
                self.phase = ConsumerPhase::Sync(name.clone())
            }
            ConsumerPhase::Taken(_) => self.phase = ConsumerPhase::Items,
            _ => {}
        }
    }

    fn on_watch(&mut self, _: &mut Context, event: &WatcherEvent) {
        if [items(&self.dir), taken(&self.dir)].iter().any(|dir| **dir == *event.path) {
            self.changed = true;
            if self.phase == ConsumerPhase::Wait {
                self.phase = ConsumerPhase::Items;
            }
        }
    }

    fn on_command(&mut self, _: &mut Context, command: &RecipeCommand) {
        match (command, &self.phase) {
            (RecipeCommand::Stop, _) => self.stopping = true,
            (RecipeCommand::Done, ConsumerPhase::Work(name)) => {
                self.finished = true;
                self.phase = ConsumerPhase::Finish(name.clone());
            }
            _ => {}
        }
    }

    /// A server may confirm the claim later. Until then the application has stopped working on the item.
    fn on_session_uncertain(&mut self, _: &mut Context) {
        if let ConsumerPhase::Work(name) = &self.phase {
            self.phase = ConsumerPhase::Sync(name.clone());
        }
    }

    fn on_session_end(&mut self, ctx: &mut Context) {
        self.next_item();
        if self.stopping {
            ctx.end(Event::Exited);
        }
    }

    fn holds(&self) -> bool {
        matches!(self.phase, ConsumerPhase::Work(_))
    }

    fn state(&self) -> State {
        match self.phase {
            ConsumerPhase::Wait => State::Waiting,
            ConsumerPhase::Work(_) => State::Holding,
            ConsumerPhase::Finish(_) | ConsumerPhase::Return(_) => State::Leaving,
            _ => State::Trying,
        }
    }

    fn node(&self) -> Option<(&str, Option<Zxid>)> {
        match &self.phase {
            ConsumerPhase::Read(name)
            | ConsumerPhase::Work(name)
            | ConsumerPhase::Finish(name)
            | ConsumerPhase::Return(name) => Some((name, None)),
            _ => None,
        }
    }

    fn details(&self) -> Option<String> {
        self.holds().then(|| self.data.clone())
    }
}
