//! The keys for znodes, quotas and sessions.

use super::ZooCfg;
use super::error::ConfigError;
use super::keys::{Keys, MILLIS, millis};
use zebu_protocol::config::{ContainerRules, LocalSessions, OwnerKinds, ServiceRules};
use zebu_protocol::disk::txn_log::{MARK_SIZE, MAX_ENTRY, MAX_STORED};
use zebu_protocol::id::ServerId;
use zebu_protocol::wire::jute::MAX_FRAME;

/// Reads the rules for server `id`, with a `jute.maxbuffer` of `max_buffer` bytes.
pub fn rules(keys: &mut Keys<'_>, id: ServerId, max_buffer: usize) -> Result<ServiceRules, ConfigError> {
    Ok(ServiceRules {
        owner_kinds: owner_kinds(keys, id)?,
        containers: containers(keys)?,
        enforce_quota: keys.flag("enforceQuota", false)?,
        local_sessions: local_sessions(keys)?,
        read_only: keys.flag("readonlymode.enabled", false)?,
        max_txn: max_txn(keys, max_buffer)?,
        keep_clients: keys.flag("keepClients", true)?,
    })
}

/// The largest transaction that every server with the same settings can read, from its leader and from Zebu's log.
fn max_txn(keys: &mut Keys<'_>, max_buffer: usize) -> Result<usize, ConfigError> {
    // Apache's server raises a lower value to this one.
    const MIN_EXTRA_BYTES: usize = 1024;
    let extra = keys.at_least("jute.maxbuffer.extrasize", 0)?.map_or(max_buffer, |bytes| bytes as usize);
    let apache_reads = max_buffer.saturating_add(extra.max(MIN_EXTRA_BYTES));
    let zebu_reads = max_buffer.saturating_mul(2).clamp(MAX_ENTRY, MAX_STORED);
    // For Apache's server, the sync mark is a part of the log record.
    Ok((apache_reads - MARK_SIZE).min(zebu_reads))
}

/// A warning for an ensemble whose `zoo.cfg` raises the size limit for Zebu alone.
pub fn size_remark(keys: &mut Keys<'_>, max_buffer: usize) -> Option<String> {
    let entry = keys.find("jute.maxbuffer")?;
    if !entry.is_in_file() || max_buffer <= MAX_FRAME {
        return None;
    }
    Some(format!(
        "line {}: Apache's server ignores jute.maxbuffer in zoo.cfg. If this ensemble includes Apache servers, start \
         them with -Djute.maxbuffer={max_buffer}; otherwise they can't read large transactions",
        entry.line
    ))
}

fn local_sessions(keys: &mut Keys<'_>) -> Result<LocalSessions, ConfigError> {
    let on = keys.flag("localSessionsEnabled", false)?;
    let upgrading = keys.flag("localSessionsUpgradingEnabled", false)?;
    Ok(match (on, upgrading) {
        (false, _) => LocalSessions::Off,
        (true, false) => LocalSessions::On,
        (true, true) => LocalSessions::Upgrading,
    })
}

/// Turns local sessions off on a standalone server, as Apache's server does. Clients of a server with such a `zoo.cfg`
/// expect to create ephemeral znodes, and to keep their sessions over a restart.
pub fn drop_local_sessions_if_standalone(cfg: &mut ZooCfg) {
    if cfg.standalone && cfg.service.local_sessions != LocalSessions::Off {
        cfg.service.local_sessions = LocalSessions::Off;
        cfg.remarks.push("localSessionsEnabled has no effect on a standalone server, as in Apache's server".into());
    }
}

fn owner_kinds(keys: &mut Keys<'_>, id: ServerId) -> Result<OwnerKinds, ConfigError> {
    let extended = keys.flag("extendedTypesEnabled", false)?;
    let emulate = keys.flag("emulate353TTLNodes", false)?;
    // As in Apache's server, emulate353TTLNodes has no effect alone.
    let kinds = match (extended, emulate) {
        (false, _) => OwnerKinds::Plain,
        (true, false) => OwnerKinds::Extended,
        (true, true) => OwnerKinds::Emulate353,
    };

    let max_id = kinds.largest_server_id();
    if id.0 > max_id {
        let key = if emulate { "emulate353TTLNodes" } else { "extendedTypesEnabled" };
        if let Some(entry) = keys.find(key) {
            let why = format_args!(
                "false, since TTL znodes require a server id of at most {max_id} and this server's id is {id}"
            );
            return Err(keys.wrong(entry, why));
        }
    }
    Ok(kinds)
}

