//! More faults: disk, clock and timer of the selected server, messages in transit, rules for the next message, random
//! faults.

pub mod links;
mod number_field;
pub mod timed;
mod timed_form;

use crate::widgets::Button;
use crate::widgets::context::{Lab, use_lab};
use crate::widgets::forms::{on_submit, value_of};
use std::rc::Rc;
use yew::prelude::*;
use zebu_core::id::ServerId;
use zebu_core::sim::command::Command;
use zebu_core::sim::fault::{ActiveFaults, Fault, MessageAct, MessageRule, TimerAct};
use zebu_core::sim::view::{Flight, Place};
use zebu_lab_model::action::{Action, Target};
use zebu_lab_model::forms::setup::seed_of;
use zebu_lab_model::texts::{Key, Texts, faults};

/// Kinds that a rule can wait for, as they are called in traces.
const KINDS: &str =
    "VOTE FOLLOWERINFO LEADERINFO ACKEPOCH DIFF TRUNC SNAP NEWLEADER UPTODATE REQUEST PROPOSAL ACK COMMIT INFORM";

/// What a rule can do, each with its value in the list.
const ACTS: [(&str, MessageAct); 4] = [
    ("drop", MessageAct::Drop),
    ("hold", MessageAct::Hold),
    ("delay", MessageAct::Delay { millis: 200 }),
    ("duplicate", MessageAct::Duplicate),
];

const MESSAGES: usize = 14;

#[derive(Properties, PartialEq)]
pub struct FaultsProps {
    pub servers: Vec<ServerId>,
    /// The one whose disk, clock and timer are meant.
    pub selected: ServerId,
    /// What was done already.
    pub active_faults: Rc<ActiveFaults>,
    /// Messages in transit, while paused.
    pub messages: Vec<Flight>,
}

/// A button that does one of the faults.
fn button(label: String, fault: Fault) -> Html {
    html! { <Button class="small" {label} action={Action::Command(Command::Fault(fault))}/> }
}

#[component]
pub fn Faults(props: &FaultsProps) -> Html {
    let FaultsProps { selected, .. } = props;
    let lab = use_lab();
    let t = &lab.texts;
    html! {
        <section class="faults-pane" aria-labelledby="faults-title" data-testid="faults">
            <h2 id="faults-title">{ t.t(Key::FaultsMore) }</h2>
            { state(t, props) }
            <details>
                <summary>{ t.fill(Key::FaultsServer, &[("id", selected)]) }</summary>
                { slow_disk(&lab, *selected) }
                { server(t, props) }
            </details>
            <details><summary>{ t.t(Key::FaultsMessages) }</summary>{ messages(t, props) }</details>
            <details><summary>{ t.t(Key::FaultsNext) }</summary><RuleForm servers={props.servers.clone()}/></details>
            <details><summary>{ t.t(Key::FaultsChaos) }</summary><ChaosForm running={props.active_faults.random_seed}/></details>
        </section>
    }
}

