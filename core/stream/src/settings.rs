//! The configuration of a real ensemble, as far as a simulation needs it. It has no secrets.

use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;
use serde::{Deserialize, Serialize};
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

/// The keys of `zoo.cfg` that decide how fast a failure is noticed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Timeouts {
    /// `tickTime`.
    pub tick_ms: u32,
    /// `initLimit`.
    pub init_limit: u32,
    /// `syncLimit`.
    pub sync_limit: u32,
    /// `minSessionTimeout`; 2 ticks by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub min_session_ms: Option<u32>,
    /// `maxSessionTimeout`; 20 ticks by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_session_ms: Option<u32>,
    /// `cnxTimeout`.
    pub connect_ms: u32,
    /// `fastleader.minNotificationInterval`.
    pub min_notification_ms: u32,
    /// `fastleader.maxNotificationInterval`.
    pub max_notification_ms: u32,
    /// The sum of `observer.election.DelayMs` and `observer.reconnectDelayMs`.
    pub observer_wait_ms: u32,
}

impl Timeouts {
    /// The shortest and the longest session timeout.
    pub fn session_limits_ms(&self) -> (u32, u32) {
        let ticks = |count| self.tick_ms.saturating_mul(count);
        (self.min_session_ms.unwrap_or(ticks(2)), self.max_session_ms.unwrap_or(ticks(20)))
    }
}

impl Default for Timeouts {
    /// Those of Apache's sample file.
    fn default() -> Timeouts {
        Timeouts {
            tick_ms: 2000,
            init_limit: 10,
            sync_limit: 5,
            min_session_ms: None,
            max_session_ms: None,
            connect_ms: 5000,
            min_notification_ms: 200,
            max_notification_ms: 2000,
            observer_wait_ms: 200,
        }
    }
}
