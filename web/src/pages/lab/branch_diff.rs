//! The dialog that compares two branches: the first event that differs, and how each branch ends.

use crate::widgets::Button;
use crate::widgets::context::use_lab;
use crate::widgets::dialog::Frame;
use std::rc::Rc;
use yew::prelude::*;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::WorldView;
use zebu_core::stream::message::MessageKind;
use zebu_lab_model::action::{Action, TimeAction};
use zebu_lab_model::history::branch_diff::{BranchComparison, BranchSide, committed, leader, values};
use zebu_lab_model::texts::next_event::place;
use zebu_lab_model::texts::{Key, Texts, captions, protocols};

/// Values that are listed; the rest are counted.
const VALUES: usize = 24;

#[derive(Properties, PartialEq)]
pub struct BranchDiffProps {
    pub found: Rc<BranchComparison>,
    pub names: [String; 2],
    /// Acknowledgements that commit.
    pub need: usize,
}

/// An event in words; captions tell all but messages.
fn caption(t: &Texts, event: &TraceEvent, need: usize) -> Option<String> {
    let message = |key: Key, from, to, kind: MessageKind| {
        t.fill(key, &[("kind", &kind), ("from", &place(t, from)), ("to", &place(t, to))])
    };
    match event {
        TraceEvent::Sent { from, to, message: sent, .. } => Some(message(Key::BranchesSent, *from, *to, sent.kind)),
        TraceEvent::Delivered { from, to, message: sent, .. } => {
            Some(message(Key::BranchesArrived, *from, *to, sent.kind))
        }
        TraceEvent::Lost { from, to, kind, .. } => Some(message(Key::BranchesLost, *from, *to, *kind)),
        event => captions::caption(t, event, need).map(|c| c.text),
    }
}

/// The result of a branch: names and values, with the same names in the same order for both branches.
fn outcome(t: &Texts, view: &WorldView) -> Vec<(String, String)> {
    let mut rows = Vec::new();
    // Compared protocols have no epochs and zxids.
    if view.servers.iter().all(|s| s.protocol.as_ref().is_none_or(|m| m.badge.is_none())) {
        let leads = leader(view).map(|(id, epoch)| t.fill(Key::BranchesLeaderIs, &[("id", &id), ("epoch", &epoch)]));
        rows.push((t.t(Key::BranchesLeader), leads.unwrap_or_else(|| t.t(Key::BranchesNone))));
        rows.push((t.t(Key::BranchesCommitted), committed(view).to_string()));
    }
    for (id, model) in view.servers.iter().filter_map(|s| Some((s.id, s.protocol.as_ref()?))) {
        let known = model.beside.iter().map(|known| protocols::fact(t, known));
        let parts = [format!("{} {}", protocols::stage(t, model), model.about).trim_end().to_string()];
        rows.push((
            t.fill(Key::PlaceServer, &[("id", &id)]),
            parts.into_iter().chain(known).collect::<Vec<_>>().join(" · "),
        ));
    }
    rows
}

#[component]
pub fn BranchDiff(BranchDiffProps { found, names, need }: &BranchDiffProps) -> Html {
    let t = &use_lab().texts;
    let [a, b] = &found.sides;
    let differs = !(a.first.is_empty() && b.first.is_empty());
    let sides = [a, b];
    let first = |side: &BranchSide| {
        side.first.iter().find_map(|e| caption(t, e, *need)).unwrap_or_else(|| t.t(Key::BranchesEnds))
    };
    let go = |side: &BranchSide, moment: u64, key: Key| {
        let label = t.fill(key, &[("n", &moment), ("line", &side.branch)]);
        html! { <Button class="small" label={label} action={Action::Time(TimeAction::Go(side.branch, moment))}>
            { t.fill(Key::TimeTravelMarkGo, &[("n", &moment)]) }
        </Button> }
    };
    let row = |name: String, cells: [Html; 2], same: bool| {
        let [x, y] = cells;
        html! { <tr class={classes!((!same).then_some("differs"))}><th scope="row">{ name }</th><td>{ x }</td><td>{ y }</td></tr> }
    };
    let text = |name: String, x: String, y: String| {
        let same = x == y;
        row(name, [html! { { x } }, html! { { y } }], same)
    };
    let outcomes = outcome(t, &a.view).into_iter().zip(outcome(t, &b.view));
    let values = values(&a.view, &b.view);
    let missing = || t.t(Key::BranchesNone);
    html! {
        <Frame title={t.fill(Key::BranchesTitle, &[("a", &a.branch), ("b", &b.branch)])}>
            <p>{ t.fill(if differs { Key::BranchesParts } else { Key::BranchesSame }, &[("n", &found.same)]) }</p>
            <table class="line-compare" data-testid="compared">
                <thead><tr><td></td>{ for names.iter().map(|name| html! { <th scope="col">{ name }</th> }) }</tr></thead>
                <tbody>
                    if differs {
                        { row(t.t(Key::BranchesFirst), sides.map(|s| html! { <><p>{ first(s) }</p>{ go(s, s.moment, Key::BranchesGo) }</> }), false) }
                    }
                    { row(t.t(Key::BranchesEnd), sides.map(|s| go(s, s.end, Key::BranchesGoEnd)), true) }
                    { for outcomes.map(|((name, x), (_, y))| text(name, x, y)) }
                    { for values.iter().take(VALUES).map(|(path, [x, y])| {
                        text(path.clone(), x.clone().unwrap_or_else(missing), y.clone().unwrap_or_else(missing))
                    }) }
                </tbody>
            </table>
            if values.len() > VALUES { <p class="quiet small">{ t.fill(Key::BranchesMore, &[("n", &(values.len() - VALUES))]) }</p> }
        </Frame>
    }
}
