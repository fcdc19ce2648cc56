//! Recipes: which one a client starts, where it stands, what it can be told; and what can be done to a client.

use crate::widgets::context::{Lab, use_lab};
use crate::widgets::{Button, icons};
use web_sys::{HtmlInputElement, HtmlSelectElement};
use yew::prelude::*;
use zebu_core::recipe::{Kind, State};
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::view::ClientView;
use zebu_lab_model::action::Action;
use zebu_lab_model::forms::recipes::{example, order};
use zebu_lab_model::texts::{Key, Texts, recipes};

#[derive(Properties, PartialEq)]
pub struct FormProps {
    /// The clients that can start one.
    pub clients: Vec<ClientId>,
    /// The name of the next new one.
    pub free: ClientId,
}

#[component]
pub fn RecipeForm(props: &FormProps) -> Html {
    let FormProps { clients, free } = props;
    let Lab { texts: t, send } = &use_lab();
    let who = use_state(|| None::<u32>);
    let kind = use_state(|| Kind::QueueLock);
    let line = use_state(|| String::from(example(Kind::QueueLock)));
    let chosen = who.map(ClientId).filter(|id| clients.contains(id)).unwrap_or(*free);
    let pick = {
        let who = who.clone();
        Callback::from(move |e: Event| {
            if let Some(select) = e.target_dyn_into::<HtmlSelectElement>() {
                who.set(select.value().parse().ok());
            }
        })
    };
    let pick_kind = {
        let (kind, line) = (kind.clone(), line.clone());
        Callback::from(move |e: Event| {
            let chosen =
                e.target_dyn_into::<HtmlSelectElement>().and_then(|select| select.value().parse::<Kind>().ok());
            if let Some(chosen) = chosen {
                line.set(example(chosen).into());
                kind.set(chosen);
            }
        })
    };
    let typed = {
        let line = line.clone();
        Callback::from(move |e: InputEvent| {
            if let Some(input) = e.target_dyn_into::<HtmlInputElement>() {
                line.set(input.value());
            }
        })
    };
    let onsubmit = {
        let (send, line, kind) = (send.clone(), line.clone(), *kind);
        Callback::from(move |e: SubmitEvent| {
            e.prevent_default();
            send.emit(Action::RunRecipe { client: chosen, line: format!("{kind} {}", line.trim()) });
        })
    };
    html! {
        <details class="recipe-form">
            <summary>{ t.t(Key::RecipePanelTitle) }</summary>
            <form class="ask" {onsubmit}>
                <label>{ t.t(Key::ClientWho) }
                    <select onchange={pick} aria-label={t.t(Key::ClientWho)} data-testid="recipe-client">
                        { for clients.iter().map(|id| html! {
                            <option value={id.0.to_string()} selected={*id == chosen}>{ id.to_string() }</option>
                        }) }
                        <option value={free.0.to_string()} selected={chosen == *free}>
                            { format!("{free} · {}", t.t(Key::ClientNew)) }
                        </option>
                    </select>
                </label>
                <label>{ t.t(Key::RecipePanelKind) }
                    <select onchange={pick_kind} aria-label={t.t(Key::RecipePanelKind)} data-testid="recipe-kind">
                        { for Kind::ALL.iter().map(|k| html! {
                            <option value={k.name()} selected={*k == *kind}>{ recipes::kind(t, *k) }</option>
                        }) }
                    </select>
                </label>
                <label class="line">{ t.t(Key::RecipePanelLine) }
                    <input type="text" aria-label={t.t(Key::RecipePanelLine)} value={(*line).clone()} oninput={typed} spellcheck="false"
                        autocomplete="off" autocapitalize="off" maxlength="300" data-testid="recipe-line"/>
                </label>
                <button type="submit" class="btn primary" aria-label={t.fill(Key::RecipePanelStartFor, &[("id", &chosen)])}>
                    { t.t(Key::RecipePanelStart) }
                </button>
            </form>
        </details>
    }
}

#[derive(Properties, PartialEq)]
pub struct RowProps {
    pub client: ClientView,
}

