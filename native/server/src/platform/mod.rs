//! Everything that differs between Linux, macOS and Windows. `docs/installation.md` lists what users notice.

pub mod cgroup;
pub mod ctrl_c;
pub mod dir_lock;
pub mod file;
pub mod page_cache;
pub mod poller;
pub mod process;
pub mod signals;
pub mod socket;
pub mod usage;
pub mod user;
