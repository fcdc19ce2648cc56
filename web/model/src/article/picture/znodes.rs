//! The one znode that a figure is about, with its watch or its owner, and the seating plan that the lock protects.

use super::FigureCanvas;
use super::places::TITLE;
use crate::article::facts::{Claim, LOCK, PRICE, Server};
use crate::article::figure::FigureTopic;
use crate::article::moves::A;
use crate::drawing::{Anchor, Group, parts, point};
use crate::geometry::Area;
use crate::pictures::tree::signs;
use crate::texts::Key;
use zebu_core::sim::command::ClientId;

/// In type sizes.
const BOX_HEIGHT: f64 = 2.6;
const LINE: f64 = 1.5;

impl FigureCanvas<'_> {
    pub(super) fn znodes(&self) -> Group {
        let (size, topic) = (self.size, self.subject.figure.topic);
        let room = self.places.holdings;
        let height = (size * if topic == FigureTopic::Fencing { 12.0 } else { 8.0 }).min(room.height());
        let mut area = Area::around(room.middle(), room.width() - size, height);

        let mut panel = Group::new("znodes", "");
        if topic == FigureTopic::Fencing {
            panel.add(self.plan(area.take_bottom(size * 4.4)));
        } else {
            let title = area.take_top(TITLE * size);
            let words = self.subject.texts.t(Key::FigureTitleZnodes);
            panel.text("soft-text", point(area.left, title.middle().y), size, Anchor::Start, &words);
        }

        area.take_top(size * 0.3);
        let frame = area.take_top(BOX_HEIGHT * size);
        let below = area.take_top(LINE * size * 1.3);
        let parts = if topic == FigureTopic::Watch { self.price(frame, below) } else { self.lock(frame, below) };
        panel.groups.extend(parts.into_iter().flatten().map(Into::into));
        panel
    }

    fn znode(&self, path: &str, value: &str, frame: Area) -> Group {
        let (size, y) = (self.size, frame.middle().y);
        let mut znode = Group::new(path, "e1");
        znode.rect("entry-box", frame, size * 0.4);
        znode.text("bold-text", point(frame.left + size * 0.8, y), size, Anchor::Start, path);
        znode.text("epoch-text", point(frame.right - size * 0.8, y), size * 1.15, Anchor::End, value);
        znode
    }

    fn price(&self, frame: Area, below: Area) -> [Option<Group>; 2] {
        let facts = self.subject.facts;
        let price = facts.servers.first().and_then(Server::value).unwrap_or_default();
        [Some(self.znode(PRICE, price, frame)), Some(self.watch(facts.is_watched.then_some(A), below))]
    }

    fn watch(&self, watcher: Option<ClientId>, line: Area) -> Group {
        let (texts, size) = (self.subject.texts, self.size);
        let at = |x: f64| point(line.left + x * size, line.middle().y);

        let mut watch = Group::new(watcher.is_some(), "");
        match watcher {
            Some(client) => {
                watch.add(signs::eye(size * 1.2).at(at(1.5)));
                watch.text(
                    "bold-text",
                    at(2.8),
                    size,
                    Anchor::Start,
                    &texts.fill(Key::FigureWatches, &[("c", &client)]),
                );
            }
            None => watch.text("soft-text", at(0.8), size, Anchor::Start, &texts.t(Key::FigureNoWatch)),
        }
        watch
    }

    fn lock(&self, frame: Area, below: Area) -> [Option<Group>; 2] {
        let (facts, texts, size) = (self.subject.facts, self.subject.texts, self.size);
        let Some(owner) = facts.lock_owner.and_then(|id| facts.client(id)) else {
            let mut nothing = Group::new("nothing", "");
            nothing.text("soft-text", frame.middle(), size, Anchor::Middle, &texts.t(Key::FigureNoLock));
            return [Some(nothing), None];
        };

        let znode = self.znode(LOCK, &texts.fill(Key::FigureOwner, &[("c", &owner.id)]), frame);
        let countdown = owner.countdown.map(|(left, timeout)| {
            let mut session = Group::new("session", "");
            let words = texts.fill(Key::FigureCountdown, &[("c", &owner.id), ("seconds", &left)]);
            session.text("alarm-text", point(below.left + size * 0.8, below.middle().y), size, Anchor::Start, &words);

            let bar = Area::new(below.left + size * 0.8, below.bottom, below.width() - size * 1.6, size * 0.4);
            session.add(parts::timer("timer", bar, left as f64 / timeout.max(1) as f64).class("is-urgent"));
            session
        });
        let waiting = facts.clients.iter().find(|client| client.claim == Claim::Waits && !client.has_crashed);
        [Some(znode), countdown.or_else(|| waiting.map(|client| self.watch(Some(client.id), below)))]
    }

    fn plan(&self, frame: Area) -> Group {
        let (plan, texts, size) = (&self.subject.facts.plan, self.subject.texts, self.size);
        let at = |line: f64| point(frame.left + size * 0.8, frame.top + size * (1.3 + line * LINE * 1.15));
        let mut group = Group::new("plan", "");
        group.rect("plain-box", frame, size * 0.4);

        let (current, highest) = (plan.current(), plan.highest());
        let title = match current {
            Some(save) => texts.fill(Key::FigurePlanOf, &[("c", &save.client)]),
            None => texts.t(Key::FigurePlan),
        };
        let is_overwritten = current.zip(highest).is_some_and(|(current, highest)| current.token < highest.token);
        group.text(if is_overwritten { "alarm-text" } else { "bold-text" }, at(0.0), size, Anchor::Start, &title);

        if let Some((last, highest)) = plan.saves.last().zip(highest) {
            let (class, key) = match last.is_accepted {
                false => ("good-text", Key::FigurePlanRefused),
                true if is_overwritten => ("alarm-text", Key::FigurePlanUnchecked),
                true => ("soft-text", Key::FigurePlanToken),
            };
            let words = texts.fill(key, &[("c", &last.client), ("token", &last.token), ("highest", &highest.token)]);
            let mut line =
                Group::new(plan.saves.len(), "").at(at(1.0)).coming_from(Some(self.places.client(last.client)));
            line.text(class, point(0.0, 0.0), size, Anchor::Start, &words);
            group.add(line);
        }
        group
    }
}
