//! Filming, as far as the state is concerned: its start and its result.

use crate::action::Filming;
use crate::state::State;
use crate::texts::Key;

impl State {
    /// The page makes the film; this only starts and stops playback and shows notices.
    pub(super) fn film(&mut self, what: Filming) {
        match what {
            Filming::Start(_) => {
                (self.dialog, self.menu, self.notice) = (None, None, None);
                self.play();
            }
            Filming::Enough => {}
            Filming::Drop => self.pause(),
            Filming::Saved(tenths, bytes) => {
                self.pause();
                let seconds = format!("{}.{}", tenths / 10, tenths % 10);
                self.notify(Key::FilmSaved, vec![("s", seconds), ("kb", (bytes / 1000).to_string())]);
            }
            Filming::Failed(what) => {
                self.pause();
                self.notify(Key::FilmFailed, vec![("what", what)]);
            }
        }
    }
}
