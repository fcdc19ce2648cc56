//! Appending formatted text to a response.

use crate::monitoring::introspection::pace::give_way;
use std::fmt::Write as _;

/// Appends to a string, which can't fail. A long response gives way between its parts.
pub fn push(out: &mut String, args: std::fmt::Arguments<'_>) {
    give_way();
    let _ = out.write_fmt(args);
}
