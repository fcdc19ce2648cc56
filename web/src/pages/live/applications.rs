//! The view of applications: the queue of each lock, and the busiest clients and paths.

use super::{client, gap, list, named, remark, shown_ms};
use crate::widgets::Button;
use yew::prelude::*;
use zebu_core::stream::{Mirror, Presence};
use zebu_core::tree::Tree;
use zebu_lab_model::action::{Action, LiveAction};
use zebu_lab_model::live::{incidents, wording as live};
use zebu_lab_model::state::State;
use zebu_lab_model::texts::{Key, Texts};
use zebu_live::applications::{Applications, HostSessions, Rate};
use zebu_live::locks::{self, Contender, Lock, Locks, Wish};
use zebu_live::unknown::Gathered;

pub fn view(state: &State) -> Html {
    let t = &state.texts;
    let sections = match state.live().filter(|live| live.is_now()).map(|live| &live.lookups.applications) {
        Some(Some(Ok(all))) => present(t, all),
        Some(Some(Err(why))) => vec![gap(live::unknown(t, why))],
        Some(None) => vec![remark(t.t(Key::LiveReading))],
        None => state.playback.mirror().map(|mirror| past(t, mirror, shown_ms(state))).unwrap_or_default(),
    };
    html! { <div class="live-page applications" data-testid="applications">{ sections }</div> }
}

fn present(t: &Texts, all: &Applications) -> Vec<Html> {
    let locks = all.locks.as_ref().map_or_else(|why| vec![gap(live::unknown(t, why))], |locks| queues(t, locks));
    let mut sections = Vec::from_iter(all.below.as_ref().map(|path| gap(t.fill(Key::AppsBelow, &[("path", path)]))));
    sections.push(section(t, "locks", Key::AppsLocks, locks));
    if !all.hosts.is_empty() {
        sections.push(section(t, "hosts", Key::AppsHosts, vec![hosts(t, &all.hosts)]));
    }

    sections.push(section(t, "clients", Key::AppsClients, bars(t, &all.clients, all.is_counting, &|of| client(t, of))));
    // The same remarks would follow.
    if !all.paths.entries.is_empty() || all.paths.gaps != all.clients.gaps {
        let paths = bars(t, &all.paths, all.is_counting, &|path| path_button(path));
        sections.push(section(t, "paths", Key::AppsPaths, paths));
    }
    sections
}

fn hosts(t: &Texts, all: &[HostSessions]) -> Html {
    let highest = all.first().map_or(1.0, |first| first.opened + first.expired);
    let row = |one: &HostSessions| {
        let name = named(one.host.clone().unwrap_or_else(|| t.t(Key::LiveClientNoAddress)), String::new());
        bar(t, name, &[("writes", Key::AppsOpened, one.opened), ("expired", Key::AppsExpired, one.expired)], highest)
    };
    list("busy-list", all.iter().map(row).collect())
}

/// A stream has the ephemeral znodes of each moment, but no addresses and no reads.
fn past(t: &Texts, mirror: &Mirror, at_ms: i64) -> Vec<Html> {
    let complete = mirror
        .servers
        .iter()
        .filter(|server| mirror.presence(server.id) == Presence::Streamed && server.has_all_ephemerals());
    let newest = complete.max_by_key(|server| {
        server.summary.as_ref().map(|(_, summary)| (summary.status.serving, summary.status.committed))
    });

    let locks = match newest {
        Some(server) => queues(t, &named_locks(&server.tree, at_ms)),
        None => vec![gap(t.t(Key::AppsLocksNotKept))],
    };
    vec![section(t, "locks", Key::AppsLocks, locks), gap(t.t(Key::AppsOnlyNow))]
}

fn named_locks(tree: &Tree, at_ms: i64) -> Locks {
    let mut all = locks::listed(locks::in_tree(tree));
    for contender in all.locks.iter_mut().flat_map(|lock| &mut lock.contenders) {
        let znode = tree.get(&contender.path);
        contender.name = znode.and_then(|znode| locks::name_in(znode.data_slice()?));
        contender.age_ms = znode.map(|znode| at_ms.saturating_sub(znode.stat().ctime));
    }
    all
}

fn section(t: &Texts, name: &'static str, title: Key, parts: Vec<Html>) -> Html {
    html! { <section data-part={name}><h2>{ t.t(title) }</h2>{ parts }</section> }
}

