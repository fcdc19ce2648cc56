//! What a filled and a dashed entry on a disk mean, in a free corner.

use super::Canvas;
use crate::drawing::parts::{self, EntryState};
use crate::drawing::{Anchor, Group, point, text};
use crate::geometry::Area;
use crate::texts::Key;

const ROWS: [(EntryState, Key); 2] =
    [(EntryState::Committed, Key::FollowKeyCommitted), (EntryState::Proposed, Key::FollowKeyOpen)];

/// The height of a row and the room for its sample, in type sizes.
const ROW: f64 = 1.5;
const SAMPLE: f64 = 2.4;

impl Canvas<'_> {
    /// `None` without room for it. A server that has restarted doesn't know what is committed, so its entries are dashed.
    pub(super) fn entry_key(&mut self) -> Option<Group> {
        let (t, size) = (self.scene.texts, (self.layout.size * 0.85).max(self.scene.smallest_type));
        if !self.layout.has_large_cards || !self.scene.world.spec().protocol.is_zookeeper() {
            return None;
        }

        let width = ROWS.iter().map(|(_, key)| text::width(&t.t(*key), size)).fold(0.0, f64::max);
        let corner = self.layout.stage.grown(-size * 0.6);
        let area = self.taken.take([Area::new(corner.left, corner.top, width + SAMPLE * size, 2.0 * ROW * size)])?;

        let mut group = Group::new("entry-key", "e0");
        for (row, (state, key)) in ROWS.into_iter().enumerate() {
            let y = area.top + (row as f64 + 0.5) * ROW * size;
            let sample = Area::around(point(area.left + size, y), size * 1.8, size * 1.1);
            group.add(parts::entry(&row.to_string(), sample, size, state, ""));
            group.text("soft-text", point(area.left + SAMPLE * size, y), size, Anchor::Start, &t.t(key));
        }
        Some(group)
    }
}
