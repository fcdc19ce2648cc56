//! The whole value of a znode, page by page.

use crate::browser;
use crate::widgets::context::use_lab;
use std::rc::Rc;
use yew::prelude::*;
use zebu_lab_model::action::{Action, LiveAction};
use zebu_lab_model::live::value::ValueFormat;
use zebu_lab_model::texts::Key;
use zebu_live::znodes::Details;

#[derive(Properties, PartialEq)]
pub(super) struct ValueProps {
    pub details: Rc<Details>,
}

fn bytes(details: &Details) -> &[u8] {
    details.znode.as_ref().and_then(|znode| znode.data.as_ref()).map_or(&[], |data| &data.0)
}

#[component]
pub(super) fn Value(ValueProps { details }: &ValueProps) -> Html {
    let (lab, choice) = (use_lab(), use_state(|| (None::<ValueFormat>, 0_usize)));
    let (t, forms) = (&lab.texts, ValueFormat::of(bytes(details)));
    let form = choice.0.filter(|form| forms.contains(form)).or(forms.first().copied()).unwrap_or(ValueFormat::Hex);
    let (text, pages) = form.page(bytes(details), choice.1);
    let page = choice.1.min(pages - 1);

    let button = |label: String, is_pressed: Option<bool>, (form, page): (ValueFormat, usize)| {
        let choice = choice.clone();
        let onclick = move |_| choice.set((Some(form), page));
        html! { <button type="button" class="btn ghost" aria-pressed={is_pressed.map(|is| is.to_string())} {onclick}>{ label }</button> }
    };
    let mut buttons: Vec<Html> =
        forms.iter().map(|one| button(t.t(one.title()), Some(*one == form), (*one, 0))).collect();
    if pages > 1 {
        buttons.push(button(t.t(Key::ValuePrevious), None, (form, (page + pages - 1) % pages)));
        buttons.push(html! { <span>{ format!("{} / {pages}", page + 1) }</span> });
        buttons.push(button(t.t(Key::ValueNext), None, (form, (page + 1) % pages)));
    }

    let (details, send) = (details.clone(), lab.send.clone());
    let save = move |_| {
        if let Err(why) = browser::files::save("znode.bin", bytes(&details), "application/octet-stream") {
            send.emit(Action::Live(LiveAction::Refused(why)));
        }
    };
    html! {
        <>
            <div class="value-tools">{ buttons }<button type="button" class="btn ghost" onclick={save}>{ t.t(Key::ValueSave) }</button></div>
            <pre class="znode-whole-value" tabindex="0" data-testid="value">{ text }</pre>
        </>
    }
}
