//! One server in full: everything the core knows about it. What changed with the last event is underlined.

use crate::pages::lab::panels::votes;
use crate::widgets::context::use_lab;
use crate::widgets::power;
use yew::prelude::*;
use zebu_core::id::ServerId;
use zebu_core::sim::view::{DisplayState, ServerView};
use zebu_core::time::Instant;
use zebu_lab_model::forms::inspector::{Fact, Inspected, LISTED, facts, news};
use zebu_lab_model::pictures::vote_board::Board;
use zebu_lab_model::texts::{Key, Texts};

#[derive(Properties, PartialEq)]
pub struct InspectorProps {
    pub inspected: Inspected,
}

#[component]
pub fn Inspector(InspectorProps { inspected }: &InspectorProps) -> Html {
    let Inspected { server: s, now, .. } = inspected;
    let t = &use_lab().texts;
    let facts = facts(t, inspected);
    let before = use_mut_ref(|| (ServerId::NONE, Vec::<Fact>::new(), Vec::<bool>::new()));
    let changed: Vec<bool> = {
        let mut before = before.borrow_mut();
        if before.0 != s.id {
            *before = (s.id, facts.clone(), vec![false; facts.len()]);
        } else if before.1 != facts {
            let marks = news(&before.1, &facts);
            *before = (s.id, facts.clone(), marks);
        }
        before.2.clone()
    };
    let mut parts: Vec<Key> = facts.iter().map(|f| f.part).collect();
    parts.dedup();
    html! {
        <section class="inspect-pane" aria-label={t.fill(Key::InspectorTitle, &[("id", &s.id)])} data-testid="inspector">
            <div class="power-row">
                { power(t, s.id, s.state, s.paused) }
            </div>
            { for parts.into_iter().map(|part| html! {
                <>
                <h3>{ t.t(part) }</h3>
                <dl class="facts">
                    { for facts.iter().zip(&changed).filter(|(f, _)| f.part == part).map(|(f, new)| html! {
                        <><dt>{ t.t(f.key) }</dt><dd class={classes!(new.then_some("new"))}>{ &f.value }</dd></>
                    }) }
                </dl>
                if part == Key::InspectorPartSessions { { sessions(t, inspected, *now) } }
                if part == Key::InspectorPartProposals { { meters(t, s) } }
                </>
            }) }
            { board(t, s) }
        </section>
    }
}

/// Sessions with what is left of them: only a leader counts that down.
fn sessions(t: &Texts, inspected: &Inspected, now: Instant) -> Html {
    let Inspected { server: s, owners, totals, .. } = inspected;
    html! {
        <ul class="session-bars">
            { for s.sessions.iter().take(LISTED).enumerate().map(|(place, session)| {
                let owner = owners.iter().find(|(id, _)| *id == session.id).map(|(_, name)| t.fill(Key::PlaceClient, &[("id", name)]));
                let name = owner.unwrap_or_else(|| session.id.to_string());
                let ephemerals = match totals {
                    Some(totals) => totals.ephemerals.as_ref().and_then(|counts| counts.get(place).copied()),
                    None => Some(s.tree.iter().filter(|z| z.owner == Some(session.id)).count()),
                };
                let ephemerals = ephemerals.map_or_else(|| t.t(Key::PastUnknown), |count| count.to_string());
                let left = session.expires.map(|at| at.0.saturating_sub(now.0));
                let share = left.map(|left| left as f64 / (f64::from(session.timeout_ms.max(1)) * 1000.0)).map(|x| x.clamp(0.0, 1.0));
                html! {
                    <li key={session.id.0} data-session={session.id.to_string()}>
                        <span>{ name }{ " · " }{ t.fill(Key::InspectorSessionEphemerals, &[("n", &ephemerals)]) }</span>
                        <span class="mono">{ match left {
                            Some(left) => t.fill(Key::InspectorSessionLeft, &[("time", &t.duration(left))]),
                            None => t.fill(Key::InspectorSessionTimeout, &[("ms", &session.timeout_ms)]),
                        } }</span>
                        if let Some(share) = share { <i class={classes!("bar", (share < 0.4).then_some("low"))} style={format!("--share:{share:.2}")}></i> }
                    </li>
                }
            }) }
        </ul>
    }
}

/// Proposals that are not committed yet, with their acknowledgements.
fn meters(t: &Texts, s: &ServerView) -> Html {
    html! {
        <ul class="meters">
            { for s.outstanding.iter().take(LISTED).map(|(zxid, by)| html! {
                <li key={zxid.0}><b class="mono">{ zxid.to_string() }</b>
                    { votes::cells(t, by.len(), s.quorum) }
                    <span>{ t.fill(Key::InspectorAcks, &[("z", zxid), ("by", &t.ids(by)), ("have", &by.len()), ("need", &s.quorum)]) }</span></li>
            }) }
        </ul>
    }
}

/// The votes this server has heard of in this round, its own among them.
fn board(t: &Texts, s: &ServerView) -> Html {
    if s.state != DisplayState::Looking {
        return html! {};
    }
    let own = s.vote.map(|v| (s.id, v));
    let heard = s.ballots.iter().copied().filter(|(v, _)| *v != s.id).chain(own);
    let votes = heard.filter(|(_, v)| v.leader != ServerId::NONE).map(|(voter, vote)| (voter, vote, false)).collect();
    match Board::of(votes, s.quorum) {
        Some(board) => html! { <><h3>{ t.t(Key::InspectorBallots) }</h3>{ votes::table(t, &board) }</> },
        None => html! {},
    }
}
