//! The faults of a world that have not happened yet.

use crate::sim::command::CommandError;
use crate::sim::command::fault::{MAX_RULES, MessageAct, MessageRule};
use crate::sim::fault::random::RandomFaults;
use crate::sim::view::Place;
use alloc::boxed::Box;
use alloc::vec::Vec;
use zebu_protocol::state_hash::StateHash;
use zebu_protocol::time::Instant;

/// A fault that has happened is state of what it hit: of a link, a disk or a clock.
#[derive(Clone, Default)]
pub(in crate::sim) struct PendingFaults {
    /// Each waits for its message.
    rules: Vec<MessageRule>,
    /// The random faults, while there are any, with their seed.
    pub(super) random: Option<Box<(u64, RandomFaults)>>,
}

impl PendingFaults {
    pub fn rules(&self) -> &[MessageRule] {
        &self.rules
    }

    pub fn check_room_for_rule(&self) -> Result<(), CommandError> {
        if self.rules.len() < MAX_RULES { Ok(()) } else { Err(CommandError::TooManyRules) }
    }

    pub fn add_rule(&mut self, rule: MessageRule) {
        self.rules.push(rule);
    }

    pub fn forget_rules(&mut self) {
        self.rules.clear();
    }

    /// Removes the first rule that matches a message, and returns what it does.
    pub fn take_rule(&mut self, from: Place, to: Place, kind: &str, label: &str) -> Option<MessageAct> {
        let matches = |rule: &MessageRule| {
            rule.kind.as_ref().is_none_or(|wanted| wanted == kind)
                && rule.from.is_none_or(|wanted| wanted == from)
                && rule.to.is_none_or(|wanted| wanted == to)
                && rule.with.as_ref().is_none_or(|wanted| label.contains(wanted.as_str()))
        };

        let index = self.rules.iter().position(matches)?;
        Some(self.rules.remove(index).act)
    }

    /// When a random fault begins or ends next.
    pub fn next_random_at(&self) -> Option<Instant> {
        self.random.as_ref().map(|faults| faults.1.next_at())
    }

    pub fn digest_into(&self, digest: &mut StateHash) {
        digest.value(&self.rules);
        digest.value(&self.random);
    }
}
