//! The editor's dialogs.

use super::controls::EditorControls;
use super::forms;
use crate::browser;
use crate::widgets::copy_field::CopyField;
use crate::widgets::dialog::Frame;
use yew::prelude::*;
use zebu_lab_model::editor::draft::{Draft, DraftPassage};
use zebu_lab_model::editor::edit::Edit;
use zebu_lab_model::sharing::links::{Reach, reach};
use zebu_lab_model::texts::Key;

/// The most characters of a title in the name of its file.
const MAX_NAME_LENGTH: usize = 60;

/// Asks before a command removes what was recorded after it.
pub fn replace(controls: &EditorControls, removed: &[DraftPassage]) -> Html {
    let captions = removed.iter().map(|passage| controls.words_or(&passage.caption, Key::EditorNoCaption));
    html! {
        <Frame title={controls.texts.t(Key::EditorReplace)}>
            <div class="editor-dialog">
                <p>{ controls.texts.t(Key::EditorReplaceAbout) }</p>
                if !removed.is_empty() {
                    <p>{ controls.texts.t(Key::EditorReplacePassages) }</p>
                    <ul>{ for captions.map(|caption| html! { <li>{ caption }</li> }) }</ul>
                }
                <div class="editor-row">
                    { controls.button("primary", Key::EditorReplaceNo, Edit::Close) }
                    { controls.button("editor-danger", Key::EditorReplaceYes, Edit::Replace) }
                </div>
            </div>
        </Frame>
    }
}

/// The lesson as a link and as a file.
pub fn share(controls: &EditorControls, draft: &Draft, file: &str, link: Option<&str>) -> Html {
    let texts = &controls.texts;
    let title = controls.words_or(&draft.title, Key::EditorUntitled);
    let name: String = title.replace(' ', "-").chars().take(MAX_NAME_LENGTH).collect();
    let file = file.to_owned();
    let onclick = move |_| browser::files::save_text(&format!("{name}.json"), &file, "application/json");

    html! {
        <Frame title={texts.t(Key::EditorShare)}>
            <div class="editor-dialog">
                <h3>{ texts.t(Key::EditorShareLink) }</h3>
                { link_or_reason(controls, draft, link) }
                <h3>{ texts.t(Key::EditorShareFile) }</h3>
                <p><button type="button" class="btn" {onclick}>{ texts.t(Key::EditorShareSave) }</button></p>
                <p class="quiet">{ texts.t(Key::EditorShareFileAbout) }</p>
            </div>
        </Frame>
    }
}

fn link_or_reason(controls: &EditorControls, draft: &Draft, link: Option<&str>) -> Html {
    let (texts, page) = (&controls.texts, browser::page_address());
    let warning = |text: String| html! { <p class="editor-message" role="alert">{ text }</p> };
    match (link, draft.first_gap()) {
        (Some(link), _) => html! {
            <>
                <CopyField label={texts.t(Key::EditorShareLink)} value={format!("{page}{link}")} primary=true
                    testid="share-link"/>
                <p class="quiet">{ texts.t(Key::EditorShareLinkAbout) }</p>
                if reach(&page) != Reach::Network { { warning(texts.t(Key::EditorShareLocal)) } }
            </>
        },
        (None, Some((gap, passage))) => warning(
            texts.fill(Key::EditorShareGap, &[("place", &forms::name(controls, passage)), ("what", &texts.t(gap))]),
        ),
        (None, None) => warning(texts.t(Key::EditorShareLong)),
    }
}
