//! Lets other commands follow the replay of a whole recording.

pub use super::error::ReplayError;
use super::player::{Event, ReplayEnd, play_until_done};
use std::cell::Cell;
use std::path::Path;
use zebu_protocol::effect::Effect;
use zebu_protocol::input::Input;
use zebu_protocol::server::{Server, Unshared};
use zebu_protocol::time::Now;

/// Sees everything that a replayed server does.
pub trait Watcher {
    /// The replay continues with this server. `start_effects` is `Some` if its process started here, and `None` for the
    /// first checkpoint or one after a gap.
    fn begin(&mut self, server: &Server<Unshared>, now: Now, start_effects: Option<&[Effect]>);

    /// The server is about to process an input. [`Watcher::stepped`] follows, unless the core panics.
    fn input(&mut self, now: Now, input: &Input);

    /// The server has processed the input, with these effects.
    fn stepped(&mut self, server: &Server<Unshared>, now: Now, effects: &[Effect]);

    /// Whether the rest of the recording is not needed.
    fn is_done(&self) -> bool;
}

/// Replays one server's file or directory. Returns warnings for the user. Files that end before `from_ms` on the
/// server's wall clock are left out.
///
/// # Errors
/// Nothing can be replayed.
pub fn watch(path: &Path, from_ms: Option<i64>, watcher: &mut dyn Watcher) -> Result<Vec<String>, ReplayError> {
    let is_done = Cell::new(false);
    let (_, report) = play_until_done(path, from_ms, ReplayEnd::End, &is_done, &mut |_, now, event| {
        match event {
            Event::Begin(server, effects) => watcher.begin(server, now, effects),
            Event::Input(input) => watcher.input(now, input),
            Event::Stepped(server, effects) => watcher.stepped(server, now, effects),
            Event::Skipped(_) => {}
        }
        is_done.set(watcher.is_done());
    })?;
    Ok(report.warnings)
}
