//! The table of the shell's commands with their flags, arguments and help.
//!
//! The parser does not use clap, because the syntax is zkCli's: long flags have a single dash (`-members`). Also, a
//! quoted word is never a flag, and clap can't know which words were quoted.

use super::words::Word;
use std::fmt;

/// Identifies a command in the program. [`Command::texts`] has what users type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Name {
    AddAuth,
    AddWatch,
    Close,
    Config,
    Connect,
    Create,
    Delete,
    DeleteAll,
    DelQuota,
    Get,
    GetAcl,
    GetAllChildrenNumber,
    GetEphemerals,
    Help,
    History,
    ListQuota,
    Ls,
    PrintWatches,
    Quit,
    Reconfig,
    Redo,
    RemoveWatches,
    Set,
    SetAcl,
    SetQuota,
    Stat,
    Sync,
    Version,
    WhoAmI,
}

/// A flag of a command.
#[derive(Debug)]
pub struct Flag {
    /// With its dash.
    pub text: &'static str,
    /// The name of its value, if it takes one.
    pub value: Option<&'static str>,
    /// What it does.
    pub help: &'static str,
}

impl Flag {
    /// Whether `word` is this flag, with one dash or two.
    fn is_named(&self, word: &str) -> bool {
        word == self.text || word.strip_prefix('-') == Some(self.text)
    }
}

/// A command as users type it.
#[derive(Debug)]
pub struct Command {
    /// Which one.
    pub name: Name,
    /// All its spellings, the usual one first.
    pub texts: &'static [&'static str],
    /// Its flags, which may appear anywhere after the name.
    pub flags: &'static [Flag],
    /// The names of its arguments. Those in brackets are optional.
    pub args: &'static [&'static str],
    /// What it does, and what it prints.
    pub help: &'static str,
}

const fn flag(text: &'static str, help: &'static str) -> Flag {
    Flag { text, value: None, help }
}

const fn value(text: &'static str, value: &'static str, help: &'static str) -> Flag {
    Flag { text, value: Some(value), help }
}

const STAT: Flag = flag("-s", "also print the znode's stat");
const WATCH: Flag = flag("-w", "set a watch: the next change is printed when it happens");

