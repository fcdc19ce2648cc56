//! Purges old files (`autopurge`) at fixed times, and earlier if a disk is short.
//!
//! A purge reads whole snapshots. It has its own thread, since clients could fill the disk while nobody measures it.

use super::Space;
use super::volumes::Volumes;
use crate::store::purge::{ValidSnapshots, purge_knowing};
use parking_lot::Mutex;
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};
use tracing::warn;
use zebu_protocol::id::Zxid;

/// When the server purges.
pub(super) struct Purges {
    /// `None` for never.
    pub interval: Option<Duration>,
    due: Instant,
    /// The newest snapshot and the kept log at the last purge for space. Only a change of these makes more files old.
    for_space_at: Option<(Zxid, Option<Zxid>)>,
    running: Option<JoinHandle<()>>,
    valid: Arc<Mutex<ValidSnapshots>>,
}

impl Purges {
    pub fn new(interval: Option<Duration>) -> Purges {
        Purges { interval, due: Instant::now(), for_space_at: None, running: None, valid: Arc::default() }
    }

    /// Whether a purge should begin now. `needed` is the newest snapshot and the kept log.
    pub fn is_due(&mut self, is_wanted: bool, needed: (Zxid, Option<Zxid>)) -> bool {
        let is_idle = self.running.as_ref().is_none_or(JoinHandle::is_finished);
        let Some(interval) = self.interval.filter(|_| is_idle) else { return false };

        if self.due <= Instant::now() {
            self.due = Instant::now() + interval;
            return true;
        }
        is_wanted && self.for_space_at.replace(needed) != Some(needed)
    }

    /// Begins a purge that keeps the log after `kept_log`. A measurement follows it.
    pub fn begin(&mut self, volumes: Volumes, kept_log: Option<Zxid>, space: Arc<Space>) {
        let (Volumes { snapshot_dir, log_dir, retain, .. }, valid) = (volumes, self.valid.clone());
        let work = move || {
            if let Err(error) = purge_knowing(&snapshot_dir, &log_dir, retain, kept_log, &mut valid.lock()) {
                warn!("autopurge failed: {error}; trying again later");
            }
            space.measure_soon();
        };

        match thread::Builder::new().name("zebu-purge".into()).spawn(work) {
            Ok(thread) => self.running = Some(thread),
            Err(error) => warn!("autopurge failed: can't start a thread: {error}; trying again later"),
        }
    }
}
