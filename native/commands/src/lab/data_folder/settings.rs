//! Finds the directories and settings of a server. Only the keys that a simulation needs are read, so a `zoo.cfg` may
//! have settings that `zebu serve` refuses, or name key stores that this user can't read.

use super::error::DataFolderError;
use crate::output::say_error;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use zebu_config_file::keys::Keys;
use zebu_config_file::timeouts;
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::ServerId;
use zebu_server::config_file::properties::{self, Entry};
use zebu_server::store::dir::Folders;
use zebu_server::store::inspect::find_inside;
use zebu_server::support::files::{self, FileError};
use zebu_server::support::user_file::SizeLimit;
use zebu_stream::Timeouts;

/// What is known about a server without reading its data.
pub(super) struct FolderSettings {
    pub folders: Folders,
    pub id: Option<ServerId>,
    pub members: Option<Ensemble>,
    pub timeouts: Option<Timeouts>,
}

impl FolderSettings {
    /// `path` is a `zoo.cfg`, a directory with one, a `dataDir` or its `version-2`.
    pub fn find(path: &Path) -> Result<FolderSettings, DataFolderError> {
        let (folders, config) = match Folders::find(path, None) {
            Ok(folders) => with_nearby_config(folders)?,
            Err(no_data) => {
                let file = [path.into(), path.join("zoo.cfg")].into_iter().find(|file| file.is_file());
                let mut config = ConfigFile::read(file.ok_or(no_data)?)?;
                let copy = config.copy_of("dataDir").filter(|_| path.is_dir());
                config.is_copy = copy.is_some();
                let folders = match copy {
                    Some(data) => config.copied_folders(&data)?,
                    None => config.folders()?,
                };
                (folders, Some(config))
            }
        };
        Ok(FolderSettings {
            id: my_id(folders.snapshots.with_file_name("myid"))?,
            members: config.as_ref().map(ConfigFile::members).transpose()?.flatten(),
            timeouts: config.as_ref().map(ConfigFile::timeouts).transpose()?,
            folders,
        })
    }
}

/// Looks for the `zoo.cfg` of a data directory in the usual places.
fn with_nearby_config(folders: Folders) -> Result<(Folders, Option<ConfigFile>), DataFolderError> {
    let real = fs::canonicalize(&folders.snapshots).map_err(FileError::new("can't open", &folders.snapshots))?;
    for (name, is_inside) in [("zoo.cfg", true), ("../zoo.cfg", false), ("../conf/zoo.cfg", false)] {
        let file = real.with_file_name(name);
        if !file.is_file() {
            continue;
        }
        match ConfigFile::read(file) {
            Ok(config) => {
                let named = config.path("dataDir").map(|dir| dir.join("version-2"));
                if named.is_some_and(|dir| fs::canonicalize(dir).is_ok_and(|dir| dir == real)) {
                    return Ok((config.folders()?, Some(config)));
                }
                // In a copy of a directory, the file still names the original.
                if is_inside {
                    let logs = match config.copy_of("dataLogDir") {
                        Some(dir) => Folders::find(&dir, None)?.logs,
                        None => folders.logs,
                    };
                    let folders = Folders { snapshots: folders.snapshots, logs };
                    return Ok((folders, Some(ConfigFile { is_copy: true, ..config })));
                }
            }
            Err(error) => say_error!("{error}; continuing without this file"),
        }
    }
    Ok((folders, None))
}

fn my_id(file: PathBuf) -> Result<Option<ServerId>, DataFolderError> {
    match zebu_server::config_file::read_text(&file).map(|text| text.trim().parse()) {
        Ok(Ok(id)) => Ok(Some(ServerId(id))),
        Ok(Err(_)) => Err(DataFolderError::Setting { file, key: "the server id", expected: "a number" }),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(FileError::new("can't read", &file)(error).into()),
    }
}

/// A `zoo.cfg` or a dynamic configuration file.
struct ConfigFile {
    file: PathBuf,
    entries: Vec<Entry>,
    /// It was copied with the data, so its paths name the original.
    is_copy: bool,
}

impl ConfigFile {
    fn read(file: PathBuf) -> Result<ConfigFile, DataFolderError> {
        let bytes = SizeLimit::SETTINGS.read(&file).map_err(FileError::new("can't read", &file))?;
        Ok(ConfigFile { entries: properties::parse(&file, &bytes)?, file, is_copy: false })
    }

    fn value(&self, key: &str) -> Option<&str> {
        self.entries.iter().rfind(|entry| entry.key == key).map(|entry| entry.value.as_str())
    }

    fn invalid(&self, key: &'static str, expected: &'static str) -> DataFolderError {
        DataFolderError::Setting { file: self.file.clone(), key, expected }
    }

    /// The server's working directory is unknown, so a relative path is first tried beside the file.
    fn path(&self, key: &str) -> Option<PathBuf> {
        let path = self.value(key).filter(|path| !path.is_empty())?;
        Some(Some(self.file.with_file_name(path)).filter(|beside| beside.exists()).unwrap_or_else(|| path.into()))
    }

    fn folders(&self) -> Result<Folders, DataFolderError> {
        let data = self.path("dataDir").ok_or_else(|| self.invalid("dataDir", "set to the data directory"))?;
        Ok(Folders::find(&data, self.path("dataLogDir").as_deref())?)
    }

    /// A copy, beside this file, of the directory that `key` names by an absolute path.
    fn copy_of(&self, key: &str) -> Option<PathBuf> {
        let named = self.value(key).map(Path::new).filter(|path| path.is_absolute())?;
        find_inside(self.file.parent()?, named).filter(|found| !files::is_same(found, named))
    }

    /// The folders of a copied `dataDir`. The original `dataLogDir` is used only if no log was copied.
    fn copied_folders(&self, data: &Path) -> Result<Folders, DataFolderError> {
        let has_logs = !files::logs(&Folders::find(data, None)?.logs)?.is_empty();
        let logs = self.copy_of("dataLogDir").or_else(|| self.path("dataLogDir").filter(|_| !has_logs));
        Ok(Folders::find(data, logs.as_deref())?)
    }

    /// Missing limits get defaults, as in a standalone server.
    fn timeouts(&self) -> Result<Timeouts, DataFolderError> {
        Ok(timeouts::read(&mut Keys::new(&self.file, &self.entries), true)?.simulated())
    }

    fn members(&self) -> Result<Option<Ensemble>, DataFolderError> {
        let Some(named) = self.path("dynamicConfigFile") else { return self.own_members() };
        // Both files may have been copied from another machine.
        let beside = named.file_name().map(|name| self.file.with_file_name(name));
        ConfigFile::read(beside.filter(|file| file.exists() && (self.is_copy || !named.exists())).unwrap_or(named))?
            .own_members()
    }

    fn own_members(&self) -> Result<Option<Ensemble>, DataFolderError> {
        let is_member = |entry: &&Entry| ["server.", "group.", "weight."].iter().any(|key| entry.key.starts_with(key));
        let lines: Vec<String> =
            self.entries.iter().filter(is_member).map(|e| format!("{}={}", e.key, e.value)).collect();
        let members = (!lines.is_empty()).then(|| Ensemble::parse(&lines.join("\n")));
        members.transpose().map_err(|error| DataFolderError::Members { file: self.file.clone(), error })
    }
}
