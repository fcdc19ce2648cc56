//! Reads one file of a recording, from its start to its end.

use crate::error::ReadError;
use crate::format::{Entry, Head, MAGIC, VERSION};
use crate::stored_form;
use serde::de::IgnoredAny;
use snap::read::FrameDecoder;
use std::borrow::Cow;
use std::io::{BufRead as _, BufReader, Read};
use zebu_protocol::server::{Server, Unshared};

/// The longest first line, in bytes.
const MAX_LINE: u64 = 200;

/// The deepest nesting of values. Real ones are far below it, and it protects the stack.
const MAX_DEPTH: usize = 64;

/// An open file. Its parts must be read in order: head, checkpoint, entries.
pub struct Reader<'a> {
    /// The build that wrote the file.
    pub build: String,
    values: BufReader<FrameDecoder<BufReader<Box<dyn Read + 'a>>>>,
}

impl<'a> Reader<'a> {
    /// Reads and checks the first line.
    pub fn new(file: Box<dyn Read + 'a>) -> Result<Reader<'a>, ReadError> {
        let mut file = BufReader::new(file);
        let mut line = Vec::new();
        file.by_ref().take(MAX_LINE).read_until(b'\n', &mut line)?;
        let line = String::from_utf8_lossy(&line);
        if !line.ends_with('\n') && (line.starts_with(MAGIC) || MAGIC.starts_with(&*line)) {
            return Err(ReadError::Truncated);
        }
        let words = line.strip_prefix(MAGIC).and_then(|rest| rest.trim_end().split_once(' '));
        let (version, build) = words.ok_or(ReadError::NotARecording)?;
        let build = build.escape_debug().to_string();
        match version.parse() {
            Ok(VERSION) => Ok(Reader { build, values: BufReader::new(FrameDecoder::new(file)) }),
            Ok(version) => Err(ReadError::Version { version, build }),
            Err(_) => Err(ReadError::NotARecording),
        }
    }

    /// Reads the head.
    pub fn head(&mut self) -> Result<Head, ReadError> {
        self.value()
    }

    /// Reads the checkpoint.
    pub fn checkpoint(&mut self) -> Result<Server<Unshared>, ReadError> {
        self.value()
    }

    /// Skips the checkpoint, which may be that of any build.
    pub fn skip_checkpoint(&mut self) -> Result<(), ReadError> {
        self.value().map(|IgnoredAny| ())
    }

    /// Reads the next entry; `None` at the end of the file.
    pub fn entry(&mut self) -> Result<Option<Entry<'static>>, ReadError> {
        if self.values.fill_buf()?.is_empty() {
            return Ok(None);
        }
        Ok(Some(match self.value()? {
            Entry::Input(input) => Entry::Input(Cow::Owned(stored_form::read_input(input.into_owned()))),
            other => other,
        }))
    }

    fn value<T: serde::de::DeserializeOwned>(&mut self) -> Result<T, ReadError> {
        let mut decoder = rmp_serde::Deserializer::new(&mut self.values);
        decoder.set_max_depth(MAX_DEPTH);
        Ok(T::deserialize(&mut decoder)?)
    }
}
