//! The published bugs of Apache ZooKeeper that a world can have.

/// A bug that simulated followers can have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum PublishedBug {
    /// ZOOKEEPER-4643: a follower stores the new epoch before the transactions that it has missed.
    EpochBeforeHistory,
    /// ZOOKEEPER-4646: a follower acknowledges NEWLEADER while these transactions still wait in its memory.
    AckBeforeHistory,
    /// ZOOKEEPER-4882: a follower keeps running after a disk error, and rejoins with what it has in memory.
    RejoinAfterDiskError,
}

impl PublishedBug {
    /// All bugs, in the order of their numbers.
    pub const ALL: &[PublishedBug] =
        &[PublishedBug::EpochBeforeHistory, PublishedBug::AckBeforeHistory, PublishedBug::RejoinAfterDiskError];

    /// Its name in Apache's issue tracker.
    pub const fn name(self) -> &'static str {
        match self {
            PublishedBug::EpochBeforeHistory => "ZOOKEEPER-4643",
            PublishedBug::AckBeforeHistory => "ZOOKEEPER-4646",
            PublishedBug::RejoinAfterDiskError => "ZOOKEEPER-4882",
        }
    }

    /// The bug with this name, in any case, or with this number.
    pub fn named(name: &str) -> Option<PublishedBug> {
        let is_meant = |own: &str| own.eq_ignore_ascii_case(name) || own.strip_prefix("ZOOKEEPER-") == Some(name);
        PublishedBug::ALL.iter().copied().find(|bug| is_meant(bug.name()))
    }
}
