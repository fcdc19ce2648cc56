//! Recipes: which one a client starts, where it stands, what it can be told; and what can be done to a client.

use crate::widgets::context::{Lab, use_lab};
use crate::widgets::forms::{keep, on_submit, value_at};
use crate::widgets::{Button, icons};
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
pub fn RecipeForm(FormProps { clients, free }: &FormProps) -> Html {
    let Lab { texts: t, send } = &use_lab();
    let who = use_state(|| None::<u32>);
    let kind = use_state(|| Kind::QueueLock);
    let line = use_state(|| String::from(example(Kind::QueueLock)));
    let chosen = who.map(ClientId).filter(|id| clients.contains(id)).unwrap_or(*free);
    let (set_kind, set_line) = (kind.setter(), line.setter());
    let pick_kind = move |event: Event| {
        if let Ok(chosen) = value_at(&event).parse() {
            set_line.set(example(chosen).into());
            set_kind.set(chosen);
        }
    };
    let whole = format!("{} {}", *kind, line.trim());
    let onsubmit = on_submit(send, move || [Action::RunRecipe { client: chosen, line: whole.clone() }]);

    html! {
        <details class="recipe-form">
            <summary>{ t.t(Key::RecipePanelTitle) }</summary>
            <form class="ask" {onsubmit}>
                { client_list(t, clients.iter().copied(), *free, chosen, &who) }
                <label>{ t.t(Key::RecipePanelKind) }
                    <select onchange={pick_kind} aria-label={t.t(Key::RecipePanelKind)} data-testid="recipe-kind">
                        { for Kind::ALL.iter().map(|k| html! {
                            <option value={k.name()} selected={*k == *kind}>{ recipes::kind(t, *k) }</option>
                        }) }
                    </select>
                </label>
                <label class="line">{ t.t(Key::RecipePanelLine) }
                    <input type="text" aria-label={t.t(Key::RecipePanelLine)} value={(*line).clone()} oninput={keep(&line, |line| line)} spellcheck="false"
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
pub fn RecipeRow(RowProps { client: c }: &RowProps) -> Html {
    let Lab { texts: t, send } = &use_lab();
    let typed = use_state(|| None::<String>);
    let Some(recipe) = &c.recipe else { return html! {} };
    let id = c.id;
    let notify = |line: &str| Action::Command(Command::ControlRecipe { client: id, line: line.into() });
    let told = typed.as_deref().or(order(recipe.kind)).map(notify);
    let (onsubmit, oninput) = (on_submit(send, move || told.clone()), keep(&typed, Some));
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

/// The list from which a client is chosen. The last one is new.
pub fn client_list(
    t: &Texts,
    clients: impl Iterator<Item = ClientId>,
    free: ClientId,
    chosen: ClientId,
    who: &UseStateHandle<Option<u32>>,
) -> Html {
    let entries = clients.map(|id| (id, id.to_string())).chain([(free, format!("{free} · {}", t.t(Key::ClientNew)))]);
    html! {
        <label>{ t.t(Key::ClientWho) }
            <select onchange={keep(who, |id| id.parse().ok())} aria-label={t.t(Key::ClientWho)}>
                { for entries.map(|(id, name)| html! { <option value={id.0.to_string()} selected={id == chosen}>{ name }</option> }) }
            </select>
        </label>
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
