//! What the election timeouts of Raft lead to.

use crate::texts::Key;
use zebu_core::sim::spec::ElectionTimeout;

/// The key of the text that says what these timeouts lead to.
pub fn effect(ElectionTimeout { min, max }: ElectionTimeout) -> Key {
    match (min, max) {
        // There is a heartbeat every 50 ms, a little later when its message is slow.
        (0..60, _) => Key::RaftTimeoutsShort,
        (1000.., _) => Key::RaftTimeoutsLong,
        (min, max) if max - min < 40 => Key::RaftTimeoutsEqual,
        _ => Key::RaftTimeoutsNormal,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_fits_the_timeouts() {
        let of = |min, max| effect(ElectionTimeout { min, max });
        assert_eq!(of(150, 300), Key::RaftTimeoutsNormal);
        assert_eq!((of(200, 200), of(200, 230)), (Key::RaftTimeoutsEqual, Key::RaftTimeoutsEqual));
        assert_eq!((of(20, 40), of(2000, 3000)), (Key::RaftTimeoutsShort, Key::RaftTimeoutsLong));
    }
}
