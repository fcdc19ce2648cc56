//! The data directory of one server, in the file formats of Apache's server.
//!
//! One thread executes the core's storage effects strictly in order (`thread`). [`recovery`] reads the files at the
//! start. Snapshots come from memory (`live_snapshot`), and are repeated if they fail. Any other I/O error ends the
//! server: after a failed write or sync the content of the disk is unknown, so nothing is retried.

pub(crate) mod backlog;
pub mod backup;
mod batch_limit;
pub mod compression;
mod containment;
pub mod damage_marker;
pub(crate) mod damaged_recovery;
pub mod dir;
pub mod dir_marker;
pub(crate) mod disk_check;
pub(crate) mod ended_sessions;
pub mod epochs;
mod full_disk;
pub(crate) mod hosts_file;
pub mod inspect;
mod install;
mod journal_change;
pub(crate) mod journal_file;
pub mod lineage;
pub(crate) mod live_snapshot;
pub mod log;
mod log_excerpt;
mod log_file;
pub mod log_index;
pub mod log_source;
pub(crate) mod members;
pub mod past_state;
mod pipeline;
pub mod purge;
pub(crate) mod received;
pub mod recovery;
pub mod replaced_files;
mod replay_memory;
pub(crate) mod request;
pub mod rescue;
pub(crate) mod settings;
pub(crate) mod shared_tree;
mod snapshot_checksum;
pub(crate) mod snapshot_thread;
pub mod snapshots;
#[cfg(test)]
mod tests;
pub(crate) mod thread;
pub(crate) mod unused_dir;
mod write_buffer;
mod write_rate;
