//! The data directories of one server, in the file formats of Apache's server.
//!
//! | Module | Job |
//! |---|---|
//! | [`start`] | Surveys the files, and carries out the core's verdict on them |
//! | `thread` | Executes the core's storage effects, strictly in order |
//! | [`log`], [`snapshots`], [`epochs`] | Apache's files |
//! | [`manifest`] | Zebu's record of what these files must contain. `old_markers` reads those of earlier releases. |
//! | [`new_mark`] | The file that marks a directory as new |
//! | [`used_mark`] | The file that marks a directory that has had znodes |
//! | `spare_room` | The file that holds room for commands on a full disk |
//! | `replace`, [`kept`] | Truncate or replace the data, and set aside what may be its last copy |
//! | [`operator`] | Commands that change the files of a stopped server |
//! | [`backup`], [`inspect`], [`purge`] | Other tools |
//! | `shared_tree`, `live_snapshot`, `batch_watch`, `charset_digest` | The data in memory |
//!
//! A snapshot that fails is repeated. Any other I/O error ends the server: after a failed write or sync the content of
//! the disk is unknown, so nothing is retried.

pub mod backup;
pub(crate) mod batch_watch;
pub(crate) mod charset_digest;
pub mod dir;
pub mod epochs;
pub mod inspect;
pub mod kept;
pub(crate) mod live_snapshot;
pub mod log;
pub mod manifest;
pub(crate) mod members;
pub mod new_mark;
mod old_markers;
pub mod operator;
mod output;
mod pipeline;
pub mod purge;
mod replace;
pub(crate) mod shared_tree;
pub mod snapshots;
pub(crate) mod spare_room;
pub mod start;
#[cfg(test)]
mod tests;
pub(crate) mod thread;
pub mod used_mark;
