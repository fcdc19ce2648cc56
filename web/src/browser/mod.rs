//! Access to the browser. The browser may refuse any of these; then the page continues without it.

pub mod address_bar;
pub mod appearance;
pub mod article;
pub mod digest_check;
pub mod files;
pub mod film;
pub mod frame_loop;
pub mod handover;
pub mod live;

pub mod picture;
pub mod presenter;
pub mod progress;
mod svg_painter;
pub mod tab;
pub mod texts;
pub mod timers;
pub mod worker;

use gloo_events::EventListener;
use wasm_bindgen::closure::Closure;
use wasm_bindgen::{JsCast, JsValue};
use wasm_bindgen_futures::{JsFuture, spawn_local};
use web_sys::{Document, Element, HtmlElement, KeyboardEvent, ResizeObserver, Window};
use yew::Callback;
use zebu_lab_model::action::{Action, Dialog, keyboard};
use zebu_lab_model::route::{Route, RouteError};

fn window() -> Option<Window> {
    web_sys::window()
}

fn document() -> Result<Document, String> {
    web_sys::window().and_then(|w| w.document()).ok_or_else(|| "no document".to_string())
}

pub fn error_message(error: JsValue) -> String {
    error.as_string().unwrap_or_else(|| format!("{error:?}"))
}

/// The part of the address after `#`.
pub fn hash() -> String {
    window().and_then(|w| w.location().hash().ok()).unwrap_or_default()
}

pub fn route() -> Result<Route, RouteError> {
    Route::parse(&hash())
}

/// Changes the part of the address after `#`.
pub fn go(route: &Route) {
    go_to_hash(&route.to_string());
}

/// Like [`go`], for an address as somebody wrote it.
pub fn go_to_hash(hash: &str) {
    if let Some(window) = window() {
        // An address of our own is never refused.
        let _ = window.location().set_hash(hash);
    }
}

/// Like [`go`], without a new entry in the history.
pub fn redirect(route: &Route) {
    if let Some(Err(why)) = window().map(|window| window.location().replace(&route.to_string())) {
        log_error(&why);
    }
}

/// Calls back with the new text after `#` whenever it changes.
pub fn on_hash(changed: Callback<String>) -> Option<EventListener> {
    let window = window()?;
    Some(EventListener::new(&window, "hashchange", move |_| changed.emit(hash())))
}

/// A variable that the page's loader has set.
fn global_text(name: &str) -> Option<String> {
    js_sys::Reflect::get(&js_sys::global(), &name.into()).ok()?.as_string()
}

/// The name, version and commit of the lab. They are in the page, so that a commit doesn't change the program.
pub fn version() -> Option<String> {
    window()?.document()?.query_selector("meta[name=generator]").ok()??.get_attribute("content")
}

/// Calls back with the scenarios that the page loads after the program, see [`zebu_lab_model::lessons::scenarios::add`]. They may be there
/// already.
pub fn on_scenarios(loaded: Callback<String>) -> Option<EventListener> {
    let text = || global_text("zebuScenarios");
    if let Some(text) = text() {
        loaded.emit(text);
        return None;
    }
    let window = window()?;
    Some(EventListener::once(&window, "zebu-scenarios", move |_| loaded.emit(text().unwrap_or_default())))
}

/// Calls back with the action of each key that has one.
pub fn on_key(send: Callback<Action>) -> Option<EventListener> {
    let options = gloo_events::EventListenerOptions::enable_prevent_default();
    let window = window()?;
    Some(EventListener::new_with_options(&window, "keydown", options, move |event| {
        if let Some(event) = event.dyn_ref::<KeyboardEvent>()
            && !event.ctrl_key()
            && !event.meta_key()
            && let Some(action) = key_action(event)
        {
            event.prevent_default();
            send.emit(action);
        }
    }))
}

