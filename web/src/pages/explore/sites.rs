//! The picture of a deployment: its sites with their servers and clients, and the round trips between them.

use super::controls::{DeploymentControls, block, words};
use super::drag::Drag;
use super::message::ExploreMessage;
use crate::widgets::icons;
use yew::prelude::*;
use zebu_lab_model::explore::designer::edit::{DeploymentEdit, SitePiece};
use zebu_lab_model::explore::designer::field::DeploymentField;
use zebu_lab_model::texts::{Key, Texts};

/// More clients than this have no dot of their own.
const MAX_DOTS: u32 = 12;

pub(super) fn picture(controls: &DeploymentControls<'_>) -> Html {
    let count = controls.deployment.sites.len();
    let onpointermove = controls.send.reform(|at: PointerEvent| ExploreMessage::DragTo(at.client_x(), at.client_y()));
    html! {
        <div class="design-picture" style={format!("--sites:{count}")} {onpointermove}
            onpointerup={controls.on(ExploreMessage::Release)} onpointercancel={controls.on(ExploreMessage::Hold(None))}>
            { block("design-sites", (0..count).map(|index| site(controls, index)).collect()) }
            { round_trips(controls) }
        </div>
    }
}

/// The value of a piece's `data-piece`.
pub(super) fn piece_name(piece: SitePiece) -> String {
    match piece {
        SitePiece::Server(index) => format!("server-{index}"),
        SitePiece::Clients(site) => format!("clients-{site}"),
    }
}

fn site(controls: &DeploymentControls<'_>, index: usize) -> Html {
    let DeploymentControls { texts, deployment, state, .. } = controls;
    let name = &deployment.sites[index].name;
    let named = |key| texts.fill(key, &[("name", name)]);

    let mut head = vec![controls.input(texts.t(Key::DesignerSiteName), DeploymentField::SiteName(index))];
    if deployment.sites.len() > 1 {
        head.push(
            controls
                .close_button(named(Key::DesignerSiteRemove), ExploreMessage::Edit(DeploymentEdit::RemoveSite(index))),
        );
    }

    let members = (0..deployment.servers.len()).filter(|member| deployment.servers[*member].site == *name);
    let add = controls.button(
        "btn ghost",
        texts.t(Key::DesignerServerAdd),
        ExploreMessage::Edit(DeploymentEdit::AddServer(index)),
    );
    let is_target = state.drag.as_ref().is_some_and(|drag| drag.over == Some(index));
    html! {
        <div class={if is_target { "design-site is-target" } else { "design-site" }} role="group"
            aria-label={named(Key::DesignerSite)}>
            { block("design-name", head) }
            { block("design-servers", members.map(|member| server(controls, member, index)).collect()) }
            { block("design-row", vec![clients(controls, index), add]) }
        </div>
    }
}

fn server(controls: &DeploymentControls<'_>, index: usize, site: usize) -> Html {
    let DeploymentControls { texts, deployment, .. } = controls;
    let server = &deployment.servers[index];
    let facts = [
        Some(server.host.clone()),
        server.observer.then(|| texts.t(Key::DesignerChoiceObserver)),
        server.group.map(|group| texts.fill(Key::DesignerServerGroup, &[("group", &group)])),
        server.weight.map(|weight| texts.fill(Key::DesignerServerWeight, &[("weight", &weight)])),
        deployment.clients_at(server).map(|count| format!("{count} {}", clients_word(texts, count))),
        server.sync_us.map(|us| texts.fill(Key::DesignerServerSync, &[("time", &texts.duration(us.into()))])),
    ];

    let mut label = texts.fill(Key::DesignerServer, &[("id", &server.id)]);
    let mut face = vec![words("design-id", server.id.to_string())];
    for fact in facts.into_iter().flatten() {
        label.extend([", ", &fact]);
        face.push(words("design-fact", fact));
    }
    face.extend((deployment.leader == Some(server.id)).then(icons::crown));

    let class = if server.observer { "design-server is-observer" } else { "design-server" };
    movable(controls, SitePiece::Server(index), site, class, label, face)
}

fn clients(controls: &DeploymentControls<'_>, site: usize) -> Html {
    let (texts, count) = (controls.texts, controls.deployment.sites[site].clients);
    let dots = (0..count.min(MAX_DOTS)).map(|_| words("design-dot", String::new())).collect();
    let parts = vec![
        movable(controls, SitePiece::Clients(site), site, "design-dots", texts.t(Key::DesignerClientsMove), dots),
        controls.input(texts.t(Key::DesignerClientsCount), DeploymentField::Clients(site)),
        words("quiet", clients_word(texts, count)),
        controls.assumed(DeploymentField::Clients(site)),
    ];
    block("design-clients", parts)
}

fn clients_word(texts: &Texts, count: u32) -> String {
    texts.fill(Key::DesignerClients, &[("count", &count)])
}

/// A button that a pointer or the arrow keys move out of `site`.
fn movable(
    controls: &DeploymentControls<'_>,
    piece: SitePiece,
    site: usize,
    class: &'static str,
    label: String,
    face: Vec<Html>,
) -> Html {
    let DeploymentControls { state, send, .. } = controls;
    let count = controls.deployment.sites.len();
    let onpointerdown = send.reform(move |event| ExploreMessage::Hold(Drag::begin(piece, &event)));
    let send = send.clone();
    let onkeydown = move |event: KeyboardEvent| {
        let to = match event.key().as_str() {
            // With these, an arrow is the browser's Back or Forward.
            _ if event.alt_key() || event.meta_key() => return,
            "ArrowLeft" => site + count - 1,
            "ArrowRight" => site + 1,
            _ => return,
        };
        event.prevent_default();
        send.emit(ExploreMessage::Step(piece, to % count));
    };

    let (onclick, is_open) = match piece {
        SitePiece::Server(index) => {
            // A key makes a click that counts no presses.
            let onclick = controls.send.reform(move |event: MouseEvent| {
                if event.detail() == 0 { ExploreMessage::Select(index) } else { ExploreMessage::Click(index) }
            });
            (Some(onclick), Some(state.selected == Some(index)))
        }
        SitePiece::Clients(_) => (None, None),
    };
    let offset = state.drag.as_ref().filter(|drag| drag.piece == piece).and_then(|drag| drag.offset);
    html! {
        <button type="button" {class} data-piece={piece_name(piece)} aria-label={label.clone()} title={label}
            aria-expanded={is_open.map(|is_open| is_open.to_string())} aria-keyshortcuts="ArrowLeft ArrowRight"
            style={offset.map(|(x, y)| format!("translate:{x}px {y}px"))} {onpointerdown} {onkeydown} {onclick}>
            { for face }
        </button>
    }
}

/// A line below the sites for each pair. Lines that would overlap get different depths.
fn round_trips(controls: &DeploymentControls<'_>) -> Html {
    let DeploymentControls { texts, deployment, .. } = controls;
    let sites = &deployment.sites;
    let (mut lines, mut first_depth) = (Vec::new(), 1);
    for span in 1..sites.len() {
        for (from, to) in (span..sites.len()).enumerate() {
            let label = texts.fill(Key::DesignerRoundTrip, &[("from", &sites[from].name), ("to", &sites[to].name)]);
            let value = vec![
                controls.input(label, DeploymentField::RoundTrip(from, to)),
                texts.t(Key::DesignerMilliseconds).into(),
            ];
            let style = format!("--from:{from};--span:{span};--depth:{}", first_depth + from % span);
            lines.push(html! { <div class="design-link" {style}>{ block("design-round-trip", value) }</div> });
        }
        first_depth += span.min(sites.len() - span);
    }
    block("design-links", lines)
}
