//! The course, the address and the stored progress, as the page connects them with its state.

use super::App;
use crate::browser::address_bar::AddressBar;
use crate::browser::{self, handover, progress};
use crate::pages::course::dialog::Course;
use crate::widgets::dialog::Frame;
use yew::prelude::*;
use zebu_lab_model::course::page::Page;
use zebu_lab_model::lessons::scenarios;
use zebu_lab_model::state::State;
use zebu_lab_model::texts::Key;

/// Applies what was chosen on another page, and begins to keep the address.
pub(super) fn take_over(state: &mut State) -> AddressBar {
    let Some(action) = handover::handed_over() else { return AddressBar::new(state) };
    state.reduce(action);

    let mut address = AddressBar::new(state);
    address.write(&state.location().address(), false);
    address
}

impl App {
    pub(super) fn course(&self, page: Page) -> Html {
        let (state, texts) = (&self.state, &self.state.texts);
        if !scenarios::are_complete() {
            return html! {
                <Frame class="course" title={texts.t(Key::CourseTitle)}><p>{ texts.t(Key::CourseLoading) }</p></Frame>
            };
        }

        // With its own key, each page begins at its top and takes the focus.
        html! {
            <Course key={page.name()} {page} query={state.navigation.query.clone()} path={state.navigation.path(&state.mode)}
                current={state.mode.course_lesson().map(String::from)}/>
        }
    }

    pub(super) fn follow_address(&mut self, ctx: &Context<App>, hash: String) -> bool {
        let is_changed = self.act(ctx, self.address.action(&self.state, hash));
        self.address.adopt(&self.state);
        is_changed
    }

    pub(super) fn return_to_origin(&mut self) -> bool {
        if let Some(origin) = self.origin.take() {
            browser::go_to_hash(&origin);
        }
        false
    }

    /// Brings the address and the progress up to the state.
    pub(super) fn remember_place(&mut self) {
        if self.editing.is_some() {
            return;
        }

        self.address.follow(&self.state);
        if !self.state.location().is_covered() {
            self.origin = None;
        }

        let finished = self.state.finished_lesson();
        if let Some(lesson) = finished.filter(|_| finished != self.finished.as_deref()) {
            progress::finish(lesson);
        }
        self.finished = finished.map(String::from);

        let solved = self.state.solved_puzzle();
        if let Some(puzzle) = solved.filter(|_| !self.has_solved) {
            progress::solve(puzzle);
        }
        self.has_solved = solved.is_some();
    }
}
