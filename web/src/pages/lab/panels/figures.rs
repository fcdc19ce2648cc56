//! What can be counted: messages, syncs, how long writes take.

use crate::widgets::context::use_lab;
use yew::prelude::*;
use zebu_lab_model::history::messages::{Counts, Write};
use zebu_lab_model::texts::Key;

const LISTED: usize = 12;

#[derive(Properties, PartialEq)]
pub struct Props {
    /// Up to this moment.
    pub counts: Counts,
    /// Answered writes, oldest first.
    pub writes: Vec<Write>,
}

/// The writes that are worth handing over.
pub fn listed(writes: &[Write]) -> Vec<Write> {
    writes.get(writes.len().saturating_sub(LISTED)..).unwrap_or_default().to_vec()
}

#[component]
pub fn Figures(Props { counts: c, writes }: &Props) -> Html {
    let t = &use_lab().texts;
    let mean = c.waited.checked_div(c.writes.into()).map(|mean| t.duration(mean));
    let rows = [
        (Key::FiguresSent, c.sent.to_string(), "sent"),
        (Key::FiguresHeartbeats, c.heartbeats.to_string(), "heartbeats"),
        (Key::FiguresDelivered, c.delivered.to_string(), "delivered"),
        (Key::FiguresLost, c.lost.to_string(), "lost"),
        (Key::FiguresSyncs, c.syncs.to_string(), "syncs"),
        (Key::FiguresRecords, c.records.to_string(), "records"),
        (Key::FiguresWrites, c.writes.to_string(), "writes"),
        (Key::FiguresMean, mean.unwrap_or_else(|| "–".into()), "mean"),
    ];
    html! {
        <section class="figures-pane" aria-label={t.t(Key::FiguresTitle)}>
            <dl class="facts">
                { for rows.into_iter().map(|(key, value, name)| html! { <><dt>{ t.t(key) }</dt><dd data-count={name}>{ value }</dd></> }) }
            </dl>
            if !writes.is_empty() {
                <h3>{ t.t(Key::FiguresEach) }</h3>
                <ul class="write-list">
                    { for writes.iter().rev().map(|w| html! {
                        <li key={w.moment}><b>{ w.client.to_string() }</b><code>{ &w.line }</code><span class="mono">{ t.duration(w.micros) }</span></li>
                    }) }
                </ul>
            }
        </section>
    }
}
