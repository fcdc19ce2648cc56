//! Decides how a learner is brought up to date, by comparing two histories.
//!
//! In the paper, NEWLEADER carries the whole history (step l.2.1). ZooKeeper sends only what differs: the missing
//! transactions (DIFF), the order to remove some first (TRUNC), or the whole state (SNAP).
//!
//! This follows Apache's server, with two differences. A leader that has no transaction of its own epoch yet counts as
//! being at the end of its history (Apache: at `epoch:0`), so a learner with the same history gets an empty DIFF and
//! not the whole state. A learner at the start of an epoch that is unknown here gets SNAP, not DIFF.
//!
//! Transactions that are no longer in memory come from the disk, if the driver supports that. The core only describes
//! what is needed, as a [`HistoryRequest`]. The driver reads the files and sends them. After that the learner gets what
//! was proposed meanwhile, and NEWLEADER.

pub use crate::effect::HistoryRequest;
use crate::id::Zxid;
pub use crate::input::HistoryFault;
use crate::protocol_event::SyncKind;
use crate::zab::history::History;

/// How to synchronise a learner: first the head (DIFF, TRUNC or SNAP), then every entry after `from`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SyncPlan {
    /// DIFF, TRUNC or SNAP.
    pub kind: SyncKind,
    /// The zxid in the head: the target of DIFF, the end of the log after TRUNC, the state's zxid for SNAP.
    pub zxid: Zxid,
    /// The learner has everything up to here once it has processed the head.
    pub from: Zxid,
    /// The oldest transaction that the decision could use, for the log.
    pub oldest: Zxid,
}

/// Plans for a learner whose log ends at `peer`. Everything up to `committed` may be treated as committed. Before the
/// leader is established this is the whole history, because a quorum's acknowledgements of NEWLEADER commit it.
pub fn plan(peer: Zxid, history: &History, committed: Zxid) -> SyncPlan {
    let oldest = history.first().filter(|first| *first <= committed).unwrap_or(committed);
    let diff = SyncPlan { kind: SyncKind::Diff, zxid: committed, from: peer, oldest };
    let trunc = |to| SyncPlan { kind: SyncKind::Trunc, zxid: to, from: to, oldest };
    let snap = SyncPlan { kind: SyncKind::Snap, zxid: committed, from: committed, oldest };
    let is_at_epoch_start = peer.counter() == 0;

    // A zxid names one transaction, and a log has all that came before its end. So logs with the same end are equal.
    if peer == committed {
        return diff;
    }

    // The learner is ahead. Suppose that it was the old leader, and logged a proposal that reached nobody else. This
    // leader has all that is committed, so the rest may be removed.
    if peer > committed {
        // The start of an epoch is no transaction. The learner has it from a snapshot, which can't be truncated.
        return if is_at_epoch_start { snap } else { trunc(committed) };
    }

    // Memory doesn't reach back far enough to compare the histories.
    if peer < oldest {
        return snap;
    }

    // The learner is only behind.
    if history.get(peer).is_some() {
        return diff;
    }

    // The learner's last zxid is not in this history. The first transaction here that is later than it decides.
    let Some(next) = history.after(peer).next() else { return snap };
    if next.zxid.epoch() != peer.epoch() {
        // Suppose that the learner has 1:3, and this history goes from 1:2 to 2:1. As in Apache's server, the learner
        // gets no TRUNC that is followed by another epoch: it could not tell what else it lacks.
        return snap;
    }

    // The learner's log ends at the start of an epoch. This history has a transaction of that epoch, so it also has
    // everything that came before the epoch.
    if is_at_epoch_start {
        return diff;
    }

    // What is left is a gap within an epoch, such as 1:2 and 1:4 here, and 1:3 at the learner. No Zebu server logs such a
    // gap, but Apache's leader has this rule: truncate the learner to before the gap, if what follows is committed.
    if next.zxid > committed {
        return snap;
    }
    let before = history.entries().take_while(|entry| entry.zxid < peer).last();
    trunc(before.map_or(oldest, |entry| entry.zxid))
}

