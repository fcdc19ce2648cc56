//! The files on each server's disk, oldest first: snapshots, logs with their reserved space, and what is not synced.

use super::roster::{self, Rows};
use super::sheet::{self, Sheet};
use crate::action::View;
use crate::drawing::parts::EntryState;
use crate::drawing::{Anchor, Group, point};
use crate::geometry::Area;
use crate::pictures::Scene;
use crate::pictures::colours::epoch_class;
use crate::texts::Key;
use zebu_core::collections::order;
use zebu_core::disk::names::{self, Compression};
use zebu_core::id::Zxid;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::{ReadView, ServerView};

/// The width that a file would like, in type sizes.
const FILE_WIDTH: f64 = 8.6;

/// The most records of a log that get a mark of their own.
const MAX_MARKS: usize = 24;

struct DiskFile {
    /// The zxid in its name.
    zxid: Zxid,
    name: String,
    state: EntryState,
    content: String,
    records: usize,
    /// What the last start did with it.
    read: Option<String>,
    /// Of the newest log: its size in megabytes, with the reserved space.
    reserved: Option<u64>,
}

impl DiskFile {
    /// The reserved space takes a place of its own.
    fn places(&self) -> usize {
        1 + usize::from(self.reserved.is_some())
    }
}

pub fn draw(scene: &Scene<'_>) -> Group {
    let servers = &scene.view.servers;
    let wanted =
        servers.iter().map(|server| files(scene, server).iter().map(DiskFile::places).sum()).fold(2, usize::max);
    let width = roster::NAME_WIDTH + 2.0 + FILE_WIDTH * (wanted.min(4) + 1) as f64;
    let mut sheet = Sheet::new(scene, width, 1.5 + 5.4 * servers.len() as f64);
    let mut root = sheet::root(View::Disk);
    let header = sheet.take_top(1.5);
    let rows = Rows::new(&sheet, servers.len());

    let side = Area { left: rows.body.right - sheet.small * if sheet.is_narrow { 5.5 } else { 9.0 }, ..rows.body };
    let shelf = Area { right: side.left - sheet.size * 0.5, ..rows.body };
    let places = ((shelf.width() / (sheet.size * if sheet.is_narrow { 5.5 } else { 8.0 })) as usize).min(wanted).max(2);
    let heading = sheet::span(header, shelf.left + sheet.size * 0.3, rows.body.width());
    sheet.write(&mut root, heading, sheet.small, Anchor::Start, ("soft-text", &scene.texts.t(Key::FilesHeading)));

    rows.draw(&sheet, &mut root, &|row, server| {
        add_files(&sheet, row, &files(scene, server), shelf, places, wanted > places);
        row.add(epochs_or_unsynced(&sheet, server, side));
    });
    root
}

fn files(scene: &Scene<'_>, server: &ServerView) -> Vec<DiskFile> {
    let (texts, disk) = (scene.texts, &server.details.disk);
    let (read, refused) = recent_start(scene, server);
    let snapshot = |zxid: Zxid, state, read| DiskFile {
        zxid,
        name: names::snapshot(zxid, Compression::None),
        state,
        content: texts.fill(Key::FilesSnapshot, &[("zxid", &zxid)]),
        records: 0,
        read,
        reserved: None,
    };

    // A damaged snapshot needs the place of the reserved space.
    let shows_size = disk.log_size > 0 && refused.is_none();
    let mut files = Vec::new();
    for (index, &(first, last, records)) in disk.logs.iter().enumerate() {
        let replayed = read.filter(|read| read.replayed > 0 && (first..=last).contains(&read.last));
        files.push(DiskFile {
            zxid: first,
            name: names::log(first),
            state: EntryState::Committed,
            content: if first == last { first.to_string() } else { format!("{first} – {last}") },
            records,
            read: replayed.map(|read| texts.fill(Key::FilesReplayed, &[("n", &read.replayed)])),
            reserved: (index + 1 == disk.logs.len() && shows_size).then_some(disk.log_size >> 20),
        });
    }
    for &zxid in &disk.snapshots {
        let loaded = read.filter(|read| read.snapshot == zxid).map(|_| texts.t(Key::FilesLoaded));
        files.push(snapshot(zxid, EntryState::InSnapshot, loaded));
    }
    let refused = refused.filter(|zxid| !disk.snapshots.contains(zxid));
    files.extend(refused.map(|zxid| snapshot(zxid, EntryState::Discarded, Some(texts.t(Key::FilesDamaged)))));

    order::sort_by_key(&mut files, |file| file.zxid);
    // A second snapshot of the same zxid replaces the first.
    files.dedup_by(|one, other| one.name == other.name);
    files
}

/// If a server has just started: what it read, and the snapshot that it found damaged.
fn recent_start(scene: &Scene<'_>, wanted: &ServerView) -> (Option<ReadView>, Option<Zxid>) {
    let (mut read, mut damaged) = (None, None);
    for entry in scene.recent {
        match &*entry.what {
            TraceEvent::Started { server } if *server == wanted.id => read = wanted.details.disk.read,
            TraceEvent::SnapshotRefused { server, refused, .. } if *server == wanted.id => damaged = Some(*refused),
            TraceEvent::Stopped { server, .. } if *server == wanted.id => (read, damaged) = (None, None),
            _ => {}
        }
    }
    (read, damaged)
}

