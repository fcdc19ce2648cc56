//! Reads histories from standard input, one per line, and prints for each whether it is linearizable.
//!
//! A history contains the operations of all clients on one znode, which begins with version 0 and the value 0. The crate
//! `porcupine-rs` does the search; this program defines the correct responses of a znode.

mod history;
mod register;

use std::io::{BufRead, Write};
use std::time::Duration;

use anyhow::{Context, Result};
use history::{History, Linearizability};

/// The time limit for the search in one history.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(20);

fn main() -> Result<()> {
    let mut out = std::io::stdout().lock();
    for line in std::io::stdin().lock().lines() {
        let history: History = serde_json::from_str(&line?).context("invalid history")?;
        let verdict: Linearizability = history.verdict(SEARCH_TIMEOUT);
        serde_json::to_writer(&mut out, &verdict)?;
        writeln!(out)?;
    }
    Ok(())
}
