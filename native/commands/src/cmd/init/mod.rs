//! `zebu init`: sets up a new server.
//!
//! Every server is set up from a [`JoinFile`]. The first one makes it from its options, and the others read it.

mod args;
mod error;
mod founding;
mod install;
mod next_steps;
mod own_member;
mod place;
mod plan;
mod predecessor;
#[cfg(test)]
mod tests;

pub use args::InitArgs;

use crate::output::{say, say_error};
use crate::setup::join_file::JoinFile;
use error::InitError;
use place::Place;
use plan::InitPlan;
use predecessor::Predecessor;
use std::path::Path;
use std::process::ExitCode;
use zebu_server::support::files::FileError;
use zebu_server::support::user_file::{self, SizeLimit};

/// What was done.
#[derive(Debug)]
struct InitReport {
    text: String,
    warnings: Vec<String>,
}

/// Runs it.
pub fn run(args: &InitArgs) -> ExitCode {
    match execute(args) {
        Ok(InitReport { text, warnings }) => {
            for warning in warnings {
                say_error!("zebu init: warning: {warning}");
            }
            say!("{text}");
            ExitCode::SUCCESS
        }
        Err(error) => {
            say_error!("zebu init: {error}");
            ExitCode::FAILURE
        }
    }
}

fn execute(args: &InitArgs) -> Result<InitReport, InitError> {
    let shared = match &args.join {
        Some(file) => read_join_file(file)?,
        None => founding::join_file(args)?,
    };
    let place = Place::find(args)?;
    let mut plan = InitPlan::new(args, shared, &Predecessor::of(args, &place))?;
    // Without files from elsewhere nothing can be wrong, and no temporary directory is needed.
    if args.join.is_some() || args.secure {
        plan.try_out(args, &place.dir)?;
    }

    let changes = install::install(&plan, &place)?;
    let text = format!("{}\n\n{}", changes.join("\n"), next_steps::lines(&plan, &place).join("\n"));
    Ok(InitReport { text, warnings: plan.warnings })
}

fn read_join_file(path: &Path) -> Result<JoinFile, InitError> {
    let content = user_file::open(path).and_then(|file| SizeLimit::JOIN_FILE.read_open(file));
    let content = content.map_err(FileError::new("can't read", path))?;
    JoinFile::parse(&zebu_config_file::text::decode(&content)).map_err(|why| InitError::JoinFile(path.into(), why))
}
