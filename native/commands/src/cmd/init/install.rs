//! Writes the files of a new server.
//!
//! `zoo.cfg` is written first under another name, and gets its name last. So no server starts with a part of the files,
//! and the next `zebu init` knows that it may replace them.

use super::error::InitError;
use super::place::{Before, Place, UNFINISHED};
use super::plan::InitPlan;
use crate::setup::files::{Readers, write};
use crate::setup::join_file::JoinFile;
use crate::setup::{member_lists, names};
use jiff::Timestamp;
use std::fs;
use std::path::{Path, PathBuf};
use zebu_server::platform::file::{create_dirs, inherit_owner};
use zebu_server::store::new_mark;
use zebu_server::support::files::{self, FileError};
use zebu_server::support::user_file::SizeLimit;

/// The files that an earlier `zebu init` may have written. They don't fit the new configuration.
const EARLIER_FILES: [&str; 7] = [
    names::OPERATOR_LOGIN,
    names::JOIN_FILE,
    names::SESSION_SECRET,
    names::JAAS,
    names::AUTHORITY,
    names::AUTHORITY_KEY,
    names::KEY_STORE,
];

struct NewFile {
    path: PathBuf,
    content: Vec<u8>,
    readers: Readers,
}

/// Returns a line for each change.
pub fn install(plan: &InitPlan, place: &Place) -> Result<Vec<String>, InitError> {
    let new_files = new_files(plan, place);
    // The operator may have put a file where it belongs, such as the authority's certificate.
    let is_in_the_way = |file: &&NewFile| {
        SizeLimit::CERTIFICATES.read(&file.path).map_or(file.path.exists(), |old| old != file.content)
    };
    // The join file only repeats the others.
    let is_replaceable = |file: &&NewFile| file.path.ends_with(names::JOIN_FILE) && is_join_file(&file.path);
    if place.before != Before::Unwanted
        && let Some(old) = new_files.iter().filter(|file| !is_replaceable(file)).find(is_in_the_way)
    {
        return Err(InitError::Exists(old.path.clone()));
    }

    let owned_like = &place.owned_like;
    create_directories(place, owned_like)?;
    let (config, unfinished) = (place.dir.join(names::CONFIG), place.dir.join(UNFINISHED));
    let text = plan.config(&place.dir, &place.data_dir, place.log_dir.as_deref());
    write(&unfinished, &text, config_readers(plan, place), Some(owned_like))?;

    let mut lines = Vec::new();
    if place.before == Before::Unwanted {
        lines.extend(set_aside(plan, place, &String::from_utf8_lossy(&text))?);
    }
    files::remove(&place.data_dir.join(new_mark::NAME))?;
    for NewFile { path, content, readers } in &new_files {
        write(path, content, *readers, Some(owned_like))?;
        // There may be many, and the operator has nothing to do with them.
        if !path.file_name().is_some_and(|name| member_lists::is_name(&name.to_string_lossy())) {
            lines.push(format!("wrote {}", path.display()));
        }
    }
    files::rename(&unfinished, &config)?;
    lines.push(format!("wrote {}", config.display()));
    Ok(lines)
}

fn is_join_file(path: &Path) -> bool {
    SizeLimit::JOIN_FILE.read(path).is_ok_and(|content| JoinFile::parse(&String::from_utf8_lossy(&content)).is_ok())
}

/// All files except `zoo.cfg`.
fn new_files(plan: &InitPlan, place: &Place) -> Vec<NewFile> {
    let mut all = Vec::new();
    if let Some(own) = &plan.own {
        let content = format!("{}\n", own.id).into();
        all.push(NewFile { path: place.data_dir.join("myid"), content, readers: Readers::Everybody });
    }
    if plan.is_founder() && !place.has_data {
        let content = new_mark::TEXT.into();
        all.push(NewFile { path: place.data_dir.join(new_mark::NAME), content, readers: Readers::Everybody });
    }
    for (name, content) in &plan.setup.files {
        let readers = if name == names::AUTHORITY { Readers::Everybody } else { Readers::Owner };
        all.push(NewFile { path: place.dir.join(name), content: content.clone(), readers });
    }
    all
}

/// The settings of another server may contain passwords, and a file that is replaced may get some later.
fn config_readers(plan: &InitPlan, place: &Place) -> Readers {
    if plan.is_founder() && place.before == Before::Nothing { Readers::Everybody } else { Readers::Group }
}

fn create_directories(place: &Place, owned_like: &Path) -> Result<(), FileError> {
    fs::create_dir_all(&place.dir).map_err(FileError::new("can't create", &place.dir))?;
    for dir in [&place.data_dir].into_iter().chain(&place.log_dir) {
        create_dirs(dir).and_then(|()| inherit_owner(dir, owned_like)).map_err(FileError::new("can't create", dir))?;
    }
    Ok(())
}

/// Moves the files of the old configuration into a new directory. A file stays if the new one names it.
fn set_aside(plan: &InitPlan, place: &Place, new_config: &str) -> Result<Option<String>, FileError> {
    let is_old = |name: &str, path: &Path| {
        let is_config = name.starts_with(names::CONFIG) && name != UNFINISHED;
        let is_unused = EARLIER_FILES.contains(&name) && !new_config.contains(&*path.to_string_lossy());
        is_config || is_unused || plan.setup.files.contains_key(name)
    };
    let mut old = files::listing(&place.dir)?;
    old.retain(|(name, path)| is_old(name, path));
    // It may be on another disk, and has only a number.
    files::remove(&place.data_dir.join("myid"))?;
    if old.is_empty() {
        return Ok(None);
    }

    let kept = place.dir.join(format!("replaced.{}", Timestamp::now().strftime("%Y%m%dT%H%M%S%.3fZ")));
    create_dirs(&kept).map_err(FileError::new("can't create", &kept))?;
    for (name, path) in old {
        files::rename(&path, &kept.join(name))?;
    }
    Ok(Some(format!("moved the old configuration to {}", kept.display())))
}
