//! The view of incidents: a chart of hours, and a summary of each incident.

use super::{client, facts, gap, heading, list, named, remark};
use crate::browser::live::{date, date_and_time, time_of_day};
use crate::widgets::context::use_lab;
use crate::widgets::{Button, Dispatch, chart};
use std::ops::Range;
use std::rc::Rc;
use yew::prelude::*;
use zebu_core::id::ServerId;
use zebu_lab_model::action::view_options::ViewAction;
use zebu_lab_model::action::{Action, LiveAction, View};
use zebu_lab_model::live::chart::Past;
use zebu_lab_model::live::{incidents, wording as live};
use zebu_lab_model::state::State;
use zebu_lab_model::texts::{Key, Texts, capital};
use zebu_live::client::{self, Client};
use zebu_live::incidents::{AFTERMATH_MS, Chronicle, Entry, Incident, Kind, RoleChange, Writes};

/// The lengths that the chart can zoom to, in minutes.
const ZOOMS: [i64; 4] = [2, 15, 120, 720];

/// The shortest time that the chart shows.
const SHORTEST_MS: i64 = 60_000;

/// Times that differ by less count as the same.
const SLACK_MS: i64 = 3000;

/// The most incidents in the list, and the most changes of role.
const LISTED: usize = 40;

/// The most hosts of expired sessions on a card.
const LISTED_HOSTS: usize = 12;

/// The time that the chart of Health shows at most.
const RECENT_MS: i64 = 15 * 60_000;

/// The rows of that chart.
const RECENT_ROWS: [&str; 5] = ["writes", "syncs", "roles", "lost", "expired"];

pub fn view(state: &State) -> Html {
    let (t, Some(live)) = (&state.texts, state.live()) else { return Html::default() };
    let content = match &live.lookups.incidents {
        Some(Ok(chronicle)) if chronicle.witnesses.is_empty() => gap(t.t(Key::PastNoWitness)),
        Some(Ok(chronicle)) => {
            let (kept, is_loading) = (live.kept_ms(), live.to_load.is_some());
            html! { <Incidents chronicle={chronicle.clone()} servers={state.playback.servers()} {kept} {is_loading}/> }
        }
        Some(Err(why)) => gap(live::unknown(t, why)),
        None if live.is_complete() => gap(t.t(Key::PastNotInFile)),
        None => remark(t.t(Key::LiveReading)),
    };
    html! { <div class="live-page incidents" data-testid="incidents">{ content }</div> }
}

/// The recent past for the view of health. A click leads to the incidents.
pub fn recent(state: &State, send: &Dispatch) -> Html {
    let Some(Ok(chronicle)) = state.live().and_then(|live| live.lookups.incidents.as_ref()) else {
        return Html::default();
    };
    let (t, known) = (&state.texts, known_time(chronicle));
    let span = span(known.start.max(known.end - RECENT_MS)..known.end, None);

    let past = Past { t, chronicle, span, cursor: known.end, now_ms: known.end };
    let mut chart = past.chart(&|time| clock(time, &past.span));
    chart.series.retain(|series| RECENT_ROWS.contains(&series.key) && !series.is_all_unknown);
    if chart.series.is_empty() {
        return Html::default();
    }

    let pick = send.reform(|_| Action::View(ViewAction::Show(View::Incidents)));
    html! { <div class="health-recent">{ heading(t.t(Key::PastRecent)) }{ chart::view(&chart, &pick) }</div> }
}

fn known_time(chronicle: &Chronicle) -> Range<i64> {
    let from_ms = chronicle.witnesses.iter().map(|witness| witness.from_ms).min().unwrap_or(0).max(0);
    from_ms..chronicle.witnesses.iter().map(|witness| witness.to_ms).max().unwrap_or(0).max(from_ms)
}

/// A time of day on the axis of a chart. A long one has no seconds.
fn clock(time: u64, span: &Range<i64>) -> String {
    let digits = if span.end - span.start > 420_000 { 5 } else { 8 };
    time_of_day(time.cast_signed()).chars().take(digits).collect()
}

