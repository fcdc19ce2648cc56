//! What the election timeouts of Raft lead to.

use zebu_core::sim::spec::ElectionTimeout;

/// The key of the text that says what these timeouts lead to.
pub fn effect(ElectionTimeout { min, max }: ElectionTimeout) -> &'static str {
    match (min, max) {
        // There is a heartbeat every 50 ms, a little later when its message is slow.
        (0..60, _) => "raft.timeouts.short",
        (1000.., _) => "raft.timeouts.long",
        (min, max) if max - min < 40 => "raft.timeouts.equal",
        _ => "raft.timeouts.normal",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_fits_the_timeouts() {
        let of = |min, max| effect(ElectionTimeout { min, max });
        assert_eq!(of(150, 300), "raft.timeouts.normal");
        assert_eq!((of(200, 200), of(200, 230)), ("raft.timeouts.equal", "raft.timeouts.equal"));
        assert_eq!((of(20, 40), of(2000, 3000)), ("raft.timeouts.short", "raft.timeouts.long"));
    }
}
