//! The command line as a whole: its help, the order of its words, and advice after a mistake.

use crate::cmd::cli;
use crate::{Cli, help, missing_command};
use clap::builder::{PathBufValueParser, TypedValueParser as _};
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Command, CommandFactory as _, FromArgMatches as _};
use std::any::TypeId;
use std::ffi::OsString;
use std::path::PathBuf;
use zebu_server::support::user_file;

/// The commands as `zebu --help` lists them.
const GROUPS: [(&str, &[&str]); 6] = [
    ("Try and test", &["demo", "ensemble", "bench"]),
    ("Use an ensemble", &["cli", "recipe"]),
    ("Run servers", &["init", "serve", "check", "cert", "migrate", "status", "clients", "member", "probe"]),
    ("Look after the data", &["backup", "restore", "data", "log", "snapshot", "purge"]),
    ("Understand and simulate", &["lab", "explore", "replay", "scenario", "sim"]),
    ("Help", &["completions", "man"]),
];

const FIRST_STEP: &str = "\
  zebu demo                      start three servers on this machine
  zebu cli create /hello world   in another terminal: write a znode
  zebu cli get /hello            read it";

/// The help of options is no wider than this, also in a wider terminal or in a pipe.
const MAX_HELP_WIDTH: usize = 100;

/// The columns for the name of a command in the list of commands.
const NAME_WIDTH: usize = 13;

/// The definition of all commands and options.
pub fn definition() -> Command {
    let program = refuse_dashes(lay_out_after_help(Cli::command())).max_term_width(MAX_HELP_WIDTH);
    let styles = program.get_styles();
    let (header, literal) = (styles.get_header(), styles.get_literal());

    let mut help =
        format!("{{about}}\n\n{{usage-heading}} {{usage}}\n\n{header}First step:{header:#}\n  {FIRST_STEP}\n");
    for (title, names) in GROUPS {
        let row = |command: &Command| {
            let about = command.get_about().map_or_default(ToString::to_string);
            let about = help::wrap_at(help::WIDTH, &" ".repeat(2 + NAME_WIDTH), 2 + NAME_WIDTH, &about);
            format!("  {literal}{:NAME_WIDTH$}{literal:#}{}\n", command.get_name(), about.trim_start())
        };
        // A small build lacks some commands.
        let rows: String = names.iter().filter_map(|name| program.find_subcommand(name)).map(row).collect();
        if !rows.is_empty() {
            help.push_str(&format!("\n{header}{title}:{header:#}\n{rows}"));
        }
    }
    help.push_str(&format!("\n{header}Options:{header:#}\n{{options}}\n\n`zebu COMMAND --help` describes a command."));
    program.help_template(help)
}

/// Lays out the text below the options, for a command and all its subcommands.
fn lay_out_after_help(mut command: Command) -> Command {
    if let Some(text) = command.get_after_help().map(ToString::to_string) {
        command = command.after_help(help::lay_out(&text));
    }
    command.mut_subcommands(lay_out_after_help)
}

/// Refuses `-` for each file or directory whose help doesn't offer it, as `FILE|-` does. The command would take it for
/// the name of a file, while the user's pipe gets nothing.
fn refuse_dashes(command: Command) -> Command {
    let refuse = |path: PathBuf| {
        if user_file::is_dash(&path) {
            return Err("this can't be standard input or output; give a path, or ./- for a file of that name");
        }
        Ok(path)
    };
    let command = command.mut_args(|argument| {
        let is_path = argument.get_value_parser().type_id() == TypeId::of::<PathBuf>();
        let offers_dash = argument.get_value_names().into_iter().flatten().any(|name| name.ends_with("|-"));
        if is_path && !offers_dash {
            argument.value_parser(PathBufValueParser::new().try_map(refuse))
        } else {
            argument
        }
    });
    command.mut_subcommands(refuse_dashes)
}

/// Ends the process after a mistake, or after printing the help.
pub fn parse_arguments() -> Cli {
    parse(&std::env::args_os().collect::<Vec<_>>()).unwrap_or_else(|error| match advice(&error) {
        Some(advice) => definition().error(error.kind(), advice).exit(),
        None => error.exit(),
    })
}