/// Adds the newest files that have room, and counts the others.
fn add_files(sheet: &Sheet<'_>, row: &mut Group, files: &[DiskFile], mut shelf: Area, places: usize, is_crowded: bool) {
    let texts = sheet.scene.texts;
    if files.is_empty() {
        return sheet.write(row, shelf, sheet.small, Anchor::Start, ("soft-text", &texts.t(Key::FilesNone)));
    }

    let fits = |from: &usize| files.iter().skip(*from).map(DiskFile::places).sum::<usize>() <= places;
    let older = (0..files.len()).find(fits).unwrap_or(0);
    if older > 0 {
        let mut count = Group::new("older", "").label(texts.fill(Key::FilesOlder, &[("n", &older)]));
        sheet.write_detail(
            &mut count,
            sheet::span(shelf, shelf.left, sheet.small * 1.6),
            ("soft-text", &format!("+{older}")),
        );
        row.add(count);
    }
    if is_crowded {
        shelf.left += sheet.small * 2.0;
    }

    let place = |index| sheet::column(shelf, index, places, sheet.size * 0.5);
    let mut next = 0;
    for file in files.iter().skip(older) {
        row.add(file.draw(sheet, Area { right: place(next + file.places() - 1).right, ..place(next) }));
        next += file.places();
    }
}

impl DiskFile {
    /// Its name above its contents, and below them what the last start did. A low row has only the contents.
    fn draw(&self, sheet: &Sheet<'_>, area: Area) -> Group {
        let (texts, size, line) = (sheet.scene.texts, sheet.size, sheet.small * 1.4);
        let label = format!("{} {}", self.name, self.read.as_deref().unwrap_or_default());
        let mut group = Group::new(&self.name, epoch_class(self.zxid.epoch())).label(label);
        let is_tall = area.height() >= line * 2.0 + size * 1.4;
        let whole =
            sheet::flattened(area, if is_tall { area.height() - line * 2.0 } else { area.height() }.min(size * 2.6));
        let is_damaged = self.state == EntryState::Discarded;

        if is_tall {
            let shift = (whole.height() + line) / 2.0 + size * 0.08;
            let note = (if is_damaged { "alarm-text" } else { "good-text" }, self.read.as_deref().unwrap_or_default());
            sheet.write(&mut group, sheet::lowered(whole, -shift), sheet.small, Anchor::Start, ("", &self.name));
            sheet.write(&mut group, sheet::lowered(whole, shift), sheet.small, Anchor::Start, note);
        }
        if self.read.is_some() && !is_damaged {
            group.rect("diagram-mark", whole.grown(size * 0.14), size * 0.4);
        }

        let mut written = whole;
        if let Some(megabytes) = self.reserved {
            // Not to scale: the records of a lesson would be too thin to see.
            let growth = self.records.min(MAX_MARKS) as f64 / MAX_MARKS as f64;
            written.right = whole.left + (whole.width() * (0.25 + 0.35 * growth)).max(size * 5.2);
            let rest = Area { left: written.right, ..whole }.grown(-size * 0.2);
            let [long, short] = [Key::FilesReserved, Key::FilesSize].map(|key| texts.fill(key, &[("n", &megabytes)]));
            group.rect("file-reserved", whole, size * 0.3);
            sheet.write_detail(&mut group, rest, ("", if sheet.fits(&long, rest.width()) { &long } else { &short }));
        }
        group.add(self.contents(sheet, written));
        group
    }

    /// A log has a notch between each two records.
    fn contents(&self, sheet: &Sheet<'_>, area: Area) -> Group {
        let is_whole = self.records > 0 || sheet.fits(&self.content, area.width() - sheet.size * 0.4);
        let content = if is_whole { self.content.clone() } else { self.zxid.to_string() };
        let mut card = sheet.card("contents", area, self.state, &content, "");
        for index in (1..self.records).take_while(|_| self.records <= MAX_MARKS) {
            let x = area.width() * (index as f64 / self.records as f64 - 0.5);
            for edge in [-area.height(), area.height()] {
                card.line("file-notch", &[point(x, edge * 0.5), point(x, edge * 0.34)]);
            }
        }
        card
    }
}

/// The records that a crash may lose. Without any, the epochs are known to be on the disk, and are shown.
fn epochs_or_unsynced(sheet: &Sheet<'_>, server: &ServerView, area: Area) -> Group {
    let (texts, unsynced) = (sheet.scene.texts, &server.details.disk.unsynced);
    let sheet = Sheet { size: sheet.small, ..*sheet };
    if !unsynced.is_empty() {
        let (area, records) = (sheet::flattened(area, sheet.size * 3.0), unsynced.join(", "));
        let title = texts.t(if sheet.is_narrow { Key::FilesUnsyncedShort } else { Key::FilesUnsynced });
        return sheet
            .card("unsynced", area, EntryState::Proposed, &title, &records)
            .class("diagram-alarm is-waiting")
            .label(records);
    }

    let suffix = if sheet.is_narrow { "" } else { "Epoch" };
    let (accepted, current) =
        (format!("accepted{suffix} {}", server.accepted), format!("current{suffix} {}", server.current));
    let class = if server.accepted == server.current { "soft-text" } else { "epoch-text" };
    let mut group = Group::new("epochs", epoch_class(server.accepted));
    sheet.write_pair(
        &mut group,
        area.grown(sheet.size * 0.2),
        Anchor::End,
        (class, &accepted),
        ("soft-text", &current),
    );
    group
}
