//! What all ports share: listening, file descriptors and HTTP.

pub mod descriptors;
pub(crate) mod http;
pub(crate) mod listen;
pub mod own_address;
pub(crate) mod places;
pub(crate) mod refusals;
