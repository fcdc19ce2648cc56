//! Passes actions to the live mode, and changes between it and "what if".

use crate::action::view_options::ViewAction;
use crate::action::{LiveAction, Panel, View};
use crate::history::driver::Driver;
use crate::history::timeline::Timeline;
use crate::live::lookups::LookupTopic;
use crate::state::live::{self, Connection, Live, Received};
use crate::state::mode::Mode;
use crate::state::notice::Notice;
use crate::state::what_if::WhatIf;
use crate::state::{State, lookups};
use crate::texts::{Key, Texts};
use bytes::Bytes;
use zebu_core::scenario::Setup;
use zebu_core::sim::WorldSpec;
use zebu_core::sim::origin::{Moment, MomentError};
use zebu_core::stream::Mirror;

impl State {
    /// The addresses to ask `zebu lab` now.
    pub fn due_questions(&mut self, now_ms: f64) -> Vec<(LookupTopic, String)> {
        let Some(live) = self.mode.live_mut() else { return Vec::new() };
        live.due_questions(self.playback.mirror(), &self.view_options, now_ms)
    }

    /// Changes the live mode. Returns whether the page has to be drawn at once.
    pub(super) fn reduce_live(&mut self, action: LiveAction) -> bool {
        match action {
            LiveAction::Open => {
                let before = if let Mode::WhatIf(what_if) = &mut self.mode { what_if.before.take() } else { None };
                match before.map(|before| *before) {
                    Some((live, timeline)) => self.enter_live(live, Some(timeline)),
                    None => self.enter_live(Live::default(), None),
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
            LiveAction::Refused(what) => self.open_capture(Err(what)),
            LiveAction::OpenFile(bytes) => self.open_capture(Ok(bytes)),
            LiveAction::Answered(topic, response) => return self.take_answer(topic, response),
            LiveAction::ShowZnode(path) => {
                let server = self.playback.timeline.world().leader().unwrap_or(self.selected);
                lookups::show_znode(&mut self.view_options, server, path);
            }
            LiveAction::ShowTime(at_ms) => self.show_time(at_ms),
            LiveAction::Follow => self.follow_present(),
            LiveAction::Probe => {
                if let Some(live) = self.mode.live_mut() {
                    live.lookups.is_probing = true;
                }
            }
            LiveAction::FindClient(text) => {
                if let Some(live) = self.mode.live_mut() {
                    live.lookups.sought_client = text;
                }
            }
            LiveAction::MoreHosts => {
                if let Some(live) = self.mode.live_mut() {
                    live.lookups.show_more_hosts();
                }
            }
            LiveAction::Replay => {
                if self.view_options.view.is_page() {
                    self.view_options.view = View::Stage;
                }
                self.apply(live::replay(&self.playback.timeline));
            }
            LiveAction::WhatIf => {
                if let Some(moment) = self.playback.mirror().map(Mirror::moment) {
                    self.simulate(moment);
                }
            }
            LiveAction::Explore => {
                if let Some(live) = self.mode.live_mut()
                    && let Some(mirror) = self.playback.mirror()
                    && let Err(notice) = live.explore(mirror, &self.texts)
                {
                    self.notify(notice);
                }
            }
            LiveAction::Restart => {
                if let Some(driver) = self.playback.timeline.peek(0) {
                    self.show_timeline(Timeline::new(driver));
                    self.playback.play();
                }
            }
        }

        self.look();
        true
    }

    fn fail_request(&mut self, at_first: Connection, later: Connection) -> bool {
        let was_wanted = self.mode.live_mut().is_some_and(|live| live.fail_request(at_first, later));
        if was_wanted {
            self.look();
        }
        was_wanted
    }

    /// Shows a file of steps, or why it was refused.
    fn open_capture(&mut self, file: Result<Vec<u8>, String>) {
        let file = file.map_err(|what| Notice::new(Key::LiveRefused).with("what", what));
        match file.and_then(|bytes| Live::of_file(&bytes.into())) {
            Ok(live) => self.enter_live(live, None),
            Err(notice) => self.notify(notice),
        }
    }

    fn enter_live(&mut self, live: Live, timeline: Option<Timeline>) {
        self.begin(Setup::default(), None);
        self.texts = Texts::about_real_servers(self.texts.lang);
        let follows = timeline.is_none() || live.follows;
        self.pause();
        self.show_timeline(timeline.unwrap_or_else(|| live.timeline()));

        if live.is_now() {
            self.view_options.view = View::Health;
        }
        self.mode = Mode::Live(Box::new(live));
        if follows {
            self.follow_present();
        }
    }

    fn show_timeline(&mut self, timeline: Timeline) {
        self.playback.timeline = timeline;
        self.forget_time();
        self.seek(self.playback.timeline.moment());
    }

    /// Only a saved run names its format. `zebu sim --save` writes a scenario file.
    fn open_served_file(&mut self, json: &str) {
        let is_saved_run = serde_json::from_str::<serde_json::Value>(json).is_ok_and(|all| all["format"].is_string());
        if is_saved_run {
            self.import(json);
        } else {
            self.open_file(json);
        }
    }

    fn receive(&mut self, bytes: &Bytes) -> bool {
        let Some(live) = self.mode.live_mut() else { return false };
        let steps = match live.receive(bytes, self.playback.timeline.moment()) {
            Received::Steps(steps) => *steps,
            Received::Ignored { is_reconnected } => return is_reconnected,
            Received::Unreadable => {
                // `zebu lab FILE` also serves saved runs and scenario files.
                if let Some(json) = str::from_utf8(bytes).ok().filter(|text| text.trim_start().starts_with('{')) {
                    self.open_served_file(json);
                }
                return true;
            }
        };

        if steps.begin_watching {
            self.view_options.view = View::Health;
        }
        if let Some(moment) = steps.disks {
            self.simulate(moment);
        } else if steps.replace_all {
            // The old picture stays until the new steps are played.
            self.playback.timeline = live.timeline();
            self.forget_time();
            self.follow_present();
            self.playback.stale = false;
        }
        steps.has_connection_changed || self.playback.view.servers.is_empty()
    }

    fn follow_present(&mut self) {
        if let Some(live) = self.mode.live_mut() {
            live.follow(&mut self.playback);
        }
    }

    /// Returns whether the page has to be drawn.
    fn take_answer(&mut self, topic: LookupTopic, response: Result<Vec<u8>, String>) -> bool {
        let Some(live) = self.mode.live_mut() else { return false };
        if !live.lookups.take(topic, &response) {
            return false;
        }

        if topic == LookupTopic::Part {
            live.to_load = None;
            self.open_capture(response);
            self.look();
            if let Some(live) = self.mode.live_mut() {
                live.is_opened_file = false;
            }
        }
        true
    }

    /// Shows the servers at a time of the wall clock, from the steps that the page has or else from the recording.
    fn show_time(&mut self, at_ms: i64) {
        let Some(moment) = self.mode.live_mut().and_then(|live| live.find_time(at_ms)) else { return };
        let view = if self.playback.has_events() { View::Stage } else { View::Health };
        self.view_options.choose(ViewAction::Show(view));
        self.pause();
        self.seek(moment);
    }

    fn simulate(&mut self, moment: Result<Moment, MomentError>) {
        let (mut what_if, world) = match moment.and_then(WhatIf::begin) {
            Ok(begun) => begun,
            Err(error) => return self.notify(live::cannot_simulate(error)),
        };

        let real = std::mem::replace(&mut self.playback.timeline, Timeline::new(Driver::free(WorldSpec::default())));
        if let Mode::Live(live) = std::mem::replace(&mut self.mode, Mode::Free) {
            what_if.keep(*live, real);
        }
        self.begin(Setup::new(world.spec().clone()), None);

        let timeline = what_if.timeline(world);
        self.mode = Mode::WhatIf(what_if);
        self.selected = timeline.world().leader().unwrap_or(self.selected);
        // The assumptions, and below them the leader's state and controls.
        if self.layout.has_panels(&self.mode) {
            self.show_panel(Panel::Server);
            self.show_panel(Panel::Checks);
        }
        self.show_timeline(timeline);
    }
}