fn key_action(event: &KeyboardEvent) -> Option<Action> {
    // Dialogs keep their own keys; only Escape and ? are the page's then.
    let open = window()?.document()?.query_selector(".dialog").ok().flatten().map(|_| Dialog::Help);
    if event.key() == "PageUp" && is_at_top_of_course() {
        Some(Action::Backward)
    } else if open.is_none() && article::takes_key(event) {
        None
    } else if event.alt_key() {
        keyboard::alt_action(&event.key(), focus(), open)
    } else {
        keyboard::action(&event.key(), event.shift_key(), focus(), open)
    }
}

/// In class, a presenter's remote leads back from there. Further down, its key scrolls.
fn is_at_top_of_course() -> bool {
    find("[data-mode=stage] .dialog.course").is_some_and(|course| course.scroll_top() == 0)
}

/// Calls back with the messages of the surrounding page, as JSON.
pub fn on_message(said: Callback<String>) -> Option<EventListener> {
    let window = window()?;
    Some(EventListener::new(&window, "message", move |event| {
        let Some(event) = event.dyn_ref::<web_sys::MessageEvent>() else { return };
        if let Some(text) = js_sys::JSON::stringify(&event.data()).ok().and_then(|s| s.as_string()) {
            said.emit(text);
        }
    }))
}

/// Sends an object to the surrounding page.
pub fn notify_parent(json: &str) {
    let Some(parent) = window().and_then(|w| w.parent().ok().flatten()) else { return };
    if let Ok(value) = js_sys::JSON::parse(json) {
        // It doesn't matter whether that page listens.
        parent.post_message(&value, "*").ok();
    }
}

/// The part of the address after `?`.
pub fn search() -> String {
    window().and_then(|w| w.location().search().ok()).unwrap_or_default()
}

/// The address of this page, without the parts after `?` and `#`.
pub fn page_address() -> String {
    let href = window().and_then(|w| w.location().href().ok()).unwrap_or_default();
    href.split(['?', '#']).next().unwrap_or_default().to_string()
}

/// Whether the page was opened as a file instead of from a web server. Its address means nothing on other computers.
pub fn is_local_file() -> bool {
    page_address().starts_with("file:")
}

/// Puts a text on the clipboard; false if the browser has none.
pub fn copy(text: &str) -> bool {
    let Some(window) = window().filter(|w| w.is_secure_context()) else { return false };
    let asked = window.navigator().clipboard().write_text(text);
    // A refusal leaves the text selected in its field: the reader copies it by hand.
    spawn_local(async { JsFuture::from(asked).await.err().iter().for_each(log_error) });
    true
}

pub fn focus() -> zebu_lab_model::action::keyboard::KeyboardFocus {
    use zebu_lab_model::action::keyboard::KeyboardFocus;
    let Some(element) = window().and_then(|w| w.document()).and_then(|d| d.active_element()) else {
        return KeyboardFocus::Page;
    };
    match element.tag_name().as_str() {
        "INPUT" if element.class_name() == "scrub" => KeyboardFocus::Slider,
        "INPUT" | "SELECT" | "TEXTAREA" => KeyboardFocus::Field,
        "BUTTON" | "A" | "SUMMARY" => KeyboardFocus::Button,
        _ if element.get_attribute("role").as_deref() == Some("button") => KeyboardFocus::Button,
        _ => KeyboardFocus::Page,
    }
}

pub fn media(query: &str) -> bool {
    Media::of(query).holds()
}

/// A media query that is asked again and again.
pub struct Media(Option<web_sys::MediaQueryList>);

impl Media {
    pub fn of(query: &str) -> Media {
        Media(window().and_then(|w| w.match_media(query).ok().flatten()))
    }

    pub fn holds(&self) -> bool {
        self.0.as_ref().is_some_and(web_sys::MediaQueryList::matches)
    }
}

/// The language the reader wants: the stored choice, else the browser's.
pub fn language() -> String {
    stored("zebu-language").or_else(|| window().and_then(|w| w.navigator().language())).unwrap_or_default()
}

/// What [`store`] has stored. gloo-storage can't do this: it throws if the browser forbids storage, and reads only JSON.
pub fn stored(key: &str) -> Option<String> {
    window()?.local_storage().ok()??.get_item(key).ok()?
}

