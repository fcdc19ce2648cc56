//! What the page shows around the picture.

use crate::action::{Panel, View};
use crate::state::live::Live;
use crate::state::mode::Mode;
use crate::state::playback::Playback;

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
pub struct Layout {
    pub panels: OpenPanels,
    pub is_embedded: bool,
    /// Only the picture, in large type.
    pub is_classroom: bool,
    /// All tools are shown beside a lesson.
    pub tools: bool,
}

impl Layout {
    /// Whether the page has panels now. The first screen and the classroom have none, and a lesson only on request.
    pub fn has_panels(&self, mode: &Mode) -> bool {
        !self.is_embedded && !self.is_classroom && mode.welcome().is_none() && (self.tools || mode.scenario().is_none())
    }

    pub(super) fn shown_panels(&self, mode: &Mode, playback: &Playback) -> Vec<Panel> {
        if !self.has_panels(mode) {
            return Vec::new();
        }
        self.panels.0.iter().copied().filter(|panel| offers(*panel, mode, playback)).collect()
    }

    /// Opens a panel, and makes room for it.
    pub(super) fn show_panel(&mut self, panel: Panel, mode: &Mode) {
        self.panels.open(panel);
        self.tools |= mode.scenario().is_some();
        self.is_classroom = false;
    }
}

/// Whether this run has anything to show in a panel.
pub(super) fn offers(panel: Panel, mode: &Mode, playback: &Playback) -> bool {
    match panel {
        Panel::Clients | Panel::Faults => mode.takes_commands(),
        Panel::Members => playback.setup.spec().reconfig,
        Panel::Protocol => !playback.setup.spec().protocol.is_zookeeper(),
        // A stream has too many gaps for counting or checking.
        Panel::Checks | Panel::Figures => mode.live().is_none(),
        Panel::Events | Panel::Timeline => playback.has_events(),
        Panel::Server | Panel::Display => true,
    }
}

/// Whether the player is of use. The present of real servers needs it only beside a picture of their events.
pub(super) fn has_player(view: View, mode: &Mode, playback: &Playback) -> bool {
    let is_now = mode.live().is_some_and(Live::is_now);
    !is_now || (playback.has_events() && !view.is_for_operators())
}
