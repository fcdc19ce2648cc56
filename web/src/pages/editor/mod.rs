//! What the editor adds to the lab's page.

mod controls;
mod dialogs;
mod forms;
mod start;
pub mod storage;

use crate::widgets::{Button, icons, theme_button};
use controls::EditorControls;
use yew::prelude::*;
use zebu_lab_model::action::Action;
use zebu_lab_model::editor::draft::Draft;
use zebu_lab_model::editor::edit::{DraftEdit, Edit};
use zebu_lab_model::editor::session::{Editor, EditorScreen};
use zebu_lab_model::editor::storage::Saved;
use zebu_lab_model::history::axis::Axis;
use zebu_lab_model::lessons::storyboard::NamedView;
use zebu_lab_model::route::Route;
use zebu_lab_model::state::State;
use zebu_lab_model::texts::Key;

pub struct Page<'a> {
    editor: &'a Editor,
    state: &'a State,
    controls: EditorControls,
}

/// The selector of what gets the focus after an edit, because the pressed button is gone or typing comes next.
pub fn focus_after(edit: &Edit) -> Option<&'static str> {
    match edit {
        Edit::Draft(DraftEdit::AddPassage(_)) | Edit::Record(..) => Some(".editor-form textarea"),
        Edit::Draft(DraftEdit::AddQuestion) => Some(".editor-question textarea"),
        Edit::Draft(DraftEdit::AddChoice) => Some(".editor-choice:has(+ label) textarea"),
        Edit::Draft(
            DraftEdit::Type(..)
            | DraftEdit::View(_)
            | DraftEdit::Parts(_)
            | DraftEdit::Answer(_)
            | DraftEdit::ToggleLanguages,
        ) => None,
        Edit::Undo | Edit::Share => None,
        _ => Some(".editor-card.is-open > button, .editor-start"),
    }
}

