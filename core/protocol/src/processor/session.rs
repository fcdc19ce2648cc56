//! Session ids and passwords, and the leader's record of which sessions are alive.
//!
//! The *owner* of a session is the server to which its client is connected. The leader only accepts the session's
//! writes from that server. Each server also has a `SessionTracker` for its local sessions: see `server/local.rs`.

use crate::collections::{BTreeMap, BTreeSet};
use crate::error::ZkError;
use crate::id::{ConnId, ServerId, SessionId};
use crate::time::Instant;
use alloc::vec::Vec;
use core::ops::Bound;
use core::time::Duration;

/// A session id has three parts, from the top: the server, a time, and a counter.
const TIME_BITS: u32 = 40;
const COUNTER_BITS: u32 = 16;
const SERVER_SHIFT: u32 = TIME_BITS + COUNTER_BITS;

/// Makes the ids of sessions opened at one server. Created anew at each start.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct SessionIds {
    server: ServerId,
    next: i64,
}

impl SessionIds {
    /// Starts with an id made of the server's lowest byte, the lowest 40 bits of `millis`, and a 16-bit counter.
    /// `millis` is a clock that has not gone back since the server's last start, such as milliseconds since 1970. So
    /// ids from different starts differ.
    pub const fn new(server: ServerId, millis: i64) -> SessionIds {
        let time = millis & ((1 << TIME_BITS) - 1);
        SessionIds { server, next: (server.0 << SERVER_SHIFT) | (time << COUNTER_BITS) }
    }

    /// Whether this server may have made the id.
    pub const fn are_from_here(&self, session: SessionId) -> bool {
        (session.0 as u64) >> SERVER_SHIFT == (self.server.0 as u64) & 0xff
    }

    /// A new id.
    pub const fn make(&mut self) -> SessionId {
        const SERVER_BYTE: i64 = -1 << SERVER_SHIFT;

        // Skip two reserved values: `i64::MIN` is the stored `ephemeralOwner` of a container, and 0 means no session.
        if self.next == i64::MIN || self.next == 0 {
            self.next += 1;
        }
        let id = SessionId(self.next);
        // Count up, but never let a carry change the server's byte.
        self.next = (self.next & SERVER_BYTE) | (self.next.wrapping_add(1) & !SERVER_BYTE);
        id
    }
}

/// The password of a session. All servers must compute the same one, since a client may reconnect to another server. It
/// prevents clients from taking over a wrong session by mistake. It is not a secret.
pub fn password(session: SessionId) -> [u8; 16] {
    // Java's `Random`, seeded with the id and a constant.
    const MULTIPLIER: u64 = 0x5_deec_e66d;
    const INCREMENT: u64 = 0xb;
    const MASK: u64 = (1 << 48) - 1;

    let mut state = (session.0 as u64 ^ 0xb341_5c00 ^ MULTIPLIER) & MASK;
    let mut bytes = [0; 16];
    for four in bytes.as_chunks_mut::<4>().0 {
        state = state.wrapping_mul(MULTIPLIER).wrapping_add(INCREMENT) & MASK;
        *four = ((state >> 16) as u32).to_le_bytes();
    }
    bytes
}

/// The session timeout that a client gets, in milliseconds: the requested one, limited to `min_ms..=max_ms`.
pub fn negotiate(requested_ms: i32, min_ms: i32, max_ms: i32) -> i32 {
    requested_ms.min(max_ms).max(min_ms)
}

/// The server to which a session's client is connected, as the leader sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub enum Owner {
    /// This server itself. That says nothing about whether the session is a local or a global one.
    Local,
    /// The learner at the other end of this quorum connection.
    Conn(ConnId),
}

#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
struct TrackedSession {
    /// The timeout with which the session was opened.
    timeout_ms: i32,
    /// When the session expires, in milliseconds of the server's clock. It is a key of `SessionTracker::buckets`.
    bucket: u64,
    /// `None` until a server sends a write of the session, or its client reconnects.
    owner: Option<Owner>,
    /// Whether the session has expired or is being closed, and only waits for its removal.
    closing: bool,
}

impl TrackedSession {
    fn may_belong_to(&self, server: Owner) -> bool {
        self.owner.is_none_or(|owner| owner == server)
    }
}

