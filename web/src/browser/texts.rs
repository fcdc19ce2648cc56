//! Waits for the texts of a language. The page loads the Chinese ones after the program.

use gloo_events::EventListener;
use yew::Callback;
use zebu_lab_model::texts::{self, Lang};

/// Calls `then` as soon as the texts of `lang` are there, which is usually at once.
pub fn when_loaded(lang: Lang, then: impl FnOnce() + 'static) {
    take_chinese();
    if lang.is_loaded() {
        return then();
    }

    if let Some(window) = super::window() {
        let listener = EventListener::once(&window, "zebu-chinese", |_| {
            take_chinese();
            then();
        });
        listener.forget();
    }
}

/// The handler of a button that changes to `lang`.
pub fn switch<Event>(lang: Lang, change: Callback<Lang>) -> Callback<Event> {
    Callback::from(move |_| {
        let change = change.clone();
        when_loaded(lang, move || change.emit(lang));
    })
}

fn take_chinese() {
    if !Lang::Zh.is_loaded()
        && let Some(lines) = super::global_text("zebuChinese")
    {
        texts::add_chinese(lines);
    }
}
