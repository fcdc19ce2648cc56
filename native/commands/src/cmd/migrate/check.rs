//! `zebu migrate check`: `zebu check`, with the evidence of the running server that Zebu is to replace.

use super::running::{Apache, RunningServer, RunningServerError};
use super::{kerberos, notes, way_back};
use crate::cmd::check::{self, CheckOptions, CheckReport, Topic};
use crate::cmd::disk::data::verify::{self, Examined};
use crate::java::{charset, programs};
use std::io;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use zebu_server::config_file::{self, ConfigError, JavaSettings, JudgedSetting, SettingVerdict, ZooCfg};
use zebu_server::platform::{file, user};
use zebu_server::support::files;
use zebu_server::support::user_file::SizeLimit;

const AFTER_HELP: &str = "\
Without CONF_DIR, it finds the server's process, and checks its command line and its data, as the server's user. That is
the check before `zebu migrate java-home`.

With CONF_DIR, it checks what `zebu serve CONF_DIR` would do, and warns where the running server differs from that.

Changes nothing and opens no port. The exit code is 0 if you can go on, 1 if something must be corrected first, and 2 if
the server or its files can't be read.";

/// Beside those that it keeps, a server needs room for this many snapshots.
const SPARE_SNAPSHOTS: u64 = 3;

/// Arguments of `zebu migrate check`.
#[derive(clap::Args, Debug)]
#[command(after_help = AFTER_HELP)]
#[command(mut_arg("properties", |option| option.requires("config")))]
#[command(mut_arg("ignore_java_env", |option| option.requires("config")))]
pub struct MigrateCheckArgs {
    /// The path of zoo.cfg, or of the directory that contains it.
    #[arg(value_name = "CONF_DIR")]
    config: Option<PathBuf>,
    /// The process of the server, if this host has several.
    #[arg(long, conflicts_with = "config")]
    pid: Option<u32>,
    /// Check before going back: fail if Apache's server would refuse or ignore a setting.
    #[arg(long)]
    back: bool,
    #[command(flatten)]
    options: CheckOptions,
}

