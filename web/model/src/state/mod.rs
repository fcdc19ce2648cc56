//! The state of the page and every way to change it.

#[cfg(test)]
mod caption_tests;
pub mod command_input;
mod error_texts;
mod exam;
#[cfg(test)]
mod exam_tests;
mod experiment;
#[cfg(test)]
mod experiment_tests;
#[cfg(test)]
mod failure_link_tests;
mod filming;
pub mod following;
mod interruption;
mod lesson;
pub mod lesson_text;
pub mod live;
mod lookups;
mod memory_limit;
mod mode;
mod narration;
mod navigation;
mod notice;
mod opening;
mod panels;
mod playback;
pub mod puzzle;
pub mod question;
mod recording;
mod reduce;
mod runs;
mod saving;
mod scene;
#[cfg(test)]
mod settings_tests;
#[cfg(test)]
mod stepping_tests;
#[cfg(test)]
mod tests;
mod time_travel;
mod timed_faults;
#[cfg(test)]
mod truth_tests;
pub mod welcome;
#[cfg(test)]
mod wording_tests;

use crate::action::{Dialog, Target};
use crate::settings::new_world;
use lesson::OpenLesson;
pub use lesson::Pause;
use live::{Live, WhatIf};
pub use navigation::{Onward, Position, Screen};
pub use notice::Notice;
pub use panels::OpenPanels;
pub(crate) use recording::MAX_EDITED_MOMENT;
pub use time_travel::TimeState;
pub use welcome::Situation;
use welcome::Welcome;
use zebu_core::scenario::Setup;
use zebu_core::shrink::Search;

use crate::action::view_options::ViewOptions;
use crate::history::driver::{Driver, ScenarioOutcome};
use crate::history::playback::commentary::Commentary;
use crate::history::playback::player::Player;
use crate::history::timeline::Timeline;
use crate::texts::{Lang, Texts};
use std::rc::Rc;
use zebu_core::id::ServerId;
use zebu_core::sim::WorldSpec;
use zebu_core::sim::command::ClientId;
use zebu_core::typed::view::TransactionCache;
use zebu_core::typed::view::{DisplayState, Flight, WorldView};

pub struct State {
    timeline: Timeline,
    player: Player,
    /// The caption of playback outside of a passage, once it has been shown for a frame.
    commentary: Option<Commentary>,
    /// The picture of the moment.
    pub view: Rc<WorldView>,
    /// The digest of the moment, while paused: it takes too long to compute during playback.
    pub digest: Option<u64>,
    /// Moves were made since the picture was made.
    stale: bool,
    /// What the run began with. An address can give a lesson another seed than its own.
    setup: Setup,
    mode: Mode,
    pub texts: Rc<Texts>,
    /// The server that inspector and tree show.
    pub selected: ServerId,
    /// The server, link or message whose menu is open.
    pub menu: Option<Target>,
    pub dialog: Option<Dialog>,
    /// The place in the course.
    pub navigation: navigation::Navigation,
    pub panels: OpenPanels,
    pub is_embedded: bool,
    /// Only the picture.
    pub stage_mode: bool,
    /// All tools are shown beside a lesson.
    pub tools: bool,
    pub notice: Option<Notice>,
    pub size: (f64, f64),
    /// The last change was a jump in time.
    pub jumped: bool,
    pub view_options: ViewOptions,
    pub lasso: bool,
    pub time: TimeState,
    search: Option<Search>,
    /// The memory limit of the run, bytes.
    memory_limit: usize,
    /// Messages in transit, as last read.
    in_flight: Vec<Flight>,
    /// Labels of transactions, kept from earlier views.
    labels: TransactionCache,
    /// Somebody drags the slider: seconds since its last move.
    dragging: Option<f64>,
}

/// What the lab is doing, with the data that only this needs.
pub enum Mode {
    Welcome(Welcome),
    /// Only events and commands move the simulation.
    Free,
    /// A lesson, a puzzle or a scenario file.
    Lesson(Box<OpenLesson>),
    /// Real servers, or their recordings.
    Live(Box<Live>),
    /// A simulation that has started from real servers.
    WhatIf(WhatIf),
}

/// The default memory limit of a run, bytes.
const MEMORY_LIMIT: usize = 150_000_000;

#[cfg(test)]
impl State {
    /// The page after this action, once it has reached its moment.
    pub(crate) fn after(action: crate::action::Action) -> State {
        let mut state = State::new(Lang::En);
        state.act(action);
        state
    }

    pub(crate) fn at(address: &str) -> State {
        State::after(crate::action::Action::Route(address.into()))
    }

    /// Like [`State::reduce`], without waiting for frames.
    pub(crate) fn act(&mut self, action: crate::action::Action) {
        self.reduce(action);
        self.arrive();
    }

    pub(crate) fn notice_text(&self) -> String {
        self.notice.as_ref().map(|notice| notice.text(&self.texts)).unwrap_or_default()
    }
}

impl State {
    /// The page as it opens: free mode, playing.
    pub fn new(lang: Lang) -> State {
        let setup = Setup::new(new_world());
        let timeline = Timeline::new(Driver::of(&setup));
        let view = Rc::new(timeline.world().view());
        State {
            timeline,
            player: Player::new(true),
            commentary: None,
            view,
            digest: None,
            stale: false,
            setup,
            mode: Mode::Free,
            texts: Texts::load(lang),
            selected: ServerId(1),
            menu: None,
            dialog: None,
            navigation: navigation::Navigation::default(),
            panels: OpenPanels::default(),
            is_embedded: false,
            stage_mode: false,
            tools: false,
            notice: None,
            size: (1152.0, 600.0),
            jumped: true,
            view_options: ViewOptions::default(),
            lasso: false,
            time: TimeState::default(),
            search: None,
            memory_limit: MEMORY_LIMIT,
            in_flight: Vec::new(),
            labels: TransactionCache::default(),
            dragging: None,
        }
    }

    /// How many runs a search has tried, while it goes on.
    pub fn searching(&self) -> Option<u32> {
        self.search.as_ref().map(Search::tried)
    }

    /// The run.
    pub fn timeline(&self) -> &Timeline {
        &self.timeline
    }

    pub fn player(&self) -> &Player {
        &self.player
    }

    pub fn spec(&self) -> &WorldSpec {
        self.setup.spec()
    }

    /// Whether somebody drags the slider of the timeline.
    pub fn is_dragging(&self) -> bool {
        self.dragging.is_some()
    }

    pub fn servers(&self) -> Vec<ServerId> {
        self.view.servers.iter().map(|s| s.id).collect()
    }

    /// The first client name that is free.
    pub fn free_client(&self) -> ClientId {
        (0..).map(ClientId).find(|id| self.view.clients.iter().all(|c| c.id != *id)).unwrap_or(ClientId(0))
    }

    fn shown(&self, id: ServerId) -> Option<(DisplayState, bool)> {
        self.view.servers.iter().find(|s| s.id == id).map(|s| (s.state, s.paused))
    }

    /// The digest of the scenario's trace, once it has been played to its end.
    pub fn trace_digest(&self) -> Option<u64> {
        match self.timeline.driver().outcome() {
            Some(ScenarioOutcome::Met { trace_digest }) => Some(*trace_digest),
            _ => None,
        }
    }
}
