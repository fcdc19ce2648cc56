//! Draws the part of a space-time diagram that is scrolled into view.

use super::{Diagram, Dot, Lane, MessageEdge, MessageFate};
use crate::action::view_options::{Pick, ViewAction};
use crate::action::{Action, Target, View};
use crate::drawing::{Anchor, Drawing, Group, point};
use crate::geometry::{Area, Point};
use crate::history::messages::Causality;
use crate::texts::captions::caption;
use crate::texts::next_event::place as place_name;
use crate::texts::{Key, Texts};
use std::ops::Range;
use std::rc::Rc;
use zebu_core::sim::view::Place;

/// The width of the names of the lanes, in sizes of text.
const NAMES: f64 = 5.8;

impl Diagram {
    /// How far it can be scrolled in a box of this width.
    pub fn overflow(&self, width: f64) -> f64 {
        (self.text * NAMES + self.width - width).max(0.0).ceil()
    }

    /// The drawing is only as wide as its box and moves its contents, so an export has what is on the screen. `need` is
    /// the number of ACKs that commit.
    pub fn draw(&self, texts: &Texts, pick: Option<Pick>, need: usize, width: f64, scrolled: f64) -> Drawing {
        let names = self.text * NAMES;
        let visible = scrolled..scrolled + width - names;

        let mut moving = Group::new("moving", "").class_if(pick.is_some(), "has-pick").at(point(names - scrolled, 0.0));
        moving.add(self.background(texts, &visible));
        // Each line is five elements of the page, so those outside the box would make a jump in time slow.
        let in_box = self.lines.iter().filter(|line| line.from.0 <= visible.end && line.to.0 >= visible.start);
        in_box.for_each(|line| moving.add(message(texts, line, pick)));
        // Texts come after all lines, so that no line crosses one.
        self.lines.iter().filter_map(|line| self.label(line, &visible)).for_each(|label| moving.add(label));
        self.dots.iter().for_each(|dot| moving.add(event(texts, dot, need, pick)));

        // The names cover what has scrolled out of the picture.
        let mut margin = Group::new("names", "");
        margin.rect("space-time-margin", Area::new(0.0, 0.0, names, self.height), 0.0);
        let corner = point(self.text * 0.7, self.text);
        margin.text("space-time-clock", corner, self.text, Anchor::Start, &texts.t(Key::SpaceTimeTime));
        self.lanes.iter().for_each(|lane| margin.add(self.lane_name(texts, lane)));

        let mut root = Group::new(View::SpaceTime.name(), "").label(View::SpaceTime.title(texts));
        root.add(moving);
        root.add(margin);
        Drawing { size: (width, self.height), root: Rc::new(root) }
    }

    pub fn describe(&self, texts: &Texts, pick: Pick, need: usize) -> String {
        let told = self.dots.iter().find(|dot| dot.pick == pick).and_then(|dot| caption(texts, &dot.what, need));
        let message = self.lines.iter().find(|line| line.pick == pick).map(|line| line.text.clone());
        let what = told.map(|caption| caption.text).or(message).unwrap_or_default();

        let lit = texts.fill(Key::SpaceTimeLit, &[("causes", &self.counted.0), ("effects", &self.counted.1)]);
        format!("{}: {what} · {lit}", place_name(texts, pick.place))
    }

    /// The time scale, the long waits and the lanes.
    fn background(&self, texts: &Texts, visible: &Range<f64>) -> Group {
        let (mut group, size, top) = (Group::new("background", ""), self.text, self.text * 1.8);
        let upright = |x| [point(x, top), point(x, self.height)];
        // A time that the names half cover would read as another time.
        let is_whole = |x: f64| x - size * 2.4 >= visible.start && x + size * 2.4 <= visible.end;

        for wait in &self.waits {
            group.rect("space-time-wait", Area { left: wait.left, top, right: wait.right, bottom: self.height }, 0.0);
        }
        for (x, at) in self.ticks.iter().filter(|(x, _)| is_whole(*x)) {
            let time = texts.fill(Key::TimeS, &[("n", &format!("{:.3}", at.0 as f64 / 1e6))]);
            group.line("space-time-tick", &upright(*x));
            group.text("space-time-clock", point(*x, size), size, Anchor::Middle, &time);
        }

        for Lane { y, .. } in &self.lanes {
            group.line("space-time-lane", &[point(0.0, *y), point(self.width.max(visible.end), *y)]);
        }
        group.line("space-time-now", &upright(self.now));
        for wait in self.waits.iter().filter(|wait| wait.has_label && is_whole((wait.left + wait.right) / 2.0)) {
            let (at, length) = (point((wait.left + wait.right) / 2.0, size * 2.6), texts.duration(wait.micros));
            group.text("space-time-name", at, size, Anchor::Middle, &format!("+{length}"));
        }
        group
    }

