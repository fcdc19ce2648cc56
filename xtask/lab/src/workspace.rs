//! Paths and commands of the cargo workspace.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};

/// Selects the crates that run outside a browser. So Yew is compiled only for WebAssembly, and Brotli only for the lab.
pub const NATIVE_CRATES: [&str; 3] = ["--workspace", "--exclude=zebu-web", "--exclude=xtask-brotli"];

/// The top folder of the workspace, whatever the current folder is.
pub fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap_or(Path::new("."))
}

/// The workspace's target folder.
pub fn target() -> PathBuf {
    match std::env::var_os("CARGO_TARGET_DIR") {
        Some(dir) => root().join(dir),
        None => root().join("target"),
    }
}

/// A cargo command that runs in the workspace, with the toolchain that runs this program.
pub fn cargo() -> Command {
    let mut command = Command::new(std::env::var_os("CARGO").unwrap_or("cargo".into()));
    // Cargo's configuration may name another folder.
    command.current_dir(root()).env("CARGO_TARGET_DIR", target());

    // `cargo run` has set these for this program. Some build scripts watch them, and would run again after a plain `cargo`.
    for (name, _) in std::env::vars_os() {
        if name.to_str().is_some_and(|name| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_")) {
            command.env_remove(name);
        }
    }
    command
}

/// A cargo command for a build that people wait for. Incremental compilation makes the first build of a crate much slower,
/// so it is only used on request.
pub fn quick_cargo() -> Command {
    let mut command = cargo();
    if std::env::var_os("CARGO_INCREMENTAL").is_none() {
        command.env("CARGO_INCREMENTAL", "0");
    }
    command
}

/// A cargo command that builds one program of the demo. It shares its macros with the other builds.
pub fn demo_build(program: &str) -> Command {
    let mut command = quick_cargo();
    command.args(["build", "--package", program, "--package", env!("CARGO_PKG_NAME"), "--bin", program]);
    command.args(["--config=profile.dev.debug-assertions=false", "--config=profile.dev.overflow-checks=false"]);
    command
}

/// Reads a text file. An error names the file.
pub fn read_text(path: &Path) -> Result<String> {
    std::fs::read_to_string(path).with_context(|| format!("can't read {}", path.display()))
}

/// Creates an empty folder, in place of an existing one.
pub fn empty(dir: &Path) -> Result<PathBuf> {
    if dir.exists() {
        std::fs::remove_dir_all(dir).with_context(|| format!("can't remove the old folder {}", dir.display()))?;
    }
    std::fs::create_dir_all(dir).with_context(|| format!("can't create the folder {}", dir.display()))?;
    Ok(dir.to_owned())
}

/// The paths of all files that belong to the repository, and of new files that aren't ignored.
pub fn files() -> Result<Vec<String>> {
    let mut names = git_files(&["ls-files", "-z", "--cached", "--others", "--exclude-standard"])?;
    // A file that was deleted but not committed is still listed.
    names.retain(|name| root().join(name).is_file());
    Ok(names)
}

/// The commit that is checked out. `None` for an archive of the source, or without git.
pub fn commit() -> Option<String> {
    let output = Command::new("git").current_dir(root()).args(["rev-parse", "--short=8", "HEAD"]).output().ok()?;
    // An archive may lie inside another project's repository.
    let is_known = output.status.success() && root().join(".git").exists();
    is_known.then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

/// The version as `zebu --version` shows it, such as `0.2.0 (1a2b3c4d)`.
pub fn version() -> String {
    let number = env!("CARGO_PKG_VERSION");
    commit().map_or(number.to_owned(), |commit| format!("{number} ({commit})"))
}

/// The files with changes that aren't committed. If there are none, those of the last commit.
pub fn changed_files() -> Result<Vec<String>> {
    let mut names = git_files(&["diff", "-z", "--name-only", "HEAD"])?;
    names.extend(git_files(&["ls-files", "-z", "--others", "--exclude-standard"])?);
    if names.is_empty() {
        git_files(&["show", "-z", "--name-only", "--format=", "--first-parent", "HEAD"])
    } else {
        Ok(names)
    }
}

fn git_files(args: &[&str]) -> Result<Vec<String>> {
    let mut git = Command::new("git");
    git.current_dir(root()).args(args);
    let listed = git.output().context("can't start `git`; check that it is installed")?;
    if !listed.status.success() {
        bail!("`git {}` failed: {}", args.join(" "), String::from_utf8_lossy(&listed.stderr).trim_end());
    }
    let names = String::from_utf8(listed.stdout).context("a file name is not UTF-8")?;
    Ok(names.split_terminator('\0').map(str::to_owned).collect())
}

/// The paths of all files in a folder and its subfolders, relative to it and separated by `/`. Those that a file
/// manager has made are left out.
///
/// # Errors
/// A folder can't be read.
pub fn walk(dir: &Path) -> Result<Vec<String>> {
    let unreadable = || format!("can't read the folder {}", dir.display());
    let mut names = Vec::new();
    for entry in std::fs::read_dir(dir).with_context(unreadable)? {
        let path = entry.with_context(unreadable)?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        if is_from_file_manager(&name) {
            continue;
        }

        if path.is_dir() {
            names.extend(walk(&path)?.into_iter().map(|inner| format!("{name}/{inner}")));
        } else {
            names.push(name);
        }
    }
    names.sort();
    Ok(names)
}

/// Finder and Explorer write these into folders that they show. On shares and USB sticks, macOS adds `._NAME` to a file.
fn is_from_file_manager(name: &str) -> bool {
    name.starts_with("._") || [".DS_Store", "Thumbs.db", "desktop.ini"].contains(&name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_files_of_file_managers_are_left_out() {
        let dir = empty(&target().join(format!("test-walk-{}", std::process::id()))).unwrap();
        for name in [".DS_Store", "._a.json", "Thumbs.db", "a.json"] {
            std::fs::write(dir.join(name), b"\xff").unwrap();
        }
        let names = walk(&dir).unwrap();
        std::fs::remove_dir_all(&dir).unwrap();
        assert_eq!(names, ["a.json"]);
    }
}
