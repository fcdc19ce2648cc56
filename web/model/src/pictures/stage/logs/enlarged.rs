//! The view Logs. With the whole picture, the logs also have the servers' roles, the zxids and the paths.

use super::table::{self, Table};
use super::{grid, repair};
use crate::action::View;
use crate::drawing::{Anchor, Group};
use crate::geometry::Area;
use crate::islands::Island;
use crate::pictures::diagrams::roster::{self, Rows};
use crate::pictures::diagrams::sheet::{self, Sheet};
use crate::pictures::log_entries;
use crate::pictures::stage::StageCanvas;
use crate::pictures::stage::regions::{COUNT, EPOCHS, TITLE};
use crate::texts::Key;
use zebu_core::id::Zxid;

/// In type sizes: the least and the greatest width that the type is chosen for, and the height of a row.
const WIDTH: (f64, f64) = (42.0, 60.0);
const ROW: f64 = 2.8;
/// The title and the key need this width, however few columns there are.
const KEY_WIDTH: f64 = 31.0;

impl StageCanvas<'_> {
    pub(in crate::pictures::stage) fn enlarged_logs(&mut self, islands: &[Island<'_>]) -> Group {
        let scene = self.scene;
        let columns = grid::columns(scene);
        if columns.is_empty() {
            return roster::empty(scene, View::Logs, &scene.texts.t(Key::LogsNone));
        }

        let attention = self.attention(islands, &columns);
        let columns = table::enlarged_columns(self, columns);
        let beside = roster::NAME_WIDTH + table::AROUND_ENLARGED;
        let needed = table::needed_width(&columns);
        // The zxids have the epoch too, so its name only helps where another begins. Raft's entries name their terms.
        let epoch_of = |column: Option<&grid::Column<'_>>| column?.common_zxid().map(Zxid::epoch);
        let names_epochs = log_entries::is_zab(scene) && epoch_of(columns.first()) != epoch_of(columns.last());
        let headings = if names_epochs { EPOCHS * 2.0 } else { EPOCHS };
        let height = TITLE + headings + COUNT + ROW * scene.view.servers.len() as f64;
        let mut sheet = Sheet::new(scene, (beside + needed).clamp(WIDTH.0, WIDTH.1), height);
        sheet.limit_width((beside + needed * table::MAX_STRETCH).max(KEY_WIDTH));
        self.regions.type_size = sheet.size;

        let title = sheet.take_top(TITLE);
        let epochs = names_epochs.then(|| sheet.take_top(EPOCHS));
        let positions = sheet.take_top(EPOCHS);
        let footer = sheet.take_bottom(COUNT);
        let rows = Rows::new(&sheet, scene.view.servers.len());
        let area = Area { left: rows.body.left, ..sheet.free };
        let has_remarks = attention.is_some() || self.has_remarks(islands);
        let table = Table::enlarged(self, &sheet, columns, attention, area, has_remarks);

        let mut logs = sheet::root(View::Logs);
        sheet.write(&mut logs, title, self.side_type(), Anchor::Start, ("soft-text", &scene.texts.t(Key::StageLogs)));
        rows.draw(&sheet, &mut logs, &|_, _| {});
        // The yellow mark lies on the rows, but must not hide where the network is cut.
        let cuts: Vec<_> = logs.groups.extract_if(.., |group| group.key.starts_with(roster::PARTITION)).collect();
        self.add_table(&mut logs, islands, &table);
        logs.groups.extend(cuts);
        logs.add(self.earlier_ends(&sheet, &table));
        logs.add(self.entry_key(&table, title));
        if let Some(epochs) = epochs {
            logs.add(self.epochs(&table, epochs));
        }
        logs.add(self.positions(&table, positions));
        if !self.is_repair_the_news() {
            logs.add(self.footer(islands, footer, 1));
        }
        logs
    }

    /// Whether a log has just been repaired, and nothing is left to count. An old commit would only distract then.
    fn is_repair_the_news(&self) -> bool {
        let servers = &self.scene.view.servers;
        let is_repaired = |server| repair::span(self.scene, server).is_some_and(|span| span.is_repair);
        servers.iter().any(is_repaired)
            && servers.iter().all(|server| server.outstanding.is_empty())
            && self.raft_warning().is_none()
    }

    /// Where the logs end that have nothing in the columns.
    fn earlier_ends(&self, sheet: &Sheet<'_>, table: &Table<'_>) -> Group {
        let mut ends = Group::new("ends", "");
        for (server, row) in &table.rows {
            if server.logged == Zxid::ZERO || table.cells_of(server.id).next().is_some() {
                continue;
            }

            let wordings =
                [Key::LogsEnds, Key::LogsEndsShort].map(|key| self.scene.texts.fill(key, &[("zxid", &server.logged)]));
            let fitting = wordings.into_iter().find(|words| sheet.fits(words, row.width()));
            let words = fitting.unwrap_or_else(|| "…".into());
            let mut end = Group::new(server.id, "").class_if(self.scene.highlight.fades_server(server.id), "is-faded");
            sheet.write(&mut end, *row, sheet.small, Anchor::Start, ("soft-text", &words));
            ends.add(end);
        }
        ends
    }
}
