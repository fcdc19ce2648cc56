//! Finds `zoo.cfg` and its dynamic file by their content, since pasted text has no name.

use super::error::ImportError;
use std::path::Path;
use zebu_config_file::keys::bare;
use zebu_config_file::members::PREFIXES;
use zebu_config_file::properties::{self, Entry};
use zebu_config_file::text;
use zebu_core::collections::BTreeMap;

/// The largest file, in bytes.
pub const MAX_SIZE: usize = 1_000_000;

const MAX_ENTRIES: usize = 5000;

/// A `zoo.cfg` without members has at least one of these.
const USUAL_KEYS: [&str; 5] = ["tickTime", "dataDir", "clientPort", "secureClientPort", "dynamicConfigFile"];

pub(super) struct File<'a> {
    pub name: &'a str,
    pub text: String,
    /// Only the last entry of each key, as in the server.
    pub entries: Vec<Entry>,
    /// The line of each other entry, with that of the entry that counts.
    pub overridden: Vec<(usize, usize)>,
}

impl<'a> File<'a> {
    fn parse(name: &'a str, bytes: &[u8]) -> Result<File<'a>, ImportError> {
        if bytes.len() > MAX_SIZE {
            return Err(ImportError::TooLarge);
        }
        let mut entries = properties::parse(Path::new(name), bytes)?;
        if entries.len() > MAX_ENTRIES {
            return Err(ImportError::TooLarge);
        }

        let last: BTreeMap<String, usize> = entries.iter().map(|entry| (bare(&entry.key).into(), entry.line)).collect();
        let last_line = |entry: &Entry| last[bare(&entry.key)];
        let earlier = entries.extract_if(.., |entry| entry.line != last_line(entry));
        let overridden = earlier.map(|entry| (entry.line, last_line(&entry))).collect();
        Ok(File { name, text: text::decode(bytes), entries, overridden })
    }

    pub fn path(&self) -> &Path {
        Path::new(self.name)
    }

    pub fn has(&self, key: &str) -> bool {
        self.entries.iter().any(|entry| bare(&entry.key) == key)
    }

    /// Whether it is a dynamic file, or the output of the shell's command `config`.
    pub fn has_only_members(&self) -> bool {
        self.entries.iter().all(|entry| is_about_members(entry) || entry.key == "version")
    }

    fn has_settings(&self) -> bool {
        self.entries.iter().any(|entry| USUAL_KEYS.iter().any(|key| bare(&entry.key).eq_ignore_ascii_case(key)))
    }

    fn has_servers(&self) -> bool {
        self.entries.iter().any(|entry| bare(&entry.key).starts_with("server."))
    }
}

fn is_about_members(entry: &Entry) -> bool {
    PREFIXES.iter().any(|prefix| bare(&entry.key).starts_with(prefix))
}

/// `zoo.cfg`, and the files that may be its dynamic file. Others, such as `myid`, are left out.
pub(super) fn sort_out<'a>(files: &[(&'a str, &[u8])]) -> Result<(File<'a>, Vec<File<'a>>), ImportError> {
    let mut found = Vec::new();
    for (name, bytes) in files {
        let file = File::parse(name, bytes)?;
        if file.has_settings() || file.has_servers() {
            found.push(file);
        }
    }

    match (found.iter().position(|file| file.has("dynamicConfigFile")), found.len()) {
        (Some(index), _) => Ok((found.remove(index), found)),
        (None, 0) => Err(ImportError::NotAConfiguration),
        (None, 1) => Ok((found.remove(0), found)),
        (None, _) => Err(ImportError::SeveralConfigurations),
    }
}

/// The file with the name at the end of `path`, or else the only one.
pub(super) fn dynamic<'a>(path: &str, files: &'a [File<'a>]) -> Result<&'a File<'a>, ImportError> {
    let is_named = |file: &&File<'_>| file.name.rsplit(['/', '\\']).next() == path.rsplit(['/', '\\']).next();
    match (files.iter().find(is_named), files) {
        (Some(file), _) => Ok(file),
        (None, []) => Err(ImportError::NeedsDynamicFile),
        (None, [only]) if !only.has_settings() => Ok(only),
        (None, _) => Err(ImportError::SeveralConfigurations),
    }
}