/// Stores a choice for the next visit.
pub fn store(key: &str, value: &str) {
    if let Some(storage) = window().and_then(|w| w.local_storage().ok().flatten()) {
        storage.set_item(key, value).ok();
    }
}

/// Sets an attribute of the page's root, such as `data-theme`; none removes it.
pub fn set_root(name: &str, value: Option<&str>) {
    let Some(root) = window().and_then(|w| w.document()).and_then(|d| d.document_element()) else { return };
    match value {
        Some(value) => root.set_attribute(name, value).ok(),
        None => root.remove_attribute(name).ok(),
    };
}

/// Names the browser's tab after the subject of the page.
pub fn set_title(subject: &str) {
    if let Some(document) = window().and_then(|w| w.document()) {
        document.set_title(&format!("{subject} · Zebu"));
    }
}

/// The page's clock, milliseconds.
pub fn clock() -> f64 {
    window().and_then(|w| w.performance()).map_or(0.0, |p| p.now())
}

pub fn scroll_to(selector: &str) {
    if let Some(element) = find(selector) {
        element.scroll_into_view();
    }
}

pub fn give_focus(selector: &str) {
    if let Some(Err(why)) = find(selector).and_then(|element| element.dyn_ref().map(HtmlElement::focus)) {
        log_error(&why);
    }
}

pub fn find(selector: &str) -> Option<Element> {
    window()?.document()?.query_selector(selector).ok()?
}

/// Watches the size of an element until it is dropped.
pub struct SizeWatch {
    observer: ResizeObserver,
    _closure: Closure<dyn FnMut()>,
}

impl SizeWatch {
    /// Calls back with width and height now and whenever they change.
    pub fn new(element: &Element, changed: Callback<(f64, f64)>) -> Option<SizeWatch> {
        let watched: HtmlElement = element.clone().dyn_into().ok()?;
        let seen = watched.clone();
        let closure = Closure::<dyn FnMut()>::new(move || {
            changed.emit((f64::from(seen.client_width()), f64::from(seen.client_height())));
        });
        let observer = ResizeObserver::new(closure.as_ref().unchecked_ref()).ok()?;
        observer.observe(&watched);
        Some(SizeWatch { observer, _closure: closure })
    }
}

impl Drop for SizeWatch {
    fn drop(&mut self) {
        self.observer.disconnect();
    }
}

/// Moves the element of this id to wherever the pointer is.
pub fn follow_pointer(id: &'static str) -> Option<EventListener> {
    let window = window()?;
    Some(EventListener::new(&window, "pointermove", move |event| {
        let found = self::window().and_then(|w| w.document()).and_then(|d| d.get_element_by_id(id));
        if let (Some(element), Some(at)) = (found, event.dyn_ref::<web_sys::PointerEvent>()) {
            let style = format!("transform:translate({}px,{}px)", at.client_x(), at.client_y());
            element.set_attribute("style", &style).ok();
        }
    }))
}

pub fn print() {
    if let Some(window) = window() {
        // A browser that can't print does nothing.
        let _ = window.print();
    }
}

/// Removes what the page shows while the program loads.
pub fn remove_loading() {
    if let Some(element) = window().and_then(|w| w.document()).and_then(|d| d.get_element_by_id("loading")) {
        element.remove();
    }
}

/// Tells the browser's console of something that did not work and that the page can go on without.
pub fn log_error(why: &wasm_bindgen::JsValue) {
    web_sys::console::warn_1(why);
}

/// The middle of an element, measured from the corner of another one.
pub fn middle_in(inner: &str, outer: &str) -> Option<(f64, f64)> {
    let document = web_sys::window()?.document()?;
    let area = |selector| Some(document.query_selector(selector).ok()??.get_bounding_client_rect());
    let (inner, outer) = (area(inner)?, area(outer)?);
    Some((inner.left() + inner.width() / 2.0 - outer.left(), inner.top() + inner.height() / 2.0 - outer.top()))
}