#[derive(Properties, PartialEq)]
struct IncidentsProps {
    chronicle: Rc<Chronicle>,
    servers: Vec<ServerId>,
    /// The time whose steps the page has.
    kept: Range<i64>,
    is_loading: bool,
}

#[derive(Clone, Copy, Default, PartialEq)]
struct Choice {
    cursor: Option<i64>,
    /// The length of the chart, and its middle if that isn't the present.
    zoom: Option<(i64, Option<i64>)>,
}

#[component]
fn Incidents(props: &IncidentsProps) -> Html {
    let (lab, choice) = (use_lab(), use_state(Choice::default));
    let (t, chronicle) = (&*lab.texts, &*props.chronicle);
    let Range { start: from_ms, end: now_ms } = known_time(chronicle);
    let past = Past {
        t,
        chronicle,
        span: span(from_ms..now_ms, choice.zoom),
        cursor: choice.cursor.unwrap_or(now_ms),
        now_ms,
    };

    let chosen = *choice;
    let choose = Callback::from(move |next: Choice| choice.set(next));
    let pick = choose.reform(move |time: u64| Choice { cursor: Some(time.cast_signed()), ..chosen });

    let shown: Vec<&Incident> = past.shown().collect();
    let newer = shown.iter().take_while(|incident| incident.from_ms > past.cursor).count();
    let cards = listed(&shown, newer).iter().map(|incident| card(&past, props, incident, chosen.cursor.is_some()));

    let has_journal = props.chronicle.witnesses.iter().any(|witness| !witness.is_sampled);
    let nothing_shown = if has_journal { Key::PastNone } else { Key::PastNoJournal };
    html! {
        <>
            <div class="past-tools">
                { zoom_buttons(t, now_ms - from_ms, chosen, &choose) }
                <p class="past-cursor">{ date_and_time(past.cursor) }</p>
                if props.is_loading {
                    { remark(t.t(Key::PastLoading)) }
                } else {
                    { show_button(t, props, past.cursor).unwrap_or_else(|| remark(t.t(Key::PastNotKept))) }
                }
            </div>
            { chart::view(&past.chart(&|time| clock(time, &past.span)), &pick) }
            if shown.is_empty() && past.shown_changes().next().is_none() { { remark(t.t(nothing_shown)) } }
            { list("incident-list", cards.collect()) }
            { more(t, shown.len()) }
            { role_changes(&past) }
            { witnesses(t, props) }
        </>
    }
}

/// The changes around the cursor.
fn role_changes(past: &Past<'_>) -> Html {
    let (t, all): (_, Vec<&RoleChange>) = (past.t, past.shown_changes().collect());
    if all.is_empty() {
        return Html::default();
    }

    let newer = all.iter().take_while(|change| change.since_ms > past.cursor).count();
    let row = |change: &&RoleChange| {
        html! {
            <li data-from={change.since_ms.to_string()}>
                <time>{ date(change.since_ms) }{ " " }{ between(change) }</time>
                { named(incidents::role_change(t, change), incidents::standstill(t, change).unwrap_or_default()) }
            </li>
        }
    };
    html! {
        <>
            { heading(t.t(Key::PastRolesSeen)) }
            { list("role-changes", listed(&all, newer).iter().map(row).collect()) }
            { more(t, all.len()) }
        </>
    }
}

fn between(change: &RoleChange) -> String {
    format!("{}–{}", time_of_day(change.since_ms), time_of_day(change.at_ms))
}

/// The part of a long list that has the cursor in its middle. `newer` items come before the cursor.
fn listed<T>(all: &[T], newer: usize) -> &[T] {
    let skipped = newer.saturating_sub(LISTED / 2).min(all.len().saturating_sub(LISTED));
    &all[skipped..all.len().min(skipped + LISTED)]
}