#[component]
pub fn RecipeRow(props: &RowProps) -> Html {
    let RowProps { client: c } = props;
    let Lab { texts: t, send } = &use_lab();
    let typed = use_state(|| None::<String>);
    let Some(recipe) = &c.recipe else { return html! {} };
    let id = c.id;
    let notify = |line: &str| Action::Command(Command::ControlRecipe { client: id, line: line.into() });
    let onsubmit = {
        let (send, line) = (send.clone(), (*typed).clone().or_else(|| order(recipe.kind).map(String::from)));
        Callback::from(move |e: SubmitEvent| {
            e.prevent_default();
            if let Some(line) = line.clone() {
                send.emit(Action::Command(Command::ControlRecipe { client: id, line }));
            }
        })
    };
    let oninput = {
        let typed = typed.clone();
        Callback::from(move |e: InputEvent| {
            if let Some(input) = e.target_dyn_into::<HtmlInputElement>() {
                typed.set(Some(input.value()));
            }
        })
    };
    let runs = !matches!(recipe.state, State::Over | State::Failed) && !c.ended;
    let name = recipes::kind(t, recipe.kind);
    let holds = matches!(recipe.state, State::Holding | State::Unsure);
    let note = recipe.details.as_ref().map(|note| match recipe.state {
        State::Waiting => t.fill(Key::RecipePanelBehind, &[("what", note)]),
        _ => note.clone(),
    });
    html! {
        <div class={classes!("recipe", holds.then_some("holds"))} data-testid={format!("recipe-{id}")}
            data-state={format!("{:?}", recipe.state).to_ascii_lowercase()}>
            <p class="recipe-head">
                <span>{ name.clone() }</span><code>{ &recipe.path }</code>
                <b class="recipe-state">{ recipes::state(t, recipe.state) }</b>
            </p>
            <p class="recipe-note mono">
                if let Some(note) = note { <span>{ note }</span> }
                if let Some(node) = recipe.node.as_ref().filter(|node| Some(*node) != recipe.details.as_ref()) { <span>{ node }</span> }
                if let Some(token) = recipe.token { <span>{ t.fill(Key::RecipePanelToken, &[("zxid", &token)]) }</span> }
            </p>
            if runs {
                <div class="recipe-do">
                    if recipe.kind == Kind::Consumer && recipe.state == State::Holding {
                        <Button class="tiny" label={t.fill(Key::RecipePanelDoneFor, &[("id", &id)])} action={notify("done")}>
                            { t.t(Key::RecipePanelDone) }
                        </Button>
                    }
                    <Button class="tiny" label={t.fill(Key::RecipePanelStopFor, &[("id", &id), ("recipe", &name)])}
                        action={notify("stop")}>{ t.t(Key::RecipePanelStop) }</Button>
                    if let Some(line) = order(recipe.kind) {
                        <form {onsubmit}>
                            <input type="text" value={(*typed).clone().unwrap_or_else(|| line.into())} {oninput} aria-label={t.fill(Key::RecipePanelTell, &[("id", &id)])}
                                spellcheck="false" autocomplete="off" autocapitalize="off" maxlength="200"/>
                        </form>
                    }
                </div>
            }
        </div>
    }
}

/// The buttons of a client's faults: freeze and cut off, or undo them.
pub fn fault_buttons(t: &Texts, c: &ClientView) -> Html {
    let client = c.id;
    let (freeze, freeze_icon, freeze_do) = if c.paused {
        (Key::RecipePanelThaw, icons::play(), Command::ResumeClient { client })
    } else {
        (Key::RecipePanelFreeze, icons::pause(), Command::PauseClient { client })
    };
    let (cut, cut_icon, cut_do) = if c.cut {
        (Key::RecipePanelHeal, icons::plug(), Command::HealClient { client })
    } else {
        (Key::RecipePanelCut, icons::unplug(), Command::CutClient { client })
    };
    html! {
        <>
            <Button class="tiny" label={t.fill(freeze, &[("id", &client)])} pressed={c.paused}
                action={Action::Command(freeze_do)}>{ freeze_icon }</Button>
            <Button class="tiny" label={t.fill(cut, &[("id", &client)])} pressed={c.cut}
                action={Action::Command(cut_do)}>{ cut_icon }</Button>
        </>
    }
}
