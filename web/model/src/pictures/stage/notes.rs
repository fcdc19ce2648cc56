//! The line beside a server: what is about to happen to it, or what just has.

use super::holdings::has_decided;
use super::server::vote_of;
use super::{LOOK_BACK, StageCanvas};
use crate::drawing::glide::AT_ONCE;
use crate::drawing::{Anchor, Group, text};
use crate::follow::rules::RulesTopic;
use crate::geometry::{Area, Point};
use crate::history::outcomes::OutcomeKind;
use crate::islands::{Island, is_established};
use crate::pictures::diagrams::events;
use crate::pictures::timer_arc;
use crate::texts::Key;
use zebu_core::id::{Epoch, ServerId};
use zebu_core::protocol_event::{ProtocolEvent, StandDown, SyncKind};
use zebu_core::sim::trace::{SpaceNotice, TraceEvent};
use zebu_core::sim::view::protocol::StepKind;
use zebu_core::sim::view::{DisplayState, ServerView};
use zebu_core::status::TimerKind;
use zebu_core::time::Instant;

impl StageCanvas<'_> {
    /// One more line at each server that has something to say, and room for it.
    pub(super) fn notes(&mut self, islands: &[Island<'_>]) -> Group {
        let mut layer = Group::new("notes", "");
        for island in islands {
            for server in &island.servers {
                let you = (self.scene.focus.you == Some(server.id))
                    .then(|| ("bold-text outlined-text", self.scene.texts.t(Key::FollowCardYou)));
                let news = match self.outside(server) {
                    Some(outside) => outside.note.map(|note| ("soft-text outlined-text", note)),
                    None => self.note_words(server, island),
                };
                for (class, words) in you.into_iter().chain(news) {
                    layer.groups.extend(self.note(server.id, class, &words).map(Into::into));
                }
            }
        }
        layer
    }

    /// It follows the server's other words, or else stands on the other side of the disc.
    fn note(&mut self, server: ServerId, class: &'static str, words: &str) -> Option<Group> {
        let size = self.small_type();
        let disc = self.layout.server(server)?;
        let island = self.layout.island_of(server)?.area;
        let width = text::width(words, size);
        let centres = Area::around(island.middle(), island.width() - width, island.height() - size);

        let outwards = if self.layout.has_words_above(server) { -1.0 } else { 1.0 };
        let distances =
            (0..=(self.layout.lines + 1) * 3).map(|step| disc.height() / 2.0 + self.size * (0.95 + step as f64 * 0.4));
        let offsets = [outwards, -outwards].into_iter().flat_map(|side| distances.clone().map(move |y| y * side));
        let area = self
            .taken
            .take(offsets.map(|y| Area::around(centres.nearest(disc.middle().moved(0.0, y)), width, size * 1.1)))?;

        let mut note = Group::new(format!("{server}-{words}"), "server-note").class(AT_ONCE).at(area.middle());
        note.text(class, Point::default(), size, Anchor::Middle, words);
        Some(note)
    }

    fn note_words(&self, server: &ServerView, island: &Island<'_>) -> Option<(&'static str, String)> {
        let given_up = || self.is_given_up(server).then(|| self.scene.texts.t(Key::ServerGivenUp));
        let alarm = self
            .timeout(server)
            .or_else(given_up)
            .or_else(|| self.damage(server))
            .or_else(|| self.has_stepped_aside(server).then(|| self.scene.texts.t(Key::ServerNoRoom)))
            .or_else(|| self.slow_disk(server))
            .or_else(|| self.old_epoch(server, island));
        if let Some(alarm) = alarm {
            return Some(("alarm-text outlined-text", alarm));
        }

        let of_disk = if self.regions.logs.is_none() { self.disk_note(server) } else { None };
        of_disk.or_else(|| Some(("bold-text outlined-text", self.news(server)?)))
    }

    /// What the logs would show.
    fn disk_note(&self, server: &ServerView) -> Option<(&'static str, String)> {
        if let Some(dropped) = self.dropped(server) {
            let write = self.transaction(dropped.transaction);
            return Some(("alarm-text outlined-text", self.scene.texts.fill(Key::ServerDropped, &[("write", &write)])));
        }

        let words = self.promise(server).or_else(|| self.open_write(server)).or_else(|| self.repair(server))?;
        Some(("bold-text outlined-text", words))
    }

    /// What the arc around the disc counts down to.
    fn timeout(&self, server: &ServerView) -> Option<String> {
        let key = match timer_arc::running(server, self.scene.view.at)? {
            (_, left) if left >= timer_arc::URGENT => return None,
            (TimerKind::LeaderSilent, _) => Key::ServerHearsNoLeader,
            (TimerKind::QuorumSilent, _) if self.scene.is_asking => return None,
            (TimerKind::QuorumSilent, _) => Key::ServerHearsNoMajority,
            (TimerKind::Join, _) => Key::ServerMayGiveUp,
            (TimerKind::Votes | TimerKind::Finalize | TimerKind::Tick | TimerKind::Redial, _) => return None,
        };
        Some(self.scene.texts.t(key))
    }

    fn old_epoch(&self, server: &ServerView, island: &Island<'_>) -> Option<String> {
        let t = self.scene.texts;
        if !server.serving || island.epoch() <= Some(server.epoch) {
            return None;
        }

        let key = self.epoch_word()?;
        Some(t.fill(Key::ServerOldEpoch, &[("epoch", &t.fill(key, &[("n", &server.epoch)]))]))
    }

    /// Whether its leader has closed the connection to a paused server, which can't notice that.
    pub(super) fn is_given_up(&self, server: &ServerView) -> bool {
        let has_closed = |leader: &ServerView| {
            Some(leader.id) == server.leader
                && leader.id != server.id
                && is_established(leader)
                && !leader.details.learners.contains(&server.id)
        };
        server.paused && server.serving && server.protocol.is_none() && self.scene.view.servers.iter().any(has_closed)
    }

    /// Whether it has found at its start that it has lost data, and has not got it back yet.
    pub(super) fn has_lost_data(&self, server: &ServerView) -> bool {
        let own = events::notes(self.scene.events).filter(|(at, _)| *at == server.id);
        let mut states = own.filter_map(|(_, note)| match note {
            ProtocolEvent::IntegrityLost { .. } => Some(true),
            ProtocolEvent::IntegrityRestored { .. } | ProtocolEvent::Recovered { .. } => Some(false),
            _ => None,
        });
        server.state == DisplayState::Looking && states.next() == Some(true)
    }

    fn damage(&self, server: &ServerView) -> Option<String> {
        self.has_lost_data(server).then(|| self.scene.texts.t(Key::ServerLostData))
    }

    fn slow_disk(&self, server: &ServerView) -> Option<String> {
        let millis = self.faults.servers.iter().find(|faulty| faulty.server == server.id)?.disk_ms;
        (millis > 0).then(|| self.scene.texts.fill(Key::ServerSlowDisk, &[("n", &millis)]))
    }

    /// An epoch that a server has promised, but not entered. The rules of a recovery need every promise.
    pub(super) fn promise(&self, server: &ServerView) -> Option<String> {
        let is_open = server.protocol.is_none()
            && (server.accepted > server.current || self.topic() == Some(RulesTopic::Recovery));
        is_open.then(|| self.scene.texts.fill(Key::ServerPromised, &[("n", &server.accepted)]))
    }

    /// What the logs would show as a dashed entry. Under load, that would only flicker.
    fn open_write(&self, server: &ServerView) -> Option<String> {
        let is_told = self.marks.is_scripted && self.epoch_word().is_some();
        let cell = server.log.last().filter(|cell| {
            is_told && server.serving && cell.synced && !cell.committed && !cell.transaction.is_session()
        })?;
        Some(self.scene.texts.fill(Key::ServerLogged, &[("write", &self.transaction(&cell.transaction))]))
    }

    /// The server before the recent events.
    pub(super) fn earlier(&self, server: &ServerView) -> Option<&ServerView> {
        self.scene.before?.servers.iter().find(|before| before.id == server.id)
    }

    /// What has just happened to a server and can't be seen from its state.
    fn news(&self, server: &ServerView) -> Option<String> {
        if let Some(protocol) = server.protocol.as_ref().filter(|protocol| has_decided(protocol)) {
            return Some(self.split_decision(server).unwrap_or_else(|| self.stage_of(protocol).0));
        }
        if let Some(row) = server.figures.locked_rows.first() {
            return Some(format!("{row} {}", self.scene.texts.t(Key::CommitLocked)));
        }

        if self.scene.options.follows {
            return None;
        }

        if self.was_leader(server) {
            return Some(self.scene.texts.t(Key::ServerHasLed));
        }
        self.is_starting(server).then(|| self.scene.texts.t(Key::ServerStarted))
    }

    /// Whether it was the last leader, or the one before, and has followed nobody since. A lesson keeps that for
    /// the passage in which it has lost its role.
    fn was_leader(&self, server: &ServerView) -> bool {
        if server.state == DisplayState::Leading || self.epoch_word().is_none() {
            return false;
        }
        if server.serving {
            return self.scene.is_passage
                && self.earlier(server).is_some_and(is_established)
                && !self.is_starting(server);
        }

        let is_own = |(leader, epoch): (ServerId, Epoch)| leader == server.id && server.current <= epoch;
        if server.protocol.is_some() {
            let steps = events::steps(self.scene.events).filter(|(_, step)| step.kind == StepKind::Established);
            return steps.filter_map(|(leader, step)| Some((leader, step.number()?))).take(2).any(is_own);
        }

        let elections = self.scene.outcomes.iter().rev().take(LOOK_BACK).filter_map(|outcome| match outcome.kind {
            OutcomeKind::Elected { leader, epoch, .. } => Some((leader, epoch)),
            _ => None,
        });
        // A run of real servers can begin long after their election.
        elections.take(2).any(is_own)
            || self.earlier(server).is_some_and(|before| is_established(before) && is_own((before.id, before.epoch)))
    }

    /// Whether it has been started, and has not served since. The picture of a lesson keeps that for its passage.
    fn is_starting(&self, server: &ServerView) -> bool {
        if server.state == DisplayState::Down || (server.serving && !self.scene.is_passage) {
            return false;
        }

        let mut later = self.since_last_fault().iter().filter(|entry| entry.at > Instant::ZERO);
        later.any(|entry| matches!(*entry.what, TraceEvent::Started { server: id } if id == server.id))
    }

    /// Whether it has left its role, or stays out of the ensemble, because it can store nothing more.
    pub(super) fn has_stepped_aside(&self, server: &ServerView) -> bool {
        if server.state != DisplayState::Looking || server.protocol.is_some() || vote_of(server).is_some() {
            return false;
        }

        let past = self.scene.events.iter().rev().take(LOOK_BACK);
        let mut lacks_room = past.filter_map(|entry| match &*entry.what {
            TraceEvent::Note { server: id, what: ProtocolEvent::StoodDown { why: StandDown::NoRoom } }
            | TraceEvent::Space { server: id, what: SpaceNotice::DiskFilled { .. } | SpaceNotice::OutOfMemory }
                if *id == server.id =>
            {
                Some(true)
            }
            TraceEvent::Serving { server: id, epoch: Some(_) } if *id == server.id => Some(false),
            _ => None,
        });
        lacks_room.next() == Some(true)
    }

    /// How its log has just been brought up to date.
    pub(super) fn repair(&self, server: &ServerView) -> Option<String> {
        let (kind, sent) = events::notes(self.since_last_fault()).find_map(|(_, note)| match note {
            ProtocolEvent::SyncPlanned { learner, kind, sent, .. } if *learner == server.id => {
                Some((*kind, Some(*sent)))
            }
            ProtocolEvent::SyncsFromDisk { learner, kind, .. } if *learner == server.id => Some((*kind, None)),
            _ => None,
        })?;

        let key = match kind {
            SyncKind::Diff if sent == Some(0) => return None,
            SyncKind::Diff => Key::ServerCaughtUp,
            SyncKind::Trunc => Key::ServerTruncated,
            SyncKind::Snap => Key::ServerGotSnapshot,
        };
        server.serving.then(|| self.scene.texts.t(key))
    }
}