/// The leader's record of sessions, which decides when they expire. It exists as long as the server leads.
///
/// Sessions are grouped in buckets of one tick, by the time at which they would expire. A bucket expires as a whole at
/// its end. So a session lives for its timeout and up to one tick longer. With a tick of 2 s and a timeout of 10 s, a
/// session that was last heard from at 3 s expires at 14 s.
///
/// A leader [starts](SessionTracker::start) with the sessions of its tree. It [adds](SessionTracker::add) a session
/// when it prepares a createSession, and [removes](SessionTracker::remove) it when the closeSession is applied. In
/// between it [touches](SessionTracker::touch) the session at every sign of life, and prepares a closeSession for each
/// session that has [expired](SessionTracker::expired).
///
/// After a sign of life, the session lives for the timeout that was granted to its present connection. A client that
/// reconnects may ask for another timeout, and gets it. The tree only has the timeout with which the session was
/// opened. A new leader starts with that original timeout, as Apache's does.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct SessionTracker {
    tick_ms: u64,
    sessions: BTreeMap<SessionId, TrackedSession>,
    /// The sessions by the time at which they expire, in milliseconds. Never contains an empty set. Closing sessions
    /// are not included.
    buckets: BTreeMap<u64, BTreeSet<SessionId>>,
}

impl SessionTracker {
    /// An empty tracker. `tick` is the length of a bucket, at least one millisecond.
    pub fn new(tick: Duration) -> SessionTracker {
        let tick_ms = u64::try_from(tick.as_millis()).unwrap_or(u64::MAX).max(1);
        SessionTracker { tick_ms, sessions: BTreeMap::new(), buckets: BTreeMap::new() }
    }

    /// The tracker of a new leader. Nobody knows when the sessions were last heard from, so each gets its full timeout
    /// (in milliseconds) from now on. A session has no owner until a server sends a write of it, or its client
    /// reconnects.
    pub fn start(tick: Duration, now: Instant, sessions: impl IntoIterator<Item = (SessionId, i32)>) -> SessionTracker {
        let mut tracker = SessionTracker::new(tick);
        for (session, timeout_ms) in sessions {
            tracker.add(session, timeout_ms, None, now);
        }
        tracker
    }

    /// Adds a session. If it already exists, it gets the new timeout and owner.
    pub fn add(&mut self, session: SessionId, timeout_ms: i32, owner: Option<Owner>, now: Instant) {
        self.remove(session);
        let bucket = self.bucket(timeout_ms, now);
        self.sessions.insert(session, TrackedSession { timeout_ms, bucket, owner, closing: false });
        self.buckets.entry(bucket).or_default().insert(session);
    }

    /// The end of the bucket in which a session expires that was heard from at `now`.
    fn bucket(&self, timeout_ms: i32, now: Instant) -> u64 {
        let timeout_ms = u64::try_from(timeout_ms).unwrap_or(0);
        let whole_ticks = now.millis().saturating_add(timeout_ms) / self.tick_ms;
        whole_ticks.saturating_add(1).saturating_mul(self.tick_ms)
    }

    /// The session, unless it is closing.
    fn live(&self, session: SessionId) -> Option<&TrackedSession> {
        self.sessions.get(&session).filter(|tracked| !tracked.closing)
    }

    fn live_mut(&mut self, session: SessionId) -> Option<&mut TrackedSession> {
        self.sessions.get_mut(&session).filter(|tracked| !tracked.closing)
    }

    /// Records a sign of life, reported by `by` for a connection with the timeout `timeout_ms`. Returns false if the
    /// session doesn't exist or is closing. The request is then dropped.
    ///
    /// Only a report from the owner may also shorten the time until the session expires.
    pub fn touch(&mut self, session: SessionId, timeout_ms: i32, by: Owner, now: Instant) -> bool {
        let Some(tracked) = self.live(session) else { return false };
        let from = tracked.bucket;
        let to = self.bucket(timeout_ms, now);

        // Suppose that the client has moved to another server, and its old one still reports it. That report is about a
        // connection that the client has left, perhaps with a shorter timeout. So it can only extend the time.
        if to > from || (to < from && tracked.may_belong_to(by)) {
            self.change_bucket(session, from, to);
        }
        true
    }

    /// The session lives at least for the timeout with which it was opened, from now on.
    pub fn restart_timeout(&mut self, session: SessionId, now: Instant) {
        let Some(tracked) = self.live(session) else { return };
        let from = tracked.bucket;
        let to = self.bucket(tracked.timeout_ms, now);
        if to > from {
            self.change_bucket(session, from, to);
        }
    }

