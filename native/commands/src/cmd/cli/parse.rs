//! Reads a command line by the table of commands.
//!
//! This does not use clap, because the syntax is zkCli's: long flags have a single dash (`-members`). Also, a quoted word
//! is never a flag, and clap can't know which words were quoted.

use super::suggest;
use super::table::{CommandName, Flag, ShellCommand, find};
use super::words::Word;
use std::fmt;

/// The remedy if data was read as several arguments.
pub const QUOTE_DATA: &str = "put data with spaces in quotes";

/// A valid command line: a command with its flags and arguments.
#[derive(Debug)]
pub struct Parsed {
    /// Which one.
    pub command: &'static ShellCommand,
    flags: Vec<(&'static str, String)>,
    /// Each with its name in the table.
    args: Vec<(&'static str, String)>,
}

/// Why a command line is not valid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UsageError {
    /// No command of this name.
    Unknown(String),
    /// The command does not know this flag.
    UnknownFlag(&'static str, String),
    /// The value of a flag is missing.
    NoValue(&'static str, &'static str),
    /// An argument is missing.
    Missing(&'static str, &'static str),
    /// More arguments than the command takes.
    TooMuch(&'static str, String),
    /// The same for a command with data, which probably has spaces.
    Unquoted(&'static str, String),
    /// A value or an argument is not valid.
    Value(String),
}

impl fmt::Display for UsageError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            UsageError::Unknown(text) => match suggest::command(text) {
                Some(meant) => write!(f, "Command not found {text}; did you mean \"{meant}\"?"),
                None => write!(f, "Command not found {text}; type \"help\" for a list"),
            },
            UsageError::UnknownFlag(command, flag) => {
                let flags = find(command).map_or(&[][..], |command| command.flags);
                let meant = suggest::flag(flag, flags).map(|meant| format!(" (did you mean {meant}?)"));
                write!(f, "{command}: unknown flag {flag}{}; usage: {}", meant.unwrap_or_default(), usage(command))
            }
            UsageError::Missing(command, "data") => write!(
                f,
                "{command}: missing argument data; for a file use -f FILE, for standard input -f -; usage: {}",
                usage(command)
            ),
            UsageError::NoValue(command, flag) => {
                write!(f, "{command}: missing value for {flag}; usage: {}", usage(command))
            }
            UsageError::Missing(command, what) => {
                write!(f, "{command}: missing argument {what}; usage: {}", usage(command))
            }
            UsageError::TooMuch(command, word) => {
                write!(f, "{command}: unexpected argument \"{word}\"; usage: {}", usage(command))
            }
            UsageError::Unquoted(command, word) => {
                write!(f, "{command}: unexpected argument \"{word}\"; {QUOTE_DATA}; usage: {}", usage(command))
            }
            UsageError::Value(what) => f.write_str(what),
        }
    }
}
impl std::error::Error for UsageError {}

fn usage(text: &str) -> String {
    find(text).map_or_default(ShellCommand::usage)
}

/// Parses the words of a command line; `None` if there are none. Flags may appear anywhere before `--`. Quoted words and
/// negative numbers are never flags. Flags without values can be combined: `-se`.
///
/// # Errors
/// Why the command line is not valid, as a message for the user.
pub fn parse(words: &[Word]) -> Result<Option<Parsed>, UsageError> {
    let Some((first, rest)) = words.split_first() else { return Ok(None) };
    let (name, mut flags) = match first.text.as_str() {
        // Many tutorials still have these commands of ZooKeeper 3.4.
        "ls2" => ("ls", vec![("-s", String::new())]),
        "rmr" => ("deleteall", Vec::new()),
        name => (name, Vec::new()),
    };
    let command = find(name).ok_or_else(|| UsageError::Unknown(name.into()))?;
    let mut args = Vec::new();
    let mut flags_end = false;
    let mut rest = rest.iter();
    while let Some(word) = rest.next() {
        let dashed = word.text.strip_prefix('-').and_then(|t| t.chars().next());
        let is_flag = !flags_end && !word.quoted && dashed.is_some_and(|c| !c.is_ascii_digit());
        if !flags_end && begins_comment(word, command, &flags, &args) {
            break;
        } else if !is_flag {
            args.push(word);
        } else if word.text == "--" {
            flags_end = true;
        } else if args.is_empty() && matches!(word.text.as_str(), "-?" | "-h" | "--help") {
            // After the path it may be a value, and a script must not take the help for a success.
            return parse(&["help", command.text()].map(|text| Word { text: text.into(), quoted: true }));
        } else if let Some(flag) = command.flag(&word.text) {
            let value = match flag.value {
                None => String::new(),
                Some(_) => rest.next().ok_or(UsageError::NoValue(command.text(), flag.text))?.text.clone(),
            };
            flags.push((flag.text, value));
        } else {
            flags.extend(joined_flags(command, &word.text)?);
        }
    }

    let mut args: Vec<String> = args.into_iter().map(|word| word.text.clone()).collect();
    flags.extend(take_old_argument(command, &mut args)?);
    name_arguments(Parsed { command, flags, args: Vec::new() }, args).map(Some)
}

/// Whether the rest of the line is a comment. zkCli ignores all surplus words. Here they are no comment where they may
/// belong to a value, as in `set /a issue #5`.
fn begins_comment(word: &Word, command: &ShellCommand, flags: &[(&str, String)], args: &[&Word]) -> bool {
    let has_file = flags.iter().any(|(flag, _)| *flag == "-f");
    let is_value = |name: &str| matches!(name.trim_matches(['[', ']']), "data" | "auth");
    let mut names = command.args.iter().filter(|name| !(has_file && is_value(name)));

    let last = args.iter().zip(names.by_ref()).last();
    let has_open_value = last.is_some_and(|(word, name)| is_value(name) && !word.quoted);
    let expects_more = names.any(|name| is_value(name) || !name.starts_with('['));
    !word.quoted && (word.text.starts_with('#') || word.text == "//") && !has_open_value && !expects_more
}

/// Before ZooKeeper 3.5, watches and versions were last arguments. Returns the flag that stands for such an argument.
fn take_old_argument(
    command: &ShellCommand,
    args: &mut Vec<String>,
) -> Result<Option<(&'static str, String)>, UsageError> {
    let is_number = |text: &str| text.parse::<i32>().is_ok();
    let flag = match (command.name, &args[..]) {
        (CommandName::Get | CommandName::Ls | CommandName::Stat, [_, watch])
            if matches!(watch.as_str(), "true" | "watch" | "1") =>
        {
            Some(("-w", String::new()))
        }
        (CommandName::Get | CommandName::Ls | CommandName::Stat, [_, watch]) if watch == "false" => None,
        (CommandName::Delete, [_, version]) if is_number(version) => Some(("-v", version.clone())),
        // It may as well be the end of the value, as in `set /a version 2`.
        (CommandName::Set, [_, _, number]) if is_number(number) => {
            return Err(UsageError::Value(format!(
                "set: unexpected argument \"{number}\"; for a version, write -v {number}; otherwise {QUOTE_DATA}"
            )));
        }
        _ => return Ok(None),
    };
    args.pop();
    Ok(flag)
}

/// Reads a word with several flags (`-se`), or with a flag and its number (`-v3`).
fn joined_flags(command: &ShellCommand, word: &str) -> Result<Vec<(&'static str, String)>, UsageError> {
    if let Some((name, number)) = word.split_at_checked(2)
        && let Some(Flag { text, value: Some(_), .. }) = command.flag(name)
        && number.parse::<i64>().is_ok()
    {
        return Ok(vec![(text, number.into())]);
    }

    let flag = |letter| {
        let flag = command.flag(&format!("-{letter}")).filter(|flag| flag.value.is_none() && letter != '-');
        Ok((flag.ok_or_else(|| UsageError::UnknownFlag(command.text(), word.into()))?.text, String::new()))
    };
    word.chars().skip(1).map(flag).collect()
}

fn name_arguments(mut parsed: Parsed, args: Vec<String>) -> Result<Parsed, UsageError> {
    let (command, has_file) = (parsed.command, parsed.has("-f"));
    let mut names = command.args.iter().copied().filter(|name| !(has_file && name.contains("data")));
    for text in args {
        match names.next() {
            Some(name) => parsed.args.push((name, text)),
            None if parsed.named("data").is_some() => return Err(UsageError::Unquoted(command.text(), text)),
            None => return Err(UsageError::TooMuch(command.text(), text)),
        }
    }

    match names.next() {
        Some(missing) if !missing.starts_with('[') => Err(UsageError::Missing(command.text(), missing)),
        _ => Ok(parsed),
    }
}

impl Parsed {
    /// Whether a flag was given.
    pub fn has(&self, flag: &str) -> bool {
        self.value(flag).is_some()
    }

