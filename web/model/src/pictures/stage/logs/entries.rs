//! The boxes of the entries. A new one comes from its server, or in a repair from the leader's row.

use super::grid::{Cell, EntryStatus, LogPosition};
use super::table::{LogScale, Table};
use crate::action::Action;
use crate::drawing::glide::AT_ONCE;
use crate::drawing::parts::{self, EntryState};
use crate::drawing::{Anchor, Group, point, text};
use crate::follow::Thread;
use crate::follow::reaction::Cause;
use crate::geometry::{Area, Point};
use crate::pictures::colours::epoch_class;
use crate::pictures::diagrams::sheet::Sheet;
use crate::pictures::log_entries::{self, find};
use crate::pictures::stage::StageCanvas;
use crate::texts::Key;
use std::rc::Rc;
use zebu_core::collections::BTreeMap;
use zebu_core::id::{ServerId, Zxid};
use zebu_core::sim::view::{DisplayState, ServerView};

/// How far an entry that is cut falls, in type sizes.
const FALL: f64 = 5.0;

/// The look of a status, and the text that explains it.
pub(super) fn look(status: EntryStatus) -> (EntryState, Key) {
    match status {
        EntryStatus::Applied => (EntryState::Committed, Key::LogsApplied),
        EntryStatus::Committed => (EntryState::Proposed, Key::LogsUnapplied),
        EntryStatus::Proposed => (EntryState::Proposed, Key::LogsProposed),
        EntryStatus::Void | EntryStatus::Removed => (EntryState::Discarded, Key::LogsDiscarded),
        EntryStatus::Erased => (EntryState::Discarded, Key::LogsErased),
        EntryStatus::InSnapshot => (EntryState::InSnapshot, Key::LogsSnapshot),
    }
}

