//! Checks one recorded history, and finds the first response that is impossible.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use porcupine_rs::{CheckResult, Operation, check_operations_timeout};
use serde::{Deserialize, Serialize};

use crate::register::{Action, WriteResult, Register, KnownOperation, ValuesByVersion};

/// The operations on one znode, in any order.
#[derive(Debug, Deserialize)]
pub struct History {
    pub key: String,
    pub events: Vec<Event>,
}

/// One operation. All times are in nanoseconds, from the same clock.
#[derive(Debug, Clone, Copy, Deserialize)]
pub struct Event {
    pub call: i64,
    /// The time of the response, if there was one.
    pub answer: Option<i64>,
    #[serde(flatten)]
    pub action: Action,
}

/// The result for one history.
#[derive(Debug, Serialize)]
pub struct Linearizability {
    pub key: String,
    pub result: &'static str,
    /// The first operation whose response is impossible in any order of the operations before it.
    pub impossible: Option<usize>,
}

impl History {
    pub fn verdict(self, limit: Duration) -> Linearizability {
        let (result, impossible) = match check(&self.events, limit) {
            CheckResult::Ok => ("linearizable", None),
            CheckResult::Illegal => ("violation", self.first_impossible(limit)),
            CheckResult::Unknown => ("undecided", None),
        };
        Linearizability { key: self.key, result, impossible }
    }

    /// Every prefix of a linearizable history is linearizable, so a binary search finds the first impossible response.
    fn first_impossible(&self, limit: Duration) -> Option<usize> {
        let mut answers: Vec<(i64, usize)> =
            self.events.iter().enumerate().filter_map(|(index, event)| Some((event.answer?, index))).collect();
        answers.sort_unstable();
        let first = answers.partition_point(|(time, _)| check(&self.until(*time), limit) != CheckResult::Illegal);
        answers.get(first).map(|(_, index)| *index)
    }

    /// The history up to this time.
    fn until(&self, time: i64) -> Vec<Event> {
        let begun = self.events.iter().filter(|event| event.call <= time);
        begun
            .filter_map(|event| match event.action {
                _ if event.answer.is_some_and(|answer| answer <= time) => Some(*event),
                Action::Read { .. } => None,
                Action::Set { expect, value, .. } => {
                    let action = Action::Set { expect, value, outcome: WriteResult::Unknown };
                    Some(Event { call: event.call, answer: None, action })
                }
            })
            .collect()
    }
}

/// The value of each version that a response contains. If responses contradict each other, the history is wrong anyway.
fn values_by_version(events: &[Event]) -> ValuesByVersion {
    let values = events.iter().filter_map(|event| match event.action {
        Action::Read { version, value } | Action::Set { value, outcome: WriteResult::Done(version), .. } => {
            Some((version, value))
        }
        Action::Set { .. } => None,
    });
    Arc::new(values.collect())
}

/// Of the reads with the same result, keeps the one that ended first and the one that began last. A version never returns,
/// so the others fit if these two do. The search would try every subset of those that overlap.
fn without_implied_reads(events: &[Event]) -> Vec<Event> {
    let mut kept = Vec::new();
    let mut reads: BTreeMap<_, Vec<Event>> = BTreeMap::new();
    for event in events {
        match event.action {
            Action::Read { version, value } => reads.entry((version, value)).or_default().push(*event),
            Action::Set { .. } => kept.push(*event),
        }
    }

    for same in reads.values_mut() {
        same.sort_by_key(|read| read.answer);
        kept.extend(same.first());
        kept.extend(same.iter().skip(1).max_by_key(|read| read.call));
    }
    kept
}

