//! The tick, and the timeouts of sessions, connections and elections.

use crate::error::ConfigError;
use crate::keys::{Keys, MILLIS, millis};
use crate::properties;
use std::time::Duration;

/// The settings about time.
#[derive(Clone, Debug)]
pub struct Timeouts {
    /// `tickTime`, milliseconds.
    pub tick_ms: i64,
    /// `initLimit`, ticks.
    pub init_limit: u32,
    /// `syncLimit`, ticks.
    pub sync_limit: u32,
    /// `minSessionTimeout`, milliseconds.
    pub min_session_ms: i32,
    /// `maxSessionTimeout`, milliseconds.
    pub max_session_ms: i32,
    /// `nio.sessionlessCnxnTimeout`.
    pub sessionless_timeout: Duration,
    /// `cnxTimeout`: the timeout for connecting to another server.
    pub connect_timeout: Duration,
    /// `quorumCnxnTimeoutMs`: the timeout for the first message on the election port.
    pub handshake_timeout: Duration,
    /// `fastleader.minNotificationInterval`.
    pub min_notification: Duration,
    /// `fastleader.maxNotificationInterval`.
    pub max_notification: Duration,
    /// The sum of `observer.election.DelayMs` and `observer.reconnectDelayMs`.
    pub observer_wait: Duration,
}

impl Timeouts {
    /// Those of the timeouts that the simulator uses.
    pub fn simulated(&self) -> zebu_stream::Timeouts {
        let millis = |time: Duration| u32::try_from(time.as_millis()).unwrap_or(u32::MAX);
        let mut timeouts = zebu_stream::Timeouts::default();
        timeouts.tick_ms = u32::try_from(self.tick_ms).unwrap_or(u32::MAX);
        timeouts.init_limit = self.init_limit;
        timeouts.sync_limit = self.sync_limit;
        timeouts.connect_ms = millis(self.connect_timeout);
        timeouts.min_notification_ms = millis(self.min_notification);
        timeouts.max_notification_ms = millis(self.max_notification);
        timeouts.observer_wait_ms = millis(self.observer_wait);

        // Default limits stay unset, so that they follow a later change of the tick.
        let (min, max) = timeouts.session_limits_ms();
        timeouts.min_session_ms = Some(self.min_session_ms.unsigned_abs()).filter(|ms| *ms != min);
        timeouts.max_session_ms = Some(self.max_session_ms.unsigned_abs()).filter(|ms| *ms != max);
        timeouts
    }
}

/// Reads them. Only a standalone server has defaults for `initLimit` and `syncLimit`.
pub fn read(keys: &mut Keys<'_>, standalone: bool) -> Result<Timeouts, ConfigError> {
    let tick_ms = keys.number("tickTime", MILLIS)?.unwrap_or(3000);
    let ticks = |keys: &mut Keys<'_>, key: &str| match keys.number(key, 1..=i64::from(i32::MAX))? {
        Some(n) => Ok(n as u32),
        None if standalone => Ok(10),
        None => Err(keys.missing(key, "an ensemble requires it; set it to a number of ticks, for example 10")),
    };
    let init_limit = ticks(keys, "initLimit")?;
    let sync_limit = ticks(keys, "syncLimit")?;

    let (min_session_ms, max_session_ms) = session_limits(keys, tick_ms)?;
    let (min_notification, max_notification) = notification_limits(keys)?;
    let handshake_ms = match keys.number("quorumCnxnTimeoutMs", -1..=i64::from(i32::MAX))? {
        None | Some(-1) => tick_ms.saturating_mul(i64::from(sync_limit)),
        Some(ms) => ms.max(1),
    };

    Ok(Timeouts {
        tick_ms,
        init_limit,
        sync_limit,
        min_session_ms,
        max_session_ms,
        sessionless_timeout: millis(keys.number("nio.sessionlessCnxnTimeout", MILLIS)?.unwrap_or(10_000)),
        connect_timeout: millis(keys.number("cnxTimeout", MILLIS)?.unwrap_or(5000)),
        handshake_timeout: millis(handshake_ms),
        min_notification,
        max_notification,
        observer_wait: observer_wait(keys)?,
    })
}

fn session_limits(keys: &mut Keys<'_>, tick_ms: i64) -> Result<(i32, i32), ConfigError> {
    let limit = |keys: &mut Keys<'_>, key: &str, ticks: i64| {
        let given = keys.number(key, -1..=i64::from(i32::MAX))?.filter(|n| *n != -1);
        Ok(given.unwrap_or_else(|| tick_ms.saturating_mul(ticks)).clamp(1, i64::from(i32::MAX)) as i32)
    };
    let min = limit(keys, "minSessionTimeout", 2)?;
    let max = limit(keys, "maxSessionTimeout", 20)?;
    if min > max {
        let entry = keys.find("minSessionTimeout").or(keys.find("maxSessionTimeout")).cloned();
        let entry = entry.unwrap_or(properties::Entry { line: 0, key: "tickTime".into(), value: tick_ms.to_string() });
        return Err(keys.wrong(
            &entry,
            format_args!("set so that minSessionTimeout ({min} ms) is not above maxSessionTimeout ({max} ms)"),
        ));
    }
    Ok((min, max))
}

fn observer_wait(keys: &mut Keys<'_>) -> Result<Duration, ConfigError> {
    let whole = 0..=i64::from(i32::MAX);
    let election = keys.number("observer.election.DelayMs", whole.clone())?.unwrap_or(200);
    let reconnect = keys.number("observer.reconnectDelayMs", whole)?.unwrap_or(0);
    Ok(millis(election + reconnect))
}

fn notification_limits(keys: &mut Keys<'_>) -> Result<(Duration, Duration), ConfigError> {
    let min = keys.number("fastleader.minNotificationInterval", MILLIS)?.unwrap_or(200);
    // Only a repeated vote opens a new connection. With Apache's default, an ensemble could stay without a leader for a
    // minute after a long partition has ended.
    let default_max = min.clamp(200, 6000) * 10;
    let max = keys.number("fastleader.maxNotificationInterval", MILLIS)?.unwrap_or(default_max);
    if min > max {
        let entry = keys.find("fastleader.minNotificationInterval").or(keys.find("fastleader.maxNotificationInterval"));
        if let Some(entry) = entry {
            return Err(keys
                .wrong(entry, format_args!("set so that the minimum ({min} ms) is not above the maximum ({max} ms)")));
        }
    }
    Ok((millis(min), millis(max)))
}
