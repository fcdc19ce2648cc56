//! The lines that embed the lab in another page, for the dialog that shares a run.

use crate::widgets::context::use_lab;
use crate::widgets::copy_field::CopyField;
use yew::prelude::*;
use zebu_lab_model::route::readable;
use zebu_lab_model::sharing::links::{self, Reach, reach};
use zebu_lab_model::texts::Key;

#[derive(Properties, PartialEq)]
pub struct EmbeddingProps {
    pub page: String,
    /// What opens this moment: the text after `#`.
    pub moment: String,
    /// The scenario, if it is one of the lab's.
    pub scenario: Option<String>,
}

/// What to paste into a page.
#[component]
pub fn Embedding(EmbeddingProps { page, moment, scenario }: &EmbeddingProps) -> Html {
    let t = &use_lab().texts;
    let reach = reach(page);
    // The address of a file means nothing elsewhere, but its name does, if the file is beside the page.
    let name = page.rsplit('/').next().unwrap_or_default();
    let source = if reach == Reach::File { name } else { page };
    let lang = t.lang.tag();
    let scenario = scenario.as_deref();
    let lesson = scenario.map(|name| links::embedded(source, lang, Some(name), ""));
    html! {
        <>
        if reach == Reach::File {
            <p data-testid="embed-file">{ t.fill(Key::EmbedFile, &[("name", &readable(name))]) }</p>
        }
        if reach == Reach::ThisComputer { <p class="small" data-testid="embed-local">{ t.t(Key::EmbedLocal) }</p> }
        <CopyField label={t.t(Key::EmbedMoment)} value={links::embedded(source, lang, scenario, moment)}/>
        if let Some(lesson) = lesson { <CopyField label={t.t(Key::EmbedLesson)} value={lesson}/> }
        <p class="quiet small">{ t.t(Key::ShareEmbedAbout) }</p>
        </>
    }
}
