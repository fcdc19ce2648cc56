//! Provides the build time, which `srvr` and recordings show.

use std::env;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

const PROTOCOL: &str = "../../core/protocol/src";

fn main() {
    // For reproducible builds.
    let given = env::var("SOURCE_DATE_EPOCH").ok().and_then(|seconds| seconds.parse::<u64>().ok());
    let now = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_secs());
    println!("cargo::rustc-env=ZEBU_BUILT={}", given.unwrap_or(now));

    println!("cargo::rerun-if-env-changed=SOURCE_DATE_EPOCH");
    println!("cargo::rerun-if-changed=src");
    // A packaged crate lacks it, and Cargo would then run this script every time.
    if Path::new(PROTOCOL).is_dir() {
        println!("cargo::rerun-if-changed={PROTOCOL}");
    }
}
