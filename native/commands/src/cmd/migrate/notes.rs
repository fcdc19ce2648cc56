//! What changes for clients and for monitoring when Zebu replaces a server of Apache ZooKeeper.

use super::running::Apache;
use std::path::Path;
use zebu_protocol::config::LocalSessions;
use zebu_server::config_file::{AuditTarget, JudgedSetting, SettingVerdict, ZooCfg};

/// What changes for the clients of this version of Apache's server, and for the other servers.
pub fn for_clients(apache: &Apache, cfg: &ZooCfg) -> Vec<String> {
    let mut notes = Vec::new();
    if !apache.numbers().is_some_and(|version| checks_acl_for_exists(&version)) {
        notes.push(
            "Zebu answers as Apache ZooKeeper 3.9 does. Unlike older versions, it needs the permission READ for \
             `exists`. So a client with a chroot or a namespace must be allowed to read each of its parents. See \
             \"Differences\" in docs/clients.md.",
        );
    }
    if cfg.service.local_sessions != LocalSessions::Off {
        notes.push("Local sessions end when their server stops.");
    }
    if cfg.observer_master_port.is_some() {
        notes.push("Zebu's observers connect to the leader's quorum port, not to observerMasterPort. Firewalls must allow that.");
    }
    notes.into_iter().map(String::from).collect()
}

/// Apache ZooKeeper does so since 3.8.4 and 3.9.2.
fn checks_acl_for_exists(version: &[u32]) -> bool {
    match version {
        [3, 8, patch, ..] => *patch >= 4,
        other => other >= &[3, 9, 2][..],
    }
}

/// The line without which health checks would fail after the migration, if there is one.
pub fn missing_whitelist(apache: &Apache, findings: &[JudgedSetting]) -> Option<String> {
    if !apache.is_before([3, 5]) || is_set(findings, "4lw.commands.whitelist") {
        return None;
    }
    let what = "by default ZooKeeper 3.4 answers four-letter words such as ruok and mntr, but Zebu only srvr. Add \
                4lw.commands.whitelist=conf,cons,crst,dump,envi,isro,mntr,ruok,srst,srvr,stat,wchs to zoo.cfg";
    Some(what.into())
}

/// What of the monitoring ends or moves. `findings` are those of the review.
pub fn for_monitoring(apache: &Apache, cfg: &ZooCfg, findings: &[JudgedSetting], log: Option<&Path>) -> Vec<String> {
    let mut notes = vec![jmx(findings)];

    if cfg.prometheus.is_some() {
        notes.push(
            "Prometheus keeps its port, but not the metrics jvm_* and those of Apache's internal threads, queues and \
             caches. Their panels stay empty, and their alerts, such as those on Java's memory, never fire. See \"From \
             JMX\" in docs/monitoring.md for what to use instead."
                .into(),
        );
    } else if apache.lacks_prometheus {
        let note = "This installation of Apache's server lacks the provider for Prometheus, and doesn't start with it. \
                    Set metricsProvider.className only for Zebu.";
        notes.push(note.into());
    }
    notes.extend(admin_server(apache, cfg, findings));
    if !apache.lacks_admin_server && cfg.admin.as_ref().is_some_and(|admin| admin.check_every_acl.is_none()) {
        let note = "If znodes are protected, the AdminServer's dump and watches leave them out, and its snapshot \
                    needs a login that may read them all. To keep them open as in Apache's server, set admin.checkEveryAcl=false.";
        notes.push(note.into());
    }

    let place = log.map_or("standard error".into(), |file| file.display().to_string());
    notes.push(format!("Zebu logs other lines, to {place}. The settings of Logback or Log4j have no effect."));
    if cfg.audit == Some(AuditTarget::StandardError) {
        notes.push("The audit log goes into the server's log. To keep it in a file of its own, set audit.file.".into());
    }
    notes
}

fn admin_server(apache: &Apache, cfg: &ZooCfg, findings: &[JudgedSetting]) -> Option<String> {
    let port = cfg.admin.as_ref()?.port;
    if apache.lacks_admin_server {
        Some(format!(
            "Unlike this server, Zebu opens an AdminServer on port {port}, which `zebu backup` uses. To do without, \
             set admin.enableServer=false."
        ))
    } else if is_set(findings, "admin.serverAddress") {
        None
    } else {
        Some(format!(
            "The AdminServer on port {port} moves from all addresses to 127.0.0.1. If other machines use it, set \
             admin.serverAddress=0.0.0.0."
        ))
    }
}

fn jmx(findings: &[JudgedSetting]) -> String {
    let ending: Vec<&str> =
        findings.iter().filter(|it| it.monitors_with_java()).map(|it| it.setting.as_str()).collect();
    if ending.is_empty() {
        return "No JMX port and no agent is set. A collector that attaches to the Java process will find none.".into();
    }
    format!(
        "JMX and agents end, with their metrics and alerts: {}. \"From JMX\" in docs/monitoring.md has their replacements.",
        ending.join(", ")
    )
}

/// Whether a setting with this key takes effect.
pub fn is_set(findings: &[JudgedSetting], key: &str) -> bool {
    findings.iter().any(|finding| {
        let written_key = finding.setting.split('=').next();
        let applies = matches!(finding.verdict, SettingVerdict::Supported | SettingVerdict::Adjusted);
        applies && finding.key.as_deref().or(written_key) == Some(key)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_newer_versions_check_the_acl_for_exists() {
        for version in [[3, 4, 14], [3, 6, 3], [3, 8, 0], [3, 9, 1]] {
            assert!(!checks_acl_for_exists(&version), "{version:?}");
        }
        for version in [[3, 8, 4], [3, 9, 2], [3, 10, 0], [4, 0, 0]] {
            assert!(checks_acl_for_exists(&version), "{version:?}");
        }
    }

    #[test]
    fn only_3_4_has_another_default_for_the_whitelist() {
        let is_missing = |version: Option<&str>| {
            missing_whitelist(&Apache { version: version.map(String::from), ..Apache::default() }, &[]).is_some()
        };
        assert_eq!([Some("3.4.14"), Some("3.5.9"), None].map(is_missing), [true, false, false]);
    }
}
