//! `zebu log`, `zebu snapshot`, `zebu data` and `zebu purge`: tools for the files of a data directory. They work without
//! a server, and also on the files of Apache's server.

mod cut;
pub mod data;
pub(super) mod location;
pub mod log;
pub mod purge;
pub(super) mod show;
pub mod snapshot;
#[cfg(test)]
mod tests;

use crate::output::say_error;
use indicatif::{ProgressBar, ProgressStyle};
use location::Location;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use zebu_protocol::disk::names::DataFile;
use zebu_protocol::id::Zxid;
use zebu_server::store::dir::Folders;
use zebu_server::support::files;
use zebu_server::support::printable::printable_lines;

/// The result of a command that could do its work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CheckStatus {
    /// Exit code 0: no problem was found, or the work is done.
    Ok,
    /// Exit code 1: files are damaged, or they differ.
    Problem,
}

/// Why a command could not do its work. The exit code is 2.
type Failed = String;

/// Runs a command with its output on standard output, prints an error if there is one, and returns the exit code.
fn end(command: &str, work: impl FnOnce(&mut dyn Write) -> Result<CheckStatus, Failed>) -> ExitCode {
    let mut out = io::BufWriter::new(io::stdout().lock());
    match work(&mut out).and_then(|status| flush(&mut out).map(|()| status)) {
        Ok(CheckStatus::Ok) => ExitCode::SUCCESS,
        Ok(CheckStatus::Problem) => ExitCode::FAILURE,
        Err(why) => {
            say_error!("zebu {command}: {why}");
            ExitCode::from(2)
        }
    }
}

/// Parses a zxid: 0x and hexadecimal digits, a decimal number, or epoch:counter.
pub(super) fn zxid(text: &str) -> Result<Zxid, String> {
    let number = match (text.strip_prefix("0x"), text.split_once(':')) {
        (Some(hex), _) => i64::from_str_radix(hex, 16).ok(),
        (None, Some((epoch, counter))) => match (epoch.parse::<i32>(), counter.parse::<u32>()) {
            (Ok(epoch), Ok(counter)) if epoch >= 0 => Some(i64::from(epoch) << 32 | i64::from(counter)),
            _ => None,
        },
        (None, None) => text.parse().ok(),
    };
    let number = number.filter(|number| *number >= 0);
    number
        .map(Zxid)
        .ok_or_else(|| format!("invalid zxid {text:?}: expected hex (0x100000001), EPOCH:COUNTER (1:1) or decimal"))
}

/// The files of a server that a command works on.
#[derive(Clone, Copy, Debug)]
enum Part {
    Logs,
    Snapshots,
}

/// The files in `paths`. A data directory or a `zoo.cfg` stands for all its files of this part, in ascending order.
fn files_among(paths: &[PathBuf], part: Part) -> Result<Vec<PathBuf>, Failed> {
    let mut found = Vec::new();
    for path in paths {
        if location::is_location(path) {
            found.extend(files_of(path, part)?);
        } else {
            location::require_readable(path).map_err(|e| e.to_string())?;
            found.push(path.clone());
        }
    }
    Ok(found)
}

/// Whether a file was found in a directory, but a running server has purged it since. Says so.
fn was_purged(file: &PathBuf, named: &[PathBuf]) -> bool {
    let is_purged = !named.contains(file) && is_gone(file);
    if is_purged {
        say_error!("{}: skipped, since it was removed meanwhile", file.display());
    }
    is_purged
}

fn is_gone(file: &Path) -> bool {
    file.symlink_metadata().is_err_and(|error| error.kind() == io::ErrorKind::NotFound)
}

fn files_of(path: &Path, part: Part) -> Result<Vec<PathBuf>, Failed> {
    let Folders { snapshots, logs } = Location::find(path, None).map_err(|e| e.to_string())?.folders;
    let (folder, what, key) = match part {
        Part::Logs => (logs, "log", "dataLogDir"),
        Part::Snapshots => (snapshots, "snapshot", "dataDir"),
    };

    let is_wanted = |file: &DataFile| {
        matches!((file, part), (DataFile::Log(_), Part::Logs) | (DataFile::Snapshot(..), Part::Snapshots))
    };
    let all = files::data_files(&folder).map_err(|e| e.to_string())?;
    let found: Vec<_> = all.into_iter().filter(|(file, _)| is_wanted(file)).map(|(_, path)| path).collect();
    match found.is_empty() {
        true if path.is_dir() => {
            Err(format!("{}: contains no {what}; give the server's zoo.cfg, or its {key}", folder.display()))
        }
        true => Err(format!("{}: contains no {what}", folder.display())),
        false => Ok(found),
    }
}

/// Writes a line of output. Returns `false` if the reader has closed the pipe (`| head`).
fn line(out: &mut dyn Write, text: impl std::fmt::Display) -> Result<bool, Failed> {
    match writeln!(out, "{}", printable_lines(&text.to_string())) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(false),
        Err(error) => Err(format!("can't write the output: {error}")),
    }
}

/// Writes the buffered rest of the output.
fn flush(out: &mut dyn Write) -> Result<(), Failed> {
    match out.flush() {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(format!("can't write the output: {error}")),
        _ => Ok(()),
    }
}

/// A progress bar for this many files. It is only shown in a terminal.
fn progress(files: usize) -> ProgressBar {
    let bar = ProgressBar::new(files as u64);
    if let Ok(style) = ProgressStyle::with_template("{bar:30} {pos}/{len} {msg}") {
        bar.set_style(style);
    }
    bar
}
