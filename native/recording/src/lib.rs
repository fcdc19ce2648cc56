//! The files of a server's recording. Only `zebu-server` should use this crate; it can change in any release.
//!
//! The code that reads and writes a server's whole state is large, and no request waits for it. As a crate of its own, it
//! can be optimised for size, which takes much less time. So its functions must have no type parameters.

pub mod digest;
mod error;
pub mod format;
mod reader;
mod stored_form;

pub use error::ReadError;
pub use reader::Reader;
