//! Runs the parser over all settings, and derives a verdict for each from what the parser did with it.
//!
//! The parser stops at its first error. To find all errors, it runs again without the setting that it refused.

use super::apache_keys;
use super::error::ConfigError;
use super::jaas;
use super::java::{IGNORE_HINT, JavaSettings};
use super::keys::{bare, needs_exact_case};
use super::members::IdSource;
use super::mistakes;
use super::origin::Origin;
use super::properties::Entry;
use super::protections;
use super::settings::{self, Setting, SettingState};
use super::usage::Usage;
use super::verdict::{JudgedSetting, SettingVerdict};
use std::path::Path;
use zebu_config_file::spelling;

/// Values with which the parser can continue after a required key was missing.
const PLACEHOLDERS: [(&str, &str); 4] =
    [("dataDir", "/"), ("clientPort", "2181"), ("initLimit", "1"), ("syncLimit", "1")];

/// A configuration with the verdicts for its settings.
#[derive(Debug)]
pub struct Review<T> {
    /// The configuration, or the first reason why a server doesn't start with it.
    pub result: Result<T, ConfigError>,
    /// One finding for each setting, by source and line.
    pub findings: Vec<JudgedSetting>,
    /// The errors that don't belong to one setting.
    pub problems: Vec<String>,
}

/// Reviews the entries of `file` and the Java settings.
pub fn run<T>(
    file: &Path,
    entries: Vec<Entry>,
    java: JavaSettings,
    parse: impl Fn(Vec<Entry>, &Usage, IdSource) -> Result<T, ConfigError>,
) -> Review<T> {
    let settings = settings::merge(file, entries, java.properties);
    let mut run = Run { file, settings, placeholders: Vec::new(), id: IdSource::MyId, problems: Vec::new() };
    let usage = Usage::default();

    let mut first_error = None;
    let last_result = loop {
        let error = match parse(run.entries(), &usage, run.id) {
            Ok(parsed) => break Ok(parsed),
            Err(error) => error,
        };
        let (error, continues) = match run.culprit(&error) {
            Some(setting) => (refuse(file, setting, error), true),
            None => run.work_around(error),
        };
        if !continues {
            break Err(error);
        }
        first_error.get_or_insert(error);
    };

    let is_complete = last_result.is_ok();
    let mut findings: Vec<JudgedSetting> =
        run.settings.iter().map(|setting| run.judge(setting, &usage, is_complete)).collect();
    findings.extend(java.findings);
    // The lines of `file` come first.
    findings.sort_by_key(|finding| (line_in(file, finding).is_none(), finding.origin.clone()));

    let result = if let Some(error) = first_error {
        Err(error)
    } else if is_complete
        && let Some(refused) = findings.iter().find(|finding| finding.verdict == SettingVerdict::Refused)
    {
        Err(refusal(file, refused))
    } else {
        last_result
    };
    Review { result, findings, problems: run.problems }
}

/// The warnings for the log. Lines of `file` are given without its name.
pub fn warnings(file: &Path, findings: &[JudgedSetting]) -> Vec<String> {
    findings.iter().filter_map(|finding| warning(file, finding)).collect()
}

fn warning(file: &Path, finding: &JudgedSetting) -> Option<String> {
    let ignored = match finding.verdict {
        SettingVerdict::Adjusted => "",
        SettingVerdict::Ignored => " is ignored",
        SettingVerdict::Supported
        | SettingVerdict::Overridden
        | SettingVerdict::Irrelevant
        | SettingVerdict::Refused
        | SettingVerdict::Unchecked => return None,
    };
    let place = match line_in(file, finding) {
        Some(line) => format!("line {line}"),
        None => format!("from {}", finding.origin),
    };
    Some(format!("{place}: {}{ignored}: {}", finding.setting, finding.reason))
}

/// The line of a finding, if it is about `file`.
fn line_in(file: &Path, finding: &JudgedSetting) -> Option<usize> {
    match &finding.origin {
        Origin::File(path, line) if **path == *file => Some(*line),
        _ => None,
    }
}

fn refusal(zoo_cfg: &Path, finding: &JudgedSetting) -> ConfigError {
    let is_from_java_env = line_in(zoo_cfg, finding).is_none() && finding.origin != Origin::CommandLine;
    ConfigError::Refused {
        origin: finding.origin.clone(),
        setting: finding.setting.clone(),
        why: if is_from_java_env { format!("{} ({IGNORE_HINT})", finding.reason) } else { finding.reason.clone() },
    }
}

