//! The live mode's requests to `zebu lab`, and its times.

use js_sys::{Array, Date, Promise, Uint8Array};
use wasm_bindgen::{JsCast as _, JsValue};
use wasm_bindgen_futures::{JsFuture, spawn_local};
use web_sys::{RequestInit, Response};
use yew::Callback;

/// Why a request has no answer.
pub enum Failure {
    /// Nothing has answered.
    Unreachable,
    /// The page comes from a plain web server or a file, or is inside another page.
    NoZebu,
    /// `cargo xtask demo` is still building the servers.
    Coming,
    /// The server has refused it for this reason.
    Refused(String),
}

impl Failure {
    /// The server's reason, or an empty text.
    pub fn reason(self) -> String {
        match self {
            Failure::Refused(reason) => reason,
            Failure::Unreachable | Failure::NoZebu | Failure::Coming => String::new(),
        }
    }
}

/// Sends a request; with a body, it is a POST.
pub fn request(path: &str, body: Option<&str>, done: Callback<Result<Vec<u8>, Failure>>) {
    // A page that embeds the lab could trick people into clicking on a real server.
    let window = web_sys::window().filter(|window| window.top().is_ok_and(|top| top.as_ref() == Some(window)));
    let Some(window) = window.filter(|window| window.origin().starts_with("http")) else {
        return done.emit(Err(Failure::NoZebu));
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

    let request = window.fetch_with_str_and_init(path, &init);
    spawn_local(async move {
        done.emit(match response(request).await {
            Ok((200, body)) => Ok(body),
            Ok((202, _)) => Err(Failure::Coming),
            Ok((400 | 403 | 409, body)) if !body.starts_with(b"<") => {
                Err(Failure::Refused(String::from_utf8_lossy(&body).into()))
            }
            Ok(_) => Err(Failure::NoZebu),
            Err(_) => Err(Failure::Unreachable),
        });
    });
}

/// The status and the body.
async fn response(request: Promise) -> Result<(u16, Vec<u8>), JsValue> {
    let response: Response = JsFuture::from(request).await?.dyn_into()?;
    let body = JsFuture::from(response.array_buffer()?).await?;
    Ok((response.status(), Uint8Array::new(&body).to_vec()))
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
