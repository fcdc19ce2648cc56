//! Follows the assignments of shell scripts.

use super::blocks::Blocks;
use super::syntax::{self, WordPart, WordParts, is_name, start};
use super::value::{self, Cell, Content, Word};
use crate::config_file::error::ConfigError;
use crate::config_file::origin::Origin;
use crate::config_file::text;
use crate::config_file::verdict::{JudgedSetting, SettingVerdict};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

/// The most scripts that are read. Scripts can include each other.
const MAX_SCRIPTS: usize = 32;

const RELATIVE_HINT: &str = " in the working directory; Zebu follows neither cd nor PATH, so write its full path";

/// The longest value. A few assignments that double a value could otherwise use up the memory.
const MAX_VALUE_CHARS: usize = 1 << 16;

/// The most characters that all expansions of variables produce together. A short script could otherwise copy a long
/// value many times.
const MAX_EXPANDED_CHARS: usize = 1 << 22;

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
    pub findings: Vec<JudgedSetting>,
}

/// The place of a command.
struct ScriptPlace {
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
        if let Some(assigned) = self.variables.get(name) {
            return assigned.clone();
        }
        let inherited = self.environment.get(name)?;
        Some(value::literal(inherited, &Origin::Variable(name.into())))
    }

    fn set(&mut self, name: &str, mut new: Option<Vec<Cell>>, at: &ScriptPlace) {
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

        let mut blocks = Blocks::default();
        for command in &commands {
            let words = blocks.enter(&command.words);
            // Everything after a `return` is conditional, since a shell may stop there.
            if words.first().is_some_and(|word| start(word) == "return") {
                is_conditional = true;
            }
            let at = ScriptPlace {
                file: file.clone(),
                origin: Origin::File(file.clone(), command.line),
                is_conditional: is_conditional || command.is_chained || blocks.is_inside(),
            };
            let words = blocks.leave_subshell(words);
            self.command(words, &at)?;
        }
        Ok(())
    }

    fn command(&mut self, words: &[WordParts], at: &ScriptPlace) -> Result<(), ConfigError> {
        let assignments = words.iter().take_while(|word| assigned(word).is_some()).count();
        let Some([name, arguments @ ..]) = words.get(assignments..) else {
            self.assign_all(words, at);
            return Ok(());
        };

        let name = start(name);
        if is_broken_assignment(words, assignments, &name) {
            let reason = "write NAME=\"value\", with quotes and without spaces around =";
            self.findings.push(JudgedSetting::new(
                at.origin.clone(),
                "this assignment",
                SettingVerdict::Refused,
                reason,
            ));
            return Ok(());
        }

        match name.as_str() {
            "export" | "readonly" | "declare" | "typeset" | "local" | ":" => self.assign_all(arguments, at),
            "unset" => {
                for word in arguments {
                    self.set(&start(word), None, at);
                }
            }
            "." | "source" => match self.find_script(arguments.first(), at) {
                Ok(file) => self.script(file, at.is_conditional)?,
                Err((verdict, reason)) => self.report(&name, verdict, &reason, at),
            },
            "eval" | "read" => {
                let reason = "this command may set variables, but Zebu runs no commands; set the variables with \
                              NAME=value instead";
                self.report(&name, SettingVerdict::Refused, reason, at);
            }
            _ => {
                let reason = "Zebu runs no commands; it only reads the script's variables";
                self.report(&name, SettingVerdict::Irrelevant, reason, at);
            }
        }
        Ok(())
    }

    /// Adds a finding for a command that is not followed.
    fn report(&mut self, command: &str, verdict: SettingVerdict, reason: &str, at: &ScriptPlace) {
        let name = command.split('=').next().unwrap_or_default();
        self.findings.push(JudgedSetting::new(at.origin.clone(), format!("the command {name}"), verdict, reason));
    }

    /// The script that the argument of `source` names, or why it is not read.
    fn find_script(
        &mut self,
        argument: Option<&WordParts>,
        at: &ScriptPlace,
    ) -> Result<Arc<Path>, (SettingVerdict, String)> {
        let path = argument.and_then(|word| self.path(word, at));
        if self.scripts >= MAX_SCRIPTS {
            let reason = "too many scripts include each other; check for a script that includes itself";
            return Err((SettingVerdict::Refused, reason.into()));
        }
        if let Some(Word { text, .. }) = &path
            && is_expanded_by_shell(text)
        {
            let reason = format!("only a shell can find the script {text}; write its full path");
            return Err((SettingVerdict::Refused, reason));
        }
        let Some(Word { text, doubt: None, .. }) = path else {
            let reason = "Zebu can't determine the path of the script; write the path without variables";
            return Err((SettingVerdict::Refused, reason.into()));
        };

        let file = Path::new(&text);
        if at.is_conditional && !file.exists() {
            return Err((SettingVerdict::Irrelevant, format!("the script {text} does not exist")));
        }
        if matches!(file.try_exists(), Ok(false)) {
            // A shell reports this and continues.
            let hint = if file.has_root() { "" } else { RELATIVE_HINT };
            return Err((SettingVerdict::Ignored, format!("the script {text} does not exist{hint}")));
        }
        Ok(file.into())
    }

    fn assign_all(&mut self, words: &[WordParts], at: &ScriptPlace) {
        for word in words {
            self.assign(word, at);
        }
    }

    fn assign(&mut self, word: &WordParts, at: &ScriptPlace) {
        // Other words are expanded too, since ${name:=word} assigns.
        let mut cells = self.expand(word, at);
        let Some(target) = assigned(word) else { return };
        let name = target.trim_end_matches('+');
        let appends = target.ends_with('+');
        let old = if appends { self.get(name).unwrap_or_default() } else { Vec::new() };
        // A value has one `Cell` for each character, and a name is ASCII. The old value takes the place of `NAME=` or
        // `NAME+=`.
        cells.splice(..=target.len(), old);
        self.set(name, Some(cells), at);
    }

    /// The path in a word, with the home directory in place of `~/`.
    fn path(&mut self, word: &WordParts, at: &ScriptPlace) -> Option<Word> {
        let path = Word::of(&self.expand(word, at))?;
        let home = self.get("HOME").and_then(|home| Word::of(&home)).filter(|home| home.doubt.is_none());

        if let Some(rest) = path.text.strip_prefix("~/")
            && let Some(home) = home
        {
            return Some(Word { text: format!("{}/{rest}", home.text), ..path });
        }
        Some(path)
    }

    fn expand(&mut self, parts: &WordParts, at: &ScriptPlace) -> Vec<Cell> {
        let mut cells = Vec::new();
        for (line, part) in parts {
            let cell = |content| Cell { content, origin: Origin::File(at.file.clone(), *line), is_conditional: false };
            match part {
                WordPart::Char(c) => cells.push(cell(Content::Char(*c))),
                WordPart::Computed => cells.push(cell(Content::Computed)),
                WordPart::Variable { name, operation } => match self.variable(name, operation.as_ref(), at) {
                    Some(value)
                        if cells.len() + value.len() <= MAX_VALUE_CHARS && self.expanded < MAX_EXPANDED_CHARS =>
                    {
                        self.expanded += value.len();
                        cells.extend(value);
                    }
                    Some(_) => cells.push(cell(Content::Computed)),
                    // As in `JVMFLAGS="$JVMFLAGS -Dx=1"`, scripts often add to a variable that is not set. That leaves
                    // the value certain.
                    None if name.ends_with("JVMFLAGS") || assigned(parts).as_ref() == Some(name) => {}
                    None => cells.push(cell(Content::Unset(name.as_str().into()))),
                },
            }
        }
        cells
    }

    /// The value of `$name`, or of an operation such as `${name:-word}`.
    fn variable(&mut self, name: &str, operation: Option<&(&str, WordParts)>, at: &ScriptPlace) -> Option<Vec<Cell>> {
        let value = self.get(name);
        let Some((operator, word)) = operation else { return value };

        let cells = value.as_deref().unwrap_or_default();
        let has_text = cells.iter().any(|cell| matches!(cell.content, Content::Char(_)) && !cell.is_conditional);
        let may_have_text = cells.iter().any(|cell| !matches!(cell.content, Content::Unset(_)));
        if may_have_text && !has_text {
            // Only a shell knows whether the operator takes the value or the word.
            return Some(value::either(cells, self.expand(word, at)));
        }

        // With a colon in the operator, an empty variable counts as unset.
        let is_set = if operator.starts_with(':') { has_text } else { value.is_some() };
        if operator.ends_with('+') {
            return Some(if is_set { self.expand(word, at) } else { Vec::new() });
        }
        if is_set {
            return value;
        }

        let default = self.expand(word, at);
        if operator.ends_with('=') {
            self.set(name, Some(default.clone()), at);
        }
        Some(default)
    }
}

