//! The entries of `zoo.cfg`, together with the Java properties that only a real server has.

use super::properties::Entry;
use super::system_properties::SystemProperties;
use super::usage::Usage;
use std::ops::{Deref, DerefMut};
use std::path::Path;
use zebu_config_file::keys::Keys as Entries;

pub use zebu_config_file::keys::{MILLIS, bare, millis, needs_exact_case, one_host};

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
