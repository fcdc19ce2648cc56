//! The rules below a followed message, with the one that has decided. A narrow picture has only that one.

use super::StageCanvas;
use super::arrangement::divide;
use crate::drawing::{Anchor, Group, point, text};
use crate::follow::Presentation;
use crate::follow::reaction::Consequence;
use crate::follow::rules::{RULES, RulesTopic};
use crate::geometry::Area;

/// The height of a line, in type sizes.
const LINE: f64 = 1.15;
/// What a rule needs besides its words, for its number and the ends of its lines, in type sizes.
const MARGIN: f64 = 9.0;

impl StageCanvas<'_> {
    pub(super) fn rules(&self, topic: RulesTopic, mut area: Area) -> Group {
        let size = self.side_type();
        area.top += size * 0.4;
        let deciding = self.deciding(topic);
        let title = topic.title(self.scene.texts);
        let mut list = Group::new("rules", "follow-rules").label(title.clone());
        list.rect("plain-box", area, size * 0.6);

        if self.regions.is_wide {
            let lengths = (1..=RULES).map(|number| text::width(&topic.rule(self.scene.texts, number), 1.0) + MARGIN);
            for (number, (left, right)) in (1..).zip(divide(area.left, area.right, 0.0, lengths.collect())) {
                let own = Area { left, right, ..area };
                list.add(self.rule(topic, number, own, deciding.contains(&number)));
            }
        } else if let Some(number) = deciding.first() {
            list.add(self.rule(topic, *number, area, true));
        } else if let Some(number) = self.asked() {
            list.add(self.rule(topic, number, area, false));
        } else {
            list.text("soft-text", area.middle(), size, Anchor::Middle, &text::fit(&title, size, area.width()));
        }
        list
    }

    /// The rules are marked when the message has had its effect.
    fn deciding(&self, topic: RulesTopic) -> Vec<usize> {
        let Some((followed, Presentation::Done)) = self.scene.focus.shown else { return Vec::new() };
        let changes = [&followed.reaction.change].into_iter().chain(&followed.reaction.sequel);
        changes.filter(|change| change.is_of(topic)).filter_map(Consequence::rule).collect()
    }

    /// The rule that the student has to apply. It is the same for all answers.
    fn asked(&self) -> Option<usize> {
        let (followed, Presentation::Asking) = self.scene.focus.shown? else { return None };
        followed.reaction.change.rule()
    }

    fn rule(&self, topic: RulesTopic, number: usize, area: Area, decides: bool) -> Group {
        let size = self.regions.type_size;
        let most = (area.height() / (size * LINE)) as usize;
        let lines = text::wrap(&topic.rule(self.scene.texts, number), size, area.width() - size * 1.9, most);
        let mut rule = Group::new(number, "follow-rule").class_if(decides, "decides");
        rule.rect(if decides { "follow-changed" } else { "touch-area" }, area, size * 0.5);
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
                point(area.left + size * 1.7, y),
                size,
                Anchor::Start,
                line,
            );
        }
        rule
    }
}