    /// A server's name opens its menu, and is crossed out while the server is stopped.
    fn lane_name(&self, texts: &Texts, lane: &Lane) -> Group {
        let name = place_name(texts, lane.place);
        let mut group = Group::new(&name, "").at(point(0.0, lane.y));
        if let Place::Server(id) = lane.place {
            let (class, label) = if self.stopped.contains(&id) {
                ("alarm-line", texts.fill(Key::RosterName, &[("id", &id), ("state", &texts.t(Key::RosterStopped))]))
            } else {
                ("space-time-target", name.clone())
            };
            group = group.class("space-time-server").button(label, Action::Menu(Some(Target::Server(id))));
            group.line(class, &[point(self.text * 0.4, 0.0), point(self.text * (NAMES - 0.6), 0.0)]);
        }

        group.text("space-time-name", point(self.text * 0.7, 0.0), self.text, Anchor::Start, &name);
        group
    }

    /// A label at the edge of the `visible` part is left out: half a zxid would read as another one.
    fn label(&self, line: &MessageEdge, visible: &Range<f64>) -> Option<Group> {
        let (x, y) = line.tag?;
        let words = &line.text;
        // In this font, all Latin letters are equally wide.
        let half = words.chars().map(|letter| if letter.is_ascii() { 0.31 } else { 0.5 }).sum::<f64>() * self.text;

        let mut group = Group::new(format!("label-{}", line.id), line.fate.class()).class(side_class(line.lit));
        group.text("space-time-label", point(x, y), self.text, Anchor::Middle, words);
        (visible.contains(&(x - half)) && visible.contains(&(x + half))).then(|| group.class("space-time-tag"))
    }
}

fn side_class(side: Option<Causality>) -> &'static str {
    side.map_or("", Causality::class)
}

/// Picks an event, or lets it go if it is picked already.
fn toggle(own: Pick, picked: Option<Pick>) -> Action {
    Action::View(ViewAction::Pick((picked != Some(own)).then_some(own)))
}

fn message(texts: &Texts, line: &MessageEdge, pick: Option<Pick>) -> Group {
    let fate = texts.t(match line.fate {
        MessageFate::Arrived => Key::SpaceTimeFateArrived,
        MessageFate::Flying => Key::SpaceTimeFateFlying,
        MessageFate::Held => Key::SpaceTimeFateHeld,
        MessageFate::Lost => Key::SpaceTimeFateLost,
    });
    let (from, to) = (point(line.from.0, line.from.1), point(line.to.0, line.to.1));

    let group = Group::new("line", "space-time-message").class(line.colour).class(line.fate.class());
    let mut group = group.class(side_class(line.lit)).label(format!("{} · {fate}", line.text));
    group.line("space-time-target", &[from, to]);
    group.line("space-time-line", &[from, to]);
    match line.fate {
        MessageFate::Arrived => group.line("space-time-tip", &tip(from, to)),
        MessageFate::Lost => {
            group.path("space-time-line", format!("M{:.1} {:.1}l10 10m0 -10l-10 10", to.x - 5.0, to.y - 5.0))
        }
        MessageFate::Flying | MessageFate::Held => {}
    }

    // Without a label it is only for the pointer. The Tab key would have to pass hundreds of messages.
    let mut pressed = Group { action: Some(toggle(line.pick, pick)), ..Group::new(line.id, "") };
    pressed.add(group);
    pressed
}

fn tip(from: Point, to: Point) -> [Point; 3] {
    let (sin, cos) = (to.y - from.y).atan2(to.x - from.x).sin_cos();
    let corner = |aside: f64| to.moved(-9.0 * cos - aside * sin, -9.0 * sin + aside * cos);
    [corner(-4.5), to, corner(4.5)]
}

fn event(texts: &Texts, dot: &Dot, need: usize, pick: Option<Pick>) -> Group {
    let words = caption(texts, &dot.what, need).map_or_default(|caption| caption.text);
    let key = format!("{}-{}", place_name(texts, dot.pick.place), dot.pick.moment);

    let group = Group::new(key, "space-time-event").class(side_class(dot.lit)).at(point(dot.at.0, dot.at.1));
    let mut group = group.button(words, toggle(dot.pick, pick));
    group.circle("space-time-target", Point::default(), 11.0);
    if dot.highlight {
        group.path("space-time-dot", "M0 -8L8 0L0 8L-8 0z".into());
    } else {
        group.circle("space-time-dot", Point::default(), 5.0);
    }
    group
}
