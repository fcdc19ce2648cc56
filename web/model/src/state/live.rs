//! The live mode: following real servers, going back in their time, and asking "what if".

use crate::action::{LiveAction, Panel, TimeAction, View};
use crate::history::driver::Driver;
use crate::history::event_index::Entry;
use crate::history::timeline::Timeline;
use crate::live::capture::Capture;
use crate::live::knowledge;
use crate::live::lookups::{self, Lookups};
use crate::live::world::CapturedWorld;
use crate::state::{Mode, State};
use crate::texts::{Key, Texts};
use bytes::Bytes;
use std::cell::RefCell;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::scenario::Setup;
use zebu_core::sim::command::Command;
use zebu_core::sim::deployment::{DeployedServer, Deployment, Preset};
use zebu_core::sim::origin::{Assumption, Moment, MomentError};
use zebu_core::sim::{World, WorldSpec};
use zebu_core::stream::{ExtendedStep, Mirror, Source};
use zebu_core::time::Instant;
use zebu_core::typed::trace::TraceEvent;
use zebu_live::incidents::{Chronicle, Witness};

/// The steps that one frame plays to catch up.
const CATCH_UP: usize = 2000;

/// Causes that are this close belong to the same change.
const SAME_CHANGE: Duration = Duration::from_millis(1500);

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
    is_outdated: bool,
}

