//! Recognises the addresses and files of 0.1.0, whose runs go differently under today's rules.
//!
//! Releases up to 0.4.0 named their rules by a number, the edition: `edition` in files, and `v` in addresses. Editions 1
//! and 2 are the rules of 0.1.0, which wrote no number itself. Nothing writes one any more.

use crate::problem::{Mistake, Problem};
use serde_json::Value;
use zebu_core::scenario::{Run, RunAction};

const LAST_OF_EARLIER_RULES: u64 = 2;
const LAST: u64 = 5;

/// Whether the value of `v` in an address names earlier rules. `None` if it is no edition.
pub fn is_earlier_in_address(value: &str) -> Option<bool> {
    is_earlier(value.parse().ok()?)
}

/// Whether the field `edition` of an object names earlier rules. `None` without that field.
pub(crate) fn is_earlier_in(fields: &Value) -> Option<bool> {
    is_earlier(fields.get("edition")?.as_u64()?)
}

/// Whether a recording was made under earlier rules. `fields` may have an edition, and `world` has the options.
pub fn is_earlier_recording(fields: &Value, world: &Value) -> bool {
    // Only the lab of 0.1.0 wrote options that have their default.
    is_earlier_in(fields).unwrap_or_else(|| world.get("broken").is_some_and(Value::is_null))
}

/// Whether a scenario file counts the events of earlier rules. The other protocols have not changed.
pub(crate) fn counts_earlier_events(run: &Run, json: &Value) -> bool {
    let counts_events = run.steps().iter().any(|step| matches!(step.what, RunAction::Events(1..)));
    counts_events && run.setup().spec().protocol.is_zookeeper() && is_earlier_recording(json, &json["world"])
}

/// Refuses a field `edition` that no release has written. The mistake gets its line from `text`.
pub(crate) fn check(fields: &Value, text: &str) -> Result<(), Problem> {
    if fields.get("edition").is_some() && is_earlier_in(fields).is_none() {
        return Err(Problem::at(text, "/edition", Mistake::Range(1, LAST)));
    }
    Ok(())
}

fn is_earlier(edition: u64) -> Option<bool> {
    (1..=LAST).contains(&edition).then_some(edition <= LAST_OF_EARLIER_RULES)
}
