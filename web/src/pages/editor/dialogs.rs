//! The editor's dialogs.

use super::controls::Controls;
use super::forms;
use crate::browser;
use crate::widgets::copy_field::CopyField;
use crate::widgets::dialog::Frame;
use yew::prelude::*;
use zebu_lab_model::editor::draft::{Draft, Passage};
use zebu_lab_model::editor::edit::Edit;
use zebu_lab_model::sharing::links::{Reach, reach};

/// The most characters of a title in the name of its file.
const LONGEST_NAME: usize = 60;

/// Asks before a command removes what was recorded after it.
pub fn replace(controls: &Controls, removed: &[Passage]) -> Html {
    let captions = removed.iter().map(|passage| controls.words_or(&passage.caption, "editor.no-caption"));
    html! {
        <Frame title={controls.texts.t("editor.replace")}>
            <div class="editor-dialog">
                <p>{ controls.texts.t("editor.replace.about") }</p>
                if !removed.is_empty() {
                    <p>{ controls.texts.t("editor.replace.passages") }</p>
                    <ul>{ for captions.map(|caption| html! { <li>{ caption }</li> }) }</ul>
                }
                <div class="editor-row">
                    { controls.button("primary", "editor.replace.no", Edit::Close) }
                    { controls.button("editor-danger", "editor.replace.yes", Edit::Replace) }
                </div>
            </div>
        </Frame>
    }
}

/// The lesson as a link and as a file.
pub fn share(controls: &Controls, draft: &Draft, file: &str, link: Option<&str>) -> Html {
    let texts = &controls.texts;
    let title = controls.words_or(&draft.title, "editor.untitled");
    let name: String = title.replace(' ', "-").chars().take(LONGEST_NAME).collect();
    let file = file.to_owned();
    let onclick = move |_| browser::picture::save(&format!("{name}.json"), &file, "application/json");

    html! {
        <Frame title={texts.t("editor.share")}>
            <div class="editor-dialog">
                <h3>{ texts.t("editor.share.link") }</h3>
                { link_or_reason(controls, draft, link) }
                <h3>{ texts.t("editor.share.file") }</h3>
                <p><button type="button" class="btn" {onclick}>{ texts.t("editor.share.save") }</button></p>
                <p class="quiet">{ texts.t("editor.share.file.about") }</p>
            </div>
        </Frame>
    }
}

fn link_or_reason(controls: &Controls, draft: &Draft, link: Option<&str>) -> Html {
    let (texts, page) = (&controls.texts, browser::page_address());
    let warning = |text: String| html! { <p class="editor-message" role="alert">{ text }</p> };
    match (link, draft.first_gap()) {
        (Some(link), _) => html! {
            <>
                <CopyField label={texts.t("editor.share.link")} value={format!("{page}{link}")} primary=true
                    testid="share-link"/>
                <p class="quiet">{ texts.t("editor.share.link.about") }</p>
                if reach(&page) != Reach::Network { { warning(texts.t("editor.share.local")) } }
            </>
        },
        (None, Some((gap, passage))) => warning(
            texts.fill("editor.share.gap", &[("place", &forms::name(controls, passage)), ("what", &texts.t(gap))]),
        ),
        (None, None) => warning(texts.t("editor.share.long")),
    }
}
