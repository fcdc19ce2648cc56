//! Drives a run: free mode, where only events and the user's commands move the world, a scenario with its own steps, or
//! what real servers have reported.

use crate::puzzle::referee::{Referee, Verdict};
use crate::world::{RealWorld, World};
use zebu_core::compare::AnyWorld;
use zebu_core::scenario::RunAction;
use zebu_core::scenario::{Moves, Player, Progress, Run, RunStep, Setup};
use zebu_core::sim::command::Command;
use zebu_core::sim::timed_fault::{FaultChange, TimedFaultError};
use zebu_core::sim::trace::TraceRecord;
use zebu_core::sim::{self, CommandError, WorldSpec};
use zebu_core::stream::Mirror;
use zebu_core::time::Instant;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Moved {
    /// Nothing that a viewer has to see.
    pub quiet: bool,
    /// A step of the scenario with its own explanation starts now.
    pub starts_step: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ScenarioOutcome {
    /// As expected, with this digest of its trace.
    Met {
        /// Equal to the native run's.
        trace_digest: u64,
    },
    /// Not as expected; the reason.
    Failed {
        /// In English, as the native test prints it.
        why: String,
    },
    /// Somebody gave a command before its end, so its expectations say nothing.
    Interrupted,
}

/// A world, with the scenario that drives it, if there is one.
#[derive(Clone)]
pub struct Driver {
    player: DriverSource,
    outcome: Option<ScenarioOutcome>,
    begins: bool,
    is_past_end: bool,
    is_interrupted: bool,
    referee: Option<Referee>,
}

#[derive(Clone)]
enum DriverSource {
    Free(Box<AnyWorld>),
    Scenario(Box<Player>),
    Recording(Box<Player>),
    Real(Box<dyn RealWorld>),
}

impl Driver {
    fn new(player: DriverSource) -> Driver {
        Driver { player, outcome: None, begins: false, is_past_end: false, is_interrupted: false, referee: None }
    }

    /// A world that only events and commands move.
    pub fn free(spec: WorldSpec) -> Driver {
        Driver::of(&Setup::new(spec))
    }

    /// Like [`Driver::free`], with any setup.
    pub fn of(setup: &Setup) -> Driver {
        Driver::new(DriverSource::Free(Box::new(setup.world())))
    }

    /// Like [`Driver::free`], for a world that exists already.
    pub fn simulating(world: sim::World) -> Driver {
        Driver::new(DriverSource::Free(Box::new(AnyWorld::ZooKeeper(Box::new(world)))))
    }

    /// Real servers.
    pub fn real(world: Box<dyn RealWorld>) -> Driver {
        Driver::new(DriverSource::Real(world))
    }

    /// What the servers have reported, if they are real.
    pub fn mirror(&self) -> Option<&Mirror> {
        if let DriverSource::Real(world) = &self.player { Some(world.mirror()) } else { None }
    }

    pub fn playing(run: Run) -> Driver {
        let begins = run.steps().first().is_some_and(|step| step.note.is_some());
        Driver { begins, ..Driver::new(DriverSource::Scenario(Box::new(Player::of(run)))) }
    }

    /// A script that plays like free mode: it has no passages and no outcome.
    pub fn recording(script: Player) -> Driver {
        Driver::new(DriverSource::Recording(Box::new(script)))
    }

    /// The same run as a puzzle, if there is a referee.
    pub fn judged_by(self, referee: Option<Referee>) -> Driver {
        Driver { referee, ..self }
    }

    pub fn referee(&self) -> Option<&Referee> {
        self.referee.as_ref()
    }

    /// How a puzzle stands, once it is the student's turn.
    pub fn verdict(&self) -> Option<Verdict> {
        self.referee().filter(|referee| referee.start.is_some()).map(|referee| referee.verdict)
    }

    pub fn world(&self) -> &dyn World {
        match &self.player {
            DriverSource::Free(world) => &**world,
            DriverSource::Real(world) => &**world,
            DriverSource::Scenario(player) | DriverSource::Recording(player) => player.world(),
        }
    }

    pub fn scenario(&self) -> Option<&Run> {
        match &self.player {
            DriverSource::Free(_) | DriverSource::Recording(_) | DriverSource::Real(_) => None,
            DriverSource::Scenario(player) => Some(player.run()),
        }
    }

    /// How the scenario ended; `None` while it runs.
    pub fn outcome(&self) -> Option<&ScenarioOutcome> {
        self.outcome.as_ref()
    }

    /// Whether somebody gave a command before the end of the scenario. Its steps go on as far as they can.
    pub fn is_interrupted(&self) -> bool {
        self.is_interrupted
    }

    /// Whether the world has moved on after the end of the scenario.
    pub fn is_past_end(&self) -> bool {
        self.is_past_end
    }

    /// Whether a passage of the scenario stands at its beginning: nothing of it has happened yet. A passage is a step with
    /// an explanation and the steps after it that have none. Servers that start at once belong to the beginning.
    pub fn begins_passage(&self) -> bool {
        self.begins
    }

    /// The step with the explanation of the current passage.
    pub fn current_step(&self) -> Option<(usize, &RunStep)> {
        let DriverSource::Scenario(player) = &self.player else { return None };
        let steps = player.run().steps();
        steps.iter().enumerate().take(player.position() + 1).rev().find(|(_, s)| s.note.is_some())
    }

    /// One event, or one step of the scenario that needs none; `None` when nothing will ever happen again.
    pub fn advance(&mut self) -> Option<Moved> {
        let moved = self.move_world()?;
        if let (Some(referee), DriverSource::Scenario(player)) = (&mut self.referee, &self.player) {
            referee.after_event(player.world(), matches!(self.outcome, Some(ScenarioOutcome::Met { .. })));
        }
        Some(moved)
    }

    fn move_world(&mut self) -> Option<Moved> {
        let world = match &mut self.player {
            DriverSource::Real(world) => return world.advance().map(|quiet| Moved { quiet, starts_step: false }),
            DriverSource::Free(world) => world.as_mut(),
            DriverSource::Recording(player) => {
                return match player.advance() {
                    Ok(Progress::Event(stepped)) => Some(Moved { quiet: stepped.quiet, starts_step: false }),
                    Ok(Progress::StepDone(_)) => Some(Moved { quiet: true, starts_step: false }),
                    // Its steps have all been played before, so it only fails if no event is left.
                    Ok(Progress::Finished) | Err(_) => None,
                };
            }
            DriverSource::Scenario(player) if self.outcome.is_some() => player.world_mut(),
            DriverSource::Scenario(player) => {
                match player.advance() {
                    Ok(Progress::Event(stepped)) => {
                        self.begins &= player.position() == 0 && player.world().now() == Instant(0);
                        return Some(Moved { quiet: stepped.quiet, starts_step: false });
                    }
                    Ok(Progress::StepDone(_)) => {
                        let starts_step = player.run().steps().get(player.position()).is_some_and(|s| s.note.is_some());
                        self.begins = starts_step;
                        return Some(Moved { quiet: true, starts_step });
                    }
                    Ok(Progress::Finished) | Err(_) if self.is_interrupted => {
                        self.outcome = Some(ScenarioOutcome::Interrupted)
                    }
                    Ok(Progress::Finished) => {
                        self.outcome = Some(ScenarioOutcome::Met { trace_digest: player.trace_digest() });
                    }
                    Err(e) => self.outcome = Some(ScenarioOutcome::Failed { why: e.to_string() }),
                }
                self.begins = false;
                return Some(Moved { quiet: true, starts_step: false });
            }
        };
        let stepped = world.step()?;
        self.is_past_end = self.outcome.is_some();
        Some(Moved { quiet: stepped.quiet, starts_step: false })
    }

    /// Gives a command.
    ///
    /// # Errors
    /// As [`AnyWorld::command`].
    pub fn command(&mut self, command: &Command) -> Result<(), CommandError> {
        match &mut self.player {
            DriverSource::Real(_) => Err(CommandError::NotInThisProtocol),
            DriverSource::Free(world) => world.command(command),
            DriverSource::Recording(player) => player.world_mut().command(command),
            DriverSource::Scenario(player) => {
                let judged = self.referee.as_mut().map(|referee| (referee, World::view(player.world())));
                player.world_mut().command(command)?;
                if let Some((referee, before)) = judged {
                    referee.after_command(command, before, player.world());
                }

                self.is_interrupted |= self.outcome.is_none();
                Ok(())
            }
        }
    }

    /// Schedules or ends a timed fault.
    ///
    /// # Errors
    /// As [`AnyWorld::change_faults`]. Real servers and puzzles have no timed faults.
    pub fn fault_command(&mut self, command: &FaultChange) -> Result<(), TimedFaultError> {
        match &mut self.player {
            DriverSource::Free(world) => world.change_faults(command),
            DriverSource::Recording(player) => player.world_mut().change_faults(command),
            DriverSource::Scenario(player) if self.referee.is_none() => {
                player.world_mut().change_faults(command)?;
                self.is_interrupted |= self.outcome.is_none();
                Ok(())
            }
            DriverSource::Scenario(_) | DriverSource::Real(_) => Err(TimedFaultError::OtherProtocol),
        }
    }

    /// Does again what was done at this moment. Returns whether it was accepted.
    pub fn repeat(&mut self, action: &RunAction) -> bool {
        match action {
            RunAction::Give(command) => self.command(command).is_ok(),
            other => other.fault_change().is_some_and(|command| self.fault_command(&command).is_ok()),
        }
    }

    /// What happened since this was last called.
    pub fn trace(&mut self) -> Vec<TraceRecord> {
        match &mut self.player {
            DriverSource::Real(world) => world.trace(),
            DriverSource::Free(world) => world.trace(),
            DriverSource::Scenario(player) | DriverSource::Recording(player) => player.trace(),
        }
    }
}

impl Moves for Driver {
    fn make_move(&mut self) -> Option<Vec<TraceRecord>> {
        self.advance().map(|_| self.trace())
    }

    fn repeat(&mut self, action: &RunAction) -> bool {
        self.repeat(action)
    }

    fn now(&self) -> Instant {
        self.world().now()
    }
}
