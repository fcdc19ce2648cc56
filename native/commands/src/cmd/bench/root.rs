//! The znode below which a benchmark works. Benchmarks overwrite and delete znodes with fixed names, so it must be one
//! that a benchmark has created.

use super::error::BenchError;
use super::target::{BenchSession, BenchTarget};
use zebu_protocol::error::ZkError;
use zebu_protocol::wire::client::Request;

/// The child by which a later benchmark recognises a root that was kept.
const MARK: &str = "made-by-zebu-bench";

/// Returns the root to use: `wanted`, or a znode below it if it belongs to somebody else.
///
/// # Errors
/// The server can't be reached, or refuses.
pub fn claim(target: &BenchTarget, wanted: &str) -> Result<String, BenchError> {
    let mut session = target.session()?;
    let mut root = wanted.to_string();
    while exists(&mut session, &root)? && !exists(&mut session, &format!("{root}/{MARK}"))? {
        root += "/zebu-bench";
    }

    session.ensure(&format!("{root}/{MARK}"))?;
    session.close()?;
    Ok(root)
}

/// Deletes a root with its mark, unless other znodes are left in it.
///
/// # Errors
/// The server can't be reached, or refuses.
pub fn release(target: &BenchTarget, root: &str) -> Result<(), BenchError> {
    let ops = [format!("{root}/{MARK}"), root.into()].map(|path| Request::Delete { path, version: -1 }).into();
    let mut session = target.session()?;
    session.must("delete a znode", &Request::Multi { ops }, &[ZkError::NotEmpty, ZkError::NoNode])?;
    session.close()
}

fn exists(session: &mut BenchSession, path: &str) -> Result<bool, BenchError> {
    // After any other error, the attempt to create it reports the reason.
    let code = session.ask(&Request::Exists { path: path.into(), watch: false })?;
    Ok(code == 0 || code == ZkError::NoAuth.code())
}
