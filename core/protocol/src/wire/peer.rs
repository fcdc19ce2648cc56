//! The packets on the quorum port, which are those of Apache's server (`QuorumPacket`).

use crate::id::{Epoch, ServerId, SessionId, Zxid};
use crate::wire::client::Request;
use crate::wire::frame::put_frame;
use crate::wire::jute::{BOOL_SIZE, DecodeError, FieldFault, INT_SIZE, LONG_SIZE, MAX_FIELD, NULL, Put, Reader};
use crate::wire::op::OpCode;
use crate::wire::record::Id;
use crate::wire::shortage::Shortage;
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
    ///
    /// A refused request still gets a zxid. So a server sends this one when it needs a transaction that changes
    /// nothing.
    pub fn refused(session: SessionId, cxid: i32) -> Forwarded {
        let mut body = BytesMut::new();
        Request::Delete { path: "/".into(), version: -1 }.encode(&mut body);
        Forwarded { session, cxid, op: OpCode::Delete.code(), body: body.freeze(), auth: Vec::new() }
    }
}

/// The type of [`PeerMsg::Shortage`]: the bytes "ZBS" and 1.
pub const SHORTAGE: i32 = 0x5a42_5301;

/// A packet on the quorum port. Each variant gives the packet's type on the wire, and its direction. Fields named
/// `zxid` are the packet's own zxid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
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
    /// 15, leader to learner: the whole state at `zxid`. `body` is the body of a snapshot: sessions, ACLs, znodes and
    /// end mark. (On the wire, Apache's fixed string `BenWasHere` follows. The codec adds and removes it.)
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
    /// 6, learner to leader: a client wants to resume `session` at this learner. Asks whether the session is alive, and
    /// moves it to this learner.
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
    /// [`SHORTAGE`], in both directions: a server is short of disk or memory, or with `None` not any more. Only Zebu's
    /// servers get it.
    Shortage(Option<Shortage>),
    /// "ZBC" and 1, learner to leader: these sessions, with their timeouts in milliseconds, have stayed connected to the
    /// learner through the election. Only a leader that has offered to take claims gets it.
    Claim { sessions: Vec<(SessionId, i32)> },
    /// "ZBC" and 1, leader to learner: the sessions of the oldest claim belong to the learner, except for these.
    Claimed { refused: Vec<(SessionId, i32)> },
    /// "ZBQ" and 1, leader to learner: the leader stands down for lack of a quorum, so the learner must not keep its
    /// clients. Only servers that take claims get it.
    QuorumLost,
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
            PeerMsg::Shortage(_) => "SHORTAGE",
            PeerMsg::Claim { .. } | PeerMsg::Claimed { .. } => "CLAIM",
            PeerMsg::QuorumLost => "QUORUMLOST",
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
            | PeerMsg::Shortage(_)
            | PeerMsg::Claim { .. }
            | PeerMsg::Claimed { .. }
            | PeerMsg::QuorumLost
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
    pub const CLAIM: i32 = i32::from_be_bytes(*b"ZBC\x01");
    pub const QUORUMLOST: i32 = i32::from_be_bytes(*b"ZBQ\x01");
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

/// The epoch in the ACKEPOCH of a learner that had already promised the new epoch.
const NO_EPOCH: i32 = -1;

/// Where the length of a packet's data is: after its type and its zxid.
const LENGTH_AT: usize = INT_SIZE + LONG_SIZE;

/// Where the data of a packet starts.
const DATA_AT: usize = LENGTH_AT + INT_SIZE;

/// The size in bytes of a packet without data and identities.
const EMPTY_PACKET_SIZE: usize = DATA_AT + INT_SIZE;

/// The end of such a packet: the length of the data and the number of identities are null.
const TWO_NULLS: [u8; 2 * INT_SIZE] = [0xff; 2 * INT_SIZE];

/// The size in bytes of a session id with its timeout.
const SESSION_SIZE: usize = LONG_SIZE + INT_SIZE;

impl LearnerInfo {
    /// The encoded size in bytes without the version of the configuration.
    const MIN_SIZE: usize = LONG_SIZE + INT_SIZE;
    const SIZE: usize = LearnerInfo::MIN_SIZE + LONG_SIZE;

    fn encode(&self) -> [u8; LearnerInfo::SIZE] {
        let mut bytes = [0; LearnerInfo::SIZE];
        let mut out = &mut bytes[..];
        out.put_i64(self.server.0);
        out.put_i32(self.protocol);
        out.put_i64(self.config_version);
        bytes
    }

