//! Moves the focus for people who use the keyboard.

use crate::browser;
use wasm_bindgen::JsCast;
use web_sys::{Element, HtmlElement};
use yew::prelude::*;

/// An element that takes the focus when it appears, and gives it back when it goes.
#[hook]
pub(super) fn use_focus() -> NodeRef {
    let element = use_node_ref();
    use_effect_with(element.clone(), |element| {
        let before = web_sys::window().and_then(|window| window.document()?.active_element());
        element.cast::<Element>().iter().for_each(focus);
        move || before.iter().for_each(focus)
    });
    element
}

pub(super) fn focus(element: &Element) {
    // SVG elements have the same method.
    element.unchecked_ref::<HtmlElement>().focus().unwrap_or_else(|error| browser::log_error(&error));
}
