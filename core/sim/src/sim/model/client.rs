//! The model of one client: checks each response and each event that it gets.

use super::watch::{ClientWatches, ServerWatches};
use super::{CommittedState, Counts, Finding, PendingWrite, wrong_answer};
use crate::sim::rule::Rule;
use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use zebu_protocol::error::ZkError;
use zebu_protocol::id::{SessionId, Zxid};
use zebu_protocol::wire::client::{
    AddWatchMode, AuthInfo, ConnectRequest, ConnectResponse, OpResult, Outcome, ReplyHeader, Request, RequestHeader,
    Response, WatchLists, WatcherEvent, xid,
};
use zebu_protocol::wire::jute::DecodeError;
use zebu_protocol::wire::op::OpCode;
use zebu_protocol::wire::record::Id;

fn wrong_event<T>(why: String) -> Result<T, Finding> {
    Err((Rule::WatchesTellAll, why))
}

/// A client, across all its connections.
#[derive(Clone, Debug, Default)]
pub(super) struct ClientModel {
    session: Option<SessionId>,
    /// The highest zxid of a response in this session.
    seen: i64,
    /// The session timeout that it was granted last.
    granted: i32,
    wanted: ClientWatches,
    connection: Option<Connection>,
}

/// One connection.
#[derive(Clone, Debug)]
struct Connection {
    conn: u64,
    /// The session timeout that it requests, until the handshake is complete.
    wishes: Option<i32>,
    auth: Vec<Id>,
    pending: VecDeque<(i32, Request)>,
    armed: ServerWatches,
    /// The number of transactions that were checked against the watches.
    followed: usize,
    /// Events of the last of these transactions that are still to come.
    due: Vec<WatcherEvent>,
    unordered: bool,
    /// Events that came before the response to setWatches.
    early: Vec<WatcherEvent>,
    /// The zxid of the transaction that caused the last event.
    last_event: i64,
}

impl ClientModel {
    pub fn sent(&mut self, conn: u64, frame: Bytes, committed: &mut CommittedState) -> Result<(), Finding> {
        if self.connection.as_ref().is_none_or(|connection| connection.conn != conn) {
            return self.greets(conn, frame, committed);
        }
        let Some(connection) = &mut self.connection else { return Ok(()) };
        let read = RequestHeader::decode(frame).and_then(|(header, body)| {
            let op = OpCode::from_code(header.op);
            Ok((header.xid, op.map(|op| Request::decode(op, body)).transpose()?))
        });
        let (number, request) = match read {
            Ok((number, Some(request))) => (number, request),
            Ok((number, None)) => return wrong_answer(format!("its request {number} has an unknown operation code")),
            Err(e) => return wrong_answer(format!("it sends an invalid request: {e}")),
        };
        match &request {
            // Answered at once, before other pending requests.
            Request::Ping => return Ok(()),
            Request::Auth { scheme, auth } if scheme == "digest" => {
                // A repeated identity adds nothing.
                let proved = digest(auth.as_deref().unwrap_or_default()).filter(|id| !connection.auth.contains(id));
                connection.auth.extend(proved);
                return Ok(());
            }
            Request::SetWatches { relative, data, exist, child } => {
                let lists = (data, exist, child);
                check_wanted(&self.wanted, self.seen, *relative, lists, (&Vec::new(), &Vec::new()))?;
            }
            Request::SetWatches2(lists) => {
                let WatchLists { relative, data, exist, child, persistent, recursive } = &**lists;
                let lists = (data, exist, child);
                check_wanted(&self.wanted, self.seen, *relative, lists, (persistent, recursive))?;
            }
            request if is_write(request) => {
                let asked = PendingWrite { request: request.clone(), auth: connection.auth.clone(), conn };
                if let Some(session) = self.session {
                    committed.asked.insert((session, number), asked);
                }
            }
            _ => {}
        }
        connection.pending.push_back((number, request));
        Ok(())
    }

    fn greets(&mut self, conn: u64, frame: Bytes, committed: &mut CommittedState) -> Result<(), Finding> {
        let hello = match ConnectRequest::decode(frame) {
            Ok(hello) => hello,
            Err(e) => return wrong_answer(format!("its first frame is not a connect request: {e}")),
        };
        if hello.session != SessionId(0) {
            committed.conns.entry(hello.session).or_default().insert(conn);
            if hello.last_zxid_seen.0 < self.seen {
                let why = format!("it claims to have seen {}, but has seen {}", hello.last_zxid_seen, Zxid(self.seen));
                return wrong_answer(why);
            }
        }
        self.connection = Some(Connection {
            conn,
            wishes: Some(hello.timeout_ms),
            auth: alloc::vec![Id { scheme: "ip".into(), id: super::users::ADDRESS.into() }],
            pending: VecDeque::new(),
            armed: ServerWatches::default(),
            followed: 0,
            due: Vec::new(),
            unordered: false,
            early: Vec::new(),
            last_event: 0,
        });
        Ok(())
    }

