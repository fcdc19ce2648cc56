//! Where the join file of a new server goes.

use super::error::MemberError;
use crate::setup::files::write_secret;
use crate::setup::join_file::JoinFile;
use std::io::{self, IsTerminal as _, Write as _};
use std::path::{Path, PathBuf};
use zebu_config_file::text::decode;
use zebu_protocol::id::ServerId;
use zebu_server::support::files::folder_of;
use zebu_server::support::user_file;
use zebu_server::support::user_file::SizeLimit;

pub enum JoinOutput {
    Stdout,
    File(PathBuf),
}

impl JoinOutput {
    /// Checks the place before anything is changed.
    pub fn check(path: PathBuf) -> Result<JoinOutput, MemberError> {
        if user_file::is_dash(&path) {
            return if io::stdout().is_terminal() { Err(MemberError::Terminal) } else { Ok(JoinOutput::Stdout) };
        }
        if !is_replaceable(&path) {
            return Err(MemberError::OtherFile(path));
        }

        match tempfile::tempfile_in(folder_of(&path)) {
            Ok(_) => Ok(JoinOutput::File(path)),
            Err(error) => Err(MemberError::Output { place: path.display().to_string(), error }),
        }
    }

    pub fn write(&self, file: &JoinFile) -> Result<(), MemberError> {
        match self {
            JoinOutput::File(path) => Ok(write_secret(path, &file.text())?),
            JoinOutput::Stdout => {
                let mut out = io::stdout().lock();
                let written = out.write_all(file.text().as_bytes()).and_then(|()| out.flush());
                written.map_err(|error| MemberError::Output { place: "standard output".into(), error })
            }
        }
    }

    pub fn path(&self) -> Option<&Path> {
        match self {
            JoinOutput::Stdout => None,
            JoinOutput::File(path) => Some(path),
        }
    }
}

/// `HOST.join`, or `HOST-ID.join` if that is the file of another server on the same host.
pub fn default_path(host: &str, id: ServerId) -> PathBuf {
    // Windows allows no colon in the name of a file.
    let name = host.replace(':', "-");
    let usual = PathBuf::from(format!("{name}.join"));
    let is_taken = usual.is_file() && join_file_at(&usual).is_some_and(|file| file.id != Some(id));
    if is_taken { PathBuf::from(format!("{name}-{id}.join")) } else { usual }
}

/// Whether nothing is lost if this file is replaced.
fn is_replaceable(path: &Path) -> bool {
    match path.metadata() {
        // Writing reports why it can't be looked at.
        Err(_) => true,
        Ok(found) => found.is_file() && (found.len() == 0 || join_file_at(path).is_some()),
    }
}

fn join_file_at(path: &Path) -> Option<JoinFile> {
    JoinFile::parse(&decode(&SizeLimit::JOIN_FILE.read(path).ok()?)).ok()
}