/// What was done already, as text.
fn state(t: &Texts, props: &FaultsProps) -> Html {
    let FaultsProps { active_faults, .. } = props;
    let mut lines: Vec<String> = Vec::new();
    for l in &active_faults.links {
        lines.push(t.fill(
            Key::FaultsStateLink,
            &[
                ("a", &l.from),
                ("b", &l.to),
                ("jitter", &l.jitter_ms),
                ("loss", &l.loss_percent),
                ("copies", &l.copy_percent),
                ("resent", &l.resent),
            ],
        ));
    }
    for s in &active_faults.servers {
        let mut parts: Vec<String> = Vec::new();
        if s.disk_ms > 0 {
            parts.push(t.fill(Key::FaultsStateDisk, &[("ms", &s.disk_ms)]));
        }
        for (on, key) in
            [(s.full, Key::FaultsStateFull), (s.fails, Key::FaultsStateFails), (s.loses_tail, Key::FaultsStateTail)]
        {
            if on {
                parts.push(t.t(key));
            }
        }
        if s.ahead_us.abs() >= 1000 {
            parts.push(t.fill(Key::FaultsStateAhead, &[("ms", &(s.ahead_us / 1000))]));
        }
        if s.clock_percent != 100 {
            parts.push(t.fill(Key::FaultsStateRate, &[("n", &s.clock_percent)]));
        }
        if s.stretched_ms > 0 {
            parts.push(t.fill(Key::FaultsStateLate, &[("ms", &s.stretched_ms)]));
        }
        lines.push(format!("{}: {}", s.server, parts.join(", ")));
    }
    if !active_faults.held.is_empty() {
        lines.push(t.fill(Key::FaultsStateHeld, &[("n", &active_faults.held.len())]));
    }
    lines.extend(active_faults.rules.iter().map(|rule| faults::rule(t, rule)));
    html! {
        <>
            if let Some(seed) = active_faults.random_seed {
                <p class="chaos-on" role="status" data-testid="chaos">{ t.fill(Key::FaultsStateChaos, &[("seed", &seed)]) }</p>
            }
            if !lines.is_empty() {
                <ul class="fault-state small" data-testid="fault-state">{ for lines.iter().map(|line| html! { <li>{ line }</li> }) }</ul>
            }
            if !active_faults.rules.is_empty() {
                { button(t.t(Key::FaultsForget), Fault::ForgetRules) }
            }
        </>
    }
}

/// Unlike a timed fault, this works in every protocol.
fn slow_disk(lab: &Lab, server: ServerId) -> Html {
    let action = Callback::from(move |millis| Action::Command(Command::DiskDelay { server, millis }));
    number_field::SYNC.form(lab, lab.texts.t(Key::FaultsDiskSlow), action)
}

fn server(t: &Texts, props: &FaultsProps) -> Html {
    let FaultsProps { servers, selected, active_faults, .. } = props;
    let server = *selected;
    let state = active_faults.servers.iter().find(|s| s.server == server);
    let (slow, full) = (state.is_some_and(|s| s.disk_ms > 0), state.is_some_and(|s| s.full));
    let label = |key: Key| t.t(key);
    let normal_disk = Action::Command(Command::DiskDelay { server, millis: 0 });
    let full_label = if full { label(Key::FaultsDiskRoom) } else { label(Key::FaultsDiskFull) };
    let timer = |act| Fault::Timer { server, act };
    html! {
        <div class="fault-buttons">
            if slow { <Button class="small" label={label(Key::FaultsDiskNormal)} action={normal_disk}/> }
            { button(label(Key::FaultsDiskTail), Fault::LoseTail { server }) }
            { button(full_label, Fault::DiskFull { server, full: !full }) }
            <Button class="small" label={label(Key::FaultsDiskFail)} action={Action::Command(Command::DiskFail { server })}/>
            { button(label(Key::FaultsClockAhead), Fault::ClockJump { server, millis: 2000 }) }
            { button(label(Key::FaultsClockBack), Fault::ClockJump { server, millis: -2000 }) }
            { button(label(Key::FaultsClockFast), Fault::ClockRate { server, percent: 200 }) }
            { button(label(Key::FaultsClockSlow), Fault::ClockRate { server, percent: 50 }) }
            { button(label(Key::FaultsClockRight), Fault::ClockRate { server, percent: 100 }) }
            { button(label(Key::FaultsTimerNow), timer(TimerAct::Fire)) }
            { button(label(Key::FaultsTimerLate), timer(TimerAct::Stretch { millis: 500 })) }
            { for servers.iter().filter(|s| **s != server).map(|with| {
                button(t.fill(Key::FaultsTimerWith, &[("id", with)]), timer(TimerAct::Align { with: *with }))
            }) }
        </div>
    }
}

pub fn message_name(t: &Texts, f: &Flight) -> String {
    let end = |place: Place| match place {
        Place::Server(id) => id.to_string(),
        Place::Client(id) => id.to_string(),
    };
    format!("{} · {} → {}", zebu_lab_model::texts::messages::message(t, &f.message), end(f.from), end(f.to))
}

