//! The configuration of a real ensemble, as far as a simulation needs it. It has no secrets.

use crate::sim::deployment::Timeouts;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::config::{Config, Ensemble};
use zebu_protocol::id::ServerId;

/// What is known about an ensemble besides its data. By default, nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Settings {
    /// The members, groups and weights, from [`Ensemble::lines`].
    pub members: Option<String>,
    /// The timeouts.
    pub timeouts: Option<Timeouts>,
    /// The members whose data is a copy of another one's.
    pub copied: Vec<ServerId>,
}

impl Settings {
    /// Those of a running server. Its core doesn't know `cnxTimeout`, so that is the default.
    pub fn of(config: &Config, members: &Ensemble) -> Settings {
        let millis = |time: Duration| u32::try_from(time.as_millis()).unwrap_or(u32::MAX);
        let mut timeouts = Timeouts {
            tick_ms: millis(config.tick),
            init_limit: config.init_limit,
            sync_limit: config.sync_limit,
            min_notification_ms: millis(config.min_notification),
            max_notification_ms: millis(config.max_notification),
            observer_wait_ms: millis(config.observer_wait),
            ..Timeouts::default()
        };

        // Default limits stay unset, so that they follow a later change of the tick.
        let (min, max) = timeouts.session_limits_ms();
        timeouts.min_session_ms = Some(config.min_session_ms.unsigned_abs()).filter(|ms| *ms != min);
        timeouts.max_session_ms = Some(config.max_session_ms.unsigned_abs()).filter(|ms| *ms != max);
        Settings { members: Some(members.lines()), timeouts: Some(timeouts), copied: Vec::new() }
    }
}
