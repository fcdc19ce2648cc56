//! Tests with an empty value for each key, as templates write it for an option that is off.

use super::apache_keys::{LENIENT_SWITCHES, UNREAD};
use super::switch_tests::{findings_about, keys_of_the_parser};
use super::*;
use std::collections::BTreeSet;
use std::fs;

const ALONE: &str = "dataDir=/tmp/zebu-config-test\nclientPort=2181\n";

const ADDRESSES: [&str; 4] =
    ["clientPortAddress", "secureClientPortAddress", "admin.serverAddress", "metricsProvider.httpHost"];

/// The keys that need a value. Apache's server doesn't start without one either, except for the directories, where it
/// uses `/`, and the last key, which only Zebu has.
const REFUSED: &str = "dataDir dataLogDir dynamicConfigFile clientPort secureClientPort tickTime initLimit syncLimit \
    standaloneEnabled reconfigEnabled sslQuorum portUnification quorum.auth.enableSasl quorum.auth.learnerRequireSasl \
    quorum.auth.serverRequireSasl sessionSecretFile";

/// These, and the switches that an empty value would leave without their protection.
fn needs_value(key: &str) -> bool {
    REFUSED.split_whitespace().any(|name| name == key) || protections::SWITCHES.contains(&(key, true))
}

fn all_keys() -> BTreeSet<String> {
    let mut keys = keys_of_the_parser();
    keys.extend(["authProvider.1", "superUser.1"].map(String::from));
    keys.extend(UNREAD.iter().flat_map(|(names, ..)| names.split_whitespace()).map(|name| name.replace('*', "x")));
    keys
}

/// The settings of a server with these further lines, as a text that can be compared.
fn settings_with(lines: &str) -> String {
    let cfg = ZooCfg::from_bytes(Path::new("zoo.cfg"), format!("{ALONE}{lines}").as_bytes()).expect(lines);
    format!("{:?}", ZooCfg { shown: String::new(), properties: Vec::new(), remarks: Vec::new(), ..cfg })
}

/// The value for which an empty one stands; `None` for the default.
fn meaning(key: &str) -> Option<&'static str> {
    if key == "admin.enableServer" {
        Some("true")
    } else if key == "admin.restore.enabled" || LENIENT_SWITCHES.split_whitespace().any(|name| name == key) {
        Some("false")
    } else if ADDRESSES.contains(&key) {
        Some("127.0.0.1")
    } else {
        None
    }
}

#[test]
fn only_few_keys_need_a_value_in_the_file_or_as_a_property() {
    for key in all_keys() {
        if needs_value(&key) {
            ZooCfg::from_bytes(Path::new("zoo.cfg"), format!("{ALONE}{key}=").as_bytes()).expect_err(&key);
            continue;
        }
        for finding in findings_about(&key, "") {
            assert_ne!(finding.verdict, SettingVerdict::Refused, "{finding:?}");
        }
    }
}

#[test]
fn an_empty_value_has_the_meaning_that_apache_gives_it() {
    // The second start makes the settings of TLS and of the metrics count.
    let everything_on = "secureClientPort=2281\nssl.keyStore.location=/k.pem\nssl.trustStore.location=/t.pem\n\
        portUnification=true\nssl.quorum.keyStore.location=/k.pem\nssl.quorum.trustStore.location=/t.pem\n\
        metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider\n";
    for start in ["", everything_on] {
        for key in all_keys() {
            if needs_value(&key) || start.contains(&format!("{key}=")) {
                continue;
            }
            let same = meaning(&key).map_or(String::new(), |value| format!("{key}={value}"));
            assert_eq!(settings_with(&format!("{start}{key}=")), settings_with(&format!("{start}{same}")), "{key}");
        }
    }
}

#[test]
fn an_empty_value_gets_one_warning_with_its_meaning() {
    for (key, reason) in [
        ("authProvider.1", "the value is empty, so the setting counts as not set"),
        ("snapCount", "the value is empty, so the setting counts as not set"),
        ("extendedTypesEnabled", "an empty value means false here, as in Apache ZooKeeper"),
        ("clientPortAddress", "an empty address means 127.0.0.1, as in Apache ZooKeeper"),
    ] {
        for finding in findings_about(key, "") {
            assert!(finding.verdict == SettingVerdict::Adjusted && finding.reason.starts_with(reason), "{finding:?}");
        }
    }
}

#[test]
fn parts_of_a_server_line_may_be_left_empty_in_both_files() {
    let dir = tempfile::tempdir().expect("a folder");
    fs::write(dir.path().join("myid"), "1").expect("written");
    let members = "server.1=a:1:2:participant;\nserver.2=b:1:2:;3;\ngroup.1=1:2:\n";
    let dynamic = dir.path().join("zoo.cfg.dynamic");
    fs::write(&dynamic, members).expect("written");

    for lines in [members.to_string(), format!("dynamicConfigFile={}", dynamic.display())] {
        let text = format!("dataDir={}\ninitLimit=10\nsyncLimit=5\n{lines}", dir.path().display());
        let cfg = ZooCfg::from_bytes(&dir.path().join("zoo.cfg"), text.as_bytes()).expect(&lines);
        let expected = "server.1=a:1:2:participant\nserver.2=b:1:2:participant;0.0.0.0:3\ngroup.1=1:2\n";
        assert!(cfg.ensemble.text().starts_with(expected), "{}", cfg.ensemble.text());
    }
}