/// All commands, in alphabetical order.
pub const COMMANDS: &[Command] = &[
    Command {
        name: Name::AddAuth,
        texts: &["addauth"],
        flags: &[],
        args: &["scheme", "[auth]"],
        help: "authenticate this session, for example: addauth digest user:password",
    },
    Command {
        name: Name::AddWatch,
        texts: &["addWatch", "addwatch"],
        flags: &[value("-m", "mode", "PERSISTENT or PERSISTENT_RECURSIVE (default)")],
        args: &["path"],
        help: "watch a znode and print every change until the watch is removed",
    },
    Command { name: Name::Close, texts: &["close"], flags: &[], args: &[], help: "close the session" },
    Command {
        name: Name::Config,
        texts: &["config"],
        flags: &[flag("-c", "print only the version and the connection string for clients"), WATCH, STAT],
        args: &[],
        help: "print the ensemble's configuration",
    },
    Command {
        name: Name::Connect,
        texts: &["connect"],
        flags: &[],
        args: &["[host:port,…/chroot]"],
        help: "close the session and open a new one, optionally on other servers",
    },
    Command {
        name: Name::Create,
        texts: &["create"],
        flags: &[
            flag("-s", "sequential: the server appends a counter to the name"),
            flag("-e", "ephemeral: the znode is deleted when the session ends"),
            flag("-c", "container: the znode is deleted after its last child is deleted"),
            value("-t", "ms", "TTL: the znode is deleted when it has no children and hasn't changed for this long"),
        ],
        args: &["path", "[data]", "[acl]"],
        help: "create a znode and print its path. The acl is a list of scheme:id:perms, such as world:anyone:cdrwa",
    },
    Command {
        name: Name::Delete,
        texts: &["delete"],
        flags: &[value("-v", "version", "delete the znode only if it has this version")],
        args: &["path"],
        help: "delete a znode that has no children; prints nothing",
    },
    Command {
        name: Name::DeleteAll,
        texts: &["deleteall"],
        flags: &[value("-b", "size", "znodes to delete per transaction (default 1000); with 0, one at a time")],
        args: &["path"],
        help: "delete a znode and everything below it; prints nothing",
    },
    Command {
        name: Name::DelQuota,
        texts: &["delquota"],
        flags: &[
            flag("-n", "remove the soft limit on the number of znodes"),
            flag("-b", "remove the soft limit on the data size"),
            flag("-N", "remove the hard limit on the number of znodes"),
            flag("-B", "remove the hard limit on the data size"),
        ],
        args: &["path"],
        help: "remove a znode's quota; with flags, remove only the selected limits",
    },
    Command {
        name: Name::Get,
        texts: &["get"],
        flags: &[STAT, WATCH, flag("-b", "print the data as base64"), flag("-x", "print the data as a hex dump")],
        args: &["path"],
        help: "print a znode's data, or \"null\" if the znode has no data",
    },
    Command {
        name: Name::GetAcl,
        texts: &["getAcl"],
        flags: &[STAT],
        args: &["path"],
        help: "print a znode's ACL; each entry has one line for the scheme and id, and one for the permissions",
    },
    Command {
        name: Name::GetAllChildrenNumber,
        texts: &["getAllChildrenNumber"],
        flags: &[],
        args: &["path"],
        help: "print the number of znodes below a znode, at all levels",
    },
    Command {
        name: Name::GetEphemerals,
        texts: &["getEphemerals"],
        flags: &[],
        args: &["[path]"],
        help: "list this session's ephemeral znodes; if a path is given, only those whose path starts with it",
    },
    Command {
        name: Name::Help,
        texts: &["help"],
        flags: &[],
        args: &["[command]"],
        help: "list all commands, or describe one command and its flags",
    },
    Command { name: Name::History, texts: &["history"], flags: &[], args: &[], help: "print the command history" },
    Command {
        name: Name::ListQuota,
        texts: &["listquota"],
        flags: &[],
        args: &["path"],
        help: "print a quota's limits and the current usage",
    },
    Command {
        name: Name::Ls,
        texts: &["ls"],
        flags: &[STAT, WATCH, flag("-R", "print everything below the znode, one path per line")],
        args: &["path"],
        help: "print the sorted names of a znode's children, for example [a, b]",
    },
    Command {
        name: Name::PrintWatches,
        texts: &["printwatches"],
        flags: &[],
        args: &["[on|off]"],
        help: "turn the printing of watch events on or off, or print the current setting",
    },
    Command { name: Name::Quit, texts: &["quit", "exit"], flags: &[], args: &[], help: "close the session and exit" },
    Command {
        name: Name::Reconfig,
        texts: &["reconfig"],
        flags: &[
            STAT,
            value("-v", "version", "reconfigure only if the current configuration has this version (hexadecimal)"),
            value("-file", "path", "file with a server.N line for each member of the new configuration"),
            value(
                "-members",
                "list",
                "the complete new list of members, such as server.1=zk1:2888:3888;2181,server.2=…",
            ),
            value("-add", "list", "servers to add, in the same format as -members"),
            value("-remove", "ids", "ids of the servers to remove, for example 1,2"),
        ],
        args: &[],
        help: "change the members of the ensemble; prints the new configuration",
    },
    Command {
        name: Name::Redo,
        texts: &["redo"],
        flags: &[],
        args: &["number"],
        help: "run a command from the history again",
    },
    Command {
        name: Name::RemoveWatches,
        texts: &["removewatches"],
        flags: &[
            flag("-c", "remove only child watches"),
            flag("-d", "remove only data watches"),
            flag("-p", "remove only persistent watches"),
            flag("-r", "remove only persistent recursive watches"),
            flag("-a", "remove all watches (default)"),
            flag("-l", "remove the watches locally even if no server can be reached"),
        ],
        args: &["path"],
        help: "remove this session's watches on a znode; prints nothing",
    },
    Command {
        name: Name::Set,
        texts: &["set"],
        flags: &[
            STAT,
            value("-v", "version", "set the data only if the znode has this version"),
            flag("-b", "the data is given as base64"),
        ],
        args: &["path", "data"],
        help: "set a znode's data; prints nothing",
    },
    Command {
        name: Name::SetAcl,
        texts: &["setAcl"],
        flags: &[
            STAT,
            value("-v", "version", "set the ACL only if its current version (aversion) is this number"),
            flag("-R", "also set the ACL of everything below the znode"),
        ],
        args: &["path", "acl"],
        help: "set a znode's ACL; prints nothing. The acl is a list of scheme:id:perms, such as world:anyone:cdrwa",
    },
    Command {
        name: Name::SetQuota,
        texts: &["setquota"],
        flags: &[
            value(
                "-n",
                "val",
                "soft limit on the number of znodes, including the given znode; exceeding it logs a warning",
            ),
            value("-b", "val", "soft limit on the data size in bytes; exceeding it logs a warning"),
            value(
                "-N",
                "val",
                "hard limit on the number of znodes; enforced only if the servers set enforceQuota=true",
            ),
            value(
                "-B",
                "val",
                "hard limit on the data size in bytes; enforced only if the servers set enforceQuota=true",
            ),
        ],
        args: &["path"],
        help: "set a quota on a znode and everything below it; prints a warning if a limit is already exceeded",
    },
    Command {
        name: Name::Stat,
        texts: &["stat"],
        flags: &[WATCH],
        args: &["path"],
        help: "print a znode's stat, one field per line",
    },
    Command {
        name: Name::Sync,
        texts: &["sync"],
        flags: &[],
        args: &["path"],
        help: "wait until the server has caught up with the leader; prints \"Sync is OK\"",
    },
    Command { name: Name::Version, texts: &["version"], flags: &[], args: &[], help: "print this program's version" },
    Command {
        name: Name::WhoAmI,
        texts: &["whoami"],
        flags: &[],
        args: &[],
        help: "print the identities with which this session is authenticated",
    },
];

