//! Merges the entries of `zoo.cfg` and Java properties into one list, with the precedence of Apache's server.

use super::apache_keys::{has_no_prefix, is_file_only, is_file_only_protection};
use super::java::Property;
use super::keys::bare;
use super::origin::Origin;
use super::properties::Entry;
use super::verdict::{JudgedSetting, SettingVerdict};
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
    pub state: SettingState,
}

/// Whether the parser gets a setting.
#[derive(Debug, PartialEq, Eq)]
pub enum SettingState {
    /// The parser gets the setting.
    Active,
    /// Withheld: Zebu can't be sure of the value, for this reason.
    Uncertain(String),
    /// Withheld: it is a Java property that Apache's server doesn't read.
    Foreign,
    /// Withheld: it already has this verdict, with this reason.
    Decided(SettingVerdict, String),
}

impl Setting {
    /// Its key without a prefix.
    pub fn key(&self) -> &str {
        bare(&self.entry.key)
    }

    /// Its key as it was written, with `-D` for a Java property.
    pub fn written_key(&self) -> String {
        let option = if self.entry.is_in_file() { "" } else { "-D" };
        format!("{option}{}", self.entry.key)
    }

    /// A finding about it. `known` is the key as the parser knows it.
    pub fn finding(&self, known: Option<&str>, verdict: SettingVerdict, reason: String) -> JudgedSetting {
        let written = self.written_key();
        // The value is left out, since it may be a password under an unknown name.
        let Some(known) = known else { return JudgedSetting::new(self.origin.clone(), written, verdict, reason) };

        let setting = format!("{written}={}", self.entry.shown_value());
        let mut finding = JudgedSetting::new(self.origin.clone(), setting, verdict, reason);
        let applies = matches!(verdict, SettingVerdict::Supported | SettingVerdict::Adjusted);
        if applies && known != written {
            finding.key = Some(known.into());
        }
        finding
    }

    /// Whether it can take precedence over another setting with the same key.
    fn competes(&self) -> bool {
        matches!(self.state, SettingState::Active | SettingState::Uncertain(_))
    }

    /// Its precedence over other settings with the same key. `property_keys` are the keys of the Java properties for
    /// which `competes` is true.
    fn rank(&self, property_keys: &[String]) -> Rank {
        if !self.entry.is_in_file() {
            return Rank::Property;
        }

        // In Apache's server a line of `zoo.cfg` replaces the property `zookeeper.<key>`, so it can't replace
        // properties with other names.
        let can_replace = self.key() == self.entry.key && !has_no_prefix(self.key());
        let has_property = property_keys.iter().any(|key| key == self.key());
        if can_replace && has_property { Rank::LineThatReplacesProperty } else { Rank::Line }
    }
}

/// Of the settings with one key, the last one with the highest rank counts.
#[derive(PartialEq, PartialOrd)]
enum Rank {
    Line,
    Property,
    LineThatReplacesProperty,
}

/// The setting that counts for a key.
struct Winner {
    rank: Rank,
    index: usize,
    origin: Origin,
}

/// All settings. At most one for each key is active.
pub fn merge(file: &Path, entries: Vec<Entry>, properties: Vec<Property>) -> Vec<Setting> {
    let properties: Vec<Setting> = properties.into_iter().map(|property| of_property(property, &entries)).collect();
    let lines = entries.into_iter().map(|entry| of_line(file, entry));
    let mut all: Vec<Setting> = lines.chain(properties).collect();

    let winners = winners(&all);
    for (index, setting) in all.iter_mut().enumerate().filter(|(_, setting)| setting.competes()) {
        if let Some(winner) = winners.get(setting.key())
            && winner.index != index
        {
            setting.state =
                SettingState::Decided(SettingVerdict::Overridden, format!("{} takes precedence", winner.origin));
        }
        // Container images copy this value from a variable, often with its quotes. No word contains a quote.
        if setting.key() == "4lw.commands.whitelist" {
            setting.entry.value.retain(|c| c != '"' && c != '\'');
        }
    }
    all
}

fn winners(all: &[Setting]) -> BTreeMap<String, Winner> {
    let properties = all.iter().filter(|setting| setting.competes() && !setting.entry.is_in_file());
    let property_keys: Vec<String> = properties.map(|setting| setting.key().into()).collect();

    let mut winners: BTreeMap<String, Winner> = BTreeMap::new();
    for (index, setting) in all.iter().enumerate().filter(|(_, setting)| setting.competes()) {
        let rank = setting.rank(&property_keys);
        if winners.get(setting.key()).is_none_or(|best| rank >= best.rank) {
            winners.insert(setting.key().into(), Winner { rank, index, origin: setting.origin.clone() });
        }
    }
    winners
}

fn of_line(file: &Path, entry: Entry) -> Setting {
    Setting { origin: Origin::File(file.into(), entry.line), entry, state: SettingState::Active }
}

fn of_property(property: Property, entries: &[Entry]) -> Setting {
    let state = state_of_property(&property, entries);
    let entry = Entry { line: 0, key: property.name, value: property.value };
    Setting { entry, origin: property.origin, state }
}

/// Whether the parser gets a Java property. A property that has no effect in Apache's server must have none in Zebu.
/// Otherwise a server would change its behaviour when Zebu replaces Apache's.
fn state_of_property(Property { name, value, doubt, .. }: &Property, entries: &[Entry]) -> SettingState {
    let key = bare(name);
    // These are properties for Kerberos, and no members.
    if matches!(key, "server.realm" | "server.principal") {
        return SettingState::Foreign;
    }
    if is_file_only(key) {
        let verdict = if entries.iter().any(|entry| bare(&entry.key) == key) {
            SettingVerdict::Overridden
        } else if is_file_only_protection(key) && value.eq_ignore_ascii_case("true") {
            // The operator expects a protection that the server would not have.
            SettingVerdict::Refused
        } else {
            SettingVerdict::Ignored
        };
        return SettingState::Decided(
            verdict,
            format!("{key} is only read from zoo.cfg, as in Apache's server; set it there"),
        );
    }

    let has_prefix = key != name;
    let needs_prefix = !has_no_prefix(key);
    let is_read_by_apache = has_prefix == needs_prefix || key == "fsync.warningthresholdms";
    if !is_read_by_apache {
        return SettingState::Foreign;
    }

    match doubt {
        None => SettingState::Active,
        // An uncertain value is only ignored here. Without the property, the server uses both IPv4 and IPv6.
        Some(doubt) if name.starts_with("java.net.preferIPv") => {
            SettingState::Decided(SettingVerdict::Ignored, doubt.clone())
        }
        // Without this one, digest logins count only in UTF-8.
        Some(doubt) if name == "file.encoding" => SettingState::Decided(SettingVerdict::Ignored, doubt.clone()),
        Some(doubt) => SettingState::Uncertain(doubt.clone()),
    }
}