#[derive(Debug, thiserror::Error)]
enum CheckError {
    #[error(transparent)]
    Running(#[from] RunningServerError),
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    System(#[from] io::Error),
}

/// Runs the command.
pub fn run(args: &MigrateCheckArgs) -> ExitCode {
    let report = match &args.config {
        Some(config) => check_files(&config_file::file_at(config), args),
        None => check_process(args),
    };
    match report {
        Ok(report) => report.print(&args.options),
        Err(error) => check::failed(error),
    }
}

/// Checks what Zebu would do as the stand-in for the `java` of the running server.
fn check_process(args: &MigrateCheckArgs) -> Result<CheckReport, CheckError> {
    let running = RunningServer::find(args.pid)?;
    let zebu = programs::own()?;
    running.take_its_place()?;

    let (mut report, cfg) = CheckReport::of(running.process.command.review()?)?;
    if !running.is_zebu() && !user::can_execute(&zebu) {
        report.obstacles.push(format!(
            "the server's user may not run {}; install Zebu for all users, for example in /usr/local/bin",
            zebu.display()
        ));
    }
    let Some(cfg) = cfg else { return Ok(report) };

    let data = verify::examine(&cfg);
    add_evidence(&mut report, &cfg, Some(&running), Some(&data), args);
    report.obstacles.extend(data.problems);
    report.warnings.extend(data.suspicion);
    report.warnings.extend(lack_of_room(&cfg));
    Ok(report)
}

/// Checks what `zebu serve` would do with this file. What the running server shows only gives warnings: the exit code
/// says whether Zebu accepts the files, and the service that starts `zebu serve` may have options that are not given here.
fn check_files(zoo_cfg: &Path, args: &MigrateCheckArgs) -> Result<CheckReport, CheckError> {
    let (mut report, cfg) = CheckReport::of(ZooCfg::review(zoo_cfg, &args.options.java)?)?;
    let Some(cfg) = cfg else { return Ok(report) };

    let running = match RunningServer::with_file(zoo_cfg) {
        Ok(Some(running)) => Some(running),
        Ok(None) => {
            let note = "No server runs with this file, so the options of its launcher and its charset are unknown.";
            report.add(Topic::Server, [note.into()]);
            None
        }
        Err(error) => {
            report.warnings.push(format!("the running server was not checked: {error}"));
            None
        }
    };
    if let Some(running) = &running {
        let own = JavaSettings::read(zoo_cfg, &args.options.java, config_file::environment())?;
        compare_options(&mut report, &own, running, zoo_cfg)?;
    }
    add_evidence(&mut report, &cfg, running.as_ref(), None, args);
    Ok(report)
}

/// Names the options that only the running server has, or only `zebu serve`.
fn compare_options(
    report: &mut CheckReport,
    own: &JavaSettings,
    running: &RunningServer,
    zoo_cfg: &Path,
) -> Result<(), CheckError> {
    let its = running.process.command.java_settings();
    for finding in report.findings.iter().filter(|finding| is_lacking(finding, &its)) {
        report.warnings.push(format!("{}: the running server doesn't have {}", finding.origin, finding.setting));
    }

    let content =
        SizeLimit::SETTINGS.read(zoo_cfg).map_err(|error| ConfigError::Unreadable { file: zoo_cfg.into(), error })?;
    for finding in ZooCfg::review_bytes(zoo_cfg, &content, its)?.findings {
        if is_lacking(&finding, own) && finding.verdict == SettingVerdict::Refused {
            report.warnings.push(format!(
                "the running server has {}. `zebu serve` would not get it, and Zebu would refuse it from the same \
                 launcher: {}",
                finding.setting, finding.reason
            ));
        } else if is_lacking(&finding, own) {
            report.warnings.push(format!(
                "the running server has {}, but `zebu serve` would not get it. Give it to both commands with -D, or \
                 keep the launcher with `zebu migrate java-home`",
                finding.setting
            ));
        } else if finding.monitors_with_java() && !report.findings.iter().any(|known| known.setting == finding.setting)
        {
            report.findings.push(finding);
        }
    }
    Ok(())
}

/// Whether a finding is about a property that matters to Zebu, and that `other` doesn't have.
fn is_lacking(finding: &JudgedSetting, other: &JavaSettings) -> bool {
    let Some(name) = finding.setting.strip_prefix("-D").and_then(|option| option.split('=').next()) else {
        return false;
    };
    // `charset_warning` names the charset if it matters.
    if name == "file.encoding" {
        return false;
    }

    let matters =
        matches!(finding.verdict, SettingVerdict::Supported | SettingVerdict::Adjusted | SettingVerdict::Refused);
    matters && !other.properties.iter().any(|property| property.name == name)
}

fn add_evidence(
    report: &mut CheckReport,
    cfg: &ZooCfg,
    running: Option<&RunningServer>,
    data: Option<&Examined>,
    args: &MigrateCheckArgs,
) {
    let apache = running.map_or_default(|running| Apache::of(running, cfg));
    if let Some(running) = running {
        describe_server(report, &apache, cfg, running, data);
    }
    report.add(Topic::Data, data.map(|data| data.summary.clone()));

    if !running.is_some_and(RunningServer::is_zebu) && !args.back {
        let log = running.and_then(RunningServer::log_file);
        report.add(Topic::Clients, notes::for_clients(&apache, cfg));
        report.add(Topic::Monitoring, notes::for_monitoring(&apache, cfg, &report.findings, log.as_deref()));
        let whitelist = notes::missing_whitelist(&apache, &report.findings);
        if args.config.is_some() {
            report.warnings.extend(whitelist);
        } else {
            report.obstacles.extend(whitelist);
        }
        report.obstacles.extend(kerberos::alias_obstacle(cfg, &report.findings));
    }

    let obstacles = way_back::obstacles(&apache, cfg, &report.findings, data);
    if obstacles.is_empty() {
        report.add(Topic::WayBack, ["Apache's server can take over again with these settings.".into()]);
    } else if args.back {
        report.obstacles.extend(obstacles);
    } else {
        report.add(Topic::WayBack, obstacles);
    }
    report.add(Topic::WayBack, way_back::notes(&apache, cfg, &report.findings, args.back));
}

fn describe_server(
    report: &mut CheckReport,
    apache: &Apache,
    cfg: &ZooCfg,
    running: &RunningServer,
    data: Option<&Examined>,
) {
    let process = format!("process {} of the user {}", running.process.pid, running.surroundings.account);
    let Some(java) = &running.surroundings.java else {
        report.add(Topic::Server, [format!("Zebu runs in place of Apache's server, as {process}.")]);
        return;
    };

    let charset = running.charset();
    let [apache_version, java_version, charset_name] =
        [&apache.version, &java.version, &charset].map(|name| name.as_deref().unwrap_or("(unknown)"));
    let lines = [
        format!("Apache ZooKeeper {apache_version} runs as {process}."),
        format!("It uses {}, which is Java {java_version}, with the charset {charset_name}.", java.program.display()),
    ];
    report.add(Topic::Server, lines);
    report.warnings.extend(charset_warning(charset.as_deref(), cfg, data));
}

/// Hashes don't tell whether their passwords are ASCII, so this is no error.
fn charset_warning(charset: Option<&str>, cfg: &ZooCfg, data: Option<&Examined>) -> Option<String> {
    let is_unaffected = data.is_some_and(|data| !data.has_digest_acls && !data.has_non_ascii_names);
    if is_unaffected || cfg.java_charset().is_some() {
        return None;
    }

    let advice = match charset {
        Some(name) if charset::is_utf_8(name) => return None,
        Some(name) if config_file::is_known_charset(name) => format!("add javaCharset={name} to zoo.cfg"),
        Some(name) => format!("change them first, since Zebu doesn't know the charset {name}"),
        None => "set javaCharset to the file.encoding that `jcmd PID VM.system_properties` shows".into(),
    };
    Some(format!(
        "Apache's server hashes digest logins and the names of znodes in Java's charset, and Zebu in UTF-8. If any of \
         them has characters outside ASCII, {advice}"
    ))
}

/// Unlike Apache's server, Zebu refuses new data before its disk is full. `None` also if there is no snapshot yet.
fn lack_of_room(cfg: &ZooCfg) -> Option<String> {
    const MIB: u64 = 1 << 20;
    let dir = cfg.data_dir.join("version-2");
    let (_, _, newest) = files::snapshots(&dir).ok()?.into_iter().max_by_key(|(zxid, ..)| *zxid)?;
    let needed = newest.metadata().ok()?.len().saturating_mul(SPARE_SNAPSHOTS);
    let free = file::free_space(&dir).ok()?;
    if free >= needed {
        return None;
    }

    Some(format!(
        "the disk of dataDir has {} MiB free, but {SPARE_SNAPSHOTS} more snapshots need {} MiB. Make room, since Zebu \
         refuses new data before the disks are full",
        free / MIB,
        needed.div_ceil(MIB)
    ))
}
