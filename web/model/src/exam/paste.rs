//! Spreads a pasted table over the fields of a form.

use super::form::{ExamField, Form, FormEdit};
use crate::settings::SERVERS;
use zebu_core::id::ServerId;
use zebu_core::sim::initial_state::StateField;

impl Form {
    /// Gives each line to one server, from `first` on. Nothing if the text is more likely meant for this one field: it
    /// has one line or too many, or only this field is still blank.
    pub fn spread(&self, first: ServerId, field: ExamField, pasted: &str) -> Vec<FormEdit> {
        let lines: Vec<&str> = pasted.trim_end_matches(['\r', '\n']).lines().collect();
        let lines = without_names(&lines).unwrap_or(lines);
        let ids: Vec<ServerId> = (first.0..).map(ServerId).take(lines.len()).collect();
        let [_, .., last] = ids[..] else { return Vec::new() };

        let servers = u32::try_from(last.0).unwrap_or(u32::MAX).max(self.servers);
        let is_blank = |id: ServerId| self.text(id, field).is_empty() || self.ids().all(|shown| shown != id);
        let fits = |id: &ServerId| self.fields(*id).contains(&field) && (is_blank(*id) || !is_blank(first));
        if servers > SERVERS.1 || !ids.iter().all(fits) {
            return Vec::new();
        }

        let fields: Vec<ExamField> = self.fields(first).into_iter().skip_while(|own| *own != field).collect();
        let columns = if has_columns(&lines, &fields) { fields.len() } else { 1 };

        let mut changes = vec![FormEdit::Servers(servers)];
        for (id, line) in ids.into_iter().zip(lines) {
            let cells = fields.iter().zip(line.splitn(columns, '\t'));
            changes.extend(cells.map(|(field, cell)| FormEdit::Type(id, *field, cell.trim().replace('\t', " "))));
        }
        changes
    }
}

/// The lines without names such as `S1:`, if each has one, and their numbers count up.
fn without_names<'a>(lines: &[&'a str]) -> Option<Vec<&'a str>> {
    let split = |line: &&'a str| {
        let (name, rest) = line.split_once([':', '：'])?;
        let number = name.trim().strip_prefix(char::is_alphabetic)?.trim_start_matches(|c: char| !c.is_ascii_digit());
        Some((number.parse::<u32>().ok()?, rest.trim_start()))
    };
    let (numbers, rests): (Vec<u32>, Vec<&str>) = lines.iter().map(split).collect::<Option<_>>()?;

    numbers.windows(2).all(|two| two[0].checked_add(1) == Some(two[1])).then_some(rests)
}

/// Whether tabs separate these fields, and not the entries of a log.
fn has_columns(lines: &[&str], fields: &[ExamField]) -> bool {
    let is_entry = |cell: &str| cell.trim().chars().all(|character| character.is_ascii_digit());
    let lists_entries = fields.first() == Some(&ExamField::Disk(StateField::Log))
        && lines.iter().all(|line| line.split('\t').all(is_entry));

    let is_row = |line: &&str| {
        let cells: Vec<&str> = line.split('\t').collect();
        cells.len() <= fields.len() && !cells.iter().skip(1).any(|cell| cell.contains(':'))
    };
    !lists_entries && lines.iter().all(is_row)
}
