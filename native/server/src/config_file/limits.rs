//! The keys for limits and throttles. Most of them are off by default.

use super::error::ConfigError;
use super::keys::{Keys, MILLIS, millis};
use crate::support::memory_limit::usable_memory;
use std::time::Duration;
use zebu_protocol::wire::jute::MAX_FRAME;

/// A lower `memoryLimitInKb` is probably in another unit. An idle server needs a good part of this.
const MIN_SERVER_MEMORY_KB: i64 = 64 << 10;

/// The limits for clients.
#[derive(Clone, Debug, PartialEq)]
pub struct ClientLimits {
    /// `maxCnxns`: connections in all; 0 for no limit.
    pub max_connections: usize,
    /// This server's share of `globalOutstandingLimit`.
    pub outstanding: usize,
    /// `request_throttle_max_requests`: the server takes no more requests while this many are in flight; 0 for no limit.
    pub max_requests: usize,
    /// `request_throttle_stall_time`: how often a throttled connection checks again.
    pub stall: Duration,
    /// `throttled_op_wait_time`: requests that were throttled for longer are refused; zero turns this off.
    pub throttled_wait: Duration,
    /// `largeRequestThreshold`: requests with more bytes count as large.
    pub large_threshold: Option<usize>,
    /// `largeRequestMaxBytes`: the total size of all large requests in flight.
    pub large_max: usize,
    /// `netty.server.outstandingHandshake.limit`: concurrent TLS handshakes; 0 for no limit.
    pub max_handshakes: usize,
    /// `clientMemoryLimitInKb`, in bytes: the memory of all client connections. Apache's server has no such key.
    pub memory: usize,
    /// `memoryLimitInKb`, in bytes: the memory of the whole server. Apache's server has no such key.
    pub server_memory: usize,
    /// The rate limit for opening and resuming sessions.
    pub connects: TokenRules,
}

/// `connection_throttle_…`: a token bucket for connect requests.
#[derive(Clone, Debug, PartialEq)]
pub struct TokenRules {
    /// The size of the bucket; 0 for no limit.
    pub tokens: u64,
    /// The interval at which tokens are added.
    pub fill_time: Duration,
    /// How many tokens are added each time.
    pub fill_count: u64,
    /// How often the probability of random drops changes; `None` turns random drops off.
    pub freeze: Option<Duration>,
    /// How much the probability increases when the bucket is empty.
    pub drop_increase: f64,
    /// How much it decreases when few tokens are used.
    pub drop_decrease: f64,
    /// Up to which share of used tokens counts as few.
    pub decrease_ratio: f64,
    /// The tokens for opening a global session, resuming a session, and opening a local session.
    pub costs: [u64; 3],
}

/// The limits of a server among `voters`.
pub fn limits(keys: &mut Keys<'_>, voters: usize) -> Result<ClientLimits, ConfigError> {
    const LARGE_BYTES: u32 = 100 << 20;
    let count = |keys: &mut Keys<'_>, key: &str, least: i64, default: usize| {
        Ok::<_, ConfigError>(keys.number(key, least..=i64::from(i32::MAX))?.map_or(default, |n| n as usize))
    };
    let outstanding = count(keys, "globalOutstandingLimit", 1, 1000)?;
    let threshold = keys.number("largeRequestThreshold", i64::from(i32::MIN)..=i64::from(i32::MAX))?.unwrap_or(-1);
    let server_memory = keys.number("memoryLimitInKb", MIN_SERVER_MEMORY_KB..=1 << 40)?;
    let server_memory = server_memory.and_then(|kib| usize::try_from(kib << 10).ok()).unwrap_or(usize::MAX);

    Ok(ClientLimits {
        max_connections: keys.count("maxCnxns", 0, 0)?.unwrap_or(0) as usize,
        // As in Apache's server, the limit is shared by all voters except one.
        outstanding: if voters > 2 { (outstanding / (voters - 1)).max(1) } else { outstanding },
        max_requests: count(keys, "request_throttle_max_requests", 0, 0)?,
        stall: millis(keys.number("request_throttle_stall_time", MILLIS)?.unwrap_or(100)),
        throttled_wait: millis(keys.number("throttled_op_wait_time", 0..=i64::from(i32::MAX))?.unwrap_or(0)),
        large_threshold: usize::try_from(threshold).ok().filter(|bytes| *bytes > 0),
        large_max: keys.count("largeRequestMaxBytes", 1, LARGE_BYTES)?.unwrap_or(LARGE_BYTES) as usize,
        max_handshakes: keys
            .number("netty.server.outstandingHandshake.limit", -1..=i64::from(i32::MAX))?
            .map_or(0, |most| usize::try_from(most).unwrap_or(0)),
        memory: match keys.number("clientMemoryLimitInKb", 0..=1 << 40)? {
            None => (usable_memory().min(server_memory) / 4).min(512 << 20),
            Some(0) => usize::MAX,
            Some(kib) => usize::try_from(kib).unwrap_or(usize::MAX).saturating_mul(1024),
        },
        server_memory,
        connects: tokens(keys)?,
    })
}

