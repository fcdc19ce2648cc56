//! Scenario files in the lab, which adds its own checks to the shared reader.

use crate::lessons::storyboard::{Lesson, ShowError};
use crate::texts::{Key, Texts};
use zebu_scenario_file::Phrase;
use zebu_scenario_file::setup::setting_out_of_range;
use zebu_scenario_file::{MAX_SIZE, Mistake, Problem, ScenarioFile};

/// The most warnings in one message.
const SHOWN_WARNINGS: usize = 3;

/// Why a scenario file can't be opened.
#[derive(Debug)]
pub enum FileError {
    /// It is no scenario that the lab can play.
    Scenario(Problem),
    /// The picture of a passage is wrong.
    Show(ShowError),
}

impl FileError {
    /// The place, the mistake and the remedy.
    pub fn describe(&self, texts: &Texts) -> String {
        match self {
            FileError::Scenario(problem) => problem.describe(&|phrase| texts.t(key_of(phrase))),
            FileError::Show(error) => {
                let values: Vec<_> = error.values.iter().map(|(name, value)| (*name, value as _)).collect();
                texts.fill(error.key, &values)
            }
        }
    }
}

/// The warnings about a file as one message, if there are any.
pub fn warnings(file: &ScenarioFile, texts: &Texts) -> Option<String> {
    let shown = file.warnings.iter().take(SHOWN_WARNINGS);
    let mut parts: Vec<String> = shown.map(|warning| warning.describe(&|phrase| texts.t(key_of(phrase)))).collect();
    if file.warnings.len() > SHOWN_WARNINGS {
        parts.push(texts.fill(Key::FileMore, &[("value", &(file.warnings.len() - SHOWN_WARNINGS))]));
    }
    (!parts.is_empty()).then(|| parts.join(" "))
}

/// Reads the lesson of a scenario file.
///
/// # Errors
/// What is wrong with it.
pub fn read(text: &str) -> Result<Lesson, FileError> {
    open(text).map(|(lesson, _)| lesson)
}

/// Like [`read`], together with the file's JSON and warnings.
///
/// # Errors
/// What is wrong with it.
pub fn open(text: &str) -> Result<(Lesson, ScenarioFile), FileError> {
    let file = read_within_limits(text).map_err(FileError::Scenario)?;
    Ok((Lesson::new(file.run.clone()).map_err(FileError::Show)?, file))
}

fn read_within_limits(text: &str) -> Result<ScenarioFile, Problem> {
    if text.len() > MAX_SIZE {
        return Err(Problem::of_file(Mistake::TooLarge));
    }

    zebu_scenario_file::read_checked(text, |file| match setting_out_of_range(file.run.setup()) {
        Some((field, low, high)) => Err(Problem::at(text, &format!("/world/{field}"), Mistake::Range(low, high))),
        None => Ok(()),
    })
}

fn key_of(phrase: Phrase) -> Key {
    match phrase {
        Phrase::Place => Key::FilePlace,
        Phrase::Line => Key::FileLine,
        Phrase::Step => Key::FileStep,
        Phrase::Comma => Key::FileComma,
        Phrase::Relocated => Key::FileRelocated,
        Phrase::Empty => Key::FileEmpty,
        Phrase::TooLarge => Key::FileTooLarge,
        Phrase::Encoding => Key::FileEncoding,
        Phrase::Fence => Key::FileFence,
        Phrase::SavedRun => Key::FileSavedRun,
        Phrase::CutOff => Key::FileCutOff,
        Phrase::Syntax => Key::FileSyntax,
        Phrase::Missing => Key::FileMissing,
        Phrase::Repeated => Key::FileRepeated,
        Phrase::Unknown => Key::FileUnknown,
        Phrase::Ignored => Key::FileIgnored,
        Phrase::NeverMatches => Key::FileNeverMatches,
        Phrase::Uncheckable => Key::FileUncheckable,
        Phrase::Range => Key::FileRange,
        Phrase::NoChoices => Key::FileNoChoices,
        Phrase::Answer => Key::FileAnswer,
        Phrase::Deployment => Key::FileDeployment,
        Phrase::InitialState => Key::FileInitialState,
        Phrase::Overridden => Key::FileOverridden,
        Phrase::EarlierRules => Key::FileEarlierRules,
        Phrase::Impossible => Key::FileImpossible,
        Phrase::NoPassage => Key::FileNoPassage,
        Phrase::DidYouMean => Key::FileDidYouMean,
        Phrase::UseOneOf => Key::FileUseOneOf,
        Phrase::FormAnswer => Key::FileFormAnswer,
        Phrase::FormServer => Key::FileFormServer,
        Phrase::FormClient => Key::FileFormClient,
        Phrase::FormZxid => Key::FileFormZxid,
        Phrase::FormText => Key::FileFormText,
        Phrase::FormBoolean => Key::FileFormBoolean,
        Phrase::FormList => Key::FileFormList,
        Phrase::FormObject => Key::FileFormObject,
        Phrase::FormNumber => Key::FileFormNumber,
        Phrase::FormOther => Key::FileFormOther,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_files_are_refused_with_a_reason() {
        let fine = r#"{"name": "a", "title": "b", "world": {"seed": 1}, "steps": [{"do": {"events":3}}]}"#;
        assert!(read(fine).is_ok());
        let [many, never] = ["\"servers\": 4000", "\"snap_count\": 0"].map(|wrong| fine.replace("\"seed\": 1", wrong));
        for wrong in ["", "{}", "[1,2", "{\"name\":\"x\"}", &many, &never] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
        let unknown = fine.replace("\"events\":3", "\"explode\":3");
        let message = |text: &str| read(text).unwrap_err().describe(&Texts::load(crate::texts::Lang::Zh));
        assert!(message(&unknown).starts_with("第 1 行，第 1 步，do.explode：这里不能写“explode”。请从中选择：run"));
        assert!(message(&many).contains("world.servers") && message(&many).contains("1–9"));
        assert!(message(&" ".repeat(MAX_SIZE + 1)).contains("2 MB"));
    }

    #[test]
    fn the_command_line_knows_every_view() {
        for view in crate::action::View::ALL {
            assert!(zebu_scenario_file::VIEWS.contains(&view.name()), "{view:?}");
        }
    }
}
