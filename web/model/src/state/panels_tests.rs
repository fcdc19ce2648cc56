//! Which panels are shown.

use crate::action::{Action, Panel};
use crate::state::State;
use crate::state::layout::OpenPanels;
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
}
