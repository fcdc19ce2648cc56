//! A server. Its tree is in the white part of the card, and its disk is the grey part below. An entry that isn't on
//! the disk yet stands above its place, and sinks into it.

use super::Canvas;
use crate::action::{Action, Target};
use crate::drawing::parts::{self, EntryState};
use crate::drawing::{Anchor, Group, point, text};
use crate::follow::reaction::{Cause, Consequence};
use crate::follow::rules::Topic;
use crate::geometry::{Area, Point};
use crate::pictures::colours::{candidate_class, epoch_class};
use crate::pictures::timer_arc;
use crate::texts::messages;
use crate::texts::states::state_word;
use crate::texts::{Key, protocols};
use zebu_core::id::{ServerId, Zxid};
use zebu_core::typed::view::{DisplayState, LogCell, Place, ServerView};

const MAX_ENTRIES: usize = 3;

impl Canvas<'_> {
    pub(super) fn servers(&mut self) -> Group {
        let mut layer = Group::new("servers", "");
        for server in &self.scene.view.servers {
            let Some(area) = self.layout.area(Place::Server(server.id)) else { continue };
            layer.add(self.server(server, area));
        }
        layer
    }

    fn server(&mut self, server: &ServerView, area: Area) -> Group {
        let size = self.layout.size;
        let has_epoch =
            self.topic != Topic::Election && !matches!(server.state, DisplayState::Looking | DisplayState::Down);
        let mut group = Group::new(server.id, "server-place").at(area.middle()).class(if has_epoch {
            epoch_class(server.epoch)
        } else {
            "e0"
        });
        let frame = Area::around(Point::default(), area.width(), area.height());
        group.add(self.card(server, frame));

        let has_leaders = !matches!(self.topic, Topic::TwoPhaseCommit | Topic::ThreePhaseCommit | Topic::Paxos);
        if server.state == DisplayState::Leading && has_leaders {
            let at = point(frame.left + size * 1.3, frame.top - size * 0.7);
            group.add(parts::crown(size, server.serving).at(at));
            self.taken.area(Area::around(area.middle().moved(at.x, at.y), size * 1.5, size));
        }
        if let Some(arc) = timer_arc::draw(server, self.scene.view.at, size * 0.75) {
            group.add(arc.at(point(frame.right - size * 0.3, frame.top + size * 0.1)));
        }
        group
    }

    fn card(&self, server: &ServerView, frame: Area) -> Group {
        let (size, role) = (self.layout.size, self.role(server));
        let acts = self.followed().is_some_and(|(followed, _)| followed.reaction.is_at(server.id));
        let label = self.scene.texts.fill(Key::StageServerShortLabel, &[("id", &server.id), ("state", &role)]);
        let mut card = Group::new(server.id, "server")
            .class(state_word(server.state))
            .class_if(server.paused, "paused")
            .class_if(acts, "spoken")
            .button(label, Action::Menu(Some(Target::Server(server.id))));
        card.rect("server-halo", frame.grown(size * 0.45), size);
        card.rect("server-frame", frame, size * 0.6);

        if !self.layout.has_large_cards {
            self.small_card(&mut card, server, frame);
            return card;
        }

        let inside = frame.grown(-size * 0.45);
        let row = |top: f64, height: f64| Area::new(inside.left, frame.top + top * size, inside.width(), height * size);
        self.heading(&mut card, server, &role, row(0.3, 1.6));
        if server.state != DisplayState::Down {
            card.add(self.memory(server, row(2.05, 1.7)));
        }
        card.add(self.disk(server, Area { bottom: frame.bottom - size * 0.3, ..row(4.2, 0.0).grown(size * 0.15) }));
        card
    }

    fn role(&self, server: &ServerView) -> String {
        let t = self.scene.texts;
        match (server.state, &server.protocol) {
            (DisplayState::Down, _) => t.t(Key::ServerStopped),
            _ if server.paused => t.t(Key::ServerPaused),
            (_, Some(protocol)) => protocols::role(t, protocol),
            (DisplayState::Leading, None) => t.t(if server.serving { Key::ServerLeader } else { Key::ServerElected }),
            (DisplayState::Following, None) => t.t(Key::FollowCardFollower),
            (DisplayState::Observing, None) => t.t(Key::ServerObserver),
            (DisplayState::Looking, None) => t.t(Key::FollowCardVoter),
        }
    }

    fn is_you(&self, server: &ServerView) -> bool {
        self.scene.focus.you == Some(server.id)
    }

    fn heading(&self, card: &mut Group, server: &ServerView, role: &str, row: Area) {
        let (size, y) = (self.layout.size, row.middle().y);
        let id = text::fit(&server.id.to_string(), size * 1.2, size * 2.8);
        let width = text::width(&id, size * 1.2).max(size * 1.3);
        let mut number =
            Group::new("number", candidate_class(server.id)).at(point(row.left + width / 2.0 + size * 0.15, y));
        if self.topic == Topic::Election {
            number.rect("vote-pill", Area::around(Point::default(), width + size * 0.3, size * 1.6), size * 0.8);
        }
        let class = if self.topic == Topic::Election { "vote-text" } else { "server-number" };
        number.text(class, Point::default(), size * 1.2, Anchor::Middle, &id);
        card.add(number);

        let you = self.scene.texts.t(Key::FollowCardYou);
        let room = row.width() - width - size * 0.7;
        let words = if self.is_you(server) {
            text::first_fitting(&[&format!("{role} · {you}"), &you], size, room)
        } else {
            text::fit(role, size, room)
        };
        card.text("server-role", point(row.left + width + size * 0.7, y), size, Anchor::Start, &words);
    }

    fn small_card(&self, card: &mut Group, server: &ServerView, frame: Area) {
        let (t, size) = (self.scene.texts, self.layout.size);
        let name = if self.is_you(server) {
            format!("{} · {}", server.id, t.t(Key::FollowCardYou))
        } else {
            server.id.to_string()
        };
        card.text(
            "server-number",
            point(0.0, -size * 0.75),
            size,
            Anchor::Middle,
            &text::fit(&name, size, frame.width()),
        );

        let row = Area::around(point(0.0, size * 0.7), frame.width() - size * 0.4, size * 1.5);
        match candidate(server).filter(|_| server.state == DisplayState::Looking) {
            Some(id) => {
                card.add(parts::vote(row, size, candidate_class(id), &t.fill(Key::VotesVotesForShort, &[("id", &id)])))
            }
            None => card.text(
                "server-role",
                row.middle(),
                size,
                Anchor::Middle,
                &text::fit(&self.role(server), size, frame.width()),
            ),
        }
    }

    /// The value in the tree, the vote, or the promised epoch: whichever the rules are about.
    fn memory(&self, server: &ServerView, row: Area) -> Group {
        let (t, size) = (self.scene.texts, self.layout.size);
        if let Some(id) = candidate(server).filter(|_| self.topic == Topic::Election) {
            let key = if server.state == DisplayState::Looking { Key::FollowCardVotes } else { Key::FollowCardVoted };
            return parts::vote(row, size, candidate_class(id), &t.fill(key, &[("id", &id)]));
        }

        let (name, value, has_changed) = match (self.topic, &server.protocol) {
            (Topic::Election, _) => return Group::new("memory", ""),
            (Topic::Recovery, _) => {
                let changes =
                    |change: &Consequence| matches!(change, Consequence::ChoosesEpoch(_) | Consequence::StoresEpoch);
                (
                    String::new(),
                    t.fill(Key::FollowCardPromised, &[("n", &server.accepted)]),
                    self.has_done(server, changes),
                )
            }
            (Topic::TwoPhaseCommit | Topic::ThreePhaseCommit | Topic::Paxos, Some(protocol)) => {
                (String::new(), protocols::stage(t, protocol), false)
            }
            (_, protocol) => {
                let applies = |change: &Consequence| {
                    matches!(change, Consequence::Applies(_) | Consequence::CountsAck { commits: true, .. })
                };
                (
                    t.t(if protocol.is_some() { Key::FollowCardData } else { Key::FollowCardTree }),
                    self.value(server),
                    self.has_done(server, applies),
                )
            }
        };

        let mut memory = Group::new("memory", "");
        memory.rect(if has_changed { "follow-changed" } else { "touch-area" }, row, size * 0.4);
        let left = row.left + size * if name.is_empty() { 0.2 } else { 2.8 };
        memory.text("soft-text", point(row.left + size * 0.2, row.middle().y), size, Anchor::Start, &name);
        let room = row.right - left;
        let large = (room / text::width(&value, 1.0))
            .clamp(size * 0.8, size * if name.is_empty() { 1.0 } else { 1.2 })
            .max(self.scene.smallest_type);
        memory.text("server-value", point(left, row.middle().y), large, Anchor::Start, &text::fit(&value, large, room));
        memory
    }

    fn has_done(&self, server: &ServerView, holds: impl Fn(&Consequence) -> bool) -> bool {
        self.done().is_some_and(|reaction| reaction.place == Place::Server(server.id) && holds(&reaction.change))
    }

    fn value(&self, server: &ServerView) -> String {
        let t = self.scene.texts;
        let Some(path) = &self.subject else { return t.t(Key::FollowCardEmpty) };
        match server.tree.iter().find(|znode| znode.path == *path) {
            Some(znode) if znode.data.is_empty() => path.clone(),
            Some(znode) => format!("{path} = {}", znode.data),
            None => t.fill(Key::ServerNoZnode, &[("path", path)]),
        }
    }

    fn disk(&self, server: &ServerView, area: Area) -> Group {
        let size = self.layout.size;
        let has_synced = self
            .done()
            .is_some_and(|reaction| reaction.place == Place::Server(server.id) && reaction.cause == Cause::Disk);
        let mut disk = Group::new("disk", "");
        disk.rect(if has_synced { "follow-changed" } else { "follow-disk" }, area, size * 0.4);
        disk.text(
            "soft-text",
            point(area.left + size * 0.35, area.middle().y),
            size,
            Anchor::Start,
            &self.scene.texts.t(Key::FollowCardDisk),
        );

        let (mut left, gap) = (area.left + size * 2.75, size * 0.2);
        // A snapshot from the leader takes the place of the log up to there.
        let snapshot = if server.log.is_empty() { server.logged } else { server.snapshot };
        if snapshot > Zxid::ZERO && server.log.len() < 2 && server.protocol.is_none() {
            let content = format!("… {snapshot}");
            let width = text::width(&content, size) + size * 0.6;
            let place = Area::around(point(left + width / 2.0, area.middle().y), width, size * 1.45);
            disk.add(parts::entry("snapshot", place, size, EntryState::InSnapshot, &content).class("e0"));
            left += width + gap;
        }

        for (cell, content, width) in self.entries(server, area.right - left - gap, gap) {
            let is_waiting = !cell.synced && server.protocol.is_none();
            let middle = point(left + width / 2.0, area.middle().y - if is_waiting { size * 0.85 } else { 0.0 });
            let state = if cell.committed { EntryState::Committed } else { EntryState::Proposed };
            let colour = if self.topic == Topic::Election { "e0" } else { epoch_class(cell.zxid.epoch()) };

            let entry =
                parts::entry(&cell.zxid.to_string(), Area::around(middle, width, size * 1.45), size, state, &content);
            disk.add(entry.class(colour).class_if(is_waiting, "is-waiting"));
            left += width + gap;
        }
        disk
    }

    /// The newest entries that have room, oldest first, each with its text and its width.
    fn entries<'a>(&self, server: &'a ServerView, mut room: f64, gap: f64) -> Vec<(&'a LogCell, String, f64)> {
        let size = self.layout.size;
        // Votes and repairs go by the numbers of the entries.
        let shows_numbers = matches!(self.topic, Topic::Election | Topic::Recovery) || self.scene.options.details;

        let mut entries = Vec::new();
        for cell in
            server.log.iter().rev().filter(|cell| shows_numbers || !cell.transaction.is_session()).take(MAX_ENTRIES)
        {
            let has_path = !shows_numbers && cell.transaction.path().is_some();
            let content = if has_path {
                messages::transaction(self.scene.texts, &cell.transaction)
            } else {
                cell.zxid.to_string()
            };
            let width =
                (text::width(&content, size) + size * 0.6).min(if entries.is_empty() { room } else { f64::MAX });
            if width > room {
                break;
            }
            room -= width + gap;
            entries.insert(0, (cell, content, width));
        }

        // Without a sign, a longer log would seem to lack the first entries of a shorter one.
        if shows_numbers && entries.len() < server.log.len() {
            let sign = text::width("…", size);
            if room < sign && entries.len() > 1 {
                entries.remove(0);
            }
            if let Some((_, content, width)) = entries.first_mut() {
                content.insert(0, '…');
                *width += sign;
            }
        }
        entries
    }
}

/// Whom a server votes for, or has elected. A server that has just lost its leader still shows its old vote.
fn candidate(server: &ServerView) -> Option<ServerId> {
    let has_vote = server.state != DisplayState::Looking || !server.ballots.is_empty();
    server.vote.map(|vote| vote.leader).filter(|id| has_vote && *id != ServerId::NONE)
}
