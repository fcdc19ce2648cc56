//! A lock by ephemeral sequential znodes: the lowest has the lock, and each of the others watches only the one before
//! it. So a release wakes one client, and they get the lock in the order in which they came. When a client in the
//! middle of the queue dies, its successor watches the next lower znode and does not take the lock.

use crate::recipe::context::Context;
use crate::recipe::event::{Event, Loss};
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
use zebu_protocol::wire::client::{EventKind, Request, Response, WatcherEvent};
use zebu_protocol::wire::op::CreateMode;

/// How the znodes of writers and readers begin.
const WRITE: &str = "write-";
const READ: &str = "read-";

/// The znodes that a client waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(super) enum WaitsFor {
    /// The nearest before its own.
    All,
    /// The nearest writer before its own.
    Writers,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
enum SequentialLockPhase {
    /// Creates the znode.
    Enter,
    /// The response was lost. Syncs first, so that the server has applied everything that was pending.
    Sync,
    /// Looks for a znode with our unique name.
    Find,
    /// Found: reads its czxid, which is the token.
    Token(String),
    /// Lists the znodes, to find the one before ours.
    Look,
    /// Sets a watch on that znode.
    Watch(String),
    /// Waits until it is deleted.
    Wait(String),
    /// There is no znode before ours: we have the lock.
    Held,
    /// Deletes our znode.
    Leave,
}

/// The exclusive lock, or one side of the read/write lock.
#[derive(Clone, Debug, Serialize)]
pub(super) struct SequentialLock {
    dir: String,
    prefix: String,
    waits_for: WaitsFor,
    me: String,
    phase: SequentialLockPhase,
    /// Makes our znode's name unique. Kept until it is certain that the znode doesn't exist.
    guid: Option<String>,
    own: Option<(String, Zxid)>,
    stopping: bool,
}

impl SequentialLock {
    /// An exclusive lock.
    pub fn exclusive(spec: &Spec, me: &str) -> SequentialLock {
        SequentialLock::new(spec, "lock-", WaitsFor::All, me)
    }

    /// A read lock. Readers share the lock; each waits for the writers before it. So no writer is overtaken.
    pub fn read(spec: &Spec, me: &str) -> SequentialLock {
        SequentialLock::new(spec, READ, WaitsFor::Writers, me)
    }

    /// A write lock. A writer has the lock alone.
    pub fn write(spec: &Spec, me: &str) -> SequentialLock {
        SequentialLock::new(spec, WRITE, WaitsFor::All, me)
    }

    fn new(spec: &Spec, prefix: &str, waits_for: WaitsFor, me: &str) -> SequentialLock {
        SequentialLock {
            dir: spec.path.clone(),
            prefix: prefix.into(),
            waits_for,
            me: me.into(),
            phase: SequentialLockPhase::Enter,
            guid: None,
            own: None,
            stopping: false,
        }
    }

    /// The name of our znode without the counter: prefix and guid.
    fn name_prefix(&mut self, ctx: &mut Context) -> String {
        let guid = self.guid.get_or_insert_with(|| ctx.guid());
        format!("{}{guid}-", self.prefix)
    }

    fn path(&self, name: &str) -> String {
        znode::child(&self.dir, name)
    }

    fn entered(&mut self, name: String, token: Zxid) {
        self.own = Some((name, token));
        self.phase = if self.stopping { SequentialLockPhase::Leave } else { SequentialLockPhase::Look };
    }

    /// Decides by the list of znodes whether we have the lock, or what to wait for.
    fn look(&mut self, ctx: &mut Context, names: &[String]) {
        let Some((own, token)) = self.own.clone() else {
            self.phase = SequentialLockPhase::Enter;
            return;
        };
        if !names.contains(&own) {
            // Somebody deleted it: queue up again.
            self.own = None;
            self.guid = None;
            self.phase = SequentialLockPhase::Enter;
            ctx.emit(Event::Lost(Loss::Deleted));
            return;
        }
        match before(names, &own, self.waits_for) {
            Some(name) => self.phase = SequentialLockPhase::Watch(name),
            None => {
                self.phase = SequentialLockPhase::Held;
                ctx.emit(Event::Acquired { node: own, token });
            }
        }
    }
}

