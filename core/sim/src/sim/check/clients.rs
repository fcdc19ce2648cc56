//! Checks what clients may rely on: the order of responses, committed writes, and watches.

use super::persistent_watches::PersistentWatches;
use super::real_time::is_write;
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
use zebu_protocol::wire::client::{EventKind, OpResult, Outcome, Request, Response, WatchType, WatcherEvent};

/// What the checks remember about the current session of one client.
#[derive(Clone, Debug, Default, Serialize)]
struct ClientRecord {
    session: Option<SessionId>,
    /// The highest zxid of a response.
    zxid: Zxid,
    /// The xid of the last response.
    answered: i32,
    /// Data watches, each with the zxid of the znode's last change when it was set (zero if the znode did not exist).
    data: BTreeMap<String, Zxid>,
    /// Child watches, each with the zxid of the last change of the znode's children when the watch was set.
    child: BTreeMap<String, Zxid>,
    /// Persistent and recursive watches.
    persistent: PersistentWatches,
}

impl ClientRecord {
    fn remove_watches(&mut self, path: &str, kind: WatchType) {
        if matches!(kind, WatchType::Any | WatchType::Data) {
            self.data.remove(path);
        }
        if matches!(kind, WatchType::Any | WatchType::Children) {
            self.child.remove(path);
        }
    }

    fn on_event(&mut self, event: &WatcherEvent) {
        if event.kind != EventKind::ChildrenChanged {
            self.data.remove(&*event.path);
        }
        if matches!(event.kind, EventKind::ChildrenChanged | EventKind::Deleted) {
            self.child.remove(&*event.path);
        }
        self.persistent.on_event(event);
    }
}

/// A response that a client gets, with its request.
#[derive(Clone, Copy)]
struct AnsweredRequest<'a> {
    client: ClientId,
    /// The server that responds.
    home: ServerId,
    xid: i32,
    zxid: Zxid,
    request: &'a Request,
    outcome: &'a Outcome,
}

/// What a response shows of a znode.
struct Read<'a> {
    path: &'a String,
    sets_watch: bool,
    /// Whether it is about the list of children, and not about the data.
    children: bool,
    /// The zxid of the last change of that part, or zero if there is no such znode.
    changed: Zxid,
}

