//! Keeps the address and the browser's history in step with what is on screen.

use crate::browser;
use wasm_bindgen::JsValue;
use zebu_lab_model::action::Action;
use zebu_lab_model::route::{Route, embed};
use zebu_lab_model::state::{Screen, ScreenPosition, State};

/// Safari refuses more than 100 changes in 30 seconds. So after a burst of changes, each waits so many milliseconds.
const INTERVAL: f64 = 450.0;
const BURST: f64 = 20.0;

/// The address, and what it stands for.
pub struct AddressBar {
    hash: String,
    screen: Screen,
    position: Option<ScreenPosition>,
    /// The run is on its way to the moment of an address from outside. That address stays as it was written.
    is_arriving: bool,
    /// The address of the run that the course covers.
    covered: Option<String>,
    /// When all changes so far would be done, at one per interval.
    busy_until: f64,
}

impl AddressBar {
    /// Takes the current address to stand for this state.
    pub fn new(state: &State) -> AddressBar {
        let (hash, position) = (browser::hash(), state.location().position());
        let covered = (!state.location().is_covered()).then(|| hash.clone());
        AddressBar {
            hash,
            screen: state.location().screen(),
            is_arriving: position.is_none(),
            position,
            covered,
            busy_until: 0.0,
        }
    }

    /// What to do for an address that the browser has gone to.
    pub fn action(&self, state: &State, hash: String) -> Action {
        if state.location().is_covered() && self.covered.as_ref() == Some(&hash) {
            return Action::Open(None);
        }
        Action::Route(if hash.is_empty() { embed::parse(&browser::search()).route(hash) } else { hash })
    }

    /// Takes note that the state has followed the browser.
    pub fn adopt(&mut self, state: &State) {
        let new = AddressBar::new(state);
        *self = AddressBar { covered: new.covered.or(self.covered.take()), busy_until: self.busy_until, ..new };
    }

    /// Writes the address if the state has changed. Another screen gets a new entry in the history.
    pub fn follow(&mut self, state: &State) {
        let (screen, position) = (state.location().screen(), state.location().position());
        let is_new_screen = screen != self.screen;
        if !is_new_screen {
            if position.is_none() || position == self.position {
                return;
            }
            if self.is_arriving || matches!(screen, Screen::Welcome | Screen::Live) {
                (self.position, self.is_arriving) = (position, false);
                return;
            }
            if self.busy_until > browser::clock() + BURST * INTERVAL {
                return;
            }
        }

        // An embed shares the history of the page around it. Another hash means that its event is still to come.
        if !state.layout.is_embedded && browser::hash() == self.hash {
            self.write(&state.location().address(), is_new_screen);
            (self.screen, self.position, self.is_arriving) = (screen, position, false);
        }
    }

    /// Changes the address without an event.
    pub fn write(&mut self, hash: &str, is_new_entry: bool) {
        self.busy_until = self.busy_until.max(browser::clock()) + INTERVAL;
        if hash != self.hash
            && let Err(why) = change_history(hash, is_new_entry)
        {
            browser::log_error(&why);
        }

        self.hash = browser::hash();
        if !matches!(Route::parse(hash), Ok(Route::Course(..) | Route::Exam(_))) {
            self.covered = Some(self.hash.clone());
        }
    }
}

fn change_history(hash: &str, is_new_entry: bool) -> Result<(), JsValue> {
    // Otherwise it would take a `step` from before the `#`.
    let needs_options = embed::takes_options(hash) && !browser::search().is_empty();
    let address = format!("{hash}{}", if needs_options { "?" } else { "" });

    let history = web_sys::window().ok_or("no window")?.history()?;
    match is_new_entry {
        true => history.push_state_with_url(&JsValue::NULL, "", Some(&address)),
        false => history.replace_state_with_url(&JsValue::NULL, "", Some(&address)),
    }
}
