//! Inline connections: client connections whose task runs on the owner thread, between two batches.
//!
//! Each write of any other connection wakes the owner thread, and its response wakes a client thread. On a machine with few
//! cores, these wake-ups cost more than the connection's own work.
//!
//! The owner thread must never be slow to answer a peer. So it serves only a few connections, only while they send
//! requests that take little time, and only while it has time to spare. A connection moves back to the client threads
//! *before* it processes any other request.

use crate::owner_load::OwnerLoad;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use zebu_core::wire::op::OpCode;

/// The most inline connections.
pub const INLINE_MAX: usize = 64;

/// The operations that take little time, however many znodes and watches there are. All others are heavy.
///
/// A ping is not slow. But it shows that the client is idle, so its slot is better used by another one.
const LIGHT_OPS: [OpCode; 13] = [
    OpCode::GetData,
    OpCode::SetData,
    OpCode::Exists,
    OpCode::Create,
    OpCode::Create2,
    OpCode::CreateContainer,
    OpCode::CreateTtl,
    OpCode::Delete,
    OpCode::SetAcl,
    OpCode::Multi,
    OpCode::Sync,
    OpCode::CreateSession,
    OpCode::CloseSession,
];

/// A request with more bytes is heavy too.
const LIGHT_BYTES: usize = 16 << 10;

/// A connection that sends more requests than this without a write gains nothing from the owner thread.
const WITHOUT_WRITE_MAX: u32 = 256;

/// A connection whose reads take longer than this in one turn leaves. The time of a read depends on the znode's ACL.
const LONGEST_TURN: Duration = Duration::from_millis(5);

/// After a heavy request, a connection must send this many requests before it may be inline again. They make up for the
/// cost of moving. Fewer requests can be outstanding, so the heavy one has been answered by then.
pub(super) const RETURN_AFTER: u32 = 1024;

/// For [`Placement::to_earn`]: the connection stays on the client threads.
const NEVER: u32 = u32::MAX;

/// The room for connections on the owner thread.
#[derive(Debug)]
pub struct InlineSlots {
    free: Arc<Semaphore>,
    /// The load of the owner thread.
    pub load: OwnerLoad,
}

impl Default for InlineSlots {
    fn default() -> InlineSlots {
        InlineSlots { free: Arc::new(Semaphore::new(INLINE_MAX)), load: OwnerLoad::default() }
    }
}

impl InlineSlots {
    /// The number of inline connections. While the owner thread accepts connections, the next one counts too.
    pub fn used(&self) -> usize {
        INLINE_MAX - self.free.available_permits()
    }

    /// Whether another connection may be inline.
    pub(super) fn has_room(&self, now: Instant) -> bool {
        self.free.available_permits() > 0 && !self.load.is_busy(now)
    }
}

/// Decides on which thread one connection runs.
#[derive(Debug)]
pub(super) struct Placement {
    /// `Some` while the connection is inline.
    slot: Option<OwnedSemaphorePermit>,
    /// How many more requests it must send before it may be inline.
    to_earn: u32,
    /// Its requests since the last write.
    without_write: u32,
    /// When its current turn on the owner thread began.
    turn_began: Instant,
}

/// Whether the owner thread may process a request of this size. `op` is `None` if it is unknown.
pub(super) fn is_light(op: Option<OpCode>, bytes: usize) -> bool {
    let has_light_op = op.is_some_and(|op| LIGHT_OPS.contains(&op));
    has_light_op && bytes <= LIGHT_BYTES
}

impl Placement {
    /// A new connection moves to the owner thread as soon as it has asked for its session, if there is room.
    pub fn new() -> Placement {
        Placement { slot: None, to_earn: 0, without_write: u32::MAX, turn_began: Instant::now() }
    }

    /// For a connection that the owner thread is about to accept. `None` if it has no room for one.
    pub fn on_owner(slots: &InlineSlots) -> Option<Placement> {
        let now = Instant::now();
        slots.load.measure(now);
        let slot = slots.free.clone().try_acquire_owned().ok().filter(|_| !slots.load.is_busy(now))?;
        Some(Placement { slot: Some(slot), to_earn: 0, without_write: 0, turn_began: now })
    }

    pub fn is_inline(&self) -> bool {
        self.slot.is_some()
    }

    /// Whether the connection is inline, and has to move before it does more.
    pub fn must_leave(&self) -> bool {
        self.is_inline() && !self.fits()
    }

    fn fits(&self) -> bool {
        self.to_earn == 0 && self.without_write <= WITHOUT_WRITE_MAX
    }