impl<'a> Read<'a> {
    fn of(request: &'a Request, outcome: &Outcome) -> Option<Read<'a>> {
        match (request, outcome) {
            (Request::GetData { path, watch }, Ok(Response::Data(_, stat)))
            | (Request::Exists { path, watch }, Ok(Response::Stat(stat))) => {
                Some(Read { path, sets_watch: *watch, children: false, changed: stat.mzxid })
            }
            (Request::Exists { path, watch }, Err(ZkError::NoNode)) => {
                Some(Read { path, sets_watch: *watch, children: false, changed: Zxid::ZERO })
            }
            (Request::GetChildren2 { path, watch }, Ok(Response::Children2(_, stat))) => {
                Some(Read { path, sets_watch: *watch, children: true, changed: stat.pzxid })
            }
            _ => None,
        }
    }
}

/// All clients.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct ClientRecords {
    seen: BTreeMap<ClientId, ClientRecord>,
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
                    self.clients.seen.insert(client, ClientRecord::default());
                }
                let seen = self.clients.seen.entry(client).or_default();
                seen.session = Some(*session);
                seen.persistent.on_connect();
            }
            ClientEvent::Answer { xid, zxid, request, outcome } => {
                self.on_response(AnsweredRequest { client, home, xid: *xid, zxid: *zxid, request, outcome });
            }
            ClientEvent::Watch { event, armed, .. } => {
                // After a setWatches, one deletion may be reported twice: for the data and for the children.
                if !armed && !self.model_checks_watches {
                    let why = format!("client {client} gets an event for {}, which it doesn't watch", event.path);
                    self.violate(Rule::WatchOnce, why);
                }
                if let Some(seen) = self.clients.seen.get_mut(&client) {
                    seen.on_event(event);
                }
            }
            ClientEvent::Over(_) => {
                self.clients.seen.remove(&client);
                if let Some(order) = &mut self.real_time {
                    order.on_session_end(client);
                }
            }
            ClientEvent::Disconnected => {
                if let Some(order) = &mut self.real_time {
                    order.on_disconnect(client);
                }
            }
            ClientEvent::Unanswered { .. } | ClientEvent::Auth { .. } => {}
        }
    }

    fn on_response(&mut self, exchange: AnsweredRequest<'_>) {
        let AnsweredRequest { client, home, xid, zxid, request, outcome } = exchange;
        self.check_across_clients(exchange);

        let Some(seen) = self.clients.seen.get_mut(&client) else { return };
        let session = seen.session;
        let last_zxid = seen.zxid;
        let last_xid = seen.answered;
        seen.zxid = zxid.max(last_zxid);
        seen.answered = xid;
        seen.persistent.on_response(zxid, request, outcome);
        if let (Request::RemoveWatches { path, kind }, Ok(_)) = (request, outcome) {
            seen.remove_watches(path, *kind);
        }

        if zxid < last_zxid {
            let why = format!(
                "client {client} gets a response as of {zxid} from server {home}, but has already seen {last_zxid}"
            );
            self.violate(Rule::SessionOrder, why);
        }
        if xid <= last_xid {
            let why = format!("client {client}: response {xid} arrives out of order, after response {last_xid}");
            self.violate(Rule::SessionOrder, why);
        }

        if is_write(request)
            && outcome.is_ok()
            && let Some(session) = session
        {
            self.on_successful_write(exchange, session);
        }

        // The model checks watches more precisely: access lists may suppress an event.
        if !self.model_checks_watches {
            self.check_reads(client, request, outcome);
        }
    }

    /// Compares a response with what all clients know, if the sweep checks that.
    fn check_across_clients(&mut self, exchange: AnsweredRequest<'_>) {
        let AnsweredRequest { client, xid, zxid, request, outcome, .. } = exchange;
        if let Some(order) = &mut self.real_time
            && let Err(why) = order.on_response(client, xid, zxid, request, outcome)
        {
            self.violate(Rule::RealTimeOrder, why);
        }
        if let Some(ledger) = &mut self.ledger
            && let Err(why) = ledger.on_response(client, request, outcome)
        {
            self.violate(Rule::ObjectsHold, why);
        }
    }

    fn on_successful_write(&mut self, exchange: AnsweredRequest<'_>, session: SessionId) {
        let AnsweredRequest { client, home, xid, zxid, .. } = exchange;
        self.clients.answered_writes += 1;
        if let Err(why) = self.history.answers(zxid, session, xid) {
            let why = format!("client {client}'s request {xid} was answered by server {home}, but {why}");
            self.violate(Rule::AnswerIsCommitted, why);
        }
    }

    /// Checks a single read, or each one of a `multiRead`.
    fn check_reads(&mut self, client: ClientId, request: &Request, outcome: &Outcome) {
        let (Request::MultiRead { ops }, Ok(Response::Multi(results))) = (request, outcome) else {
            self.check_read(client, request, outcome);
            return;
        };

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

    /// Checks that no read shows a change of a watched znode before the client has got the event for that change.
    fn check_read(&mut self, client: ClientId, request: &Request, outcome: &Outcome) {
        let Some(Read { path, sets_watch, children, changed: now }) = Read::of(request, outcome) else { return };
        let Some(seen) = self.clients.seen.get_mut(&client) else { return };

        let armed = if children { &mut seen.child } else { &mut seen.data };
        let known = armed.get(path).copied();
        if sets_watch {
            armed.insert(path.clone(), now);
        }
        let persistent = seen.persistent.read(path, now, children);

        // An access list may have kept the event from this client.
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
