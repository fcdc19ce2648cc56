//! `zebu replay`: runs the core over the recording of a server.

#[cfg(feature = "recording")]
mod show;

use crate::output::say_error;
use jiff::Timestamp;
use std::path::PathBuf;
use std::process::ExitCode;
use zebu_protocol::id::{Epoch, Zxid};

/// Arguments of `zebu replay`.
#[derive(clap::Args, Debug)]
pub struct ReplayArgs {
    /// The directory with a server's recordings (recording.dir in zoo.cfg), or one file from it.
    #[arg(value_name = "FILE|DIR")]
    path: PathBuf,
    /// Stop after the recorded input with this number. The output of --events and --inputs shows the numbers.
    #[arg(long, value_name = "NUMBER", group = "until")]
    until_input: Option<u64>,
    /// Stop once this transaction has been applied. Give its zxid in hex (0x100000001) or as EPOCH:COUNTER (1:1).
    #[arg(long, value_name = "ZXID", group = "until", value_parser = zxid)]
    until_zxid: Option<Zxid>,
    /// Stop at this time on the server's clock, for example 2026-03-01T12:00:00.250Z.
    #[arg(long, value_name = "TIME", group = "until")]
    until_time: Option<Timestamp>,
    /// Print the protocol's events: elections, proposals, commits and sessions.
    #[arg(long)]
    events: bool,
    /// Print every input that the server processed (such as a message or a finished disk write) and what the server did
    /// in response.
    #[arg(long)]
    inputs: bool,
    /// Print the sessions and znodes as they are when the replay stops.
    #[arg(long)]
    tree: bool,
    /// Print the result and the server's final state as JSON.
    #[arg(long, conflicts_with_all = ["events", "inputs", "tree"])]
    json: bool,
}

fn zxid(text: &str) -> Result<Zxid, &'static str> {
    let parse = || match (text.strip_prefix("0x"), text.split_once(':')) {
        (Some(hex), _) => i64::from_str_radix(hex, 16).ok().map(Zxid),
        (None, Some((epoch, counter))) => {
            Some(Zxid::new(Epoch(epoch.parse::<i32>().ok()?.into()), counter.parse().ok()?))
        }
        (None, None) => text.parse().ok().map(Zxid),
    };
    parse().filter(|zxid| *zxid >= Zxid::ZERO).ok_or("expected hex (0x100000001), EPOCH:COUNTER (1:1) or decimal")
}

/// Runs the command. The exit code is 1 if the replay found a problem, and 2 if nothing could be replayed.
#[cfg(feature = "recording")]
pub fn run(args: &ReplayArgs) -> ExitCode {
    use zebu_server::recording::player::{ReplayEnd, play};

    let until = args.until_input.map(ReplayEnd::Input).or(args.until_zxid.map(ReplayEnd::Zxid));
    let until = until.or(args.until_time.map(ReplayEnd::Time)).unwrap_or(ReplayEnd::End);
    let played = play(&args.path, until, &mut |number, now, event| {
        if args.events || args.inputs {
            show::event(number, now, &event, args.inputs);
        }
    });
    let (state, report) = match played {
        Ok(played) => played,
        Err(error) => {
            say_error!("zebu replay: {error}");
            return ExitCode::from(2);
        }
    };
    for warning in &report.warnings {
        say_error!("zebu replay: {warning}");
    }
    if args.json {
        show::json(&state, &report);
    } else {
        show::summary(&state, &report);
    }
    if args.tree {
        show::tree(&state.server.store().0.tree);
    }
    if report.has_problem || report.differs_at.is_some() { ExitCode::FAILURE } else { ExitCode::SUCCESS }
}

/// Refuses the command.
#[cfg(not(feature = "recording"))]
pub fn run(_: &ReplayArgs) -> ExitCode {
    say_error!("zebu replay: this program was built without the feature `recording`; use a default build");
    ExitCode::from(2)
}
