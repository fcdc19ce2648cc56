//! Runs until a condition holds, in small parts, so that the page stays responsive.

use crate::history::driver::Driver;
use crate::history::importance::{Importance, importance};
use crate::history::timeline::{StepResult, Timeline};
use crate::puzzle::referee::Verdict;
use zebu_core::id::{Epoch, ServerId, Zxid};
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::DisplayState;
use zebu_core::time::Instant;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Goal {
    /// A moment of the branch.
    Moment(u64),
    Moves(u64),
    /// The next event with a caption, or a new verdict in a puzzle.
    Caption,
    Reply,
    /// A leader of a later epoch than this is established.
    Leader(Epoch),
    Committed(Zxid, ServerId),
    Broken,
    /// This message has arrived, or is lost.
    Message(u64),
    /// All that is due up to this instant has happened.
    Passed(Instant),
    ScenarioStep,
    End,
}

/// The most moves to reach a goal.
pub const FARTHEST: u64 = zebu_core::scenario::LAST_MOMENT;

/// The same for goals that are reached soon or never.
const NEARBY: u64 = 5_000;

/// The same for a caption, when only heartbeats may be left.
const NEXT_CAPTION: u64 = 1_000;

/// A run towards a goal.
#[derive(Clone, Debug)]
pub struct RunUntil {
    pub goal: Goal,
    start: u64,
    left: u64,
    verdict: Option<Verdict>,
}

/// The result of one part of the run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RunResult {
    Unfinished,
    Reached,
    /// The goal was not reached within the limit.
    NotFound,
    Idle,
}

impl RunUntil {
    pub fn new(goal: Goal, timeline: &Timeline) -> RunUntil {
        let left = match goal {
            // The instant comes for certain, however high the load is.
            Goal::Passed(_) => u64::MAX,
            Goal::Reply | Goal::Message(_) => NEARBY,
            Goal::Caption => NEXT_CAPTION,
            _ => FARTHEST,
        };
        RunUntil { goal, start: timeline.moment(), left, verdict: timeline.driver().verdict() }
    }

    pub fn at_most(self, moves: u64) -> RunUntil {
        RunUntil { left: moves, ..self }
    }

    /// Whether the goal holds where the run stands, without a move.
    fn holds_now(&self, timeline: &Timeline) -> bool {
        match self.goal {
            Goal::Moment(moment) => timeline.moment() >= moment,
            Goal::Moves(moves) => timeline.moment() >= self.start.saturating_add(moves),
            Goal::Committed(zxid, at) => committed(timeline.driver(), at).is_some_and(|upto| upto >= zxid),
            Goal::Broken => timeline.world().violated().is_some(),
            Goal::Leader(after) => leads_after(timeline.driver(), after),
            Goal::End => timeline.driver().outcome().is_some(),
            Goal::Passed(at) => timeline.world().next_event_time().is_none_or(|next| next > at),
            Goal::Caption | Goal::Reply | Goal::ScenarioStep | Goal::Message(_) => false,
        }
    }

    fn reached(&self, timeline: &Timeline, happened: &StepResult) -> bool {
        match self.goal {
            Goal::Caption => {
                let is_told = happened.records.iter().any(|record| importance(&record.event) >= Importance::Step);
                is_told || timeline.driver().verdict() != self.verdict
            }
            Goal::Reply => happened.records.iter().any(|r| matches!(r.event, TraceEvent::Answered { .. })),
            Goal::Message(wanted) => {
                let gone = |event: &TraceEvent| match event {
                    TraceEvent::Delivered { id, .. } | TraceEvent::Lost { id, .. } => *id == wanted,
                    _ => false,
                };
                happened.records.iter().any(|r| gone(&r.event))
            }
            Goal::ScenarioStep => happened.moved.starts_step || timeline.driver().outcome().is_some(),
            // Only new records can change these, and looking at the world is expensive.
            Goal::Leader(_) | Goal::Committed(..) | Goal::Broken if !has_news(happened) => false,
            _ => self.holds_now(timeline),
        }
    }

    pub fn advance(&mut self, timeline: &mut Timeline, moves: u64) -> RunResult {
        if self.holds_now(timeline) {
            return RunResult::Reached;
        }
        for _ in 0..moves {
            if self.left == 0 {
                return RunResult::NotFound;
            }
            self.left -= 1;
            let Some(happened) = timeline.step() else { return RunResult::Idle };
            if self.reached(timeline, &happened) {
                return RunResult::Reached;
            }
        }
        RunResult::Unfinished
    }
}

