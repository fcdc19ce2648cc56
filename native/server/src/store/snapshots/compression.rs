//! The compression of snapshot files, compatible with Apache's server: none, gzip, or the stream format of snappy-java (a
//! magic number, two versions, then blocks, each after its length). Both directions work piece by piece, so that a large
//! file, or one that claims to be large, is never in memory as a whole.

use flate2::bufread::GzDecoder;
use flate2::write::GzEncoder;
use snap::raw;
use std::io::{self, BufRead as _, BufReader, Read, Write};
use zebu_protocol::disk::names::Compression;

/// The start of a snappy stream.
pub const SNAPPY_MAGIC: &[u8] = b"\x82SNAPPY\0";
/// The stream's version and the oldest version that can read it.
const SNAPPY_VERSIONS: [u8; 8] = [0, 0, 0, 1, 0, 0, 0, 1];

/// The start of a gzip stream.
pub const GZIP_MAGIC: &[u8] = &[0x1f, 0x8b];

/// How many bytes go into one snappy block, as in snappy-java.
const BLOCK: usize = 32 << 10;

/// The largest uncompressed block that is accepted when reading.
const MAX_BLOCK: usize = 1 << 20;

/// Compresses the bytes that are written to it.
pub enum Compressor<W: Write> {
    /// No compression.
    Plain(W),
    /// At the fastest level. The usual one makes files a sixth smaller, but is no faster than clients may write.
    Gzip(GzEncoder<W>),
    /// Boxed, since it contains a large table.
    Snappy(Box<SnappyWriter<W>>),
}

impl<W: Write> Compressor<W> {
    /// Begins the stream.
    ///
    /// # Errors
    /// `out` can't be written.
    pub fn new(out: W, compression: Compression) -> io::Result<Compressor<W>> {
        Ok(match compression {
            Compression::None => Compressor::Plain(out),
            Compression::Gzip => Compressor::Gzip(GzEncoder::new(out, flate2::Compression::fast())),
            Compression::Snappy => Compressor::Snappy(Box::new(SnappyWriter::new(out)?)),
        })
    }

    /// Ends the stream and returns `out`.
    ///
    /// # Errors
    /// `out` can't be written.
    pub fn finish(self) -> io::Result<W> {
        match self {
            Compressor::Plain(out) => Ok(out),
            Compressor::Gzip(encoder) => encoder.finish(),
            Compressor::Snappy(writer) => writer.finish(),
        }
    }
}

impl<W: Write> Write for Compressor<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Compressor::Plain(out) => out.write(bytes),
            Compressor::Gzip(encoder) => encoder.write(bytes),
            Compressor::Snappy(writer) => writer.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match self {
            Compressor::Plain(out) => out.flush(),
            Compressor::Gzip(encoder) => encoder.flush(),
            Compressor::Snappy(writer) => writer.out.flush(),
        }
    }
}

/// Writes snappy-java's stream.
pub struct SnappyWriter<W> {
    out: W,
    encoder: raw::Encoder,
    /// Bytes that are not compressed yet: less than a block.
    block: Vec<u8>,
}

impl<W: Write> SnappyWriter<W> {
    fn new(mut out: W) -> io::Result<SnappyWriter<W>> {
        out.write_all(SNAPPY_MAGIC)?;
        out.write_all(&SNAPPY_VERSIONS)?;
        Ok(SnappyWriter { out, encoder: raw::Encoder::new(), block: Vec::with_capacity(BLOCK) })
    }

    fn end_block(&mut self) -> io::Result<()> {
        let packed = self.encoder.compress_vec(&self.block).map_err(io::Error::other)?;
        let length = u32::try_from(packed.len()).map_err(io::Error::other)?;
        self.out.write_all(&length.to_be_bytes())?;
        self.out.write_all(&packed)?;
        self.block.clear();
        Ok(())
    }

    fn finish(mut self) -> io::Result<W> {
        if !self.block.is_empty() {
            self.end_block()?;
        }
        Ok(self.out)
    }
}

impl<W: Write> Write for SnappyWriter<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let taken = bytes.len().min(BLOCK - self.block.len());
        self.block.extend(bytes.iter().take(taken));
        if self.block.len() == BLOCK {
            self.end_block()?;
        }
        Ok(taken)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

/// Decompresses `input`.
pub fn decompress<'a>(input: impl Read + Send + 'a, compression: Compression) -> Box<dyn Read + Send + 'a> {
    match compression {
        Compression::None => Box::new(input),
        Compression::Gzip => Box::new(Named("gzip", GzipReader(Some(GzDecoder::new(BufReader::new(input)))))),
        Compression::Snappy => {
            let (decoder, block) = (raw::Decoder::new(), io::Cursor::default());
            Box::new(Named("snappy", SnappyReader { input, decoder, begun: false, block }))
        }
    }
}

/// Adds the format's name to errors of the stream. Errors of the system stay unchanged.
struct Named<R>(&'static str, R);

impl<R: Read> Read for Named<R> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        self.1.read(out).map_err(|error| match error.raw_os_error() {
            Some(_) => error,
            None => io::Error::new(error.kind(), format!("{}: {error}", self.0)),
        })
    }
}

/// Reads all members of a gzip file. Like Java and unlike `MultiGzDecoder`, it ignores other bytes after them, such as
/// the padding of a tape.
struct GzipReader<R>(Option<GzDecoder<BufReader<R>>>);

impl<R: Read> Read for GzipReader<R> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        while let Some(member) = &mut self.0 {
            let count = member.read(out)?;
            if count > 0 || out.is_empty() || member.get_mut().fill_buf()?.first() != GZIP_MAGIC.first() {
                return Ok(count);
            }
            self.0 = self.0.take().map(|member| GzDecoder::new(member.into_inner()));
        }
        Ok(0)
    }
}

