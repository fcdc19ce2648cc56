//! The editor's first screen: four ways to begin, and the drafts.

use super::controls::EditorControls;
use crate::browser;
use crate::widgets::options;
use web_sys::HtmlSelectElement;
use yew::prelude::*;
use zebu_lab_model::course::outline::all_lessons;
use zebu_lab_model::editor::draft::{Draft, words};
use zebu_lab_model::editor::edit::Edit;
use zebu_lab_model::lessons::scenarios;
use zebu_lab_model::route::Route;
use zebu_lab_model::settings::SERVERS;
use zebu_lab_model::texts::Key;
use zebu_lab_model::texts::protocols::{self, PROTOCOLS};

/// The four ways to begin a draft.
pub fn ways(controls: &EditorControls) -> Html {
    let way = |key: Key, about: Key, form: Html| {
        html! {
            <section>
                <h2>{ controls.texts.t(key) }</h2>
                <p class="quiet">{ controls.texts.t(about) }</p>
                { form }
            </section>
        }
    };
    let exam = html! { <a class="btn" href={Route::Exam(Default::default()).to_string()}>{ controls.texts.t(Key::EditorExamGo) }</a> };

    html! {
        <div class="editor-ways">
            { way(Key::EditorRecord, Key::EditorRecordAbout, record(controls)) }
            { way(Key::EditorExam, Key::EditorExamAbout, exam) }
            { way(Key::EditorCopy, Key::EditorCopyAbout, copy(controls)) }
            { way(Key::EditorFile, Key::EditorFileAbout, open_file(controls)) }
        </div>
    }
}

fn list(label: String, node: &NodeRef, entries: Html) -> Html {
    html! { <label class="editor-field"><b>{ label }</b><select ref={node}>{ entries }</select></label> }
}

fn chosen(list: &NodeRef) -> String {
    list.cast::<HtmlSelectElement>().map_or_default(|list| list.value())
}

fn record(EditorControls { texts, send, .. }: &EditorControls) -> Html {
    let (protocol, servers) = (NodeRef::default(), NodeRef::default());
    let names = PROTOCOLS.iter().map(|(name, protocol)| ((*name).into(), protocols::protocol(texts, *protocol)));
    let counts = (SERVERS.0..=SERVERS.1).map(|count| (count.to_string(), count.to_string()));
    let lists = [
        list(texts.t(Key::ProtocolName), &protocol, options(names.collect(), PROTOCOLS[0].0)),
        list(texts.t(Key::SetupServers), &servers, options(counts.collect(), "3")),
    ];

    let onclick = send.reform(move |_| {
        let protocol = PROTOCOLS.iter().find(|(name, _)| *name == chosen(&protocol)).unwrap_or(&PROTOCOLS[0]).1;
        Edit::Record(protocol, chosen(&servers).parse().unwrap_or(SERVERS.0))
    });
    html! {
        <>{ for lists }<button type="button" class="btn primary" {onclick}>{ texts.t(Key::EditorRecordGo) }</button></>
    }
}

fn copy(EditorControls { texts, send, .. }: &EditorControls) -> Html {
    let names = all_lessons();
    let lessons = names.filter_map(scenarios::find).filter(|lesson| lesson.challenge().is_none());
    let entries = lessons.map(|lesson| (lesson.name().into(), words(lesson.title(), texts.lang).into())).collect();

    let lesson = NodeRef::default();
    let list = list(texts.t(Key::EditorLesson), &lesson, options(entries, scenarios::FIRST));
    let onclick = send.reform(move |_| Edit::CopyLesson(chosen(&lesson)));
    html! { <>{ list }<button type="button" class="btn" {onclick}>{ texts.t(Key::EditorCopyGo) }</button></> }
}

fn open_file(EditorControls { texts, send, .. }: &EditorControls) -> Html {
    let open = send.reform(Edit::OpenFile);
    let onchange = move |event: Event| browser::files::read_text(&event, &open);
    html! { <label class="btn">{ texts.t(Key::EditorFileGo) }<input class="sr" type="file" {onchange}/></label> }
}

/// A line of the list of drafts. Deleting takes a second press.
pub fn stored_draft(controls: &EditorControls, number: u32, draft: Option<&Draft>) -> Html {
    let texts = &controls.texts;
    let title = draft
        .map_or_else(|| texts.t(Key::EditorUnreadable), |draft| controls.words_or(&draft.title, Key::EditorUntitled));
    let count = draft.map_or(0, |draft| draft.passages.len());
    html! {
        <li key={number}>
            <button type="button" class="editor-draft" onclick={controls.on(Edit::OpenDraft(number))}>
                <b>{ title }</b>
                <small>{ texts.fill(Key::EditorDraft, &[("number", &number), ("count", &count)]) }</small>
            </button>
            <details>
                <summary class="btn ghost">{ texts.t(Key::EditorDelete) }</summary>
                { controls.button("editor-danger", Key::EditorDeleteReally, Edit::DeleteDraft(number)) }
            </details>
        </li>
    }
}
