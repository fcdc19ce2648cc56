//! The servers of a compared protocol in its own words.

use crate::pages::lab::panels::protocols::raft_timeouts::RaftTimeouts;
use yew::prelude::*;
use zebu_core::sim::view::{DisplayState, ServerView, WorldView};
use zebu_lab_model::texts::{Key, Texts, protocols};

/// Role, stage and what is known, for each server.
pub fn view(t: &Texts, view: &WorldView) -> Html {
    let row = |s: &ServerView| {
        let model = s.protocol.as_ref()?;
        let stage = format!("{} {}", protocols::stage(t, model), model.about);
        let known = model.beside.iter().map(|known| protocols::fact(t, known));
        let values = s.tree.iter().filter(|z| !z.path.is_empty() && !z.data.is_empty());
        let held: Vec<String> = known.chain(values.map(|z| format!("{}={}", z.path, z.data))).collect();
        let down = (s.state == DisplayState::Down).then_some("down");
        Some(html! {
            <tr key={s.id.0} class={classes!(down)}>
                <th scope="row">{ s.id.to_string() }</th><td>{ protocols::role(t, model) }</td>
                <td>{ stage.trim_end().to_string() }</td><td>{ held.join(" · ") }</td>
            </tr>
        })
    };
    let raft = view.servers.iter().find_map(|s| s.protocol.as_ref()?.raft);
    html! {
        <section class="model-pane" aria-label={t.t(Key::ProtocolServers)}>
            if let Some(options) = raft {
                <RaftTimeouts {options} servers={view.servers.len()}/>
            }
            <table data-testid="models"><tbody>{ for view.servers.iter().filter_map(row) }</tbody></table>
        </section>
    }
}
