//! One line for what passes too quickly for sentences of its own.

use crate::history::outcomes::OutcomeKind;
use crate::history::waves::{FailoverStep, Wave, WaveKind};
use crate::texts::{Key, Texts, capital};

/// What it can name, in this order: the kinds of outcomes, and then the steps that lead to them.
const TOPICS: [Key; 14] = [
    Key::SummaryLost,
    Key::SummaryNotCarriedOut,
    Key::SummaryWaits,
    Key::SummarySessionExpired,
    Key::SummaryNoMajority,
    Key::SummaryGaveUp,
    Key::SummaryElected,
    Key::SummaryCommitted,
    Key::SummaryAnswered,
    Key::SummaryWatchFired,
    Key::SummaryCaughtUp,
    Key::WaveThemeElection,
    Key::WaveThemeRecovery,
    Key::WaveThemeWrites,
];

/// The steps that go without saying if their outcome is named.
const IMPLIED: [(Key, Key); 4] = [
    (Key::WaveThemeElection, Key::SummaryElected),
    (Key::WaveThemeRecovery, Key::SummaryElected),
    (Key::WaveThemeRecovery, Key::SummaryCaughtUp),
    (Key::WaveThemeWrites, Key::SummaryCommitted),
];

/// How often each topic occurs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TopicCounts([u16; TOPICS.len()]);

impl TopicCounts {
    pub fn of<'a>(outcomes: impl IntoIterator<Item = &'a OutcomeKind>) -> TopicCounts {
        outcomes.into_iter().map(topic_of).fold(TopicCounts::default(), TopicCounts::with_topic)
    }

    pub(super) fn with(self, wave: &Wave) -> TopicCounts {
        let summary = wave.outcomes.iter().map(topic_of).fold(self, TopicCounts::with_topic);
        match wave.kind {
            WaveKind::Failover(step) if step <= FailoverStep::Elected => summary.with_topic(Key::WaveThemeElection),
            WaveKind::Failover(_) => summary.with_topic(Key::WaveThemeRecovery),
            WaveKind::Write(..) => summary.with_topic(Key::WaveThemeWrites),
            WaveKind::Intervention | WaveKind::Other => summary,
        }
    }

    fn with_topic(mut self, topic: Key) -> TopicCounts {
        if let Some(index) = TOPICS.iter().position(|known| *known == topic) {
            self.0[index] = self.0[index].saturating_add(1);
        }
        self
    }

    /// A list of what has happened. Empty if nothing has.
    pub fn line(self, t: &Texts) -> String {
        match self.list(t) {
            Some(list) => capital(&t.fill(Key::SummaryLine, &[("list", &list)])),
            None => String::new(),
        }
    }

    /// The headline while it passes.
    pub fn fast_forward(self, t: &Texts) -> String {
        match self.list(t) {
            Some(list) => t.fill(Key::WaveFastThrough, &[("themes", &list)]),
            None => t.t(Key::WaveFast),
        }
    }

    fn list(self, t: &Texts) -> Option<String> {
        let counted = || TOPICS.into_iter().zip(self.0).filter(|(_, count)| *count > 0);
        let occurs = |topic| counted().any(|(other, _)| other == topic);
        let is_implied = |topic| IMPLIED.into_iter().any(|(step, outcome)| step == topic && occurs(outcome));

        let named = counted().filter(|(topic, _)| !is_implied(*topic));
        let names: Vec<String> = named.map(|(topic, count)| t.fill(topic, &[("n", &count)])).collect();
        if names.is_empty() || t.is_about_seat {
            return None;
        }
        Some(names.join(&t.t(Key::ListComma)))
    }
}

fn topic_of(outcome: &OutcomeKind) -> Key {
    match outcome {
        OutcomeKind::Committed { .. } | OutcomeKind::Survived { .. } => Key::SummaryCommitted,
        OutcomeKind::Waits { .. } => Key::SummaryWaits,
        OutcomeKind::Discarded { is_lost: true, .. } => Key::SummaryLost,
        OutcomeKind::Discarded { .. } | OutcomeKind::NotCarriedOut { .. } => Key::SummaryNotCarriedOut,
        OutcomeKind::Answered { .. } => Key::SummaryAnswered,
        OutcomeKind::Elected { .. } => Key::SummaryElected,
        OutcomeKind::GaveUp { .. } => Key::SummaryGaveUp,
        OutcomeKind::NoMajority { .. } => Key::SummaryNoMajority,
        OutcomeKind::CaughtUp { .. } => Key::SummaryCaughtUp,
        OutcomeKind::WatchFired { .. } => Key::SummaryWatchFired,
        OutcomeKind::SessionExpired { .. } => Key::SummarySessionExpired,
    }
}
