//! A real server: whether it can be stopped, how the lab knows about it, and its latest sample.

use super::{facts, gap, heading};
use yew::prelude::*;
use zebu_core::id::ServerId;
use zebu_core::sim::view::ServerView;
use zebu_core::stream::{Mirror, Presence, Sample};
use zebu_lab_model::live::{health, knowledge, wording as live};
use zebu_lab_model::state::State;
use zebu_lab_model::state::live::Live;
use zebu_lab_model::texts::states::state_key;
use zebu_lab_model::texts::{Key, Texts};
use zebu_live::health::Answer;

/// The answer to "Can I stop this server now?". A server that is down has none.
fn can_stop(state: &State, mirror: &Mirror, id: ServerId) -> Html {
    let (t, is_now) = (&state.texts, state.live().is_some_and(Live::is_now));
    if mirror.presence(id) == Presence::Down {
        return Html::default();
    }

    // Another server may have failed since the moment of the picture.
    let known = state.health().and_then(|health| health.server(id));
    let answer = known.map_or(Answer::Unknown, |server| server.verdict.answer());
    let key = match answer {
        Answer::Yes => Key::StopYes,
        Answer::No => Key::StopNo,
        Answer::Unknown => Key::StopUnknown,
    };
    let reasons = match known {
        Some(server) => health::verdict(t, server),
        None => vec![t.t(if is_now { Key::HealthChecking } else { Key::StopNotNow })],
    };
    html! {
        <p class="can-stop" data-testid="can-stop" data-answer={answer.name()}>
            { t.t(Key::StopQuestion) }{ " " }<b>{ t.t(key) }</b>
            { for reasons.into_iter().map(|reason| html! { <>{ " " }<span>{ reason }</span></> }) }
        </p>
    }
}

/// The top of a server's panel.
pub fn overview(state: &State, mirror: &Mirror, server: &ServerView) -> Html {
    let t = &state.texts;
    let (source, help) = match mirror.presence(server.id) {
        Presence::Streamed => (t.t(Key::LiveSourceStream), None),
        Presence::Sampled => (t.t(Key::LiveSourceSamples), Some(t.t(Key::LiveSourceSamplesHelp))),
        Presence::Down => (t.t(Key::LiveSourceDown), None),
        Presence::Unknown(why) => (t.t(live::unread_key(why)), Some(t.t(live::unread_help_key(why)))),
    };

    let (is_unknown, has_details) =
        (knowledge::is_unknown(Some(mirror), server.id), knowledge::has_details(Some(mirror), server.id));
    let role = (!has_details).then(|| t.t(if is_unknown { Key::ServerUnknown } else { state_key(server.state) }));
    let known = [
        (Key::LiveFactHost, knowledge::host(mirror, server.id)),
        (Key::InspectorState, role),
        (Key::LiveFactSource, Some(source)),
        (Key::LiveFactOthers, is_unknown.then(|| live::hearsay(t, mirror, server.id)).flatten()),
    ];
    let sample = mirror.server(server.id).and_then(|server| server.sample());

    html! {
        <section class="live-server" data-testid="real-server">
            { can_stop(state, mirror, server.id) }
            { facts(t, known.into_iter().filter_map(|(key, value)| Some((key, value?))).collect()) }
            { help.map(gap) }
            { sample.map(|_| heading(t.t(Key::LiveSample))) }
            { sample.map(|sample| facts(t, sample_rows(t, sample))) }
        </section>
    }
}

fn sample_rows(t: &Texts, sample: &Sample) -> Vec<(Key, String)> {
    let (mean, longest) = sample.latency_us;
    vec![
        (Key::LiveFactZxid, format!("{} (0x{:x})", sample.zxid, sample.zxid.0)),
        (Key::LiveFactLag, sample.lag.map_or_else(|| t.t(Key::PastUnknown), |lag| lag.to_string())),
        (Key::LiveFactConnections, sample.connections.to_string()),
        (Key::LiveFactLatency, format!("{} / {}", t.duration(mean), t.duration(longest))),
        (Key::LiveFactZnodes, sample.znodes.to_string()),
        (Key::LiveFactVersion, sample.version.clone()),
    ]
}
