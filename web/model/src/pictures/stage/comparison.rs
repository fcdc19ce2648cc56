//! The two votes that a followed server compares, field by field.

use super::StageCanvas;
use crate::drawing::{Anchor, Group, point, text};
use crate::follow::Presentation;
use crate::follow::reaction::Consequence;
use crate::geometry::Area;
use crate::pictures::colours::candidate_class;
use crate::texts::Key;
use zebu_core::protocol_event::VoteCriterion;
use zebu_core::wire::notification::Vote;

/// Width and height of the comparison, and the height of one of its rows, in type sizes.
const BOX: (f64, f64) = (14.0, super::regions::COMPARISON);
const ROW: f64 = 1.4;

/// The fields of a vote in the order in which they are compared.
const FIELDS: [(VoteCriterion, Key); 3] = [
    (VoteCriterion::Epoch, Key::FollowFieldEpoch),
    (VoteCriterion::Zxid, Key::FollowFieldWrite),
    (VoteCriterion::ServerId, Key::FollowFieldNumber),
];

impl StageCanvas<'_> {
    /// `None` unless a vote has arrived.
    pub(super) fn comparison(&self, room: Area) -> Option<Group> {
        let (followed, progress) = self.scene.focus.shown?;
        let (Consequence::AdoptsVote { received, own } | Consequence::KeepsVote { received, own }) =
            followed.reaction.change
        else {
            return None;
        };
        if matches!(progress, Presentation::Travelling(_)) {
            return None;
        }

        let size = self.regions.type_size;
        let area = Area::new(room.left, room.top, BOX.0 * size, BOX.1 * size);
        let mut group = Group::new("comparison", "follow-comparison");
        group.rect("follow-bubble", area, size * 0.6);
        self.votes(&mut group, area, [received, own], progress == Presentation::Done);
        Some(group)
    }

    fn votes(&self, group: &mut Group, area: Area, votes: [Vote; 2], is_decided: bool) {
        let (t, size) = (self.scene.texts, self.regions.type_size);
        let at = |x: f64, row: usize| point(area.left + x * size, area.top + size * (0.95 + ROW * row as f64));
        let deciding = VoteCriterion::between(&votes[0], &votes[1]);

        for (vote, key, x) in [(votes[0], Key::FollowFieldReceived, 7.3), (votes[1], Key::FollowFieldOwn, 12.0)] {
            let mut title = Group::new(key, candidate_class(vote.leader));
            title.text("epoch-text", at(x, 0), size, Anchor::Middle, &t.t(key));
            group.add(title);
        }

        let mut is_open = true;
        for (index, (field, name)) in FIELDS.into_iter().enumerate() {
            let mut row = Group::new(name, "");
            let (middle, decides) = (at(BOX.0 / 2.0, index + 1), is_decided && field == deciding);
            row.rect(
                if decides { "follow-changed" } else { "touch-area" },
                Area::around(middle, area.width() - size * 0.5, size * ROW),
                size * 0.3,
            );

            let class = if is_open { "bold-text" } else { "soft-text" };
            row.text(
                if decides { "bold-text" } else { "soft-text" },
                at(0.5, index + 1),
                size,
                Anchor::Start,
                &t.t(name),
            );
            for (vote, x) in [(votes[0], 7.3), (votes[1], 12.0)] {
                row.text(
                    class,
                    at(x, index + 1),
                    size,
                    Anchor::Middle,
                    &text::fit(&value(vote, field), size, size * 3.4),
                );
            }

            let sign = match (decides, votes[0] > votes[1]) {
                (true, true) => ">",
                (true, false) => "<",
                (false, _) if is_decided && is_open => "=",
                (false, _) => "",
            };
            row.text("bold-text", at(9.65, index + 1), size, Anchor::Middle, sign);
            is_open &= !decides;
            group.add(row);
        }
    }
}

fn value(vote: Vote, field: VoteCriterion) -> String {
    match field {
        VoteCriterion::Epoch => vote.epoch.to_string(),
        VoteCriterion::Zxid => vote.zxid.to_string(),
        VoteCriterion::ServerId => vote.leader.to_string(),
    }
}