impl<'a> StageCanvas<'a> {
    /// For texts that get smaller type before they are shortened.
    pub(super) fn sheet(&self, size: f64, free: Area) -> Sheet<'a> {
        let small = (size * 0.8).round().max(self.scene.smallest_type);
        Sheet { scene: self.scene, size, small, free, is_narrow: !self.regions.is_wide }
    }

    /// Column by column, so that a new entry passes over the older ones.
    pub(super) fn entries(&mut self, table: &Table<'_>) -> Group {
        let mut entries = Group::new("entries", "");
        for (server, row) in &table.rows {
            self.add_snapshot(&mut entries, table, server, *row);
        }

        for (index, (column, across)) in table.columns.iter().enumerate() {
            for (server, row) in &table.rows {
                let Some(cell) = column.cell(server.id) else { continue };
                let area = table.cell(*row, *across);
                self.entry_places.insert((server.id, cell.zxid), area.middle());
                if cell.status == EntryStatus::InSnapshot {
                    continue;
                }

                let entry = self.entry(table, server, column.position, cell, area);
                if self.is_under_load() {
                    entries.add(Group { key: format!("{}-{index}", server.id), ..entry }.class(AT_ONCE));
                } else if cell.status.is_gone() {
                    entries.add(Group { key: format!("removed-{}", entry.key), ..entry });
                    entries.add(falling(server.id, cell, area, table.type_size));
                } else {
                    entries.add(entry.coming_from(self.source(table, server, cell, *across)));
                }
            }
        }
        entries
    }

    fn entry(
        &self,
        table: &Table<'_>,
        server: &ServerView,
        position: LogPosition,
        cell: &Cell<'_>,
        area: Area,
    ) -> Group {
        let key = format!("{}-{}", server.id, cell.zxid);
        let entry = match table.scale {
            LogScale::Part => parts::entry(&key, area, table.type_size, look(cell.status).0, &cell.content),
            LogScale::Enlarged => self.card(&self.sheet(table.type_size, area), &key, server, position, cell),
        };

        let highlight = self.scene.highlight;
        entry
            .class(epoch_class(cell.zxid.epoch()))
            .class_if(self.is_being_written(server, cell.zxid), "is-waiting")
            .class_if(table.attention.is_some_and(|attention| attention.is_on_cell(cell)), "is-marked")
            .class_if(highlight.fades_server(server.id) || highlight.fades_zxid(cell.zxid), "is-faded")
    }

    /// An entry that fills the sheet, with a second line if that has room.
    fn card(&self, sheet: &Sheet<'_>, key: &str, server: &ServerView, position: LogPosition, cell: &Cell<'_>) -> Group {
        let (texts, zxid, area) = (self.scene.texts, cell.zxid, sheet.free);
        let (state, meaning) = look(cell.status);
        let acks = self.ack_count(server, zxid);

        let mut main = cell.content.clone();
        let details = match position {
            LogPosition::Zxid(_) if cell.status.is_gone() => vec![texts.t(meaning)],
            LogPosition::Zxid(_) => acks.clone(),
            LogPosition::Index(_) | LogPosition::Removed(_) if sheet.has_two_lines(area) => {
                let term = texts.fill(Key::RosterTerm, &[("n", &zxid.epoch())]);
                vec![format!("{zxid} · {term}"), zxid.to_string()]
            }
            LogPosition::Index(_) | LogPosition::Removed(_) => {
                main = format!("{zxid} {main}");
                Vec::new()
            }
        };
        let detail = details.iter().find(|words| sheet.fits(words, area.width() - sheet.size * 0.5));

        let mut card = sheet.card(key, area, state, &main, detail.map_or("", String::as_str));
        if cell.status == EntryStatus::Committed {
            card.add(parts::tick(area, sheet.size));
        }
        let count = acks.first().map_or_default(|words| format!(" · {words}"));
        card.label(format!("{zxid} {} · {}{count}", cell.content, texts.t(meaning)))
    }

    /// How many ACKs a leader has for an open proposal: in words, and shorter. Otherwise nothing.
    fn ack_count(&self, server: &ServerView, zxid: Zxid) -> Vec<String> {
        let texts = self.scene.texts;
        // During a reconfiguration one number would mislead. The counts below the logs have both.
        let is_joint = server.details.members.as_ref().is_some_and(|members| members.proposed.is_some());
        if server.state != DisplayState::Leading || self.scene.is_asking || is_joint {
            return Vec::new();
        }
        let Some((_, by)) = server.outstanding.iter().find(|(open, _)| *open == zxid) else { return Vec::new() };

        let (have, need) = (by.len(), server.quorum);
        let key = if have < need { Key::InspectorMeter } else { Key::InspectorMeterFull };
        let mut counts = vec![texts.fill(key, &[("have", &have), ("need", &need)])];
        if !texts.is_weighted {
            counts.push(format!("{have}/{need}"));
        }
        counts
    }

    /// A snapshot has no entries, so the columns of each of its epochs are one box.
    fn add_snapshot(&self, entries: &mut Group, table: &Table<'_>, server: &ServerView, row: Area) {
        let cells: Vec<_> = table.columns.iter().map(|(column, across)| (column.cell(server.id), *across)).collect();
        let epoch_of =
            |cell: Option<&Cell<'_>>| Some(cell.filter(|cell| cell.status == EntryStatus::InSnapshot)?.zxid.epoch());

        for run in cells.chunk_by(|(one, _), (next, _)| epoch_of(*one) == epoch_of(*next)) {
            let (Some((cell, first)), Some((_, last))) = (run.first(), run.last()) else { continue };
            let Some(epoch) = epoch_of(*cell) else { continue };
            let area = table.cell(row, Area { right: last.right, ..*first });
            let key = format!("snapshot-{}-{}", server.id, cell.map_or(Zxid::ZERO, |cell| cell.zxid));

            let mut snapshot = parts::entry(&key, area, table.type_size, EntryState::InSnapshot, "")
                .class(epoch_class(epoch))
                .class_if(self.scene.highlight.fades_server(server.id), "is-faded")
                .class_if(self.is_under_load(), AT_ONCE);
            self.write_snapshot(&mut snapshot, table, server, run, area);
            entries.add(snapshot);
        }
    }

    /// Below zxids it has its name. Otherwise it has the values, by which its columns are known.
    fn write_snapshot(
        &self,
        snapshot: &mut Group,
        table: &Table<'_>,
        server: &ServerView,
        run: &[(Option<&Cell<'_>>, Area)],
        area: Area,
    ) {
        let (texts, sheet) = (self.scene.texts, self.sheet(table.type_size, area));
        let inside = Area::around(Point::default(), area.width() - sheet.size * 0.7, area.height());
        if table.scale == LogScale::Enlarged {
            let whole = texts.fill(Key::LogsSnapshotUpto, &[("zxid", &server.snapshot)]);
            let names = [whole.clone(), texts.t(Key::LogsSnapshot)];
            snapshot.label = Some(whole);
            if let Some(name) = names.into_iter().find(|name| sheet.fits(name, inside.width())) {
                return sheet.write(snapshot, inside, sheet.size, Anchor::Middle, ("entry-text", &name));
            }
        }

        for (cell, across) in run {
            let Some(cell) = cell else { continue };
            let at = point(across.middle().x - area.middle().x, 0.0);
            let content = text::fit(&cell.content, sheet.size, across.width() - sheet.size * 0.3);
            snapshot.text("entry-text", at, sheet.size, Anchor::Middle, &content);
        }
    }

    /// The run stands just before a followed event. If that is the end of a sync, the disk has finished already.
    pub(super) fn is_being_written(&self, server: &ServerView, zxid: Zxid) -> bool {
        let has_finished = self.reaction().is_some_and(|reaction| {
            reaction.cause == Cause::Disk
                && reaction.is_at(server.id)
                && reaction.zxid().is_none_or(|last| zxid <= last)
        });
        server.protocol.is_none() && !has_finished && find(server, zxid).is_some_and(|cell| !cell.synced)
    }

    /// Where a new entry comes from. An old one only comes into sight.
    fn source(&self, table: &Table<'_>, server: &ServerView, cell: &Cell<'_>, column: Area) -> Option<Point> {
        let is_old = log_entries::earlier(self.scene, server.id)
            .is_some_and(|before| find(before, cell.zxid).is_some() || cell.zxid <= before.snapshot);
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
    pub(super) fn column_buttons(&self, table: &Table<'_>) -> Group {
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
        let write = log_entries::content(self.scene, zxid).unwrap_or_default();
        let label = self.scene.texts.fill(Key::StageFollowEntry, &[("zxid", &zxid), ("write", &write)]);
        Group::new(zxid, "log-column").class(AT_ONCE).button(label, Action::Follow(Thread::Entry(zxid)))
    }
}

/// An entry that drops out of its row. Its crossed-out place stays, so a still picture tells the same.
fn falling(server: ServerId, cell: &Cell<'_>, area: Area, size: f64) -> Group {
    let entry = parts::entry(&format!("falling-{server}-{}", cell.zxid), area, size, EntryState::Discarded, "");
    Group { opacity: 0.0, ..entry }.at(area.middle().moved(size, size * FALL)).coming_from(Some(area.middle()))
}
