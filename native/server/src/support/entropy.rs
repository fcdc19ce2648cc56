//! The only place that gets random numbers from the system.

use std::hash::{BuildHasher, Hasher, RandomState};

/// A seed that differs between processes. It is not secret: the core uses it for random delays and snapshot times.
pub fn seed() -> u64 {
    let mut hasher = RandomState::new().build_hasher();
    hasher.write_u32(std::process::id());
    hasher.finish()
}

/// Secure random bytes, for secrets.
///
/// # Errors
/// The system has no random numbers.
pub fn secret<const N: usize>() -> Result<[u8; N], getrandom::Error> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes)?;
    Ok(bytes)
}
