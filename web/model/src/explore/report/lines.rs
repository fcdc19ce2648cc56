//! Puts the rows of several reports side by side.

use super::wording;
use crate::texts::Texts;
use zebu_core::collections::order;
use zebu_core::explore::{Report, Row, Scope};

/// One failure in all reports.
pub struct Line<'a> {
    pub name: String,
    /// One for each report; `None` if its deployment has no such server or site.
    pub rows: Vec<Option<&'a Row>>,
    harm: [u64; 5],
}

/// The lines of a group, the most harmful first.
pub fn of<'a>(texts: &Texts, reports: &[&'a Report], scope: Scope) -> Vec<Line<'a>> {
    let mut named = Vec::new();
    for (side, report) in reports.iter().enumerate() {
        let rows = report.rows.iter().filter(|row| row.case.scope() == scope);
        named.extend(rows.map(|row| (wording::case(texts, &row.case), side, row)));
    }
    order::sort_by(&mut named, |a, b| a.0.cmp(&b.0));

    let mut lines = Vec::new();
    for same in named.chunk_by(|a, b| a.2.case == b.2.case) {
        let mut line = Line { name: same[0].0.clone(), rows: vec![None; reports.len()], harm: [0; 5] };
        for (_, side, row) in same {
            line.rows[*side] = Some(*row);
            line.harm = line.harm.max(harm(row));
        }
        lines.push(line);
    }
    order::sort_by(&mut lines, |a, b| b.harm.cmp(&a.harm));
    lines
}

fn harm(row: &Row) -> [u64; 5] {
    [
        row.violation().is_some().into(),
        row.stop().is_some().into(),
        row.sessions_lost().worst,
        row.outage_us().unwrap_or_default().worst,
        row.latency_us().unwrap_or_default().worst,
    ]
}