/// What to request from the driver when [`plan`] finds too little in memory. `None` if it doesn't have that either.
///
/// `promised_before` means that the learner had already promised this epoch.
pub fn from_disk(peer: Zxid, promised_before: bool, history: &History, committed: Zxid) -> Option<HistoryRequest> {
    let upto = history.base();
    let on_disk = history.on_disk();
    let state = if history.streams_snapshots { history.committed() } else { on_disk?.snapshot };

    let is_in_log = peer != Zxid::ZERO && on_disk.is_some_and(|on_disk| (on_disk.log_after..upto).contains(&peer));
    // Suppose that the learner has one of the copies by which a transaction was committed, and the snapshot is older.
    // The snapshot replaces that copy. If the transfer then breaks, the transaction is no longer on a quorum.
    let may_replace = state >= committed || is_known_to_end_by(state, peer, promised_before);
    if !is_in_log && !may_replace {
        return None;
    }

    Some(HistoryRequest::Begin { last: is_in_log.then_some(peer), snapshot: may_replace.then_some(state), upto })
}

/// Whether a learner that gives `peer` as the end of its log has nothing after `state`.
fn is_known_to_end_by(state: Zxid, peer: Zxid, promised_before: bool) -> bool {
    if peer == Zxid::ZERO {
        // A learner that comes back claims an empty log if it needs the whole state. It may have a long one.
        return !promised_before;
    }
    peer <= state
}

