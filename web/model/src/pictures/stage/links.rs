//! The links within each island. Idle ones are faint; cut and slow ones are marked and named.

use super::StageCanvas;
use crate::action::{Action, Target};
use crate::drawing::{Anchor, Group, parts, text};
use crate::geometry::{Area, LINE, Point};
use crate::islands::is_cut;
use crate::pictures::colours::epoch_class;
use crate::texts::Key;
use zebu_core::id::ServerId;
use zebu_core::sim::fault::UnsteadyLink;
use zebu_core::sim::view::{DisplayState, Place};

/// Where on a link its mark may stand, the best first.
const MARK_PLACES: [f64; 7] = [0.5, 0.4, 0.6, 0.3, 0.7, 0.2, 0.8];

/// A link with one direction cut runs in that direction.
struct Link {
    ends: (ServerId, ServerId),
    from: Point,
    to: Point,
    cuts: usize,
}

impl StageCanvas<'_> {
    /// The links, and the words beside them.
    pub(super) fn links(&mut self) -> (Group, Group) {
        let (mut lines, mut notes) = (
            Group::new("links", if self.layout.servers.len() > 5 { "many-links" } else { "" }),
            Group::new("link-notes", "link-notes"),
        );
        let view = self.scene.view;
        let mut marked = Vec::new();
        for (a, b) in self.layout.links() {
            let (forth, back) = (is_cut(view, a, b), is_cut(view, b, a));
            let ends = if back && !forth { (b, a) } else { (a, b) };
            let Some((from, to)) = self.layout.ends(Place::Server(ends.0), Place::Server(ends.1)) else { continue };
            let link = Link { ends, from, to, cuts: usize::from(forth) + usize::from(back) };

            // Such a lesson delays links only to put its messages in order.
            let hides_delay = self.scene.options.follows && self.marks.is_scripted && link.cuts == 0;
            let faults = if hides_delay { Vec::new() } else { self.faults_of(&link) };
            let is_told = !faults.is_empty() && link.cuts != 1 && self.is_told_by_sites(a, b);
            if link.cuts == 2 && (is_told || self.is_alone(a) || self.is_alone(b)) {
                continue;
            }

            let state = if faults.is_empty() { self.scene.texts.t(Key::StageLinkOpen) } else { faults.join(", ") };
            let label = self.scene.texts.fill(Key::StageLinkLabel, &[("a", &a), ("b", &b), ("state", &state)]);
            let key = format!("{a}-{b}");
            let mut line = self.line(&key, &link, !faults.is_empty());
            if self.deployment.is_some() && link.cuts == 2 {
                // A partition has many such links, and their crosses say enough.
                self.mark(&mut line, &link);
            } else if !faults.is_empty() && !is_told {
                marked.push((key, self.mark(&mut line, &link), link, faults));
            }
            lines.add(line.button(label, Action::Menu(Some(Target::Link(a, b)))));
        }

        for (key, at, link, faults) in marked {
            notes.add(self.link_note(&key, &link, at, &faults));
        }
        (lines, notes)
    }

    fn line(&self, key: &str, link: &Link, has_faults: bool) -> Group {
        let (a, b) = link.ends;
        let learner = self.scene.view.servers.iter().find(|server| {
            let follows = matches!(server.state, DisplayState::Following | DisplayState::Observing);
            follows && !self.is_given_up(server) && [(a, Some(b)), (b, Some(a))].contains(&(server.id, server.leader))
        });
        let mut line = Group::new(key, "link")
            .class(learner.map_or("e0", |learner| epoch_class(learner.epoch)))
            .class_if(learner.is_some(), "follows")
            .class_if(link.cuts == 2, "cut")
            .class_if(link.cuts == 1, "one-way")
            .class_if(link.cuts == 0 && has_faults, "slow")
            .class_if(!has_faults && [a, b].iter().any(|id| self.scene.highlight.fades_server(*id)), "is-faded");
        line.line("link-touch-area", &[link.from, link.to]);
        line.line("link-line", &[link.from, link.to]);

        let rate =
            |from, to| Some(self.scene.mirror?.server(from)?.traffic.sent.iter().find(|(peer, _)| *peer == to)?.1);
        let (forth, back) = (rate(a, b), rate(b, a));
        if let Some(rate) = forth.max(back).filter(|rate| *rate > 0 && link.cuts == 0) {
            let class = if rate >= 100 { "link-traffic is-heavy" } else { "link-traffic" };
            line.line(class, &if forth >= back { [link.from, link.to] } else { [link.to, link.from] });
        }
        line
    }

    /// Marks a cut with a cross, and its direction with an arrow. Returns where.
    fn mark(&mut self, line: &mut Group, link: &Link) -> Point {
        let radius = self.size * 0.42;
        let places =
            MARK_PLACES.map(|share| Area::around(link.from.towards(link.to, share), radius * 2.6, radius * 2.6));
        let at = self.taken.take(places).unwrap_or(places[0]).middle();
        if link.cuts > 0 {
            parts::cross(line, "link-cross", at, radius);
        }
        if link.cuts == 1 {
            let tip = at.towards(link.from, (radius * 1.8 / at.distance(link.from).max(1.0)).min(0.9));
            line.line("alarm-line", &[link.from, tip]);
            parts::arrowhead(line, "alarm-line", link.from, tip, radius * 1.4);
        }
        at
    }

    /// What is wrong with a link, in words. Where its directions differ, the larger number counts.
    fn faults_of(&self, link: &Link) -> Vec<String> {
        let (t, (from, to)) = (self.scene.texts, link.ends);
        let is_this = |ends| ends == (from, to) || ends == (to, from);
        let delays = self.scene.view.links.iter().filter(|way| is_this((way.from, way.to))).map(|way| way.delay_ms);
        let most = |number: fn(&UnsteadyLink) -> u32| {
            self.faults.links.iter().filter(|way| is_this((way.from, way.to))).map(number).max()
        };
        let numbers = [
            (Key::StageLinkSlow, delays.max()),
            (Key::FaultsNoteJitter, most(|way| way.jitter_ms)),
            (Key::FaultsNoteLoss, most(|way| way.loss_percent)),
            (Key::FaultsNoteCopies, most(|way| way.copy_percent)),
        ];

        let cut = match link.cuts {
            0 => None,
            1 => Some(t.fill(Key::LinkOneWay, &[("from", &from), ("to", &to)])),
            _ => Some(t.t(Key::StageLinkCut)),
        };
        let numbers =
            numbers.into_iter().filter_map(|(key, number)| Some(t.fill(key, &[("n", &number.filter(|n| *n > 0)?)])));
        cut.into_iter().chain(numbers).collect()
    }

    /// The words at the nearest free place. Without one, the link's menu still has them.
    fn link_note(&mut self, key: &str, link: &Link, mark: Point, lines: &[String]) -> Group {
        let size = self.small_type();
        let width = lines.iter().map(|line| text::width(line, size)).fold(0.0, f64::max);
        let height = size * LINE * lines.len() as f64;
        let sides =
            [(0.0, -1.0), (0.0, 1.0), (1.0, 0.0), (-1.0, 0.0), (1.0, -1.0), (-1.0, -1.0), (1.0, 1.0), (-1.0, 1.0)];
        let places = [0.7, 1.6, 2.8].into_iter().flat_map(|away| {
            sides.map(|(x, y)| mark.moved(x * (width / 2.0 + away * size), y * (height / 2.0 + away * size)))
        });

        // On another link, the words would seem to be about that one.
        let places =
            places.map(|at| Area::around(at, width, height)).filter(|area| !area.is_crossed(link.from, link.to));
        let all = || self.layout.links().filter_map(|(a, b)| self.layout.ends(Place::Server(a), Place::Server(b)));
        let clear = places.clone().filter(|area| all().all(|(from, to)| !area.is_crossed(from, to)));

        let mut note = Group::new(key, "");
        let Some(area) = self.taken.take(clear.chain(places)) else { return note };
        note.line("link-note-line", &[mark, area.nearest(mark)]);
        for (index, line) in lines.iter().enumerate() {
            let at = area.middle().moved(0.0, size * LINE * (index as f64 + 0.5) - height / 2.0);
            note.text("alarm-text outlined-text", at, size, Anchor::Middle, line);
        }
        note
    }
}
