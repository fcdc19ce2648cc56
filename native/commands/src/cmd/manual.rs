//! `zebu man` and `zebu completions`: manual pages and shell completions, generated from the definitions of all options.

use crate::output::say_error;
use clap::ValueEnum;
use clap_complete::Shell;
use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;

/// Write the manual pages into a directory.
#[derive(Debug, clap::Args)]
pub struct ManArgs {
    /// Directory to write the pages to, for example /usr/local/share/man/man1. The pages are zebu.1 and one for each
    /// command.
    #[arg(value_name = "DIR")]
    dir: PathBuf,
}

/// Print the completions for a shell.
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Example:
  zebu completions bash > ~/.local/share/bash-completion/completions/zebu")]
pub struct CompletionsArgs {
    #[arg(value_enum)]
    shell: Shell,
}

/// Runs `zebu man`. `program` is the definition of the whole command line.
pub fn man(args: &ManArgs, program: clap::Command) -> ExitCode {
    let written = std::fs::create_dir_all(&args.dir).and_then(|()| clap_mangen::generate_to(program, &args.dir));
    match written {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            say_error!("zebu man: can't write to {}: {error}", args.dir.display());
            ExitCode::FAILURE
        }
    }
}

/// Runs `zebu completions`.
pub fn completions(args: &CompletionsArgs, mut program: clap::Command) -> ExitCode {
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut program, "zebu", &mut script);
    match io::stdout().lock().write_all(&script) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => ExitCode::SUCCESS,
        Err(error) => {
            let shell = args.shell.to_possible_value().map_or_else(String::new, |shell| shell.get_name().to_owned());
            say_error!("zebu completions {shell}: can't write the result: {error}");
            ExitCode::FAILURE
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Cli;
    use clap::CommandFactory as _;

    #[test]
    fn each_command_has_a_manual_page() {
        let dir = tempfile::tempdir().expect("a folder");
        assert_eq!(man(&ManArgs { dir: dir.path().join("man1") }, Cli::command()), ExitCode::SUCCESS);
        let page = |name: &str| std::fs::read_to_string(dir.path().join("man1").join(name)).expect(name);
        assert!(page("zebu.1").contains("zebu\\-serve(1)"));
        for command in Cli::command().get_subcommands() {
            assert!(page(&format!("zebu-{}.1", command.get_name())).contains(".SH SYNOPSIS"));
        }
    }
}
