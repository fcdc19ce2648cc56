//! Everything that the core knows about one server, as a list of facts.

use crate::forms::members;
use crate::texts::captions::phase_key;
use crate::texts::next_event::deadline_key;
use crate::texts::states::state_key;
use crate::texts::{Key, Texts, protocols};
use zebu_core::id::{ServerId, SessionId};
use zebu_core::sim::view::{DisplayState, ServerView};
use zebu_core::status::TimerKind;
use zebu_core::stream::MirroredServer;
use zebu_core::time::Instant;
use zebu_core::wire::notification::Vote;

/// A server, and what is known about it.
#[derive(PartialEq)]
pub struct Inspected {
    pub server: ServerView,
    /// Znodes that differ from the leader's, and the leader; `None` if there is nobody to compare with.
    pub differs: Option<(usize, ServerId)>,
    /// The clients of this world with their sessions.
    pub owners: Vec<(SessionId, String)>,
    pub now: Instant,
    /// Of a real server, whose view has only a part of the tree.
    pub totals: Option<Totals>,
}

/// What a real server has counted.
#[derive(Clone, Debug, PartialEq)]
pub struct Totals {
    pub znodes: usize,
    pub sessions: usize,
    /// The ephemeral znodes of the listed sessions, if all are known.
    pub ephemerals: Option<Vec<usize>>,
}

impl Totals {
    /// `None` if it has never reported.
    pub fn of(server: &MirroredServer) -> Option<Totals> {
        let (summary, tree) = (&server.summary.as_ref()?.1, &server.tree);
        let ephemerals = tree.sessions().keys().take(LISTED).map(|session| tree.ephemerals_of(*session).count());
        let ephemerals = server.has_all_ephemerals().then(|| ephemerals.collect());
        Some(Totals { znodes: summary.znodes, sessions: summary.status.sessions, ephemerals })
    }
}

/// A fact: the part it belongs to, its key, its value. Rows that only tick down are not marked as changed.
#[derive(Clone, Debug, PartialEq)]
pub struct Fact {
    pub part: Key,
    pub key: Key,
    pub value: String,
    pub ticks: bool,
}

/// The most entries of a part that are listed.
pub const LISTED: usize = 8;

/// Which facts are new: not there before, with this value, under this key.
pub fn news(before: &[Fact], now: &[Fact]) -> Vec<bool> {
    now.iter().map(|f| !f.ticks && !before.iter().any(|b| b.key == f.key && b.value == f.value)).collect()
}

