//! Finds the files of a server, for every command that takes a data directory or a `zoo.cfg`.

use std::fs::File;
use std::io::{ErrorKind, Read as _};
use std::path::{Path, PathBuf};
use zebu_protocol::disk::names;
use zebu_protocol::id::Zxid;
use zebu_protocol::recovery::verdict::{EpochFile, Mismatch};
use zebu_server::config_file::{ConfigError, DataDirs, file_at, properties};
use zebu_server::store::dir::Folders;
use zebu_server::store::inspect::{DENIED, NoData, find_inside};
use zebu_server::store::kept;
use zebu_server::store::kept::from_memory;
use zebu_server::store::manifest;
use zebu_server::support::files::{self, FileError};
use zebu_server::support::user_file;

/// A larger file is not taken for a configuration by its content.
const MAX_CONFIG: u64 = 1 << 20;

/// The files of one server.
#[derive(Debug)]
pub struct Location {
    pub folders: Folders,
    /// The `zoo.cfg`, if one was given.
    pub config: Option<PathBuf>,
    /// `autopurge.snapRetainCount`, if a `zoo.cfg` was given.
    pub retain: Option<usize>,
}

/// Why the files, or a part of them, can't be found.
#[derive(Debug, thiserror::Error)]
pub enum LocationError {
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    NoData(#[from] NoData),
    #[error(transparent)]
    File(#[from] FileError),
    #[error("{}: {DENIED}", .0.display())]
    Denied(PathBuf),
    #[error(
        "{}: {key} is {}, which has no data. Check that its disk is mounted, and run this command on that \
         server{}",
        .file.display(), .dir.display(), if .dir.is_relative() { ", in the directory where it is started" } else { "" }
    )]
    NamesNoData { file: PathBuf, key: &'static str, dir: PathBuf },
    #[error(
        "{} has no data. If you mean the data in {}, give {}",
        .dir.display(), .named.display(), .dir.join("zoo.cfg").display()
    )]
    DataOutside { dir: PathBuf, named: PathBuf },
    #[error("{} is marked as new: its server has no data yet", .dir.display())]
    New { dir: PathBuf, location: Box<Location> },
    #[error("{} is a single snapshot or log; give its directory, or the server's zoo.cfg", .0.display())]
    SingleFile(PathBuf),
    #[error(
        "{} doesn't have this server's logs; give its zoo.cfg, or its dataLogDir with --log-dir, and check that this \
         disk is mounted. If these are the right logs, or if the logs are lost, `zebu data accept ZOO_CFG` \
         makes the server take what is left", .0.display()
    )]
    LogsElsewhere(PathBuf),
    #[error(
        "{} doesn't have the logs that were set aside with it; give the directory of the same name in dataLogDir with \
         --log-dir", .0.display()
    )]
    ReplacedLogsElsewhere(PathBuf),
    #[error(
        "{} doesn't have this server's snapshots, since it is a dataLogDir; give the zoo.cfg, or the dataDir and \
         --log-dir", .0.display()
    )]
    SnapshotsElsewhere(PathBuf),
    #[error(
        "{} is not in the directory of the log, {}, so its transactions would be left out. Move the logs there, or \
         correct dataLogDir or --log-dir", .log.display(), .dir.display()
    )]
    LogLeftOut { log: PathBuf, dir: PathBuf },
}

impl Location {
    /// `path` is a `zoo.cfg`, a directory with one, a `dataDir` or its `version-2`.
    pub fn find(path: &Path, log_dir: Option<&Path>) -> Result<Location, LocationError> {
        require_readable(path)?;
        let is_file = path.metadata().map_err(FileError::new("can't open", path))?.is_file();
        if is_file && has_name_of_data(path) {
            return Err(LocationError::SingleFile(path.into()));
        }
        if is_file {
            return Location::of_config(path, log_dir);
        }

        if Folders::find(path, None).is_err() && path.join("zoo.cfg").is_file() {
            return Location::of_home(path, log_dir);
        }
        require_used(Folders::of(path, log_dir.unwrap_or(path)), None)?;
        Ok(Location { folders: Folders::find(path, log_dir)?, config: None, retain: None })
    }

    /// In a copy of a server's directory, the `zoo.cfg` still names the original. That must not be touched.
    fn of_home(dir: &Path, log_dir: Option<&Path>) -> Result<Location, LocationError> {
        let file = dir.join("zoo.cfg");
        require_readable(&file)?;
        let DataDirs { data, logs, retain } = DataDirs::read(&file)?;
        let Some(own_data) = find_inside(dir, &data) else {
            // Data that lies beside another `zoo.cfg` belongs to that one.
            let beside_data = files::folder_of(&data).join("zoo.cfg");
            if beside_data.is_file() && !files::is_same(&beside_data, &file) {
                return Err(LocationError::DataOutside { dir: dir.into(), named: data });
            }
            return Location::of_config(&file, log_dir);
        };
        if files::is_same(&own_data, &data) {
            return Location::of_config(&file, log_dir);
        }

        let own_logs = find_inside(dir, &logs);
        let folders = Folders::find(&own_data, log_dir.or(own_logs.as_deref()))?;
        Ok(Location { folders, config: Some(file), retain: Some(retain) })
    }

