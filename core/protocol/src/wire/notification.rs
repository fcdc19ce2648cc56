//! Messages on election connections: notifications, and the initial message of a connection.

use crate::id::{Epoch, ServerId, Zxid};
use crate::wire::frame::frame;
use crate::wire::jute::{DecodeError, FieldFault, INT_SIZE, LONG_SIZE, Put, Reader};
use alloc::string::String;
use alloc::vec::Vec;
use bytes::{Buf, BufMut, Bytes, BytesMut};
use serde::{Deserialize, Serialize};

/// A server's state, as sent in notifications. The number at each variant is its code on the wire.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ServerState {
    /// 0: takes part in an election.
    Looking,
    /// 1
    Following,
    /// 2
    Leading,
    /// 3
    Observing,
}

/// A vote: a candidate with its epoch and last zxid. `Ord` is the order of the election: by epoch, then zxid, then id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Vote {
    /// The candidate's current epoch.
    pub epoch: Epoch,
    /// The last zxid in the candidate's log.
    pub zxid: Zxid,
    /// The candidate.
    pub leader: ServerId,
}

/// A notification on an election connection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notification {
    /// The sender's state.
    pub state: ServerState,
    /// The sender's vote.
    pub vote: Vote,
    /// The sender's election round (`electionEpoch`).
    pub round: i64,
    /// The version of the format. 2 is written. 0 is an old message without epoch or configuration.
    pub version: i32,
    /// The sender's committed configuration as text. Empty before version 2.
    pub config: String,
}

/// The longest message on an election connection, in bytes without its length. Empty messages are not allowed.
pub const MAX_MESSAGE: usize = 512 * 1024;

/// The version that is written.
pub const VERSION: i32 = 2;

/// The round in an inquiry, lower than that of every election.
const INQUIRY_ROUND: i64 = -1;

/// The size in bytes of the oldest notifications, which have neither an epoch nor a version.
const SIZE_WITHOUT_EPOCH: usize = 28;

/// The size in bytes of notifications that have an epoch, but whose version counts as 0.
const SIZE_WITHOUT_VERSION: usize = 40;

impl ServerState {
    /// The number on the wire.
    pub const fn code(self) -> i32 {
        match self {
            ServerState::Looking => 0,
            ServerState::Following => 1,
            ServerState::Leading => 2,
            ServerState::Observing => 3,
        }
    }

    /// The state for a number.
    pub const fn from_code(code: i32) -> Option<ServerState> {
        Some(match code {
            0 => ServerState::Looking,
            1 => ServerState::Following,
            2 => ServerState::Leading,
            3 => ServerState::Observing,
            _ => return None,
        })
    }
}

impl Notification {
    /// Turns this notification into an inquiry, which asks for the receiver's current notification. Every server
    /// answers it in any state, including Apache's, because its round is out of date. It never counts as a vote,
    /// because it names no leader.
    pub fn inquiry(&self) -> Notification {
        let vote = Vote { leader: ServerId::NONE, ..self.vote };
        Notification { state: ServerState::Looking, vote, round: INQUIRY_ROUND, ..self.clone() }
    }

    /// Whether it is an inquiry.
    pub fn is_inquiry(&self) -> bool {
        self.state == ServerState::Looking && self.round == INQUIRY_ROUND
    }

    /// Appends the payload in the format of version 2, without the length.
    pub fn encode(&self, out: &mut BytesMut) {
        out.put_i32(self.state.code());
        out.put_i64(self.vote.leader.0);
        out.put_i64(self.vote.zxid.0);
        out.put_i64(self.round);
        out.put_i64(self.vote.epoch.0);
        out.put_i32(VERSION);
        out.put_ustring(&self.config);
    }

    /// The whole message with its length.
    pub fn frame(&self) -> Bytes {
        frame(|out| self.encode(out))
    }