fn parse(arguments: &[OsString]) -> Result<Cli, clap::Error> {
    let mut program = definition();
    let arguments = commands_first(&program, arguments);

    let arguments = match arguments.split_at_checked(2).filter(|(start, _)| start[1] == "cli") {
        Some((start, rest)) => {
            program.build();
            let rest = program.find_subcommand("cli").map_or_else(|| rest.into(), |it| cli::options::arrange(it, rest));
            [start, &rest].concat()
        }
        None => arguments,
    };
    Cli::from_arg_matches(&program.try_get_matches_from(arguments)?)
}

/// Moves the names of the command and its subcommand before the options, so that `zebu -s zk1 status` works.
fn commands_first(program: &Command, arguments: &[OsString]) -> Vec<OsString> {
    let (mut arguments, mut command, mut named) = (arguments.to_vec(), program, 1);
    while let Some((at, subcommand)) = arguments.get(named..).and_then(|rest| find_subcommand(program, command, rest)) {
        arguments[named..=named + at].rotate_right(1);
        (command, named) = (subcommand, named + 1);
    }
    arguments
}

/// The first subcommand that has only options and their values before it.
fn find_subcommand<'a>(program: &Command, command: &'a Command, words: &[OsString]) -> Option<(usize, &'a Command)> {
    let mut is_value = false;
    for (at, word) in words.iter().enumerate() {
        let word = word.to_str().filter(|word| !matches!(*word, "--" | "-h" | "--help" | "-V" | "--version"))?;
        if std::mem::take(&mut is_value) {
            continue;
        }
        if !word.starts_with('-') {
            return Some((at, command.find_subcommand(word)?));
        }

        // Options of one name differ between commands, so those that the line names decide.
        let named = command.get_subcommands().filter(|sub| words[at..].iter().any(|word| word == sub.get_name()));
        let nested = named.flat_map(|sub| [sub].into_iter().chain(sub.get_subcommands()));
        is_value = [program, command].into_iter().chain(nested).any(|command| takes_value(command, word));
    }
    None
}

fn takes_value(command: &Command, word: &str) -> bool {
    let is_named = |option: &&clap::Arg| {
        let mut longs = option.get_long().into_iter().chain(option.get_all_aliases().unwrap_or_default());
        longs.any(|long| word.trim_start_matches('-') == long)
            || option.get_short().is_some_and(|letter| word == format!("-{letter}"))
    };
    let option = command.get_arguments().find(is_named);
    option.is_some_and(|option| option.get_action().takes_values() && !option.is_require_equals_set())
}

/// What to do about an unknown command, where clap's guess by spelling would mislead.
fn advice(error: &clap::Error) -> Option<String> {
    let Some(ContextValue::String(name)) = error.get(ContextKind::InvalidSubcommand) else { return None };
    let usage = error.get(ContextKind::Usage)?.to_string();
    if error.kind() != ErrorKind::InvalidSubcommand || !usage.contains(" [OPTIONS] <COMMAND>") || is_nested(&usage) {
        return None;
    }

    let instead = match name.as_str() {
        "stop" | "restart" => return Some(advice_on_stopping(name)),
        "version" => "zebu --version".into(),
        "start" | "server" | "run" => "zebu serve".into(),
        "shell" | "client" => "zebu cli".into(),
        name if cli::has_command(name) => format!("zebu cli {name}"),
        _ => return missing_command::advice(error).filter(|_| !cfg!(feature = "tools")),
    };
    Some(format!("unrecognized subcommand '{name}'; did you mean `{instead}`?"))
}

fn advice_on_stopping(verb: &str) -> String {
    format!(
        "unrecognized subcommand '{verb}'; for a service, use `systemctl {verb} zebu`. Otherwise Ctrl-C or SIGTERM \
         stops a server. `zebu status --can-stop` tells whether the ensemble can do without it"
    )
}

