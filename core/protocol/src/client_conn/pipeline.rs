//! Submits the reads between two writes of a client, so that the second write doesn't wait for the first one.
//!
//! Suppose that a client sends write A, a read, and write B without waiting. The read must see A but not B. If the
//! connection answers the read from the tree, it must hold B back until A and the read are answered. To *submit* the
//! read means to pass it to the server, like the writes. The server answers it after it applies A and before it applies
//! B, so B can be submitted at once.
//!
//! Only getData and exists without a watch are submitted, and only if a write or a sync follows them.

use super::{ClientConn, ClientConnEffect, ClientConnState, Pending};
use crate::id::{SessionId, Zxid};
use crate::input::{Submission, SubmittedRead};
use crate::wire::client::{WatcherEvent, event_frame};
use crate::wire::record::Id;
use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use bytes::Bytes;

/// The submitted reads of a connection, and the watch events that wait for their replies.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Pipeline {
    /// The most submitted reads that may be unanswered.
    limit: usize,
    /// The number of submitted reads that are unanswered.
    reads: usize,
    /// Encoded events, each with the transaction that fired it.
    events: VecDeque<(Zxid, Bytes)>,
    event_bytes: usize,
}

impl Pipeline {
    /// Sends the waiting events that were fired by `zxid` or earlier.
    pub(super) fn send_events_upto(&mut self, zxid: Zxid, out: &mut Vec<ClientConnEffect>) {
        while let Some((_, frame)) = self.events.pop_front_if(|(fired_by, _)| *fired_by <= zxid) {
            self.event_bytes -= frame.len();
            out.push(ClientConnEffect::Write(frame));
        }
    }

    /// Sends all waiting events.
    pub(super) fn send_events(&mut self, out: &mut Vec<ClientConnEffect>) {
        let events = core::mem::take(&mut self.events);
        out.extend(events.into_iter().map(|(_, frame)| ClientConnEffect::Write(frame)));
        self.event_bytes = 0;
    }

    /// The reply to a submitted read was sent.
    pub(super) fn read_answered(&mut self, out: &mut Vec<ClientConnEffect>) {
        self.reads -= 1;
        if self.reads == 0 {
            self.send_events(out);
        }
    }
}

impl ClientConn {
    /// Lets up to `limit` reads go through the server, as [`Submission::Read`]. At first the limit is 0.
    /// A driver whose watch events can overtake the server's replies must pass them to [`ClientConn::on_event`].
    pub fn limit_submitted_reads(&mut self, limit: usize) {
        self.pipeline.limit = limit;
    }

    /// Sends a watch event with the zxid of the transaction that fired it.
    ///
    /// The event waits while a submitted read may still return older data. Otherwise a client that keeps a cache could
    /// learn that a znode was deleted, and then store its old data.
    pub fn on_event(&mut self, fired_by: Zxid, event: &WatcherEvent, out: &mut Vec<ClientConnEffect>) {
        self.on_encoded_event(fired_by, event_frame(fired_by, event), out);
    }

    /// Like [`ClientConn::on_event`], for a driver that calls [`event_frame`] once for all watchers of an event.
    /// `frame` may also be several frames of one transaction.
    pub fn on_encoded_event(&mut self, fired_by: Zxid, frame: Bytes, out: &mut Vec<ClientConnEffect>) {
        if self.is_closed() {
            return;
        }
        if self.pipeline.reads == 0 {
            out.push(ClientConnEffect::Write(frame));
        } else {
            self.pipeline.event_bytes += frame.len();
            self.pipeline.events.push_back((fired_by, frame));
        }
    }

    /// The memory of the watch events that wait for replies.
    pub fn waiting_event_bytes(&self) -> usize {
        self.pipeline.event_bytes + self.pipeline.events.len() * size_of::<(Zxid, Bytes)>()
    }

    /// Submits the writes and syncs that were held back (`Pending::Held`), with the reads before them. Stops at the
    /// first rejected request, and at the first read that can't be submitted.
    pub(super) fn submit_held(&mut self, out: &mut Vec<ClientConnEffect>) {
        let ClientConnState::Open { session, .. } = self.state else { return };
        if self.reading {
            return;
        }

        let first = self.queue.partition_point(|pending| matches!(pending, Pending::Submitted { .. }));
        // Find the range `first..end` to submit. It ends with a held request, because a read is only submitted if a
        // held request follows it.
        let mut end = first;
        let mut reads = self.pipeline.reads;
        for (at, pending) in (first..).zip(self.queue.range(first..)) {
            match pending {
                Pending::Held { .. } => {
                    end = at + 1;
                    self.pipeline.reads = reads;
                }
                Pending::Read { request, .. } if reads < self.pipeline.limit && SubmittedRead::can_be(request) => {
                    reads += 1;
                }
                Pending::Read { .. } | Pending::Refused { .. } | Pending::Submitted { .. } => break,
            }
        }

        for pending in self.queue.range_mut(first..end) {
            if let Some(submission) = pending.take_submission(session, &self.auth) {
                out.push(ClientConnEffect::Submit(submission));
            }
        }
    }
}

