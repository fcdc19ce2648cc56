//! The packets on the quorum port, which are those of Apache's server (`QuorumPacket`).

use crate::id::{Epoch, ServerId, SessionId, Zxid};
use crate::wire::client::Request;
use crate::wire::frame::put_frame;
use crate::wire::jute::{DecodeError, Fault, MAX_FIELD, Put, Reader};
use crate::wire::op::OpCode;
use crate::wire::record::Id;
use crate::wire::snapshot_body::BodyScanner;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::{Buf, BufMut, Bytes, BytesMut};
use serde::{Deserialize, Serialize};

/// A learner's description of itself in FOLLOWERINFO and OBSERVERINFO.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LearnerInfo {
    /// Its id.
    pub server: ServerId,
    /// The protocol version. Only 0x10000 is used.
    pub protocol: i32,
    /// The version of its committed configuration. Must not be higher than the leader's.
    pub config_version: i64,
}

/// The protocol version of [`LearnerInfo`] and LEADERINFO.
pub const PROTOCOL_VERSION: i32 = 0x10000;

/// A write or sync that a learner forwards for a client: the body of REQUEST.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Forwarded {
    /// The client's session.
    pub session: SessionId,
    /// The client's number of the request (`xid`).
    pub cxid: i32,
    /// The opcode, a raw number of [`crate::wire::op::OpCode`].
    pub op: i32,
    /// The encoded request, as the client sent it.
    pub body: Bytes,
    /// The client's identities (`ip` first). Empty for createSession.
    pub auth: Vec<Id>,
}

impl Forwarded {
    /// A request that every leader refuses, also Apache's: the deletion of the root. The error is
    /// [`ZkError::BadArguments`](crate::error::ZkError::BadArguments), unless the session is no longer valid.
    pub fn refused(session: SessionId, cxid: i32) -> Forwarded {
        let mut body = BytesMut::new();
        Request::Delete { path: "/".into(), version: -1 }.encode(&mut body);
        Forwarded { session, cxid, op: OpCode::Delete.code(), body: body.freeze(), auth: Vec::new() }
    }
}

/// The type of Zebu's own packet for a [`Shortage`](crate::space::Shortage): "ZBS" and 1. [`PeerMsg`] can't grow, so it
/// is a [`PeerMsg::Unknown`]. Only Zebu servers get it.
pub const SHORTAGE: i32 = 0x5a42_5301;

/// A packet on the quorum port. Fields named `zxid` are the packet's own zxid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PeerMsg {
    /// 11, follower to leader: zxid is `accepted << 32`.
    FollowerInfo { accepted: Epoch, info: LearnerInfo },
    /// 16, observer to leader.
    ObserverInfo { accepted: Epoch, info: LearnerInfo },
    /// 17, leader to learner: the proposed epoch.
    LeaderInfo { epoch: Epoch, protocol: i32 },
    /// 18, learner to leader: its last logged zxid and its current epoch. `None` (-1 on the wire) if it had already
    /// promised this epoch.
    AckEpoch { last: Zxid, current: Option<Epoch> },
    /// 13, leader to learner: only transactions follow, up to `target`.
    Diff { target: Zxid },
    /// 14, leader to learner: remove all transactions after `to` first.
    Trunc { to: Zxid },
    /// 15, leader to learner: the whole state at `zxid`. `body` contains parts 2 to 5 of the snapshot format. (The
    /// codec adds and removes the `BenWasHere` at the end.)
    Snap { zxid: Zxid, body: Bytes },
    /// 10, leader to learner: the history of `epoch` is complete. `config` is the configuration as text.
    NewLeader { epoch: Epoch, config: String },
    /// 12, leader to learner: start to serve clients.
    UpToDate,
    /// 2, leader to follower: a transaction, encoded as in the log.
    Proposal { zxid: Zxid, txn: Bytes },
    /// 3, learner to leader: everything up to `zxid` is durable here. Counter 0 acknowledges NEWLEADER.
    Ack { zxid: Zxid },
    /// 4, leader to follower.
    Commit { zxid: Zxid },
    /// 8, leader to observer: a committed transaction.
    Inform { zxid: Zxid, txn: Bytes },
    /// 5, leader to learner: the last proposed zxid.
    Ping { zxid: Zxid },
    /// 5, learner to leader: the sessions heard from since the last ping, with their timeouts in milliseconds.
    Pong { zxid: Zxid, touched: Vec<(SessionId, i32)> },
    /// 1, learner to leader.
    Request(Forwarded),
    /// 6, learner to leader: asks whether the session is alive, and takes it over.
    Revalidate { session: SessionId, timeout_ms: i32 },
    /// 6, leader to learner.
    Revalidated { session: SessionId, valid: bool },
    /// 7, leader to learner: the answer to a forwarded sync.
    Sync,
    /// 9, leader to follower: like COMMIT, for a reconfiguration. `designated` is the leader from now on.
    CommitAndActivate { zxid: Zxid, designated: ServerId },
    /// 19, leader to observer: like INFORM, for a reconfiguration.
    InformAndActivate { zxid: Zxid, designated: ServerId, txn: Bytes },
    /// Any other type. It is ignored.
    Unknown { kind: i32, zxid: Zxid },
}

