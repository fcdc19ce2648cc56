//! The live mode's requests to `zebu lab`, and its files.

use crate::browser::picture;
use js_sys::{Array, Date, Promise, Uint8Array};
use wasm_bindgen::closure::Closure;
use wasm_bindgen::{JsCast as _, JsValue};
use web_sys::{Blob, HtmlInputElement, RequestInit, Response};
use yew::Callback;

/// The largest file that is opened, bytes.
const MAX_FILE: f64 = 200e6;

/// Calls back with a promise's value or error.
fn when_settled(promise: &Promise, settled: Box<dyn FnOnce(JsValue)>) {
    #[wasm_bindgen::prelude::wasm_bindgen]
    extern "C" {
        type Thenable;
        #[wasm_bindgen(method)]
        fn then(this: &Thenable, resolved: &JsValue, rejected: &JsValue);
    }
    let function = Closure::once_into_js(settled);
    promise.unchecked_ref::<Thenable>().then(&function, &function);
}

/// Sends a request; with a body, it is a POST. The error is the server's reason, or empty if no `zebu` has answered.
pub fn request(path: &str, body: Option<&str>, done: Callback<Result<Vec<u8>, String>>) {
    // A page that embeds the lab could trick people into clicking on a real server.
    let window = web_sys::window().filter(|window| window.top().is_ok_and(|top| top.as_ref() == Some(window)));
    let Some(window) = window.filter(|window| window.origin().starts_with("http")) else {
        return done.emit(Err(String::new()));
    };

    // `zebu lab` puts a key into the address if it reads with credentials.
    let search = window.location().search().unwrap_or_default();
    let key = search.split(['?', '&']).find_map(|pair| pair.strip_prefix("key=")).unwrap_or("1");
    let init = RequestInit::new();
    init.set_headers(&Array::of1(&Array::of2(&"zebu-lab".into(), &key.into())));
    if let Some(body) = body {
        init.set_method("POST");
        init.set_body(&body.into());
    }
    let read = move |value: JsValue| {
        let response = value.dyn_into::<Response>().ok();
        let Some((status, Ok(body))) = response.map(|response| (response.status(), response.array_buffer())) else {
            return done.emit(Err(String::new()));
        };
        let finish = move |body: JsValue| {
            let bytes = Uint8Array::new(&body).to_vec();
            done.emit(match status {
                200 if body.is_instance_of::<js_sys::ArrayBuffer>() => Ok(bytes),
                400 | 403 | 409 if !bytes.starts_with(b"<") => Err(String::from_utf8_lossy(&bytes).into()),
                _ => Err(String::new()),
            });
        };
        when_settled(&body, Box::new(finish));
    };
    when_settled(&window.fetch_with_str_and_init(path, &init), Box::new(read));
}

/// Reads the file that was chosen. A file that is unreadable or too large gives no bytes.
pub fn read_file(input: &HtmlInputElement, read: Callback<Vec<u8>>) {
    let Some(file) = input.files().and_then(|files| files.item(0)) else { return };
    input.set_value("");
    if file.size() > MAX_FILE {
        return read.emit(Vec::new());
    }
    when_settled(&file.array_buffer(), Box::new(move |bytes| read.emit(Uint8Array::new(&bytes).to_vec())));
}

/// Saves bytes as a file.
///
/// # Errors
/// Why the browser refuses.
pub fn save_file(name: &str, bytes: &[u8]) -> Result<(), String> {
    let blob = Blob::new_with_u8_array_sequence(&Array::of1(&Uint8Array::from(bytes)));
    picture::save_blob(name, &blob.map_err(picture::words)?)
}

/// A date and a time in UTC: `2026-03-01 14:03:59 UTC`.
pub fn date_and_time(ms: i64) -> String {
    // Other values have no year of four digits.
    let date = Date::new(&(ms.clamp(0, 253_402_300_799_000) as f64).into());
    format!("{} UTC", String::from(date.to_iso_string()).get(..19).unwrap_or_default().replace('T', " "))
}

/// A time of day in UTC, as in the servers' logs: `14:03:59.120`.
pub fn time_of_day(ms: i64) -> String {
    // Other values are no valid dates.
    let date = Date::new(&(ms.rem_euclid(86_400_000) as f64).into());
    String::from(date.to_iso_string()).get(11..23).unwrap_or_default().into()
}
