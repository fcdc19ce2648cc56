//! Watch events, and the numbers for kinds of watches.

use crate::wire::jute::{DecodeError, FieldFault, INT_SIZE, Put, Reader};
use alloc::sync::Arc;
use bytes::{BufMut, Bytes, BytesMut};
use serde::{Deserialize, Serialize};

/// What happened to a watched znode. In this file, the number at each variant is its code on the wire.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum EventKind {
    /// 1
    Created,
    /// 2
    Deleted,
    /// 3
    DataChanged,
    /// 4
    ChildrenChanged,
}

/// A watch event. Its state on the wire is always 3, SyncConnected.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WatcherEvent {
    /// What happened.
    pub kind: EventKind,
    /// The path of the znode. Shared by all who get the event.
    pub path: Arc<str>,
}

/// The modes of addWatch. These watches stay until they are removed or the connection ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum AddWatchMode {
    /// 0: the znode's data and its children.
    Persistent,
    /// 1: the znode and everything below it; no event for changed children.
    PersistentRecursive,
}

/// The kinds of watches that checkWatches and removeWatches refer to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum WatchType {
    /// 1: one-shot watches on children.
    Children,
    /// 2: one-shot watches on data.
    Data,
    /// 3: all kinds.
    Any,
    /// 4: persistent watches.
    Persistent,
    /// 5: persistent recursive watches.
    PersistentRecursive,
}

/// The state in all events from servers: SyncConnected.
const SYNC_CONNECTED: i32 = 3;

impl AddWatchMode {
    /// The number on the wire.
    pub const fn code(self) -> i32 {
        match self {
            AddWatchMode::Persistent => 0,
            AddWatchMode::PersistentRecursive => 1,
        }
    }

    pub(super) fn read(reader: &mut Reader) -> Result<AddWatchMode, DecodeError> {
        let at = reader.position();
        Ok(match reader.int("mode")? {
            0 => AddWatchMode::Persistent,
            1 => AddWatchMode::PersistentRecursive,
            other => return Err(DecodeError::new("mode of a watch", at, FieldFault::Unknown(i64::from(other)))),
        })
    }
}

impl WatchType {
    /// The number on the wire.
    pub const fn code(self) -> i32 {
        match self {
            WatchType::Children => 1,
            WatchType::Data => 2,
            WatchType::Any => 3,
            WatchType::Persistent => 4,
            WatchType::PersistentRecursive => 5,
        }
    }

    pub(super) fn read(reader: &mut Reader) -> Result<WatchType, DecodeError> {
        let at = reader.position();
        Ok(match reader.int("type")? {
            1 => WatchType::Children,
            2 => WatchType::Data,
            3 => WatchType::Any,
            4 => WatchType::Persistent,
            5 => WatchType::PersistentRecursive,
            other => return Err(DecodeError::new("type of a watch", at, FieldFault::Unknown(i64::from(other)))),
        })
    }
}

impl EventKind {
    /// The number on the wire.
    pub const fn code(self) -> i32 {
        match self {
            EventKind::Created => 1,
            EventKind::Deleted => 2,
            EventKind::DataChanged => 3,
            EventKind::ChildrenChanged => 4,
        }
    }

    /// The kind for a number.
    pub const fn from_code(code: i32) -> Option<EventKind> {
        Some(match code {
            1 => EventKind::Created,
            2 => EventKind::Deleted,
            3 => EventKind::DataChanged,
            4 => EventKind::ChildrenChanged,
            _ => return None,
        })
    }
}

impl WatcherEvent {
    /// Appends the encoded event, without a header.
    pub fn encode(&self, out: &mut BytesMut) {
        out.put_i32(self.kind.code());
        out.put_i32(SYNC_CONNECTED);
        out.put_ustring(&self.path);
    }

    /// Decodes the body after a header with xid -1.
    ///
    /// # Errors
    /// If it is not an event, or has a kind or state that servers don't send.
    pub fn decode(body: Bytes) -> Result<WatcherEvent, DecodeError> {
        let mut reader = Reader::new(body);
        let code = reader.int("event type")?;
        let Some(kind) = EventKind::from_code(code) else {
            return Err(DecodeError::new("event type", 0, FieldFault::Unknown(i64::from(code))));
        };
        if reader.int("event state")? != SYNC_CONNECTED {
            return Err(DecodeError::new("event state", INT_SIZE, FieldFault::Expected("3, SyncConnected,")));
        }
        Ok(WatcherEvent { kind, path: reader.ustring("path")?.into() })
    }
}