impl Live {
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
        time(capture.steps.first())..if self.is_complete() {
            time(capture.steps.last()).saturating_add(1)
        } else {
            i64::MAX
        }
    }

    /// Whether the recordings have clearly more than the steps here.
    pub fn is_part(&self) -> bool {
        let (Some(Ok(chronicle)), kept) = (&self.lookups.incidents, self.kept_ms()) else { return false };
        let has_more = |witness: &Witness| {
            kept.start.saturating_sub(witness.from_ms).max(witness.to_ms.saturating_sub(kept.end)) > 1000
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
}

/// A simulation that has started from the state of real servers.
pub struct WhatIf {
    /// What isn't known about the real servers.
    pub assumptions: Vec<Assumption>,
    /// The live mode and its moment, to return to.
    pub before: Option<Box<(Live, Timeline)>>,
}

impl State {
    /// What the real servers had reported at this moment.
    #[inline(always)]
    pub fn mirror(&self) -> Option<&Mirror> {
        self.live()?;
        self.timeline.driver().mirror()
    }

    /// Whether the run has events to step through. Real servers that are only sampled have none.
    pub fn has_events(&self) -> bool {
        self.mirror().is_none_or(knowledge::has_stream)
    }

    /// Whether the player is of use. The present of real servers needs it only beside a picture of their events.
    pub fn has_player(&self) -> bool {
        let is_now = self.live().is_some_and(Live::is_now);
        !is_now || (self.has_events() && !self.view_options.view.is_for_operators())
    }

    /// Changes the live mode. Returns whether the page has to be drawn at once.
    pub(super) fn reduce_live(&mut self, action: LiveAction) -> bool {
        match action {
            LiveAction::Open => {
                let before = if let Mode::WhatIf(what_if) = &mut self.mode { what_if.before.take() } else { None };
                match before {
                    Some(before) => self.enter(before.0, Some(before.1)),
                    None => self.enter(Live::default(), None),
                }
            }
            LiveAction::Received(bytes) => return self.receive(&bytes.into()),
            LiveAction::Coming => return self.fail_request(Connection::Coming, Connection::Coming),
            LiveAction::Unanswered => return self.fail_request(Connection::Offline, Connection::Lost(String::new())),
            LiveAction::Overdue => return self.fail_request(Connection::Overdue, Connection::Lost(String::new())),
            LiveAction::Failed(why) => {
                let at_first = if why.is_empty() { Connection::Unavailable } else { Connection::Lost(why.clone()) };
                return self.fail_request(at_first, Connection::Lost(why));
            }
            LiveAction::Refused(what) => self.notify(Key::LiveRefused, vec![("what", what)]),
            LiveAction::OpenFile(bytes) => {
                let mut live = Live { connection: Connection::Complete, is_opened_file: true, ..Live::default() };
                let result = live.capture.borrow_mut().read(&bytes.into());
                live.take_incidents_of_file();
                match result {
                    Ok(_) => self.enter(live, None),
                    Err(_) => self.notify(Key::LiveFileWrong, Vec::new()),
                }
            }
            LiveAction::Answered(topic, response) => return self.take_answer(topic, response),
            LiveAction::ShowZnode(path) => self.show_znode(path),
            LiveAction::ShowTime(at_ms) => self.show_time(at_ms),
            LiveAction::Follow => self.follow(),
            LiveAction::Probe => self.mode.live_mut().into_iter().for_each(|live| live.lookups.is_probing = true),
            LiveAction::Replay => {
                if self.view_options.view.is_page() {
                    self.view_options.view = View::Servers;
                }
                self.pause();
                self.seek(self.last_change().unwrap_or(1));
                self.play();
            }
            LiveAction::WhatIf => {
                if let Some(moment) = self.mirror().map(Mirror::moment) {
                    self.simulate(moment);
                }
            }
            LiveAction::Explore => self.explore_real_servers(),
            LiveAction::Restart => {
                if let Some(driver) = self.timeline.peek(0) {
                    self.show(Timeline::new(driver));
                    self.play();
                }
            }
        }
        self.look();
        true
    }

    /// Notes that a request has brought no steps. What that means depends on whether a `zebu` has answered before.
    fn fail_request(&mut self, at_first: Connection, later: Connection) -> bool {
        let Some(live) = self.mode.live_mut().filter(|live| live.wanted().is_some()) else { return false };
        let is_first = matches!(live.connection, Connection::Opening | Connection::Overdue | Connection::Offline);
        live.connection = if is_first { at_first } else { later };

        self.look();
        true
    }

    fn enter(&mut self, live: Live, timeline: Option<Timeline>) {
        self.begin(Setup::default(), None);
        self.texts = Texts::about_real_servers(self.texts.lang);
        let follows = timeline.is_none() || live.follows;
        self.pause();
        self.show(timeline.unwrap_or_else(|| timeline_of(&live)));
        if live.is_now() {
            self.view_options.view = View::Health;
        }
        self.mode = Mode::Live(Box::new(live));
        if follows {
            self.follow();
        }
    }

    fn show(&mut self, timeline: Timeline) {
        self.timeline = timeline;
        self.forget_time();
        self.seek(self.timeline.moment());
    }

    fn receive(&mut self, bytes: &Bytes) -> bool {
        let Some(live) = self.mode.live_mut().filter(|live| live.wanted().is_some()) else { return false };
        live.is_outdated = !live.follows && self.timeline.moment() > 0 && !Capture::continues(bytes);
        if live.is_outdated {
            // The replay keeps its steps, but `zebu` answers again.
            return std::mem::replace(&mut live.connection, Connection::Open) != Connection::Open;
        }

        let is_first = match live.connection {
            Connection::Opening | Connection::Overdue | Connection::Offline => true,
            // While the demo takes over from its build, a request may fail.
            Connection::Coming | Connection::Lost(_) => live.capture.borrow().header.next == 0,
            Connection::Open | Connection::Unavailable | Connection::Complete => false,
        };
        let result = live.capture.borrow_mut().read(bytes);
        let Ok(is_replaced) = result else {
            live.connection = Connection::Unavailable;
            // `zebu lab FILE` also serves saved runs.
            if let Some(json) = str::from_utf8(bytes).ok().filter(|text| text.trim_start().starts_with('{')) {
                self.time(TimeAction::Import(json.into()));
            }
            return true;
        };
        live.take_incidents_of_file();
        let is_complete = live.capture.borrow().header.source == Source::Files;
        let connection = if is_complete { Connection::Complete } else { Connection::Open };
        if is_first && !is_complete {
            self.view_options.view = View::Health;
        }
        let has_changed = std::mem::replace(&mut live.connection, connection) != live.connection;
        let origin = live.capture.borrow_mut().origin.take();
        if let Some((origin, settings)) = origin {
            self.simulate(Moment::of_disks(origin, &settings));
        } else if is_replaced {
            // The old picture stays until the new steps are played.
            self.timeline = timeline_of(live);
            self.forget_time();
            self.follow();
            self.stale = false;
        }
        has_changed || self.view.servers.is_empty()
    }

    pub(super) fn follow(&mut self) {
        let Some(live) = self.mode.live_mut() else { return };
        live.follows = true;
        self.timeline.seek(self.timeline.frontier());
        self.play();
    }

    /// Plays the steps that have arrived. Returns whether the picture has changed.
    pub(super) fn catch_up(&mut self) -> bool {
        let played = (0..CATCH_UP).take_while(|_| self.timeline.step().is_some()).count();
        let Some(live) = self.live().filter(|_| self.timeline.world().next_event_time().is_none()) else {
            return false;
        };
        if live.connection == Connection::Complete {
            let capture = live.capture.borrow();
            let wanted = capture.header.open_at.map(|at| capture.moment_at(at));
            let (first, last) = (capture.first_full_moment(), capture.last_full_moment());
            drop(capture);
            self.pause();
            self.seek(wanted.unwrap_or(self.last_change().map_or(last, |change| change.max(first).min(last))));
        } else if played == 0 {
            return false;
        }
        self.player.jumped(&self.timeline);
        self.stale = true;
        true
    }

    /// The moment before the last fault, election or request that made the servers do something.
    fn last_change(&self) -> Option<u64> {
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
        let entries = self.timeline.history().entries().iter().rev();
        let mut causes = entries.skip_while(|entry| !matches!(*entry.what, TraceEvent::Note { .. })).filter(is_cause);
        let is_write =
            |entry: &&Entry| matches!(*entry.what, TraceEvent::Note { what: ProtocolEvent::Proposed { .. }, .. });
        let last = causes.next().or_else(|| self.timeline.history().entries().iter().rfind(is_write))?;
        let first = causes.take_while(|entry| last.at.since(entry.at) < SAME_CHANGE).last().unwrap_or(last);
        Some(first.event.saturating_sub(1).max(1))
    }

    /// Passes a command on to the real servers.
    pub(super) fn command_real_servers(&mut self, command: Command) {
        match self.mode.live_mut() {
            Some(live) if live.has_controls() && live.follows => live.commands.push(command),
            Some(live) if live.has_controls() => self.notify(Key::LivePast, Vec::new()),
            _ => self.notify(Key::LiveOnlyWatch, Vec::new()),
        }
        self.menu = None;
    }

    /// Samples have no latencies, so the deployment gets the usual ones.
    fn explore_sampled_servers(&mut self) {
        let Some((members, timeouts)) = self.mirror().and_then(|mirror| Some((mirror.ensemble()?, mirror.timeouts())))
        else {
            return self.notify(Key::StopNoMembers, Vec::new());
        };

        let mut deployment = Preset::OneSite.deployment();
        deployment.servers = DeployedServer::all_of(&members, &deployment.sites[0].name);
        deployment.timeouts = timeouts.unwrap_or_default();
        deployment.name = self.texts.t(if timeouts.is_some() { Key::LiveExploreName } else { Key::LiveExploreAssumed });
        match (deployment.validate(), self.mode.live_mut()) {
            (Ok(_), Some(live)) => live.to_explore = Some(deployment),
            (Ok(_), None) => {}
            (Err(error), _) => self.notify(Key::LiveWhatifFailed, vec![("what", error.to_string())]),
        }
    }

    fn explore_real_servers(&mut self) {
        if !self.has_events() {
            return self.explore_sampled_servers();
        }
        let Some(moment) = self.mirror().map(Mirror::moment) else { return };
        let valid = |moment: Moment| moment.deployment().validate().map(|_| moment).map_err(MomentError::Deployment);
        match (moment.and_then(valid), self.mode.live_mut()) {
            (Err(error), _) => self.notify(Key::LiveWhatifFailed, vec![("what", error.to_string())]),
            (Ok(moment), Some(live)) if !moment.assumptions().contains(&Assumption::WrongQuorum) => {
                live.to_explore = Some(moment.deployment().clone());
            }
            (Ok(_), _) => self.notify(Key::AssumedWrongQuorum, Vec::new()),
        }
    }

    fn simulate(&mut self, moment: Result<Moment, MomentError>) {
        let start = |moment| Ok((World::from_moment(&moment, WorldSpec::default().seed)?, moment.assumptions()));
        let (world, assumptions) = match moment.and_then(start) {
            Ok(started) => started,
            Err(error) => return self.notify(Key::LiveWhatifFailed, vec![("what", error.to_string())]),
        };

        let real = std::mem::replace(&mut self.timeline, Timeline::new(Driver::free(WorldSpec::default())));
        let before = match std::mem::replace(&mut self.mode, Mode::Free) {
            Mode::Live(mut live) if real.moment() > 0 => {
                // Their responses would find no live mode.
                live.lookups.abandon();
                Some(Box::new((*live, real)))
            }
            _ => None,
        };
        self.begin(Setup::new(world.spec().clone()), None);

        // The election of servers that start from data directories is no part of the question.
        let mut timeline = Timeline::new(Driver::simulating(world));
        let skipped = if assumptions.contains(&Assumption::Election) { CATCH_UP } else { 0 };
        for _ in 0..skipped {
            if timeline.world().simulation().is_some_and(World::is_agreed) || timeline.step().is_none() {
                break;
            }
        }

        self.mode = Mode::WhatIf(WhatIf { assumptions, before });
        self.selected = timeline.world().leader().unwrap_or(self.selected);
        // The assumptions, and below them the leader's state and controls.
        if self.has_panels() {
            self.show_panel(Panel::Server);
            self.show_panel(Panel::Checks);
        }
        self.show(timeline);
    }
}

fn timeline_of(live: &Live) -> Timeline {
    Timeline::new(Driver::real(Box::new(CapturedWorld::new(live.capture.clone()))))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::action::Action;
    use crate::texts::Lang;
    use zebu_core::id::ServerId;
    use zebu_core::stream::{self, Header, Item, ServerStep};

    /// The first response of a demo that has just started.
    fn first_response() -> LiveAction {
        let mut bytes = stream::begin();
        Header { source: Source::Demo, is_continued: false, next: 9, began_ms: 0, open_at: None, warnings: Vec::new() }
            .encode_with(None, &mut bytes);
        ServerStep { at: Instant(1), server: ServerId(1), items: vec![Item::Stopped] }.with(None).encode(&mut bytes);
        LiveAction::Received(bytes)
    }

    fn after(state: &mut State, action: LiveAction) -> Connection {
        state.reduce(Action::Live(action));
        state.reduce(Action::Frame(0.1, 600));
        state.live().unwrap().connection.clone()
    }

    fn opened() -> State {
        let mut state = State::new(Lang::En);
        after(&mut state, LiveAction::Open);
        state
    }

    #[test]
    fn a_late_first_response_counts_like_a_quick_one() {
        let no_zebu = LiveAction::Failed(String::new());
        for (response, expected) in [(first_response(), Connection::Open), (no_zebu, Connection::Unavailable)] {
            let mut state = opened();
            assert_eq!(after(&mut state, LiveAction::Overdue), Connection::Overdue);
            assert_eq!(after(&mut state, response), expected);
        }
    }

    #[test]
    fn without_new_steps_the_caption_says_that_the_state_is_old() {
        for failure in
            [LiveAction::Overdue, LiveAction::Unanswered, LiveAction::Coming, LiveAction::Failed("no".into())]
        {
            let mut state = opened();
            after(&mut state, first_response());
            after(&mut state, failure);
            assert_eq!(state.words().text, state.texts.t(Key::LiveStale));

            after(&mut state, first_response());
            assert_ne!(state.words().text, state.texts.t(Key::LiveStale));
        }
    }

    #[test]
    fn a_new_demo_ends_the_warning_during_a_replay() {
        let mut state = opened();
        after(&mut state, first_response());
        state.reduce(Action::Pause);
        after(&mut state, LiveAction::Unanswered);

        assert_eq!(after(&mut state, first_response()), Connection::Open);
        assert!(state.live().unwrap().is_outdated, "the replay keeps its steps");
    }
}
