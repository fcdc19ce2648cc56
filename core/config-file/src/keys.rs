//! Typed access to the entries of a properties file, with errors that say what is allowed.

use crate::error::{Allowed, ConfigError};
use crate::mistakes;
use crate::properties::Entry;
use crate::usage::Usage;
use std::fmt::Display;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The allowed values of a time in milliseconds.
pub const MILLIS: RangeInclusive<i64> = 1..=i32::MAX as i64;

/// Converts milliseconds.
pub fn millis(ms: i64) -> Duration {
    Duration::from_millis(ms.unsigned_abs())
}

/// A key without the prefix of Apache's Java properties.
pub fn bare(key: &str) -> &str {
    key.strip_prefix("zookeeper.").unwrap_or(key)
}

/// Whether this key is ignored in another letter case, as in Apache's server. A line that has no effect there must not
/// open a port or delete data here.
pub fn needs_exact_case(key: &str) -> bool {
    key.ends_with("Port") || key.starts_with("autopurge.") || key.starts_with("znode.container.")
}

/// Whether an empty value of this key must not be taken for a missing line. Apache's server doesn't start with most of
/// them, and a default would move the data, drop a protection, or change the ensemble or the names of users.
pub fn needs_value(key: &str) -> bool {
    const KEYS: &str = "dataDir dataLogDir dynamicConfigFile clientPort secureClientPort tickTime initLimit syncLimit \
        standaloneEnabled reconfigEnabled sslQuorum portUnification quorum.auth.enableSasl \
        quorum.auth.learnerRequireSasl quorum.auth.serverRequireSasl sessionSecretFile security.auth_to_local";
    KEYS.split(' ').any(|name| name == key)
}

/// The host, or `None` if it means all addresses.
pub fn one_host(host: &str) -> Option<String> {
    match host {
        "0.0.0.0" | "::" | "*" => None,
        _ => Some(host.to_string()),
    }
}

/// The entries of a file, and which of them were read. Keys may have the prefix `zookeeper.`, as for Java properties.
pub struct Keys<'a> {
    file: &'a Path,
    entries: &'a [Entry],
    implied: &'a [Entry],
    usage: Usage,
}