    fn change_bucket(&mut self, session: SessionId, from: u64, to: u64) {
        self.leave_bucket(session, from);
        self.buckets.entry(to).or_default().insert(session);
        if let Some(tracked) = self.sessions.get_mut(&session) {
            tracked.bucket = to;
        }
    }

    fn leave_bucket(&mut self, session: SessionId, bucket: u64) {
        if let Some(sessions) = self.buckets.get_mut(&bucket) {
            sessions.remove(&session);
            if sessions.is_empty() {
                self.buckets.remove(&bucket);
            }
        }
    }

    /// The leader's connection to the learner `owner` has ended, so signs of life from that learner's clients may have
    /// been lost. The clients need time to find another server. Their sessions live at least for their original
    /// timeouts from now on.
    pub fn on_owner_lost(&mut self, owner: Owner, now: Instant) {
        let owned = self.sessions.iter().filter(|(_, tracked)| tracked.owner == Some(owner));
        let sessions: Vec<_> = owned.map(|(session, _)| *session).collect();
        for session in sessions {
            self.restart_timeout(session, now);
        }
    }

    /// This server was paused for the time `by`. Every session expires that much later, rounded up to whole ticks.
    pub fn postpone(&mut self, by: Duration) {
        let ticks = u64::try_from(by.as_millis()).unwrap_or(u64::MAX).div_ceil(self.tick_ms);
        let by_ms = ticks.saturating_mul(self.tick_ms);

        let buckets = core::mem::take(&mut self.buckets);
        self.buckets = buckets.into_iter().map(|(end, sessions)| (end.saturating_add(by_ms), sessions)).collect();
        for tracked in self.sessions.values_mut() {
            tracked.bucket = tracked.bucket.saturating_add(by_ms);
        }
    }

    /// A closeSession is in flight. The session accepts no more requests and can't expire.
    pub fn set_closing(&mut self, session: SessionId) {
        if let Some(tracked) = self.sessions.get_mut(&session) {
            tracked.closing = true;
            let bucket = tracked.bucket;
            self.leave_bucket(session, bucket);
        }
    }

    /// Whether the session exists, even if it is closing.
    pub fn knows(&self, session: SessionId) -> bool {
        self.sessions.contains_key(&session)
    }

    /// Removes a session after its closeSession was applied.
    pub fn remove(&mut self, session: SessionId) {
        if let Some(tracked) = self.sessions.remove(&session) {
            self.leave_bucket(session, tracked.bucket);
        }
    }

    /// Whether the session accepts requests.
    pub fn is_live(&self, session: SessionId) -> bool {
        self.live(session).is_some()
    }

    /// Takes the sessions that have expired at `by`, in order, and marks them as closing. The leader prepares a
    /// closeSession for each.
    pub fn expired(&mut self, by: Instant) -> Vec<SessionId> {
        let mut expired = Vec::new();
        while let Some(bucket) = self.buckets.first_entry()
            && *bucket.key() <= by.millis()
        {
            expired.extend(bucket.remove());
        }
        for session in &expired {
            if let Some(tracked) = self.sessions.get_mut(session) {
                tracked.closing = true;
            }
        }
        expired
    }

    /// When the next session expires unless it is heard from.
    pub fn next_deadline(&self) -> Option<Instant> {
        self.buckets.keys().next().map(|ms| Instant::from_millis(*ms))
    }

    /// Like `next_deadline`, but ignores the sessions whose deadline is `time` or earlier.
    pub fn next_deadline_after(&self, time: Instant) -> Option<Instant> {
        let later = self.buckets.range((Bound::Excluded(time.millis()), Bound::Unbounded)).next();
        later.map(|(ms, _)| Instant::from_millis(*ms))
    }

    /// Checks that the server `from` may send a write of `session`. If the session has no owner yet, `from` becomes its
    /// owner.
    ///
    /// # Errors
    /// [`ZkError::SessionExpired`] if the session doesn't exist or is closing. [`ZkError::SessionMoved`] if the client
    /// has moved to another server. The old server then closes its connection.
    pub fn check_owner(&mut self, session: SessionId, from: Owner) -> Result<(), ZkError> {
        let tracked = self.live_mut(session).ok_or(ZkError::SessionExpired)?;
        let owner = *tracked.owner.get_or_insert(from);
        if owner == from { Ok(()) } else { Err(ZkError::SessionMoved) }
    }

