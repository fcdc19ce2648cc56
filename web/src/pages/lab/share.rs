//! The dialog that shares a run: as a link, a file, a picture, a film, or embedded in a page.

use crate::browser::film::SECONDS;
use crate::browser::{self, picture};
use crate::widgets::context::{Lab, use_lab};
use crate::widgets::copy_field::CopyField;
use crate::widgets::dialog::Frame;
use crate::widgets::embedding::Embedding;
use crate::widgets::forms::{on_submit, value_of};
use crate::widgets::qr_code::QrCode;
use yew::prelude::*;
use zebu_lab_model::action::{Action, Filming, TimeAction};
use zebu_lab_model::lessons::scenarios;
use zebu_lab_model::route::Route;
use zebu_lab_model::texts::Key;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileKind {
    /// Run and events.
    Json,
    ShiViz,
    Mermaid,
}

#[derive(Properties, PartialEq)]
pub struct ShareProps {
    /// The address of the run: the text after `#`.
    pub saved: String,
    /// A shorter address of the same moment: the text after `#`.
    pub short: Option<String>,
    /// An exercise begins at its start for other people.
    pub is_exercise: bool,
    /// The scenario, for embedding.
    pub scenario: Option<String>,
    /// Asked for a file: its name and its text.
    pub file: Callback<FileKind, (String, String)>,
}

#[component]
pub fn Share(ShareProps { saved, short, is_exercise, scenario, file }: &ShareProps) -> Html {
    let Lab { texts: t, send } = &use_lab();
    let pasted = use_node_ref();
    let page = browser::page_address();
    let address = format!("{page}{saved}");
    let moment = short.as_ref().unwrap_or(saved).clone();
    // Another lab doesn't know a scenario that came from a file.
    let lesson = scenario.clone().filter(|name| scenarios::find(name).is_some());
    let handout = lesson.clone();
    let save = |key: Key, kind: FileKind| {
        let file = file.clone();
        let onclick = Callback::from(move |_: MouseEvent| {
            let (name, text) = file.emit(kind);
            browser::files::save_text(&name, &text, "text/plain");
        });
        html! { <button type="button" class="btn" {onclick}>{ t.t(key) }</button> }
    };
    let picture = |key: Key, png: bool| {
        let send = send.clone();
        let onclick = Callback::from(move |_: MouseEvent| {
            if let Err(what) = picture::save_stage(png) {
                send.emit(Action::Time(TimeAction::PictureFailed(what)));
            }
        });
        html! { <button type="button" class="btn" {onclick}>{ t.t(key) }</button> }
    };
    let seconds = use_node_ref();
    let typed = seconds.clone();
    let film = on_submit(send, move || value_of(&typed).parse().ok().map(|n| Action::Film(Filming::Start(n))));
    let (typed, import) = (pasted.clone(), send.reform(|text| Action::Time(TimeAction::Import(text))));
    let open = import.reform(move |_: MouseEvent| value_of(&typed));
    let chosen = move |event: Event| browser::files::read_text(&event, &import);
    let (title, about) = if *is_exercise {
        (Key::ShareExercise, Key::ShareExerciseAbout)
    } else {
        (Key::ShareLink, Key::ShareLinkAbout)
    };

    html! {
        <Frame title={t.t(Key::ShareTitle)}>
            <h3>{ t.t(title) }</h3>
            <CopyField label={t.t(title)} value={address} primary=true testid="share-link"/>
            <p class="quiet small">{ t.t(if browser::is_local_file() { Key::ShareLinkLocal } else { about }) }</p>
            <h3>{ t.t(Key::QrTitle) }</h3>
            <QrCode page={page.clone()} moment={moment.clone()} lesson={lesson.as_ref().map(|name| Route::lesson(name, None).to_string())}/>
            <h3>{ t.t(Key::ShareEmbed) }</h3>
            <Embedding {page} {moment} scenario={lesson}/>
            <h3>{ t.t(Key::ShareFiles) }</h3>
            <div class="fault-buttons">
                { save(Key::ShareJson, FileKind::Json) }
                { save(Key::ShareShiviz, FileKind::ShiViz) }
                { save(Key::ShareMermaid, FileKind::Mermaid) }
                { picture(Key::ShareSvg, false) }
                { picture(Key::SharePng, true) }
            </div>
            <form class="fault-buttons film" onsubmit={film}>
                <label>{ t.t(Key::FilmSeconds) }{ " " }
                    <input ref={seconds} type="number" min={SECONDS.0.to_string()} max={SECONDS.1.to_string()} value="10" required=true/>
                </label>
                <button type="submit" class="btn">{ t.t(Key::FilmTitle) }</button>
            </form>
            <p class="quiet small">{ t.t(Key::FilmAbout) }</p>
            if let Some(name) = &handout {
                <h3>{ t.t(Key::HandoutOpen) }</h3>
                <p><a class="btn" href={Route::Handout(name.to_string()).to_string()} target="_blank">{ t.t(Key::HandoutShare) }</a></p>
            }
            <h3>{ t.t(Key::ShareImport) }</h3>
            <textarea ref={pasted} rows="3" aria-label={t.t(Key::ShareImportHint)} placeholder={t.t(Key::ShareImportHint)} spellcheck="false"/>
            <div class="fault-buttons">
                <button type="button" class="btn" onclick={open}>{ t.t(Key::ShareImportGo) }</button>
                <label class="open-file">{ t.t(Key::ShareImportFile) }<input type="file" accept=".json,application/json,text/plain" onchange={chosen}/></label>
            </div>
        </Frame>
    }
}
