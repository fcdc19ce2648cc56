//! The memory limit of a run. A run grows while it is played. Before it takes too much memory, it stops with a notice.

use crate::state::State;
use crate::texts::Key;
use zebu_core::typed::view::WorldView;

/// About how many bytes a clone of this world takes: logs in memory and on disk, znodes, and what every server has.
fn clone_bytes(view: &WorldView) -> usize {
    let server = |s: &zebu_core::typed::view::ServerView| {
        let on_disk: usize = s.details.disk.logs.iter().map(|(_, _, n)| n).sum();
        10_000 + s.log.len() * 56 + on_disk * 40 + s.tree.len() * 220
    };
    view.servers.iter().map(server).sum::<usize>() + view.clients.len() * 4_000 + view.flights.len() * 200
}

impl State {
    /// About how many bytes the run takes.
    pub fn run_bytes(&self) -> usize {
        self.timeline.bytes(clone_bytes(&self.view))
    }

    /// Whether the run has reached its memory limit and would grow. Then it stops with a notice.
    pub(super) fn stops_at_memory_limit(&mut self) -> bool {
        // The live mode has its own limits.
        let grows = self.live().is_none() && self.timeline.moment() >= self.timeline.frontier();
        if !grows || self.run_bytes() < self.memory_limit {
            return false;
        }
        self.stop_run();
        let mb = (self.memory_limit / 1_000_000).to_string();
        self.notify(Key::RoomFull, vec![("mb", mb), ("n", self.timeline.frontier().to_string())]);
        true
    }
}

#[cfg(test)]
mod tests {
    use crate::action::{Action, TimeAction};
    use crate::history::run_until::Goal;
    use crate::state::State;
    use crate::texts::Lang;

    #[test]
    fn a_run_stops_at_its_memory_limit_with_a_notice() {
        let mut s = State::new(Lang::En);
        s.reduce(Action::Route("#/?paused&memory=8".into()));
        s.reduce(Action::Time(TimeAction::Until(Goal::Moment(100_000))));
        let mut frames = 0;
        while s.goal().is_some() {
            s.reduce(Action::Frame(0.016, 60));
            frames += 1;
            assert!(frames < 10_000, "it never stops");
        }
        let end = s.timeline().moment();
        assert!(end > 600 && end < 100_000, "{end}");
        assert!(s.notice_text().contains("8 MB"), "{}", s.notice_text());
        assert!(s.run_bytes() < 12_000_000, "{}", s.run_bytes());
        // Nothing makes it grow any more: not a step, not playback.
        s.reduce(Action::Dismiss);
        s.reduce(Action::Step);
        assert!(s.notice_text().contains("8 MB"));
        s.reduce(Action::Dismiss);
        s.reduce(Action::Play);
        s.reduce(Action::Frame(0.1, 60));
        assert!(s.notice_text().contains("8 MB") && !s.player().is_playing());
        assert_eq!(s.timeline().moment(), end);
        // Its past is there, and so is a new beginning.
        s.reduce(Action::StepBack);
        s.reduce(Action::Step);
        assert_eq!(s.timeline().moment(), end);
        s.reduce(Action::Reset);
        s.reduce(Action::Step);
        assert_eq!((s.timeline().moment(), s.notice_text()), (6, String::new()), "five servers start, and one step");
    }
}
