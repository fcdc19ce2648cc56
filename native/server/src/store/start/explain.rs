//! The words for a verdict: what is wrong, where, and what to do.

use super::survey::DiskSurvey;
use crate::store::dir::Folders;
use crate::store::log::reader::ReadError;
use crate::store::used_mark::UsedMark;
use crate::support::files;
use std::fmt;
use std::path::Path;
use zebu_protocol::disk::names;
use zebu_protocol::recovery::verdict::{Fault, Mismatch, Misplaced, Refusal};

/// A `zoo.cfg` as a word of a command that an operator can copy.
#[derive(Clone, Copy, Debug)]
pub struct ConfigWord<'a>(pub Option<&'a Path>);

impl fmt::Display for ConfigWord<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(file) = self.0 else { return f.write_str("ZOO_CFG") };
        // The server's working directory is seldom the operator's.
        let path = std::path::absolute(file).unwrap_or_else(|_| file.into()).display().to_string();

        if cfg!(windows) || path.chars().all(|char| char.is_alphanumeric() || "/._-+:@,=".contains(char)) {
            return f.write_str(&path);
        }
        write!(f, "'{}'", path.replace('\'', r"'\''"))
    }
}

/// What is wrong with the files, if their names and records show it.
pub fn describe_fault(fault: &Fault, folders: &Folders) -> String {
    let (snapshots, logs) = (folders.snapshots.display(), folders.logs.display());
    match fault {
        Fault::Mismatch(mismatch) => describe_mismatch(*mismatch, folders),
        Fault::Unreadable => format!("{logs}: a part of the data can't be read"),
        Fault::Doubtful => format!("{logs}: a log file may have lost its end"),
        Fault::Behind { last, floor } => format!(
            "{logs}: transactions after {last} are missing. This server has stored its history up to {floor} at least, so \
             a log file or a snapshot was removed, has lost its end, or is an older copy"
        ),
        Fault::NoData(current) => format!(
            "{snapshots}: there is neither a snapshot nor a log, but currentEpoch is {current}: this server had data, \
             which is now missing"
        ),
        Fault::Epochs(fault) => format!("{snapshots}: {fault}"),
        Fault::EpochBehindLog { last, accepted } => format!(
            "{snapshots}: the log ends with transaction {last}, but acceptedEpoch is {accepted}: the epoch files are old \
             copies or belong to another server"
        ),
        Fault::RepairOpen(damage) => format!("{snapshots}: the repair of earlier damage is not finished ({damage})"),
    }
}

fn describe_mismatch(mismatch: Mismatch, folders: &Folders) -> String {
    let (folder, what) = match mismatch {
        Mismatch::OtherDataSet => {
            (&folders.logs, "this log directory does not belong to the same data set as the snapshot directory")
        }
        Mismatch::NoLogs if folders.are_two() => {
            (&folders.logs, "this log directory is empty although this server has data")
        }
        Mismatch::NoLogs => {
            (&folders.logs, "this directory has no log files, and this server previously used a separate dataLogDir")
        }
        Mismatch::NoSnapshots => (&folders.snapshots, "this snapshot directory is empty although this server has data"),
    };
    format!(
        "{}: {what}, so acknowledged transactions may be missing. Check that the directory is mounted, and that dataDir \
         and dataLogDir have not changed. After a change of dataLogDir, `zebu data move-log` with --from fetches the log",
        folder.display()
    )
}

impl DiskSurvey {
    /// What is wrong with the files.
    pub fn describe(&self, fault: &Fault) -> String {
        let found = match fault {
            Fault::Unreadable => self.damage.as_ref(),
            Fault::Doubtful => self.data.as_ref().and_then(|data| data.reader.possible_damage()),
            _ => None,
        };
        found.map_or_else(|| describe_fault(fault, &self.folders), ReadError::to_string)
    }

    /// Why a server doesn't start, and what to do.
    pub fn explain(&self, refusal: &Refusal, config: ConfigWord<'_>) -> String {
        let snapshots = self.folders.snapshots.display();
        match refusal {
            Refusal::Unfinished(command) => {
                format!(
                    "{snapshots}: a command was interrupted while it changed these files. Run it again: `{command}`"
                )
            }
            Refusal::Misplaced(misplaced) => explain_misplaced(*misplaced, &self.folders, config),
            Refusal::OtherOwner(owner) => format!(
                "{snapshots}: this data directory, or its log directory, belongs to server {owner}. Check dataDir, \
                 dataLogDir, myid and the server.N lines (without such lines, a server is standalone and has id 1). If \
                 this server should take over the data, run `zebu data accept {config}`. If it should copy the data from \
                 a leader instead, run `zebu data reset {config}`"
            ),
            Refusal::Damaged(fault) => format!(
                "{}. Don't delete any files, and put back those that were moved. To go on without what is missing, as \
                 with a copy of a running server, run `zebu data accept {config}`; with --dry-run it only says what that \
                 is. Or restore a backup with `zebu restore --replace FILE {config}`",
                self.describe(fault)
            ),
            Refusal::FormerMember => explain_former_member(&self.folders, config),
            Refusal::Empty => explain_empty(files::folder_of(&self.folders.snapshots), config),
        }
    }
}

