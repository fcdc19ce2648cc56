//! The data directory of one server, in the file formats of Apache's server.
//!
//! One thread executes the core's storage effects strictly in order ([`thread`]). [`recovery`] reads the files at the
//! start. [`compactor`] makes snapshots from files on its own thread. Any I/O error ends the server: after a failed write
//! or sync the content of the disk is unknown, so nothing is retried.

pub mod backlog;
pub mod backup;
mod batch_limit;
pub mod compactor;
pub mod compression;
mod containment;
pub mod damage_marker;
pub mod damaged_recovery;
pub mod dir;
pub mod dir_marker;
pub mod epochs;
pub mod inspect;
mod install;
pub mod lineage;
pub mod log;
mod log_file;
pub mod log_index;
pub mod past_state;
mod pipeline;
pub mod purge;
pub mod recovery;
mod replaced_files;
pub mod request;
pub mod snapshot_builder;
pub mod snapshot_process;
pub mod snapshots;
#[cfg(test)]
mod tests;
pub mod thread;
mod write_buffer;
