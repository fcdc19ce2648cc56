//! A run that reaches its memory limit.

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
    assert!(s.playback.bytes_of(s.timeline()) < 12_000_000, "{}", s.playback.bytes_of(s.timeline()));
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
