//! The search for a lost write, and the run that it finds.

use crate::state::State;
use crate::texts::Key;
use zebu_core::config::BrokenRule;
use zebu_core::shrink::Search;
use zebu_core::sim::PublishedBug;

/// A run takes a few milliseconds, so the page stays responsive.
const RUNS_PER_FRAME: usize = 3;

impl State {
    pub(super) fn start_search(&mut self, broken: Option<BrokenRule>, bug: Option<PublishedBug>) {
        self.pause();
        self.dialog = None;

        let broken = broken.or(bug.is_none().then_some(BrokenRule::CommitWithoutQuorum));
        self.search = Some(Search::new(self.spec().seed, broken, bug));
    }

    /// Returns whether there was a search.
    pub(super) fn continue_search(&mut self) -> bool {
        let Some(mut search) = self.search.take() else { return false };
        if (0..RUNS_PER_FRAME).all(|_| search.advance()) {
            self.search = Some(search);
        } else {
            self.open_found(&search);
        }
        true
    }

    /// Opens the result as a scenario file, so that it can be shared, saved and edited like one.
    fn open_found(&mut self, search: &Search) {
        let tried = search.tried().to_string();
        let Some(found) = search.best() else { return self.notify(Key::SearchNone, vec![("n", tried)]) };

        let run = found.run();
        self.open_file(&zebu_scenario_file::write(&run).to_string());
        if self.notice.is_none() {
            let (faults, removed) = (found.faults().to_string(), found.removed_faults().to_string());
            self.notify(Key::SearchFound, vec![("n", faults), ("removed", removed), ("tried", tried)]);
        }
    }
}