    /// Decodes a payload in any format that Apache's servers have used: 28 bytes without epoch (which is taken from the
    /// zxid) and version; 40 bytes, where the version counts as 0; version 1 without configuration; version 2.
    /// Additional bytes are ignored.
    ///
    /// # Errors
    /// If the payload has none of these formats. The message is skipped, and the connection continues.
    pub fn decode(payload: Bytes) -> Result<Notification, DecodeError> {
        let size = payload.len();
        let mut reader = Reader::with_limit(payload, MAX_MESSAGE);
        let code = reader.int("state")?;
        let Some(state) = ServerState::from_code(code) else {
            return Err(DecodeError::new("state", 0, FieldFault::Unknown(i64::from(code))));
        };
        let leader = reader.server("leader")?;
        let zxid = reader.zxid("zxid")?;
        let round = reader.long("electionEpoch")?;

        let epoch = if size == SIZE_WITHOUT_EPOCH { zxid.epoch() } else { Epoch(reader.long("peerEpoch")?) };
        let version =
            if matches!(size, SIZE_WITHOUT_EPOCH | SIZE_WITHOUT_VERSION) { 0 } else { reader.int("version")? };
        let config = if version >= VERSION { reader.ustring("configuration")? } else { String::new() };
        Ok(Notification { state, vote: Vote { epoch, zxid, leader }, round, version, config })
    }
}

/// The longest text with addresses in an [`InitialMessage`], in bytes.
const MAX_ADDRESS_BYTES: usize = 2048;

/// The number with which an `InitialMessage` with one address begins.
const ONE_ADDRESS: i64 = -65536;

/// The number with which an `InitialMessage` with several addresses begins.
const SEVERAL_ADDRESSES: i64 = -65535;

/// In both formats, the length of the addresses follows the format's number and the sender's id.
const ADDRESS_LENGTH_AT: usize = 2 * LONG_SIZE;

/// The first message on an election connection, from the server that opened it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InitialMessage {
    /// The sender.
    pub server: ServerId,
    /// Where the sender can be reached, each `host:port` (an IPv6 host in brackets). Empty in the oldest format, which
    /// only contains the id.
    pub addresses: Vec<String>,
}

impl InitialMessage {
    /// Appends the message in the oldest format that can contain it.
    ///
    /// # Panics
    /// If there is no address and the id is negative, which the oldest format can't express.
    pub fn encode(&self, out: &mut BytesMut) {
        match self.addresses.as_slice() {
            [] => {
                assert!(self.server.0 >= 0, "server {} needs an address to call from", self.server);
                out.put_i64(self.server.0);
            }
            addresses => {
                out.put_i64(if addresses.len() == 1 { ONE_ADDRESS } else { SEVERAL_ADDRESSES });
                out.put_i64(self.server.0);
                out.put_ustring(&addresses.join("|"));
            }
        }
    }