/// `jute.maxbuffer`. Operators set it to Java's largest number to mean "no limit".
pub fn max_buffer(keys: &mut Keys<'_>) -> Result<usize, ConfigError> {
    const MAX_COUNT: usize = 1 << 30;
    let bytes = keys.number("jute.maxbuffer", 1024..=i64::from(i32::MAX))?.map_or(MAX_FRAME, |bytes| bytes as usize);
    if let Some(entry) = keys.find("jute.maxbuffer").filter(|_| bytes > MAX_COUNT) {
        keys.note(entry, format_args!("Zebu accepts requests of up to 1 GiB; using {MAX_COUNT} instead"));
    }
    Ok(bytes.min(MAX_COUNT))
}

fn tokens(keys: &mut Keys<'_>) -> Result<TokenRules, ConfigError> {
    const MANY: i64 = i32::MAX as i64;
    let number = |keys: &mut Keys<'_>, key: &str, least: i64, default: u64| {
        let number = keys.number(&format!("connection_throttle_{key}"), least..=MANY)?;
        Ok::<_, ConfigError>(number.map_or(default, i64::unsigned_abs))
    };
    let freeze = keys.number("connection_throttle_freeze_time", -1..=MANY)?.filter(|ms| *ms >= 0);
    let costs = [
        number(keys, "global_session_weight", 1, 3)?,
        number(keys, "renew_session_weight", 1, 2)?,
        number(keys, "local_session_weight", 1, 1)?,
    ];
    let weighted = keys.flag("connection_throttle_weight_enabled", false)?;
    Ok(TokenRules {
        tokens: number(keys, "tokens", 0, 0)?,
        fill_time: Duration::from_millis(number(keys, "fill_time", 1, 1)?),
        fill_count: number(keys, "fill_count", 1, 1)?,
        freeze: freeze.map(millis),
        drop_increase: fraction(keys, "connection_throttle_drop_increase", 0.02)?,
        drop_decrease: fraction(keys, "connection_throttle_drop_decrease", 0.002)?,
        decrease_ratio: fraction(keys, "connection_throttle_decrease_ratio", 0.0)?,
        costs: if weighted { costs } else { [1; 3] },
    })
}

fn fraction(keys: &mut Keys<'_>, key: &str, default: f64) -> Result<f64, ConfigError> {
    let Some(entry) = keys.find(key) else { return Ok(default) };
    match entry.value.parse::<f64>() {
        Ok(value) if (0.0..=1.0).contains(&value) => Ok(value),
        _ => Err(keys.wrong(entry, "a number from 0 to 1")),
    }
}

#[cfg(test)]
mod tests {
    use super::super::ZooCfg;
    use super::*;
    use std::path::Path;

    fn read(text: &str) -> Result<ZooCfg, ConfigError> {
        let text = format!("dataDir=/tmp/zebu-config-test\nclientPort=2181\n{text}\n");
        ZooCfg::from_bytes(Path::new("zoo.cfg"), text.as_bytes())
    }

