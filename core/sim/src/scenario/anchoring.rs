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

/// A run whose steps have other places than when it was saved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Relocated {
    /// It has all steps and all their texts.
    pub run: Run,
    /// The indices of the steps that were added, so that the action after each is possible.
    pub waits: Vec<usize>,
    /// The actions that are never possible. Their steps do nothing now.
    pub impossible: Vec<RunAction>,
}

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
    pub fn relocated(&self) -> Option<Relocated> {
        if self.steps().iter().all(|step| step.anchor.is_none()) {
            return None;
        }
        let mut relocation = Relocation::new(self, false);
        relocation.play();
        relocation.has_moved.then(|| relocation.finish())
    }

    /// Like [`Run::relocated`], for a run that is known to go differently now, even if no anchor shows that.
    pub fn refitted(&self) -> Relocated {
        let mut relocation = Relocation::new(self, true);
        relocation.play();
        relocation.finish()
    }
}

/// Plays a run, and changes each step just before it begins.
struct Relocation {
    player: Player,
    locator: Locator,
    /// Whether the run goes differently than when it was saved. Until then, a refused action is a mistake of its author.
    has_moved: bool,
    waits: Vec<usize>,
    impossible: Vec<RunAction>,
}

impl Relocation {
    fn new(run: &Run, has_moved: bool) -> Relocation {
        let player = Player::of(run.clone());
        Relocation { player, locator: Locator::default(), has_moved, waits: Vec::new(), impossible: Vec::new() }
    }

    fn play(&mut self) {
        let mut prepared = None;
        for _ in 0..LAST_MOMENT {
            let index = self.player.position();
            if prepared != Some(index) {
                prepared = Some(index);
                self.locate_step();
                self.wait_for_step();
            }

            // The steps after one that fails stay as they are.
            if index + 1 >= self.player.run().steps().len() || self.player.advance().is_err() {
                return;
            }
            self.player.trace();
        }
    }

    fn locate_step(&mut self) {
        let index = self.player.position();
        let (run, world) = self.player.run_and_world();
        let Some((step, later)) = run.steps_mut()[index..].split_first_mut() else { return };
        let (RunAction::Events(count), Some(anchor)) = (&mut step.what, &mut step.anchor) else { return };

        let saved = (*count, later.first().map(|next| next.what.clone()));
        let moves = self.locator.locate(anchor, world, (*count).into(), later.first_mut().map(|next| &mut next.what));
        *count = u32::try_from(moves).unwrap_or(u32::MAX);
        self.has_moved |= saved != (*count, later.first().map(|next| next.what.clone()));
    }

    fn wait_for_step(&mut self) {
        let index = self.player.position();
        let (run, world) = self.player.run_and_world();
        let Some(step) = run.steps_mut().get_mut(index) else { return };
        let is_recorded_action = matches!(step.what, RunAction::Give(_)) || step.what.fault_change().is_some();
        if !self.has_moved || !is_recorded_action {
            return;
        }

        match self.locator.wait(world, &step.what) {
            Some(0) => {}
            Some(moves) => {
                run.insert_step(index, RunAction::Events(u32::try_from(moves).unwrap_or(u32::MAX)).into());
                self.waits.push(index);
            }
            None => self.impossible.push(core::mem::replace(&mut step.what, RunAction::Events(0))),
        }
    }

    fn finish(self) -> Relocated {
        Relocated { run: self.player.run().clone(), waits: self.waits, impossible: self.impossible }
    }
}

impl Moves for AnyWorld {
    fn make_move(&mut self) -> Option<Vec<TraceRecord>> {
        self.step().map(|_| self.trace())
    }

    fn repeat(&mut self, action: &RunAction) -> bool {
        match action {
            RunAction::Give(command) => self.command(command).is_ok(),
            other => other.fault_change().is_some_and(|change| self.change_faults(&change).is_ok()),
        }
    }

    fn now(&self) -> Instant {
        self.now()
    }
}
