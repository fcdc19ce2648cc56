//! `zebu check`: reports what a server would do with each setting of its configuration.

use crate::output::{say_error, try_line};
use serde_json::json;
use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::process::ExitCode;
use zebu_server::config_file::{JavaArgs, JudgedSetting, Review, SettingVerdict, ZooCfg};
use zebu_server::kerberos::{Acceptor, check_quorum_or_restart};
use zebu_server::net::own_address;
use zebu_server::store::start;
use zebu_server::tls::{PortTls, Severity};

/// The end of the help.
const EFFECTS: &str = "Changes nothing and opens no port. The exit code is 0 if Zebu accepts the \
    configuration, 1 if it doesn't, and 2 if the files can't be read.";

/// Arguments of `zebu check`.
#[derive(clap::Args, Debug)]
#[command(after_help = EFFECTS)]
pub struct CheckArgs {
    /// The path of zoo.cfg, or of the directory that contains it.
    #[arg(value_name = "ZOO_CFG", default_value = "/etc/zebu/zoo.cfg")]
    config: PathBuf,
    #[command(flatten)]
    options: CheckOptions,
}

/// The options that `zebu migrate check` has too.
#[derive(clap::Args, Debug)]
pub(super) struct CheckOptions {
    #[command(flatten)]
    pub java: JavaArgs,
    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// What a check has found.
pub(super) struct CheckReport {
    would_start: bool,
    pub findings: Vec<JudgedSetting>,
    notes: BTreeMap<Topic, Vec<String>>,
    pub warnings: Vec<String>,
    /// The errors of the configuration that have no finding.
    errors: Vec<String>,
    is_accepted: bool,
    /// What must be corrected before a migration, although the configuration may be right.
    pub obstacles: Vec<String>,
}

/// What the notes of `zebu migrate check` are about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Topic {
    Server,
    Data,
    Clients,
    Monitoring,
    WayBack,
}

impl Topic {
    fn heading(self) -> &'static str {
        match self {
            Topic::Server => "The running server",
            Topic::Data => "Its data",
            Topic::Clients => "What changes for clients",
            Topic::Monitoring => "What changes for monitoring",
            Topic::WayBack => "The way back",
        }
    }

    fn json_field(self) -> &'static str {
        match self {
            Topic::Server => "server",
            Topic::Data => "data",
            Topic::Clients => "clients",
            Topic::Monitoring => "monitoring",
            Topic::WayBack => "way_back",
        }
    }
}

/// Runs the command.
pub fn run(args: &CheckArgs) -> ExitCode {
    let review = match ZooCfg::review(&args.config, &args.options.java) {
        Ok(review) => review,
        Err(error) => return failed(error),
    };
    match CheckReport::of(review) {
        Ok((report, _)) => report.print(&args.options),
        Err(error) => failed(error),
    }
}

/// Reports that nothing could be checked.
pub(super) fn failed(error: impl std::fmt::Display) -> ExitCode {
    say_error!("zebu: {error}");
    ExitCode::from(2)
}

/// What a server would find wrong with its keytab and its directories.
fn file_errors(cfg: &ZooCfg) -> Vec<String> {
    let mut errors = Vec::new();
    errors.extend(cfg.kerberos.as_ref().and_then(|cfg| Acceptor::load_or_restart(cfg).err()).map(|e| e.to_string()));
    errors.extend(check_quorum_or_restart(cfg).err().map(|e| e.to_string()));
    // The sections may share a mistake.
    errors.dedup();
    errors.extend(start::require_folders(cfg).and_then(|()| start::require_members(cfg)).err().map(|e| e.to_string()));
    errors
}

impl CheckReport {
    /// Tries the files that the settings name. Also returns the configuration, unless a setting is refused.
    pub fn of(review: Review<ZooCfg>) -> io::Result<(CheckReport, Option<ZooCfg>)> {
        let mut report = CheckReport {
            would_start: false,
            findings: review.findings,
            notes: BTreeMap::new(),
            warnings: Vec::new(),
            errors: review.problems,
            is_accepted: false,
            obstacles: Vec::new(),
        };
        let Ok(cfg) = review.result else { return Ok((report, None)) };

        report.errors.extend(file_errors(&cfg));
        report.would_start = report.errors.is_empty();
        report.try_certificates(&cfg);
        report.is_accepted = report.errors.is_empty();

        report.warnings.extend(own_address::check(&cfg)?);
        report.warnings.extend_from_slice(&cfg.remarks);
        Ok((report, Some(cfg)))
    }

