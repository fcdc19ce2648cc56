//! Tests over all switches. The parser itself tells which keys these are.

use super::apache_keys::{LENIENT_SWITCHES, has_no_prefix, is_file_only};
use super::keys::Keys;
use super::members::IdSource;
use super::properties::Entry;
use super::system_properties::SystemProperties;
use super::usage::Usage;
use super::*;
use std::collections::{BTreeMap, BTreeSet};

const ALONE: &str = "dataDir=/tmp/zebu-config-test\nclientPort=2181\n";

/// The words for on and off, other than `true` and `false`.
const ON_WORDS: [&str; 5] = ["yes", "YES", "y", "on", "1"];
const OFF_WORDS: [&str; 4] = ["no", "n", "off", "0"];

/// The keys that the parser asks for in every file.
pub fn keys_of_the_parser() -> BTreeSet<String> {
    let file = Path::new("zoo.cfg");
    let entries = properties::parse(file, ALONE.as_bytes()).expect("valid");
    let usage = Usage::default();
    parse::parse(file, &entries, &SystemProperties::default(), &usage, IdSource::MyId).expect("valid");

    // The record lists its keys only when it is printed.
    let printed = format!("{usage:?}");
    printed.split('"').filter_map(|text| usage.spelling(text)).collect()
}

/// The keys for which the parser asks for these words if it gets another value.
fn switches_with(words: &str) -> BTreeSet<String> {
    let asks_for_words = |key: &String| {
        let result = ZooCfg::from_bytes(Path::new("zoo.cfg"), format!("{ALONE}{key}=maybe").as_bytes());
        matches!(result, Err(ConfigError::Value { allowed, .. }) if allowed.to_string().starts_with(words))
    };
    keys_of_the_parser().into_iter().filter(asks_for_words).collect()
}

/// The findings about `key=value` in each place where the key counts: `zoo.cfg`, the option `-D`, and `JVMFLAGS`.
pub fn findings_about(key: &str, value: &str) -> Vec<JudgedSetting> {
    let dir = tempfile::tempdir().expect("a folder");
    let file = dir.path().join("zoo.cfg");
    let last_finding = |text: &str, properties: Vec<String>, environment: BTreeMap<String, String>| {
        let args = JavaArgs { properties, ignore_java_env: false };
        let java = JavaSettings::read(&file, &args, environment).expect("no scripts");
        ZooCfg::review_bytes(&file, text.as_bytes(), java).expect("readable").findings.pop().expect("a finding")
    };

    let mut findings = vec![last_finding(&format!("{ALONE}{key}={value}"), Vec::new(), BTreeMap::new())];
    if !is_file_only(key) {
        let prefix = if has_no_prefix(key) { "" } else { "zookeeper." };
        let property = format!("{prefix}{key}={value}");
        findings.push(last_finding(ALONE, Vec::new(), [("JVMFLAGS".into(), format!("-D{property}"))].into()));
        findings.push(last_finding(ALONE, vec![property], BTreeMap::new()));
    }
    findings
}

/// The switches for which a misunderstood word opens nothing: it leaves a feature off, or a door shut.
const HARMLESS: &str = "admin.portUnification admin.snapshot.enabled allowSaslFailedClients client.portUnification \
    connection_throttle_weight_enabled datadir.autocreate db.autocreate DigestAuthenticationProvider.enabled \
    emulate353TTLNodes enableEagerACLCheck extendedTypesEnabled multiAddress.enabled readonlymode.enabled \
    request_throttle_drop_stale snapshot.trust.empty ssl.allowReverseDnsLookup ssl.quorum.allowReverseDnsLookup";

#[test]
fn no_doubtful_value_of_any_switch_turns_a_protection_off() {
    let switches = switches_with("false or true");
    let lenient: BTreeSet<String> = LENIENT_SWITCHES.split_whitespace().map(String::from).collect();
    assert!(lenient.is_subset(&switches), "not switches: {:?}", lenient.difference(&switches));
    for own in ["busyPoll", "admin.checkEveryAcl"] {
        assert!(switches.contains(own) && !lenient.contains(own), "{own}");
    }

    for key in &switches {
        let meaning = key == "admin.enableServer";
        let is_harmless = HARMLESS.split_whitespace().any(|name| name == key);
        for word in ON_WORDS.into_iter().chain(OFF_WORDS).chain([""]) {
            let is_as_meant = if meaning { !OFF_WORDS.contains(&word) } else { OFF_WORDS.contains(&word) };
            let (verdict, reason) = if !lenient.contains(key) {
                // `empty_value_tests.rs` has the empty values of these.
                if word.is_empty() {
                    continue;
                }
                (SettingVerdict::Refused, "it must be false or true".into())
            } else if is_harmless || is_as_meant {
                (SettingVerdict::Adjusted, format!("means {meaning} here, as in Apache ZooKeeper"))
            } else {
                (SettingVerdict::Refused, format!("write {key}={meaning} to keep that"))
            };
            for finding in findings_about(key, word) {
                assert!(finding.verdict == verdict && finding.reason.contains(&reason), "{key}={word}: {finding:?}");
            }
        }
    }
}

#[test]
fn only_three_switches_of_apache_take_yes_or_no() {
    assert_eq!(Vec::from_iter(switches_with("no or yes")), ["forceSync", "leaderServes", "skipACL"]);
}

#[test]
fn a_new_switch_never_reads_yes_as_false() {
    for key in ["newSwitch", "admin.newSwitch", "ssl.newSwitch"] {
        let entries = [Entry { line: 1, key: key.into(), value: "yes".into() }];
        let error = Keys::new(Path::new("zoo.cfg"), &entries).flag(key, false).expect_err(key).to_string();
        assert!(error.ends_with("must be false or true"), "{error}");
    }
}
