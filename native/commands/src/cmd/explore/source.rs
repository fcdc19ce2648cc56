//! Reads a deployment from a preset, a `zoo.cfg` or JSON.

use super::error::Error;
use crate::Build;
use crate::cmd::scenario::describe;
use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use zebu_config_file::keys::Keys;
use zebu_config_file::properties;
use zebu_core::sim::deployment::{Deployment, Preset};
use zebu_scenario_file::import::{Import, ImportError};
use zebu_scenario_file::{MAX_SIZE, setup};
use zebu_server::support::files::FileError;

/// The characters of a file's name that become the name of its deployment.
const NAME_LENGTH: usize = 40;

/// `path` may also be the folder of a `zoo.cfg`. A file with the name of a preset needs `./`.
pub fn read(path: &Path, build: Build) -> Result<Import, Error> {
    if let Some(preset) = path.to_str().and_then(Preset::named) {
        return Ok(Import { deployment: preset.deployment(), remarks: Vec::new() });
    }
    if matches!(path.try_exists(), Ok(false)) {
        return Err(Error::NotFound);
    }

    let file = if path.is_dir() { path.join("zoo.cfg") } else { path.into() };
    let bytes = contents(&file)?;
    let text = zebu_scenario_file::decode(&bytes);
    let mut import = if text.trim_start().starts_with('{') || file.extension().is_some_and(|end| end == "json") {
        Import { deployment: of_json(&text, build)?, remarks: Vec::new() }
    } else {
        of_zoo_cfg(&file, &bytes)?
    };

    if import.deployment.name.is_empty() {
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        import.deployment.name = name.chars().filter(|c| !c.is_control()).take(NAME_LENGTH).collect();
    }
    Ok(import)
}

fn contents(path: &Path) -> Result<Vec<u8>, Error> {
    let mut bytes = Vec::new();
    File::open(path)
        .and_then(|file| file.take(MAX_SIZE as u64 + 1).read_to_end(&mut bytes))
        .map_err(FileError::new("can't read", path))?;
    if bytes.len() > MAX_SIZE { Err(Error::TooLarge) } else { Ok(bytes) }
}

fn of_json(text: &str, build: Build) -> Result<Deployment, Error> {
    let deployment = setup::deployment_in(text).map_err(|problem| Error::Json(describe(&problem, build)))?;
    deployment.ok_or(Error::NoDeployment)
}

fn of_zoo_cfg(file: &Path, bytes: &[u8]) -> Result<Import, Error> {
    let name = file.to_string_lossy();
    match zebu_scenario_file::import::deployment(&[(&name, bytes)]) {
        Err(ImportError::NeedsDynamicFile) => {
            let dynamic = dynamic_file(file, bytes)?;
            Ok(zebu_scenario_file::import::deployment(&[
                (&name, bytes),
                (&dynamic.to_string_lossy(), &contents(&dynamic)?),
            ])?)
        }
        result => Ok(result?),
    }
}

/// Looks where a server does, and then next to `zoo_cfg`, since both may be copies from another machine.
fn dynamic_file(zoo_cfg: &Path, bytes: &[u8]) -> Result<PathBuf, Error> {
    let entries = properties::parse(zoo_cfg, bytes).map_err(ImportError::from)?;
    let entry = Keys::new(zoo_cfg, &entries).find("dynamicConfigFile").ok_or(ImportError::NeedsDynamicFile)?;

    let folder = zoo_cfg.parent().unwrap_or(Path::new(""));
    let name = entry.value.rsplit(['/', '\\']).next().unwrap_or_default();
    let places = [folder.join(&entry.value), PathBuf::from(&entry.value), folder.join(name)];
    places.into_iter().find(|place| place.is_file()).ok_or(Error::NoDynamicFile(entry.line))
}