/// Marks a setting as refused, so that the next run of the parser doesn't get it. Returns the error, with the place
/// where the setting was written.
fn refuse(zoo_cfg: &Path, setting: &mut Setting, error: ConfigError) -> ConfigError {
    let reason = match &error {
        ConfigError::Value { file, allowed, .. } if file == zoo_cfg => format!("it must be {allowed}"),
        ConfigError::Unsupported { file, what, .. } | ConfigError::Syntax { file, what, .. } if file == zoo_cfg => {
            what.clone()
        }
        other => other.to_string(),
    };
    setting.state = SettingState::Decided(SettingVerdict::Refused, reason.clone());
    if setting.entry.is_in_file() {
        error
    } else {
        refusal(zoo_cfg, &setting.finding(Some(setting.key()), SettingVerdict::Refused, reason))
    }
}

/// The state between two runs of the parser.
struct Run<'a> {
    file: &'a Path,
    settings: Vec<Setting>,
    placeholders: Vec<Entry>,
    id: IdSource,
    problems: Vec<String>,
}

impl Run<'_> {
    fn entries(&self) -> Vec<Entry> {
        let active = self.settings.iter().filter(|setting| setting.state == SettingState::Active);
        active.map(|setting| &setting.entry).chain(&self.placeholders).cloned().collect()
    }

    /// The setting that an error is about, or that names the file which the error is about.
    fn culprit(&mut self, error: &ConfigError) -> Option<&mut Setting> {
        let zoo_cfg = self.file;
        self.settings
            .iter_mut()
            .find(|setting| setting.state == SettingState::Active && is_about(zoo_cfg, error, setting))
    }

    /// Records an error that belongs to no setting. Returns it, and whether the parser can get further.
    fn work_around(&mut self, mut error: ConfigError) -> (ConfigError, bool) {
        let mut continues = false;
        // An error that only follows from an earlier one is not reported.
        let mut is_consequence = false;

        match &mut error {
            ConfigError::MyId { .. } => {
                continues = self.id == IdSource::MyId;
                is_consequence = self.has_placeholder("dataDir");
                self.id = IdSource::Guess;
            }
            ConfigError::Missing { key, what, .. } => {
                for setting in self.settings.iter().filter(|setting| mistakes::resembles(setting.key(), key)) {
                    what.push_str(&why_unused(setting));
                    if matches!(setting.state, SettingState::Decided(SettingVerdict::Refused, _)) {
                        is_consequence = true;
                    }
                }
                continues = self.add_placeholder(key);
            }
            _ => {}
        }

        if !is_consequence {
            self.problems.push(error.to_string());
        }
        (error, continues)
    }

    fn has_placeholder(&self, key: &str) -> bool {
        self.placeholders.iter().any(|entry| entry.key == key)
    }

    /// Gives a missing key a value. Returns `false` if there is none for this key, or if it was tried already.
    fn add_placeholder(&mut self, key: &str) -> bool {
        let Some((_, value)) = PLACEHOLDERS.into_iter().find(|(name, _)| *name == key) else { return false };
        if self.has_placeholder(key) {
            return false;
        }
        self.placeholders.push(Entry { line: 0, key: key.into(), value: value.into() });
        true
    }

    /// `is_complete` says whether the parser has reached its end, and so has asked for all keys that it knows.
    fn judge(&self, setting: &Setting, usage: &Usage, is_complete: bool) -> JudgedSetting {
        let known = usage.spelling(setting.key());
        let (verdict, reason) = match (&setting.state, known.as_deref()) {
            (SettingState::Decided(verdict, reason), _) => (*verdict, reason.clone()),
            (_, None) if usage.is_expanded(&setting.entry) => {
                (SettingVerdict::Supported, "the JAAS configuration uses it".into())
            }
            (SettingState::Foreign, Some(known)) => {
                let prefix = if apache_keys::has_no_prefix(known) { "" } else { "zookeeper." };
                (SettingVerdict::Ignored, format!("the property must be named {prefix}{known}, as in Apache ZooKeeper"))
            }
            (SettingState::Foreign, None) => (SettingVerdict::Irrelevant, "it is not a property of ZooKeeper".into()),
            (SettingState::Uncertain(doubt), Some(known)) => {
                (SettingVerdict::Refused, format!("{doubt}; use a literal value, or move {known} to zoo.cfg"))
            }
            (SettingState::Active, Some(known)) => match usage.note(setting.key()) {
                Some(note) => (SettingVerdict::Adjusted, note),
                None if known == setting.key() => judge_applied(setting),
                None => self.judge_wrong_case(known, &setting.entry.value),
            },
            (SettingState::Active | SettingState::Uncertain(_), None) if is_complete => judge_unread(setting, usage),
            (SettingState::Active | SettingState::Uncertain(_), None) => {
                (SettingVerdict::Unchecked, "this setting can't be checked yet; correct the errors first".into())
            }
        };
        setting.finding(known.as_deref(), verdict, reason)
    }

    /// The verdict for a setting whose key differs from `known` in its letter case.
    fn judge_wrong_case(&self, known: &str, value: &str) -> (SettingVerdict, String) {
        if self.settings.iter().any(|other| other.key() == known && other.state == SettingState::Active) {
            (SettingVerdict::Ignored, format!("keys are case-sensitive, and the correctly spelled {known} is set too"))
        } else if needs_exact_case(known) && !protections::is_asked_for(known, None, value) {
            (SettingVerdict::Ignored, format!("keys are case-sensitive; write {known}"))
        } else {
            // Apache's server ignores the line. Applying it could move the data or change who has access.
            (SettingVerdict::Refused, spelling::wrong_case(known))
        }
    }
}