    fn decode(data: Option<Bytes>) -> Result<LearnerInfo, DecodeError> {
        let mut reader = Reader::new(data.unwrap_or_default());
        if reader.remaining() < LearnerInfo::MIN_SIZE {
            return Err(DecodeError::new("LearnerInfo", 0, FieldFault::TooOld(reader.remaining())));
        }

        let server = reader.server("LearnerInfo's serverid")?;
        let protocol = reader.int("LearnerInfo's protocolVersion")?;
        let config_version =
            if reader.remaining() < LONG_SIZE { 0 } else { reader.long("LearnerInfo's configVersion")? };
        Ok(LearnerInfo { server, protocol, config_version })
    }
}

/// Appends a packet: type, zxid, data and a null authinfo. `None` is encoded as null.
fn put_packet(out: &mut BytesMut, kind: i32, zxid: Zxid, data: Option<&[u8]>) {
    // The two lengths at the end are -1: no data and no identities. Such a packet is appended in one piece.
    let mut empty = [0xff; EMPTY_PACKET_SIZE];
    empty[..INT_SIZE].copy_from_slice(&kind.to_be_bytes());
    empty[INT_SIZE..LENGTH_AT].copy_from_slice(&zxid.0.to_be_bytes());
    if data.is_none() {
        out.put_slice(&empty);
        return;
    }

    out.put_slice(&empty[..LENGTH_AT]);
    out.put_buffer(data);
    out.put_i32(NULL);
}

impl PeerMsg {
    /// Appends the encoded packet. For a SNAP, this includes the body and the mark after it.
    ///
    /// [`PeerMsg::Unknown`] is written without data.
    pub fn encode(&self, out: &mut BytesMut) {
        match self {
            PeerMsg::FollowerInfo { accepted, info } => {
                put_packet(out, kind::FOLLOWERINFO, accepted.start(), Some(&info.encode()));
            }
            PeerMsg::ObserverInfo { accepted, info } => {
                put_packet(out, kind::OBSERVERINFO, accepted.start(), Some(&info.encode()));
            }
            PeerMsg::LeaderInfo { epoch, protocol } => {
                put_packet(out, kind::LEADERINFO, epoch.start(), Some(&protocol.to_be_bytes()));
            }
            PeerMsg::AckEpoch { last, current } => {
                // As in Apache's server, only the low 32 bits are sent, which are those in zxids.
                let current = current.map_or(NO_EPOCH, |epoch| epoch.0 as i32);
                put_packet(out, kind::ACKEPOCH, *last, Some(&current.to_be_bytes()));
            }
            PeerMsg::Diff { target } => put_packet(out, kind::DIFF, *target, None),
            PeerMsg::Trunc { to } => put_packet(out, kind::TRUNC, *to, None),
            PeerMsg::Snap { zxid, body } => {
                let frame = SnapFrame::new(*zxid);
                out.put_slice(&frame.before);
                out.put_slice(body);
                out.put_slice(frame.after);
            }
            PeerMsg::NewLeader { epoch, config } => {
                let data = if config.is_empty() { None } else { Some(config.as_bytes()) };
                put_packet(out, kind::NEWLEADER, epoch.start(), data);
            }
            PeerMsg::UpToDate => put_packet(out, kind::UPTODATE, NO_ZXID, None),
            PeerMsg::Proposal { zxid, txn } => put_packet(out, kind::PROPOSAL, *zxid, Some(txn)),
            PeerMsg::Ack { zxid } => put_packet(out, kind::ACK, *zxid, None),
            PeerMsg::Commit { zxid } => put_packet(out, kind::COMMIT, *zxid, None),
            PeerMsg::Inform { zxid, txn } => put_packet(out, kind::INFORM, *zxid, Some(txn)),
            PeerMsg::Ping { zxid } => put_packet(out, kind::PING, *zxid, None),
            PeerMsg::Pong { zxid, touched } => put_sessions(out, kind::PING, *zxid, touched),
            PeerMsg::Request(forwarded) => put_request(out, forwarded),
            PeerMsg::Revalidate { session, timeout_ms } => {
                let mut data = [0; SESSION_SIZE];
                let mut fields = &mut data[..];
                fields.put_i64(session.0);
                fields.put_i32(*timeout_ms);
                put_packet(out, kind::REVALIDATE, NO_ZXID, Some(&data));
            }
            PeerMsg::Revalidated { session, valid } => {
                let mut data = [0; LONG_SIZE + BOOL_SIZE];
                let mut fields = &mut data[..];
                fields.put_i64(session.0);
                fields.put_bool(*valid);
                put_packet(out, kind::REVALIDATE, NO_ZXID, Some(&data));
            }
            PeerMsg::Sync => put_packet(out, kind::SYNC, Zxid::ZERO, None),
            PeerMsg::CommitAndActivate { zxid, designated } => {
                put_packet(out, kind::COMMITANDACTIVATE, *zxid, Some(&designated.0.to_be_bytes()));
            }
            PeerMsg::InformAndActivate { zxid, designated, txn } => {
                let mut data = BytesMut::with_capacity(LONG_SIZE + txn.len());
                data.put_i64(designated.0);
                data.put_slice(txn);
                put_packet(out, kind::INFORMANDACTIVATE, *zxid, Some(&data));
            }
            PeerMsg::Shortage(shortage) => put_packet(out, SHORTAGE, Shortage::encode(*shortage), None),
            PeerMsg::Claim { sessions } | PeerMsg::Claimed { refused: sessions } => {
                put_sessions(out, kind::CLAIM, NO_ZXID, sessions);
            }
            PeerMsg::QuorumLost => put_packet(out, kind::QUORUMLOST, NO_ZXID, None),
            PeerMsg::Unknown { kind, zxid } => put_packet(out, *kind, *zxid, None),
        }
    }
}

