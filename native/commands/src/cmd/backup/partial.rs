//! The file of a backup that is not complete yet.

use crate::output::say_error;
use std::path::Path;
use zebu_server::platform::ctrl_c::CtrlC;
use zebu_server::platform::signals::{self, StopSignals};
use zebu_server::support::files::{self, FileError};

/// Removes the file if a signal ends this process. It has a random name, so each such run would leave another one.
pub fn remove_when_stopped(file: &Path) -> Result<(), FileError> {
    let partial = file.to_owned();
    let failed = || FileError::new("can't install a signal handler to remove", file);
    let mut ctrl_c = CtrlC::watch().map_err(failed())?;
    let watching = signals::watch(StopSignals::with_fatal_hangup, move |stop| {
        if let Err(error) = files::remove(&partial) {
            say_error!("zebu: {error}");
        }
        if let Err(error) = ctrl_c.pass_on() {
            say_error!("zebu: can't end by the signal: {error}");
        }
        std::process::exit(stop.exit_code().into());
    });
    watching.map_err(failed())
}