impl PeerMsg {
    /// The short name for traces and the lab.
    pub fn name(&self) -> &'static str {
        match self {
            PeerMsg::FollowerInfo { .. } => "FOLLOWERINFO",
            PeerMsg::ObserverInfo { .. } => "OBSERVERINFO",
            PeerMsg::LeaderInfo { .. } => "LEADERINFO",
            PeerMsg::AckEpoch { .. } => "ACKEPOCH",
            PeerMsg::Diff { .. } => "DIFF",
            PeerMsg::Trunc { .. } => "TRUNC",
            PeerMsg::Snap { .. } => "SNAP",
            PeerMsg::NewLeader { .. } => "NEWLEADER",
            PeerMsg::UpToDate => "UPTODATE",
            PeerMsg::Proposal { .. } => "PROPOSAL",
            PeerMsg::Ack { .. } => "ACK",
            PeerMsg::Commit { .. } => "COMMIT",
            PeerMsg::Inform { .. } => "INFORM",
            PeerMsg::Ping { .. } => "PING",
            PeerMsg::Pong { .. } => "PONG",
            PeerMsg::Request(_) => "REQUEST",
            PeerMsg::Revalidate { .. } | PeerMsg::Revalidated { .. } => "REVALIDATE",
            PeerMsg::Sync => "SYNC",
            PeerMsg::CommitAndActivate { .. } => "COMMITANDACTIVATE",
            PeerMsg::InformAndActivate { .. } => "INFORMANDACTIVATE",
            PeerMsg::Unknown { kind: SHORTAGE, .. } => "SHORTAGE",
            PeerMsg::Unknown { .. } => "UNKNOWN",
        }
    }

    /// The zxid to show with the name, if there is a useful one.
    pub fn zxid(&self) -> Option<Zxid> {
        match self {
            PeerMsg::FollowerInfo { accepted, .. } | PeerMsg::ObserverInfo { accepted, .. } => Some(accepted.start()),
            PeerMsg::LeaderInfo { epoch, .. } | PeerMsg::NewLeader { epoch, .. } => Some(epoch.start()),
            PeerMsg::AckEpoch { last, .. } => Some(*last),
            PeerMsg::Diff { target } => Some(*target),
            PeerMsg::Trunc { to } => Some(*to),
            PeerMsg::Snap { zxid, .. }
            | PeerMsg::Proposal { zxid, .. }
            | PeerMsg::Ack { zxid }
            | PeerMsg::Commit { zxid }
            | PeerMsg::Inform { zxid, .. }
            | PeerMsg::CommitAndActivate { zxid, .. }
            | PeerMsg::InformAndActivate { zxid, .. } => Some(*zxid),
            PeerMsg::UpToDate
            | PeerMsg::Ping { .. }
            | PeerMsg::Pong { .. }
            | PeerMsg::Request(_)
            | PeerMsg::Revalidate { .. }
            | PeerMsg::Revalidated { .. }
            | PeerMsg::Sync
            | PeerMsg::Unknown { .. } => None,
        }
    }
}

