//! The timeline as one band: the epochs, the times without a leader, and the names of outcomes, faults and bookmarks.

mod labels;
mod names;
#[cfg(test)]
mod tests;

use crate::drawing::text;
use crate::history::axis::Axis;
use crate::history::event_index::History;
use crate::history::landmarks::{self, Landmark, Weight};
use crate::history::leaders::Leadership;
use crate::texts::{Key, Texts};
use labels::NAME_PADDING;
pub use labels::{Label, NamedMoment};
pub use names::MomentTone;
use zebu_core::collections::order;
use zebu_core::id::Epoch;
use zebu_scenario_file::saved_run::Bookmark;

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

impl Overview {
    pub fn new(texts: &Texts, history: &History, now: u64, bookmarks: &[&Bookmark]) -> Overview {
        let axis = Axis::of(history);
        let of_landmark = |Landmark { moment, news, weight, .. }| {
            let (name, tone) = names::of(texts, news);
            NamedMoment { moment, place: place(&axis, moment), name, tone, weight }
        };
        let of_bookmark = |mark: &&Bookmark| NamedMoment {
            moment: mark.moment,
            place: place(&axis, mark.moment),
            name: mark.name.clone(),
            tone: MomentTone::Bookmark,
            weight: Weight::Bookmark,
        };

        let mut moments: Vec<_> = landmarks::of(history).into_iter().map(of_landmark).collect();
        moments.extend(bookmarks.iter().map(of_bookmark));
        order::sort_by_key(&mut moments, |named| named.moment);

        Overview { periods: periods(history, &axis), moments, head: place(&axis, now) }
    }

    /// The names that fit side by side on a timeline of this width, oldest first.
    pub fn labels(&self, room: f64, size: f64) -> Vec<Label<'_>> {
        labels::fitting(&self.moments, room, size)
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

fn place(axis: &Axis<'_>, moment: u64) -> f64 {
    (f64::from(axis.share(moment)) * STEPS).round() / STEPS
}

fn periods(history: &History, axis: &Axis<'_>) -> Vec<Period> {
    let changes = history.leaders().changes();
    let mut period =
        Period { from: 0.0, to: 1.0, leadership: changes.first().map_or(Leadership::Unknown, |(_, first)| *first) };

    let mut periods = Vec::new();
    for &(moment, leadership) in changes.iter().skip(1) {
        let from = place(axis, moment);
        periods.push(Period { to: from, ..period });
        period = Period { from, to: 1.0, leadership };
    }

    periods.push(period);
    periods.retain(|period| period.to > period.from);
    periods
}