impl Pending {
    /// Marks a held request or a read as submitted, and returns what the server gets for it. `None` for other requests.
    fn take_submission(&mut self, session: SessionId, auth: &[Id]) -> Option<Submission> {
        let submitted = match *self {
            Pending::Held { xid, closes, .. } => Pending::Submitted { xid, closes, is_read: false },
            Pending::Read { xid, .. } => Pending::Submitted { xid, closes: false, is_read: true },
            Pending::Refused { .. } | Pending::Submitted { .. } => return None,
        };

        let before = core::mem::replace(self, submitted);
        match before {
            Pending::Held { submission, .. } => Some(*submission),
            Pending::Read { xid, request } => {
                let read = SubmittedRead::new(request, auth.to_vec())?;
                Some(Submission::Read { session, xid, read: Box::new(read) })
            }
            Pending::Refused { .. } | Pending::Submitted { .. } => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client_conn::tests::{frame, get, open_conn_of, set};
    use crate::effect::{CloseReason, ToClient};
    use crate::id::ClientConnId;
    use crate::wire::client::{EventKind, Request, Response, reply_frame};
    use alloc::format;
    use alloc::string::String;

    /// A connection that has received these requests, and the requests that it has submitted.
    fn conn_with(limit: usize, requests: &[Request]) -> (ClientConn, String) {
        let mut conn = open_conn_of(ClientConn::new(ClientConnId(1), "127.0.0.1"));
        conn.limit_submitted_reads(limit);
        let mut out = Vec::new();
        (1..).zip(requests).for_each(|(xid, request)| conn.on_frame(frame(xid, request), &mut out));
        (conn, submitted(&out))
    }

    fn submitted(effects: &[ClientConnEffect]) -> String {
        let names = effects.iter().filter_map(|effect| match effect {
            ClientConnEffect::Submit(Submission::Write { xid, .. }) => Some(format!("w{xid}")),
            ClientConnEffect::Submit(Submission::Read { xid, .. }) => Some(format!("r{xid}")),
            _ => None,
        });
        names.collect::<Vec<_>>().join(" ")
    }

    fn reply(conn: &mut ClientConn, xid: i32, zxid: i64, out: &mut Vec<ClientConnEffect>) -> ClientConnEffect {
        conn.on_server(ToClient::Reply { xid, zxid: Zxid(zxid), outcome: Ok(Response::Empty) }, out);
        ClientConnEffect::Write(reply_frame(xid, Zxid(zxid), &Ok(Response::Empty)))
    }

    fn event(conn: &mut ClientConn, zxid: i64, out: &mut Vec<ClientConnEffect>) -> ClientConnEffect {
        let event = WatcherEvent { kind: EventKind::Deleted, path: "/a".into() };
        conn.on_event(Zxid(zxid), &event, out);
        ClientConnEffect::Write(event_frame(Zxid(zxid), &event))
    }

    #[test]
    fn only_simple_reads_between_two_writes_are_submitted() {
        let (r, w) = (|| get("/a"), || set("/a"));
        let watch = Request::GetData { path: "/a".into(), watch: true };
        let list = Request::GetChildren { path: "/a".into(), watch: false };
        assert_eq!(conn_with(9, &[w(), r(), r(), w(), r(), w(), r()]).1, "w1 r2 r3 w4 r5 w6");
        assert_eq!(conn_with(9, &[w(), r(), r()]).1, "w1");
        assert_eq!(conn_with(9, &[r(), w()]).1, "", "the driver is answering the read");
        assert_eq!(conn_with(9, &[w(), watch, w()]).1, "w1");
        assert_eq!(conn_with(9, &[w(), r(), list, w()]).1, "w1");
        assert_eq!(conn_with(2, &[w(), r(), w(), r(), r(), w()]).1, "w1 r2 w3");
        assert_eq!(conn_with(0, &[w(), r(), w()]).1, "w1");
    }

    #[test]
    fn submitting_continues_after_a_read_that_had_to_wait() {
        let watch = Request::Exists { path: "/a".into(), watch: true };
        let (mut conn, _) = conn_with(9, &[set("/a"), watch, set("/a"), get("/a"), set("/a")]);
        let mut out = Vec::new();
        reply(&mut conn, 1, 5, &mut out);
        assert!(matches!(out[..], [_, ClientConnEffect::Read { xid: 2, .. }]));
        conn.on_read(2, Zxid(5), Ok(Response::Empty), Vec::new(), &mut out);
        assert_eq!(submitted(&out), "w3 r4 w5");
    }

    #[test]
    fn events_and_replies_leave_in_the_order_of_their_zxids() {
        let (mut conn, _) = conn_with(9, &[set("/a"), get("/a"), set("/a"), get("/a"), set("/a")]);
        let mut out = Vec::new();
        let [e5, e6, e7, e8] = [5, 6, 7, 8].map(|zxid| event(&mut conn, zxid, &mut out));
        assert!(out.is_empty() && conn.waiting_event_bytes() > 0);
        let [w1, r2, w3, r4] =
            [(1, 5), (2, 5), (3, 7), (4, 7)].map(|(xid, zxid)| reply(&mut conn, xid, zxid, &mut out));
        let e9 = event(&mut conn, 9, &mut out);
        assert_eq!(out, [e5, w1, r2, e6, e7, w3, r4, e8, e9]);
        assert_eq!(conn.waiting_event_bytes(), 0);
    }

    #[test]
    fn waiting_events_are_sent_before_the_connection_is_closed() {
        let (mut conn, _) = conn_with(9, &[set("/a"), get("/a"), set("/a")]);
        let mut out = Vec::new();
        let waiting = event(&mut conn, 5, &mut out);
        conn.on_server(ToClient::Close(CloseReason::NotServing), &mut out);
        assert_eq!(out, [waiting, ClientConnEffect::Close(CloseReason::NotServing)]);
    }
}
