//! Names the exercises of "Your turn". `follow::round` makes their runs.

use crate::texts::Key;

/// The questions of an exercise. Each has a run of its own, so no answer says anything about another.
pub const ROUNDS: usize = 4;

/// The exercises that everybody gets first. In them, no button is right more than twice.
const FIRST_SEED: u64 = 240;

/// The lessons that have exercises.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExerciseSubject {
    Write,
    Election,
    Recovery,
}

/// The same exercise for everyone who has its address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Exercise {
    pub subject: ExerciseSubject,
    pub seed: u64,
    /// Counted from 0.
    pub round: usize,
}

impl ExerciseSubject {
    pub const ALL: [ExerciseSubject; 3] =
        [ExerciseSubject::Write, ExerciseSubject::Election, ExerciseSubject::Recovery];

    /// The name of the lesson, which is also its name in an address.
    pub fn lesson(self) -> &'static str {
        match self {
            ExerciseSubject::Write => "one-write",
            ExerciseSubject::Election => "one-election",
            ExerciseSubject::Recovery => "one-recovery",
        }
    }

    /// The title of its exercises.
    pub fn title(self) -> Key {
        match self {
            ExerciseSubject::Write => Key::ExerciseWrite,
            ExerciseSubject::Election => Key::ExerciseElection,
            ExerciseSubject::Recovery => Key::ExerciseRecovery,
        }
    }

    pub fn of_lesson(name: &str) -> Option<ExerciseSubject> {
        ExerciseSubject::ALL.into_iter().find(|subject| subject.lesson() == name)
    }
}

impl Exercise {
    pub fn first(subject: ExerciseSubject) -> Exercise {
        Exercise { subject, seed: FIRST_SEED, round: 0 }
    }

    pub fn start(self) -> Exercise {
        Exercise { round: 0, ..self }
    }

    pub fn next_round(self) -> Option<Exercise> {
        (self.round + 1 < ROUNDS).then_some(Exercise { round: self.round + 1, ..self })
    }

    /// Another one about the same subject.
    pub fn another(self) -> Exercise {
        Exercise { seed: self.seed.wrapping_add(1), ..self.start() }
    }
}