    /// The client continues the session at `owner`, which has granted `timeout_ms`. Returns false if the session
    /// doesn't exist. The client is then told that it has expired.
    pub fn resume(&mut self, session: SessionId, timeout_ms: i32, owner: Owner, now: Instant) -> bool {
        if let Some(tracked) = self.live_mut(session) {
            tracked.owner = Some(owner);
        }
        self.touch(session, timeout_ms, owner, now)
    }

    /// The client has stayed connected to `owner` through the election. Returns false if the session doesn't exist, or
    /// if another server has it already.
    pub(crate) fn claim(&mut self, session: SessionId, timeout_ms: i32, owner: Owner, now: Instant) -> bool {
        self.check_owner(session, owner).is_ok() && self.touch(session, timeout_ms, owner, now)
    }

    /// Whether the session is alive, and belongs to another server than `server`.
    pub(crate) fn belongs_to_other(&self, session: SessionId, server: Owner) -> bool {
        self.live(session).is_some_and(|tracked| !tracked.may_belong_to(server))
    }

    /// When a session expires unless it is heard from.
    pub fn expires(&self, session: SessionId) -> Option<Instant> {
        self.live(session).map(|tracked| Instant::from_millis(tracked.bucket))
    }

    /// All sessions that are not closing, by the time at which they expire, in ascending order.
    pub fn buckets(&self) -> impl Iterator<Item = (Instant, &BTreeSet<SessionId>)> {
        self.buckets.iter().map(|(ms, sessions)| (Instant::from_millis(*ms), sessions))
    }

    /// The timeout with which a session was opened, in milliseconds.
    pub fn timeout_ms(&self, session: SessionId) -> Option<i32> {
        self.sessions.get(&session).map(|tracked| tracked.timeout_ms)
    }

    /// The number of sessions, including closing ones.
    pub fn len(&self) -> usize {
        self.sessions.len()
    }

