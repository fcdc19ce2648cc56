//! Shortens the table of a report: lines with about the same effect share a row, and so do all harmless ones.

use zebu_core::explore::{Apache, Line, Measure, SharedLine};

/// Clients hardly feel a wait below this, or such a difference between two waits.
const SLIGHT_US: u64 = 1_000_000;

/// Latencies are alike if they differ by at most this, or by a factor of two.
const SLIGHT_LATENCY_US: u64 = 50_000;

const TIMES: [Measure; 2] = [Measure::Outage, Measure::WriteWait];
const COUNTS: [Measure; 4] =
    [Measure::Disconnected, Measure::DisconnectedIfKept, Measure::SessionsLost, Measure::LocksLost];

/// The lines of a table, in their order.
#[derive(Default)]
pub struct Folded<'a> {
    /// Each row has the most harmful of its lines first.
    pub rows: Vec<Vec<&'a SharedLine<'a>>>,
    pub harmless: Vec<&'a SharedLine<'a>>,
}

/// A line in which Apache differs keeps its own row.
pub fn fold<'a>(lines: &'a [SharedLine<'a>]) -> Folded<'a> {
    let mut folded = Folded::default();
    for line in lines {
        let has_note = |line: &SharedLine<'_>| matches!(line.apache, Apache::Differs(_));
        let fits = |row: &&mut Vec<&SharedLine<'_>>| !has_note(line) && !has_note(row[0]) && are_alike(row[0], line);

        if !has_note(line) && line.sides.iter().flatten().all(|side| is_harmless(side)) {
            folded.harmless.push(line);
        } else if let Some(row) = folded.rows.iter_mut().find(fits) {
            row.push(line);
        } else {
            folded.rows.push(vec![line]);
        }
    }
    folded
}

fn is_harmless(line: &Line) -> bool {
    line.outcomes().violation().is_none()
        && TIMES.iter().all(|measure| worst(line, *measure) < SLIGHT_US)
        && COUNTS.iter().all(|measure| worst(line, *measure) == 0)
}

fn are_alike(one: &SharedLine<'_>, other: &SharedLine<'_>) -> bool {
    one.sides.iter().zip(&other.sides).all(|sides| match sides {
        (Some(one), Some(other)) => have_like_effects(one, other),
        (one, other) => one.is_none() && other.is_none(),
    })
}

fn have_like_effects(one: &Line, other: &Line) -> bool {
    let verdict = |line: &Line| (line.outcomes().stop(), line.outcomes().violation());
    let is_close = |measure: &Measure| {
        let (a, b) = (worst(one, *measure), worst(other, *measure));
        a.abs_diff(b) <= SLIGHT_US.max(a.min(b) / 5)
    };

    let [a, b] = [one, other].map(|line| worst(line, Measure::Latency));

    verdict(one) == verdict(other)
        && a.abs_diff(b) <= SLIGHT_LATENCY_US.max(a.min(b))
        && TIMES.iter().chain(&[Measure::CatchUp]).all(is_close)
        && COUNTS.iter().all(|measure| worst(one, *measure) == worst(other, *measure))
}

fn worst(line: &Line, measure: Measure) -> u64 {
    line.outcomes().figure(measure).worst
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_core::explore::{Exploration, ReportOptions, side_by_side};
    use zebu_core::sim::deployment::Preset;

    #[test]
    fn three_servers_need_few_rows_and_no_line_is_left_out() {
        let report =
            Exploration::new(&Preset::OneSite.deployment(), ReportOptions::default()).unwrap().finish().unwrap();
        let lines = side_by_side(&[&report]);
        let Folded { rows, harmless } = fold(&lines);

        assert!(rows.len() <= 10, "{:?}", Vec::from_iter(rows.iter().map(|row| row[0].first.to_string())));
        assert_eq!(rows.concat().len() + harmless.len(), lines.len());
        assert!(harmless.iter().any(|line| line.first.to_string() == "nothing fails"));
        assert_eq!(rows[0][0].first.to_string(), "the leader loses power");
        // Only one of them gains from `keepClients`, and a shared row would hide that.
        let row_of = |name: &str| rows.iter().position(|row| row.iter().any(|line| line.first.to_string() == name));
        assert_ne!(row_of("the leader crashes"), row_of("rolling restart"));
    }
}
