//! Drafts in the browser. What it refuses to store stays in memory, and the page then asks before it closes.

use crate::browser;
use gloo_events::{EventListener, EventListenerOptions};
use std::cell::RefCell;
use zebu_lab_model::editor::storage::Storage;

const OPEN_DRAFT: &str = "zebu-open-draft";

struct Unsaved {
    key: String,
    text: String,
    /// What the browser had instead. If that changes, another tab has written it.
    stored: Option<String>,
    _asks_before_closing: Option<EventListener>,
}

thread_local! {
    /// Outlives the editor, so that a visit to another page of the lab loses nothing.
    static UNSAVED: RefCell<Vec<Unsaved>> = const { RefCell::new(Vec::new()) };
}

pub struct BrowserStorage;

impl Storage for BrowserStorage {
    fn keys(&self) -> Vec<String> {
        let mut keys: Vec<String> = (0..).map_while(|index| local()?.key(index).ok()?).collect();
        UNSAVED.with_borrow(|all| keys.extend(all.iter().map(|unsaved| unsaved.key.clone())));
        keys
    }

    fn get(&self, key: &str) -> Option<String> {
        let stored = browser::stored(key);
        let is_newer = |unsaved: &&Unsaved| unsaved.key == key && unsaved.stored == stored;
        UNSAVED.with_borrow(|all| Some(all.iter().find(is_newer)?.text.clone())).or(stored)
    }

    fn set(&self, key: &str, text: &str) -> bool {
        forget_unsaved(key);
        let is_stored = local().is_some_and(|storage| storage.set_item(key, text).is_ok());
        if !is_stored {
            let unsaved = Unsaved {
                key: key.into(),
                text: text.into(),
                stored: browser::stored(key),
                _asks_before_closing: ask_before_closing(),
            };
            UNSAVED.with_borrow_mut(|all| all.push(unsaved));
        }
        is_stored
    }

    fn remove(&self, key: &str) {
        forget_unsaved(key);
        if let Some(Err(why)) = local().map(|storage| storage.remove_item(key)) {
            browser::log_error(&why);
        }
    }

    fn open_draft(&self) -> Option<u32> {
        of_tab()?.get_item(OPEN_DRAFT).ok()??.parse().ok()
    }

    fn set_open_draft(&self, number: u32) {
        // Without it, a reload shows the list of drafts.
        if let Some(Err(why)) = of_tab().map(|storage| storage.set_item(OPEN_DRAFT, &number.to_string())) {
            browser::log_error(&why);
        }
    }
}

fn local() -> Option<web_sys::Storage> {
    web_sys::window()?.local_storage().ok()?
}

fn of_tab() -> Option<web_sys::Storage> {
    web_sys::window()?.session_storage().ok()?
}

fn forget_unsaved(key: &str) {
    UNSAVED.with_borrow_mut(|all| all.retain(|unsaved| unsaved.key != key));
}

fn ask_before_closing() -> Option<EventListener> {
    let (window, options) = (web_sys::window()?, EventListenerOptions::enable_prevent_default());
    Some(EventListener::new_with_options(&window, "beforeunload", options, web_sys::Event::prevent_default))
}
