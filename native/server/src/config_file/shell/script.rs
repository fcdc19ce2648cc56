//! Follows the assignments of shell scripts.

use super::syntax::{self, Part, Parts, is_name};
use super::value::{self, Cell, Content, Word};
use crate::config_file::error::ConfigError;
use crate::config_file::finding::{Finding, SettingVerdict};
use crate::config_file::origin::Origin;
use crate::config_file::text;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

/// The most scripts that are read. Scripts can include each other.
const MAX_SCRIPTS: usize = 32;

const RELATIVE_HINT: &str = " in the working directory; Zebu follows neither cd nor PATH, so write its full path";

/// The longest value. A few assignments that double a value could otherwise use up the memory.
const MAX_VALUE: usize = 1 << 16;

/// The most characters that all variables expand to. Each copy of a long value takes only a few bytes of script.
const MAX_EXPANDED: usize = 1 << 22;

/// The variables after some scripts.
pub struct Shell<'a> {
    environment: &'a BTreeMap<String, String>,
    /// `None` after `unset`.
    variables: BTreeMap<String, Option<Vec<Cell>>>,
    scripts: usize,
    expanded: usize,
    /// All assignments, with the name of the variable.
    pub assignments: Vec<(Origin, String)>,
    /// All other commands.
    pub findings: Vec<Finding>,
}

/// The place of a command.
struct Place {
    file: Arc<Path>,
    origin: Origin,
    is_conditional: bool,
}

