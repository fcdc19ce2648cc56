//! The student's turn in a puzzle: moves, hints, new attempts, and replays.

#[cfg(test)]
mod tests;

use crate::action::{Action, Target};
use crate::history::timeline::Timeline;
use crate::puzzle::ladder::SolutionStep;
use crate::puzzle::moves;
use crate::puzzle::referee::{MoveRefusal, Referee, Verdict};
use crate::state::effect::Effect;
use crate::state::notice::Notice;
use crate::state::playback::Playback;
use crate::texts::puzzles::fault_names;
use crate::texts::{Key, Texts};
use zebu_core::sim::command::Command;

/// What the page knows about an attempt besides its run.
#[derive(Clone, Copy, Default)]
pub struct PuzzleAttempt {
    /// How often a hint was asked for.
    pub hints: usize,
    pub help: Help,
    /// The run is the known solution.
    pub is_demonstration: bool,
    /// The run came from a link or a file up to this moment.
    pub(super) received_until: u64,
}

/// What the student has asked to see beside the captions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Help {
    #[default]
    Nothing,
    Hint,
    Solution,
    Moves,
}

impl PuzzleAttempt {
    /// The attempt after this one. The hints stay.
    pub(super) fn again(self) -> PuzzleAttempt {
        let help = if self.hints > 0 { Help::Hint } else { Help::Nothing };
        PuzzleAttempt { hints: self.hints, help, ..PuzzleAttempt::default() }
    }

    pub(super) fn ask_for_hint(&mut self) {
        self.hints += 1;
        self.help = Help::Hint;
    }

    /// From a move of the student on, the run is their own.
    pub(super) fn note_move(&mut self, moment: u64) {
        self.received_until = self.received_until.min(moment);
    }

    /// Whether the puzzle was solved here. Watching a solution doesn't count.
    pub(super) fn has_solved(&self, referee: &Referee) -> bool {
        !self.is_demonstration && matches!(referee.verdict, Verdict::Solved(moment) if moment > self.received_until)
    }

    /// Why the puzzle doesn't allow a command.
    pub(super) fn refusal(&self, command: &Command, timeline: &Timeline, texts: &Texts) -> Option<Notice> {
        let referee = timeline.driver().referee()?;
        if self.is_demonstration {
            return Some(Notice::new(Key::PuzzleForbiddenWatching));
        }

        match referee.refusal(command)? {
            MoveRefusal::Fault => {
                Some(Notice::new(Key::ExerciseForbidden).with("faults", fault_names(texts, &referee.challenge.allowed)))
            }
            MoveRefusal::Request if referee.start.is_some() => Some(Notice::new(Key::PuzzleForbiddenRequest)),
            MoveRefusal::Request => None,
        }
    }

    /// Plays the moves again, from where the student's turn began.
    pub(super) fn replay(&mut self, playback: &Playback) -> Vec<Effect> {
        let Some(start) = playback.referee().and_then(|referee| referee.start) else { return Vec::new() };
        self.help = if self.is_demonstration { Help::Solution } else { Help::Moves };
        vec![Effect::Pause, Effect::Seek(start), Effect::Play]
    }
}

/// Whether an action gives commands to the run.
pub(super) fn is_move(action: &Action) -> bool {
    let is_typed =
        matches!(action, Action::Partition(_) | Action::Ask { .. } | Action::RunRecipe { .. } | Action::Members { .. });
    is_typed || matches!(action, Action::Command(_) | Action::KillSelected | Action::FreezeSelected)
}

/// Whether the steps that lead to a puzzle are still to be played.
pub(super) fn is_being_prepared(timeline: &Timeline) -> bool {
    let driver = timeline.driver();
    driver.referee().is_some() && driver.outcome().is_none() && !driver.is_interrupted()
}

/// What a menu has in a built-in puzzle.
pub fn offered_moves(playback: &Playback, target: Target) -> Option<Vec<Command>> {
    let referee = playback.referee()?;
    let puzzle = referee.puzzle?;
    let mut commands = match target {
        Target::Server(server) => moves::of_server(&playback.view, server),
        Target::Link(one, other) => vec![moves::of_link(&playback.view, one, other)],
        Target::Client(client) => moves::of_client(&playback.view, client, puzzle),
        Target::Message(_) | Target::Site(_) => Vec::new(),
    };
    commands.retain(|command| referee.refusal(command).is_none());
    Some(commands)
}

/// Whether a step of the known solution still waits for events.
pub(super) fn is_waiting(step: SolutionStep, playback: &Playback) -> bool {
    matches!(step, SolutionStep::Until(holds) if !holds(&playback.view))
        && playback.timeline.driver().verdict() == Some(Verdict::Open)
}
