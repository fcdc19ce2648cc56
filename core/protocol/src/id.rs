//! The ids of the protocol. Each has its own type, so that they can't be mixed up.

use core::fmt;
use serde::{Deserialize, Serialize};

/// A server's id, the number in its `myid` file (`sid` in Apache's sources). It is not negative, and should be from 1
/// to 255. On the wire, negative values stand for observers without an id and for "no server".
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ServerId(pub i64);

impl ServerId {
    /// The empty candidate in the vote of a server that can't be elected.
    pub const NONE: ServerId = ServerId(i64::MIN);
}

/// The number of a leader's term. Stored as the 64-bit number in the `acceptedEpoch` file. Its low 32 bits are the high
/// half of all zxids of the epoch.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, Default)]
#[serde(transparent)]
pub struct Epoch(pub i64);

impl Epoch {
    /// The last epoch for which there are zxids. The high half of a zxid has 32 bits, and one of them is the sign.
    pub const LAST: Epoch = Epoch(i32::MAX as i64);

    /// The zxid with counter 0 of this epoch. NEWLEADER uses it.
    pub const fn start(self) -> Zxid {
        Zxid(self.0 << 32)
    }

    /// The epoch after this one.
    pub const fn next(self) -> Epoch {
        Epoch(self.0 + 1)
    }
}

/// A transaction id: `(epoch << 32) | counter`, compared as a signed 64-bit number. The first transaction of an
/// epoch has counter 1.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, Default)]
#[serde(transparent)]
pub struct Zxid(pub i64);

impl Zxid {
    /// Before the first transaction of the first epoch.
    pub const ZERO: Zxid = Zxid(0);

    /// The zxid of `counter` in `epoch`.
    pub const fn new(epoch: Epoch, counter: u32) -> Zxid {
        Zxid((epoch.0 << 32) | counter as i64)
    }

    /// The high half.
    pub const fn epoch(self) -> Epoch {
        Epoch(self.0 >> 32)
    }

    /// The low half.
    pub const fn counter(self) -> u32 {
        self.0 as u32
    }

    /// The next zxid of the same epoch. `None` if the counter is used up. The leader then has to stand down.
    pub const fn next(self) -> Option<Zxid> {
        if self.counter() == u32::MAX { None } else { Some(Zxid(self.0 + 1)) }
    }

    /// Whether `self` may directly follow `before` in a history: it has the next counter of the same epoch, or the
    /// first counter of a later one. Apache's standalone server also counts on from the end of an epoch into the next.
    pub const fn follows(self, before: Zxid) -> bool {
        let is_next = self.0 > before.0 && self.0 - 1 == before.0;
        is_next || (self.epoch().0 > before.epoch().0 && self.counter() == 1)
    }
}

/// The id of a client's session. Its top byte is the server that created it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SessionId(pub i64);

impl SessionId {
    /// No session. A handshake has this id to ask for a new session, and a transaction has it if it belongs to no
    /// session.
    pub const NONE: SessionId = SessionId(0);
}

/// The number of a storage effect ("log sequence number"). Each [`crate::effect::Record`] gets the next number. Numbers
/// start again when a server starts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, Default, Debug)]
#[serde(transparent)]
pub struct Lsn(pub u64);

/// The number of a connection on the quorum port. Assigned by the driver, and never reused while the server runs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ConnId(pub u64);

/// The number of a client connection. Assigned by the driver, and never reused while the server runs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ClientConnId(pub u64);

macro_rules! show {
    ($($name:ident => $format:literal),* $(,)?) => {$(
        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, $format, self.0)
            }
        }
    )*};
}
show!(ServerId => "{}", Epoch => "{}", SessionId => "0x{:x}", Lsn => "{}", ConnId => "{}", ClientConnId => "{}");

impl fmt::Display for Zxid {
    /// `epoch:counter`, both decimal.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.epoch().0, self.counter())
    }
}

macro_rules! debug_as_shown {
    ($($name:ident),*) => {$(
        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, concat!(stringify!($name), "({})"), self)
            }
        }
    )*};
}
debug_as_shown!(ServerId, Epoch, SessionId, Zxid, ConnId, ClientConnId);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_zxid_splits_into_epoch_and_counter_and_has_a_successor() {
        let z = Zxid::new(Epoch(2), 7);
        assert_eq!((z.epoch(), z.counter()), (Epoch(2), 7));
        assert_eq!(alloc::format!("{z}"), "2:7");
        for (next, before, ok) in [
            (Zxid::new(Epoch(2), 8), z, true),
            (Zxid::new(Epoch(2), 9), z, false),
            (Zxid::new(Epoch(3), 1), z, true),
            (Zxid::new(Epoch(3), 2), z, false),
            (Zxid::new(Epoch(1), 1), z, false),
            (z, z, false),
        ] {
            assert_eq!(next.follows(before), ok, "{next} after {before}");
        }
        assert_eq!(Zxid::new(Epoch(1), u32::MAX).next(), None);
    }
}
