//! The logs of all servers, aligned by zxid. An entry comes from its server, or in a repair from the leader's row.

mod remarks;
mod table;

use super::regions::{self, COUNT, EPOCHS, TITLE};
use crate::action::{Action, View};
use crate::drawing::glide::AT_ONCE;
use crate::drawing::parts::EntryState;
use crate::drawing::{Anchor, Group, parts, point, text};
use crate::follow::Thread;
use crate::follow::reaction::Cause;
use crate::follow::rules::Topic;
use crate::geometry::{Area, Point};
use crate::pictures::colours::epoch_class;
use crate::pictures::diagrams::logs::grid::{Cell, Column, Position, Status};
use crate::pictures::diagrams::logs::{grid, look};
use crate::pictures::islands::Island;
use crate::pictures::stage::Canvas;
use crate::texts::Key;
use std::rc::Rc;
use table::Table;
use zebu_core::collections::BTreeMap;
use zebu_core::id::{ServerId, Zxid};
use zebu_core::typed::view::{DisplayState, ServerView};

/// How far an entry that is cut falls, in type sizes.
const FALL: f64 = 5.0;

impl Canvas<'_> {
    pub(super) fn logs(&mut self, islands: &[Island<'_>], mut area: Area) -> Group {
        let size = self.regions.type_size;
        let count_rows = regions::counts(self.regions.is_wide, self.scene);
        let title = area.take_top(TITLE * size);
        let heading = area.take_top(EPOCHS * size);
        let footer = area.take_bottom(COUNT * size * count_rows as f64);
        let table = Table::new(self, area);

        let mut logs = Group::new("logs", "stage-logs");
        logs.add(self.part_title(&self.scene.texts.t(Key::StageLogs), View::Logs, title));
        if !table.columns.is_empty() {
            logs.add(self.entry_key(&table, title));
        }
        logs.add(self.remarks(islands, &table, area.right));
        logs.add(self.epochs(&table, heading));
        logs.add(self.numbers(&table, area.left));
        logs.add(self.entries(&table));
        logs.add(self.counts(islands, footer, count_rows));
        if self.marks.can_follow && self.deployment.is_none() {
            logs.add(self.column_buttons(&table));
        }
        logs
    }

    /// The rules of elections and recoveries go by zxids. The writes of a load have nothing else to say.
    pub(super) fn shows_zxids(&self) -> bool {
        self.scene.options.details
            || self.deployment.is_some()
            || matches!(self.topic(), Some(Topic::Election | Topic::Recovery))
    }

    /// What the looks of entries mean, at the end of the title's row, as far as there is room.
    fn entry_key(&self, table: &Table<'_>, row: Area) -> Group {
        let t = self.scene.texts;
        let size = (self.regions.type_size * 0.75).max(self.scene.smallest_type);
        let after_title = row.left + (text::width(&t.t(Key::StageLogs), 1.0) + 1.2) * self.side_type();
        let has_snapshot = table
            .columns
            .iter()
            .flat_map(|(column, _)| &column.cells)
            .any(|(_, cell)| cell.status == Status::InSnapshot);
        let snapshot = has_snapshot.then_some((EntryState::InSnapshot, Key::LogsSnapshot));

        let mut key = Group::new("key", "e0");
        let mut end = point(row.right, row.middle().y);
        for (state, meaning) in [(EntryState::Proposed, Key::StageKeyOpen)]
            .into_iter()
            .chain(snapshot)
            .chain([(EntryState::Committed, Key::LogsApplied)])
        {
            let words = t.t(meaning);
            let sample = Area::around(end.moved(-text::width(&words, size) - size * 0.8, 0.0), size * 1.1, size * 0.8);
            if sample.left < after_title {
                break;
            }

            key.text("soft-text", end, size, Anchor::End, &words);
            key.add(parts::entry(meaning.name(), sample, size * 0.6, state, ""));
            end.x = sample.left - size * 0.6;
        }

        // One meaning alone would read as the state of the logs.
        if key.groups.len() > 1 { key } else { Group::new("key", "") }
    }

    /// The name of each epoch, above its columns.
    fn epochs(&self, table: &Table<'_>, heading: Area) -> Group {
        let mut epochs = Group::new("epochs", "");
        let Some(word) = self.epoch_word() else { return epochs };
        let size = self.side_type();
        let epoch_of = |column: &Column| common_zxid(column).map(Zxid::epoch);

        let runs = table.columns.chunk_by(|(one, _), (next, _)| epoch_of(one) == epoch_of(next));
        for (index, run) in runs.enumerate() {
            let (Some((column, first)), Some((_, last))) = (run.first(), run.last()) else { continue };
            let Some(epoch) = epoch_of(column) else { continue };
            let next = table.columns.iter().find(|(_, area)| area.left > last.left);
            let right = next.map_or(heading.right, |(_, area)| area.left - size * 0.3);
            // The first name may begin above the servers' numbers.
            let room = right - if index == 0 { heading.left } else { first.left };

            let word = if matches!(column.position, Position::Removed(_)) { Key::LogsRemoved } else { word };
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

    /// The number of each server, and signs for entries that are left out.
    fn numbers(&self, table: &Table<'_>, left: f64) -> Group {
        let size = table.type_size;
        let mut numbers = Group::new("numbers", "");
        for (server, row) in &table.rows {
            let y = row.middle().y;
            let mut number = Group::new(server.id, "").class_if(server.state == DisplayState::Down, "is-faded");
            number.text(
                "bold-text",
                point(left, y),
                size,
                Anchor::Start,
                &text::fit(&server.id.to_string(), size, size * 2.5),
            );

            let oldest = table.columns.iter().find_map(|(column, _)| column.cell(server.id));
            let is_older = |zxid: Zxid| zxid > Zxid::ZERO && oldest.is_none_or(|cell| zxid < cell.zxid);
            let first = server.log.iter().find(|cell| self.shows_zxids() || !cell.transaction.is_session());
            if is_older(server.snapshot) || first.is_some_and(|cell| is_older(cell.zxid)) {
                number.text("soft-text", point(row.left - size * 0.15, y), size, Anchor::End, "…");
            }
            let last = table.columns.last().and_then(|(column, _)| column.cell(server.id));
            if table.has_newer && last.is_some_and(|cell| cell.zxid < server.logged) {
                number.text("soft-text", point(row.right + size * 0.3, y), size, Anchor::End, "…");
            }
            numbers.add(number);
        }
        numbers
    }

    /// Column by column, so that a new entry passes over the older ones.
    fn entries(&mut self, table: &Table<'_>) -> Group {
        let mut entries = Group::new("entries", "");
        for (index, (column, across)) in table.columns.iter().enumerate() {
            for (server, row) in &table.rows {
                let Some(cell) = column.cell(server.id) else { continue };
                let area = table.cell(*row, *across);
                let entry = self.entry(server, cell, area, table.type_size);

                if self.is_under_load() {
                    entries.add(Group { key: format!("{}-{index}", server.id), ..entry }.class(AT_ONCE));
                } else if cell.status == Status::Removed {
                    entries.add(Group { key: format!("removed-{}", entry.key), ..entry });
                    entries.add(falling(server.id, cell, area, table.type_size));
                } else {
                    entries.add(entry.coming_from(self.source(table, server, cell, *across)));
                }
                self.entry_places.insert((server.id, cell.zxid), area.middle());
            }
        }
        entries
    }

    fn entry(&self, server: &ServerView, cell: &Cell, area: Area, size: f64) -> Group {
        let (state, ..) = look(cell.status);
        let highlight = self.scene.highlight;
        let is_faded =
            server.state == DisplayState::Down || highlight.fades_server(server.id) || highlight.fades_zxid(cell.zxid);

        parts::entry(&format!("{}-{}", server.id, cell.zxid), area, size, state, &cell.content)
            .class(epoch_class(cell.zxid.epoch()))
            .class_if(self.is_being_written(server, cell.zxid), "is-waiting")
            .class_if(is_faded, "is-faded")
    }

    /// The run stands just before a followed event. If that is the end of a sync, the disk has finished already.
    fn is_being_written(&self, server: &ServerView, zxid: Zxid) -> bool {
        let has_finished = self.reaction().is_some_and(|reaction| {
            reaction.cause == Cause::Disk
                && reaction.is_at(server.id)
                && reaction.zxid().is_none_or(|last| zxid <= last)
        });
        server.protocol.is_none() && !has_finished && grid::find(server, zxid).is_some_and(|cell| !cell.synced)
    }

    /// Where a new entry comes from. An old one only comes into sight.
    fn source(&self, table: &Table<'_>, server: &ServerView, cell: &Cell, column: Area) -> Option<Point> {
        let is_old = self
            .earlier(server)
            .is_some_and(|before| grid::find(before, cell.zxid).is_some() || cell.zxid <= before.snapshot);
        if is_old || matches!(server.state, DisplayState::Down | DisplayState::Looking) {
            return None;
        }

        let is_repair = !server.serving || cell.zxid.epoch() < server.epoch;
        // It would arrive after its ACK has left.
        let is_late = server.protocol.is_none() && !self.is_being_written(server, cell.zxid);
        match server.leader.and_then(|leader| table.row(leader)) {
            Some(row) if is_repair => Some(table.cell(row, column).middle()),
            Some(_) | None if is_late => None,
            Some(_) | None => Some(self.layout.server(server.id)?.middle()),
        }
    }

    /// One button for all copies of an entry, so that the keyboard doesn't have to pass each.
    fn column_buttons(&self, table: &Table<'_>) -> Group {
        let mut buttons: BTreeMap<Zxid, Group> = BTreeMap::new();
        for (column, across) in &table.columns {
            for (server, row) in &table.rows {
                let Some(zxid) = column.cell(server.id).map(|cell| cell.zxid) else { continue };
                let button = buttons.entry(zxid).or_insert_with(|| self.follow_button(zxid));
                button.rect(
                    "touch-area",
                    Area { top: row.top, bottom: row.bottom, ..across.grown(2.0) },
                    table.type_size * 0.4,
                );
            }
        }

        Group { groups: buttons.values().cloned().map(Rc::new).collect(), ..Group::new("columns", "") }
    }

    fn follow_button(&self, zxid: Zxid) -> Group {
        let write = grid::content(self.scene, zxid).unwrap_or_default();
        let label = self.scene.texts.fill(Key::StageFollowEntry, &[("zxid", &zxid), ("write", &write)]);
        Group::new(zxid, "log-column").class(AT_ONCE).button(label, Action::Follow(Thread::Entry(zxid)))
    }
}

/// `None` where entries of Raft compete for an index.
fn common_zxid(column: &Column) -> Option<Zxid> {
    let zxid = column.cells.first()?.1.zxid;
    column.cells.iter().all(|(_, cell)| cell.zxid == zxid).then_some(zxid)
}

/// An entry that drops out of its row. Its crossed-out place stays for a while, so a still picture tells the same.
fn falling(server: ServerId, cell: &Cell, area: Area, size: f64) -> Group {
    let entry = parts::entry(&format!("falling-{server}-{}", cell.zxid), area, size, EntryState::Discarded, "");
    Group { opacity: 0.0, ..entry }.at(area.middle().moved(size, size * FALL)).coming_from(Some(area.middle()))
}