    fn of_config(file: &Path, log_dir: Option<&Path>) -> Result<Location, LocationError> {
        let DataDirs { data, logs, retain } = DataDirs::read(file)?;
        require_used(Folders::of(&data, &logs), Some(file))?;

        let folder = |key, dir: PathBuf| match Folders::find(&dir, None) {
            Ok(found) => Ok(found.snapshots),
            Err(error) if error.is_denied() => Err(error.into()),
            Err(_) => Err(LocationError::NamesNoData { file: file.into(), key, dir }),
        };

        let snapshots = folder("dataDir", data)?;
        let logs = match log_dir {
            Some(given) => Folders::find(given, None)?.logs,
            None => folder("dataLogDir", logs)?,
        };
        Ok(Location { folders: Folders { snapshots, logs }, config: Some(file.into()), retain: Some(retain) })
    }

    /// Where the server leaves a backup if its files are removed.
    pub fn rescue_places(&self) -> from_memory::BackupDirectories {
        let Folders { snapshots, logs } = &self.folders;
        from_memory::BackupDirectories::new(files::folder_of(snapshots), files::folder_of(logs), self.config.as_deref())
    }

    /// Fails if the folders show that the server's snapshots or logs are somewhere else.
    pub fn require_whole(&self) -> Result<(), LocationError> {
        let Folders { snapshots, logs } = &self.folders;
        let records = manifest::read_records(&self.folders)?;
        let is_one_of_two = records.data.claim.is_some_and(|claim| claim.is_one_of_two);
        let is_data_dir = records.data.newest_snapshot.is_some() || records.current != EpochFile::Missing;
        if is_one_of_two && !is_data_dir && records.data.first_log.is_some() {
            return Err(LocationError::SnapshotsElsewhere(snapshots.clone()));
        }
        if let Some(Mismatch::NoLogs | Mismatch::OtherDataSet) = records.mismatch() {
            let is_replaced = kept::is_set_aside(snapshots);
            let error = if is_replaced { LocationError::ReplacedLogsElsewhere } else { LocationError::LogsElsewhere };
            return Err(error(logs.clone()));
        }
        if files::is_same(snapshots, logs) {
            return Ok(());
        }

        let used = files::logs(logs)?;
        let left_out = files::logs(snapshots)?.into_iter().find(|(first, _)| used.iter().all(|(own, _)| own != first));
        left_out.map_or(Ok(()), |(_, log)| Err(LocationError::LogLeftOut { log, dir: logs.clone() }))
    }
}

/// Fails if the directories are marked as new, and their server has stored no transaction yet.
fn require_used(folders: Folders, config: Option<&Path>) -> Result<(), LocationError> {
    if !folders.new_mark().exists() {
        return Ok(());
    }

    // A server that waits for its first leader has written the snapshot of an empty tree.
    let snapshots = files::if_present(&folders.snapshots, files::snapshots)?;
    let has_logs = !files::if_present(&folders.logs, files::logs)?.is_empty();
    if has_logs || snapshots.iter().any(|(zxid, ..)| *zxid > Zxid::ZERO) {
        return Ok(());
    }
    let dir = files::folder_of(&folders.snapshots).into();
    let location = Box::new(Location { folders, config: config.map(PathBuf::from), retain: None });
    Err(LocationError::New { dir, location })
}

/// Fails if the `dataDir` of `config` doesn't exist. A command would then seem to work, but miss the server's data.
pub fn require_data_dir(config: &Path, dir: &Path) -> Result<(), LocationError> {
    if dir.try_exists().map_err(FileError::new("can't open", dir))? {
        return Ok(());
    }
    Err(LocationError::NamesNoData { file: config.into(), key: "dataDir", dir: dir.into() })
}

/// Fails if this user may not read the file. Any other fault is left to the code that reads it.
pub fn require_readable(path: &Path) -> Result<(), LocationError> {
    // A pipe can be opened only once.
    let is_no_file = path.metadata().is_ok_and(|found| !found.is_file());
    if !is_no_file && File::open(path).is_err_and(|error| error.kind() == ErrorKind::PermissionDenied) {
        return Err(LocationError::Denied(path.into()));
    }
    Ok(())
}

/// Fails if this user may not read a `zoo.cfg`, or the data that it names. Any other fault is left to the code that
/// reads them.
pub fn require_access(config: &Path) -> Result<(), LocationError> {
    let file = file_at(config);
    require_readable(&file)?;
    let Ok(DataDirs { data, logs, .. }) = DataDirs::read(&file) else { return Ok(()) };

    for dir in [data, logs] {
        if let Err(error) = Folders::find(&dir, None)
            && error.is_denied()
        {
            return Err(error.into());
        }
    }
    Ok(())
}

/// Whether `path` stands for the files of a server, where a single snapshot or log is accepted too.
pub fn is_location(path: &Path) -> bool {
    !user_file::is_dash(path) && (path.is_dir() || (path.is_file() && !has_name_of_data(path) && is_config(path)))
}

fn has_name_of_data(file: &Path) -> bool {
    file.file_name().and_then(|name| names::parse(name.to_str()?)).is_some()
}

/// A copy of a snapshot or a log may have any name, but is no valid text. If the file can't be read, the command says so.
fn is_config(file: &Path) -> bool {
    let mut bytes = Vec::new();
    let read = File::open(file).and_then(|file| file.take(MAX_CONFIG).read_to_end(&mut bytes));
    let names_data = |entries: Vec<properties::Entry>| entries.iter().any(|entry| entry.key == "dataDir");

    let has_its_name = file.extension().is_some_and(|extension| extension == "cfg");
    has_its_name || (read.is_ok() && properties::parse(file, &bytes).is_ok_and(names_data))
}