/// The numbers of the packet types.
mod kind {
    pub const REQUEST: i32 = 1;
    pub const PROPOSAL: i32 = 2;
    pub const ACK: i32 = 3;
    pub const COMMIT: i32 = 4;
    pub const PING: i32 = 5;
    pub const REVALIDATE: i32 = 6;
    pub const SYNC: i32 = 7;
    pub const INFORM: i32 = 8;
    pub const COMMITANDACTIVATE: i32 = 9;
    pub const NEWLEADER: i32 = 10;
    pub const FOLLOWERINFO: i32 = 11;
    pub const UPTODATE: i32 = 12;
    pub const DIFF: i32 = 13;
    pub const TRUNC: i32 = 14;
    pub const SNAP: i32 = 15;
    pub const OBSERVERINFO: i32 = 16;
    pub const LEADERINFO: i32 = 17;
    pub const ACKEPOCH: i32 = 18;
    pub const INFORMANDACTIVATE: i32 = 19;
}

/// The end of a SNAP: a string with its length.
const SNAP_END: &[u8; 14] = b"\0\0\0\x0aBenWasHere";

/// The parts of a SNAP before and after its body, for a sender that has the body in pieces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapFrame {
    /// The packet without the body.
    pub before: Bytes,
    /// The mark after the body.
    pub after: &'static [u8],
}

impl SnapFrame {
    /// For the state at `zxid`.
    pub fn new(zxid: Zxid) -> SnapFrame {
        let mut before = BytesMut::new();
        put_packet(&mut before, kind::SNAP, zxid, None);
        SnapFrame { before: before.freeze(), after: SNAP_END }
    }
}

/// The zxid in packets that don't need one.
const NO_ZXID: Zxid = Zxid(-1);

/// Where the data of a packet starts: after its type, its zxid and the length.
const DATA_AT: usize = 16;

impl LearnerInfo {
    fn encode(&self) -> [u8; 20] {
        let mut bytes = [0; 20];
        let mut out = &mut bytes[..];
        out.put_i64(self.server.0);
        out.put_i32(self.protocol);
        out.put_i64(self.config_version);
        bytes
    }

    /// 20 bytes, or 12 without the version of the configuration. A learner that sends less uses a protocol that is too
    /// old.
    fn decode(data: Option<Bytes>) -> Result<LearnerInfo, DecodeError> {
        let mut r = Reader::new(data.unwrap_or_default());
        if r.remaining() < 12 {
            return Err(DecodeError::new("LearnerInfo", 0, Fault::TooOld(r.remaining())));
        }
        let server = r.server("LearnerInfo's serverid")?;
        let protocol = r.int("LearnerInfo's protocolVersion")?;
        let config_version = if r.remaining() < 8 { 0 } else { r.long("LearnerInfo's configVersion")? };
        Ok(LearnerInfo { server, protocol, config_version })
    }
}

/// Appends a packet: type, zxid, data and a null authinfo. `None` is encoded as null.
fn put_packet(out: &mut BytesMut, kind: i32, zxid: Zxid, data: Option<&[u8]>) {
    // The two lengths at the end are -1: no data and no identities. Such a packet is appended in one piece.
    let mut empty = [0xff; DATA_AT + 4];
    empty[..4].copy_from_slice(&kind.to_be_bytes());
    empty[4..12].copy_from_slice(&zxid.0.to_be_bytes());
    if data.is_none() {
        return out.put_slice(&empty);
    }
    out.put_slice(&empty[..12]);
    out.put_buffer(data);
    out.put_i32(-1);
}

