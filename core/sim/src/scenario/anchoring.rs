//! Anchors the steps of a run that count events, and moves them when the protocol has changed.

use crate::compare::AnyWorld;
use crate::scenario::anchor::Anchor;
use crate::scenario::failure_point::LAST_MOMENT;
use crate::scenario::locator::{Locator, Moves};
use crate::scenario::player::{Player, Progress};
use crate::scenario::run::{Run, RunAction};
use crate::sim::trace::TraceRecord;
use alloc::vec::Vec;
use zebu_protocol::time::Instant;

impl Run {
    /// The same run with an [`Anchor`] for each step that counts events. It is played for that.
    #[must_use]
    pub fn anchored(mut self) -> Run {
        let (mut player, mut records) = (Player::of(self.clone()), Vec::new());
        while let Ok(progress @ (Progress::Event(_) | Progress::StepDone(_))) = player.advance() {
            records.extend(player.trace());
            let Progress::StepDone(index) = progress else { continue };

            if matches!(self.steps()[index].what, RunAction::Events(1..)) {
                let (world, next) = (player.world(), self.steps().get(index + 1));
                let of_message = match next.map(|next| &next.what) {
                    Some(RunAction::Give(command)) => Anchor::of_message(world.now(), command, || world.flights()),
                    _ => None,
                };
                let events = records.iter().rev().map(|record| (record.at, &record.event));
                self.steps_mut()[index].anchor = of_message.or_else(|| Some(Anchor::new(world.now(), events)));
            }
            records.clear();
        }
        self
    }

    /// The run with the counts that lead to its anchors now. `None` if they are all as they were saved.
    pub fn relocated(&self) -> Option<Run> {
        let last = self.steps().iter().rposition(|step| step.anchor.is_some())?;
        let (mut player, mut locator, mut located) = (Player::of(self.clone()), Locator::default(), None);

        for _ in 0..LAST_MOMENT {
            let index = player.position();
            if located.replace(index) != Some(index) {
                player.locate_step(&mut locator);
            }
            // The steps after one that fails stay as they are.
            if index == last || player.advance().is_err() {
                break;
            }
            player.trace();
        }

        let mut steps = player.run().steps().iter().zip(self.steps());
        steps.any(|(now, saved)| now.what != saved.what).then(|| player.run().clone())
    }
}

impl Player {
    fn locate_step(&mut self, locator: &mut Locator) {
        let index = self.position();
        let (run, world) = self.run_and_world();
        let Some((step, later)) = run.steps_mut()[index..].split_first_mut() else { return };
        if let (RunAction::Events(count), Some(anchor)) = (&mut step.what, &mut step.anchor) {
            let moves = locator.locate(anchor, world, (*count).into(), later.first_mut().map(|next| &mut next.what));
            *count = u32::try_from(moves).unwrap_or(u32::MAX);
        }
    }
}

impl Moves for AnyWorld {
    fn make_move(&mut self) -> Option<Vec<TraceRecord>> {
        self.step().map(|_| self.trace())
    }

    fn now(&self) -> Instant {
        self.now()
    }
}
