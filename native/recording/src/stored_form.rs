//! The few inputs and effects that had no variant of their own up to 0.4.0.
//!
//! The recordings of those releases have the inputs in another form, and their digests were made from the effects in
//! another form. Digests still use that form, so those recordings replay exactly.

use std::borrow::Cow;
use zebu_protocol::effect::{CloseReason, Effect, ToClient};
use zebu_protocol::id::SessionId;
use zebu_protocol::input::{Input, Submission};
use zebu_protocol::protocol_event::{ProtocolEvent, StandDown};
use zebu_protocol::space::Shortage;
use zebu_protocol::status::Deadline;
use zebu_protocol::wire::op::OpCode;
use zebu_protocol::wire::peer::{PeerMsg, SHORTAGE};

/// What a recorded input means.
pub(crate) fn read_input(stored: Input) -> Input {
    match stored {
        Input::Packet { conn, msg: PeerMsg::Unknown { kind: SHORTAGE, zxid } } => {
            Input::Packet { conn, msg: PeerMsg::Shortage(Shortage::decode(zxid)) }
        }
        Input::Submit { conn, request: Submission::Write { session, xid, op: OpCode::Ping, .. } } => {
            let request =
                if session == SessionId::NONE { Submission::Filler } else { Submission::Refused { session, xid } };
            Input::Submit { conn, request }
        }
        other => other,
    }
}

#[inline]
pub(crate) fn of_effect(effect: &Effect) -> Cow<'_, Effect> {
    Cow::Owned(match effect {
        Effect::Send { conn, msg: PeerMsg::Shortage(shortage) } => {
            Effect::Send { conn: *conn, msg: PeerMsg::Unknown { kind: SHORTAGE, zxid: Shortage::encode(*shortage) } }
        }
        Effect::ToClient { conn, msg: ToClient::Close(why @ CloseReason::NoReserve) } => {
            Effect::ToClient { conn: *conn, msg: ToClient::Close(CloseReason::BadRequest(why.to_string())) }
        }
        Effect::Report(ProtocolEvent::StoodDown { why: StandDown::NoRoom }) => {
            Effect::Report(ProtocolEvent::StoodDown { why: StandDown::DiskHangs })
        }
        other => return Cow::Borrowed(other),
    })
}

pub(crate) fn of_deadline(deadline: Deadline) -> Deadline {
    if deadline == Deadline::QuotaCount { Deadline::Containers } else { deadline }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::digest::Digest;
    use zebu_protocol::id::{ClientConnId, ConnId, Zxid};

    #[test]
    fn a_shortage_of_an_earlier_release_is_read_and_has_its_digest() {
        let conn = ConnId(1);
        let stored = PeerMsg::Unknown { kind: SHORTAGE, zxid: Zxid(0x03_02_01) };
        let Input::Packet { msg, .. } = read_input(Input::Packet { conn, msg: stored.clone() }) else { panic!() };
        assert!(matches!(msg, PeerMsg::Shortage(Some(shortage)) if shortage.server.0 == 3));

        let [earlier, present] = [stored, msg].map(|msg| {
            let mut digest = Digest::default();
            digest.add_effects(&[Effect::Send { conn, msg }]);
            digest
        });
        assert_eq!(earlier, present);
    }

    #[test]
    fn a_write_with_the_opcode_of_a_ping_is_a_refusal_or_a_filler() {
        let submit = |request| Input::Submit { conn: ClientConnId(1), request };
        let stored = |session| {
            submit(Submission::Write { session, xid: 7, op: OpCode::Ping, body: Default::default(), auth: Vec::new() })
        };

        let session = SessionId(5);
        assert_eq!(read_input(stored(session)), submit(Submission::Refused { session, xid: 7 }));
        assert_eq!(read_input(stored(SessionId::NONE)), submit(Submission::Filler));
    }
}
