//! Old names, so that programs that use them still compile.

#[deprecated(note = "renamed to `Question`")]
pub type Predict = crate::scenario::Question;
#[deprecated(note = "renamed to `FaultAction`")]
pub type TroubleAction = crate::scenario::FaultAction;
#[deprecated(note = "renamed to `StepAction`")]
pub type What = crate::scenario::StepAction;
