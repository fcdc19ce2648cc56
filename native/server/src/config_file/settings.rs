//! Merges the entries of `zoo.cfg` and Java properties into one list, with the precedence of Apache's server.

use super::apache_keys::{has_no_prefix, is_file_only, is_file_only_protection};
use super::finding::{Finding, SettingVerdict};
use super::java::Property;
use super::keys::bare;
use super::origin::Origin;
use super::properties::Entry;
use std::collections::BTreeMap;
use std::path::Path;

/// An entry of `zoo.cfg` or a Java property.
#[derive(Debug)]
pub struct Setting {
    /// What the parser gets.
    pub entry: Entry,
    /// Where it was written.
    pub origin: Origin,
    /// Whether the parser gets it.
    pub state: State,
}

/// Whether the parser gets a setting.
#[derive(Debug, PartialEq, Eq)]
pub enum State {
    /// It does.
    Active,
    /// No: the value is uncertain for this reason.
    Uncertain(String),
    /// No: it is a Java property that Apache's server doesn't read.
    Foreign,
    /// No: it already has this verdict.
    Decided(SettingVerdict, String),
}

impl Setting {
    /// Its key without a prefix.
    pub fn key(&self) -> &str {
        bare(&self.entry.key)
    }

    /// A finding about it. `key` is the key as the parser knows it. Without one the value is left out, since it may be
    /// a password under an unknown name.
    pub fn finding(&self, key: Option<&str>, verdict: SettingVerdict, reason: String) -> Finding {
        let name = format!("{}{}", if self.entry.is_in_file() { "" } else { "-D" }, self.entry.key);
        let applies = matches!(verdict, SettingVerdict::Supported | SettingVerdict::Adjusted);
        let other = key.filter(|key| applies && *key != name).map(String::from);
        let setting = if key.is_some() { format!("{name}={}", self.entry.shown_value()) } else { name };
        Finding { origin: self.origin.clone(), setting, key: other, verdict, reason }
    }

    /// The setting with the highest rank counts. In Apache's server a line of `zoo.cfg` replaces the property
    /// `zookeeper.<key>`, so it can't replace properties with other names.
    fn rank(&self, has_property: bool) -> u8 {
        let replaces = self.key() == self.entry.key && !has_no_prefix(self.key());
        match (self.entry.is_in_file(), has_property && replaces) {
            (true, true) => 2,
            (false, _) => 1,
            (true, false) => 0,
        }
    }
}

/// All settings. At most one for each key is active.
pub fn merge(file: &Path, entries: Vec<Entry>, properties: Vec<Property>) -> Vec<Setting> {
    let properties: Vec<Setting> = properties.into_iter().map(|property| of_property(property, &entries)).collect();
    let counts = |setting: &Setting| matches!(setting.state, State::Active | State::Uncertain(_));
    let property_keys: Vec<String> = properties.iter().filter(|s| counts(s)).map(|s| s.key().into()).collect();
    let of_entry =
        |entry: Entry| Setting { origin: Origin::File(file.into(), entry.line), entry, state: State::Active };
    let mut all: Vec<Setting> = entries.into_iter().map(of_entry).chain(properties).collect();
    let mut winners = BTreeMap::new();
    for (index, setting) in all.iter().enumerate().filter(|(_, setting)| counts(setting)) {
        let rank = setting.rank(property_keys.iter().any(|key| key == setting.key()));
        if winners.get(setting.key()).is_none_or(|(best, _, _)| rank >= *best) {
            winners.insert(setting.key().to_string(), (rank, index, setting.origin.clone()));
        }
    }
    for (index, setting) in all.iter_mut().enumerate().filter(|(_, setting)| counts(setting)) {
        if let Some((.., origin)) = winners.get(setting.key()).filter(|(_, winner, _)| *winner != index) {
            setting.state = State::Decided(SettingVerdict::Overridden, format!("{origin} takes precedence"));
        }
        // Container images copy this value from a variable, often with its quotes. No word contains a quote.
        if setting.key() == "4lw.commands.whitelist" {
            setting.entry.value.retain(|c| c != '"' && c != '\'');
        }
    }
    all
}

/// A property that has no effect in Apache's server must have none here: a replaced server would behave differently.
fn of_property(Property { origin, name, value, doubt }: Property, entries: &[Entry]) -> Setting {
    let key = bare(&name);
    let state = if is_file_only(key) {
        let is_promise = is_file_only_protection(key) && value.eq_ignore_ascii_case("true");
        let verdict = match (entries.iter().any(|entry| bare(&entry.key) == key), is_promise) {
            (true, _) => SettingVerdict::Overridden,
            (false, true) => SettingVerdict::Refused,
            (false, false) => SettingVerdict::Ignored,
        };
        State::Decided(verdict, format!("{key} is only read from zoo.cfg, as in Apache's server; set it there"))
    } else if let Some(doubt) = doubt.clone().filter(|_| name.starts_with("java.net.preferIPv")) {
        // Without it, the server uses both families.
        State::Decided(SettingVerdict::Ignored, doubt)
    } else if has_no_prefix(key) == (key == name) || key == "fsync.warningthresholdms" {
        doubt.map_or(State::Active, State::Uncertain)
    } else {
        State::Foreign
    };
    Setting { entry: Entry { line: 0, key: name, value }, origin, state }
}
