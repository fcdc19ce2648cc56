//! The table of clients by host, the session that was sought, and the line in Health about a host that is refused.

use super::parts::{bar, path_button, rate_bars};
use super::{client, facts, gap, list, remark};
use crate::widgets::{Button, Dispatch, forms};
use yew::prelude::*;
use zebu_core::id::SessionId;
use zebu_lab_model::action::view_options::ViewAction;
use zebu_lab_model::action::{Action, LiveAction, View};
use zebu_lab_model::live::lookups::Lookups;
use zebu_lab_model::live::{hosts as words, wording as live};
use zebu_lab_model::state::State;
use zebu_lab_model::texts::{Key, Texts};
use zebu_live::applications::Rate;
use zebu_live::client::Client;
use zebu_live::host_table::{Count, FoundSession, HostRow, HostTable, LastRefusal};

/// The titles of [`HostRow::figures`].
const COLUMNS: [Key; 7] = [
    Key::HostsConnections,
    Key::HostsSessions,
    Key::HostsWatches,
    Key::HostsEphemerals,
    Key::HostsRequests,
    Key::HostsOpened,
    Key::HostsExpired,
];

/// A line that leads to the table, if a host is being refused.
pub fn alert(state: &State) -> Html {
    let Some(Some(Ok(table))) = state.live().filter(|live| live.is_now()).map(|live| &live.lookups.refusals) else {
        return Html::default();
    };
    let Some(label) = words::alert(&state.texts, table) else { return Html::default() };

    let action = Action::View(ViewAction::Show(View::Applications));
    html! { <p class="hosts-alert"><Button class="path-link" {label} {action}/></p> }
}

pub fn section(t: &Texts, lookups: &Lookups, send: &Dispatch) -> Html {
    let parts = match &lookups.hosts {
        Some(Ok(table)) => answer(t, table, lookups),
        Some(Err(why)) => vec![gap(live::unknown(t, why))],
        None => vec![remark(t.t(Key::LiveReading))],
    };

    let oninput = send.reform(|event: InputEvent| Action::Live(LiveAction::FindClient(forms::value_at(&event))));
    html! {
        <section data-part="hosts">
            <header>
                <h2>{ t.t(Key::HostsTitle) }</h2>
                <input type="search" value={lookups.sought_client.clone()} {oninput} placeholder={t.t(Key::HostsFind)}
                    aria-label={t.t(Key::HostsFind)} autocomplete="off" spellcheck="false" maxlength="60"/>
            </header>
            { parts }
        </section>
    }
}

fn answer(t: &Texts, table: &HostTable, lookups: &Lookups) -> Vec<Html> {
    let is_search = !lookups.sought_client.trim().is_empty();
    let mut parts = Vec::from_iter(table.session.as_ref().map(|found| session(t, found)));

    if !table.rows.is_empty() {
        parts.push(rows(t, table, lookups, !is_search && table.rows.len() > 1));
    } else if is_search && table.session.is_none() {
        parts.push(remark(t.t(Key::HostsNotFound)));
    } else if !is_search && table.gaps.is_empty() {
        parts.push(remark(t.t(Key::HostsNone)));
    }

    if table.more > 0 {
        let label = t.fill(Key::HostsMore, &[("n", &table.more)]);
        parts.push(
            html! { <Button class="path-link hosts-more" {label} action={Action::Live(LiveAction::MoreHosts)}/> },
        );
    }
    parts.extend(words::gaps(t, table).into_iter().map(gap));
    parts
}

fn rows(t: &Texts, table: &HostTable, lookups: &Lookups, has_total: bool) -> Html {
    let busiest = match &lookups.applications {
        Some(Ok(all)) => &all.clients.entries[..],
        Some(Err(_)) | None => &[],
    };
    let titles: Vec<Html> = COLUMNS.iter().map(|key| html! { <span>{ t.t(*key) }</span> }).collect();
    let all_hosts = t.fill(Key::HostsAll, &[("n", &(table.rows.len() + table.more))]);

    html! {
        <div class="hosts">
            <div class="host-cells host-titles" aria-hidden="true"><span>{ t.t(Key::HostsHost) }</span>{ titles }</div>
            { list("host-rows", table.rows.iter().map(|one| row(t, table, one, busiest)).collect()) }
            if has_total {
                <div class="host-cells host-total"><b>{ all_hosts }</b>{ cells(t, &table.total, [false; 7]) }</div>
            }
        </div>
    }
}

