//! The first screen: an ordinary run of free mode, in which the page has client A write again and again.

use crate::action::{Action, Highlight};
use crate::history::outcomes::OutcomeKind;
use crate::history::playback::headline::HeadlineSubject;
use crate::history::situation::Standing;
use crate::islands;
use crate::state::playback::Playback;
use zebu_core::id::ServerId;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::view::{ClientView, DisplayState};
use zebu_core::time::Instant;

pub(super) const WRITER: ClientId = ClientId(0);

/// The clients that write, each only while those before it wait behind a wall.
const WRITERS: [ClientId; 3] = [WRITER, ClientId(1), ClientId(2)];

pub(super) const ZNODE: &str = "/price";

/// They come in turn. Prices that only rise could be taken for positions in the log, and digits for servers.
const PRICES: [&str; 12] = ["45", "80", "25", "60", "95", "40", "75", "20", "55", "90", "35", "70"];

/// Seconds between a response and the next write.
const REST: f64 = 1.2;

/// Seconds for which the writer leaves the result of a visitor's request alone.
const REST_AFTER_VISITOR: f64 = 20.0;

/// Seconds for which the writer leaves a discarded write on the screen. Its next write ends the marks.
const REST_AFTER_DISCARD: f64 = 8.0;

/// After so many seconds without a visitor the run begins again, so that it never grows large.
pub(super) const UNATTENDED: f64 = 600.0;

/// Simulated microseconds after a fault from which on a recovery is not expected any more.
const MAX_RECOVERY_TIME: u64 = 15_000_000;

#[derive(Default)]
pub struct Welcome {
    rest: f64,
    /// Seconds since the visitor's last action.
    unattended: f64,
    /// When the visitor last gave a command.
    disturbed_at: Option<Instant>,
}

/// What a frame of the first screen has to do.
pub(super) enum WelcomeFrame {
    BeginAgain,
    /// Plays, after the next write if that is due.
    Play {
        writes: bool,
    },
}

impl Welcome {
    /// Takes note of what the visitor does. Playback goes on, to show what a command leads to.
    pub(super) fn note_action(&mut self, action: &Action, playback: &mut Playback) {
        match action {
            Action::Frame(..) | Action::Resize(..) => return,
            Action::Ask { .. }
            | Action::Command(Command::Ask { .. } | Command::KillClient { .. } | Command::CloseSession { .. }) => {
                self.rest = REST_AFTER_VISITOR;
                playback.player.set_playing(true);
            }
            Action::Command(_) | Action::Partition(_) | Action::KillSelected | Action::FreezeSelected => {
                self.disturbed_at = Some(playback.view.at);
                playback.player.set_playing(true);
            }
            _ => {}
        }
        self.unattended = 0.0;
    }

    pub(super) fn note_write(&mut self) {
        self.rest = REST;
    }

    pub(super) fn frame(&mut self, playback: &Playback, seconds: f64) -> WelcomeFrame {
        if !playback.player.is_playing() || playback.player.is_stepping() {
            return WelcomeFrame::Play { writes: false };
        }

        self.unattended += seconds;
        if self.unattended > UNATTENDED {
            return WelcomeFrame::BeginAgain;
        }

        let last = playback.timeline.history().outcomes().upto(playback.timeline.moment()).last();
        if last.is_some_and(|outcome| matches!(outcome.kind, OutcomeKind::Discarded { .. }))
            && playback.player.subject() != HeadlineSubject::Situation
        {
            self.rest = REST_AFTER_DISCARD;
        } else if !is_write_pending(playback) {
            self.rest -= seconds;
        }

        // A command would end the headline that is being read, and one in the past would start a branch.
        let player = &playback.player;
        let is_read = player.subject() == HeadlineSubject::Situation || player.countdown_share().is_some();
        let is_at_end = playback.timeline.moment() >= playback.timeline.end();
        WelcomeFrame::Play { writes: self.rest <= 0.0 && is_read && is_at_end && !self.awaits_return(playback) }
    }

    /// New writes would push the discarded one of a returning server out of sight.
    fn awaits_return(&self, playback: &Playback) -> bool {
        self.disturbed_at.is_some_and(|at| playback.view.at.0 <= at.0 + MAX_RECOVERY_TIME)
            && playback.situation().is_some_and(|situation| matches!(situation.standing, Standing::CatchingUp { .. }))
    }
}

/// The znode that the picture points at.
pub(super) fn highlight() -> Highlight {
    Highlight { znodes: vec![ZNODE.into()], ..Highlight::default() }
}

/// The writer's next command, if it can take one.
pub(super) fn next_write(playback: &Playback) -> Option<Command> {
    let leader = playback.leader()?;
    let Some(writer) = writer(playback) else {
        let side = majority(playback)?;
        let mut serving = playback.view.servers.iter().filter(|server| server.serving && side.contains(&server.id));
        let follower = serving.find(|server| server.id != leader.id)?;
        return Some(Command::Connect { client: writer_id(playback), server: follower.id });
    };
    if !writer.connected || writer.paused || writer.cut || writer.waiting.is_some() {
        return None;
    }

    let line = match leader.tree.iter().find(|znode| znode.path == ZNODE) {
        Some(znode) => {
            let next = PRICES.iter().position(|price| *price == znode.data).map_or(0, |last| last + 1);
            // With the value that is stuck behind a wall, the write that is not carried out would look committed.
            let price = PRICES.iter().cycle().skip(next).take(PRICES.len()).find(|price| !is_stuck(playback, price))?;
            format!("set {ZNODE} {price}")
        }
        None => format!("create {ZNODE} {}", PRICES[0]),
    };
    Some(Command::Ask { client: writer.id, line, via: None })
}

/// Whether a write of this value waits in a log, or at a cut link on its way to the leader.
fn is_stuck(playback: &Playback, value: &str) -> bool {
    let running = playback.view.servers.iter().filter(|server| server.state != DisplayState::Down);
    let mut open = running.filter_map(|server| server.log.last()).filter(|cell| !cell.committed);
    open.any(|cell| cell.transaction.value_of(ZNODE) == Some(value))
        || playback.timeline.history().outcomes().is_abandoned(&format!("set {ZNODE} {value}"))
}

/// The client whose turn it is to write, if it exists.
pub(super) fn writer(playback: &Playback) -> Option<&ClientView> {
    living_client(playback, writer_id(playback))
}

/// While a writer waits behind a wall, the next one shows that the majority can write.
fn writer_id(playback: &Playback) -> ClientId {
    let Some(side) = majority(playback) else { return WRITER };
    let is_stranded = |client: &ClientView| {
        let waits = !client.connected || client.waiting.is_some();
        waits && client.server.is_some_and(|server| !side.contains(&server))
    };
    WRITERS.into_iter().find(|id| !living_client(playback, *id).is_some_and(is_stranded)).unwrap_or(WRITER)
}

/// The leader's island, if it has a majority of the servers.
fn majority(playback: &Playback) -> Option<Vec<ServerId>> {
    let leader = playback.leader()?.id;
    islands::of(&playback.view).into_iter().find(|island| island.contains(&leader) && island.len() >= playback.quorum())
}

fn living_client(playback: &Playback, id: ClientId) -> Option<&ClientView> {
    playback.view.clients.iter().find(|client| client.id == id && !client.ended)
}

fn is_write_pending(playback: &Playback) -> bool {
    writer(playback).is_some_and(|writer| writer.waiting.is_some())
}
