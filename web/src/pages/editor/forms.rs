//! The list of passages, in which the selected one is a form.

use super::controls::EditorControls;
use crate::widgets::forms::value_at;
use crate::widgets::{icons, options};
use yew::prelude::*;
use zebu_core::scenario::{Question, Text};
use zebu_lab_model::action::{Parts, View};
use zebu_lab_model::editor::draft::{Draft, DraftField, DraftPassage};
use zebu_lab_model::editor::edit::{DraftEdit, Edit};
use zebu_lab_model::lessons::storyboard::NamedView;
use zebu_lab_model::texts::Key;

/// More choices don't fit on a phone together with the picture.
const MAX_CHOICES: usize = 4;

/// The start and all passages. `now` is the moment on the screen.
pub fn list(controls: &EditorControls, draft: &Draft, selected: Option<usize>, now: u64) -> Html {
    let title = controls.words_or(&draft.title, Key::EditorUntitled);
    let start = card(controls, None, title, None, selected.is_none().then(|| start_form(controls, draft)));
    let passages = draft.passages.iter().enumerate().map(|(index, passage)| {
        let form = (selected == Some(index)).then(|| passage_form(controls, draft, passage, now));
        let remark = passage.gap().or(passage.question.as_ref().map(|_| Key::EditorHasQuestion));
        card(controls, Some(index), controls.words_or(&passage.caption, Key::EditorNoCaption), remark, form)
    });
    html! { <ol class="editor-cards">{ start }{ for passages }</ol> }
}

/// The sign of the start or of a passage, in the list and on the timeline.
pub fn sign(index: Option<usize>) -> Html {
    html! { { index.map_or(0, |index| index + 1) } }
}

/// The name of the start or of a passage.
pub fn name(controls: &EditorControls, index: Option<usize>) -> String {
    let texts = &controls.texts;
    index.map_or_else(|| texts.t(Key::EditorStart), |index| texts.fill(Key::EditorPassage, &[("number", &(index + 1))]))
}

fn card(
    controls: &EditorControls,
    index: Option<usize>,
    summary: String,
    remark: Option<Key>,
    form: Option<Html>,
) -> Html {
    let is_open = form.is_some();
    html! {
        <li class={classes!("editor-card", is_open.then_some("is-open"))}>
            <button type="button" aria-expanded={is_open.to_string()} onclick={controls.on(Edit::Select(index))}>
                <i class="editor-sign">{ sign(index) }</i>
                <span>{ if is_open { name(controls, index) } else { summary } }</span>
                if let Some(remark) = remark.filter(|_| !is_open) { <small>{ controls.texts.t(remark) }</small> }
            </button>
            { form.unwrap_or_default() }
        </li>
    }
}

fn start_form(controls: &EditorControls, draft: &Draft) -> Html {
    let onchange = controls.on(Edit::Draft(DraftEdit::ToggleLanguages));
    html! {
        <div class="editor-form">
            { controls.field(Key::EditorLessonTitle, Key::EditorLessonTitleHint, DraftField::Title, &draft.title) }
            { controls.field(Key::EditorAbout, Key::EditorAboutHint, DraftField::About, &draft.about) }
            <label class="editor-row">
                <input type="checkbox" checked={draft.is_bilingual} {onchange}/>{ controls.texts.t(Key::EditorBilingual) }
            </label>
            { controls.change(Key::EditorStartHere, DraftEdit::StartHere) }
        </div>
    }
}

