//! Reading from and writing to a client at the same time.

use super::sizes::READ_AHEAD_BYTES;
use bytes::{BufMut as _, BytesMut};
use std::future::Future as _;
use std::io;
use std::pin::{Pin, pin};
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};

/// A byte stream with or without TLS.
pub trait ClientStream: AsyncRead + AsyncWrite + Unpin + Send {}
impl<S: AsyncRead + AsyncWrite + Unpin + Send> ClientStream for S {}

/// Why responses can't be written.
#[derive(Debug, thiserror::Error)]
pub enum SendError {
    /// The connection broke.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The client does not read and is silent, or reads much too slowly.
    #[error("the client does not read its responses")]
    SlowReader,
    /// The connection takes too much memory, which has already been logged.
    #[error("the connection uses too much memory")]
    Evicted,
}

/// Writes and flushes all bytes.
pub async fn send(stream: &mut impl ClientStream, bytes: &[u8]) -> io::Result<()> {
    stream.write_all(bytes).await?;
    stream.flush().await
}

/// The progress of sending and receiving.
pub enum Moved {
    /// Everything is written and flushed.
    Sent,
    /// Something is written.
    Written,
    /// So many bytes were received; 0 at the end of the stream.
    Read(usize),
}

/// Writes as much as possible after the first `written` bytes. If nothing can be written, reads into `ahead`.
pub fn poll_move(
    stream: &mut impl ClientStream,
    out: &[u8],
    written: &mut usize,
    ahead: Option<&mut BytesMut>,
    cx: &mut Context<'_>,
) -> Poll<io::Result<Moved>> {
    let before = *written;
    loop {
        let left = out.get(*written..).unwrap_or_default();
        if left.is_empty() {
            match Pin::new(&mut *stream).poll_flush(cx)? {
                Poll::Ready(()) => return Poll::Ready(Ok(Moved::Sent)),
                Poll::Pending => break,
            }
        }
        match Pin::new(&mut *stream).poll_write(cx, left)? {
            Poll::Ready(0) => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
            Poll::Ready(count) => *written += count,
            Poll::Pending => break,
        }
    }

    if *written > before {
        return Poll::Ready(Ok(Moved::Written));
    }

    let Some(ahead) = ahead else { return Poll::Pending };
    ahead.reserve(READ_AHEAD_BYTES);
    let mut ahead = ahead.limit(READ_AHEAD_BYTES);
    pin!(stream.read_buf(&mut ahead)).poll(cx).map(|read| Ok(Moved::Read(read.unwrap_or(0))))
}