    pub fn received(
        &mut self,
        conn: u64,
        frame: Bytes,
        committed: &mut CommittedState,
        counts: &mut Counts,
    ) -> Result<(), Finding> {
        let Some(connection) = self.connection.as_mut().filter(|connection| connection.conn == conn) else {
            return Ok(());
        };
        let unreadable = |e: DecodeError| (Rule::AnswersAreRight, format!("it gets an invalid response: {e}"));
        if let Some(wished) = connection.wishes.take() {
            let hello = ConnectResponse::decode(frame).map_err(unreadable)?;
            if hello.timeout_ms == 0 {
                return Ok(());
            }
            // Also if the session is resumed, whatever timeout it had before.
            let should = match committed.timeouts {
                (shortest, _) if wished < shortest => shortest,
                (_, longest) if wished > longest => longest,
                _ => wished,
            };
            if hello.timeout_ms != should {
                let why =
                    format!("it requests a timeout of {wished} ms and gets {}, expected {should}", hello.timeout_ms);
                return wrong_answer(why);
            }
            if Some(hello.session) != self.session {
                self.session = Some(hello.session);
                (self.seen, self.wanted) = (0, ClientWatches::default());
                committed.conns.entry(hello.session).or_default().insert(conn);
            } else if self.granted != should {
                counts.retimed += 1;
            }
            self.granted = should;
            return Ok(());
        }
        let (header, body) = ReplyHeader::decode(frame).map_err(unreadable)?;
        if header.xid == xid::EVENT {
            let event = WatcherEvent::decode(body).map_err(unreadable)?;
            self.wanted.on_event(&event);
            counts.events += 1;
            return connection.event(event, header.zxid, committed);
        }
        if header.xid == xid::AUTH {
            // Answered at once, before other pending requests.
            return match (header.zxid.0, header.err) {
                (0, 0) => Ok(()),
                (zxid, code) => wrong_answer(format!("its auth packet gets error code {code} and zxid {}", Zxid(zxid))),
            };
        }
        self.seen = self.seen.max(header.zxid.0);
        if header.xid == xid::PING {
            return Ok(());
        }
        let Some((number, request)) = connection.pending.pop_front() else {
            return wrong_answer(format!("it gets response {}, but no request is pending", header.xid));
        };
        if number != header.xid {
            return wrong_answer(format!("it gets response {} instead of {number}", header.xid));
        }
        let outcome = match header.err {
            0 => Ok(Response::decode(request.op(), body).map_err(unreadable)?),
            code => Err(ZkError::from_code(code).ok_or((Rule::AnswersAreRight, format!("unknown error code {code}")))?),
        };
        let Some(session) = self.session else { return Ok(()) };
        connection.answer(session, number, header.zxid.0, &request, outcome.clone(), committed, counts)?;
        self.wanted.registered(&request, &outcome);
        Ok(())
    }
}

/// The watches that a client sets again at another server must be those that it has, as of its last response.
fn check_wanted(
    wanted: &ClientWatches,
    seen: i64,
    relative: Zxid,
    lists: (&Vec<String>, &Vec<String>, &Vec<String>),
    lasting: (&Vec<String>, &Vec<String>),
) -> Result<(), Finding> {
    if relative.0 != seen {
        // An event is no response: another event of the same transaction may still come.
        let why = format!("it restores its watches as of {relative}, but its last response was as of {}", Zxid(seen));
        return wrong_event(why);
    }
    let brought = ClientWatches {
        data: lists.0.iter().cloned().collect(),
        exist: lists.1.iter().cloned().collect(),
        child: lists.2.iter().cloned().collect(),
        persistent: lasting.0.iter().cloned().collect(),
        recursive: lasting.1.iter().cloned().collect(),
    };
    if brought == *wanted {
        return Ok(());
    }
    wrong_event(format!("it restores the watches {brought:?}, expected {wanted:?}"))
}

