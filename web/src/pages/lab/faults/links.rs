//! The table of links, and partitions by groups.

use crate::widgets::Button;
use crate::widgets::context::{Lab, use_lab};
use web_sys::HtmlInputElement;
use yew::prelude::*;
use zebu_core::id::ServerId;
use zebu_core::sim::command::Command;
use zebu_core::sim::view::LinkView;
use zebu_lab_model::action::Action;
use zebu_lab_model::forms::groups;
use zebu_lab_model::texts::{Key, Texts};

#[derive(Properties, PartialEq)]
pub struct Props {
    pub servers: Vec<ServerId>,
    /// Those that vote, for the suggested partition.
    pub voters: Vec<ServerId>,
    /// Links in an unusual state.
    pub links: Vec<LinkView>,
    pub lasso: bool,
}

impl Props {
    fn is_cut(&self, from: ServerId, to: ServerId) -> bool {
        self.links.iter().any(|l| l.from == from && l.to == to && l.cut)
    }
}

#[component]
pub fn Links(props: &Props) -> Html {
    let Props { servers, voters, lasso, .. } = props;
    let Lab { texts: t, send } = &use_lab();
    let groups = use_state(|| None::<String>);
    let text = groups.as_ref().map_or_else(|| groups::suggestion(voters), String::clone);
    let typed = {
        let groups = groups.clone();
        Callback::from(move |e: InputEvent| {
            groups.set(e.target_dyn_into::<HtmlInputElement>().map(|input| input.value()));
        })
    };
    let onsubmit = {
        let (send, text) = (send.clone(), text.clone());
        Callback::from(move |e: SubmitEvent| {
            e.prevent_default();
            send.emit(Action::Partition(text.clone()));
        })
    };
    let heading =
        || html! { <tr><th></th>{ for servers.iter().map(|s| html! { <th scope="col">{ s.to_string() }</th> }) }</tr> };
    html! {
        <section class="links-pane" aria-labelledby="links-title">
            <h2 id="links-title">{ t.t(Key::FaultsTitle) }</h2>
            <form class="partition" {onsubmit}>
                <input type="text"  aria-label={t.t(Key::CommandPartitionLabel)} title={t.t(Key::CommandPartitionLabel)}
                    value={text} oninput={typed} spellcheck="false" autocomplete="off" maxlength="80"/>
                <button type="submit" class="btn">{ t.t(Key::CommandPartition) }</button>
                <Button label={t.t(Key::FaultsLasso)} title={t.t(Key::FaultsLassoHint)} action={Action::Lasso} pressed={Some(*lasso)}/>
                <Button label={t.t(Key::BarRepair)} action={Action::Command(Command::HealAll)}/>
            </form>
            <details class="single"><summary>{ t.t(Key::FaultsLinksSingle) }</summary>
            <div class="matrices">
                <figure>
                    <figcaption>{ t.t(Key::FaultsBoth) }</figcaption>
                    <table class="matrix">
                        <thead>{ heading() }</thead>
                        <tbody>
                            { for servers.iter().map(|a| html! {
                                <tr key={a.0}><th scope="row">{ a.to_string() }</th>
                                    { for servers.iter().map(|b| html! { <td key={b.0}>{ if a < b { both(t, props, *a, *b) } else { html! {} } }</td> }) }
                                </tr>
                            }) }
                        </tbody>
                    </table>
                </figure>
                <figure>
                    <figcaption>{ t.t(Key::FaultsOneway) }</figcaption>
                    <table class="matrix">
                        <thead>{ heading() }</thead>
                        <tbody>
                            { for servers.iter().map(|a| html! {
                                <tr key={a.0}><th scope="row">{ a.to_string() }</th>
                                    { for servers.iter().map(|b| html! { <td key={b.0}>{ if a == b { html! {} } else { one_way(t, props, *a, *b) } }</td> }) }
                                </tr>
                            }) }
                        </tbody>
                    </table>
                </figure>
            </div>
            </details>
        </section>
    }
}

fn square(cut: bool, label: String, command: Command) -> Html {
    html! {
        <Button class={classes!("square", cut.then_some("cut"))} {label} action={Action::Command(command)}>
            <span aria-hidden="true">{ if cut { "✕" } else { "" } }</span>
        </Button>
    }
}

/// The button that cuts or heals both directions.
fn both(t: &Texts, props: &Props, a: ServerId, b: ServerId) -> Html {
    let cut = props.is_cut(a, b) && props.is_cut(b, a);
    let (key, command) = if cut {
        (Key::CommandHeal, Command::Heal { from: a, to: b, both: true })
    } else {
        (Key::CommandCut, Command::Cut { from: a, to: b, both: true })
    };
    square(cut, t.fill(key, &[("a", &a), ("b", &b)]), command)
}

/// The button that cuts or heals one direction.
fn one_way(t: &Texts, props: &Props, from: ServerId, to: ServerId) -> Html {
    let cut = props.is_cut(from, to);
    let (key, command) = if cut {
        (Key::CommandHealOne, Command::Heal { from, to, both: false })
    } else {
        (Key::CommandCutOne, Command::Cut { from, to, both: false })
    };
    square(cut, t.fill(key, &[("a", &from), ("b", &to)]), command)
}