    /// Whether there are no sessions.
    pub fn is_empty(&self) -> bool {
        self.sessions.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: SessionId = SessionId(0xa);
    const B: SessionId = SessionId(0xb);

    fn at(ms: u64) -> Instant {
        Instant(ms * 1000)
    }

    fn hex(bytes: &[u8]) -> alloc::string::String {
        bytes.iter().map(|byte| alloc::format!("{byte:02x}")).collect()
    }

    #[test]
    fn ids_keep_their_server_when_the_clock_wraps() {
        for server in [0, 1, 127, 128, 255].map(ServerId) {
            let mut ids = SessionIds::new(server, (1 << 40) - 1);
            for _ in 0..70_000 {
                let id = ids.make();
                assert!(ids.are_from_here(id) && ![0, i64::MIN].contains(&id.0), "{server}: {id:?}");
            }
        }
    }

    #[test]
    fn passwords_match_apaches() {
        for (session, expected) in [
            (0x0100_0000_0000_0001, "054cc74a37327db215e702e20c73f005"),
            (0x0100_0012_3456_78ab, "b7c3a6194c9474b12a7e41fccc5ebbcf"),
            (0xfe00_0000_0000_0000_u64, "f22acd4a97e69d6d20a49bb638eadb38"),
        ] {
            assert_eq!(hex(&password(SessionId(session as i64))), expected, "{session:x}");
        }
    }

    #[test]
    fn ids_carry_the_server_and_the_time() {
        for (server, millis, first) in [
            (1, 0x4_54d6, 0x0100_0004_54d6_0000),
            (3, 1_700_000_000_000, 0x038b_cfe5_6800_0000),
            (0xfe, 1, 0xfe00_0000_0001_0000_u64),
            (0x80, 0, 0x8000_0000_0000_0001),
        ] {
            let mut ids = SessionIds::new(ServerId(server), millis);
            assert!(
                ids.are_from_here(SessionId(first as i64)) && !ids.are_from_here(SessionId(first as i64 ^ (1 << 56)))
            );
            assert_eq!(ids.make(), SessionId(first as i64), "{server} {millis}");
            assert_eq!(ids.make(), SessionId(first as i64 + 1));
        }
    }

    #[test]
    fn timeouts_are_clamped() {
        for (wished, expected) in [(0, 4000), (-1, 4000), (5000, 5000), (i32::MAX, 40_000)] {
            assert_eq!(negotiate(wished, 4000, 40_000), expected);
        }
    }

    #[test]
    fn a_bucket_expires_as_a_whole_at_its_end() {
        let mut tracker = SessionTracker::new(Duration::from_millis(2000));
        tracker.add(A, 4000, None, at(100));
        tracker.add(B, 4000, None, at(1900));
        // (100 + 4000) / 2000 + 1 = 3 buckets: 6000 for both.
        assert_eq!(tracker.next_deadline(), Some(at(6000)));
        assert!(tracker.buckets().eq([(at(6000), &BTreeSet::from([A, B]))]));
        assert_eq!(tracker.expired(at(5999)), []);
        assert!(tracker.touch(B, 4000, Owner::Local, at(2000)));
        assert_eq!(tracker.expired(at(6000)), [A]);
        assert!(!tracker.touch(A, 4000, Owner::Local, at(6000)), "it is closing");
        assert_eq!((tracker.is_live(A), tracker.len()), (false, 2));
        assert_eq!(tracker.next_deadline(), Some(at(8000)));
        tracker.remove(A);
        assert_eq!(tracker.expired(at(9000)), [B]);
        assert_eq!((tracker.expired(at(99_000)), tracker.next_deadline()), (Vec::new(), None));
    }

    #[test]
    fn a_closing_session_neither_expires_nor_takes_requests() {
        let mut tracker = SessionTracker::new(Duration::from_millis(2000));
        tracker.add(A, 4000, Some(Owner::Local), at(0));
        tracker.set_closing(A);
        assert_eq!(tracker.check_owner(A, Owner::Local), Err(ZkError::SessionExpired));
        assert!(!tracker.resume(A, 4000, Owner::Local, at(0)));
        assert_eq!(tracker.expired(at(99_000)), []);
    }

    #[test]
    fn a_sign_of_life_lasts_as_long_as_its_connection_was_granted() {
        let (owner, other) = (Owner::Conn(ConnId(1)), Owner::Conn(ConnId(2)));
        for (owned, touches, expires) in [
            (Some(owner), &[][..], 8000),
            (Some(owner), &[(6000, owner, 0)], 8000),
            (Some(owner), &[(6000, owner, 2000)], 10_000),
            (Some(owner), &[(40_000, owner, 0)], 42_000),
            (Some(owner), &[(4000, owner, 0)], 6000),
            // A connection that the client has left can only extend the time.
            (Some(owner), &[(4000, other, 0)], 8000),
            (Some(owner), &[(40_000, owner, 0), (6000, other, 1000)], 42_000),
            (Some(owner), &[(40_000, other, 0)], 42_000),
            (Some(owner), &[(40_000, other, 0), (6000, owner, 1000)], 8000),
            // The sessions of a new leader have no owner yet.
            (None, &[(4000, other, 0)], 6000),
            (None, &[(40_000, owner, 0), (4000, other, 0)], 6000),
            (Some(owner), &[(i32::MIN, owner, 0)], 2000),
        ] {
            let mut tracker = SessionTracker::new(Duration::from_millis(2000));
            tracker.add(A, 6000, owned, at(0));
            for (timeout_ms, by, ms) in touches {
                assert!(tracker.touch(A, *timeout_ms, *by, at(*ms)));
            }
            assert_eq!(tracker.expires(A), Some(at(expires)), "{owned:?} {touches:?}");
            assert_eq!((tracker.timeout_ms(A), tracker.buckets().count()), (Some(6000), 1));
        }
    }

    #[test]
    fn only_the_owner_may_send_requests() {
        let (first, second) = (Owner::Conn(ConnId(1)), Owner::Conn(ConnId(2)));
        let mut tracker = SessionTracker::start(Duration::from_millis(2000), at(0), [(A, 4000)]);
        assert_eq!(tracker.timeout_ms(A), Some(4000));
        assert_eq!(tracker.check_owner(B, first), Err(ZkError::SessionExpired));
        assert_eq!(tracker.check_owner(A, first), Ok(()), "adopted");
        assert_eq!(tracker.check_owner(A, second), Err(ZkError::SessionMoved));
        assert!(tracker.resume(A, 4000, Owner::Local, at(0)) && !tracker.resume(B, 4000, first, at(0)));
        assert_eq!(tracker.check_owner(A, Owner::Local), Ok(()));
        assert_eq!(tracker.check_owner(A, first), Err(ZkError::SessionMoved));
    }
}