fn more(t: &Texts, count: usize) -> Html {
    if count <= LISTED {
        return Html::default();
    }
    remark(t.fill(Key::PastMore, &[("n", &(count - LISTED))]))
}

fn span(known: Range<i64>, zoom: Option<(i64, Option<i64>)>) -> Range<i64> {
    let Some((length, middle)) = zoom else { return known.start.min(known.end - SHORTEST_MS)..known.end };
    let end = middle.map_or(known.end, |middle| (middle + length / 2).max(known.start + length).min(known.end));
    end - length..end
}

/// Each zooms around the cursor.
fn zoom_buttons(t: &Texts, known_ms: i64, chosen: Choice, choose: &Callback<Choice>) -> Html {
    let lengths = ZOOMS.iter().map(|minutes| minutes * 60_000).filter(|length| *length < known_ms);
    let button = |length: Option<i64>| {
        let is_pressed = chosen.zoom.map(|(length, _)| length) == length;
        let onclick = choose.reform(move |_| Choice { zoom: length.map(|length| (length, chosen.cursor)), ..chosen });
        let label = length.map_or_else(|| t.t(Key::PastAll), |length| incidents::length(t, length));
        html! { <button type="button" class="btn ghost" aria-pressed={is_pressed.to_string()} {onclick}>{ label }</button> }
    };
    lengths.map(Some).chain([None]).map(button).collect()
}

/// Leads to the picture of a moment, if that can be had.
fn show_button(t: &Texts, props: &IncidentsProps, at_ms: i64) -> Option<Html> {
    let can_show = props.chronicle.is_seekable || props.kept.contains(&at_ms);
    can_show.then(|| html! { <Button label={t.t(Key::PastShow)} action={Action::Live(LiveAction::ShowTime(at_ms))}/> })
}

fn card(past: &Past<'_>, props: &IncidentsProps, incident: &Incident, has_cursor: bool) -> Html {
    let (t, time) = (past.t, past.time_of(incident));
    let near = (past.span.end - past.span.start) / 100;
    let is_chosen =
        has_cursor && (time.start.saturating_sub(near)..=time.end.saturating_add(near)).contains(&past.cursor);

    let first = &incident.first;
    let seen = |entry: &Entry| {
        let since = entry.since_ms.map_or_default(|since_ms| format!("{}–", time_of_day(since_ms)));
        let sampled = if entry.is_sampled { format!(" ({})", t.t(Key::ServerSampled)) } else { String::new() };
        format!("{since}{} {}{sampled}", time_of_day(entry.at_ms), incidents::entry(t, entry))
    };
    let mut entries: Vec<&Entry> = incident.parts.iter().collect();
    entries.insert(entries.partition_point(|part| part.at_ms < first.at_ms), first);
    let labels = std::iter::once(Key::PastFirst).chain(std::iter::repeat(Key::PastAlso));
    let mut rows: Vec<(Key, String)> = labels.zip(entries.into_iter().map(seen)).collect();
    for change in past.chronicle.silences_around(incident) {
        rows.push((Key::PastFromOutside, format!("{} {}", between(change), incidents::role_change(t, change))));
    }
    match incident.kind {
        Kind::Lost(_) if past.chronicle.lost_track_ms(incident).is_some() => {
            rows.push((Key::PastEnd, t.t(Key::PastUnknown)));
        }
        Kind::Lost(_) => rows.push((Key::PastEnd, incidents::absence(t, incident))),
        Kind::Short(_) | Kind::Refusal(_) => rows.push((Key::PastEnd, incidents::end(t, incident, time_of_day))),
        Kind::Election { .. } if incident.writes != Writes::Unknown => {
            rows.push((Key::PastEnd, format!("{} {}", time_of_day(time.end), incidents::kind(t, incident))));
        }
        Kind::NoLeader => rows.push((Key::PastEnd, t.t(Key::PastGoesOn))),
        _ => {}
    }

    let (expired, count) = past.chronicle.expired_with(incident);
    if !matches!(incident.kind, Kind::Started(_) | Kind::Short(_)) {
        // The lab goes on sampling when no journal can tell any more whether writes still fail.
        let known_ms = past.chronicle.journaled_until_ms().unwrap_or(past.now_ms).max(incident.from_ms);
        rows.push((Key::PastWritesFact, incidents::writes(t, incident, &time_of_day(incident.from_ms), known_ms)));
    }
    if !matches!(incident.kind, Kind::Started(_) | Kind::Short(_) | Kind::Refusal(_)) {
        rows.push((Key::PastSessions, sessions(past, incident, count)));
    }

    html! {
        <li class={classes!((incident.writes != Writes::LeaderStayed).then_some("is-grave"), is_chosen.then_some("is-chosen"))} data-from={incident.from_ms.to_string()}>
            <header>
                <h3>{ incidents::title(t, incident) }</h3>
                <time>{ date_and_time(incident.from_ms) }</time>
                { show_button(t, props, first.at_ms.saturating_sub(1)) }
            </header>
            { facts(t, rows) }
            { list("incident-sessions", by_host(t, &expired)) }
        </li>
    }
}