    pub fn add(&mut self, topic: Topic, notes: impl IntoIterator<Item = String>) {
        for note in notes {
            self.notes.entry(topic).or_default().push(note);
        }
    }

    /// Returns the exit code of the check.
    pub fn print(&self, options: &CheckOptions) -> ExitCode {
        match try_line(format_args!("{}", if options.json { self.json() } else { self.text() })) {
            Ok(_) => ExitCode::from(u8::from(!self.passes())),
            Err(error) => failed(error),
        }
    }

    fn passes(&self) -> bool {
        self.is_accepted && self.obstacles.is_empty()
    }

    fn all_errors(&self) -> Vec<&String> {
        self.errors.iter().chain(&self.obstacles).collect()
    }

    fn try_certificates(&mut self, cfg: &ZooCfg) {
        for port in PortTls::check(cfg) {
            self.would_start &= port.is_ok();
            self.errors.extend(port.as_ref().err().map(ToString::to_string));
            for problem in port.into_iter().flatten() {
                let list = if problem.severity == Severity::Doubtful { &mut self.warnings } else { &mut self.errors };
                list.push(problem.text);
            }
        }

        // Several ports may use the same file.
        self.errors.dedup();
        self.warnings.dedup();
    }

    fn text(&self) -> String {
        let mut lines = Vec::new();
        let mut counts: BTreeMap<SettingVerdict, usize> = BTreeMap::new();
        for findings in self.findings.chunk_by(|one, next| one.origin.source() == next.origin.source()) {
            lines.extend(findings.first().map(|finding| finding.origin.source()));
            for JudgedSetting { origin, setting, key, verdict, reason } in findings {
                *counts.entry(*verdict).or_default() += 1;
                let line = origin.line().map_or(String::new(), |line| line.to_string());
                let key = key.as_ref().map_or(String::new(), |key| format!(" (as {key})"));
                let colon = if reason.is_empty() { "" } else { ": " };
                lines.push(format!("{line:>4}  {:<10}  {setting}{key}{colon}{reason}", verdict.name()));
            }
            lines.push(String::new());
        }
        for (topic, notes) in &self.notes {
            lines.push(topic.heading().into());
            lines.extend(notes.iter().map(|note| format!("  {note}")));
            lines.push(String::new());
        }
        lines.extend(self.warnings.iter().map(|warning| format!("warning: {warning}")));
        lines.extend(self.all_errors().iter().map(|error| format!("error: {error}")));
        let counts: Vec<String> = counts.iter().map(|(verdict, count)| format!("{count} {}", verdict.name())).collect();
        let counts = if counts.is_empty() { "none found".into() } else { counts.join(", ") };
        let outcome = match (self.is_accepted, self.would_start) {
            (true, _) => "accepts",
            (false, true) => "would start, but TLS would fail with",
            (false, false) => "would not start with",
        };
        lines.push(format!("Zebu {outcome} this configuration. Settings: {counts}."));
        if self.is_accepted && !self.passes() {
            lines.push("But correct the errors above before you go on.".into());
        }
        lines.join("\n")
    }

    fn json(&self) -> String {
        let setting = |finding: &JudgedSetting| {
            json!({
                "source": finding.origin.source(),
                "line": finding.origin.line(),
                "setting": finding.setting,
                "key": finding.key,
                "verdict": finding.verdict.name(),
                "reason": finding.reason,
            })
        };
        let settings: Vec<_> = self.findings.iter().map(setting).collect();
        let mut report = json!({
            "accepted": self.passes(),
            "settings": settings,
            "warnings": self.warnings,
            "errors": self.all_errors(),
        });
        for (topic, notes) in &self.notes {
            report[topic.json_field()] = json!(notes);
        }
        report.to_string()
    }
}
