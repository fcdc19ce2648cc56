//! The timeline as one band: the epochs, the times without a leader, and the names of faults and bookmarks.

use crate::drawing::text;
use crate::history::event_index::History;
use crate::history::leaders::Leadership;
use crate::texts::{Key, Texts};
use zebu_core::collections::BTreeSet;
use zebu_core::collections::order;
use zebu_core::id::{Epoch, ServerId};
use zebu_core::sim::command::Command;
use zebu_core::typed::trace::TraceEvent;
use zebu_scenario_file::saved_run::Bookmark;

/// A link that flaps would otherwise fill the timeline.
const MAX_FAULTS: usize = 60;

/// The longest name, and the room around one, in multiples of the type size.
const MAX_NAME: f64 = 11.0;
const NAME_PADDING: f64 = 0.8;

/// Places are rounded to so many steps, so that a timeline that hardly grew is not drawn anew.
const STEPS: f64 = 2000.0;

/// All places are shares of the timeline, from 0 to 1.
#[derive(Clone, Debug, PartialEq)]
pub struct Overview {
    pub periods: Vec<Period>,
    /// Oldest first.
    pub moments: Vec<NamedMoment>,
    pub head: f64,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Period {
    pub from: f64,
    pub to: f64,
    pub leadership: Leadership,
}

#[derive(Clone, Debug, PartialEq)]
pub struct NamedMoment {
    pub moment: u64,
    pub place: f64,
    pub name: String,
    pub is_bookmark: bool,
}

/// A name that has room, in pixels.
pub struct Label<'a> {
    pub of: &'a NamedMoment,
    pub text: String,
    pub left: f64,
    pub width: f64,
}

impl Overview {
    pub fn new(texts: &Texts, history: &History, now: u64, bookmarks: &[&Bookmark]) -> Overview {
        let named =
            |moment, name, is_bookmark| NamedMoment { moment, place: place(history, moment), name, is_bookmark };

        let faults = faults(history);
        let newest = &faults[faults.len().saturating_sub(MAX_FAULTS)..];
        let mut moments: Vec<_> = newest.iter().map(|fault| named(fault.moment, fault.name(texts), false)).collect();
        moments.extend(bookmarks.iter().map(|mark| named(mark.moment, mark.name.clone(), true)));
        order::sort_by_key(&mut moments, |named| (named.moment, named.is_bookmark));

        Overview { periods: periods(history), moments, head: place(history, now) }
    }

    /// The names that fit side by side, oldest first. A name gives way to a later one, but never leaves its tick.
    pub fn labels(&self, room: f64, size: f64) -> Vec<Label<'_>> {
        let mut labels = Vec::new();
        let mut free_up_to = room;
        for named in self.moments.iter().rev().filter(|named| !named.name.trim().is_empty()) {
            let text = text::fit(&named.name, size, MAX_NAME * size);
            let width = text::width(&text, size) + NAME_PADDING * size;
            let tick = named.place * room;
            if tick > free_up_to || width > free_up_to {
                continue;
            }

            let left = (tick - width / 2.0).clamp(0.0, free_up_to - width);
            labels.push(Label { of: named, text, left, width });
            free_up_to = left;
        }

        labels.reverse();
        labels
    }
}

impl Period {
    /// As much of its name as fits, on a timeline of this width.
    pub fn label(&self, texts: &Texts, room: f64, size: f64) -> Option<String> {
        let names = match self.leadership {
            Leadership::Leader(_, Epoch(n)) => vec![texts.fill(Key::TimelineEpoch, &[("n", &n)]), n.to_string()],
            Leadership::NoLeader => vec![texts.t(Key::TimelineNoLeader)],
            Leadership::Unknown => Vec::new(),
        };

        let room = (self.to - self.from) * room - 2.0 * NAME_PADDING * size;
        names.into_iter().find(|name| text::width(name, size) <= room)
    }
}

fn place(history: &History, moment: u64) -> f64 {
    (f64::from(history.place(moment) / history.length().max(1.0)) * STEPS).round() / STEPS
}

fn periods(history: &History) -> Vec<Period> {
    let changes = history.leaders().changes();
    let mut period =
        Period { from: 0.0, to: 1.0, leadership: changes.first().map_or(Leadership::Unknown, |(_, first)| *first) };

    let mut periods = Vec::new();
    for &(moment, leadership) in changes.iter().skip(1) {
        let from = place(history, moment);
        periods.push(Period { to: from, ..period });
        period = Period { from, to: 1.0, leadership };
    }

    periods.push(period);
    periods.retain(|period| period.to > period.from);
    periods
}

/// Like faults or repairs of one moment.
struct Fault {
    moment: u64,
    key: Key,
    servers: Vec<ServerId>,
}

impl Fault {
    fn name(&self, texts: &Texts) -> String {
        let ids: Vec<String> = self.servers.iter().map(ServerId::to_string).collect();
        texts.fill(self.key, &[("ids", &ids.join(&texts.t(Key::ListComma)))])
    }
}

fn faults(history: &History) -> Vec<Fault> {
    let mut faults: Vec<Fault> = Vec::new();
    let mut stopped = BTreeSet::new();
    for entry in history.entries() {
        let Some((key, server)) = fault_of(&entry.what, &mut stopped) else { continue };
        match faults.last_mut() {
            Some(last) if last.moment == entry.event && last.key == key => {
                last.servers.extend(server);
                last.servers.dedup();
            }
            _ => faults.push(Fault { moment: entry.event, key, servers: Vec::from_iter(server) }),
        }
    }
    faults
}

/// Keeps track of the `stopped` servers, because a first start is no news.
fn fault_of(event: &TraceEvent, stopped: &mut BTreeSet<ServerId>) -> Option<(Key, Option<ServerId>)> {
    Some(match event {
        TraceEvent::Stopped { server, .. } | TraceEvent::Halted { server, .. } => {
            stopped.insert(*server);
            (Key::MomentStopped, Some(*server))
        }
        TraceEvent::Started { server } if stopped.contains(server) => (Key::MomentStarted, Some(*server)),
        TraceEvent::Paused { server } => (Key::MomentPaused, Some(*server)),
        TraceEvent::Resumed { server } => (Key::MomentResumed, Some(*server)),
        TraceEvent::Violation { .. } | TraceEvent::ProtocolViolation { .. } => (Key::MomentViolated, None),
        TraceEvent::Command { command } => match command {
            Command::Cut { .. } | Command::Partition { .. } | Command::CutClient { .. } => (Key::MomentCut, None),
            Command::Heal { .. } | Command::HealAll | Command::HealClient { .. } => (Key::MomentRepaired, None),
            Command::Damage { server, .. } | Command::DiskFail { server } => (Key::MomentDisk, Some(*server)),
            _ => return None,
        },
        _ => return None,
    })
}