    #[test]
    fn each_key_sets_its_limit() {
        let default = read("").expect("valid").limits;
        assert_eq!((default.outstanding, default.large_max, default.connects.costs), (1000, 100 << 20, [1; 3]));
        let with = |change: &dyn Fn(&mut ClientLimits)| {
            let mut limits = default.clone();
            change(&mut limits);
            limits
        };
        for (line, expected) in [
            ("maxCnxns=7", with(&|l| l.max_connections = 7)),
            ("globalOutstandingLimit=7", with(&|l| l.outstanding = 7)),
            ("request_throttle_max_requests=7", with(&|l| l.max_requests = 7)),
            ("request_throttle_stall_time=7", with(&|l| l.stall = Duration::from_millis(7))),
            ("throttled_op_wait_time=7", with(&|l| l.throttled_wait = Duration::from_millis(7))),
            ("largeRequestThreshold=7", with(&|l| l.large_threshold = Some(7))),
            ("largeRequestThreshold=-1", default.clone()),
            ("netty.server.outstandingHandshake.limit=7", with(&|l| l.max_handshakes = 7)),
            ("netty.server.outstandingHandshake.limit=-1", default.clone()),
            ("largeRequestMaxBytes=7", with(&|l| l.large_max = 7)),
            ("clientMemoryLimitInKb=7", with(&|l| l.memory = 7 << 10)),
            ("clientMemoryLimitInKb=0", with(&|l| l.memory = usize::MAX)),
            ("connection_throttle_tokens=7", with(&|l| l.connects.tokens = 7)),
            ("connection_throttle_fill_time=7", with(&|l| l.connects.fill_time = Duration::from_millis(7))),
            ("connection_throttle_fill_count=7", with(&|l| l.connects.fill_count = 7)),
            ("connection_throttle_freeze_time=7", with(&|l| l.connects.freeze = Some(Duration::from_millis(7)))),
            ("connection_throttle_freeze_time=-1", default.clone()),
            ("connection_throttle_drop_increase=0.5", with(&|l| l.connects.drop_increase = 0.5)),
            ("connection_throttle_drop_decrease=1", with(&|l| l.connects.drop_decrease = 1.0)),
            ("connection_throttle_decrease_ratio=0.25", with(&|l| l.connects.decrease_ratio = 0.25)),
            ("connection_throttle_weight_enabled=true", with(&|l| l.connects.costs = [3, 2, 1])),
            ("connection_throttle_global_session_weight=9", default.clone()),
            (
                "connection_throttle_weight_enabled=true\nconnection_throttle_renew_session_weight=9",
                with(&|l| l.connects.costs = [3, 9, 1]),
            ),
        ] {
            let cfg = read(line).expect(line);
            assert_eq!((cfg.limits, cfg.remarks), (expected, vec![]), "{line}");
        }
    }

    #[test]
    fn wrong_values_are_refused() {
        for (line, allowed) in [
            ("maxCnxns=none", "a whole number from 0 to"),
            ("request_throttle_max_requests=many", "a whole number from 0 to"),
            ("request_throttle_stall_time=0", "a whole number from 1 to"),
            ("throttled_op_wait_time=-1", "a whole number from 0 to"),
            ("largeRequestMaxBytes=1G", "a whole number from 1 to"),
            ("clientMemoryLimitInKb=-1", "a whole number from 0 to"),
            ("connection_throttle_tokens=-1", "a whole number from 0 to"),
            ("connection_throttle_fill_time=0", "a whole number from 1 to"),
            ("connection_throttle_drop_increase=1.5", "a number from 0 to 1"),
            ("connection_throttle_drop_decrease=-0.1", "a number from 0 to 1"),
            ("connection_throttle_decrease_ratio=NaN", "a number from 0 to 1"),
            ("connection_throttle_weight_enabled=2", "false or true"),
        ] {
            let error = read(line).expect_err(line).to_string();
            assert!(error.starts_with(&format!("zoo.cfg, line 3: {line} is not allowed")), "{error}");
            assert!(error.contains(allowed), "{error}");
        }
    }

    #[test]
    fn voters_share_the_global_request_limit() {
        let entries =
            [super::super::properties::Entry { line: 1, key: "globalOutstandingLimit".into(), value: "10".into() }];
        for (voters, share) in [(1, 10), (2, 10), (3, 5), (5, 2), (20, 1)] {
            let mut keys = Keys::new(Path::new("zoo.cfg"), &entries);
            assert_eq!(limits(&mut keys, voters).expect("valid").outstanding, share, "{voters}");
        }
    }
}