impl PeerMsg {
    /// Appends the encoded packet. For a SNAP, this includes the body and the mark after it.
    ///
    /// [`PeerMsg::Unknown`] is written without data.
    pub fn encode(&self, out: &mut BytesMut) {
        let mut plain = |kind, zxid, data: Option<&[u8]>| put_packet(out, kind, zxid, data);
        match self {
            PeerMsg::FollowerInfo { accepted, info } => {
                plain(kind::FOLLOWERINFO, accepted.start(), Some(&info.encode()));
            }
            PeerMsg::ObserverInfo { accepted, info } => {
                plain(kind::OBSERVERINFO, accepted.start(), Some(&info.encode()));
            }
            PeerMsg::LeaderInfo { epoch, protocol } => {
                plain(kind::LEADERINFO, epoch.start(), Some(&protocol.to_be_bytes()));
            }
            PeerMsg::AckEpoch { last, current } => {
                // As in Apache's server, only the low 32 bits are sent, which are those in zxids.
                let current = current.map_or(-1, |epoch| epoch.0 as i32);
                plain(kind::ACKEPOCH, *last, Some(&current.to_be_bytes()));
            }
            PeerMsg::Diff { target } => plain(kind::DIFF, *target, None),
            PeerMsg::Trunc { to } => plain(kind::TRUNC, *to, None),
            PeerMsg::Snap { zxid, body } => {
                let frame = SnapFrame::new(*zxid);
                out.put_slice(&frame.before);
                out.put_slice(body);
                out.put_slice(frame.after);
            }
            PeerMsg::NewLeader { epoch, config } => {
                plain(kind::NEWLEADER, epoch.start(), Some(config.as_bytes()).filter(|text| !text.is_empty()));
            }
            PeerMsg::UpToDate => plain(kind::UPTODATE, NO_ZXID, None),
            PeerMsg::Proposal { zxid, txn } => plain(kind::PROPOSAL, *zxid, Some(txn)),
            PeerMsg::Ack { zxid } => plain(kind::ACK, *zxid, None),
            PeerMsg::Commit { zxid } => plain(kind::COMMIT, *zxid, None),
            PeerMsg::Inform { zxid, txn } => plain(kind::INFORM, *zxid, Some(txn)),
            PeerMsg::Ping { zxid } => plain(kind::PING, *zxid, None),
            PeerMsg::Pong { zxid, touched } => {
                let mut data = BytesMut::with_capacity(touched.len() * 12);
                for (session, timeout_ms) in touched {
                    data.put_i64(session.0);
                    data.put_i32(*timeout_ms);
                }
                plain(kind::PING, *zxid, Some(&data));
            }
            PeerMsg::Request(forwarded) => put_request(out, forwarded),
            PeerMsg::Revalidate { session, timeout_ms } => {
                let mut data = [0; 12];
                let mut fields = &mut data[..];
                fields.put_i64(session.0);
                fields.put_i32(*timeout_ms);
                plain(kind::REVALIDATE, NO_ZXID, Some(&data));
            }
            PeerMsg::Revalidated { session, valid } => {
                let mut data = [0; 9];
                let mut fields = &mut data[..];
                fields.put_i64(session.0);
                fields.put_bool(*valid);
                plain(kind::REVALIDATE, NO_ZXID, Some(&data));
            }
            PeerMsg::Sync => plain(kind::SYNC, Zxid::ZERO, None),
            PeerMsg::CommitAndActivate { zxid, designated } => {
                plain(kind::COMMITANDACTIVATE, *zxid, Some(&designated.0.to_be_bytes()));
            }
            PeerMsg::InformAndActivate { zxid, designated, txn } => {
                let mut data = BytesMut::with_capacity(8 + txn.len());
                data.put_i64(designated.0);
                data.put_slice(txn);
                plain(kind::INFORMANDACTIVATE, *zxid, Some(&data));
            }
            PeerMsg::Unknown { kind, zxid } => plain(*kind, *zxid, None),
        }
    }
}

/// Appends a REQUEST, the only packet with identities.
fn put_request(out: &mut BytesMut, forwarded: &Forwarded) {
    out.put_i32(kind::REQUEST);
    out.put_i64(NO_ZXID.0);
    // The data has the form of a frame. This way the body is copied only once.
    put_frame(out, |data| {
        data.put_i64(forwarded.session.0);
        data.put_i32(forwarded.cxid);
        data.put_i32(forwarded.op);
        data.put_slice(&forwarded.body);
    });
    match forwarded.auth.as_slice() {
        [] => out.put_i32(-1),
        ids => out.put_vector(ids, |out, id| id.encode(out)),
    }
}

