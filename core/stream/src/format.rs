//! The framing of a stream: a signature, a version, and records with their lengths.
//!
//! A record may end with [`Settings`], and then with an [`Annex`]. Older readers ignore what follows the fields that they
//! know.

use crate::annex::Annex;
use crate::codec::Codec;
use crate::origin::Origin;
use crate::record::{ExtendedStep, Header, Record, ServerStep};
use crate::settings::Settings;
use alloc::vec::Vec;
use bytes::{Buf as _, Bytes, BytesMut};
use core::fmt;

const SIGNATURE: &[u8; 11] = b"zebu-events";

/// The version of the format.
pub const VERSION: u8 = 1;

/// The first bytes of a stream.
pub fn begin() -> Vec<u8> {
    let mut out = SIGNATURE.to_vec();
    out.push(VERSION);
    out
}

fn put_record(tag: u8, value: &impl Codec, settings: Option<&Settings>, annex: Option<&Annex>, out: &mut Vec<u8>) {
    let start = out.len();
    out.extend_from_slice(&[0, 0, 0, 0, tag]);
    value.put(out);
    if settings.is_some() || annex.is_some() {
        settings.unwrap_or(&Settings::default()).put(out);
    }
    if let Some(annex) = annex {
        annex.put(out);
    }
    let length = u32::try_from(out.len() - start - 4).unwrap_or(u32::MAX);
    out[start..start + 4].copy_from_slice(&length.to_be_bytes());
}

impl Header {
    /// Appends it to a stream.
    pub fn encode(&self, out: &mut Vec<u8>) {
        put_record(0, self, None, None, out);
    }

    /// Appends it to a stream, with an annex.
    pub fn encode_with(&self, annex: Option<&Annex>, out: &mut Vec<u8>) {
        put_record(0, self, None, annex, out);
    }
}

impl ServerStep {
    /// Appends it to a stream.
    pub fn encode(&self, out: &mut Vec<u8>) {
        put_record(1, self, None, None, out);
    }
}

impl ExtendedStep {
    /// Appends it to a stream.
    pub fn encode(&self, out: &mut Vec<u8>) {
        put_record(1, &self.step, self.settings.as_deref(), self.annex.as_ref(), out);
    }
}

impl Origin {
    /// Appends it to a stream.
    pub fn encode(&self, out: &mut Vec<u8>) {
        put_record(2, self, None, None, out);
    }

    /// Appends it to a stream, with the settings of its ensemble.
    pub fn encode_with(&self, settings: &Settings, out: &mut Vec<u8>) {
        put_record(2, self, Some(settings), None, out);
    }
}

/// Why a stream can't be read any further.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FormatError {
    /// The signature is missing.
    NoStream,
    /// A record has this length, which is above the limit.
    TooLong(usize),
}

impl fmt::Display for FormatError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FormatError::NoStream => f.write_str("the data is not a Zebu event stream"),
            FormatError::TooLong(length) => {
                write!(f, "the event stream is damaged: a record is too long ({length} bytes)")
            }
        }
    }
}

impl core::error::Error for FormatError {}

/// Reads a stream that arrives in pieces. It skips records that it doesn't understand, so that a stream of another
/// version shows as much as possible.
#[derive(Debug, Default)]
pub struct Decoder {
    buffer: BytesMut,
    version: Option<u8>,
    skipped: usize,
    settings: Option<Settings>,
    annex: Option<Annex>,
}

impl Decoder {
    /// The longest record, bytes.
    pub const MAX_RECORD: usize = 256 << 20;

    /// Adds the next bytes.
    pub fn push(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(bytes);
    }

    /// The next record with its size in bytes; `None` if it is not complete yet.
    ///
    /// # Errors
    /// The bytes are not a stream.
    pub fn next_record(&mut self) -> Result<Option<(Record, usize)>, FormatError> {
        if self.version.is_none() {
            if self.buffer.iter().zip(SIGNATURE).any(|(got, wanted)| got != wanted) {
                return Err(FormatError::NoStream);
            }
            let Some(version) = self.buffer.get(SIGNATURE.len()) else { return Ok(None) };
            self.version = Some(*version);
            self.buffer.advance(SIGNATURE.len() + 1);
        }
        while let Some((length, rest)) = self.buffer.split_first_chunk() {
            let length = u32::from_be_bytes(*length) as usize;
            if length > Decoder::MAX_RECORD {
                return Err(FormatError::TooLong(length));
            }
            let Some(bytes) = rest.get(..length) else { break };

            let mut fields = Bytes::copy_from_slice(bytes);
            let record = <Record as Codec>::take(&mut fields);
            self.settings = <Settings as Codec>::take(&mut fields);
            self.annex = <Annex as Codec>::take(&mut fields);
            // Empty settings only stand before an annex.
            self.settings.take_if(|settings| self.annex.is_some() && *settings == Settings::default());
            self.buffer.advance(4 + length);
            match record {
                Some(record) => return Ok(Some((record, length))),
                None => self.skipped += 1,
            }
        }
        Ok(None)
    }