fn check(events: &[Event], limit: Duration) -> CheckResult {
    let values = values_by_version(events);
    let operations: Vec<Operation<Register>> = without_implied_reads(events)
        .iter()
        .map(|event| Operation {
            client_id: None,
            call_time: event.call,
            // A write without a response may take effect after everything else, which is the same as never.
            return_time: event.answer.unwrap_or(i64::MAX),
            op: KnownOperation { action: event.action, values: Arc::clone(&values) },
            metadata: None,
        })
        .collect();
    check_operations_timeout(&operations, limit)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SEARCH_TIMEOUT: Duration = Duration::from_secs(20);

    fn read(call: i64, answer: i64, version: i32, value: u64) -> Event {
        Event { call, answer: Some(answer), action: Action::Read { version, value } }
    }

    fn set(call: i64, answer: i64, expect: i32, value: u64, outcome: WriteResult) -> Event {
        let answer = (outcome != WriteResult::Unknown).then_some(answer);
        Event { call, answer, action: Action::Set { expect, value, outcome } }
    }

    fn verdict(events: &[Event]) -> (&'static str, Option<usize>) {
        let verdict = History { key: "/r".to_owned(), events: events.to_vec() }.verdict(SEARCH_TIMEOUT);
        (verdict.result, verdict.impossible)
    }

    const FINE: (&str, Option<usize>) = ("linearizable", None);
    const DONE: fn(i32) -> WriteResult = WriteResult::Done;

    #[test]
    fn linearizable_histories_are_accepted() {
        let later = set(1, 0, -1, 9, WriteResult::Unknown);
        assert_eq!(verdict(&[]), FINE);
        assert_eq!(verdict(&[set(1, 9, -1, 7, DONE(1)), read(2, 3, 1, 7), read(4, 5, 1, 7)]), FINE);
        assert_eq!(verdict(&[set(1, 9, -1, 7, DONE(1)), read(2, 3, 0, 0), read(4, 5, 1, 7)]), FINE);
        // A write without a response may take effect late, or never.
        assert_eq!(verdict(&[later, read(2, 3, 0, 0), read(4, 5, 1, 9)]), FINE);
        assert_eq!(verdict(&[later, read(2, 3, 0, 0), read(4, 5, 0, 0)]), FINE);
        assert_eq!(verdict(&[later, set(2, 3, 0, 8, WriteResult::Refused), read(4, 5, 1, 9)]), FINE);
    }

    #[test]
    fn the_first_impossible_response_is_found() {
        let bad = |index| ("violation", Some(index));
        // A stale read; a lost acknowledged write; a write that disappears after it was read; a value that nobody wrote.
        assert_eq!(verdict(&[set(1, 2, -1, 7, DONE(1)), read(3, 4, 0, 0), read(5, 6, 1, 7)]), bad(1));
        assert_eq!(verdict(&[set(1, 2, -1, 7, DONE(1)), read(3, 4, -1, 0)]), bad(1));
        assert_eq!(verdict(&[set(1, 9, -1, 7, DONE(1)), read(2, 3, 1, 7), read(4, 5, 0, 0)]), bad(2));
        assert_eq!(verdict(&[set(1, 2, -1, 7, DONE(1)), read(3, 4, 1, 8)]), bad(1));
        // Two conditional writes with the same version succeed; a write is refused without a reason.
        assert_eq!(verdict(&[set(1, 9, 0, 7, DONE(1)), set(2, 8, 0, 8, DONE(1))]), bad(0));
        assert_eq!(verdict(&[set(1, 2, 0, 7, WriteResult::Refused)]), bad(0));
        // A write takes effect twice; a write takes effect before it was sent.
        assert_eq!(verdict(&[set(1, 2, -1, 7, DONE(1)), read(3, 4, 2, 7)]), bad(1));
        assert_eq!(verdict(&[read(1, 2, 1, 9), set(3, 0, -1, 9, WriteResult::Unknown)]), bad(0));
    }

    #[test]
    fn the_search_ends_despite_many_overlapping_reads() {
        let mut events: Vec<_> = (0..60).map(|n| read(n, 100 + n, 0, 0)).collect();
        events.push(set(70, 80, -1, 7, DONE(1)));
        assert_eq!(verdict(&events), FINE);
        events.push(read(90, 200, 0, 0));
        assert_eq!(verdict(&events), ("violation", Some(61)));
    }

    #[test]
    fn the_search_ends_despite_many_unanswered_writes() {
        let mut events: Vec<_> = (0..12).map(|n| set(n, 0, -1, 100 + n as u64, WriteResult::Unknown)).collect();
        let written = (0..400).map(|n| set(20 + 4 * n, 21 + 4 * n, -1, 1000 + n as u64, DONE(1 + n as i32)));
        events.extend(written);
        assert_eq!(verdict(&events), FINE);
        events.push(read(2000, 2001, 399, 1398));
        assert_eq!(verdict(&events).0, "violation");
    }
}
