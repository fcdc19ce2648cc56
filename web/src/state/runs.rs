//! Runs found by the search.

use crate::history::search::Search;
use crate::state::State;
use crate::texts::captions::rule_key;

impl State {
    /// Opens the run that a search has found, at its first command.
    pub(super) fn open_found(&mut self, search: &Search) {
        let tried = search.tried().to_string();
        let Some(found) = search.best().cloned() else { return self.notify("see.search.none", vec![("n", tried)]) };
        let broken = found.spec.broken.map_or("setup.rule.none", rule_key);
        self.begin(found.spec, None);
        self.player.set_playing(false);
        let first = found.commands.first().map_or(0, |(at, _)| *at);
        for (at, command) in found.commands {
            while self.timeline.moment() < at && self.timeline.step().is_some() {}
            // It was accepted in the search, in the very same run.
            if let Err(e) = self.timeline.command(command) {
                return self.refuse(&e);
            }
        }
        while self.timeline.moment() < found.end && self.timeline.step().is_some() {}
        self.seek(first);
        let rule = self.texts.t(&format!("check.{}", found.rule.name()));
        let (n, how) = (found.events.to_string(), self.texts.t(broken));
        self.notify("see.search.found", vec![("n", n), ("rule", rule), ("tried", tried), ("how", how)]);
    }
}
