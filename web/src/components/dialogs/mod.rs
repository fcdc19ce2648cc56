//! The frame of all dialogs, and the help dialog.

pub mod branch_diff;
pub mod copy_field;
mod embedding;
mod qr_code;
pub mod setup;
pub mod share;

use crate::action::Action;
use crate::components::context::{Lab, use_lab};
use crate::components::notice::notice;
use crate::components::{Button, icons};
use crate::state::Notice;
use wasm_bindgen::JsCast;
use web_sys::{Element, HtmlElement};
use yew::prelude::*;

/// Properties of [`Frame`].
#[derive(Properties, PartialEq)]
pub struct FrameProps {
    /// Its title.
    pub title: String,
    #[prop_or_default]
    pub class: Classes,
    /// What stands beside the title.
    #[prop_or_default]
    pub tools: Html,
    /// What is in it.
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
                        <Button class="icon-only" label={t.t("do.close")} action={Action::Open(None)}>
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

const KEYS: [(&str, &str); 23] = [
    ("␣", "help.space"),
    ("→", "help.right"),
    ("←", "help.left"),
    ("⇧ →", "help.shiftright"),
    ("⌥ →", "help.altright"),
    ("[  ]", "help.speed"),
    ("u", "help.undo"),
    ("b", "help.mark"),
    ("g", "help.lasso"),
    ("1 … 9", "help.digits"),
    ("k", "help.kill"),
    ("f", "help.freeze"),
    ("h", "help.heal"),
    ("PgDn . ↵ ↓", "help.next"),
    ("PgUp ↑", "see.help.back"),
    ("l", "see.help.legend"),
    ("t", "see.help.spacetime"),
    ("r", "see.help.ring"),
    ("s p", "help.stage"),
    ("b", "see.help.black"),
    ("x", "see.help.laser"),
    ("?", "help.this"),
    ("Esc", "help.escape"),
];

/// The help dialog with keys and signs.
#[component]
pub fn Help() -> Html {
    let t = &use_lab().texts;
    html! {
        <Frame title={t.t("help.title")}>
            <p>{ t.t("help.real") }</p>
            <h3>{ t.t("help.gestures") }</h3>
            <p>{ t.t("help.gestures.about") }</p>
            <h3>{ t.t("help.keys") }</h3>
            <dl class="keys">
                { for KEYS.iter().map(|(key, what)| html! { <><dt><kbd>{ *key }</kbd></dt><dd>{ t.t(what) }</dd></> }) }
            </dl>
            <h3>{ t.t("help.signs") }</h3>
            <p>{ t.t("help.signs.about") }</p>
        </Frame>
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::texts::{Lang, Texts};

    #[test]
    fn every_key_has_its_words() {
        let t = Texts::load(Lang::En);
        for key in KEYS.iter().map(|(_, k)| *k) {
            assert!(t.has(key), "{key}");
        }
    }
}
