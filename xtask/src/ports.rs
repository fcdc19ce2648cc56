//! Finds ports for servers on this machine.

use std::net::TcpListener;

use anyhow::{Context, Result};

/// The first of 100 free ports in a row, below the range that the system assigns itself. Concurrent runs start their
/// search at different ports.
pub fn free_range() -> Result<u16> {
    const PORTS: u16 = 100;
    const RANGES: u16 = 120;
    let begin = (std::process::id() % u32::from(RANGES)) as u16;
    (0..RANGES)
        .map(|n| 18_000 + (begin + n) % RANGES * PORTS)
        .find(|first| (*first..first + PORTS).all(|port| TcpListener::bind(("0.0.0.0", port)).is_ok()))
        .context("can't find 100 free ports in a row between 18000 and 29999")
}