fn containers(keys: &mut Keys<'_>) -> Result<ContainerRules, ConfigError> {
    let apaches = ContainerRules::default();
    let interval = keys.number("znode.container.checkIntervalMs", MILLIS)?;
    let per_minute = keys.at_least("znode.container.maxPerMinute", 1)?;
    let never_used = keys.number("znode.container.maxNeverUsedIntervalMs", 0..=i64::MAX)?;
    Ok(ContainerRules {
        check_interval: interval.map_or(apaches.check_interval, millis),
        max_per_minute: per_minute.map_or(apaches.max_per_minute, |n| u32::try_from(n).unwrap_or(u32::MAX)),
        // 0 keeps containers that never had a child, as Apache 3.8 and 3.9 do. The core has another default, which
        // can't change because saved simulations depend on it.
        never_used: millis(never_used.unwrap_or(0)),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;
    use std::time::Duration;

    fn read(text: &str) -> Result<ZooCfg, ConfigError> {
        let text = format!("dataDir=/tmp/zebu-config-test\nclientPort=2181\n{text}\n");
        ZooCfg::from_bytes(Path::new("zoo.cfg"), text.as_bytes())
    }

    #[test]
    fn a_standalone_server_has_no_local_sessions() {
        let cfg = read("localSessionsEnabled=true\nlocalSessionsUpgradingEnabled=true").unwrap();
        assert_eq!(cfg.core().service.local_sessions, LocalSessions::Off);
        assert!(matches!(&cfg.remarks[..], [remark] if remark.contains("no effect on a standalone")));
    }

    #[test]
    fn each_key_sets_its_rule() {
        let containers = ContainerRules { never_used: Duration::ZERO, ..ContainerRules::default() };
        let default = ServiceRules {
            max_txn: 2 * 0xf_ffff - MARK_SIZE,
            containers,
            keep_clients: true,
            ..ServiceRules::default()
        };
        let containers = ContainerRules {
            check_interval: Duration::from_millis(5),
            max_per_minute: 7,
            never_used: Duration::from_millis(9),
        };
        for (text, expected) in [
            ("", default.clone()),
            ("extendedTypesEnabled=true", ServiceRules { owner_kinds: OwnerKinds::Extended, ..default.clone() }),
            ("emulate353TTLNodes=true", default.clone()),
            (
                "extendedTypesEnabled=true\nemulate353TTLNodes=true",
                ServiceRules { owner_kinds: OwnerKinds::Emulate353, ..default.clone() },
            ),
            ("keepClients=false", ServiceRules { keep_clients: false, ..default.clone() }),
            ("enforceQuota=true", ServiceRules { enforce_quota: true, ..default.clone() }),
            ("readonlymode.enabled=true", ServiceRules { read_only: true, ..default.clone() }),
            ("localSessionsUpgradingEnabled=true", default.clone()),
            ("jute.maxbuffer=5000", ServiceRules { max_txn: 9992, ..default.clone() }),
            ("jute.maxbuffer=5000\njute.maxbuffer.extrasize=2000", ServiceRules { max_txn: 6992, ..default.clone() }),
            ("jute.maxbuffer=5000\njute.maxbuffer.extrasize=0", ServiceRules { max_txn: 6016, ..default.clone() }),
            ("jute.maxbuffer=0x3fffffff", ServiceRules { max_txn: MAX_STORED, ..default.clone() }),
            (
                "znode.container.checkIntervalMs=5\nznode.container.maxPerMinute=7\n\
                 znode.container.maxNeverUsedIntervalMs=9",
                ServiceRules { containers, ..default.clone() },
            ),
        ] {
            let cfg = read(text).expect(text);
            assert_eq!(cfg.core().service, expected, "{text}");
            assert!(cfg.remarks.is_empty(), "{:?}", cfg.remarks);
        }
    }

    #[test]
    fn wrong_values_are_refused() {
        for (line, allowed) in [
            ("extendedTypesEnabled=maybe", "false or true"),
            ("emulate353TTLNodes=2", "false or true"),
            ("enforceQuota=maybe", "false or true"),
            ("readonlymode.enabled=maybe", "false or true"),
            ("localSessionsEnabled=0", "false or true"),
            ("localSessionsUpgradingEnabled=no", "false or true"),
            ("znode.container.checkIntervalMs=0", "a whole number from 1 to"),
            ("znode.container.maxPerMinute=0", "a whole number from 1 to"),
            ("znode.container.maxNeverUsedIntervalMs=-1", "a whole number from 0 to"),
        ] {
            let error = read(line).expect_err(line).to_string();
            let head = format!("zoo.cfg, line 3: {line} is not allowed");
            assert!(error.starts_with(&head) && error.contains(allowed), "{line}: {error}");
        }
    }

    #[test]
    fn ttls_need_a_small_server_id() {
        let members = |extra: &str, id: u8| {
            let dir = tempfile::tempdir().expect("a folder");
            std::fs::write(dir.path().join("myid"), format!("{id}\n")).expect("written");
            let text = format!(
                "dataDir={}\nclientPort=2182\ninitLimit=10\nsyncLimit=5\nserver.1=a:1:2\nserver.2=b:1:2\n\
                 server.{id}=c:1:2\n{extra}\n",
                dir.path().display()
            );
            ZooCfg::from_bytes(Path::new("zoo.cfg"), text.as_bytes()).map(drop).map_err(|error| error.to_string())
        };
        let both = "extendedTypesEnabled=true\nemulate353TTLNodes=true";
        for (extra, id, fits) in [
            ("", 255, true),
            ("extendedTypesEnabled=true", 254, true),
            ("extendedTypesEnabled=true", 255, false),
            (both, 127, true),
            (both, 128, false),
        ] {
            let read = members(extra, id);
            assert_eq!(read.is_ok(), fits, "{extra} {id}: {read:?}");
            assert!(fits || read.expect_err(extra).contains("TTL znodes require a server id"));
        }
    }
}