/// Reads snappy-java's stream.
struct SnappyReader<R> {
    input: R,
    decoder: raw::Decoder,
    begun: bool,
    block: io::Cursor<Vec<u8>>,
}

fn wrong(what: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, what)
}

impl<R: Read> SnappyReader<R> {
    /// Fills `out` as far as there is input.
    fn fill(&mut self, out: &mut [u8]) -> io::Result<usize> {
        let mut filled = 0;
        while let Some(rest) = out.get_mut(filled..).filter(|rest| !rest.is_empty()) {
            match self.input.read(rest) {
                Ok(0) => break,
                Ok(count) => filled += count,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(filled)
    }

    /// Reads the next block. Returns `false` after the last one.
    fn next_block(&mut self) -> io::Result<bool> {
        if !self.begun {
            let mut head = [0; SNAPPY_MAGIC.len() + SNAPPY_VERSIONS.len()];
            if self.fill(&mut head)? < head.len() || !head.starts_with(SNAPPY_MAGIC) {
                return Err(wrong("not a snappy stream"));
            }
            self.begun = true;
        }
        let mut head = [0; 4];
        match self.fill(&mut head)? {
            0 => return Ok(false),
            4 => {}
            _ => return Err(wrong("the file ends inside a block's header")),
        }
        let length = usize::try_from(u32::from_be_bytes(head)).unwrap_or(usize::MAX);
        if length > raw::max_compress_len(MAX_BLOCK) {
            return Err(wrong(format!("invalid block of {length} bytes")));
        }
        let mut packed = vec![0; length];
        if self.fill(&mut packed)? < length {
            return Err(wrong("the file ends inside a block"));
        }
        // The block states its uncompressed size.
        let size = raw::decompress_len(&packed).map_err(wrong)?;
        if size > MAX_BLOCK {
            return Err(wrong(format!("invalid block of {size} uncompressed bytes")));
        }
        self.block = io::Cursor::new(self.decoder.decompress_vec(&packed).map_err(wrong)?);
        Ok(true)
    }
}

impl<R: Read> Read for SnappyReader<R> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        loop {
            let count = self.block.read(out)?;
            if count > 0 || out.is_empty() || !self.next_block()? {
                return Ok(count);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pack(bytes: &[u8], compression: Compression, piece: usize) -> Vec<u8> {
        let mut packer = Compressor::new(Vec::new(), compression).expect("begun");
        bytes.chunks(piece).for_each(|piece| packer.write_all(piece).expect("written"));
        packer.finish().expect("ended")
    }

    fn unpack(bytes: &[u8], compression: Compression) -> Result<Vec<u8>, String> {
        let mut out = Vec::new();
        decompress(bytes, compression).read_to_end(&mut out).map_err(|e| e.to_string())?;
        Ok(out)
    }

    #[test]
    fn compression_and_decompression_are_inverse() {
        let bytes: Vec<u8> = (0..100_000u32).map(|n| (n.wrapping_mul(n) >> 7) as u8).collect();
        for compression in [Compression::None, Compression::Gzip, Compression::Snappy] {
            for length in [0, 1, BLOCK - 1, BLOCK, BLOCK + 1, 2 * BLOCK, bytes.len()] {
                for piece in [7, BLOCK, bytes.len()] {
                    let packed = pack(&bytes[..length], compression, piece);
                    let got = unpack(&packed, compression);
                    assert_eq!(got.as_deref(), Ok(&bytes[..length]), "{compression:?}, {length}, {piece}");
                }
            }
        }
    }

    #[test]
    fn a_snappy_stream_has_the_format_of_snappy_java() {
        let packed = pack(&[b'a'; BLOCK + 5], Compression::Snappy, 999);
        assert_eq!(packed[..16], *b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01");
        let first = u32::from_be_bytes(packed[16..20].try_into().expect("four")) as usize;
        assert_eq!(raw::decompress_len(&packed[20..20 + first]).ok(), Some(BLOCK), "whole blocks first");
        let second = &packed[20 + first..];
        assert_eq!(second.len(), 4 + u32::from_be_bytes(second[..4].try_into().expect("four")) as usize);
        assert_eq!(raw::decompress_len(&second[4..]).ok(), Some(5));
    }

    #[test]
    fn errors_of_a_truncated_or_invalid_stream_name_the_format() {
        let whole = pack(&[b'a'; 3 * BLOCK], Compression::Snappy, BLOCK);
        let second = 20 + u32::from_be_bytes(whole[16..20].try_into().expect("four")) as usize;
        let mut huge = whole.clone();
        huge[16] = 0x7f;
        let mut large = whole.clone();
        // The block's own length, seven bits a byte.
        large[20..25].copy_from_slice(&[0xff, 0xff, 0xff, 0xff, 0x0f]);
        for (bytes, why) in [
            (&b""[..], "snappy: not a snappy stream"),
            (&whole[..15], "snappy: not a snappy stream"),
            (b"\x82SNAPPI\0\0\0\0\x01\0\0\0\x01", "snappy: not a snappy stream"),
            (&whole[..second + 3], "snappy: the file ends inside a block's header"),
            (&whole[..whole.len() - 1], "snappy: the file ends inside a block"),
            (&huge, "snappy: invalid block of 2130"),
            (&large, "snappy: invalid block of 4294967295 uncompressed"),
        ] {
            let error = unpack(bytes, Compression::Snappy).expect_err(why);
            assert!(error.starts_with(why), "{error}");
        }
        let whole = pack(&[b'a'; 3 * BLOCK], Compression::Gzip, BLOCK);
        for length in 0..whole.len() {
            assert!(unpack(&whole[..length], Compression::Gzip).expect_err("cut").starts_with("gzip: "), "{length}");
        }
    }
}