/// The nearest of `names` that the owner of `own` has to wait for.
fn before(names: &[String], own: &str, waits_for: WaitsFor) -> Option<String> {
    let number = znode::sequence(own)?;
    let mut lower: Vec<(i64, &String)> = names
        .iter()
        .filter(|name| waits_for == WaitsFor::All || name.starts_with(WRITE))
        .filter_map(|name| Some((znode::sequence(name)?, name)))
        .filter(|(n, _)| *n < number)
        .collect();
    order::sort(&mut lower);
    lower.last().map(|(_, name)| (*name).clone())
}

impl Machine for SequentialLock {
    fn next_request(&mut self, ctx: &mut Context) -> Option<Request> {
        match &self.phase {
            SequentialLockPhase::Enter if self.stopping => {
                ctx.end(Event::Released);
                None
            }
            SequentialLockPhase::Look | SequentialLockPhase::Watch(_) | SequentialLockPhase::Wait(_)
                if self.stopping =>
            {
                self.phase = SequentialLockPhase::Leave;
                self.next_request(ctx)
            }
            SequentialLockPhase::Enter => {
                let name = self.name_prefix(ctx);
                Some(znode::create(self.path(&name), &self.me, CreateMode::EphemeralSequential))
            }
            SequentialLockPhase::Sync => Some(Request::Sync { path: self.dir.clone() }),
            SequentialLockPhase::Find | SequentialLockPhase::Look => {
                Some(Request::GetChildren { path: self.dir.clone(), watch: false })
            }
            SequentialLockPhase::Token(name) => Some(Request::Exists { path: self.path(name), watch: false }),
            // Not `exists`: if the znode is gone, it would leave a watch that never fires.
            SequentialLockPhase::Watch(name) => Some(Request::GetData { path: self.path(name), watch: true }),
            SequentialLockPhase::Wait(_) | SequentialLockPhase::Held => None,
            SequentialLockPhase::Leave => match &self.own {
                Some((name, _)) => Some(znode::delete(self.path(name))),
                None => {
                    ctx.end(Event::Released);
                    None
                }
            },
        }
    }

    fn on_answer(&mut self, ctx: &mut Context, answer: Result<(Zxid, Response), ZkError>) {
        match (self.phase.clone(), answer) {
            (SequentialLockPhase::Enter, Ok((zxid, Response::Path(path)))) => {
                self.entered(znode::name(&path).into(), zxid)
            }
            (SequentialLockPhase::Enter, Err(ZkError::NoNode)) => ctx.create_missing(&self.dir),
            (SequentialLockPhase::Sync, Ok(_)) => self.phase = SequentialLockPhase::Find,
            (SequentialLockPhase::Find, Ok((_, Response::Children(names)))) => {
                let name_prefix = self.name_prefix(ctx);
                self.phase = match names.into_iter().find(|name| name.starts_with(&name_prefix)) {
                    Some(name) => SequentialLockPhase::Token(name),
                    None => SequentialLockPhase::Enter,
                };
            }
            (
                SequentialLockPhase::Sync | SequentialLockPhase::Find | SequentialLockPhase::Token(_),
                Err(ZkError::NoNode),
            ) => self.phase = SequentialLockPhase::Enter,
            (SequentialLockPhase::Token(name), Ok((_, Response::Stat(stat)))) => self.entered(name, stat.czxid),
            (SequentialLockPhase::Look, Ok((_, Response::Children(names)))) => self.look(ctx, &names),
            (SequentialLockPhase::Look, Err(ZkError::NoNode)) => self.look(ctx, &[]),
            (SequentialLockPhase::Watch(name), Ok(_)) => {
                ctx.emit(Event::Waiting { on: name.clone() });
                self.phase = SequentialLockPhase::Wait(name);
            }
            // It was deleted between the two requests.
            (SequentialLockPhase::Watch(_), Err(ZkError::NoNode)) => self.phase = SequentialLockPhase::Look,
            (SequentialLockPhase::Leave, Ok(_) | Err(ZkError::NoNode)) => {
                self.own = None;
                ctx.end(Event::Released);
            }
            (_, Err(error)) => ctx.fail(error),
            (_, Ok(_)) => ctx.fail(ZkError::MarshallingError),
        }
    }

