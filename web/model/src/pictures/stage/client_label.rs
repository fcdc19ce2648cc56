//! The words beside a client: its last request, and what became of it.

use super::LOOK_BACK;
use super::traffic::requested;
use super::used_watch;
use crate::history::outcomes::OutcomeKind;
use crate::pictures::tree::recipes::is_lock;
use crate::pictures::{Scene, tree};
use crate::texts::{Key, Texts, messages, recipes, responses};
use zebu_core::error::ZkError;
use zebu_core::id::ServerId;
use zebu_core::recipe::{Kind, RecipeView, State};
use zebu_core::sim::command::Command;
use zebu_core::sim::trace::{SessionChange, TraceEvent};
use zebu_core::sim::view::{ClientView, TranscriptEntry};
use zebu_core::stream::message::{ClientRequest, ClientResponse, Operation, Transaction};
use zebu_core::wire::client::{Request, Response};
use zebu_live::znodes::is_within;

pub(super) struct ClientLabel {
    /// Empty if the result is about no request.
    pub request: String,
    pub result: String,
    /// The style class of the result.
    pub class: &'static str,
    /// The client believes that it holds something which the servers have taken away.
    pub is_mistaken: bool,
}

impl ClientLabel {
    pub fn of(scene: &Scene<'_>, client: &ClientView) -> ClientLabel {
        let t = scene.texts;
        let recipe = shown_recipe(scene, client);
        let belief = tree::recipes::belief(scene, client);
        let is_mistaken = belief.is_some_and(|(_, is_mistaken)| is_mistaken);
        let is_silent = client.paused || client.cut;
        if let Some((key, _)) = belief.filter(|_| is_silent || (is_mistaken && recipe.is_some())) {
            let class = if is_mistaken { "alarm-text" } else { "good-text" };
            let request = if is_silent { result(scene, client, recipe).0 } else { String::new() };
            return ClientLabel { request, result: t.t(key), class, is_mistaken };
        }

        if let Some((key, class)) = connection_news(scene, client) {
            return ClientLabel { request: String::new(), result: t.t(key), class, is_mistaken };
        }

        if recipe.is_none()
            && is_idle(client)
            && let Some((request, result, class)) = used_watch::words(scene, client)
        {
            return ClientLabel { request, result, class, is_mistaken };
        }
        if let Some(label) = ClientLabel::after_session(scene, client) {
            return label;
        }

        let (result, class) = match reconnected_to_write(scene, client) {
            Some(id) => (t.fill(Key::RequestMoved, &[("id", &id)]), "good-text"),
            None => result(scene, client, recipe),
        };
        let request = match recipe.map(|recipe| recipe.kind) {
            // The znodes show the queue, and the whole name would take two lines.
            Some(Kind::Lock | Kind::QueueLock) => t.t(Key::RequestLock),
            Some(kind) => recipes::kind(t, kind),
            None => request(t, client),
        };
        ClientLabel { request, result, class, is_mistaken }
    }

    /// The end of a session doesn't wipe out what has become of a request that got no answer.
    fn after_session(scene: &Scene<'_>, client: &ClientView) -> Option<ClientLabel> {
        let last = client.transcript.last().filter(|_| client.ended && client.recipe.is_none())?;
        let (request, response) = last.request().zip(last.response())?;
        if !matches!(response, ClientResponse::NotSent(_) | ClientResponse::Error(ZkError::ConnectionLoss)) {
            return None;
        }

        let t = scene.texts;
        let (result, class) = failure(scene, client, request, response);
        let result = t.fill(Key::RequestAfterSession, &[("result", &result)]);
        Some(ClientLabel { request: responses::short_request(t, request), result, class, is_mistaken: false })
    }
}

/// The recipe that says more than the last request. The client of a lock may also have been asked for something else.
fn shown_recipe<'a>(scene: &Scene<'_>, client: &'a ClientView) -> Option<&'a RecipeView> {
    let recipe = client.recipe.as_ref()?;
    let is_over = recipe.state == State::Over;
    if !is_lock(recipe.kind) {
        return (!is_over).then_some(recipe);
    }

    let path = match client.transcript.last() {
        Some(TranscriptEntry::Request(request, _)) => request.path(),
        Some(TranscriptEntry::WatchEvent(event)) => Some(&*event.path),
        None => None,
    };
    let is_other = path.is_some_and(|path| !is_within(path, &recipe.path));
    let is_recent = scene.recent.iter().any(|entry| match &*entry.what {
        TraceEvent::Asked { client: who, .. } | TraceEvent::WatchFired { client: who, .. } => *who == client.id,
        _ => false,
    });
    if is_other && (is_over || is_recent) { None } else { Some(recipe) }
}

