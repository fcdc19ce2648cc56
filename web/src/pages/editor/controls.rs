//! The editor's buttons and fields.

use crate::widgets::forms::value_at;
use std::rc::Rc;
use yew::prelude::*;
use zebu_core::scenario::Text;
use zebu_lab_model::editor::draft::{DraftField, words};
use zebu_lab_model::editor::edit::{DraftEdit, Edit};
use zebu_lab_model::texts::{Key, Lang, Texts};

#[derive(Clone, PartialEq)]
pub struct EditorControls {
    pub texts: Rc<Texts>,
    pub send: Callback<Edit>,
    pub is_bilingual: bool,
}

impl EditorControls {
    pub fn on<E: 'static>(&self, edit: Edit) -> Callback<E> {
        self.send.reform(move |_| edit.clone())
    }

    pub fn button(&self, class: &'static str, key: Key, edit: Edit) -> Html {
        html! {
            <button type="button" class={classes!("btn", class)} onclick={self.on(edit)}>{ self.texts.t(key) }</button>
        }
    }

    pub fn change(&self, key: Key, change: DraftEdit) -> Html {
        self.button("small", key, Edit::Draft(change))
    }

    /// A text of the draft, or the text `key` while it is empty.
    pub fn words_or(&self, text: &Text, key: Key) -> String {
        match words(text, self.texts.lang).trim() {
            "" => self.texts.t(key),
            words => words.into(),
        }
    }

    /// A field below its name. The text `KEY.hint` is its placeholder.
    pub fn field(&self, label: Key, hint: Key, field: DraftField, text: &Text) -> Html {
        let (label, hint) = (self.texts.t(label), self.texts.t(hint));
        html! { <label class="editor-field"><b>{ &label }</b>{ self.inputs(&label, &hint, field, text) }</label> }
    }

    /// One input, or one for each language.
    pub fn inputs(&self, label: &str, hint: &str, field: DraftField, text: &Text) -> Html {
        let input = |label: String, hint: String, lang: Option<Lang>, value: &str| {
            let oninput =
                self.send.reform(move |event: InputEvent| Edit::Draft(DraftEdit::Type(field, lang, value_at(&event))));
            html! { <textarea aria-label={label} placeholder={hint} value={value.to_owned()} {oninput}/> }
        };
        if !self.is_bilingual {
            return input(label.into(), hint.into(), None, words(text, self.texts.lang));
        }

        let languages = [
            (Lang::En, self.texts.t(Key::EditorEnglish), &text.en),
            (Lang::Zh, self.texts.t(Key::EditorChinese), &text.zh),
        ];
        languages
            .into_iter()
            .map(|(lang, name, value)| input(format!("{label} ({name})"), name, Some(lang), value))
            .collect()
    }
}
