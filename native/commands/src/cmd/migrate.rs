//! `zebu migrate check`: `zebu check`, for the configuration of an Apache ZooKeeper installation.

use super::check::{self, Options};
use std::path::PathBuf;
use std::process::ExitCode;

/// Arguments of `zebu migrate`.
#[derive(clap::Args, Debug)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand, Debug)]
enum Command {
    /// Report what Zebu does with each setting in zoo.cfg, java.env, zookeeper-env.sh and JVMFLAGS.
    #[command(after_help = check::EFFECTS)]
    Check {
        /// The path of zoo.cfg, or of the directory that contains it.
        #[arg(value_name = "CONF_DIR")]
        config: PathBuf,
        #[command(flatten)]
        options: Options,
    },
}

/// Runs the command.
pub fn run(args: Args) -> ExitCode {
    let Command::Check { config, options } = args.command;
    check::check(&config, &options)
}
