//! Tells the operator what is short, and what to do.

use super::disk::SnapshotAdvice;
use super::shortage::{Restriction, Shortage};
use super::volumes::{Measured, Volumes};
use crate::store::replaced_files;
use std::time::{Duration, Instant};
use tracing::{info, warn};
use zebu_live::checkup::Resource;

/// The time between two warnings. A server at its limit may refuse and accept writes many times in between.
const INTERVAL: Duration = Duration::from_secs(60);

/// How long there must be room before the log says so. The next shortage is then logged at once.
const CALM: Duration = Duration::from_secs(5);

const DELETE: &str = "delete znodes (`zebu cli largest` finds them)";

/// Logs shortages at a limited rate.
#[derive(Debug, Default)]
pub(super) struct Warnings {
    /// When the last warning was logged, and for what. `None` once the log has said that there is room.
    warned: Option<(Instant, Restriction)>,
    /// When the server was last short.
    short_at: Option<Instant>,
}

impl Warnings {
    /// `why` names the cause and the remedy.
    pub fn short(&mut self, restriction: Restriction, why: impl FnOnce() -> String) {
        self.short_at = Some(Instant::now());
        if self.warned.is_none_or(|(at, before)| at.elapsed() >= INTERVAL || restriction > before) {
            self.warned = Some((Instant::now(), restriction));
            let allowed = if restriction == Restriction::AllWrites { "reads" } else { "reads, deletes" };
            warn!(
                "refusing {} with the error BadArguments; {allowed} and sessions go on. {}",
                restriction.description(),
                why()
            );
        }
    }

    pub fn not_short(&mut self) {
        if self.short_at.take_if(|at| at.elapsed() >= CALM).is_some() {
            self.warned = None;
            info!("there is room again; accepting all writes");
        }
    }
}

pub(super) fn disk(Measured { dir, disk, outlook }: &Measured, volumes: &Volumes) -> String {
    if volumes.purges && (outlook.advice == SnapshotAdvice::Now || outlook.restriction.is_none()) {
        return format!(
            "This server is short of disk: it needs the rest of {} for snapshots, after which it purges old logs and \
             goes on. If this happens often, enlarge the disk",
            dir.display()
        );
    }

    let mut remedies = vec!["enlarge the disk or free some space".to_string()];
    if !volumes.purges {
        remedies.push("run `zebu purge ZOO_CFG`, and set autopurge.purgeInterval".into());
    }
    if volumes.retain > 3 {
        remedies.push(format!("lower autopurge.snapRetainCount ({})", volumes.retain));
    }
    if let Ok(replaced @ 1..) = replaced_files::size(dir).map(|bytes| bytes >> 20) {
        remedies.push(format!("remove {replaced} MiB of replaced data with `zebu purge --replaced ZOO_CFG`"));
    }
    if disk.snapshot > disk.reserve && outlook.restriction < Some(Restriction::AllWrites) {
        remedies.push(DELETE.into());
    }

    format!(
        "This server is short of disk: {} has {} MiB free, and needs {} MiB for snapshots and the log's reserve. To go \
         on, {}",
        dir.display(),
        disk.free.max(0) >> 20,
        (disk.room_for_growth() >> 20) + 1,
        remedies.join("; or ")
    )
}

pub(super) fn memory(resident: u64, limit: u64) -> String {
    format!(
        "This server is short of memory: it uses {} of {} MiB. To go on, {DELETE}; or raise the limit of its container, \
         or memoryLimitInKb, and restart it",
        resident >> 20,
        limit >> 20
    )
}

pub(super) fn elsewhere(Shortage { server, resource, .. }: Shortage) -> String {
    let resource = match resource {
        Resource::Disk => "disk",
        Resource::Memory => "memory",
    };
    format!(
        "Server {server} is short of {resource}, and its log says what to do. If the others have room, stopping server \
         {server} also lets the writes go on"
    )
}
