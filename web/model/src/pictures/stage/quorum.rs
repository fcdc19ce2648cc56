//! The meters: a disc for each vote or acknowledgement, a bar where they are a quorum, and what that means in words.

use super::StageCanvas;
use super::tallies::{Counted, Tally};
use crate::drawing::glide::AT_ONCE;
use crate::drawing::{Anchor, Group, parts, point, text};
use crate::geometry::Area;
use crate::islands::Island;
use crate::pictures::colours::epoch_class;
use crate::texts::Key;
use zebu_core::collections::order;
use zebu_core::id::ServerId;

impl StageCanvas<'_> {
    /// The counts of an island, where no logs are shown.
    pub(super) fn quorum(&mut self, island: &Island<'_>, row: Area) -> Group {
        let tallies: Vec<Tally> = self.tallies(island).into_iter().flatten().take(2).collect();
        let mut group = Group::new("quorum", "quorum");
        let width = row.width() / tallies.len() as f64;
        for (index, tally) in tallies.iter().enumerate() {
            let area = Area::new(row.left + width * index as f64, row.top, width, row.height());
            let size = if width > self.size * 32.0 { self.size } else { self.small_type() };
            group.add(self.tally(index, tally, None, area, size, None));
        }
        group
    }

    /// The counts below the logs: those of the side that the headline is about, or else of all sides. ACKs stand at the
    /// column of their entry.
    pub(super) fn counts(&mut self, islands: &[Island<'_>], mut area: Area, rows: usize) -> Group {
        let shown = self.told_island(islands).map_or(islands, std::slice::from_ref);
        let mut all = Vec::new();
        for island in shown {
            let side = self.side_name(island);
            all.extend(self.tallies(island).into_iter().map(|row| (row, side.clone())));
        }
        if shown.len() > 1 {
            order::sort_by_key(&mut all, |(row, _)| row.first().map(Tally::rank));
        }

        let height = area.height() / rows as f64;
        let mut group = Group::new("quorum", "quorum");
        for (tallies, side) in all.into_iter().take(rows) {
            let row = area.take_top(height);
            let width = row.width() / tallies.len() as f64;
            for (index, tally) in tallies.iter().enumerate() {
                let room = Area::new(row.left + width * index as f64, row.top, width, height);
                let column = tally.zxid.and_then(|zxid| self.entry_places.get(&(tally.counter?, zxid))).map(|at| at.x);
                let drawn = self.tally(group.groups.len(), tally, side.as_deref(), room, self.side_type(), column);
                group.add(drawn.class(tally.zxid.map_or("in-ink", |zxid| epoch_class(zxid.epoch()))));
            }
        }
        group
    }

    /// The meter with its words, as near to a column as they allow. Little room has only the words.
    fn tally(
        &mut self,
        index: usize,
        tally: &Tally,
        side: Option<&str>,
        area: Area,
        size: f64,
        column: Option<f64>,
    ) -> Group {
        let mut group = Group::new(index, AT_ONCE);
        let [label, short, needs] = self.tally_words(tally, side);
        let [plain, bare, _] = self.tally_words(tally, None);
        let slots = tally.need.max(tally.names.len());
        let meter = parts::meter_width(slots, size) + size * 0.5;

        // A full meter names its servers itself. So the side's name yields before the sentence or the column does.
        let beside = column.map_or(area.width() - meter, |x| (x - area.left).max(area.right - x) - meter / 2.0);
        let is_full = tally.names.len() >= tally.need && self.rule.0.is_none();
        let long = if is_full && text::width(&label, size) > beside { &plain } else { &label };

        // With weights, the number of answers doesn't tell whether they are enough.
        let choices = [(meter, long), (meter, &short), (meter, &needs), (0.0, &label), (0.0, &short), (0.0, &bare)];
        let mut truthful = choices.into_iter().filter(|(meter, _)| *meter == 0.0 || self.rule.0.is_none());
        let Some((meter, words)) = truthful.find(|(meter, words)| meter + text::width(words, size) <= area.width())
        else {
            return group;
        };

        let length = text::width(words, size);
        let wanted = column.map_or(area.left + size * 0.5, |x| x - meter / 2.0 + size * 0.5);
        let before_words = wanted.min(area.right - meter - length).max(area.left);
        let after_words = wanted.max(area.left + length + size * 0.4).min(area.right - meter + size * 0.4);
        let (left, words_left) = match (before_words - wanted).abs() <= (after_words - wanted).abs() {
            true => (before_words, before_words + meter),
            false => (after_words, after_words - length - size * 0.4),
        };

        let y = area.middle().y;
        if meter > 0.0 {
            group.add(parts::meter("meter", &tally.names, tally.need, slots, size).at(point(left, y)));
        }
        let class = match tally.kind {
            Counted::Committed | Counted::Elected | Counted::Established => "good-text",
            Counted::CommittedEarly | Counted::Discarded | Counted::TooFew => "alarm-text",
            _ => "bold-text",
        };
        group.text(class, point(words_left, y), size, Anchor::Start, words);
        self.taken.area(Area::new(left.min(words_left), y - size * 0.7, meter + length, size * 1.4));
        group.label(label.clone())
    }

    /// From the longest to the shortest.
    fn tally_words(&self, tally: &Tally, side: Option<&str>) -> [String; 3] {
        let [long, short] = tally.kind.keys();
        let shortest = if tally.names.len() < tally.need { Key::QuorumNeeds } else { short };
        let counter = tally.counter.unwrap_or(ServerId::NONE);
        let about = text::fit_ends(&tally.about, 9.0);
        [long, short, shortest].map(|key| {
            let words = self.scene.texts.fill(
                key,
                &[("have", &tally.names.len()), ("need", &tally.need), ("about", &about), ("counter", &counter)],
            );
            match side {
                Some(side) => self.scene.texts.fill(Key::QuorumOfSide, &[("side", &side), ("count", &words)]),
                None => words,
            }
        })
    }
}
