//! Collects the incidents of a whole recording, while a lane keeps only a part of its steps.

use super::lane::Lane;
use std::time::Duration;
use zebu_protocol::config::Ensemble;
use zebu_protocol::effect::Effect;
use zebu_protocol::id::Lsn;
use zebu_protocol::input::Input;
use zebu_protocol::server::{Server, Unshared};
use zebu_protocol::time::{Instant, Now};
use zebu_server::recording::replay::Watcher;
use zebu_server::stream::IncidentLog;

/// The default of `fsync.warningthresholdms`. A recording doesn't have the server's own setting.
const SLOW_SYNC: Duration = Duration::from_secs(1);

/// A lane, and a log for each process and after each gap.
pub(super) struct Journaling<'a> {
    pub lane: &'a mut Lane,
    pub logs: &'a mut Vec<IncidentLog>,
    pub sync_timer: SyncTimer,
    /// The newest that any recording has had.
    pub members: &'a mut Option<Ensemble>,
}

/// Finds slow syncs. A recording doesn't say what the disk took, and a server that is busy hears of a sync late. So only
/// the time between two steps counts that the server took while it waited.
#[derive(Default)]
pub(super) struct SyncTimer {
    stored: Lsn,
    /// The write that is measured and its time, and the first and the last step after that.
    measured: Option<(Lsn, Instant)>,
    steps: Option<(Instant, Instant)>,
}

impl SyncTimer {
    /// Returns the least time of the measured write, once it is synced.
    fn stepped(&mut self, now: Instant, synced: Lsn) -> Option<Duration> {
        let took = self.measured.take_if(|(lsn, _)| *lsn <= synced).and_then(|_| self.steps.take());
        match self.measured {
            // The steps of one batch have the same time, and its writes begin after them.
            Some((_, at)) if now > at => self.steps = Some((self.steps.map_or(now, |(first, _)| first), now)),
            Some(_) => {}
            None => self.measured = (self.stored > synced).then_some((self.stored, now)),
        }
        took.map(|(first, last)| last.since(first))
    }
}

/// Steps have the time of the monotonic clock, which the wall clock may have left.
fn steady(now: Now) -> Now {
    Now { wall_ms: now.mono.millis().cast_signed(), ..now }
}

impl Watcher for Journaling<'_> {
    fn begin(&mut self, server: &Server<Unshared>, now: Now, start_effects: Option<&[Effect]>) {
        self.lane.begin(server, now, start_effects);
        self.sync_timer = SyncTimer::default();

        let mut log = IncidentLog::new(self.lane.server, steady(now).wall_ms, start_effects.is_some(), SLOW_SYNC);
        match start_effects {
            Some(effects) => log.stepped(server, steady(now), effects),
            None => log.adopt(server),
        }
        self.logs.push(log);
    }

    fn input(&mut self, now: Now, input: &Input) {
        self.lane.input(now, input);
    }

    fn stepped(&mut self, server: &Server<Unshared>, now: Now, effects: &[Effect]) {
        self.lane.stepped(server, now, effects);
        let Some(log) = self.logs.last_mut() else { return };
        log.stepped(server, steady(now), effects);

        let members = &server.peer().members().committed;
        if self.members.as_ref().is_none_or(|known| known.version() < members.version()) {
            *self.members = Some(members.clone());
        }

        for effect in effects {
            if let Effect::Store { lsn, .. } = effect {
                self.sync_timer.stored = *lsn;
            }
        }
        let took = self.sync_timer.stepped(now.mono, server.peer().state().synced);
        took.into_iter().filter(|took| *took > SLOW_SYNC).for_each(|took| log.synced(steady(now), took));
    }

    fn is_done(&self) -> bool {
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sync_is_slow_only_if_the_server_was_not_busy_meanwhile() {
        let took = |steps: &[u64]| {
            let mut timer = SyncTimer { stored: Lsn(1), ..SyncTimer::default() };
            steps.iter().for_each(|ms| _ = timer.stepped(Instant(ms * 1000), Lsn(0)));
            timer.stepped(Instant(9_000_000), Lsn(1)).unwrap_or_default().as_millis()
        };
        assert_eq!([took(&[0]), took(&[0, 0, 8999]), took(&[0, 1000, 2000, 8000])], [0, 0, 7000]);
    }
}