/// A valid command line: a command with its flags and arguments.
#[derive(Debug)]
pub struct Parsed {
    /// Which one.
    pub command: &'static Command,
    flags: Vec<(&'static str, String)>,
    args: Vec<String>,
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
    /// A value or an argument is not valid.
    Value(String),
}

impl fmt::Display for UsageError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            UsageError::Unknown(text) => write!(f, "Command not found {text}; type \"help\" for a list"),
            UsageError::UnknownFlag(command, flag) => {
                write!(f, "{command}: unknown flag {flag}; usage: {}", usage(command))
            }
            UsageError::NoValue(command, flag) => {
                write!(f, "{command}: missing value for {flag}; usage: {}", usage(command))
            }
            UsageError::Missing(command, what) => {
                write!(f, "{command}: missing argument {what}; usage: {}", usage(command))
            }
            UsageError::TooMuch(command, word) => {
                write!(f, "{command}: unexpected argument \"{word}\"; usage: {}", usage(command))
            }
            UsageError::Value(what) => f.write_str(what),
        }
    }
}
impl std::error::Error for UsageError {}

/// The command of this name.
pub fn find(text: &str) -> Option<&'static Command> {
    COMMANDS.iter().find(|command| command.texts.contains(&text))
}

fn usage(text: &str) -> String {
    find(text).map(Command::usage).unwrap_or_default()
}

impl Command {
    /// Its usual spelling.
    pub fn text(&self) -> &'static str {
        self.texts.first().copied().unwrap_or_default()
    }

    /// Its flags and arguments in a line.
    pub fn usage(&self) -> String {
        let mut usage = String::from(self.text());
        for flag in self.flags {
            match flag.value {
                Some(value) => usage.push_str(&format!(" [{} {value}]", flag.text)),
                None => usage.push_str(&format!(" [{}]", flag.text)),
            }
        }
        for arg in self.args {
            usage.push(' ');
            usage.push_str(arg);
        }
        usage
    }

    /// Everything about it.
    pub fn help(&self) -> String {
        let mut help = format!("{}\n    {}", self.usage(), self.help);
        for flag in self.flags {
            let left = format!("{} {}", flag.text, flag.value.unwrap_or_default());
            help.push_str(&format!("\n    {left:<16}{}", flag.help));
        }
        if self.texts.len() > 1 {
            help.push_str(&format!("\n    also: {}", self.texts[1..].join(", ")));
        }
        help
    }
}

/// All commands with their help.
pub fn overview() -> String {
    let line = |command: &Command| format!("    {}\n        {}", command.usage(), command.help);
    COMMANDS.iter().map(line).collect::<Vec<_>>().join("\n")
}

