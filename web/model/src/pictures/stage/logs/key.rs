//! What the looks of the entries mean, at the end of the title's row.

use super::entries::look;
use super::grid::EntryStatus;
use super::table::{LogScale, Table};
use crate::drawing::{Anchor, Group, parts, point, text};
use crate::geometry::Area;
use crate::history::outcomes::OutcomeKind;
use crate::pictures::stage::StageCanvas;
use crate::texts::Key;

/// Beside the servers these are always explained, so that the key stands still while writes pass.
const USUAL: [EntryStatus; 2] = [EntryStatus::Proposed, EntryStatus::Applied];

impl StageCanvas<'_> {
    /// From right to left, as far as there is room.
    pub(super) fn entry_key(&self, table: &Table<'_>, row: Area) -> Group {
        // An entry that passes in a second needs no words. One that stays open does.
        let has_waited =
            self.scene.recent_outcomes.iter().any(|outcome| matches!(outcome.kind, OutcomeKind::Waits { .. }));
        if self.scene.is_first_screen && table.scale == LogScale::Part && !has_waited {
            return Group::new("key", "");
        }

        let t = self.scene.texts;
        let size = (self.regions.type_size * 0.75).max(self.scene.smallest_type);
        let after_title = row.left + (text::width(&t.t(Key::StageLogs), 1.0) + 1.2) * self.side_type();

        let mut key = Group::new("key", "e0");
        let mut end = point(row.right, row.middle().y);
        for status in explained(table) {
            let (state, meaning) = look(status);
            let words = t.t(meaning);
            let sample = Area::around(end.moved(-text::width(&words, size) - size * 0.9, 0.0), size * 1.2, size * 0.85);
            if sample.left < after_title {
                continue;
            }

            let mut entry = parts::entry(&meaning.to_string(), sample, size * 0.6, state, "");
            if status == EntryStatus::Committed {
                entry.add(parts::tick(sample, size * 0.8));
            }
            key.add(entry);
            key.text("soft-text", point(sample.right + size * 0.3, end.y), size, Anchor::Start, &words);
            end.x = sample.left - size * if table.scale == LogScale::Enlarged { 1.0 } else { 0.6 };
        }

        // Beside the servers, one meaning alone would read as the state of the logs.
        if key.groups.len() > 1 || table.scale == LogScale::Enlarged { key } else { Group::new("key", "") }
    }
}

/// The rare looks come first, because they need the explanation most.
fn explained(table: &Table<'_>) -> Vec<EntryStatus> {
    if table.columns.is_empty() {
        return Vec::new();
    }

    match table.scale {
        // Beside the servers there are no ticks, and a remark names what is struck out.
        LogScale::Part => {
            table.has(EntryStatus::InSnapshot).then_some(EntryStatus::InSnapshot).into_iter().chain(USUAL).collect()
        }
        // Here a snapshot has its name on it.
        LogScale::Enlarged => {
            let struck = if table.has(EntryStatus::Void) { EntryStatus::Void } else { EntryStatus::Removed };
            [EntryStatus::Committed, struck].into_iter().chain(USUAL).filter(|status| table.has(*status)).collect()
        }
    }
}
