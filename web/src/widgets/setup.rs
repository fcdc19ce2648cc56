//! The settings of the ensemble: servers, seed, broken rule.

use crate::widgets::context::{Lab, use_lab};
use crate::widgets::dialog::Frame;
use crate::widgets::forms::{on_submit, value_of};
use web_sys::HtmlInputElement;
use yew::prelude::*;
use zebu_core::config::BrokenRule;
use zebu_core::sim::{PublishedBug, WorldSpec};
use zebu_lab_model::action::Action;
use zebu_lab_model::forms::setup::{RULES, seed_of};
use zebu_lab_model::settings::{OBSERVERS, SERVERS};
use zebu_lab_model::texts::Key;
use zebu_lab_model::texts::captions::rule_key;
use zebu_lab_model::texts::protocols::{self, PROTOCOLS};

#[derive(Properties, PartialEq)]
pub struct SetupProps {
    /// What the world is made of now.
    pub spec: WorldSpec,
    /// The bug that its servers have.
    #[prop_or_default]
    pub bug: Option<PublishedBug>,
}

/// The rule or the bug that is selected in their list.
fn chosen_mistake(list: &NodeRef) -> (Option<BrokenRule>, Option<PublishedBug>) {
    let chosen = value_of(list);
    (RULES.iter().find(|(name, _)| *name == chosen).map(|(_, rule)| *rule), PublishedBug::named(&chosen))
}

fn is_checked(switch: &NodeRef) -> bool {
    switch.cast::<HtmlInputElement>().is_some_and(|input| input.checked())
}

#[component]
pub fn Setup(SetupProps { spec, bug }: &SetupProps) -> Html {
    let Lab { texts: t, send } = &use_lab();
    let (servers, observers, seed, rule) = (use_node_ref(), use_node_ref(), use_node_ref(), use_node_ref());
    let (protocol, reconfig, keep_clients) = (use_node_ref(), use_node_ref(), use_node_ref());
    let switches = [&reconfig, &keep_clients].map(NodeRef::clone);
    let (fields, mistake) = ([&protocol, &servers, &observers, &seed].map(NodeRef::clone), rule.clone());
    let onsubmit = on_submit(send, move || {
        let ([protocol, servers, observers, seed], (broken, bug)) =
            (fields.each_ref().map(value_of), chosen_mistake(&mistake));
        let [reconfig, keep_clients] = switches.each_ref().map(is_checked);
        [Action::Setup {
            protocol: PROTOCOLS.iter().find(|(name, _)| *name == protocol).map_or_default(|(_, p)| *p),
            // What is no number is refused like one out of range.
            servers: servers.trim().parse().unwrap_or(0),
            observers: observers.trim().parse().unwrap_or(u32::MAX),
            seed: seed_of(&seed),
            broken,
            bug,
            reconfig,
            keep_clients,
        }]
    });
    let search = {
        let rule = rule.clone();
        send.reform(move |_: MouseEvent| {
            let (broken, bug) = chosen_mistake(&rule);
            Action::Search(broken, bug)
        })
    };
    let another = {
        let seed = seed.clone();
        Callback::from(move |_: MouseEvent| {
            if let Some(input) = seed.cast::<HtmlInputElement>() {
                // Chance from outside enters here only, as a number that is shown.
                input.set_value(&format!("{:.0}", js_sys::Math::random() * 1e6));
            }
        })
    };
    html! {
        <Frame title={t.t(Key::HeadSetup)}>
            <form class="setup" {onsubmit}>
                <label>{ t.t(Key::ProtocolName) }
                    <select ref={protocol} data-testid="protocol">
                        { for PROTOCOLS.iter().map(|(name, protocol)| html! {
                            <option value={*name} selected={protocols::protocol_key(spec.protocol) == *name}>{ protocols::protocol(t, *protocol) }</option>
                        }) }
                    </select>
                </label>
                <p class="quiet small">{ t.t(Key::ProtocolNote) }</p>
                <label>{ t.t(Key::SetupServers) }
                    <input type="number" ref={servers} min={SERVERS.0.to_string()} max={SERVERS.1.to_string()} value={spec.servers.to_string()}/>
                </label>
                <label>{ t.t(Key::SetupObservers) }
                    <input type="number" ref={observers} min="0" max={OBSERVERS.to_string()} value={spec.observers.to_string()}/>
                </label>
                <label class="check"><input type="checkbox" ref={reconfig} checked={spec.reconfig}/>{ t.t(Key::MembersSetup) }</label>
                <label class="check">
                    <input type="checkbox" ref={keep_clients} checked={spec.service.keep_clients}/>
                    { t.t(Key::SetupKeepClients) }
                </label>
                <label>{ t.t(Key::SetupSeed) }
                    <span class="with-button">
                        <input type="text" inputmode="numeric" ref={seed} value={spec.seed.to_string()} maxlength="24"/>
                        <button type="button" class="btn" onclick={another}>{ t.t(Key::SetupRandom) }</button>
                    </span>
                </label>
                <p class="quiet small">{ t.t(Key::SetupSeedHint) }</p>
                <label>{ t.t(Key::SetupRule) }
                    <select ref={rule}>
                        <option value="" selected={spec.broken.is_none() && bug.is_none()}>
                            { t.t(Key::SetupRuleNone) }
                        </option>
                        { for RULES.iter().map(|(name, rule)| html! {
                            <option value={*name} selected={spec.broken == Some(*rule)}>{ t.t(rule_key(*rule)) }</option>
                        }) }
                        { for PublishedBug::ALL.iter().map(|offered| html! {
                            <option value={offered.name()} selected={*bug == Some(*offered)}>
                                { bug_title(t, *offered) }
                            </option>
                        }) }
                    </select>
                </label>
                <button type="submit" class="btn primary">{ t.t(Key::SetupApply) }</button>
                <button type="button" class="btn" onclick={search}
                    title={t.t(Key::SearchHint)}>{ t.t(Key::SearchButton) }</button>
            </form>
        </Frame>
    }
}

fn bug_title(t: &zebu_lab_model::texts::Texts, bug: PublishedBug) -> String {
    t.t(match bug {
        PublishedBug::EpochBeforeHistory => Key::SetupBugZookeeper4643,
        PublishedBug::AckBeforeHistory => Key::SetupBugZookeeper4646,
        PublishedBug::RejoinAfterDiskError => Key::SetupBugZookeeper4882,
        _ => return bug.name().into(),
    })
}
