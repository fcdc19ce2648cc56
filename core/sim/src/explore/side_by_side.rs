//! Puts the lines of several reports side by side.

use super::apache::{Apache, ApacheRun};
use super::line::Line;
use super::report::Report;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use zebu_protocol::collections::{BTreeMap, order};

/// One failure in all reports.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SharedLine<'a> {
    /// One for each report; `None` if its deployment has no such server or site.
    pub sides: Vec<Option<&'a Line>>,
    /// The first of them.
    pub first: &'a Line,
    /// What was measured with Apache's servers. A difference for one report counts for all; "same" needs all.
    pub apache: Apache,
    /// The runs with Apache's servers that differ.
    pub apache_runs: &'static [ApacheRun],
    harm: [u64; 7],
}

/// The lines by role of some reports, the most harmful first.
pub fn side_by_side<'a>(reports: &[&'a Report]) -> Vec<SharedLine<'a>> {
    let (mut all, mut positions): (Vec<SharedLine<'a>>, BTreeMap<String, usize>) = (Vec::new(), BTreeMap::new());
    for (side, report) in reports.iter().enumerate() {
        for line in report.lines_by_role() {
            let (apache, harm) = (line.apache(&report.deployment), line.outcomes().harm());
            let position = *positions.entry(line.to_string()).or_insert(all.len());
            if position == all.len() {
                let sides = alloc::vec![None; reports.len()];
                all.push(SharedLine { sides, first: line, apache, apache_runs: &[], harm });
            }

            let shared = &mut all[position];
            shared.sides[side] = Some(line);
            shared.harm = shared.harm.max(harm);
            if matches!(apache, Apache::Differs(_)) || shared.apache == Apache::Same {
                shared.apache = apache;
                shared.apache_runs = line.apache_runs(&report.deployment);
            }
        }
    }

    order::sort_by(&mut all, |a, b| b.harm.cmp(&a.harm));
    all
}
