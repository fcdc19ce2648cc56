//! The frame of all dialogs, and the help dialog.

use crate::browser;
use crate::widgets::context::{Lab, use_lab};
use crate::widgets::notice::notice;
use crate::widgets::{Button, icons};
use wasm_bindgen::JsCast;
use web_sys::{Element, HtmlElement};
use yew::prelude::*;
use zebu_lab_model::action::Action;
use zebu_lab_model::action::keyboard::KEYS;
use zebu_lab_model::state::Notice;
use zebu_lab_model::texts::Key;

#[derive(Properties, PartialEq)]
pub struct FrameProps {
    pub title: String,
    #[prop_or_default]
    pub class: Classes,
    /// What stands beside the title.
    #[prop_or_default]
    pub tools: Html,
    pub children: Html,
}

/// A dialog's frame. It takes and keeps the focus, and shows the page's notice. Escape, the button and the paper around
/// it close it.
#[component]
pub fn Frame(FrameProps { title, class, tools, children }: &FrameProps) -> Html {
    let Lab { texts: t, send } = &use_lab();
    let message = use_context::<Option<Notice>>().flatten();
    let node = use_node_ref();
    use_effect_with(node.clone(), |node| focus(node, "[data-takes-focus]"));

    let dialog = node.clone();
    let onfocus = move |_| focus(&dialog, ".dialog-head :is(input, button)");
    let edge = html! { <span class="sr" tabindex="0" {onfocus}></span> };
    let close = send.reform(|_: MouseEvent| Action::Open(None));
    let stay = Callback::from(|e: MouseEvent| e.stop_propagation());
    html! {
        <div class="veil" onclick={close}>
            { edge.clone() }
            <div class={classes!("dialog", class.clone())} role="dialog" aria-modal="true" aria-label={title.clone()}
                tabindex="-1" ref={node} onclick={stay}>
                <div class="dialog-top">
                    <div class="dialog-head">
                        <h2>{ title }</h2>
                        { tools.clone() }
                        <Button class="icon-only" label={t.t(Key::CommandClose)} action={Action::Open(None)}>
                            { icons::close() }
                        </Button>
                    </div>
                    if let Some(message) = &message { { notice(t, message) } }
                </div>
                { children.clone() }
            </div>
            { edge }
        </div>
    }
}

/// Gives the focus to an element of the dialog, or else to the dialog.
fn focus(dialog: &NodeRef, selector: &str) {
    let Some(dialog) = dialog.cast::<Element>() else { return };
    let target = dialog.query_selector(selector).ok().flatten().unwrap_or(dialog);
    if let Some(Err(why)) = target.dyn_ref().map(HtmlElement::focus) {
        crate::browser::log_error(&why);
    }
}

/// The help dialog with keys and signs.
#[component]
pub fn Help() -> Html {
    let t = &use_lab().texts;
    html! {
        <Frame title={t.t(Key::HelpTitle)}>
            <p>{ t.t(Key::HelpReal) }</p>
            <h3>{ t.t(Key::HelpGestures) }</h3>
            <p>{ t.t(Key::HelpGesturesAbout) }</p>
            <h3>{ t.t(Key::HelpKeys) }</h3>
            <dl class="keys">
                { for KEYS.iter().map(|(key, what)| html! { <><dt><kbd>{ *key }</kbd></dt><dd>{ t.t(*what) }</dd></> }) }
            </dl>
            <h3>{ t.t(Key::HelpSigns) }</h3>
            <p>{ t.t(Key::HelpSignsAbout) }</p>
            <p><small>{ browser::version() }</small></p>
        </Frame>
    }
}
