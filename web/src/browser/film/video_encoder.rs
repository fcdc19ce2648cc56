//! The browser's video encoder, which turns the pictures on a canvas into frames of VP8. Not every browser has one, and
//! none has one on a page that came over plain HTTP from another computer.

use crate::browser::error_message;
use js_sys::{Array, Function, Object, Reflect, Uint8Array};
use wasm_bindgen::closure::Closure;
use wasm_bindgen::{JsCast, JsValue};
use web_sys::HtmlCanvasElement;
use yew::Callback;
use zebu_lab_model::film::webm::{Colours, Frame};

/// Bits per second: drawings stay sharp.
const BITS: u32 = 8_000_000;

/// An encoder. (web-sys has this interface only for programs that are compiled with a special flag.)
pub struct VideoEncoder {
    encoder: JsValue,
    picture: Function,
    _output: Closure<dyn FnMut(JsValue, JsValue)>,
    _error: Closure<dyn FnMut(JsValue)>,
}

fn object(entries: &[(&str, JsValue)]) -> Object {
    let object = Object::new();
    for (key, value) in entries {
        // A fresh object takes every entry.
        let _ = Reflect::set(&object, &JsValue::from_str(key), value);
    }
    object
}

fn call(of: &JsValue, name: &str, arguments: &Array) -> Result<JsValue, JsValue> {
    let method: Function = Reflect::get(of, &name.into())?.dyn_into()?;
    Reflect::apply(&method, of, arguments)
}

fn number(of: &JsValue, name: &str) -> f64 {
    Reflect::get(of, &name.into()).ok().and_then(|n| n.as_f64()).unwrap_or(0.0)
}

impl VideoEncoder {
    /// An encoder for pictures of this size; `None` if the browser has none. `done` gets each frame, or what went wrong.
    pub fn new(width: u32, height: u32, done: &Callback<Result<Frame, String>>) -> Option<VideoEncoder> {
        let global = js_sys::global();
        let class = |name: &str| Reflect::get(&global, &name.into()).ok()?.dyn_into::<Function>().ok();
        let (encoder, picture) = (class("VideoEncoder")?, class("VideoFrame")?);
        let output = {
            let done = done.clone();
            Closure::<dyn FnMut(JsValue, JsValue)>::new(move |chunk: JsValue, about: JsValue| {
                let frame = read(&chunk).map(|frame| Frame { colours: colours(&about), ..frame });
                done.emit(frame.map_err(error_message));
            })
        };
        let error = {
            let done = done.clone();
            Closure::<dyn FnMut(JsValue)>::new(move |what: JsValue| done.emit(Err(error_message(what))))
        };
        let callbacks = object(&[("output", output.as_ref().clone()), ("error", error.as_ref().clone())]);
        let encoder = Reflect::construct(&encoder, &Array::of1(&callbacks)).ok()?;
        let options = object(&[
            ("codec", "vp8".into()),
            ("width", width.into()),
            ("height", height.into()),
            ("bitrate", BITS.into()),
            // Three times as fast as "quality"; with this many bits nobody sees the difference.
            ("latencyMode", "realtime".into()),
        ]);
        call(&encoder, "configure", &Array::of1(&options)).ok()?;
        Some(VideoEncoder { encoder, picture, _output: output, _error: error })
    }

    pub fn waiting(&self) -> usize {
        number(&self.encoder, "encodeQueueSize") as usize
    }

    /// Takes the picture on the canvas for this time of the film, in milliseconds.
    pub fn encode(&self, canvas: &HtmlCanvasElement, at: u64, key: bool) -> Result<(), JsValue> {
        let time = object(&[("timestamp", JsValue::from_f64(at as f64 * 1000.0))]);
        let picture = Reflect::construct(&self.picture, &Array::of2(canvas, &time))?;
        let encoded = call(&self.encoder, "encode", &Array::of2(&picture, &object(&[("keyFrame", key.into())])));
        // Its memory must be released explicitly.
        call(&picture, "close", &Array::new())?;
        encoded.map(|_| ())
    }

    /// Encodes what waits, and calls `done` then.
    pub fn finish(&self, done: Callback<Result<(), String>>) -> Result<(), JsValue> {
        let flushed: js_sys::Promise = call(&self.encoder, "flush", &Array::new())?.dyn_into()?;
        let failed = done.clone();
        let on_success = Closure::once_into_js(move |_: JsValue| done.emit(Ok(())));
        let on_error = Closure::once_into_js(move |what: JsValue| failed.emit(Err(error_message(what))));
        call(&flushed, "then", &Array::of2(&on_success, &on_error)).map(|_| ())
    }
}

impl Drop for VideoEncoder {
    fn drop(&mut self) {
        // It may have closed itself after an error.
        let _ = call(&self.encoder, "close", &Array::new());
    }
}

fn read(chunk: &JsValue) -> Result<Frame, JsValue> {
    let bytes = Uint8Array::new_with_length(number(chunk, "byteLength") as u32);
    call(chunk, "copyTo", &Array::of1(&bytes))?;
    let key = Reflect::get(chunk, &"type".into())?.as_string().as_deref() == Some("key");
    Ok(Frame { at: (number(chunk, "timestamp") / 1000.0).round() as u64, key, data: bytes.to_vec(), colours: None })
}

/// The colours that come with a frame, if they do.
fn colours(about: &JsValue) -> Option<Colours> {
    let get = |of: &JsValue, name: &str| Reflect::get(of, &name.into()).ok().filter(JsValue::is_truthy);
    let space = get(&get(about, "decoderConfig")?, "colorSpace")?;
    let bt709 = get(&space, "matrix")?.as_string().as_deref() == Some("bt709");
    Some(Colours { full_range: get(&space, "fullRange").is_some(), bt709 })
}