/// A host with several sessions stands once. Those with the most come first.
fn by_host(t: &Texts, clients: &[&Client]) -> Vec<Html> {
    let item = |(first, n): (&Client, usize)| match first.host().filter(|_| n > 1) {
        Some(host) => html! { <li>{ named(host.into(), t.fill(Key::PastHost, &[("n", &n)])) }</li> },
        None => html! { <li>{ client(t, first) }</li> },
    };
    client::count_by_host(clients.iter().copied()).into_iter().take(LISTED_HOSTS).map(item).collect()
}

fn sessions(past: &Past<'_>, incident: &Incident, count: usize) -> String {
    let from = if incident.writes == Writes::LeaderStayed { incident.from_ms } else { past.time_of(incident).end };
    let end = from.saturating_add(AFTERMATH_MS);
    // Later expiries belong to the next outage.
    let outages = past.chronicle.incidents.iter().filter(|other| other.is_outage()).map(|other| other.from_ms);
    let to = outages.filter(|next| *next > incident.from_ms).fold(end, i64::min);
    // The servers' clocks and their answers are a little apart.
    let covers = |(begun, ended): &(i64, i64)| {
        *begun <= from.saturating_add(SLACK_MS) && *ended >= to.min(past.now_ms) - SLACK_MS
    };

    match count {
        0 if !past.chronicle.terms.iter().any(covers) => past.t.t(Key::PastSessionsUnknown),
        0 if past.now_ms < to => past.t.t(Key::PastSessionsNoneYet),
        0 if to < end => past.t.t(Key::PastSessionsNoneBefore),
        0 => past.t.t(Key::PastSessionsNone),
        count => match incident.first_expiry_ms {
            Some(at_ms) => past.t.fill(Key::PastSessionsExpiredAt, &[("n", &count), ("time", &time_of_day(at_ms))]),
            None => past.t.fill(Key::PastSessionsExpired, &[("n", &count)]),
        },
    }
}

/// Says of which servers the list may lack incidents.
fn witnesses(t: &Texts, IncidentsProps { chronicle, servers, .. }: &IncidentsProps) -> Html {
    let has = |id: ServerId, is_sampled: bool| {
        chronicle.witnesses.iter().any(|one| one.server == id && one.is_sampled == is_sampled)
    };
    let sentence = |(key, is_sampled): (Key, bool)| {
        let ids: Vec<ServerId> =
            servers.iter().copied().filter(|id| !has(*id, false) && has(*id, true) == is_sampled).collect();
        (!ids.is_empty()).then(|| gap(capital(&t.fill(key, &[("servers", &t.servers(&ids))]))))
    };
    [(Key::PastSampled, true), (Key::PastUnheard, false)].into_iter().filter_map(sentence).collect()
}
