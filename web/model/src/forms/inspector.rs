//! Everything that the core knows about one server, as a list of facts.

use crate::forms::members;
use crate::texts::captions::phase_key;
use crate::texts::next_event::deadline_key;
use crate::texts::states::state_key;
use crate::texts::{Texts, protocols};
use zebu_core::id::{ServerId, SessionId};
use zebu_core::sim::view::{DisplayState, ServerView};
use zebu_core::status::TimerKind;
use zebu_core::stream::MirroredServer;
use zebu_core::time::Instant;
use zebu_core::wire::notification::Vote;

/// A server, and what is known about it.
#[derive(PartialEq)]
pub struct Inspected {
    /// The server.
    pub server: ServerView,
    /// Znodes that differ from the leader's, and the leader; `None` if there is nobody to compare with.
    pub differs: Option<(usize, ServerId)>,
    /// The clients of this world with their sessions.
    pub owners: Vec<(SessionId, String)>,
    /// Simulated time.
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
    pub part: &'static str,
    pub key: &'static str,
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
    let yes_no = |b: bool| t.t(if b { "inspect.yes" } else { "inspect.no" });

    let numbered = s.protocol.as_ref().is_some_and(|m| m.badge.is_some());
    let role = if numbered { "md.part" } else { "see.part.role" };
    let mut state = t.t(state_key(s.state));
    if s.paused {
        state = format!("{state} · {}", t.t("state.paused"));
    }
    let up = s.state != DisplayState::Down;
    // A compared protocol has its own words for what a server is that runs.
    if s.protocol.is_none() || s.paused || !up {
        let own = s.protocol.is_some() && up;
        say(role, "inspect.state", if own { t.t("state.paused") } else { state });
    }
    if let Some(phase) = s.phase {
        say(role, "inspect.phase", t.t(phase_key(phase)));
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
        say(role, "inspect.epochs", format!("{} / {}", s.accepted, s.current));
    }
    if let Some(leader) = s.leader.filter(|l| up && *l != s.id) {
        say(role, "inspect.leader", t.fill("place.server", &[("id", &leader)]));
    }
    if up {
        say(role, "inspect.serving", yes_no(s.serving));
        if s.round > 0 {
            say(role, "inspect.round", s.round.to_string());
        }
        if let Some(vote) = s.vote.filter(|v| v.leader != ServerId::NONE) {
            say(role, "inspect.vote", show(&vote));
        }
    }

    let history = "see.part.history";
    say(history, "inspect.logged", s.logged.to_string());
    say(history, "inspect.synced", s.synced.to_string());
    say(history, "inspect.committed", s.committed.to_string());
    if let (Some(first), Some(last)) = (s.log.first(), s.log.last()) {
        say(history, "see.log", t.fill("see.log.value", &[("a", &first.zxid), ("b", &last.zxid), ("n", &s.log.len())]));
    }

    if s.protocol.is_some() {
        return facts;
    }

    // Leader-only facts are not shown on others.
    if s.state == DisplayState::Leading {
        let part = "see.part.proposals";
        say(part, "see.learners", t.ids(&s.details.learners));
        say(part, "inspect.outstanding", s.outstanding.len().to_string());
    }

    let disk = "see.part.disk";
    let d = &s.details.disk;
    for (first, last, n) in d.logs.iter().rev().take(LISTED) {
        let name = format!("log.{:x}", first.0);
        say(
            disk,
            "see.disk.log",
            t.fill("see.disk.log.value", &[("name", &name), ("a", first), ("b", last), ("n", n)]),
        );
    }
    if d.log_size > 0 {
        say(disk, "see.disk.size", t.fill("see.disk.size.value", &[("mb", &(d.log_size >> 20))]));
    }
    for snapshot in d.snapshots.iter().rev().take(LISTED) {
        let name = format!("snapshot.{:x}", snapshot.0);
        say(disk, "see.disk.snapshot", t.fill("see.disk.snapshot.value", &[("name", &name), ("z", snapshot)]));
    }
    let unsynced = if d.unsynced.is_empty() {
        t.t("see.disk.nothing")
    } else {
        let list = d.unsynced.iter().take(LISTED).cloned().collect::<Vec<_>>().join(", ");
        t.fill("see.disk.unsynced.value", &[("list", &list), ("n", &d.syncing)])
    };
    say(disk, "see.disk.unsynced", unsynced);
    if let Some(read) = d.read {
        let text = t.fill("see.disk.read.value", &[("z", &read.snapshot), ("n", &read.replayed), ("last", &read.last)]);
        say(disk, "see.disk.read", text);
    }

