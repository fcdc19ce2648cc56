//! One buffer for responses per thread. A connection has it only while it collects and writes responses. So the buffer
//! stays in the processor's cache, and an idle connection needs none.

use super::sizes::WRITE_SIZE;
use bytes::BytesMut;
use std::cell::Cell;

/// A larger buffer was needed for one large response, and is not kept.
const LARGEST: usize = 2 * WRITE_SIZE;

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
    if (1..=LARGEST).contains(&buffer.capacity()) {
        buffer.clear();
        SPARE.set(buffer);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_next_connection_gets_the_memory_without_the_content() {
        for (size, is_kept) in [(100, true), (LARGEST, true), (LARGEST + 1, false)] {
            let (mut first, mut next) = (BytesMut::zeroed(size), BytesMut::new());
            give_back(&mut first);
            borrow(&mut next);
            assert_eq!((first.capacity(), next.len(), next.capacity()), (0, 0, if is_kept { size } else { 0 }));
        }
    }
}
