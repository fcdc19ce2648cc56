//! The presenter's window: the current step, what happens, and what comes next.

use gloo_events::{EventListener, EventListenerOptions};
use wasm_bindgen::JsCast;
use web_sys::{Document, KeyboardEvent, Window};
use yew::Callback;
use zebu_lab_model::action::Action;
use zebu_lab_model::action::keyboard::{self, KeyboardFocus};

/// What the window says, line by line: the id of each place with its text.
pub type PresenterTexts = Vec<(&'static str, String)>;

pub struct PresenterWindow {
    window: Window,
    _keys: EventListener,
}

const PAGE: &str = r#"<style>body{font:18px/1.5 system-ui,sans-serif;margin:24px;background:#111;color:#eee}
h1{font-size:16px;color:#aaa;font-weight:500;margin:0 0 12px}#note{font-size:26px;font-weight:600;margin:0 0 14px}
#happened{font-size:19px;margin:0}#why,#time{color:#aaa;margin:4px 0 14px}#ask,#textbook{border-left:3px solid #777;padding-left:12px;margin:0 0 12px}
#next{border-top:1px solid #444;padding-top:12px;color:#cde}</style>
<h1 id="title"></h1><p id="note"></p><p id="happened"></p><p id="why"></p><p id="ask"></p><p id="textbook"></p><p id="next"></p><p id="time"></p>"#;

impl PresenterWindow {
    /// Opens it, or takes over the one from before a reload. `None` if the browser does not allow that.
    pub fn open(title: &str, send: Callback<Action>) -> Option<PresenterWindow> {
        let features = "popup,width=760,height=620";
        let window = web_sys::window()?.open_with_url_and_target_and_features("", "zebu-notes", features).ok()??;
        let document: Document = window.document()?;
        document.set_title(title);
        document.body()?.set_inner_html(PAGE);
        Some(PresenterWindow { _keys: on_key(&window, send), window })
    }

    /// Shows these lines; false once the window is closed.
    pub fn show(&self, lines: &PresenterTexts) -> bool {
        if self.window.closed().unwrap_or(true) {
            return false;
        }
        let Some(document) = self.window.document() else { return false };
        for (id, text) in lines {
            if let Some(element) = document.get_element_by_id(id) {
                element.set_text_content(Some(text));
            }
        }
        true
    }
}

/// A presenter's remote sends its keys to the window that has the focus.
fn on_key(window: &Window, send: Callback<Action>) -> EventListener {
    EventListener::new_with_options(window, "keydown", EventListenerOptions::enable_prevent_default(), move |event| {
        // A checked cast fails, because each window has its own classes.
        let event: &KeyboardEvent = event.unchecked_ref();
        let is_plain = !event.ctrl_key() && !event.meta_key() && !event.alt_key();
        if let Some(action) =
            keyboard::action(&event.key(), event.shift_key(), KeyboardFocus::Page, None).filter(|_| is_plain)
        {
            event.prevent_default();
            send.emit(action);
        }
    })
}