/// What has happened to its connection since its last request succeeded. That success would now mislead.
fn connection_news(scene: &Scene<'_>, client: &ClientView) -> Option<(Key, &'static str)> {
    if client.ended && has_crashed(scene, client) {
        return Some((Key::ServerStopped, "alarm-text"));
    }

    let has_failed = client.transcript.last().is_some_and(TranscriptEntry::has_failed);
    if !is_idle(client) || client.session.is_none() || has_failed {
        return None;
    }
    if !client.connected {
        return Some((Key::RequestNoConnection, "alarm-text"));
    }

    let has_reconnected = scene.recent.iter().rev().find_map(|entry| match &*entry.what {
        TraceEvent::Session { client: who, what: SessionChange::Resumed { .. }, .. } => {
            (*who == client.id).then_some(true)
        }
        TraceEvent::Answered { client: who, .. } | TraceEvent::WatchFired { client: who, .. } => {
            (*who == client.id).then_some(false)
        }
        _ => None,
    })?;
    has_reconnected.then_some((Key::RequestReconnected, "bold-text"))
}

/// A crash doesn't end its session. Only the timeout does.
fn has_crashed(scene: &Scene<'_>, client: &ClientView) -> bool {
    scene.events.iter().rev().take(LOOK_BACK).any(|entry| {
        matches!(*entry.what, TraceEvent::Command { command: Command::KillClient { client: who } } if who == client.id)
    })
}

/// The server that it had to connect to before its last write succeeded. A partition doesn't stop clients.
fn reconnected_to_write(scene: &Scene<'_>, client: &ClientView) -> Option<ServerId> {
    if !is_idle(client) || !client.transcript.last().is_some_and(is_done) {
        return None;
    }

    let mut events = scene.recent.iter().rev();
    let asked = events
        .clone()
        .find(|entry| matches!(&*entry.what, TraceEvent::Asked { client: who, .. } if *who == client.id))?;

    // A request that has waited is sent as soon as the session is resumed.
    events.find_map(|entry| match &*entry.what {
        TraceEvent::Session { client: who, what: SessionChange::Resumed { server }, .. } => {
            (*who == client.id && entry.event == asked.event).then_some(*server)
        }
        _ => None,
    })
}

/// Whether it could send a request, and neither waits for one nor runs a recipe.
fn is_idle(client: &ClientView) -> bool {
    let runs_recipe = client.recipe.as_ref().is_some_and(|recipe| recipe.state != State::Over);
    client.waiting.is_none() && !runs_recipe && !client.ended && !client.paused && !client.cut
}

/// Whether it is a request that has succeeded, and whose response has nothing more to show.
fn is_done(entry: &TranscriptEntry) -> bool {
    use Operation::{Create, Delete, Multi, Reconfig, Set, Sync};

    let Some(request) = entry.confirmed() else { return false };
    // Paxos may have chosen the value of another client.
    let has_value = matches!(entry.response(), Some(ClientResponse::Chosen(_)));
    !has_value && matches!(request.operation(), Some(Set | Create | Delete | Reconfig | Multi | Sync))
}

fn request(t: &Texts, client: &ClientView) -> String {
    // Above a word such as "paused", a request that has been answered would seem to be stuck.
    if client.waiting.is_none() && (client.ended || client.paused || client.cut) {
        return String::new();
    }

    let request = match (&client.waiting, client.transcript.last()) {
        (Some(request), _) | (None, Some(TranscriptEntry::Request(request, _))) => request,
        (None, Some(TranscriptEntry::WatchEvent(_))) => return t.t(Key::RequestNotified),
        (None, None) => return String::new(),
    };
    // The addresses of the members would fill the picture.
    if request.is(Operation::Reconfig) {
        Operation::Reconfig.name().into()
    } else {
        responses::short_request(t, request)
    }
}

/// What became of the request, and the style class for it.
fn result(scene: &Scene<'_>, client: &ClientView, recipe: Option<&RecipeView>) -> (String, &'static str) {
    let t = scene.texts;
    let alarm = |key| (t.t(key), "alarm-text");
    match (recipe, client.transcript.last()) {
        _ if client.ended => alarm(Key::ClientEnded),
        _ if client.paused => alarm(Key::RecipePanelFrozen),
        _ if client.cut => alarm(Key::RecipePanelOff),
        (Some(recipe), _) => {
            let is_good = matches!(recipe.state, State::Holding | State::Over);
            (recipes::state(t, recipe.state), if is_good { "good-text" } else { "bold-text" })
        }
        _ if client.waiting.is_some() && !client.connected => (t.t(Key::RequestWaitingForServer), "bold-text"),
        _ if client.waiting.is_some() => (t.t(Key::RequestWaiting), "bold-text"),
        (_, Some(TranscriptEntry::Request(request, Some(response)))) if response.has_failed() => {
            failure(scene, client, request, response)
        }
        (_, Some(entry)) => match entry.response().and_then(ClientResponse::rollback) {
            Some(cause) => (error(t, &ClientResponse::Error(cause)), "alarm-text"),
            None => (answer(t, entry), "good-text"),
        },
        (_, None) => (t.t(if client.connected { Key::ClientConnected } else { Key::ClientConnecting }), "soft-text"),
    }
}

