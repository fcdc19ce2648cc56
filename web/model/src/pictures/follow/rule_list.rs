//! The list of rules, with the one that has decided. A narrow picture has only that one.

use super::Canvas;
use crate::drawing::{Anchor, Group, point, text};
use crate::follow::Presentation;
use crate::follow::rules::RULES;
use crate::geometry::Area;

/// The height of the title, of a line, and of the margin of a rule, in type sizes.
const TITLE: f64 = 2.1;
const LINE: f64 = 1.22;
const MARGIN: f64 = 0.65;

const MAX_LINES: usize = 3;

impl Canvas<'_> {
    /// The rules that decide now. They are marked when the message has had its effect.
    fn deciding(&self) -> Vec<usize> {
        let Some((followed, progress)) = self.followed() else { return Vec::new() };
        let (change, sequel) = (Some(&followed.reaction.change), followed.reaction.sequel.as_ref());
        let changes = match progress {
            Presentation::Travelling(_) | Presentation::Asking => [None, None],
            Presentation::Done => [change, sequel],
        };
        let is_listed = |change: &&crate::follow::reaction::Consequence| change.is_of(self.topic);
        changes.into_iter().flatten().filter(is_listed).filter_map(|change| change.rule()).collect()
    }

    fn lines(&self, number: usize) -> Vec<String> {
        let size = self.layout.rule_size;
        text::wrap(&self.topic.rule(self.scene.texts, number), size, self.layout.side.width() - size * 2.9, MAX_LINES)
    }

    /// The room of the list.
    pub(super) fn rule_area(&self) -> Area {
        let (side, size) = (self.layout.side, self.layout.rule_size);
        let rules: f64 = (1..=RULES).map(|number| self.lines(number).len() as f64 * LINE + MARGIN).sum();
        if self.layout.is_narrow {
            side
        } else {
            Area { bottom: (side.top + size * (TITLE + rules + 0.4)).min(side.bottom), ..side }
        }
    }

    pub(super) fn rule_list(&self) -> Group {
        let (size, area, deciding) = (self.layout.rule_size, self.rule_area(), self.deciding());
        let title = self.topic.title(self.scene.texts);
        let mut list = Group::new("rules", "follow-rules").label(title.clone());
        list.rect("plain-box", area, size * 0.6);

        if let Some(number) = deciding.first().filter(|_| self.layout.is_narrow) {
            list.add(self.rule(*number, area.grown(-size * 0.15), true));
            return list;
        }

        let title_y = if self.layout.is_narrow { area.middle().y } else { area.top + size * 1.2 };
        list.text(
            "soft-text",
            point(area.left + size * 0.7, title_y),
            size,
            Anchor::Start,
            &text::fit(&title, size, area.width() - size),
        );
        let mut top = area.top + size * TITLE;
        for number in (1..=RULES).filter(|_| !self.layout.is_narrow) {
            let height = size * (self.lines(number).len() as f64 * LINE + MARGIN);
            if top + height <= area.bottom {
                list.add(self.rule(
                    number,
                    Area::new(area.left + size * 0.3, top, area.width() - size * 0.6, height),
                    deciding.contains(&number),
                ));
            }
            top += height;
        }
        list
    }

    fn rule(&self, number: usize, area: Area, decides: bool) -> Group {
        let size = self.layout.rule_size;
        let lines = self.lines(number);

        let mut rule = Group::new(number, "follow-rule").class_if(decides, "decides");
        rule.rect(if decides { "follow-changed" } else { "touch-area" }, area, size * 0.4);
        rule.text(
            "bold-text",
            point(area.left + size * 0.9, area.middle().y),
            size,
            Anchor::Middle,
            &number.to_string(),
        );
        for (index, line) in lines.iter().enumerate() {
            let y = area.middle().y + size * LINE * (index as f64 - (lines.len() - 1) as f64 / 2.0);
            rule.text(
                if decides { "" } else { "soft-text" },
                point(area.left + size * 1.8, y),
                size,
                Anchor::Start,
                line,
            );
        }
        rule
    }
}