fn messages(t: &Texts, props: &FaultsProps) -> Html {
    let FaultsProps { active_faults, messages, .. } = props;
    if messages.is_empty() {
        return html! { <p class="quiet small">{ t.t(Key::FaultsMessagesNone) }</p> };
    }
    html! { <div data-testid="messages">{ message_list(t, messages, active_faults) }</div> }
}

/// Buttons that open the menus of these messages.
pub fn message_list(t: &Texts, messages: &[Flight], active_faults: &ActiveFaults) -> Html {
    html! {
        <ul class="message-list">
            { for messages.iter().take(MESSAGES).map(|f| {
                let held = active_faults.held.contains(&f.id);
                let open = Action::Menu(Some(Target::Message(f.id)));
                let label = t.fill(Key::FaultsMessage, &[("what", &message_name(t, f))]);
                html! {
                    <li key={f.id}><Button class={classes!("small", held.then_some("held"))} {label} action={open}>
                        <span class="mono">{ message_name(t, f) }</span>
                        if held { <span class="quiet">{ t.t(Key::FaultsMessageHeld) }</span> }
                    </Button></li>
                }
            }) }
        </ul>
    }
}

pub fn message_menu(t: &Texts, f: &Flight, held: bool) -> Html {
    let one = |act: MessageAct| {
        let label = faults::act(t, act);
        let fault = Fault::Message { id: f.id, act };
        html! {
            <Button {label} action={Action::Command(Command::Fault(fault))}
                title={faults::act_why(t, act)}/>
        }
    };
    html! {
        <>
            { one(if held { MessageAct::Release } else { MessageAct::Hold }) }
            { one(MessageAct::Now) }
            { one(MessageAct::Delay { millis: 200 }) }
            { one(MessageAct::Duplicate) }
            { one(MessageAct::Drop) }
            <p class="quiet small menu-why">{ t.t(Key::FaultEventActDropWhy) }</p>
        </>
    }
}

#[derive(Properties, PartialEq)]
pub struct RuleProps {
    pub servers: Vec<ServerId>,
}

/// The form of a rule for the next message.
#[component]
pub fn RuleForm(RuleProps { servers }: &RuleProps) -> Html {
    let Lab { texts: t, send } = &use_lab();
    let (act, kind, from, to) = (use_node_ref(), use_node_ref(), use_node_ref(), use_node_ref());
    let fields = [&act, &kind, &from, &to].map(NodeRef::clone);
    let onsubmit = on_submit(send, move || {
        let [act, kind, from, to] = fields.each_ref().map(value_of);
        let [from, to] = [from, to].map(|id| id.parse().ok().map(|id| Place::Server(ServerId(id))));
        let (_, act) = ACTS.into_iter().find(|(name, _)| *name == act)?;
        let rule = MessageRule { kind: Some(kind).filter(|kind| !kind.is_empty()), from, to, with: None, act };
        Some(Action::Command(Command::Fault(Fault::NextMessage(rule))))
    });

    let end = |node: &NodeRef, name: String| {
        html! {
            <label>{ name.clone() }<select ref={node.clone()} aria-label={name}>
                <option value="" selected=true>{ t.t(Key::FaultEventAnybody) }</option>
                { for servers.iter().map(|s| html! { <option value={s.to_string()}>{ s.to_string() }</option> }) }
            </select></label>
        }
    };
    html! {
        <form class="rule-form" {onsubmit}>
            <label>{ t.t(Key::FaultsRuleAct) }<select ref={act} aria-label={t.t(Key::FaultsRuleAct)}>
                { for ACTS.iter().enumerate().map(|(i, (name, act))| html! { <option value={*name} selected={i == 0}>{ faults::act(t, *act) }</option> }) }
            </select></label>
            <label>{ t.t(Key::FaultsRuleKind) }<select ref={kind} aria-label={t.t(Key::FaultsRuleKind)}>
                <option value="">{ t.t(Key::FaultEventAny) }</option>
                { for KINDS.split(' ').map(|k| html! { <option value={k} selected={k == "COMMIT"}>{ k }</option> }) }
            </select></label>
            { end(&from, t.t(Key::FaultsRuleFrom)) }
            { end(&to, t.t(Key::FaultsRuleTo)) }
            <button type="submit" class="btn small">{ t.t(Key::FaultsRuleAdd) }</button>
        </form>
    }
}

