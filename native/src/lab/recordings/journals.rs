//! Collects the incidents of a whole recording, while a lane keeps only a part of its steps.

use super::lane::Lane;
use std::time::Duration;
use zebu_core::effect::Effect;
use zebu_core::input::Input;
use zebu_core::server::{Server, Unshared};
use zebu_core::time::Now;
use zebu_server::recording::replay::Watcher;
use zebu_server::stream::IncidentLog;

/// The default of `fsync.warningthresholdms`. A recording doesn't have the server's own setting.
const SLOW_SYNC: Duration = Duration::from_secs(1);

/// A lane, and a log for each process and after each gap.
pub(super) struct Journaling<'a> {
    pub lane: &'a mut Lane,
    pub logs: &'a mut Vec<IncidentLog>,
}

/// Steps have the time of the monotonic clock, which the wall clock may have left.
fn steady(now: Now) -> Now {
    Now { wall_ms: now.mono.millis().cast_signed(), ..now }
}

impl Watcher for Journaling<'_> {
    fn begin(&mut self, server: &Server<Unshared>, now: Now, start_effects: Option<&[Effect]>) {
        self.lane.begin(server, now, start_effects);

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
        self.logs.last_mut().into_iter().for_each(|log| log.stepped(server, steady(now), effects));
    }

    fn is_done(&self) -> bool {
        false
    }
}
