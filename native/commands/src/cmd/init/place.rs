//! The directories of the server, and what they have already.

use super::args::InitArgs;
use super::error::InitError;
use crate::setup::names;
use std::io;
use std::path::{Path, PathBuf};
use zebu_protocol::disk::names::DataFile;
use zebu_protocol::id::Zxid;
use zebu_server::config_file::ConfigText;
use zebu_server::store::dir::Folders;
use zebu_server::store::new_mark;
use zebu_server::support::files::{self, FileError};
use zebu_server::support::user_file::SizeLimit;

/// The name of `zoo.cfg` until all other files are written.
pub const UNFINISHED: &str = "zoo.cfg.unfinished";

/// The entries of the `zoo.cfg` that the packages install.
const SAMPLE: [(&str, &str); 12] = [
    ("dataDir", "/var/lib/zebu"),
    ("db.autocreate", "false"),
    ("clientPort", "2181"),
    ("maxClientCnxns", "60"),
    ("tickTime", "2000"),
    ("initLimit", "10"),
    ("syncLimit", "5"),
    ("autopurge.purgeInterval", "1"),
    ("autopurge.snapRetainCount", "3"),
    ("4lw.commands.whitelist", "srvr,mntr,ruok"),
    ("admin.serverPort", "8080"),
    ("admin.checkEveryAcl", "true"),
];

/// Where the files of a server go. All paths are absolute.
pub struct Place {
    pub dir: PathBuf,
    pub data_dir: PathBuf,
    pub log_dir: Option<PathBuf>,
    /// A directory of the server's user. What root writes must belong to that user.
    pub owned_like: PathBuf,
    pub before: Before,
    /// The `zoo.cfg` that is replaced, unless it is the sample.
    pub old_config: Option<ConfigText>,
    pub has_data: bool,
}

/// The configuration that the directory had.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Before {
    Nothing,
    /// That of the package, unchanged.
    Sample,
    /// One that the user wants to replace, or the files of an interrupted `zebu init`.
    Unwanted,
}

impl Place {
    /// Finds the directories, and checks that a new server may use them.
    pub fn find(args: &InitArgs) -> Result<Place, InitError> {
        let dir = absolute(&args.dir)?;
        let (before, old) = old_config(&dir, args.replace)?;
        let choose = |given: &Option<PathBuf>, key: &str| {
            let old = old.as_ref().and_then(|old| old.get(key)).map(Path::new);
            given.as_deref().or(old).map(absolute).transpose()
        };
        let data_dir = choose(&args.data_dir, "dataDir")?.unwrap_or_else(|| dir.join("data"));
        let log_dir = choose(&args.log_dir, "dataLogDir")?;

        let folders = Folders::of(&data_dir, log_dir.as_ref().unwrap_or(&data_dir));
        if folders.in_use() {
            return Err(InitError::Running(data_dir));
        }
        let used = dir_with_data(&folders, data_dir.join(new_mark::NAME).exists())?;
        // The package has given its data directory to that user, also if the data is to go elsewhere.
        let old_data_dir = old.as_ref().and_then(|old| old.get("dataDir")).map(Path::new);
        let owned_like = old_data_dir.into_iter().chain([&*data_dir]).find(|dir| dir.exists()).unwrap_or(&dir).into();

        let old_config = old.filter(|old| !is_sample(old));
        let place = Place { has_data: used.is_some(), dir, data_dir, log_dir, owned_like, before, old_config };
        if let Some(data) = used
            && !place.may_keep_data(args)
        {
            return Err(InitError::HasData { data, dir: place.dir });
        }
        Ok(place)
    }

    /// Data that has no configuration may get any. But data of one ensemble must not end up in another.
    fn may_keep_data(&self, args: &InitArgs) -> bool {
        match self.before {
            Before::Nothing => args.join.is_none(),
            Before::Sample => args.join.is_none() && args.servers.is_empty(),
            Before::Unwanted => args.join.is_none() && !self.dir.join(names::CONFIG).exists(),
        }
    }
}

fn old_config(dir: &Path, replace: bool) -> Result<(Before, Option<ConfigText>), InitError> {
    let file = dir.join(names::CONFIG);
    let old = read(&file)?;
    if let Some(unfinished) = read(&dir.join(UNFINISHED))? {
        return Ok((Before::Unwanted, Some(unfinished)));
    }

    match old {
        old if replace => Ok((Before::Unwanted, old)),
        None => Ok((Before::Nothing, None)),
        Some(old) if is_sample(&old) => Ok((Before::Sample, Some(old))),
        Some(_) => Err(InitError::Exists(file)),
    }
}

/// The sample of the packages up to 0.4.0 lacks `db.autocreate`, and an upgrade may keep it.
fn is_sample(config: &ConfigText) -> bool {
    config.entries().eq(SAMPLE) || config.entries().eq(SAMPLE.into_iter().filter(|(key, _)| *key != "db.autocreate"))
}

fn read(file: &Path) -> Result<Option<ConfigText>, FileError> {
    match SizeLimit::SETTINGS.read(file) {
        Ok(content) => Ok(Some(ConfigText::new(&content))),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(FileError::new("can't read", file)(error)),
    }
}

/// The `dataDir` or the `dataLogDir`, if it has a snapshot or a log. One of their disks may have been lost.
fn dir_with_data(folders: &Folders, is_marked: bool) -> Result<Option<PathBuf>, FileError> {
    // A founder writes a snapshot of the empty tree at its start, and keeps its mark until it has a leader.
    let is_data = |(file, _): &(DataFile, PathBuf)| !(is_marked && matches!(file, DataFile::Snapshot(Zxid::ZERO, ..)));
    for folder in [&folders.snapshots, &folders.logs] {
        if files::if_present(folder, files::data_files)?.iter().any(is_data) {
            return Ok(Some(files::folder_of(folder).into()));
        }
    }
    Ok(None)
}

pub fn absolute(path: &Path) -> Result<PathBuf, InitError> {
    let path = std::path::absolute(path).map_err(FileError::new("can't use the path", path))?;
    if path.to_str().is_none() {
        return Err(InitError::NotUnicode(path));
    }
    Ok(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sample_of_the_packages_is_recognised() {
        let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../packaging/zoo.cfg");
        let sample = read(&file).expect("readable").expect("there");
        assert_eq!(sample.entries().collect::<Vec<_>>(), SAMPLE);
    }
}
