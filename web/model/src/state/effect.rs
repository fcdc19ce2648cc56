//! What a part asks for when it has done its own work.

use crate::action::Dialog;
use crate::history::run_until::Goal;
use crate::state::notice::Notice;

/// A change that reaches beyond one part. The state carries out a list of them in order.
pub(super) enum Effect {
    Play,
    Pause,
    /// Back to the ordinary stage.
    EndFollowing,
    /// Stops playback and the run to a goal.
    Stop,
    /// Jumps to a moment.
    Seek(u64),
    /// A jump after which the picture moves, instead of changing at once.
    Glide(u64),
    /// The part has moved the timeline itself, and the picture has to follow.
    ShowJump,
    /// Runs to a goal, if necessary over several frames.
    Until(Goal),
    Open(Option<Dialog>),
    Notify(Notice),
}