fn passage_form(controls: &EditorControls, draft: &Draft, passage: &DraftPassage, now: u64) -> Html {
    let is_stage = NamedView::parse(&passage.view).is_some_and(|named| named.view() == View::Stage);
    html! {
        <div class="editor-form">
            { controls.field(Key::EditorCaption, Key::EditorCaptionHint, DraftField::Caption, &passage.caption) }
            { view_list(controls, draft, &passage.view) }
            if is_stage { { part_list(controls, passage.parts) } }
            if let Some(question) = &passage.question { { question_form(controls, question) } }
            <div class="editor-row">
                if passage.question.is_none() { { controls.change(Key::EditorAddQuestion, DraftEdit::AddQuestion) } }
                { controls.change(Key::EditorDeletePassage, DraftEdit::DeletePassage) }
                if passage.end != now { { controls.change(Key::EditorEndHere, DraftEdit::EndHere) } }
                if !passage.highlight.is_null() { { controls.change(Key::EditorNoHighlight, DraftEdit::RemoveHighlight) } }
                if passage.textbook.is_some() { { controls.change(Key::EditorNoTextbook, DraftEdit::RemoveTextbook) } }
            </div>
        </div>
    }
}

fn view_list(controls: &EditorControls, draft: &Draft, chosen: &str) -> Html {
    let suitable = NamedView::usual().filter(|view| view.suits(draft.recording.setup.spec().protocol));
    let views = suitable.chain(NamedView::parse(chosen).filter(|view| NamedView::usual().all(|usual| usual != *view)));
    let entries = views.map(|view| (view.name().into(), view.title(&controls.texts))).collect();
    let onchange = controls.send.reform(|event: Event| {
        let name = value_at(&event);
        Edit::Draft(DraftEdit::View(NamedView::parse(&name).unwrap_or_default()))
    });

    html! {
        <label class="editor-row">
            <b>{ controls.texts.t(Key::EditorView) }</b>
            <select {onchange}>{ options(entries, chosen) }</select>
        </label>
    }
}

fn part_list(controls: &EditorControls, parts: Parts) -> Html {
    let switch = |name, checked: bool, toggled| {
        let onchange = controls.on(Edit::Draft(DraftEdit::Parts(toggled)));
        html! { <label class="editor-row"><input type="checkbox" {checked} {onchange}/>{ controls.texts.t(name) }</label> }
    };

    html! {
        <div class="editor-row">
            { switch(Key::EditorPartPhases, parts.phases, Parts { phases: !parts.phases, ..parts }) }
            { switch(Key::EditorPartLogs, parts.logs, Parts { logs: !parts.logs, ..parts }) }
            { switch(Key::EditorPartZnodes, parts.znodes, Parts { znodes: !parts.znodes, ..parts }) }
        </div>
    }
}

fn question_form(controls: &EditorControls, question: &Question) -> Html {
    html! {
        <div class="editor-question">
            { controls.field(Key::EditorQuestion, Key::EditorQuestionHint, DraftField::Question, &question.question) }
            <small>{ controls.texts.t(Key::EditorChoices) }</small>
            { for question.choices.iter().enumerate().map(|(index, text)| choice(controls, question, index, text)) }
            { controls.field(Key::EditorBecause, Key::EditorBecauseHint, DraftField::Because, &question.because) }
            <div class="editor-row">
                if question.choices.len() < MAX_CHOICES { { controls.change(Key::EditorAddChoice, DraftEdit::AddChoice) } }
                { controls.change(Key::EditorDeleteQuestion, DraftEdit::DeleteQuestion) }
            </div>
        </div>
    }
}

fn choice(controls: &EditorControls, question: &Question, index: usize, text: &Text) -> Html {
    let [name, is_right, delete] = [Key::EditorChoice, Key::EditorChoiceRight, Key::EditorChoiceDelete]
        .map(|key| controls.texts.fill(key, &[("number", &(index + 1))]));
    html! {
        <div class="editor-choice">
            <label>
                <input type="radio" name="right-choice" aria-label={is_right} checked={question.answer == index}
                    onchange={controls.on(Edit::Draft(DraftEdit::Answer(index)))}/>
            </label>
            <div class="editor-field">{ controls.inputs(&name, &name, DraftField::Choice(index), text) }</div>
            <button type="button" class="btn ghost icon-only" aria-label={delete} disabled={question.choices.len() <= 2}
                onclick={controls.on(Edit::Draft(DraftEdit::DeleteChoice(index)))}>{ icons::close() }</button>
        </div>
    }
}
