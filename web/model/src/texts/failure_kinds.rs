//! The kinds of timed faults, in the order in which the lab offers them.

use crate::texts::Key;

pub struct FailureKind {
    /// As in `FailureSpec::from_parts`.
    pub name: &'static str,
    pub hits: Hits,
    /// Its entry in the form.
    pub title: Key,
    /// Says that it has happened.
    pub sentence: Key,
    /// What the form asks for.
    pub sizes: &'static [Size],
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Hits {
    /// A server or a site.
    Location,
    Link,
    Client,
    Load,
}

#[derive(Clone, Copy)]
pub enum Size {
    Sync,
    Delay,
    Loss,
    Down,
    Up,
    Clients,
}

pub static KINDS: &[FailureKind] = &[
    kind("pause", Hits::Location, Key::TimedKindPause, Key::FailurePause, &[]),
    kind("crash", Hits::Location, Key::TimedKindCrash, Key::FailureCrash, &[]),
    kind("power-off", Hits::Location, Key::TimedKindPowerOff, Key::FailurePowerOff, &[]),
    kind("cut-off", Hits::Location, Key::TimedKindCutOff, Key::FailureCutOff, &[]),
    kind("cut-incoming", Hits::Location, Key::TimedKindCutIncoming, Key::FailureCutIncoming, &[]),
    kind("slow-disk", Hits::Location, Key::TimedKindSlowDisk, Key::FailureSlowDisk, &[Size::Sync]),
    kind("full-disk", Hits::Location, Key::TimedKindFullDisk, Key::FailureFullDisk, &[]),
    kind("lost-disk", Hits::Location, Key::TimedKindLostDisk, Key::FailureLostDisk, &[]),
    kind("slow-network", Hits::Location, Key::TimedKindSlowNetwork, Key::FailureSlowNetwork, &[Size::Delay]),
    kind("lossy-network", Hits::Location, Key::TimedKindLossyNetwork, Key::FailureLossyNetwork, &[Size::Loss]),
    kind("cut-link", Hits::Link, Key::TimedKindCutLink, Key::FailureCutLink, &[]),
    kind("slow-link", Hits::Link, Key::TimedKindSlowLink, Key::FailureSlowLink, &[Size::Delay]),
    kind("flapping-link", Hits::Link, Key::TimedKindFlappingLink, Key::FailureFlappingLink, &[Size::Down, Size::Up]),
    kind("reset-link", Hits::Link, Key::TimedKindResetLink, Key::FailureResetLink, &[]),
    kind("pause-client", Hits::Client, Key::TimedKindPauseClient, Key::FailurePauseClient, &[]),
    kind("reconnect", Hits::Load, Key::TimedKindReconnect, Key::FailureReconnect, &[Size::Clients]),
];

const fn kind(name: &'static str, hits: Hits, title: Key, sentence: Key, sizes: &'static [Size]) -> FailureKind {
    FailureKind { name, hits, title, sentence, sizes }
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_core::sim::deployment::Location;
    use zebu_core::sim::timed_fault::FailureSpec;

    #[test]
    fn the_simulator_knows_each_kind_with_its_sizes() {
        for kind in KINDS {
            let (places, numbers) = match kind.hits {
                Hits::Location => (1, kind.sizes.len()),
                Hits::Link => (2, kind.sizes.len()),
                Hits::Client | Hits::Load => (0, 1),
            };
            let failure =
                FailureSpec::from_parts(kind.name, &vec![Location::Site("A".into()); places], &vec![1; numbers]);
            assert_eq!(failure.map(|failure| failure.name_and_numbers().0), Some(kind.name));
        }
    }
}
