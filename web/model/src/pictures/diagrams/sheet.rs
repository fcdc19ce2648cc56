//! The room and the type sizes of a diagram, and texts that stay within their boxes.

use crate::action::View;
use crate::drawing::parts::{self, EntryState};
use crate::drawing::{Anchor, Group, point, text};
use crate::geometry::{Area, Point};
use crate::pictures::Scene;
use zebu_core::id::ServerId;

/// The width of a phone's diagram in type sizes.
const NARROW: f64 = 28.0;

/// What a diagram is drawn on.
pub struct Sheet<'a> {
    pub scene: &'a Scene<'a>,
    /// The type size, which is also the unit of all distances.
    pub size: f64,
    pub small: f64,
    pub free: Area,
    /// Signs stand in for words, as on a phone.
    pub is_narrow: bool,
}

/// A text with its style class.
pub type Styled<'a> = (&'static str, &'a str);

/// Who has answered, and how many must.
pub struct SheetTally<'a> {
    pub answered: &'a [ServerId],
    pub need: usize,
    pub voters: usize,
}

impl<'a> Sheet<'a> {
    /// A sheet for a diagram that would like so many type sizes of width and height.
    pub fn new(scene: &'a Scene<'a>, width: f64, height: f64) -> Sheet<'a> {
        let is_narrow = scene.size.0 < scene.smallest_type * 44.0;
        let size = scene.type_size(if is_narrow { NARROW } else { width }, height + 1.0);
        let small = (size * 0.8).round().max(scene.smallest_type);

        let middle = point(scene.size.0 / 2.0, scene.size.1 / 2.0);
        let width = scene.size.0 - size * if is_narrow { 0.8 } else { 1.6 };
        let height = (scene.size.1 - size * 0.8).min(height * size * 1.5);
        Sheet { scene, size, small, free: Area::around(middle, width, height), is_narrow }
    }

    /// Takes so many type sizes from the top of the free room.
    pub fn take_top(&mut self, height: f64) -> Area {
        let taken = Area { bottom: self.free.top + height * self.size, ..self.free };
        self.free.top = taken.bottom;
        taken
    }

    /// Takes so many type sizes from the bottom of the free room.
    pub fn take_bottom(&mut self, height: f64) -> Area {
        let taken = Area { top: self.free.bottom - height * self.size, ..self.free };
        self.free.bottom = taken.top;
        taken
    }

    /// Keeps at most so many type sizes of width, in the middle.
    pub fn limit_width(&mut self, width: f64) {
        self.free = Area::around(self.free.middle(), self.free.width().min(width * self.size), self.free.height());
    }

    /// Writes one line into an area. A long text gets smaller type first, and is shortened only then.
    pub fn write(&self, group: &mut Group, area: Area, size: f64, anchor: Anchor, (class, content): Styled<'_>) {
        if content.is_empty() {
            return;
        }

        let fitting = (area.width() / text::width(content, 1.0)).floor();
        let size = size.min(fitting).max(self.scene.smallest_type).max((size * 0.6).floor());
        let x = match anchor {
            Anchor::Start => area.left,
            Anchor::Middle => area.middle().x,
            Anchor::End => area.right,
        };
        group.text(class, point(x, area.middle().y), size, anchor, &text::fit(content, size, area.width()));
    }

    /// Writes a small, centred line.
    pub fn write_detail(&self, group: &mut Group, area: Area, content: Styled<'_>) {
        self.write(group, area, self.small, Anchor::Middle, content);
    }

    /// Whether a text can be written in full.
    pub fn fits(&self, content: &str, width: f64) -> bool {
        text::width(content, self.scene.smallest_type.max((self.small * 0.8).ceil())) <= width
    }

    pub fn has_two_lines(&self, area: Area) -> bool {
        area.height() >= (self.size + self.small) * 1.15
    }

    /// Writes a line, and a detail below it if there is room.
    pub fn write_pair(&self, group: &mut Group, area: Area, anchor: Anchor, main: Styled<'_>, detail: Styled<'_>) {
        if detail.1.is_empty() || !self.has_two_lines(area) {
            return self.write(group, area, self.size, anchor, main);
        }

        self.write(group, lowered(area, -self.small * 0.62), self.size, anchor, main);
        self.write(group, lowered(area, self.size * 0.6), self.small, anchor, detail);
    }

    /// An entry with up to two lines.
    pub fn card(&self, key: &str, area: Area, state: EntryState, main: &str, detail: &str) -> Group {
        let mut card = parts::entry(key, area, self.size, state, "");
        let inside = Area::around(Point::default(), area.width() - self.size * 0.4, area.height());
        self.write_pair(&mut card, inside, Anchor::Middle, ("entry-text", main), ("entry-text card-detail", detail));
        card
    }

    /// What a diagram comes to, in the middle of an area: a meter, if there is room for it, and a sentence.
    pub fn verdict(
        &self,
        key: &str,
        area: Area,
        tally: Option<SheetTally<'_>>,
        (class, sentence): Styled<'_>,
    ) -> Group {
        let mut verdict = Group::new(key, "diagram-verdict");
        let width_of = |tally: &SheetTally<'_>| parts::meter_width(tally.voters, self.small) + self.size * 0.6;
        let tally = tally.filter(|_| !self.scene.texts.is_weighted);
        let tally = tally.filter(|tally| self.fits(sentence, (area.width() - width_of(tally)) * 1.7));
        let meter_width = tally.as_ref().map_or(0.0, width_of);
        let room = (text::width(sentence, self.size) + 1.0).min(area.width() - meter_width);
        let left = area.middle().x - (meter_width + room) / 2.0;

        if let Some(SheetTally { answered, need, voters }) = tally {
            let names: Vec<String> = answered.iter().map(ServerId::to_string).collect();
            verdict.add(parts::meter("meter", &names, need, voters, self.small).at(point(left, area.middle().y)));
        }

        let area = span(area, left + meter_width, room);
        if self.fits(sentence, room) {
            self.write(&mut verdict, area, self.size, Anchor::Start, (class, sentence));
        } else {
            for (line, shift) in text::wrap(sentence, self.small, room, 2).iter().zip([-0.62, 0.62]) {
                self.write(&mut verdict, lowered(area, shift * self.small), self.small, Anchor::Start, (class, line));
            }
        }
        verdict
    }
}

pub fn root(view: View) -> Group {
    Group::new(view.name(), "diagram")
}

/// A part of the width of an area.
pub fn span(area: Area, left: f64, width: f64) -> Area {
    Area { left, right: left + width, ..area }
}

/// One of `count` equal columns of an area, with a gap between them.
pub fn column(area: Area, index: usize, count: usize, gap: f64) -> Area {
    let step = (area.width() + gap) / count.max(1) as f64;
    span(area, area.left + step * index as f64, step - gap)
}

/// One of `count` equal lines of an area.
pub fn line(area: Area, index: usize, count: usize) -> Area {
    let height = area.height() / count.max(1) as f64;
    Area::new(area.left, area.top + height * index as f64, area.width(), height)
}

pub fn lowered(area: Area, by: f64) -> Area {
    Area { top: area.top + by, bottom: area.bottom + by, ..area }
}

/// The middle of an area, at most so high.
pub fn flattened(area: Area, height: f64) -> Area {
    Area::around(area.middle(), area.width(), height.min(area.height()))
}
