//! Messages to the viewer.

use crate::history::playback::pace::reading;
use crate::state::State;
use crate::texts::{Key, Texts};

/// Notices that only confirm what somebody has done. They disappear; errors stay until they are closed.
const CONFIRMATIONS: [Key; 5] =
    [Key::TimeTravelMarked, Key::TimeTravelUndone, Key::TimeTravelUndoNothing, Key::TimeTravelRests, Key::FilmSaved];

/// A message to the viewer, such as an error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notice {
    key: Key,
    values: Vec<(&'static str, String)>,
}

impl Notice {
    /// In the reader's language.
    pub fn text(&self, t: &Texts) -> String {
        let values: Vec<(&str, &dyn std::fmt::Display)> =
            self.values.iter().map(|(n, v)| (*n, v as &dyn std::fmt::Display)).collect();
        t.fill(self.key, &values)
    }

    /// Whether a link could not be opened: then there are lessons to go on with.
    pub fn offers_lessons(&self) -> bool {
        matches!(self.key, Key::ErrorLink | Key::ErrorScenario | Key::ShareVersion | Key::ShareBroken)
            || self.key.name().starts_with("share.toomuch")
    }

    /// Seconds after which it disappears, if it does.
    pub fn seconds(&self, t: &Texts) -> Option<f64> {
        CONFIRMATIONS.contains(&self.key).then(|| reading([self.text(t).as_str()]) * 2.0)
    }
}

impl State {
    pub(super) fn notify(&mut self, key: Key, values: Vec<(&'static str, String)>) {
        self.notice = Some(Notice { key, values });
    }
}
