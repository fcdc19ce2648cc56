//! What a simulated server records about its files. Like a real one, it lists the ends of each log at once, raises its
//! floor late, and lowers it before the log is truncated.

use zebu_protocol::effect::Record;
use zebu_protocol::id::Zxid;
use zebu_protocol::recovery::manifest::Required;

/// The parts of a real server's manifest that `Media` doesn't have anyway.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeptManifest {
    /// The transactions that the data must contain.
    pub required: Required,
    /// Whether a leader's state has replaced damaged files, and the repair is not complete yet.
    pub is_copying: bool,
}

impl KeptManifest {
    /// `record` becomes durable on a disk whose history ends at `last`.
    #[warn(clippy::wildcard_enum_match_arm)]
    pub fn on_record(&mut self, record: &Record, last: Zxid, is_repairing: bool) {
        match record {
            // Each epoch has a log file of its own.
            Record::Txn { zxid, .. } if zxid.epoch() != last.epoch() => {
                self.required.list(last);
                self.required.list(*zxid);
            }
            Record::Truncate { to } if *to < self.required.floor() => self.required.end_at(*to),
            Record::Install { zxid, .. } => {
                self.required = Required::only(*zxid);
                self.is_copying = is_repairing;
            }
            Record::DiskIntact => self.is_copying = false,
            Record::AcceptedEpoch(_) | Record::CurrentEpoch(_) => self.required.raise_floor(last),
            Record::Txn { .. } | Record::Truncate { .. } | Record::Membership(_) => {}
            _ => unreachable!("clippy refuses a variant without an arm"),
        }
    }
}
