//! Typed parts of a JSON value.

use crate::problem::Problem;
use crate::refusal;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// Reads the part of a file with this JSON pointer.
pub(crate) fn read_part<T: DeserializeOwned>(part: &Value, path: &str, text: &str) -> Result<T, Problem> {
    // Only errors from a text have a position.
    let line = part.to_string();
    serde_json::from_str(&line).map_err(|error| refusal::of_content(text, path, &line, &error))
}

/// By way of text, so that the lab has only one writer for each type.
pub(crate) fn to_json(value: &impl Serialize) -> Value {
    serde_json::to_string(value).and_then(|text| serde_json::from_str(&text)).expect("all of its keys are strings")
}