/// Whether a learner whose log ends at `last` can continue with `next`, the first transaction after `last` in a log
/// where `before` is the last one up to there. Otherwise it needs a snapshot, because it may have transactions that no
/// other server kept.
///
/// A server has a transaction of an epoch only together with everything before it. So two logs that contain the same
/// transaction are equal up to there.
pub fn joins_log(last: Zxid, before: Option<Zxid>, next: Zxid) -> bool {
    let is_in_log = before == Some(last);
    let is_right_before_log = last.next() == Some(next);
    next.follows(last) && (is_in_log || is_right_before_log)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::id::Epoch;
    use SyncKind::{Diff, Snap, Trunc};
    use alloc::string::ToString;
    use bytes::Bytes;

    fn z(text: &str) -> Zxid {
        let (e, c) = text.split_once(':').unwrap();
        Zxid::new(Epoch(e.parse().unwrap()), c.parse().unwrap())
    }

    #[test]
    fn the_right_sync_is_chosen() {
        // base, entries, committed, learner, kind, head's zxid, first entry sent is above
        type Row =
            (&'static str, &'static [&'static str], &'static str, &'static str, SyncKind, &'static str, &'static str);
        let rows: &[Row] = &[
            ("0:0", &[], "0:0", "0:0", Diff, "0:0", "0:0"),
            ("0:0", &["1:1", "1:2"], "1:2", "1:2", Diff, "1:2", "1:2"),
            ("0:0", &["1:1", "1:2"], "1:2", "1:1", Diff, "1:2", "1:1"),
            ("0:0", &["1:1", "1:2"], "1:2", "0:0", Snap, "1:2", "1:2"),
            ("0:0", &["1:1", "1:2"], "1:2", "1:5", Trunc, "1:2", "1:2"),
            ("0:0", &["1:1", "1:2"], "1:1", "1:2", Trunc, "1:1", "1:1"),
            ("0:0", &["1:1", "1:2"], "1:2", "2:0", Snap, "1:2", "1:2"),
            ("0:0", &["4:1", "4:2", "4:3"], "4:3", "5:3", Trunc, "4:3", "4:3"),
            // The old leader has an uncommitted 1:3, and the new one has committed 2:1. TRUNC must not cross the epoch.
            ("0:0", &["1:1", "1:2", "2:1"], "2:1", "1:3", Snap, "2:1", "2:1"),
            ("0:0", &["1:1", "1:2", "2:1", "2:2"], "2:2", "2:0", Diff, "2:2", "2:0"),
            // Epoch 2 was never established, and may have started with an uncommitted 1:3.
            ("0:0", &["1:1", "1:2", "3:1"], "3:1", "2:0", Snap, "3:1", "3:1"),
            ("1:7", &["1:8", "1:9"], "1:9", "1:7", Snap, "1:9", "1:9"),
            ("1:7", &[], "1:7", "1:7", Diff, "1:7", "1:7"),
            ("1:7", &[], "1:7", "1:3", Snap, "1:7", "1:7"),
            ("0:0", &["1:1", "1:2", "1:4"], "1:4", "1:3", Trunc, "1:2", "1:2"),
        ];
        for (base, entries, committed, peer, kind, head, from) in rows {
            let h = History::new(z(base), entries.iter().map(|e| (z(e), Bytes::new())));
            let p = plan(z(peer), &h, z(committed));
            assert_eq!(
                (p.kind, p.zxid.to_string(), p.from.to_string()),
                (*kind, head.to_string(), from.to_string()),
                "learner at {peer}, leader {base} + {entries:?}, committed {committed}"
            );
        }
    }

    #[test]
    fn the_right_history_is_requested_from_disk() {
        // A log from 1:5 on, a snapshot at 1:8, memory from 2:3 on.
        let mut h =
            History::new(z("1:5"), ["1:6", "1:7", "1:8", "2:1", "2:2", "2:3", "2:4"].map(|e| (z(e), Bytes::new())));
        assert_eq!(from_disk(z("1:6"), false, &h, z("2:4")), None, "the driver does not offer it");
        h.offer_disk(z("1:5"));
        h.snapshot_made(z("1:8"));
        while h.commit_next().is_some() {}
        h.trim(1, crate::id::Lsn(0));
        let asked = |peer, promised_before| match from_disk(z(peer), promised_before, &h, z("2:4")) {
            Some(HistoryRequest::Begin { last, snapshot, upto }) => {
                assert_eq!(upto, z("2:3"));
                (last.map(|z| z.to_string()), snapshot.map(|z| z.to_string()))
            }
            _ => (None, None),
        };
        let some = |text: &str| Some(text.to_string());
        for (peer, promised_before, wanted) in [
            ("1:4", false, (None, some("1:8"))),
            ("1:5", false, (some("1:5"), some("1:8"))),
            ("1:8", true, (some("1:8"), some("1:8"))),
            ("1:9", false, (some("1:9"), None)),
            ("2:2", false, (some("2:2"), None)),
            ("2:3", false, (None, None)),
            ("3:0", false, (None, None)),
            ("0:0", false, (None, some("1:8"))),
            ("0:0", true, (None, None)),
        ] {
            assert_eq!(asked(peer, promised_before), wanted, "learner at {peer}");
        }
        h.snapshot_made(z("2:4"));
        let request = HistoryRequest::Begin { last: None, snapshot: Some(z("2:4")), upto: z("2:3") };
        assert_eq!(from_disk(z("0:0"), true, &h, z("2:4")), Some(request));
    }

    #[test]
    fn a_streamed_snapshot_needs_no_files_and_never_takes_transactions_from_a_learner() {
        let mut h = History::new(z("1:5"), ["1:6", "3:1"].map(|e| (z(e), Bytes::new())));
        h.streams_snapshots = true;
        let state = |zxid| Some(HistoryRequest::Begin { last: None, snapshot: Some(z(zxid)), upto: z("1:5") });

        // The leader is not established, so its tree lacks the last transactions.
        assert_eq!(from_disk(z("1:2"), false, &h, z("3:1")), state("1:5"));
        assert_eq!(from_disk(z("1:7"), false, &h, z("3:1")), None);

        while h.commit_next().is_some() {}
        for peer in ["0:0", "1:2", "1:7", "4:0"] {
            assert_eq!(from_disk(z(peer), true, &h, z("3:1")), state("3:1"));
        }
    }

    #[test]
    fn a_learner_continues_the_log_only_if_histories_match() {
        for (last, before, next, joins) in [
            ("1:5", Some("1:5"), "1:6", true),
            ("1:5", Some("1:5"), "2:1", true),
            ("1:5", Some("1:5"), "1:7", false),
            ("1:5", None, "1:6", true),
            ("1:5", None, "1:7", false),
            ("1:5", None, "2:1", false),
            ("1:5", Some("1:3"), "2:1", false),
            ("1:5", Some("1:3"), "1:7", false),
            ("2:5", Some("1:3"), "3:1", false),
            ("2:0", Some("1:3"), "2:1", true),
            ("2:0", Some("1:3"), "3:1", false),
        ] {
            assert_eq!(joins_log(z(last), before.map(z), z(next)), joins, "{last} between {before:?} and {next}");
        }
    }
}
