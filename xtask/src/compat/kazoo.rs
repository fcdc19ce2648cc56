//! Runs the test suite of kazoo, a Python client, against Apache ZooKeeper and Zebu.
//!
//! The suite is unmodified and starts its servers by calling `java`. To test Zebu, a script named `java`
//! (`native/compat/kazoo/bin/java`) comes first on the PATH and starts `zebu serve` instead.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};

use super::report::{self, Report};
use super::{COMMAND_TIMEOUT, clear, test_dir, zebu};
use crate::count::Count;
use crate::output::say;
use crate::ports;
use crate::progress::ProgressLine;
use crate::task::Outcome;
use crate::workspace::{read_text, root, target};
use crate::{run, setup};

/// The time limit of one test in seconds. It is longer than in kazoo's own CI, so that tests pass on a busy machine.
const TEST_LIMIT: u32 = 180;

/// The ensemble that the test suite starts.
#[derive(Clone, Copy)]
struct Ensemble {
    name: &'static str,
    /// The id of the first observer, or -1 if there is none.
    first_observer: i32,
    /// Whether all clients use TLS.
    has_tls: bool,
}

const VOTERS: Ensemble = Ensemble { name: "voters", first_observer: -1, has_tls: false };
const OBSERVER: Ensemble = Ensemble { name: "observer", first_observer: 3, has_tls: false };
const OVER_TLS: Ensemble = Ensemble { name: "tls", has_tls: true, ..VOTERS };

