//! Which entries are committed, which may still be lost, and under which condition.

use super::answer::{ExamAnswer, RunOutcome};
use crate::texts::{Key, Texts};
use zebu_core::collections::{BTreeMap, BTreeSet, order};
use zebu_core::id::{ServerId, Zxid};

/// From the safest to the least safe. The lists are of possible leaders.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fate {
    /// A majority has it, and no later leader can lack it.
    Committed,
    /// Every possible next leader has it, but it isn't committed yet.
    Inherited,
    /// Each leader that the running servers can elect has it. These lack it, and need a server that is down.
    LostOnReturn(Vec<ServerId>),
    /// These lack it, and others have it.
    LostWith(Vec<ServerId>),
    /// No leader that the running servers can elect has it. These have it, and need a server that is down.
    KeptOnReturn(Vec<ServerId>),
    /// No possible next leader has it. In Raft, a later one still may, until the next has committed a write.
    Lost,
}

impl Fate {
    /// `kept`, `open` or `lost`, which says how its entries are drawn.
    pub fn look(&self) -> &'static str {
        match self {
            Fate::Committed => "kept",
            Fate::Inherited | Fate::LostOnReturn(_) | Fate::LostWith(_) | Fate::KeptOnReturn(_) => "open",
            Fate::Lost => "lost",
        }
    }

    /// Its name, and its condition or reason.
    pub(super) fn words(&self, texts: &Texts) -> (String, String) {
        let (name, why, leaders) = match self {
            Fate::Committed => (Key::ExamFateCommitted, Key::ExamFateCommittedWhy, &[][..]),
            Fate::Inherited => (Key::ExamFateInherited, Key::ExamFateInheritedWhy, &[][..]),
            Fate::LostOnReturn(leaders) => (Key::ExamFateOpen, Key::ExamFateLostOnReturn, &leaders[..]),
            Fate::LostWith(leaders) => (Key::ExamFateOpen, Key::ExamFateLostWith, &leaders[..]),
            Fate::KeptOnReturn(leaders) => (Key::ExamFateOpen, Key::ExamFateKeptOnReturn, &leaders[..]),
            Fate::Lost => (Key::ExamFateLost, Key::ExamFateLostWhy, &[][..]),
        };

        let ids: Vec<String> = leaders.iter().map(ServerId::to_string).collect();
        let leaders = match ids.split_last() {
            Some((last, [_, ..])) => {
                let others = ids[..ids.len() - 1].join(&texts.t(Key::ListComma));
                texts.fill(Key::ExamOr, &[("others", &others), ("last", last)])
            }
            _ => ids.concat(),
        };
        (texts.t(name), texts.fill(why, &[("leaders", &leaders)]))
    }
}

impl ExamAnswer {
    /// The words of a fate, with the reading on which a loss rests.
    pub fn fate_words(&self, texts: &Texts, fate: &Fate) -> (String, String) {
        if *fate == Fate::Lost && self.situation.may_lack_history() {
            return (texts.t(Key::ExamFateUnknown), texts.t(Key::ExamFateUnknownWhy));
        }
        fate.words(texts)
    }

    /// All entries by their fates, the safest first. Nothing for Paxos.
    pub fn fates(&self) -> Vec<(Fate, Vec<Zxid>)> {
        let (state, protocol) = (&self.situation.state, self.situation.spec.protocol);
        let logs: Logs = state.servers().map(|(id, disk)| (id, disk.entries(protocol).into_iter().collect())).collect();
        let committed = self.committed(&logs);

        let mut fates: BTreeMap<Fate, Vec<Zxid>> = BTreeMap::new();
        for entry in logs.values().flatten().collect::<BTreeSet<_>>() {
            let fate = if committed.contains(entry) { Fate::Committed } else { self.open_fate(&logs, entry) };
            fates.entry(fate).or_default().push(*entry);
        }
        fates.into_iter().collect()
    }

    /// The last entry that no later leader can lack, and those before it.
    fn committed(&self, logs: &Logs) -> BTreeSet<Zxid> {
        let is_safe = |entry: &Zxid| {
            let (with, without): (Vec<_>, Vec<_>) = logs.values().partition(|log| log.contains(entry));
            // A leader of Raft may replace the end of a log by older entries, and so let a newer log without it win later.
            let has_rival = self.situation.is_raft() && without.iter().any(|log| log.last() > Some(entry));
            let is_inherited = self.all_outcomes().all(|outcome| logs[&outcome.winner].contains(entry));
            with.len() > without.len() && is_inherited && !has_rival
        };

        let Some(log) = self.all_outcomes().next().map(|outcome| &logs[&outcome.winner]) else {
            return BTreeSet::new();
        };
        let last = log.iter().rfind(|entry| is_safe(entry));
        log.iter().filter(|entry| Some(*entry) <= last).copied().collect()
    }

    fn open_fate(&self, logs: &Logs, entry: &Zxid) -> Fate {
        let split = |outcomes: &[RunOutcome]| -> (Vec<ServerId>, Vec<ServerId>) {
            outcomes.iter().map(|outcome| outcome.winner).partition(|winner| logs[winner].contains(entry))
        };
        let (keep_now, lose_now) = split(&self.outcomes);
        let (keep_later, lose_later) = split(&self.after_return);

        match (keep_now.is_empty(), lose_now.is_empty()) {
            (_, true) if lose_later.is_empty() => Fate::Inherited,
            (true, _) if keep_later.is_empty() => Fate::Lost,
            (false, true) => Fate::LostOnReturn(lose_later),
            (true, false) => Fate::KeptOnReturn(keep_later),
            (true, true) | (false, false) => {
                let mut leaders = [lose_now, lose_later].concat();
                order::sort(&mut leaders);
                Fate::LostWith(leaders)
            }
        }
    }
}

type Logs = BTreeMap<ServerId, BTreeSet<Zxid>>;

/// The first and the last entry of each run that has at least `shortest` entries, and each other entry on its own.
pub fn ranges(entries: &[Zxid], shortest: usize) -> Vec<(Zxid, String)> {
    let mut ranges = Vec::new();
    for run in entries.chunk_by(|one, next| one.next() == Some(*next)) {
        match run {
            [first, .., last] if run.len() >= shortest => ranges.push((*first, format!("{first}–{last}"))),
            _ => ranges.extend(run.iter().map(|entry| (*entry, entry.to_string()))),
        }
    }
    ranges
}
