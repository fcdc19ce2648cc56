//! Draws the yellow mark.

use super::attention::Attention;
use super::table::Table;
use crate::drawing::{Group, parts, point};
use crate::geometry::Area;
use crate::pictures::colours::candidate_class;
use crate::pictures::stage::StageCanvas;
use zebu_core::id::ServerId;

impl StageCanvas<'_> {
    pub(super) fn marker(&self, table: &Table<'_>) -> Group {
        let size = self.side_type();
        let mut layer = Group::new("marker", "");
        let Some(attention) = table.attention else { return layer };
        if let Attention::Votes { winner, loser } = attention {
            layer.groups.extend(compared_rows(table, winner, loser, size).map(Into::into));
            return layer;
        }

        let margin = match attention {
            // A struck entry is yellow itself, so its patch can keep clear of the frame of a repair.
            Attention::Gone => size * 0.06,
            // Filled entries hide all but the margin.
            Attention::Conflict(_) => size * 0.5,
            Attention::Column(_) | Attention::Copies(..) | Attention::Votes { .. } => size * 0.26,
        };
        for area in marked_areas(table, attention) {
            layer.add(patch(layer.groups.len(), area.grown(margin), size));
        }
        layer
    }
}

/// In each column, one area for marked entries that stand below each other.
fn marked_areas(table: &Table<'_>, attention: Attention) -> Vec<Area> {
    let mut areas = Vec::new();
    for (column, across) in table.columns.iter().filter(|(column, _)| attention.is_on(column)) {
        let is_marked = |id: ServerId| {
            column.cell(id).map_or(matches!(attention, Attention::Column(_)), |cell| attention.is_on_cell(cell))
        };
        for run in table.rows.chunk_by(|(one, _), (next, _)| is_marked(one.id) == is_marked(next.id)) {
            let (Some((server, first)), Some((_, last))) = (run.first(), run.last()) else { continue };
            if is_marked(server.id) {
                let bottom = table.cell(*last, *across).bottom;
                areas.push(Area { bottom, ..table.cell(*first, *across) });
            }
        }
    }
    areas
}

/// Marks the better one of two logs that are compared, with an arrow from the other.
fn compared_rows(table: &Table<'_>, winner: ServerId, loser: ServerId, size: f64) -> Option<Group> {
    let (better, worse) = (table.row(winner)?, table.row(loser)?);
    let area = Area { left: table.area.left - size * 0.25, right: better.right + size * 0.2, ..better };
    let mut group = patch("compared", area, size).class(candidate_class(winner));

    let [from, to] = [worse, better].map(|row| point(row.right + size * 0.2, row.middle().y));
    let corners = [from, to].map(|end| end.moved(size * 0.65, 0.0));
    group.line("compared-logs", &[from, corners[0], corners[1], to]);
    parts::arrowhead(&mut group, "compared-logs", corners[1], to, size * 0.35);
    Some(group)
}

fn patch(key: impl ToString, area: Area, size: f64) -> Group {
    let mut patch = Group::new(key, "attention");
    patch.rect("marker", area, size * 0.45);
    patch
}
