//! `envi`.

use super::push::push;
use crate::monitoring::introspection::environment::environment;

/// The server's environment, without Apache's Java properties.
pub fn text() -> String {
    let mut out = String::from("Environment:\n");
    for (key, value) in environment() {
        push(&mut out, format_args!("{key}={value}\n"));
    }
    out
}
