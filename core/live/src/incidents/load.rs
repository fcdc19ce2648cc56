//! Writes and disk syncs over time.

use serde::{Deserialize, Serialize};

/// The periods of one day.
const MAX_PERIODS: usize = 8640;

/// Figures for periods of equal length. A figure is `None` if nothing was observed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Load {
    /// The start of the first period, in milliseconds since 1970.
    pub from_ms: i64,
    /// For each period: the committed transactions, and the longest sync in microseconds.
    pub periods: Vec<(Option<u32>, Option<u32>)>,
}

impl Load {
    /// The length of a period in milliseconds.
    pub const PERIOD_MS: i64 = 10_000;

    /// Counts committed transactions. Zero says that there were none.
    pub fn add_writes(&mut self, at_ms: i64, count: u32) {
        if let Some((writes, _)) = self.period(at_ms) {
            *writes = Some(writes.unwrap_or(0).saturating_add(count));
        }
    }

    /// Takes note of a sync.
    pub fn add_sync(&mut self, at_ms: i64, took_us: u32) {
        if let Some((_, longest)) = self.period(at_ms) {
            *longest = Some(took_us).max(*longest);
        }
    }

    /// Takes the higher figure of each period. All servers commit the same transactions, so they don't add up.
    pub fn merge(&mut self, other: &Load) {
        if !other.periods.is_empty() && other.from_ms < self.from_ms {
            let later = std::mem::replace(self, other.clone());
            return self.merge(&later);
        }
        for (at_ms, (writes, sync_us)) in other.iter() {
            if let Some(own) = self.period(at_ms) {
                *own = (own.0.max(writes), own.1.max(sync_us));
            }
        }
    }

    /// The periods with their starts.
    pub fn iter(&self) -> impl Iterator<Item = (i64, (Option<u32>, Option<u32>))> {
        let start = |index: i64| self.from_ms.saturating_add(index * Load::PERIOD_MS);
        (0..).map(start).zip(self.periods.iter().copied())
    }

    /// The periods from the one that has this time.
    pub fn since(&self, at_ms: i64) -> Load {
        let skipped = (at_ms.saturating_sub(self.from_ms) / Load::PERIOD_MS).clamp(0, self.periods.len() as i64);
        Load { from_ms: self.from_ms + skipped * Load::PERIOD_MS, periods: self.periods[skipped as usize..].to_vec() }
    }

    /// Converts its times to a clock that is so many milliseconds ahead.
    pub fn shift(&mut self, ms: i64) {
        let periods = ms.saturating_add(Load::PERIOD_MS / 2).div_euclid(Load::PERIOD_MS);
        self.from_ms = self.from_ms.saturating_add(periods.saturating_mul(Load::PERIOD_MS));
    }

    /// `None` if the clock was set back to before the first period.
    fn period(&mut self, at_ms: i64) -> Option<&mut (Option<u32>, Option<u32>)> {
        let start = at_ms.saturating_sub(at_ms.rem_euclid(Load::PERIOD_MS));
        if self.periods.is_empty() {
            self.from_ms = start;
        }
        let index = usize::try_from(start.saturating_sub(self.from_ms) / Load::PERIOD_MS).ok()?;

        let excess = index.saturating_sub(MAX_PERIODS - 1);
        if excess > 0 {
            self.periods.drain(..excess.min(self.periods.len()));
            self.from_ms = start - (MAX_PERIODS as i64 - 1) * Load::PERIOD_MS;
        }
        self.periods.resize(self.periods.len().max(index - excess + 1), (None, None));
        self.periods.get_mut(index - excess)
    }
}
