//! Connects the page with the lesson editor.

use super::{App, AppMsg};
use crate::browser;
use crate::pages::editor::storage::BrowserStorage;
use crate::pages::editor::{Page, focus_after};
use yew::prelude::*;
use zebu_lab_model::action::Action;
use zebu_lab_model::editor::{Edit, Editor};
use zebu_lab_model::route::Route;
use zebu_lab_model::state::{OpenPanels, State};

pub(super) struct Editing {
    editor: Editor,
    send: Callback<Edit>,
    /// The selector of what gets the focus once it is drawn.
    focus: Option<&'static str>,
}

impl Editing {
    /// Opens the editor if the address asks for it.
    pub(super) fn open(ctx: &Context<App>, state: &mut State) -> Option<Editing> {
        if browser::route() != Ok(Route::Editor) {
            return None;
        }

        // The passages need the room.
        state.layout.panels = OpenPanels::default();
        let mut editor = Editor::new(Box::new(BrowserStorage), state);
        if let Some(run) = browser::handover::recorded() {
            editor.apply(Edit::OpenRun(run), state);
        }
        Some(Editing { editor, send: ctx.link().callback(AppMsg::Edit), focus: None })
    }
}

impl App {
    /// Applies an action, by way of the editor if it is open.
    pub(super) fn reduce(&mut self, action: Action) -> bool {
        match &mut self.editing {
            Some(editing) => editing.editor.act(action, &mut self.state),
            None => self.state.reduce(action),
        }
    }

    pub(super) fn edit(&mut self, edit: Edit) -> bool {
        let Some(editing) = &mut self.editing else { return false };
        let focus = focus_after(&edit);
        editing.editor.apply(edit, &mut self.state);
        editing.focus = focus.filter(|_| !editing.editor.has_message());

        self.parts.all();
        self.picture();
        true
    }

    pub(super) fn editor_page(&self) -> Option<Page<'_>> {
        self.editing.as_ref().map(|editing| Page::new(&editing.editor, &self.state, editing.send.clone()))
    }

    pub(super) fn draft_caption(&self) -> Option<&str> {
        self.editing.as_ref()?.editor.caption(&self.state)
    }

    pub(super) fn move_editor_focus(&mut self) {
        self.editing.as_mut().and_then(|editing| editing.focus.take()).into_iter().for_each(browser::give_focus);
    }
}
