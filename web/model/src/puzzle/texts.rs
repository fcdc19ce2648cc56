//! The texts of the built-in puzzles.

use crate::texts::Key;

/// The number of hints of each puzzle.
pub const HINTS: usize = 2;

#[derive(Clone, Copy)]
pub struct PuzzleTexts {
    pub hints: [Key; HINTS],
    /// Why the solution works.
    pub reason: Key,
    /// Explains the typical miss, if there is one.
    pub miss: Option<Key>,
}

pub(super) const NO_MAJORITY: PuzzleTexts = PuzzleTexts {
    hints: [Key::PuzzlePuzzleNoMajorityHint1, Key::PuzzlePuzzleNoMajorityHint2],
    reason: Key::PuzzlePuzzleNoMajorityReason,
    miss: Some(Key::PuzzlePuzzleNoMajorityMiss),
};

pub(super) const LEADER_STEPS_DOWN: PuzzleTexts = PuzzleTexts {
    hints: [Key::PuzzleExerciseLeaderStepsDownHint1, Key::PuzzleExerciseLeaderStepsDownHint2],
    reason: Key::PuzzleExerciseLeaderStepsDownReason,
    miss: None,
};

pub(super) const TWO_LEADERS: PuzzleTexts = PuzzleTexts {
    hints: [Key::PuzzleExerciseTwoLeadersHint1, Key::PuzzleExerciseTwoLeadersHint2],
    reason: Key::PuzzleExerciseTwoLeadersReason,
    miss: Some(Key::PuzzleExerciseTwoLeadersMiss),
};

pub(super) const STALE_READ: PuzzleTexts = PuzzleTexts {
    hints: [Key::PuzzlePuzzleStaleReadHint1, Key::PuzzlePuzzleStaleReadHint2],
    reason: Key::PuzzlePuzzleStaleReadReason,
    miss: Some(Key::PuzzlePuzzleStaleReadMiss),
};

pub(super) const TWO_LOCK_HOLDERS: PuzzleTexts = PuzzleTexts {
    hints: [Key::PuzzlePuzzleTwoLockHoldersHint1, Key::PuzzlePuzzleTwoLockHoldersHint2],
    reason: Key::PuzzlePuzzleTwoLockHoldersReason,
    miss: Some(Key::PuzzlePuzzleTwoLockHoldersMiss),
};

pub(super) const BLOCK_2PC: PuzzleTexts = PuzzleTexts {
    hints: [Key::PuzzlePuzzleBlock2pcHint1, Key::PuzzlePuzzleBlock2pcHint2],
    reason: Key::PuzzlePuzzleBlock2pcReason,
    miss: Some(Key::PuzzlePuzzleBlock2pcMiss),
};

pub(super) const UNKNOWN_RESULT: PuzzleTexts = PuzzleTexts {
    hints: [Key::PuzzleExerciseUnknownResultHint1, Key::PuzzleExerciseUnknownResultHint2],
    reason: Key::PuzzleExerciseUnknownResultReason,
    miss: Some(Key::PuzzleExerciseUnknownResultMiss),
};

pub(super) const DISCARDED_WRITE: PuzzleTexts = PuzzleTexts {
    hints: [Key::PuzzlePuzzleDiscardedWriteHint1, Key::PuzzlePuzzleDiscardedWriteHint2],
    reason: Key::PuzzlePuzzleDiscardedWriteReason,
    miss: Some(Key::PuzzlePuzzleDiscardedWriteMiss),
};

pub(super) const LOSE_A_WRITE: PuzzleTexts = PuzzleTexts {
    hints: [Key::PuzzlePuzzleLoseAWriteHint1, Key::PuzzlePuzzleLoseAWriteHint2],
    reason: Key::PuzzlePuzzleLoseAWriteReason,
    miss: Some(Key::PuzzlePuzzleLoseAWriteMiss),
};

pub(super) const ELECT_SERVER_1: PuzzleTexts = PuzzleTexts {
    hints: [Key::PuzzleExerciseElectServer1Hint1, Key::PuzzleExerciseElectServer1Hint2],
    reason: Key::PuzzleExerciseElectServer1Reason,
    miss: None,
};

pub(super) const SPLIT_3PC: PuzzleTexts = PuzzleTexts {
    hints: [Key::PuzzlePuzzleSplit3pcHint1, Key::PuzzlePuzzleSplit3pcHint2],
    reason: Key::PuzzlePuzzleSplit3pcReason,
    miss: Some(Key::PuzzlePuzzleSplit3pcMiss),
};

pub(super) const STOP_ALL_WRITES: PuzzleTexts = PuzzleTexts {
    hints: [Key::PuzzlePuzzleStopAllWritesHint1, Key::PuzzlePuzzleStopAllWritesHint2],
    reason: Key::PuzzlePuzzleStopAllWritesReason,
    miss: None,
};
