//! What the commands that change a data directory have in common: their `zoo.cfg`, and their output.

use crate::cmd::disk::location::{require_access, require_data_dir};
use crate::cmd::disk::{CheckStatus, Failed, flush, line};
use serde_json::Value;
use std::io::Write;
use std::path::Path;
use zebu_server::config_file::{DataDirs, JavaArgs, ZooCfg, file_at};
use zebu_server::store::dir::Folders;

/// Reads the configuration as the server does.
pub(super) fn read_config(file: &Path, java: &JavaArgs) -> Result<ZooCfg, Failed> {
    require_access(file).map_err(|e| e.to_string())?;
    let cfg = ZooCfg::review(file, java).and_then(|review| review.result).map_err(|e| e.to_string())?;
    require_data_dir(&cfg.file, &cfg.data_dir).map_err(|e| e.to_string())?;
    Ok(cfg)
}

/// Reads only the directories.
pub(super) fn read_folders(path: &Path) -> Result<Folders, Failed> {
    let DataDirs { data, logs, .. } = DataDirs::read(&file_at(path)).map_err(|e| e.to_string())?;
    Ok(Folders::of(&data, &logs))
}

/// Prints each step before it is taken, and then the result. With `--json`, only prints the result.
pub(super) struct Steps<'a> {
    out: &'a mut dyn Write,
    json: bool,
}

impl Steps<'_> {
    pub fn new(out: &mut dyn Write, json: bool) -> Steps<'_> {
        Steps { out, json }
    }

    pub fn say(&mut self, text: String) -> Result<(), Failed> {
        if self.json {
            return Ok(());
        }
        line(self.out, text)?;
        flush(self.out)
    }

    pub fn end(self, text: &str, facts: Value) -> Result<CheckStatus, Failed> {
        line(self.out, if self.json { facts.to_string() } else { text.into() })?;
        Ok(CheckStatus::Ok)
    }
}