impl Connection {
    /// The event must be the next one that the committed transactions cause on this connection.
    fn event(&mut self, event: WatcherEvent, zxid: Zxid, committed: &CommittedState) -> Result<(), Finding> {
        if matches!(self.pending.front(), Some((_, Request::SetWatches { .. } | Request::SetWatches2(_)))) {
            self.early.push(event);
            return Ok(());
        }
        while self.due.is_empty() {
            if self.followed >= committed.order.len() {
                return wrong_event(format!("it got {event:?}, which no change caused"));
            }
            self.follow(committed);
        }
        let at = self.due.iter().position(|due| *due == event).filter(|at| *at == 0 || self.unordered);
        let Some(at) = at else {
            let due = Zxid(self.last_event);
            return wrong_event(format!("it got {event:?}, expected one of the events of {due}: {:?}", self.due));
        };
        if zxid.0 != -1 && zxid.0 != self.last_event {
            return wrong_event(format!("it got {event:?} with zxid {zxid}, expected {}", Zxid(self.last_event)));
        }
        self.due.remove(at);
        Ok(())
    }

    /// Checks the next transaction against the watches.
    fn follow(&mut self, committed: &CommittedState) {
        let placed = &committed.order[self.followed];
        self.followed += 1;
        for change in &placed.changes {
            self.due.extend(self.armed.fire(change, &self.auth));
        }
        if !self.due.is_empty() {
            (self.last_event, self.unordered) = (placed.zxid, placed.unordered);
        }
    }

    /// Before a response with `zxid`, all events up to it must have come.
    fn reach(&mut self, zxid: i64, committed: &CommittedState) -> Result<(), Finding> {
        loop {
            if !self.due.is_empty() && self.last_event <= zxid {
                let (due, shown) = (Zxid(self.last_event), Zxid(zxid));
                return wrong_event(format!(
                    "it got a response as of {shown} before the events of {due}: {:?}",
                    self.due
                ));
            }
            match committed.order.get(self.followed) {
                Some(placed) if placed.zxid <= zxid => self.follow(committed),
                _ => return Ok(()),
            }
        }
    }

    /// No event may come before a read that shows an older state. It may overtake the response to a write or a sync.
    fn check_not_overtaken(&self, zxid: i64) -> Result<(), Finding> {
        if self.last_event > zxid {
            let (event, shown) = (Zxid(self.last_event), Zxid(zxid));
            return wrong_event(format!("it got a response as of {shown} after an event of {event}"));
        }
        Ok(())
    }

    #[expect(clippy::too_many_arguments, reason = "everything that belongs to one answer")]
    fn answer(
        &mut self,
        session: SessionId,
        number: i32,
        zxid: i64,
        request: &Request,
        outcome: Outcome,
        committed: &CommittedState,
        counts: &mut Counts,
    ) -> Result<(), Finding> {
        counts.errors += u64::from(outcome.is_err());
        if is_write(request) {
            self.reach(zxid, committed)?;
            counts.writes += 1;
            return match committed.at(zxid) {
                Some(placed) if (placed.session, placed.cxid) != (session, number) => {
                    wrong_answer(format!("the response to {request:?} has the zxid of another request, {}", Zxid(zxid)))
                }
                Some(placed) if placed.outcome == outcome => Ok(()),
                Some(placed) => {
                    let should = &placed.outcome;
                    let at = Zxid(zxid);
                    wrong_answer(format!("the response to {request:?} at {at} is {outcome:?}, expected {should:?}"))
                }
                None => {
                    wrong_answer(format!("the response to {request:?} has zxid {}, which is not committed", Zxid(zxid)))
                }
            };
        }
        if zxid > committed.last() && Zxid(zxid).counter() != 0 {
            let (at, last) = (Zxid(zxid), Zxid(committed.last()));
            return wrong_answer(format!("the response to {request:?} is as of {at}, but the last commit is {last}"));
        }
        if !matches!(request, Request::Sync { .. }) {
            self.check_not_overtaken(zxid)?;
        }
        match request {
            Request::SetWatches { relative, data, exist, child } => {
                let (data, exist, child) = (data.clone(), exist.clone(), child.clone());
                let lists = WatchLists { relative: *relative, data, exist, child, ..WatchLists::default() };
                return self.set_again(zxid, &lists, &outcome, committed, counts);
            }
            Request::SetWatches2(lists) => return self.set_again(zxid, lists, &outcome, committed, counts),
            _ => {}
        }
        self.reach(zxid, committed)?;
        let should = match request {
            Request::AddWatch { .. } => Ok(Response::Code(0)),
            Request::CheckWatches { path, kind } | Request::RemoveWatches { path, kind } => {
                let remove = request.op() == OpCode::RemoveWatches;
                if self.armed.find(path, *kind, remove) { Ok(Response::Empty) } else { Err(ZkError::NoWatcher) }
            }
            Request::WhoAmI => Ok(Response::Identities(shown(&self.auth))),
            request => match committed.tree.read(zxid, session, &self.auth, request) {
                Some(should) => should,
                None => return wrong_answer(format!("{request:?} is not known to the model")),
            },
        };
        let outcome = sorted(outcome);
        counts.reads += 1;
        if outcome != should {
            let at = Zxid(zxid);
            return wrong_answer(format!("the response to {request:?} at {at} is {outcome:?}, expected {should:?}"));
        }
        self.register(request, &outcome);
        Ok(())
    }

