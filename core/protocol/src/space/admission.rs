//! Decides which writes are still accepted during a *refusal*: while the voters that have enough disk and memory are no
//! quorum. `server/refusals.rs` calls it for each write.
//!
//! Applications need their locks, latches and registrations even during a refusal. So small writes are still accepted,
//! until they have used up a budget, the *reserve*. The reserve has three separate parts, so that a client that writes
//! without end uses up only one of them:
//!
//! * *ephemerals*: ephemeral znodes and containers, of which locks are made;
//! * *parents*: empty persistent znodes, such as the parent of a lock, and ACLs;
//! * *data*: all other small creates, and updates.
//!
//! From `Restriction::Updates` on, the growth of the log is limited too. `README.md` in this folder has the sizes.

use super::{Restriction, Room};
use crate::id::SessionId;
use crate::tree::Tree;
use crate::wire::client::Request;
use crate::wire::op::{CreateMode, OpCode};
use crate::wire::record::Acl;
use bytes::Bytes;

/// A write with at most this many bytes of path, data and ACL is small.
const MAX_SMALL_BYTES: usize = 4 << 10;

/// The longest path of an empty znode that counts as the parent of a lock.
const MAX_PARENT_PATH_BYTES: usize = 256;

/// About the bytes that a write takes besides its path, data and ACL.
const WRITE_OVERHEAD_BYTES: usize = 128;

/// About the bytes that an entry of an ACL takes besides its id.
const ACL_ENTRY_OVERHEAD_BYTES: usize = 64;

/// Each part of the reserve is the size of a snapshot divided by this, but at least `MIN_PART_BYTES`. For example, 64
/// MiB of data give parts of 1 MiB.
const PART_DIVISOR: u64 = 64;
const MIN_PART_BYTES: u64 = 256 << 10;

/// The part for ephemeral znodes and containers is a number of znodes: its bytes divided by this size, but at least
/// `MIN_EPHEMERALS`.
const EPHEMERAL_BYTES: u64 = 1 << 10;
const MIN_EPHEMERALS: usize = 1000;

/// A session with more ephemeral znodes than this may be leaking them. Those above this number don't use up the reserve
/// for sessions that have fewer.
const MANY_EPHEMERALS: usize = 100;

/// A smaller write is assumed to fit into the memory. With the default of `jute.maxbuffer`, all writes are smaller.
const HUGE_BYTES: usize = 2 << 20;

/// A huge write needs this many times its size in free memory. That covers its copies on the way to the tree, the log
/// and the learners, and two more writes that arrive meanwhile.
const COPIES_PER_WRITE: u64 = 6;

/// What becomes of a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WriteVerdict {
    Admit,
    /// The write has data for which there is no room. The client gets the error `BadArguments`.
    DoesNotFit,
    /// The write may be part of a lock or a similar recipe, and the reserve is used up. The client loses its
    /// connection, which is the only error that recipes recover from by themselves.
    TryLater,
}

/// Where a write comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    OwnClient,
    Learner,
}

/// A client's write.
pub(crate) struct Write<'a> {
    pub(crate) session: SessionId,
    pub(crate) op: OpCode,
    pub(crate) body: &'a Bytes,
    pub(crate) source: Source,
}

/// Whether the copies of a write with this many bytes exceed the free memory.
pub(crate) fn is_too_large(bytes: usize, room: &Room) -> bool {
    bytes >= HUGE_BYTES && bytes as u64 * COPIES_PER_WRITE > room.free_memory
}

/// What small writes may still take during this refusal.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(crate) struct Reserve {
    /// Bytes for persistent znodes with data, and for updates.
    data: u64,
    /// Bytes for empty znodes and ACLs.
    parents: u64,
    /// The ephemeral znodes and containers when the refusal began, and how many more there may be.
    ephemerals_before: EphemeralCount,
    more_ephemerals: usize,
    /// The bytes of log that writes other than deletes may still take. `None` while the restriction is below
    /// `Restriction::Updates`, where the log is not limited.
    log: Option<u64>,
}

/// The number of ephemeral znodes and containers.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
struct EphemeralCount {
    all: usize,
    /// Like `all`, but counts at most [`MANY_EPHEMERALS`] for each session.
    capped: usize,
}

/// The fields of a create, of any kind, that decide what it takes from the reserve.
struct NewZnode<'a> {
    path: &'a str,
    data_bytes: usize,
    acl: &'a [Acl],
    flags: i32,
    is_container: bool,
}

/// What a write takes from each part of the reserve. `data` and `parents` are bytes, and `ephemerals` is a number of
/// znodes.
#[derive(Debug, Default)]
struct ReserveClaim {
    data: usize,
    parents: usize,
    ephemerals: usize,
    /// The write is not small, so it is refused however much of the reserve is left.
    is_large: bool,
    /// The write deletes a znode that exists.
    frees: bool,
}