/// The server software under test.
enum ServerSoftware<'a> {
    Apache(&'a setup::Apache),
    Zebu(&'a Path),
}

/// Runs all tests with three voters.
///
/// # Errors
/// A tool can't be installed or started.
pub fn voters(progress: &ProgressLine) -> Result<Outcome> {
    compare_with_apache(VOTERS, progress)
}

/// Runs all tests with two voters and an observer.
///
/// # Errors
/// A tool can't be installed or started.
pub fn observer(progress: &ProgressLine) -> Result<Outcome> {
    compare_with_apache(OBSERVER, progress)
}

/// Runs all tests against three Zebu servers, with TLS on every connection of a client.
///
/// # Errors
/// A tool can't be installed or started.
pub fn over_tls(progress: &ProgressLine) -> Result<Outcome> {
    let zebu = zebu(progress)?;
    let suite = Suite::set_up(progress)?;
    let dir = test_dir("kazoo-tls")?;
    let report = suite.run_with_retry(&ServerSoftware::Zebu(&zebu), OVER_TLS, &dir, progress)?;
    outcome_of(&report, format!("{}\nfailed: {}\n", report.summary(), report.failed().join(", ")), &dir)
}

/// Counts the failures that are not in the table of expected differences.
fn outcome_of(report: &Report, output: String, dir: &Path) -> Result<Outcome> {
    let table = differences()?;
    let failed = report.failed().into_iter().filter(|name| !table.contains_key(*name)).count() as u64;
    let count = Count { passed: report.passed() as u64, failed };
    let mut outcome = Outcome { count: Count::of_run(count, failed == 0), output };
    clear(dir, &mut outcome)?;
    Ok(outcome)
}

/// The tests that may have another result than with Apache ZooKeeper, each with the reason.
fn differences() -> Result<BTreeMap<String, String>> {
    report::table(&read_text(&root().join("native/compat/kazoo/differences.txt"))?)
}

fn compare_with_apache(ensemble: Ensemble, progress: &ProgressLine) -> Result<Outcome> {
    let apache = setup::apache(progress)?;
    let zebu = zebu(progress)?;
    let suite = Suite::set_up(progress)?;
    let dir = test_dir("kazoo-suite")?;
    let baseline = suite.baseline(&apache, ensemble, &dir, progress)?;
    let found = suite.run_with_retry(&ServerSoftware::Zebu(&zebu), ensemble, &dir, progress)?;
    let difference = report::compare(&baseline, &found, &differences()?);

    let mut output = format!("Apache {}: {}\nZebu: {}\n", apache.version, baseline.summary(), found.summary());
    for (name, how) in &difference.unexpected {
        output.push_str(&format!("passes with Apache ZooKeeper but not with Zebu: {name}: {how}\n"));
    }
    for (name, reason) in &difference.expected {
        output.push_str(&format!("expected difference: {name}: {reason}\n"));
    }
    for name in &difference.stale {
        output.push_str(&format!("no longer different, remove it from differences.txt: {name}\n"));
    }
    let failed = (difference.unexpected.len() + difference.stale.len()) as u64;
    let mut outcome = Outcome { count: Count::of_run(Count { passed: difference.both, failed }, failed == 0), output };
    clear(&dir, &mut outcome)?;
    if outcome.count.failed == 0 {
        // After a failure, the caller prints it.
        say!("{}", outcome.output.trim_end());
    }
    Ok(outcome)
}

/// kazoo's unpacked source distribution, and the Python that runs its tests.
struct Suite {
    version: String,
    source: PathBuf,
    python: PathBuf,
}

impl Suite {
    /// Downloads kazoo if necessary. The version is the same as in Zebu's own tests.
    fn set_up(progress: &ProgressLine) -> Result<Self> {
        let wanted = read_text(&root().join("native/tests/kazoo/requirements.txt"))?;
        let version = wanted
            .lines()
            .find_map(|line| line.trim().strip_prefix("kazoo=="))
            .context("native/tests/kazoo/requirements.txt has no line kazoo==VERSION")?
            .to_owned();
        let python = setup::python_with(
            "kazoo-suite",
            "native/compat/kazoo/requirements.txt",
            Some("native/compat/kazoo/requirements-alone.txt"),
            progress,
        )?;
        let home = target().join("test-tools/kazoo-source");
        let source = home.join(format!("kazoo-{version}"));
        if !source.join("kazoo/tests/test_client.py").is_file() {
            progress.show("pip download kazoo");
            let mut pip = Command::new(&python);
            pip.args(["-m", "pip", "download", "--quiet", "--disable-pip-version-check", "--no-deps"]);
            pip.args(["--no-binary", ":all:", "--dest"]).arg(&home).arg(format!("kazoo=={version}"));
            run::require_success(&mut pip, progress, COMMAND_TIMEOUT)?;
            let archive = home.join(format!("kazoo-{version}.tar.gz"));
            run::require_success(
                Command::new("tar").arg("-C").arg(&home).arg("-xzf").arg(archive),
                progress,
                COMMAND_TIMEOUT,
            )?;
        }
        Ok(Self { version, source, python })
    }

    /// The results with Apache ZooKeeper. They are measured once for each version and saved under `target/`.
    fn baseline(
        &self,
        apache: &setup::Apache,
        ensemble: Ensemble,
        dir: &Path,
        progress: &ProgressLine,
    ) -> Result<Report> {
        let name = format!("kazoo-{}-at-apache-{}-{}.tsv", self.version, apache.version, ensemble.name);
        let saved = target().join("test-tools").join(name);
        if let Ok(text) = fs::read_to_string(&saved) {
            return Report::parse(&text)
                .with_context(|| format!("{} is damaged; delete it and try again", saved.display()));
        }
        let report = self.run_with_retry(&ServerSoftware::Apache(apache), ensemble, dir, progress)?;
        fs::write(&saved, report.text()).with_context(|| format!("can't write {}", saved.display()))?;
        Ok(report)
    }

    /// Runs all tests, then runs those that failed a second time. Some tests wait for a short fixed time, which may not
    /// be enough on a busy machine with any server. The names of tests that needed the second run are printed.
    fn run_with_retry(
        &self,
        system: &ServerSoftware<'_>,
        ensemble: Ensemble,
        dir: &Path,
        progress: &ProgressLine,
    ) -> Result<Report> {
        let (mut report, output) = self.run(system, ensemble, &["kazoo/tests".to_owned()], dir, progress)?;
        let failed: Vec<_> = report.failed().iter().map(|name| format!("kazoo/tests/{name}")).collect();
        if failed.is_empty() {
            return Ok(report);
        }
        fs::write(dir.join("first-run.log"), output)?;
        let (second, output) = self.run(system, ensemble, &failed, dir, progress)?;
        fs::write(dir.join("second-run.log"), output)?;
        for name in second.0.keys().filter(|name| !second.failed().contains(&name.as_str())) {
            say!("passed only in the second run with {}: {name}", system.name());
        }
        report.replace(second);
        Ok(report)
    }

    /// Runs tests and returns their results and the output of pytest.
    fn run(
        &self,
        system: &ServerSoftware<'_>,
        ensemble: Ensemble,
        tests: &[String],
        dir: &Path,
        progress: &ProgressLine,
    ) -> Result<(Report, String)> {
        let here = root().join("native/compat/kazoo");
        let written = dir.join("report.tsv");
        let mut command = Command::new(&self.python);
        command.current_dir(&self.source);
        command.args(["-B", "-m", "pytest", "-p", "no:cacheprovider", "-p", "report", "-v", "-W", "ignore"]);
        if ensemble.has_tls {
            command.args(["-p", "over_tls"]);
        }
        command.arg(format!("--timeout={TEST_LIMIT}"));
        // pytest stops before our own limit, so that it can end the servers that it started.
        command.arg(format!("--session-timeout={}", COMMAND_TIMEOUT.as_secs() - 300));
        command.args(tests);
        command.env("PYTHONPATH", &here).env("COMPAT_REPORT", &written).env("TMPDIR", dir);
        command.env("ZOOKEEPER_VERSION", "3.8.0").env_remove("CI");
        command.env("ZOOKEEPER_OBSERVER_START_ID", ensemble.first_observer.to_string());
        command.env("ZOOKEEPER_PORT_OFFSET", ports::free_range()?.to_string());
        match system {
            ServerSoftware::Apache(apache) => {
                command.env("ZOOKEEPER_CLASSPATH", &apache.class_path);
            }
            ServerSoftware::Zebu(program) => {
                let before = [here.join("bin"), self.python.parent().unwrap_or(&here).to_owned()];
                let path = std::env::var_os("PATH").unwrap_or_default();
                let path = std::env::join_paths(before.into_iter().chain(std::env::split_paths(&path)))?;
                command.env("PATH", path).env("ZEBU", program);
                command.env("ZOOKEEPER_CLASSPATH", "none");
            }
        }
        progress.show(&format!("kazoo's tests with {}", system.name()));
        let finished = run::capture(&mut command, progress, COMMAND_TIMEOUT)?;
        let text = fs::read_to_string(&written).unwrap_or_default();
        match Report::parse(&text) {
            Ok(report) => Ok((report, finished.output)),
            Err(error) => bail!("{}\n{error:#}", finished.output.trim_end()),
        }
    }
}

impl ServerSoftware<'_> {
    fn name(&self) -> &'static str {
        match self {
            Self::Apache(_) => "Apache",
            Self::Zebu(_) => "Zebu",
        }
    }
}
