//! Tells the operator what is short, what follows from that, and what to do.

use super::Standing;
use super::volumes::{Measured, Volumes};
use crate::store::kept;
use std::time::{Duration, Instant};
use tracing::{info, warn};
use zebu_protocol::id::ServerId;
use zebu_protocol::space::{Resource, Restriction, Room, Shortage, SnapshotAdvice};

/// The time between two warnings. A server at its limit may refuse and accept writes many times in between.
const INTERVAL: Duration = Duration::from_secs(60);

/// The time between two warnings that old snapshots and logs are purged early.
const HISTORY_INTERVAL: Duration = Duration::from_secs(3600);

/// How long there must be room before the log says so. The next shortage is then logged at once.
const CALM: Duration = Duration::from_secs(5);

/// How long this server has to be short before the log says that the other servers have room. Their reports of their
/// own room take a moment.
const REPORT_WAIT: Duration = Duration::from_millis(800);

/// The lowest `autopurge.snapRetainCount` that takes effect.
const MIN_RETAINED_SNAPSHOTS: usize = 3;

const DELETE: &str = "delete znodes (`zebu cli largest` finds them)";

/// What a shortage has led to, from the mildest to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Consequence {
    /// Writes go on, since the other servers have room.
    None,
    /// Without a leader, this server doesn't know whether the others have room.
    NoService,
    Refusal(Restriction),
    ReserveUsedUp,
    SteppedAside,
}

/// What the last measurement has found.
pub(super) struct Situation<'a> {
    pub id: ServerId,
    pub room: &'a Room,
    pub disks: &'a [Measured],
    pub volumes: &'a Volumes,
    pub memory_limit: u64,
    pub standing: Standing,
    pub is_serving: bool,
    /// Whether connections were closed since the last measurement, because the reserve is used up.
    pub has_disconnected: bool,
}

/// Logs shortages at a limited rate.
#[derive(Debug, Default)]
pub(super) struct Warnings {
    /// When the last warning was logged, and for what. `None` once the log has said that there is room.
    warned: Option<(Instant, Consequence)>,
    short: Option<ShortPeriod>,
    warned_of_history: Option<Instant>,
}

/// The times of the present shortage.
#[derive(Clone, Copy, Debug)]
struct ShortPeriod {
    since: Instant,
    last_seen: Instant,
}

impl Warnings {
    pub fn check(&mut self, situation: &Situation<'_>) {
        let Standing { refusal, aside } = situation.standing;
        if situation.room.shortage().is_none() && refusal.is_none() && aside.is_none() {
            self.not_short();
            return;
        }

        let since = self.short.map_or_else(Instant::now, |short| short.since);
        self.short = Some(ShortPeriod { since, last_seen: Instant::now() });
        let consequence = match (aside, refusal) {
            (Some(_), _) => Consequence::SteppedAside,
            (None, Some(_)) if situation.has_disconnected => Consequence::ReserveUsedUp,
            (None, Some(shortage)) => Consequence::Refusal(shortage.restriction),
            (None, None) if since.elapsed() < REPORT_WAIT => return,
            (None, None) if situation.is_serving => Consequence::None,
            (None, None) => Consequence::NoService,
        };

        if self.is_news(consequence) {
            self.warned = Some((Instant::now(), consequence));
            warn!("{}. {}", consequence.describe(), situation.cause());
        }
    }

    fn is_news(&self, consequence: Consequence) -> bool {
        let Some((warned_at, before)) = self.warned else { return true };
        let is_back = before == Consequence::SteppedAside && consequence != before;
        warned_at.elapsed() >= INTERVAL || consequence > before || is_back
    }

    fn not_short(&mut self) {
        let has_ended = self.short.is_some_and(|short| short.last_seen.elapsed() >= CALM);
        if !has_ended {
            return;
        }

        self.short = None;
        if self.warned.is_some() {
            self.warned = None;
            info!("there is room again; accepting all writes");
        }
    }

