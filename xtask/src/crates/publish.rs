//! `cargo xtask publish`: uploads the packed crates to crates.io.
//!
//! crates.io takes five new crates at once, and then one in ten minutes. `cargo publish --workspace` gives up at that
//! limit, and can't be repeated. So each crate is published by itself.

use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};

use super::{COMMAND_TIMEOUT, Crate, published, source};
use crate::output::say;
use crate::progress::ProgressLine;
use crate::run;
use crate::workspace::cargo;

/// The time in which crates.io takes one more new crate.
const PAUSE: Duration = Duration::from_secs(10 * 60);

/// One pause should be enough. More show that the account has another limit.
const MAX_PAUSES: usize = 3;

/// What has become of an upload.
#[derive(Debug, PartialEq, Eq)]
enum Upload {
    Done,
    AlreadyThere,
    TooEarly,
}

/// Publishes what `cargo xtask package --crates` has packed, except for what is already published.
///
/// # Errors
/// Nothing is packed, or the registry refuses a crate.
pub fn run() -> Result<()> {
    let source = source();
    ensure!(source.exists(), "there is no {}; run `cargo xtask package --crates` first", source.display());

    for name in in_order(published(&source, &ProgressLine::hidden())?)? {
        let progress = ProgressLine::start("publish");
        let pause = || {
            say!("{name} has to wait ten minutes for the limit of crates.io");
            thread::sleep(PAUSE);
        };

        let is_new = with_pauses(|| upload(&name, &progress), pause).with_context(|| {
            format!("can't publish {name}; correct that and run this command again, which continues here")
        })?;
        progress.finish(&format!("{name} {}", if is_new { "is published" } else { "was already published" }));
    }
    Ok(())
}

/// Each crate comes after those that it needs.
fn in_order(mut left: Vec<Crate>) -> Result<Vec<String>> {
    let mut names = Vec::new();
    while !left.is_empty() {
        let Some(next) = left.iter().position(|one| one.needs.iter().all(|needed| names.contains(needed))) else {
            bail!("{} needs a crate that is not published, or that needs it in turn", left[0].name);
        };
        names.push(left.remove(next).name);
    }
    Ok(names)
}

/// Returns whether the crate was new to the registry.
fn with_pauses(mut upload: impl FnMut() -> Result<Upload>, mut pause: impl FnMut()) -> Result<bool> {
    let mut pauses = 0;
    loop {
        match upload()? {
            Upload::Done => return Ok(true),
            Upload::AlreadyThere => return Ok(false),
            Upload::TooEarly => ensure!(pauses < MAX_PAUSES, "crates.io still limits uploads after {pauses} pauses"),
        }
        pause();
        pauses += 1;
    }
}

fn upload(name: &str, progress: &ProgressLine) -> Result<Upload> {
    progress.show(name);
    let mut command = cargo();
    command.current_dir(source()).args(["publish", "--locked", "--no-verify", "--package", name]);

    let finished = run::capture(&mut command, progress, COMMAND_TIMEOUT)?;
    if finished.status.success() { Ok(Upload::Done) } else { refusal(&finished.output) }
}

/// Cargo has one exit code for all errors, so its words have to tell.
fn refusal(output: &str) -> Result<Upload> {
    if output.contains("status 429") {
        Ok(Upload::TooEarly)
    } else if output.contains("already exists on") || output.contains("is already uploaded") {
        Ok(Upload::AlreadyThere)
    } else {
        bail!("{}", output.trim_end())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workspace::root;
    use std::cell::Cell;

    #[test]
    fn all_crates_pass_the_limit_after_those_that_they_need() {
        let names = in_order(published(root(), &ProgressLine::hidden()).unwrap()).unwrap();
        let place = |name| names.iter().position(|other| other == name).unwrap();
        assert!(["zebu-protocol", "zebu-server", "zebu-commands", "zebu"].map(place).is_sorted(), "{names:?}");

        let (tokens, mut pauses) = (Cell::new(5_u32), 0);
        for _ in &names {
            let upload = || match tokens.replace(tokens.get().saturating_sub(1)) {
                0 => refusal("the remote server responded with an error (status 429 Too Many Requests): try again"),
                _ => Ok(Upload::Done),
            };
            let pause = || {
                tokens.set(1);
                pauses += 1;
            };
            assert!(with_pauses(upload, pause).unwrap());
        }
        assert_eq!(pauses, names.len() - 5);
    }

    #[test]
    fn a_second_run_skips_what_is_published_and_other_errors_end_it() {
        let result = |output| with_pauses(|| refusal(output), || {}).ok();
        assert_eq!(result("error: crate zebu@0.3.0 already exists on crates.io index"), Some(false));
        assert_eq!(result("error: no token found, please run `cargo login`"), None);
        assert_eq!(result("status 429"), None);
    }
}