/// A click shows the remedy, the host's largest sessions, and those among the busiest ones.
fn row(t: &Texts, table: &HostTable, row: &HostRow, busiest: &[Rate<Client>]) -> Html {
    let own: Vec<&Rate<Client>> = busiest.iter().filter(|rate| rate.of.host() == Some(row.address.as_str())).collect();
    html! {
        <li key={row.address.clone()} data-host={row.address.clone()} data-tone={words::tone(row)}>
            <details>
                <summary class="host-cells">
                    <b>{ words::name(t, row) }</b>
                    { cells(t, row, table.outstanding(row)) }
                    if let Some(refusal) = &row.refusal {
                        <span class="host-refusal">{ words::refusal(t, refusal) }</span>
                    }
                </summary>
                if let Some(refusal) = &row.refusal {
                    { remedy(t, refusal) }
                }
                { remark(t.t(if row.largest_sessions.is_empty() { Key::HostsNoSessions } else { Key::HostsLargest })) }
                { list("host-sessions", row.largest_sessions.iter().copied().map(session_button).collect()) }
                if !own.is_empty() {
                    { remark(t.t(Key::HostsBusiest)) }
                    { rate_bars(t, &own, &|of| client(t, of)) }
                }
            </details>
        </li>
    }
}

fn remedy(t: &Texts, refusal: &LastRefusal) -> Html {
    match words::remedy(t, refusal.reason) {
        Some(remedy) => html! { <p>{ remedy }</p> },
        None => html! { <p lang="en">{ format!("{}.", refusal.remedy) }</p> },
    }
}

fn session_button(id: SessionId) -> Html {
    let action = Action::Live(LiveAction::FindClient(id.to_string()));
    html! { <li><Button class="path-link" label={id.to_string()} {action}/></li> }
}

fn cells(t: &Texts, row: &HostRow, outstanding: [bool; 7]) -> Vec<Html> {
    let figures = row.figures();
    let cell = |column: usize| {
        let figure = figures[column];
        let class = if outstanding[column] {
            "stands-out"
        } else if figure == Count::exactly(0) {
            "is-zero"
        } else {
            ""
        };
        html! {
            <span {class}>
                <small class="host-label">{ t.t(COLUMNS[column]) }</small>
                <strong>{ figure.to_string() }</strong>
                { note(t, row, COLUMNS[column]) }
            </span>
        }
    };
    (0..COLUMNS.len()).map(cell).collect()
}

/// What stands beside a figure.
fn note(t: &Texts, row: &HostRow, column: Key) -> Html {
    match (column, row.fullest, row.timeouts_ms) {
        (Key::HostsConnections, Some(fullest), _) => html! {
            <span class="host-limit">
                <small>{ words::occupancy(t, fullest) }</small>
                { bar(&[("used", fullest.percent().min(100) as f64)], 100.0) }
            </span>
        },
        (Key::HostsSessions, _, Some(timeouts)) => html! {
            <>
                <small class="host-label">{ t.t(Key::HostsTimeout) }</small>
                <small>{ words::timeouts(t, timeouts) }</small>
            </>
        },
        _ => Html::default(),
    }
}

fn session(t: &Texts, session: &FoundSession) -> Html {
    let paths = session.ephemeral_paths.iter().map(|path| html! { <li>{ path_button(path) }</li> });
    let unlisted = session.unlisted_ephemerals();
    html! {
        <div class="found-session">
            { facts(t, words::session(t, session)) }
            { list("session-paths", paths.collect()) }
            if unlisted > 0 {
                { remark(t.fill(Key::HostsUnlisted, &[("n", &unlisted)])) }
            }
        </div>
    }
}