    /// Warns if a lack of disk will make the server purge earlier than its settings say. To be called before the server
    /// acts on a measurement.
    pub fn check_history(&mut self, disks: &[Measured], volumes: &Volumes) {
        let Some(Measured { dir, disk, .. }) = disks.iter().find(|one| one.outlook.shortens_history) else { return };
        if self.warned_of_history.is_some_and(|at| at.elapsed() < HISTORY_INTERVAL) {
            return;
        }

        self.warned_of_history = Some(Instant::now());
        warn!(
            "{} has only {} MiB free. To make room, this server will make snapshots and purge earlier than its settings \
             say. It still keeps {} snapshots, but they reach less far back. To keep your history, enlarge the disk or \
             free some space",
            dir.display(),
            disk.free.max(0) >> 20,
            volumes.retain
        );
    }
}

impl Consequence {
    fn describe(self) -> String {
        match self {
            Consequence::None => {
                "writes go on, since the other servers have room; this one follows as long as it can".into()
            }
            Consequence::NoService => {
                "not serving clients, and a server without room may be unable to join a leader".into()
            }
            Consequence::Refusal(Restriction::AllButDeletes) => {
                "refusing all writes except deletes; reads and sessions go on".into()
            }
            Consequence::Refusal(restriction) => format!(
                "refusing {restriction} with the error BadArguments; reads, deletes and sessions go on, and small writes \
                 as long as a reserve lasts"
            ),
            Consequence::ReserveUsedUp => {
                "closing the connections of clients that make small writes, since the reserve for them is used up"
                    .into()
            }
            Consequence::SteppedAside => {
                "stepping aside, so that the other servers go on without this one; it returns by itself".into()
            }
        }
    }
}

impl Situation<'_> {
    /// Names the cause and the remedy.
    fn cause(&self) -> String {
        let own = self.room.shortage().map(|(_, resource)| resource);
        let fullest = self.disks.iter().max_by_key(|one| one.outlook.restriction);
        match (own, fullest, self.standing) {
            (Some(Resource::Disk), Some(disk), _) => self.disk(disk),
            (Some(_), ..) => self.memory(),
            (None, _, Standing { aside: Some(resource), .. }) => {
                format!("This server is short of {resource} for the leader's data. To go on, give it more, or {DELETE}")
            }
            (None, _, Standing { refusal: Some(Shortage { server, resource, .. }), .. }) if server != self.id => {
                format!(
                    "Server {server} is short of {resource}, and the servers that have room are no quorum. Its log says \
                     what to do"
                )
            }
            (None, ..) => "This server has room again, and the refusal ends in a moment".into(),
        }
    }

    fn disk(&self, Measured { dir, disk, outlook }: &Measured) -> String {
        let volumes = self.volumes;
        let makes_room = outlook.advice == SnapshotAdvice::Now || outlook.restriction.is_none();
        if volumes.purges && makes_room && self.standing.aside.is_none() {
            return format!(
                "This server is short of disk: it needs the rest of {} for snapshots, after which it purges old logs \
                 and goes on. If this happens often, enlarge the disk",
                dir.display()
            );
        }

        let mut remedies = vec!["enlarge the disk or free some space".to_string()];
        // A purge would remove nothing otherwise.
        if !volumes.purges && disk.snapshots.len() >= volumes.retain {
            remedies.push("run `zebu purge ZOO_CFG`, and set autopurge.purgeInterval".into());
        }
        if volumes.retain > MIN_RETAINED_SNAPSHOTS {
            remedies.push(format!("lower autopurge.snapRetainCount ({})", volumes.retain));
        }
        let replaced_mib = kept::size(dir).unwrap_or(0) >> 20;
        if replaced_mib > 0 {
            remedies.push(format!("remove {replaced_mib} MiB of replaced data with `zebu purge --replaced ZOO_CFG`"));
        }
        if disk.snapshot > disk.reserve() {
            remedies.push(DELETE.into());
        }

        format!(
            "This server is short of disk: {} has {} MiB free, and needs {} MiB for snapshots and the log's reserve. To \
             go on, {}. See \"Make room\" in docs/troubleshooting.md",
            dir.display(),
            disk.free.max(0) >> 20,
            (disk.room_for_growth() >> 20) + 1,
            remedies.join("; or ")
        )
    }

    fn memory(&self) -> String {
        format!(
            "This server is short of memory: it has {} of {} MiB left. To go on, {DELETE}; or raise the limit of its \
             container, or memoryLimitInKb, and restart it",
            self.room.free_memory >> 20,
            self.memory_limit >> 20
        )
    }
}
