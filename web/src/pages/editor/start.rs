//! The editor's first screen: three ways to begin, and the drafts.

use super::controls::Controls;
use crate::browser;
use crate::widgets::options;
use web_sys::{HtmlInputElement, HtmlSelectElement};
use yew::prelude::*;
use zebu_lab_model::course::outline::{CHAPTERS, Chapter};
use zebu_lab_model::editor::draft::{Draft, words};
use zebu_lab_model::editor::edit::Edit;
use zebu_lab_model::lessons::scenarios;
use zebu_lab_model::settings::SERVERS;
use zebu_lab_model::texts::protocols::{self, PROTOCOLS};

/// The three ways to begin a draft.
pub fn ways(controls: &Controls) -> Html {
    let way = |key: &str, form: Html| {
        html! {
            <section>
                <h2>{ controls.texts.t(key) }</h2>
                <p class="quiet">{ controls.texts.t(&format!("{key}.about")) }</p>
                { form }
            </section>
        }
    };
    html! {
        <div class="editor-ways">
            { way("editor.record", record(controls)) }
            { way("editor.copy", copy(controls)) }
            { way("editor.file", open_file(controls)) }
        </div>
    }
}

fn list(label: String, node: &NodeRef, entries: Html) -> Html {
    html! { <label class="editor-field"><b>{ label }</b><select ref={node}>{ entries }</select></label> }
}

fn chosen(list: &NodeRef) -> String {
    list.cast::<HtmlSelectElement>().map(|list| list.value()).unwrap_or_default()
}

fn record(Controls { texts, send, .. }: &Controls) -> Html {
    let (protocol, servers) = (NodeRef::default(), NodeRef::default());
    let names = PROTOCOLS.iter().map(|(name, protocol)| ((*name).into(), protocols::protocol(texts, *protocol)));
    let counts = (SERVERS.0..=SERVERS.1).map(|count| (count.to_string(), count.to_string()));
    let lists = [
        list(texts.t("cmp.protocol"), &protocol, options(names.collect(), PROTOCOLS[0].0)),
        list(texts.t("setup.servers"), &servers, options(counts.collect(), "3")),
    ];

    let onclick = send.reform(move |_| {
        let protocol = PROTOCOLS.iter().find(|(name, _)| *name == chosen(&protocol)).unwrap_or(&PROTOCOLS[0]).1;
        Edit::Record(protocol, chosen(&servers).parse().unwrap_or(SERVERS.0))
    });
    html! {
        <>{ for lists }<button type="button" class="btn primary" {onclick}>{ texts.t("editor.record.go") }</button></>
    }
}

fn copy(Controls { texts, send, .. }: &Controls) -> Html {
    let names = CHAPTERS.iter().flat_map(Chapter::lessons);
    let lessons = names.filter_map(scenarios::find).filter(|lesson| lesson.challenge.is_none());
    let entries = lessons.map(|lesson| (lesson.name, words(&lesson.title, texts.lang).into())).collect();

    let lesson = NodeRef::default();
    let list = list(texts.t("editor.lesson"), &lesson, options(entries, scenarios::FIRST));
    let onclick = send.reform(move |_| Edit::CopyLesson(chosen(&lesson)));
    html! { <>{ list }<button type="button" class="btn" {onclick}>{ texts.t("editor.copy.go") }</button></> }
}

fn open_file(Controls { texts, send, .. }: &Controls) -> Html {
    let open = send.reform(Edit::OpenFile);
    let onchange =
        move |event: Event| browser::read_file(&event.target_unchecked_into::<HtmlInputElement>(), open.clone());
    html! { <label class="btn">{ texts.t("editor.file.go") }<input class="sr" type="file" {onchange}/></label> }
}

/// A line of the list of drafts. Deleting takes a second press.
pub fn stored_draft(controls: &Controls, number: u32, draft: Option<&Draft>) -> Html {
    let texts = &controls.texts;
    let title =
        draft.map_or_else(|| texts.t("editor.unreadable"), |draft| controls.words_or(&draft.title, "editor.untitled"));
    let count = draft.map_or(0, |draft| draft.passages.len());
    html! {
        <li key={number}>
            <button type="button" class="editor-draft" onclick={controls.on(Edit::OpenDraft(number))}>
                <b>{ title }</b>
                <small>{ texts.fill("editor.draft", &[("number", &number), ("count", &count)]) }</small>
            </button>
            <details>
                <summary class="btn ghost">{ texts.t("editor.delete") }</summary>
                { controls.button("editor-danger", "editor.delete.really", Edit::DeleteDraft(number)) }
            </details>
        </li>
    }
}
