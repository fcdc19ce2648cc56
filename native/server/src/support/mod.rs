//! Small tools that the other modules share.

pub mod addresses;
#[doc(hidden)]
pub mod allocator;
pub(crate) mod charset;
pub mod clock;
pub mod entropy;
pub mod files;
pub(crate) mod host_names;
pub(crate) mod mailbox;
pub(crate) mod memory_limit;
pub mod printable;
pub mod task;
pub mod user_file;
pub mod version;
