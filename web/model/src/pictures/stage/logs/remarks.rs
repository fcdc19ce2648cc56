//! A few words after each row: how far the open write has come, what has become of one, or why a vote has changed.

use super::fates;
use super::repair::{self, Span};
use super::table::{LogScale, Table};
use crate::drawing::glide::AT_ONCE;
use crate::drawing::{Anchor, Group, point, text};
use crate::follow::message::Meaning;
use crate::follow::reaction::Reaction;
use crate::geometry::Area;
use crate::islands::Island;
use crate::live::knowledge;
use crate::pictures::colours::candidate_class;
use crate::pictures::diagrams::{events, roster};
use crate::pictures::log_entries;
use crate::pictures::stage::StageCanvas;
use crate::pictures::stage::server::vote_of;
use crate::texts::Key;
use zebu_core::id::Zxid;
use zebu_core::sim::spec::Protocol;
use zebu_core::sim::view::protocol::StepKind;
use zebu_core::sim::view::{DisplayState, Flight, Place, ServerView};
use zebu_core::stream::message::Transaction;

struct LogRemark {
    class: &'static str,
    /// From the longest to the shortest. The first that has room is written, so none is ever cut off.
    wordings: Vec<String>,
    /// A second line, for the enlarged logs.
    detail: String,
}

impl LogRemark {
    fn new(class: &'static str, words: String) -> LogRemark {
        LogRemark { class, wordings: vec![words], detail: String::new() }
    }

    fn or_shorter(mut self, words: String) -> LogRemark {
        self.wordings.push(words);
        self
    }
}

