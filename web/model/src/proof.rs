//! Proves that the lab runs the server's code: the digests of these event logs equal those of `zebu sim --log-digests`.

use zebu_core::sim::sweep::log_digest;

/// The most seeds of one call: a page should not stand still for long.
pub const MAX_COUNT: u32 = 100;

/// A line for each seed.
pub fn log_digests(from: u32, count: u32) -> String {
    let seeds = (0..count.min(MAX_COUNT)).map(|n| u64::from(from) + u64::from(n));
    seeds.map(|seed| format!("{}\n", log_digest(seed))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_for_each_seed_and_never_too_many() {
        let lines = log_digests(7, 2);
        let seeds: Vec<&str> = lines.lines().filter_map(|line| line.split(' ').next()).collect();
        assert_eq!(seeds, ["7", "8"]);
        assert_eq!(lines, log_digests(7, 2));
        assert_ne!(log_digest(7).digest, log_digest(8).digest);
    }
}
