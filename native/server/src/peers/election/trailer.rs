//! What a Zebu server adds to the end of each notification. All servers accept it, since they ignore bytes after the end
//! of a notification.
//!
//! ```text
//! fingerprints of session secrets (4 bytes each) | their number (1 byte) | SECRETS_MARK |
//! plain client port (2 bytes) | TLS client port (2 bytes) | PORTS_MARK | MARK
//! ```
//!
//! A missing port is 0. [`MARK`] says that the sender answers checks of links. Zebu 0.3.0 sends only that, and looks for
//! it at the very end. Zebu 0.4.0 begins with the ports.

use crate::config_file::Fingerprint;
use crate::peers::link_check::MARK;
use bytes::{BufMut as _, Bytes};
use zebu_live::view::ClientPorts;
use zebu_protocol::wire::frame::frame;
use zebu_protocol::wire::notification::Notification;

/// Follows the ports. A notification ends with text in UTF-8, which never has the byte 0xfe.
const PORTS_MARK: [u8; 4] = *b"\xfeprt";

/// Follows the fingerprints.
const SECRETS_MARK: [u8; 4] = *b"\xfesec";

/// Encodes a notification with the trailer.
pub fn encode(note: &Notification, ports: ClientPorts, secrets: &[Fingerprint]) -> Bytes {
    frame(|out| {
        note.encode(out);
        let count = u8::try_from(secrets.len()).unwrap_or(u8::MAX);
        out.extend_from_slice(secrets[..count.into()].as_flattened());
        out.put_u8(count);
        out.extend_from_slice(&SECRETS_MARK);
        out.put_u16(ports.plain.unwrap_or(0));
        out.put_u16(ports.tls.unwrap_or(0));
        out.extend_from_slice(&PORTS_MARK);
        out.extend_from_slice(&MARK);
    })
}

/// The client ports of the server that has sent this payload, if it tells them.
pub fn client_ports(payload: &[u8]) -> Option<ClientPorts> {
    let before_marks = payload.strip_suffix(&MARK)?.strip_suffix(&PORTS_MARK)?;
    let (rest, tls) = before_marks.split_last_chunk()?;
    let (_, plain) = rest.split_last_chunk()?;
    Some(ClientPorts { plain: port(*plain), tls: port(*tls) })
}

/// The session secrets of the server that has sent this payload. Apache's server has none. `None` for an older Zebu,
/// which may have any.
pub fn session_secrets(payload: &[u8]) -> Option<&[Fingerprint]> {
    let Some(before_mark) = payload.strip_suffix(&MARK) else { return Some(&[]) };
    let (before_ports, _) = before_mark.strip_suffix(&PORTS_MARK)?.split_last_chunk::<4>()?;
    let (count, rest) = before_ports.strip_suffix(&SECRETS_MARK)?.split_last()?;
    let (_, all) = rest.as_rchunks();
    all.get(all.len().checked_sub((*count).into())?..)
}

fn port(bytes: [u8; 2]) -> Option<u16> {
    match u16::from_be_bytes(bytes) {
        0 => None,
        port => Some(port),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_protocol::id::{Epoch, ServerId, Zxid};
    use zebu_protocol::wire::notification::{ServerState, Vote};

    fn note() -> Notification {
        let vote = Vote { epoch: Epoch(0), zxid: Zxid::ZERO, leader: ServerId(1) };
        Notification { state: ServerState::Looking, vote, round: 1, version: 2, config: "version=0".into() }
    }

    #[test]
    fn the_ports_arrive_and_leave_the_notification_as_it_is() {
        let ports = ClientPorts { plain: None, tls: Some(2281) };
        let payload = encode(&note(), ports, &[*b"new1", *b"old2"]).slice(4..);

        assert_eq!(client_ports(&payload), Some(ports));
        assert_eq!(session_secrets(&payload), Some(&[*b"new1", *b"old2"][..]));
        assert!(payload.ends_with(&MARK));
        assert_eq!(Notification::decode(payload).unwrap(), note());
    }

    #[test]
    fn other_programs_tell_no_ports() {
        let of_apache = note().frame().slice(4..);
        let of_older_zebu = [&of_apache[..], &MARK].concat();
        assert_eq!([client_ports(&of_apache), client_ports(&of_older_zebu)], [None, None]);
        assert_eq!([session_secrets(&of_apache), session_secrets(&of_older_zebu)], [Some(&[][..]), None]);
    }
}