impl StageCanvas<'_> {
    pub(super) fn remarks(&self, islands: &[Island<'_>], table: &Table<'_>) -> Group {
        let mut remarks = Group::new("remarks", "");
        for island in islands {
            let open = self.open_entry(island);
            for server in &island.servers {
                let Some(row) = table.row(server.id) else { continue };
                let span = if table.scale == LogScale::Enlarged { repair::span(self.scene, server) } else { None };
                let remark = match span {
                    Some(span) => {
                        remarks.add(frame(table, server, row, &span));
                        let class = if span.is_repair { "good-text" } else { "bold-text" };
                        Some(LogRemark { detail: span.detail, ..LogRemark::new(class, span.title) })
                    }
                    None => self.remark(server, island, open, table.scale),
                };

                if let Some(remark) = remark {
                    remarks.add(self.written(table, server, row, &remark));
                }
            }
        }
        remarks
    }

    /// Whether a row of the enlarged logs has words after it.
    pub(super) fn has_remarks(&self, islands: &[Island<'_>]) -> bool {
        islands.iter().any(|island| {
            island.servers.iter().any(|server| {
                repair::span(self.scene, server).is_some()
                    || self.remark(server, island, self.open_entry(island), LogScale::Enlarged).is_some()
            })
        })
    }

    fn written(&self, table: &Table<'_>, server: &ServerView, row: Area, remark: &LogRemark) -> Group {
        let size = self.side_type();
        // The arrow between two compared logs passes before the words.
        let gap = size * if table.scale == LogScale::Enlarged && vote_of(server).is_none() { 0.7 } else { 1.1 };
        let start = point(row.right + gap, row.middle().y);
        let room = table.area.right - start.x + size * 0.3;
        let colour = vote_of(server).map_or("e0", |vote| candidate_class(vote.leader));
        let mut group = Group::new(server.id, "log-remark").class(colour).class(AT_ONCE).at(start);

        let area = Area::new(0.0, -row.height() / 2.0, room, row.height());
        let sheet = self.sheet(size, area);
        let smallest = (size * 0.8).ceil().max(self.scene.smallest_type);
        if let Some(words) = remark.wordings.iter().find(|words| text::width(words, smallest) <= room) {
            let has_detail = table.scale == LogScale::Enlarged && sheet.fits(&remark.detail, room);
            let detail = if has_detail { remark.detail.as_str() } else { "" };
            sheet.write_pair(&mut group, area, Anchor::Start, (remark.class, words), ("", detail));
        }
        group
    }

    /// The most important thing that there is to say about a log.
    fn remark(
        &self,
        server: &ServerView,
        island: &Island<'_>,
        open: Option<Zxid>,
        scale: LogScale,
    ) -> Option<LogRemark> {
        let t = self.scene.texts;
        if server.state != DisplayState::Down && !knowledge::has_details(self.scene.mirror, server.id) {
            return Some(LogRemark::new("soft-text", t.t(Key::ServerUnknown)));
        }
        if self.has_lost_data(server) {
            return Some(LogRemark::new("alarm-text", t.t(Key::FilesDamaged)));
        }
        if let Some(reason) = self.reason_for_vote(server, island) {
            return Some(LogRemark::new("epoch-text", reason));
        }
        if let Some(removal) = self.removal_remark(server, scale) {
            return Some(removal);
        }
        if let Some(promise) = self.promise(server) {
            let short = t.fill(Key::LogsPromised, &[("n", &server.accepted)]);
            return Some(LogRemark::new("bold-text", promise).or_shorter(short));
        }
        // Enlarged, the server's name says so.
        if server.state == DisplayState::Down && scale == LogScale::Part && !self.has_logged_commit(server) {
            let is_unknown = knowledge::is_unknown(self.scene.mirror, server.id);
            return Some(LogRemark::new(
                "soft-text",
                t.t(if is_unknown { Key::ServerUnknown } else { Key::ServerStopped }),
            ));
        }
        self.fate_remark(server, scale).or_else(|| self.work_remark(server, open))
    }

    fn removal_remark(&self, server: &ServerView, scale: LogScale) -> Option<LogRemark> {
        let removals = fates::removals(self.scene, server);
        let removal =
            removals.iter().filter(|removal| !removal.transaction.is_session()).max_by_key(|removal| removal.zxid)?;
        let keys = if removal.is_by_crash {
            [Key::LogsErasedWrite, Key::LogsErased]
        } else {
            [Key::ServerDropped, Key::LogsDiscarded]
        };
        Some(self.about_write("alarm-text", keys, removal.transaction, scale))
    }

    /// A write in this log that waits for a majority, or one that has outlived its leader.
    fn fate_remark(&self, server: &ServerView, scale: LogScale) -> Option<LogRemark> {
        let t = self.scene.texts;
        // While messages are followed, the remarks are about the disks.
        if self.keeps_answer() || self.is_under_load() || self.scene.options.follows {
            return None;
        }

        if let Some(entry) = fates::waiting(self.scene, server) {
            let is_counted = |leader: &ServerView| leader.outstanding.iter().any(|(open, _)| *open == entry.zxid);
            let remark = if self.scene.view.servers.iter().any(is_counted) {
                self.about_write("bold-text", [Key::LogsWaits, Key::LogsWaitsShort], &entry.transaction, scale)
            } else {
                // Its leader has given up, so nobody waits for its ACKs.
                LogRemark::new("bold-text", t.t(Key::LogsUncommitted))
            };
            return Some(LogRemark { detail: t.t(Key::LogsWaitsWhy), ..remark });
        }

        if roster::leader(self.scene.view)?.id != server.id {
            return None;
        }
        self.survival_remark(scale)
    }

    fn survival_remark(&self, scale: LogScale) -> Option<LogRemark> {
        let t = self.scene.texts;
        let survivors = fates::survivors(self.scene);
        let names: Vec<String> = survivors.iter().map(|write| self.name_of(&write.transaction, scale)).collect();
        let remark = match names.as_slice() {
            [] => return None,
            [write] => LogRemark::new("good-text", t.fill(Key::LogsSurvived, &[("write", write)])),
            _ => LogRemark {
                detail: names.join(", "),
                ..LogRemark::new("good-text", t.fill(Key::SummaryCommitted, &[("n", &names.len())]))
            },
        };
        Some(remark.or_shorter(t.t(Key::LogsSurvivedShort)))
    }

    fn about_write(
        &self,
        class: &'static str,
        [long, short]: [Key; 2],
        write: &Transaction,
        scale: LogScale,
    ) -> LogRemark {
        let t = self.scene.texts;
        LogRemark::new(class, t.fill(long, &[("write", &self.name_of(write, scale))])).or_shorter(t.t(short))
    }

    fn name_of(&self, write: &Transaction, scale: LogScale) -> String {
        match scale {
            LogScale::Part => self.content(write),
            LogScale::Enlarged => log_entries::label(self.scene.texts, write),
        }
    }

    /// What its disk is doing, or has just done.
    fn work_remark(&self, server: &ServerView, open: Option<Zxid>) -> Option<LogRemark> {
        let t = self.scene.texts;
        if let Some(key) = open.and_then(|zxid| self.progress(server, zxid)) {
            return Some(LogRemark::new("soft-text", t.t(key)));
        }
        if self.is_being_written(server, server.logged) && !self.is_under_load() {
            return Some(LogRemark::new("soft-text", t.t(Key::StageWriting)));
        }
        if self.has_logged_commit(server) {
            return Some(LogRemark::new("bold-text", t.t(Key::StageLoggedCommit)).or_shorter(t.t(Key::CommitCommit)));
        }
        if let Some(repair) = self.repair(server) {
            return Some(LogRemark::new("bold-text", repair));
        }

        let is_empty = server.logged == Zxid::ZERO && server.log.is_empty() && self.scene.mirror.is_none();
        is_empty.then(|| LogRemark::new("soft-text", t.t(Key::LogsEmpty)))
    }

    /// The decision of a coordinator of two-phase commit is on its disk, but is no entry.
    fn has_logged_commit(&self, server: &ServerView) -> bool {
        let mut own = events::steps(self.scene.events).filter(|(at, _)| *at == server.id).map(|(_, step)| step.kind);
        self.scene.world.spec().protocol == Protocol::TwoPhaseCommit
            && own.find(|kind| matches!(kind, StepKind::Begins | StepKind::DecidesCommit))
                == Some(StepKind::DecidesCommit)
    }

    /// The entry that is followed, or else the oldest one that waits for ACKs.
    pub(super) fn open_entry(&self, island: &Island<'_>) -> Option<Zxid> {
        if !self.is_counting(island) {
            return None;
        }
        let followed = self.reaction().and_then(Reaction::zxid);
        followed.or_else(|| Some(island.leader?.outstanding.first()?.0))
    }

    fn progress(&self, server: &ServerView, zxid: Zxid) -> Option<Key> {
        if server.protocol.is_some() {
            return None;
        }
        if log_entries::find(server, zxid).is_some() {
            return Some(if self.is_being_written(server, zxid) { Key::StageWriting } else { Key::StageOnDisk });
        }

        let brings_it = |flight: &Flight| {
            flight.to == Place::Server(server.id)
                && !flight.lost
                && Meaning::of(&flight.message) == Meaning::Proposal(zxid)
        };
        self.scene.view.flights.iter().any(brings_it).then_some(Key::StageOnItsWay)
    }
}

/// The outline around the entries of a span.
fn frame(table: &Table<'_>, server: &ServerView, row: Area, span: &Span) -> Group {
    let mut frame = Group::new(format!("frame-{}", server.id), "");
    let cells = table.cells_of(server.id);
    let mut inside = cells.filter(|(cell, _)| span.entries.contains(&cell.zxid) && !cell.status.is_gone());
    let Some((_, first)) = inside.next() else { return frame };
    let right = inside.next_back().map_or(first.right, |(_, last)| last.right);

    let area = table.cell(row, Area { right, ..first }).grown(table.type_size * 0.15);
    frame.rect(if span.is_repair { "diagram-mark" } else { "log-memory" }, area, table.type_size * 0.42);
    frame
}