/// Appends a packet whose data are sessions with their timeouts in milliseconds.
fn put_sessions(out: &mut BytesMut, kind: i32, zxid: Zxid, sessions: &[(SessionId, i32)]) {
    let mut data = BytesMut::with_capacity(sessions.len() * SESSION_SIZE);
    for (session, timeout_ms) in sessions {
        data.put_i64(session.0);
        data.put_i32(*timeout_ms);
    }
    put_packet(out, kind, zxid, Some(&data));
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
        [] => out.put_i32(NULL),
        ids => out.put_vector(ids, |out, id| id.encode(out)),
    }
}

/// The sender of the packets to decode. PING, REVALIDATE and CLAIM depend on it.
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
    position: BufferPosition,
}

/// The decoder's position in the buffer, in bytes from its start.
#[derive(Clone, Debug)]
enum BufferPosition {
    /// At the start of a packet.
    Head,
    /// At the start of the authinfo, which is the list of identities at the end of each packet.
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
        PacketDecoder { sender, limits, position: BufferPosition::Head }
    }

    /// While a SNAP is arriving: takes the next part of its body out of `buf`. The message will have only the rest.
    pub fn take_snapshot_part(&mut self, buf: &mut BytesMut) -> Option<Bytes> {
        let BufferPosition::Body { scanner, .. } = &mut self.position else { return None };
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
        if matches!(self.position, BufferPosition::Head)
            && let Some(packet) = buf.first_chunk::<EMPTY_PACKET_SIZE>()
            && packet.ends_with(&TWO_NULLS)
            && let Some(message) = ack_or_commit(packet)
        {
            buf.advance(EMPTY_PACKET_SIZE);
            return Ok(Some(message));
        }

        loop {
            self.position = match self.position {
                BufferPosition::Head => match length(buf, LENGTH_AT, "packet's data", self.limits.field)? {
                    Some(size) => BufferPosition::Auth { at: DATA_AT + size },
                    None => return Ok(None),
                },
                BufferPosition::Auth { at } => match int(buf, at) {
                    Some(count) => self.after_auth_count(at, count)?,
                    None => return Ok(None),
                },
                BufferPosition::Strings { at, left: 0, .. } => BufferPosition::Whole { end: at },
                BufferPosition::Strings { at, left, data_end } => {
                    // All identities together must stay within the limit.
                    let Some(most) = self.limits.field.checked_sub(at - data_end) else {
                        let fault = FieldFault::Expected("a smaller list of identities");
                        return Err(DecodeError::new("packet's authinfo", data_end, fault));
                    };
                    match length(buf, at, "packet's authinfo", most)? {
                        Some(size) => BufferPosition::Strings { at: at + INT_SIZE + size, left: left - 1, data_end },
                        None => return Ok(None),
                    }
                }
                BufferPosition::Whole { end } if buf.len() < end => return Ok(None),
                BufferPosition::Whole { end } => {
                    self.position = BufferPosition::Head;
                    match self.take_packet(buf, end)? {
                        PeerMsg::Snap { zxid, .. } => {
                            BufferPosition::Body { zxid, scanner: BodyScanner::new(self.limits.snapshot) }
                        }
                        message => return Ok(Some(message)),
                    }
                }
                BufferPosition::Body { zxid, ref mut scanner } => match scanner.scan(buf)? {
                    Some(size) => BufferPosition::BodyEnd { zxid, size },
                    None => return Ok(None),
                },
                BufferPosition::BodyEnd { zxid, size } => {
                    let rest = buf.get(size..).unwrap_or_default();
                    let Some(end) = rest.first_chunk::<{ SNAP_END.len() }>() else { return Ok(None) };
                    if end != SNAP_END {
                        return Err(DecodeError::new("end of SNAP", size, FieldFault::Expected("\"BenWasHere\"")));
                    }

                    self.position = BufferPosition::Head;
                    let body = buf.split_to(size).freeze();
                    buf.advance(SNAP_END.len());
                    return Ok(Some(PeerMsg::Snap { zxid, body }));
                }
            };
        }
    }

    /// The position after the number of identities, which is `count` and starts at `at`.
    fn after_auth_count(&self, at: usize, count: i32) -> Result<BufferPosition, DecodeError> {
        if count == NULL {
            return Ok(BufferPosition::Whole { end: at + INT_SIZE });
        }
        let Ok(identities) = u32::try_from(count) else {
            let fault = FieldFault::Count { count, most: self.limits.field / Id::MIN_SIZE };
            return Err(DecodeError::new("packet's authinfo", at, fault));
        };
        // Each has two strings: a scheme and an id.
        Ok(BufferPosition::Strings { at: at + INT_SIZE, left: u64::from(identities) * 2, data_end: at })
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
        let mut reader = Reader::with_limit(bytes, self.limits.field);
        let kind = reader.int("packet's type")?;
        let zxid = reader.zxid("packet's zxid")?;
        let data = reader.buffer("packet's data")?;
        let from_leader = self.sender == Sender::Leader;

        Ok(match kind {
            kind::FOLLOWERINFO => PeerMsg::FollowerInfo { accepted: zxid.epoch(), info: LearnerInfo::decode(data)? },
            kind::OBSERVERINFO => PeerMsg::ObserverInfo { accepted: zxid.epoch(), info: LearnerInfo::decode(data)? },
            kind::LEADERINFO => PeerMsg::LeaderInfo {
                epoch: zxid.epoch(),
                protocol: fields_of(data, "LEADERINFO's data")?.int("LEADERINFO's protocolVersion")?,
            },
            kind::ACKEPOCH => {
                let current = fields_of(data, "ACKEPOCH's data")?.int("ACKEPOCH's currentEpoch")?;
                let current = if current == NO_EPOCH { None } else { Some(Epoch(i64::from(current))) };
                PeerMsg::AckEpoch { last: zxid, current }
            }
            kind::DIFF => PeerMsg::Diff { target: zxid },
            kind::TRUNC => PeerMsg::Trunc { to: zxid },
            kind::SNAP if from_leader => PeerMsg::Snap { zxid, body: Bytes::new() },
            kind::SNAP => {
                return Err(DecodeError::new("packet's type", 0, FieldFault::Expected("a type other than SNAP")));
            }
            kind::NEWLEADER => PeerMsg::NewLeader {
                epoch: zxid.epoch(),
                config: String::from_utf8_lossy(&data.unwrap_or_default()).into_owned(),
            },
            kind::UPTODATE => PeerMsg::UpToDate,
            kind::PROPOSAL => PeerMsg::Proposal { zxid, txn: fields_of(data, "PROPOSAL's data")?.rest() },
            kind::INFORM => PeerMsg::Inform { zxid, txn: fields_of(data, "INFORM's data")?.rest() },
            kind::COMMITANDACTIVATE => {
                let designated = fields_of(data, "COMMITANDACTIVATE's data")?.server("COMMITANDACTIVATE's leader")?;
                PeerMsg::CommitAndActivate { zxid, designated }
            }
            kind::INFORMANDACTIVATE => {
                let mut fields = fields_of(data, "INFORMANDACTIVATE's data")?;
                let designated = fields.server("INFORMANDACTIVATE's leader")?;
                PeerMsg::InformAndActivate { zxid, designated, txn: fields.rest() }
            }
            kind::PING if from_leader => PeerMsg::Ping { zxid },
            kind::PING => PeerMsg::Pong { zxid, touched: sessions_in(data, "PING's session")? },
            kind::REQUEST => {
                let mut fields = fields_of(data, "REQUEST's data")?;
                PeerMsg::Request(Forwarded {
                    session: fields.session("REQUEST's session")?,
                    cxid: fields.int("REQUEST's cxid")?,
                    op: fields.int("REQUEST's opcode")?,
                    body: fields.rest(),
                    auth: reader.opt_vector(Id::MIN_SIZE, "REQUEST's authinfo", Id::decode)?.unwrap_or_default(),
                })
            }
            kind::REVALIDATE => {
                let mut fields = fields_of(data, "REVALIDATE's data")?;
                let session = fields.session("REVALIDATE's session")?;
                if from_leader {
                    PeerMsg::Revalidated { session, valid: fields.boolean("REVALIDATE's answer")? }
                } else {
                    PeerMsg::Revalidate { session, timeout_ms: fields.int("REVALIDATE's timeout")? }
                }
            }
            kind::SYNC => PeerMsg::Sync,
            SHORTAGE => PeerMsg::Shortage(Shortage::decode(zxid)),
            kind::CLAIM if from_leader => PeerMsg::Claimed { refused: sessions_in(data, "CLAIM's session")? },
            kind::CLAIM => PeerMsg::Claim { sessions: sessions_in(data, "CLAIM's session")? },
            kind::QUORUMLOST => PeerMsg::QuorumLost,
            kind => PeerMsg::Unknown { kind, zxid },
        })
    }
}

