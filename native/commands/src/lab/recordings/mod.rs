//! Makes captures from recordings: each is replayed under an observer, as if its server ran now.

mod clocks;
mod journals;
mod lane;

use super::capture::{Capture, MAX_BYTES};
use super::merge::{LOOK_AHEAD, Merger};
use crate::output::say_error;
use bytes::Bytes;
use journals::Journaling;
use lane::Lane;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use tokio::sync::Mutex;
use zebu_live::incidents::Chronicle;
use zebu_protocol::id::ServerId;
use zebu_protocol::time::Instant;
use zebu_server::recording::replay::{self, ReplayError};
use zebu_server::stream::Filter;
use zebu_stream::{Annex, Source};

/// The share of a capture that may follow the wanted moment.
const SHARE_AFTER: f64 = 0.2;

/// A part begins with a file that is at least so many milliseconds older than the wanted moment.
const LEAD_IN_MS: i64 = 30_000;

/// The recordings of different servers. Times are by the clock of the first one.
pub struct Recordings {
    /// Each with the microseconds to add to its clock.
    paths: Vec<(PathBuf, i64)>,
    filter: Filter,
    /// The incidents of the whole time.
    annex: Annex,
    warnings: BTreeMap<String, String>,
    first_part: Bytes,
    /// A replay needs as much memory as its server, so only one runs at a time.
    replaying: Arc<Mutex<()>>,
}

impl Recordings {
    /// Replays them once. If they are too long for a capture, the first part is their end, or the time around `at`
    /// (microseconds since 1970).
    ///
    /// # Errors
    /// A recording can't be replayed at all.
    pub fn open(paths: &[PathBuf], filter: &Filter, at: Option<Instant>) -> Result<Recordings, ReplayError> {
        let (mut lanes, mut kept, mut logs, mut warnings) =
            (Vec::<Lane>::new(), Vec::new(), Vec::new(), BTreeMap::new());
        let mut members = None;
        for path in paths {
            // One segment fills a capture, so the capture would drop the earlier ones too.
            let (mut lane, mut own_logs) = (Lane::new(filter.clone(), at, MAX_BYTES), Vec::new());
            let mut journaling = Journaling {
                lane: &mut lane,
                logs: &mut own_logs,
                sync_timer: Default::default(),
                members: &mut members,
            };
            let mut problems = replay::watch(path, None, &mut journaling)?;
            lane.finish();

            if lanes.iter().any(|other| other.server == lane.server) {
                problems.push(format!(
                    "ignored, because another --recording is also from server {}. To open all recordings of a server, \
                     pass their directory to a single --recording",
                    lane.server
                ));
            } else {
                kept.push((path.clone(), lane.server));
                lanes.push(lane);
                logs.append(&mut own_logs);
            }
            warnings.extend((!problems.is_empty()).then(|| (path.display().to_string(), problems.join("; "))));
        }

        let offsets = offsets(&lanes);
        let offset = |server| offsets.get(&server).copied().unwrap_or(0);
        let mut journals: Vec<_> = logs.iter().map(|log| log.journal().clone()).collect();
        journals.iter_mut().for_each(|journal| journal.shift(offset(journal.witness.server) / 1000));
        let chronicle = Chronicle { is_seekable: true, ..Chronicle::of(journals.iter(), members.as_ref()) };

        let mut recordings = Recordings {
            paths: kept.into_iter().map(|(path, server)| (path, offset(server))).collect(),
            filter: filter.clone(),
            annex: Annex::Incidents(chronicle.to_json().into()),
            warnings,
            first_part: Bytes::new(),
            replaying: Arc::default(),
        };
        let mut capture = recordings.capture(&lanes, at);
        capture.warnings.extend(at.and_then(|at| lane::outside(&lanes, at)).map(|warning| ("--at".into(), warning)));
        capture.warnings.iter().for_each(|(subject, problem)| say_error!("{subject}: {problem}"));

        recordings.first_part = capture.read(0, Source::Files).into();
        Ok(recordings)
    }

    /// The part around a time in milliseconds since 1970, or else the first part.
    ///
    /// # Errors
    /// The files can no longer be replayed.
    pub async fn part(self: Arc<Self>, at_ms: Option<u64>) -> Result<Bytes, String> {
        let Some(at) = at_ms.map(|ms| Instant(ms.saturating_mul(1000).min(1 << 60))) else {
            return Ok(self.first_part.clone());
        };
        let turn = self.replaying.clone().lock_owned().await;
        let replayed = tokio::task::spawn_blocking(move || {
            // The replay goes on if the page leaves.
            let _turn = turn;
            self.replay_around(at)
        });
        replayed.await.map_err(|error| error.to_string())?.map_err(|error| error.to_string())
    }

    fn replay_around(&self, at: Instant) -> Result<Bytes, ReplayError> {
        let mut lanes = Vec::new();
        for (path, offset) in &self.paths {
            let own = Instant(at.0.saturating_add_signed(-offset));
            let mut lane = Lane::new(self.filter.clone(), Some(own), MAX_BYTES);
            // The first replay has given the warnings about all files.
            replay::watch(path, Some(own.millis().cast_signed() - LEAD_IN_MS), &mut lane)?;
            lane.finish();
            lanes.push(lane);
        }
        Ok(self.capture(&lanes, Some(at)).read(0, Source::Files).into())
    }

    /// Merges the lanes, which are in the order of the paths.
    fn capture(&self, lanes: &[Lane], at: Option<Instant>) -> Capture {
        let offsets: BTreeMap<ServerId, i64> =
            lanes.iter().zip(&self.paths).map(|(lane, (_, offset))| (lane.server, *offset)).collect();
        let aligned = |server, at: Instant| at.0.saturating_add_signed(offsets.get(&server).copied().unwrap_or(0));
        let firsts = lanes.iter().filter_map(|lane| lane.steps().next());
        let began = firsts.map(|step| aligned(step.server, step.at)).min().unwrap_or(0);

        let mut capture = Capture::new((began / 1000).cast_signed());
        capture.open_at = at.map(|at| Instant(at.0.saturating_sub(began)));
        (capture.warnings, capture.annex) = (self.warnings.clone(), Some(self.annex.clone()));

        let mut sources: Vec<_> = lanes.iter().map(|lane| (lane.server, lane.steps())).collect();
        let (mut merger, mut share_after) = (Merger::default(), 0.0);
        while share_after < SHARE_AFTER {
            for (server, steps) in &mut sources {
                for step in steps.take(LOOK_AHEAD.saturating_sub(merger.waiting(*server))) {
                    let at = Instant(aligned(*server, step.at).saturating_sub(began));
                    merger.push(step.moved_to(at));
                }
            }
            let Some(step) = merger.pop(Instant(u64::MAX)) else { break };
            let share = capture.push(&step);
            if capture.open_at.is_some_and(|at| step.at > at) {
                share_after += share;
            }
        }
        capture
    }
}

/// The microseconds to add to each server's clock to get that of the first one.
fn offsets(lanes: &[Lane]) -> BTreeMap<ServerId, i64> {
    let mut offsets = clocks::offsets(lanes.iter().flat_map(Lane::steps).map(|extended| extended.step));
    let first = lanes.first().and_then(|lane| offsets.get(&lane.server)).copied().unwrap_or(0);
    offsets.values_mut().for_each(|offset| *offset -= first);
    offsets
}
