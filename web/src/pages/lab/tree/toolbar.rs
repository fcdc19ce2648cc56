//! The buttons for search and zoom.

use super::gestures::{ZOOM_STEP, handler, on_key};
use crate::widgets::context::{Lab, use_lab};
use web_sys::HtmlInputElement;
use yew::prelude::*;
use zebu_lab_model::action::{MAX_ZOOM, TreeAction};
use zebu_lab_model::geometry::Point;
use zebu_lab_model::texts::Key;

#[derive(Properties, PartialEq)]
pub(super) struct ToolbarProps {
    pub search: Option<String>,
    pub zoom: f64,
}

#[component]
pub(super) fn Toolbar(ToolbarProps { search, zoom }: &ToolbarProps) -> Html {
    let Lab { texts, send } = use_lab();
    let button = |key: Key, icon: &'static str, action: TreeAction, is_useless: bool| {
        html! {
            <button type="button" aria-label={texts.t(key)} title={texts.t(key)} aria-disabled={is_useless.then_some("true")}
                onclick={send.reform(move |_| action.clone().into())}>
                <svg viewBox="0 0 20 20" aria-hidden="true"><path d={icon}/></svg>
            </button>
        }
    };
    let toggle = match search {
        Some(_) => button(Key::ZnodesSearchClose, "M5 5l10 10M15 5L5 15", TreeAction::Search(None), false),
        None => button(
            Key::ZnodesSearch,
            "M3 8.5a5.5 5.5 0 1 0 0-.01M13 13l4 4",
            TreeAction::Search(Some(String::new())),
            false,
        ),
    };
    let zoom_by = |factor| TreeAction::Zoom(factor, Point::default());

    html! {
        <div class="tree-toolbar">
            if search.is_some() { <SearchField/> }
            <div onkeydown={on_key(&send, *zoom > 1.0)}>
                { toggle }
                { button(Key::ZnodesZoomOut, "M4 10h12", zoom_by(1.0 / ZOOM_STEP), *zoom <= 1.0) }
                { button(Key::ZnodesZoomIn, "M4 10h12M10 4v12", zoom_by(ZOOM_STEP), *zoom >= MAX_ZOOM) }
                { button(Key::ZnodesReset, "M3 7h4V3M17 7h-4V3M3 13h4v4M17 13h-4v4", TreeAction::Reset, false) }
            </div>
        </div>
    }
}

#[component]
fn SearchField() -> Html {
    let Lab { texts, send } = use_lab();
    let field = super::focus::use_focus();
    let oninput = send.reform(|event: InputEvent| {
        TreeAction::Search(event.target_dyn_into::<HtmlInputElement>().map(|field| field.value())).into()
    });
    let onkeydown =
        handler(&send, |event: KeyboardEvent| (event.key() == "Escape").then_some(TreeAction::Search(None)));
    html! {
        <input ref={field} type="text" aria-label={texts.t(Key::ZnodesSearch)} placeholder={texts.t(Key::ZnodesSearchHint)}
            maxlength="200" spellcheck="false" autocapitalize="off" {oninput} {onkeydown}/>
    }
}
