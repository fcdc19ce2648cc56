//! What the page shows around the picture.

use crate::action::view_options::{ViewAction, ViewOptions};
use crate::action::{Action, Panel, Parts, View};
use crate::state::mode::Mode;
use crate::state::playback::Playback;
use zebu_core::scenario::Run;

/// The open panels. The one that was opened last is first, so that it is seen without scrolling.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OpenPanels(Vec<Panel>);

impl OpenPanels {
    /// Reads what [`OpenPanels::as_text`] wrote. Names from other versions are left out.
    pub fn from_text(text: &str) -> OpenPanels {
        let mut panels = OpenPanels::default();
        for panel in text.rsplit(',').filter_map(|name| Panel::ALL.into_iter().find(|panel| panel.name() == name)) {
            panels.open(panel);
        }
        panels
    }

    /// One line, to be kept for the next visit.
    pub fn as_text(&self) -> String {
        self.0.iter().map(|panel| panel.name()).collect::<Vec<_>>().join(",")
    }

    fn open(&mut self, panel: Panel) {
        self.close(panel);
        self.0.insert(0, panel);
    }

    pub(super) fn close(&mut self, panel: Panel) {
        self.0.retain(|open| *open != panel);
    }
}

#[derive(Default)]
pub struct PageLayout {
    pub panels: OpenPanels,
    pub is_embedded: bool,
    /// Only the picture, in large type.
    pub is_classroom: bool,
    /// The sheet of tools is open.
    pub tools: bool,
    /// A panel was opened in a lesson. Until then, lessons leave out those of free mode.
    has_panels_in_lessons: bool,
}

impl PageLayout {
    /// Whether the page can have panels. The first screen, embeds and the classroom have none.
    pub fn has_panels(&self, mode: &Mode) -> bool {
        !self.is_embedded && !self.is_classroom && mode.welcome().is_none()
    }

    pub(super) fn shown_panels(&self, mode: &Mode, playback: &Playback) -> Vec<Panel> {
        if !self.has_panels(mode) || (mode.scenario().is_some() && !self.has_panels_in_lessons) {
            return Vec::new();
        }
        self.panels.0.iter().copied().filter(|panel| offers(*panel, mode, playback)).collect()
    }

    pub(super) fn uses_tools(&self, mode: &Mode, playback: &Playback) -> bool {
        self.tools || !self.shown_panels(mode, playback).is_empty()
    }

    /// Whether play, Step and the timeline are of use.
    pub(super) fn has_player(&self, view: View, mode: &Mode, playback: &Playback) -> bool {
        match mode {
            // The present of real servers needs them only beside a picture of their events.
            Mode::Live(live) => !live.is_now() || (playback.has_events() && !view.is_for_operators()),
            Mode::Lesson(lesson) => self.uses_tools(mode, playback) || !tells_story(lesson.run(), playback),
            Mode::Welcome(_) | Mode::Free | Mode::WhatIf(_) => true,
        }
    }

    /// Opens a panel, and makes room for it.
    pub(super) fn show_panel(&mut self, panel: Panel, mode: &Mode) {
        self.panels.open(panel);
        self.has_panels_in_lessons |= mode.scenario().is_some();
        self.is_classroom = false;
    }
}

/// Whether this run has anything to show in a panel.
pub(super) fn offers(panel: Panel, mode: &Mode, playback: &Playback) -> bool {
    match panel {
        Panel::Clients | Panel::Faults => mode.takes_commands(),
        Panel::Members => playback.setup.spec().reconfig,
        Panel::Protocol => !playback.setup.spec().protocol.is_zookeeper(),
        // A stream has too many gaps for checking.
        Panel::Checks => mode.live().is_none(),
        Panel::Events | Panel::Timeline => playback.has_events(),
        Panel::Server => true,
    }
}

/// Whether Back and Next are all that a scenario needs now.
fn tells_story(scenario: &Run, playback: &Playback) -> bool {
    let timeline = &playback.timeline;
    let has_passages = scenario.steps().iter().any(|step| step.note.is_some());
    let is_challenging = scenario.challenge().is_some() && timeline.driver().outcome().is_some();

    has_passages && !is_challenging && timeline.commands().is_empty()
}

/// Whether an action shows something that the sheet of tools would cover. Speed and single events leave it open.
pub(super) fn closes_tools(action: &Action) -> bool {
    match action {
        Action::View(choice) => {
            matches!(choice, ViewAction::Show(_) | ViewAction::Following(_) | ViewAction::Parts(_) | ViewAction::Legend)
        }
        Action::Show(_) | Action::Menu(_) | Action::Open(_) | Action::Classroom | Action::Lasso => true,
        Action::NextMessage | Action::NextScenarioStep | Action::RunToEnd | Action::Reset => true,
        Action::Route(_) | Action::Scenario(_) | Action::Exercise(_) | Action::Leave => true,
        Action::Forward | Action::Backward => true,
        _ => false,
    }
}

/// The choice that leads back to the picture `home`, as it was before the user left it.
pub(super) fn way_back(home: View, options: &ViewOptions, mode: &Mode, playback: &Playback) -> Option<ViewAction> {
    if options.is_following() && !mode.lesson_follows() {
        return Some(ViewAction::Following(false));
    }

    if options.view != home && !options.view.is_page() && playback.has_events() {
        return Some(ViewAction::Show(home));
    }

    // A lesson chooses its own parts.
    let are_servers_enlarged = options.view == View::Stage && options.parts == Parts::NONE && mode.scenario().is_none();
    are_servers_enlarged.then_some(ViewAction::Parts(Parts::ALL))
}
