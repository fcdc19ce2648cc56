//! One buffer for responses per thread. A connection has it only while it collects and writes responses. So the buffer
//! stays in the CPU's cache, and an idle connection needs none.

use super::sizes::{KEPT, WRITE_SIZE};
use bytes::BytesMut;
use std::cell::Cell;

/// A larger buffer was needed for one large response, and is not kept.
const MAX_SIZE: usize = 2 * WRITE_SIZE;

thread_local! {
    static SPARE: Cell<BytesMut> = Cell::default();
}

/// Gives a connection without a buffer that of this thread.
pub fn borrow(out: &mut BytesMut) {
    if out.capacity() == 0 {
        *out = SPARE.take();
    }
}

/// Takes a connection's buffer, whose content is no longer needed.
pub fn give_back(out: &mut BytesMut) {
    let mut buffer = std::mem::take(out);
    if (1..=MAX_SIZE).contains(&buffer.capacity()) {
        buffer.clear();
        let other = SPARE.take();
        SPARE.set(if other.capacity() > buffer.capacity() { other } else { buffer });
    }
}

/// Replaces a mostly empty buffer by one that just fits. For a connection that has to wait: only the content of its buffer
/// counts towards the memory limit.
pub fn shrink(out: &mut BytesMut) {
    if out.capacity() - out.len() > KEPT.max(out.len()) {
        let exact = BytesMut::from(&out[..]);
        give_back(&mut std::mem::replace(out, exact));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_waiting_connection_keeps_only_its_content() {
        let (mut waiting, mut next) = (BytesMut::with_capacity(WRITE_SIZE), BytesMut::new());
        waiting.extend_from_slice(b"event");
        shrink(&mut waiting);
        borrow(&mut next);
        assert_eq!((&waiting[..], waiting.capacity(), next.capacity()), (&b"event"[..], 5, WRITE_SIZE));
    }

    #[test]
    fn the_next_connection_gets_the_memory_without_the_content() {
        for (size, is_kept) in [(100, true), (MAX_SIZE, true), (MAX_SIZE + 1, false)] {
            let (mut first, mut next) = (BytesMut::zeroed(size), BytesMut::new());
            give_back(&mut first);
            borrow(&mut next);
            assert_eq!((first.capacity(), next.len(), next.capacity()), (0, 0, if is_kept { size } else { 0 }));
        }
    }
}
