//! The table of links, and partitions by groups.

use crate::widgets::Button;
use crate::widgets::context::{Lab, use_lab};
use crate::widgets::forms::{keep, on_submit};
use yew::prelude::*;
use zebu_core::id::ServerId;
use zebu_core::sim::command::Command;
use zebu_core::sim::view::LinkView;
use zebu_lab_model::action::Action;
use zebu_lab_model::forms::groups;
use zebu_lab_model::texts::{Key, Texts};

#[derive(Properties, PartialEq)]
pub struct LinksProps {
    pub servers: Vec<ServerId>,
    /// Those that vote, for the suggested partition.
    pub voters: Vec<ServerId>,
    /// Links in an unusual state.
    pub links: Vec<LinkView>,
    pub lasso: bool,
}

impl LinksProps {
    fn is_cut(&self, from: ServerId, to: ServerId) -> bool {
        self.links.iter().any(|l| l.from == from && l.to == to && l.cut)
    }
}

#[component]
pub fn Links(props: &LinksProps) -> Html {
    let LinksProps { servers, voters, lasso, .. } = props;
    let Lab { texts: t, send } = &use_lab();
    let groups = use_state(|| None::<String>);
    let text = groups.as_ref().map_or_else(|| groups::suggestion(voters), String::clone);
    let partition = Action::Partition(text.clone());
    let onsubmit = on_submit(send, move || [partition.clone()]);
    let matrix = |title: Key, cell: &dyn Fn(ServerId, ServerId) -> Option<Html>| {
        html! {
            <figure>
                <figcaption>{ t.t(title) }</figcaption>
                <table class="matrix">
                    <thead><tr><th></th>{ for servers.iter().map(|s| html! { <th scope="col">{ s.to_string() }</th> }) }</tr></thead>
                    <tbody>
                        { for servers.iter().map(|a| html! {
                            <tr key={a.0}><th scope="row">{ a.to_string() }</th>
                                { for servers.iter().map(|b| html! { <td key={b.0}>{ cell(*a, *b) }</td> }) }
                            </tr>
                        }) }
                    </tbody>
                </table>
            </figure>
        }
    };

    html! {
        <section class="links-pane" aria-labelledby="links-title">
            <h2 id="links-title">{ t.t(Key::FaultsTitle) }</h2>
            <form class="partition" {onsubmit}>
                <input type="text"  aria-label={t.t(Key::CommandPartitionLabel)} title={t.t(Key::CommandPartitionLabel)}
                    value={text} oninput={keep(&groups, Some)} spellcheck="false" autocomplete="off" maxlength="80"/>
                <button type="submit" class="btn">{ t.t(Key::CommandPartition) }</button>
                <Button label={t.t(Key::FaultsLasso)} title={t.t(Key::FaultsLassoHint)} action={Action::Lasso} pressed={Some(*lasso)}/>
                <Button label={t.t(Key::BarRepair)} action={Action::Command(Command::HealAll)}/>
            </form>
            <details class="single"><summary>{ t.t(Key::FaultsLinksSingle) }</summary>
                <div class="matrices">
                    { matrix(Key::FaultsBoth, &|a, b| (a < b).then(|| link(t, props, a, b, true))) }
                    { matrix(Key::FaultsOneway, &|a, b| (a != b).then(|| link(t, props, a, b, false))) }
                </div>
            </details>
        </section>
    }
}

/// The button that cuts or heals a link, in one direction or in both.
fn link(t: &Texts, props: &LinksProps, from: ServerId, to: ServerId, both: bool) -> Html {
    let is_cut = props.is_cut(from, to) && (!both || props.is_cut(to, from));
    let (key, command) = if is_cut {
        (if both { Key::CommandHeal } else { Key::CommandHealOne }, Command::Heal { from, to, both })
    } else {
        (if both { Key::CommandCut } else { Key::CommandCutOne }, Command::Cut { from, to, both })
    };

    html! {
        <Button class={classes!("square", is_cut.then_some("cut"))} label={t.fill(key, &[("a", &from), ("b", &to)])} action={Action::Command(command)}>
            <span aria-hidden="true">{ if is_cut { "✕" } else { "" } }</span>
        </Button>
    }
}