/// Whether `error` is about `setting`, or about a file that it names.
fn is_about(zoo_cfg: &Path, error: &ConfigError, setting: &Setting) -> bool {
    let entry = &setting.entry;
    match error {
        ConfigError::Value { file, line, key, .. } | ConfigError::Unsupported { file, line, key, .. }
            if file == zoo_cfg =>
        {
            // All Java properties have line 0, so their keys must match too.
            *line == entry.line && (entry.is_in_file() || bare(key) == setting.key())
        }
        ConfigError::Syntax { file, line, .. } if file == zoo_cfg => *line == entry.line && entry.is_in_file(),
        ConfigError::Value { file, .. }
        | ConfigError::Unsupported { file, .. }
        | ConfigError::Syntax { file, .. }
        | ConfigError::Unreadable { file, .. }
        | ConfigError::Missing { file, .. } => {
            file != zoo_cfg && !entry.value.is_empty() && file.ends_with(jaas::path(&entry.value))
        }
        ConfigError::MyId { .. } | ConfigError::Refused { .. } => false,
    }
}

/// For the error about a missing key: why this similar setting doesn't count.
fn why_unused(setting: &Setting) -> String {
    let doubt = match &setting.state {
        SettingState::Uncertain(doubt) => doubt,
        _ => "Zebu can't use that setting",
    };
    format!(" ({} has {}, but {doubt})", setting.origin, setting.written_key())
}

/// The verdict for a setting that the parser has applied without a warning.
fn judge_applied(setting: &Setting) -> (SettingVerdict, String) {
    let key = setting.key();
    if !setting.entry.is_in_file() {
        return (SettingVerdict::Supported, String::new());
    }

    if apache_keys::has_no_prefix(key) {
        let reason = format!(
            "Zebu applies this line, but Apache ZooKeeper ignores it and needs the Java option -D{key} instead"
        );
        (SettingVerdict::Supported, reason)
    } else if setting.entry.key != key {
        let reason = format!(
            "Zebu applies this line, but Apache ZooKeeper ignores it because of the prefix. If you want its effect, \
             write {key}; otherwise remove it"
        );
        (SettingVerdict::Adjusted, reason)
    } else if !setting.entry.value.is_ascii() {
        (SettingVerdict::Supported, NOT_ASCII.into())
    } else {
        (SettingVerdict::Supported, String::new())
    }
}

const NOT_ASCII: &str = "Apache ZooKeeper reads this file as Latin-1, so it may use another value for this line";

/// The verdict for a setting that the parser never asked for.
fn judge_unread(setting: &Setting, usage: &Usage) -> (SettingVerdict, String) {
    let key = setting.key();
    if let Some((verdict, reason)) = apache_keys::unread(key, &setting.entry.value) {
        return (verdict, reason.into());
    }
    if let Some(known) = spelling::inner_key(&setting.entry).and_then(|inner| usage.spelling(inner)) {
        return (SettingVerdict::Refused, spelling::extra_characters(&known));
    }

    let similar = usage.similar(key);
    let hint = similar.as_ref().map_or(String::new(), |similar| format!("; did you mean {similar}?"));
    if protections::is_asked_for(key, similar.as_deref(), &setting.entry.value) {
        let reason = format!(
            "unknown key of TLS, logins or ACLs, so the protection that it asks for would be missing. If your Apache \
             ZooKeeper doesn't know it either, remove the line to keep its behaviour{hint}"
        );
        return (SettingVerdict::Refused, reason);
    }
    (SettingVerdict::Ignored, format!("unknown key{hint}"))
}