    /// A flag's value, the last one if it was given more than once.
    pub fn value(&self, flag: &str) -> Option<&str> {
        self.flags.iter().rev().find(|(text, _)| *text == flag).map(|(_, value)| value.as_str())
    }

    /// All values of a flag.
    pub fn values(&self, flag: &str) -> impl Iterator<Item = &str> {
        self.flags.iter().filter(move |(text, _)| *text == flag).map(|(_, value)| value.as_str())
    }

    /// Puts the flag `new` with this value in the place of `old`.
    pub fn replace_flag(&mut self, old: &str, new: &'static str, value: String) {
        self.flags.retain(|(text, _)| *text != old);
        self.flags.push((new, value));
    }

    /// A flag's value as a number.
    ///
    /// # Errors
    /// The value is not a number that fits.
    pub fn number<T: std::str::FromStr>(&self, flag: &str) -> Result<Option<T>, UsageError> {
        let Some(text) = self.value(flag) else { return Ok(None) };
        let wrong = || UsageError::Value(format!("invalid value \"{text}\" for {flag}: expected an integer"));
        text.parse().map(Some).map_err(|_| wrong())
    }

    /// An argument. Required arguments are always there.
    pub fn arg(&self, at: usize) -> Option<&str> {
        self.args.get(at).map(|(_, text)| text.as_str())
    }

