//! Warns if a backup is a snapshot in a data directory whose history goes further.

use std::path::Path;
use zebu_protocol::id::Zxid;
use zebu_server::store::backup::Backup;
use zebu_server::store::dir::Folders;
use zebu_server::store::inspect::LogFacts;
use zebu_server::store::start::explain::ConfigWord;
use zebu_server::store::{kept, manifest};
use zebu_server::support::files::{self, FileError};
use zebu_server::support::user_file;

/// Logs that a restore of a single snapshot leaves out.
pub struct LaterLogs {
    snapshot: Zxid,
    /// Their last transaction. `None` if they are in another directory.
    last: Option<Zxid>,
}

impl LaterLogs {
    pub fn find(file: &Path, backup: &Backup) -> Result<Option<LaterLogs>, FileError> {
        // A stream is in no directory.
        if user_file::is_dash(file) || !file.is_file() {
            return Ok(None);
        }

        let (dir, snapshot) = (files::folder_of(file), backup.file.named_zxid().unwrap_or(backup.facts.zxid));
        let last = match files::logs(dir)?.pop() {
            Some((first, log)) => Some(LogFacts::gather(&log, |_, _| true)?.span.map_or(first, |(_, last)| last)),
            None => None,
        };

        let may_exist = match last {
            Some(last) => last > snapshot,
            None => dir.ends_with("version-2") || manifest::exists(dir),
        };
        Ok(may_exist.then_some(LaterLogs { snapshot, last }))
    }

    /// `moved_to` is set if the restore has set the directory of `file` aside, which is then one of `folders`.
    pub fn warning(&self, file: &Path, moved_to: Option<&Path>, folders: &Folders) -> String {
        let fact = match self.last {
            Some(last) => format!("the logs beside it have newer transactions, up to {:#x}", last.0),
            None => "the logs in a dataLogDir may have newer transactions".into(),
        };
        let option = match moved_to.and_then(|folder| kept::log_half(folders, folder)) {
            Some(logs) => format!(" --log-dir {}", ConfigWord(Some(&logs))),
            None if self.last.is_none() => " --log-dir DATALOGDIR".into(),
            None => String::new(),
        };

        format!(
            "the snapshot ends at {:#x}, but {fact}. They were NOT restored. To include them, run `zebu restore --replace {} \
             ZOO_CFG{option}`",
            self.snapshot.0,
            ConfigWord(Some(moved_to.unwrap_or(files::folder_of(file))))
        )
    }
}
