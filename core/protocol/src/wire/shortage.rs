//! Which server is short of what, and how servers tell each other.

use crate::id::{ServerId, Zxid};
use core::fmt;
use serde::{Deserialize, Serialize};

/// What a server can run out of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Resource {
    /// Space on the disk of its snapshots or its log.
    Disk,
    /// Its usable memory.
    Memory,
}

/// The writes for which a server has no room. Each kind includes those before it. Sessions and deletes are never
/// refused, and small writes go on from a reserve.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Restriction {
    /// New znodes and longer data.
    Growth = 1,
    /// Also large updates.
    LargeUpdates = 2,
    /// All updates that don't make the data shorter. The rest of the disk is needed for snapshots or deletes.
    Updates = 3,
    /// Like `Updates`, but without the reserve for small writes.
    AllButDeletes = 4,
}

/// A server that can't take more data. Of two shortages, the greater one forbids more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Shortage {
    /// The writes that the server has no room for.
    pub restriction: Restriction,
    /// What is short.
    pub resource: Resource,
    /// The server that is short.
    pub server: ServerId,
}

impl Shortage {
    /// The zxid field of the packet that reports a shortage, or with `None` its end.
    pub fn encode(shortage: Option<Shortage>) -> Zxid {
        Zxid(shortage.map_or(0, Shortage::code))
    }

    /// The shortage as one number: the server's id, and then one byte each for the resource and the restriction. For
    /// example, 0x03_02_01 means that server 3 has no memory for growth.
    fn code(self) -> i64 {
        let resource = match self.resource {
            Resource::Disk => 1,
            Resource::Memory => 2,
        };
        (self.server.0 << 16) | (resource << 8) | self.restriction as i64
    }

    /// The reverse of [`Shortage::encode`]. `None` for the end of a shortage, and for a
    /// number that this version doesn't know.
    pub fn decode(Zxid(code): Zxid) -> Option<Shortage> {
        let restriction = match code & 0xff {
            1 => Restriction::Growth,
            2 => Restriction::LargeUpdates,
            3 => Restriction::Updates,
            // Zebu 0.3.0 sends 5 if it refuses deletes too.
            4 | 5 => Restriction::AllButDeletes,
            _ => return None,
        };
        let resource = match (code >> 8) & 0xff {
            1 => Resource::Disk,
            2 => Resource::Memory,
            _ => return None,
        };
        Some(Shortage { restriction, resource, server: ServerId(code >> 16) })
    }
}

impl fmt::Display for Resource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Resource::Disk => "disk",
            Resource::Memory => "memory",
        })
    }
}

impl fmt::Display for Restriction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Restriction::Growth => "new znodes and longer data",
            Restriction::LargeUpdates => "new znodes, longer data and updates above 4 KiB",
            Restriction::Updates => "new znodes and updates",
            Restriction::AllButDeletes => "all writes except deletes",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sent(shortage: Option<Shortage>) -> Option<Shortage> {
        Shortage::decode(Shortage::encode(shortage))
    }

    #[test]
    fn a_shortage_reaches_another_server_unchanged() {
        assert_eq!(sent(None), None);
        for restriction in
            [Restriction::Growth, Restriction::LargeUpdates, Restriction::Updates, Restriction::AllButDeletes]
        {
            for (resource, server) in [(Resource::Disk, ServerId(0)), (Resource::Memory, ServerId(255))] {
                let shortage = Some(Shortage { restriction, resource, server });
                assert_eq!(sent(shortage), shortage);
            }
        }
    }

    #[test]
    fn the_packet_is_that_of_the_last_release() {
        let shortage = |restriction| Some(Shortage { restriction, resource: Resource::Memory, server: ServerId(3) });
        assert_eq!(Shortage::encode(shortage(Restriction::Growth)), Zxid(0x03_02_01));
        assert_eq!(Shortage::decode(Zxid(0x03_02_05)), shortage(Restriction::AllButDeletes));
    }
}
