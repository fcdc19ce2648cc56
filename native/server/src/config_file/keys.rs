//! `Keys` is what the modules of this folder read their settings from. It adds Java properties and Apache's rules for
//! switches to the entries of the crate `zebu-config-file`.

use super::apache_keys;
use super::error::ConfigError;
use super::properties::Entry;
use super::system_properties::SystemProperties;
use super::usage::Usage;
use std::ops::{Deref, DerefMut};
use std::path::Path;
use zebu_config_file::keys::Keys as Entries;

pub use zebu_config_file::keys::{MILLIS, bare, millis, needs_exact_case, one_host};

/// The range of Java's `int`, which Apache's server uses for most numbers.
pub const MIN_INT: i64 = i32::MIN as i64;
pub const MAX_INT: i64 = i32::MAX as i64;

/// The largest value of a key that ends in `InKb`.
pub const MAX_SIZE_KIB: i64 = 1 << 40;

/// Words that people write for on and off.
pub const ON_WORDS: [&str; 5] = ["true", "yes", "y", "on", "1"];
pub const OFF_WORDS: [&str; 5] = ["false", "no", "n", "off", "0"];

/// What the settings are read from.
pub struct Keys<'a> {
    entries: Entries<'a>,
    /// The values for `${name}` in the JAAS file and its path.
    pub properties: SystemProperties,
}

impl<'a> Keys<'a> {
    /// The entries of `file`, without properties.
    pub fn new(file: &'a Path, entries: &'a [Entry]) -> Keys<'a> {
        Keys { entries: Entries::new(file, entries), properties: SystemProperties::default() }
    }

    /// Records in `usage` which keys are read.
    pub fn recorded_in(self, usage: &Usage) -> Keys<'a> {
        Keys { entries: self.entries.recorded_in(usage), ..self }
    }

    /// `true` or `false`. Any other word is refused, except for [`apache_keys::LENIENT_SWITCHES`]. There it has the
    /// meaning that Apache's server gives it, with a warning, and so has an empty value. A server has refused doubtful
    /// values of its protections before: see `protections.rs`.
    pub fn flag(&mut self, key: &str, default: bool) -> Result<bool, ConfigError> {
        if let Some(entry) = self.find_even_if_empty(key)
            && (is_switch_word(entry) || entry.value.is_empty())
            && !is_one_of(entry, &["true", "false"])
            && let Some(meaning) = apache_keys::meaning_of_other_words(key)
        {
            self.note_meaning(entry, &meaning.to_string(), &(!meaning).to_string());
            return Ok(meaning);
        }
        self.entries.flag(key, default)
    }

    /// `true` or `false`, for a switch that has a third meaning if it is not set. Any other word is refused.
    pub fn optional_flag(&mut self, key: &str) -> Result<Option<bool>, ConfigError> {
        Ok(self.one_of(key, &["false", "true"])?.map(|word| word == "true"))
    }

    /// The one of `words` that the value is, ignoring case.
    pub fn one_of(&mut self, key: &str, words: &[&'static str]) -> Result<Option<&'static str>, ConfigError> {
        Ok(self.word(key, words)?.and_then(|index| words.get(index).copied()))
    }

    /// A number from `least` to [`MAX_INT`].
    pub fn at_least(&mut self, key: &str, least: i64) -> Result<Option<i64>, ConfigError> {
        self.number(key, least..=MAX_INT)
    }

    /// Reads a switch whose values are `yes` and `no`. As in Apache's server, only the exact opposite of the default
    /// changes it: `forceSync=no` turns syncs off, but `forceSync=false` leaves them on, with a warning. Zebu's own
    /// switches use `flag`.
    pub fn yes_or_no(&mut self, key: &str, default: bool) -> Result<bool, ConfigError> {
        let Some(entry) = self.find(key) else { return Ok(default) };
        if !is_switch_word(entry) {
            return Err(self.wrong(entry, "no or yes"));
        }
        if entry.value == yes_or_no(!default) {
            return Ok(!default);
        }

        let looks_on = is_one_of(entry, &ON_WORDS);
        if looks_on != default {
            self.note_meaning(entry, yes_or_no(default), yes_or_no(!default));
        }
        Ok(default)
    }

    fn note_meaning(&self, entry: &Entry, meaning: &str, other: &str) {
        let key = bare(&entry.key);
        let value = if entry.value.is_empty() { "an empty value" } else { &entry.value };
        let note = format_args!(
            "{value} means {meaning} here, as in Apache ZooKeeper; write {key}={meaning} to keep that, or {key}={other} \
             to change it"
        );
        self.note(entry, note);
    }
}

/// An error for a setting of Apache's server that Zebu lacks.
pub fn unsupported(file: &Path, entry: &Entry, what: String) -> ConfigError {
    ConfigError::Unsupported {
        file: file.into(),
        line: entry.line,
        key: entry.key.clone(),
        value: entry.shown_value().into(),
        what,
    }
}

fn yes_or_no(is_on: bool) -> &'static str {
    if is_on { "yes" } else { "no" }
}

fn is_switch_word(entry: &Entry) -> bool {
    is_one_of(entry, &ON_WORDS) || is_one_of(entry, &OFF_WORDS)
}

/// Whether the value is one of these words, ignoring case.
pub fn is_one_of(entry: &Entry, words: &[&str]) -> bool {
    words.iter().any(|word| entry.value.eq_ignore_ascii_case(word))
}

impl<'a> Deref for Keys<'a> {
    type Target = Entries<'a>;

    fn deref(&self) -> &Entries<'a> {
        &self.entries
    }
}

impl DerefMut for Keys<'_> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.entries
    }
}