fn has_news(happened: &StepResult) -> bool {
    happened.records.iter().any(|r| !matches!(r.event, TraceEvent::Sent { .. } | TraceEvent::Delivered { .. }))
}

fn committed(driver: &Driver, at: ServerId) -> Option<Zxid> {
    driver.world().view().servers.iter().find(|s| s.id == at && s.state != DisplayState::Down).map(|s| s.committed)
}

fn leads_after(driver: &Driver, after: Epoch) -> bool {
    let Some(leader) = driver.world().leader() else { return false };
    driver.world().view().servers.iter().any(|s| s.id == leader && s.epoch > after)
}

#[cfg(test)]
mod tests {
    use super::*;

    use zebu_core::config::BrokenRule;
    use zebu_core::sim::WorldSpec;
    use zebu_core::sim::command::{ClientId, Command};

    fn fresh(spec: WorldSpec) -> Timeline {
        Timeline::new(Driver::free(spec))
    }

    fn go(timeline: &mut Timeline, goal: Goal) -> RunResult {
        RunUntil::new(goal, timeline).advance(timeline, FARTHEST)
    }

    fn ask(t: &mut Timeline, line: &str) {
        t.command(Command::Ask { client: ClientId(0), line: line.into(), via: None }).unwrap();
    }

    #[test]
    fn next_response_stops_at_the_next_response() {
        let mut t = fresh(WorldSpec::default());
        go(&mut t, Goal::Leader(Epoch(0)));
        t.command(Command::Connect { client: ClientId(0), server: ServerId(1) }).unwrap();
        for n in 0..3 {
            ask(&mut t, &format!("create /n{n} 1"));
        }
        for answered in 1..=3 {
            assert_eq!(go(&mut t, Goal::Reply), RunResult::Reached);
            let transcript = &t.world().view().clients[0].transcript;
            assert_eq!(transcript.iter().filter(|t| !t.is_pending()).count(), answered);
        }
    }

    #[test]
    fn a_run_stops_at_the_first_event_at_which_its_goal_holds() {
        let mut t = fresh(WorldSpec::default());
        assert_eq!(go(&mut t, Goal::Leader(Epoch(0))), RunResult::Reached);
        let leader = t.world().leader().unwrap();
        let first = t.moment();
        t.seek(first - 1);
        assert_eq!(t.world().leader(), None, "not an event before");
        t.seek(first);
        t.command(Command::Connect { client: ClientId(0), server: leader }).unwrap();
        ask(&mut t, "create /a 1");
        let zxid = Zxid::new(Epoch(1), 2);
        let other = if leader == ServerId(4) { ServerId(3) } else { ServerId(4) };
        assert_eq!(go(&mut t, Goal::Committed(zxid, other)), RunResult::Reached);
        let there = t.moment();
        assert_eq!(committed(t.driver(), other), Some(zxid));
        t.seek(there - 1);
        assert!(committed(t.driver(), other) < Some(zxid));
        t.command(Command::Kill { server: leader }).unwrap();
        assert_eq!(go(&mut t, Goal::Leader(Epoch(1))), RunResult::Reached);
        assert_ne!(t.world().leader(), Some(leader));
    }

    #[test]
    fn a_violated_invariant_is_found() {
        let mut t = fresh(WorldSpec { broken: Some(BrokenRule::CommitWithoutQuorum), ..WorldSpec::default() });
        go(&mut t, Goal::Leader(Epoch(0)));
        let leader = t.world().leader().unwrap();
        t.command(Command::Connect { client: ClientId(0), server: leader }).unwrap();
        t.command(Command::Partition { groups: vec![vec![leader]] }).unwrap();
        ask(&mut t, "create /a 1");
        assert_eq!(go(&mut t, Goal::Broken), RunResult::Reached);
        let mut well = fresh(WorldSpec::default());
        let mut run_until = RunUntil { goal: Goal::Broken, start: 0, left: 2000, verdict: None };
        assert_eq!(run_until.advance(&mut well, 1500), RunResult::Unfinished);
        assert_eq!(run_until.advance(&mut well, 1500), RunResult::NotFound);
        assert_eq!(well.moment(), 2000);
    }
}