/// A reader for the data of a packet, which must not be null.
fn fields_of(data: Option<Bytes>, what: &'static str) -> Result<Reader, DecodeError> {
    data.map(Reader::new).ok_or(DecodeError::new(what, LENGTH_AT, FieldFault::Null))
}

/// Decodes sessions with their timeouts in milliseconds.
fn sessions_in(data: Option<Bytes>, what: &'static str) -> Result<Vec<(SessionId, i32)>, DecodeError> {
    let mut reader = Reader::new(data.unwrap_or_default());
    let mut sessions = Vec::with_capacity(reader.remaining() / SESSION_SIZE);
    while reader.remaining() > 0 {
        sessions.push((reader.session(what)?, reader.int(what)?));
    }
    Ok(sessions)
}

/// Decodes an ACK or a COMMIT. `None` for any other packet. These two have no data, so the message doesn't have to
/// share the receive buffer.
fn ack_or_commit(mut packet: &[u8]) -> Option<PeerMsg> {
    let kind = packet.try_get_i32().ok()?;
    let zxid = Zxid(packet.try_get_i64().ok()?);
    match kind {
        kind::ACK => Some(PeerMsg::Ack { zxid }),
        kind::COMMIT => Some(PeerMsg::Commit { zxid }),
        _ => None,
    }
}

