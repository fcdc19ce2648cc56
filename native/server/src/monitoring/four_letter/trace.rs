//! `gtmk` and `stmk`: which events the trace log level includes.

use crate::context::ServerContext;

/// The mask as a decimal number.
pub fn get(context: &ServerContext) -> String {
    context.trace.get().to_string()
}

/// Sets the mask to the eight bytes after the word, and returns it.
pub fn set(context: &ServerContext, argument: Option<[u8; 8]>) -> String {
    if let Some(bytes) = argument {
        context.trace.set(i64::from_be_bytes(bytes));
    }
    get(context)
}