    /// Adds the watch that a read sets.
    fn register(&mut self, request: &Request, outcome: &Outcome) {
        match request {
            Request::Exists { path, watch: true } if matches!(outcome, Ok(_) | Err(ZkError::NoNode)) => {
                self.armed.add_data(path);
            }
            Request::GetData { path, watch: true } if outcome.is_ok() => self.armed.add_data(path),
            Request::GetChildren { path, watch: true } | Request::GetChildren2 { path, watch: true }
                if outcome.is_ok() =>
            {
                self.armed.add_child(path);
            }
            Request::AddWatch { path, mode: AddWatchMode::Persistent } => self.armed.add_persistent(path),
            Request::AddWatch { path, mode: AddWatchMode::PersistentRecursive } => self.armed.add_recursive(path),
            _ => {}
        }
    }

    fn set_again(
        &mut self,
        zxid: i64,
        lists: &WatchLists,
        outcome: &Outcome,
        committed: &CommittedState,
        counts: &mut Counts,
    ) -> Result<(), Finding> {
        counts.set_again += 1;
        // Before this, the connection had no watches. Earlier transactions cause no events.
        self.followed = committed.order.partition_point(|placed| placed.zxid <= zxid);
        let should = self.armed.set_again(&committed.tree, zxid, lists, &self.auth);
        let events = core::mem::take(&mut self.early);
        if *outcome != Ok(Response::Empty) {
            return wrong_answer(format!("the response to {lists:?} is {outcome:?}"));
        }
        if events != should {
            let at = Zxid(zxid);
            return wrong_event(format!("{lists:?} caused {events:?} at {at}, expected {should:?}"));
        }
        Ok(())
    }
}

fn is_write(request: &Request) -> bool {
    matches!(
        request,
        Request::Create { .. }
            | Request::CreateTtl { .. }
            | Request::Delete { .. }
            | Request::SetData { .. }
            | Request::SetAcl { .. }
            | Request::Multi { .. }
            | Request::CloseSession
    )
}

/// Sorts lists of names, which come in any order.
fn sorted(mut outcome: Outcome) -> Outcome {
    match &mut outcome {
        Ok(Response::Children(names) | Response::Children2(names, _)) => names.sort_unstable(),
        Ok(Response::Multi(results)) => {
            for result in results {
                if let OpResult::Children(names) = result {
                    names.sort_unstable();
                }
            }
        }
        Ok(Response::Identities(who)) => who.sort_unstable_by(|a, b| (&a.scheme, &a.user).cmp(&(&b.scheme, &b.user))),
        _ => {}
    }
    outcome
}

/// Identities as whoAmI shows them: a digest only with its user.
fn shown(auth: &[Id]) -> Vec<AuthInfo> {
    let user = |Id { scheme, id }: &Id| match (scheme.as_str(), id.split_once(':')) {
        ("digest", Some((user, _))) => AuthInfo { scheme: scheme.clone(), user: user.into() },
        _ => AuthInfo { scheme: scheme.clone(), user: id.clone() },
    };
    let mut shown: Vec<AuthInfo> = auth.iter().map(user).collect();
    shown.sort_unstable_by(|a, b| (&a.scheme, &a.user).cmp(&(&b.scheme, &b.user)));
    shown
}

/// The identity that belongs to a password of [`super::users`].
fn digest(auth: &[u8]) -> Option<Id> {
    let known = super::users::USERS.iter().find(|(password, _)| password.as_bytes() == auth)?;
    Some(Id { scheme: "digest".into(), id: known.1.into() })
}