    /// Takes a message out of `buf`. `Ok(None)` means that more bytes are needed, and `buf` is unchanged.
    ///
    /// # Errors
    /// If the format is unknown or the text is too long. The connection must be closed.
    pub fn decode(buf: &mut BytesMut) -> Result<Option<InitialMessage>, DecodeError> {
        let mut head = &buf[..];
        let Ok(form) = head.try_get_i64() else { return Ok(None) };
        if form >= 0 {
            // The oldest format has only the id.
            buf.advance(LONG_SIZE);
            return Ok(Some(InitialMessage { server: ServerId(form), addresses: Vec::new() }));
        }
        if form != ONE_ADDRESS && form != SEVERAL_ADDRESSES {
            return Err(DecodeError::new("initial message's form", 0, FieldFault::Unknown(form)));
        }

        let Ok(server) = head.try_get_i64() else { return Ok(None) };
        let Ok(length) = head.try_get_i32() else { return Ok(None) };
        let Some(size) = usize::try_from(length).ok().filter(|size| (1..=MAX_ADDRESS_BYTES).contains(size)) else {
            let fault = FieldFault::Length { length: i64::from(length), limit: MAX_ADDRESS_BYTES };
            return Err(DecodeError::new("initial message's address", ADDRESS_LENGTH_AT, fault));
        };
        let Some(bytes) = head.get(..size) else { return Ok(None) };

        let text = String::from_utf8_lossy(bytes);
        let addresses = match form {
            ONE_ADDRESS => alloc::vec![text.into_owned()],
            _ => text.split('|').map(String::from).collect(),
        };
        buf.advance(ADDRESS_LENGTH_AT + INT_SIZE + size);
        Ok(Some(InitialMessage { server: ServerId(server), addresses }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn notification(config: &str) -> Notification {
        Notification {
            state: ServerState::Leading,
            vote: Vote { epoch: Epoch(5), zxid: Zxid(0x4_0000_0007), leader: ServerId(3) },
            round: 9,
            version: VERSION,
            config: config.into(),
        }
    }

    /// The payload of `notification("")`, with other bytes from 40 on.
    fn cut_at(size: usize, tail: &[u8]) -> Bytes {
        let mut out = BytesMut::new();
        notification("").encode(&mut out);
        out.truncate(size);
        out.put_slice(tail);
        out.freeze()
    }

    #[test]
    fn each_format_is_recognised_by_its_size() {
        let whole = notification("");
        let old = Notification { version: 0, ..whole.clone() };
        let oldest = Notification { vote: Vote { epoch: Epoch(4), ..whole.vote }, ..old.clone() };
        let one = Notification { version: 1, ..whole.clone() };
        for (payload, want) in [
            (cut_at(27, &[]), None),
            (cut_at(28, &[]), Some(oldest)),
            (cut_at(36, &[]), None),
            (cut_at(40, &[]), Some(old)),
            (cut_at(40, &[0, 0]), None),
            (cut_at(36, &[0, 0, 0, 1, 9]), Some(one)),
            (cut_at(44, &[]), Some(whole.clone())),
            (cut_at(44, &[1, 2, 3]), Some(whole.clone())),
            (cut_at(40, &[0, 0, 0, 3, b'v', b'=', b'1']), Some(notification("v=1"))),
            (cut_at(40, &[0, 0, 0x13, 0x88, b'v']), None),
            (cut_at(40, &[0xff, 0xff, 0xff, 0xff]), None),
            (cut_at(40, &[0xff, 0xff, 0xff, 0xf0]), None),
        ] {
            assert_eq!(Notification::decode(payload.clone()).ok(), want, "{} bytes", payload.len());
        }
        let mut unknown = BytesMut::from(&cut_at(44, &[])[..]);
        unknown[3] = 9;
        let e = Notification::decode(unknown.freeze()).unwrap_err();
        assert_eq!(e, DecodeError::new("state", 0, FieldFault::Unknown(9)));
    }

    #[test]
    fn initial_messages_come_in_pieces() {
        for addresses in [&[][..], &["127.0.0.1:3888"], &["[::1]:3888", "b:3888"]] {
            let message =
                InitialMessage { server: ServerId(7), addresses: addresses.iter().map(|a| String::from(*a)).collect() };
            let mut whole = BytesMut::new();
            message.encode(&mut whole);
            for length in 0..whole.len() {
                let mut buf = BytesMut::from(&whole[..length]);
                assert_eq!(InitialMessage::decode(&mut buf), Ok(None));
                assert_eq!(buf, whole[..length]);
            }
            whole.put_slice(b"next");
            assert_eq!(InitialMessage::decode(&mut whole), Ok(Some(message)));
            assert_eq!(whole, &b"next"[..]);
        }
    }

    #[test]
    fn invalid_initial_messages_are_rejected() {
        for (form, length) in [(-1i64, 5i32), (ONE_ADDRESS, 0), (ONE_ADDRESS, 2049), (SEVERAL_ADDRESSES, -1)] {
            let mut buf = BytesMut::new();
            buf.put_i64(form);
            buf.put_i64(1);
            buf.put_i32(length);
            assert!(InitialMessage::decode(&mut buf).is_err(), "{form} {length}");
        }
    }

    proptest! {
        #[test]
        fn notifications_round_trip(
            state in 0..4, leader: i64, zxid: i64, epoch: i64, round: i64, config: String, noise: Vec<u8>,
        ) {
            let n = Notification {
                state: ServerState::from_code(state).unwrap(),
                vote: Vote { epoch: Epoch(epoch), zxid: Zxid(zxid), leader: ServerId(leader) },
                round,
                version: VERSION,
                config,
            };
            let mut out = BytesMut::new();
            n.encode(&mut out);
            prop_assert_eq!(Notification::decode(out.freeze()), Ok(n));
            let _ = Notification::decode(noise.clone().into());
            let _ = InitialMessage::decode(&mut BytesMut::from(&noise[..]));
        }
    }
}
