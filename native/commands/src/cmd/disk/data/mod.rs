//! `zebu data`: checks the data directories of a server, and changes those of a stopped one.

mod accept;
mod changes;
mod digests;
mod move_log;
mod outlook;
mod reset;
mod steps;
pub(crate) mod verify;

use super::{CheckStatus, Failed, end};
use std::io::Write;
use std::process::ExitCode;

/// Check or repair a data directory of Zebu or Apache ZooKeeper.
#[derive(Debug, clap::Args)]
pub struct DataArgs {
    #[command(subcommand)]
    action: DataAction,
}

#[derive(Debug, clap::Subcommand)]
enum DataAction {
    /// Check all files and report what a server would do with them. Changes nothing. The exit code is 1 if a server
    /// would not start with its data, or if any file is damaged. It is 2 if a directory is missing.
    Verify(verify::DataVerifyArgs),
    /// Let a stopped server start and vote with the data that it has left, and print what is missing. This is for an
    /// incomplete copy, for damage without a backup, and for the directory of another server.
    Accept(accept::DataAcceptArgs),
    /// Set the data of a stopped member aside, so that it copies the leader's at its next start. Refuses unless the other
    /// members can give everything back. With --new, start over with an empty tree.
    Reset(reset::DataResetArgs),
    /// Move the transaction log of a stopped server to another directory, or back to its snapshots, and edit its zoo.cfg.
    MoveLog(move_log::DataMoveLogArgs),
}

/// Runs it.
pub fn run(args: DataArgs) -> ExitCode {
    end("data", |out| execute(out, args))
}

pub(super) fn execute(out: &mut dyn Write, args: DataArgs) -> Result<CheckStatus, Failed> {
    match args.action {
        DataAction::Verify(args) => verify::run(out, &args),
        DataAction::Accept(args) => accept::run(out, &args),
        DataAction::Reset(args) => reset::run(out, &args),
        DataAction::MoveLog(args) => move_log::run(out, &args),
    }
}
