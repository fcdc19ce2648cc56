//! Prints the result of `zebu backup` or `zebu restore`.

use crate::output::{say, say_error};
use crate::store::backup::Backup;
use serde_json::json;
use std::fmt::Display;
use std::path::PathBuf;
use std::process::ExitCode;

/// Prints which file was written and what it contains, or the error. Returns the exit code.
pub fn print(command: &str, result: Result<(PathBuf, Backup), impl Display>, json: bool) -> ExitCode {
    match result {
        Ok((file, Backup { zxid, znodes, sessions, digest, consistency, .. })) if json => {
            let object = json!({
                "file": file.display().to_string(),
                "zxid": format!("0x{:x}", zxid.0),
                "znodes": znodes,
                "sessions": sessions,
                "digest": digest,
                "consistency": consistency,
            });
            say!("{object}");
        }
        Ok((file, backup)) => say!("wrote {}: {backup}", file.display()),
        Err(error) => {
            say_error!("zebu {command}: {error}");
            return ExitCode::FAILURE;
        }
    }
    ExitCode::SUCCESS
}
