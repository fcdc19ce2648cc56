//! What each recipe implements: a state machine that makes one request at a time.

use crate::recipe::context::Context;
use crate::recipe::spec::RecipeCommand;
use alloc::string::String;
use serde::{Deserialize, Serialize};
use zebu_protocol::error::ZkError;
use zebu_protocol::id::Zxid;
use zebu_protocol::time::Instant;
use zebu_protocol::wire::client::{Request, Response, WatcherEvent};

/// The state of a recipe, in a word.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum State {
    /// It has no connection at the moment.
    Away,
    /// It makes requests to get what it wants.
    Trying,
    /// It waits for a watch to fire.
    Waiting,
    /// It has what it wanted: the lock, the leadership, an item, or entry to the barrier.
    Holding,
    /// It held something when the connection was lost. Whether it still does isn't known.
    Unsure,
    /// It is up to date and waits for changes.
    Watching,
    /// It has nothing to do until it gets a command.
    Idle,
    /// It is releasing what it holds.
    Leaving,
    /// It has ended.
    Over,
    /// A server refused a request for good.
    Failed,
}

/// One recipe.
pub(super) trait Machine {
    /// The next request; `None` to wait. Called when no request is pending and the client is connected.
    fn next_request(&mut self, ctx: &mut Context) -> Option<Request>;
    /// The answer to that request.
    fn on_answer(&mut self, ctx: &mut Context, answer: Result<(Zxid, Response), ZkError>);
    /// The connection was lost before an answer came. The request may have been carried out or not.
    fn on_no_answer(&mut self, ctx: &mut Context);
    /// A watch has fired.
    fn on_watch(&mut self, ctx: &mut Context, event: &WatcherEvent);
    /// The application has sent a command.
    fn on_command(&mut self, ctx: &mut Context, command: &RecipeCommand);
    /// The session may have expired. Nothing counts as held until a server confirms it.
    fn on_session_uncertain(&mut self, _: &mut Context) {}
    /// The session has ended, and its ephemeral znodes with it.
    fn on_session_end(&mut self, ctx: &mut Context);
    /// Whether the application has been told that it holds something, and not yet that it is lost.
    fn holds(&self) -> bool;
    /// Its state, while it is connected.
    fn state(&self) -> State;
    /// The name of its znode, and the fencing token.
    fn node(&self) -> Option<(&str, Option<Zxid>)> {
        None
    }
    /// What it waits for, or what it knows.
    fn details(&self) -> Option<String> {
        None
    }
    /// When it wants to act by itself.
    fn deadline(&self) -> Option<Instant> {
        None
    }
    /// The deadline has passed.
    fn on_deadline(&mut self, _: &mut Context) {}
}
