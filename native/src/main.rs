//! The program `zebu`. Its commands are in a library, which can be compiled while the lab is still being built.

use rust_embed::RustEmbed;
use std::process::ExitCode;
use zebu_commands::Build;

// `Dist`, `SCENARIOS` and `SCENARIO_MESSAGES`. The build script knows their folders.
include!(concat!(env!("OUT_DIR"), "/bundled.rs"));

/// Memory is often freed by another thread than the one that allocated it: the log and the tree keep what a connection
/// read. The system's allocator takes locks in that case.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    zebu_commands::main(Build {
        lab: Dist::get,
        scenarios: SCENARIOS,
        scenario_messages: SCENARIO_MESSAGES,
        commit: option_env!("ZEBU_COMMIT"),
    })
}
