//! The keys for the audit log, for purging, for threads, for addresses, and for the roles in which a server accepts connections.

use super::error::ConfigError;
use super::keys::Keys;
use crate::support::addresses::IpPreference;
use std::path::PathBuf;
use std::time::Duration;

/// Where the audit log goes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AuditTarget {
    /// To standard error, with the server's log.
    StandardError,
    /// To `audit.file`.
    File(PathBuf),
}

/// Reads the `audit.` keys; `None` if there is no audit log.
pub fn audit(keys: &mut Keys<'_>) -> Result<Option<AuditTarget>, ConfigError> {
    const LOGGERS: [&str; 2] =
        ["org.apache.zookeeper.audit.Slf4jAuditLogger", "org.apache.zookeeper.audit.Log4jAuditLogger"];
    let (file, class) = (keys.find("audit.file"), keys.find("audit.impl.class"));
    if !keys.flag("audit.enable", false)? {
        return match (file, keys.find("audit.enable")) {
            (Some(file), None) => Err(keys.wrong(file, "used together with audit.enable=true")),
            _ => Ok(None),
        };
    }
    if let Some(class) = class.filter(|class| !LOGGERS.contains(&class.value.as_str())) {
        return Err(keys.wrong(class, "removed, since Zebu can't load Java classes; use audit.file instead"));
    }
    match file {
        Some(file) if file.value.is_empty() => Err(keys.wrong(file, "the path of a file")),
        Some(file) => Ok(Some(AuditTarget::File(file.value.as_str().into()))),
        None => Ok(Some(AuditTarget::StandardError)),
    }
}

/// Reads `autopurge.purgeInterval`; `None` for never.
pub fn purge_interval(keys: &mut Keys<'_>) -> Result<Option<Duration>, ConfigError> {
    const HOUR: i64 = 3_600_000;
    const UNITS: [(&str, i64); 5] = [("ms", 1), ("s", 1000), ("m", 60_000), ("h", HOUR), ("d", 24 * HOUR)];
    let Some(entry) = keys.find("autopurge.purgeInterval") else { return Ok(None) };
    let value = entry.value.to_ascii_lowercase();
    let with_unit = UNITS.iter().find_map(|(name, ms)| Some((value.strip_suffix(name)?, *ms)));
    let (count, unit) = match (value.strip_prefix("0x"), with_unit) {
        (Some(hex), _) => (i32::from_str_radix(hex, 16), HOUR),
        (None, Some((count, unit))) => (count.trim_end().parse(), unit),
        (None, None) => (value.parse(), HOUR),
    };
    let allowed = "a whole number of hours, or a whole number with the unit ms, s, m, h or d, such as 10m";
    let ms = i64::from(count.map_err(|_| keys.wrong(entry, allowed))?) * unit;
    Ok((ms > 0).then(|| Duration::from_millis(ms.unsigned_abs())))
}

/// Reads `clientThreads`. Its default is the only thing in a server that depends on the number of cores.
pub fn client_threads(keys: &mut Keys<'_>) -> Result<usize, ConfigError> {
    let default = std::thread::available_parallelism().map_or(2, |cores| cores.get().clamp(2, 8));
    Ok(keys.number("clientThreads", 1..=256)?.map_or(default, |threads| threads as usize))
}

/// Reads Java's properties for IPv4 and IPv6. As in Java, any other value means `false`.
pub fn ip_preference(keys: &mut Keys<'_>) -> IpPreference {
    let mut value = |key| keys.find(key).map(|entry| entry.value.to_ascii_lowercase());
    match (value("java.net.preferIPv4Stack").as_deref(), value("java.net.preferIPv6Addresses").as_deref()) {
        (Some("true"), _) => IpPreference::Ipv4Only,
        (_, Some("true")) => IpPreference::Ipv6First,
        (_, Some("system")) => IpPreference::System,
        _ => IpPreference::Ipv4First,
    }
}

/// Reads `observerMasterPort`.
pub fn observer_master_port(keys: &mut Keys<'_>) -> Result<Option<u16>, ConfigError> {
    let port = keys.number("observerMasterPort", -1..=i64::from(u16::MAX))?;
    let port = port.and_then(|port| u16::try_from(port).ok()).filter(|port| *port > 0);
    if let (Some(_), Some(entry)) = (port, keys.find("observerMasterPort")) {
        let note = "this setting does not reduce the leader's load. Zebu's followers only forward connections \
                    on this port to the leader, and Zebu's observers connect to the leader directly";
        keys.note(entry, note);
    }
    Ok(port)
}
