//! The live mode: the connection to real servers, and their steps.

use crate::history::driver::Driver;
use crate::history::event_index::Entry;
use crate::history::timeline::Timeline;
use crate::live::capture::Capture;
use crate::live::deployment::{self, Obstacle};
use crate::live::lookups::{self, Lookups};
use crate::live::world::CapturedWorld;
use crate::state::effect::Effect;
use crate::state::notice::Notice;
use crate::state::playback::Playback;
use crate::texts::{Key, Texts};
use bytes::Bytes;
use std::cell::RefCell;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::sim::command::Command;
use zebu_core::sim::deployment::Deployment;
use zebu_core::sim::origin::{Moment, MomentError};
use zebu_core::sim::trace::TraceEvent;
use zebu_core::stream::{ExtendedStep, Mirror, Source};
use zebu_core::time::Instant;
use zebu_live::incidents::{Chronicle, Witness};

/// The steps that one frame plays to catch up.
const CATCH_UP: usize = 2000;

/// Causes that are this close belong to the same change.
const SAME_CHANGE: Duration = Duration::from_millis(1500);

/// A recording that exceeds the loaded steps by less than this counts as loaded.
const CLEARLY_MORE_MS: i64 = 1000;

/// The state of the connection to `zebu lab` or `zebu demo`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Connection {
    /// There is no response yet.
    #[default]
    Opening,
    /// The first response takes unusually long.
    Overdue,
    /// The page is the offline copy, and its host has not answered yet. The request is repeated.
    Offline,
    /// `cargo xtask demo` is still building the servers. The request is repeated.
    Coming,
    /// Steps arrive.
    Open,
    /// The last request failed, with the reason if the server gave one. It is repeated.
    Lost(String),
    /// The page comes from a web server that has no events.
    Unavailable,
    /// The capture is complete.
    Complete,
}

#[derive(Default)]
pub struct Live {
    pub capture: Rc<RefCell<Capture>>,
    pub connection: Connection,
    /// Whether the picture keeps up with the newest step.
    pub follows: bool,
    /// Commands that the page has to send.
    pub commands: Vec<Command>,
    /// A deployment that the page has to open in Explore.
    pub to_explore: Option<Deployment>,
    /// The answers to the questions of the page.
    pub lookups: Lookups,
    /// The time of a recording that the page has to load, in milliseconds since 1970.
    pub to_load: Option<i64>,
    /// The user has opened a file in place of what the page came with.
    pub is_opened_file: bool,
    /// The collector has dropped the steps that would come next.
    pub(super) is_outdated: bool,
}

/// What a response of `zebu` has turned out to be.
pub(super) enum Received {
    /// Its steps are not wanted.
    Ignored {
        is_reconnected: bool,
    },
    /// It is no stream of steps.
    Unreadable,
    Steps(Box<NewSteps>),
}

pub(super) struct NewSteps {
    /// They are the first from servers that are running.
    pub(super) begin_watching: bool,
    pub(super) has_connection_changed: bool,
    /// They take the place of the earlier steps.
    pub(super) replace_all: bool,
    /// The state in data directories, if that is what came. It can only be simulated.
    pub(super) disks: Option<Result<Moment, MomentError>>,
}

impl Live {
    /// The steps of a file that the user has opened.
    pub(super) fn of_file(bytes: &Bytes) -> Result<Live, Notice> {
        let mut live = Live { connection: Connection::Complete, is_opened_file: true, ..Live::default() };
        live.capture.borrow_mut().read(bytes).map_err(|_| Notice::new(Key::LiveFileWrong))?;
        live.take_incidents_of_file();
        Ok(live)
    }

    pub fn has_controls(&self) -> bool {
        self.connection == Connection::Open && self.capture.borrow().header.source == Source::Demo
    }

    /// Whether `zebu lab` watches running servers, and answers.
    pub fn is_connected(&self) -> bool {
        self.connection == Connection::Open
    }

    /// Whether the steps come from files.
    pub fn is_complete(&self) -> bool {
        self.connection == Connection::Complete
    }

    pub fn is_now(&self) -> bool {
        self.follows && self.is_connected()
    }

    /// Whether the picture is meant to show the present, but no steps arrive any more.
    pub fn is_stale(&self) -> bool {
        let has_state = !self.capture.borrow().steps.is_empty();
        has_state && self.follows && matches!(self.connection, Connection::Lost(_) | Connection::Coming)
    }

