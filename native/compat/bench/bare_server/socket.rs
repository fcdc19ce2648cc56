//! A socket that carries frames with a length prefix.

use std::io::{self, ErrorKind, Read as _, Write as _};
use std::net::TcpStream;

/// A non-blocking socket with its buffers.
pub struct Socket {
    pub stream: TcpStream,
    /// The start of a frame that is not complete yet.
    partial: Vec<u8>,
    out: Vec<u8>,
}

impl Socket {
    pub fn new(stream: TcpStream) -> io::Result<Socket> {
        stream.set_nonblocking(true)?;
        Ok(Socket { stream, partial: Vec::new(), out: Vec::new() })
    }

    /// Reads once, and returns the complete frames. `None` if the other side has closed the connection.
    pub fn read<'a>(&mut self, buffer: &'a mut [u8]) -> io::Result<Option<Frames<'a>>> {
        let Some((head, tail)) = buffer.split_at_mut_checked(self.partial.len()).filter(|(_, tail)| !tail.is_empty())
        else {
            return Err(io::Error::other("a frame is larger than the buffer"));
        };
        head.copy_from_slice(&self.partial);
        let end = match self.stream.read(tail) {
            Ok(0) => return Ok(None),
            Ok(count) => head.len() + count,
            Err(error) if error.kind() == ErrorKind::WouldBlock => head.len(),
            Err(error) if error.kind() == ErrorKind::ConnectionReset => return Ok(None),
            Err(error) => return Err(error),
        };
        let mut rest = Frames(&buffer[..end]);
        rest.by_ref().for_each(drop);
        self.partial.clear();
        self.partial.extend_from_slice(rest.0);
        Ok(Some(Frames(&buffer[..end])))
    }

    /// Queues one frame that consists of these parts.
    pub fn put(&mut self, parts: &[&[u8]]) {
        let length = parts.iter().map(|part| part.len()).sum::<usize>() as u32;
        self.out.extend_from_slice(&length.to_be_bytes());
        parts.iter().for_each(|part| self.out.extend_from_slice(part));
    }

    /// Writes as much as the socket accepts. Returns whether that was everything.
    pub fn flush(&mut self) -> io::Result<bool> {
        if !self.out.is_empty() {
            match self.stream.write(&self.out) {
                Ok(count) => drop(self.out.drain(..count)),
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                Err(error) => return Err(error),
            }
        }
        Ok(self.out.is_empty())
    }
}

/// The complete frames at the start of some bytes.
pub struct Frames<'a>(&'a [u8]);

impl<'a> Iterator for Frames<'a> {
    type Item = &'a [u8];

    fn next(&mut self) -> Option<&'a [u8]> {
        let (length, rest) = self.0.split_first_chunk::<4>()?;
        let (frame, rest) = rest.split_at_checked(u32::from_be_bytes(*length) as usize)?;
        self.0 = rest;
        Some(frame)
    }
}
