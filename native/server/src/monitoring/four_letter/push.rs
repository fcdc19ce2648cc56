//! Appending formatted text to a response.

use std::fmt::Write as _;

/// Appends to a string, which can't fail.
pub fn push(out: &mut String, args: std::fmt::Arguments<'_>) {
    let _ = out.write_fmt(args);
}