/// The sender of the packets to decode. PING and REVALIDATE depend on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sender {
    /// The leader.
    Leader,
    /// A follower or observer.
    Learner,
}

/// The limits of a [`PacketDecoder`], in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The data of a packet, and also all identities in a REQUEST together.
    pub field: usize,
    /// The body of a SNAP. It is completely held in memory.
    pub snapshot: usize,
}

impl Default for Limits {
    /// [`MAX_FIELD`] and 1 GiB.
    fn default() -> Limits {
        Limits { field: MAX_FIELD, snapshot: 1 << 30 }
    }
}

/// Decodes the packets of one connection. Packets don't start with their length, so the decoder remembers its position.
/// It never looks twice at a packet that arrives in many pieces, which matters for a large SNAP.
#[derive(Clone, Debug)]
pub struct PacketDecoder {
    sender: Sender,
    limits: Limits,
    position: Position,
}

/// The decoder's position in the buffer, in bytes from its start.
#[derive(Clone, Debug)]
enum Position {
    /// At the start of a packet.
    Head,
    /// At the start of the authinfo.
    Auth { at: usize },
    /// In the authinfo, with `left` strings to come. The packet's data ends at `data_end`.
    Strings { at: usize, left: u64, data_end: usize },
    /// The packet is complete and ends here.
    Whole { end: usize },
    /// In the body of a SNAP.
    Body { zxid: Zxid, scanner: BodyScanner },
    /// After the body of a SNAP, which has this size.
    BodyEnd { zxid: Zxid, size: usize },
}

impl PacketDecoder {
    /// A decoder for a connection on which `sender` sends, starting with its first byte.
    pub const fn new(sender: Sender, limits: Limits) -> PacketDecoder {
        PacketDecoder { sender, limits, position: Position::Head }
    }

    /// While a SNAP is arriving: takes the next part of its body out of `buf`. The message will have only the rest.
    pub fn take_snapshot_part(&mut self, buf: &mut BytesMut) -> Option<Bytes> {
        let Position::Body { scanner, .. } = &mut self.position else { return None };
        Some(scanner.take_scanned(buf))
    }

    /// Takes the next message out of `buf`. `Ok(None)` means that more bytes are needed. Between two calls, bytes may
    /// only be appended to `buf`. Buffers in the message share its memory.
    ///
    /// # Errors
    /// If the bytes are not a packet, or exceed a limit. The connection must be closed, because the start of the next
    /// packet is unknown.
    pub fn next(&mut self, buf: &mut BytesMut) -> Result<Option<PeerMsg>, DecodeError> {
        // Most packets are an ACK or a COMMIT, with neither data nor identities.
        if let (Position::Head, Some(packet)) = (&self.position, buf.first_chunk::<{ DATA_AT + 4 }>())
            && packet.ends_with(&[0xff; 8])
            && let Some(message) = ack_or_commit(packet)
        {
            buf.advance(DATA_AT + 4);
            return Ok(Some(message));
        }

        loop {
            self.position = match self.position {
                Position::Head => match length(buf, 12, "packet's data", self.limits.field)? {
                    Some(size) => Position::Auth { at: DATA_AT + size },
                    None => return Ok(None),
                },
                Position::Auth { at } => match int(buf, at) {
                    Some(-1) => Position::Whole { end: at + 4 },
                    Some(count) => match u32::try_from(count) {
                        Ok(count) => Position::Strings { at: at + 4, left: u64::from(count) * 2, data_end: at },
                        Err(_) => {
                            let fault = Fault::Count { count, most: self.limits.field / Id::MIN_SIZE };
                            return Err(DecodeError::new("packet's authinfo", at, fault));
                        }
                    },
                    None => return Ok(None),
                },
                Position::Strings { at, left: 0, .. } => Position::Whole { end: at },
                Position::Strings { at, left, data_end } => {
                    // All identities together must stay within the limit.
                    let Some(most) = self.limits.field.checked_sub(at - data_end) else {
                        let fault = Fault::Expected("a smaller list of identities");
                        return Err(DecodeError::new("packet's authinfo", data_end, fault));
                    };
                    match length(buf, at, "packet's authinfo", most)? {
                        Some(size) => Position::Strings { at: at + 4 + size, left: left - 1, data_end },
                        None => return Ok(None),
                    }
                }
                Position::Whole { end } if buf.len() < end => return Ok(None),
                Position::Whole { end } => {
                    self.position = Position::Head;
                    match self.take_packet(buf, end)? {
                        PeerMsg::Snap { zxid, .. } => {
                            Position::Body { zxid, scanner: BodyScanner::new(self.limits.snapshot) }
                        }
                        message => return Ok(Some(message)),
                    }
                }
                Position::Body { zxid, ref mut scanner } => match scanner.scan(buf)? {
                    Some(size) => Position::BodyEnd { zxid, size },
                    None => return Ok(None),
                },
                Position::BodyEnd { zxid, size } => {
                    let Some(end) = buf.get(size..).and_then(|rest| rest.first_chunk::<14>()) else { return Ok(None) };
                    if end != SNAP_END {
                        return Err(DecodeError::new("end of SNAP", size, Fault::Expected("\"BenWasHere\"")));
                    }
                    self.position = Position::Head;
                    let body = buf.split_to(size).freeze();
                    buf.advance(SNAP_END.len());
                    return Ok(Some(PeerMsg::Snap { zxid, body }));
                }
            };
        }
    }

