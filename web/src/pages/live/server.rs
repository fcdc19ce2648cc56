//! A real server: whether it can be stopped, how the lab knows about it, and its latest sample.

use super::{facts, gap, heading};
use yew::prelude::*;
use zebu_core::id::ServerId;
use zebu_core::sim::view::ServerView;
use zebu_core::stream::{Mirror, Presence, Sample};
use zebu_lab_model::live::{knowledge, wording as live};
use zebu_lab_model::state::State;
use zebu_lab_model::state::live::Live;
use zebu_lab_model::texts::Texts;
use zebu_lab_model::texts::states::state_key;
use zebu_live::stopping::{Answer, Verdict};

/// The answer to "Can I stop this server now?". A server that is down has none.
pub fn can_stop(state: &State, mirror: &Mirror, id: ServerId) -> Html {
    let (t, is_now) = (&state.texts, state.live().is_some_and(Live::is_now));
    if mirror.presence(id) == Presence::Down {
        return Html::default();
    }

    // Another server may have failed since the moment of the picture.
    let verdict = is_now.then(|| knowledge::can_stop(mirror, &state.view, id));
    let answer = verdict.as_ref().map_or(Answer::Unknown, Verdict::answer).name();
    let reason = verdict.map_or_else(|| t.t("stop.not-now"), |verdict| live::verdict(t, &verdict));
    html! {
        <p class="can-stop" data-testid="can-stop" data-answer={answer}>
            { t.t("stop.question") }{ " " }<b>{ t.t(&format!("stop.{answer}")) }</b>{ " " }<span>{ reason }</span>
        </p>
    }
}

/// The top of a server's panel.
pub fn overview(state: &State, mirror: &Mirror, server: &ServerView) -> Html {
    let t = &state.texts;
    let (source, help) = match mirror.presence(server.id) {
        Presence::Streamed => (t.t("live.source.stream"), None),
        Presence::Sampled => (t.t("live.source.samples"), Some(t.t("live.source.samples.help"))),
        Presence::Down => (t.t("live.source.down"), None),
        Presence::Unknown(why) => (t.t(live::unread_key(why)), Some(t.t(&format!("{}.help", live::unread_key(why))))),
    };

    let (is_unknown, has_details) =
        (knowledge::is_unknown(Some(mirror), server.id), knowledge::has_details(Some(mirror), server.id));
    let role = (!has_details).then(|| t.t(if is_unknown { "server.unknown" } else { state_key(server.state) }));
    let known = [
        ("live.fact.host", knowledge::host(mirror, server.id)),
        ("inspect.state", role),
        ("live.fact.source", Some(source)),
        ("live.fact.others", is_unknown.then(|| live::hearsay(t, mirror, server.id)).flatten()),
    ];
    let sample = mirror.server(server.id).and_then(|server| server.sample());

    html! {
        <section class="live-server" data-testid="real-server">
            { can_stop(state, mirror, server.id) }
            { facts(t, known.into_iter().filter_map(|(key, value)| Some((key, value?))).collect()) }
            { help.map(gap) }
            { sample.map(|_| heading(t.t("live.sample"))) }
            { sample.map(|sample| facts(t, sample_rows(t, sample))) }
        </section>
    }
}

fn sample_rows(t: &Texts, sample: &Sample) -> Vec<(&'static str, String)> {
    let (mean, longest) = sample.latency_us;
    vec![
        ("live.fact.zxid", format!("{} (0x{:x})", sample.zxid, sample.zxid.0)),
        ("live.fact.lag", sample.lag.map_or_else(|| t.t("past.unknown"), |lag| lag.to_string())),
        ("live.fact.connections", sample.connections.to_string()),
        ("live.fact.latency", format!("{} / {}", t.duration(mean), t.duration(longest))),
        ("live.fact.znodes", sample.znodes.to_string()),
        ("live.fact.version", sample.version.clone()),
    ]
}
