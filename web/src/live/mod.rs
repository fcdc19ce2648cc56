//! Real servers in the lab: the steps that `zebu lab` has collected, as a world that can be played like a simulated one.

pub mod capture;
pub mod world;

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

/// The address of the live mode.
pub const ADDRESS: &str = "#/live";

static IS_INCLUDED: AtomicBool = AtomicBool::new(!cfg!(target_arch = "wasm32"));

/// Makes the live mode a part of this program. If a program never calls this, link-time optimisation removes all code
/// that depends on [`is_included`]. Unlike a Cargo feature, that needs no second compilation of this library.
pub fn include() {
    IS_INCLUDED.store(true, Relaxed);
}

/// Whether this program has the live mode.
#[inline(always)]
pub fn is_included() -> bool {
    IS_INCLUDED.load(Relaxed)
}