    /// Takes the complete packet that ends at `end` out of `buf`. The frequent kinds need no general decoding.
    fn take_packet(&self, buf: &mut BytesMut, end: usize) -> Result<PeerMsg, DecodeError> {
        if let Some(message) = buf.get(..end).and_then(ack_or_commit) {
            buf.advance(end);
            return Ok(message);
        }

        if let Some((zxid, size)) = buf.get(..end).and_then(proposal) {
            buf.advance(DATA_AT);
            let txn = buf.split_to(size).freeze();
            buf.advance(end - DATA_AT - size);
            return Ok(PeerMsg::Proposal { zxid, txn });
        }

        self.packet(buf.split_to(end).freeze())
    }

    /// Decodes a complete packet other than ACK and COMMIT. A SNAP has no body here.
    fn packet(&self, bytes: Bytes) -> Result<PeerMsg, DecodeError> {
        let mut r = Reader::with_limit(bytes, self.limits.field);
        let kind = r.int("packet's type")?;
        let zxid = r.zxid("packet's zxid")?;
        let data = r.buffer("packet's data")?;
        let from_leader = self.sender == Sender::Leader;
        let fields = |what| data.clone().map(Reader::new).ok_or(DecodeError::new(what, 12, Fault::Null));
        Ok(match kind {
            kind::FOLLOWERINFO => PeerMsg::FollowerInfo { accepted: zxid.epoch(), info: LearnerInfo::decode(data)? },
            kind::OBSERVERINFO => PeerMsg::ObserverInfo { accepted: zxid.epoch(), info: LearnerInfo::decode(data)? },
            kind::LEADERINFO => PeerMsg::LeaderInfo {
                epoch: zxid.epoch(),
                protocol: fields("LEADERINFO's data")?.int("LEADERINFO's protocolVersion")?,
            },
            kind::ACKEPOCH => {
                let current = fields("ACKEPOCH's data")?.int("ACKEPOCH's currentEpoch")?;
                let current = if current == -1 { None } else { Some(Epoch(i64::from(current))) };
                PeerMsg::AckEpoch { last: zxid, current }
            }
            kind::DIFF => PeerMsg::Diff { target: zxid },
            kind::TRUNC => PeerMsg::Trunc { to: zxid },
            kind::SNAP if from_leader => PeerMsg::Snap { zxid, body: Bytes::new() },
            kind::SNAP => return Err(DecodeError::new("packet's type", 0, Fault::Expected("a type other than SNAP"))),
            kind::NEWLEADER => PeerMsg::NewLeader {
                epoch: zxid.epoch(),
                config: String::from_utf8_lossy(&data.unwrap_or_default()).into_owned(),
            },
            kind::UPTODATE => PeerMsg::UpToDate,
            kind::PROPOSAL => PeerMsg::Proposal { zxid, txn: fields("PROPOSAL's data")?.rest() },
            kind::INFORM => PeerMsg::Inform { zxid, txn: fields("INFORM's data")?.rest() },
            kind::COMMITANDACTIVATE => {
                let designated = fields("COMMITANDACTIVATE's data")?.server("COMMITANDACTIVATE's leader")?;
                PeerMsg::CommitAndActivate { zxid, designated }
            }
            kind::INFORMANDACTIVATE => {
                let mut r = fields("INFORMANDACTIVATE's data")?;
                let designated = r.server("INFORMANDACTIVATE's leader")?;
                PeerMsg::InformAndActivate { zxid, designated, txn: r.rest() }
            }
            kind::PING if from_leader => PeerMsg::Ping { zxid },
            kind::PING => {
                let mut r = Reader::new(data.unwrap_or_default());
                let mut touched = Vec::with_capacity(r.remaining() / 12);
                while r.remaining() > 0 {
                    touched.push((r.session("PING's session")?, r.int("PING's timeout")?));
                }
                PeerMsg::Pong { zxid, touched }
            }
            kind::REQUEST => {
                let mut fields = fields("REQUEST's data")?;
                PeerMsg::Request(Forwarded {
                    session: fields.session("REQUEST's session")?,
                    cxid: fields.int("REQUEST's cxid")?,
                    op: fields.int("REQUEST's opcode")?,
                    body: fields.rest(),
                    auth: r.opt_vector(Id::MIN_SIZE, "REQUEST's authinfo", Id::decode)?.unwrap_or_default(),
                })
            }
            kind::REVALIDATE => {
                let mut fields = fields("REVALIDATE's data")?;
                let session = fields.session("REVALIDATE's session")?;
                if from_leader {
                    PeerMsg::Revalidated { session, valid: fields.boolean("REVALIDATE's answer")? }
                } else {
                    PeerMsg::Revalidate { session, timeout_ms: fields.int("REVALIDATE's timeout")? }
                }
            }
            kind::SYNC => PeerMsg::Sync,
            kind => PeerMsg::Unknown { kind, zxid },
        })
    }
}

