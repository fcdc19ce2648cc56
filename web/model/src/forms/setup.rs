//! The choices of the dialog that sets up an ensemble.

use zebu_core::config::BrokenRule;

pub const RULES: [(&str, BrokenRule); 6] = [
    ("quorum", BrokenRule::CommitWithoutQuorum),
    ("sync", BrokenRule::AckBeforeSync),
    ("epoch", BrokenRule::IgnoreEpoch),
    ("members", BrokenRule::OldQuorumOnly),
    ("repeat", BrokenRule::RepeatWrites),
    ("hold", BrokenRule::EndlessHold),
];

/// The seed of what was typed: a number is itself, any other text stands for a number made of it.
pub fn seed_of(text: &str) -> u64 {
    let text = text.trim();
    text.parse().unwrap_or_else(|_| {
        text.bytes().fold(0xcbf2_9ce4_8422_2325, |h: u64, b| (h ^ u64::from(b)).wrapping_mul(0x0100_0000_01b3))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_rule_that_can_be_broken_is_offered() {
        // A new rule does not compile here until it is counted.
        let place = |rule: BrokenRule| match rule {
            BrokenRule::CommitWithoutQuorum => 0,
            BrokenRule::AckBeforeSync => 1,
            BrokenRule::IgnoreEpoch => 2,
            BrokenRule::OldQuorumOnly => 3,
            BrokenRule::RepeatWrites => 4,
            BrokenRule::EndlessHold => 5,
        };
        assert_eq!(RULES.map(|(_, rule)| place(rule)), [0, 1, 2, 3, 4, 5]);
    }

    #[test]
    fn any_text_is_a_seed_and_a_number_is_itself() {
        assert_eq!(seed_of(" 42 "), 42);
        assert_ne!(seed_of("zebra"), seed_of("zebu"));
        assert_eq!(seed_of("zebu"), seed_of("zebu"));
    }
}
