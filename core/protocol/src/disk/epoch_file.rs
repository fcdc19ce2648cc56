//! The files `acceptedEpoch` and `currentEpoch`: a decimal number without a newline.

use crate::id::Epoch;
use crate::wire::jute::{DecodeError, FieldFault};
use alloc::string::{String, ToString};

/// The file with the highest epoch that the server has accepted. It has promised to follow no leader of an earlier one.
pub const ACCEPTED: &str = "acceptedEpoch";

/// The file with the epoch of the last leader whose history the server has taken over.
pub const CURRENT: &str = "currentEpoch";

/// The content of a file.
pub fn encode(epoch: Epoch) -> String {
    epoch.0.to_string()
}

/// Parses the first line of a file, ignoring white space.
///
/// # Errors
/// If there is no number from 0 to 2⁶³ - 1. A crash during a write can leave an empty file. That must not count as
/// epoch 0, or the server could follow a leader of an earlier epoch than it has accepted.
pub fn parse(content: &[u8]) -> Result<Epoch, DecodeError> {
    let bad = DecodeError::new("epoch file", 0, FieldFault::Expected("a non-negative integer"));
    let text = core::str::from_utf8(content).map_err(|_| bad.clone())?;
    let line = text.lines().next().unwrap_or_default().trim();
    match line.parse() {
        Ok(number) if number >= 0 && !line.starts_with(['+', '-']) => Ok(Epoch(number)),
        _ => Err(bad),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_non_negative_decimal_number_is_accepted() {
        for (content, want) in [
            (&b"1"[..], Some(1)),
            (b"0", Some(0)),
            (b" 17 \n", Some(17)),
            (b"17\r\nmore", Some(17)),
            (b"9223372036854775807", Some(i64::MAX)),
            (b"9223372036854775808", None),
            (b"", None),
            (b"\n1", None),
            (b"-1", None),
            (b"+1", None),
            (b"0x1", None),
            (b"1\0", None),
            (b"\xff", None),
        ] {
            assert_eq!(parse(content).ok(), want.map(Epoch), "{content:?}");
        }
        assert_eq!(parse(encode(Epoch(12)).as_bytes()), Ok(Epoch(12)));
    }
}
