//! The logs of all servers, aligned by zxid: a part of the stage, or enlarged to the whole picture.

mod attention;
mod enlarged;
mod entries;
mod fates;
mod grid;
mod headings;
mod key;
mod marker;
mod remarks;
mod repair;
mod table;
#[cfg(test)]
mod tests;
mod votes;

use super::StageCanvas;
use super::regions::{self, COUNT, EPOCHS, TITLE};
use crate::action::View;
use crate::drawing::{Anchor, Group, point, text};
use crate::follow::rules::RulesTopic;
use crate::geometry::Area;
use crate::islands::Island;
use crate::pictures::diagrams::roster;
use crate::pictures::diagrams::sheet::SheetTally;
use crate::pictures::log_entries;
use crate::texts::Key;
use grid::EntryStatus;
use table::{LogScale, Table};
use zebu_core::id::Zxid;
use zebu_core::sim::view::{DisplayState, ServerView};

impl<'a> StageCanvas<'a> {
    /// The logs as a part of the stage.
    pub(super) fn logs(&mut self, islands: &[Island<'_>], mut area: Area) -> Group {
        let size = self.regions.type_size;
        let count_rows = regions::counts(self.regions.is_wide, self.scene);
        let title = area.take_top(TITLE * size);
        let heading = area.take_top(EPOCHS * size);
        let footer = area.take_bottom(COUNT * size * count_rows as f64);

        let columns = grid::columns(self.scene);
        let attention = self.attention(islands, &columns);
        let table = Table::in_part(self, columns, attention, area);

        let mut logs = Group::new("logs", "stage-logs");
        logs.add(self.part_title(&self.scene.texts.t(Key::StageLogs), View::Logs, title));
        logs.add(stopped_rows(&table));
        self.add_table(&mut logs, islands, &table);
        logs.add(numbers(&table));
        logs.add(self.entry_key(&table, title));
        logs.add(if self.needs_zxid_headings() {
            self.positions(&table, heading)
        } else {
            self.epochs(&table, heading)
        });
        logs.add(self.footer(islands, footer, count_rows));
        if self.marks.can_follow && self.deployment.is_none() {
            logs.add(self.column_buttons(&table));
        }
        logs
    }

    /// Whether an entry is written as its zxid. The rules of elections and recoveries go by zxids. The writes of a load
    /// have nothing else to say.
    pub(super) fn shows_zxids(&self) -> bool {
        self.scene.options.details
            || self.deployment.is_some()
            || matches!(self.topic(), Some(RulesTopic::Election | RulesTopic::Recovery))
    }

    /// Whether the words above the picture name an entry that could not be found otherwise.
    fn needs_zxid_headings(&self) -> bool {
        let is_named = self.marks.names_zxid || !self.scene.highlight.zxids.is_empty();
        is_named && !self.shows_zxids()
    }

    /// What both scales have, from the lowest layer to the highest.
    fn add_table(&mut self, logs: &mut Group, islands: &[Island<'_>], table: &Table<'_>) {
        logs.add(self.marker(table));
        logs.add(self.omissions(table));
        logs.add(self.remarks(islands, table));
        logs.add(self.entries(table));
    }

    /// The counts, unless they would hide why an entry of Raft is not safe.
    fn footer(&mut self, islands: &[Island<'_>], mut area: Area, rows: usize) -> Group {
        let Some((warning, tally)) = self.raft_warning() else { return self.counts(islands, area, rows) };
        let row = area.take_top(area.height() / rows as f64);
        self.sheet(self.side_type(), row).verdict("warning", row, tally, ("alarm-text", &warning))
    }

    /// The sentence, and the copies that it is about.
    fn raft_warning(&self) -> Option<(String, Option<SheetTally<'a>>)> {
        let scene = self.scene;
        if !log_entries::is_raft(scene) {
            return None;
        }
        let leader = roster::leader(scene.view)?;
        if let Some(zxid) = self.missing_at_leader() {
            return Some((scene.texts.fill(Key::LogsMissing, &[("zxid", &zxid)]), None));
        }

        let (zxid, copies) = leader.outstanding.first()?;
        if copies.len() < leader.quorum || zxid.epoch() >= leader.epoch || scene.is_asking {
            return None;
        }
        let tally = SheetTally { answered: copies, need: leader.quorum, voters: roster::voters(scene.view) };
        Some((scene.texts.fill(Key::LogsEarlierTerm, &[("zxid", zxid)]), Some(tally)))
    }

    /// A committed entry that Raft's leader doesn't have, although it leads a later term. Only a broken rule allows that.
    fn missing_at_leader(&self) -> Option<Zxid> {
        let leader = roster::leader(self.scene.view).filter(|_| log_entries::is_raft(self.scene))?;
        let earlier = self.scene.view.servers.iter().filter(|server| server.epoch <= leader.epoch);
        earlier
            .map(|server| server.committed)
            .find(|last| *last > Zxid::ZERO && log_entries::find(leader, *last).is_none())
    }

    /// Signs for the entries that are left out.
    fn omissions(&self, table: &Table<'_>) -> Group {
        let size = table.type_size;
        let mut omissions = Group::new("omissions", "");
        for (server, row) in &table.rows {
            let mut signs = Group::new(server.id, "");
            let y = row.middle().y;
            if self.has_older(table, server) {
                signs.text("soft-text", point(row.left - size * 0.25, y), size, Anchor::End, "…");
            }

            let newest = table.cells_of(server.id).last().map(|(cell, _)| cell);
            if table.has_newer && newest.is_some_and(|cell| cell.zxid < server.logged) {
                signs.text("soft-text", point(row.right + size * 0.3, y), size, Anchor::End, "…");
            }
            omissions.add(signs);
        }
        omissions
    }

    fn has_older(&self, table: &Table<'_>, server: &ServerView) -> bool {
        let oldest = table.cells_of(server.id).next().map(|(cell, _)| cell);
        // Enlarged, an empty row says where its log ends, and a snapshot is one box for all that came before.
        if table.scale == LogScale::Enlarged && oldest.is_none_or(|cell| cell.status == EntryStatus::InSnapshot) {
            return false;
        }

        let oldest = oldest.map(|cell| cell.zxid);
        let is_older = |zxid: Zxid| zxid > Zxid::ZERO && oldest.is_none_or(|oldest| zxid < oldest);
        let counts_sessions = self.shows_zxids() || table.scale == LogScale::Enlarged;
        let first = server.log.iter().find(|cell| counts_sessions || !cell.transaction.is_session());

        // A server forgets the start of a long log, but counters have no gaps.
        let has_forgotten = server.protocol.is_none() && oldest.is_some_and(|oldest| oldest.counter() > 1);
        (counts_sessions && has_forgotten) || is_older(server.snapshot) || first.is_some_and(|cell| is_older(cell.zxid))
    }
}

/// A stopped server has a grey row. Its entries keep their look, because its disk keeps them.
fn stopped_rows(table: &Table<'_>) -> Group {
    let size = table.type_size;
    let mut shades = Group::new("stopped", "");
    for (server, row) in table.rows.iter().filter(|(server, _)| server.state == DisplayState::Down) {
        let mut shade = Group::new(server.id, "");
        shade.rect(
            "roster-shade",
            Area { left: table.area.left - size * 0.25, right: table.area.right, ..*row },
            size * 0.3,
        );
        shades.add(shade);
    }
    shades
}

fn numbers(table: &Table<'_>) -> Group {
    let size = table.type_size;
    let mut numbers = Group::new("numbers", "");
    for (server, row) in &table.rows {
        let id = text::fit(&server.id.to_string(), size, size * 2.5);
        let mut number = Group::new(server.id, "");
        number.text("bold-text", point(table.area.left, row.middle().y), size, Anchor::Start, &id);
        numbers.add(number);
    }
    numbers
}
