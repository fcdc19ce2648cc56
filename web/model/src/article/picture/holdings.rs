//! A row for each server, with what it has written down: the seat, or its log.

use super::FigureCanvas;
use super::places::TITLE;
use crate::article::facts::{FREE, LogEntry, Role, Server};
use crate::article::figure::FigureTopic;
use crate::drawing::parts::{self, EntryState};
use crate::drawing::{Anchor, Group, point, text};
use crate::geometry::{Area, Point};
use crate::pictures::stage::seat;
use crate::texts::Key;

/// In type sizes: an entry, the distance between two, and the room for the number of a server.
const ENTRY: (f64, f64) = (2.8, 1.7);
const PITCH: f64 = 3.2;
const NUMBER: f64 = 1.9;

impl FigureCanvas<'_> {
    pub(super) fn holdings(&self) -> Group {
        let (facts, size, area) = (self.subject.facts, self.size, self.places.holdings);
        let is_seat = self.subject.figure.topic.is_about_seat();
        let count = facts.servers.len() as f64;
        let row_height = ((area.height() - TITLE * size) / count).min(size * if is_seat { 4.4 } else { 2.8 });
        let top = area.middle().y - (row_height * count - TITLE * size) / 2.0;

        let mut panel = Group::new("holdings", "");
        let title = self.subject.texts.t(self.title());
        panel.text("soft-text", point(area.left, top - size * 0.9), size, Anchor::Start, &title);

        for (index, server) in facts.servers.iter().enumerate() {
            let mut row = Group::new(server.id, "").at(point(area.left, top + (index as f64 + 0.5) * row_height));
            if facts.servers.len() > 1 {
                row.text("bold-text", Point::default(), size * 1.1, Anchor::Start, &server.id.to_string());
            }
            if is_seat {
                row.add(self.seat(server, row_height));
            } else {
                self.write_log(&mut row, server);
            }
            panel.add(row);
        }
        panel
    }

    fn title(&self) -> Key {
        let figure = self.subject.figure;
        match (figure.topic.is_about_seat(), figure.servers) {
            (true, 1) => Key::FigureTitleSeat,
            (true, _) => Key::FigureTitleSeats,
            (false, _) => Key::FigureTitleLogs,
        }
    }

    fn seat(&self, server: &Server, height: f64) -> Group {
        let (key, class, buyer) = match server.log.last() {
            Some(entry) if entry.value != FREE && entry.is_committed => {
                (Key::SeatSold, "is-sold", entry.value.as_str())
            }
            Some(entry) if entry.value != FREE => (Key::SeatNoted, "is-noted", entry.value.as_str()),
            Some(_) | None => (Key::SeatFree, "", ""),
        };
        let scale = height / 4.3;
        let mut seat = Group::new("seat", class).class(seat::colour(buyer));
        seat.add(seat::chair(buyer, scale).at(point(NUMBER * self.size + scale * 2.0, 0.0)));

        let words = self.subject.texts.fill(key, &[("buyer", &buyer)]);
        let at = point((NUMBER + 0.8) * self.size + scale * 4.0, 0.0);
        seat.text("seat-state", at, self.size, Anchor::Start, &words);
        seat
    }

    fn write_log(&self, row: &mut Group, server: &Server) {
        let size = self.size;
        let kept = server.log.iter().map(|entry| (entry, false));
        let entries: Vec<(&LogEntry, bool)> = kept.chain(server.removed.iter().map(|entry| (entry, true))).collect();

        for (column, (entry, is_removed)) in entries.iter().enumerate() {
            let middle = point((NUMBER + ENTRY.0 / 2.0 + column as f64 * PITCH) * size, 0.0);
            row.add(self.entry(entry, *is_removed, Area::around(middle, ENTRY.0 * size, ENTRY.1 * size)));
        }

        let Some(key) = entries.last().and_then(|(entry, is_removed)| self.remark(server, entry, *is_removed)) else {
            return;
        };
        let (words, left) = (self.subject.texts.t(key), (NUMBER + 0.2 + entries.len() as f64 * PITCH) * size);
        if left + text::width(&words, size) <= self.places.holdings.width() {
            let mut remark = Group::new(key, "");
            let class = match key {
                Key::FigureInMemory => "soft-text",
                Key::FigureNewer => "good-text",
                _ => "alarm-text",
            };
            remark.text(class, point(left, 0.0), size, Anchor::Start, &words);
            row.add(remark);
        }
    }

    fn entry(&self, entry: &LogEntry, is_removed: bool, area: Area) -> Group {
        let state = match entry {
            _ if is_removed => EntryState::Discarded,
            LogEntry { is_committed: true, .. } => EntryState::Committed,
            LogEntry { is_committed: false, .. } => EntryState::Proposed,
        };
        parts::entry(&entry.value, area, self.size, state, &entry.value)
            .class(self.epoch_colour(entry.zxid.epoch()))
            .class_if(self.is_only_in_memory(entry) && !is_removed, "is-waiting")
    }

    fn is_only_in_memory(&self, entry: &LogEntry) -> bool {
        self.subject.figure.topic == FigureTopic::Disks && !entry.is_on_disk
    }

    fn remark(&self, server: &Server, entry: &LogEntry, is_removed: bool) -> Option<Key> {
        let (facts, topic) = (self.subject.facts, self.subject.figure.topic);
        let is_confirmed = facts.confirmed().any(|write| write.value == entry.value);
        let is_left_behind = || {
            let is_replaced = facts.leaderships.last().is_some_and(|latest| latest.epoch > entry.zxid.epoch());
            is_replaced && facts.holders(&entry.value).len() == 1
        };
        let is_latest = facts.leaderships.last().is_some_and(|latest| latest.leader == server.id);
        let is_rival = || is_latest && facts.confirmed().any(|write| !server.has(&write.value));
        let votes = |server: &Server| matches!(server.role, Role::Looking(_));
        let is_newer = || votes(server) && facts.servers.iter().any(|other| votes(other) && !other.has(&entry.value));

        if is_removed {
            Some(match topic {
                _ if is_confirmed => Key::FigureLost,
                FigureTopic::Disks => Key::FigureGone,
                _ => Key::FigureRemoved,
            })
        } else if self.is_only_in_memory(entry) {
            Some(Key::FigureInMemory)
        } else if topic == FigureTopic::Commit && is_confirmed && facts.holders(&entry.value).len() == 1 {
            Some(Key::FigureOnlyCopy)
        } else if topic == FigureTopic::Epochs && !entry.is_committed && is_left_behind() {
            Some(Key::FigureNoAck)
        } else if topic == FigureTopic::Epochs && is_rival() {
            Some(Key::FigureLacksWrite)
        } else if topic == FigureTopic::Votes && is_newer() {
            Some(Key::FigureNewer)
        } else {
            None
        }
    }
}
