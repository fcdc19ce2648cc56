//! Brings the arguments of `zebu cli` into the form that clap reads: its own options first, each long one with two dashes.
//! Users also write them after the shell's command, and with one dash as for `zkCli.sh`.

use super::parse::parse;
use super::table::{self, ShellCommand};
use super::words;
use crate::output::say_error;
use std::ffi::OsString;
use std::path::Path;
use zebu_client::client::{ConnectString, access};

/// The long options of `zkCli.sh`. clap would read `-server` as `-s erver`.
const ONE_DASH: [&str; 4] = ["-server", "-timeout", "-waitforconnection", "-client-configuration"];

/// An option of `zebu cli`, as one or two words.
struct FoundOption {
    words: Vec<String>,
    is_server: bool,
}

/// Rearranges the arguments that follow `zebu cli`. `cli` is its definition, with the global options.
pub fn arrange(cli: &clap::Command, arguments: &[OsString]) -> Vec<OsString> {
    // clap reports what is not Unicode.
    let Some(words) = arguments.iter().map(|word| word.to_str().map(String::from)).collect::<Option<Vec<_>>>() else {
        return arguments.into();
    };

    let (mut options, mut rest) = (Vec::new(), &words[..]);
    while let Some(found) = option(cli, rest) {
        rest = &rest[found.words.len()..];
        options.push(found);
    }

    let mut line = rest.to_vec();
    if let Some(command) = rest.first().and_then(|name| table::find(name)) {
        line = take_options(cli, command, rest, &mut options);
        if !options.iter().any(|found| found.is_server) {
            options.extend(take_server(&mut line));
        }
    }
    options.into_iter().flat_map(|found| found.words).chain(line).map(OsString::from).collect()
}

/// The option at the start of `words`.
fn option(cli: &clap::Command, words: &[String]) -> Option<FoundOption> {
    let first = words.first()?;
    let first = if ONE_DASH.contains(&&first[..]) { format!("-{first}") } else { first.clone() };

    let (definition, has_value) = if let Some(long) = first.strip_prefix("--") {
        let name = long.split('=').next()?;
        let is_named = |option: &&clap::Arg| {
            option.get_long() == Some(name) || option.get_all_aliases().is_some_and(|names| names.contains(&name))
        };
        (cli.get_arguments().find(is_named)?, long.contains('='))
    } else {
        // In `-rs`, the letters before the one with a value are options too.
        let mut letters = first.strip_prefix('-')?.chars();
        loop {
            let letter = letters.next()?;
            let definition = cli.get_arguments().find(|option| option.get_short() == Some(letter))?;
            if definition.get_action().takes_values() || letters.as_str().is_empty() {
                break (definition, !letters.as_str().is_empty());
            }
        }
    };

    let needs_value = definition.get_action().takes_values() && !has_value;
    let value = if needs_value { Some(words.get(1)?.clone()) } else { None };
    Some(FoundOption { words: [first].into_iter().chain(value).collect(), is_server: definition.get_id() == "server" })
}

/// Moves the options in a command line to `options`, and returns the rest. The command's own flags come first.
fn take_options(
    cli: &clap::Command,
    command: &ShellCommand,
    mut rest: &[String],
    options: &mut Vec<FoundOption>,
) -> Vec<String> {
    let mut line = Vec::new();
    while let Some(word) = rest.first() {
        let own = command.flag(word);
        let may_be_option = match word.as_str() {
            "--help" | "--version" => false,
            "-s" => true,
            // `setAcl -r` must not pass as `setAcl` without -R.
            "-r" => command.flag("-R").is_none(),
            word => word.starts_with("--") || ONE_DASH.contains(&word),
        };

        let taken;
        if own.is_none()
            && may_be_option
            && let Some(found) = option(cli, rest)
        {
            taken = found.words.len();
            options.push(found);
        } else {
            let length = 1 + usize::from(own.is_some_and(|flag| flag.value.is_some()));
            taken = if word == "--" { rest.len() } else { length.min(rest.len()) };
            line.extend_from_slice(&rest[..taken]);
        }
        rest = &rest[taken..];
    }
    line
}

/// Many commands have a flag `-s` of their own. It names the server unless zkCli would accept the line as it is.
fn take_server(line: &mut Vec<String>) -> Option<FoundOption> {
    let flags = line.iter().take_while(|word| *word != "--").count();
    let is_server =
        |word: &str| is_config(word) || (!word.starts_with(['/', '-']) && word.parse::<ConnectString>().is_ok());
    let at = line[..flags].windows(2).rposition(|pair| pair[0] == "-s" && is_server(&pair[1]))?;

    let mut without = line.clone();
    let words: Vec<String> = without.drain(at..at + 2).collect();
    let is_address = words[1].contains([':', ',', '.']) || words[1] == "localhost";
    let is_unknown_to_zkcli = line[..flags].iter().any(|word| word == "-p");
    if is_valid(line) && !(is_address && is_unknown_to_zkcli) {
        if is_address || (is_config(&words[1]) && is_valid(&without)) {
            say_error!("-s is a flag of {0} here, and {1} is data; for a server, write -s {1} {0}", line[0], words[1]);
        }
        return None;
    }

    is_valid(&without).then(|| {
        *line = without;
        FoundOption { words, is_server: true }
    })
}

/// Whether a word is the absolute path of a `zoo.cfg` or of its directory, although it looks like that of a znode.
fn is_config(word: &str) -> bool {
    let path = Path::new(word);
    path.has_root() && (path.join("zoo.cfg").exists() || (word.ends_with(".cfg") && path.exists()))
}

fn is_valid(line: &[String]) -> bool {
    let Ok(Some(parsed)) = parse(&words::of_arguments(line)) else { return false };
    parsed.named("path").is_none_or(|path| path.starts_with('/'))
        && parsed.named("acl").is_none_or(|acl| access::parse(acl).is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn arranged(line: &str) -> String {
        let mut program = crate::program::definition();
        program.build();
        let words: Vec<OsString> = line.split(' ').map(OsString::from).collect();
        arrange(program.find_subcommand("cli").unwrap(), &words).join(" ".as_ref()).into_string().unwrap()
    }

    #[test]
    fn options_come_before_the_command() {
        for (given, expected) in [
            ("-server h:1 -r -timeout 5 ls /", "--server h:1 -r --timeout 5 ls /"),
            ("ls / --json --log debug -server h:1", "--json --log debug --server h:1 ls /"),
            ("ls --server=h:1 -s /", "--server=h:1 ls -s /"),
            ("-rs h ls / --json", "-rs h --json ls /"),
            ("sync / -s h -r", "-s h -r sync /"),
            ("get -s /a -s h:1", "-s h:1 get -s /a"),
            ("create -s h:1 /a", "-s h:1 create /a"),
            ("create /a x -s h:1", "-s h:1 create /a x"),
            ("create -p /a/b -s h:1", "-s h:1 create -p /a/b"),
            ("set /a -f x -s h:1", "-s h:1 set /a -f x"),
        ] {
            assert_eq!(arranged(given), expected);
        }
    }

    #[test]
    fn flags_and_data_of_the_command_stay() {
        for line in [
            "-s h:1 set /a -- -server --json",
            "create /a -s h:1",
            "create -p /a/b -s text",
            "set /a -s h:1",
            "-s h:1 get /a -s h:2",
            "removewatches /a -r",
            "setAcl -r /a world:anyone:r",
            "get /a -o --json",
            "ls / --timeout",
            "craete /a --json",
        ] {
            assert_eq!(arranged(line), line);
        }
    }
}
