//! All that the real servers know about a znode, for its popover.

use super::value::Value;
use super::{client, facts, gap, heading, list, remark};
use crate::browser::live::date_and_time;
use std::rc::Rc;
use yew::prelude::*;
use zebu_core::client::access;
use zebu_core::wire::record::Stat;
use zebu_lab_model::live::lookups::Answer;
use zebu_lab_model::live::wording as live;
use zebu_lab_model::pictures::tree::kind_name;
use zebu_lab_model::state::State;
use zebu_lab_model::texts::Texts;
use zebu_live::unknown::Unknown;
use zebu_live::znodes::{Change, ChangeKind, Details, WatchKind, Watcher, Znode};

/// The entries of a list that are always shown.
const UNFOLDED: usize = 3;

/// The sections of the popover.
pub fn view(t: &Texts, answer: &Answer<Details>) -> Html {
    let details = match answer {
        None => return remark(t.t("live.reading")),
        Some(Err(why)) => return gap(live::unknown(t, why)),
        Some(Ok(details)) => details,
    };

    let mut parts = match &details.znode {
        Some(znode) => value(t, details, znode),
        None => vec![remark(t.t("znodes.absent"))],
    };
    parts.extend(details.owner.iter().flat_map(|owner| [heading(t.t("znode.owner")), client(t, owner)]));
    parts.extend(changes(t, details));
    parts.extend(watchers(t, details));
    parts.extend(details.znode.iter().flat_map(|znode| properties(t, znode)));
    html! { <div class="znode-details" data-testid="znode-details">{ parts }</div> }
}

fn value(t: &Texts, details: &Rc<Details>, znode: &Znode) -> Vec<Html> {
    let Some(data) = &znode.data else {
        return vec![heading(t.t("znodes.fact.value")), gap(live::unknown(t, &Unknown::Denied))];
    };

    let mut parts = vec![heading(t.fill("znode.value", &[("n", &znode.stat.data_length)]))];
    parts.extend((!data.0.is_empty()).then(|| html! { <Value details={details.clone()}/> }));
    let option = details.shortened_by.clone().filter(|_| !znode.has_whole_data());
    parts.extend(option.map(|option| gap(live::unknown(t, &Unknown::Filtered(option)))));
    parts
}

fn changes(t: &Texts, details: &Details) -> Vec<Html> {
    let title = heading(t.t("znode.changes"));
    let history = match &details.history {
        Ok(history) => history,
        Err(why) => return vec![title, gap(live::unknown(t, why))],
    };

    let since = history.since_ms.map_or_else(
        || t.t("znode.changes.no-log"),
        |ms| t.fill("znode.changes.since", &[("time", &date_and_time(ms))]),
    );
    vec![title, folded(t, "znode-changes", history.changes.iter().map(|one| change(t, one)).collect()), remark(since)]
}

/// A list whose later entries open on demand.
fn folded(t: &Texts, class: &'static str, mut items: Vec<Html>) -> Html {
    let later = items.split_off(items.len().min(UNFOLDED));
    html! {
        <>
            { list(class, items) }
            if !later.is_empty() {
                <details><summary>{ t.fill("live.more", &[("n", &later.len())]) }</summary>{ list(class, later) }</details>
            }
        </>
    }
}

fn change(t: &Texts, change: &Change) -> Html {
    let key = match (change.kind, &change.child) {
        (ChangeKind::Created, None) => "change.created",
        (ChangeKind::Created, Some(_)) => "change.child-created",
        (ChangeKind::DataSet, _) => "change.data",
        (ChangeKind::AclSet, _) => "change.acl",
        (ChangeKind::Deleted, None) => "change.deleted",
        (ChangeKind::Deleted, Some(_)) => "change.child-deleted",
        (ChangeKind::SessionEnded, None) => "change.ended",
        (ChangeKind::SessionEnded, Some(_)) => "change.child-ended",
    };
    let what = t.fill(key, &[("name", &change.child.as_deref().unwrap_or_default())]);
    let who = change.client.as_ref().map_or_else(|| t.t("change.by-leader").into(), |by| client(t, by));
    html! { <li><p>{ format!("{what} · {} · zxid {}", date_and_time(change.at_ms), change.zxid) }</p>{ who }</li> }
}

fn watchers(t: &Texts, details: &Details) -> Vec<Html> {
    let watcher = |watcher: &Watcher| {
        let kind = t.t(match watcher.kind {
            WatchKind::Data => "znodes.watch.data",
            WatchKind::Children => "znodes.watch.children",
            WatchKind::Persistent => "znodes.watch.persistent",
            WatchKind::Recursive => "znodes.watch.recursive",
        });
        let place = if watcher.path == details.path { kind } else { format!("{kind} · {}", watcher.path) };
        html! { <li><p>{ place }</p>{ client(t, &watcher.client) }</li> }
    };
    let (listed, gaps) = (&details.watchers.entries, &details.watchers.gaps);

    let mut parts =
        vec![heading(t.t("znodes.fact.watchers")), folded(t, "znode-watchers", listed.iter().map(watcher).collect())];
    parts.extend((listed.is_empty() && gaps.is_empty()).then(|| remark(t.t("znode.watchers.none"))));
    parts.extend(
        (details.watches > listed.len())
            .then(|| remark(t.fill("live.more", &[("n", &(details.watches - listed.len()))]))),
    );
    parts.extend(live::gaps(t, gaps, "znode.watchers.partly").into_iter().map(gap));
    parts
}

fn properties(t: &Texts, znode: &Znode) -> Vec<Html> {
    let stat = &znode.stat;
    // The server hasn't told it.
    if znode.data.is_none() && *stat == Stat::default() {
        return Vec::new();
    }

    let moment =
        |zxid, ms: i64| if ms == 0 { format!("zxid {zxid}") } else { format!("{} · zxid {zxid}", date_and_time(ms)) };
    let acl = znode.acl.as_ref().map(|acl| acl.iter().map(access::text).collect::<Vec<_>>().join(", "));
    let rows = vec![
        ("znodes.fact.kind", kind_name(t, znode.kind())),
        ("znode.created", moment(stat.czxid, stat.ctime)),
        ("znode.modified", moment(stat.mzxid, stat.mtime)),
        (
            "znode.versions",
            t.fill(
                "znode.versions.value",
                &[("data", &stat.version), ("children", &stat.cversion), ("acl", &stat.aversion)],
            ),
        ),
        ("znode.children", format!("{} · pzxid {}", stat.num_children, stat.pzxid)),
        ("znodes.fact.acl", acl.unwrap_or_else(|| t.t("znodes.denied"))),
    ];
    vec![heading(t.t("znode.stat")), facts(t, rows)]
}

/// Why the znodes of real servers can't be read now.
pub fn problem(state: &State) -> Option<Html> {
    let why = state.live().filter(|live| live.is_now())?.lookups.tree.as_ref()?.as_ref().err()?;
    let words =
        state.texts.fill("znodes.unreadable", &[("why", &zebu_lab_model::live::wording::unknown(&state.texts, why))]);
    Some(html! { <p class="live-gap tree-problem" role="status">{ words }</p> })
}
