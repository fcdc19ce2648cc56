//! What all recipes share: the time, the session, unique names, missing parent znodes, and events for the application.

use crate::recipe::event::Event;
use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use serde::Serialize;
use zebu_protocol::error::ZkError;
use zebu_protocol::id::SessionId;
use zebu_protocol::rng::Rng;
use zebu_protocol::time::Instant;
use zebu_protocol::tree::path;

/// The part of a recipe's state that does not depend on its kind.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Context {
    pub now: Instant,
    pub session: Option<SessionId>,
    /// Events that the application has not got yet.
    pub events: Vec<Event>,
    pub over: bool,
    pub failed: bool,
    rng: Rng,
    /// Missing znodes that are created first, outermost first.
    missing: VecDeque<String>,
}

impl Context {
    pub fn new(rng: Rng) -> Context {
        Context {
            now: Instant::ZERO,
            session: None,
            events: Vec::new(),
            over: false,
            failed: false,
            rng,
            missing: VecDeque::new(),
        }
    }

    pub fn emit(&mut self, event: Event) {
        self.events.push(event);
    }

    /// The recipe has ended normally.
    pub fn end(&mut self, event: Event) {
        self.emit(event);
        self.over = true;
    }

    /// The recipe can't continue.
    pub fn fail(&mut self, error: ZkError) {
        self.emit(Event::Failed { error });
        self.failed = true;
        self.over = true;
    }

    /// A random number that no other session uses. In a znode's name, it shows after a lost response which znode is
    /// ours, like Curator's protection mode.
    pub fn guid(&mut self) -> String {
        format!("{:016x}", self.rng.next_u64())
    }

    /// Whether a znode is an ephemeral of this session.
    pub fn is_mine(&self, owner: i64) -> bool {
        self.session.is_some_and(|session| session.0 == owner)
    }

    /// Creates this znode and its parents, as far as they don't exist, before the next request.
    pub fn create_missing(&mut self, dir: &str) {
        self.missing = path::with_ancestors(dir).filter(|path| *path != path::ROOT).map(ToString::to_string).collect();
        self.missing.make_contiguous().reverse();
    }

    /// The next missing znode.
    pub fn next_missing(&self) -> Option<&str> {
        self.missing.front().map(String::as_str)
    }

    /// The answer to the creation of a missing znode.
    pub fn on_created(&mut self, answer: Result<(), ZkError>) {
        match answer {
            Ok(()) | Err(ZkError::NodeExists) => {
                self.missing.pop_front();
            }
            // A parent was deleted in the meantime. The recipe's next request fails and starts over.
            Err(ZkError::NoNode) => self.missing.clear(),
            Err(error) => self.fail(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_parents_are_created_outermost_first() {
        let mut context = Context::new(Rng::new(1));
        context.create_missing("/a/b/c");
        let mut created = Vec::new();
        while let Some(path) = context.next_missing() {
            created.push(path.to_string());
            context.on_created(if created.len() == 1 { Err(ZkError::NodeExists) } else { Ok(()) });
        }
        assert_eq!(created, ["/a", "/a/b", "/a/b/c"]);
        context.create_missing("/");
        assert_eq!(context.next_missing(), None);
        context.create_missing("/a/b");
        context.on_created(Err(ZkError::NoAuth));
        assert!(context.failed);
    }
}
