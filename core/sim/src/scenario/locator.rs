//! Goes to the anchors of a saved run. While its counts of events lead there, they are used. Otherwise the run goes to
//! the same event, or to the same time if that event no longer happens. An action that isn't possible there waits.

use crate::scenario::anchor::Anchor;
use crate::scenario::run::RunAction;
use crate::sim::command::Command;
use crate::sim::fault::Fault;
use crate::sim::trace::{TraceEvent, TraceRecord};
use alloc::vec::Vec;
use zebu_protocol::time::Instant;

/// How much later than before an event is still looked for, or an action still tried, microseconds. It covers one more timeout.
const PATIENCE_US: u64 = 15_000_000;

/// The moves that a [`Locator`] may try in all. After that it keeps the counts, so no file makes it take long.
const MAX_MOVES: u64 = 600_000;

/// A run that goes on move by move. A clone goes on without the original.
pub trait Moves: Clone {
    /// Makes a move, and returns its records. `None` if nothing will ever happen.
    fn make_move(&mut self) -> Option<Vec<TraceRecord>>;
    /// Carries out an action, and returns whether it is accepted. One that is refused changes nothing.
    fn repeat(&mut self, action: &RunAction) -> bool;
    /// The simulated time.
    fn now(&self) -> Instant;
}

/// Finds the anchors of a run, in their order.
#[derive(Debug, Default)]
pub struct Locator {
    /// The time of the last anchor, as it was saved and as it is now.
    last_us: (u64, u64),
    tried: u64,
}

/// What a look ahead has seen.
#[derive(Default)]
struct Ahead {
    /// The time after each move.
    times_us: Vec<u64>,
    /// The anchor's event: after how many moves, when, and the number of its message.
    events: Vec<(usize, u64, Option<u64>)>,
}

impl Locator {
    /// Begins with the first anchor of another run. The moves that were tried still count.
    pub fn restart(&mut self) {
        self.last_us = (0, 0);
    }

    /// How many moves of `run` lead to `anchor`, where `counted` moves did when it was saved. It updates the anchor, and
    /// the number of the message in `action`, which is done there.
    pub fn locate(
        &mut self,
        anchor: &mut Anchor,
        run: &impl Moves,
        counted: u64,
        action: Option<&mut RunAction>,
    ) -> u64 {
        let (saved_us, found_us) = self.last_us;
        let shifted = |us: u64| found_us.saturating_add(us.saturating_sub(saved_us));
        let (time_us, event_us) = (shifted(anchor.at_us), shifted(anchor.event_us()));
        let has_event = !anchor.after.is_empty() && anchor.event_us() >= saved_us;

        let mut ahead = self.look(anchor, run, |ahead| ahead.times_us.len() as u64 >= counted);
        let is_on_time = ahead.times_us.last().copied().unwrap_or(run.now().0) == anchor.at_us;
        let has_happened = !has_event || ahead.events.iter().any(|(_, us, _)| *us == anchor.event_us());
        if is_on_time && has_happened {
            self.last_us = (anchor.at_us, anchor.at_us);
            return counted;
        }

        // An event after the expected time is nearer than all later ones.
        let end_us = |ahead: &Ahead| match ahead.events.last() {
            Some((_, us, _)) if *us >= event_us => us.saturating_add(anchor.since_us),
            _ if has_event => time_us.saturating_add(PATIENCE_US),
            _ => time_us,
        };
        ahead = self.look(anchor, run, |ahead| ahead.times_us.last().is_some_and(|now| *now > end_us(ahead)));
        if self.tried >= MAX_MOVES {
            return counted;
        }

        let moves_until = |us: u64| ahead.times_us.partition_point(|time| *time <= us);
        let event = if has_event { ahead.events.iter().min_by_key(|(_, us, _)| us.abs_diff(event_us)) } else { None };
        let moves = match (event, action) {
            // A little later the message may have arrived.
            (Some((moves, _, Some(sent))), Some(RunAction::Give(Command::Fault(Fault::Message { id, .. })))) => {
                *id = *sent;
                *moves
            }
            (Some((moves, ..)), _) if anchor.since_us == 0 => *moves,
            (Some((_, us, _)), _) => moves_until(us.saturating_add(anchor.since_us)),
            (None, _) => moves_until(time_us),
        };

        let now_us = moves.checked_sub(1).map_or(run.now().0, |last| ahead.times_us[last]);
        self.last_us = (anchor.at_us, now_us);
        anchor.at_us = now_us;
        anchor.since_us = event.map_or(anchor.since_us, |(_, us, _)| now_us.saturating_sub(*us));
        moves as u64
    }

    /// After how many moves `run` accepts `action`. `None` if it never does.
    pub fn wait(&mut self, run: &impl Moves, action: &RunAction) -> Option<u64> {
        let end_us = run.now().0.saturating_add(PATIENCE_US);
        let mut run = run.clone();
        let mut moves = 0;

        while !run.repeat(action) {
            if self.tried >= MAX_MOVES || run.now().0 > end_us {
                return None;
            }
            run.make_move()?;
            self.tried += 1;
            moves += 1;
        }
        Some(moves)
    }

    fn look(&mut self, anchor: &Anchor, run: &impl Moves, is_enough: impl Fn(&Ahead) -> bool) -> Ahead {
        let (mut run, mut ahead) = (run.clone(), Ahead::default());
        while !is_enough(&ahead) && self.tried < MAX_MOVES {
            let Some(records) = run.make_move() else { break };
            self.tried += 1;
            ahead.times_us.push(run.now().0);

            if let Some(record) = records.iter().find(|record| anchor.is_after(&record.event)) {
                let sent = if let TraceEvent::Sent { id, .. } = record.event { Some(id) } else { None };
                ahead.events.push((ahead.times_us.len(), record.at.0, sent));
            }
        }
        ahead
    }
}