impl<'a> Keys<'a> {
    /// The entries of `file`, none of them read yet.
    pub fn new(file: &'a Path, entries: &'a [Entry]) -> Keys<'a> {
        Keys { file, entries, implied: &[], usage: Usage::default() }
    }

    /// Records in `usage` which keys are read.
    pub fn recorded_in(self, usage: &Usage) -> Keys<'a> {
        Keys { usage: usage.clone(), ..self }
    }

    /// Sets entries that follow from others. They take precedence.
    pub fn imply(&mut self, entries: &'a [Entry]) {
        self.implied = entries;
    }

    /// The entry with this key. Templates leave a value empty if an option is off, so such an entry counts as missing,
    /// unless the key [`needs_value`].
    pub fn find(&mut self, key: &str) -> Option<&'a Entry> {
        let entry = self.find_even_if_empty(key)?;
        if entry.value.is_empty() && !needs_value(key) {
            self.note_empty(entry);
            return None;
        }
        Some(entry)
    }

    /// The entry with this key. If there are several, the last one, as in Apache's server. For a number, the key may
    /// have another letter case, unless it opens a port or deletes data.
    pub fn find_even_if_empty(&mut self, key: &str) -> Option<&'a Entry> {
        self.usage.add_key(key);
        if let Some(entry) = self.entries.iter().chain(self.implied).rfind(|entry| bare(&entry.key) == key) {
            return Some(entry);
        }
        if needs_exact_case(key) {
            return None;
        }
        self.find_number_in_other_case(key)
    }

    /// The last line of the file that has a number and this key in any letter case. It gets a warning.
    fn find_number_in_other_case(&self, key: &str) -> Option<&'a Entry> {
        let entry = self.entries.iter().rfind(|entry| {
            entry.is_in_file() && bare(&entry.key).eq_ignore_ascii_case(key) && entry.value.parse::<i64>().is_ok()
        })?;
        self.note(
            entry,
            format_args!("Zebu treats this key as {key}, but Apache ZooKeeper ignores it; correct the letter case"),
        );
        Some(entry)
    }

    /// All entries whose key starts with `prefix` and is longer, in the order of the file.
    pub fn with_prefix(&mut self, prefix: &str) -> Vec<&'a Entry> {
        let mut found = Vec::new();
        for entry in self.entries {
            let Some((start, rest)) = bare(&entry.key).split_at_checked(prefix.len()) else { continue };
            if start.eq_ignore_ascii_case(prefix) && !rest.is_empty() {
                // A key in another letter case is recorded too, so that its warning can name the right one.
                self.usage.add_key(&format!("{prefix}{rest}"));
                if start == prefix {
                    found.push(entry);
                }
            }
        }
        found
    }

    /// Like [`Keys::with_prefix`], but an entry with an empty value counts as missing.
    pub fn values_with_prefix(&mut self, prefix: &str) -> Vec<&'a Entry> {
        let mut found = Vec::new();
        for entry in self.with_prefix(prefix) {
            if entry.value.is_empty() {
                self.note_empty(entry);
            } else {
                found.push(entry);
            }
        }
        found
    }

    fn note_empty(&self, entry: &Entry) {
        self.note(entry, "the value is empty, so the setting counts as not set");
    }

    /// Warns that an entry doesn't take effect exactly as it is written.
    pub fn note(&self, entry: &Entry, note: impl Display) {
        self.usage.add_note(bare(&entry.key), note.to_string());
    }

    /// A count. As in Apache's server, a value below `least` is replaced by `instead`, with a warning.
    pub fn count(&mut self, key: &str, least: u32, instead: u32) -> Result<Option<u32>, ConfigError> {
        if let Some(entry) = self.find(key)
            && entry.value.parse::<i64>().is_ok_and(|number| number < least.into())
        {
            self.note(entry, format_args!("the value is below the minimum of {least}; using {instead} instead"));
            return Ok(Some(instead));
        }
        let number = self.number(key, least.into()..=i32::MAX.into())?;
        Ok(number.and_then(|number| u32::try_from(number).ok()))
    }

    /// An error for a wrong value.
    pub fn wrong(&self, entry: &Entry, allowed: impl Display) -> ConfigError {
        self.not_allowed(entry, Allowed::Described(allowed.to_string()))
    }

    fn not_allowed(&self, entry: &Entry, allowed: Allowed) -> ConfigError {
        ConfigError::Value {
            file: self.file.into(),
            line: entry.line,
            key: entry.key.clone(),
            value: entry.shown_value().into(),
            allowed: match mistakes::in_value(&entry.value) {
                Some(mistake) => Allowed::Described(format!("{allowed}, {mistake}")),
                None => allowed,
            },
        }
    }

    /// An error for a missing entry.
    pub fn missing(&self, key: &str, what: impl Display) -> ConfigError {
        ConfigError::Missing { file: self.file.into(), key: key.into(), what: what.to_string() }
    }

    /// An integer in the range `allowed`, in decimal, or in hexadecimal after `0x`.
    pub fn number(&mut self, key: &str, allowed: RangeInclusive<i64>) -> Result<Option<i64>, ConfigError> {
        let Some(entry) = self.find(key) else { return Ok(None) };
        let number = match entry.value.strip_prefix("0x").or_else(|| entry.value.strip_prefix("0X")) {
            Some(hex) => i64::from_str_radix(hex, 16),
            None => entry.value.parse(),
        };
        match number {
            Ok(number) if allowed.contains(&number) => Ok(Some(number)),
            _ => Err(self.not_allowed(entry, Allowed::Range { low: *allowed.start(), high: *allowed.end() })),
        }
    }

    /// A port to listen on. With 0, the system chooses one.
    pub fn port(&mut self, key: &str) -> Result<Option<u16>, ConfigError> {
        let port = self.number(key, 0..=i64::from(u16::MAX))?.map(|port| port as u16);
        if port == Some(0)
            && let Some(entry) = self.find(key)
        {
            self.note(entry, "0 does not turn the port off; it lets the server choose one, which the log names");
        }
        Ok(port)
    }

    /// A floating-point number.
    pub fn decimal(&mut self, key: &str) -> Result<Option<f64>, ConfigError> {
        let Some(entry) = self.find(key) else { return Ok(None) };
        match entry.value.parse::<f64>() {
            Ok(number) if number.is_finite() => Ok(Some(number)),
            _ => Err(self.wrong(entry, "a number such as 0.33")),
        }
    }

    /// The index of the value in `words`, ignoring case.
    pub fn word(&mut self, key: &str, words: &[&str]) -> Result<Option<usize>, ConfigError> {
        let Some(entry) = self.find(key) else { return Ok(None) };
        match words.iter().position(|w| entry.value.eq_ignore_ascii_case(w)) {
            Some(index) => Ok(Some(index)),
            None => Err(self.wrong(entry, words.join(" or "))),
        }
    }

    /// A host to listen on, without brackets; `Some(None)` for all addresses.
    pub fn host(&mut self, key: &str) -> Result<Option<Option<String>>, ConfigError> {
        let Some(entry) = self.find_even_if_empty(key) else { return Ok(None) };
        // With the default, the port would be open to the whole network.
        if entry.value.is_empty() {
            self.note(
                entry,
                "an empty address means 127.0.0.1, as in Apache ZooKeeper; write 0.0.0.0 for all addresses",
            );
            return Ok(Some(Some("127.0.0.1".into())));
        }
        if entry.value.contains(char::is_whitespace) {
            return Err(self.wrong(entry, "an address or a host name"));
        }
        Ok(Some(one_host(entry.value.trim_matches(['[', ']']))))
    }

    /// `true` or `false`.
    pub fn flag(&mut self, key: &str, default: bool) -> Result<bool, ConfigError> {
        Ok(self.word(key, &["false", "true"])?.map_or(default, |index| index == 1))
    }

    /// A path, which can't be empty.
    pub fn path(&mut self, key: &str) -> Result<Option<PathBuf>, ConfigError> {
        match self.find(key) {
            Some(entry) if entry.value.is_empty() => Err(self.wrong(entry, "the path of a directory")),
            Some(entry) => Ok(Some(PathBuf::from(&entry.value))),
            None => Ok(None),
        }
    }
}