    if let Some(known) = &s.details.members {
        let part = "mc.title";
        say(part, "mc.version", known.committed.version.to_string());
        say(part, "mc.force", members::config(t, &known.committed));
        if let Some(proposed) = &known.proposed {
            say(part, "mc.open", format!("{} · {}", proposed.version, members::config(t, proposed)));
        }
    }

    if up {
        let tree = "see.part.tree";
        say(tree, "see.znodes", totals.as_ref().map_or(s.tree.len(), |totals| totals.znodes).to_string());
        let watched: Vec<String> = s
            .tree
            .iter()
            .filter(|z| z.watches > 0)
            .take(LISTED)
            .map(|z| format!("{} ({})", z.path, z.watches))
            .collect();
        let none = || t.t("see.disk.nothing");
        say(tree, "see.watches", if watched.is_empty() { none() } else { watched.join(", ") });
        let difference = match differs {
            Some((0, leader)) => t.fill("tree.same", &[("id", leader)]),
            Some((n, leader)) => t.fill("tree.differs", &[("n", n), ("id", leader)]),
            None => t.t("tree.nobody"),
        };
        if s.state != DisplayState::Leading {
            say(tree, "see.difference", difference);
        }
        say(tree, "inspect.digest", format!("{:016x}", s.tree_digest));

        for timer in &s.details.timers {
            let left = t.duration(timer.at.0.saturating_sub(now.0));
            let whole = t.duration(u64::try_from(timer.whole.as_micros()).unwrap_or(u64::MAX));
            let value = t.fill("see.timer.value", &[("left", &left), ("whole", &whole)]);
            facts.push(Fact { part: "see.part.clocks", key: timer_key(timer.what), value, ticks: true });
        }
        if let Some((at, what)) = s.deadline {
            let left = t.duration(at.0.saturating_sub(now.0));
            let value = t.fill("inspect.deadline.value", &[("what", &t.t(deadline_key(what))), ("time", &left)]);
            facts.push(Fact { part: "see.part.clocks", key: "inspect.deadline", value, ticks: true });
        }
        let count = totals.as_ref().map_or(s.sessions.len(), |totals| totals.sessions).to_string();
        facts.push(Fact { part: "see.part.sessions", key: "see.sessions", value: count, ticks: false });
    }
    facts
}

pub fn timer_key(what: TimerKind) -> &'static str {
    match what {
        TimerKind::Votes => "see.timer.votes",
        TimerKind::Finalize => "see.timer.finalize",
        TimerKind::Join => "see.timer.join",
        TimerKind::Tick => "see.timer.tick",
        TimerKind::LeaderSilent => "see.timer.leader-silent",
        TimerKind::QuorumSilent => "see.timer.quorum-silent",
        TimerKind::Redial => "see.timer.redial",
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
            facts(&Texts::load(Lang::En), &inspected(index)).iter().any(|f| f.part == "see.part.proposals")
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
        let keys: Vec<&str> = new.iter().zip(marks).filter(|(_, m)| *m).map(|(f, _)| f.key).collect();
        assert_eq!(keys, ["inspect.committed"]);
    }

    #[test]
    fn every_part_and_key_has_words() {
        let t = Texts::load(Lang::Zh);
        for index in 0..5 {
            for fact in facts(&Texts::load(Lang::En), &inspected(index)) {
                assert!(t.has(fact.part) && t.has(fact.key), "{fact:?}");
            }
        }
    }
}