/// Parses the words of a command line; `None` if there are none. Flags may appear anywhere before `--`. Quoted words and
/// negative numbers are never flags. Flags without values can be combined: `-se`.
///
/// # Errors
/// Why the command line is not valid, as a message for the user.
pub fn parse(words: &[Word]) -> Result<Option<Parsed>, UsageError> {
    let Some((first, rest)) = words.split_first() else { return Ok(None) };
    let command = find(&first.text).ok_or_else(|| UsageError::Unknown(first.text.clone()))?;
    let name = command.text();
    let (mut flags, mut args) = (Vec::new(), Vec::new());
    let mut flags_end = false;
    let mut rest = rest.iter();
    while let Some(word) = rest.next() {
        let dashed = word.text.strip_prefix('-').and_then(|t| t.chars().next());
        let is_flag = !flags_end && !word.quoted && dashed.is_some_and(|c| !c.is_ascii_digit());
        if !is_flag {
            if args.len() == command.args.len() {
                return Err(UsageError::TooMuch(name, word.text.clone()));
            }
            args.push(word.text.clone());
        } else if word.text == "--" {
            flags_end = true;
        } else if let Some(flag) = command.flags.iter().find(|flag| flag.is_named(&word.text)) {
            let value = match flag.value {
                None => String::new(),
                Some(_) => rest.next().ok_or(UsageError::NoValue(name, flag.text))?.text.clone(),
            };
            flags.push((flag.text, value));
        } else {
            for letter in word.text.chars().skip(1) {
                let one = |flag: &&Flag| {
                    flag.value.is_none() && flag.text.strip_prefix('-') == Some(letter.encode_utf8(&mut [0; 4]))
                };
                let flag = command.flags.iter().find(one);
                let flag = flag.ok_or_else(|| UsageError::UnknownFlag(name, word.text.clone()))?;
                flags.push((flag.text, String::new()));
            }
        }
    }
    match command.args.get(args.len()) {
        Some(missing) if !missing.starts_with('[') => Err(UsageError::Missing(name, missing)),
        _ => Ok(Some(Parsed { command, flags, args })),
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
        self.args.get(at).map(String::as_str)
    }

    /// The first argument, empty if there is none.
    pub fn first(&self) -> &str {
        self.arg(0).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::super::words::split;
    use super::*;

    fn read(line: &str) -> Result<Option<Parsed>, UsageError> {
        parse(&split(line).unwrap())
    }

    #[test]
    fn the_table_is_sorted_and_every_command_has_help() {
        let names: Vec<_> = COMMANDS.iter().map(|c| c.text().to_lowercase()).collect();
        assert!(names.is_sorted(), "{names:?}");
        for command in COMMANDS {
            assert!(!command.help.is_empty() && command.flags.iter().all(|f| f.text.starts_with('-')));
            let needed = command.args.iter().map(|arg| !arg.starts_with('[')).collect::<Vec<_>>();
            assert!(needed.is_sorted_by(|a, b| a >= b), "{}: what may be left out comes last", command.text());
            assert!(overview().contains(&command.usage()) && command.help().contains(command.help));
        }
    }

    #[test]
    fn flags_and_arguments_are_accepted_in_any_order() {
        for (line, command, flags, args) in [
            ("ls /", Name::Ls, vec![], vec!["/"]),
            ("ls -s -w /", Name::Ls, vec![("-s", ""), ("-w", "")], vec!["/"]),
            ("ls /a -R", Name::Ls, vec![("-R", "")], vec!["/a"]),
            ("ls -sw /", Name::Ls, vec![("-s", ""), ("-w", "")], vec!["/"]),
            ("set /a 1 -v 3", Name::Set, vec![("-v", "3")], vec!["/a", "1"]),
            ("set -v -1 /a -5", Name::Set, vec![("-v", "-1")], vec!["/a", "-5"]),
            ("set /a \"-s\"", Name::Set, vec![], vec!["/a", "-s"]),
            ("set /a -- -s", Name::Set, vec![], vec!["/a", "-s"]),
            ("set /a -", Name::Set, vec![], vec!["/a", "-"]),
            ("create -s -e -t 100 /a", Name::Create, vec![("-s", ""), ("-e", ""), ("-t", "100")], vec!["/a"]),
            ("create /a d world:anyone:r", Name::Create, vec![], vec!["/a", "d", "world:anyone:r"]),
            ("addwatch -m PERSISTENT /a", Name::AddWatch, vec![("-m", "PERSISTENT")], vec!["/a"]),
            ("exit", Name::Quit, vec![], vec![]),
            ("reconfig -add a,b -remove 1", Name::Reconfig, vec![("-add", "a,b"), ("-remove", "1")], vec![]),
            ("reconfig --add a --remove 1", Name::Reconfig, vec![("-add", "a"), ("-remove", "1")], vec![]),
            ("getEphemerals", Name::GetEphemerals, vec![], vec![]),
        ] {
            let parsed = read(line).unwrap_or_else(|e| panic!("{line}: {e}")).expect(line);
            assert_eq!(parsed.command.name, command, "{line}");
            let seen: Vec<_> = parsed.flags.iter().map(|(flag, value)| (*flag, value.as_str())).collect();
            assert_eq!((seen, parsed.args), (flags, args.into_iter().map(String::from).collect()), "{line}");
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
