//! Which panels are open.

use crate::action::Panel;
use crate::state::State;
use crate::state::live::Live;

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

impl State {
    /// Whether the page has panels now. The first screen and the classroom have none, and a lesson only on request.
    pub fn has_panels(&self) -> bool {
        !self.is_embedded && !self.stage_mode && self.welcome().is_none() && (self.tools || self.scenario().is_none())
    }

    /// Whether the servers take commands. Real ones may only be watched.
    pub fn takes_commands(&self) -> bool {
        self.live().is_none_or(Live::has_controls)
    }

    /// Whether this run has anything to show in a panel.
    pub fn offers(&self, panel: Panel) -> bool {
        match panel {
            Panel::Clients | Panel::Faults => self.takes_commands(),
            Panel::Members => self.spec().reconfig,
            Panel::Protocol => !self.spec().protocol.is_zookeeper(),
            // A stream has too many gaps for counting or checking.
            Panel::Checks | Panel::Figures => self.live().is_none(),
            Panel::Events | Panel::Timeline => self.has_events(),
            Panel::Server | Panel::Display => true,
        }
    }

    pub fn shown_panels(&self) -> Vec<Panel> {
        self.panels.0.iter().copied().filter(|panel| self.has_panels() && self.offers(*panel)).collect()
    }

    /// Opens a panel, and leaves a mode that has none.
    pub(super) fn show_panel(&mut self, panel: Panel) {
        self.panels.open(panel);
        self.leave_welcome();
        self.tools |= self.scenario().is_some();
        (self.stage_mode, self.menu) = (false, None);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::action::Action;
    use crate::texts::Lang;

    #[test]
    fn stored_panels_keep_their_order_without_unknown_or_repeated_names() {
        assert_eq!(OpenPanels::from_text("events,,<b>,logs,clients,events").as_text(), "events,clients");
    }

    #[test]
    fn a_lesson_shows_open_panels_only_on_request() {
        let mut state = State::new(Lang::En);
        state.reduce(Action::Show(Panel::Events));
        state.reduce(Action::Scenario("leader-crash".into()));
        assert_eq!(state.shown_panels(), []);

        state.reduce(Action::Show(Panel::Server));
        assert_eq!(state.shown_panels(), [Panel::Server, Panel::Events]);
        assert!(Panel::ALL.iter().all(|panel| state.texts.has(&format!("panel.{}", panel.name()))));
    }
}
