//! What the clients have to do with znodes: what they watch and request, and of what they were notified.

use super::names::client_of;
use super::replicas::Replica;
use super::{TreeScale, names, recipes};
use crate::history::event_index::Entry;
use crate::pictures::Scene;
use zebu_core::collections::{BTreeMap, BTreeSet};
use zebu_core::error::ZkError;
use zebu_core::id::Zxid;
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::recipe::{Kind, RecipeView, State};
use zebu_core::sim::command::ClientId;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::{ClientView, Place, TranscriptEntry};
use zebu_core::stream::message::{ClientRequest, ClientResponse, Operation, Subject, path_of};
use zebu_core::wire::client as wire;
use zebu_core::wire::client::{EventKind, WatchType};

/// The number of past events that are searched, so that a long run costs no more than a short one.
const SEARCHED: usize = 4_000;

/// The most watched znodes of a server that are looked up.
const WATCHED: usize = 64;

/// So many clients that one znode notifies are a crowd.
const CROWD: usize = 3;

/// What connects a client with a znode.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Tie {
    Watches(WatchType),
    /// The event of its watch is on the way to it.
    Fires,
    /// The last kind of event, and the number of recent ones. In a crowd, the earlier ones count too.
    Notified(EventKind, usize),
    Requests,
    Refused,
}

/// A client's last request.
pub(super) struct LastRequest<'a> {
    pub asked: &'a ClientRequest,
    /// `None` while it is pending.
    pub answer: Option<&'a ClientResponse>,
    pub has_failed: bool,
    pub error: Option<ZkError>,
    pub is_recent: bool,
    /// The answer lacks a change that was committed before the request was sent.
    pub is_stale: bool,
}

pub(super) struct ClientActivity<'a> {
    pub client: &'a ClientView,
    /// `None` if its recipe says more.
    pub request: Option<LastRequest<'a>>,
    pub ties: Vec<(String, Tie)>,
}

impl<'a> ClientActivity<'a> {
    pub fn all(scene: &Scene<'a>, newest: &Replica<'a>, scale: TreeScale) -> Vec<ClientActivity<'a>> {
        let mut all: Vec<_> = scene.view.clients.iter().map(|client| ClientActivity::new(scene, client)).collect();
        if scale == TreeScale::Enlarged {
            count_crowd(scene, &mut all);
            for activity in &mut all {
                activity.add_request(scene, newest);
            }
        }

        for path in watched_paths(scene, scale) {
            for (client, kind) in watchers(scene, path) {
                if let Some(activity) = all.iter_mut().find(|activity| activity.client.id == client) {
                    activity.ties.push((path.into(), Tie::Watches(kind)));
                }
            }
        }

        let is_mistaken = |client: &ClientView| client.paused && recipes::is_mistaken(scene, newest.tree, client);
        let has_rivals = scene.view.clients.iter().any(is_mistaken);
        for ClientActivity { client, ties, .. } in &mut all {
            drop_incidental(scene, client, ties);
            // A notification would distract from a client's end, and from two holders of one lock.
            if client.ended || has_rivals {
                ties.retain(|(_, tie)| !matches!(tie, Tie::Notified(..)));
            }
        }
        all
    }

    fn new(scene: &Scene<'a>, client: &'a ClientView) -> ClientActivity<'a> {
        let fired = event_in_transit(scene, client.id).or_else(|| notification(scene, client.id));
        ClientActivity { client, request: None, ties: Vec::from_iter(fired) }
    }

    /// Whether it was notified in the queue of a lock, and it isn't its turn yet.
    pub fn waits_again(&self) -> bool {
        let is_queued = |recipe: &RecipeView| {
            matches!(recipe.kind, Kind::QueueLock | Kind::ReadLock | Kind::WriteLock) && recipe.state == State::Waiting
        };
        self.client.recipe.as_ref().is_some_and(is_queued) && matches!(self.ties.first(), Some((_, Tie::Notified(..))))
    }

    fn add_request(&mut self, scene: &Scene<'a>, newest: &Replica<'a>) {
        self.request = last_request(scene, newest, self.client);
        self.ties.extend(match &self.request {
            Some(request) if request.is_recent => requested(request),
            Some(_) => None,
            None => assigned(self.client).map(|path| (path, Tie::Requests)),
        });
    }
}

/// The last events, newest first.
pub(super) fn past<'a>(scene: &Scene<'a>) -> impl Iterator<Item = &'a Entry> + use<'a> {
    scene.events.iter().rev().take(SEARCHED)
}

/// The watches on a path. Each server knows only those of its own clients.
pub(super) fn watchers(scene: &Scene<'_>, path: &str) -> Vec<(ClientId, WatchType)> {
    let watches = scene.view.servers.iter().flat_map(|server| scene.world.watches(server.id, path));
    watches.filter_map(|watch| Some((client_of(scene, watch.session)?, watch.kind))).collect()
}

