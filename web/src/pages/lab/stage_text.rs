//! The stage as text: for screen readers and for tests. Hidden from the eye, not from the accessibility tree.

use crate::widgets::context::use_lab;
use yew::prelude::*;
use zebu_core::id::{ServerId, Zxid};
use zebu_core::sim::view::{ProtocolView, WorldView};
use zebu_core::stream::{Mirror, Presence};
use zebu_lab_model::live::knowledge;
use zebu_lab_model::texts::states::state_word;
use zebu_lab_model::texts::{Key, protocols};

#[derive(Clone, Debug, PartialEq)]
pub struct TwinRow {
    id: ServerId,
    state: &'static str,
    is_sampled: bool,
    /// The epoch, the last logged and the last committed zxid, if they are known.
    numbers: Option<(i64, Zxid, Zxid)>,
    protocol: Option<ProtocolView>,
}

#[derive(Properties, PartialEq)]
pub struct StageTextProps {
    /// Servers in order of id.
    pub rows: Vec<TwinRow>,
    /// The world's digest, while it stands still.
    pub digest: Option<u64>,
    /// Events executed.
    pub events: u64,
    /// Simulated microseconds.
    pub time: u64,
    /// The digest of a scenario's trace, at its end.
    pub trace: Option<u64>,
}

pub fn rows(view: &WorldView, mirror: Option<&Mirror>) -> Vec<TwinRow> {
    view.servers
        .iter()
        .map(|s| TwinRow {
            id: s.id,
            state: if knowledge::is_unknown(mirror, s.id) { "unknown" } else { state_word(s.state) },
            is_sampled: knowledge::presence(mirror, s.id) == Presence::Sampled,
            numbers: knowledge::has_zxids(mirror, s.id).then_some((s.epoch.0, s.logged, s.committed)),
            protocol: s.protocol.clone(),
        })
        .collect()
}

#[component]
pub fn StageText(StageTextProps { rows, digest, events, time, trace }: &StageTextProps) -> Html {
    let t = &use_lab().texts;
    let unknown = || "?".to_string();
    html! {
        <section class="sr" aria-label={t.t(Key::StageTextTitle)}>
            <table data-testid="servers">
                <thead><tr>
                    <th>{ t.t(Key::StageTextServer) }</th><th>{ t.t(Key::StageTextState) }</th><th>{ t.t(Key::StageTextEpoch) }</th>
                    <th>{ t.t(Key::StageTextLogged) }</th><th>{ t.t(Key::StageTextCommitted) }</th>
                    if rows.iter().any(|r| r.protocol.is_some()) {
                        <th>{ t.t(Key::ProtocolRole) }</th><th>{ t.t(Key::ProtocolState) }</th>
                        <th>{ t.t(Key::ProtocolAbout) }</th><th>{ t.t(Key::ProtocolFacts) }</th>
                    }
                </tr></thead>
                <tbody>
                    { for rows.iter().map(|r| html! {
                        <tr key={r.id.0} data-server={r.id.to_string()}>
                            <th scope="row">{ r.id.to_string() }</th>
                            <td data-field="state">{ r.state }</td>
                            <td data-field="epoch">{ r.numbers.map_or_else(unknown, |(epoch, ..)| epoch.to_string()) }</td>
                            <td data-field="logged">{ r.numbers.filter(|_| !r.is_sampled).map_or_else(unknown, |(_, logged, _)| logged.to_string()) }</td>
                            <td data-field="committed">{ r.numbers.map_or_else(unknown, |(.., committed)| committed.to_string()) }</td>
                            if let Some(model) = &r.protocol {
                                <td data-field="role">{ protocols::role(t, model) }</td>
                                <td data-field="stage" data-value={model.stage.name()}>{ protocols::stage(t, model) }</td>
                                <td data-field="about">{ &model.about }</td>
                                <td data-field="facts">{ model.facts.iter().map(|f| protocols::fact(t, f)).collect::<Vec<_>>().join("; ") }</td>
                            }
                        </tr>
                    }) }
                </tbody>
            </table>
            <p>{ t.t(Key::StageTextDigest) }{ ": " }<output data-testid="digest">{ digest.map_or_else(|| "…".to_string(), |d| format!("{d:016x}")) }</output></p>
            <p>{ t.t(Key::StageTextEvents) }{ ": " }<output data-testid="events">{ events.to_string() }</output></p>
            <p>{ t.t(Key::StageTextTime) }{ ": " }<output data-testid="time">{ format!("{}.{:06}", time / 1_000_000, time % 1_000_000) }</output></p>
            if let Some(trace) = trace {
                <p>{ t.t(Key::StageTextTrace) }{ ": " }<output data-testid="trace-digest">{ format!("{trace:016x}") }</output></p>
            }
        </section>
    }
}
