//! Which server is short of what, and which writes that forbids.

use zebu_live::checkup::Resource;
use zebu_protocol::id::ServerId;

/// Writes with at most this many bytes of data are small.
const SMALL_WRITE: usize = 4 << 10;

/// The writes that are refused. Each kind includes those before it. Sessions are never refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Restriction {
    /// New znodes and longer data.
    Growth = 1,
    /// Also large updates.
    LargeUpdates = 2,
    /// All updates that don't make the data shorter, and writes that change nothing. The rest of the disk is needed for
    /// snapshots or deletes.
    Updates = 3,
    /// Everything except deletes. The writes that are still allowed have begun to take their room.
    AllButDeletes = 4,
    /// Also deletes. The log is using up its reserve, and no snapshot fits.
    AllWrites = 5,
}

impl Restriction {
    /// Whether data of `old` bytes may be replaced by `new` bytes.
    pub fn allows_update(self, old: usize, new: usize) -> bool {
        match self {
            Restriction::Growth => new <= old,
            Restriction::LargeUpdates => new <= old && new <= SMALL_WRITE,
            Restriction::Updates => new < old && new <= SMALL_WRITE,
            Restriction::AllButDeletes | Restriction::AllWrites => false,
        }
    }

    /// What is refused, for the log.
    pub fn description(self) -> &'static str {
        match self {
            Restriction::Growth => "new znodes and longer data",
            Restriction::LargeUpdates => "new znodes, longer data and updates above 4 KiB",
            Restriction::Updates => "new znodes and updates",
            Restriction::AllButDeletes => "all writes except deletes",
            Restriction::AllWrites => "all writes",
        }
    }
}

/// A server that can't take more data. Of two shortages, the greater one forbids more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Shortage {
    /// What it forbids.
    pub restriction: Restriction,
    /// What is short.
    pub resource: Resource,
    /// Where.
    pub server: ServerId,
}

impl Shortage {
    /// As a number for other servers: the server, the resource and the restriction, with one byte for the last two.
    pub fn encode(shortage: Option<Shortage>) -> i64 {
        let Some(Shortage { restriction, resource, server }) = shortage else { return 0 };
        server.0 << 16 | encode_resource(resource) << 8 | restriction as i64
    }

    /// The reverse of [`Shortage::encode`]. What this version doesn't know counts as no shortage.
    pub fn decode(code: i64) -> Option<Shortage> {
        let restriction = match code & 0xff {
            1 => Restriction::Growth,
            2 => Restriction::LargeUpdates,
            3 => Restriction::Updates,
            4 => Restriction::AllButDeletes,
            5 => Restriction::AllWrites,
            _ => return None,
        };
        let resource = decode_resource(code >> 8)?;
        Some(Shortage { restriction, resource, server: ServerId(code >> 16) })
    }
}

/// How much data a server can take. Of two capacities, the smaller one is reached first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Capacity {
    /// The size of the data, as in a snapshot.
    pub bytes: u64,
    /// What will be short then.
    pub resource: Resource,
}

impl Capacity {
    /// As a number for other servers: the bytes, and one byte for the resource.
    pub fn encode(capacity: Option<Capacity>) -> i64 {
        let Some(Capacity { bytes, resource }) = capacity else { return 0 };
        i64::try_from(bytes.saturating_mul(1 << 8)).map_or(0, |bytes| bytes | encode_resource(resource))
    }

    /// The reverse of [`Capacity::encode`]. What this version doesn't know counts as no limit.
    pub fn decode(code: i64) -> Option<Capacity> {
        Some(Capacity { bytes: u64::try_from(code >> 8).ok()?, resource: decode_resource(code)? })
    }
}

fn encode_resource(resource: Resource) -> i64 {
    match resource {
        Resource::Disk => 1,
        Resource::Memory => 2,
    }
}

/// Reads the lowest byte.
fn decode_resource(code: i64) -> Option<Resource> {
    match code & 0xff {
        1 => Some(Resource::Disk),
        2 => Some(Resource::Memory),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_capacity_reaches_another_server_unchanged() {
        let capacity = |bytes, resource| Some(Capacity { bytes, resource });
        for sent in [None, capacity(0, Resource::Disk), capacity(1 << 50, Resource::Memory)] {
            assert_eq!(Capacity::decode(Capacity::encode(sent)), sent);
        }
        assert_eq!(Capacity::decode(Capacity::encode(capacity(u64::MAX, Resource::Disk))), None);
    }

    #[test]
    fn a_shortage_reaches_another_server_unchanged() {
        assert_eq!(Shortage::decode(Shortage::encode(None)), None);
        for restriction in [
            Restriction::Growth,
            Restriction::LargeUpdates,
            Restriction::Updates,
            Restriction::AllButDeletes,
            Restriction::AllWrites,
        ] {
            for (resource, server) in [(Resource::Disk, ServerId(0)), (Resource::Memory, ServerId(255))] {
                let shortage = Some(Shortage { restriction, resource, server });
                assert_eq!(Shortage::decode(Shortage::encode(shortage)), shortage);
            }
        }
    }
}