impl<'a> Page<'a> {
    pub fn new(editor: &'a Editor, state: &'a State, send: Callback<Edit>) -> Page<'a> {
        let is_bilingual = editor.draft.as_ref().is_some_and(|draft| draft.is_bilingual);
        Page { editor, state, controls: EditorControls { texts: state.texts.clone(), send, is_bilingual } }
    }

    /// The name of the page's layout in the style sheet.
    pub fn layout(&self) -> &'static str {
        match self.editor.screen {
            EditorScreen::Drafts(_) => "drafts",
            EditorScreen::Preview => "preview",
            EditorScreen::Writing | EditorScreen::Replacing(_) | EditorScreen::Sharing { .. } => "writing",
        }
    }

    /// The top bar, and what is beside or in front of the picture.
    pub fn view(&self) -> Html {
        let body = match (&self.editor.screen, &self.editor.draft) {
            (EditorScreen::Drafts(drafts), _) => self.start(drafts),
            (EditorScreen::Preview, _) | (_, None) => html! {},
            (_, Some(draft)) => html! { <>{ self.side(draft) }{ self.dialog(draft) }</> },
        };
        html! { <>{ self.header() }{ body }</> }
    }

    /// The start and the ends of the passages, on the timeline.
    pub fn pins(&self) -> Html {
        let Some(draft) = self.editor.draft.as_ref().filter(|_| self.editor.screen != EditorScreen::Preview) else {
            return html! {};
        };
        let axis = Axis::of(self.state.timeline().history());
        let pin = |(index, moment)| {
            let style = format!("left:{:.2}%", 100.0 * axis.share(moment));
            html! {
                <button type="button" class="editor-sign editor-pin" aria-label={forms::name(&self.controls, index)}
                    {style} aria-current={(index == self.editor.selected).to_string()}
                    onclick={self.controls.on(Edit::Select(index))}>{ forms::sign(index) }</button>
            }
        };

        let ends = draft.passages.iter().enumerate().map(|(index, passage)| (Some(index), passage.end));
        [(None, draft.start)].into_iter().chain(ends).map(pin).collect()
    }

    fn header(&self) -> Html {
        let texts = &self.controls.texts;
        let title =
            if self.editor.screen == EditorScreen::Preview { Key::EditorPreviewTitle } else { Key::EditorTitle };
        html! {
            <header class="head editor-head">
                <a class="btn head-home" href={Route::Welcome.to_string()} aria-label="Zebu">{ icons::mark() }<span>{ "Zebu" }</span></a>
                <h1 class="crumb">{ texts.t(title) }</h1>
                <nav class="editor-row">{ self.entries() }</nav>
                <Button class="ghost" label={texts.t(Key::HeadLang)} action={Action::Language(texts.lang.other())}/>
                { theme_button(texts) }
            </header>
        }
    }

    fn entries(&self) -> Html {
        let controls = &self.controls;
        match self.editor.screen {
            _ if self.editor.draft.is_none() => html! {},
            EditorScreen::Drafts(_) | EditorScreen::Preview => controls.button("primary", Key::EditorBack, Edit::Close),
            EditorScreen::Writing | EditorScreen::Replacing(_) | EditorScreen::Sharing { .. } => html! {
                <>
                    { controls.button("ghost", Key::EditorDrafts, Edit::ShowDrafts) }
                    <button type="button" class="btn ghost" disabled={self.editor.earlier.is_empty()}
                        onclick={controls.on(Edit::Undo)}>{ controls.texts.t(Key::EditorUndo) }</button>
                    { controls.button("", Key::EditorPreview, Edit::Preview) }
                    { controls.button("", Key::ShareShare, Edit::Share) }
                </>
            },
        }
    }

    fn start(&self, drafts: &[(u32, Option<Draft>)]) -> Html {
        let controls = &self.controls;
        let lines = drafts.iter().map(|(number, draft)| start::stored_draft(controls, *number, draft.as_ref()));
        html! {
            <main class="editor-start" tabindex="-1">
                <p class="editor-lead">{ controls.texts.t(Key::EditorLead) }</p>
                { start::ways(controls) }
                { self.messages() }
                if !drafts.is_empty() {
                    <h2>{ controls.texts.t(Key::EditorDrafts) }</h2>
                    <p class="quiet">{ controls.texts.t(Key::EditorDraftsAbout) }</p>
                    <ul>{ for lines }</ul>
                }
            </main>
        }
    }

    fn side(&self, draft: &Draft) -> Html {
        let (controls, now) = (&self.controls, self.state.timeline().moment());
        let add = Edit::Draft(DraftEdit::AddPassage(NamedView::of(&self.state.view_options)));
        let hint = match draft.passages.last() {
            None => Key::EditorHintFirst,
            Some(last) if now > last.end => Key::EditorHintBeyond,
            Some(_) => Key::EditorHintNext,
        };

        html! {
            <aside class="editor-side" aria-label={controls.texts.t(Key::EditorTitle)}>
                { forms::list(controls, draft, self.editor.selected, now) }
                <div class="editor-add">
                    { self.messages() }
                    if self.editor.message.is_none() { <p class="quiet">{ controls.texts.t(hint) }</p> }
                    { controls.button("primary", Key::EditorAdd, add) }
                    if self.editor.saved != Saved::No { <small>{ controls.texts.t(Key::EditorSaved) }</small> }
                </div>
            </aside>
        }
    }

    fn messages(&self) -> Html {
        let texts = &self.controls.texts;
        let storage = match self.editor.saved {
            Saved::Yes => None,
            Saved::AsCopy => Some(texts.t(Key::EditorSavedCopy)),
            Saved::No => Some(texts.t(Key::EditorSavedNot)),
        };
        let message = self.editor.message.as_ref().map(|(key, what)| texts.fill(*key, &[("what", what)]));
        let line = |text| html! { <p class="editor-message" role="alert">{ text }</p> };
        storage.into_iter().chain(message).map(line).collect()
    }

    fn dialog(&self, draft: &Draft) -> Html {
        match &self.editor.screen {
            EditorScreen::Replacing(new) => {
                dialogs::replace(&self.controls, draft.passages.get(new.passages.len()..).unwrap_or_default())
            }
            EditorScreen::Sharing { file, link } => dialogs::share(&self.controls, draft, file, link.as_deref()),
            EditorScreen::Drafts(_) | EditorScreen::Writing | EditorScreen::Preview => html! {},
        }
    }
}
