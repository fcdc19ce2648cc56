//! What a server looks at to decide, drawn at that server: two votes side by side, or the ACKs and votes that it has.

use super::Canvas;
use crate::drawing::{Anchor, Group, parts, point, text};
use crate::follow::Presentation;
use crate::follow::reaction::Consequence;
use crate::geometry::{Area, Point};
use crate::pictures::colours::candidate_class;
use crate::pictures::stage::islands::is_voter;
use crate::texts::Key;
use zebu_core::id::ServerId;
use zebu_core::protocol_event::VoteCriterion;
use zebu_core::typed::view::Place;
use zebu_core::wire::notification::Vote;

/// Width and height of the comparison, and the height of one of its rows, in type sizes.
const BOX: (f64, f64) = (14.0, 6.1);
const ROW: f64 = 1.4;

/// The fields of a vote in the order in which they are compared.
const FIELDS: [(VoteCriterion, Key); 3] = [
    (VoteCriterion::Epoch, Key::FollowFieldEpoch),
    (VoteCriterion::Zxid, Key::FollowFieldWrite),
    (VoteCriterion::ServerId, Key::FollowFieldNumber),
];

impl Canvas<'_> {
    /// Its room is kept while the message travels, so that the message doesn't have to move aside.
    pub(super) fn comparison(&mut self) -> Option<Group> {
        let (followed, progress) = self.followed()?;
        let (Consequence::AdoptsVote { received, own } | Consequence::KeepsVote { received, own }) =
            followed.reaction.change
        else {
            return None;
        };
        let (size, card) = (self.layout.size, self.layout.area(followed.reaction.place)?);

        let places = self.layout.around(card, (BOX.0 * size, BOX.1 * size), &[0.7, 2.0]);
        let way = self.layout.ends(followed.reaction.origin(), followed.reaction.place)?;
        let clear = places.clone().filter(|area| !area.is_crossed(way.0, way.1));
        let area = self.taken.take(clear.chain(places))?;
        if matches!(progress, Presentation::Travelling(_)) {
            return None;
        }

        let mut group = Group::new(format!("comparison-{}", followed.reaction.moment), "follow-comparison");
        let start = area.nearest(card.middle());
        group.line("ink-line", &[start, card.nearest(start)]);
        group.rect("follow-bubble", area, size * 0.6);
        self.votes(&mut group, area, [received, own], progress == Presentation::Done);
        Some(group)
    }

    fn votes(&self, group: &mut Group, area: Area, votes: [Vote; 2], is_decided: bool) {
        let (t, size) = (self.scene.texts, self.layout.size);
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

    /// The ACKs that the leader has for the write, or the equal votes that a server has.
    pub(super) fn meter(&mut self) -> Option<Group> {
        let (key, counter, servers) = self.acknowledged().or_else(|| self.agreeing())?;
        let (view, size) = (self.scene.view, self.layout.size);
        let need = view.servers.iter().find(|server| server.id == counter)?.quorum;
        let slots = view.servers.iter().filter(|server| is_voter(server)).count().max(servers.len());

        let title = self.scene.texts.t(key);
        let width = parts::meter_width(slots, size).max(text::width(&title, size));
        let card = self.layout.area(Place::Server(counter))?;
        let places = self.layout.around(card, (width, size * 3.4), &[0.8]);
        let area = self.taken.take(self.layout.off_links_first(card, places))?;

        let names: Vec<String> = servers.iter().map(ServerId::to_string).collect();
        let mut group = Group::new(format!("meter-{counter}"), "in-ink").at(Point { x: area.left, y: area.top });
        group.text("soft-text", point(0.0, size * 0.6), size, Anchor::Start, &title);
        group.add(parts::meter("meter", &names, need, slots, size).at(point(0.0, size * 2.3)));
        Some(group).filter(|_| !self.scene.texts.is_weighted)
    }

    fn acknowledged(&self) -> Option<(Key, ServerId, Vec<ServerId>)> {
        let (followed, progress) = self.followed()?;
        let write = followed.reactions().filter_map(|reaction| reaction.zxid()).last()?;
        let has_arrived = !matches!(progress, Presentation::Travelling(_));
        let acks =
            followed.trail.iter().chain(has_arrived.then_some(&followed.reaction)).filter_map(|reaction| {
                match (&reaction.change, reaction.place) {
                    (Consequence::CountsAck { zxid, by, have, .. }, Place::Server(leader)) if *zxid == write => {
                        Some((leader, *by, *have))
                    }
                    _ => None,
                }
            });

        let acks: Vec<_> = acks.collect();
        // The trail may have lost the first ACKs.
        let (leader, ..) = acks.last().filter(|(.., have)| *have == acks.len())?;
        Some((Key::FollowMeterAcks, *leader, acks.iter().map(|(_, by, _)| *by).collect()))
    }

    fn agreeing(&self) -> Option<(Key, ServerId, Vec<ServerId>)> {
        let reaction = self.done().filter(|reaction| {
            matches!(reaction.change, Consequence::CountsVote { .. } | Consequence::HasMajority(_))
        })?;
        let server = self.scene.view.servers.iter().find(|server| Place::Server(server.id) == reaction.place)?;
        let voters = server.ballots.iter().filter(|(_, ballot)| Some(*ballot) == server.vote).map(|(voter, _)| *voter);
        Some((Key::FollowMeterVotes, server.id, voters.collect()))
    }
}

fn value(vote: Vote, field: VoteCriterion) -> String {
    match field {
        VoteCriterion::Epoch => vote.epoch.to_string(),
        VoteCriterion::Zxid => vote.zxid.to_string(),
        VoteCriterion::ServerId => vote.leader.to_string(),
    }
}
