//! The line beside a server's card: what is about to happen to it, or what just has.

use super::Canvas;
use super::holdings::has_decided;
use super::islands::{Island, is_established};
use super::layout::Detail;
use crate::drawing::{Anchor, Group, point, text};
use crate::geometry::Area;
use crate::pictures::timer_arc;
use crate::texts::Key;
use zebu_core::protocol_event::{ProtocolEvent, SyncKind};
use zebu_core::status::TimerKind;
use zebu_core::typed::message::Operation;
use zebu_core::typed::trace::TraceEvent;
use zebu_core::typed::view::{DisplayState, ServerView};

impl Canvas<'_> {
    /// One line below or above the card, if there is something to say and room for it.
    pub(super) fn note(&mut self, server: &ServerView, island: &Island<'_>, card: Area) -> Option<Group> {
        let (class, words) = match self.outside(server) {
            Some(outside) => ("soft-text outlined-text", outside.note?),
            None => self.note_words(server, island)?,
        };

        let size = self.small_type();
        let offset = card.height() / 2.0 + size * 0.8;
        let places =
            [offset, -offset].map(|y| Area::around(card.middle().moved(0.0, y), text::width(&words, size), size));
        let area = self.taken.take(places)?;
        let mut note = Group::new("note", "server-note");
        note.text(class, point(0.0, area.middle().y - card.middle().y), size, Anchor::Middle, &words);
        Some(note)
    }

    fn note_words(&self, server: &ServerView, island: &Island<'_>) -> Option<(&'static str, String)> {
        let t = self.scene.texts;
        let dropped =
            || Some(t.fill(Key::ServerDropped, &[("write", &self.transaction(&self.dropped(server)?.transaction))]));
        let given_up = || self.is_given_up(server).then(|| t.t(Key::ServerGivenUp));
        let alarm = self
            .timeout(server)
            .or_else(given_up)
            .or_else(dropped)
            .or_else(|| self.slow_disk(server))
            .or_else(|| self.old_epoch(server, island));
        let class = if alarm.is_some() { "alarm-text outlined-text" } else { "bold-text outlined-text" };
        let words = alarm
            .or_else(|| self.promise(server))
            .or_else(|| self.open_write(server))
            .or_else(|| self.work(server))
            .or_else(|| self.news(server))?;
        Some((class, words))
    }

    /// What the arc on the card counts down to.
    fn timeout(&self, server: &ServerView) -> Option<String> {
        let key = match timer_arc::running(server, self.scene.view.at)? {
            (_, left) if left >= timer_arc::URGENT => return None,
            (TimerKind::LeaderSilent, _) => Key::ServerHearsNoLeader,
            (TimerKind::QuorumSilent, _) => Key::ServerHearsNoMajority,
            (TimerKind::Join, _) => Key::ServerMayGiveUp,
            (TimerKind::Votes | TimerKind::Finalize | TimerKind::Tick | TimerKind::Redial, _) => return None,
        };
        Some(self.scene.texts.t(key))
    }

    fn old_epoch(&self, server: &ServerView, island: &Island<'_>) -> Option<String> {
        let t = self.scene.texts;
        let key = self.epoch_word().filter(|_| server.serving && island.epoch() > Some(server.epoch))?;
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

    fn slow_disk(&self, server: &ServerView) -> Option<String> {
        let millis = self.faults.servers.iter().find(|faulty| faulty.server == server.id)?.disk_ms;
        (millis > 0).then(|| self.scene.texts.fill(Key::ServerSlowDisk, &[("n", &millis)]))
    }

    /// An epoch that a server has promised, but not entered.
    fn promise(&self, server: &ServerView) -> Option<String> {
        let is_open = server.protocol.is_none() && server.accepted > server.current;
        is_open.then(|| self.scene.texts.fill(Key::ServerPromised, &[("n", &server.accepted)]))
    }

    /// What a card without room for its log would show as a dashed entry. Under load, that would only flicker.
    fn open_write(&self, server: &ServerView) -> Option<String> {
        let is_told = self.marks.is_scripted && self.layout.detail < Detail::Log && self.epoch_word().is_some();
        let cell = server
            .log
            .last()
            .filter(|cell| is_told && server.serving && !cell.committed && !cell.transaction.is_session())?;
        Some(self.scene.texts.fill(Key::ServerLogged, &[("write", &self.transaction(&cell.transaction))]))
    }

    /// After many reads: how the work was shared.
    fn work(&self, server: &ServerView) -> Option<String> {
        let readers = self.scene.recent.iter().filter_map(|entry| match &*entry.what {
            TraceEvent::Asked { server, request, .. } if request.is(Operation::Get) => *server,
            _ => None,
        });
        if readers.clone().count() < self.scene.view.servers.len() {
            return None;
        }

        let before = self.scene.before?.servers.iter().map(|server| server.logged).max()?;
        let logged = server.log.iter().rev().take_while(|cell| cell.zxid > before);
        let writes = logged.filter(|cell| !cell.transaction.is_session()).count();
        let reads = readers.filter(|reader| *reader == server.id).count();
        let is_whole =
            server.serving && server.log.first().is_some_and(|first| first.zxid <= before || server.snapshot <= before);
        is_whole.then(|| self.scene.texts.fill(Key::ServerWork, &[("reads", &reads), ("writes", &writes)]))
    }

    /// The server before the recent events.
    pub(super) fn earlier(&self, server: &ServerView) -> Option<&ServerView> {
        self.scene.before?.servers.iter().find(|before| before.id == server.id)
    }

    /// What has just happened to a server and can't be seen from its state.
    fn news(&self, server: &ServerView) -> Option<String> {
        if let Some(protocol) = server.protocol.as_ref().filter(|protocol| has_decided(protocol)) {
            return Some(self.stage_of(protocol).0);
        }

        let has_led = self.earlier(server).is_some_and(|before| is_established(before) && self.epoch_word().is_some());
        if has_led && server.state != DisplayState::Leading {
            return Some(self.scene.texts.t(Key::ServerHasLed));
        }

        let key = self.scene.recent.iter().rev().find_map(|entry| match &*entry.what {
            TraceEvent::Note { what: ProtocolEvent::SyncPlanned { learner, kind, sent, .. }, .. }
                if *learner == server.id && server.serving =>
            {
                match kind {
                    SyncKind::Diff => (*sent > 0).then_some(Key::ServerCaughtUp),
                    SyncKind::Trunc => Some(Key::ServerTruncated),
                    SyncKind::Snap => Some(Key::ServerGotSnapshot),
                }
            }
            TraceEvent::Started { server: started } if *started == server.id && entry.at.0 > 0 => {
                Some(Key::ServerStarted)
            }
            _ => None,
        })?;
        (server.state != DisplayState::Down).then(|| self.scene.texts.t(key))
    }
}
