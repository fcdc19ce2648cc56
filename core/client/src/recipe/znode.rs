//! Requests, paths and names that several recipes use.

use alloc::format;
use alloc::string::String;
use bytes::Bytes;
use zebu_protocol::error::ZkError;
use zebu_protocol::tree::path;
use zebu_protocol::wire::client::{OpResult, Request};
use zebu_protocol::wire::op::{CreateMode, OpCode};
use zebu_protocol::wire::record::Acl;

/// Creates a znode with an open access list.
pub(super) fn create(path: String, data: &str, mode: CreateMode) -> Request {
    let data = Some(Bytes::copy_from_slice(data.as_bytes()));
    Request::Create { op: OpCode::Create, path, data, acl: Acl::open(), flags: mode.flags() }
}

/// Deletes a znode, whatever its version.
pub(super) fn delete(path: String) -> Request {
    Request::Delete { path, version: -1 }
}

/// A child's path.
pub(super) fn child(dir: &str, name: &str) -> String {
    if dir == path::ROOT { format!("/{name}") } else { format!("{dir}/{name}") }
}

/// The error that made a multi fail.
pub(super) fn first_error(results: &[OpResult]) -> Option<ZkError> {
    let codes = results.iter().filter_map(|result| match result {
        OpResult::Error(code) => ZkError::from_code(*code),
        _ => None,
    });
    let mut codes = codes.filter(|error| *error != ZkError::RuntimeInconsistency).peekable();
    codes.next()
}

/// The counter at the end of a sequential znode's name; `None` for other names.
pub(super) fn sequence(name: &str) -> Option<i64> {
    let (before, digits) = name.split_at_checked(name.len().checked_sub(10)?)?;
    // Two dashes mean a negative counter: it has overflowed and no longer shows the order.
    let counts = digits.bytes().all(|b| b.is_ascii_digit()) && !before.ends_with("--");
    if counts { digits.parse().ok() } else { None }
}

/// Data as text.
pub(super) fn text(data: Option<&Bytes>) -> String {
    String::from_utf8_lossy(data.map_or(&[][..], |data| &data[..])).into_owned()
}

/// The parent of a path; the root if it has none.
pub(super) fn parent(of: &str) -> &str {
    path::split(of).map_or(path::ROOT, |(parent, _)| parent)
}

/// The last component of a path.
pub(super) fn name(of: &str) -> &str {
    path::split(of).map_or(of, |(_, name)| name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_counter_is_read_from_a_sequential_name() {
        for (name, number) in [
            ("lock-00ab-0000000007", Some(7)),
            ("0000000012", Some(12)),
            ("write-ffff0000000123", Some(123)),
            ("lock--2147483648", None),
            ("ready", None),
            ("käse", None),
            ("", None),
        ] {
            assert_eq!(sequence(name), number, "{name}");
        }
    }
}
