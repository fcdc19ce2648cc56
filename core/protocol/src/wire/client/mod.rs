//! Messages on the client port: handshake, requests, replies and watch events.

mod connect;
mod event;
mod listing;
mod request;
mod response;

pub use connect::{ConnectRequest, ConnectResponse};
pub use event::{AddWatchMode, EventKind, WatchType, WatcherEvent};
pub use listing::{Listing, MultiReadPart};
pub(crate) use request::multi_member;
pub use request::{Request, WatchLists};
pub use response::{AuthInfo, OpResult, Response};

use crate::error::ZkError;
use crate::id::Zxid;
use crate::wire::frame::{frame, put_frame};
use crate::wire::jute::{DecodeError, INT_SIZE, LONG_SIZE, Reader};
use crate::wire::record::Stat;
use bytes::{BufMut, Bytes, BytesMut};
use serde::{Deserialize, Serialize};

/// The header of every request after the handshake.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestHeader {
    /// The client's number of the request, returned in the reply.
    pub xid: i32,
    /// The opcode. An unknown one is answered with an error, and the connection is closed.
    pub op: i32,
}

/// The header of every reply and event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplyHeader {
    /// The client's number of the request, or one of [`xid`].
    pub xid: i32,
    /// The zxid of the write, or the last one applied at this server.
    pub zxid: Zxid,
    /// 0 or an error code. An error has no body.
    pub err: i32,
}

/// Reserved request numbers.
pub mod xid {
    /// A watch event.
    pub const EVENT: i32 = -1;
    /// A ping and its reply.
    pub const PING: i32 = -2;
    /// An auth packet and its reply.
    pub const AUTH: i32 = -4;
    /// setWatches and its reply.
    pub const SET_WATCHES: i32 = -8;
}

/// A reply or an error, before it is encoded.
pub type Outcome = Result<Response, ZkError>;

impl RequestHeader {
    /// Appends the encoded header.
    pub fn encode(&self, out: &mut BytesMut) {
        out.put_i32(self.xid);
        out.put_i32(self.op);
    }

    /// Splits the payload of a frame into the header and the body, which is for [`Request::decode`].
    ///
    /// # Errors
    /// If there are fewer than 8 bytes. The connection must be closed without an answer.
    pub fn decode(payload: Bytes) -> Result<(RequestHeader, Bytes), DecodeError> {
        let mut reader = Reader::new(payload);
        let header = RequestHeader { xid: reader.int("xid")?, op: reader.int("type")? };
        Ok((header, reader.rest()))
    }
}

impl ReplyHeader {
    /// The encoded size in bytes.
    const SIZE: usize = INT_SIZE + LONG_SIZE + INT_SIZE;

    /// Appends the encoded header.
    pub fn encode(&self, out: &mut BytesMut) {
        out.put_i32(self.xid);
        out.put_i64(self.zxid.0);
        out.put_i32(self.err);
    }

    /// Splits the payload of a frame into the header and the body. If `xid` is [`xid::EVENT`], the body is for
    /// [`WatcherEvent::decode`]. Otherwise it is for [`Response::decode`], unless `err` is set.
    ///
    /// # Errors
    /// If there are fewer than 16 bytes.
    pub fn decode(payload: Bytes) -> Result<(ReplyHeader, Bytes), DecodeError> {
        let mut reader = Reader::new(payload);
        let header = ReplyHeader { xid: reader.int("xid")?, zxid: reader.zxid("zxid")?, err: reader.int("err")? };
        Ok((header, reader.rest()))
    }
}

/// The frame of a request.
pub fn request_frame(xid: i32, request: &Request) -> Bytes {
    frame(|out| {
        RequestHeader { xid, op: request.op().code() }.encode(out);
        request.encode(out);
    })
}

/// Room for the path in a reply, with its length.
const USUAL_PATH_SIZE: usize = 44;

/// Enough for most replies without data: a header, a Stat and a path.
const REPLY_SIZE: usize = ReplyHeader::SIZE + Stat::SIZE + USUAL_PATH_SIZE;

/// The frame of a reply, or of an error.
pub fn reply_frame(xid: i32, zxid: Zxid, outcome: &Outcome) -> Bytes {
    let mut out = BytesMut::with_capacity(INT_SIZE + REPLY_SIZE + outcome.as_ref().map_or(0, Response::data_len));
    put_reply(&mut out, xid, zxid, outcome);
    out.freeze()
}

/// Appends the frame of a reply, or of an error.
pub fn put_reply(out: &mut BytesMut, xid: i32, zxid: Zxid, outcome: &Outcome) {
    put_frame(out, |out| {
        let err = match outcome {
            Ok(_) => 0,
            Err(error) => error.code(),
        };
        ReplyHeader { xid, zxid, err }.encode(out);
        if let Ok(response) = outcome {
            response.encode(out);
        }
    });
}

/// The zxid in the header of a watch event whose transaction is not known, as in answer to a setWatches. Apache's
/// servers up to version 3.8 send it in all events.
pub const EVENT_ZXID: Zxid = Zxid(-1);

/// The frame of a watch event. `zxid` is the transaction that fired the watch, or [`EVENT_ZXID`].
pub fn event_frame(zxid: Zxid, event: &WatcherEvent) -> Bytes {
    frame(|out| {
        ReplyHeader { xid: xid::EVENT, zxid, err: 0 }.encode(out);
        event.encode(out);
    })
}