fn path_button(path: &str) -> Html {
    let shown = path.strip_suffix("/*").map_or(path, zebu_core::tree::path::key);
    html! { <Button class="path-link" label={path.to_owned()} action={Action::Live(LiveAction::ShowZnode(shown.into()))}/> }
}

fn queues(t: &Texts, all: &Locks) -> Vec<Html> {
    let mut parts: Vec<Html> = all.locks.iter().map(|lock| queue(t, lock)).collect();
    parts.extend(all.locks.is_empty().then(|| remark(t.t(Key::AppsLocksNone))));
    parts.extend(
        (all.count > all.locks.len()).then(|| remark(t.fill(Key::LiveMore, &[("n", &(all.count - all.locks.len()))]))),
    );
    parts
}

fn queue(t: &Texts, lock: &Lock) -> Html {
    let mut places: Vec<Html> = lock.contenders.iter().map(|one| contender(t, one, lock.is_uncertain)).collect();
    let hidden = (lock.holding + lock.waiting).saturating_sub(places.len());
    places.extend((hidden > 0).then(|| html! { <li class="is-more">{ format!("+{hidden}") }</li> }));
    let about =
        t.fill(if lock.is_uncertain { Key::AppsLockUncertain } else { Key::AppsLockWaiting }, &[("n", &lock.waiting)]);

    html! {
        <div class="lock" key={lock.path.clone()} data-lock={lock.path.clone()}>
            <p>{ path_button(&lock.path) }<span class="quiet">{ about }</span></p>
            { list("lock-queue", places) }
        </div>
    }
}

fn contender(t: &Texts, contender: &Contender, is_uncertain: bool) -> Html {
    let state = t.t(match (contender.wish, contender.holds) {
        _ if is_uncertain => Key::AppsUncertain,
        (Wish::Exclusive, true) => Key::AppsHolds,
        (Wish::Shared, true) => Key::AppsHoldsShared,
        (Wish::Leadership, true) => Key::AppsLeads,
        (Wish::Lease, true) => Key::AppsHoldsLease,
        (Wish::Shared, false) => Key::AppsWaitsShared,
        (Wish::Exclusive | Wish::Leadership | Wish::Lease, false) => Key::AppsWaits,
    });
    let words = contender.name.as_ref().map_or_else(|| state.clone(), |name| format!("{state} · {name}"));
    let age = contender.age_ms.map(|ms| t.fill(Key::AppsAge, &[("time", &incidents::age(t, ms))]));
    html! {
        <li class={if contender.holds { "is-holder" } else { "is-waiting" }}>
            <p>{ words }</p>
            { client(t, &contender.client) }
            <small class="lock-age">{ age }</small>
        </li>
    }
}

fn bars<T>(t: &Texts, all: &Gathered<Rate<T>>, is_counting: bool, name: &dyn Fn(&T) -> Html) -> Vec<Html> {
    let highest = all.entries.first().map_or(1.0, Rate::total);
    let rows = all.entries.iter().map(|rate| {
        let rates = [
            ("reads", Key::AppsReads, rate.reads),
            ("writes", Key::AppsWrites, rate.writes),
            ("packets", Key::AppsPackets, rate.packets),
        ];
        bar(t, name(&rate.of), &rates, highest)
    });

    let mut parts = vec![list("busy-list", rows.collect())];
    if is_counting || (all.entries.is_empty() && all.gaps.is_empty()) {
        parts.push(remark(t.t(if is_counting { Key::AppsCounting } else { Key::AppsIdle })));
    }
    parts.extend(live::gaps(t, &all.gaps, Key::AppsPathsPartly).into_iter().map(gap));
    parts
}

/// Each rate comes with its class and its text.
fn bar(t: &Texts, name: Html, rates: &[(&'static str, Key, f64)], highest: f64) -> Html {
    let kinds = || rates.iter().copied().filter(|(_, _, rate)| *rate > 0.0);
    let number = |rate: f64| if rate < 10.0 { format!("{rate:.1}") } else { format!("{rate:.0}") };
    let words: Vec<String> = kinds().map(|(_, key, rate)| t.fill(key, &[("n", &number(rate))])).collect();
    let pieces = kinds()
        .map(|(class, _, rate)| html! { <i {class} style={format!("width:{:.1}%", rate / highest * 100.0)}></i> });

    html! { <li>{ name }<span class="busy-rate">{ words.join(" · ") }</span><div class="busy-bar">{ pieces.collect::<Html>() }</div></li> }
}
