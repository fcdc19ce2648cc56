//! Checks what clients may rely on: the order of responses, committed writes, and watches.

use super::persistent_watches::PersistentWatches;
use crate::sim::check::Checks;
use crate::sim::command::ClientId;
use crate::sim::rule::Rule;
use alloc::format;
use alloc::string::String;
use serde::Serialize;
use zebu_client::client::{ClientError, ClientEvent};
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::error::ZkError;
use zebu_protocol::id::{ServerId, SessionId, Zxid};
use zebu_protocol::time::Instant;
use zebu_protocol::wire::client::{EventKind, OpResult, Request, Response, WatchType};

/// The state of one client.
#[derive(Clone, Debug, Default, Serialize)]
struct Seen {
    session: Option<SessionId>,
    /// The highest zxid of a response.
    zxid: Zxid,
    /// The xid of the last response.
    answered: i32,
    /// Data watches, each with the zxid of the znode's last change when it was set (zero if the znode did not exist).
    data: BTreeMap<String, Zxid>,
    /// Child watches, likewise.
    child: BTreeMap<String, Zxid>,
    /// Persistent and recursive watches.
    persistent: PersistentWatches,
}

/// All clients.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Clients {
    seen: BTreeMap<ClientId, Seen>,
    /// The number of successful writes.
    pub answered_writes: u64,
}

impl Checks {
    /// The number of writes that were answered without an error.
    pub fn answered_writes(&self) -> u64 {
        self.clients.answered_writes
    }

    pub(crate) fn on_client_error(&mut self, client: ClientId, error: &ClientError) {
        self.violate(Rule::SessionOrder, format!("client {client}: {error}"));
    }

    /// A client sends a request.
    pub(crate) fn on_request(&mut self, client: ClientId, xid: i32, request: &Request) {
        if let Some(order) = &mut self.real_time {
            order.on_request(client, xid, request);
        }
        if let Some(ledger) = &mut self.ledger {
            ledger.on_request(request);
        }
    }

    /// A client gets a response or an event.
    pub(crate) fn on_client_event(&mut self, _: Instant, client: ClientId, home: ServerId, event: &ClientEvent) {
        match event {
            ClientEvent::Connected { session, fresh, .. } => {
                if *fresh {
                    self.clients.seen.insert(client, Seen::default());
                }
                let seen = self.clients.seen.entry(client).or_default();
                seen.session = Some(*session);
                seen.persistent.on_connect();
            }
            ClientEvent::Answer { xid, zxid, request, outcome } => {
                self.answer(client, home, *xid, *zxid, request, outcome);
            }
            ClientEvent::Watch { event, armed, .. } => {
                // After a setWatches, one deletion may be reported twice: for the data and for the children.
                if !armed && !self.model_checks_watches {
                    let why = format!("client {client} gets an event for {}, which it doesn't watch", event.path);
                    self.violate(Rule::WatchOnce, why);
                }
                if let Some(seen) = self.clients.seen.get_mut(&client) {
                    if event.kind != EventKind::ChildrenChanged {
                        seen.data.remove(&*event.path);
                    }
                    if matches!(event.kind, EventKind::ChildrenChanged | EventKind::Deleted) {
                        seen.child.remove(&*event.path);
                    }
                    seen.persistent.on_event(event);
                }
            }
            ClientEvent::Over(_) => {
                self.clients.seen.remove(&client);
            }
            ClientEvent::Unanswered { .. } | ClientEvent::Auth { .. } | ClientEvent::Disconnected => {}
        }
        if let (Some(order), ClientEvent::Over(_) | ClientEvent::Disconnected) = (&mut self.real_time, event) {
            order.on_disconnect(client, matches!(event, ClientEvent::Over(_)));
        }
    }

