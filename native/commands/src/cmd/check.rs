//! `zebu check`: reports what a server would do with each setting of its configuration.

use crate::output::{say_error, try_line};
use serde_json::json;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use zebu_server::config_file::{JavaArgs, JudgedSetting, SettingVerdict, ZooCfg};
use zebu_server::kerberos::Acceptor;
use zebu_server::net::own_address;
use zebu_server::store::start;
use zebu_server::tls::{PortTls, Severity};

/// The end of the help.
pub(super) const EFFECTS: &str = "Changes nothing and opens no port. The exit code is 0 if Zebu accepts the \
    configuration, 1 if it doesn't, and 2 if the files can't be read.";

/// Arguments of `zebu check`.
#[derive(clap::Args, Debug)]
#[command(after_help = EFFECTS)]
pub struct Args {
    /// The path of zoo.cfg, or of the directory that contains it.
    #[arg(value_name = "ZOO_CFG", default_value = "/etc/zebu/zoo.cfg")]
    config: PathBuf,
    #[command(flatten)]
    options: Options,
}

/// The options that `zebu migrate check` has too.
#[derive(clap::Args, Debug)]
pub(super) struct Options {
    #[command(flatten)]
    java: JavaArgs,
    /// Print JSON.
    #[arg(long)]
    json: bool,
}

struct Report {
    would_start: bool,
    is_accepted: bool,
    findings: Vec<JudgedSetting>,
    warnings: Vec<String>,
    errors: Vec<String>,
}

/// Runs the command.
pub fn run(args: &Args) -> ExitCode {
    check(&args.config, &args.options)
}

pub(super) fn check(config: &Path, options: &Options) -> ExitCode {
    let review = match ZooCfg::review(config, &options.java) {
        Ok(review) => review,
        Err(error) => return failed(error),
    };
    let mut report = Report {
        would_start: false,
        is_accepted: false,
        findings: review.findings,
        warnings: Vec::new(),
        errors: review.problems,
    };
    if let Ok(cfg) = review.result {
        report.errors.extend(file_errors(&cfg));
        report.would_start = report.errors.is_empty();
        report.try_certificates(&cfg);
        report.is_accepted = report.errors.is_empty();
        match own_address::check(&cfg) {
            Ok(warning) => report.warnings.extend(warning),
            Err(error) => return failed(error),
        }
        report.warnings.extend(cfg.remarks);
        report.warnings.extend(cfg.admin.and_then(|admin| admin.acl_warning()));
    }
    match try_line(format_args!("{}", if options.json { report.json() } else { report.text() })) {
        Ok(_) => ExitCode::from(u8::from(!report.is_accepted)),
        Err(error) => failed(error),
    }
}

fn failed(error: impl std::fmt::Display) -> ExitCode {
    say_error!("zebu: {error}");
    ExitCode::from(2)
}

/// What a server would find wrong with its keytab and its directories.
fn file_errors(cfg: &ZooCfg) -> Vec<String> {
    let mut errors = Vec::new();
    errors.extend(cfg.kerberos.as_ref().and_then(|cfg| Acceptor::load_or_restart(cfg).err()).map(|e| e.to_string()));
    errors.extend(start::require_folders(cfg).err().map(|e| e.to_string()));
    errors
}

impl Report {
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
        lines.extend(self.warnings.iter().map(|warning| format!("warning: {warning}")));
        lines.extend(self.errors.iter().map(|error| format!("error: {error}")));
        let counts: Vec<String> = counts.iter().map(|(verdict, count)| format!("{count} {}", verdict.name())).collect();
        let counts = if counts.is_empty() { "none found".into() } else { counts.join(", ") };
        let outcome = match (self.is_accepted, self.would_start) {
            (true, _) => "accepts",
            (false, true) => "would start, but TLS would fail with",
            (false, false) => "would not start with",
        };
        lines.push(format!("Zebu {outcome} this configuration. Settings: {counts}."));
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
        json!({ "accepted": self.is_accepted, "settings": settings, "warnings": self.warnings, "errors": self.errors })
            .to_string()
    }
}