pub fn facts(t: &Texts, inspected: &Inspected) -> Vec<Fact> {
    let Inspected { server: s, differs, now, totals, .. } = inspected;
    let mut facts: Vec<Fact> = Vec::new();
    let mut say = |part, key, value: String| facts.push(Fact { part, key, value, ticks: false });
    let yes_no = |b: bool| t.t(if b { Key::InspectorYes } else { Key::InspectorNo });

    let numbered = s.protocol.as_ref().is_some_and(|m| m.badge.is_some());
    let role = if numbered { Key::InspectorPartProtocol } else { Key::InspectorPartRole };
    let mut state = t.t(state_key(s.state));
    if s.paused {
        state = format!("{state} · {}", t.t(Key::StatePaused));
    }
    let up = s.state != DisplayState::Down;
    // A compared protocol has its own words for what a server is that runs.
    if s.protocol.is_none() || s.paused || !up {
        let own = s.protocol.is_some() && up;
        say(role, Key::InspectorState, if own { t.t(Key::StatePaused) } else { state });
    }
    if let Some(phase) = s.phase {
        say(role, Key::InspectorPhase, t.t(phase_key(phase)));
    }
    if let Some(model) = &s.protocol {
        for (key, value) in protocols::rows(t, model) {
            say(role, key, value);
        }
        if numbered {
            return facts;
        }
    }
    if s.protocol.is_none() {
        say(role, Key::InspectorEpochs, format!("{} / {}", s.accepted, s.current));
    }
    if let Some(leader) = s.leader.filter(|l| up && *l != s.id) {
        say(role, Key::InspectorLeader, t.fill(Key::PlaceServer, &[("id", &leader)]));
    }
    if up {
        say(role, Key::InspectorServing, yes_no(s.serving));
        if s.round > 0 {
            say(role, Key::InspectorRound, s.round.to_string());
        }
        if let Some(vote) = s.vote.filter(|v| v.leader != ServerId::NONE) {
            say(role, Key::InspectorVote, show(&vote));
        }
    }

    let history = Key::InspectorPartHistory;
    say(history, Key::InspectorLogged, s.logged.to_string());
    say(history, Key::InspectorSynced, s.synced.to_string());
    say(history, Key::InspectorCommitted, s.committed.to_string());
    if let (Some(first), Some(last)) = (s.log.first(), s.log.last()) {
        say(
            history,
            Key::InspectorLog,
            t.fill(Key::InspectorLogValue, &[("a", &first.zxid), ("b", &last.zxid), ("n", &s.log.len())]),
        );
    }

    if s.protocol.is_some() {
        return facts;
    }

    // Leader-only facts are not shown on others.
    if s.state == DisplayState::Leading {
        let part = Key::InspectorPartProposals;
        say(part, Key::InspectorLearners, t.ids(&s.details.learners));
        say(part, Key::InspectorOutstanding, s.outstanding.len().to_string());
    }

    let disk = Key::InspectorPartDisk;
    let d = &s.details.disk;
    for (first, last, n) in d.logs.iter().rev().take(LISTED) {
        let name = format!("log.{:x}", first.0);
        say(
            disk,
            Key::InspectorDiskLog,
            t.fill(Key::InspectorDiskLogValue, &[("name", &name), ("a", first), ("b", last), ("n", n)]),
        );
    }
    if d.log_size > 0 {
        say(disk, Key::InspectorDiskSize, t.fill(Key::InspectorDiskSizeValue, &[("mb", &(d.log_size >> 20))]));
    }
    for snapshot in d.snapshots.iter().rev().take(LISTED) {
        let name = format!("snapshot.{:x}", snapshot.0);
        say(
            disk,
            Key::InspectorDiskSnapshot,
            t.fill(Key::InspectorDiskSnapshotValue, &[("name", &name), ("z", snapshot)]),
        );
    }
    let unsynced = if d.unsynced.is_empty() {
        t.t(Key::InspectorDiskNothing)
    } else {
        let list = d.unsynced.iter().take(LISTED).cloned().collect::<Vec<_>>().join(", ");
        t.fill(Key::InspectorDiskUnsyncedValue, &[("list", &list), ("n", &d.syncing)])
    };
    say(disk, Key::InspectorDiskUnsynced, unsynced);
    if let Some(read) = d.read {
        let text =
            t.fill(Key::InspectorDiskReadValue, &[("z", &read.snapshot), ("n", &read.replayed), ("last", &read.last)]);
        say(disk, Key::InspectorDiskRead, text);
    }

    if let Some(known) = &s.details.members {
        let part = Key::MembersTitle;
        say(part, Key::MembersVersion, known.committed.version.to_string());
        say(part, Key::MembersForce, members::config(t, &known.committed));
        if let Some(proposed) = &known.proposed {
            say(part, Key::MembersOpen, format!("{} · {}", proposed.version, members::config(t, proposed)));
        }
    }

    if up {
        let tree = Key::InspectorPartTree;
        say(tree, Key::InspectorZnodes, totals.as_ref().map_or(s.tree.len(), |totals| totals.znodes).to_string());
        let watched: Vec<String> = s
            .tree
            .iter()
            .filter(|z| z.watches > 0)
            .take(LISTED)
            .map(|z| format!("{} ({})", z.path, z.watches))
            .collect();
        let none = || t.t(Key::InspectorDiskNothing);
        say(tree, Key::InspectorWatches, if watched.is_empty() { none() } else { watched.join(", ") });
        let difference = match differs {
            Some((0, leader)) => t.fill(Key::InspectorTreeSame, &[("id", leader)]),
            Some((n, leader)) => t.fill(Key::InspectorTreeDiffers, &[("n", n), ("id", leader)]),
            None => t.t(Key::InspectorTreeNobody),
        };
        if s.state != DisplayState::Leading {
            say(tree, Key::InspectorDifference, difference);
        }
        say(tree, Key::InspectorDigest, format!("{:016x}", s.tree_digest));

        for timer in &s.details.timers {
            let left = t.duration(timer.at.0.saturating_sub(now.0));
            let whole = t.duration(u64::try_from(timer.whole.as_micros()).unwrap_or(u64::MAX));
            let value = t.fill(Key::InspectorTimerValue, &[("left", &left), ("whole", &whole)]);
            facts.push(Fact { part: Key::InspectorPartClocks, key: timer_key(timer.what), value, ticks: true });
        }
        if let Some((at, what)) = s.deadline {
            let left = t.duration(at.0.saturating_sub(now.0));
            let value = t.fill(Key::InspectorDeadlineValue, &[("what", &t.t(deadline_key(what))), ("time", &left)]);
            facts.push(Fact { part: Key::InspectorPartClocks, key: Key::InspectorDeadline, value, ticks: true });
        }
        let count = totals.as_ref().map_or(s.sessions.len(), |totals| totals.sessions).to_string();
        facts.push(Fact { part: Key::InspectorPartSessions, key: Key::InspectorSessions, value: count, ticks: false });
    }
    facts
}

pub fn timer_key(what: TimerKind) -> Key {
    match what {
        TimerKind::Votes => Key::InspectorTimerVotes,
        TimerKind::Finalize => Key::InspectorTimerFinalize,
        TimerKind::Join => Key::InspectorTimerJoin,
        TimerKind::Tick => Key::InspectorTimerTick,
        TimerKind::LeaderSilent => Key::InspectorTimerLeaderSilent,
        TimerKind::QuorumSilent => Key::InspectorTimerQuorumSilent,
        TimerKind::Redial => Key::InspectorTimerRedial,
    }
}

pub fn show(vote: &Vote) -> String {
    format!("({}, {}, {})", vote.epoch, vote.zxid, vote.leader)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pictures::sample::five;
    use crate::texts::Lang;

    fn inspected(index: usize) -> Inspected {
        let server = five().servers.swap_remove(index);
        Inspected { server, differs: None, owners: Vec::new(), now: Instant(0), totals: None }
    }

    #[test]
    fn what_only_a_leader_knows_is_not_shown_on_others() {
        let has = |index: usize| {
            facts(&Texts::load(Lang::En), &inspected(index)).iter().any(|f| f.part == Key::InspectorPartProposals)
        };
        assert!(has(2) && !has(0));
    }

    #[test]
    fn what_changed_is_marked_and_what_only_ticks_is_not() {
        let before = inspected(0);
        let mut after = inspected(0);
        after.server.committed = crate::pictures::sample::zxid(2, 1);
        after.server.deadline = Some((Instant(7), zebu_core::status::Deadline::Tick));
        let (old, new) = (facts(&Texts::load(Lang::En), &before), facts(&Texts::load(Lang::En), &after));
        let marks = news(&old, &new);
        let keys: Vec<Key> = new.iter().zip(marks).filter(|(_, m)| *m).map(|(f, _)| f.key).collect();
        assert_eq!(keys, [Key::InspectorCommitted]);
    }
}