/// Whether a command was meant to assign Java properties, but lacks quotes or has spaces around `=`. It begins with
/// this many `assignments`, followed by `name`. Examples are `JVMFLAGS=-Da=1 -Db=2` and `JVMFLAGS = -Da=1`.
fn is_broken_assignment(words: &[WordParts], assignments: usize, name: &str) -> bool {
    let is_misplaced = |word: &WordParts| start(word).starts_with("-D") || start(word).starts_with('=');
    let has_property = |word: &WordParts| word.windows(2).any(|two| start(two) == "-D");

    let may_assign = assignments > 0 || name == "export" || name.ends_with("JVMFLAGS") || name.starts_with("-D");
    may_assign && words.iter().skip(assignments).any(is_misplaced) && words.iter().any(has_property)
}

/// What precedes the `=` if the word is an assignment: `NAME` or `NAME+`.
fn assigned(word: &WordParts) -> Option<String> {
    let text = start(word);
    let (target, _) = text.split_once('=')?;
    let name = target.strip_suffix('+').unwrap_or(target);
    (!name.is_empty() && name.chars().all(is_name)).then(|| target.into())
}

/// Whether a shell would replace a home directory or a pattern in this path.
fn is_expanded_by_shell(path: &str) -> bool {
    (path.starts_with('~') || path.contains(['*', '?', '['])) && !Path::new(path).exists()
}