/// Decodes an ACK or a COMMIT. They need no reference to the buffer.
fn ack_or_commit(mut packet: &[u8]) -> Option<PeerMsg> {
    match (packet.try_get_i32().ok()?, Zxid(packet.try_get_i64().ok()?)) {
        (kind::ACK, zxid) => Some(PeerMsg::Ack { zxid }),
        (kind::COMMIT, zxid) => Some(PeerMsg::Commit { zxid }),
        _ => None,
    }
}

/// The zxid of a PROPOSAL and the size of its transaction. With these, it needs only one reference to the buffer.
fn proposal(mut packet: &[u8]) -> Option<(Zxid, usize)> {
    packet.try_get_i32().ok().filter(|kind| *kind == kind::PROPOSAL)?;
    Some((Zxid(packet.try_get_i64().ok()?), usize::try_from(packet.try_get_i32().ok()?).ok()?))
}

/// The number at `at`. `None` if it has not arrived completely.
fn int(buf: &[u8], at: usize) -> Option<i32> {
    buf.get(at..).and_then(|rest| rest.first_chunk::<4>()).map(|bytes| i32::from_be_bytes(*bytes))
}

/// The length at `at`, or 0 for null. `None` if it has not arrived completely.
fn length(buf: &[u8], at: usize, what: &'static str, limit: usize) -> Result<Option<usize>, DecodeError> {
    match int(buf, at) {
        None => Ok(None),
        Some(-1) => Ok(Some(0)),
        Some(length) => match usize::try_from(length).ok().filter(|size| *size <= limit) {
            Some(size) => Ok(Some(size)),
            None => Err(DecodeError::new(what, at, Fault::Length { length: i64::from(length), limit })),
        },
    }
}
