//! All that the real servers know about a znode, for its popover.

use super::value::Value;
use super::{client, facts, gap, heading, list, remark};
use crate::browser::live::date_and_time;
use std::rc::Rc;
use yew::prelude::*;
use zebu_core::client::access;
use zebu_core::wire::record::Stat;
use zebu_lab_model::live::lookups::LookupAnswer;
use zebu_lab_model::live::wording as live;
use zebu_lab_model::pictures::tree::kind_name;
use zebu_lab_model::state::State;
use zebu_lab_model::texts::{Key, Texts};
use zebu_live::unknown::Unknown;
use zebu_live::znodes::{ChangeKind, Details, WatchKind, Watcher, Znode, ZnodeChange};

/// The entries of a list that are always shown.
const UNFOLDED: usize = 3;

pub fn view(t: &Texts, answer: &LookupAnswer<Details>) -> Html {
    let details = match answer {
        None => return remark(t.t(Key::LiveReading)),
        Some(Err(why)) => return gap(live::unknown(t, why)),
        Some(Ok(details)) => details,
    };

    let mut parts = match &details.znode {
        Some(znode) => value(t, details, znode),
        None => vec![remark(t.t(Key::ZnodesAbsent))],
    };
    parts.extend(details.owner.iter().flat_map(|owner| [heading(t.t(Key::ZnodeOwner)), client(t, owner)]));
    parts.extend(changes(t, details));
    parts.extend(watchers(t, details));
    parts.extend(details.znode.iter().flat_map(|znode| properties(t, znode)));
    html! { <div class="znode-details" data-testid="znode-details">{ parts }</div> }
}

fn value(t: &Texts, details: &Rc<Details>, znode: &Znode) -> Vec<Html> {
    let Some(data) = &znode.data else {
        return vec![heading(t.t(Key::ZnodesFactValue)), gap(live::unknown(t, &Unknown::Denied))];
    };

    let mut parts = vec![heading(t.fill(Key::ZnodeValue, &[("n", &znode.stat.data_length)]))];
    parts.extend((!data.0.is_empty()).then(|| html! { <Value details={details.clone()}/> }));
    let option = details.shortened_by.clone().filter(|_| !znode.has_whole_data());
    parts.extend(option.map(|option| gap(live::unknown(t, &Unknown::Filtered(option)))));
    parts
}

fn changes(t: &Texts, details: &Details) -> Vec<Html> {
    let title = heading(t.t(Key::ZnodeChanges));
    let history = match &details.history {
        Ok(history) => history,
        Err(why) => return vec![title, gap(live::unknown(t, why))],
    };

    let since = history.since_ms.map_or_else(
        || t.t(Key::ZnodeChangesNoLog),
        |ms| t.fill(Key::ZnodeChangesSince, &[("time", &date_and_time(ms))]),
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
                <details><summary>{ t.fill(Key::LiveMore, &[("n", &later.len())]) }</summary>{ list(class, later) }</details>
            }
        </>
    }
}

fn change(t: &Texts, change: &ZnodeChange) -> Html {
    let key = match (change.kind, &change.child) {
        (ChangeKind::Created, None) => Key::ChangeCreated,
        (ChangeKind::Created, Some(_)) => Key::ChangeChildCreated,
        (ChangeKind::DataSet, _) => Key::ChangeData,
        (ChangeKind::AclSet, _) => Key::ChangeAcl,
        (ChangeKind::Deleted, None) => Key::ChangeDeleted,
        (ChangeKind::Deleted, Some(_)) => Key::ChangeChildDeleted,
        (ChangeKind::SessionEnded, None) => Key::ChangeEnded,
        (ChangeKind::SessionEnded, Some(_)) => Key::ChangeChildEnded,
    };
    let what = t.fill(key, &[("name", &change.child.as_deref().unwrap_or_default())]);
    let who = change.client.as_ref().map_or_else(|| t.t(Key::ChangeByLeader).into(), |by| client(t, by));
    html! { <li><p>{ format!("{what} · {} · zxid {}", date_and_time(change.at_ms), change.zxid) }</p>{ who }</li> }
}

fn watchers(t: &Texts, details: &Details) -> Vec<Html> {
    let watcher = |watcher: &Watcher| {
        let kind = t.t(match watcher.kind {
            WatchKind::Data => Key::ZnodesWatchData,
            WatchKind::Children => Key::ZnodesWatchChildren,
            WatchKind::Persistent => Key::ZnodesWatchPersistent,
            WatchKind::Recursive => Key::ZnodesWatchRecursive,
        });
        let place = if watcher.path == details.path { kind } else { format!("{kind} · {}", watcher.path) };
        html! { <li><p>{ place }</p>{ client(t, &watcher.client) }</li> }
    };
    let (listed, gaps) = (&details.watchers.entries, &details.watchers.gaps);

    let mut parts =
        vec![heading(t.t(Key::ZnodesFactWatchers)), folded(t, "znode-watchers", listed.iter().map(watcher).collect())];
    parts.extend((listed.is_empty() && gaps.is_empty()).then(|| remark(t.t(Key::ZnodeWatchersNone))));
    parts.extend(
        (details.watches > listed.len())
            .then(|| remark(t.fill(Key::LiveMore, &[("n", &(details.watches - listed.len()))]))),
    );
    parts.extend(live::gaps(t, gaps, Key::ZnodeWatchersPartly).into_iter().map(gap));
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
        (Key::ZnodesFactKind, kind_name(t, znode.kind())),
        (Key::ZnodeCreated, moment(stat.czxid, stat.ctime)),
        (Key::ZnodeModified, moment(stat.mzxid, stat.mtime)),
        (
            Key::ZnodeVersions,
            t.fill(
                Key::ZnodeVersionsValue,
                &[("data", &stat.version), ("children", &stat.cversion), ("acl", &stat.aversion)],
            ),
        ),
        (Key::ZnodeChildren, format!("{} · pzxid {}", stat.num_children, stat.pzxid)),
        (Key::ZnodesFactAcl, acl.unwrap_or_else(|| t.t(Key::ZnodesDenied))),
    ];
    vec![heading(t.t(Key::ZnodeStat)), facts(t, rows)]
}

/// Why the znodes of real servers can't be read now.
pub fn problem(state: &State) -> Option<Html> {
    let why = state.live().filter(|live| live.is_now())?.lookups.tree.as_ref()?.as_ref().err()?;
    let words =
        state.texts.fill(Key::ZnodesUnreadable, &[("why", &zebu_lab_model::live::wording::unknown(&state.texts, why))]);
    Some(html! { <p class="live-gap tree-problem" role="status">{ words }</p> })
}