/// Whether a client watches any path, even one without a znode.
pub(super) fn has_watches(scene: &Scene<'_>) -> bool {
    watched_paths(scene, TreeScale::Part).iter().any(|path| !watchers(scene, path).is_empty())
}

/// The paths that may have a watch. Those without a znode are known only from the requests.
fn watched_paths<'a>(scene: &Scene<'a>, scale: TreeScale) -> BTreeSet<&'a str> {
    let mut paths = BTreeSet::new();
    for server in &scene.view.servers {
        let watched = server.tree.iter().filter(|znode| znode.watches > 0);
        paths.extend(watched.take(WATCHED).map(|znode| znode.path.as_str()));
    }

    // The stage is drawn too often to search the past.
    let searched = if scale == TreeScale::Enlarged { SEARCHED } else { 0 };
    let asked = past(scene).take(searched).filter_map(|entry| match &*entry.what {
        TraceEvent::Asked { request, .. } => Some(request),
        _ => None,
    });
    let kept = scene.view.clients.iter().flat_map(|client| &client.transcript).filter_map(TranscriptEntry::request);
    let watching = kept.chain(asked).filter(|request| request.is(Operation::Stat) || request.is(Operation::AddWatch));
    paths.extend(watching.filter_map(names::path_in).take(WATCHED * 4));
    paths
}

/// A watch has left its server when it fires, and the client doesn't know yet.
fn event_in_transit(scene: &Scene<'_>, to: ClientId) -> Option<(String, Tie)> {
    let mut flights = scene.view.flights.iter().filter(|flight| flight.to == Place::Client(to));
    flights.find_map(|flight| match &flight.message.subject {
        Subject::WatchEvent(event) => Some((event.path.to_string(), Tie::Fires)),
        _ => None,
    })
}

fn notification(scene: &Scene<'_>, to: ClientId) -> Option<(String, Tie)> {
    let mut fired = scene.recent.iter().rev().filter_map(|entry| match &*entry.what {
        TraceEvent::WatchFired { client, kind, path } if *client == to => Some((path, *kind)),
        _ => None,
    });
    let last = fired.next()?;
    Some((last.0.clone(), Tie::Notified(last.1, 1 + fired.filter(|earlier| *earlier == last).count())))
}

/// If a znode has just notified a crowd, the subject is how many notifications it takes. So its marks count all of them.
fn count_crowd(scene: &Scene<'_>, all: &mut [ClientActivity<'_>]) {
    let source = |activity: &ClientActivity<'_>| match activity.ties.first()? {
        (path, Tie::Notified(kind, _)) => Some((path.clone(), *kind)),
        _ => None,
    };
    let sources: Vec<_> = all.iter().filter_map(source).collect();
    let is_crowded = |one: &&(String, EventKind)| sources.iter().filter(|other| other == one).count() >= CROWD;
    let Some((crowded, change)) = sources.iter().find(is_crowded) else { return };

    let mut counts = BTreeMap::new();
    for entry in scene.events {
        if let TraceEvent::WatchFired { client, kind, path } = &*entry.what
            && (path, kind) == (crowded, change)
        {
            *counts.entry(*client).or_default() += 1;
        }
    }

    for ClientActivity { client, ties, .. } in all {
        let Some(count) = counts.get(&client.id) else { continue };
        ties.retain(|(path, tie)| path != crowded || !matches!(tie, Tie::Notified(..) | Tie::Fires));
        ties.insert(0, (crowded.clone(), Tie::Notified(*change, *count)));
    }
}

/// Whether an error means that a server didn't allow a request.
pub(super) fn is_refusal(error: ZkError) -> bool {
    !matches!(error, ZkError::ConnectionLoss | ZkError::NoNode)
}

fn requested(request: &LastRequest<'_>) -> Option<(String, Tie)> {
    // Only the answer has the name of a sequential znode.
    let created = request.answer.and_then(ClientResponse::path);
    let error = request.error.or(request.answer.and_then(ClientResponse::rollback));
    let is_refused = request.has_failed && error.is_none_or(is_refusal);
    Some((
        created.or(failed_in_multi(request)).or(names::path_in(request.asked))?.into(),
        if is_refused { Tie::Refused } else { Tie::Requests },
    ))
}

/// The znode of the operation that has made a multi fail.
fn failed_in_multi<'a>(request: &LastRequest<'a>) -> Option<&'a str> {
    let wire::Request::Multi { ops } = request.asked.parsed.as_deref()? else { return None };
    let ClientResponse::Success(wire::Response::Multi(results)) = request.answer? else { return None };

    let cause = wire::OpResult::Error(request.answer?.rollback()?.code());
    let (operation, _) = ops.iter().zip(results).find(|(_, result)| **result == cause)?;
    path_of(operation).filter(|named| zebu_core::tree::path::validate(named).is_ok())
}

