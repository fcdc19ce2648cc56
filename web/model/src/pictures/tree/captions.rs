//! What is written beside a client: its trouble, and its recipe or request.

use super::activity::{self, ClientActivity, LastRequest};
use super::{TreeFacts, TreeLine, names, recipes, sessions};
use crate::texts::{Key, Texts, responses};
use zebu_core::error::ZkError;
use zebu_core::sim::trace::{SessionChange, TraceEvent};
use zebu_core::sim::view::ClientView;
use zebu_core::stream::message::{ClientResponse, Operation};

/// The lines beside a client, the most important first.
pub(super) fn lines(facts: &TreeFacts<'_>, activity: &ClientActivity<'_>) -> Vec<TreeLine> {
    let (scene, client) = (&facts.scene, activity.client);
    let troubles: Vec<_> = troubles(facts, client).into_iter().flatten().map(|key| scene.texts.t(key)).collect();
    let mut lines = Vec::new();
    if !troubles.is_empty() {
        lines.push(TreeLine::new("alarm-text", troubles.join(&scene.texts.t(Key::ListComma))));
    }

    let reconnection = reconnection(facts, client);
    let has_moved = reconnection.is_some();
    lines.extend(reconnection);
    lines.extend(activity.waits_again().then(|| TreeLine::new("bold-text", scene.texts.t(Key::ZnodesNotified))));

    match (&activity.request, &client.recipe) {
        (Some(request), _) if has_moved && !request.is_recent => {}
        (Some(request), _) => lines.extend(request_lines(scene.texts, request)),
        (None, Some(recipe)) if !client.ended => lines.extend(recipes::doing(scene, facts.newest.tree, client, recipe)),
        (None, _) => {}
    }
    lines.extend(refusals(facts, client).filter(|_| activity.request.as_ref().is_some_and(|last| last.has_failed)));

    let is_placed = has_moved || client.recipe.is_some() || !client.connected;
    if let Some(server) = client.server.filter(|_| !is_placed) {
        lines.push(TreeLine::new("soft-text", scene.texts.fill(Key::ZnodesClientAt, &[("id", &server)])).minor());
    }
    lines
}

/// The texts for what is wrong with the client, and with its session.
fn troubles(facts: &TreeFacts<'_>, client: &ClientView) -> [Option<Key>; 2] {
    let session = client.session.and_then(|id| sessions::ending(facts, id));
    let own = match client {
        ClientView { ended: true, .. } if session.is_some() => None,
        ClientView { ended: true, .. } => Some(Key::ZnodesClientStopped),
        ClientView { paused: true, .. } => Some(Key::ZnodesClientPaused),
        ClientView { cut: true, .. } => Some(Key::ZnodesClientCut),
        ClientView { connected: false, session: Some(_), .. } => Some(Key::ZnodesClientDisconnected),
        ClientView { .. } => None,
    };
    [own, session]
}

/// That the client has just continued its session, or replaced an expired one.
fn reconnection(facts: &TreeFacts<'_>, client: &ClientView) -> Option<TreeLine> {
    let texts = facts.scene.texts;
    let text = facts.scene.recent.iter().rev().find_map(|entry| match &*entry.what {
        TraceEvent::Session { client: of, what, .. } if *of == client.id && client.connected => match what {
            SessionChange::Resumed { server } => Some(texts.fill(Key::ZnodesSessionResumed, &[("id", server)])),
            SessionChange::Expired => Some(texts.t(Key::ZnodesSessionNew)),
            SessionChange::Opened | SessionChange::Disconnected | SessionChange::Closed => None,
        },
        _ => None,
    })?;
    Some(TreeLine::new("bold-text", text))
}

/// That several requests were just refused.
fn refusals(facts: &TreeFacts<'_>, of: &ClientView) -> Option<TreeLine> {
    let errors = facts.scene.recent.iter().filter_map(|entry| match &*entry.what {
        TraceEvent::Answered { client, error, response, .. } if *client == of.id => error.or(response.rollback()),
        _ => None,
    });
    let count = errors.filter(|error| activity::is_refusal(*error)).count();
    (count > 1).then(|| TreeLine::new("", facts.scene.texts.fill(Key::ZnodesResultFailures, &[("n", &count)])))
}

fn request_lines(texts: &Texts, request: &LastRequest<'_>) -> [TreeLine; 2] {
    let operation = request.asked.operation();
    let (class, result) = match (request.answer, request.error) {
        (None, _) => ("soft-text", texts.t(Key::ZnodesResultPending)),
        (Some(_), Some(ZkError::NoAuth)) => ("alarm-text", texts.t(Key::ZnodesResultNoPermission)),
        (Some(answer), _) if request.has_failed => ("alarm-text", responses::response(texts, answer)),
        (Some(answer), _) => ("good-text", success(texts, operation, answer)),
    };

    let short = format!(
        "{} {}",
        operation.map_or("", Operation::name),
        names::path_in(request.asked).map_or(String::new(), |path| names::shortened(names::name(path), 7.0))
    );
    let asked = TreeLine::new("", request.asked.line.to_string()).or(short);
    if request.is_stale {
        return [asked, TreeLine::new("bold-text", texts.fill(Key::ZnodesResultStale, &[("result", &result)]))];
    }
    [asked, TreeLine::new(class, result)]
        .map(|line| if request.is_recent { line } else { TreeLine { class: "soft-text", ..line } })
}

fn success(texts: &Texts, operation: Option<Operation>, answer: &ClientResponse) -> String {
    use Operation::{Get, GetAcl, GetAllChildrenNumber, GetEphemerals, List, Multi, MultiRead, Stat, WhoAmI};

    match operation {
        Some(Get | List) => texts.fill(Key::ZnodesResultRead, &[("value", &responses::value(texts, answer))]),
        Some(Stat) => texts.t(Key::ZnodesResultExists),
        Some(GetAcl | GetAllChildrenNumber | GetEphemerals | Multi | MultiRead | WhoAmI) => {
            responses::response(texts, answer)
        }
        _ => texts.t(Key::ZnodesResultDone),
    }
}