    fn answer(
        &mut self,
        client: ClientId,
        home: ServerId,
        xid: i32,
        zxid: Zxid,
        request: &Request,
        outcome: &Result<Response, ZkError>,
    ) {
        if let Some(Err(why)) = self.real_time.as_mut().map(|o| o.on_response(client, xid, zxid, request, outcome)) {
            self.violate(Rule::RealTimeOrder, why);
        }
        if let Some(Err(why)) = self.ledger.as_mut().map(|ledger| ledger.on_response(client, request, outcome)) {
            self.violate(Rule::ObjectsHold, why);
        }
        let Some(seen) = self.clients.seen.get_mut(&client) else { return };
        let (before, number) = (seen.zxid, seen.answered);
        seen.zxid = zxid.max(before);
        seen.answered = xid;
        seen.persistent.on_response(zxid, request, outcome);
        if let (Request::RemoveWatches { path, kind }, Ok(_)) = (request, outcome) {
            if matches!(kind, WatchType::Any | WatchType::Data) {
                seen.data.remove(path);
            }
            if matches!(kind, WatchType::Any | WatchType::Children) {
                seen.child.remove(path);
            }
        }
        let session = seen.session;
        if zxid < before {
            let why = format!(
                "client {client} gets a response as of {zxid} from server {home}, but has already seen {before}"
            );
            self.violate(Rule::SessionOrder, why);
        }
        if xid <= number {
            self.violate(
                Rule::SessionOrder,
                format!("client {client}: response {xid} arrives out of order, after response {number}"),
            );
        }
        let writes = matches!(
            request,
            Request::Create { .. } | Request::Delete { .. } | Request::SetData { .. } | Request::Multi { .. }
        );
        if writes
            && outcome.is_ok()
            && let Some(session) = session
        {
            self.clients.answered_writes += 1;
            if let Err(why) = self.history.answers(zxid, session, xid) {
                let why = format!("client {client}'s request {xid} was answered by server {home}, but {why}");
                self.violate(Rule::AnswerIsCommitted, why);
            }
        }
        match (request, outcome) {
            // The model checks watches more precisely: access lists may suppress an event.
            _ if self.model_checks_watches => {}
            (Request::MultiRead { ops }, Ok(Response::Multi(results))) => {
                if ops.len() != results.len() {
                    let why = format!("client {client} gets {} results for {} reads", results.len(), ops.len());
                    self.violate(Rule::SessionOrder, why);
                }
                for (op, result) in ops.iter().zip(results) {
                    if let OpResult::Data(data, stat) = result {
                        self.check_read(client, op, &Ok(Response::Data(data.clone(), *stat)));
                    }
                }
            }
            (request, outcome) => self.check_read(client, request, outcome),
        }
    }

    /// If a read shows new data, a watch on the old data must have fired before.
    fn check_read(&mut self, client: ClientId, request: &Request, outcome: &Result<Response, ZkError>) {
        let (path, watch, now, children) = match (request, outcome) {
            (Request::GetData { path, watch }, Ok(Response::Data(_, stat))) => (path, *watch, stat.mzxid, false),
            (Request::Exists { path, watch }, Ok(Response::Stat(stat))) => (path, *watch, stat.mzxid, false),
            (Request::Exists { path, watch }, Err(ZkError::NoNode)) => (path, *watch, Zxid::ZERO, false),
            (Request::GetChildren2 { path, watch }, Ok(Response::Children2(_, stat))) => {
                (path, *watch, stat.pzxid, true)
            }
            _ => return,
        };
        let Some(seen) = self.clients.seen.get_mut(&client) else { return };
        let armed = if children { &mut seen.child } else { &mut seen.data };
        let known = armed.get(path).copied();
        if watch {
            armed.insert(path.clone(), now);
        }
        let persistent = seen.persistent.read(path, now, children);
        if self.history.is_restricted(path) {
            return;
        }
        if let Some(known) = known
            && known != now
        {
            let why =
                format!("client {client} reads {path} as of {now}; its watch was set at {known} and has not fired");
            self.violate(Rule::WatchOnce, why);
        }
        if let Err(since) = persistent {
            let why = format!(
                "client {client} reads {path} as of {now}; its persistent watch has not reported any change there since {since}"
            );
            self.violate(Rule::WatchOnce, why);
        }
    }
}