#[derive(Properties, PartialEq)]
pub struct ChaosProps {
    /// Its seed, while it goes on.
    pub running: Option<u64>,
}

#[component]
pub fn ChaosForm(ChaosProps { running }: &ChaosProps) -> Html {
    let Lab { texts: t, send } = &use_lab();
    let seed = use_node_ref();
    let typed = seed.clone();
    let onsubmit =
        on_submit(send, move || [Action::Command(Command::Fault(Fault::Random { seed: seed_of(&value_of(&typed)) }))]);
    html! {
        <form class="rule-form" {onsubmit}>
            <label>{ t.t(Key::SetupSeed) }<input ref={seed} type="text" aria-label={t.t(Key::FaultsChaosSeed)} inputmode="numeric" maxlength="24"
                value={running.unwrap_or(1).to_string()}/></label>
            <button type="submit" class="btn small">{ t.t(Key::FaultsChaosStart) }</button>
            if running.is_some() {
                { button(t.t(Key::FaultsChaosStop), Fault::StopRandom) }
            }
        </form>
    }
}

#[derive(Properties, PartialEq)]
pub struct LinkProps {
    pub ends: (ServerId, ServerId),
    /// What it has now: extra latency, jitter, loss, copies.
    pub now: [u32; 4],
}

/// The numbers of a link, to be changed.
#[component]
pub fn LinkForm(LinkProps { ends: (a, b), now }: &LinkProps) -> Html {
    let Lab { texts: t, send } = &use_lab();
    let (a, b) = (*a, *b);
    let fields = [use_node_ref(), use_node_ref(), use_node_ref(), use_node_ref()];
    let way = use_node_ref();
    let delay = now[0];
    let (typed, chosen) = (fields.clone(), way.clone());
    let onsubmit = on_submit(send, move || {
        // What is no number is refused like one that is too large.
        let [millis, jitter_ms, loss_percent, copy_percent] =
            typed.each_ref().map(|field| value_of(field).trim().parse().unwrap_or(u32::MAX));
        let ways = [("forth", a, b), ("back", b, a)]
            .into_iter()
            .filter(|(way, ..)| [*way, "both"].contains(&&*value_of(&chosen)));
        let commands = ways.flat_map(|(_, from, to)| {
            let delayed = (millis != delay).then(|| Command::Delay { from, to, millis: millis.min(600_000) });
            delayed.into_iter().chain([Command::Fault(Fault::Unsteady {
                from,
                to,
                jitter_ms,
                loss_percent,
                copy_percent,
            })])
        });
        commands.map(Action::Command).chain([Action::Menu(None)]).collect::<Vec<_>>()
    });

    let names =
        [Key::FaultsLinkDelay, Key::FaultsLinkJitter, Key::FaultsLinkLoss, Key::FaultsLinkCopies].map(|key| t.t(key));
    html! {
        <form class="rule-form" {onsubmit}>
            { for names.iter().zip(&fields).zip(now).map(|((name, field), n)| html! {
                <label>{ name }<input ref={field.clone()} type="number" min="0" max="10000" aria-label={name.clone()} value={n.to_string()}/></label>
            }) }
            <label>{ t.t(Key::FaultsLinkWay) }<select ref={way} aria-label={t.t(Key::FaultsLinkWay)}>
                <option value="both" selected=true>{ format!("{a} ⇄ {b}") }</option>
                <option value="forth">{ format!("{a} → {b}") }</option>
                <option value="back">{ format!("{b} → {a}") }</option>
            </select></label>
            <button type="submit" class="btn small">{ t.t(Key::FaultsLinkSet) }</button>
        </form>
    }
}