impl Reserve {
    pub(crate) fn new(tree: &Tree) -> Reserve {
        let part = MIN_PART_BYTES.max(tree.snapshot_size() / PART_DIVISOR);
        Reserve {
            data: part,
            parents: part,
            ephemerals_before: EphemeralCount::of(tree),
            more_ephemerals: MIN_EPHEMERALS.max(usize::try_from(part / EPHEMERAL_BYTES).unwrap_or(usize::MAX)),
            log: None,
        }
    }

    /// Decides about a write, and takes from the reserve what it needs.
    pub(crate) fn admit(&mut self, rule: &Rule<'_>, write: &Write<'_>) -> WriteVerdict {
        // Admit a request that can't be decoded. The leader answers it with an error, and it stores nothing in the
        // tree.
        let Ok(request) = Request::decode(write.op, write.body.clone()) else { return WriteVerdict::Admit };
        if matches!(request, Request::CloseSession | Request::Reconfig { .. }) {
            return WriteVerdict::Admit;
        }

        let mut claim = ReserveClaim::default();
        rule.add_claim(&request, &mut claim);

        let has_no_reserve = rule.restriction == Restriction::AllButDeletes;
        if claim.is_large || claim.data as u64 > self.data || (has_no_reserve && claim.data > 0) {
            return WriteVerdict::DoesNotFit;
        }
        if claim.parents as u64 > self.parents {
            return WriteVerdict::DoesNotFit;
        }
        if has_no_reserve && claim.parents + claim.ephemerals > 0 {
            return WriteVerdict::TryLater;
        }
        if claim.ephemerals > 0 && !self.has_ephemerals(rule.tree, write, claim.ephemerals) {
            return WriteVerdict::TryLater;
        }
        // Deletes end the shortage, so they may use the part of the log that other writes must leave free.
        if !claim.frees {
            let has_room = self.take_log(rule, write.body.len());
            if !has_room {
                return if claim.data > 0 { WriteVerdict::DoesNotFit } else { WriteVerdict::TryLater };
            }
        }

        self.data -= claim.data as u64;
        self.parents -= claim.parents as u64;
        WriteVerdict::Admit
    }

    /// Whether the reserve has room for `count` more ephemeral znodes or containers. It compares the tree with the tree
    /// at the start of the refusal, so deleted znodes make room for new ones.
    fn has_ephemerals(&self, tree: &Tree, write: &Write<'_>, count: usize) -> bool {
        let allowed = match write.source {
            Source::OwnClient => self.more_ephemerals,
            // The leader has to log an error transaction for each forwarded write that it refuses. So it allows twice
            // as many, and a learner usually refuses the write first, without a transaction.
            Source::Learner => 2 * self.more_ephemerals,
        };

        let now = EphemeralCount::of(tree);
        let owned = tree.ephemerals().get(&write.session).map_or(0, |paths| paths.len());
        if owned + count > MANY_EPHEMERALS {
            now.all + count <= self.ephemerals_before.all + allowed
        } else {
            now.capped + count <= self.ephemerals_before.capped + allowed
        }
    }

    /// Takes room in the log for a request of this size. Returns whether there was enough.
    fn take_log(&mut self, rule: &Rule<'_>, bytes: usize) -> bool {
        if rule.restriction < Restriction::Updates {
            self.log = None;
            return true;
        }

        let left = self.log.get_or_insert(MIN_PART_BYTES.max(rule.room.free_for_log / 2));
        let Some(rest) = left.checked_sub((bytes + WRITE_OVERHEAD_BYTES) as u64) else { return false };
        *left = rest;
        true
    }
}

impl EphemeralCount {
    fn of(tree: &Tree) -> EphemeralCount {
        let containers = tree.count_containers_ttl();
        let mut count = EphemeralCount { all: containers, capped: containers };
        for paths in tree.ephemerals().values() {
            count.all += paths.len();
            count.capped += paths.len().min(MANY_EPHEMERALS);
        }
        count
    }
}

/// What a write is judged by.
pub(crate) struct Rule<'a> {
    pub(crate) restriction: Restriction,
    pub(crate) tree: &'a Tree,
    pub(crate) room: &'a Room,
}

