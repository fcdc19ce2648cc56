//! Offers the digests of simulator seeds to the page's scripts.
//!
//! In the page: `zebu.logDigests(1, 20)` gives a text with a line for each seed.

use wasm_bindgen::JsValue;
use wasm_bindgen::closure::Closure;
use zebu_lab_model::proof::log_digests;

/// Makes the function available to the page's scripts.
pub fn offer() -> Result<(), JsValue> {
    let call = Closure::<dyn Fn(u32, u32) -> String>::new(log_digests).into_js_value();
    let zebu = js_sys::Object::new();
    js_sys::Reflect::set(&zebu, &"logDigests".into(), &call)?;
    js_sys::Reflect::set(&js_sys::global(), &"zebu".into(), &zebu)?;
    Ok(())
}
