//! Distributions: count, minimum, maximum and sum of all values, and quantiles of the recent ones.

use super::window::{Window, period};
use std::collections::BTreeMap;
use std::time::Duration;

/// The most keys in a set of distributions. The keys come from clients, and each takes a few kilobytes.
pub(super) const MAX_KEYS: usize = 256;

/// The unit of the values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    /// Plain numbers.
    Plain,
    /// Times, stored in microseconds and reported in milliseconds.
    Time,
}

/// Which quantiles are reported, as in Apache's server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Detail {
    /// None in `mntr`, the median for Prometheus.
    Basic,
    /// 50, 95, 99 and 99.9 percent in `mntr`; 50, 95 and 99 percent for Prometheus.
    Advanced,
}

/// A distribution of values.
#[derive(Clone, Debug)]
pub struct Summary {
    unit: Unit,
    detail: Detail,
    sum: u64,
    min: u64,
    max: u64,
    count: u64,
    recent: Window,
}

impl Summary {
    fn new(unit: Unit, detail: Detail) -> Summary {
        Summary { unit, detail, sum: 0, min: u64::MAX, max: 0, count: 0, recent: Window::default() }
    }

    /// A distribution of numbers.
    pub fn plain() -> Summary {
        Summary::new(Unit::Plain, Detail::Basic)
    }

    /// A distribution of times.
    pub fn time() -> Summary {
        Summary::new(Unit::Time, Detail::Basic)
    }

    /// A distribution of times, with more quantiles.
    pub fn time_in_detail() -> Summary {
        Summary::new(Unit::Time, Detail::Advanced)
    }

    /// Adds a value; a time is in microseconds.
    pub fn add(&mut self, value: u64) {
        self.add_times(value, 1);
    }

    /// Adds the same value several times.
    pub fn add_times(&mut self, value: u64, times: u64) {
        if times == 0 {
            return;
        }
        self.sum = self.sum.saturating_add(value.saturating_mul(times));
        self.min = self.min.min(value);
        self.max = self.max.max(value);
        self.count += times;
        self.recent.add(period(), value, times);
    }

    /// Adds a time.
    pub fn took(&mut self, time: Duration) {
        self.add(u64::try_from(time.as_micros()).unwrap_or(u64::MAX));
    }

    /// Adds all values of another distribution of the same kind.
    pub fn merge(&mut self, other: &Summary) {
        self.sum = self.sum.saturating_add(other.sum);
        self.min = self.min.min(other.min);
        self.max = self.max.max(other.max);
        self.count += other.count;
        self.recent.merge(&other.recent);
    }

    /// Which quantiles are reported.
    pub fn detail(&self) -> Detail {
        self.detail
    }

    /// The number of values.
    pub fn count(&self) -> u64 {
        self.count
    }

    /// The sum of all values.
    pub fn sum(&self) -> f64 {
        self.in_unit(self.sum)
    }

    /// The smallest value; 0 if there is none.
    pub fn min(&self) -> f64 {
        if self.count() == 0 { 0.0 } else { self.in_unit(self.min) }
    }

    /// The largest value; 0 if there is none.
    pub fn max(&self) -> f64 {
        self.in_unit(self.max)
    }

    /// The average; 0 if there are no values.
    pub fn average(&self) -> f64 {
        if self.count() == 0 { 0.0 } else { self.sum() / self.count() as f64 }
    }

    /// The quantile `q` (0 to 1) of the recent values; `None` if there are none.
    pub fn quantile(&self, q: f64) -> Option<f64> {
        // The histogram is approximate, but the smallest and largest values are exact.
        self.recent.quantile(period(), q).map(|value| self.in_unit(value.clamp(self.min, self.max)))
    }

    fn in_unit(&self, value: u64) -> f64 {
        match self.unit {
            Unit::Plain => value as f64,
            Unit::Time => value as f64 / 1000.0,
        }
    }
}

/// Distributions by key. The number of keys is limited; further keys are ignored.
#[derive(Clone, Debug)]
pub struct Keyed {
    like: Summary,
    by_key: BTreeMap<Box<str>, Summary>,
}

impl Keyed {
    /// Creates a set without keys. New keys start with a copy of `like`, which must be empty.
    pub fn new(like: Summary) -> Keyed {
        Keyed { like, by_key: BTreeMap::new() }
    }

    /// Adds a value for `key`.
    pub fn add(&mut self, key: &str, value: u64) {
        // Most keys exist, and then one lookup is enough.
        if let Some(summary) = self.by_key.get_mut(key) {
            summary.add(value);
        } else if let Some(summary) = self.entry(key) {
            summary.add(value);
        }
    }

    fn entry(&mut self, key: &str) -> Option<&mut Summary> {
        if !self.by_key.contains_key(key) {
            if self.by_key.len() >= MAX_KEYS {
                return None;
            }
            self.by_key.insert(key.into(), self.like.clone());
        }
        self.by_key.get_mut(key)
    }

    /// Adds all values of another set.
    pub fn merge(&mut self, other: &Keyed) {
        for (key, summary) in &other.by_key {
            if let Some(own) = self.entry(key) {
                own.merge(summary);
            }
        }
    }

    /// All distributions, sorted by key.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &Summary)> {
        self.by_key.iter().map(|(key, summary)| (&**key, summary))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_reported_in_milliseconds() {
        let mut summary = Summary::time_in_detail();
        assert_eq!((summary.count(), summary.min(), summary.max(), summary.average()), (0, 0.0, 0.0, 0.0));
        assert_eq!(summary.quantile(0.5), None);
        for us in [500, 1500, 4000] {
            summary.took(Duration::from_micros(us));
        }
        assert_eq!((summary.count(), summary.min(), summary.max(), summary.sum()), (3, 0.5, 4.0, 6.0));
        assert_eq!((summary.average(), summary.quantile(1.0)), (2.0, Some(4.0)));
        let median = summary.quantile(0.5).expect("seen");
        assert!((1.485..=1.515).contains(&median), "{median}");
    }

    #[test]
    fn a_merged_summary_has_all_values() {
        let (mut one, mut other, mut all) = (Summary::plain(), Summary::plain(), Summary::plain());
        for value in 0..1000 {
            if value % 3 == 0 {
                one.add(value)
            } else {
                other.add(value)
            }
            all.add(value);
        }
        one.merge(&other);
        assert_eq!((one.count(), one.sum(), one.min(), one.max()), (1000, all.sum(), 0.0, 999.0));
        assert_eq!((one.quantile(0.5), one.quantile(0.99)), (all.quantile(0.5), all.quantile(0.99)));
    }

    #[test]
    fn keys_are_bounded() {
        let mut keyed = Keyed::new(Summary::plain());
        (0..2 * MAX_KEYS).for_each(|n| keyed.add(&n.to_string(), 1));
        keyed.add("0", 5);
        assert_eq!(keyed.iter().count(), MAX_KEYS);
        assert_eq!(keyed.iter().next().map(|(key, s)| (key, s.sum())), Some(("0", 6.0)));
        let mut other = Keyed::new(Summary::plain());
        other.merge(&keyed);
        assert_eq!(other.iter().count(), MAX_KEYS);
    }
}