impl Rule<'_> {
    fn add_claim(&self, request: &Request, claim: &mut ReserveClaim) {
        match request {
            Request::Create { op, path, data, acl, flags } => {
                let is_container = *op == OpCode::CreateContainer;
                let new = NewZnode { path, data_bytes: length(data), acl, flags: *flags, is_container };
                self.claim_create(new, claim);
            }
            Request::CreateTtl { path, data, acl, flags, .. } => {
                let new = NewZnode { path, data_bytes: length(data), acl, flags: *flags, is_container: false };
                self.claim_create(new, claim);
            }
            Request::SetData { path, data, .. } => self.claim_update(path, length(data), claim),
            Request::SetAcl { path, acl, .. } => self.claim_set_acl(path, acl, claim),
            Request::Delete { path, .. } => claim.frees |= self.tree.exists(path),
            Request::Multi { ops } => {
                for op in ops {
                    self.add_claim(op, claim);
                }
                if claim.data > MAX_SMALL_BYTES + WRITE_OVERHEAD_BYTES {
                    claim.is_large = true;
                }
            }
            // These writes add no data. A change of the members may be what ends the shortage.
            Request::Check { .. } | Request::CloseSession | Request::Reconfig { .. } => {}
            Request::Exists { .. }
            | Request::GetData { .. }
            | Request::GetAcl { .. }
            | Request::GetChildren { .. }
            | Request::GetChildren2 { .. }
            | Request::GetEphemerals { .. }
            | Request::GetAllChildrenNumber { .. }
            | Request::MultiRead { .. }
            | Request::SetWatches { .. }
            | Request::SetWatches2(_)
            | Request::AddWatch { .. }
            | Request::CheckWatches { .. }
            | Request::RemoveWatches { .. }
            | Request::Sync { .. }
            | Request::Ping
            | Request::Auth { .. }
            | Request::Sasl { .. }
            | Request::WhoAmI => {}
        }
    }

    fn claim_create(&self, new: NewZnode<'_>, claim: &mut ReserveClaim) {
        let NewZnode { path, data_bytes, acl, flags, is_container } = new;
        let mode = CreateMode::from_flags(flags);
        let is_sequential = mode.is_some_and(CreateMode::is_sequential);
        let acl_bytes = self.bytes_of_new(acl);
        let bytes = path.len() + data_bytes + acl_bytes;

        // Applications create their parent znodes at each start, and expect `NodeExists`. So a create of an existing
        // znode takes nothing from the reserve. But the znode may be deleted just before, and then the create succeeds.
        // So a large create is only admitted if it needs no more room than the existing znode, and only growth is
        // refused.
        if !is_sequential && let Some(existing) = self.tree.get(path) {
            let fits = data_bytes <= existing.data_len() && acl_bytes == 0;
            let may_be_large = fits && self.restriction == Restriction::Growth;
            if bytes > MAX_SMALL_BYTES && !may_be_large {
                claim.is_large = true;
            }
            return;
        }

        if bytes > MAX_SMALL_BYTES {
            claim.is_large = true;
        } else if is_container || mode.is_some_and(CreateMode::is_ephemeral) {
            claim.ephemerals += 1;
        } else if data_bytes == 0 && !is_sequential && path.len() <= MAX_PARENT_PATH_BYTES {
            claim.parents += bytes + WRITE_OVERHEAD_BYTES;
        } else {
            claim.data += bytes + WRITE_OVERHEAD_BYTES;
        }
    }

    fn claim_update(&self, path: &str, new: usize, claim: &mut ReserveClaim) {
        let node = self.tree.get(path);
        let old = node.map_or(0, |node| node.data_len());
        if self.restriction.allows_update(old, new) {
            return;
        }

        if new > MAX_SMALL_BYTES {
            claim.is_large = true;
        } else if node.is_none_or(|node| node.stat().ephemeral_owner == 0) {
            // Small updates of ephemeral znodes take nothing from this part: the number of those znodes is limited, so
            // their data is limited too.
            claim.data += new + WRITE_OVERHEAD_BYTES;
        }
    }

    /// A setACL uses the part for parents, so it still works when the part for data is used up. An operator may need
    /// another ACL to delete znodes, or to lock a client out.
    fn claim_set_acl(&self, path: &str, acl: &[Acl], claim: &mut ReserveClaim) {
        let bytes = self.bytes_of_new(acl);
        if bytes > MAX_SMALL_BYTES {
            claim.is_large = true;
        } else if bytes > 0 || self.restriction > Restriction::Growth {
            claim.parents += path.len() + bytes + WRITE_OVERHEAD_BYTES;
        }
    }

    /// About the bytes that `acl` adds to the tree. 0 if the tree has an equal ACL, because it stores each ACL once.
    fn bytes_of_new(&self, acl: &[Acl]) -> usize {
        if self.tree.acls().find(acl).is_some() {
            return 0;
        }
        acl.iter().map(|entry| ACL_ENTRY_OVERHEAD_BYTES + entry.id.id.len()).sum()
    }
}

impl Restriction {
    /// Whether data of `old` bytes may be replaced by `new` bytes without the reserve.
    pub(super) fn allows_update(self, old: usize, new: usize) -> bool {
        match self {
            Restriction::Growth => new <= old,
            Restriction::LargeUpdates => new <= old && new <= MAX_SMALL_BYTES,
            Restriction::Updates | Restriction::AllButDeletes => new < old && new <= MAX_SMALL_BYTES,
        }
    }
}

fn length(data: &Option<Bytes>) -> usize {
    data.as_ref().map_or(0, Bytes::len)
}
