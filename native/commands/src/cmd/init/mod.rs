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

pub use args::Args;

use crate::output::{say, say_error};
use crate::setup::join_file::JoinFile;
use error::InitError;
use place::Place;
use plan::Plan;
use predecessor::Predecessor;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;
use std::process::ExitCode;
use zebu_server::support::files::FileError;

/// A join file has a few kilobytes. Large revocation lists or trust stores still fit.
const MAX_JOIN_FILE: u64 = 64 << 20;

/// What was done.
#[derive(Debug)]
struct Report {
    text: String,
    warnings: Vec<String>,
}

/// Runs it.
pub fn run(args: &Args) -> ExitCode {
    match execute(args) {
        Ok(Report { text, warnings }) => {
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

fn execute(args: &Args) -> Result<Report, InitError> {
    let shared = match &args.join {
        Some(file) => read_join_file(file)?,
        None => founding::join_file(args)?,
    };
    let place = Place::find(args)?;
    let mut plan = Plan::new(args, shared, &Predecessor::of(args, &place))?;
    // Without files from elsewhere nothing can be wrong, and no temporary directory is needed.
    if args.join.is_some() || args.secure {
        plan.try_out(args, &place.dir)?;
    }

    let changes = install::install(&plan, &place)?;
    let text = format!("{}\n\n{}", changes.join("\n"), next_steps::lines(&plan, &place).join("\n"));
    Ok(Report { text, warnings: plan.warnings })
}

fn read_join_file(path: &Path) -> Result<JoinFile, InitError> {
    let read = || {
        let source: Box<dyn Read> = if path == "-" { Box::new(io::stdin()) } else { Box::new(File::open(path)?) };
        let mut content = Vec::new();
        source.take(MAX_JOIN_FILE).read_to_end(&mut content).map(|_| content)
    };
    let content = read().map_err(FileError::new("can't read", path))?;
    if content.len() as u64 >= MAX_JOIN_FILE {
        return Err(InitError::LargeJoinFile(path.into()));
    }
    JoinFile::parse(&zebu_config_file::text::decode(&content)).map_err(|why| InitError::JoinFile(path.into(), why))
}
