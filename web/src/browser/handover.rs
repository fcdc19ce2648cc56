//! Carries an action or a run from one page to another.

use crate::browser;
use std::cell::Cell;
use zebu_lab_model::action::Action;
use zebu_lab_model::course::page::Page;
use zebu_lab_model::route::Route;
use zebu_lab_model::state::RecordedRun;

thread_local! {
    /// What was chosen on another page, until the lab has opened.
    static HANDED_OVER: Cell<Option<Action>> = const { Cell::new(None) };
    /// A scenario file, until the editor has opened.
    static RECORDED: Cell<Option<RecordedRun>> = const { Cell::new(None) };
    /// The address of the page on which the course was chosen.
    static ORIGIN: Cell<Option<String>> = const { Cell::new(None) };
}

/// Opens the course from another page.
pub fn open_course(page: Page) {
    ORIGIN.set(Some(browser::hash()));
    browser::go(&Route::course(page));
}

/// The page that the course was opened from, if it wasn't the lab.
pub fn origin() -> Option<String> {
    ORIGIN.take()
}

/// Opens the lab from another page, with an action that has no address.
pub fn open_lab_with(action: Action) {
    HANDED_OVER.set(Some(action));
    browser::go(&Route::free());
}

/// The action that the lab was opened with.
pub fn handed_over() -> Option<Action> {
    HANDED_OVER.take()
}

/// Opens a scenario file in the lesson editor.
pub fn open_editor_with(run: RecordedRun) {
    RECORDED.set(Some(run));
    browser::go(&Route::Editor);
}

/// The run that the editor was opened with.
pub fn recorded() -> Option<RecordedRun> {
    RECORDED.take()
}