    /// The time of the steps in milliseconds since 1970. Running servers add to it all the time, so it has no end.
    pub fn kept_ms(&self) -> Range<i64> {
        let capture = self.capture.borrow();
        let time = |step: Option<&ExtendedStep>| {
            capture.header.began_ms.saturating_add_unsigned(step.map_or(0, |step| step.at.millis()))
        };
        let end = if self.is_complete() { time(capture.steps.last()).saturating_add(1) } else { i64::MAX };
        time(capture.steps.first())..end
    }

    /// Whether the recordings have clearly more than the steps here.
    pub fn is_part(&self) -> bool {
        let (Some(Ok(chronicle)), kept) = (&self.lookups.incidents, self.kept_ms()) else { return false };
        let has_more = |witness: &Witness| {
            kept.start.saturating_sub(witness.from_ms).max(witness.to_ms.saturating_sub(kept.end)) > CLEARLY_MORE_MS
        };
        chronicle.is_seekable && chronicle.witnesses.iter().any(has_more)
    }

    /// The steps and the incidents as a file that opens at this time.
    pub fn file(&self) -> impl Fn(Instant) -> Vec<u8> + use<> {
        let (capture, chronicle) = (self.capture.clone(), self.lookups.incidents.clone().and_then(Result::ok));
        move |at| {
            let incidents =
                chronicle.as_deref().map(|chronicle| Chronicle { is_seekable: false, ..chronicle.clone() }.to_json());
            capture.borrow().file(at, incidents)
        }
    }

    fn take_incidents_of_file(&mut self) {
        if let Some(json) = self.capture.borrow_mut().incidents.take() {
            self.lookups.incidents = Some(lookups::from_json(&json).map(Rc::new));
        }
    }

    /// The position from which to ask for steps, if more are wanted.
    pub fn wanted(&self) -> Option<u64> {
        let capture = self.capture.borrow();
        match self.connection {
            Connection::Unavailable | Connection::Complete => None,
            // The answer then has only the latest steps. Somebody who looks at the past keeps it.
            _ if capture.is_full() || self.is_outdated => self.follows.then_some(0),
            Connection::Opening
            | Connection::Overdue
            | Connection::Offline
            | Connection::Coming
            | Connection::Open
            | Connection::Lost(_) => Some(capture.header.next),
        }
    }

    /// A run over the steps, at its beginning.
    pub(super) fn timeline(&self) -> Timeline {
        Timeline::new(Driver::real(Box::new(CapturedWorld::new(self.capture.clone()))))
    }

    /// Notes that a request has brought no steps. What that means depends on whether a `zebu` has answered before.
    /// Returns whether steps were wanted.
    pub(super) fn fail_request(&mut self, at_first: Connection, later: Connection) -> bool {
        if self.wanted().is_none() {
            return false;
        }

        let is_first = matches!(self.connection, Connection::Opening | Connection::Overdue | Connection::Offline);
        self.connection = if is_first { at_first } else { later };
        true
    }

    /// Takes a response, while the picture shows `moment`.
    pub(super) fn receive(&mut self, bytes: &Bytes, moment: u64) -> Received {
        if self.wanted().is_none() {
            return Received::Ignored { is_reconnected: false };
        }

        self.is_outdated = !self.follows && moment > 0 && !Capture::continues(bytes);
        if self.is_outdated {
            // The replay keeps its steps, but `zebu` answers again.
            return Received::Ignored { is_reconnected: self.set_connection(Connection::Open) };
        }

        let is_first = match self.connection {
            Connection::Opening | Connection::Overdue | Connection::Offline => true,
            // While the demo takes over from its build, a request may fail.
            Connection::Coming | Connection::Lost(_) => self.capture.borrow().header.next == 0,
            Connection::Open | Connection::Unavailable | Connection::Complete => false,
        };
        let result = self.capture.borrow_mut().read(bytes);
        let Ok(replace_all) = result else {
            self.connection = Connection::Unavailable;
            return Received::Unreadable;
        };
        self.take_incidents_of_file();

        let is_complete = self.capture.borrow().header.source == Source::Files;
        let connection = if is_complete { Connection::Complete } else { Connection::Open };
        let origin = self.capture.borrow_mut().origin.take();
        Received::Steps(Box::new(NewSteps {
            begin_watching: is_first && !is_complete,
            has_connection_changed: self.set_connection(connection),
            replace_all,
            disks: origin.map(|(origin, settings)| Moment::of_disks(origin, &settings)),
        }))
    }

    /// Returns whether that is a change.
    fn set_connection(&mut self, connection: Connection) -> bool {
        let has_changed = self.connection != connection;
        self.connection = connection;
        has_changed
    }

    /// Keeps up with the newest step from now on.
    pub(super) fn follow(&mut self, playback: &mut Playback) {
        self.follows = true;
        playback.timeline.seek(playback.timeline.frontier());
        playback.play();
    }

