//! `zebu migrate`: replaces a server of Apache ZooKeeper.

mod check;
#[cfg(unix)]
mod java_home;
mod kerberos;
mod notes;
mod running;
mod way_back;

use std::process::ExitCode;

/// Arguments of `zebu migrate`.
#[derive(clap::Args, Debug)]
pub struct MigrateArgs {
    #[command(subcommand)]
    command: MigrateAction,
}

#[derive(clap::Subcommand, Debug)]
enum MigrateAction {
    /// Check whether Zebu can replace the server that runs on this host, and what would change.
    Check(check::MigrateCheckArgs),
    /// Make a folder to use as JAVA_HOME, so that the scripts of Apache's server start Zebu.
    #[cfg(unix)]
    JavaHome(java_home::MigrateJavaHomeArgs),
}

/// Runs the command.
pub fn run(args: MigrateArgs) -> ExitCode {
    match args.command {
        MigrateAction::Check(args) => check::run(&args),
        #[cfg(unix)]
        MigrateAction::JavaHome(args) => java_home::run(&args),
    }
}
