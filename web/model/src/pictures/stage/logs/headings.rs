//! The words above the columns.

use super::grid::{Column, LogPosition};
use super::table::{LogScale, Table};
use crate::drawing::{Anchor, Group, point, text};
use crate::geometry::{Area, Point};
use crate::pictures::colours::epoch_class;
use crate::pictures::stage::StageCanvas;
use crate::texts::Key;
use zebu_core::id::Zxid;

impl StageCanvas<'_> {
    /// The name of each epoch, above its columns.
    pub(super) fn epochs(&self, table: &Table<'_>, heading: Area) -> Group {
        let mut epochs = Group::new("epochs", "");
        let Some(word) = self.shown_epoch_word() else { return epochs };
        let size = self.side_type();
        let epoch_of = |column: &Column<'_>| column.common_zxid().map(Zxid::epoch);

        let runs = table.columns.chunk_by(|(one, _), (next, _)| epoch_of(one) == epoch_of(next));
        for (index, run) in runs.enumerate() {
            let (Some((column, first)), Some((_, last))) = (run.first(), run.last()) else { continue };
            let Some(epoch) = epoch_of(column) else { continue };
            let next = table.columns.iter().find(|(_, area)| area.left > last.left);
            let right = next.map_or(heading.right, |(_, area)| area.left - size * 0.3);
            // The first name may begin above the servers' numbers.
            let room = right - if index == 0 { heading.left } else { first.left };

            let word = if matches!(column.position, LogPosition::Removed(_)) { Key::LogsRemoved } else { word };
            let name = text::first_fitting(
                &[&self.scene.texts.fill(word, &[("n", &epoch)]), &epoch.to_string(), ""],
                size,
                room,
            );
            let left = first.left.min(right - text::width(&name, size) - size * 0.2);
            let mut group =
                Group::new(format!("{index}-{epoch}"), epoch_class(epoch)).at(point(left, heading.top + size * 0.6));
            group.text("epoch-text", Point::default(), size, Anchor::Start, &name);
            epochs.add(group);
        }
        epochs
    }

    /// The zxid of each column. Where Raft's entries name their own zxids, it has its index.
    pub(super) fn positions(&self, table: &Table<'_>, heading: Area) -> Group {
        let texts = self.scene.texts;
        let size = if table.scale == LogScale::Enlarged { table.type_size } else { self.side_type() };
        let sheet = self.sheet(size, heading);
        let mut positions = Group::new("positions", "");
        for (column, across) in &table.columns {
            let zxid = column.common_zxid().filter(|_| table.scale == LogScale::Part);
            let (key, class, title) = match (column.position, zxid) {
                (LogPosition::Zxid(zxid), _) | (LogPosition::Index(_) | LogPosition::Removed(_), Some(zxid)) => {
                    (zxid.to_string(), epoch_class(zxid.epoch()), zxid.to_string())
                }
                (LogPosition::Index(index), None) => {
                    (index.to_string(), "", texts.fill(Key::LogsIndex, &[("n", &index)]))
                }
                (LogPosition::Removed(index), None) => {
                    (format!("removed-{index}"), "diagram-alarm", texts.t(Key::LogsRemoved))
                }
            };

            let area = Area { left: across.left, right: across.right, ..heading };
            // Raft can remove an entry from one log while another still has it.
            let is_repeated = positions.groups.iter().any(|earlier| earlier.key == key);
            if sheet.fits(&title, area.width()) && !is_repeated {
                let mut position = Group::new(key, class);
                sheet.write(&mut position, area, sheet.size, Anchor::Middle, ("epoch-text", &title));
                positions.add(position);
            }
        }
        positions
    }
}