fn failure(
    scene: &Scene<'_>,
    client: &ClientView,
    request: &ClientRequest,
    response: &ClientResponse,
) -> (String, &'static str) {
    let t = scene.texts;
    let sets_watch = matches!(request.parsed.as_deref(), Some(Request::Exists { watch: true, .. }));
    match (response, fate(scene, client, request)) {
        (ClientResponse::Error(ZkError::NoNode), _) if sets_watch => (t.t(Key::RequestAwaitsZnode), "bold-text"),
        (ClientResponse::Error(ZkError::NoNode), _) if request.is(Operation::Create) => {
            (t.t(Key::RequestNoParent), "alarm-text")
        }
        (ClientResponse::NotSent(_), _)
        | (ClientResponse::Error(ZkError::ConnectionLoss), Some(WriteFate::NotCarriedOut)) => {
            (t.t(Key::RequestNotCarriedOut), "alarm-text")
        }
        (ClientResponse::Error(ZkError::ConnectionLoss), Some(WriteFate::Committed)) => {
            (t.fill(Key::RequestCommittedUnknown, &[("id", &client.id)]), "bold-text")
        }
        (ClientResponse::Error(ZkError::ConnectionLoss), None) => {
            (t.fill(Key::RequestUnknown, &[("id", &client.id)]), "alarm-text")
        }
        _ => (error(t, response), "alarm-text"),
    }
}

/// What the servers have made of a write. Its client may never learn that.
enum WriteFate {
    Committed,
    NotCarriedOut,
}

/// The fate of a client's last request, if it is a write and has been decided.
fn fate(scene: &Scene<'_>, client: &ClientView, request: &ClientRequest) -> Option<WriteFate> {
    let mut past = scene.events.iter().rev().take(LOOK_BACK);
    let asked =
        past.find(|entry| matches!(&*entry.what, TraceEvent::Asked { client: who, .. } if *who == client.id))?;

    let since = scene.outcomes.iter().rev().take_while(|outcome| outcome.moment >= asked.event);
    since.map(|outcome| &outcome.kind).find_map(|kind| {
        // The client may have sent the same request before, and that one may end only now.
        if let OutcomeKind::NotCarriedOut { client: who, request: own, sent_at, .. } = kind {
            return (*who == client.id && own == request && *sent_at == Some(asked.at))
                .then_some(WriteFate::NotCarriedOut);
        }

        // An earlier write of the client may be decided only now.
        kind.write().filter(|write| write.client == Some(client.id) && is_made_by(&write.transaction, request))?;
        match kind {
            OutcomeKind::Committed { .. } | OutcomeKind::Survived { .. } => Some(WriteFate::Committed),
            OutcomeKind::Discarded { .. } => Some(WriteFate::NotCarriedOut),
            _ => None,
        }
    })
}

fn is_made_by(transaction: &Transaction, request: &ClientRequest) -> bool {
    match (request.parsed.as_deref().and_then(requested), transaction) {
        // The name of a sequential znode goes on with its number.
        (Some(Transaction::Write { path: asked, value: wanted }), Transaction::Write { path, value }) => {
            path.starts_with(&asked) && wanted.unwrap_or_default() == value.as_deref().unwrap_or_default()
        }
        (Some(asked), _) => asked == *transaction,
        (None, _) => request.path().is_some() && request.path() == transaction.path(),
    }
}

fn answer(t: &Texts, entry: &TranscriptEntry) -> String {
    match entry {
        TranscriptEntry::WatchEvent(event) => messages::brief_watch_event(t, event),
        TranscriptEntry::Request(_, None) => t.t(Key::RequestWaiting),
        TranscriptEntry::Request(..) if is_done(entry) => t.t(Key::RequestDone),
        TranscriptEntry::Request(_, Some(response)) => match response.data() {
            Some([]) => t.t(Key::RequestEmpty),
            _ if matches!(&**response, ClientResponse::Success(Response::Children(names) | Response::Children2(names, _)) if names.is_empty()) => {
                t.t(Key::RequestNoChildren)
            }
            _ => responses::value(t, response),
        },
    }
}

fn error(t: &Texts, response: &ClientResponse) -> String {
    t.t(match response {
        ClientResponse::Error(ZkError::NoNode) => Key::RequestNoZnode,
        ClientResponse::Error(ZkError::NodeExists) => Key::RequestExists,
        ClientResponse::Error(ZkError::NoAuth) => Key::RequestNotPermitted,
        ClientResponse::Error(ZkError::BadVersion) => Key::RequestWrongVersion,
        ClientResponse::Error(ZkError::SessionExpired) => Key::ClientEnded,
        ClientResponse::LeaderLost => Key::RequestLeaderLost,
        ClientResponse::NoMajority => Key::RequestNoMajority,
        ClientResponse::Aborted(_) => Key::ProtocolStageAborted,
        other => return responses::response(t, other),
    })
}
