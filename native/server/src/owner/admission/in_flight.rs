//! The writes that a leader has taken, and that its tree or a follower's log doesn't have yet.

use std::collections::VecDeque;
use zebu_protocol::id::Zxid;

/// The bytes of the writes that have not arrived yet.
#[derive(Debug, Default)]
pub(super) struct InFlight {
    /// The last transaction of each batch, and its bytes.
    batches: VecDeque<(Zxid, u64)>,
    /// The bytes of the batch that the core has not seen yet.
    coming: u64,
    bytes: u64,
}

impl InFlight {
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Counts writes of the next batch.
    pub fn add(&mut self, bytes: u64) {
        self.coming += bytes;
        self.bytes += bytes;
    }

    /// The core has made transactions of that batch, up to `last`. Those up to `arrived` no longer count.
    pub fn end_batch(&mut self, last: Zxid, arrived: Zxid) {
        if self.coming > 0 {
            self.batches.push_back((last, std::mem::take(&mut self.coming)));
        }

        // The next leader may have removed a transaction.
        while let Some((_, bytes)) = self.batches.pop_front_if(|(zxid, _)| *zxid <= arrived || *zxid > last) {
            self.bytes -= bytes;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_count_until_they_are_committed_or_removed() {
        let mut growth = InFlight::default();
        for (last, bytes) in [(2, 100), (4, 20), (6, 3)] {
            growth.add(bytes);
            growth.end_batch(Zxid(last), Zxid(1));
        }
        assert_eq!(growth.bytes(), 123);

        growth.end_batch(Zxid(6), Zxid(3));
        assert_eq!(growth.bytes(), 23);

        growth.end_batch(Zxid(3), Zxid(3));
        assert_eq!(growth.bytes(), 0);
    }
}