    /// The settings at the end of the record that [`Decoder::next_record`] has just returned.
    pub fn take_settings(&mut self) -> Option<Settings> {
        self.settings.take()
    }

    /// The annex of that record.
    pub fn take_annex(&mut self) -> Option<Annex> {
        self.annex.take()
    }

    /// The step of that record with its settings and its annex.
    pub fn extend(&mut self, step: ServerStep) -> ExtendedStep {
        step.with(self.take_settings()).annexed(self.take_annex())
    }

    /// The stream's version, if it differs from [`VERSION`].
    pub fn other_version(&self) -> Option<u8> {
        self.version.filter(|version| *version != VERSION)
    }

    /// The number of records that could not be read.
    pub fn skipped(&self) -> usize {
        self.skipped
    }

    /// Whether the bytes so far end in the middle of something.
    pub fn is_truncated(&self) -> bool {
        self.version.is_none() || !self.buffer.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Item;
    use zebu_protocol::id::{ServerId, Zxid};
    use zebu_protocol::protocol_event::ProtocolEvent;
    use zebu_protocol::time::Instant;

    const SAVED: &[u8] = b"zebu-events\x01\0\0\0\x0c\x01\xac\x02\x02\x02\x07\x13\x05\x03\x02\x02\x0f";

    fn step() -> ServerStep {
        let acked = ProtocolEvent::Acked { zxid: Zxid(5), by: ServerId(3), have: 2, need: 2 };
        ServerStep { at: Instant(300), server: ServerId(2), items: alloc::vec![Item::Event(acked), Item::Gap] }
    }

    #[test]
    fn the_layout_stays_the_same() {
        let mut out = begin();
        step().encode(&mut out);
        assert_eq!(out, SAVED);
    }

    #[test]
    fn settings_follow_the_fields_that_older_readers_know() {
        let settings = Settings { members: Some("server.2=a:1:2".into()), ..Settings::default() };
        let mut bytes = begin();
        step().with(Some(settings.clone())).encode(&mut bytes);
        step().encode(&mut bytes);
        let fields = begin().len() + 4;
        assert!(bytes[fields..].starts_with(&SAVED[fields..]));

        let mut decoder = Decoder::default();
        decoder.push(&bytes);
        for expected in [Some(settings), None] {
            assert!(matches!(decoder.next_record(), Ok(Some((Record::Step(read), _))) if read == step()));
            assert_eq!(decoder.take_settings(), expected);
        }
    }

    #[test]
    fn an_annex_follows_what_older_readers_know() {
        let extended = step().with(None).annexed(Some(Annex::Observation(crate::Observation::Down)));
        let mut bytes = begin();
        extended.encode(&mut bytes);
        let fields = begin().len() + 4;
        assert_eq!(bytes[fields..], [&SAVED[fields..], b"\0\0\0\0\x02"].concat());

        let mut decoder = Decoder::default();
        decoder.push(&bytes);
        let Ok(Some((Record::Step(read), _))) = decoder.next_record() else { panic!("no step") };
        assert_eq!(decoder.extend(read), extended);
    }

    #[test]
    fn a_stream_may_arrive_in_any_pieces() {
        for cut in 0..SAVED.len() {
            let mut decoder = Decoder::default();
            decoder.push(&SAVED[..cut]);
            assert!(matches!(decoder.next_record(), Ok(None)));
            assert_eq!(decoder.is_truncated(), cut != begin().len());
            decoder.push(&SAVED[cut..]);
            assert!(matches!(decoder.next_record(), Ok(Some((Record::Step(read), _))) if read == step()));
        }
    }

    #[test]
    fn unknown_records_of_another_version_are_skipped() {
        let mut bytes = b"zebu-events\x09\0\0\0\x02\x63\x00".to_vec();
        step().encode(&mut bytes);
        let mut decoder = Decoder::default();
        decoder.push(&bytes);
        assert!(matches!(decoder.next_record(), Ok(Some((Record::Step(read), _))) if read == step()));
        assert_eq!((decoder.other_version(), decoder.skipped()), (Some(9), 1));
    }

    #[test]
    fn other_data_is_refused() {
        let cases =
            [(&b"{"[..], FormatError::NoStream), (b"zebu-events\x01\x7f\0\0\0", FormatError::TooLong(0x7f << 24))];
        for (bytes, error) in cases {
            let mut decoder = Decoder::default();
            decoder.push(bytes);
            assert_eq!(decoder.next_record().err(), Some(error));
        }
    }
}