/// The persistent znode that a recipe has got for its client.
fn assigned(client: &ClientView) -> Option<String> {
    let recipe = client.recipe.as_ref().filter(|recipe| recipe.kind == Kind::Naming)?;
    Some(names::child(names::parent(&recipe.path)?, names::name(recipe.node.as_ref()?)))
}

fn last_request<'a>(scene: &Scene<'a>, newest: &Replica<'_>, client: &'a ClientView) -> Option<LastRequest<'a>> {
    let last = client.transcript.iter().rfind(|entry| entry.request().is_some())?;
    if client.ended || is_in_recipe(scene, client) {
        return None;
    }

    let (asked, answer) = (last.request()?, last.response());
    let has_failed = last.has_failed() || last.is_rolled_back();
    let mut request =
        LastRequest { asked, answer, has_failed, error: None, is_recent: answer.is_none(), is_stale: false };
    let answered = past(scene).enumerate().find_map(|(age, entry)| match &*entry.what {
        TraceEvent::Answered { client: to, error, zxid, .. } if *to == client.id => Some((age, *error, *zxid)),
        _ => None,
    });
    if let Some((age, error, zxid)) = answered.filter(|_| answer.is_some()) {
        (request.error, request.is_recent) = (error, age < scene.recent.len());
        let missed = last_change(newest, &request).filter(|change| zxid.is_some_and(|seen| seen < *change));
        request.is_stale = missed.is_some_and(|change| was_committed_before_request(scene, client.id, change));
    }
    Some(request)
}

/// Whether a recipe runs, or has ended and no other request has followed.
fn is_in_recipe(scene: &Scene<'_>, client: &ClientView) -> bool {
    let Some(recipe) = &client.recipe else { return false };
    let is_last = |entry: &Entry| match &*entry.what {
        TraceEvent::Recipe { client: of, .. } if *of == client.id => Some(true),
        TraceEvent::Asked { client: of, .. } if *of == client.id => Some(false),
        _ => None,
    };
    !matches!(recipe.state, State::Over | State::Failed) || past(scene).find_map(is_last).unwrap_or(true)
}

/// The last transaction that changed what a read returns.
fn last_change(newest: &Replica<'_>, request: &LastRequest<'_>) -> Option<Zxid> {
    let stat = newest.tree.stat(names::path_in(request.asked)?)?;
    match (request.asked.operation()?, request.error) {
        (Operation::Get | Operation::Stat | Operation::List, Some(ZkError::NoNode)) => Some(stat.czxid),
        (Operation::Get | Operation::Stat, None) => Some(stat.mzxid),
        (Operation::List, None) => Some(stat.pzxid),
        _ => None,
    }
}

fn was_committed_before_request(scene: &Scene<'_>, of: ClientId, change: Zxid) -> bool {
    past(scene).skip_while(|entry| !matches!(&*entry.what, TraceEvent::Asked { client, .. } if *client == of)).any(
        |entry| match &*entry.what {
            TraceEvent::Note { what: ProtocolEvent::Committed { zxid }, .. } => *zxid == change,
            _ => false,
        },
    )
}

/// Leaves out the watches on which a recipe doesn't depend now, and those that it has just set again. They would hide
/// the others. The popover of a znode lists all.
fn drop_incidental(scene: &Scene<'_>, client: &ClientView, ties: &mut Vec<(String, Tie)>) {
    let Some(recipe) = &client.recipe else { return };
    let is_reader = |other: &RecipeView| other.kind == Kind::Members && other.path == recipe.path;
    let has_reader = scene.view.clients.iter().filter_map(|other| other.recipe.as_ref()).any(is_reader);
    let fired =
        ties.iter().find(|(_, tie)| matches!(tie, Tie::Notified(..) | Tie::Fires)).map(|(path, _)| path.clone());

    ties.retain(|(path, tie)| match (recipe.kind, recipe.state, tie) {
        _ if !names::is_in(path, &recipe.path) => true,
        (Kind::Member, ..) if has_reader => false,
        (Kind::Consumer, State::Holding, _) => false,
        (Kind::DoubleBarrier, State::Leaving, Tie::Watches(_)) => names::name(path) != "ready",
        // Its mark says for whom it waits.
        (Kind::Lock | Kind::Election, State::Waiting, Tie::Watches(_)) => true,
        (_, _, Tie::Watches(_)) => fired.as_ref() != Some(path),
        _ => true,
    });
}
