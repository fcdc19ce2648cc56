//! Decodes text files as editors save them: with a byte-order mark, in UTF-16, and with any kind of line ending.

/// Decodes a file. Bytes of legacy encodings become U+FFFD, so that a parser can accept them in comments.
pub fn decode(bytes: &[u8]) -> String {
    String::from_utf8_lossy(&normalize(bytes)).into_owned()
}

/// Converts UTF-16 to UTF-8 and line endings to `\n`, and removes byte-order marks. Bytes of legacy encodings stay.
pub fn normalize(bytes: &[u8]) -> Vec<u8> {
    let converted = match bytes {
        [0xff, 0xfe, ..] | [1..=0x7f, 0, ..] => Some(utf16(bytes, u16::from_le_bytes)),
        [0xfe, 0xff, ..] | [0, 1..=0x7f, ..] => Some(utf16(bytes, u16::from_be_bytes)),
        _ => None,
    };
    let mut rest = converted.as_ref().map_or(bytes, String::as_bytes);
    let mut out = Vec::with_capacity(rest.len());
    loop {
        let (byte, after) = match rest {
            // Old DOS programs end a file with Ctrl-Z.
            [] | [0x1a] => return out,
            // Concatenated files also have marks in the middle.
            [0xef, 0xbb, 0xbf, after @ ..] => (None, after),
            [b'\r', b'\n', after @ ..] | [b'\r', after @ ..] => (Some(b'\n'), after),
            [byte, after @ ..] => (Some(*byte), after),
        };
        out.extend(byte);
        rest = after;
    }
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> String {
    let (pairs, odd) = bytes.as_chunks::<2>();
    let units: Vec<u16> = pairs.iter().copied().map(unit).chain(odd.iter().map(|_| 0xfffd)).collect();
    String::from_utf16_lossy(&units)
}
