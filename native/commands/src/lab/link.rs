//! Tells how to open a failed run in the lab: with a link, or with a file if the link would be too long.

use std::io::Write;
use std::path::PathBuf;
use std::time::UNIX_EPOCH;
use zebu_core::scenario::FailurePoint;
use zebu_scenario_file::saved_run::{ADDRESS_PREFIX, SavedRun, Script};
use zebu_server::platform::file::with_mode;
use zebu_server::platform::user::TEMP_VARIABLE;
use zebu_server::support::files::FileError;

/// The default address of `zebu lab`.
pub const LAB: &str = "http://127.0.0.1:8080/";

/// Some terminals don't open longer links.
const MAX_LINK_LENGTH: usize = 2000;

/// The lines to print, without a line end after the last.
pub fn instructions(failure: &FailurePoint, script: Script) -> String {
    let run = SavedRun::before(failure, script);
    let steps = match failure.steps_left() {
        1 => "one step".into(),
        steps => format!("{steps} steps"),
    };

    let link = to(&run);
    let how = if link.len() <= MAX_LINK_LENGTH {
        Ok(format!("start `zebu lab` and open:\n  {link}"))
    } else {
        save("run", &run.to_file().to_string()).map(|path| format!("run:\n  zebu lab {}", path.display()))
    };
    match how {
        Ok(how) => format!("to view this run in the lab (paused {steps} before the failure), {how}"),
        Err(error) => {
            format!("can't save the run for the lab: {error}; set {TEMP_VARIABLE} to a directory that you can write to")
        }
    }
}

/// The address of a run in the lab.
pub fn to(run: &SavedRun) -> String {
    format!("{LAB}{ADDRESS_PREFIX}{}", run.to_link())
}

/// Writes a new JSON file in the temporary directory, with `kind` in its name.
pub fn save(kind: &str, text: &str) -> Result<PathBuf, FileError> {
    let millis = UNIX_EPOCH.elapsed().unwrap_or_default().as_millis();
    let path = std::env::temp_dir().join(format!("zebu-{kind}-{millis}-{}.json", std::process::id()));
    // Other users can write to this directory, so an existing file or link is never opened.
    let file = with_mode(0o600).write(true).create_new(true).open(&path);
    file.and_then(|mut file| file.write_all(text.as_bytes())).map_err(FileError::new("can't write", &path))?;
    Ok(path)
}
