//! The view of applications: their hosts, the queue of each lock, the large subtrees and the busiest paths.

use super::parts::{bar, bar_row, path_button, rate_bars};
use super::{client, gap, hosts, list, remark, shown_ms};
use crate::widgets::Dispatch;
use yew::prelude::*;
use zebu_core::stream::{Mirror, Presence};
use zebu_core::tree::Tree;
use zebu_lab_model::live::lookups::{LookupAnswer, Lookups};
use zebu_lab_model::live::{self as model, incidents, wording as live};
use zebu_lab_model::state::State;
use zebu_lab_model::texts::{Key, Texts};
use zebu_live::applications::Applications;
use zebu_live::locks::{self, Contender, Lock, Locks, Wish};
use zebu_live::subtrees::{Subtree, Subtrees};
use zebu_live::unknown::Unknown;

pub fn view(state: &State, send: &Dispatch) -> Html {
    let t = &state.texts;
    let sections = match state.live().filter(|live| live.is_now()) {
        Some(live) => present(t, &live.lookups, send),
        None => state.playback.mirror().map_or_default(|mirror| past(t, mirror, shown_ms(state))),
    };
    html! { <div class="live-page applications" data-testid="applications">{ sections }</div> }
}

fn present(t: &Texts, lookups: &Lookups, send: &Dispatch) -> Vec<Html> {
    let applications = known(t, &lookups.applications);
    let locks = applications.clone().map_or_else(|instead| instead, |all| current_locks(t, all));
    let subtrees = known(t, &lookups.subtrees).map_or_else(|instead| instead, |all| subtrees(t, all));

    let mut sections = vec![
        hosts::section(t, lookups, send),
        section(t, "locks", Key::AppsLocks, locks),
        section(t, "subtrees", Key::AppsSubtrees, subtrees),
    ];
    // Without a quorum there are no requests, and the other sections say why.
    if let Ok(all) = applications
        && all.locks != Err(Unknown::NotServing)
    {
        sections.push(section(t, "paths", Key::AppsPaths, paths(t, all)));
    }
    sections
}

/// An answer, or what to show in its place.
fn known<'a, T>(t: &Texts, answer: &'a LookupAnswer<T>) -> Result<&'a T, Vec<Html>> {
    match answer {
        Some(Ok(answer)) => Ok(answer),
        Some(Err(why)) => Err(vec![gap(live::unknown(t, why))]),
        None => Err(vec![remark(t.t(Key::LiveReading))]),
    }
}

fn current_locks(t: &Texts, all: &Applications) -> Vec<Html> {
    let mut parts = all.locks.as_ref().map_or_else(|why| vec![gap(live::unknown(t, why))], |locks| queues(t, locks));
    parts.extend(all.below.as_ref().map(|path| gap(t.fill(Key::AppsBelow, &[("path", path)]))));
    parts
}

/// A bar is the subtree's share of the znodes, or of the data if that is larger. Its new znodes have a colour.
fn subtrees(t: &Texts, all: &Subtrees) -> Vec<Html> {
    let share = |part: u64, whole: u64| part as f64 / whole.max(1) as f64;
    let row = |Subtree { path, size }: &Subtree| {
        let of_data = if all.by_bytes.is_empty() { 0.0 } else { share(size.bytes, all.total.bytes) };
        let length = share(size.znodes, all.total.znodes).max(of_data);
        let new = length * share(size.new_znodes, size.znodes);
        bar_row(
            path_button(path),
            &model::hosts::size(t, *size, all.is_complete),
            bar(&[("old", length - new), ("new", new)], 1.0),
        )
    };

    let total = model::hosts::size(t, all.total, all.is_complete).join(" · ");
    let key = if all.is_complete { Key::AppsSubtreesTotal } else { Key::AppsSubtreesIncomplete };
    let mut parts =
        vec![list("busy-list", all.named().into_iter().map(row).collect()), remark(t.fill(key, &[("size", &total)]))];
    if all.protected_znodes > 0 {
        parts.push(gap(t.fill(Key::AppsSubtreesProtected, &[("n", &all.protected_znodes)])));
    }
    parts
}

fn paths(t: &Texts, Applications { paths, is_counting, .. }: &Applications) -> Vec<Html> {
    let mut parts = vec![rate_bars(t, &Vec::from_iter(&paths.entries), &|path| path_button(path))];
    if *is_counting || (paths.entries.is_empty() && paths.gaps.is_empty()) {
        parts.push(remark(t.t(if *is_counting { Key::AppsCounting } else { Key::AppsIdle })));
    }
    parts.extend(live::gaps(t, &paths.gaps, Key::AppsPathsPartly).into_iter().map(gap));
    parts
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
