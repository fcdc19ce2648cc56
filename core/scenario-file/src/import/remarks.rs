//! What a deployment assumes, and what it leaves out.

use super::error::Invalid;
use super::error::{ImportError, shown_key};
use super::files::File;
use std::fmt;
use zebu_config_file::keys::{Keys, bare};
use zebu_config_file::properties::Entry;
use zebu_config_file::usage::Usage;
use zebu_config_file::{mistakes, spelling};

/// Keys that affect availability, each with the values under which a server behaves as in the simulation.
const NOT_SIMULATED: &[(&str, &[&str])] = &[
    ("connectToLearnerMasterLimit", &["0"]),
    ("connection_throttle_tokens", &["0"]),
    ("electionPortBindRetry", &["0"]),
    ("forceSync", &["yes", "true", "false"]),
    ("globalOutstandingLimit", &[]),
    ("leader.maxConcurrentDiffSyncs", &[]),
    ("leader.maxConcurrentSnapSyncs", &[]),
    ("leader.maxTimeToWaitForEpoch", &["-1"]),
    ("leaderServes", &["yes", "true", "false"]),
    ("localSessionsEnabled", &["false"]),
    ("maxClientCnxns", &["0"]),
    ("maxCnxns", &["0"]),
    ("multiAddress.enabled", &["false"]),
    ("observerMasterPort", &["0", "-1"]),
    ("oraclePath", &[]),
    ("quorum.auth.enableSasl", &["false"]),
    ("quorumCnxnTimeoutMs", &["-1"]),
    ("reconfigEnabled", &["false"]),
    ("request_throttle_max_requests", &["0"]),
    ("sslQuorum", &["false"]),
];

/// Keys whose absence changes the result without an error.
const OPTIONAL: [&str; 8] = [
    "server.N",
    "group.N",
    "weight.N",
    "dynamicConfigFile",
    "tickTime",
    "minSessionTimeout",
    "maxSessionTimeout",
    "cnxTimeout",
];

/// Something to know about a deployment that was read from files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Remark {
    /// The file is that of a standalone server.
    Standalone,
    /// There are only members, so the timeouts are those of Apache's sample file.
    DefaultTimeouts,
    /// All servers were put into one site.
    OneSite,
    /// Each group became a site. Observers have no group, and are in the first site.
    GroupsAsSites,
    /// Read-only mode is on, but no client can open a session in it without local sessions.
    ReadOnlyWithoutLocalSessions,
    /// This key affects availability, but not the simulation.
    NotSimulated(&'static str),
    /// This line is ignored, but its key resembles `key`.
    Misspelled { line: usize, key: &'static str },
    /// This line is ignored, because line `by` has the same key.
    Overridden { line: usize, by: usize },
}

pub(super) fn not_simulated(file: &File<'_>) -> impl Iterator<Item = Remark> {
    let mut keys = Keys::new(file.path(), &file.entries);
    NOT_SIMULATED.iter().filter_map(move |(key, harmless)| {
        let value = &keys.find(key)?.value;
        (!harmless.iter().any(|word| value.eq_ignore_ascii_case(word))).then_some(Remark::NotSimulated(key))
    })
}

/// Refuses a key that is almost one of those in `usage` where the server does, and otherwise remarks on it.
pub(super) fn check_spelling(file: &File<'_>, entry: &Entry, usage: &Usage) -> Result<Option<Remark>, ImportError> {
    let key = bare(&entry.key);
    let refusal = match usage.spelling(key) {
        Some(known) if known == key || usage.note(key).is_some() => return Ok(None),
        Some(known) => (!file.has(&known)).then(|| spelling::wrong_case(&shown_key(&known))),
        None => {
            let known = spelling::inner_key(entry).and_then(|inner| usage.spelling(inner));
            known.map(|known| spelling::extra_characters(&shown_key(&known)))
        }
    };

    match refusal {
        Some(reason) => Err(ImportError::Invalid(Invalid::Line {
            file: file.name.to_string(),
            line: entry.line,
            what: reason.to_string(),
        })),
        None => Ok(intended_key(entry).map(|key| Remark::Misspelled { line: entry.line, key })),
    }
}

fn intended_key(entry: &Entry) -> Option<&'static str> {
    let written = spelling::inner_key(entry)?;
    let stem = written.trim_end_matches(|c: char| c.is_ascii_digit());
    let has_number = stem != written;
    let general = if has_number { format!("{stem}N") } else { written.into() };

    // `minSessionTimeout` resembles `maxSessionTimeout`, so the more similar one is needed.
    let similar =
        OPTIONAL.into_iter().filter(|key| key.ends_with(".N") == has_number && mistakes::resembles(&general, key));
    similar.min_by_key(|key| strsim::osa_distance(&general, key))
}

impl fmt::Display for Remark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Remark::Standalone => f.write_str("The server is standalone. It is simulated as an ensemble of one."),
            Remark::DefaultTimeouts => {
                f.write_str("The file has only members. Assumed: tickTime=2000, initLimit=10, syncLimit=5.")
            }
            Remark::OneSite => f.write_str("The file doesn't say where the servers are. Assumed: one site."),
            Remark::ReadOnlyWithoutLocalSessions => {
                f.write_str("Read-only mode is left out: it accepts no client unless localSessionsEnabled=true.")
            }
            Remark::GroupsAsSites => f.write_str("Assumed: each group is a site, and any observers are in site A."),
            Remark::NotSimulated(key) => write!(f, "{key} can affect availability, but is not simulated."),
            Remark::Misspelled { line, key } => write!(f, "Line {line} is ignored. Did you mean {key}?"),
            Remark::Overridden { line, by } => write!(f, "Line {line} is ignored, because line {by} has the same key."),
        }
    }
}