    /// An argument by its name in the table, without brackets.
    pub fn named(&self, name: &str) -> Option<&str> {
        self.args.iter().find(|(known, _)| known.trim_matches(['[', ']']) == name).map(|(_, text)| text.as_str())
    }

    /// The first argument, empty if there is none.
    pub fn first(&self) -> &str {
        self.arg(0).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::super::table::{COMMANDS, overview};
    use super::super::words::split;
    use super::*;

    fn read(line: &str) -> Result<Option<Parsed>, UsageError> {
        parse(&split(line).unwrap())
    }

    fn in_one_line(text: &str) -> String {
        text.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn the_table_is_sorted_and_every_command_has_help() {
        let names: Vec<_> = COMMANDS.iter().map(|c| c.text().to_lowercase()).collect();
        assert!(names.is_sorted(), "{names:?}");
        for command in COMMANDS {
            assert!(!command.help.is_empty() && command.flags.iter().all(|f| f.text.starts_with('-')));
            let needed = command.args.iter().map(|arg| !arg.starts_with('[')).collect::<Vec<_>>();
            assert!(needed.is_sorted_by(|a, b| a >= b), "{}: what may be left out comes last", command.text());
            let (overview, help) = (in_one_line(&overview()), in_one_line(&command.help()));
            assert!(overview.contains(&command.usage()) && help.contains(command.help));
            assert!(command.help().lines().all(|line| line.chars().count() <= crate::help::WIDTH), "{help}");
        }
    }

    #[test]
    fn flags_and_arguments_are_accepted_in_any_order() {
        for (line, command, flags, args) in [
            ("ls /", CommandName::Ls, vec![], vec!["/"]),
            ("ls -s -w /", CommandName::Ls, vec![("-s", ""), ("-w", "")], vec!["/"]),
            ("ls /a -R", CommandName::Ls, vec![("-R", "")], vec!["/a"]),
            ("ls -sw /", CommandName::Ls, vec![("-s", ""), ("-w", "")], vec!["/"]),
            ("set /a 1 -v 3", CommandName::Set, vec![("-v", "3")], vec!["/a", "1"]),
            ("set -v -1 /a -5", CommandName::Set, vec![("-v", "-1")], vec!["/a", "-5"]),
            ("set /a \"-s\"", CommandName::Set, vec![], vec!["/a", "-s"]),
            ("set /a -- -s", CommandName::Set, vec![], vec!["/a", "-s"]),
            ("set /a -", CommandName::Set, vec![], vec!["/a", "-"]),
            ("create -s -e -t 100 /a", CommandName::Create, vec![("-s", ""), ("-e", ""), ("-t", "100")], vec!["/a"]),
            ("create /a d world:anyone:r", CommandName::Create, vec![], vec!["/a", "d", "world:anyone:r"]),
            ("addwatch -m PERSISTENT /a", CommandName::AddWatch, vec![("-m", "PERSISTENT")], vec!["/a"]),
            ("set -v3 /a 1", CommandName::Set, vec![("-v", "3")], vec!["/a", "1"]),
            ("set /a -f -", CommandName::Set, vec![("-f", "-")], vec!["/a"]),
            ("get /a true", CommandName::Get, vec![("-w", "")], vec!["/a"]),
            ("get /a false", CommandName::Get, vec![], vec!["/a"]),
            ("ls2 /a true", CommandName::Ls, vec![("-s", ""), ("-w", "")], vec!["/a"]),
            ("rmr /a", CommandName::DeleteAll, vec![], vec!["/a"]),
            ("delete /a 3", CommandName::Delete, vec![("-v", "3")], vec!["/a"]),
            ("ls / # or with -R", CommandName::Ls, vec![], vec!["/"]),
            ("get /a // it's there", CommandName::Get, vec![], vec!["/a"]),
            ("create /a \"x\" #new", CommandName::Create, vec![], vec!["/a", "x"]),
            ("create /a x auth::r # mine", CommandName::Create, vec![], vec!["/a", "x", "auth::r"]),
            ("set /a -f file # new", CommandName::Set, vec![("-f", "file")], vec!["/a"]),
            ("create /a #ff0000", CommandName::Create, vec![], vec!["/a", "#ff0000"]),
            ("addauth digest #1:secret", CommandName::AddAuth, vec![], vec!["digest", "#1:secret"]),
            ("ls -?", CommandName::Help, vec![], vec!["ls"]),
            ("exit", CommandName::Quit, vec![], vec![]),
            ("reconfig -add a,b -remove 1", CommandName::Reconfig, vec![("-add", "a,b"), ("-remove", "1")], vec![]),
            ("reconfig --add a --remove 1", CommandName::Reconfig, vec![("-add", "a"), ("-remove", "1")], vec![]),
            ("getEphemerals", CommandName::GetEphemerals, vec![], vec![]),
        ] {
            let parsed = read(line).unwrap_or_else(|e| panic!("{line}: {e}")).expect(line);
            assert_eq!(parsed.command.name, command, "{line}");
            let seen: Vec<_> = parsed.flags.iter().map(|(flag, value)| (*flag, value.as_str())).collect();
            let given: Vec<_> = parsed.args.iter().map(|(_, text)| text.as_str()).collect();
            assert_eq!((seen, given), (flags, args), "{line}");
        }
        assert!(read("").unwrap().is_none());
    }

    #[test]
    fn wrong_commands_say_what_is_wrong() {
        for (line, want) in [
            ("frobnicate", "Command not found frobnicate"),
            ("LS /", "Command not found LS"),
            ("ls", "ls: missing argument path; usage: ls [-s] [-w] [-R] path"),
            ("ls -x /", "ls: unknown flag -x"),
            ("ls -sx /", "ls: unknown flag -sx"),
            ("ls / /b", "ls: unexpected argument \"/b\""),
            ("set /a", "set: missing argument data"),
            ("set /a 1 -v", "set: missing value for -v"),
            ("create -st /a", "create: unknown flag -st"),
            ("ls -r /", "ls: unknown flag -r (did you mean -R?)"),
            ("set -f file /a 1", "set: unexpected argument \"1\""),
            ("set /a two words", "set: unexpected argument \"words\"; put data with spaces in quotes"),
            ("set /a issue #5", "set: unexpected argument \"#5\"; put data with spaces in quotes"),
            ("set /a version 2", "for a version, write -v 2; otherwise put data with spaces in quotes"),
            ("addauth digest a:b #c", "addauth: unexpected argument"),
            ("close now", "close: unexpected argument \"now\""),
        ] {
            let error = read(line).expect_err(line).to_string();
            assert!(error.contains(want), "{line}: {error}");
        }
        let parsed = read("set /a 1 -v three").unwrap().unwrap();
        assert_eq!(
            parsed.number::<i32>("-v").unwrap_err().to_string(),
            "invalid value \"three\" for -v: expected an integer"
        );
        assert_eq!(parsed.number::<i32>("-s"), Ok(None));
    }
}