pub(super) fn explain_former_member(folders: &Folders, config: ConfigWord<'_>) -> String {
    format!(
        "{}: this is the data of a member of an ensemble, but {config} has no other voter. This server would take writes \
         that the ensemble never gets. Put its server.N lines or its dynamicConfigFile back (in a container: \
         ZOO_SERVERS). If it should go on alone, stop the others for good, and run `zebu data accept {config}`",
        folders.snapshots.display()
    )
}

fn explain_empty(data_dir: &Path, config: ConfigWord<'_>) -> String {
    let found = if UsedMark::of(data_dir).exists() {
        "there is no data, but this server has had znodes"
    } else if data_dir.exists() {
        "there is no data, and db.autocreate is false"
    } else {
        "the directory does not exist, and db.autocreate is false"
    };
    format!(
        "{}: {found}. If its disk is not mounted, mount it. If the data was moved, or the path is mistyped, correct \
         dataDir in {config}. {}",
        data_dir.display(),
        ways_to_get_data(config)
    )
}

/// For an empty server that has nobody to copy from.
pub fn ways_to_get_data(config: ConfigWord<'_>) -> String {
    format!(
        "To restore a backup, run `zebu restore FILE {config}`. To start with an empty tree, run `zebu data reset --new \
         {config}`"
    )
}

/// What an empty member does without a mark, and what an operator can do.
pub fn explain_unmarked(has_other_voters: bool, config: ConfigWord<'_>) -> String {
    let found = "the data directory is empty and not marked as new";
    if !has_other_voters {
        return format!(
            "{found}, and there is no other voter to copy data from, so this server will not serve. Stop it, and check \
             that its disk is mounted. {}",
            ways_to_get_data(config)
        );
    }
    format!(
        "{found}, so this server waits for the data of the other members. That is normal if it was added or replaced. \
         Only if no member has ever had data, stop all and run `zebu data reset --new {config}` on each"
    )
}

fn explain_misplaced(misplaced: Misplaced, folders: &Folders, config: ConfigWord<'_>) -> String {
    match misplaced {
        Misplaced::Log(first) => format!(
            "{}: found a log file in the snapshot directory; check dataDir and dataLogDir. If dataLogDir is new, run \
             `zebu data move-log {config} {}`",
            folders.snapshots.join(names::log(first)).display(),
            ConfigWord(folders.logs.parent())
        ),
        Misplaced::Snapshot => {
            format!("{}: found a snapshot in the log directory; check dataDir and dataLogDir", folders.logs.display())
        }
        Misplaced::LogBeforeRestore(first) => format!(
            "{}: this log is from before the restore into {}, and would undo it. Restore the backup again, with `zebu \
             restore --replace FILE {config}`. But if Apache's standalone server has written the log since the restore, \
             run `zebu data accept {config}`",
            folders.logs.join(names::log(first)).display(),
            folders.snapshots.display()
        ),
    }
}

/// What a member does about its damage, and what an operator can do.
pub fn explain_repair(has_other_voters: bool, config: ConfigWord<'_>) -> String {
    let way = if has_other_voters {
        "all data will be copied from the leader, and the damaged files will be set aside. If files were moved or a disk \
         is not mounted, stop this server and put them back. If there will be no leader"
    } else {
        "this server is the only voter, so there is no leader to copy data from. If files were moved or a disk is not \
         mounted, stop this server and put them back. Otherwise"
    };
    format!("{way}, stop it and restore a backup, or go on without what is missing: `zebu data accept {config}`")
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn a_path_is_one_word_of_a_shell() {
        let word = |path: &str| ConfigWord(Some(Path::new(path))).to_string();
        assert_eq!(word("/etc/zebu/zoo.cfg"), "/etc/zebu/zoo.cfg");
        assert_eq!(word("/Ann's data/zoo.cfg"), r"'/Ann'\''s data/zoo.cfg'");
    }
}