    fn on_no_answer(&mut self, _: &mut Context) {
        match self.phase {
            SequentialLockPhase::Enter | SequentialLockPhase::Find => self.phase = SequentialLockPhase::Sync,
            SequentialLockPhase::Watch(_) => self.phase = SequentialLockPhase::Look,
            SequentialLockPhase::Sync
            | SequentialLockPhase::Token(_)
            | SequentialLockPhase::Look
            | SequentialLockPhase::Wait(_)
            | SequentialLockPhase::Held
            | SequentialLockPhase::Leave => {}
        }
    }

    fn on_watch(&mut self, _: &mut Context, event: &WatcherEvent) {
        // The znode before ours is gone, but there may be others before it.
        if let SequentialLockPhase::Wait(name) = &self.phase
            && event.kind == EventKind::Deleted
            && *event.path == *self.path(name)
        {
            self.phase = SequentialLockPhase::Look;
        } else if let SequentialLockPhase::Wait(name) = &self.phase
            && *event.path == *self.path(name)
        {
            self.phase = SequentialLockPhase::Watch(name.clone());
        }
    }

    fn on_command(&mut self, _: &mut Context, command: &RecipeCommand) {
        if *command == RecipeCommand::Stop {
            self.stopping = true;
            if self.phase == SequentialLockPhase::Held {
                self.phase = SequentialLockPhase::Leave;
            }
        }
    }

    fn on_session_uncertain(&mut self, _: &mut Context) {
        self.phase = if self.own.is_some() { SequentialLockPhase::Look } else { SequentialLockPhase::Sync };
    }

    fn on_session_end(&mut self, ctx: &mut Context) {
        self.own = None;
        self.guid = None;
        self.phase = SequentialLockPhase::Enter;
        if self.stopping {
            ctx.end(Event::Released);
        }
    }

    fn holds(&self) -> bool {
        self.phase == SequentialLockPhase::Held
    }

    fn state(&self) -> State {
        match self.phase {
            SequentialLockPhase::Wait(_) => State::Waiting,
            SequentialLockPhase::Held => State::Holding,
            SequentialLockPhase::Leave => State::Leaving,
            _ => State::Trying,
        }
    }

    fn node(&self) -> Option<(&str, Option<Zxid>)> {
        self.own.as_ref().map(|(name, token)| (name.as_str(), Some(*token)))
    }

    fn details(&self) -> Option<String> {
        match &self.phase {
            SequentialLockPhase::Wait(name) => Some(name.clone()),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_waits_for_the_nearest_znode_that_excludes_it() {
        let names = ["read-c-0000000003", "write-a-0000000001", "ready", "write-d-0000000005", "read-b-0000000002"]
            .map(String::from);
        for (own, waits_for, before_it) in [
            ("write-d-0000000005", WaitsFor::All, Some("read-c-0000000003")),
            ("read-c-0000000003", WaitsFor::All, Some("read-b-0000000002")),
            ("read-c-0000000003", WaitsFor::Writers, Some("write-a-0000000001")),
            ("read-e-0000000009", WaitsFor::Writers, Some("write-d-0000000005")),
            ("write-a-0000000001", WaitsFor::All, None),
        ] {
            assert_eq!(before(&names, own, waits_for).as_deref(), before_it, "{own} {waits_for:?}");
        }
    }
}
