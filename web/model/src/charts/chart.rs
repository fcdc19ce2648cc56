//! A chart as plain data: series above one time axis. All times are milliseconds.

use std::ops::Range;

/// Seconds between two ticks that are round on a stopwatch and on a clock.
const ROUND_STEPS: [u64; 17] = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10_800, 21_600, 86_400];

/// As many labels as a phone has room for.
const MAX_TICKS: u64 = 7;

/// The height of the smallest value above zero, in percent, so that it differs from none.
const LOWEST: f64 = 6.0;

/// Series that share an axis.
pub struct Chart {
    /// For screen readers.
    pub name: String,
    pub axis: TimeAxis,
    pub series: Vec<Series>,
}

/// The time that a chart covers.
pub struct TimeAxis {
    pub span: Range<u64>,
    /// The marked moment and the ticks, with their labels.
    pub cursor: (u64, String),
    pub ticks: Vec<(u64, String)>,
}

/// One quantity. Its scale goes from zero to its highest value.
pub struct Series {
    /// Stays the same in each language.
    pub key: &'static str,
    pub name: String,
    pub tone: ChartTone,
    /// In order of time. There may be gaps.
    pub columns: Vec<(Range<u64>, f64)>,
    /// Times that are shaded as bad.
    pub alarms: Vec<Range<u64>>,
    /// Times about which nothing is known. They are hatched, so that they differ from zero.
    pub unknown: Vec<Range<u64>>,
    /// The value at the cursor, in words.
    pub current: String,
    /// The main figure of the whole time, and a lesser one.
    pub totals: [String; 2],
    /// Whether nothing is known about the whole time. The main figure then says so.
    pub is_all_unknown: bool,
}

/// What a high value means.
#[derive(Clone, Copy)]
pub enum ChartTone {
    Good,
    Neutral,
    Bad,
}

impl TimeAxis {
    /// Ticks are at multiples of a round step, so the times of a clock should be local ones.
    pub fn new(span: Range<u64>, cursor: u64, label: &dyn Fn(u64) -> String) -> TimeAxis {
        let span = span.start..span.end.max(span.start + 1);
        let step = round_step(span.end - span.start, MAX_TICKS);
        let ticks = (span.start.div_ceil(step)..=span.end / step).map(|index| (index * step, label(index * step)));
        TimeAxis { ticks: ticks.collect(), cursor: (cursor, label(cursor)), span }
    }

    pub fn percent(&self, time: u64) -> f64 {
        let Range { start, end } = self.span;
        (time.clamp(start, end) - start) as f64 * 100.0 / (end - start) as f64
    }

    /// An SVG path of columns in a box of 100 by 100.
    pub fn path(&self, columns: &[(Range<u64>, f64)]) -> String {
        let highest = columns.iter().map(|(_, value)| *value).fold(0.0, f64::max);
        let outline = |(time, value): &(Range<u64>, f64)| {
            let top = 100.0 - (value / highest * 100.0).max(LOWEST);
            format!("M{:.2} 100V{top:.0}H{:.2}V100", self.percent(time.start), self.percent(time.end))
        };
        columns.iter().filter(|(_, value)| *value > 0.0).map(outline).collect()
    }
}

/// The shortest round step, of at least a second, that divides `length` into at most `most` parts.
pub fn round_step(length: u64, most: u64) -> u64 {
    let least = length.div_ceil(most);
    ROUND_STEPS.iter().map(|seconds| seconds * 1000).find(|step| *step >= least).unwrap_or(least)
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: u64 = 3_600_000;

    #[test]
    fn a_clock_axis_has_ticks_at_full_hours() {
        let axis = TimeAxis::new(9 * HOUR + 1234..14 * HOUR - 1, 10 * HOUR, &|time| format!("{}:00", time / HOUR));
        let labels: Vec<&str> = axis.ticks.iter().map(|(_, label)| label.as_str()).collect();
        assert_eq!(labels, ["10:00", "11:00", "12:00", "13:00"]);
    }

    #[test]
    fn a_small_value_is_visible_and_zero_is_not() {
        let axis = TimeAxis::new(1000..1100, 1000, &|time| time.to_string());
        let path = axis.path(&[(1000..1010, 1.0), (1010..1050, 0.0), (1050..1200, 4000.0)]);
        assert_eq!(path, "M0.00 100V94H10.00V100M50.00 100V0H100.00V100");
    }
}