impl<'a> Shell<'a> {
    /// Starts with these environment variables.
    pub fn new(environment: &'a BTreeMap<String, String>) -> Shell<'a> {
        Shell {
            environment,
            variables: BTreeMap::new(),
            scripts: 0,
            expanded: 0,
            assignments: Vec::new(),
            findings: Vec::new(),
        }
    }

    /// The words of a variable.
    pub fn words(&self, name: &str) -> Vec<Word> {
        Word::split(&self.get(name).unwrap_or_default())
    }

    /// Whether a part of this variable's value was written at `origin`.
    pub fn uses(&self, name: &str, origin: &Origin) -> bool {
        self.get(name).is_some_and(|cells| cells.iter().any(|cell| cell.origin == *origin))
    }

    /// Follows a script.
    ///
    /// # Errors
    /// It can't be read, or has a syntax error.
    pub fn read(&mut self, file: &Path) -> Result<(), ConfigError> {
        self.script(file.into(), false)
    }

    fn get(&self, name: &str) -> Option<Vec<Cell>> {
        let inherited = || Some(value::literal(self.environment.get(name)?, &Origin::Variable(name.into())));
        self.variables.get(name).cloned().unwrap_or_else(inherited)
    }

    fn set(&mut self, name: &str, mut new: Option<Vec<Cell>>, at: &Place) {
        if at.is_conditional {
            new = Some(value::either(&self.get(name).unwrap_or_default(), new.unwrap_or_default()));
        }
        self.variables.insert(name.into(), new);
        self.assignments.push((at.origin.clone(), name.into()));
    }

    fn script(&mut self, file: Arc<Path>, mut is_conditional: bool) -> Result<(), ConfigError> {
        self.scripts += 1;
        let text = text::read(&file).map_err(|error| ConfigError::Unreadable { file: file.to_path_buf(), error })?;
        let commands = syntax::commands(&text).map_err(|e| ConfigError::Syntax {
            file: file.to_path_buf(),
            line: e.line,
            what: e.what.into(),
        })?;
        // The words that end the open blocks.
        let mut blocks = Vec::new();
        for command in &commands {
            let mut words = command.words.as_slice();
            let has = |words: &[Parts], wanted: &str| words.iter().position(|word| start(word) == wanted);
            // Skips the head of a function, and the pattern of a case.
            if let Some(brace) = has(words, "{") {
                words = words.split_at(brace).1;
            } else if has(words, "case") == Some(0) {
                blocks.push("esac");
            }
            if let Some(end) = has(words, ")").filter(|_| blocks.last() == Some(&"esac")) {
                words = words.split_at(end + 1).1;
            }
            while let [first, rest @ ..] = words {
                match start(first).as_str() {
                    "if" => blocks.push("fi"),
                    "do" => blocks.push("done"),
                    "{" => blocks.push("}"),
                    "(" => blocks.push(")"),
                    "then" | "else" | "elif" | "!" => {}
                    word if blocks.last() == Some(&word) => drop(blocks.pop()),
                    _ => break,
                }
                words = rest;
            }
            is_conditional |= words.first().is_some_and(|word| start(word) == "return");
            let at = Place {
                file: file.clone(),
                origin: Origin::File(file.clone(), command.line),
                is_conditional: is_conditional || command.is_chained || !blocks.is_empty(),
            };
            if let Some(end) = has(words, ")").filter(|_| blocks.last() == Some(&")")) {
                blocks.pop();
                words = words.split_at(end).0;
            }
            self.command(words, &at)?;
        }
        Ok(())
    }

    fn command(&mut self, words: &[Parts], at: &Place) -> Result<(), ConfigError> {
        let from_name = words.split_at(words.iter().take_while(|word| assigned(word).is_some()).count()).1;
        let [name, arguments @ ..] = from_name else {
            words.iter().for_each(|word| self.assign(word, at));
            return Ok(());
        };
        let name = start(name);
        let is_misplaced = |word: &Parts| start(word).starts_with("-D") || start(word).starts_with('=');
        let has_property = |word: &Parts| word.windows(2).any(|two| start(two) == "-D");
        let assigns = from_name.len() < words.len() || name == "export" || name.ends_with("JVMFLAGS");
        if (assigns || name.starts_with("-D")) && from_name.iter().any(is_misplaced) && words.iter().any(has_property) {
            let reason = "write NAME=\"value\", with quotes and without spaces around =";
            self.findings.push(Finding::new(at.origin.clone(), "this assignment", SettingVerdict::Refused, reason));
            return Ok(());
        }
        let (verdict, reason) = match name.as_str() {
            "export" | "readonly" | "declare" | "typeset" | "local" | ":" => {
                arguments.iter().for_each(|word| self.assign(word, at));
                return Ok(());
            }
            "unset" => {
                arguments.iter().for_each(|word| self.set(&start(word), None, at));
                return Ok(());
            }
            "." | "source" => match arguments.first().and_then(|word| self.path(word, at)) {
                _ if self.scripts >= MAX_SCRIPTS => (
                    SettingVerdict::Refused,
                    "too many scripts include each other; check for a script that includes itself".into(),
                ),
                Some(Word { text, .. }) if is_expanded_by_shell(&text) => {
                    (SettingVerdict::Refused, format!("only a shell can find the script {text}; write its full path"))
                }
                Some(Word { text, doubt: None, .. }) if at.is_conditional && !Path::new(&text).exists() => {
                    (SettingVerdict::Irrelevant, format!("the script {text} does not exist"))
                }
                // A shell reports this and continues.
                Some(Word { text, doubt: None, .. }) if matches!(Path::new(&text).try_exists(), Ok(false)) => {
                    let hint = if Path::new(&text).has_root() { "" } else { RELATIVE_HINT };
                    (SettingVerdict::Ignored, format!("the script {text} does not exist{hint}"))
                }
                Some(Word { text, doubt: None, .. }) => return self.script(Path::new(&text).into(), at.is_conditional),
                _ => (
                    SettingVerdict::Refused,
                    "Zebu can't determine the path of the script; write the path without variables".into(),
                ),
            },
            "eval" | "read" => (
                SettingVerdict::Refused,
                "this command may set variables, but Zebu runs no commands; set the variables with NAME=value instead"
                    .into(),
            ),
            _ => {
                (SettingVerdict::Irrelevant, "Zebu runs no commands; it only reads the script's variables".to_string())
            }
        };
        let name = name.split('=').next().unwrap_or_default();
        self.findings.push(Finding::new(at.origin.clone(), format!("the command {name}"), verdict, reason));
        Ok(())
    }

    fn assign(&mut self, word: &Parts, at: &Place) {
        // Other words are expanded too, since ${name:=word} assigns.
        let mut cells = self.expand(word, at);
        let Some(target) = assigned(word) else { return };
        let name = target.trim_end_matches('+');
        let old = self.get(name).filter(|_| target.ends_with('+')).unwrap_or_default();
        cells.splice(..=target.len(), old);
        self.set(name, Some(cells), at);
    }

    /// The path in a word, with the home directory in place of `~/`.
    fn path(&mut self, word: &Parts, at: &Place) -> Option<Word> {
        let path = Word::of(&self.expand(word, at))?;
        let home = self.get("HOME").and_then(|home| Word::of(&home)).filter(|home| home.doubt.is_none());

        match (path.text.strip_prefix("~/"), home) {
            (Some(rest), Some(home)) => Some(Word { text: format!("{}/{rest}", home.text), ..path }),
            (None, _) | (_, None) => Some(path),
        }
    }

    fn expand(&mut self, parts: &Parts, at: &Place) -> Vec<Cell> {
        let mut cells = Vec::new();
        for (line, part) in parts {
            let cell = |content| Cell { content, origin: Origin::File(at.file.clone(), *line), is_conditional: false };
            match part {
                Part::Char(c) => cells.push(cell(Content::Char(*c))),
                Part::Computed => cells.push(cell(Content::Computed)),
                Part::Variable { name, operation } => match self.variable(name, operation.as_ref(), at) {
                    Some(value) if cells.len() + value.len() <= MAX_VALUE && self.expanded < MAX_EXPANDED => {
                        self.expanded += value.len();
                        cells.extend(value);
                    }
                    Some(_) => cells.push(cell(Content::Computed)),
                    // Scripts often add to a list of options that is not set.
                    None if name.ends_with("JVMFLAGS") || assigned(parts).as_ref() == Some(name) => {}
                    None => cells.push(cell(Content::Unset(name.as_str().into()))),
                },
            }
        }
        cells
    }

    fn variable(&mut self, name: &str, operation: Option<&(&str, Parts)>, at: &Place) -> Option<Vec<Cell>> {
        let value = self.get(name);
        let Some((operator, word)) = operation else { return value };
        let cells = value.as_deref().unwrap_or_default();
        let is_set = cells.iter().any(|cell| matches!(cell.content, Content::Char(_)) && !cell.is_conditional);
        if !is_set && cells.iter().any(|cell| !matches!(cell.content, Content::Unset(_))) {
            return Some(value::either(cells, self.expand(word, at)));
        }
        let is_set = is_set || (value.is_some() && !operator.starts_with(':'));
        match (operator.ends_with('+'), is_set) {
            (false, true) => value,
            (true, false) => Some(Vec::new()),
            (true, true) | (false, false) => {
                let new = Some(self.expand(word, at));
                if operator.ends_with('=') {
                    self.set(name, new.clone(), at);
                }
                new
            }
        }
    }
}

/// The literal text at the start of a word.
fn start(word: &[(usize, Part)]) -> String {
    word.iter().map_while(|(_, part)| if let Part::Char(c) = part { Some(*c) } else { None }).collect()
}

/// What precedes the `=` if the word is an assignment: `NAME` or `NAME+`.
fn assigned(word: &Parts) -> Option<String> {
    let text = start(word);
    let (target, _) = text.split_once('=')?;
    let name = target.strip_suffix('+').unwrap_or(target);
    (!name.is_empty() && name.chars().all(is_name)).then(|| target.into())
}

/// Whether a shell would replace a home directory or a pattern in this path.
fn is_expanded_by_shell(path: &str) -> bool {
    (path.starts_with('~') || path.contains(['*', '?', '['])) && !Path::new(path).exists()
}
