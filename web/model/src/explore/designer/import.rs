//! Reads a deployment from a `zoo.cfg`, a saved deployment or a scenario file.

use super::refusal::EditRefusal;
use crate::texts::{Key, Texts};
use zebu_core::sim::deployment::Deployment;
use zebu_scenario_file::import::{ImportError, MAX_SIZE, Remark};
use zebu_scenario_file::setup;

/// Reads files, and remembers a `zoo.cfg` whose dynamic file is still to come.
#[derive(Default)]
pub struct Importer {
    waiting: Vec<File>,
}

impl Importer {
    pub fn read(&mut self, files: Vec<File>) -> Result<(Deployment, Vec<Remark>), EditRefusal> {
        if files.iter().any(|file| file.bytes.len() > MAX_SIZE) {
            return Err(EditRefusal::Configuration(ImportError::TooLarge));
        }
        if let [file] = &files[..]
            && let text = zebu_scenario_file::decode(&file.bytes)
            && text.trim_start().starts_with('{')
        {
            return Ok((from_json(&text)?, Vec::new()));
        }

        let mut result = from_configuration(&self.waiting, &files);
        // Another `zoo.cfg` replaces the one that waits.
        if matches!(result, Err(ImportError::SeveralConfigurations)) {
            self.waiting.clear();
            result = from_configuration(&[], &files);
        }
        if matches!(result, Err(ImportError::NeedsDynamicFile)) && self.waiting.is_empty() {
            self.waiting = files;
        }
        result.map_err(EditRefusal::Configuration)
    }
}

fn from_configuration(earlier: &[File], new: &[File]) -> Result<(Deployment, Vec<Remark>), ImportError> {
    let files: Vec<_> = earlier.iter().chain(new).map(|file| (file.name.as_str(), &file.bytes[..])).collect();
    zebu_scenario_file::import::deployment(&files).map(|import| (import.deployment, import.remarks))
}

fn from_json(text: &str) -> Result<Deployment, EditRefusal> {
    let deployment = setup::deployment_in(text).map_err(EditRefusal::Json)?.ok_or(EditRefusal::NoDeployment)?;
    deployment.validate()?;
    Ok(deployment)
}

pub fn describe(texts: &Texts, remark: &Remark) -> String {
    match remark {
        Remark::Standalone => texts.t(Key::DesignerRemarkStandalone),
        Remark::DefaultTimeouts => texts.t(Key::DesignerRemarkDefaultTimeouts),
        Remark::OneSite => texts.t(Key::DesignerRemarkOneSite),
        Remark::GroupsAsSites => texts.t(Key::DesignerRemarkGroupsAsSites),
        Remark::ReadOnlyWithoutLocalSessions => texts.t(Key::DesignerRemarkReadOnly),
        Remark::NotSimulated(key) => texts.fill(Key::DesignerRemarkNotSimulated, &[("key", key)]),
        Remark::Misspelled { line, key } => texts.fill(Key::DesignerRemarkMisspelled, &[("line", line), ("key", key)]),
        Remark::Overridden { line, by } => texts.fill(Key::DesignerRemarkOverridden, &[("line", line), ("by", by)]),
    }
}

/// Whether a remark is still true after the edits that have led to this deployment.
pub fn still_holds(remark: &Remark, deployment: &Deployment) -> bool {
    *remark != Remark::OneSite || deployment.sites.len() == 1
}

/// A file of the user. One that is too large ends one byte after the limit.
#[derive(Clone)]
pub struct File {
    pub name: String,
    pub bytes: Vec<u8>,
}
