//! Provides the build time, which `srvr` and recordings show.

use std::env;
use std::time::{SystemTime, UNIX_EPOCH};

fn main() {
    // For reproducible builds.
    let given = env::var("SOURCE_DATE_EPOCH").ok().and_then(|seconds| seconds.parse::<u64>().ok());
    let now = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_secs());
    println!("cargo::rustc-env=ZEBU_BUILT={}", given.unwrap_or(now));

    println!("cargo::rerun-if-env-changed=SOURCE_DATE_EPOCH");
    println!("cargo::rerun-if-changed=src");
    println!("cargo::rerun-if-changed=../../core/protocol/src");
}