    /// Plays the steps that have arrived. `None` if the picture stays as it is.
    pub(super) fn catch_up(&self, timeline: &mut Timeline) -> Option<Vec<Effect>> {
        let played = (0..CATCH_UP).take_while(|_| timeline.step().is_some()).count();
        if timeline.world().next_event_time().is_some() {
            return None;
        }

        if self.is_complete() {
            return Some(vec![Effect::Pause, Effect::Seek(self.opening_moment(timeline))]);
        }
        if played > 0 { Some(Vec::new()) } else { None }
    }

    /// Where a file opens: at the time that it names, or else before its last change.
    fn opening_moment(&self, timeline: &Timeline) -> u64 {
        let capture = self.capture.borrow();
        if let Some(at) = capture.header.open_at {
            return capture.moment_at(at);
        }

        let last = capture.last_full_moment();
        last_change(timeline).map_or(last, |change| change.max(capture.first_full_moment()).min(last))
    }

    /// The moment for a time of the wall clock. `None` if that part of the recording is to be loaded first.
    pub(super) fn find_time(&mut self, at_ms: i64) -> Option<u64> {
        let capture = self.capture.borrow();
        let at =
            u64::try_from(at_ms.saturating_sub(capture.header.began_ms)).map(|ms| Instant(ms.saturating_mul(1000)));
        let is_kept = |at: &Instant| {
            capture.steps.first().is_some_and(|first| first.at <= *at)
                && capture.steps.last().is_some_and(|last| *at <= last.at)
        };
        let moment = at.ok().filter(is_kept).map(|at| capture.moment_at(at));
        let nearest = if at.is_ok() { u64::MAX } else { 0 };
        drop(capture);

        if moment.is_none() && matches!(&self.lookups.incidents, Some(Ok(chronicle)) if chronicle.is_seekable) {
            self.to_load = Some(at_ms);
            return None;
        }
        Some(moment.unwrap_or(nearest))
    }

    /// Passes a command on to the real servers.
    pub(super) fn send(&mut self, command: Command) -> Result<(), Notice> {
        if !self.has_controls() {
            return Err(Notice::new(Key::LiveOnlyWatch));
        }
        if !self.follows {
            return Err(Notice::new(Key::LivePast));
        }

        self.commands.push(command);
        Ok(())
    }

    /// Has the page open the real servers in Explore.
    pub(super) fn explore(&mut self, mirror: &Mirror, texts: &Texts) -> Result<(), Notice> {
        let mut deployment = deployment::of(mirror).map_err(|obstacle| match obstacle {
            Obstacle::NoMembers => Notice::new(Key::LiveExploreNoMembers),
            Obstacle::WrongQuorum => Notice::new(Key::AssumedWrongQuorum),
            Obstacle::Invalid(error) => cannot_simulate(error),
        })?;
        deployment.name = texts.t(Key::LiveExploreName);
        self.to_explore = Some(deployment);
        Ok(())
    }
}

pub(super) fn cannot_simulate(error: impl ToString) -> Notice {
    Notice::new(Key::LiveWhatifFailed).with("what", error)
}

/// Plays the last change again.
pub(super) fn replay(timeline: &Timeline) -> [Effect; 3] {
    [Effect::Pause, Effect::Seek(last_change(timeline).unwrap_or(1)), Effect::Play]
}

/// The moment before the last fault, election or request that made the servers do something.
fn last_change(timeline: &Timeline) -> Option<u64> {
    let is_cause = |entry: &&Entry| {
        matches!(
            *entry.what,
            TraceEvent::Started { .. }
                | TraceEvent::Stopped { .. }
                | TraceEvent::Paused { .. }
                | TraceEvent::Resumed { .. }
                | TraceEvent::Command { .. }
                | TraceEvent::Asked { .. }
                | TraceEvent::Note { what: ProtocolEvent::ElectionStarted { .. }, .. }
        )
    };
    let is_write =
        |entry: &&Entry| matches!(*entry.what, TraceEvent::Note { what: ProtocolEvent::Proposed { .. }, .. });

    let entries = timeline.history().entries().iter().rev();
    let mut causes = entries.skip_while(|entry| !matches!(*entry.what, TraceEvent::Note { .. })).filter(is_cause);
    let last = causes.next().or_else(|| timeline.history().entries().iter().rfind(is_write))?;
    let first = causes.take_while(|entry| last.at.since(entry.at) < SAME_CHANGE).last().unwrap_or(last);
    Some(first.event.saturating_sub(1).max(1))
}
