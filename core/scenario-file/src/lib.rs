//! Reads and writes runs: scenario files, saved runs, the addresses of experiments, and deployments from `zoo.cfg`. It takes files as people write
//! them, and says where a mistake is and how to correct it. The lab and the command line share it. It is not a part of
//! `zebu-core`, which knows no JSON.

pub mod edition;
pub mod experiment;
pub mod import;
mod json;
mod limits;
mod names;
mod outline;
mod phrase;
mod problem;
mod refusal;
mod run;
pub mod saved_run;
pub mod setup;
#[cfg(test)]
mod tests;
mod texts;
mod warnings;

pub use names::VIEWS;
pub use phrase::Phrase;
pub use problem::{Mistake, Problem};
pub use run::write;

use base64ct::{Base64UrlUnpadded, Encoding};
use serde_json::{Value, json};
use zebu_core::scenario::{Relocated, Run, RunAction};

/// The largest file that the lab opens, in bytes.
pub const MAX_SIZE: usize = 2_000_000;

/// A file that can be played.
#[derive(Debug)]
pub struct ScenarioFile {
    /// Without questions that have no right answer.
    pub run: Run,
    /// The whole file, with each text in both languages.
    pub json: Value,
    /// The first mistakes that don't keep it from running.
    pub warnings: Vec<Problem>,
}

impl ScenarioFile {
    /// Takes over the steps of `relocated`, with a warning that says `why` they have moved.
    fn relocate(&mut self, relocated: Relocated, why: Mistake) {
        if let Some(steps) = self.json["steps"].as_array_mut() {
            for index in &relocated.waits {
                steps.insert(*index, json!({ "do": relocated.run.steps()[*index].what }));
            }
        }
        self.run = relocated.run;

        self.warnings.push(Problem::of_file(why));
        if !relocated.impossible.is_empty() {
            self.warnings.push(Problem::of_file(Mistake::Impossible(list_actions(&relocated.impossible))));
        }
    }
}

/// Actions in English, as traces name them.
pub fn list_actions(actions: &[RunAction]) -> String {
    actions.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ")
}

/// The text of a file in UTF-8 or UTF-16. Other bytes become U+FFFD, about which [`read`] warns.
pub fn decode(bytes: &[u8]) -> String {
    let utf16 = |unit: fn([u8; 2]) -> u16| {
        let units: Vec<u16> = bytes.as_chunks().0.iter().copied().map(unit).collect();
        String::from_utf16_lossy(&units)
    };

    // JSON begins with an ASCII character, so a zero byte shows the order if there is no mark.
    let text = match bytes {
        [0xff, 0xfe, ..] | [1..=0x7f, 0, ..] => utf16(u16::from_le_bytes),
        [0xfe, 0xff, ..] | [0, 1..=0x7f, ..] => utf16(u16::from_be_bytes),
        _ => String::from_utf8_lossy(bytes).into_owned(),
    };
    text.trim_start_matches('\u{feff}').to_owned()
}

/// Reads the text of a scenario file. It may play the scenario, to find its anchors.
///
/// # Errors
/// The first mistake that keeps it from running.
pub fn read(text: &str) -> Result<ScenarioFile, Problem> {
    read_checked(text, |_| Ok(()))
}

/// Like [`read`]. `check` can refuse a file before it is played.
///
/// # Errors
/// Like [`read`], or that of `check`.
pub fn read_checked(
    text: &str,
    check: impl FnOnce(&ScenarioFile) -> Result<(), Problem>,
) -> Result<ScenarioFile, Problem> {
    let mut file = read_bundled(text)?;
    file.warnings = warnings::find(text, &file.json, &file.run);
    for step in file.run.steps_mut() {
        step.predict.take_if(|question| question.right_choice().is_none());
    }
    check(&file)?;
    limits::check(&file.run, text)?;

    if edition::counts_earlier_events(&file.run, &file.json) {
        file.relocate(file.run.refitted(), Mistake::EarlierRules);
    } else if let Some(relocated) = file.run.relocated() {
        file.relocate(relocated, Mistake::Relocated);
    }
    Ok(file)
}

/// Like [`read`], for a lesson of this release, which has no warnings.
///
/// # Errors
/// Like [`read`].
pub fn read_bundled(text: &str) -> Result<ScenarioFile, Problem> {
    let mut json: Value = serde_json::from_str(text).map_err(|error| refusal::of_syntax(text, &error))?;
    if json.get("format").and_then(Value::as_str) == Some("zebu-run") {
        return Err(Problem::of_file(Mistake::SavedRun));
    }
    texts::complete(&mut json);

    Ok(ScenarioFile { run: run::read(&json, text)?, json, warnings: Vec::new() })
}

/// Bytes as a part of an address.
pub fn base64url(bytes: &[u8]) -> String {
    Base64UrlUnpadded::encode_string(bytes)
}

/// The reverse of [`base64url`]. Some programs add padding.
pub fn from_base64url(text: &str) -> Option<Vec<u8>> {
    Base64UrlUnpadded::decode_vec(text.trim_end_matches('=')).ok()
}