    /// Records a request. `op` is `None` if the connection has ignored it, as it does after a closeSession.
    pub fn request(&mut self, op: Option<OpCode>) {
        match op {
            // The events of a lasting watch may have to be sent during a batch, or they would overflow the outbox.
            Some(OpCode::AddWatch | OpCode::SetWatches2) => self.to_earn = NEVER,
            Some(_) if self.to_earn != NEVER => self.to_earn = self.to_earn.saturating_sub(1),
            // Ignored requests don't show that an earlier heavy one has been answered.
            Some(_) | None => {}
        }
        self.without_write = self.without_write.saturating_add(1);
    }

    /// Records work that is not for the owner thread.
    pub fn heavy(&mut self) {
        self.to_earn = self.to_earn.max(RETURN_AFTER);
    }

    /// Records that a read was answered.
    pub fn read(&mut self) {
        if self.is_inline() && self.turn_began.elapsed() > LONGEST_TURN {
            self.heavy();
        }
    }

    /// Records that a write or the request for a session was submitted.
    pub fn wrote(&mut self) {
        self.without_write = 0;
    }

    /// Takes or releases a slot if it is time for that. Returns whether the connection has to move to the other thread.
    pub fn update(&mut self, slots: &InlineSlots) -> bool {
        let was_inline = self.is_inline();
        if !was_inline && !self.fits() {
            return false;
        }
        let now = Instant::now();
        if was_inline {
            slots.load.measure(now);
        }
        let may_be_inline = self.fits() && !slots.load.is_busy(now);
        let slot = self.slot.take();
        if may_be_inline {
            self.slot = slot.or_else(|| slots.free.clone().try_acquire_owned().ok());
        }
        if !self.is_inline() {
            self.heavy();
        }
        self.turn_began = now;
        self.is_inline() != was_inline
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn inline(slots: &InlineSlots) -> Placement {
        let mut placement = Placement::new();
        assert!(!placement.update(slots), "it may be a four-letter word");
        placement.wrote();
        assert!(placement.update(slots) && placement.is_inline());
        placement
    }

    /// Sends writes until the connection is inline, and returns their number.
    fn writes_until_inline(placement: &mut Placement, slots: &InlineSlots) -> Option<u32> {
        (1..=2 * RETURN_AFTER).find(|_| {
            placement.request(Some(OpCode::Exists));
            placement.wrote();
            placement.update(slots)
        })
    }

    #[test]
    fn a_connection_leaves_for_heavy_work_and_returns_after_many_light_requests() {
        let slots = InlineSlots::default();
        let mut placement = inline(&slots);
        placement.heavy();
        assert!(placement.must_leave() && placement.update(&slots));
        assert_eq!((placement.is_inline(), slots.used()), (false, 0));
        assert_eq!(writes_until_inline(&mut placement, &slots), Some(RETURN_AFTER));
    }

    #[test]
    fn a_connection_that_only_reads_leaves_and_stays_away() {
        let slots = InlineSlots::default();
        let mut placement = inline(&slots);
        let moves = (1..10 * RETURN_AFTER).filter(|_| {
            placement.request(Some(OpCode::Exists));
            placement.update(&slots)
        });
        assert_eq!(moves.collect::<Vec<_>>(), [WITHOUT_WRITE_MAX + 1]);
    }

    #[test]
    fn ignored_requests_do_not_bring_a_connection_back() {
        let slots = InlineSlots::default();
        let mut placement = Placement::new();
        placement.heavy();
        (0..RETURN_AFTER).for_each(|_| placement.request(None));
        assert_eq!(writes_until_inline(&mut placement, &slots), Some(RETURN_AFTER));
    }

    #[test]
    fn a_connection_with_a_lasting_watch_never_returns() {
        let slots = InlineSlots::default();
        let mut placement = Placement::new();
        placement.request(Some(OpCode::AddWatch));
        placement.heavy();
        assert_eq!(writes_until_inline(&mut placement, &slots), None);
    }

    #[test]
    fn a_connection_with_slow_reads_leaves() {
        let mut placement = inline(&InlineSlots::default());
        placement.turn_began -= 2 * LONGEST_TURN;
        placement.read();
        assert!(placement.must_leave());
    }

    #[test]
    fn a_connection_waits_for_a_free_slot() {
        let slots = InlineSlots::default();
        let mut others: Vec<_> = (0..INLINE_MAX).map(|_| inline(&slots)).collect();
        let mut placement = Placement::new();
        assert_eq!(writes_until_inline(&mut placement, &slots), None);
        others.pop();
        assert!(writes_until_inline(&mut placement, &slots).is_some());
        assert_eq!(slots.used(), INLINE_MAX);
    }

    #[test]
    fn a_busy_owner_thread_serves_no_connection() {
        let slots = InlineSlots::default();
        let mut placement = inline(&slots);
        slots.load.set_busy(Instant::now());
        assert!(placement.update(&slots) && !placement.is_inline());
        assert_eq!(writes_until_inline(&mut placement, &slots), None);
    }
}
