//! A text to be copied.

use crate::browser;
use crate::widgets::context::use_lab;
use web_sys::HtmlInputElement;
use yew::prelude::*;
use zebu_lab_model::texts::Key;

#[derive(Properties, PartialEq)]
pub struct CopyFieldProps {
    pub label: String,
    pub value: String,
    /// The most important one of a dialog.
    #[prop_or_default]
    pub primary: bool,
    #[prop_or_default]
    pub testid: Option<&'static str>,
}

#[component]
pub fn CopyField(CopyFieldProps { label, value, primary, testid }: &CopyFieldProps) -> Html {
    let t = &use_lab().texts;
    let (field, copied) = (use_node_ref(), use_state(|| false));
    let copy = {
        let (field, copied) = (field.clone(), copied.clone());
        Callback::from(move |_: MouseEvent| {
            if let Some(input) = field.cast::<HtmlInputElement>() {
                input.select();
                copied.set(browser::copy(&input.value()));
            }
        })
    };
    html! {
        <div class="copy-field">
            if !*primary { <span class="small">{ label }</span> }
            <p class="share-link">
                <input ref={field} type="text" readonly=true value={value.clone()} aria-label={label.clone()} data-testid={*testid}/>
                <button type="button" class={classes!("btn", primary.then_some("primary"))} onclick={copy}>{ t.t(Key::ShareCopy) }</button>
                if *copied { <span role="status" class="quiet">{ t.t(Key::ShareCopied) }</span> }
            </p>
        </div>
    }
}
