//! The table of the shell's commands with their flags, arguments and help.

use crate::help::wrap;

/// Identifies a command in the program. [`ShellCommand::texts`] has what users type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommandName {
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
    Largest,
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

/// A command as users type it.
#[derive(Debug)]
pub struct ShellCommand {
    /// Which one.
    pub name: CommandName,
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
const FILE: Flag = value("-f", "file", "instead of data: take it from this file, or with - from standard input");

/// All commands, in alphabetical order.
pub const COMMANDS: &[ShellCommand] = &[
    ShellCommand {
        name: CommandName::AddAuth,
        texts: &["addauth"],
        flags: &[],
        args: &["scheme", "[auth]"],
        help: "authenticate this session and those of later connects, for example: addauth digest user:password",
    },
    ShellCommand {
        name: CommandName::AddWatch,
        texts: &["addWatch", "addwatch"],
        flags: &[value("-m", "mode", "PERSISTENT or PERSISTENT_RECURSIVE (default)")],
        args: &["path"],
        help: "watch a znode and print every change until the watch is removed",
    },
    ShellCommand { name: CommandName::Close, texts: &["close"], flags: &[], args: &[], help: "close the session" },
    ShellCommand {
        name: CommandName::Config,
        texts: &["config"],
        flags: &[flag("-c", "print only the version and the connection string for clients"), WATCH, STAT],
        args: &[],
        help: "print the ensemble's configuration",
    },
    ShellCommand {
        name: CommandName::Connect,
        texts: &["connect"],
        flags: &[],
        args: &["[host:port,…/chroot]"],
        help: "close the session and open a new one, optionally on other servers",
    },
    ShellCommand {
        name: CommandName::Create,
        texts: &["create"],
        flags: &[
            flag("-s", "sequential: the server appends a counter to the name"),
            flag("-e", "ephemeral: the znode is deleted when the session ends"),
            flag("-c", "container: the znode is deleted after its last child is deleted"),
            value("-t", "ms", "TTL: the znode is deleted when it has no children and hasn't changed for this long"),
            flag("-p", "create missing parents too, without data and with the acl world:anyone:cdrwa"),
            FILE,
        ],
        args: &["path", "[data]", "[acl]"],
        help: "create a znode and print its path. The acl is a list of scheme:id:perms: world:anyone:cdrwa by \
               default, or auth::cdrwa for only the logins of this session",
    },
    ShellCommand {
        name: CommandName::Delete,
        texts: &["delete"],
        flags: &[value("-v", "version", "delete the znode only if it has this version")],
        args: &["path"],
        help: "delete a znode that has no children; prints nothing",
    },
    ShellCommand {
        name: CommandName::DeleteAll,
        texts: &["deleteall"],
        flags: &[value(
            "-b",
            "size",
            "the most znodes to delete per transaction (default 1000); with 0, one at a time",
        )],
        args: &["path"],
        help: "delete a znode and everything below it; prints nothing",
    },
    ShellCommand {
        name: CommandName::DelQuota,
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
    ShellCommand {
        name: CommandName::Get,
        texts: &["get"],
        flags: &[
            STAT,
            WATCH,
            flag("-b", "print the data as base64"),
            flag("-x", "print the data as a hex dump"),
            value("-o", "file", "write exactly the data to this file, or with - to standard output"),
        ],
        args: &["path"],
        help: "print a znode's data, or \"null\" if the znode has no data",
    },
    ShellCommand {
        name: CommandName::GetAcl,
        texts: &["getAcl"],
        flags: &[STAT],
        args: &["path"],
        help: "print a znode's ACL; each entry has one line for the scheme and id, and one for the permissions",
    },
    ShellCommand {
        name: CommandName::GetAllChildrenNumber,
        texts: &["getAllChildrenNumber"],
        flags: &[],
        args: &["path"],
        help: "print the number of znodes below a znode, at all levels",
    },
    ShellCommand {
        name: CommandName::GetEphemerals,
        texts: &["getEphemerals"],
        flags: &[],
        args: &["[path]"],
        help: "list this session's ephemeral znodes; if a path is given, only those whose path starts with it",
    },
    ShellCommand {
        name: CommandName::Help,
        texts: &["help"],
        flags: &[],
        args: &["[command]"],
        help: "list all commands, or describe one command and its flags",
    },
    ShellCommand {
        name: CommandName::History,
        texts: &["history"],
        flags: &[],
        args: &[],
        help: "print the last 11 commands of this shell, with their numbers for redo",
    },
    ShellCommand {
        name: CommandName::Largest,
        texts: &["largest"],
        flags: &[value("-n", "rows", "the length of each table (default 10)")],
        args: &["[path]"],
        help: "print the subtrees with the most data and the most znodes, and the parents with the most children",
    },
    ShellCommand {
        name: CommandName::ListQuota,
        texts: &["listquota"],
        flags: &[],
        args: &["path"],
        help: "print a quota's limits and the current usage",
    },
    ShellCommand {
        name: CommandName::Ls,
        texts: &["ls"],
        flags: &[STAT, WATCH, flag("-R", "print everything below the znode, one path per line")],
        args: &["path"],
        help: "print the sorted names of a znode's children, for example [a, b]",
    },
    ShellCommand {
        name: CommandName::PrintWatches,
        texts: &["printwatches"],
        flags: &[],
        args: &["[on|off]"],
        help: "turn the printing of watch events on or off, or print the current setting",
    },
    ShellCommand {
        name: CommandName::Quit,
        texts: &["quit", "exit"],
        flags: &[],
        args: &[],
        help: "close the session and exit",
    },
    ShellCommand {
        name: CommandName::Reconfig,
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
    ShellCommand {
        name: CommandName::Redo,
        texts: &["redo"],
        flags: &[],
        args: &["number"],
        help: "run a command from the history again",
    },
    ShellCommand {
        name: CommandName::RemoveWatches,
        texts: &["removewatches"],
        flags: &[
            flag("-c", "remove child watches"),
            flag("-d", "remove data watches"),
            flag("-p", "remove persistent watches"),
            flag("-r", "remove persistent recursive watches"),
            flag("-a", "remove all watches (default)"),
            flag("-l", "remove the watches locally even if no server can be reached"),
        ],
        args: &["path"],
        help: "remove this session's watches on a znode; prints nothing",
    },
    ShellCommand {
        name: CommandName::Set,
        texts: &["set"],
        flags: &[
            STAT,
            value("-v", "version", "set the data only if the znode has this version"),
            flag("-b", "the data is given as base64"),
            FILE,
        ],
        args: &["path", "data"],
        help: "set a znode's data; prints nothing",
    },
    ShellCommand {
        name: CommandName::SetAcl,
        texts: &["setAcl"],
        flags: &[
            STAT,
            value("-v", "version", "set the ACL only if its current version (aversion) is this number"),
            flag("-R", "also set the ACL of everything below the znode"),
        ],
        args: &["path", "acl"],
        help: "set a znode's ACL; prints nothing. The acl is a list of scheme:id:perms, such as world:anyone:r, \
               or auth::cdrwa for the logins of this session",
    },
    ShellCommand {
        name: CommandName::SetQuota,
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
    ShellCommand {
        name: CommandName::Stat,
        texts: &["stat"],
        flags: &[WATCH],
        args: &["path"],
        help: "print a znode's stat, one field per line",
    },
    ShellCommand {
        name: CommandName::Sync,
        texts: &["sync"],
        flags: &[],
        args: &["path"],
        help: "wait until the server has caught up with the leader; prints \"Sync is OK\"",
    },
    ShellCommand {
        name: CommandName::Version,
        texts: &["version"],
        flags: &[],
        args: &[],
        help: "print this program's version",
    },
    ShellCommand {
        name: CommandName::WhoAmI,
        texts: &["whoami"],
        flags: &[],
        args: &[],
        help: "print the identities with which this session is authenticated",
    },
];

/// The command of this name.
pub fn find(text: &str) -> Option<&'static ShellCommand> {
    COMMANDS.iter().find(|command| command.texts.contains(&text))
}

impl ShellCommand {
    /// Its usual spelling.
    pub fn text(&self) -> &'static str {
        self.texts.first().copied().unwrap_or_default()
    }

    /// The flag that `word` names, with one dash or two.
    pub fn flag(&self, word: &str) -> Option<&'static Flag> {
        self.flags.iter().find(|flag| word == flag.text || word.strip_prefix('-') == Some(flag.text))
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
        let mut help = format!("{}\n{}", wrap("", 8, &self.usage()), wrap("    ", 4, self.help));
        for flag in self.flags {
            let left = format!("{} {}", flag.text, flag.value.unwrap_or_default());
            help.push_str(&format!("\n{}", wrap(&format!("    {left:<16}"), 20, flag.help)));
        }
        if self.texts.len() > 1 {
            help.push_str(&format!("\n    also: {}", self.texts[1..].join(", ")));
        }
        help
    }
}

/// All commands with their help.
pub fn overview() -> String {
    let line = |command: &ShellCommand| {
        format!("{}\n{}", wrap("    ", 12, &command.usage()), wrap("        ", 8, command.help))
    };
    COMMANDS.iter().map(line).collect::<Vec<_>>().join("\n")
}