/// The zxid of a PROPOSAL and the size of its transaction. `None` for any other packet, or if the data is null. With
/// the size, the caller can split the transaction off the receive buffer directly. A `Reader` would take a second
/// reference to the buffer.
fn proposal(mut packet: &[u8]) -> Option<(Zxid, usize)> {
    let kind = packet.try_get_i32().ok()?;
    if kind != kind::PROPOSAL {
        return None;
    }
    let zxid = Zxid(packet.try_get_i64().ok()?);
    let length = packet.try_get_i32().ok()?;
    Some((zxid, usize::try_from(length).ok()?))
}

/// The number at `at`. `None` if it has not arrived completely.
fn int(buf: &[u8], at: usize) -> Option<i32> {
    let bytes = buf.get(at..)?.first_chunk()?;
    Some(i32::from_be_bytes(*bytes))
}

/// The length at `at`, or 0 for null. `None` if it has not arrived completely.
fn length(buf: &[u8], at: usize, what: &'static str, limit: usize) -> Result<Option<usize>, DecodeError> {
    match int(buf, at) {
        None => Ok(None),
        Some(NULL) => Ok(Some(0)),
        Some(length) => match usize::try_from(length) {
            Ok(size) if size <= limit => Ok(Some(size)),
            _ => Err(DecodeError::new(what, at, FieldFault::Length { length: i64::from(length), limit })),
        },
    }
}
