//! Reads several files that were chosen or dropped.

use js_sys::{Array, Promise, Reflect, Uint8Array};
use wasm_bindgen::closure::Closure;
use wasm_bindgen::{JsCast, JsValue};
use web_sys::{Event, FileList, HtmlInputElement};
use yew::Callback;
use zebu_lab_model::explore::designer::import::File;

const MOST_FILES: u32 = 20;

/// Calls back with the chosen files, or with nothing if they can't be read or are too many.
pub fn read_chosen(input: &HtmlInputElement, limit: usize, done: Callback<Option<Vec<File>>>) {
    if let Some(list) = input.files().filter(|list| list.length() > 0) {
        read(&list, limit, done);
    }
    // Otherwise the same file could not be chosen again after a correction.
    input.set_value("");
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
    if list.length() > MOST_FILES {
        return done.emit(None);
    }

    let (mut names, reads) = (Vec::new(), Array::new());
    for file in (0..list.length()).filter_map(|index| list.item(index)) {
        let Ok(start) = file.slice_with_f64_and_f64(0.0, limit as f64 + 1.0) else { return done.emit(None) };
        names.push(file.name());
        reads.push(&start.array_buffer());
    }

    let settled = Closure::once(move |result: JsValue| {
        let file = |(name, buffer)| File { name, bytes: Uint8Array::new(&buffer).to_vec() };
        done.emit(result.dyn_ref::<Array>().map(|buffers| names.into_iter().zip(buffers.iter()).map(file).collect()));
    });
    let _ = Promise::all(&reads).then2(&settled, &settled);
    settled.forget();
}