/// Whether a line of usage is that of a command, and not of the program.
fn is_nested(usage: &str) -> bool {
    usage.split_whitespace().any(|word| GROUPS.iter().any(|(_, names)| names.contains(&word)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Result<String, clap::Error> {
        parse(&line.split(' ').map(OsString::from).collect::<Vec<_>>()).map(|cli| format!("{cli:?}"))
    }

    #[test]
    fn the_help_lists_every_command_once() {
        let help = definition().render_help().to_string();
        for command in definition().get_subcommands() {
            assert_eq!(help.matches(&format!("\n  {} ", command.get_name())).count(), 1, "{}", command.get_name());
        }
    }

    /// The program, its commands and theirs, for a terminal of this width.
    fn all_commands(width: usize) -> Vec<Command> {
        let mut program = definition().term_width(width);
        program.build();

        let (mut all, mut left) = (Vec::new(), vec![program]);
        while let Some(command) = left.pop() {
            left.extend(command.get_subcommands().filter(|sub| sub.get_name() != "help").cloned());
            all.push(command);
        }
        all
    }

    #[test]
    fn the_help_of_every_command_fits_a_narrow_terminal() {
        let mut too_long = Vec::new();
        for mut command in all_commands(help::WIDTH) {
            // clap would break a long example, so that it can't be copied any more.
            let below_options = command.get_after_help().cloned().unwrap_or_default();
            let text = format!("{}\n{}\n{below_options}", command.render_help(), command.render_long_help());
            too_long.extend(text.lines().filter(|line| line.chars().count() > help::WIDTH).map(String::from));
        }
        assert!(too_long.is_empty(), "{too_long:#?}");
    }

    #[test]
    fn the_option_for_the_log_follows_those_of_the_command() {
        for mut command in all_commands(usize::MAX) {
            let help = command.render_help().to_string();
            let next = help.lines().skip_while(|line| !line.trim_start().starts_with("--log <")).nth(1);
            assert!(next.is_some_and(|line| line.contains("--help")), "{help}");
        }
    }

    #[test]
    fn every_command_that_names_servers_has_the_same_option_for_them() {
        for command in definition().get_subcommands() {
            let lists_servers = |option: &&clap::Arg| {
                option.get_value_names().into_iter().flatten().any(|name| name.starts_with("HOST"))
            };
            if !command.get_arguments().any(|option| lists_servers(&option)) {
                continue;
            }

            let rest = match command.get_name() {
                "backup" => " file",
                "bench" => " mix",
                "init" => " dir --id 1",
                "recipe" => " lock /a",
                "restore" => " file --running",
                _ => "",
            };
            let name = command.get_name();
            for option in ["-s", "--server", "--servers"] {
                for line in [format!("zebu {name}{rest} {option} zk7:1"), format!("zebu {option} zk7:1 {name}{rest}")] {
                    assert!(parsed(&line).unwrap_or_else(|error| panic!("{line}: {error}")).contains("zk7"), "{line}");
                }
            }
        }
    }

    #[test]
    fn options_may_come_before_the_command() {
        for (given, usual) in [
            ("zebu --json data verify dir", "zebu data verify dir --json"),
            ("zebu data --json verify dir", "zebu data verify dir --json"),
            ("zebu --log log status", "zebu status --log log"),
            ("zebu --watch status", "zebu status --watch"),
            ("zebu -server zk1 cli ls /", "zebu cli -s zk1 ls /"),
        ] {
            assert_eq!(parsed(given).unwrap(), parsed(usual).unwrap());
        }
    }

    #[test]
    fn a_command_in_the_wrong_place_is_recognised() {
        let advice_for = |line| advice(&parsed(line).unwrap_err()).unwrap_or_default();
        assert!(advice_for("zebu ls /").contains("`zebu cli ls`"));
        assert!(advice_for("zebu version").contains("`zebu --version`"));
        assert!(advice_for("zebu stop").contains("`systemctl stop zebu`"));
        assert_eq!([advice_for("zebu stauts"), advice_for("zebu snapshot ls")], ["", ""]);
    }
}
