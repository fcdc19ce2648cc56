//! Reads the files that somebody has chosen or dropped, and saves files.

use crate::browser::{self, error_message};
use js_sys::{Array, Reflect, Uint8Array};
use wasm_bindgen::JsCast;
use wasm_bindgen_futures::{JsFuture, spawn_local};
use web_sys::{Blob, BlobPropertyBag, Event, FileList, HtmlAnchorElement, HtmlInputElement, Url};
use yew::{Callback, TargetCast};
use zebu_lab_model::explore::designer::import::File;

const MAX_FILES: u32 = 20;

/// More than any reader of texts takes, also in UTF-16. So a film that was chosen by mistake isn't loaded.
const MAX_TEXT_BYTES: usize = 41_000_000;

/// Calls back with the files that were chosen in a field, or with nothing if they can't be read or are too many. A file
/// that is too large ends one byte after the limit.
pub fn read_chosen(event: &Event, limit: usize, done: Callback<Option<Vec<File>>>) {
    let Some(input) = event.target_dyn_into::<HtmlInputElement>() else { return };
    if let Some(list) = input.files().filter(|list| list.length() > 0) {
        read(&list, limit, done);
    }
    // Otherwise the same file could not be chosen again after a correction.
    input.set_value("");
}

/// Like [`read_chosen`], for one file. One that can't be read gives no bytes.
pub fn read_one(event: &Event, limit: usize, done: &Callback<Vec<u8>>) {
    let first = |files: Option<Vec<File>>| files.and_then(|files| files.into_iter().next()).map(|file| file.bytes);
    read_chosen(event, limit, done.reform(move |files| first(files).unwrap_or_default()));
}

/// Like [`read_one`], for a text in any encoding.
pub fn read_text(event: &Event, done: &Callback<String>) {
    read_one(event, MAX_TEXT_BYTES, &done.reform(|bytes: Vec<u8>| zebu_scenario_file::decode(&bytes)));
}

/// Like [`read_chosen`]. A drop without files is left to the browser.
pub fn read_dropped(event: &Event, limit: usize, done: Callback<Option<Vec<File>>>) {
    let files = Reflect::get(event, &"dataTransfer".into()).and_then(|data| Reflect::get(&data, &"files".into()));
    if let Some(list) = files.and_then(JsCast::dyn_into::<FileList>).ok().filter(|list| list.length() > 0) {
        event.prevent_default();
        event.stop_propagation();
        read(&list, limit, done);
    }
}

fn read(list: &FileList, limit: usize, done: Callback<Option<Vec<File>>>) {
    if list.length() > MAX_FILES {
        return done.emit(None);
    }

    // The list is emptied with its field.
    let chosen: Vec<_> = (0..list.length()).filter_map(|index| list.item(index)).collect();
    let read_all = async move {
        let mut files = Vec::new();
        for file in chosen {
            let start = file.slice_with_f64_and_f64(0.0, limit as f64 + 1.0).ok()?;
            files.push(File { name: file.name(), bytes: bytes_of(&start).await? });
        }
        Some(files)
    };
    spawn_local(async move { done.emit(read_all.await) });
}

pub async fn bytes_of(blob: &Blob) -> Option<Vec<u8>> {
    JsFuture::from(blob.array_buffer()).await.ok().map(|buffer| Uint8Array::new(&buffer).to_vec())
}

/// Saves a text as a file. A browser that refuses says so itself.
pub fn save_text(name: &str, text: &str, media_type: &str) {
    if let Err(why) = save(name, text.as_bytes(), media_type) {
        browser::log_error(&why.into());
    }
}

/// Saves bytes as a file. The error is the browser's reason.
pub fn save(name: &str, bytes: &[u8], media_type: &str) -> Result<(), String> {
    let options = BlobPropertyBag::new();
    options.set_type(media_type);
    let blob = Blob::new_with_u8_array_sequence_and_options(&Array::of1(&Uint8Array::from(bytes)), &options);
    save_address(name, &Url::create_object_url_with_blob(&blob.map_err(error_message)?).map_err(error_message)?)
}

/// Like [`save`], for the data at an address.
pub fn save_address(name: &str, address: &str) -> Result<(), String> {
    let link: HtmlAnchorElement = browser::document()?.create_element("a").map_err(error_message)?.unchecked_into();
    link.set_href(address);
    link.set_download(name);
    link.click();
    Ok(())
}
